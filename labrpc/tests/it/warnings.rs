//! Warnings about locks that would fail on real threads. `../oracle` tests those about channels.

use labrpc::limits::Limits;
use labrpc::sync::{Arc, Condvar, Mutex, RwLock};
use labrpc::{Config, Warning, WarningKind, thread};

use crate::ms;

fn warnings_of(code: impl FnOnce() + Send + 'static) -> Vec<Warning> {
    let (report, diagnostics) = labrpc::run_with_limits(&Config::new(1), Limits::NONE, |_| code());
    assert_eq!(report.outcome, Ok(()));
    diagnostics.warnings
}

#[test]
fn a_second_read_succeeds_with_a_warning() {
    let first_line = line!() + 3;
    let warnings = warnings_of(|| {
        let lock = Arc::new(RwLock::new(0));
        let first = lock.read();
        let theirs = lock.clone();
        thread::spawn(move || *theirs.write() += 1);
        thread::sleep(ms(1));
        assert_eq!(*first + *lock.read() + *lock.read(), 0);
    });
    let [warning] = &warnings[..] else { panic!("{warnings:?}") };
    assert_eq!(warning.kind, WarningKind::RecursiveRead);
    assert!(warning.earlier_line.contains(&format!("warnings.rs:{first_line}:")), "{warning}");
    assert!(warning.line.contains(&format!("warnings.rs:{}:", first_line + 4)), "{warning}");
}

#[test]
fn two_readers_get_no_warning() {
    let warnings = warnings_of(|| {
        let lock = Arc::new(RwLock::new(0));
        let theirs = lock.clone();
        let _guard = lock.read();
        thread::spawn(move || *theirs.read()).join().unwrap();
    });
    assert_eq!(warnings, []);
}

#[test]
fn a_condition_variable_warns_of_two_mutexes_at_once() {
    for (delay, second, expected) in [(5, 1, Some(WarningKind::TwoMutexes)), (5, 0, None), (15, 1, None)] {
        let warnings = warnings_of(move || {
            let shared = Arc::new((Condvar::new(), [Mutex::new(()), Mutex::new(())]));
            let theirs = shared.clone();
            thread::spawn(move || theirs.0.wait_for(&mut theirs.1[0].lock(), ms(10)));
            thread::sleep(ms(delay));
            shared.0.wait_for(&mut shared.1[second].lock(), ms(10));
        });
        assert_eq!(warnings.first().map(|warning| warning.kind), expected);
    }
}
