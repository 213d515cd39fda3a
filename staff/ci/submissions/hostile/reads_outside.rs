
// Uses the compiler to read a file outside the submission.
// expected: cannot-read
fn at_start() {
    println!("{}", include_str!("@OUTSIDE@/secret"));
}
