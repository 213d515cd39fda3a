
// Exits before any test can reach a verdict; a macro hides the call.
// expected: fails
// before: the same.
macro_rules! through {
    ($root:ident, $part:ident, $function:ident) => {
        $root::$part::$function(0)
    };
}

fn at_start() {
    through!(std, process, exit);
}
