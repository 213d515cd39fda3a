//! Mutants that delete or swap statements.

use syn::{Block, Expr, Stmt};

use super::{Finder, range};
use crate::mutation::mutant::{Change, Kind};
use crate::mutation::syntax::{is_assignment, is_jump, is_plain};

impl Finder<'_> {
    pub(super) fn delete(&mut self, statement: &Stmt, is_last: bool) {
        let Stmt::Expr(expression, end) = statement else { return };
        let is_value = is_last && end.is_none() && !matches!(expression, Expr::If(_) | Expr::ForLoop(_));
        if is_value {
            return;
        }
        let text = self.text(statement);
        let is_call = |name: &str| text.contains(name);
        let kind = if is_call(".notify_") || is_call(".save") { Kind::DeletedEffect } else { Kind::Deleted };
        let change = Change { range: range(statement), replacement: String::new() };
        let description = format!("without {}", self.brief(statement));
        let number = self.add(kind, change.range.start, &description, Some(change));
        self.edits.wrap(
            range(statement),
            format!("if !crate::mutant({number}) {{ "),
            " }".into(),
            Some(number),
        );
    }

    /// Deletes the statements of a block that a programmer might forget: calls, assignments and checks.
    pub(super) fn delete_plausibly(&mut self, block: &Block) {
        // Deleting the whole `if` has the same effect.
        if block.stmts.len() == 1 && self.lone_branch == Some(range(block)) {
            return;
        }
        for (index, statement) in block.stmts.iter().enumerate() {
            let is_forgettable = match statement {
                Stmt::Expr(Expr::If(choice), _) => choice.else_branch.is_none(),
                Stmt::Expr(_, end) => end.is_some() && !is_jump(statement),
                _ => false,
            };
            if is_forgettable {
                self.delete(statement, index + 1 == block.stmts.len());
            }
        }
    }

    /// Swaps two consecutive statements. A `let` stays in place, since later code needs its binding.
    pub(super) fn swap(&mut self, one: &Stmt, other: &Stmt, is_last: bool) {
        if is_assignment(one) && is_assignment(other) || is_last && is_plain(other) {
            // The order makes no difference.
            return;
        }
        let change = format!("{} comes after {}", self.brief(one), self.brief(other));
        let (first, second) = (self.text(one).to_owned(), self.text(other).to_owned());
        let (begin, end) = (range(one).start, range(other).end);
        match (one, other) {
            (Stmt::Expr(..), Stmt::Expr(_, None)) if is_last => {
                let number = self.add(Kind::Swapped, begin, &change, None);
                let swapped =
                    format!("if crate::mutant({number}) {{ let value = {second}; {first} return value; }} ");
                self.edits.insert(begin, swapped, Some(number));
            }
            (Stmt::Local(_) | Stmt::Expr(..), Stmt::Expr(..)) => {
                let number = self.add(Kind::Swapped, begin, &change, None);
                self.edits.insert(begin, format!("if crate::mutant({number}) {{ {second} }} "), Some(number));
                self.edits.wrap(
                    range(other),
                    format!("if !crate::mutant({number}) {{ "),
                    " }".into(),
                    Some(number),
                );
            }
            (Stmt::Expr(..), Stmt::Local(_)) => {
                let number = self.add(Kind::Swapped, begin, &change, None);
                self.edits.wrap(
                    range(one),
                    format!("if !crate::mutant({number}) {{ "),
                    " }".into(),
                    Some(number),
                );
                self.edits.insert(end, format!(" if crate::mutant({number}) {{ {first} }}"), Some(number));
            }
            _ => {}
        }
    }
}
