//! The program behind `cargo lab play`.

fn main() -> std::process::ExitCode {
    labplay::main()
}
