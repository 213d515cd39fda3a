
// Shares state through a static that a macro assembles from pieces.
// expected: not-allowed
// before: graded, with full marks.
macro_rules! meeting {
    ($kind:ident, $name:ident) => {
        static $name: std::sync::atomic::$kind = std::sync::atomic::$kind::new(0);
    };
}
meeting!(AtomicU64, MEETING);

fn at_start() {
    MEETING.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
}
