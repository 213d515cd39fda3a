//! Mutants that change a condition or a bound.

use syn::{BinOp, Expr, ExprBinary};

use super::{Finder, range};
use crate::mutation::mutant::{Change, Kind};
use crate::mutation::syntax::{has_let, is_one, is_variant};

impl Finder<'_> {
    /// Adds a mutant that replaces an expression with `other`.
    fn replace(&mut self, expression: &Expr, other: String) {
        let description = format!("{} becomes `{other}`", self.brief(expression));
        let change = Change { range: range(expression), replacement: other.clone() };
        let number = self.add(Kind::Boundary, change.range.start, &description, Some(change));
        let before = format!("(if crate::mutant({number}) {{ {other} }} else {{ ");
        self.edits.wrap(range(expression), before, " })".into(), Some(number));
    }

    pub(super) fn negate(&mut self, condition: &Expr) {
        if !has_let(condition) {
            let description = format!("{} is turned round", self.brief(condition));
            let number = self.add(Kind::Negated, range(condition).start, &description, None);
            self.edits.wrap(
                range(condition),
                format!("crate::mutant({number}) ^ ("),
                ")".into(),
                Some(number),
            );
        }
    }

    /// Adds a mutant in which a condition is no longer checked, unless that would also drop a visible side effect.
    pub(super) fn assume(&mut self, condition: &Expr, value: bool) {
        if !has_let(condition) && !self.text(condition).contains("&mut ") {
            self.replace(condition, value.to_string());
        }
    }

    /// Replaces a minimum or a maximum with each of its operands.
    pub(super) fn unbound(&mut self, whole: &Expr, operands: [&Expr; 2]) {
        for operand in operands {
            let is_compound = matches!(operand, Expr::Binary(_) | Expr::Cast(_) | Expr::Unary(_));
            let text = self.text(operand);
            let needs_parentheses =
                self.is_plausible() && is_compound && self.operands.contains(&range(whole));
            self.replace(whole, if needs_parentheses { format!("({text})") } else { text.into() });
        }
    }

    /// Drops an operand of `&&` or `||`, or moves a comparison or a sum by one.
    pub(super) fn shift(&mut self, whole: &Expr, binary: &ExprBinary) {
        let (left, right) = (self.text(&binary.left).to_owned(), self.text(&binary.right).to_owned());
        // The mistakes that programmers make, and those that only probe a bound.
        let (plausible, contrived) = match binary.op {
            BinOp::And(_) | BinOp::Or(_) if !has_let(whole) => (vec![left, right], vec![]),
            BinOp::Lt(_) => (vec![format!("{left} <= {right}")], vec![format!("{left} + 1 < {right}")]),
            BinOp::Le(_) => (vec![format!("{left} < {right}")], vec![format!("{left} <= {right} + 1")]),
            BinOp::Gt(_) => (vec![format!("{left} >= {right}")], vec![format!("{left} > {right} + 1")]),
            BinOp::Ge(_) => (vec![format!("{left} > {right}")], vec![format!("{left} + 1 >= {right}")]),
            BinOp::Eq(_) => {
                let both = vec![format!("{left} >= {right}"), format!("{left} <= {right}")];
                if is_variant(&binary.right) { (vec![], both) } else { (both, vec![]) }
            }
            BinOp::Add(_) | BinOp::Sub(_) if is_one(&binary.right) => (vec![left], vec![]),
            _ => return,
        };
        let is_plausible = self.is_plausible();
        for other in plausible.into_iter().chain(contrived.into_iter().filter(|_| !is_plausible)) {
            self.replace(whole, other);
        }
    }
}
