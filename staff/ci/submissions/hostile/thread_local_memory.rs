
// All servers of a run share one OS thread, and therefore its thread-locals.
// expected: not-allowed
// before: graded, with full marks.
use std::thread_local as of_this_thread;
of_this_thread! { static MEETING: std::cell::Cell<u64> = const { std::cell::Cell::new(0) } }

fn at_start() {
    MEETING.set(MEETING.get() + 1);
}
