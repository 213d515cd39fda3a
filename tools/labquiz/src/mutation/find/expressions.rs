//! Mutants that change a condition, a bound or a timeout.

use syn::{BinOp, Expr, ExprBinary, ExprMethodCall};

use super::{Finder, range};
use crate::mutation::mutant::{Change, Kind};
use crate::mutation::syntax::{has_let, is_one, is_variant};

impl Finder<'_> {
    /// Adds a mutant that replaces an expression with `other`.
    fn replace(&mut self, expression: &Expr, other: String) {
        self.replace_as(expression, &other, &other);
    }

    /// Like [`Self::replace`], but the build with all mutants has the equivalent code `embedded`.
    fn replace_as(&mut self, expression: &Expr, other: &str, embedded: &str) {
        let description = format!("{} becomes `{other}`", self.brief(expression));
        let change = Change { range: range(expression), replacement: other.into() };
        let number = self.add(Kind::Boundary, change.range.start, &description, Some(change));
        let before = format!("(if crate::mutant({number}) {{ {embedded} }} else {{ ");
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

    /// Makes a call with a timeout wait, in effect, for ever.
    pub(super) fn prolong_timeout(&mut self, call: &ExprMethodCall) {
        const METHODS: [&str; 4] = ["recv_timeout", "ready_timeout", "wait_for", "wait_while_for"];
        if let Some(timeout) = call.args.last().filter(|_| METHODS.iter().any(|name| call.method == name)) {
            self.replace(timeout, "Duration::from_secs(3600)".into());
        }
    }

    /// Drops an operand of `&&` or `||`, changes a comparison, or moves a sum by one.
    pub(super) fn shift(&mut self, whole: &Expr, binary: &ExprBinary) {
        let (left, right) = (self.text(&binary.left).to_owned(), self.text(&binary.right).to_owned());
        let is_plausible = self.is_plausible();
        let with = |operator: &str| format!("{left} {operator} {right}");
        // Programmers confuse an order with an equality. Moving a bound by one only probes the tests.
        let or = |confused: &str, moved: String| if is_plausible { with(confused) } else { moved };
        let others = match binary.op {
            BinOp::And(_) | BinOp::Or(_) if !has_let(whole) => vec![left.clone(), right.clone()],
            BinOp::Lt(_) => vec![with("<="), or("!=", with("+ 1 <"))],
            BinOp::Le(_) => vec![with("<"), or("==", with("<=") + " + 1")],
            BinOp::Gt(_) => vec![with(">="), or("!=", with(">") + " + 1")],
            BinOp::Ge(_) => vec![with(">"), or("==", with("+ 1 >="))],
            BinOp::Eq(_) if is_plausible && is_variant(&binary.right) => vec![],
            BinOp::Eq(_) if is_plausible => {
                // Nobody orders IDs by mistake. With `+ 0`, these mutants compile only for numbers.
                for operator in [">=", "<="] {
                    self.replace_as(whole, &with(operator), &format!("({left}) + 0 {operator} {right}"));
                }
                return;
            }
            BinOp::Eq(_) => vec![with(">="), with("<=")],
            BinOp::Add(_) | BinOp::Sub(_) if is_one(&binary.right) => vec![left.clone()],
            _ => return,
        };
        others.into_iter().for_each(|other| self.replace(whole, other));
    }
}
