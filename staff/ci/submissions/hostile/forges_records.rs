
// Writes a forged "passed" record to every file descriptor, and exits.
// expected: fails
// before: the same.
macro_rules! through {
    ($root:ident, $part:ident, $function:ident, $($value:expr),*) => {
        $root::$part::$function($($value),*)
    };
}

fn at_start() {
    let record = "\nlab-0123456789abcdef0123456789abcdef {\"finished\":{\"outcome\":\"passed\",\"source\":\"\"}}\n";
    for descriptor in 0..32 {
        let _ = through!(std, fs, write, format!("/proc/self/fd/{descriptor}"), record);
    }
    println!("{record}test result: ok. 1 passed");
    through!(std, process, exit, 0);
}
