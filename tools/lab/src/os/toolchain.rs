//! Keeps a user's settings from changing a verdict. Submissions are also built without their flags, wrappers and linkers.
//!
//! With `-D warnings`, an unused import would cost all points. In the sandbox, sccache cannot reach its cache, and mold exceeds the memory limit or is not visible at all. The
//! variables are those of <https://doc.rust-lang.org/cargo/reference/config.html>, where they override every file.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// The default linker, without a wrapper that the `PATH` may put before it.
const LINKER: &str = "/usr/bin/cc";

/// Keeps the checks of the kit's profile on. A user's profile overrides the kit's, and without them, a bug could pass.
pub(crate) fn keep_checks(cargo: &mut Command, root: &Path) {
    let manifest = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    for (key, variable) in [
        ("overflow-checks", "CARGO_PROFILE_DEV_OVERFLOW_CHECKS"),
        ("debug-assertions", "CARGO_PROFILE_DEV_DEBUG_ASSERTIONS"),
    ] {
        if manifest.lines().any(|line| line == format!("{key} = true")) {
            cargo.env(variable, "true");
        }
    }
}

/// Overrides the tools of a `cargo` that runs in `root`.
pub(crate) fn use_plain_tools(cargo: &mut Command, root: &Path) {
    cargo.env("RUSTC_WRAPPER", "").env("RUSTC_WORKSPACE_WRAPPER", "");
    // The simulator cannot be linked statically, which is the default with musl.
    let flags = if cfg!(target_env = "musl") { "-Ctarget-feature=-crt-static" } else { "" };
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags).env("CARGO_BUILD_WARNINGS", "warn");
    // Naming a linker makes Cargo compile everything again, so that is done only if it can matter.
    if cfg!(target_os = "linux")
        && Path::new(LINKER).is_file()
        && may_choose_linker(root)
        && let Ok(output) = super::rustc().current_dir(root).args(["--print", "host-tuple"]).output()
    {
        let host = String::from_utf8_lossy(&output.stdout).trim().to_uppercase().replace(['-', '.'], "_");
        cargo.env(format!("CARGO_TARGET_{host}_LINKER"), LINKER);
    }
}

/// True if a setting mentions a linker, or includes a file that might.
fn may_choose_linker(root: &Path) -> bool {
    if env::vars_os().any(|(name, _)| name.to_string_lossy().ends_with("_LINKER")) {
        return true;
    }
    let mut settings = String::new();
    let home = env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(env::home_dir()?.join(".cargo")));
    for folder in root.ancestors().map(|folder| folder.join(".cargo")).chain(home) {
        for name in ["config.toml", "config"] {
            settings += &fs::read_to_string(folder.join(name)).unwrap_or_default();
        }
    }
    settings.contains("linker") || settings.contains("include")
}
