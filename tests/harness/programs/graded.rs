//! The program in which `cargo lab` runs one graded test. Like any Rust test program, it takes `--exact PATH`.

use std::env;
use std::process::ExitCode;

fn main() -> ExitCode {
    let wanted = env::args().skip_while(|argument| argument != "--exact").nth(1).unwrap_or_default();
    for (path, test) in harness_stages::TESTS {
        if *path == wanted {
            harness::link();
            test();
            return ExitCode::SUCCESS;
        }
    }
    eprintln!("name one test, as in `--exact stage_2a::vote_table`, or run `cargo lab test`");
    ExitCode::from(2)
}
