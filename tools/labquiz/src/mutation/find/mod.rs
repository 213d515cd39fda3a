//! Finds the mutation sites of a file, and writes each mutation next to the original code, behind a switch.

mod expressions;
mod fields;
mod locks;
mod statements;

use std::ops::Range;
use std::path::Path;

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, FnArg, ImplItemFn, Item, ItemImpl, Pat, Signature, Stmt};

pub(super) use self::fields::SKIP_FIELD;
use super::edits::Edits;
use super::mutant::{Change, Kind, Mutant};
use super::parse::with_syntax;
use super::syntax::{ends_with, given_away, is_assertion, is_conditional, is_jump};

/// The name of the state type protected by a server's lock.
const STATE: &str = "State";

/// The search of a file ends with the function in which it exceeds this many mutants. Ordinary files have a few hundred.
const MUTANTS_MAX: usize = 2_000;

/// The mutations to apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operators {
    /// All of them, to measure the tests. Assertions are removed, so that only the tests can kill a mutant.
    All {
        /// The guard type that the file uses. Its mutants call a function `open`, which the caller must supply.
        guard: Guard,
        /// The methods that return a guard.
        locks: &'static [&'static str],
    },
    /// The mistakes that a programmer might make, in code of any design. Each mutant has a `Change`.
    Plausible,
}

/// The lock guard type that a file uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guard {
    /// The solution's own type.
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

/// The mutants of a file, and the edits that embed them.
pub(super) struct Found {
    pub(super) edits: Edits,
    pub(super) mutants: Vec<Mutant>,
}

/// Searches a file for mutation sites.
struct Finder<'a> {
    label: &'a str,
    path: &'a Path,
    source: &'a str,
    operators: Operators,
    /// The name and the extent of the current function.
    function: (String, Range<usize>),
    /// True while inside a method of the guarded state.
    in_state: bool,
    held: Vec<Held>,
    /// The body of the last `if` without an `else`.
    lone_branch: Option<Range<usize>>,
    /// The operands and receivers of the enclosing expressions.
    operands: Vec<Range<usize>>,
    edits: Edits,
    mutants: Vec<Mutant>,
    first: usize,
}

/// Finds the mutants of the file at `path`, and numbers them starting at `first`. Their names begin with `label`.
pub(super) fn find(
    label: &str,
    path: &Path,
    source: &str,
    operators: Operators,
    first: usize,
) -> Result<Found, String> {
    with_syntax(source, |parsed| {
        let mut finder = Finder {
            label,
            path,
            source,
            operators,
            function: Default::default(),
            in_state: false,
            held: Vec::new(),
            lone_branch: None,
            operands: Vec::new(),
            edits: Edits::default(),
            mutants: Vec::new(),
            first,
        };
        if let Some(item) = parsed.items.first() {
            finder.edits.insert(range(item).start, "#![allow(unused, clippy::all)]\n".into(), None);
        }
        finder.visit_file(parsed);
        Found { edits: finder.edits, mutants: finder.mutants }
    })
}

fn range(node: &impl Spanned) -> Range<usize> {
    node.span().byte_range()
}

impl Finder<'_> {
    fn text(&self, node: &impl Spanned) -> &str {
        &self.source[range(node)]
    }

    fn is_plausible(&self) -> bool {
        self.operators == Operators::Plausible
    }

    /// Adds a mutant. Returns its number.
    fn add(&mut self, kind: Kind, at: usize, description: &str, change: Option<Change>) -> usize {
        let number = self.first + self.mutants.len();
        let line = self.source[..at].matches('\n').count() + 1;
        let (function, extent) = self.function.clone();
        let name = format!("{} {function}: {description}", self.label);
        let alike = self.mutants.iter().filter(|other| other.name.starts_with(&name)).count();
        let name = if alike > 0 { format!("{name} ({})", alike + 1) } else { name };
        self.mutants.push(Mutant {
            number,
            kind,
            name,
            file: self.path.into(),
            line,
            function,
            extent,
            change,
        });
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

    /// Starts on a function. Returns false if it must not be mutated.
    fn enter(&mut self, attributes: &[syn::Attribute], signature: &Signature, body: &Block) -> bool {
        self.function = (signature.ident.to_string(), range(signature).start..range(body).end);
        self.held.clear();
        let is_excluded =
            self.is_plausible() && (is_conditional(attributes) || signature.constness.is_some());
        !is_excluded && self.mutants.len() <= MUTANTS_MAX
    }

    /// Applies every operator to the statements of a block, and removes its assertions.
    fn exhaust(&mut self, block: &Block) {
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
        for (index, &statement) in statements.iter().enumerate() {
            let is_last = index + 1 == statements.len();
            if let Some(next) = statements.get(index + 1) {
                self.swap(statement, next, index + 2 == statements.len());
            }
            self.delete(statement, is_last);
            visit::visit_stmt(self, statement);
            if let Stmt::Local(local) = statement
                && let Some(init) = &local.init
            {
                self.hold(&local.pat, &init.expr);
            }
            let given_away = given_away(statement);
            self.held.retain(|held| !held.is_owned || !given_away.contains(&held.name));
            if let Some(next) = statements.get(index + 1) {
                self.open(statement, next);
            }
        }
        self.held.truncate(outside);
    }
}

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_item(&mut self, item: &'ast Item) {
        let is_relevant = match item {
            Item::Const(_) | Item::Enum(_) | Item::Trait(_) | Item::Type(_) => false,
            Item::Struct(declared) => !is_conditional(&declared.attrs),
            Item::Mod(module) => !is_conditional(&module.attrs),
            Item::Impl(block) => {
                !is_conditional(&block.attrs)
                    && !block.trait_.as_ref().is_some_and(|(path, _)| ends_with(path, &["Debug", "Display"]))
            }
            _ => true,
        };
        if is_relevant || !self.is_plausible() {
            // An item may be inside a function.
            let function = self.function.clone();
            visit::visit_item(self, item);
            self.function = function;
        }
    }

    fn visit_item_struct(&mut self, item: &'ast syn::ItemStruct) {
        if self.is_plausible() {
            self.skip_fields(item);
        }
    }

    fn visit_attribute(&mut self, attribute: &'ast syn::Attribute) {
        // Only verdicts are needed, and tracing every mutant would slow down the build.
        if self.is_plausible() && ends_with(attribute.path(), &["traced"]) {
            self.edits.replace(range(attribute), "");
        }
    }

    fn visit_item_impl(&mut self, item: &'ast ItemImpl) {
        self.in_state = item.trait_.is_none() && self.text(&item.self_ty) == STATE;
        visit::visit_item_impl(self, item);
        self.in_state = false;
    }

    fn visit_impl_item_fn(&mut self, method: &'ast ImplItemFn) {
        if !self.enter(&method.attrs, &method.sig, &method.block) {
            return;
        }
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
        if self.enter(&function.attrs, &function.sig, &function.block) {
            self.parameters(&function.sig);
            visit::visit_item_fn(self, function);
            self.held.clear();
        }
    }

    fn visit_block(&mut self, block: &'ast Block) {
        if self.is_plausible() {
            self.delete_plausibly(block);
            visit::visit_block(self, block);
        } else {
            self.exhaust(block);
        }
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
        if !self.is_plausible() {
            self.negate(&repeated.cond);
        }
        visit::visit_expr_while(self, repeated);
        self.held.truncate(outside);
    }

    fn visit_expr_if(&mut self, choice: &'ast syn::ExprIf) {
        if !self.is_plausible() {
            self.negate(&choice.cond);
        } else if !choice.then_branch.stmts.last().is_some_and(is_jump) {
            self.assume(&choice.cond, true);
        }
        if self.is_plausible() && choice.else_branch.is_some() {
            self.assume(&choice.cond, false);
        }
        self.lone_branch = choice.else_branch.is_none().then(|| range(&choice.then_branch));
        visit::visit_expr_if(self, choice);
    }

    fn visit_pat_guard(&mut self, guarded: &'ast syn::PatGuard) {
        if self.is_plausible() {
            self.assume(&guarded.guard, true);
            self.assume(&guarded.guard, false);
        }
        visit::visit_pat_guard(self, guarded);
    }

    fn visit_expr(&mut self, expression: &'ast Expr) {
        const BOUNDS: [&str; 2] = ["max", "min"];
        let outside = self.operands.len();
        match expression {
            Expr::MethodCall(call) => {
                if let Some(other) =
                    call.args.first().filter(|_| BOUNDS.iter().any(|name| call.method == name))
                {
                    self.unbound(expression, [&call.receiver, other]);
                }
                if self.is_plausible() {
                    self.prolong_timeout(call);
                }
                self.operands.push(range(&call.receiver));
            }
            Expr::Call(call) if self.is_plausible() && call.args.len() == 2 => {
                if matches!(&*call.func, Expr::Path(function) if ends_with(&function.path, &BOUNDS)) {
                    self.unbound(expression, [&call.args[0], &call.args[1]]);
                }
            }
            Expr::Binary(binary) => {
                self.shift(expression, binary);
                if !matches!(binary.op, syn::BinOp::AddAssign(_) | syn::BinOp::SubAssign(_)) {
                    self.operands.extend([range(&binary.left), range(&binary.right)]);
                }
            }
            Expr::Cast(cast) => self.operands.push(range(&cast.expr)),
            _ => {}
        }
        visit::visit_expr(self, expression);
        self.operands.truncate(outside);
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

    const ALL: Operators = Operators::All { guard: Guard::Own("Locked<'_>"), locks: &["lock"] };

    fn found(source: &str, operators: Operators) -> Found {
        find("f.rs", Path::new("f.rs"), source, operators, 1).unwrap()
    }

    #[test]
    fn all_kinds_of_change_are_found_where_they_make_a_difference() {
        let found = found(SOURCE, ALL);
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
        let found = found(SOURCE, ALL);
        let opened =
            found.mutants.iter().find(|mutant| mutant.name.ends_with("after `self.term = term;`")).unwrap();
        let text = found.edits.apply(SOURCE, |mutant| mutant == opened.number).text;
        let adopt = text.lines().skip_while(|line| !line.starts_with("impl Locked")).take(5);
        insta::assert_snapshot!(adopt.collect::<Vec<_>>().join("\n"), @r"
        impl Locked<'_> {
        fn adopt(&mut self, term: u64) {
                
                self.term = term; if crate::mutant(15) { open(self); }
                self.vote = None;
        ");
    }

    #[test]
    fn plausible_mutants_are_single_edits_to_the_code_that_runs() {
        let source = "
#[labrpc::traced]
impl Node {
    fn accept(&mut self, term: u64) -> u64 {
        assert!(term > 0);
        if term < self.term {
            return 0;
        }
        if self.role == Role::Leader {
            self.step_down();
        }
        min(self.commit, term + 2) * 2
    }
    fn wait(&self) -> bool { self.replies.recv_timeout(LIMIT).is_ok() }
}
#[derive(Serialize, Deserialize)]
struct Saved { pub term: u64, #[serde(default)] vote: u64 }
struct Volatile { commit: u64 }
impl Display for Node { fn fmt(&self) -> bool { self.term < 1 } }
const fn limit(term: u64) -> u64 { term + 1 }
const FIRST: u64 = 0 + 1;
#[cfg(test)]
mod tests { fn check() { run(); } }
";
        let Found { mutants, edits } = found(source, Operators::Plausible);
        let describe = |mutant: &Mutant| {
            let Change { range, replacement } = mutant.change.clone().unwrap();
            format!("{} -> [{replacement}]", source[range].lines().next().unwrap_or("(nothing)"))
        };
        insta::assert_snapshot!(Vec::from_iter(mutants.iter().map(describe)).join("\n"), @r"
        if term < self.term { -> []
        if self.role == Role::Leader { -> []
        term < self.term -> [term <= self.term]
        term < self.term -> [term != self.term]
        self.role == Role::Leader -> [true]
        min(self.commit, term + 2) -> [self.commit]
        min(self.commit, term + 2) -> [(term + 2)]
        LIMIT -> [Duration::from_secs(3600)]
        (nothing) -> [#[serde(skip)] ]
        ");
        let text = edits.apply(source, |_| false).text;
        assert!(text.contains("assert!(term > 0);") && !text.contains("traced"), "{text}");
    }
}
