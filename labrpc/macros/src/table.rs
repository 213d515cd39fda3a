//! The static table of a function. `labrpc::watching::Function` explains the fields.

use proc_macro::{Span, TokenStream, TokenTree};
use quote::{ToTokens, format_ident, quote};
use syn::{Block, Item, ReturnType, Signature, Stmt};

use crate::syntax::Syntax;

/// The line and the column at which some code begins, and those after its end.
pub(crate) type Range = [usize; 4];

pub(crate) fn range_of(code: &impl ToTokens) -> Option<Range> {
    Extent::of(code).map(Extent::range)
}

#[derive(Default)]
pub(crate) struct Table {
    pub(crate) statements: Vec<Statement>,
    sites: Vec<Site>,
}

pub(crate) struct Statement {
    pub(crate) line: usize,
    pub(crate) end_line: usize,
    pub(crate) nested: usize,
    pub(crate) last_write_line: usize,
    pub(crate) writes: Vec<String>,
    pub(crate) syntax: Syntax,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum SiteKind {
    Argument,
    Local,
    Condition,
    Negated,
    Operand,
    Arm,
}

struct Site {
    kind: SiteKind,
    name: String,
    statement: usize,
    extent: Extent,
}

/// The spans of the first and the last token of some code.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    pub(crate) first: Span,
    pub(crate) last: Span,
}

impl Extent {
    /// `None` if `code` is empty, or has an attribute that might remove it.
    pub(crate) fn of(code: &impl ToTokens) -> Option<Extent> {
        let mut tokens = TokenStream::from(code.to_token_stream()).into_iter();
        let is_code =
            |first: &TokenTree| !matches!(first, TokenTree::Punct(sign) if "#;".contains(sign.as_char()));
        let first = tokens.next().filter(is_code)?;
        Some(Extent { first: first.span(), last: tokens.last().unwrap_or(first).span() })
    }

    pub(crate) fn range(self) -> Range {
        let start = self.first.start();
        let end = self.last.end();
        [start.line(), start.column(), end.line(), end.column()]
    }

    pub(crate) fn end_line(self) -> usize {
        self.last.end().line()
    }
}

impl Table {
    /// Adds a value, and returns its index.
    pub(crate) fn add_site(
        &mut self,
        kind: SiteKind,
        name: String,
        statement: usize,
        extent: Extent,
    ) -> usize {
        self.sites.push(Site { kind, name, statement, extent });
        self.sites.len() - 1
    }

    /// The definition of `__TRACED`.
    pub(crate) fn to_item(&self, signature: &Signature, body: &Block, is_implicit: bool) -> Stmt {
        let statements = self.statements.iter().map(|Statement { line, end_line, nested, last_write_line, writes, syntax }| {
            quote!(Statement { line: #line, end_line: #end_line, nested: #nested, last_write_line: #last_write_line, writes: &[#(#writes),*], syntax: #syntax })
        });
        let sites = self.sites.iter().map(|Site { kind, name, statement, extent }| {
            let kind = format_ident!("{kind:?}");
            let span = extent.range();
            quote!(Site { kind: SiteKind::#kind, name: #name, statement: #statement, span: [#(#span),*] })
        });
        let (name, returns_value) =
            (signature.ident.to_string(), !matches!(signature.output, ReturnType::Default));
        let (first_line, last_line) =
            (signature.ident.span().unwrap().line(), body.brace_token.span.close().unwrap().line());
        Stmt::Item(Item::Verbatim(quote! {
            #[allow(unused_imports)]
            use ::labrpc::watching::WithoutDebug as _;
            #[allow(unused_imports)]
            static __TRACED: ::labrpc::watching::Function = {
                use ::labrpc::watching::{Function, Site, SiteKind, Statement, StatementKind, Syntax};
                Function {
                    name: #name, file: ::core::file!(), first_line: #first_line, last_line: #last_line, returns_value: #returns_value,
                    is_implicit: #is_implicit, statements: &[#(#statements),*], sites: &[#(#sites),*],
                }
            };
        }))
    }
}
