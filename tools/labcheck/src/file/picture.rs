//! Prepares the operations in a file for a diagram.

use super::events::{self, FileHistory, LineError, Object};
use super::register::Registers;
use crate::history::{KvOperation, OpId};
use crate::picture::{Explained, explain_kv, without_middle};
use crate::report::{KvSource, Piece, Source, Tokens};

/// A history read from a file, ready to be drawn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePicture {
    /// The operations, in invocation order.
    pub operations: Vec<Drawn>,
    /// Partial linearizations of the operations.
    pub orders: Vec<Explained>,
}

/// An operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drawn {
    /// The operation's ID.
    pub id: OpId,
    /// The process that invoked it.
    pub process: u64,
    /// The key that it reads or writes.
    pub key: String,
    /// The call and its result.
    pub text: String,
    /// The line number of its invocation. If events share a line, later ones are moved down to keep their order.
    pub called: usize,
    /// The line number of its response; `None` if its outcome is unknown.
    pub returned: Option<usize>,
    /// True if it is one of the operations that prove the history illegal.
    pub is_proof: bool,
}

/// Parses a history for a diagram, accepting the same input as [`check_file_text`](crate::check_file_text). `proof`
/// lists the operations that prove it illegal, as in [`FileReport::verdict`](crate::FileReport).
///
/// # Errors
///
/// See `check_file_text`.
pub fn picture_of_file(text: &str, proof: &[OpId]) -> Result<FilePicture, LineError> {
    let file = events::read(text, None)?;
    Ok(match file.object {
        Object::Register => {
            let registers = Registers(&file);
            FilePicture { operations: drawn(&file, &registers, proof), orders: registers.explain() }
        }
        Object::KeyValue => {
            let store = KvSource { history: &file.history, tokens: &Tokens::new(&[]) };
            FilePicture { operations: drawn(&file, &store, proof), orders: explain_kv(&file.history) }
        }
    })
}

fn drawn(file: &FileHistory, source: &impl Source, proof: &[OpId]) -> Vec<Drawn> {
    let in_words = |piece: &Piece| match piece {
        Piece::Plain(text) => text.clone(),
        Piece::Value(value) => format!("{:?}", without_middle(value)),
    };
    let line = |event: u64| file.lines[event as usize];
    let draw = |(index, operation): (usize, &KvOperation)| {
        let shown = source.show(OpId::at(index));
        Drawn {
            id: shown.id,
            process: operation.client,
            key: operation.key.clone(),
            text: shown.text.iter().map(in_words).collect(),
            called: line(operation.invocation),
            returned: shown.response.map(|(event, _)| line(event)),
            is_proof: proof.contains(&shown.id),
        }
    };
    file.history.operations().enumerate().map(draw).collect()
}
