//! The `labnode` binary. See `lib.rs`.

#[cfg(unix)]
fn main() -> std::process::ExitCode {
    labnode::run()
}

#[cfg(not(unix))]
fn main() -> std::process::ExitCode {
    eprintln!("a real cluster needs Unix: it runs on Linux, macOS and Windows Subsystem for Linux (WSL)");
    std::process::ExitCode::from(2)
}
