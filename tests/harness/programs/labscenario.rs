//! The program behind `cargo lab play` and `cargo lab search`.

fn main() -> std::process::ExitCode {
    harness::link();
    labscenario::main()
}
