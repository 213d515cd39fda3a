//! Tests of traces, using scripted runs with known output.

mod anomalies;
mod focus;
mod groups;
mod layout;
mod log_commands;
mod threads;
mod variables;

use std::sync::Arc;
use std::time::Duration;

use crate::analysis::{Question, Symptom, divergence};
use crate::event::Term;
use crate::report::in_columns;
use crate::trace::EVENTS_MAX;
use crate::{
    Direction, Entries, EntryId, EventKind, FailurePoint, Kind, Message, Outline, Payload, Run, Saved, Stall,
    Trace, TraceFile, Unreadable, Verdict, Writer,
};

const NO_ENTRY: EntryId = EntryId { index: 0, term: 0 };

/// Scripts a run of three servers.
struct Script {
    writer: Writer,
    calls: u64,
}

impl Script {
    fn new() -> Script {
        Script { writer: Writer::new(Trace::new(3, false, true)), calls: 0 }
    }

    fn finish(self) -> Trace {
        self.writer.finish(["tester", "S0", "S1", "S2"].map(String::from).into())
    }

    /// Sends a request from one server to another, and returns the call ID.
    fn send(&mut self, ms: u64, from: usize, to: usize, outline: &Outline) -> u64 {
        self.calls += 1;
        let (kind, way) =
            (if outline.is_leaders() { "AppendEntries" } else { "RequestVote" }, Direction::Request);
        let said = Payload::Request(Arc::new(outline.clone()));
        let message = Message { call: self.calls, to: to + 1, kind, way, said, lost: None };
        self.writer.request(Duration::from_millis(ms), from + 1, &format!("{outline:?}"), message);
        self.calls
    }

    /// Delivers a call's request and replies immediately.
    fn answer(&mut self, ms: u64, call: u64, from: usize, to: usize, text: &str) {
        self.reply(ms, call, from, to, text, true);
    }

    fn reply(&mut self, ms: u64, call: u64, from: usize, to: usize, text: &str, is_positive: bool) {
        let at = Duration::from_millis(ms);
        self.writer.request_arrived(at, from + 1, call, call);
        let request = self.writer.request_of(call).expect("it was sent");
        let said = Payload::Reply { term: request.term(), to: request, is_positive, log_end: None };
        let message = Message { call, to: to + 1, kind: "", way: Direction::Request, said, lost: None };
        self.writer.reply(at, from + 1, text, message, call);
    }

    /// `candidate` requests a vote from `voter`, which grants it on arrival. Returns the call ID.
    fn vote(&mut self, ms: u64, candidate: usize, voter: usize, arrives: u64) -> u64 {
        let request = Outline::Vote { term: 1, last: NO_ENTRY };
        let call = self.send(ms, candidate, voter, &request);
        // This request is never delivered.
        self.send(ms, candidate, 0, &request);
        self.answer(arrives, call, voter, candidate, "vote granted, term 1");
        call
    }

    /// `leader` sends entries with these terms, starting at index 1, and `follower` stores them.
    fn store(&mut self, ms: u64, term: Term, leader: usize, follower: usize, terms: &[Term]) {
        let entries = Entries::new(NO_ENTRY, terms.iter().copied(), None);
        let call = self.send(ms, leader, follower, &Outline::Append { term, entries, commit: 1 });
        self.answer(ms + 1, call, follower, leader, "entries stored");
    }
}

pub(crate) fn question(ms: u64) -> Question<'static> {
    Question {
        group: None,
        moment: moment(ms),
        subjects: &[],
        symptom: Symptom::Other,
        is_action: true,
        is_scripted: false,
        source_lines: 5,
        witness: None,
        input: None,
        is_panic: false,
        line: None,
        watched_text: |text| format!("{text:?}"),
    }
}

fn moment(ms: u64) -> FailurePoint {
    FailurePoint {
        at: Duration::from_millis(ms),
        node: None,
        is_silence: false,
        is_about_clients: false,
        rival: None,
    }
}

#[test]
fn only_what_can_have_led_to_a_failure_is_told_and_late_messages_where_they_arrive() {
    let mut script = Script::new();
    script.vote(1, 1, 2, 2);
    script.vote(3, 0, 2, 100);
    let trace = script.finish();
    let told = trace.events_before(moment(100)).lines;
    let expected = [
        "0.001000  S1 -> S2  RequestVote term 1, no entries",
        "0.002000  S2 -> S1  vote granted, term 1, not delivered yet",
        "0.100000  S2 <- S0  RequestVote term 1, no entries, sent at 0.003000",
        "0.100000  S2 -> S0  vote granted, term 1",
    ];
    assert_eq!(told, expected);
    let servers = trace.state_table(Duration::from_millis(100), 3);
    let expected = [
        "    term  role       vote",
        "S0     1  candidate  S0",
        "S1     1  candidate  S1",
        "S2     1  follower   ?",
    ];
    assert_eq!(servers, expected);
}

#[test]
fn the_chain_of_reasons_goes_back_to_what_has_none() {
    let mut script = Script::new();
    let asked = script.vote(1, 1, 2, 2);
    // The vote arrives, and the candidate becomes leader.
    script.writer.fate(Duration::from_millis(3), 2, (asked, asked), "", |sent| EventKind::Received { sent });
    script.store(4, 1, 1, 0, &[]);
    let trace = script.finish();
    let chain = trace.events_before(moment(5)).chain;
    let told: Vec<(u64, usize, Kind)> = chain
        .iter()
        .map(|&place| {
            (trace.events[place].at.as_millis() as u64, trace.events[place].node, trace.row(place).kind)
        })
        .collect();
    let expected = [
        (1, 2, Kind::Request),
        (2, 3, Kind::Received),
        (2, 3, Kind::Reply),
        (3, 2, Kind::Received),
        (4, 2, Kind::Request),
        (5, 1, Kind::Received),
        (5, 1, Kind::Reply),
    ];
    assert_eq!(told, expected);
}

#[test]
fn logs_stand_below_each_other_and_what_is_unknown_is_not_guessed() {
    let mut script = Script::new();
    script.store(1, 1, 0, 1, &[1, 1, 1]);
    // Entry 2 conflicts, so entry 3 is truncated as well.
    script.store(5, 2, 2, 1, &[1, 2]);
    script.writer.add(Duration::from_millis(9), 3, "", EventKind::Took(EntryId { index: 4, term: 2 }));
    let servers = script.finish().state_table(Duration::from_millis(9), 3);
    let expected = [
        "    term  role       vote  commit  applied  log 1 2 3 4",
        "S0     1  leader     S0         1        0      1 1 1",
        "S1     2  follower   -          ?        0      1 2",
        "S2     2  leader     S2         1        0      1 2 ? 2",
    ];
    assert_eq!(servers, expected);
}

#[test]
fn a_trace_that_forgets_its_older_half_still_knows_how_the_servers_stand() {
    let mut script = Script::new();
    script.store(1, 1, 0, 1, &[1, 1, 1]);
    // This message is in flight when the older half of the events is dropped.
    let heartbeat = Outline::Append { term: 1, entries: Entries::new(NO_ENTRY, [], None), commit: 1 };
    let call = script.send(3, 0, 2, &heartbeat);
    script.writer.request_arrived(Duration::from_millis(4), 3, call, call);
    script.store(5, 2, 2, 1, &[1, 2]);
    let mut trace = script.finish();
    let at = Duration::from_millis(9);
    let before = trace.state_table(at, 3);
    assert_eq!(trace.events.len(), 8);
    trace.forget_half();
    assert_eq!(trace.events.len(), 3, "a receive event is dropped with its send event");
    assert_eq!(trace.state_table(at, 3), before);
    assert_eq!(trace.state_table(Duration::from_millis(1), 3), [""; 0], "the earlier state is gone");
}

#[test]
fn a_message_is_found_when_its_arrival_finds_the_trace_full() {
    let mut script = Script::new();
    let fill = |script: &mut Script, count: usize| {
        for _ in 0..count {
            script.writer.add(Duration::ZERO, 1, "", EventKind::Note);
        }
    };
    fill(&mut script, EVENTS_MAX - 2);
    let call = script.send(0, 1, 2, &Outline::Vote { term: 1, last: NO_ENTRY });
    fill(&mut script, 1);
    script.writer.request_arrived(Duration::ZERO, 3, call, call);
    let trace = script.finish();
    let sent = trace.events.iter().find_map(|event| match event.deed {
        EventKind::Received { sent } => Some(&trace.events[sent].deed),
        _ => None,
    });
    assert!(matches!(sent, Some(EventKind::Sent(_))), "{sent:?}");
}

#[test]
fn two_runs_part_where_one_has_what_the_other_lacks() {
    let mut here = Script::new();
    here.vote(1, 1, 2, 2);
    here.store(4, 1, 1, 2, &[1]);
    let mut there = Script::new();
    // Timestamps are ignored.
    there.vote(1, 1, 2, 31);
    there.store(40, 1, 1, 2, &[1, 1]);
    let (here, there) = (here.finish(), there.finish());
    let past = here.events_before(moment(5));
    let (_, lines) = divergence(&here, &there, Duration::ZERO, &past.told).expect("they differ");
    let lines = in_columns(&lines);
    assert!(lines[0].ends_with("S1 -> S2  AppendEntries term 1, prev 0@0, [1@1], commit 1"));
    assert!(lines[1].ends_with("S1 -> S2  AppendEntries term 1, prev 0@0, [1@1 2@1], commit 1"));
    assert!(divergence(&here, &here, Duration::ZERO, &past.told).is_none());
}

#[test]
fn a_rejection_is_recognized_by_its_wording_only_in_an_older_file() {
    let mut script = Script::new();
    let heartbeat = Outline::Append { term: 1, entries: Entries::new(NO_ENTRY, [], None), commit: 0 };
    for (text, is_positive) in [("no", false), ("rejected", true), ("refused", true)] {
        let call = script.send(1, 0, 1, &heartbeat);
        script.reply(1, call, 1, 0, text, is_positive);
    }
    let rejections = |text: &str| -> Vec<String> {
        let file = TraceFile::read(text).unwrap();
        file.rows().iter().filter(|row| row.is_rejection()).map(|row| row.text.into()).collect()
    };
    let text = TraceFile::new(Run::default(), &script.finish(), None).write();
    assert_eq!(rejections(&text), ["no"]);
    assert_eq!(rejections(&text.replace("\"rejections\"", "\"ignored\"")), ["rejected", "refused"]);
}

#[test]
fn a_trace_file_is_read_as_it_was_written_and_nothing_else_is_read() {
    let mut script = Script::new();
    script.vote(1, 1, 2, 2);
    script.store(4, 1, 1, 0, &[1, 1]);
    let trace = script.finish();
    let run = Run { test: "2a::vote_table".into(), seed: 7, ..Run::default() };
    let verdict = Verdict { told: vec![(2, "it".into())], ..Verdict::default() };
    let file = TraceFile::new(run, &trace, Some(verdict));
    let text = file.write();
    assert_eq!(TraceFile::read(&text), Ok(file.clone()));
    let expected: Vec<String> =
        (0..trace.events.len()).map(|place| trace.row(place).describe(&trace.names)).collect();
    let rows: Vec<String> = file.rows().iter().map(|row| row.describe(&file.names)).collect();
    assert_eq!(rows, expected);

    let read = |text: &str| TraceFile::read(text).unwrap_err();
    assert_eq!(read("{}"), Unreadable::Foreign);
    assert_eq!(read("PK\u{3}\u{4}"), Unreadable::Foreign);
    assert_eq!(read(&text[..text.len() / 2]), Unreadable::Damaged);
    assert_eq!(read(&text.replace("\"version\":1", "\"version\":99")), Unreadable::Version(99));
    assert_eq!(read(&text.replace("\"told\":[[2", "\"told\":[[999")), Unreadable::Damaged);
    assert_eq!(read(&text.replace(" 1*2\"", " 1*3000000000\"")), Unreadable::Damaged);
}

#[test]
fn the_stall_after_which_a_thread_acted_is_shown_rather_than_later_ones() {
    let ms = Duration::from_millis;
    let mut script = Script::new();
    let ask = |script: &mut Script, at: u64| {
        let call = script.send(at, 0, 2, &Outline::Vote { term: 1, last: NO_ENTRY });
        script.writer.request_arrived(ms(at + 1), 3, call, call);
        call
    };
    for (number, from) in [10, 30, 50, 70].into_iter().enumerate() {
        let (thread, after, line) = (format!("'{number}'"), "before its call at", "raft.rs:1:1".into());
        let stall = Stall { thread, after, line, until: ms(from + 10), then: None };
        script.writer.stalled(ms(from), 3, "", stall);
        let call = ask(&mut script, from + 5);
        script.writer.went_on(number, "raft.rs:2:2");
        // The first thread votes, and the others do nothing.
        if number == 0 {
            script.answer(from + 10, call, 2, 0, "vote granted, term 1");
            script.writer.acted(number, ms(from + 10));
        }
    }
    let lines = script.finish().stalls_behind(ms(90), "tests/src", &[]);
    let is_told = |line: &&String| !line.contains("meanwhile");
    let expected = [
        "S2  0.010000  '0' stalled for 10.0ms",
        "      before its call at raft.rs:1:1",
        "      resumed at raft.rs:2:2",
        "      and then   0.020000  -> S0 #1 vote granted, term 1",
        "S2  0.070000  '3' stalled for 10.0ms",
        "      before its call at raft.rs:1:1",
        "      resumed at raft.rs:2:2",
    ];
    assert_eq!(lines.iter().filter(is_told).collect::<Vec<_>>(), expected);
}

#[test]
fn the_reply_to_a_heartbeat_mentions_no_entries() {
    let mut script = Script::new();
    script.store(10, 1, 0, 1, &[]);
    script.store(20, 1, 0, 1, &[1]);
    let lines = script.finish().lines().join("\n");
    assert!(lines.contains("#1 heartbeat accepted") && lines.contains("#2 entries stored"), "{lines}");
}

#[test]
fn the_table_shows_neither_an_unsaved_snapshot_nor_a_term_that_went_back() {
    let mut script = Script { writer: Writer::new(Trace::new(3, true, true)), calls: 0 };
    // S0 omits its snapshot, S1 saves its snapshot first, and S2 lowers its term.
    let saves = [(1, 2, 2, None), (2, 2, 0, Some(9)), (2, 2, 2, None), (3, 4, 2, Some(9)), (3, 1, 2, None)];
    for (node, term, index, snapshot) in saves {
        let saved =
            Saved { term, vote: Some(0), covered: EntryId { index, term: 1 }, kept: 0, log: Vec::new() };
        script.writer.saved(Duration::ZERO, node, "", saved, snapshot);
    }
    let expected = [
        "    term  role       vote  commit  applied  log on disk 1 2",
        "S0     2  ?          S0         ?        ?              ? ?",
        "S1     2  ?          S0         ?        0              s s",
        "S2     ?  ?          ?          ?        0              s s",
    ];
    assert_eq!(script.finish().state_table(Duration::ZERO, 3), expected);
}

#[test]
fn elections_that_scripted_peers_deny_share_their_lines() {
    let mut script = Script::new();
    script.writer.note_scripted();
    for term in 1..=4 {
        let call = script.send(term, 0, 1, &Outline::Vote { term, last: NO_ENTRY });
        script.reply(term, call, 1, 0, &format!("reply {term}"), term == 4);
    }
    let expected = [
        "0.001000  S0 -> S1  RequestVote term 1, no entries (3 times, last in term 3)",
        "0.001000  S1 -> S0  reply 1 (3 times, last in term 3)",
        "0.004000  S0 -> S1  RequestVote term 4, no entries",
        "0.004000  S1 -> S0  reply 4",
    ];
    assert_eq!(script.finish().events_before(FailurePoint { is_silence: true, ..moment(4) }).lines, expected);
}
