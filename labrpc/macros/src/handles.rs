//! Tracks which variables may lead into a watched value, as far as a function's syntax shows.
//!
//! After `let state = self.state.lock()`, `state.term` reads the watched `term`. `args.term` does not, because a message is no
//! part of the state. Nor does `state.log[i].term`, which lies one field deeper.

use std::collections::BTreeMap;

use syn::{Expr, FnArg, Member, Pat, Signature, Type};

use crate::bindings;
use crate::writes::operand_of;

/// The endings of the types that a server receives, and does not keep as its state.
const INPUTS: [&str; 5] = ["Args", "Reply", "Entry", "EntryId", "Msg"];

/// The methods that return a part of their receiver, or the beginnings of their names.
const ACCESSORS: [&str; 11] =
    ["as_", "entry", "expect", "first", "get", "iter", "last", "or_", "unwrap", "values", "zip"];

/// The variables that lead into the state. Each has its *depth*: the least number of named fields that it lies within.
#[derive(Default)]
pub(crate) struct Handles(BTreeMap<String, usize>);

impl Handles {
    pub(crate) fn of(signature: &Signature) -> Handles {
        let mut handles = Handles::default();
        for input in &signature.inputs {
            match input {
                FnArg::Receiver(_) => _ = handles.0.insert("self".into(), 0),
                FnArg::Typed(typed) => handles.bind(&typed.pat, may_be_state(&typed.ty).then_some(0)),
            }
        }
        handles
    }

    /// Gives the variables of `pattern` this depth, or with `None` forgets them.
    pub(crate) fn bind(&mut self, pattern: &Pat, depth: Option<usize>) {
        for name in bindings::names(pattern) {
            match depth {
                Some(depth) => self.0.insert(name.to_string(), depth),
                None => self.0.remove(&name.to_string()),
            };
        }
    }

    /// The depth of a place; `None` if it is not known to lie in the state.
    pub(crate) fn depth_of(&self, place: &Expr) -> Option<usize> {
        match place {
            Expr::Path(variable) => self.0.get(&variable.path.get_ident()?.to_string()).copied(),
            Expr::Field(field) => {
                let is_named = matches!(field.member, Member::Named(_));
                Some(self.depth_of(&field.base)? + usize::from(is_named))
            }
            Expr::MethodCall(call) => {
                let name = call.method.to_string();
                // A design may take its lock in a helper, such as `self.state()`.
                if call.args.is_empty() && (name.contains("lock") || name == "state") {
                    Some(0)
                } else if name.ends_with("_mut") || ACCESSORS.iter().any(|start| name.starts_with(start)) {
                    Some(self.depth_of(&call.receiver)?.max(1))
                } else {
                    None
                }
            }
            Expr::Tuple(tuple) => tuple.elems.iter().find_map(|part| self.depth_of(part)),
            _ => self.depth_of(operand_of(place)?),
        }
    }
}

/// True for a guard, and for a reference to anything but an input.
fn may_be_state(parameter: &Type) -> bool {
    let name_of = |kind: &Type| match kind {
        Type::Path(path) => path.path.segments.last().map(|last| last.ident.to_string()),
        _ => None,
    };
    match parameter {
        Type::Reference(borrow) => {
            name_of(&borrow.elem).is_some_and(|name| !INPUTS.iter().any(|ending| name.ends_with(ending)))
        }
        owned => name_of(owned).is_some_and(|name| name.contains("Guard")),
    }
}
