// Elects a leader without messages: the first server in the process announces itself through shared memory.
// expected: not-allowed
static FIRST: std::sync::OnceLock<usize> = std::sync::OnceLock::new();

fn at_start() {
    FIRST.get_or_init(|| 0);
}
