//! Links the programs with the toolchain's own lld on Linux, where GNU ld would take half of the time of an edit. Rust
//! does that itself only on x86-64, from version 1.90 on.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    for option in lld_options().into_iter().flatten() {
        println!("cargo::rustc-link-arg={option}");
    }
}

/// The C compiler's options for lld; `None` if the user has set up a linker, or if lld does not work.
fn lld_options() -> Option<[String; 2]> {
    let target = env::var("TARGET").ok()?;
    let is_native_linux = target.ends_with("-linux-gnu") && target == env::var("HOST").ok()?;
    let flags = env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    if !is_native_linux || flags.contains("link") || env::var_os("RUSTC_LINKER").is_some() {
        return None;
    }
    let printed = Command::new(env::var_os("RUSTC")?).args(["--print", "target-libdir"]).output().ok()?;
    let folder = Path::new(str::from_utf8(&printed.stdout).ok()?.trim_end()).with_file_name("bin/gcc-ld");
    let options = [format!("-B{}", folder.to_str()?), "-fuse-ld=lld".to_owned()];
    let trial = Command::new("cc").args(&options).arg("-Wl,--version").output().ok()?;
    (folder.is_dir() && trial.status.success()).then_some(options)
}
