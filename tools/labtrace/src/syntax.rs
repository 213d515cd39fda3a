//! What the parser has found out about a traced statement. Apart from names, it has no source text.

use serde::{Deserialize, Serialize};

/// The line and the column at which some code begins, and those after its end. All count from 1.
pub(crate) type Span = [usize; 4];

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Syntax {
    pub kind: StatementKind,
    /// Its own code. An `if`, a `match` or a loop ends before its block, unless it is all on one line.
    pub span: Span,
    /// The condition of an `if` or a `while`, the pattern of a `let` that may fail, or else its value.
    pub subject: Span,
    /// The blocks of several lines within `span`, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub blocks: Vec<Span>,
    /// The local variables that it binds or assigns.
    pub binds: Vec<String>,
    /// The local variables that it mentions.
    pub uses: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StatementKind {
    #[default]
    Other,
    /// It takes a mutex, copies a variable, logs, asserts, or only opens a block.
    Routine,
    /// `return`, `break` or `continue`.
    Exit,
    /// Nothing but a variable, as the result of a block.
    Variable,
    /// `if let` or `let ... else`.
    Refutable,
}

pub(crate) fn encloses(outer: Span, inner: Span) -> bool {
    outer[..2] <= inner[..2] && inner[2..] <= outer[2..]
}

impl Syntax {
    /// The line on which its first block of several lines opens, or else its last line.
    pub(crate) fn last_own_line(&self) -> usize {
        self.blocks.first().map_or(self.span[2], |block| block[0])
    }

    /// True if its text includes all of another statement.
    pub(crate) fn shows(&self, other: &Syntax) -> bool {
        encloses(self.span, other.span) && !self.blocks.iter().any(|&block| encloses(block, other.span))
    }
}
