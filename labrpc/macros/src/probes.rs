//! Inserts the probes into one function, and builds its table. `labrpc::watching::Statement` explains the fields.

use std::mem;

use proc_macro::{Span, TokenStream, TokenTree};
use quote::{ToTokens, quote, quote_spanned};
use syn::visit_mut::{self, VisitMut};
use syn::{Attribute, Block, Expr, GenericArgument, Item, Local, Signature, Stmt, Type, parse_quote};

use crate::writes::Aliases;

#[derive(Default)]
struct Statement {
    line: usize,
    last_line: usize,
    position: Position,
    is_condition: bool,
    writes: Vec<String>,
}

#[derive(Clone, Copy, Default)]
struct Position {
    parent: Option<usize>,
    block: usize,
    body: usize,
}

#[derive(Default)]
struct Probes {
    statements: Vec<Statement>,
    /// The position of the next statement. Its parent is the one being visited.
    position: Position,
    aliases: Aliases,
}

pub(crate) fn insert(signature: &Signature, body: &mut Block) {
    let mut probes = Probes::default();
    if signature.constness.is_none() {
        probes.visit_block_mut(body);
    }
    if probes.statements.is_empty() {
        return;
    }
    let statements = probes.statements.iter().map(|Statement { line, last_line, position, is_condition, writes }| {
        let Position { parent, block, body } = position;
        let parent = parent.map_or(quote!(None), |index| quote!(Some(#index)));
        quote!(::labrpc::watching::Statement {
            line: #line, last_line: #last_line, parent: ::core::option::Option::#parent, block: #block, body: #body,
            is_condition: #is_condition, writes: &[#(#writes),*],
        })
    });
    let (name, last_line) = (signature.ident.to_string(), body.brace_token.span.close().unwrap().line());
    let table = quote! {
        static __TRACED: ::labrpc::watching::Function = ::labrpc::watching::Function {
            name: #name, file: ::core::file!(), last_line: #last_line, statements: &[#(#statements),*],
        };
    };
    body.stmts.insert(0, Stmt::Item(Item::Verbatim(table)));
}

/// The spans of the first and the last token; `None` if `code` is empty, or has an attribute that might remove it.
fn extent(code: &impl ToTokens) -> Option<(Span, Span)> {
    let mut tokens = TokenStream::from(code.to_token_stream()).into_iter();
    let first = tokens
        .next()
        .filter(|first| !matches!(first, TokenTree::Punct(sign) if "#;".contains(sign.as_char())))?;
    Some((first.span(), tokens.last().unwrap_or(first).span()))
}

fn has_blocks(expr: &Expr) -> bool {
    matches!(expr, Expr::If(_) | Expr::Match(_) | Expr::Loop(_) | Expr::While(_) | Expr::ForLoop(_))
}

impl Probes {
    /// Adds `code` to the table, visits it, and returns its probe and where it starts.
    fn statement<T: ToTokens>(&mut self, code: &mut T, visit: fn(&mut Self, &mut T)) -> Option<(Expr, Span)> {
        let (start, index, position) = (extent(code)?.0, self.statements.len(), self.position);
        self.statements.push(Statement {
            line: start.line(),
            last_line: start.line(),
            position,
            ..Statement::default()
        });
        self.position.parent = Some(index);
        visit(self, code);
        self.position = position;
        // With this span, a warning about unreachable code still points to the statement. It is empty, because an editor
        // would otherwise offer the probe as a definition of the statement's first word.
        let (start, table) = (start.start(), quote!(&__TRACED, #index));
        Some((Expr::Verbatim(quote_spanned!(start.into()=> ::labrpc::watching::probe(#table))), start))
    }

    /// Probes a match arm or a closure's body, which need not be a block.
    fn branch(&mut self, expr: &mut Expr) {
        self.position.block = self.statements.len();
        if matches!(expr, Expr::Block(_)) {
            self.visit_expr_mut(expr);
        } else if let Some((probe, start)) = self.statement(expr, Self::visit_expr_mut) {
            // Unlike a block, an arm keeps the expression's temporaries exactly as long as before.
            *expr = Expr::Verbatim(quote_spanned!(start.into()=> match #probe { () => #expr }));
        }
    }

    fn closure(&mut self, body: &mut Expr) {
        let outer = self.position;
        self.position.body = self.statements.len();
        // A closure that only makes a call has no probe, so its thread is named after the function that it calls.
        let only_call = match body {
            Expr::Block(block) => match &mut block.block.stmts[..] {
                [Stmt::Expr(call @ (Expr::Call(_) | Expr::MethodCall(_)), _)] => Some(call),
                _ => None,
            },
            _ => None,
        };
        if let Some(call) = only_call {
            self.visit_expr_mut(call);
        } else if has_blocks(body) {
            self.branch(body);
        } else {
            self.visit_expr_mut(body);
        }
        self.position = outer;
    }

    fn current(&mut self) -> &mut Statement {
        &mut self.statements[self.position.parent.expect("every expression is in a statement")]
    }
}

impl VisitMut for Probes {
    fn visit_block_mut(&mut self, block: &mut Block) {
        self.position.block = self.statements.len();
        for mut statement in mem::take(&mut block.stmts) {
            if !matches!(statement, Stmt::Item(_))
                && let Some((probe, start)) = self.statement(&mut statement, Self::visit_stmt_mut)
            {
                block.stmts.push(Stmt::Expr(probe, Some(syn::token::Semi { spans: [start.into()] })));
            }
            block.stmts.push(statement);
        }
    }

    fn visit_local_mut(&mut self, local: &mut Local) {
        if let Some(value) = &mut local.init {
            self.current().is_condition |= value.diverge.is_some();
            self.visit_local_init_mut(value);
            self.aliases.bind(&local.pat, &value.expr);
        }
    }

    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        let writes = self.aliases.written_by(expr);
        let statement = self.current();
        if !writes.is_empty() {
            statement.last_line =
                statement.last_line.max(extent(expr).map_or(0, |(_, last)| last.end().line()));
            statement.writes.extend(writes);
        }
        statement.is_condition |=
            matches!(expr, Expr::Try(_)) || (has_blocks(expr) && !matches!(expr, Expr::Loop(_)));
        match expr {
            Expr::Const(_) => return,
            Expr::Repeat(array) => return self.visit_expr_mut(&mut array.expr),
            Expr::Closure(closure) => return self.closure(&mut closure.body),
            Expr::Match(choice) => {
                self.visit_expr_mut(&mut choice.expr);
                for arm in choice.arms.iter_mut().filter(|arm| arm.attrs.is_empty()) {
                    self.aliases.bind(&arm.pat, &choice.expr);
                    self.branch(&mut arm.body);
                }
                return;
            }
            Expr::If(choice) => {
                if let Some((_, other)) =
                    choice.else_branch.as_mut().filter(|(_, other)| matches!(**other, Expr::If(_)))
                {
                    **other = parse_quote!({ #other });
                }
            }
            Expr::ForLoop(each) => self.aliases.bind(&each.pat, &each.expr),
            Expr::Let(test) => self.aliases.bind(&test.pat, &test.expr),
            _ => {}
        }
        visit_mut::visit_expr_mut(self, expr);
    }

    // The expressions in these are evaluated at compile time.
    fn visit_attribute_mut(&mut self, _: &mut Attribute) {}
    fn visit_generic_argument_mut(&mut self, _: &mut GenericArgument) {}
    fn visit_type_mut(&mut self, _: &mut Type) {}
}
