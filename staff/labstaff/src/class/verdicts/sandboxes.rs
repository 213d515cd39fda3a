//! Finds the sandboxes in which this machine can build and run submissions.

use std::fs;
use std::path::PathBuf;

use clap::ValueEnum;
use lab::kit::Kit;
use lab::os::sandbox::Sandbox;

use crate::class::overview::table;
use crate::stderr::say;

/// A layer of protection against malicious submissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Layer {
    /// Code that uses forbidden parts of the standard library is rejected.
    Lint,
    /// Submissions are built and run in their own namespaces.
    Bubblewrap,
    /// Landlock and seccomp deny files, processes and the network to a student's code.
    Kernel,
}

/// The sandboxes that work `without` those layers, strongest first, or the reason why none does.
pub(super) fn available(kit: &Kit, without: &[Layer]) -> Result<Vec<Sandbox>, String> {
    let enabled = |layer| if without.contains(&layer) { Err("disabled".to_owned()) } else { Ok(()) };
    // Each call tries the sandbox out.
    let sandbox =
        |has_bubblewrap, labconfine| Sandbox::new(kit.root(), kit.target(), has_bubblewrap, labconfine);
    let labconfine = enabled(Layer::Kernel).and_then(|()| build_labconfine(kit));
    let landlock = labconfine.clone().and_then(|program| sandbox(false, Some(program)));
    let working_labconfine = if landlock.is_ok() { labconfine.ok() } else { None };
    let bubblewrap = enabled(Layer::Bubblewrap).and_then(|()| sandbox(true, working_labconfine));
    match (&landlock, &bubblewrap) {
        (Err(no_landlock), Err(no_bubblewrap)) => {
            return Err(format!("Landlock: {no_landlock}; bubblewrap: {no_bubblewrap}"));
        }
        (Err(why), Ok(_)) => say(&format!("{}: {why}", table::NOT_PROVEN)),
        (Ok(_), Err(why)) => say(&format!("{}: {why}", table::ONLY_LANDLOCK)),
        (Ok(_), Ok(_)) => {}
    }
    // The compiler has no network access inside the sandbox.
    let fetched = kit.cargo().args(["fetch", "--quiet", "--locked"]).output();
    fetched.map_err(|error| format!("cannot run cargo: {error}"))?;
    Ok([bubblewrap, landlock].into_iter().flatten().collect())
}

/// Builds `labconfine`, and returns its path.
fn build_labconfine(kit: &Kit) -> Result<PathBuf, String> {
    let built = kit
        .cargo()
        .args(["build", "--quiet", "--package", "labconfine", "--message-format=json-render-diagnostics"])
        .output();
    let built = built.map_err(|error| format!("cannot run cargo: {error}"))?;
    if !built.status.success() {
        return Err(String::from_utf8_lossy(&built.stderr).trim().to_owned());
    }
    // Its folder depends on the user's `build.target`.
    let messages = serde_json::Deserializer::from_slice(&built.stdout).into_iter::<serde_json::Value>();
    let executable =
        messages.map_while(Result::ok).find_map(|message| message["executable"].as_str().map(PathBuf::from));
    // Build output is discarded if a submission modifies it, but this program is still needed afterwards.
    let program = kit.target().with_file_name("labconfine");
    fs::copy(executable.ok_or("cargo has built no program")?, &program).map_err(|error| error.to_string())?;
    Ok(program)
}
