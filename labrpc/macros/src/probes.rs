//! Inserts the probes for calls and statements into one function, and walks its code for `values.rs`.

use std::mem;

use quote::{ToTokens, quote, quote_spanned};
use syn::visit_mut::{self, VisitMut};
use syn::{
    Arm, Attribute, BinOp, Block, Expr, ExprClosure, ExprIf, ExprMatch, ExprWhile, GenericArgument, Item,
    Local, Macro, Pat, Signature, Stmt, Type, parse_quote, parse_quote_spanned,
};

use crate::arguments::Arguments;
use crate::handles::Handles;
use crate::select::Select;
use crate::syntax::Syntax;
use crate::table::{Extent, SiteKind, Statement, Table};
use crate::values::{is_comparison, is_logical};
use crate::writes::Aliases;

#[derive(Default)]
pub(crate) struct Probes {
    pub(crate) table: Table,
    /// The statement that is being visited.
    pub(crate) current: Option<usize>,
    /// True inside a closure that has no stack frame of its own, and so no probes.
    pub(crate) is_muted: bool,
    aliases: Aliases,
    handles: Handles,
    /// The statements that are `while` loops with a probe in their condition.
    probed_loops: Vec<usize>,
}

pub(crate) fn insert(signature: &Signature, body: &mut Block, is_implicit: bool) {
    let is_traced = matches!(body.stmts.first(), Some(Stmt::Item(Item::Use(import))) if import.to_token_stream().to_string().contains("WithoutDebug"));
    if signature.constness.is_some() || signature.asyncness.is_some() || is_traced {
        return;
    }
    let mut probes = Probes { handles: Handles::of(signature), ..Probes::default() };
    let arguments = probes.arguments(signature, &body.stmts);
    probes.visit_block_mut(body);
    if !probes.table.statements.is_empty() {
        body.stmts.splice(
            0..0,
            [probes.table.to_item(signature, body, is_implicit), enter(0)].into_iter().chain(arguments),
        );
    }
}

/// Opens a stack frame, whose first statement has this index, until the end of the block.
fn enter(first: usize) -> Stmt {
    parse_quote!(let __call = ::labrpc::watching::enter(&__TRACED, #first);)
}

/// The probe of a statement. With this span, a warning about unreachable code still points to the statement.
fn probe(index: usize, extent: Extent) -> Expr {
    let table = quote!(&__TRACED, #index);
    Expr::Verbatim(quote_spanned!(extent.first.start().into()=> ::labrpc::watching::probe(#table)))
}

fn has_blocks(expr: &Expr) -> bool {
    match expr {
        Expr::If(_) | Expr::Match(_) | Expr::Loop(_) | Expr::While(_) | Expr::ForLoop(_) => true,
        Expr::Macro(call) => Select::of(&call.mac).is_some(),
        _ => false,
    }
}

/// A closure gets a frame unless it is one simple expression. A thread is then named after the function that it calls.
pub(crate) fn has_frame(closure: &ExprClosure) -> bool {
    closure.asyncness.is_none()
        && match &*closure.body {
            Expr::Block(body) => {
                !matches!(body.block.stmts[..], [] | [Stmt::Expr(Expr::Call(_) | Expr::MethodCall(_), _)])
            }
            body => has_blocks(body),
        }
}

/// True for a place expression. Wrapping it would move a `&mut` that is otherwise reborrowed.
fn is_place(expr: &Expr) -> bool {
    match expr {
        Expr::Paren(inner) => is_place(&inner.expr),
        Expr::Group(inner) => is_place(&inner.expr),
        Expr::Unary(unary) => matches!(unary.op, syn::UnOp::Deref(_)),
        _ => matches!(expr, Expr::Path(_) | Expr::Field(_) | Expr::Index(_)),
    }
}

/// The patterns in the condition of an `if` or a `while`.
fn patterns_in(condition: &Expr) -> Vec<Pat> {
    match condition {
        Expr::Let(test) => vec![(*test.pat).clone()],
        Expr::Binary(both) if is_logical(&both.op) => {
            [patterns_in(&both.left), patterns_in(&both.right)].concat()
        }
        _ => Vec::new(),
    }
}

impl Probes {
    /// Adds a statement to the table, calls `visit` inside it, and returns its probe.
    fn statement(
        &mut self,
        extent: Option<Extent>,
        syntax: Syntax,
        visit: impl FnOnce(&mut Self),
    ) -> Option<Expr> {
        let extent = extent?;
        if self.is_muted {
            visit(self);
            return None;
        }
        let (index, line) = (self.table.statements.len(), extent.first.line());
        self.table.statements.push(Statement {
            line,
            end_line: extent.end_line(),
            nested: 0,
            last_write_line: line,
            writes: Vec::new(),
            syntax,
        });
        let outer = self.current.replace(index);
        visit(self);
        self.current = outer;
        if let [own, nested @ ..] = &mut self.table.statements[index..]
            && let Some(first) = nested.first()
        {
            (own.end_line, own.nested) = (first.line.saturating_sub(1).max(line), nested.len());
        }
        Some(probe(index, extent))
    }

    /// Visits a block in which the variables of `patterns` are bound.
    fn block_with(&mut self, kind: SiteKind, patterns: &[Pat], block: &mut Block) {
        let taps = Vec::from_iter(
            patterns.iter().flat_map(|pattern| self.variables(kind, pattern, &block.stmts, false)),
        );
        self.visit_block_mut(block);
        block.stmts.splice(0..0, taps);
    }

    /// Visits a `let`, and returns the taps that follow it. `scope` has the statements after it.
    fn local(&mut self, local: &mut Local, scope: &[Stmt]) -> Vec<Stmt> {
        let Some(value) = &mut local.init else { return Vec::new() };
        let is_annotated =
            matches!(&local.pat, Pat::Type(typed) if !typed.ty.to_token_stream().to_string().contains('_'));
        let is_typed = is_annotated || matches!(*value.expr, Expr::Struct(_));
        let diverges = matches!(&*value.expr, Expr::Macro(call) if ["todo", "unimplemented", "unreachable", "panic"].iter().any(|name| call.mac.path.is_ident(name)));
        let mut taps =
            if diverges { Vec::new() } else { self.variables(SiteKind::Local, &local.pat, scope, is_typed) };
        let outcomes = value.diverge.as_ref().and_then(|_| self.match_outcomes(&local.pat));
        self.visit_local_init_mut(value);
        self.aliases.bind(&local.pat, &value.expr);
        if let (Some([failure, success]), Some((_, otherwise))) = (outcomes, &mut value.diverge)
            && let Expr::Block(otherwise) = &mut **otherwise
        {
            otherwise.block.stmts.insert(0, failure);
            taps.insert(0, success);
        }
        taps
    }

    fn if_else(&mut self, choice: &mut ExprIf) {
        let patterns = patterns_in(&choice.cond);
        let outcomes =
            if let Expr::Let(test) = &*choice.cond { self.match_outcomes(&test.pat) } else { None };
        self.condition(&mut choice.cond);
        self.block_with(SiteKind::Local, &patterns, &mut choice.then_branch);
        if let Some((_, other)) = &mut choice.else_branch {
            if let (Expr::If(_), Some(extent)) = (&**other, Extent::of(other)) {
                **other = parse_quote_spanned!(extent.last.end().into()=> { #other });
            }
            self.visit_expr_mut(other);
        }
        if let Some([failure, success]) = outcomes {
            choice.then_branch.stmts.insert(0, success);
            let (_, other) = choice.else_branch.get_or_insert_with(|| (Default::default(), parse_quote!({})));
            if let Expr::Block(other) = &mut **other {
                other.block.stmts.insert(0, failure);
            }
        }
    }

    fn while_loop(&mut self, repeat: &mut ExprWhile) {
        let (patterns, extent) = (patterns_in(&repeat.cond), Extent::of(&repeat.cond));
        let is_constant = matches!(*repeat.cond, Expr::Lit(_));
        self.condition(&mut repeat.cond);
        self.block_with(SiteKind::Local, &patterns, &mut repeat.body);
        // Each iteration returns to the loop's own statement. A tuple keeps the temporaries as long as before.
        let test = match &mut *repeat.cond {
            Expr::Let(test) if !is_place(&test.expr) => &mut test.expr,
            _ if patterns.is_empty() && !is_constant => &mut repeat.cond,
            _ => return,
        };
        if let Some((index, extent)) = self.current.zip(extent) {
            let probe = probe(index, extent);
            self.probed_loops.push(index);
            **test = Expr::Verbatim(quote!((#probe, #test).1));
        }
    }

    fn arms(&mut self, choice: &mut ExprMatch) {
        self.visit_expr_mut(&mut choice.expr);
        for mut arm in mem::take(&mut choice.arms) {
            if arm.attrs.is_empty() {
                self.aliases.bind(&arm.pat, &choice.expr);
                choice.arms.extend(self.arm(&mut arm));
            }
            choice.arms.push(arm);
        }
    }

    /// Visits an arm, and records when it is taken. That may need another arm just before it, which is returned.
    fn arm(&mut self, arm: &mut Arm) -> Option<Arm> {
        let taken = self.arm_taken(&arm.pat);
        if let Pat::Guard(guarded) = &mut arm.pat {
            self.visit_expr_mut(&mut guarded.guard);
        }
        if !is_place(&arm.body) {
            self.arm_body(taken, std::slice::from_ref(&arm.pat), &mut arm.body);
            return None;
        }
        // A place cannot be wrapped, so a guard records it. On the arm itself, a new guard would make the `match` incomplete.
        self.visit_expr_mut(&mut arm.body);
        let taken = taken?;
        match &mut arm.pat {
            Pat::Guard(guarded) => {
                let guard = &guarded.guard;
                *guarded.guard = Expr::Verbatim(match &**guard {
                    Expr::Binary(either) if matches!(either.op, BinOp::Or(_)) => quote!((#guard) && #taken),
                    _ => quote!(#guard && #taken),
                });
                None
            }
            pattern => {
                Some(parse_quote!(#[allow(warnings, unused)] #pattern if !#taken => ::core::unreachable!(),))
            }
        }
    }

    /// Visits the body of an arm that binds `patterns`, and makes it begin with `taken`.
    fn arm_body(&mut self, taken: Option<Expr>, patterns: &[Pat], body: &mut Expr) {
        if let Expr::Block(body) = body {
            self.block_with(SiteKind::Local, patterns, &mut body.block);
            if let Some(taken) = taken {
                body.block.stmts.insert(0, Stmt::Expr(taken, Some(Default::default())));
            }
            return;
        }
        let Some(extent) = Extent::of(body) else { return };
        let syntax = Syntax::of_expression(body, &mut self.handles);
        if let Some(probe) = self.statement(Some(extent), syntax, |probes| probes.visit_expr_mut(body)) {
            // Unlike a block, an arm keeps the expression's temporaries exactly as long as before.
            let arms = quote_spanned!(extent.last.end().into()=> { () => #body });
            let probes = quote!({ #taken; #probe });
            *body = Expr::Verbatim(quote_spanned!(extent.first.start().into()=> match #probes #arms));
        }
    }

    fn select(&mut self, select: &mut Select) {
        for arm in &mut select.arms {
            let taken = self.arm_taken(&arm.head);
            for argument in &mut arm.head.arguments {
                self.visit_expr_mut(argument);
            }
            self.arm_body(taken, arm.head.pattern.as_slice(), &mut arm.body);
        }
    }

    fn closure(&mut self, closure: &mut ExprClosure) {
        let has_frame = has_frame(closure);
        let (outer, first) = (mem::replace(&mut self.is_muted, !has_frame), self.table.statements.len());
        if has_frame && has_blocks(&closure.body) {
            let body = &closure.body;
            *closure.body = parse_quote!({ #body });
        }
        match &mut *closure.body {
            Expr::Block(body) if has_frame => {
                self.block_with(
                    SiteKind::Argument,
                    &Vec::from_iter(closure.inputs.iter().cloned()),
                    &mut body.block,
                );
                body.block.stmts.insert(0, enter(first));
            }
            body => self.visit_expr_mut(body),
        }
        self.is_muted = outer;
    }

    /// Notes what `expr` writes, and visits its parts.
    pub(crate) fn descend(&mut self, expr: &mut Expr) {
        let writes = self.aliases.written_by(expr);
        if let (Some(index), false) = (self.current, writes.is_empty()) {
            let statement = &mut self.table.statements[index];
            statement.last_write_line =
                statement.last_write_line.max(Extent::of(expr).map_or(0, Extent::end_line));
            statement.writes.extend(writes);
        }
        match expr {
            Expr::Const(_) | Expr::Async(_) => {}
            Expr::Repeat(array) => self.visit_expr_mut(&mut array.expr),
            Expr::Closure(closure) => self.closure(closure),
            Expr::Match(choice) => self.arms(choice),
            Expr::If(choice) if !self.is_muted => self.if_else(choice),
            Expr::While(repeat) if !self.is_muted => self.while_loop(repeat),
            Expr::ForLoop(each) => {
                self.aliases.bind(&each.pat, &each.expr);
                self.visit_expr_mut(&mut each.expr);
                self.block_with(SiteKind::Local, &[(*each.pat).clone()], &mut each.body);
            }
            Expr::Let(test) => {
                self.aliases.bind(&test.pat, &test.expr);
                self.visit_expr_mut(&mut test.expr);
            }
            _ => visit_mut::visit_expr_mut(self, expr),
        }
    }
}

impl VisitMut for Probes {
    fn visit_block_mut(&mut self, block: &mut Block) {
        let mut rest = mem::take(&mut block.stmts);
        while !rest.is_empty() {
            let (mut statement, mut taps) = (rest.remove(0), Vec::new());
            let extent = Extent::of(&statement).filter(|_| !matches!(statement, Stmt::Item(_)));
            let syntax = Syntax::of_statement(&statement, &mut self.handles);
            let index = self.table.statements.len();
            let probe = self.statement(extent, syntax, |probes| match &mut statement {
                Stmt::Local(local) => taps = probes.local(local, &rest),
                // A tap would silence the warning about `a == b;`.
                Stmt::Expr(expr, Some(_)) => {
                    probes.descend(expr);
                    taps.extend(probes.updated_variable(expr, &rest));
                }
                other => probes.visit_stmt_mut(other),
            });
            let semicolon = extent.map(|extent| syn::token::Semi { spans: [extent.first.start().into()] });
            // A second probe would count the first iteration twice.
            if !self.probed_loops.contains(&index) {
                block.stmts.extend(probe.map(|probe| Stmt::Expr(probe, semicolon)));
            }
            block.stmts.push(statement);
            block.stmts.extend(taps);
        }
    }

    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        match expr {
            Expr::Binary(both) if !self.is_muted && (is_logical(&both.op) || is_comparison(&both.op)) => {
                self.condition(expr)
            }
            Expr::MethodCall(call) if !self.is_muted && call.method == "try_send" => self.result(expr),
            _ => self.descend(expr),
        }
    }

    fn visit_macro_mut(&mut self, call: &mut Macro) {
        if let Some(mut select) = Select::of(call) {
            self.select(&mut select);
            call.tokens = select.into_token_stream();
        } else if let Some(mut arguments) = Arguments::of(call) {
            for value in arguments.values_mut() {
                self.visit_expr_mut(value);
            }
            call.tokens = arguments.into_token_stream();
        }
    }

    // The expressions in these are evaluated at compile time.
    fn visit_attribute_mut(&mut self, _: &mut Attribute) {}
    fn visit_generic_argument_mut(&mut self, _: &mut GenericArgument) {}
    fn visit_item_mut(&mut self, _: &mut Item) {}
    fn visit_pat_mut(&mut self, _: &mut Pat) {}
    fn visit_type_mut(&mut self, _: &mut Type) {}
}
