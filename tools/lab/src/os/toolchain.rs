//! Builds submissions without the user's compiler wrappers and linkers.
//!
//! In the sandbox, sccache cannot reach its cache, and mold exceeds the memory limit or is not visible at all. The
//! variables are those of <https://doc.rust-lang.org/cargo/reference/config.html>, where they override every file.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// The default linker, without a wrapper that the `PATH` may put before it.
const LINKER: &str = "/usr/bin/cc";

/// Overrides the settings of a `cargo` that runs in `root`.
pub(crate) fn use_plain_tools(cargo: &mut Command, root: &Path) {
    cargo.env("RUSTC_WRAPPER", "").env("RUSTC_WORKSPACE_WRAPPER", "");
    // Naming a linker makes Cargo compile everything again, so that is done only if it can matter.
    if cfg!(target_os = "linux") && Path::new(LINKER).is_file() && may_choose_linker(root) {
        cargo.env("CARGO_ENCODED_RUSTFLAGS", "");
        if let Ok(output) = super::rustc().current_dir(root).args(["--print", "host-tuple"]).output() {
            let host = String::from_utf8_lossy(&output.stdout).trim().to_uppercase().replace(['-', '.'], "_");
            cargo.env(format!("CARGO_TARGET_{host}_LINKER"), LINKER);
        }
    }
}

/// True if a setting mentions linking, as `linker` and `-C link-arg` do, or includes a file that might.
fn may_choose_linker(root: &Path) -> bool {
    let mut settings = String::new();
    for (name, value) in env::vars_os() {
        let name = name.to_string_lossy();
        if name.ends_with("RUSTFLAGS") || name.ends_with("_LINKER") {
            settings += &format!("{name} {}\n", value.display()).to_lowercase();
        }
    }
    let home = env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(env::home_dir()?.join(".cargo")));
    for folder in root.ancestors().map(|folder| folder.join(".cargo")).chain(home) {
        for name in ["config.toml", "config"] {
            settings += &fs::read_to_string(folder.join(name)).unwrap_or_default();
        }
    }
    settings.contains("link") || settings.contains("include")
}
