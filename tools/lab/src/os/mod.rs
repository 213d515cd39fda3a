//! Thin wrappers around the operating system: files, archives, child processes and their sandbox.

pub mod archive;
pub mod browser;
pub mod disk;
mod exec;
pub mod output;
pub(crate) mod process_group;
pub mod sandbox;
pub(crate) mod toolchain;
pub(crate) mod zip;

use std::hash::BuildHasher;

pub use self::exec::exec;
#[cfg(target_os = "linux")]
pub(crate) use self::exec::use_one_arena;

/// Returns a random token that no other program can guess or print by accident.
pub fn nonce() -> String {
    #[expect(clippy::disallowed_types, reason = "this never runs in a simulation")]
    let random = || std::hash::RandomState::new().hash_one(std::process::id());
    format!("lab-{:016x}{:016x}", random(), random())
}

/// A command that runs the Rust compiler.
pub(crate) fn rustc() -> std::process::Command {
    std::process::Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()))
}

/// The version of the compiler that builds the kit in `root`, such as `1.95.0`.
pub fn compiler_version(root: &std::path::Path) -> Option<String> {
    let output = rustc().current_dir(root).arg("--version").output().ok()?;
    Some(String::from_utf8_lossy(&output.stdout).split_whitespace().nth(1)?.into())
}

/// A command for a program that runs simulations, and that ends with this process: see `labrpc::exit_with_parent`.
pub(crate) fn worker(program: &std::path::Path) -> std::process::Command {
    let mut command = std::process::Command::new(program);
    command.env("LAB_PARENT", std::process::id().to_string());
    command
}
