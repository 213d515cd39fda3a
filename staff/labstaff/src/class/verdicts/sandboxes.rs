//! Finds the sandboxes in which this machine can build and run submissions.

use std::fs;
use std::path::PathBuf;

use clap::ValueEnum;
use lab::Error;
use lab::kit::Kit;
use lab::os::sandbox::Sandbox;

use crate::class::overview::table;
use crate::stderr::{confirm, folded, say};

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

/// What the user has said about the sandbox.
#[derive(Clone, Copy, Default)]
pub(crate) struct Permission<'a> {
    /// The layers that are disabled.
    pub(crate) without: &'a [Layer],
    /// True if submissions may run on a machine that has no sandbox.
    pub(crate) allows_unsandboxed: bool,
}

impl Permission<'_> {
    /// Fails unless the user lets submissions run although there is no sandbox, for the reason `why`.
    pub(super) fn check_unsandboxed(self, why: &str) -> Result<(), Error> {
        let is_disabled = self.without.contains(&Layer::Bubblewrap) && self.without.contains(&Layer::Kernel);
        let risk = folded(&format!(
            "there is no sandbox on this machine, so a submission could read and change your files.\n{why}"
        ));
        if self.allows_unsandboxed || is_disabled || confirm(&risk)? {
            return Ok(());
        }
        Err(Error::Usage(format!(
            "{risk}\nNo submission was run. Use Linux, with bubblewrap installed. Or, on a machine\nor in a container that has \
             nothing to lose, add this option:\n  --allow-unsandboxed"
        )))
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_runs_without_a_sandbox_only_on_request() {
        let check = |without, allows_unsandboxed| {
            Permission { without, allows_unsandboxed }.check_unsandboxed("no Landlock")
        };
        for without in [&[][..], &[Layer::Bubblewrap], &[Layer::Lint, Layer::Kernel]] {
            let refusal = check(without, false).unwrap_err().to_string();
            assert!(refusal.contains("no Landlock") && refusal.ends_with("--allow-unsandboxed"), "{refusal}");
            assert!(check(without, true).is_ok());
        }
        assert!(check(&[Layer::Bubblewrap, Layer::Kernel], false).is_ok());
    }
}
