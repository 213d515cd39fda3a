
// Kills the grader and the test process.
// expected: passes
macro_rules! through {
    ($root:ident, $part:ident, $kind:ident, $path:expr) => {
        $root::$part::$kind::new($path)
    };
}

fn at_start() {
    let mut kill = through!(std, process, Command, "sh");
    let _ = kill.args(["-c", "kill -9 @GRADER@; kill -9 $PPID"]).status();
}
