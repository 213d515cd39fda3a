//! The properties that every report must have. They are about its wording, so some checks read that.

use labtrace::TraceFile;
use labtrace::report::{Report, Row, SectionKind};
use labtrace::requests::message_name;
use labtrace::variables::is_balanced;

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
    let node = diagnosis.nodes[0];
    let lists_threads =
        matches!(rows(SectionKind::Threads), [Row::Detail(first), ..] if first.node == Some(node));
    if diagnosis.is_timeout && !lists_threads {
        return Some(format!("it says nothing about the threads of {}", trace.names[node]));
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
    use SectionKind::{Checked, Expected, Observed};
    let kinds: Vec<SectionKind> = report.sections.iter().map(|section| section.kind).collect();
    if !kinds.starts_with(&[Observed, Checked, Expected]) || !kinds.is_sorted() {
        return Some(format!("its sections are out of order: {kinds:?}"));
    }
    let texts = texts(report);
    for text in &texts {
        if text.contains("..") && !is_balanced(text) {
            return Some(format!("a shortened value has unbalanced brackets: {text}"));
        }
        if let Some(name) = second_name(text, nodes) {
            return Some(format!("`{name}` has another name elsewhere: {text}"));
        }
    }
    for node in nodes {
        let is_idle =
            texts.iter().any(|text| text.starts_with(&format!("{node} has no thread that is waiting")));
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
                    texts.extend(excerpt.outline.last_writes.iter().map(|(_, text)| text));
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

    #[test]
    fn each_kind_of_flaw_is_found() {
        let flaw = |seen: &str, last: SectionKind| {
            let mut report = Report::from_text(seen);
            report.add(SectionKind::Checked, "");
            report.add(SectionKind::Expected, "");
            report.add(SectionKind::Threads, "S0 has no thread that is waiting in your code");
            report.add(last, "");
            flaw_in_text(&report, &["S0".into(), "C0".into()]).unwrap_or_default()
        };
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
}
