//! Parses the arguments of `matches!` and `vec!`, which `syn` leaves as tokens.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::{Expr, Macro, Pat, Token};

pub(crate) enum Arguments {
    /// `matches!(value, pattern if guard)`
    Matches { value: Box<Expr>, pattern: Box<Pat>, guard: Option<Box<Expr>> },
    /// `vec![a, b]`
    List(Punctuated<Expr, Token![,]>),
    /// `vec![element; length]`
    Repeat(Punctuated<Expr, Token![;]>),
}

impl Arguments {
    /// `None` for any other macro, and for a syntax error, which is the compiler's to report.
    pub(crate) fn of(call: &Macro) -> Option<Arguments> {
        match call.path.segments.last()?.ident.to_string().as_str() {
            "matches" => call.parse_body_with(parse_matches).ok(),
            "vec" => match call.parse_body_with(Punctuated::parse_terminated) {
                Ok(elements) => Some(Arguments::List(elements)),
                Err(_) => call.parse_body_with(Punctuated::parse_terminated).ok().map(Arguments::Repeat),
            },
            _ => None,
        }
    }

    pub(crate) fn values_mut(&mut self) -> Vec<&mut Expr> {
        match self {
            Arguments::Matches { value, guard: Some(guard), .. } => vec![value, guard],
            Arguments::Matches { value, guard: None, .. } => vec![value],
            Arguments::List(elements) => elements.iter_mut().collect(),
            Arguments::Repeat(both) => both.iter_mut().collect(),
        }
    }
}

fn parse_matches(input: ParseStream<'_>) -> syn::Result<Arguments> {
    let value = input.parse()?;
    input.parse::<Token![,]>()?;
    let pattern = Box::new(Pat::parse_multi_with_leading_vert(input)?);
    let guard = match input.parse::<Option<Token![if]>>()? {
        Some(_) => Some(input.parse()?),
        None => None,
    };
    input.parse::<Option<Token![,]>>()?;
    Ok(Arguments::Matches { value, pattern, guard })
}

impl ToTokens for Arguments {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        tokens.extend(match self {
            Arguments::Matches { value, pattern, guard: Some(guard) } => quote!(#value, #pattern if #guard),
            Arguments::Matches { value, pattern, guard: None } => quote!(#value, #pattern),
            Arguments::List(elements) => quote!(#elements),
            Arguments::Repeat(both) => quote!(#both),
        });
    }
}
