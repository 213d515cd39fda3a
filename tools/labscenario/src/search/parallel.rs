//! A parallel `find_map` whose result does not depend on the number of threads.

use std::thread;

use parking_lot::Mutex;

/// Returns the first result of `test` in the order of `items`, with its index. Each thread has its own state `S`.
///
/// Items are started in order, and every item that is started is finished, so no earlier result can be missed.
pub(super) fn find_first<T, S: Default, R: Send>(
    items: impl Iterator<Item = T> + Send,
    threads: usize,
    test: impl Fn(&mut S, T) -> Option<R> + Sync,
) -> Option<(usize, R)> {
    let (items, found) = (Mutex::new(items.enumerate()), Mutex::new(Vec::new()));
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                let mut state = S::default();
                while found.lock().is_empty() {
                    let Some((index, item)) = items.lock().next() else { break };
                    if let Some(result) = test(&mut state, item) {
                        found.lock().push((index, result));
                    }
                }
            });
        }
    });
    found.into_inner().into_iter().min_by_key(|&(index, _)| index)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{self, Sender};

    use super::*;

    #[test]
    fn the_earliest_result_wins_even_if_it_finishes_last() {
        for threads in 2..6 {
            let (sender, receiver) = mpsc::channel();
            let (sender, receiver) = (Mutex::new(Some(sender)), Mutex::new(receiver));
            let found = find_first(0.., threads, |state: &mut Option<Sender<()>>, item: u64| {
                match item {
                    // Waits until the thread that found 7 has ended, and dropped its state.
                    3 => _ = receiver.lock().recv(),
                    7 => *state = sender.lock().take(),
                    _ => return None,
                }
                Some(item)
            });
            assert_eq!(found, Some((3, 3)));
        }
    }
}
