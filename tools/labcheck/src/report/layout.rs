//! Lays out a report.
//!
//! Read `source.rs` first.

use super::source::{Piece, Shown, Source};
use super::text::{self, count, wrap, wrap_with};
use super::{drawing, explanation};
use crate::proof::Proof;
use crate::verdict::Undecided;

/// The maximum number of lines, unless the proof needs more operations.
const LINES: usize = 25;
/// An operation takes two lines rather than shorten a value to fewer columns than this.
const VALUE_ROOM_MIN: usize = 24;
/// The maximum number of operations that a report shows. Only a proof that could not be reduced has more.
const MOST_OPERATIONS: usize = 32;

/// The parts of a report on an illegal history.
pub(crate) struct Page<'a> {
    /// What was checked, such as `KV history of key "0"`.
    pub(crate) subject: String,
    /// The number of operations that were checked.
    pub(crate) operations: usize,
    /// The argument that no linearization exists.
    pub(crate) proof: &'a Proof,
    /// Describes the longest linearizable prefix, if it is known.
    pub(crate) prefix: Vec<String>,
    /// What the caller knows about the cause.
    pub(crate) background: Option<&'a Background>,
    /// The maximum number of columns.
    pub(crate) width: usize,
}

/// Extra information about a witness's operations that the history does not contain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Background {
    /// Additional observations, in full sentences.
    pub seen: String,
    /// The likely cause, in full sentences. The first sentence is printed after a colon.
    pub cause: String,
}

/// The lines of a report that follow from the history alone. They suggest no cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sections {
    /// The key and the anomaly.
    pub verdict: Vec<String>,
    /// A one-sentence summary, and the operations in the proof.
    pub operations: Vec<String>,
    /// Why no valid order exists and, if there is room, the longest linearizable prefix and a timeline.
    pub proof: Vec<String>,
}

/// Reports that a history is linearizable.
pub(crate) fn linearizable(subject: &str, operations: usize, keys: usize) -> String {
    format!("{subject} is linearizable: {}, {}.\n", count(operations, "operation"), count(keys, "key"))
}

/// Reports that a check ended without a verdict.
pub(crate) fn undecided(subject: &str, reason: &Undecided) -> String {
    format!("{subject} is UNDECIDED: {reason}.\nThis is neither a pass nor a failure.\n")
}

impl Page<'_> {
    /// Assembles the report.
    pub(crate) fn text(&self, source: &impl Source) -> String {
        let cause = self.background.map(|background| format!("Likely cause: {}", background.cause));
        let cause = [self.lines(cause.as_slice()), vec![String::new()]].concat();
        let seen = self.background.map(|background| format!("Also seen: {}", background.seen));
        let also_seen = seen.map(|seen| self.lines(&[String::new(), seen])).unwrap_or_default();
        let Sections { verdict, operations, proof } = self.sections(source, cause.len() + also_seen.len());
        let lines_max = self.lines_max(&operations);
        let mut lines = [verdict, cause, operations, vec![String::new()], proof, also_seen].concat();
        lines.truncate(lines_max);
        lines.join("\n") + "\n"
    }

    /// Assembles the report for a run whose events are shown separately, which makes a prefix and a timeline redundant.
    pub(crate) fn text_with_observations(&self, source: &impl Source, known: &Background) -> String {
        const HANGING: &str = "     ";
        let (Sections { verdict: mut lines, operations, proof }, _) = self.essentials(source);
        if !known.cause.is_empty() {
            lines.extend(wrap_with(&format!("Cause: {}", known.cause), self.width, "", HANGING));
        }
        lines.extend(operations);
        if !known.seen.is_empty() {
            lines.push("Observed in this run:".into());
            lines.extend(known.seen.lines().flat_map(|fact| wrap_with(fact, self.width, "  ", HANGING)));
        }
        lines.extend(proof);
        lines.join("\n")
    }

    /// Formats the sections, leaving room for `reserved` more lines if possible.
    pub(crate) fn sections(&self, source: &impl Source, reserved: usize) -> Sections {
        let (mut sections, shown) = self.essentials(source);
        let room = self.room_for_proof(&sections.verdict, &sections.operations);
        // If there is not enough room, the drawing is dropped first, then the prefix.
        for part in [self.lines(&self.prefix), drawing::draw(&shown, self.width)] {
            if sections.proof.len() + part.len() + reserved <= room {
                sections.proof.extend(part);
            }
        }
        sections
    }

    /// The sections without the prefix and the timeline, and the operations that they list.
    fn essentials(&self, source: &impl Source) -> (Sections, Vec<Shown>) {
        let anomaly = self.proof.name();
        let checked = count(self.operations, "operation");
        let verdict = self.lines(&[format!("{} is NOT linearizable: {anomaly} ({checked})", self.subject)]);

        let mut shown: Vec<Shown> = self.proof.mentioned().into_iter().map(|id| source.show(id)).collect();
        // A search may return more operations than a reader can follow. The latest ones show what went wrong.
        let hidden = shown.len().saturating_sub(MOST_OPERATIONS);
        shown.drain(..hidden);
        let (initial, rest) = self.proof.summary().split_at(1);
        let mut operations = self.lines(&[format!("{}{rest}.", initial.to_uppercase())]);
        if hidden > 0 {
            operations.push(format!("  ... and {} before these", count(hidden, "operation")));
        }
        operation_lines(&mut operations, &shown, source, self.width);

        let mut proof = vec!["Why no valid order exists:".to_owned()];
        let sentences = explanation::sentences(self.proof, source);
        proof.extend(sentences.iter().flat_map(|sentence| wrap(sentence, self.width, "  ")));
        proof.truncate(self.room_for_proof(&verdict, &operations));
        (Sections { verdict, operations, proof }, shown)
    }

    fn room_for_proof(&self, verdict: &[String], operations: &[String]) -> usize {
        // A blank line precedes the proof.
        self.lines_max(operations).saturating_sub(verdict.len() + operations.len() + 1)
    }

    /// The maximum number of lines. Long proofs and narrow reports need more.
    fn lines_max(&self, operations: &[String]) -> usize {
        // The limit allows for the summary and four operations.
        LINES + operations.len().saturating_sub(5) + if self.width < 100 { 10 } else { 0 }
    }

    fn lines(&self, texts: &[String]) -> Vec<String> {
        texts.iter().flat_map(|text| wrap(text, self.width, "")).collect()
    }
}

/// Adds one line per operation, aligned in columns. If that leaves too little room, its times follow on a second line.
fn operation_lines(lines: &mut Vec<String>, shown: &[Shown], source: &impl Source, width: usize) {
    let returned = |op: &Shown| match &op.response {
        Some((_, label)) => format!("completed {label}"),
        None => "no response".to_owned(),
    };
    let widest = |text: &dyn Fn(&Shown) -> String| {
        shown.iter().map(|op| text(op).chars().count()).max().unwrap_or_default()
    };
    let number = widest(&|op| op.id.to_string());
    let client = widest(&|op| op.client.clone());
    let called = widest(&|op| op.invocation.1.clone());
    // Two spaces before and between all columns, plus the words "client" and "invoked".
    let others = number + client + called + widest(&returned) + "client invoked ".len() + 10;
    let room = width.saturating_sub(others).max(20);
    let needs_two_lines = |op: &Shown| share_of(&op.text, room) < VALUE_ROOM_MIN;
    let one_line = |op: &Shown| if needs_two_lines(op) { String::new() } else { fit(&op.text, room, source) };
    let text_width = widest(&one_line);
    for op in shown {
        let mut start = format!("  {:<number$}  client {:<client$}  ", op.id.to_string(), op.client);
        if needs_two_lines(op) {
            let indent = start.chars().count();
            lines.push(start + &fit(&op.text, width.saturating_sub(indent), source));
            start = " ".repeat(indent);
        }
        let times = format!("invoked {:<called$}  {}", op.invocation.1, returned(op));
        lines.push(format!("{start}{:<text_width$}  {times}", one_line(op)));
    }
}

/// The most columns that one value may take up in a line of `room`; `usize::MAX` if all values fit. Short values leave
/// the rest of their share to the longer ones.
fn share_of(pieces: &[Piece], mut room: usize) -> usize {
    let mut widths = Vec::new();
    for piece in pieces {
        match piece {
            Piece::Plain(text) => room = room.saturating_sub(text.chars().count()),
            Piece::Value(value) => widths.push(text::width(value) + 2),
        }
    }
    widths.sort_unstable();
    for (place, &width) in widths.iter().enumerate() {
        let share = room / (widths.len() - place);
        if width > share {
            return share;
        }
        room -= width;
    }
    usize::MAX
}

/// Joins the pieces into one line. Values share the remaining width.
fn fit(pieces: &[Piece], room: usize, source: &impl Source) -> String {
    let share = share_of(pieces, room);
    let show = |piece: &Piece| match piece {
        Piece::Plain(text) => text.clone(),
        Piece::Value(value) => source.quoted(value, share),
    };
    pieces.iter().map(show).collect()
}
