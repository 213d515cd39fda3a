//! Determines which mutants compile.

use std::collections::BTreeSet;
use std::iter;
use std::process::Stdio;

use labworktree::{WorkTree};
use lab::Error;
use labgrading::Lab;
use serde::Deserialize;

use super::edits::Edited;
use super::reference::{Mutated, MutatedFile};

/// The maximum number of compiler runs. Borrow errors are reported only after all type errors have been removed.
const ROUNDS_MAX: usize = 12;

/// A line of output from `cargo check --message-format=json`.
#[derive(Deserialize)]
struct Line {
    message: Option<Message>,
}

#[derive(Deserialize)]
struct Message {
    level: String,
    rendered: Option<String>,
    spans: Vec<Span>,
}

#[derive(Deserialize)]
struct Span {
    file_name: String,
    byte_start: usize,
    byte_end: usize,
    is_primary: bool,
}

impl Mutated {
    /// Returns the mutants that compile, and writes them to the work tree. All mutants must belong to `labs`.
    pub(super) fn compiling(&self, tree: &WorkTree, labs: &[&Lab]) -> Result<BTreeSet<usize>, Error> {
        let mut wanted: BTreeSet<usize> = self.mutants.iter().map(|mutant| mutant.number).collect();
        for _ in 0..ROUNDS_MAX {
            tree.lay_over(&self.overlay(&wanted, 0))?;
            let errors = errors(tree, labs)?;
            if errors.is_empty() {
                return Ok(wanted);
            }
            let edited: Vec<Edited> = self.files.iter().map(|file| file.with(&wanted)).collect();
            let blamed: BTreeSet<usize> =
                errors.iter().flat_map(|error| self.blamed(error, &edited)).collect();
            if blamed.is_empty() {
                let first = errors[0].rendered.clone().unwrap_or_default();
                return Err(Error::Kit(format!("the reference with its mutants does not compile:\n{first}")));
            }
            wanted.retain(|mutant| !blamed.contains(mutant));
        }
        Err(Error::Kit(format!("the mutants still do not compile after {ROUNDS_MAX} rounds")))
    }

    /// The mutants whose code contains the error or, failing that, those that overlap its span.
    fn blamed(&self, error: &Message, edited: &[Edited]) -> BTreeSet<usize> {
        let spans = |is_primary| error.spans.iter().filter(move |span| span.is_primary == is_primary);
        let mutants = |span: &Span, holds_all| self.mutants_at(span, holds_all, edited);
        let choices = [(true, true), (false, true), (true, false), (false, false)];
        let found = choices.map(|(is_primary, holds_all)| {
            spans(is_primary).flat_map(|span| mutants(span, holds_all)).collect::<BTreeSet<usize>>()
        });
        found.into_iter().find(|found| !found.is_empty()).unwrap_or_default()
    }

    /// The mutants whose code overlaps a span or, with `all`, contains it.
    fn mutants_at(&self, span: &Span, all: bool, edited: &[Edited]) -> Vec<usize> {
        let is_named = |file: &&MutatedFile| span.file_name.ends_with(&*file.path.to_string_lossy());
        let found = iter::zip(&self.files, edited).find(|(file, _)| is_named(file));
        found.map_or_else(Vec::new, |(_, edited)| edited.mutants_in(span.byte_start..span.byte_end, all))
    }
}

/// The compile errors in the work tree.
fn errors(tree: &WorkTree, labs: &[&Lab]) -> Result<Vec<Message>, Error> {
    let mut cargo = tree.kit().cargo();
    cargo.args(["check", "--quiet", "--features", "solution"]);
    cargo.args(labs.iter().flat_map(|lab| ["--package", &lab.package]));
    cargo.arg("--message-format=json").stderr(Stdio::null());
    let output = cargo.output().map_err(|error| Error::Kit(format!("cannot run cargo: {error}")))?;
    let lines = String::from_utf8_lossy(&output.stdout).into_owned();
    let messages = lines.lines().filter_map(|line| serde_json::from_str::<Line>(line).ok()?.message);
    let errors: Vec<Message> =
        messages.filter(|message| message.level == "error" && !message.spans.is_empty()).collect();
    if errors.is_empty() && !output.status.success() {
        return Err(Error::Kit("cargo check failed without reporting a location".into()));
    }
    Ok(errors)
}
