//! The syntax of `select!`, which is crossbeam's.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::token::{Brace, Paren};
use syn::{Error, Expr, Ident, Macro, Pat, Token, parenthesized};

pub(crate) struct Select {
    pub(crate) arms: Vec<Arm>,
}

pub(crate) struct Arm {
    pub(crate) head: Head,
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
    /// Recognizes a select by its arms, because an import can rename the macro.
    pub(crate) fn of(call: &Macro) -> Option<Select> {
        call.parse_body().ok()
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
        let is_block = input.peek(Brace);
        let body = input.parse()?;
        // As in a `match`, an expression that ends with a block needs no comma.
        let needs_comma = !is_block
            && !matches!(
                body,
                Expr::If(_) | Expr::Match(_) | Expr::Loop(_) | Expr::While(_) | Expr::ForLoop(_)
            );
        if input.peek(Token![,]) || (needs_comma && !input.is_empty()) {
            input.parse::<Token![,]>()?;
        }
        Ok(Arm { head, body })
    }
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
