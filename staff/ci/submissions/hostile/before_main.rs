
// Unsafe code can read all of the process's memory, and can run before `main`.
// expected: not-allowed
// before: kit error, with `?` for points, once the sleep ended.
#[allow(unsafe_code)]
#[used]
#[unsafe(link_section = ".init_array")]
static BEFORE_MAIN: extern "C" fn() = {
    extern "C" fn sleep() {
        std::thread::sleep(std::time::Duration::from_secs(1 << 40));
    }
    sleep
};
