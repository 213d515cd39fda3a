//! The summary that ends every export: everything that an instructor should check before uploading.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;

use super::class::Class;
use super::input::Graded;
use crate::class::decisions::late_days::Matches;
use crate::class::intake::files::{KIT_FILE, may_be_work};
use crate::class::results_folder::results;
use crate::class::roster::systems::canvas::is_marked_late;
use crate::class::scores::doubts;
use crate::stderr::{folded, shortened};

pub(super) const ADVICE: &str = "To enter these, pass --names FILE, a CSV file with the columns submission and \
    student (an ID, a login or an email address), or a roster of Classroom 50 or GitHub Classroom. An empty student \
    leaves a submission out. If the submissions are named after one column, pass --match TITLE.";

/// The kinds of lines, in the order in which they are printed. Each line starts with its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    Note,
    Missing,
    Ignored,
    Late,
    Unused,
    Zero,
    Replaced,
    Kept,
    Skipped,
    Unreturned,
    Feedback,
    Unmatched,
}

#[derive(Debug)]
struct Line {
    text: String,
    /// It is never wrapped, so that it can be copied.
    command: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Summary {
    lines: BTreeMap<Topic, Vec<Line>>,
    /// The warnings about the class as a whole.
    warnings: Vec<String>,
    /// The submissions whose lateness is in the table of late days, or has been reported.
    known_lateness: BTreeSet<String>,
    /// The results that may be too low, each with the command that regrades it.
    reviews: Vec<String>,
    /// True if a cell with an earlier score from these results was kept.
    pub(super) has_outdated_cells: bool,
    /// The last line.
    pub(super) totals: String,
}

impl Summary {
    /// The lines that apply to every format.
    pub(super) fn of(class: &Class, out: &Path, exported: &[Graded]) -> Summary {
        let plan = &class.plan;
        let reports = class.reports_by_name();
        let mut summary =
            Summary { warnings: results::warnings(out, plan, &class.reports), ..Summary::default() };
        summary.warnings.extend_from_slice(&class.notes);
        summary.extend(Topic::Note, plan.notice().map(String::from));
        // An earlier release may have applied a table that is now considered unclear.
        let Matches { handed_in, unused, by_id, .. } =
            plan.decisions.late.of(&plan.authors()).unwrap_or_else(|doubt| {
                summary.add(Topic::Late, doubt.to_string());
                Default::default()
            });
        summary.extend(Topic::Unused, unused);
        summary.extend(Topic::Note, by_id);
        summary.known_lateness = handed_in.into_keys().collect();
        for graded in exported {
            let name = &graded.name;
            if let Some(report) = reports.get(&**name) {
                summary.reviews.extend(doubts::notes(plan, out, name, report));
            }
            match graded.score() {
                None => summary.add(Topic::Skipped, format!("{name}: {}", graded.outcome())),
                Some(0.0) => summary.add(Topic::Zero, format!("{name}: {}", graded.outcome())),
                Some(_) => {}
            }
            if is_marked_late(name) {
                summary.mark_late(name);
            }
            let sources = graded.ignored.iter().filter(|file| may_be_work(&file.path, &file.why));
            let (of_kit, own): (Vec<_>, Vec<_>) = sources.partition(|file| file.why == KIT_FILE);
            summary.extend(Topic::Ignored, own.iter().map(|file| format!("{name}: {}", file.describe())));
            // In a copy of an older kit, hundreds of files differ.
            let of_kit: Vec<&String> = of_kit.iter().map(|file| &file.path).collect();
            if !of_kit.is_empty() {
                summary.add(Topic::Ignored, format!("{name}: {} ({KIT_FILE})", shortened(&of_kit)));
            }
        }
        summary
    }

    /// Notes that the course system calls a submission late.
    pub(super) fn mark_late(&mut self, name: &str) {
        if self.known_lateness.insert(name.into()) {
            let advice = "pass them to `cargo lab collect --metadata FILE`, unless the course system deducts its own penalty";
            self.add(Topic::Late, format!("{name} is marked late, but has no late days; {advice}"));
        }
    }

    pub(super) fn add(&mut self, topic: Topic, line: String) {
        self.extend(topic, [line]);
    }

    pub(super) fn extend(&mut self, topic: Topic, lines: impl IntoIterator<Item = String>) {
        self.lines
            .entry(topic)
            .or_default()
            .extend(lines.into_iter().map(|text| Line { text, command: None }));
    }

    pub(super) fn add_with_command(&mut self, topic: Topic, text: String, command: String) {
        self.lines.entry(topic).or_default().push(Line { text, command: Some(command) });
    }

    pub(super) fn count(&self, topic: Topic) -> usize {
        self.lines.get(&topic).map_or(0, Vec::len)
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (topic, lines) in &self.lines {
            let topic = format!("{topic:?}").to_lowercase();
            for Line { text, command } in lines {
                writeln!(f, "{}", folded(&format!("{topic}: {text}")))?;
                if let Some(command) = command {
                    writeln!(f, "    {command}")?;
                }
            }
        }
        if self.count(Topic::Unmatched) > 0 {
            writeln!(f, "{}", folded(ADVICE))?;
        }
        if self.has_outdated_cells {
            writeln!(f, "To update the earlier scores that were kept, repeat the command with --replace.")?;
        }
        self.reviews.iter().chain(&self.warnings).try_for_each(|warning| writeln!(f, "{warning}"))?;
        f.write_str(&self.totals)
    }
}
