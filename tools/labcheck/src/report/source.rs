//! Supplies and formats the operations in a report.

use super::text::shortened;
use crate::history::{KvHistory, KvOperation, KvOutcome, OpId};

/// Describes the operations of a history for a report.
pub(crate) trait Source {
    /// Returns the history.
    fn history(&self) -> &KvHistory;
    /// Formats the invocation of an operation, such as `get("x")`.
    fn call(&self, id: OpId, operation: &KvOperation) -> Vec<Piece>;
    /// Formats a value that an operation returned.
    fn result(&self, value: &str) -> Piece;
    /// Quotes a value if it is text, and shortens it to `room` columns.
    fn quoted(&self, value: &str, room: usize) -> String;
    /// Names the kinds of write that could have produced a read's value, worded to follow "no".
    fn last_writes(&self) -> &'static str;
    /// Returns the writes that make up the value of a read, in order, if they are known.
    fn writes_in(&self, read: OpId) -> Option<Vec<OpId>>;
    /// Names a failed write whose data a never-written value contains, if there is one.
    fn remark_on(&self, read: OpId) -> Option<String>;

    /// Returns the value that a read returned.
    fn read(&self, id: OpId) -> Option<&str> {
        self.history().found_by(id)
    }

    /// Formats the value that an operation wrote or read, for use in a sentence.
    fn value(&self, id: OpId) -> String {
        self.quoted(self.history().written_by(id).or_else(|| self.read(id)).unwrap_or_default(), 30)
    }

    /// Formats the value that a read or a swap returned, for use in a sentence.
    fn found(&self, id: OpId) -> String {
        self.quoted(self.read(id).unwrap_or_default(), 30)
    }

    /// Formats an operation for the report.
    fn show(&self, id: OpId) -> Shown {
        let Some(operation) = self.history().get(id) else { return Shown::missing(id) };
        let plain = |text: &str| Piece::Plain(text.to_owned());
        let mut text = self.call(id, operation);
        text.push(plain(" -> "));
        text.push(match &operation.outcome {
            KvOutcome::Ok(Some(value)) => self.result(value),
            KvOutcome::Ok(None) => plain("ok"),
            KvOutcome::Failed => plain("failed"),
            KvOutcome::Open | KvOutcome::Unknown => plain("unknown"),
        });
        let at = |event: u64| (event, label(self.history(), event));
        let is_known = matches!(operation.outcome, KvOutcome::Ok(_) | KvOutcome::Failed);
        Shown {
            id,
            client: operation.client.to_string(),
            text,
            invocation: at(operation.invocation),
            response: operation.response.filter(|_| is_known).map(at),
        }
    }
}

/// An operation formatted for a report.
pub(crate) struct Shown {
    pub(crate) id: OpId,
    pub(crate) client: String,
    /// The input and the output.
    pub(crate) text: Vec<Piece>,
    /// The invocation event and its label.
    pub(crate) invocation: (u64, String),
    /// The response event and its label.
    pub(crate) response: Option<(u64, String)>,
}

/// A piece of an operation's text.
pub(crate) enum Piece {
    /// Shown verbatim.
    Plain(String),
    /// A value, which is shortened if it does not fit.
    Value(String),
}

impl Shown {
    /// Represents an operation that is not in the history.
    pub(crate) fn missing(id: OpId) -> Shown {
        let text = vec![Piece::Plain("(not in this history)".to_owned())];
        Shown { id, client: "?".to_owned(), text, invocation: (0, "?".to_owned()), response: None }
    }
}

/// Returns the label of an event, or its number if it has none.
pub(super) fn label(history: &KvHistory, event: u64) -> String {
    history.stamp_of(event).map_or_else(|| format!("@{event}"), |label| shortened(label, 16))
}
