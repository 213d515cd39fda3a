//! Resolves an expression such as `state.next_index[server]` to a path within a server's state.
//!
//! A path begins at `self`, at a `&mut` parameter or at a mutex's guard. A message, which is passed by value or by shared
//! reference, has none.

use std::collections::BTreeMap;

use syn::{Expr, ExprMethodCall, FnArg, Member, Pat, Signature, Type, UnOp};

use crate::table::{Range, range_of};

/// The methods of std's collections that look up the key in their only argument.
const LOOKUPS: [&str; 6] = ["contains", "contains_key", "entry", "get", "get_mut", "remove"];

#[derive(Clone)]
pub(crate) enum Segment {
    Field(String),
    /// The expression whose value is the key.
    Key(Range),
}

/// The path to which each variable refers.
#[derive(Default)]
pub(crate) struct Places(BTreeMap<String, Vec<Segment>>);

impl Places {
    pub(crate) fn of(signature: &Signature) -> Places {
        let mut places = BTreeMap::from([("self".to_owned(), Vec::new())]);
        for input in &signature.inputs {
            if let FnArg::Typed(parameter) = input
                && let Pat::Ident(name) = &*parameter.pat
                && matches!(&*parameter.ty, Type::Reference(borrow) if borrow.mutability.is_some())
            {
                places.insert(name.ident.to_string(), Vec::new());
            }
        }
        Places(places)
    }

    pub(crate) fn bind(&mut self, name: String, path: Option<Vec<Segment>>) {
        match path {
            Some(path) => self.0.insert(name, path),
            None => self.0.remove(&name),
        };
    }

    pub(crate) fn path(&self, expr: &Expr) -> Option<Vec<Segment>> {
        let (base, last) = match expr {
            Expr::Path(variable) => return self.0.get(&variable.path.get_ident()?.to_string()).cloned(),
            Expr::Paren(inner) => return self.path(&inner.expr),
            Expr::Reference(borrow) => return self.path(&borrow.expr),
            Expr::Unary(deref) if matches!(deref.op, UnOp::Deref(_)) => return self.path(&deref.expr),
            Expr::MethodCall(call) if takes_mutex(call) => return Some(Vec::new()),
            Expr::MethodCall(call) if is_lookup(call) => {
                (&call.receiver, Segment::Key(range_of(&call.args[0])?))
            }
            Expr::Index(element) => (&element.expr, Segment::Key(range_of(&element.index)?)),
            Expr::Field(field) => match &field.member {
                Member::Named(name) => (&field.base, Segment::Field(name.to_string())),
                Member::Unnamed(_) => return self.path(&field.base),
            },
            _ => return None,
        };
        let mut path = self.path(base)?;
        path.push(last);
        Some(path)
    }
}

/// True for a call that has the form of `Mutex::lock`.
pub(crate) fn takes_mutex(call: &ExprMethodCall) -> bool {
    call.method == "lock" && call.args.is_empty()
}

pub(crate) fn is_lookup(call: &ExprMethodCall) -> bool {
    call.args.len() == 1 && LOOKUPS.iter().any(|name| call.method == name)
}
