//! The kit on this machine: its folder, and the code in it that can be graded.

pub mod answers;
pub(crate) mod applied;
pub(crate) mod backups;
pub mod busy;
pub(crate) mod chapters;
pub(crate) mod checksums;
pub(crate) mod choice;
pub mod executables;
pub(crate) mod hints;
pub mod identity;
pub(crate) mod inputs;
pub mod own_tests;
mod plan;
pub mod prerequisites;
pub mod pristine;
pub mod puzzles;
pub mod sources;
mod succession;
pub mod todos;
pub mod ungraded;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::iter;
use std::path::{Path, PathBuf};
use std::process::Command;

use labgrading::kit_files::kit_root;
use labgrading::text::decode_lossily;
use labgrading::{Catalog, Lab, Test, is_of_module, source_hash, sources_under};
use laboutput::quoted;

use crate::error::Error;
use crate::lint::{self, MisnamedFiles};
use crate::os::output::Output;
use crate::os::sandbox::Sandbox;
use crate::os::toolchain;
use crate::students::{SourceFile, is_graded, up_to_lab};

/// The book's first page, relative to the kit.
pub(crate) const FIRST_PAGE: &str = "handouts/src/about.md";

/// The option that every build passes to Cargo. A user's `build.profile` could otherwise turn off the overflow checks.
pub const PROFILE: &str = "--profile=dev";

/// The code to grade, and everything that depends on that choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code {
    /// Its name in JSON.
    pub name: &'static str,
    /// The options that select this code, to be appended to a command.
    pub suffix: &'static str,
    /// The comma-separated cargo features that select it in the test packages, if any.
    pub feature: Option<&'static str>,
    /// The labs whose code does not come from the student.
    pub given: Given,
    /// The note about these labs that is printed below the results.
    pub about_given: &'static str,
}

/// The labs whose code is provided to the student.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Given {
    /// None: the student wrote everything.
    Nothing,
    /// All labs. The field is the folder that contains one subfolder per lab.
    Everything(&'static str),
    /// The lab with this ID.
    Lab(&'static str, &'static str),
    /// The lab with this ID, and those it builds on.
    UpToLab(&'static str, &'static str),
}

impl Code {
    /// The student's code.
    pub const STUDENT: Code =
        Code { name: "student", suffix: "", feature: None, given: Given::Nothing, about_given: "" };

    /// The folder with a lab's code, relative to the kit, if that code is provided.
    pub fn given_for(&self, lab: &Lab) -> Option<String> {
        let folder = match self.given {
            Given::Everything(folder) => folder,
            Given::Lab(id, folder) if id == lab.id => folder,
            Given::UpToLab(id, folder) if up_to_lab(id).contains(&lab) => folder,
            _ => return None,
        };
        Some(format!("{folder}/{}", lab.short_name()))
    }

    /// The student's modules that are built for a lab.
    pub(crate) fn students_modules(&self, lab: &str) -> impl Iterator<Item = &'static str> {
        let written = up_to_lab(lab).into_iter().filter(|lab| self.given_for(lab).is_none());
        written.flat_map(|lab| &lab.modules).map(String::as_str)
    }

    /// The student's modules that `tests` need. A module that a later stage adds to its lab, such as the lock of 3E,
    /// is needed only by the stages that name it.
    pub fn needed_modules(&self, catalog: &Catalog, tests: &[&Test]) -> BTreeSet<&'static str> {
        let is_needed = |module: &&str| {
            let naming = || catalog.stages.iter().filter(|stage| is_of_module(&stage.file, module));
            let Some(first) = naming().next() else { return true };
            let opening = catalog.stages.iter().find(|stage| stage.lab() == first.lab());
            opening.is_some_and(|stage| stage.id == first.id)
                || catalog.labs.iter().any(|lab| lab.modules.first().is_some_and(|main| main == module))
                || naming().any(|stage| tests.iter().any(|test| test.stage() == stage.id))
        };
        let built: BTreeSet<_> = tests.iter().flat_map(|test| self.students_modules(test.lab())).collect();
        built.into_iter().filter(is_needed).collect()
    }

    /// True if any of this code is written by the student.
    pub(crate) fn is_students(&self) -> bool {
        !matches!(self.given, Given::Everything(_))
    }
}

/// The error for a source file that is not valid UTF-8.
fn not_utf8(path: &str) -> Error {
    Error::Usage(format!(
        "{path} is not saved as UTF-8. Rust source files must be UTF-8: save the file again in that encoding"
    ))
}

/// The error for a source file that an earlier release's command has replaced with its output.
fn overwritten(path: &str, output: Output) -> Error {
    Error::Usage(match output {
        Output::Submission => format!(
            "{path} was overwritten by `cargo lab submit`\nIt is now an archive with your code in it. Do not save it in \
             an editor.\nTo recover your code, move it to the kit's folder, rename it to\nrecovered.tar.gz, and run this there:\n  \
             tar -xzmf recovered.tar.gz {}",
            quoted(Path::new(path))
        ),
        _ => format!(
            "{path} was overwritten by a command's output\nRestore it from Git, your editor's history, or your last submission."
        ),
    })
}

/// A copy of the kit, and the target folder in which cargo builds it.
#[derive(Clone, Debug)]
pub struct Kit {
    root: PathBuf,
    target: PathBuf,
    /// The sandbox in which its code is built and run, if any.
    sandbox: Option<Sandbox>,
    /// Cargo configuration overrides, as `KEY=VALUE`.
    cargo_config: Vec<String>,
    /// True if it builds other people's code, whose compilers need a memory limit.
    pub(crate) has_submissions: bool,
}

impl Kit {
    /// Finds the kit that contains the current folder.
    ///
    /// # Errors
    ///
    /// If the current folder is not inside a kit.
    pub fn find() -> Result<Kit, Error> {
        let here = std::env::current_dir()
            .map_err(|error| Error::Kit(format!("cannot determine the current folder: {error}")))?;
        let Some(root) = kit_root(&here) else {
            return Err(Error::Usage(format!("{} is not in the kit's folder", here.display())));
        };
        let target: Option<OsString> = std::env::var_os("CARGO_TARGET_DIR");
        let target = here.join(target.map_or_else(|| root.join("target"), PathBuf::from));
        Ok(Kit::at(root.to_owned(), target))
    }

    /// The kit at `root`. Each copy needs its own target folder: cargo names its output after a package's path *within*
    /// the workspace, so copies that share a target folder would overwrite each other's files.
    pub fn at(root: PathBuf, target: PathBuf) -> Kit {
        Kit { root, target, sandbox: None, cargo_config: Vec::new(), has_submissions: false }
    }

    /// The same kit, for building code that the user has not written.
    pub fn for_submissions(self) -> Kit {
        Kit { has_submissions: true, ..self }
    }

    /// Returns the kit, configured to build and run its code in `sandbox`.
    pub fn inside(self, sandbox: Sandbox) -> Kit {
        Kit { sandbox: Some(sandbox), ..self }
    }

    /// Returns the kit, configured to pass these `--config` values to cargo.
    pub fn with_cargo_config(self, cargo_config: Vec<String>) -> Kit {
        Kit { cargo_config, ..self }
    }

    /// The sandbox for its code, if any.
    pub fn sandbox(&self) -> Option<&Sandbox> {
        self.sandbox.as_ref()
    }

    /// The kit's root folder.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Cargo's target folder.
    pub fn target(&self) -> &Path {
        &self.target
    }

    /// Hashes the files that affect the grade of `code` in a lab: those of the lab and of every lab it builds on.
    pub(crate) fn source(&self, code: Code, lab: &str) -> Result<String, Error> {
        self.source_of(code, up_to_lab(lab))
    }

    /// Hashes the files of `labs`.
    pub(crate) fn source_of(
        &self,
        code: Code,
        labs: impl IntoIterator<Item = &'static Lab>,
    ) -> Result<String, Error> {
        let hash = |lab: &Lab| {
            let own = lab.source();
            let given = code.given_for(lab);
            let folders: Vec<&str> = iter::once(own.as_str()).chain(given.as_deref()).collect();
            source_hash(&self.root, &folders).map_err(|error| Error::file("read", &self.root, &error))
        };
        let hashes: Vec<String> = labs.into_iter().map(hash).collect::<Result<_, Error>>()?;
        Ok(hashes.join("-"))
    }

    /// Reads the Rust files of `modules`, sorted by path.
    ///
    /// # Errors
    ///
    /// If a file cannot be read.
    pub fn files_of(&self, modules: &BTreeSet<&str>) -> Result<Vec<SourceFile>, Error> {
        self.paths_of(modules)?.into_iter().map(|path| self.read_source(path)).collect()
    }

    fn read_source(&self, path: String) -> Result<SourceFile, Error> {
        let file = self.root.join(&path);
        if let Some(output) = Output::of(&file) {
            return Err(overwritten(&path, output));
        }
        let bytes = std::fs::read(&file).map_err(|error| Error::file("read", &file, &error))?;
        // The compiler refuses UTF-16 too.
        match str::from_utf8(&bytes) {
            Ok(_) => Ok(SourceFile { path, text: decode_lossily(&bytes) }),
            Err(_) => Err(not_utf8(&path)),
        }
    }

    /// The paths of the graded files of `modules`.
    pub(crate) fn paths_of(&self, modules: &BTreeSet<&str>) -> Result<Vec<String>, Error> {
        let mut paths = Vec::new();
        for module in modules {
            let all = self.paths_around(module)?;
            paths.extend(all.into_iter().filter(|path| is_of_module(path, module) && is_graded(path)));
        }
        Ok(paths)
    }

    /// The sorted paths of all files under the folder that contains `module`.
    fn paths_around(&self, module: &str) -> Result<Vec<String>, Error> {
        let (folder, _) = module.rsplit_once('/').expect("every module is in a folder");
        let folder = self.root.join(folder);
        let mut all = sources_under(&folder).map_err(|error| Error::file("read", &folder, &error))?;
        all.sort();
        let relative = |file: &PathBuf| {
            file.strip_prefix(&self.root).unwrap_or(file).to_string_lossy().replace('\\', "/")
        };
        Ok(all.iter().map(relative).collect())
    }

    /// Checks the case of the file names of `modules`. `files` come from [`Kit::files_of`], which also reports a folder
    /// that cannot be read.
    pub(crate) fn misnamed_files(&self, modules: &BTreeSet<&str>, files: &[SourceFile]) -> MisnamedFiles {
        let paths = modules.iter().flat_map(|module| self.paths_around(module).unwrap_or_default());
        lint::misnamed_files(modules, files, &Vec::from_iter(paths))
    }

    /// Describes each of the student's `files` that is empty, and each module that has no file, with its remedy.
    pub(crate) fn lost_files(&self, files: &[SourceFile]) -> Vec<String> {
        const REMEDY: &str = "Restore it from Git, your editor's history, or an earlier submission.tar.gz.";
        let mut problems = Vec::new();
        for file in files.iter().filter(|file| file.text.trim().is_empty()) {
            problems.push(format!("{} is empty\n{REMEDY}", file.path));
        }
        for module in crate::students::modules() {
            if ![".rs", "/mod.rs"].iter().any(|end| self.root.join(format!("{module}{end}")).is_file()) {
                problems.push(format!("{module}.rs is missing\n{REMEDY}"));
            }
        }
        problems
    }

    /// The manifest of a lab's package; empty if it is unreadable, which Cargo then reports.
    pub(crate) fn manifest(&self, lab: &Lab) -> toml::Table {
        let text = std::fs::read_to_string(self.root.join(&lab.package).join("Cargo.toml"));
        text.unwrap_or_default().parse().unwrap_or_default()
    }

    /// A cargo command in the kit's folder, with all of the user's settings.
    pub(crate) fn plain_cargo(&self) -> Command {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.current_dir(&self.root);
        cargo
    }

    /// A cargo command that runs on this copy.
    pub fn cargo(&self) -> Command {
        let mut cargo = self.plain_cargo();
        cargo.env("CARGO_TARGET_DIR", &self.target);
        // A user's settings could make copies of the kit share their artifacts, or colour the lines that are parsed.
        cargo.env("CARGO_BUILD_BUILD_DIR", &self.target).env("CARGO_TERM_COLOR", "never");
        // The simulator ends a thread by unwinding it.
        cargo.env("CARGO_PROFILE_DEV_PANIC", "unwind");
        toolchain::keep_checks(&mut cargo, &self.root);
        if self.has_submissions {
            toolchain::use_plain_tools(&mut cargo, &self.root);
        }
        cargo.args(self.cargo_config.iter().flat_map(|setting| ["--config", setting]));
        cargo
    }
}
