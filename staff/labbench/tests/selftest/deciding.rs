//! A report's section `state`, from the fields that real code names to their last changes.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::sync::Mutex;
use labrpc::thread;
use labtrace::report::{Row, SectionKind};

use super::outlines::report_on;

#[derive(Debug, Default)]
struct State {
    sessions: BTreeMap<u64, u64>,
    term: u64,
    commit: u64,
    applied: u64,
    votes: u64,
    unrelated: u64,
    is_frozen: bool,
}

struct Server {
    state: Mutex<State>,
}

#[labrpc::traced]
impl State {
    fn is_duplicate(&self, client: u64, number: u64) -> bool {
        self.sessions.get(&client).is_some_and(|&last| last >= number)
    }
}

#[labrpc::traced]
impl Server {
    fn prepare(&self) {
        let mut state = self.state.lock();
        state.sessions.insert(1, 7);
        state.sessions.insert(2, 9);
        state.term = 4;
        state.commit = 3;
        state.applied = 2;
        state.votes = 1;
        state.unrelated = 5;
    }

    fn execute(&self, client: u64) -> bool {
        let state = self.state.lock();
        if state.is_duplicate(client, 8) {
            return false;
        }
        true
    }

    fn serves(&self) -> bool {
        let state = self.state.lock();
        if state.is_frozen {
            return false;
        }
        true
    }

    fn is_current(&self) -> bool {
        let state = self.state.lock();
        state.term == 4
    }

    fn is_idle(&self) -> bool {
        let state = self.state.lock();
        state.term + state.commit + state.applied + state.votes + state.unrelated == 0
    }

    fn advance(&self) {
        self.state.lock().term = 6;
    }
}

/// The values in the section `state`, if the test rejects `call`. The term changes once more after that call.
fn state(call: fn(&Server) -> bool) -> Vec<String> {
    let report = report_on(move |context| {
        let server = Server { state: Mutex::watched(State::default()) };
        server.prepare();
        thread::sleep(Duration::from_millis(1));
        context.call("call", || call(&server));
        thread::sleep(Duration::from_millis(1));
        server.advance();
    });
    let mut values = Vec::new();
    for row in &report.section(SectionKind::State).expect("the code has read a field").rows {
        match row {
            // The row below a change says when it was made, and names no node.
            Row::Detail(change) if change.node.is_some() => values.push(change.text.clone()),
            Row::Sentence { text, .. } => values.push(text.clone()),
            _ => {}
        }
    }
    values
}

#[test]
fn a_helpers_collection_is_shown_by_the_element_that_it_used() {
    assert_eq!(state(|server| server.execute(1)), ["sessions[1] = 7"]);
    assert_eq!(state(|server| server.execute(2)), ["sessions[2] = 9"]);
}

#[test]
fn a_field_that_was_never_written_is_called_unchanged() {
    assert_eq!(state(Server::serves), ["unchanged since the start: is_frozen = false"]);
}

#[test]
fn a_change_after_the_read_is_left_out() {
    assert_eq!(state(Server::is_current), ["term: 0 -> 4"]);
}

#[test]
fn at_most_four_fields_are_shown() {
    assert_eq!(state(Server::is_idle).len(), 4);
}
