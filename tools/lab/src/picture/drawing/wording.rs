//! The text of a diagram's labels, and its size.

use labtrace::{Kind, Operation, Row, StateSpan, TraceFile};

pub(super) const ROLES: [&str; 3] = ["follower", "candidate", "leader"];

/// The distance between two lines of text.
pub(super) const LINE: f64 = 14.0;

/// Estimates the width of text. The reader's system chooses the font, so this assumes a wide one.
pub(super) fn width_of(text: &str) -> f64 {
    let width = |letter: char| match letter {
        ' ' | ',' | '.' | ':' | '\'' | 'i' | 'j' | 'l' | 'I' => 3.8,
        '(' | ')' | '[' | ']' | '-' | '"' | 'f' | 'r' | 't' => 4.9,
        'm' | 'w' | 'M' | 'W' => 11.0,
        'a'..='z' | '0'..='9' => 7.4,
        'A'..='Z' => 8.3,
        _ => 10.5,
    };
    text.chars().map(width).sum()
}

pub(super) fn widest(lines: &[&str]) -> f64 {
    lines.iter().copied().map(width_of).fold(0.0, f64::max)
}

/// Breaks text into two lines of similar width, if it has a space.
pub(super) fn wrapped(text: &str) -> Vec<&str> {
    let breaks = text.match_indices(' ').map(|(at, _)| vec![&text[..at], &text[at + 1..]]);
    breaks.min_by(|one, other| widest(one).total_cmp(&widest(other))).unwrap_or_else(|| vec![text])
}

/// A server's state; empty before its first term.
pub(super) fn state(span: StateSpan) -> String {
    match span {
        StateSpan { is_up: false, .. } => "down".into(),
        StateSpan { term: 0, .. } => String::new(),
        StateSpan { term, role, .. } => format!("term {term}, {}", ROLES[role]),
    }
}

/// True for the run of an experiment, which has no Raft servers and records its nodes' states as operations.
pub(super) fn is_experiment(trace: &TraceFile) -> bool {
    trace.servers == 0 && !trace.run.counts_lines
}

/// An operation, with the number by which reports refer to it.
pub(super) fn operation(trace: &TraceFile, Operation { number, text, .. }: &Operation) -> String {
    if is_experiment(trace) { text.clone() } else { format!("#{number} {text}") }
}

/// The label of a message or an operation, without its arguments.
pub(super) fn name_in(label: &str) -> &str {
    label
        .split([',', '(', '[', '{'])
        .next()
        .map(str::trim_end)
        .filter(|name| !name.is_empty())
        .unwrap_or(label)
}

/// A message. Replies and an experiment's requests include their contents, unless these are long.
pub(super) fn message(trace: &TraceFile, sent: &Row<'_>) -> String {
    const LONG: usize = 28;
    if sent.kind == Kind::Request && !is_experiment(trace) {
        return sent.label();
    }
    match unwrapped(sent.text) {
        "()" => "OK".into(),
        text if text.len() <= LONG => text.replace("([])", ""),
        text => name_in(text).into(),
    }
}

/// A reply without the variants that only say that the call succeeded.
fn unwrapped(text: &str) -> &str {
    let inner =
        ["Ok(", "Some(", "Here("].iter().find_map(|start| text.strip_prefix(start)?.strip_suffix(')'));
    inner.map_or(text, unwrapped)
}

/// A network change.
pub(super) fn network(trace: &TraceFile, change: &Row<'_>) -> String {
    let sides = trace.partition(change).into_iter().flatten().filter(|side| !side.is_empty());
    let listed = |mut names: Vec<String>| {
        names.sort();
        names.join(", ")
    };
    match &Vec::from_iter(sides.map(listed))[..] {
        [] => change.text.into(),
        [side] => format!("partition around {side}"),
        sides => format!("partition between {}", sides.join(" and ")),
    }
}
