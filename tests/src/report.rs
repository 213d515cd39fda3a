//! The report of a failure.
//!
//! A report names the broken rule, the expected and the observed behaviour, the events that led to it, the
//! servers as they stood then, and the command that replays the run.

use std::fmt::Write as _;

use labgrading::{Class, Test};
use labtrace::{Group, Moment, Past, Trace, seconds};

use crate::comparison::Compared;
use crate::finding::Finding;
use crate::ids::node_of;
use crate::threads::node_in;
use crate::{kit_faults, rule};

/// The folder of the harness's own code.
const HARNESS: &str = "tests/src";

/// The width of sentences.
const WIDTH: usize = 80;

/// The parts of a run that a report shows besides the finding.
#[derive(Clone, Copy, Default)]
pub(crate) struct RunDetails<'a> {
    /// Everything that happened, if the run was recorded.
    pub(crate) trace: Option<&'a Trace>,
    /// True if the test plays all servers but the first.
    pub(crate) is_scripted: bool,
    /// The faults of its storm, each with its number.
    pub(crate) faults: &'a [(usize, String)],
    /// The events that led to the failure.
    pub(crate) past: Option<&'a Past>,
    /// A run that passes.
    pub(crate) compared: Option<&'a Compared>,
}

/// The report of `finding`, from the run of `seed`.
pub(crate) fn report(
    test: &Test,
    seed: u64,
    finding: &Finding,
    details: RunDetails<'_>,
    replay_suffix: &str,
) -> String {
    let mut text = String::new();
    let time = seconds(finding.at);
    let mut put = |line: &str| writeln!(text, "{line}").expect("a String takes any text");
    put(&format!("FAIL {}  seed {seed}  t={time}s  ({})", test.id, finding.rule.class));
    for line in finding.seen.lines() {
        match finding.evidence.is_laid_out {
            true => put(format!("  {line}").trim_end()),
            false => hanging(&format!("  {line}"), 4).iter().for_each(|line| put(line)),
        }
    }
    match finding.rule.class {
        Class::NotStarted => return text,
        Class::KitFault => {
            text.push_str(kit_faults::NOT_YOURS);
            let replay = format!("cargo lab replay {} --seed {seed}{replay_suffix}", test.id);
            return text + &format!("  replay    {replay}\n");
        }
        _ => {}
    }
    hanging(&format!("  checked   {}", finding.rule), 12).iter().for_each(|line| put(line));
    hanging(&format!("  expected  {}", finding.expected), 12).iter().for_each(|line| put(line));
    if !details.faults.is_empty() {
        put("  faults    of the storm");
        for (number, fault) in details.faults {
            hanging(&format!("    {number:>2}  {fault}"), 8).iter().for_each(|line| put(line));
        }
    }
    if let Some((trace, past)) = details.trace.zip(details.past) {
        for (title, lines) in what_happened(finding, trace, past, details) {
            if !lines.is_empty() {
                put(&format!("  {title}"));
                lines.iter().for_each(|line| put(&format!("    {line}")));
            }
        }
    }
    put(&format!("  replay    cargo lab replay {} --seed {seed}{replay_suffix}", test.id));
    put(&format!("  picture   cargo lab view {} --seed {seed}{replay_suffix}", test.id));
    text
}

/// The events that led to a finding.
pub(crate) fn past_of(finding: &Finding, trace: &Trace, is_scripted: bool) -> Past {
    let group = group_concerned(finding, trace);
    let is_between_groups = has_groups(trace) && group.is_none();
    let moment = Moment {
        at: finding.at,
        node: failed_node(finding, trace),
        is_silence: finding.rule.class != Class::Safety,
        // The tester's node comes before the servers.
        is_about_clients: is_between_groups || (is_scripted && trace.names.len() > trace.servers + 1),
        rival: finding.evidence.rival.map(|(server, term)| (node_of(server).0 as usize, term)),
    };
    let mut past = trace.events_in(group, moment);
    if !finding.evidence.story.told.is_empty() {
        past.told.clone_from(&finding.evidence.story.told);
    }
    past
}

fn has_groups(trace: &Trace) -> bool {
    trace.groups().next().is_some()
}

/// The node that failed on its own, such as by a panic.
fn failed_node(finding: &Finding, trace: &Trace) -> Option<usize> {
    if has_groups(trace) && [rule::NO_PANIC, rule::NO_OVERFLOW].contains(&finding.rule) {
        let name = node_in(&finding.seen)?;
        return trace.names.iter().position(|known| known == name);
    }
    finding.evidence.by.map(|server| node_of(server).0 as usize)
}

/// The group within which a run has failed, by a check of Raft or a panic. A finding that brings the story of a shard
/// or of the list is about what happens between groups.
fn group_concerned(finding: &Finding, trace: &Trace) -> Option<Group> {
    let text = failed_node(finding, trace).map_or(&finding.seen, |node| &trace.names[node]);
    trace.group_named_in(text).filter(|_| finding.evidence.story.title.is_none())
}

/// The parts of a report that come from a recorded run, each with its title.
fn what_happened(
    finding: &Finding,
    trace: &Trace,
    past: &Past,
    details: RunDetails<'_>,
) -> [(String, Vec<String>); 5] {
    let told: Vec<usize> = past.told.iter().map(|(place, _)| *place).chain(past.chain.clone()).collect();
    let story = &finding.evidence.story;
    let (title, events) = if story.title.is_some() || !story.lines.is_empty() {
        (story.title.as_deref().unwrap_or("while these operations ran"), story.lines.clone())
    } else if finding.rule.class != Class::Safety {
        ("before that", past.lines.clone())
    } else if past.has_marks() {
        ("that led to it; each marked one is the reason for the next", past.lines.clone())
    } else {
        ("that led to it", past.lines.clone())
    };
    let group = group_concerned(finding, trace);
    let servers = match group {
        Some(group) => trace.standing_in(group, finding.at),
        None if has_groups(trace) => Vec::new(),
        None => trace.standing(finding.at, if details.is_scripted { 1 } else { trace.servers }),
    };
    let compared = details.compared.map(|compared| (compared.title(), compared.lines.to_vec()));
    [
        (
            "stalled   by the operating system, before this was seen".into(),
            trace.stalls_in(group, finding.at, HARNESS, &told),
        ),
        (format!("events    {title}"), events),
        compared.unwrap_or_default(),
        ("groups    and their shards at that moment".into(), trace.groups_at(finding.at)),
        ("servers   at that moment".into(), servers),
    ]
}

/// Breaks a line into pieces of at most [`WIDTH`] characters, all but the first with this indentation or
/// more.
fn hanging(line: &str, indent: usize) -> Vec<String> {
    let start = line.len() - line.trim_start().len();
    let indent = indent.max(start + 2);
    let (mut pieces, mut piece) = (Vec::new(), String::new());
    for word in line[start..].split(' ') {
        let margin = if pieces.is_empty() { start } else { indent };
        if !piece.is_empty() && margin + piece.chars().count() + 1 + word.chars().count() > WIDTH {
            pieces.push(format!("{:margin$}{piece}", ""));
            piece.clear();
        } else if !piece.is_empty() {
            piece.push(' ');
        }
        piece.push_str(word);
    }
    let margin = if pieces.is_empty() { start } else { indent };
    pieces.push(format!("{:margin$}{piece}", "").trim_end().to_owned());
    pieces
}
