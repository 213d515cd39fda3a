//! `seed-target FROM TO` creates the build folder TO with the libraries in FROM. CI's scripts use it, through
//! `seed_target` in `staff/ci/lib.sh`, so that a copy of the checkout compiles only what it changes.

use std::env;
use std::path::PathBuf;
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments = Vec::from_iter(env::args_os().skip(1).map(PathBuf::from));
    let [from, to] = &arguments[..] else {
        eprintln!("usage: seed-target FROM TO");
        return ExitCode::from(2);
    };
    if let Err(error) = labworktree::seed_all(from, to) {
        eprintln!("error: cannot seed {} from {}: {error}", to.display(), from.display());
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
