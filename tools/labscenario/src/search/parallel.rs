//! A parallel `find_map` whose result does not depend on the number of threads.

use std::thread;

use parking_lot::Mutex;

/// Returns the first result of `test` in the order of `items`, with its index.
///
/// Items are started in order, and every item that is started is finished, so no earlier result can be missed.
pub(super) fn find_first<T, R: Send>(
    items: impl Iterator<Item = T> + Send,
    threads: usize,
    test: impl Fn(T) -> Option<R> + Sync,
) -> Option<(usize, R)> {
    let items = Mutex::new(items.enumerate());
    let found = Mutex::new(Vec::new());
    let work = || {
        while found.lock().is_empty() {
            let Some((index, item)) = items.lock().next() else { break };
            if let Some(result) = test(item) {
                found.lock().push((index, result));
            }
        }
    };
    thread::scope(|scope| {
        for _ in 1..threads {
            // If the machine refuses a thread, the others do its work.
            let _ = thread::Builder::new().spawn_scoped(scope, work);
        }
        work();
    });
    found.into_inner().into_iter().min_by_key(|&(index, _)| index)
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn the_earliest_result_wins_even_if_it_finishes_last() {
        for threads in 2..6 {
            let later_result = Barrier::new(2);
            let found = find_first(0.., threads, |item: u64| {
                // Item 3 cannot finish until item 7 has its result.
                [3, 7].contains(&item).then(|| {
                    later_result.wait();
                    item
                })
            });
            assert_eq!(found, Some((3, 3)));
        }
    }
}
