//! Watched variables, from the mutex to the trace file. `staff/ci/watching` tries `Debug` code that ends the process.

use std::fmt::{self, Debug};
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use harness_core::runner::{Finished, Standalone};
use harness_core::{Decoder, Observers, Scope};
use labrpc::sync::{Arc, Mutex, RwLock};
use labrpc::{Config, Handlers, Recording, thread};
use labtrace::TraceFile;
use labtrace::variables::Watching;

#[derive(Debug, Default)]
struct State {
    term: u64,
    next: Vec<usize>,
}

/// A run in which a thread of S0 runs `body`.
pub(super) fn prepare(body: impl Fn() + Copy + Send + Sync + 'static) -> Standalone {
    let config = Config { record: Recording::Details, ..Config::new(1) };
    Standalone::new(config, 1, Scope::Disk, &Decoder::NONE, move |context| {
        context.observe(Rc::new(Observers::default()));
        let (world, node) = (context.world(), context.world().add_node("S0"));
        world.start(node, Duration::from_secs(1), Handlers::new).expect("it starts immediately");
        world.spawn_on(node, "worker", body);
        thread::sleep(Duration::from_secs(1));
    })
}

pub(super) fn watched(body: impl Fn() + Copy + Send + Sync + 'static) -> Finished {
    prepare(body).run_watched(&prepare(body))
}

/// Each change after the initial values, with the text of its source line.
fn changes(run: &Finished) -> Vec<String> {
    let file = TraceFile::read(&run.trace.as_ref().expect("it was recorded").write()).expect("it is whole");
    let mut changes = Vec::new();
    for update in file.updates().iter().filter(|update| !update.is_initial) {
        let number = update.line.as_ref().and_then(|line| line.rsplit(':').next()?.parse::<usize>().ok());
        let source = number.and_then(|number| include_str!("variables.rs").lines().nth(number - 1));
        let source = source.unwrap_or_default().trim();
        changes.extend(update.writes.iter().map(|write| format!("{} by {source}", write.describe(40))));
    }
    changes
}

#[test]
fn each_change_has_its_line() {
    let run = watched(|| {
        let mutex = Mutex::watched(State::default());
        let mut state = mutex.lock();
        state.term += 1;
        state.term = 1;
        state.next.push(7);
    });
    assert_eq!(changes(&run), ["term: 0 -> 1 by state.term += 1;", "next[0] = 7 by state.next.push(7);"]);
}

#[labrpc::traced]
impl State {
    fn advance(&mut self, term: u64) {
        if term < self.term {
            self.term = 0;
        }
        self.next.push(1);
        self.term = term;
    }
}

#[test]
fn changes_in_a_traced_method_have_their_own_statements_and_order() {
    let locks: [fn(); 2] = [
        || Mutex::watched(State::default()).lock().advance(3),
        || RwLock::watched(State::default()).write().advance(3),
    ];
    for body in locks {
        assert_eq!(
            changes(&watched(body)),
            ["next[0] = 1 by self.next.push(1);", "term: 0 -> 3 by self.term = term;"]
        );
    }
}

#[test]
fn a_change_to_an_atomic_blames_no_line() {
    #[derive(Debug, Default)]
    struct Shared {
        term: Arc<AtomicUsize>,
        votes: usize,
    }
    let run = watched(|| {
        let mutex = Mutex::watched(Shared::default());
        let term = mutex.lock().term.clone();
        term.store(5, Ordering::Relaxed);
        mutex.lock().votes = 1;
    });
    assert_eq!(changes(&run), ["term: 0 -> 5 by ", "votes: 0 -> 1 by mutex.lock().votes = 1;"]);
}

#[test]
fn a_state_without_debug_is_watched_through_serde() {
    #[derive(Default, serde::Serialize)]
    struct Machine {
        shards: [Shard; 2],
    }
    #[derive(Default, serde::Serialize)]
    struct Shard {
        data: std::collections::BTreeMap<&'static str, u8>,
    }
    let run = watched(|| {
        let mutex = Mutex::watched_via_serde(Machine::default());
        mutex.lock().shards[1].data.insert("k", 2);
    });
    assert_eq!(changes(&run), [r#"shards[1].data["k"] = 2 by mutex.lock().shards[1].data.insert("k", 2);"#]);
}

#[test]
fn a_loop_without_a_lock_is_watched_by_one_call() {
    let run = watched(|| {
        for term in [0, 0, 4] {
            let state = State { term, ..State::default() };
            labrpc::watch(&state);
        }
    });
    assert_eq!(changes(&run), ["term: 0 -> 4 by labrpc::watch(&state);"]);
}

#[test]
fn a_change_is_seen_even_if_its_thread_panics_or_never_unlocks() {
    let ends: [fn(); 2] = [|| panic!("a bug"), || thread::sleep(Duration::from_secs(9))];
    for end in ends {
        let run = watched(move || {
            thread::spawn(move || {
                let mutex = Mutex::watched(State::default());
                let mut state = mutex.lock();
                state.term = 2;
                end();
            });
        });
        assert_eq!(changes(&run), ["term: 0 -> 2 by state.term = 2;"]);
    }
}

#[test]
fn a_mutex_keeps_its_auto_traits_its_const_constructor_and_unsized_coercion() {
    static _SHARED: Mutex<std::cell::Cell<u8>> = Mutex::new(std::cell::Cell::new(0));
    let run = watched(|| {
        let slice: Arc<Mutex<[u32]>> = Arc::new(Mutex::watched([1, 2]));
        slice.lock()[1] = 5;
    });
    assert_eq!(changes(&run), ["value[1]: 2 -> 5 by slice.lock()[1] = 5;"]);
}

/// A value whose `Debug` calls a function.
struct Calls(fn(&mut fmt::Formatter<'_>) -> fmt::Result);

impl Debug for Calls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0(f)
    }
}

#[test]
fn debug_runs_only_in_the_rerun() {
    static CALLS: AtomicUsize = AtomicUsize::new(0);
    let body = || _ = Mutex::watched(Calls(|f| CALLS.fetch_add(1, Ordering::Relaxed).fmt(f)));
    body();
    prepare(body).run();
    assert_eq!(CALLS.load(Ordering::Relaxed), 0);
    watched(body);
    assert_eq!(CALLS.load(Ordering::Relaxed), 1);
}

#[test]
fn a_faulty_debug_loses_only_the_variables() {
    let faults = [
        Calls(|_| panic!("in Debug")),
        Calls(|_| Err(fmt::Error)),
        Calls(|f| Mutex::new(0).lock().fmt(f)),
        Calls(|f| {
            let mutex = Mutex::watched(0);
            (mutex.lock(), mutex.lock()).fmt(f)
        }),
        Calls(|f| {
            loop {
                f.write_str(&"endless".repeat(1000))?;
            }
        }),
    ];
    let last = faults.len() - 1;
    for (number, Calls(fault)) in faults.into_iter().enumerate() {
        let body = move || {
            let _state = Mutex::watched(Calls(fault));
            panic!("the real bug");
        };
        let (plain, watched) = (prepare(body).run(), watched(body));
        let mut failure = watched.failure.unwrap();
        let note = failure
            .report
            .find("  note      some values are left out")
            .map(|at| failure.report.split_off(at));
        assert_eq!(
            note.is_some_and(|note| note.contains("selftest/variables.rs:")),
            number == 0,
            "fault {number}"
        );
        assert_eq!((plain.hash, plain.failure), (watched.hash, Some(failure)), "fault {number}");
        let reason = if number == last { Watching::TooLarge } else { Watching::Failed };
        assert_eq!(watched.trace.unwrap().watching(), reason, "fault {number}");
    }
}
