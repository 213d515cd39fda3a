//! The test program that plain `cargo test` runs in a student kit. It grades the course as `cargo lab test` does.
//!
//! It has a package of its own, so that the stages' tests do not depend on `lab`, and so that students do not build
//! the dependencies of `lab`'s unit tests.

fn main() -> std::process::ExitCode {
    lab::commands::cargo_test()
}
