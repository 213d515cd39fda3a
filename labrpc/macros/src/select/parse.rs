//! The syntax of `select!`, which is crossbeam's.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::token::Paren;
use syn::{Error, Expr, Ident, Macro, Pat, Token, parenthesized};

pub(crate) struct Select {
    pub(crate) arms: Vec<Arm>,
}

pub(crate) struct Arm {
    pub(crate) head: Head,
    /// `Expr::Verbatim` if it does not parse. The compiler then reports the error, and an editor can complete the code.
    pub(crate) body: Expr,
}

/// The part of an arm before `=>`.
pub(crate) struct Head {
    pub(super) kind: Kind,
    name: Ident,
    parentheses: Option<Paren>,
    /// The channel and the message, or the timeout.
    pub(crate) arguments: Punctuated<Expr, Token![,]>,
    /// `None` for `default`.
    pub(crate) pattern: Option<Pat>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Receive,
    Send,
    Default,
}

impl Select {
    /// Recognizes a well-formed select by its arms, because an import can rename the macro.
    pub(crate) fn of(call: &Macro) -> Option<Select> {
        let select: Select = call.parse_body().ok()?;
        select.arms.iter().all(|arm| !matches!(arm.body, Expr::Verbatim(_))).then_some(select)
    }
}

impl Parse for Select {
    fn parse(input: ParseStream<'_>) -> syn::Result<Select> {
        let mut arms: Vec<Arm> = vec![input.parse()?];
        while !input.is_empty() {
            let arm: Arm = input.parse()?;
            if arm.head.kind == Kind::Default && arms.iter().any(|other| other.head.kind == Kind::Default) {
                return Err(Error::new_spanned(arm.head, "a select can have only one `default` arm"));
            }
            arms.push(arm);
        }
        Ok(Select { arms })
    }
}

impl Parse for Arm {
    fn parse(input: ParseStream<'_>) -> syn::Result<Arm> {
        let head = input.parse()?;
        if input.peek(Token![if]) {
            return Err(
                input.error("an arm of a select has no guard; to turn it off, receive from `never()`")
            );
        }
        input.parse::<Token![=>]>()?;
        if is_well_formed(&input.fork()) {
            let body = input.parse()?;
            input.parse::<Option<Token![,]>>()?;
            return Ok(Arm { head, body });
        }
        let mut tokens: Vec<TokenTree> = Vec::new();
        while !input.is_empty() && !begins_arm(&input.fork()) {
            tokens.push(input.parse()?);
        }
        tokens.pop_if(|last| matches!(last, TokenTree::Punct(punct) if punct.as_char() == ','));
        if tokens.is_empty() {
            return Err(input.error("expected an expression"));
        }
        Ok(Arm { head, body: Expr::Verbatim(tokens.into_iter().collect()) })
    }
}

/// True if the input begins with an expression that ends its arm.
fn is_well_formed(input: ParseStream<'_>) -> bool {
    input.parse::<Expr>().is_ok() && (input.is_empty() || input.peek(Token![,]) || begins_arm(input))
}

fn begins_arm(input: ParseStream<'_>) -> bool {
    input.parse::<Head>().is_ok() && input.peek(Token![=>])
}

impl Parse for Head {
    fn parse(input: ParseStream<'_>) -> syn::Result<Head> {
        let unknown = input
            .error("expected `recv(receiver) -> result`, `send(sender, message) -> result` or `default`");
        let Ok(name) = Ident::parse_any(input) else { return Err(unknown) };
        let (kind, counts, form) = match name.to_string().as_str() {
            "recv" => (Kind::Receive, 1..=1, "`recv(receiver) -> result => ...`"),
            "send" => (Kind::Send, 2..=2, "`send(sender, message) -> result => ...`"),
            "default" => (Kind::Default, 0..=1, "`default => ...` or `default(timeout) => ...`"),
            _ => return Err(unknown),
        };
        let mut head = Head { kind, name, parentheses: None, arguments: Punctuated::new(), pattern: None };
        if input.peek(Paren) {
            let content;
            head.parentheses = Some(parenthesized!(content in input));
            head.arguments = Punctuated::parse_terminated(&content)?;
        }
        if input.parse::<Option<Token![->]>>()?.is_some() {
            head.pattern = Some(Pat::parse_multi_with_leading_vert(input)?);
        }
        if !counts.contains(&head.arguments.len()) || head.pattern.is_none() != (kind == Kind::Default) {
            return Err(Error::new_spanned(head, format!("expected {form}")));
        }
        Ok(head)
    }
}

impl ToTokens for Head {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        self.name.to_tokens(tokens);
        if let Some(parentheses) = &self.parentheses {
            parentheses.surround(tokens, |tokens| self.arguments.to_tokens(tokens));
        }
        if let Some(pattern) = &self.pattern {
            tokens.extend(quote!(-> #pattern));
        }
    }
}

impl ToTokens for Select {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        for Arm { head, body } in &self.arms {
            tokens.extend(quote!(#head => #body,));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bodies(text: &str) -> Vec<String> {
        let select: Select = syn::parse_str(text).unwrap();
        select.arms.iter().map(|arm| arm.body.to_token_stream().to_string()).collect()
    }

    #[test]
    fn a_half_typed_body_passes_through() {
        for body in ["{ state . }", "{ if state . ro }", "{ state . ro let a = 1 ; }", "msg . unwrap () ."] {
            for comma in ["", ","] {
                let text =
                    format!("recv(rx) -> msg => {body}{comma} recv(other) -> _ => {{ }} default => {body}");
                assert_eq!(bodies(&text), [body, "{ }", body]);
            }
        }
    }
}
