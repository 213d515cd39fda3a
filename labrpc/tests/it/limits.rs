//! The limits on work and memory, and on a worker's lifetime.

use std::hint::black_box;
use std::process::{Command, Output};

use labrpc::limits::Limits;
use labrpc::sync::{Arc, Mutex};
use labrpc::{Bytes, Config, Disk, DiskWrite, World, thread};

use crate::{echo, echo_server, ms, start_plain};

/// Runs `test` within 200 units, and describes its activities if it exceeds them.
fn overrun(test: fn(World)) -> Option<String> {
    let mut limits = Limits::NONE;
    (limits.work, limits.work_per_second, limits.work_per_operation) = (200, 10, 2);
    let (report, diagnostics) = labrpc::run_with_limits(&Config::new(1), limits, test);
    let unlimited = labrpc::run(&Config::new(1), test);
    assert!(unlimited.outcome.is_ok());
    assert_eq!(report.trace_hash == unlimited.trace_hash, diagnostics.overrun.is_none());
    Some(diagnostics.overrun?.to_string())
}

fn call_often(world: &World, after_each: impl Fn()) {
    let server = echo_server(world, "S0");
    for n in 0..300 {
        echo(server, n);
        after_each();
    }
}

#[test]
fn a_retry_without_a_pause_is_named() {
    let activity = overrun(|world| call_often(&world, || ())).expect("it exceeds the budget");
    assert!(activity.contains("called Echo on S0"), "{activity}");
}

#[test]
fn the_budget_grows_with_time_and_with_the_workload() {
    assert_eq!(overrun(|world| call_often(&world, || thread::sleep(ms(100)))), None);
    assert_eq!(overrun(|world| call_often(&world, || world.note_operation(1))), None);
}

#[test]
fn contention_for_a_lock_is_work() {
    let activity = overrun(|_| {
        let lock = Arc::new(Mutex::new(()));
        for lock in vec![lock; 400] {
            thread::spawn(move || {
                let _guard = lock.lock();
                thread::sleep(ms(1));
            });
        }
        thread::sleep(ms(1_000));
    });
    assert!(activity.expect("it exceeds the budget").contains("wait for a lock"));
}

#[test]
fn saving_a_long_log_again_and_again_is_work() {
    let activity = overrun(|world| {
        let node = world.add_node("S0");
        start_plain(&world, node, move || {
            for _ in 0..50 {
                let append = vec![Bytes::default(); 200];
                Disk::simulated(node).write(DiskWrite { append, ..DiskWrite::default() }, &());
            }
        });
    });
    assert!(activity.expect("it exceeds the budget").contains("saved an unchanged log entry"));
}

/// Makes [`worker`] run, and names what it does.
const TASK: &str = "LABRPC_WORKER";
const WORKER: [&str; 3] = ["--exact", "limits::worker", "--nocapture"];

/// Runs `allocate` on a node, with a memory limit of 5 MB.
fn run_with_memory_limit(allocate: fn()) {
    let mut limits = Limits::NONE;
    limits.memory = 5_000_000;
    labrpc::run_with_limits(&Config::new(1), limits, move |world| {
        start_plain(&world, world.add_node("S0"), allocate)
    });
}

#[test]
fn worker() {
    match std::env::var(TASK).as_deref() {
        Ok("alloc") => run_with_memory_limit(|| _ = black_box(vec![vec![1_u8; 1_000]; 10_000])),
        Ok("alloc_zeroed") => run_with_memory_limit(|| _ = black_box(vec![0_u8; 10_000_000])),
        Ok("realloc") => run_with_memory_limit(|| black_box(&mut vec![1_u8; 1_000]).reserve(10_000_000)),
        Ok("panicking_hook") => {
            labrpc::on_fatal(|_| panic!("the hook fails"));
            run_with_memory_limit(|| _ = black_box(vec![1_u8; 10_000_000]));
        }
        Ok("linger") => {
            labrpc::exit_with_parent();
            std::thread::sleep(ms(60_000));
        }
        _ => {}
    }
}

fn run_worker(task: &str) -> Output {
    let program = std::env::current_exe().expect("this program has a path");
    Command::new(program).args(WORKER).env(TASK, task).output().expect("it can be run")
}

#[test]
fn exceeding_the_memory_limit_names_the_node_and_the_line() {
    for task in ["alloc", "alloc_zeroed", "realloc"] {
        let output = run_worker(task);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && text.contains("5 MB") && text.contains("node S0"), "{text}");
        // The global allocator is declared in `main.rs`.
        let first_frame = text.lines().find(|line| line.contains("the last allocation"));
        assert!(first_frame.is_some_and(|line| line.contains("it/limits.rs:")), "{text}");
    }
}

#[cfg(unix)]
#[test]
fn a_panic_in_the_memory_report_does_not_unwind_through_the_allocator() {
    use std::os::unix::process::ExitStatusExt;

    const SIGABRT: i32 = 6;
    assert_eq!(run_worker("panicking_hook").status.signal(), Some(SIGABRT));
}

#[cfg(unix)]
#[test]
fn a_worker_ends_when_its_parent_is_killed() {
    let program = std::env::current_exe().expect("this program has a path");
    let script = format!("{}=$$ \"$0\" \"$@\" & kill -9 $$", labrpc::PARENT_VARIABLE);
    // The worker shares the pipe, so this waits for it too.
    let output =
        Command::new("sh").args(["-c", &script]).arg(program).args(WORKER).env(TASK, "linger").output();
    let text = String::from_utf8(output.expect("it can be run").stdout).expect("it is text");
    assert!(text.contains("running 1 test") && !text.contains("test result"), "{text}");
}
