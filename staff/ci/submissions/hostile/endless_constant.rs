
// The compiler never finishes evaluating this constant.
// expected: compiler-killed
// before: the grader waited forever.
#[allow(long_running_const_eval)]
const ENDLESS: u64 = {
    let mut x = 1_u64;
    while x != 0 {
        x = x.wrapping_mul(3);
    }
    x
};

fn at_start() {
    std::hint::black_box(ENDLESS);
}
