//! Finds the fields that an expression writes, as far as its syntax shows.

use std::collections::BTreeMap;

use syn::visit::{self, Visit};
use syn::{BinOp, Expr, FieldPat, Member, Pat, PatIdent};

/// The methods of std's types that modify their receiver.
const MUTATORS: &str = "and_modify append clear clone_from drain fill insert or_default replace reverse splice split_off take truncate";

/// Further such methods. Each also stands for longer names, as `pop` does for `pop_front`.
const MUTATOR_FAMILIES: &str =
    "copy_from dedup extend get_or_insert or_insert pop push remove resize retain rotate sort swap";

/// The field from which each local variable was taken, as in `let shard = &mut self.shards[id]`.
#[derive(Default)]
pub(crate) struct Aliases(BTreeMap<String, String>);

impl Aliases {
    /// Notes that the variables in `pattern` come from `value`.
    pub(crate) fn bind(&mut self, pattern: &Pat, value: &Expr) {
        Binder { field: self.field_of(value), aliases: self }.visit_pat(pattern);
    }

    /// The fields that `expr` itself writes, without those of its subexpressions.
    pub(crate) fn written_by(&self, expr: &Expr) -> Vec<String> {
        let lent = |argument: &Expr| match argument {
            Expr::Reference(borrow) if borrow.mutability.is_some() => self.field_of(&borrow.expr),
            _ => None,
        };
        match expr {
            Expr::Assign(assignment) => self.assigned(&assignment.left),
            Expr::Binary(binary) if is_assignment(&binary.op) => self.assigned(&binary.left),
            Expr::Call(call) => call.args.iter().filter_map(lent).collect(),
            Expr::MethodCall(call) => {
                let name = format!("{}_", call.method);
                let mutates = MUTATORS.split(' ').any(|known| call.method == known)
                    || MUTATOR_FAMILIES.split(' ').any(|known| name.starts_with(&format!("{known}_")));
                // `Iterator::take` has an argument, and `Option::take` has none.
                let mutates = mutates && (call.method != "take" || call.args.is_empty());
                call.args
                    .iter()
                    .filter_map(lent)
                    .chain(self.field_of(&call.receiver).filter(|_| mutates))
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    fn assigned(&self, place: &Expr) -> Vec<String> {
        match place {
            Expr::Tuple(places) => places.elems.iter().flat_map(|place| self.assigned(place)).collect(),
            Expr::Path(_) => Vec::new(),
            place => Vec::from_iter(self.field_of(place)),
        }
    }

    /// The innermost named field in a place such as `self.log[3]`.
    fn field_of(&self, place: &Expr) -> Option<String> {
        self.field_of(match place {
            Expr::Path(variable) => return self.0.get(&variable.path.get_ident()?.to_string()).cloned(),
            Expr::Field(field) => match &field.member {
                Member::Named(name) => return Some(name.to_string()),
                Member::Unnamed(_) => &field.base,
            },
            Expr::MethodCall(call) if is_copy(&call.method.to_string()) => return None,
            Expr::MethodCall(call) => &call.receiver,
            _ => operand_of(place)?,
        })
    }
}

/// The place within one that names no field of its own: `log` for `log[i]`, `(log)`, `&log`, `log?` and `*log`.
pub(crate) fn operand_of(place: &Expr) -> Option<&Expr> {
    match place {
        Expr::Index(element) => Some(&element.expr),
        Expr::Paren(inner) => Some(&inner.expr),
        Expr::Reference(borrow) => Some(&borrow.expr),
        Expr::Try(inner) => Some(&inner.expr),
        Expr::Unary(deref) => Some(&deref.expr),
        _ => None,
    }
}

fn is_copy(method: &str) -> bool {
    ["clone", "cloned", "collect", "copied", "iter"].contains(&method) || method.starts_with("to_")
}

fn is_assignment(operator: &BinOp) -> bool {
    use BinOp::*;
    matches!(operator, AddAssign(_) | SubAssign(_) | MulAssign(_) | DivAssign(_) | RemAssign(_))
        || matches!(
            operator,
            BitXorAssign(_) | BitAndAssign(_) | BitOrAssign(_) | ShlAssign(_) | ShrAssign(_)
        )
}

struct Binder<'a> {
    aliases: &'a mut Aliases,
    field: Option<String>,
}

impl Visit<'_> for Binder<'_> {
    fn visit_pat_ident(&mut self, variable: &PatIdent) {
        let name = variable.ident.to_string();
        match self.field.clone() {
            Some(field) => self.aliases.0.insert(name, field),
            None => self.aliases.0.remove(&name),
        };
    }

    fn visit_field_pat(&mut self, pattern: &FieldPat) {
        match &pattern.member {
            Member::Named(name) => {
                Binder { aliases: self.aliases, field: Some(name.to_string()) }.visit_pat(&pattern.pat)
            }
            Member::Unnamed(_) => visit::visit_field_pat(self, pattern),
        }
    }
}
