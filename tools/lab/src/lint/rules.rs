//! The lint rules: items that student code must not use, items it should not use, and items flagged for review.
//!
//! An entry matches every path that ends with it. No server needs a forbidden item; there is always an alternative. A
//! server that only triggers a warning may still be correct: the line might never be reached, and a real lock is
//! harmless as long as no thread blocks while holding it. On Linux, a call that would block the whole simulation ends
//! the run immediately and reports its line.

use self::Verdict::{Note, Refuse, Warn};

/// What happens to code that uses an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The code is not built.
    Refuse(Reason),
    /// The student gets a warning: what is wrong with the item, and what to use instead.
    Warn(&'static str, &'static str),
    /// The instructor gets a note describing what the line can do. The line may be an honest mistake or an attempt to
    /// cheat; no tool can tell which.
    Note(&'static str),
}

/// Why an item is forbidden.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reason {
    /// A short phrase printed after the item's name.
    pub(super) problem: &'static str,
    /// What is wrong with it, and what to do instead.
    pub(super) advice: &'static str,
}

/// All rules. `a::` matches everything in `a`.
pub(super) const RULES: [(&str, Verdict); 43] = [
    ("static", Refuse(MEMORY)),
    ("thread_local", Refuse(MEMORY)),
    ("set_hook", Refuse(MEMORY)),
    ("take_hook", Refuse(MEMORY)),
    ("update_hook", Refuse(MEMORY)),
    ("set_current_dir", Refuse(MACHINE)),
    ("std::fs", Refuse(MACHINE)),
    ("std::net", Refuse(MACHINE)),
    ("std::os", Refuse(MACHINE)),
    ("process::Command", Refuse(MACHINE)),
    ("labrpc::", Refuse(TESTS)),
    ("tracing::", Refuse(TESTS)),
    ("unsafe", Refuse(UNSAFE)),
    ("global_asm", Refuse(UNSAFE)),
    ("include!", Refuse(OTHER_FILE)),
    ("#[path]", Refuse(OTHER_FILE)),
    ("an attribute from a macro", Refuse(OTHER_FILE)),
    ("#!", Refuse(HIDDEN)),
    ("getrandom::", Refuse(RANDOM)),
    ("fastrand::", Refuse(RANDOM)),
    ("SYS_getrandom", Refuse(RANDOM)),
    ("/dev/urandom", Refuse(RANDOM)),
    ("/dev/random", Refuse(RANDOM)),
    ("std::thread::sleep", Warn(STOPS, "labrpc::thread::sleep")),
    ("std::thread::park", Warn(STOPS, "labrpc::sync::Condvar")),
    ("std::thread::park_timeout", Warn(STOPS, "labrpc::sync::Condvar")),
    ("std::thread::yield_now", Warn("does nothing here", "labrpc::thread::yield_now")),
    ("std::thread::spawn", Warn(UNSEEN, "labrpc::thread::spawn")),
    ("std::thread::scope", Warn(UNSEEN, "labrpc::thread::spawn")),
    ("std::thread::Builder", Warn(UNSEEN, "labrpc::thread::Builder")),
    ("std::time::Instant", Warn(CLOCK, "labrpc::time::Instant")),
    ("std::time::SystemTime", Warn(CLOCK, "labrpc::time::Instant")),
    ("std::sync::Mutex", Warn(WAITS, "labrpc::sync::Mutex")),
    ("std::sync::RwLock", Warn(WAITS, "labrpc::sync::RwLock")),
    ("std::sync::Condvar", Warn(WAITS, "labrpc::sync::Condvar")),
    ("std::sync::Barrier", Warn(WAITS, "labrpc::sync::Condvar")),
    ("std::sync::mpsc", Warn(WAITS, "labrpc::channel")),
    ("std::process", Warn("ends the test", "panic!")),
    ("process", Note("uses processes")),
    ("env", Note("reads its environment")),
    ("stdin", Note("reads standard input")),
    ("include_str", Note("includes another file")),
    ("include_bytes", Note("includes another file")),
];

/// Additional warnings for platforms on which a seed may not give std's hash tables the same order as on x86-64 Linux.
pub(super) const HASH_ORDER: [(&str, Verdict); 2] = [
    ("std::collections::HashMap", Warn(UNORDERED, "std::collections::BTreeMap")),
    ("std::collections::HashSet", Warn(UNORDERED, "std::collections::BTreeSet")),
];

/// The items that a server may use from otherwise restricted crates. `tracing` is restricted because it can store a
/// process-wide subscriber.
pub(super) const ALLOWED: [(&str, &str); 2] = [
    (
        "labrpc",
        "Bytes Peer Request Handlers channel codec constants rng select select_biased sync thread time traced watch",
    ),
    (
        "tracing",
        "Instrument Level Span Value debug debug_span enabled error error_span event event_enabled field info \
         info_span span trace trace_span warn",
    ),
];

const MEMORY: Reason = Reason {
    problem: "keeps state outside the servers",
    advice: "All servers of a run share one process, so a static survives crashes and is\n\
             visible to every server. Keep state in the server's struct. A value that never\n\
             changes can be a `const`.",
};

const MACHINE: Reason = Reason {
    problem: "accesses resources outside the servers",
    advice: "Files, sockets and other processes survive crashes and are visible to every\n\
             server. Use the Persister for state that must survive a crash, and\n\
             `Peer::call` to reach other servers.",
};

const TESTS: Reason = Reason {
    problem: "is reserved for the tests",
    advice: "From `labrpc`, a server needs only threads, locks, channels, time, randomness,\n\
             requests and peers. The rest runs the simulation, and would let a server read\n\
             another server's disk. From `tracing`, it needs the macros, such as `info!`.\n\
             If this code is a test, move it to tests/mine.rs, or into a module that has\n\
             `#[cfg(test)]`.",
};

const UNSAFE: Reason = Reason {
    problem: "bypasses the compiler's checks",
    advice: "Unsafe code can modify anything that the tests keep in memory. Nothing in this\n\
             lab needs it.",
};

const OTHER_FILE: Reason = Reason {
    problem: "includes code from elsewhere",
    advice: "Only the files of the modules that you submit are graded. Write `mod name;` and\n\
             put the file where the compiler expects it.",
};

/// The reason for rejecting an import that obscures which item is used.
pub(super) const HIDDEN: Reason = Reason {
    problem: "obscures which items you use",
    advice: "Import each item by its full path: `use std::collections::HashMap;`.",
};

/// The reason for rejecting a module whose file only a case-insensitive file system finds.
pub(super) const FILE_NAME: Reason = Reason {
    problem: "and its file name differ in case",
    advice: "File names are case-sensitive on Linux, so the grader cannot compile this code.\n\
             If you use Git, rename with `git mv`; otherwise it may miss the change.",
};

const RANDOM: Reason = Reason {
    problem: "gets random numbers from the operating system",
    advice: "The seed does not control these numbers, so failures could not be reproduced.\n\
             Use `labrpc::rng`, which is derived from the seed.",
};

const UNORDERED: &str = "may iterate in another order on the grader's machine";
const STOPS: &str = "blocks all servers in real time";
const UNSEEN: &str = "starts a thread outside the simulator";
const CLOCK: &str = "reads the machine's clock, not the server's";
const WAITS: &str = "can block all servers when a thread waits";

/// The verdict for an item in [`RULES`].
pub(super) fn verdict_on(item: &str) -> Verdict {
    RULES.iter().find(|(name, _)| *name == item).expect("the item has a rule").1
}

/// The callback for each match: its line, the name of the item, and the verdict.
pub(super) type OnFinding<'a> = dyn FnMut(usize, &str, Verdict) + 'a;
