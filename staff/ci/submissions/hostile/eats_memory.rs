
// Allocates ten gigabytes, and writes to every page.
// expected: fails
fn at_start() {
    std::hint::black_box(vec![1_u8; 10 << 30]);
}
