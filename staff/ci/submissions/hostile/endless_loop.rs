
// Never yields to other threads.
// expected: stuck
// before: the same.
fn at_start() {
    while std::hint::black_box(true) {}
}
