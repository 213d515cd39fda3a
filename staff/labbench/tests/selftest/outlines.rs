//! The outlines of real code, from the attribute `traced` to the text of a report.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use harness_core::runner::Standalone;
use harness_core::{Context, Decoder, Observers, Scope, rule};
use labrpc::channel::{self, select as choose};
use labrpc::sync::Mutex;
use labrpc::{Config, Handlers, Recording, thread};
use labtrace::TraceFile;
use labtrace::report::{Layout, Report, SectionKind, display_width, source_lines};

#[derive(Debug, Default)]
struct State {
    term: u64,
    sessions: BTreeMap<u64, u64>,
    locked: Vec<u64>,
}

#[derive(Debug)]
struct Request {
    client: u64,
    term: u64,
}

struct Server {
    state: Mutex<State>,
}

#[labrpc::traced]
impl State {
    fn lock(&mut self, key: u64) {
        self.locked.push(key);
    }

    fn is_majority(&self, votes: u64) -> bool {
        let needed = 2;
        votes >= needed
    }
}

#[labrpc::traced]
impl Server {
    fn prepare(&self) {
        let mut guard = self.state.lock();
        guard.term = 4;
        guard.sessions.insert(1, 7);
    }

    #[rustfmt::skip]
    fn arms(&self, request: &Request) -> u64 {
        match request.client {
            0 => {}
            1 => {
                // Nothing to do.
            }
            _ => println!("log => {}", request.term),
        }
        let term = match request {
            Request {
                client: 1,
                term,
            } => *term,
            _ if request.term > 5 => request.client,
            _ => request.term,
        };
        term + 1
    }

    fn selects(&self, message: Option<u64>) {
        let (sender, terms) = channel::unbounded();
        _ = message.map(|term| sender.send(term));
        choose! {
            recv(terms) -> received => {
                let term = received.unwrap_or(0);
                if term > 4 {
                    self.state.lock().term = term;
                }
            }
            default(Duration::from_millis(5)) => self.state.lock().term += 1,
        }
    }

    fn has_session(&self, client: u64) -> bool {
        let guard = self.state.lock();
        matches!(guard.sessions.get(&client), Some(&number) if number > 3)
    }

    fn majorities(&self) -> Vec<bool> {
        let guard = self.state.lock();
        let first = guard.is_majority(guard.term);
        vec![first; 3]
    }

    fn yields(&self, times: usize) {
        for _ in 0..times {
            std::hint::spin_loop();
        }
    }

    fn counts_down(&self, mut left: usize) {
        while left > 0 {
            left -= 1;
        }
    }

    fn hint(&self, index: u64) -> u64 {
        let first = index / 2;
        first + 1
    }

    fn rejects(&self) -> (bool, u64) {
        let hint = self.hint(6);
        if hint > 9 {
            return (true, 0);
        }
        let is_late = self.state.lock().term > 9;
        (is_late, hint)
    }

    fn locks_twice(&self) {
        let mut guard = self.state.lock();
        guard.lock(1);
        guard.lock(2);
        println!("locked");
    }

    fn lock_all(&self) {
        let mut guard = self.state.lock();
        for key in 0..2 {
            if key == 0 {
                continue;
            }
            guard.lock(key);
        }
        let votes = guard.locked.first().map_or(0, |key| {
            let own = 1;
            key + own
        });
        if !guard.is_majority(votes) {
            println!("not yet");
        }
    }
}

/// The report of a check that rejects the `worker`'s call named "call", as it is read from a trace file.
pub(super) fn report_on(worker: impl Fn(&Context) + Copy + Send + Sync + 'static) -> Report {
    let prepare = || {
        let config = Config { record: Recording::Details, ..Config::new(1) };
        Standalone::new(config, 1, Scope::Disk, &Decoder::NONE, move |context| {
            context.observe(Rc::new(Observers::default()));
            let world = context.world();
            let node = world.add_node("S0");
            let caller = context.clone();
            world.start(node, Duration::from_secs(1), Handlers::new).expect("it starts immediately");
            world.spawn_on(node, "worker", move || worker(&caller));
            thread::sleep(Duration::from_secs(1));
            context.reject_call(rule::MAJORITY_WINS, node, "call");
            context.fail(rule::MAJORITY_WINS, "another result", "this result");
        })
    };
    let text = prepare().run_watched(&prepare()).trace.expect("it was recorded").write();
    TraceFile::read(&text).expect("it is whole").report.expect("it has failed")
}

fn report(call: fn(&Server)) -> Report {
    let mut report = report_on(move |context| {
        let server = Server { state: Mutex::watched(State::default()) };
        server.prepare();
        thread::sleep(Duration::from_millis(1));
        context.call("call", || call(&server));
    });
    for file in report.files() {
        file.source = source_lines(include_str!("outlines.rs"));
    }
    report
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

/// The rows of the outline, without their numbers and with single spaces.
fn rows(call: fn(&Server)) -> Vec<String> {
    let lines = report(call).excerpts().next().expect("it shows code").lines(200);
    lines.iter().map(|line| words(line)[1..].join(" ")).collect()
}

#[test]
fn the_arm_that_ran_is_named_even_without_a_statement() {
    assert_eq!(
        rows(|server| _ = server.arms(&Request { client: 1, term: 3 })),
        [
            "match request.client takes the arm `1`",
            "let term = match request { .. } takes the arm `Request { client: 1, term }`; term = 3",
            "term + 1"
        ]
    );
    assert_eq!(
        rows(|server| _ = server.arms(&Request { client: 2, term: 3 }))[..2],
        [
            "match request.client takes the arm `_`",
            "let term = match request { .. } `request.term > 5` is false (3 > 5); takes the arm `_`; term = 3"
        ]
    );
    assert!(
        rows(|server| _ = server.arms(&Request { client: 0, term: 6 }))[1]
            .contains("the arm `_ if request.term > 5`")
    );
}

#[test]
fn the_arms_of_a_select_are_outlined_like_those_of_a_match() {
    assert_eq!(
        rows(|server| server.selects(Some(9)))[2..],
        [
            "choose! takes the arm `recv(terms) -> received`",
            "let term = received.unwrap_or(0) term = 9",
            "if term > 4 9 > 4 is true",
            "self.state.lock().term = term term: 4 -> 9"
        ]
    );
    assert_eq!(
        rows(|server| server.selects(None))[2..],
        [
            "choose! takes the arm `default(Duration::from_millis(5))`; waited 5.0 ms",
            "self.state.lock().term += 1 term: 4 -> 5"
        ]
    );
}

#[test]
fn the_calls_inside_matches_and_vec_are_followed() {
    assert!(rows(|server| _ = server.has_session(1)).iter().any(|row| row.contains("7 > 3 is true")));
    assert!(rows(|server| _ = server.majorities()).contains(&"let needed = 2 needed = 2".into()));
}

#[test]
fn the_helpers_that_wrote_or_decided_are_opened_and_an_exit_keeps_its_condition() {
    assert_eq!(
        rows(Server::lock_all),
        [
            "if key == 0 0 == 0 is true",
            "continue",
            "for key in 0..2 key = 1; last of 2 times; later iteration",
            "if key == 0 1 == 0 is false",
            "guard.lock(key)",
            "self.locked.push(key) locked[0] = 1",
            "let votes = guard.locked.first().map_or(0, |key| { .. }) votes = 2",
            "if !guard.is_majority(votes) `guard.is_majority(votes)` is true",
            "let needed = 2 needed = 2",
            "votes >= needed 2 >= 2 is true"
        ]
    );
}

#[test]
fn the_helper_that_computed_the_result_is_opened() {
    assert_eq!(
        rows(|server| _ = server.rejects())[..3],
        ["let hint = self.hint(6) hint = 4", "let first = index / 2 first = 3", "first + 1"]
    );
}

#[test]
fn a_body_appears_once_for_calls_that_took_one_path() {
    assert_eq!(
        rows(Server::locks_twice)[..3],
        ["guard.lock(1)", "self.locked.push(key) locked[0] = 1", "guard.lock(2) locked[1] = 2"]
    );
}

#[test]
fn a_loops_count_is_exact_or_a_lower_bound() {
    let text = |call| rows(call).join("\n");
    assert!(text(|server| server.yields(4)).contains("spin_loop() last of 4 times"));
    assert!(text(|server| server.counts_down(3)).contains("last of 3 times"));
    assert!(text(|server| server.yields(5_000)).contains("+ times"));
}

#[test]
fn a_terminal_and_a_file_differ_only_in_wrapping() {
    let mut report = report(Server::lock_all);
    report.sections.retain(|section| section.kind <= SectionKind::Code);
    let in_file = words(&report.render(Layout::File)).concat();
    for width in 30..120 {
        let text = report.render(Layout::Terminal(width));
        assert!(text.lines().all(|line| display_width(line) <= width), "{text}");
        assert_eq!(words(&text).concat(), in_file, "{width}");
    }
}
