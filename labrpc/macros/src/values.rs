//! Inserts the taps that record arguments, local variables, and the outcome and operands of each condition.

use quote::{ToTokens, quote};
use syn::visit_mut::VisitMut;
use syn::{BinOp, Expr, FnArg, Ident, Pat, Signature, Stmt, Type, UnOp};

use crate::bindings::{self, Usage};
use crate::probes::Probes;
use crate::table::{Extent, SiteKind};

pub(crate) fn is_logical(operator: &BinOp) -> bool {
    matches!(operator, BinOp::And(_) | BinOp::Or(_))
}

pub(crate) fn is_comparison(operator: &BinOp) -> bool {
    matches!(
        operator,
        BinOp::Eq(_) | BinOp::Ne(_) | BinOp::Lt(_) | BinOp::Le(_) | BinOp::Gt(_) | BinOp::Ge(_)
    )
}

/// True for an operand whose value is worth showing. Tapping a constant could also defeat type inference.
fn is_variable(operand: &Expr) -> bool {
    match operand {
        Expr::Path(path) => {
            path.path.get_ident().is_some_and(|name| name.to_string().starts_with(char::is_lowercase))
        }
        Expr::Paren(inner) => is_variable(&inner.expr),
        Expr::Unary(inner) => is_variable(&inner.expr),
        Expr::Reference(borrow) => is_variable(&borrow.expr),
        Expr::Tuple(tuple) => tuple.elems.iter().any(is_variable),
        Expr::Binary(both) => is_variable(&both.left) || is_variable(&both.right),
        // `Some(id)` and `Instant::now()`, but not `Some(1)`.
        Expr::Call(call) => call.args.is_empty() || call.args.iter().any(is_variable),
        Expr::Cast(_) | Expr::Field(_) | Expr::Index(_) | Expr::MethodCall(_) | Expr::Try(_) => true,
        _ => false,
    }
}

fn statement(call: impl ToTokens) -> Stmt {
    Stmt::Expr(Expr::Verbatim(call.into_token_stream()), Some(Default::default()))
}

impl Probes {
    fn site(&mut self, kind: SiteKind, name: String, code: &impl ToTokens) -> Option<usize> {
        Some(self.table.add_site(kind, name, self.current.unwrap_or(0), Extent::of(code)?))
    }

    /// The taps for a function's arguments. A mutable reference is usually the whole state, which reports show anyway.
    pub(crate) fn arguments(&mut self, signature: &Signature, body: &[Stmt]) -> Vec<Stmt> {
        let is_mutable = |kind: &Type| matches!(kind, Type::Reference(borrow) if borrow.mutability.is_some());
        let names = signature.inputs.iter().flat_map(|input| match input {
            FnArg::Typed(typed) if typed.attrs.is_empty() && !is_mutable(&typed.ty) => {
                bindings::names(&typed.pat)
            }
            _ => Vec::new(),
        });
        names.filter_map(|name| self.variable(SiteKind::Argument, &name, body, true)).collect()
    }

    /// The taps for the variables that `pattern` binds for the statements in `scope`.
    pub(crate) fn variables(
        &mut self,
        kind: SiteKind,
        pattern: &Pat,
        scope: &[Stmt],
        is_typed: bool,
    ) -> Vec<Stmt> {
        bindings::names(pattern)
            .iter()
            .filter_map(|name| self.variable(kind, name, scope, is_typed))
            .collect()
    }

    /// `Tap` would commit a type that is not yet inferred to `Debug`, so such a variable is recorded only if it is simple.
    fn variable(&mut self, kind: SiteKind, name: &Ident, scope: &[Stmt], is_typed: bool) -> Option<Stmt> {
        let usage =
            Some(bindings::usage(name, scope)).filter(|&usage| usage != Usage::Unused && !self.is_muted)?;
        let site = self.site(kind, name.to_string(), name)?;
        Some(statement(match is_typed || usage == Usage::Field {
            true => quote!(::labrpc::watching::Tap(&#name).__record(&__TRACED, #site)),
            false => quote!(::labrpc::watching::record_simple(&#name, &__TRACED, #site)),
        }))
    }

    /// The tap that follows a statement such as `votes += 1;`, for the statements in `scope`.
    pub(crate) fn updated_variable(&mut self, expr: &Expr, scope: &[Stmt]) -> Option<Stmt> {
        let Expr::Binary(update) = expr else { return None };
        let (BinOp::AddAssign(_) | BinOp::SubAssign(_), Expr::Path(path)) = (&update.op, &*update.left)
        else {
            return None;
        };
        if !is_variable(&update.left) {
            return None;
        }
        self.variable(SiteKind::Local, path.path.get_ident()?, scope, false)
    }

    /// Records the result of a call, which the code may discard.
    pub(crate) fn result(&mut self, call: &mut Expr) {
        let site = self.site(SiteKind::Local, "result".into(), call);
        self.descend(call);
        if let Some(site) = site {
            let tap = quote!(::labrpc::watching::Tap(&__result).__record(&__TRACED, #site));
            *call = Expr::Verbatim(
                quote!(::core::convert::identity(match #call { __result => { #tap; __result } })),
            );
        }
    }

    /// Records the outcome of each operand of `&&` and `||` in an expression of type `bool`.
    pub(crate) fn condition(&mut self, expr: &mut Expr) {
        self.condition_under(expr, false);
    }

    /// `is_negated` is true under an odd number of `!`.
    fn condition_under(&mut self, expr: &mut Expr, is_negated: bool) {
        let kind = |is_negated| if is_negated { SiteKind::Negated } else { SiteKind::Condition };
        match expr {
            Expr::Binary(both) if is_logical(&both.op) => {
                self.condition_under(&mut both.left, is_negated);
                self.condition_under(&mut both.right, is_negated);
            }
            Expr::Paren(inner) => self.condition_under(&mut inner.expr, is_negated),
            Expr::Unary(not) if matches!((&not.op, &*not.expr), (UnOp::Not(_), Expr::Paren(inner)) if is_compound(&inner.expr)) => {
                self.condition_under(&mut not.expr, !is_negated)
            }
            Expr::Let(_)
            | Expr::Lit(_)
            | Expr::Macro(_)
            | Expr::Return(_)
            | Expr::Break(_)
            | Expr::Continue(_)
                if !is_matches(expr) =>
            {
                self.descend(expr)
            }
            // The value of `x` is easier to read than that of `!x`. It need not be a `bool` itself.
            Expr::Unary(not) if matches!(not.op, UnOp::Not(_)) => {
                let site = self.site(kind(!is_negated), String::new(), &not.expr);
                self.descend(expr);
                if let Some(site) = site {
                    *expr =
                        Expr::Verbatim(quote!(!::labrpc::watching::record_outcome(!#expr, &__TRACED, #site)));
                }
            }
            _ => {
                let site = self.site(kind(is_negated), String::new(), expr);
                match expr {
                    Expr::Binary(both) if is_comparison(&both.op) => {
                        self.operand(&mut both.left);
                        self.operand(&mut both.right);
                    }
                    _ => self.descend(expr),
                }
                if let Some(site) = site {
                    *expr =
                        Expr::Verbatim(quote!(::labrpc::watching::record_outcome(#expr, &__TRACED, #site)));
                }
            }
        }
    }

    /// A comparison borrows its operands, and so does the tap.
    fn operand(&mut self, expr: &mut Expr) {
        let site = is_variable(expr).then(|| self.site(SiteKind::Operand, String::new(), expr)).flatten();
        self.visit_expr_mut(expr);
        if let Some(site) = site {
            *expr = Expr::Verbatim(quote!(*::labrpc::watching::Tap(&(#expr)).__record(&__TRACED, #site)));
        }
    }

    /// An expression that records that the arm with this pattern was taken, and is `true`.
    pub(crate) fn arm_taken(&mut self, pattern: &impl ToTokens) -> Option<Expr> {
        if self.is_muted {
            return None;
        }
        let site = self.site(SiteKind::Arm, String::new(), pattern)?;
        Some(Expr::Verbatim(quote!(::labrpc::watching::record_outcome(true, &__TRACED, #site))))
    }

    /// The statements that record whether `pattern` has not matched, and that it has.
    pub(crate) fn match_outcomes(&mut self, pattern: &Pat) -> Option<[Stmt; 2]> {
        let site = (!self.is_muted).then(|| self.site(SiteKind::Condition, String::new(), pattern))??;
        Some(
            [false, true].map(|outcome| {
                statement(quote!(::labrpc::watching::record_outcome(#outcome, &__TRACED, #site)))
            }),
        )
    }
}

fn is_compound(expr: &Expr) -> bool {
    matches!(expr, Expr::Binary(both) if is_logical(&both.op) || is_comparison(&both.op))
}

/// True for a call of `matches!`. Any other macro may diverge.
fn is_matches(expr: &Expr) -> bool {
    matches!(expr, Expr::Macro(call) if call.mac.path.is_ident("matches"))
}
