//! Finds mutation sites in the reference, and writes each mutation next to the original code, behind a switch.

use lablauncher::code::REFERENCE;
use std::ops::Range;
use std::path::Path;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, FnArg, ImplItemFn, ItemImpl, Pat, Signature, Stmt, Type};

use super::edits::Edits;
use super::mutant::{Kind, Mutant};
use super::syntax::{given_away, has_let, is_assertion, is_assignment, is_one, is_plain};

/// The name of the state type protected by a server's lock.
const STATE: &str = "State";

/// The methods that return a guard for this state.
const LOCKS: [&str; 2] = ["lock", "lock_in_term"];

/// The lock guard type that a file uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Guard {
    /// The reference's own type.
    Own(&'static str),
    /// A `labrpc` type, which gains methods through an extension trait.
    Foreign(&'static str),
    /// No mutant releases the lock: the file implements the guard, or holds no contended lock across statements.
    Untracked,
}

/// A variable that holds the lock.
struct Held {
    name: String,
    /// The guard itself, not a reference to it.
    is_owned: bool,
}

/// Searches a file for mutation sites.
pub(super) struct Finder<'a> {
    file: &'a str,
    source: &'a str,
    guard: Guard,
    function: String,
    /// True while inside a method of the guarded state.
    in_state: bool,
    held: Vec<Held>,
    pub(super) edits: Edits,
    pub(super) mutants: Vec<Mutant>,
    first: usize,
}

/// Finds the mutants of a file, and numbers them starting at `first`.
pub(super) fn find<'a>(
    file: &'a str,
    source: &'a str,
    guard: Guard,
    first: usize,
) -> syn::Result<Finder<'a>> {
    let parsed = syn::parse_file(source)?;
    let mut finder = Finder {
        file,
        source,
        guard,
        function: String::new(),
        in_state: false,
        held: Vec::new(),
        edits: Edits::default(),
        mutants: Vec::new(),
        first,
    };
    if let Some(item) = parsed.items.first() {
        finder.edits.insert(range(item).start, "#![allow(unused, clippy::all)]\n".into(), None);
    }
    finder.visit_file(&parsed);
    Ok(finder)
}

fn range(node: &impl Spanned) -> Range<usize> {
    node.span().byte_range()
}

impl Finder<'_> {
    fn text(&self, node: &impl Spanned) -> &str {
        &self.source[range(node)]
    }

    /// Adds a mutant. Returns its number.
    fn add(&mut self, kind: Kind, at: usize, change: &str) -> usize {
        let number = self.first + self.mutants.len();
        let line = self.source[..at].matches('\n').count() + 1;
        let name = format!("{} {}: {change}", self.file, self.function);
        let alike = self.mutants.iter().filter(|other| other.name.starts_with(&name)).count();
        let name = if alike > 0 { format!("{name} ({})", alike + 1) } else { name };
        self.mutants.push(Mutant { number, kind, name, file: Path::new(REFERENCE).join(self.file), line });
        number
    }

    /// The beginning of a node's source text, used in a mutant's name.
    fn brief(&self, node: &impl Spanned) -> String {
        const LENGTH: usize = 60;
        let text = self.text(node).lines().next().unwrap_or_default();
        match text.char_indices().nth(LENGTH) {
            Some((end, _)) => format!("`{}…`", text[..end].trim_end()),
            None => format!("`{}`", text.trim_end()),
        }
    }

    /// Adds a mutant that replaces an expression with `other`.
    fn instead(&mut self, kind: Kind, of: &Expr, other: String) {
        let change = format!("{} becomes `{other}`", self.brief(of));
        let number = self.add(kind, range(of).start, &change);
        self.edits.wrap(
            range(of),
            format!("(if mutant({number}) {{ {other} }} else {{ "),
            " })".into(),
            Some(number),
        );
    }

    fn turn(&mut self, condition: &Expr) {
        if !has_let(condition) {
            let change = format!("{} is turned round", self.brief(condition));
            let number = self.add(Kind::Negated, range(condition).start, &change);
            self.edits.wrap(range(condition), format!("mutant({number}) ^ ("), ")".into(), Some(number));
        }
    }

    fn statement(&mut self, statement: &Stmt, is_last: bool) {
        let Stmt::Expr(expression, end) = statement else { return };
        let is_value = is_last && end.is_none() && !matches!(expression, Expr::If(_) | Expr::ForLoop(_));
        if is_value {
            return;
        }
        let text = self.text(statement);
        let is_call = |name: &str| text.contains(name);
        let kind = if is_call(".notify_") || is_call(".save") { Kind::DeletedEffect } else { Kind::Deleted };
        let number = self.add(kind, range(statement).start, &format!("without {}", self.brief(statement)));
        self.edits.wrap(range(statement), format!("if !mutant({number}) {{ "), " }".into(), Some(number));
    }

    /// Swaps two consecutive statements. A `let` stays in place, since later code needs its binding.
    fn swap(&mut self, one: &Stmt, other: &Stmt, is_last: bool) {
        if is_assignment(one) && is_assignment(other) || is_last && is_plain(other) {
            // The order makes no difference.
            return;
        }
        let change = format!("{} comes after {}", self.brief(one), self.brief(other));
        let (first, second) = (self.text(one).to_owned(), self.text(other).to_owned());
        let (begin, end) = (range(one).start, range(other).end);
        match (one, other) {
            (Stmt::Expr(..), Stmt::Expr(_, None)) if is_last => {
                let number = self.add(Kind::Swapped, begin, &change);
                let swapped =
                    format!("if mutant({number}) {{ let value = {second}; {first} return value; }} ");
                self.edits.insert(begin, swapped, Some(number));
            }
            (Stmt::Local(_) | Stmt::Expr(..), Stmt::Expr(..)) => {
                let number = self.add(Kind::Swapped, begin, &change);
                self.edits.insert(begin, format!("if mutant({number}) {{ {second} }} "), Some(number));
                self.edits.wrap(range(other), format!("if !mutant({number}) {{ "), " }".into(), Some(number));
            }
            (Stmt::Expr(..), Stmt::Local(_)) => {
                let number = self.add(Kind::Swapped, begin, &change);
                self.edits.wrap(range(one), format!("if !mutant({number}) {{ "), " }".into(), Some(number));
                self.edits.insert(end, format!(" if mutant({number}) {{ {first} }}"), Some(number));
            }
            _ => {}
        }
    }

    /// Releases the lock between two statements, if it is held there.
    fn open(&mut self, one: &Stmt, other: &Stmt) {
        if self.guard == Guard::Untracked {
            return;
        }
        let Some(Held { name, is_owned }) = self.held.last() else { return };
        if *is_owned && is_plain(other) {
            // The lock is released here anyway.
            return;
        }
        let guard = if *is_owned { format!("&mut {name}") } else { name.clone() };
        let at = range(one).end;
        let change = format!("the lock is open after {}", self.brief(one));
        let number = self.add(Kind::Unlocked, at, &change);
        self.edits.insert(at, format!(" if mutant({number}) {{ open({guard}); }}"), Some(number));
    }

    /// Records that the lock is held from this point on, if `value` acquires it.
    fn hold(&mut self, pattern: &Pat, value: &Expr) {
        let is_lock = matches!(value, Expr::MethodCall(call) if LOCKS.iter().any(|lock| call.method == lock));
        if is_lock {
            self.hold_as(pattern);
        }
    }

    fn hold_as(&mut self, pattern: &Pat) {
        match pattern {
            Pat::Ident(name) => {
                if name.mutability.is_none() {
                    self.edits.insert(range(name).start, "mut ".into(), None);
                }
                self.held.push(Held { name: name.ident.to_string(), is_owned: true });
            }
            Pat::TupleStruct(some) => some.elems.iter().for_each(|inner| self.hold_as(inner)),
            _ => {}
        }
    }

    /// Rewrites parameters to take the guard instead of the state behind it.
    fn parameters(&mut self, signature: &Signature) {
        for input in &signature.inputs {
            let FnArg::Typed(typed) = input else { continue };
            let Pat::Ident(name) = &*typed.pat else { continue };
            match (&*typed.ty, self.guard) {
                (Type::Reference(to), Guard::Own(guard) | Guard::Foreign(guard))
                    if to.mutability.is_some() && self.text(&to.elem) == STATE =>
                {
                    self.edits.replace(range(&to.elem), guard);
                    self.held.push(Held { name: name.ident.to_string(), is_owned: false });
                }
                (Type::Path(path), Guard::Own(guard)) if guard.ends_with(self.text(path)) => {
                    self.hold_as(&typed.pat)
                }
                _ => {}
            }
        }
    }

    /// Moves a method from the state to the guard, so that it can release the lock.
    fn move_to_guard(&mut self, method: &ImplItemFn) {
        let moved = match self.guard {
            Guard::Own(guard) => format!("}}\nimpl {guard} {{\n"),
            Guard::Foreign(guard) => {
                let signature = self.text(&method.sig);
                let name = format!("Has_{}", method.sig.ident);
                format!("}}\ntrait {name} {{ {signature}; }}\nimpl {name} for {guard} {{\n")
            }
            Guard::Untracked => return,
        };
        self.edits.wrap(range(method), moved, format!("\n}}\nimpl {STATE} {{"), None);
        self.held.push(Held { name: "self".into(), is_owned: false });
    }
}

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_item_impl(&mut self, item: &'ast ItemImpl) {
        self.in_state = item.trait_.is_none() && self.text(&item.self_ty) == STATE;
        visit::visit_item_impl(self, item);
        self.in_state = false;
    }

    fn visit_impl_item_fn(&mut self, method: &'ast ImplItemFn) {
        self.function = method.sig.ident.to_string();
        self.held.clear();
        let changes_itself = matches!(method.sig.inputs.first(), Some(FnArg::Receiver(receiver))
            if self.text(receiver) == "&mut self");
        if self.in_state && changes_itself {
            self.move_to_guard(method);
        }
        self.parameters(&method.sig);
        visit::visit_impl_item_fn(self, method);
        self.held.clear();
    }

    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        self.function = function.sig.ident.to_string();
        self.held.clear();
        self.parameters(&function.sig);
        visit::visit_item_fn(self, function);
        self.held.clear();
    }

    fn visit_block(&mut self, block: &'ast Block) {
        if block.stmts.iter().all(|one| is_assertion(one) || matches!(one, Stmt::Local(_))) {
            // The block contains only assertions.
            self.edits.replace(range(block), "{}");
            return;
        }
        let outside = self.held.len();
        let statements: Vec<&Stmt> = block.stmts.iter().filter(|one| !is_assertion(one)).collect();
        for assertion in block.stmts.iter().filter(|one| is_assertion(one)) {
            // A student's code would not have these assertions.
            self.edits.replace(range(assertion), "");
        }
        for (place, &statement) in statements.iter().enumerate() {
            let is_last = place + 1 == statements.len();
            if let Some(next) = statements.get(place + 1) {
                self.swap(statement, next, place + 2 == statements.len());
            }
            self.statement(statement, is_last);
            visit::visit_stmt(self, statement);
            if let Stmt::Local(local) = statement
                && let Some(init) = &local.init
            {
                self.hold(&local.pat, &init.expr);
            }
            let given_away = given_away(statement);
            self.held.retain(|held| !held.is_owned || !given_away.contains(&held.name));
            if let Some(next) = statements.get(place + 1) {
                self.open(statement, next);
            }
        }
        self.held.truncate(outside);
    }

    fn visit_local(&mut self, local: &'ast syn::Local) {
        // A method that moved to the guard must destructure the state behind it.
        if let (Pat::Struct(_), Some(init)) = (&local.pat, &local.init)
            && self.held.last().is_some_and(|held| held.name == "self")
            && self.text(&init.expr) == "self"
        {
            self.edits.insert(range(&init.expr).start, "&mut **".into(), None);
        }
        visit::visit_local(self, local);
    }

    fn visit_expr_closure(&mut self, closure: &'ast syn::ExprClosure) {
        // A closure runs later, or on another thread.
        let held = std::mem::take(&mut self.held);
        visit::visit_expr_closure(self, closure);
        self.held = held;
    }

    fn visit_expr_while(&mut self, repeated: &'ast syn::ExprWhile) {
        let outside = self.held.len();
        if let Expr::Let(binding) = &*repeated.cond {
            self.hold(&binding.pat, &binding.expr);
        }
        self.turn(&repeated.cond);
        visit::visit_expr_while(self, repeated);
        self.held.truncate(outside);
    }

    fn visit_expr_if(&mut self, choice: &'ast syn::ExprIf) {
        self.turn(&choice.cond);
        visit::visit_expr_if(self, choice);
    }

    fn visit_expr_method_call(&mut self, call: &'ast syn::ExprMethodCall) {
        if let ("max" | "min", Some(other)) = (call.method.to_string().as_str(), call.args.first()) {
            let whole = Expr::MethodCall(call.clone());
            for one in [&*call.receiver, other] {
                self.instead(Kind::Boundary, &whole, self.text(one).to_owned());
            }
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_binary(&mut self, binary: &'ast syn::ExprBinary) {
        let whole = Expr::Binary(binary.clone());
        let (left, right) = (self.text(&binary.left).to_owned(), self.text(&binary.right).to_owned());
        let others: Vec<String> = match binary.op {
            BinOp::And(_) | BinOp::Or(_) if !has_let(&whole) => vec![left, right],
            BinOp::Lt(_) => vec![format!("{left} <= {right}"), format!("{left} + 1 < {right}")],
            BinOp::Le(_) => vec![format!("{left} < {right}"), format!("{left} <= {right} + 1")],
            BinOp::Gt(_) => vec![format!("{left} >= {right}"), format!("{left} > {right} + 1")],
            BinOp::Ge(_) => vec![format!("{left} > {right}"), format!("{left} + 1 >= {right}")],
            BinOp::Eq(_) => vec![format!("{left} >= {right}"), format!("{left} <= {right}")],
            BinOp::Add(_) | BinOp::Sub(_) if is_one(&binary.right) => vec![left],
            _ => Vec::new(),
        };
        for other in others {
            self.instead(Kind::Boundary, &whole, other);
        }
        visit::visit_expr_binary(self, binary);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "
impl Raft {
    fn vote(&self, args: &Args) -> bool {
        let mut state = self.state.lock();
        if args.term < state.term {
            return false;
        }
        state.adopt(args.term);
        self.voted.notify_all();
        true
    }
}
impl State {
    fn adopt(&mut self, term: u64) {
        assert!(term > 0);
        self.term = term;
        self.vote = None;
    }
}
";

    #[test]
    fn all_kinds_of_change_are_found_where_they_make_a_difference() {
        let found = find("f.rs", SOURCE, Guard::Own("StateGuard<'_>"), 1).unwrap();
        let names: Vec<&str> = found.mutants.iter().map(|mutant| mutant.name.as_str()).collect();
        insta::assert_snapshot!(names.join("\n"), @r"
        f.rs vote: `let mut state = self.state.lock();` comes after `if args.term < state.term {`
        f.rs vote: the lock is open after `let mut state = self.state.lock();`
        f.rs vote: `if args.term < state.term {` comes after `state.adopt(args.term);`
        f.rs vote: without `if args.term < state.term {`
        f.rs vote: `args.term < state.term` is turned round
        f.rs vote: `args.term < state.term` becomes `args.term <= state.term`
        f.rs vote: `args.term < state.term` becomes `args.term + 1 < state.term`
        f.rs vote: without `return false;`
        f.rs vote: the lock is open after `if args.term < state.term {`
        f.rs vote: `state.adopt(args.term);` comes after `self.voted.notify_all();`
        f.rs vote: without `state.adopt(args.term);`
        f.rs vote: the lock is open after `state.adopt(args.term);`
        f.rs vote: without `self.voted.notify_all();`
        f.rs adopt: without `self.term = term;`
        f.rs adopt: the lock is open after `self.term = term;`
        f.rs adopt: without `self.vote = None;`
        ");
    }

    #[test]
    fn a_method_of_the_state_moves_to_the_guard_so_that_the_lock_can_be_opened() {
        let found = find("f.rs", SOURCE, Guard::Own("StateGuard<'_>"), 1).unwrap();
        let opened =
            found.mutants.iter().find(|mutant| mutant.name.ends_with("after `self.term = term;`")).unwrap();
        let text = found.edits.apply(SOURCE, |mutant| mutant == opened.number).text;
        let adopt = text.lines().skip_while(|line| !line.starts_with("impl StateGuard")).take(5);
        insta::assert_snapshot!(adopt.collect::<Vec<_>>().join("\n"), @r"
        impl StateGuard<'_> {
        fn adopt(&mut self, term: u64) {
                
                self.term = term; if mutant(15) { open(self); }
                self.vote = None;
        ");
    }
}
