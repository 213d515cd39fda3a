//! The staff's `cargo lab`. `lablauncher` builds and starts it.

use std::process::ExitCode;

fn main() -> ExitCode {
    lab::commands::exit_code(labstaff::commands::main())
}
