//! Mutants that release the lock between two statements. They must know the solution's guard type.

use syn::{Expr, FnArg, ImplItemFn, Pat, Signature, Stmt, Type};

use super::{Finder, Guard, Held, Operators, STATE, range};
use crate::mutation::mutant::Kind;
use crate::mutation::syntax::is_plain;

impl Finder<'_> {
    fn guard(&self) -> Guard {
        match self.operators {
            Operators::All { guard, .. } => guard,
            Operators::Plausible => Guard::Untracked,
        }
    }

    fn locks(&self) -> &'static [&'static str] {
        match self.operators {
            Operators::All { locks, .. } => locks,
            Operators::Plausible => &[],
        }
    }

    /// Releases the lock between two statements, if it is held there.
    pub(super) fn open(&mut self, one: &Stmt, other: &Stmt) {
        if self.guard() == Guard::Untracked {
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
        let number = self.add(Kind::Unlocked, at, &change, None);
        self.edits.insert(at, format!(" if crate::mutant({number}) {{ open({guard}); }}"), Some(number));
    }

    /// Records that the lock is held from this point on, if `value` acquires it.
    pub(super) fn hold(&mut self, pattern: &Pat, value: &Expr) {
        let is_lock =
            matches!(value, Expr::MethodCall(call) if self.locks().iter().any(|lock| call.method == lock));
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
    pub(super) fn parameters(&mut self, signature: &Signature) {
        for input in &signature.inputs {
            let FnArg::Typed(typed) = input else { continue };
            let Pat::Ident(name) = &*typed.pat else { continue };
            match (&*typed.ty, self.guard()) {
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
    pub(super) fn move_to_guard(&mut self, method: &ImplItemFn) {
        let moved = match self.guard() {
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
