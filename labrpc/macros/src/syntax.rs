//! Describes a statement for reports, before any probe is inserted. `labtrace`'s `syntax.rs` explains the fields.

use std::collections::BTreeSet;

use quote::{ToTokens, format_ident, quote};
use syn::token::Brace;
use syn::visit::{self, Visit};
use syn::{Block, Expr, FieldPat, Item, Local, Macro, MacroDelimiter, Member, Pat, PatIdent, Stmt};

use crate::arguments::Arguments;
use crate::handles::Handles;
use crate::probes::has_frame;
use crate::select::Select;
use crate::table::{Extent, Range, range_of};

/// The macros that only log or assert, separated by spaces.
const QUIET_MACROS: &str = "assert assert_eq assert_ne debug_assert debug_assert_eq debug_assert_ne \
                            dbg print println eprint eprintln trace debug info warn error";

#[derive(Clone, Copy, Debug, Default)]
enum Kind {
    #[default]
    Other,
    Routine,
    Exit,
    Variable,
    Refutable,
}

#[derive(Default)]
pub(crate) struct Syntax {
    kind: Kind,
    span: Range,
    subject: Range,
    blocks: Vec<Range>,
    binds: BTreeSet<String>,
    uses: BTreeSet<String>,
    /// Each field of the state, the variable that selects one of its elements, and its [depth](Handles).
    reads: Vec<(String, Option<String>, usize)>,
}

impl Syntax {
    pub(crate) fn of_statement(statement: &Stmt, handles: &mut Handles) -> Syntax {
        match statement {
            Stmt::Expr(expr, _) => Syntax::of_expression(expr, handles),
            Stmt::Local(local) => Syntax::of_let(local, handles),
            Stmt::Macro(call) => {
                let mut syntax = Syntax::read(&call.mac, handles, |reader| reader.visit_macro(&call.mac));
                syntax.set_macro(&call.mac);
                syntax
            }
            Stmt::Item(_) => Syntax::default(),
        }
    }

    pub(crate) fn of_expression(expr: &Expr, handles: &mut Handles) -> Syntax {
        let mut syntax = Syntax::read(expr, handles, |reader| reader.visit_expr(expr));
        match expr {
            Expr::If(choice) => syntax.set_head(&choice.cond),
            Expr::While(repeat) => syntax.set_head(&repeat.cond),
            Expr::ForLoop(each) => syntax.set_head(&each.expr),
            Expr::Match(choice) => syntax.set_head(&choice.expr),
            Expr::Loop(_) | Expr::Block(_) if !syntax.blocks.is_empty() => syntax.kind = Kind::Routine,
            Expr::Return(_) | Expr::Break(_) | Expr::Continue(_) => syntax.kind = Kind::Exit,
            Expr::Path(_) => syntax.kind = Kind::Variable,
            Expr::Macro(call) => syntax.set_macro(&call.mac),
            _ => {}
        }
        syntax
    }

    fn of_let(local: &Local, handles: &mut Handles) -> Syntax {
        let value = local.init.as_ref().map(|init| &*init.expr);
        let mut syntax = Syntax::read(local, handles, |reader| reader.visit_local(local));
        if local.init.as_ref().is_some_and(|init| init.diverge.is_some()) {
            syntax.set_pattern(&local.pat);
        } else if value.is_none_or(is_handle) {
            syntax.kind = Kind::Routine;
        } else {
            syntax.subject = range_of(&value).unwrap_or_default();
        }
        syntax
    }

    fn read(code: &impl ToTokens, handles: &mut Handles, visit: impl FnOnce(&mut Reader<'_>)) -> Syntax {
        let span = range_of(code).unwrap_or_default();
        let mut reader =
            Reader { syntax: Syntax { span, subject: span, ..Syntax::default() }, handles, matched: None };
        visit(&mut reader);
        reader.syntax
    }

    /// Ends a compound statement before its blocks, unless it is all on one line.
    fn end_after(&mut self, head: &impl ToTokens) {
        let Some(range) = range_of(head) else { return };
        self.subject = range;
        if self.span[0] != self.span[2] {
            self.span[2..].copy_from_slice(&range[2..]);
            self.blocks.retain(|block| block[2..] <= range[2..]);
        }
    }

    fn set_macro(&mut self, call: &Macro) {
        self.kind = kind_of_macro(call);
        if Select::of(call).is_some() {
            let Macro { path, bang_token, .. } = call;
            self.end_after(&quote!(#path #bang_token));
        }
    }

    fn set_head(&mut self, head: &Expr) {
        self.end_after(head);
        if let Expr::Let(test) = head {
            self.set_pattern(&test.pat);
        }
    }

    fn set_pattern(&mut self, pattern: &Pat) {
        self.kind = Kind::Refutable;
        self.subject = range_of(pattern).unwrap_or_default();
    }
}

fn kind_of_macro(call: &Macro) -> Kind {
    let name = call.path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default();
    if QUIET_MACROS.split(' ').any(|quiet| quiet == name) { Kind::Routine } else { Kind::Other }
}

/// True for a guard, or a copy of a variable such as one for a new thread.
fn is_handle(value: &Expr) -> bool {
    match value {
        Expr::MethodCall(call) => {
            let takes_mutex = call.method == "lock" && call.args.is_empty();
            takes_mutex || (call.method == "clone" && matches!(*call.receiver, Expr::Path(_)))
        }
        Expr::Tuple(tuple) => tuple.elems.iter().all(is_handle),
        _ => false,
    }
}

/// Visits a statement's own code, but not the statements inside it.
struct Reader<'a> {
    syntax: Syntax,
    handles: &'a mut Handles,
    /// The depth of the value that the current pattern matches.
    matched: Option<usize>,
}

impl Reader<'_> {
    /// Visits a pattern that matches a value at this depth.
    fn bind(&mut self, pattern: &Pat, depth: Option<usize>) {
        self.matched = depth;
        self.visit_pat(pattern);
        self.matched = None;
        // The variables of a struct's pattern lie within its fields.
        let is_whole = matches!(pattern, Pat::Ident(_) | Pat::Type(_));
        self.handles.bind(pattern, depth.map(|depth| if is_whole { depth } else { depth.max(1) }));
    }

    fn leave_out(&mut self, range: Range) {
        if range[0] != range[2] {
            self.syntax.blocks.push(range);
        }
    }

    fn read(&mut self, member: &Member, key: Option<&Expr>, depth: Option<usize>) {
        let (Member::Named(name), Some(depth)) = (member, depth) else { return };
        match self.syntax.reads.iter_mut().find(|(known, ..)| name == known) {
            Some((.., least)) => *least = depth.min(*least),
            None => self.syntax.reads.push((name.to_string(), key.map(variable_in), depth)),
        }
    }

    fn braces(&mut self, braces: &Brace) {
        self.leave_out(
            Extent { first: braces.span.open().unwrap(), last: braces.span.close().unwrap() }.range(),
        );
    }
}

/// The variable that an index or an argument consists of; empty for any other expression.
fn variable_in(key: &Expr) -> String {
    match key {
        Expr::Reference(borrow) => variable_in(&borrow.expr),
        Expr::Path(variable) => variable.path.get_ident().map(ToString::to_string).unwrap_or_default(),
        _ => String::new(),
    }
}

impl Visit<'_> for Reader<'_> {
    fn visit_local(&mut self, local: &Local) {
        let value = local.init.as_ref();
        let depth = value.and_then(|init| self.handles.depth_of(&init.expr));
        if let Some(init) = value {
            self.visit_local_init(init);
        }
        self.bind(&local.pat, depth);
    }

    fn visit_expr(&mut self, expr: &Expr) {
        let (place, key) = match expr {
            Expr::Index(element) => (&*element.expr, Some(&*element.index)),
            Expr::MethodCall(call) => {
                (&*call.receiver, call.args.first().filter(|key| !matches!(key, Expr::Closure(_))))
            }
            _ => (expr, None),
        };
        if let Expr::Field(field) = place {
            self.read(&field.member, key, self.handles.depth_of(&field.base));
        }
        match expr {
            Expr::Path(variable) => {
                self.syntax.uses.extend(variable.path.get_ident().map(ToString::to_string))
            }
            Expr::Assign(assignment) => {
                match &*assignment.left {
                    Expr::Path(variable) => {
                        self.syntax.binds.extend(variable.path.get_ident().map(ToString::to_string))
                    }
                    place => {
                        let count = self.syntax.reads.len();
                        self.visit_expr(place);
                        self.syntax.reads.truncate(count);
                    }
                }
                self.visit_expr(&assignment.right);
            }
            Expr::If(choice) => {
                self.visit_expr(&choice.cond);
                self.visit_block(&choice.then_branch);
                if let Some(range) = choice.else_branch.as_ref().and_then(|(_, other)| range_of(other)) {
                    self.leave_out(range);
                }
            }
            Expr::Match(choice) => {
                self.visit_expr(&choice.expr);
                self.braces(&choice.brace_token);
                let depth = self.handles.depth_of(&choice.expr);
                for arm in &choice.arms {
                    self.bind(&arm.pat, depth);
                }
            }
            Expr::Let(test) => {
                self.visit_expr(&test.expr);
                self.bind(&test.pat, self.handles.depth_of(&test.expr));
            }
            Expr::ForLoop(each) => {
                self.visit_expr(&each.expr);
                self.bind(&each.pat, self.handles.depth_of(&each.expr));
                self.visit_block(&each.body);
            }
            Expr::Closure(closure) => {
                // A closure's argument is usually an element.
                for argument in &closure.inputs {
                    self.handles.bind(argument, Some(1));
                }
                // A block without a frame has no statements of its own to show.
                if has_frame(closure) || !matches!(*closure.body, Expr::Block(_)) {
                    self.visit_expr(&closure.body);
                }
            }
            _ => visit::visit_expr(self, expr),
        }
    }

    fn visit_block(&mut self, block: &Block) {
        self.braces(&block.brace_token);
    }

    fn visit_macro(&mut self, call: &Macro) {
        if let MacroDelimiter::Brace(braces) = &call.delimiter {
            self.braces(braces);
        }
        if let Some(select) = Select::of(call) {
            for arm in &select.arms {
                for argument in &arm.head.arguments {
                    self.visit_expr(argument);
                }
                if let Some(pattern) = &arm.head.pattern {
                    self.bind(pattern, None);
                }
            }
        }
        if let Some(mut arguments) = Arguments::of(call) {
            for value in arguments.values_mut() {
                self.visit_expr(value);
            }
        }
    }

    fn visit_pat_ident(&mut self, binding: &PatIdent) {
        // A capital letter begins a constant or a variant.
        let name = binding.ident.to_string();
        if !name.starts_with(char::is_uppercase) {
            self.syntax.binds.insert(name);
        }
        visit::visit_pat_ident(self, binding);
    }

    fn visit_field_pat(&mut self, pattern: &FieldPat) {
        self.read(&pattern.member, None, self.matched);
        visit::visit_field_pat(self, pattern);
    }

    fn visit_item(&mut self, _: &Item) {}
}

impl ToTokens for Syntax {
    fn to_tokens(&self, tokens: &mut proc_macro2::TokenStream) {
        let Syntax { kind, span, subject, blocks, binds, uses, reads } = self;
        let reads = reads.iter().map(|(field, key, depth)| match key {
            Some(key) => quote!((#field, ::core::option::Option::Some(#key), #depth)),
            None => quote!((#field, ::core::option::Option::None, #depth)),
        });
        let kind = format_ident!("{kind:?}");
        let blocks = blocks.iter().map(|block| quote!([#(#block),*]));
        tokens.extend(quote!(Syntax {
            kind: StatementKind::#kind, span: [#(#span),*], subject: [#(#subject),*], blocks: &[#(#blocks),*],
            binds: &[#(#binds),*], uses: &[#(#uses),*], reads: &[#(#reads),*],
        }));
    }
}
