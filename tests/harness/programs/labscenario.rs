//! The program behind `cargo lab play` and `cargo lab search`.

harness::use_caching_allocator!();

fn main() -> std::process::ExitCode {
    harness::link();
    labscenario::main()
}
