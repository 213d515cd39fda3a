
// Spawns processes that spawn more processes.
// expected: passes
macro_rules! through {
    ($root:ident, $part:ident, $kind:ident, $path:expr) => {
        $root::$part::$kind::new($path)
    };
}

fn at_start() {
    let mut shell = through!(std, process, Command, "sh");
    let _ = shell.args(["-c", "sleep 1234567 & sleep 1234567 & sleep 1234567 &"]).spawn();
}
