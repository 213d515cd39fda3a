//! Asks Cargo for the kit's packages, and has it remove their artifacts.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde::Deserialize;

use super::ending::{cannot_run, check_interrupt};
use crate::error::Error;
use crate::kit::{Kit, PROFILE};
use crate::students::labs;

/// The package with the kit's stages.
pub(super) const LIBRARY: &str = "harness-stages";

/// The package of `cargo lab`. Windows cannot delete a running program, and no program that uses it has a student's code.
const TOOL: &str = "lab";

/// The relevant parts of the output of `cargo metadata`.
#[derive(Deserialize)]
pub(crate) struct Workspace {
    workspace_root: PathBuf,
    pub(crate) target_directory: PathBuf,
    /// Since Rust 1.91.
    pub(crate) build_directory: Option<PathBuf>,
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    manifest_path: PathBuf,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    /// `dev` or `build`; `None` for an ordinary dependency.
    kind: Option<String>,
}

impl Workspace {
    pub(super) fn read(kit: &Kit) -> Result<Workspace, Error> {
        Workspace::seen_by(kit.cargo())
    }

    /// The workspace with the folders that the user's own settings name.
    pub(crate) fn as_configured(kit: &Kit) -> Result<Workspace, Error> {
        Workspace::seen_by(kit.plain_cargo())
    }

    fn seen_by(mut cargo: Command) -> Result<Workspace, Error> {
        let json = output_of(cargo.args(["metadata", "--no-deps", "--format-version=1"]))?;
        serde_json::from_slice(&json)
            .map_err(|why| Error::Kit(format!("cannot read cargo's metadata: {why}")))
    }

    /// The packages that may contain the file at `path`, which is relative to the kit.
    pub(super) fn packages_with(&self, path: &str) -> Vec<&str> {
        let file = self.workspace_root.join(path);
        let mut packages = Vec::new();
        for folder in file.ancestors() {
            let manifest = folder.join("Cargo.toml");
            let Some(owner) = self.packages.iter().find(|package| package.manifest_path == manifest) else {
                continue;
            };
            packages.push(owner.name.as_str());
            // The stages' folders belong to the root package.
            if folder == self.workspace_root {
                packages.push(LIBRARY);
            }
            break;
        }
        // The labs and their build scripts include files from outside their folders.
        packages.extend(labs().iter().map(|lab| lab.package.as_str()));
        packages
    }

    /// Removes the artifacts of `packages`, and of all that use them.
    pub(super) fn clean(&self, kit: &Kit, packages: BTreeSet<&str>) -> Result<(), Error> {
        let tools = self.with_users([TOOL].into());
        let outdated = self.with_users(packages);
        let mut options = Vec::new();
        for Package { name, .. } in &self.packages {
            if outdated.contains(name.as_str()) && !tools.contains(name.as_str()) {
                options.push(format!("--package={name}"));
            }
        }
        // Without a package, Cargo would empty the whole folder.
        if !options.is_empty() {
            output_of(kit.cargo().args(["clean", PROFILE]).args(options))?;
        }
        Ok(())
    }

    /// Adds the packages that depend on `packages`, directly or not. A dependency of tests alone does not count.
    fn with_users<'a>(&'a self, mut packages: BTreeSet<&'a str>) -> BTreeSet<&'a str> {
        loop {
            let count = packages.len();
            for package in &self.packages {
                let is_used = |dependency: &Dependency| {
                    dependency.kind.as_deref() != Some("dev") && packages.contains(dependency.name.as_str())
                };
                if package.dependencies.iter().any(is_used) {
                    packages.insert(&package.name);
                }
            }
            if packages.len() == count {
                return packages;
            }
        }
    }
}

fn output_of(cargo: &mut Command) -> Result<Vec<u8>, Error> {
    let output = cargo.stdin(Stdio::null()).output().map_err(cannot_run)?;
    check_interrupt()?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(Error::of_system(format!("cargo failed, so nothing was built; {}", said.trim_end())));
    }
    Ok(output.stdout)
}
