//! A failure report as data. The analyses and the harness build it, and only `layout` turns it into text.

mod excerpt;
mod layout;
mod legend;
mod listing;
mod server_table;
mod wrap;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::excerpt::{CallOutline, Excerpt, OutlineFile, OutlineRow};
pub(crate) use self::layout::lines_of;
pub use self::layout::{Layout, ShownCode, fit_text, in_columns};
pub use self::listing::{Annotation, Listing, indentation, source_lines};
pub use self::wrap::{display_width, prefix_within, wrap};
use crate::describe::Line;
use crate::event::Index;

/// A failure report.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// `None` for a report that exists only as text.
    pub heading: Option<Heading>,
    /// The ID of the violated rule; `None` for a course's own rule.
    pub rule: Option<String>,
    /// What that rule prevents. Reports do not print it, because the run need not show it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub harm: Option<Harm>,
    pub sections: Vec<Section>,
    /// Reports do not print these either, and a trace file leaves them out.
    #[serde(default, skip_serializing_if = "Leads::is_empty")]
    pub leads: Leads,
}

/// What hints and screens need to know about a failure, without reading its trace.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Leads {
    /// The book's usual causes for the rule, except those that the run rules out.
    pub causes: Vec<String>,
    /// True if the test failed while it was still preparing its case, for example by electing a leader.
    pub is_in_setup: bool,
    /// True if the test failed in its race phase, which follows all its other cases, and the failure needs a stall.
    pub is_in_races: bool,
    /// True if the debugger can follow a wrong value to the line that wrote it.
    pub has_wrong_value: bool,
    /// True if the run was too long to explain at once, so that the report has no events or code yet.
    pub is_brief: bool,
}

impl Leads {
    fn is_empty(&self) -> bool {
        *self == Leads::default()
    }
}

/// The harm that a rule prevents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Harm {
    pub text: String,
    /// True for a rule about what is on disk. A test does not wait for the crash that would do the harm.
    pub needs_crash: bool,
}

/// Identifies the failed run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Heading {
    pub test: String,
    pub seed: u64,
    pub at: Duration,
    /// The kind of failure, such as `safety`.
    pub class: String,
}

/// A part of a report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Section {
    pub kind: SectionKind,
    /// The text beside the label. In a section without rows, it is the whole content.
    pub title: String,
    pub rows: Vec<Row>,
}

/// What a section is about. The variants are in the order of every report, in which short facts precede the code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SectionKind {
    /// What happened. It has no label or title.
    Observed,
    Checked,
    Expected,
    Steps,
    Follower,
    WakeUp,
    Copy,
    Time,
    Stalled,
    Code,
    /// The fields that the code has read.
    State,
    Setup,
    Stack,
    Threads,
    /// What else a check knows, such as the requests that a blocked client has sent.
    Context,
    Faults,
    Events,
    /// Why a history is not linearizable.
    Proof,
    Compare,
    Shards,
    Groups,
    Servers,
    Output,
    Warning,
    Note,
    Replay,
    Debug,
}

/// The content of a section.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Row {
    /// Prose, which is wrapped.
    Sentence {
        indent: usize,
        text: String,
    },
    /// A line of a checker's proof or of an old report, already aligned with its neighbours.
    Preformatted(String),
    /// A fault of a storm, or a step of a model-based test.
    Step {
        number: usize,
        text: String,
    },
    /// An event, with its index in the trace, or a thread that changed a variable.
    Event {
        index: Option<usize>,
        line: Line,
    },
    /// A change to a variable, below the event or the thread that made it.
    Change {
        text: String,
        source: Option<Source>,
    },
    /// Any other fact.
    Detail(Detail),
    /// Rows of cells, aligned in columns.
    Table(Vec<Vec<String>>),
    Servers(ServerTable),
    Excerpt(Box<Excerpt>),
}

/// A fact about a thread or an event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Detail {
    pub(crate) level: Level,
    /// The node that it is about, if it is about one.
    pub node: Option<usize>,
    /// Short cells before the text, such as a time.
    pub(crate) columns: Vec<String>,
    pub text: String,
    pub(crate) source: Option<Source>,
}

/// How a [`Detail`] relates to the row above it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Level {
    #[default]
    Top,
    /// It continues another detail.
    Continuation,
    /// It belongs to an event or a stall.
    Nested,
}

/// A line of the student's code.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Source {
    /// `path:line`.
    pub(crate) location: String,
    pub(crate) function: Option<String>,
    /// The locations of other statements that may have made the same change.
    pub(crate) alternatives: Vec<String>,
    /// True if the line only borrowed the state, and the statement that changed it is unknown.
    pub(crate) is_borrow: bool,
}

/// The state of the servers. A cell is `?` if the run has not revealed its value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ServerTable {
    /// The heading of the logs. Without it, the table has only the columns that elections need.
    pub(crate) log_title: Option<String>,
    /// The highest term in any log.
    pub(crate) highest_term: u64,
    pub(crate) rows: Vec<ServerRow>,
}

/// A server, or the disk of the server above.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct ServerRow {
    /// Empty for a disk.
    pub(crate) name: String,
    pub(crate) term: String,
    pub(crate) role: String,
    pub(crate) vote: String,
    pub(crate) commit: String,
    pub(crate) applied: String,
    pub(crate) last_index: Index,
    /// The cells of the log, by index, as far as the widest layout shows them.
    pub(crate) log: BTreeMap<Index, String>,
}

impl Report {
    /// A report that has no structure: an old trace's, or that of a process that died.
    pub fn from_text(text: &str) -> Report {
        let rows = text.lines().map(|line| Row::Preformatted(line.into())).collect();
        Report { sections: vec![Section::new(SectionKind::Observed, "", rows)], ..Report::default() }
    }

    /// Appends a section that consists of one sentence or command.
    pub fn add(&mut self, kind: SectionKind, text: impl Into<String>) {
        self.sections.push(Section::new(kind, text, Vec::new()));
    }

    /// Like [`Report::add`], but puts the section before the commands.
    pub fn insert(&mut self, kind: SectionKind, text: impl Into<String>) {
        let index =
            self.sections.iter().position(|section| section.kind.is_command()).unwrap_or(self.sections.len());
        self.sections.insert(index, Section::new(kind, text, Vec::new()));
    }

    /// The excerpts of code, in order.
    pub fn excerpts(&mut self) -> impl Iterator<Item = &mut Excerpt> {
        let rows = self.sections.iter_mut().flat_map(|section| &mut section.rows);
        rows.filter_map(|row| if let Row::Excerpt(excerpt) = row { Some(&mut **excerpt) } else { None })
    }

    /// The files whose source the excerpts need.
    pub fn files(&mut self) -> impl Iterator<Item = &mut OutlineFile> {
        self.excerpts().flat_map(|excerpt| &mut excerpt.outline.files)
    }

    /// The first section of this kind.
    pub fn section(&self, kind: SectionKind) -> Option<&Section> {
        self.sections.iter().find(|section| section.kind == kind)
    }
}

impl Section {
    pub fn new(kind: SectionKind, title: impl Into<String>, rows: Vec<Row>) -> Section {
        Section { kind, title: title.into(), rows }
    }
}

impl SectionKind {
    /// True if the section's title is a command line.
    pub fn is_command(self) -> bool {
        matches!(self, SectionKind::Replay | SectionKind::Debug)
    }
}

impl Row {
    /// The line of the student's code that the row names.
    pub(crate) fn source(&self) -> Option<&Source> {
        match self {
            Row::Change { source, .. } | Row::Detail(Detail { source, .. }) => source.as_ref(),
            _ => None,
        }
    }
}

impl Detail {
    pub(crate) fn new(level: Level, text: impl Into<String>) -> Detail {
        Detail { level, text: text.into(), ..Detail::default() }
    }

    pub(crate) fn about(self, node: usize) -> Detail {
        Detail { node: Some(node), ..self }
    }

    pub(crate) fn after<const N: usize>(self, columns: [&str; N]) -> Detail {
        Detail { columns: columns.map(String::from).into(), ..self }
    }

    pub(crate) fn at(self, source: Source) -> Detail {
        Detail { source: Some(source), ..self }
    }
}

impl From<Detail> for Row {
    fn from(detail: Detail) -> Row {
        Row::Detail(detail)
    }
}
