
// Each macro expansion doubles in size.
// expected: compiler-killed
// before: kit error, with `?` for points.
macro_rules! twice {
    ([] $($made:tt)*) => { const EXPLODED: &[u64] = &[$($made)*]; };
    ([$step:tt $($steps:tt)*] $($made:tt)*) => { twice!([$($steps)*] $($made)* $($made)*); };
}
twice!([1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1] 7,);

fn at_start() {
    std::hint::black_box(EXPLODED);
}
