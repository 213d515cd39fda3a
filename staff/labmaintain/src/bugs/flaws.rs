//! The properties that every report must have. They are about its wording, so some checks read that.

use labtrace::TraceFile;
use labtrace::analysis::describe_idle;
use labtrace::report::{Layout, Report, Row, SectionKind};
use labtrace::requests::message_name;
use labtrace::variables::is_balanced;

use super::claims::Claims;

/// The labels of the sections, in the order in which a reader must meet them. The first two are in every report.
const LABELS: &str = "checked expected steps follower wake-up copy time stalled code state setup stack threads context \
                      faults events proof compare shards groups servers output warning note replay debug";

/// What is wrong with the report in a trace.
pub(super) fn flaw(trace: &TraceFile) -> Option<String> {
    let (Some(verdict), Some(diagnosis), Some(report)) = (&trace.verdict, &trace.diagnosis, &trace.report)
    else {
        return Some("it has no diagnosis".into());
    };
    if let Some(flaw) = flaw_in_text(report, &trace.names) {
        return Some(flaw);
    }
    let rows = |kind| report.section(kind).map_or(&[][..], |section| &section.rows);
    if diagnosis.is_timeout
        && let Some(&node) = diagnosis.nodes.first()
        && !matches!(rows(SectionKind::Threads), [Row::Detail(first), ..] if first.node == Some(node))
    {
        return Some(format!("it says nothing about the threads of {}", trace.names[node]));
    }
    if let Some(claim) = (Claims { trace, verdict, diagnosis, report }).unsupported() {
        return Some(claim);
    }
    let (events, is_late) = (trace.rows(), |at| labtrace::micros(at) > verdict.at_us);
    if let Some((_, text)) = verdict.told.iter().find(|(index, _)| is_late(events[*index].at)) {
        return Some(format!("this is later than the violation: {text}"));
    }
    rows(SectionKind::Events).iter().find_map(|row| match row {
        Row::Event { line, .. } if is_late(line.at) => {
            Some(format!("this is later than the violation: {}", line.what))
        }
        Row::Change { text, .. } if has_equal_sides(text) => {
            Some(format!("this change has equal sides: {text}"))
        }
        _ => None,
    })
}

/// True if abridging has hidden the difference between two values. This is a fault of the wording itself.
fn has_equal_sides(change: &str) -> bool {
    let sides = change.split_once(": ").and_then(|(_, values)| values.split_once(" -> "));
    sides
        .and_then(|(old, new)| new.strip_prefix(old))
        .is_some_and(|rest| rest.is_empty() || rest.starts_with(", "))
}

fn flaw_in_text(report: &Report, nodes: &[String]) -> Option<String> {
    for layout in [Layout::File, Layout::Terminal(80)] {
        if let Some(flaw) = flaw_in_order(&report.render(layout)) {
            return Some(flaw);
        }
    }
    let texts = texts(report);
    for text in &texts {
        if (text.contains("..") || text.contains('…')) && !is_balanced(text) {
            return Some(format!("a shortened value has unbalanced brackets: {text}"));
        }
        if let Some(name) = second_name(text, nodes) {
            return Some(format!("`{name}` has another name elsewhere: {text}"));
        }
    }
    for node in nodes {
        let is_idle = texts.contains(&describe_idle(node).as_str());
        let says_it_waits = |text: &&&str| {
            let is_own = [format!("node {node} "), format!("in which {node} '"), format!("{node} '")]
                .iter()
                .any(|start| text.starts_with(start));
            is_own && (text.contains(" waiting") || text.contains(" has waited"))
        };
        if is_idle && let Some(text) = texts.iter().find(says_it_waits) {
            return Some(format!("{node} is said to have no waiting thread, but: {text}"));
        }
    }
    None
}

/// This reads the printed text, so that it also finds a layout that moves a section.
fn flaw_in_order(text: &str) -> Option<String> {
    let mut ranks = Vec::new();
    let mut labels = Vec::new();
    for line in text.lines() {
        for (rank, label) in LABELS.split(' ').enumerate() {
            if format!("{line:<12}").starts_with(&format!("  {label:<10}")) {
                ranks.push(rank);
                labels.push(label);
            }
        }
    }
    // The chain of a blocked thread comes before its code.
    if labels.get(2) == Some(&"threads") {
        ranks.remove(2);
    }
    if ranks.starts_with(&[0, 1]) && ranks.is_sorted() {
        return None;
    }
    Some(format!("its sections are out of order: {}", labels.join(", ")))
}

/// A word that names a client, an attempt or a message in another way than its `Debug` text does.
fn second_name<'a>(text: &'a str, nodes: &[String]) -> Option<&'a str> {
    let mut words = text.split(|character: char| !character.is_alphanumeric() && character != '/');
    words.find(|&word| {
        let is_nodes_attempt = word.split_once('/').is_some_and(|(owner, number)| {
            (owner == "test" || nodes.iter().any(|node| node == owner)) && number.parse::<u64>().is_ok()
        });
        is_nodes_attempt || ["ClientId", "TransactionId"].contains(&word) || message_name(word) != word
    })
}

/// What a report says about its run: not the rule, and not the student's code or output.
fn texts(report: &Report) -> Vec<&str> {
    let mut texts = Vec::new();
    for section in report
        .sections
        .iter()
        .filter(|section| ![SectionKind::Output, SectionKind::Checked].contains(&section.kind))
    {
        texts.push(&section.title);
        for row in &section.rows {
            match row {
                Row::Sentence { text, .. }
                | Row::Preformatted(text)
                | Row::Step { text, .. }
                | Row::Change { text, .. } => texts.push(text),
                Row::Event { line, .. } => texts.push(&line.what),
                Row::Detail(detail) => texts.push(&detail.text),
                Row::Table(rows) => texts.extend(rows.iter().flatten()),
                Row::Servers(_) => {}
                Row::Excerpt(excerpt) => {
                    texts.extend(&excerpt.call);
                    for row in &excerpt.outline.rows {
                        texts.extend(row.values.iter().map(|value| &value.text));
                        texts.extend(row.changes.iter().chain(&row.effects).chain(&row.remarks));
                    }
                }
            }
        }
    }
    texts.into_iter().map(String::as_str).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The flaw of a report that says `seen`, that S0 is idle, and ends with a section of the kind `last`.
    fn flaw(seen: &str, last: SectionKind) -> String {
        let mut report = Report::from_text(seen);
        report.add(SectionKind::Checked, "");
        report.add(SectionKind::Expected, "");
        report.add(SectionKind::Threads, describe_idle("S0"));
        report.add(SectionKind::Events, "");
        report.add(last, "");
        flaw_in_text(&report, &["S0".into(), "C0".into()]).unwrap_or_default()
    }

    #[test]
    fn each_kind_of_flaw_is_found() {
        assert_eq!(flaw("Resolve(2f6e../3, ..)", SectionKind::Events), "");
        assert!(flaw("", SectionKind::Code).contains("out of order"));
        for (seen, expected) in [
            ("Install(shard 0, 17 by..", "unbalanced"),
            ("Attempt C0/3", "another name"),
            ("'PrepareTxn handler'", "another name"),
            ("ClientId(193)", "another name"),
            ("node S0 thread 'timer' has been waiting for a lock", "no waiting thread"),
        ] {
            assert!(flaw(seen, SectionKind::Events).contains(expected), "{seen}");
        }
    }

    #[test]
    fn code_must_follow_the_short_facts() {
        let start = "  it failed\n  checked   a rule\n  expected  a reply\n";
        for label in ["steps", "copy", "time", "stalled"] {
            assert_eq!(flaw_in_order(&format!("{start}  {label:<10}a fact\n  code      a call\n")), None);
            assert!(flaw_in_order(&format!("{start}  code      a call\n  {label:<10}a fact\n")).is_some());
        }
    }

    /// The sentences come from a golden report, so this fails if a new wording escapes the check.
    #[test]
    fn a_real_reports_waiting_thread_contradicts_an_idle_node() {
        let golden = include_str!("../../../bugs/kv/F27-handler-waits-without-timeout.report");
        let mut lines = golden.lines();
        let code = lines.find_map(|line| line.strip_prefix("  code      ")).expect("it shows code");
        lines.find(|line| line.starts_with("  threads ")).expect("it lists threads");
        let thread = lines.next().expect("one is listed").trim_start();
        for sentence in [code, thread] {
            assert!(flaw(sentence, SectionKind::Events).contains("no waiting thread"), "{sentence}");
        }
    }
}
