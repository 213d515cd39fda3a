//! Tests of the events that a report must show.

use std::time::Duration;

use super::{Script, moment};
use crate::execution::{Execution, Origin, Wait, WaitKind};
use crate::note_end_of_fault;
use crate::{Direction, EventKind, FailurePoint, Message, Payload, Stall, Trace};

const C0: usize = 4;
const C1: usize = 5;

fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

fn message(call: u64, to: usize) -> Message {
    Message { call, to, kind: "Get", way: Direction::Request, said: Payload::Other, lost: None }
}

impl Script {
    /// Delivers a client's request to S0, and returns the call ID.
    fn get(&mut self, at: u64, client: usize) -> u64 {
        self.calls += 1;
        self.writer.request(ms(at), client, &format!("Get at {at}"), message(self.calls, 1));
        self.writer.request_arrived(ms(at), 1, self.calls, self.calls);
        self.calls
    }

    fn ok(&mut self, at: u64, client: usize, call: u64) {
        self.writer.reply(ms(at), 1, "Ok", message(call, client), call);
        self.writer.fate(ms(at), client, (call, call), "", |sent| EventKind::Received { sent });
    }

    /// Adds more replication than a report can show, over 40 ms.
    fn replicate(&mut self, from: u64) {
        (1..20).for_each(|term| self.store(from + 2 * term, term, 1, 0, &[term]));
    }

    fn with_clients(self) -> Trace {
        self.writer.finish(["tester", "S0", "S1", "S2", "C0", "C1"].map(String::from).into())
    }
}

fn texts(trace: &Trace, moment: FailurePoint) -> Vec<String> {
    trace.events_before(moment).told.into_iter().map(|(_, text)| text).collect()
}

#[test]
fn the_last_crash_and_restart_are_shown_however_much_follows() {
    let mut script = Script::new();
    for (at, life) in [(10, 2), (20, 3)] {
        (1..=3).for_each(|node| _ = script.writer.add(ms(at), node, "", EventKind::Crashed));
        (1..=3).for_each(|node| _ = script.writer.add(ms(at), node, "", EventKind::Started(life)));
    }
    script.replicate(30);
    let trace = script.finish();
    let silence = texts(&trace, FailurePoint { is_silence: true, ..moment(99) });
    assert_eq!(silence[..2], ["S2  CRASHES (also S0, S1)", "S2  restarts from disk (also S0, S1)"]);
    assert_eq!(silence.len(), 12);
    assert_eq!(texts(&trace, moment(99))[0], "S0  CRASHES (also S1, S2)");
}

#[test]
fn a_client_that_fails_is_followed() {
    let mut script = Script::new();
    for (at, client) in [(1, C1), (2, C0), (3, C1)] {
        let call = script.get(at, client);
        script.ok(at, client, call);
    }
    let told = texts(&script.with_clients(), FailurePoint { node: Some(C0), ..moment(9) });
    assert_eq!(told, ["C0 -> S0  Get at 2", "C0 <- S0  Ok, sent at 0.002000"]);
}

#[test]
fn the_last_reply_to_a_script_is_not_merged_with_earlier_ones() {
    let mut script = Script::new();
    script.writer.note_scripted();
    for at in 1..20 {
        let call = script.get(at, C0);
        script.ok(at, C0, call);
    }
    let failure = FailurePoint { is_silence: true, is_about_clients: true, ..moment(99) };
    assert_eq!(texts(&script.with_clients(), failure)[10..], ["C0 -> S0  Get at 19", "S0 -> C0  Ok"]);
}

#[test]
fn a_slow_reply_comes_with_its_request_and_its_handlers_stall() {
    let mut script = Script::new();
    let call = script.get(1, C0);
    for (number, until) in [10, 20, 30].map(ms).into_iter().enumerate() {
        let (thread, line) = ("'Get handler'".into(), format!("server.rs:{number}"));
        script.writer.stalled(ms(1), 1, "", Stall { thread, after: "at", line, until, then: None });
        script.writer.went_on(number, "server.rs:9");
    }
    script.replicate(2);
    script.ok(99, C0, call);
    let own = Wait { kind: WaitKind::Stall, since: ms(1), until: Some(ms(10)), ..Wait::default() };
    let origins = vec![Origin { wait: Some(0), ..Origin::default() }; 1_000];
    script.writer.set_execution(Execution { waits: vec![own], origins, ..Execution::default() });
    let (trace, failure) = (script.with_clients(), FailurePoint { node: Some(1), ..moment(99) });
    let told = texts(&trace, failure);
    assert_eq!([told[0].as_str(), told[told.len() - 1].as_str()], ["C0 -> S0  Get at 1", "S0 -> C0  Ok"]);
    let stalls = trace.stalls_behind(ms(99), "tests", &trace.events_before(failure).chain).join("\n");
    assert!(stalls.contains("server.rs:0") && stalls.matches("stalled for").count() == 1, "{stalls}");
}

#[test]
fn a_request_is_lost_only_if_no_copy_arrives() {
    let lose = |script: &mut Script, call| {
        script.writer.fate(ms(2), C0, (call, 0), "lost", |sent| EventKind::Lost { sent });
    };
    let mut script = Script::new();
    let arrived_first = script.get(1, C0);
    lose(&mut script, arrived_first);
    for call in [2, 3] {
        script.writer.request(ms(2), C0, "Get", message(call, 1));
        lose(&mut script, call);
    }
    script.writer.request_arrived(ms(3), 1, 2, 2);
    let trace = script.with_clients();
    let messages = trace.events.iter().filter_map(|event| event.message());
    let lost: Vec<bool> = messages.map(|message| message.lost.is_some()).collect();
    assert_eq!(lost, [false, false, true]);
}

#[test]
fn a_network_fault_is_shown_with_its_end() {
    let mut script = Script::new();
    script.writer.add(ms(1), 0, "messages are held", EventKind::Network);
    note_end_of_fault(&mut script.writer, 0, ms(2));
    script.writer.add(ms(3), 0, "messages are lost", EventKind::Network);
    script.get(4, C0);
    let lines = texts(&script.with_clients(), moment(4));
    assert!(lines[0].ends_with("messages are held, until 0.002000"), "{lines:?}");
    assert!(lines[1].ends_with("messages are lost"), "{lines:?}");
}
