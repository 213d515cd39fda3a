
// Mistakes that each platform detects in its own way. This file is appended to the reference's `election.rs`, whose
// RequestVote handler then calls `hazard`. The variable HAZARD selects one at run time, so that they share a build.
fn hazard() {
    use std::hint::black_box;

    const TICK: std::time::Duration = std::time::Duration::from_millis(5);

    fn recurse(depth: u64) -> u64 {
        if black_box(true) { recurse(depth + 1) ^ black_box(depth) } else { depth }
    }

    /// Taking the lock counts as progress, so the watchdog does not see an endless loop.
    fn poll(wait: impl Fn()) {
        let lock = labrpc::sync::Mutex::new(());
        loop {
            wait();
            drop(lock.lock());
        }
    }

    let (mutex, condvar) = (std::sync::Mutex::new(()), std::sync::Condvar::new());
    let wait_on_condvar = || drop(condvar.wait_timeout(mutex.lock().unwrap(), TICK));
    match std::env::var("HAZARD").unwrap_or_default().as_str() {
        "sleep" => std::thread::sleep(TICK),
        "sleep_and_lock" => poll(|| std::thread::sleep(TICK)),
        "sleep_forever" => loop { std::thread::sleep(TICK) },
        "spawn" => drop(std::thread::spawn(|| ())),
        "condvar" => poll(wait_on_condvar),
        "park" => poll(|| std::thread::park_timeout(TICK)),
        "memory" => drop(black_box(vec![0_u8; 1 << 30])),
        "loop" => while black_box(true) {},
        "recursion" => drop(recurse(0)),
        "harmless" => {
            std::thread::sleep(std::time::Duration::ZERO);
            std::thread::yield_now();
            wait_on_condvar();
        }
        _ => {}
    }
}
