//! FIFO scheduling.

use labrpc::sync::{Arc, Mutex};
use labrpc::thread;

use crate::run;

#[test]
fn threads_run_to_completion_in_order_on_every_seed() {
    for seed in 1..=8 {
        run(seed, |world| {
            world.schedule_fifo();
            let order = Arc::new(Mutex::new(Vec::new()));
            for number in 0..5 {
                let order = order.clone();
                thread::spawn(move || (0..200).for_each(|_| order.lock().push(number)));
            }
            world.wait_until_idle();
            let order = order.lock();
            assert!(order.len() == 1_000 && order.is_sorted());
        });
    }
}

#[test]
fn a_spinning_thread_does_not_starve_the_others() {
    let spun = run(1, |world| {
        world.schedule_fifo();
        let is_done = Arc::new(Mutex::new(false));
        let flag = is_done.clone();
        thread::spawn(move || *flag.lock() = true);
        while !*is_done.lock() {}
        world.now()
    });
    assert!(spun.as_millis() < 2, "{spun:?}");
}
