//! A solution with all its mutants embedded, each behind a switch.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use labgrading::Lab;
use labworktree::Overlay;

use super::edits::{Edited, Edits};
use super::find::{Operators, SKIP_FIELD, find};
use super::mutant::Mutant;
use crate::diff;

/// The environment variable that selects the mutant for a test process.
pub const VARIABLE: &str = "LAB_MUTANT";

/// A file to mutate.
#[derive(Debug)]
pub struct Source {
    /// The lab whose crate compiles it.
    pub lab: &'static Lab,
    /// Its path within the kit.
    pub path: PathBuf,
    /// The start of its mutants' names.
    pub label: String,
    /// Its text.
    pub text: String,
    /// The mutations to apply.
    pub operators: Operators,
    /// Code to append, which the mutants need.
    pub appendix: String,
}

/// A solution with all its mutants.
#[derive(Debug, Default)]
pub struct Mutated {
    files: Vec<(Source, Edits)>,
    /// The mutants, in the order of their numbers.
    pub mutants: Vec<Mutant>,
}

impl Mutated {
    /// Adds a file and its mutants.
    ///
    /// # Errors
    ///
    /// If the file cannot be parsed.
    pub fn add(&mut self, source: Source) -> Result<(), String> {
        let first = self.mutants.last().map_or(1, |last| last.number + 1);
        let found = find(&source.label, &source.path, &source.text, source.operators, first)
            .map_err(|why| format!("{} cannot be mutated: {why}", source.path.display()))?;
        self.mutants.extend(found.mutants);
        self.files.push((source, found.edits));
        Ok(())
    }

    /// Keeps only the files with these paths. Their mutants keep their numbers.
    pub fn retain(&mut self, is_kept: impl Fn(&Path) -> bool) {
        self.files.retain(|(source, _)| is_kept(&source.path));
        self.mutants.retain(|mutant| is_kept(&mutant.file));
    }

    /// The original text of a mutant's file.
    pub(crate) fn text_of(&self, mutant: &Mutant) -> &str {
        let file = self.files.iter().find(|(source, _)| source.path == mutant.file);
        &file.expect("each mutant belongs to a file").0.text
    }

    /// The file of a [plausible](Operators::Plausible) mutant, changed as a person would change it, without a switch.
    pub fn plain(&self, mutant: &Mutant) -> Overlay {
        let text = diff::apply(self.text_of(mutant), mutant.small_change());
        [(mutant.file.clone(), text)].into_iter().collect()
    }

    /// The lines of [`Mutated::plain`]'s file that have the change. For a removal, they are those of its function.
    pub fn changed_lines(&self, mutant: &Mutant) -> RangeInclusive<usize> {
        let change = mutant.small_change();
        let text = diff::apply(self.text_of(mutant), change);
        let line_at =
            |offset: usize| 1 + text.as_bytes()[..offset].iter().filter(|&&byte| byte == b'\n').count();
        if change.replacement.trim().is_empty() {
            let removed = self.text_of(mutant).len() - text.len();
            return line_at(mutant.extent.start)..=line_at(mutant.extent.end - removed);
        }
        line_at(change.range.start)..=line_at(change.range.start + change.replacement.len())
    }

    /// The files with these mutants embedded. A process runs the mutant that its environment selects, or else `default`.
    ///
    /// The switch goes into each lab's `lib.rs`, so no student's file gains a `static`. `kit` has the kit's own files.
    pub fn overlay(
        &self,
        kit: &BTreeMap<PathBuf, Vec<u8>>,
        wanted: &BTreeSet<usize>,
        default: usize,
    ) -> Overlay {
        let mut files = BTreeMap::new();
        for (source, edited) in self.edited(wanted) {
            files.insert(source.path.clone(), format!("{}\n{}", edited.text, source.appendix));
            let root = Path::new(&source.lab.source()).join("lib.rs");
            let text = String::from_utf8_lossy(kit.get(&root).map_or(&[], Vec::as_slice)).into_owned();
            let support = if source.operators == Operators::Plausible { SKIP_FIELD } else { "" };
            files.insert(root, text + &switch(default) + support);
        }
        files.into_iter().collect()
    }

    /// Each file with these mutants embedded.
    pub(super) fn edited(&self, wanted: &BTreeSet<usize>) -> impl Iterator<Item = (&Source, Edited)> {
        self.files
            .iter()
            .map(|(source, edits)| (source, edits.apply(&source.text, |mutant| wanted.contains(&mutant))))
    }
}

/// The function that tells whether a mutant is the active one.
fn switch(default: usize) -> String {
    format!(
        "
#[allow(dead_code)]
fn mutant(number: u32) -> bool {{
    static MUTANT: std::sync::LazyLock<u32> = std::sync::LazyLock::new(|| {{
        std::env::var(\"{VARIABLE}\").ok().and_then(|number| number.parse().ok()).unwrap_or({default})
    }});
    *MUTANT == number
}}
"
    )
}
