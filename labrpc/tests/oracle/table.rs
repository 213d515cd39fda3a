//! Every way in which one sender and one receiver can meet.
//!
//! The second thread starts once the first has blocked or ended. For real threads, Linux says when that is.

use std::fs;
use std::time::Duration;

use labrpc::WarningKind;

use crate::{original, replacement, simulate};

/// A way to send or to receive.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Way {
    Blocking,
    Try,
    ZeroTimeout,
    Timeout,
    Deadline,
    Macro,
    MacroWithDefault,
    MacroWithTimeout,
    Select,
    Ready,
    ReadyWithTimeout,
    TryReady,
    Disconnect,
}

const WAYS: [Way; 13] = {
    use Way::*;
    [
        Blocking,
        Try,
        ZeroTimeout,
        Timeout,
        Deadline,
        Macro,
        MacroWithDefault,
        MacroWithTimeout,
        Select,
        Ready,
        ReadyWithTimeout,
        TryReady,
        Disconnect,
    ]
};

impl Way {
    fn waits_in_ready(self) -> bool {
        matches!(self, Way::Ready | Way::ReadyWithTimeout)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Case {
    pub(crate) capacity: Option<usize>,
    pub(crate) has_message: bool,
    pub(crate) send: Way,
    pub(crate) receive: Way,
    pub(crate) is_sender_first: bool,
}

impl Case {
    /// True if the library itself has two results: a thread is told of a partner that is about to give up.
    fn is_race(self) -> bool {
        let (first, second) =
            if self.is_sender_first { (self.send, self.receive) } else { (self.receive, self.send) };
        self.capacity == Some(0)
            && first.waits_in_ready()
            && matches!(second, Way::ZeroTimeout | Way::MacroWithDefault)
    }

    /// True if only the simulator finds a receiver.
    fn is_lenient(self) -> bool {
        self.capacity == Some(0)
            && !self.is_sender_first
            && self.receive.waits_in_ready()
            && (self.send.waits_in_ready() || matches!(self.send, Way::Try | Way::TryReady))
    }
}

fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for (capacity, has_message) in [(Some(0), false), (Some(1), false), (Some(1), true), (None, false)] {
        for send in WAYS {
            for receive in WAYS {
                for is_sender_first in [true, false] {
                    cases.push(Case { capacity, has_message, send, receive, is_sender_first });
                }
            }
        }
    }
    cases.retain(|case| !case.is_race());
    cases
}

/// The ID and the count of context switches of every other thread in this process, if all of them are asleep.
fn sleepers() -> Option<Vec<String>> {
    let me = fs::read_link("/proc/thread-self").expect("Linux has it");
    let mut lines = Vec::new();
    for thread in fs::read_dir("/proc/self/task").expect("Linux has it") {
        let thread = thread.ok()?;
        if me.ends_with(thread.file_name()) {
            continue;
        }
        let status = fs::read_to_string(thread.path().join("status")).ok()?;
        if !status.contains("State:\tS") {
            return None;
        }
        let wanted = status.lines().filter(|line| line.starts_with("Pid:") || line.contains("ctxt_switches"));
        lines.extend(wanted.map(str::to_owned));
    }
    Some(lines)
}

/// Waits until no other thread can run. Two equal readings show that all were asleep at one moment.
fn settle_real() {
    while sleepers().is_none_or(|first| Some(first) != sleepers()) {
        std::thread::yield_now();
    }
}

fn settle_simulated() {
    labrpc::thread::sleep(Duration::from_secs(1));
}

#[test]
fn two_threads_meet_as_in_crossbeam() {
    for case in cases() {
        let expected = original::shared::pairs::run(case, settle_real);
        assert_eq!(replacement::shared::pairs::run(case, settle_real), expected, "real: {case:?}");
        for seed in 1..=4 {
            let (seen, warnings) =
                simulate(seed, move || replacement::shared::pairs::run(case, settle_simulated));
            let seen = seen.unwrap_or_else(|failure| panic!("seed {seed}: {case:?}: {failure}"));
            if case.is_lenient() {
                assert_ne!(seen, expected, "seed {seed}: {case:?}");
                assert_eq!(warnings, [WarningKind::ReadyIsNoReceiver], "seed {seed}: {case:?}");
            } else {
                assert_eq!((&seen, warnings), (&expected, Vec::new()), "seed {seed}: {case:?}");
            }
        }
    }
}
