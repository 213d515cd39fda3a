//! Lays a report out as text, for any width.

use std::fmt::{self, Display, Formatter};
use std::ops::RangeInclusive;

use super::excerpt::{Excerpt, OutlineText};
use super::wrap::{LongWords, display_width, wrap_line};
use super::{Detail, Heading, Level, Report, Row, Section, SectionKind, Source};
use crate::describe::{LINE_MAX, Line, cut_to, seconds};
use crate::execution::split;

/// The width of a stored report, and the column at which source locations end.
const USUAL_WIDTH: usize = 80;

/// The indentation of a section's label, and of its rows.
const LABEL_INDENT: usize = 2;
const ROW_INDENT: usize = 4;

/// Where the text goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// A file or a pipe. Prose wraps at 80 columns. Rows, commands and paths stay whole, for `grep` and for copying.
    File,
    /// A terminal with this many columns. Only a command can exceed them, because it must stay whole for copying.
    Terminal(usize),
}

/// Lines of the student's code that an outline shows.
pub struct ShownCode {
    /// The row of the report on which they begin, counting from 0.
    pub row: usize,
    pub file: String,
    pub lines: RangeInclusive<usize>,
}

impl Report {
    /// The report as text.
    pub fn render(&self, layout: Layout) -> String {
        self.page(layout).lines.iter().flat_map(|line| [line, "\n"]).collect()
    }

    /// The statements that its outlines show.
    pub fn shown_statements(&self, layout: Layout) -> Vec<ShownCode> {
        self.page(layout).statements
    }

    fn page(&self, layout: Layout) -> Page {
        let mut page = Page::new(layout, 0);
        if let Some(Heading { test, seed, at, class }) = &self.heading {
            page.row("", &format!("FAIL {test}  seed {seed}  t={}s  ({class})", seconds(*at)), LABEL_INDENT);
        }
        for section in &self.sections {
            page.margin = if self.heading.is_none() && section.kind == SectionKind::Observed {
                0
            } else {
                LABEL_INDENT
            };
            page.section(section);
        }
        page
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.render(Layout::File))
    }
}

/// The lines of a section's rows in a file, without their indentation. Released methods return these.
pub(crate) fn lines_of(rows: &[Row]) -> Vec<String> {
    let mut page = Page::new(Layout::File, ROW_INDENT);
    page.rows(rows, 0);
    page.lines.iter().map(|line| line.get(ROW_INDENT..).unwrap_or_default().into()).collect()
}

/// Aligns lines in columns. Marked lines are prefixed with `>`.
pub fn in_columns(lines: &[Line]) -> Vec<String> {
    lines_of(&Vec::from_iter(lines.iter().map(|line| Row::Event { index: None, line: line.clone() })))
}

/// Fits text that is already aligned, such as a help screen, to `width` columns.
pub fn fit_text(text: &str, width: usize) -> String {
    Report::from_text(text).render(Layout::Terminal(width))
}

fn label(kind: SectionKind) -> &'static str {
    match kind {
        SectionKind::Observed => "",
        SectionKind::Checked => "checked",
        SectionKind::Expected => "expected",
        SectionKind::Follower => "follower",
        SectionKind::Copy => "copy",
        SectionKind::Proof => "proof",
        SectionKind::Code => "code",
        SectionKind::State => "state",
        SectionKind::Output => "output",
        SectionKind::Stack => "stack",
        SectionKind::Setup => "setup",
        SectionKind::Warning => "warning",
        SectionKind::Threads => "threads",
        SectionKind::Context => "context",
        SectionKind::Time => "time",
        SectionKind::WakeUp => "wake-up",
        SectionKind::Faults => "faults",
        SectionKind::Steps => "steps",
        SectionKind::Stalled => "stalled",
        SectionKind::Events => "events",
        SectionKind::Compare => "compare",
        SectionKind::Shards => "shards",
        SectionKind::Groups => "groups",
        SectionKind::Servers => "servers",
        SectionKind::Note => "note",
        SectionKind::Replay => "replay",
        SectionKind::Debug => "debug",
    }
}

/// The lines so far.
struct Page {
    layout: Layout,
    /// The indentation of the next lines.
    margin: usize,
    lines: Vec<String>,
    statements: Vec<ShownCode>,
}

impl Page {
    fn new(layout: Layout, margin: usize) -> Page {
        Page { layout, margin, lines: Vec::new(), statements: Vec::new() }
    }

    /// The columns that are left beside the margin.
    fn room(&self) -> usize {
        match self.layout {
            Layout::File => USUAL_WIDTH - self.margin,
            Layout::Terminal(width) => width.saturating_sub(self.margin),
        }
    }

    fn push(&mut self, line: &str) {
        self.lines.push(format!("{:1$}{line}", "", self.margin).trim_end().into());
    }

    /// Wraps `text` after `start`. Further lines are indented by `hang`, unless that leaves too little room.
    fn prose(&mut self, start: &str, text: &str, hang: usize) {
        let room = self.room();
        if display_width(start) > room / 2
            && display_width(start) + display_width(text) > room
            && self.layout != Layout::File
        {
            return self.prose("", &format!("{start}{text}"), hang.min(room / 4));
        }
        let long_words = if self.layout == Layout::File { LongWords::Overflow } else { LongWords::Break };
        let widths = [room.saturating_sub(display_width(start)), room.saturating_sub(hang)];
        for (number, piece) in wrap_line(text, widths, long_words).into_iter().enumerate() {
            self.push(&if number == 0 { format!("{start}{piece}") } else { format!("{:hang$}{piece}", "") });
        }
    }

    /// Like [`Page::prose`], but a file gets one line.
    fn row(&mut self, start: &str, text: &str, hang: usize) {
        match self.layout {
            Layout::File => self.push(&format!("{start}{text}")),
            Layout::Terminal(_) => self.prose(start, text, hang),
        }
    }

    /// A row whose text is truncated, apart from its `end`, if it is very long.
    fn limited_row(&mut self, start: &str, text: &str, end: &str) {
        let limit = LINE_MAX.saturating_sub(display_width(start));
        self.row(start, &cut_to(text, end, limit), display_width(start));
    }

    fn section(&mut self, Section { kind, title, rows }: &Section) {
        if *kind != SectionKind::Observed {
            let start = format!("{:<10}", label(*kind));
            if kind.is_command() {
                // With a line break in it, the command could not be pasted.
                self.push(&format!("{start}{title}"));
            } else if rows.is_empty() || matches!(kind, SectionKind::Code | SectionKind::Follower) {
                self.prose(&start, title, start.len());
            } else {
                self.row(&start, title, start.len());
            }
            // A proof is laid out for the full width.
            self.margin = if *kind == SectionKind::Proof { LABEL_INDENT } else { ROW_INDENT };
        }
        self.rows(rows, if *kind == SectionKind::Steps { 4 } else { 2 });
    }

    /// `digits` is the width of a step's number.
    fn rows(&mut self, rows: &[Row], digits: usize) {
        let events = EventColumns::of(rows);
        for row in rows {
            match row {
                Row::Sentence { indent, text } => self.prose(&" ".repeat(*indent), text, indent + 2),
                Row::Preformatted(line) => {
                    let (start, text) = line.split_at(last_column(line));
                    self.row(start, text, display_width(start).max(2));
                }
                Row::Step { number, text } => self.prose(&format!("{number:>digits$}  "), text, digits + 2),
                Row::Event { line, .. } => self.limited_row(&events.start(line), &line.what, &line.end),
                Row::Change { text, source } => {
                    self.located(indentation(Level::Nested), text, source.as_ref())
                }
                Row::Detail(Detail { level, columns, text, source, .. }) => {
                    let cells = columns.iter().flat_map(|cell| [cell, "  "]);
                    let start = String::from_iter([indentation(*level)].into_iter().chain(cells));
                    match columns.is_empty() {
                        true => self.located(&start, text, source.as_ref()),
                        false => self.limited_row(&start, text, ""),
                    }
                }
                Row::Excerpt(excerpt) => self.excerpt(excerpt),
                Row::Table(rows) => self.table(rows),
                Row::Servers(table) => table.lines(self.room()).iter().for_each(|line| self.row("", line, 4)),
            }
        }
    }

    fn excerpt(&mut self, excerpt: &Excerpt) {
        self.prose("", &excerpt.heading(), 2);
        self.margin = LABEL_INDENT;
        for statement in OutlineText::of(&excerpt.outline).rows(self.room().min(LINE_MAX)) {
            for lines in statement.source_lines {
                self.statements.push(ShownCode { row: self.lines.len(), file: statement.file.into(), lines });
            }
            for line in &statement.text {
                self.row("", line, 6);
            }
        }
        self.margin = ROW_INDENT;
    }

    /// A row with its source right-aligned: on the same line, if both fit.
    fn located(&mut self, start: &str, text: &str, source: Option<&Source>) {
        let Some(source) = source.map(Source::to_string) else {
            return self.row(start, text, display_width(start) + 2);
        };
        let (right, used) =
            (self.room().min(USUAL_WIDTH - self.margin), display_width(start) + display_width(text) + 2);
        if used + display_width(&source) <= self.room() {
            return self.push(&format!("{start}{text}  {source:>0$}", right.saturating_sub(used)));
        }
        self.row(start, text, display_width(start) + 2);
        self.row("", &format!("{source:>right$}"), 2);
    }

    fn table(&mut self, rows: &[Vec<String>]) {
        let width = |column| {
            rows.iter().filter_map(|row| row.get(column)).map(|cell: &String| display_width(cell)).max()
        };
        for (last, cells) in rows.iter().filter_map(|row| row.split_last()) {
            let padded = |(column, cell)| format!("{cell:0$}  ", width(column).unwrap_or(0));
            self.limited_row(&String::from_iter(cells.iter().enumerate().map(padded)), last, "");
        }
    }
}

fn indentation(level: Level) -> &'static str {
    match level {
        Level::Top => "",
        Level::Continuation => "  ",
        Level::Nested => "      ",
    }
}

/// The offset of the last column that begins near the start of an aligned line, or 0.
///
/// Only spaces reveal it, because a checker's proof and the reports of old traces are plain text.
fn last_column(line: &str) -> usize {
    const OFFSET_MAX: usize = 24;
    let bytes = line.as_bytes();
    let is_column = |&at: &usize| bytes[at] != b' ' && bytes[at - 2..at] == *b"  ";
    (2..bytes.len().min(OFFSET_MAX)).rev().find(is_column).unwrap_or(0)
}

/// The widths of the columns that a section's events share.
struct EventColumns {
    has_marks: bool,
    time: usize,
    who: usize,
}

impl EventColumns {
    fn of(rows: &[Row]) -> EventColumns {
        let mut columns = EventColumns { has_marks: false, time: 0, who: 0 };
        for row in rows {
            let Row::Event { line, .. } = row else { continue };
            columns.has_marks |= line.is_marked;
            columns.time = columns.time.max(seconds(line.at).len());
            columns.who = columns.who.max(line.who.len());
        }
        columns
    }

    /// Everything before an event's description.
    fn start(&self, line: &Line) -> String {
        let mark = match (self.has_marks, line.is_marked) {
            (true, true) => "> ",
            (true, false) => "  ",
            (false, _) => "",
        };
        format!("{mark}{:>2$}  {:<3$}  ", seconds(line.at), line.who, self.time, self.who)
    }
}

/// Such as `store, labraft/src/raft.rs:280 or 279`.
impl Display for Source {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_borrow { "via " } else { "" })?;
        self.function.iter().try_for_each(|function| write!(f, "{function}, "))?;
        f.write_str(&self.location)?;
        self.alternatives.iter().try_for_each(|other| match (split(other), split(&self.location)) {
            (Some((file, number)), Some((own, _))) if file == own => write!(f, " or {number}"),
            _ => write!(f, " or {}", other.rsplit('/').next().unwrap_or_default()),
        })
    }
}
