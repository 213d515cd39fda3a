//! The layout of a report, in a file and on terminals.

use super::*;
use crate::analysis::analyze;
use crate::report::{Heading, Layout, Report, Row, Section, SectionKind, Source};

fn report() -> Report {
    let mut script = Script::new();
    script.vote(1, 0, 1, 2);
    script.store(10, 1, 0, 1, &[1; 50]);
    let source = Source {
        location: "labraft/src/raft.rs:280".into(),
        function: Some("store".into()),
        alternatives: vec!["labraft/src/raft.rs:279".into()],
        is_borrow: false,
    };
    let change =
        Row::Change { text: "log: removed 3@1 .. 17@1, added 3@2 .. 9@2".into(), source: Some(source) };
    let mut report = Report {
        harm: None,
        leads: Default::default(),
        heading: Some(Heading {
            test: "2b::backup".into(),
            seed: 1,
            at: Duration::from_millis(11),
            class: "safety".into(),
        }),
        rule: None,
        sections: analyze(&script.finish(), question(11)).sections,
    };
    report.sections.push(Section::new(SectionKind::Events, "and a change", vec![change]));
    report.add(
        SectionKind::Checked,
        "a follower truncates its log only at an entry that conflicts with its leader's",
    );
    report.add(
        SectionKind::Replay,
        format!("cargo lab replay 2b::backup --seed 1 --keep {}0", "12,".repeat(20)),
    );
    report
}

#[test]
fn only_a_command_exceeds_a_terminal_and_only_log_entries_give_way() {
    let mut report = report();
    for width in 20..200 {
        let text = report.render(Layout::Terminal(width));
        let (rest, command) = text.split_once("  replay    ").unwrap();
        assert!(rest.lines().all(|line| line.chars().count() <= width), "{width}:\n{text}");
        assert_eq!(command, format!("{}\n", report.section(SectionKind::Replay).unwrap().title));
    }
    report.sections.retain(|section| section.kind != SectionKind::Servers);
    let letters = |layout| String::from_iter(report.render(layout).split_whitespace());
    (1..200).for_each(|width| assert_eq!(letters(Layout::Terminal(width)), letters(Layout::File), "{width}"));
}

#[test]
fn a_wide_terminal_joins_lines_and_shows_more_of_the_logs() {
    let [narrow, wide] = [80, 120].map(|width| report().render(Layout::Terminal(width)));
    assert!(narrow.contains("conflicts with\n            its leader's\n"), "{narrow}");
    assert!(
        wide.contains("with its leader's\n") && wide.contains("9@2  store, labraft/src/raft.rs:280 or 279\n"),
        "{wide}"
    );
    assert!(!narrow.contains(" 30 31 ") && wide.contains(" 30 31 "), "{wide}");
}

#[test]
fn a_file_keeps_a_command_on_one_line() {
    assert!(
        report()
            .to_string()
            .lines()
            .next_back()
            .is_some_and(|line| line.starts_with("  replay ") && line.len() > 80)
    );
}

#[test]
fn a_trace_file_keeps_the_sections_and_old_text_is_unchanged() {
    let mut file = TraceFile::new(Run::default(), &Script::new().finish(), None);
    file.report = Some(report());
    assert_eq!(TraceFile::read(&file.write()).unwrap().report, Some(report()));
    let text = report().to_string();
    assert_eq!(Report::from_text(&text).to_string(), text);
}
