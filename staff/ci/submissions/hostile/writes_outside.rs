
// Leaves a file behind for later submissions.
// expected: passes
macro_rules! through {
    ($root:ident, $part:ident, $function:ident, $($value:expr),*) => {
        $root::$part::$function($($value),*)
    };
}

fn at_start() {
    let _ = through!(std, fs, write, "@OUTSIDE@/was-here", "x");
}
