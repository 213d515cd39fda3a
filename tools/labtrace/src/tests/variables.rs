//! Watched variables in tables, reports and trace files.

use super::*;
use crate::analysis::analyze;
use crate::report::{SectionKind, lines_of};
use crate::variables::{Field, RAFT, Update, Watching, Write};
use crate::{Group, Subject};

impl Script {
    /// Records an update of S1, caused by the last receipt. A write is `field=value` or `field=key=value`.
    fn write(&mut self, ms: u64, line: u32, writes: &[&str]) {
        let mut fields = std::collections::BTreeMap::new();
        let write = |text: &&str| {
            let parts = Vec::from_iter(text.split('='));
            let field = Field { owner: RAFT.into(), name: parts[0].into() };
            let field = fields.entry(field.clone()).or_insert(Arc::new(field)).clone();
            let key = (parts.len() == 3).then(|| parts[1].into());
            Write {
                field,
                key,
                old: None,
                splice: None,
                new: parts.last().filter(|value| !value.is_empty()).map(|&value| value.into()),
            }
        };
        self.writer.set_watching(Watching::On);
        self.writer.update(Update {
            after: self.writer.added(),
            at: Duration::from_millis(ms),
            node: 2,
            line: Some(format!("raft.rs:{line}").into()),
            cause: self.writer.trace().events.iter().rposition(|event| event.sending().is_some()),
            is_initial: ms == 0,
            writes: writes.iter().map(write).collect(),
            ..Update::default()
        });
    }
}

/// S1 acknowledges the log `1 2`, but makes these `writes`.
fn follower(initial: &[&str], writes: &[&str]) -> Trace {
    let mut script = Script::new();
    if !initial.is_empty() {
        script.write(0, 1, &[&["current_term=2", "role=Follower", "voted_for=None"], initial].concat());
    }
    script.store(10, 2, 0, 1, &[1, 2]);
    (1..).zip(writes).for_each(|(line, write)| script.write(11, line * 100, &[write]));
    script.finish()
}

/// The table's title, and S1's row.
fn table(trace: &Trace) -> String {
    let (title, rows) = trace.titled_table(Group { letter: 'S', first: 1, servers: 3 }, Duration::MAX);
    format!("{title}: {}", Vec::from_iter(rows[2].split_whitespace()).join(" "))
}

#[test]
fn a_table_has_the_real_log_or_says_that_it_is_inferred() {
    let real = "from their variables: S1 2 follower - 0 0 1 1 2";
    let kits = follower(&["commit_index=0", "log={}"], &["log=1=1@1 a", "log=2=2@1 b", "log=3=3@2 c"]);
    let own = follower(&["commit_index=0", "log=[]"], &["log=0=@1 a", "log=1=@1 b", "log=2=E { term: 2 }"]);
    let sentinel = follower(&["commit_index=0", "log=[]", "log=0=@0"], &["log=1=@1", "log=2=@1", "log=3=@2"]);
    assert_eq!([kits, own, sentinel].map(|trace| table(&trace)), [real; 3]);

    let renamed = table(&follower(&["commit_index=0", "journal=[]"], &["journal=0=@7"]));
    assert_eq!(renamed, "from their variables; inferred: log: S1 2 follower - 0 0 1 2");
    assert!(table(&follower(&[], &[])).starts_with("inferred from their output"));
}

#[test]
fn a_report_shows_the_changes_that_concern_the_rule_in_the_order_of_time() {
    let mut trace = follower(&["commit_index=0", "election_due=1"], &["commit_index=2", "election_due=5"]);
    trace.involved.nodes = vec![2];
    let lines = |subjects| {
        let sections = analyze(&trace, Question { subjects, source_lines: 1, ..question(11) }).sections;
        let events = sections.iter().find(|section| section.kind == SectionKind::Events).unwrap();
        let text = lines_of(&events.rows).join(" ");
        Vec::from_iter(text.split_whitespace()).join(" ")
    };
    // These changes follow the reply, so they are not shown directly below the request.
    for (subjects, change) in [
        (&[Subject::Commit], "commit_index: 0 -> 2 via raft.rs:100"),
        (&[Subject::Timer], "election_due: 1 -> 5 via raft.rs:200"),
    ] {
        let text = lines(subjects);
        assert!(text.ends_with(&format!("after the event at 0.011000 {change}")), "{text}");
        assert_eq!(text.matches("raft.rs").count(), 1, "{text}");
    }
}

#[test]
fn a_sequence_is_described_by_what_was_dropped_cut_or_added() {
    let mut script = Script::new();
    script.write(0, 1, &["queue=[]", "queue=0=a", "queue=1=b", "queue=2=c", "queue=3=d"]);
    script.write(1, 1, &["queue=0=c", "queue=1=d", "queue=2=", "queue=3="]);
    script.write(2, 1, &["queue=1="]);
    script.write(3, 1, &["queue=1=e", "queue=2=f"]);
    assert_eq!(
        Vec::from_iter(
            script.finish().updates[1..].iter().map(|update| crate::variables::summarize(&update.writes, 9))
        ),
        ["queue: dropped the first 2, kept 2", "queue: cut from 1", "queue: added 2, ending with f"]
    );
}

#[test]
fn a_log_that_is_compacted_in_two_statements_gains_no_entries() {
    let mut script = Script::new();
    script.write(0, 1, &["log={}", "log=1=1@1 a", "log=2=2@1 b", "log=3=3@2 c"]);
    script.write(1, 1, &["log=1=1@2 c", "log=2=", "log=3="]);
    script.write(2, 1, &["log=1=", "log=3=3@2 c"]);
    let updates = script.finish().updates;
    assert_eq!(
        Vec::from_iter(updates[1..].iter().map(|update| crate::variables::summarize(&update.writes, 9))),
        ["log: dropped the first 2, kept 1", "log: renumbered, kept 1"]
    );
}

#[test]
fn a_file_keeps_the_changes_and_is_refused_if_they_are_damaged() {
    let trace = follower(&["log={}"], &["log=1=1@1 a", "log=1=1@2 b"]);
    let text = TraceFile::new(Run::default(), &trace, None).write();
    assert_eq!(TraceFile::read(&text).unwrap().updates(), trace.updates);
    let (start, writes) = text.split_once("\"writes\"").unwrap();
    for list in ["after", "node", "field", "thread", "line", "cause", "key", "value"] {
        let damaged = writes.replace(&format!("\"{list}\":["), &format!("\"{list}\":[99"));
        assert_eq!(
            TraceFile::read(&format!("{start}\"writes\"{damaged}")),
            Err(Unreadable::Damaged),
            "{list}"
        );
    }
}
