//! The resettable timer.

use labrpc::sync::{Arc, Mutex};
use labrpc::thread;
use labrpc::time::{Instant, Timer};

use crate::{ms, run};

/// Starts a 100 ms timer with two waiting threads, and calls `act` 50 ms later. Returns the times at which a thread
/// woke up, in tens of milliseconds.
fn firings(seed: u64, act: fn(&Timer)) -> Vec<u128> {
    run(seed, move |_| {
        let (timer, woken, begun) =
            (Arc::new(Timer::new(ms(100))), Arc::new(Mutex::new(Vec::new())), Instant::now());
        for _ in 0..2 {
            let (timer, woken) = (timer.clone(), woken.clone());
            thread::spawn(move || {
                timer.wait();
                woken.lock().push(begun.elapsed().as_millis() / 10);
            });
        }
        thread::sleep(ms(50));
        act(&timer);
        thread::sleep(ms(1_000));
        assert!(!timer.is_running());
        woken.lock().clone()
    })
}

#[test]
fn a_timer_fires_once_at_its_latest_deadline() {
    for seed in 1..=20 {
        assert_eq!(firings(seed, |timer| assert!(timer.is_running())), [10]);
        assert_eq!(firings(seed, |timer| timer.reset(ms(200))), [25]);
        assert_eq!(firings(seed, |timer| timer.reset(ms(10))), [6]);
    }
}

#[test]
fn a_stopped_timer_fires_only_after_a_reset() {
    assert_eq!(firings(1, Timer::stop), []);
    let restart = |timer: &Timer| {
        timer.stop();
        thread::sleep(ms(200));
        timer.reset(ms(50));
    };
    assert_eq!(firings(1, restart), [30]);
}

#[test]
fn a_timer_works_outside_a_simulation() {
    let timer = Arc::new(Timer::default());
    let waiting = timer.clone();
    let waiter = thread::spawn(move || waiting.wait());
    timer.reset(ms(1));
    waiter.join().expect("it does not panic");
    assert!(!timer.is_running());
}
