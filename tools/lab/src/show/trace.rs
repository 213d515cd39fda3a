//! Formats a trace as a table, with one line per event and one column per server.
//!
//! Because each event has its own line, the columns can be close together on a narrow terminal, with the text of an
//! event extending across the columns to its right. In a file or a pipe, each event is a single unwrapped line that
//! starts with the time and the server's name.
//!
//! The servers of several groups would not fit side by side, so each group gets one column unless only one is shown.

use std::fmt::Write as _;
use std::time::Duration;

use anstyle::{AnsiColor, Style};
use labtrace::report::wrap;
use labtrace::{Kind, Row, TraceFile, seconds};

use crate::error::Error;
use crate::terminal::{BAD, DULL, STRONG, labelled, painted};

/// The width of the time column, including the gap after it.
const TIME: usize = 12;

/// The minimum text width of the last column, which is enough for most events, and the maximum text width of any
/// column unless the column itself is wider.
const ROOM_MIN: usize = 56;
const ROOM_MAX: usize = 70;

/// The colours of the servers. Red is reserved for failures, and yellow for the tester.
const COLOURS: [AnsiColor; 6] = [
    AnsiColor::Cyan,
    AnsiColor::Magenta,
    AnsiColor::Green,
    AnsiColor::Blue,
    AnsiColor::BrightCyan,
    AnsiColor::BrightMagenta,
];

/// The `--only` value that selects all clients.
const CLIENTS: &str = "clients";

/// Which events of a trace to show.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    /// The inclusive time range, in virtual time.
    pub(crate) from: Option<Duration>,
    pub(crate) to: Option<Duration>,
    /// The names of nodes, or the letters of groups; empty for all.
    pub(crate) only: Vec<String>,
    /// Substrings to match against message and event names; empty for all.
    pub(crate) kinds: Vec<String>,
    /// A log index.
    pub(crate) index: Option<usize>,
}

impl Filter {
    /// Fails if the filter names a server that is not part of the run.
    pub(super) fn check_names(&self, trace: &TraceFile) -> Result<(), Error> {
        let is_known = |name: &&String| {
            name.eq_ignore_ascii_case(CLIENTS)
                || (1..trace.names.len()).any(|node| stands_for(trace, name, node))
        };
        if let Some(unknown) = self.only.iter().find(|name| !is_known(name)) {
            let groups = trace.groups.iter().map(|group| group.letter.to_string());
            let names = groups.chain(trace.names.iter().skip(1).cloned()).collect::<Vec<_>>().join(", ");
            return Err(Error::Usage(format!(
                "there is no server '{unknown}' in this run; choose from {names}"
            )));
        }
        Ok(())
    }

    /// True if the filter includes this time and node.
    pub(super) fn covers(&self, trace: &TraceFile, at: Duration, node: usize) -> bool {
        self.from.is_none_or(|from| at >= from)
            && self.to.is_none_or(|to| at <= to)
            // The test's own actions are relevant to every server.
            && (self.only.is_empty() || node == 0 || self.only.iter().any(|only| stands_for(trace, only, node)))
    }

    /// `rows` are all the events of `trace`.
    fn matches(&self, trace: &TraceFile, rows: &[Row<'_>], row: &Row<'_>) -> bool {
        let kind = row.word().to_lowercase();
        self.covers(trace, row.at, row.node)
            && (self.kinds.is_empty() || self.kinds.iter().any(|part| kind.contains(&part.to_lowercase())))
            && self.index.is_none_or(|index| involves(row.sent.map_or(row, |sent| &rows[sent]), index))
    }
}

/// True if `name` refers to `node`: by its own name, by its group's letter or, for a client, by `clients`.
fn stands_for(trace: &TraceFile, name: &str, node: usize) -> bool {
    name.eq_ignore_ascii_case(&trace.names[node])
        || trace.group_of(node).is_some_and(|group| name.eq_ignore_ascii_case(&group.letter.to_string()))
        || (node > trace.servers && name.eq_ignore_ascii_case(CLIENTS))
}

/// True if an event appends, sends, acknowledges, saves or applies the entry at `index`, or a snapshot that covers it.
fn involves(row: &Row<'_>, index: usize) -> bool {
    let (first, last) = row.entries;
    first > 0 && (first..=last).contains(&index)
}

/// Formats the events of a run that match `filter`, for a terminal of this width.
///
/// # Errors
///
/// If `filter` names a server that is not part of the run.
pub(crate) fn trace(trace: &TraceFile, filter: &Filter, width: usize) -> Result<String, Error> {
    filter.check_names(trace)?;
    let all = trace.rows();
    let rows =
        Vec::from_iter(all.iter().copied().filter(|row| is_shown(row) && filter.matches(trace, &all, row)));
    if rows.is_empty() {
        return Ok(format!("none of the {} events matches your filters\n", events(trace).count()));
    }
    Ok(table(trace, &rows, width) + &verdict(trace, width))
}

/// The lines that end the trace of a failed run.
pub(super) fn verdict(trace: &TraceFile, width: usize) -> String {
    trace.verdict.as_ref().map_or(String::new(), |verdict| {
        format!("\n{}", labelled(BAD, "FAIL", &format!("  {}", verdict.summary), width))
    })
}

/// The events to show.
pub(super) fn events(trace: &TraceFile) -> impl Iterator<Item = Row<'_>> {
    trace.rows().into_iter().filter(is_shown)
}

/// Metrics are the test's bookkeeping, and say nothing about the servers.
fn is_shown(row: &Row<'_>) -> bool {
    row.kind != Kind::Measured
}

/// Formats `rows` as a table.
pub(super) fn table(trace: &TraceFile, rows: &[Row<'_>], width: usize) -> String {
    if width == usize::MAX {
        let line = |row: &Row<'_>| {
            let name = if row.node == 0 { "--" } else { &trace.names[row.node] };
            format!("{:>10}  {name:<4}  {}\n", seconds(row.at), row.describe(&trace.names))
        };
        return rows.iter().map(line).collect();
    }
    let columns = Columns::of(trace, rows, width);
    let mut text = columns.heading();
    rows.iter().for_each(|row| columns.write(trace, row, &mut text));
    text
}

/// The column layout of a table.
struct Columns {
    width: usize,
    /// The distance between columns.
    step: usize,
    /// The first node of each column, and its heading.
    headings: Vec<(usize, String)>,
}

impl Columns {
    fn of(trace: &TraceFile, rows: &[Row<'_>], width: usize) -> Columns {
        let server = |node: usize| (node, trace.names[node].clone());
        let shown = trace.groups.iter().filter(|group| rows.iter().any(|row| group.has(row.node)));
        let mut headings: Vec<(usize, String)> = match &Vec::from_iter(shown)[..] {
            _ if trace.groups.is_empty() => (1..=trace.servers).map(server).collect(),
            [group] => group.nodes().map(server).collect(),
            groups => groups.iter().map(|group| (group.first, group.letter.to_string())).collect(),
        };
        if trace.names.len() > trace.servers + 1 {
            headings.push((trace.servers + 1, CLIENTS.into()));
        }
        let count = headings.len().max(1);
        let even = width.saturating_sub(TIME) / count;
        // If equal columns would be too narrow, text extends to the right, so the last column needs extra room.
        let narrow = width.saturating_sub(TIME + ROOM_MIN) / count.saturating_sub(1).max(1);
        let step = if even >= ROOM_MIN { even } else { narrow }.clamp(3, ROOM_MAX);
        Columns { width, step, headings }
    }

    /// The index of a node's column; all clients share one.
    fn column(&self, node: usize) -> usize {
        self.headings.iter().rposition(|(first, _)| *first <= node).unwrap_or(0)
    }

    fn start(&self, node: usize) -> usize {
        TIME + self.column(node) * self.step
    }

    fn heading(&self) -> String {
        let mut line = format!("{:>10}", "t");
        for (node, name) in &self.headings {
            let gap = self.start(*node).saturating_sub(line.chars().count());
            write!(line, "{:gap$}{name}", "").expect("writing to a String cannot fail");
        }
        format!("{}\n", painted(STRONG, line))
    }

    fn write(&self, trace: &TraceFile, row: &Row<'_>, text: &mut String) {
        let event = without_sender(&row.describe(&trace.names), &trace.names[row.node]);
        let time = format!("{:>10}", seconds(row.at));
        let (column, start) = (self.column(row.node), self.start(row.node));
        let says = match row.node {
            0 => format!("-- {event}"),
            node if self.headings[column].1 == trace.names[node] => event,
            node => format!("{}: {event}", trace.names[node]),
        };
        let style = match row.node {
            0 => DULL,
            node if node > trace.servers => Style::new(),
            _ if row.kind == Kind::Crashed => BAD,
            _ => COLOURS[column % COLOURS.len()].on_default(),
        };
        let room = self.width.saturating_sub(start).min(ROOM_MAX.max(self.step - 2));
        for (number, part) in wrap(&says, room).into_iter().enumerate() {
            let (time, gap) = if number == 0 { (&*time, start - time.len()) } else { ("", start) };
            writeln!(text, "{time}{:gap$}{}", "", painted(style, part))
                .expect("writing to a String cannot fail");
        }
    }
}

/// Removes the sender from a request's text, since the column or the arrow already shows it. A request that names a
/// server other than its sender is left unchanged.
fn without_sender(event: &str, own: &str) -> String {
    let sender = event.strip_prefix("<- ").and_then(|rest| rest.split(' ').next()).unwrap_or(own);
    event.replacen(&format!(", from {sender}"), "", 1).replacen(&format!(", for {sender}"), "", 1)
}

#[cfg(test)]
mod tests {
    use super::{Filter, trace, without_sender};
    use crate::run::traces::{PackedTrace, with_groups};

    #[test]
    fn a_group_has_one_column_unless_it_is_shown_alone() {
        let shown = |only: &[&str]| {
            let filter = Filter { only: only.iter().map(|&name| name.into()).collect(), ..Filter::default() };
            trace(&with_groups(), &filter, 80)
        };
        let all = shown(&[]).unwrap();
        assert!(all.contains("X0: started") && all.contains("Y2: started"), "{all}");
        let alone = shown(&["y"]).unwrap();
        assert!(alone.lines().next().unwrap().contains("Y2") && !alone.contains(": started"), "{alone}");
        assert!(shown(&["S0"]).is_err());
    }

    #[test]
    fn a_sender_is_not_named_twice() {
        let arrived = "<- S2 #7 AppendEntries(term 4, from S2, prev 0@0, [], commit 0)";
        assert_eq!(without_sender(arrived, "S0"), "<- S2 #7 AppendEntries(term 4, prev 0@0, [], commit 0)");
        let sent = "-> S1 #9 RequestVote(term 4, for S0, last 0@0)";
        assert_eq!(without_sender(sent, "S0"), "-> S1 #9 RequestVote(term 4, last 0@0)");
        assert_eq!(without_sender(sent, "S2"), sent);
        assert_eq!(
            without_sender("saved term 4, voted for S0, log []", "S0"),
            "saved term 4, voted for S0, log []"
        );
    }

    #[test]
    fn an_index_selects_the_events_that_carry_its_entry() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../handouts/runs/command.trace");
        let (_, run) = PackedTrace::read(path.as_ref()).unwrap();
        let shown =
            |index| trace(&run, &Filter { index: Some(index), ..Filter::default() }, usize::MAX).unwrap();
        let second = shown(2);
        for text in ["as entry 2@", "-> S", "<- S", "entries stored", "applies entry 2,"] {
            assert!(second.contains(text), "{text} is missing from {second}");
        }
        assert!(!second.contains("applies entry 1,") && !second.contains(", [], "), "{second}");
        assert!([0, 999].into_iter().all(|index| shown(index).starts_with("none of the")));
    }
}
