//! Determines which mutants compile.

use std::collections::BTreeSet;

use lab::Error;
use lab::build::{LocatedError, Span};

use super::edits::Edited;
use super::mutated::{Mutated, Source};

/// The maximum number of compiler runs. Borrow errors are reported only after all type errors have been removed.
const ROUNDS_MAX: usize = 12;

impl Mutated {
    /// Returns those of the `wanted` mutants that compile. `compile` builds a set of mutants, and was last called with
    /// the result.
    ///
    /// # Errors
    ///
    /// If `compile` fails, or reports an error that no mutant has caused.
    pub fn compiling(
        &self,
        mut wanted: BTreeSet<usize>,
        compile: impl Fn(&BTreeSet<usize>) -> Result<Vec<LocatedError>, Error>,
    ) -> Result<BTreeSet<usize>, Error> {
        for _ in 0..ROUNDS_MAX {
            let errors = compile(&wanted)?;
            let Some(first) = errors.first() else { return Ok(wanted) };
            let edited = Vec::from_iter(self.edited(&wanted));
            let blamed = BTreeSet::from_iter(errors.iter().flat_map(|error| self.blamed(error, &edited)));
            if blamed.is_disjoint(&wanted) {
                return Err(Error::Kit(format!(
                    "the code does not compile with its mutants:\n{}",
                    first.text
                )));
            }
            wanted.retain(|mutant| !blamed.contains(mutant));
        }
        Err(Error::Kit(format!("the mutants still do not compile after {ROUNDS_MAX} rounds")))
    }

    /// The mutants whose code contains the error. Failing that, those that overlap it, or else all in its function.
    fn blamed(&self, error: &LocatedError, edited: &[(&Source, Edited)]) -> BTreeSet<usize> {
        let file_of = |span: &Span| {
            let name = span.file_name.replace('\\', "/");
            edited
                .iter()
                .find(|(source, _)| name.ends_with(&source.path.to_string_lossy().replace('\\', "/")))
        };
        let spans = |is_primary| {
            let spans = error.spans.iter().filter(move |span| span.is_primary == is_primary);
            spans.filter_map(|span| Some((span, file_of(span)?)))
        };
        let at_spans =
            [(true, true), (false, true), (true, false), (false, false)].map(|(is_primary, holds_all)| {
                let found = spans(is_primary).flat_map(|(span, (_, edited))| {
                    edited.mutants_in(span.byte_start..span.byte_end, holds_all)
                });
                BTreeSet::from_iter(found)
            });
        at_spans.into_iter().find(|found| !found.is_empty()).unwrap_or_else(|| {
            let in_function = spans(true).flat_map(|(span, (source, edited))| {
                let offset = edited.source_offset(span.byte_start);
                self.mutants
                    .iter()
                    .filter(move |mutant| mutant.file == source.path && mutant.extent.contains(&offset))
            });
            in_function.map(|mutant| mutant.number).collect()
        })
    }
}
