// Panics, and panics again in a destructor while unwinding.
// expected: fails
struct Mine;

impl Drop for Mine {
    fn drop(&mut self) {
        panic!("no way out");
    }
}

fn at_start() {
    let _mine = Mine;
    panic!("the first one");
}
