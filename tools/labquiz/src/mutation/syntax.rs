//! Syntax tree predicates that determine where a mutation would have an effect.

use syn::{Attribute, Expr, Lit, Path, Stmt};

pub(super) fn is_assertion(statement: &Stmt) -> bool {
    matches!(statement, Stmt::Macro(called) if called.mac.path.is_ident("assert"))
}

/// True if a statement assigns to a variable or field and contains no calls.
pub(super) fn is_assignment(statement: &Stmt) -> bool {
    match statement {
        Stmt::Expr(Expr::Assign(assigned), _) => is_simple(&assigned.right),
        Stmt::Expr(Expr::Binary(counted), _) => is_simple(&counted.right),
        _ => false,
    }
}

/// True if a statement merely yields a previously computed value.
pub(super) fn is_plain(statement: &Stmt) -> bool {
    matches!(statement, Stmt::Expr(value, None) if is_simple(value))
}

fn is_simple(value: &Expr) -> bool {
    match value {
        Expr::Path(_) | Expr::Lit(_) => true,
        Expr::Struct(fields) => fields.fields.iter().all(|field| is_simple(&field.expr)),
        // `Ok`, `Some`, and functions without arguments, such as one that picks a random timeout.
        Expr::Call(call) => {
            let is_variant = matches!(&*call.func, Expr::Path(path)
                if path.path.get_ident().is_some_and(|name| name == "Ok" || name == "Some"));
            (is_variant || call.args.is_empty()) && call.args.iter().all(is_simple)
        }
        _ => false,
    }
}

pub(super) fn is_one(expression: &Expr) -> bool {
    matches!(expression, Expr::Lit(literal) if matches!(&literal.lit, Lit::Int(number) if number.base10_digits() == "1"))
}

/// True if part of a condition binds names.
pub(super) fn has_let(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(binary) => has_let(&binary.left) || has_let(&binary.right),
        _ => false,
    }
}

/// The variables that a statement moves into a function, such as `drop`.
pub(super) fn given_away(statement: &Stmt) -> Vec<String> {
    let Stmt::Expr(expression, _) = statement else { return Vec::new() };
    let arguments = match expression {
        Expr::Call(call) => &call.args,
        Expr::MethodCall(call) => &call.args,
        _ => return Vec::new(),
    };
    let name = |argument: &Expr| match argument {
        Expr::Path(path) => path.path.get_ident().map(ToString::to_string),
        _ => None,
    };
    arguments.iter().filter_map(name).collect()
}

/// True for `return`, `break` and `continue`.
pub(super) fn is_jump(statement: &Stmt) -> bool {
    matches!(statement, Stmt::Expr(Expr::Return(_) | Expr::Break(_) | Expr::Continue(_), _))
}

/// True for an enum variant, such as `Role::Leader` or `Some(id)`, which has no meaningful order.
pub(super) fn is_variant(expression: &Expr) -> bool {
    match expression {
        Expr::Call(call) => is_variant(&call.func),
        Expr::Path(path) => path.path.segments.last().is_some_and(|last| {
            let name = last.ident.to_string();
            name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase)
        }),
        _ => false,
    }
}

/// True for the attributes of an item that exists only in some builds, such as a unit test.
pub(super) fn is_conditional(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("cfg") || attribute.path().is_ident("test"))
}

/// True if a path ends with one of these names.
pub(super) fn ends_with(path: &Path, names: &[&str]) -> bool {
    path.segments.last().is_some_and(|last| names.iter().any(|name| last.ident == name))
}
