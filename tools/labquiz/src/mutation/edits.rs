//! Edits to a source file, each belonging to one mutant or to all of them.

use std::ops::Range;

/// The edits to a file. Edits may be nested.
#[derive(Debug, Default)]
pub(super) struct Edits(Vec<Edit>);

/// Text to insert around a range of the source. The range may be empty.
#[derive(Debug)]
struct Edit {
    around: Range<usize>,
    before: String,
    after: String,
    /// Whether the range itself is removed.
    replaces: bool,
    mutant: Option<usize>,
}

/// A file with its edits applied.
#[derive(Debug, Default)]
pub(super) struct Edited {
    pub(super) text: String,
    /// The generated ranges of the text, each paired with its mutant.
    written: Vec<(Range<usize>, usize)>,
    /// For each generated piece, its end in the text, and the offset in the source at which the text continues.
    resumes: Vec<(usize, usize)>,
}

impl Edits {
    /// Inserts text around a range of the source. If several edits wrap the same range, the first is outermost.
    pub(super) fn wrap(
        &mut self,
        around: Range<usize>,
        before: String,
        after: String,
        mutant: Option<usize>,
    ) {
        self.0.push(Edit { around, before, after, replaces: false, mutant });
    }

    /// Inserts text at an offset.
    pub(super) fn insert(&mut self, at: usize, text: String, mutant: Option<usize>) {
        self.wrap(at..at, text, String::new(), mutant);
    }

    /// Replaces a range of the source for all mutants.
    pub(super) fn replace(&mut self, part: Range<usize>, text: &str) {
        self.0.push(Edit {
            around: part,
            before: text.into(),
            after: String::new(),
            replaces: true,
            mutant: None,
        });
    }

    /// Applies to `source` the shared edits and the edits of every mutant that satisfies `is_wanted`.
    pub(super) fn apply(&self, source: &str, is_wanted: impl Fn(usize) -> bool) -> Edited {
        // The order at each offset: closing text, innermost first; then insertions; then opening text, outermost
        // first.
        let mut pieces = Vec::new();
        for (number, edit) in self.0.iter().enumerate() {
            if edit.mutant.is_some_and(|mutant| !is_wanted(mutant)) {
                continue;
            }
            let Range { start, end } = edit.around;
            if start == end {
                pieces.push(((start, 1, 0, number), edit, &edit.before));
            } else {
                pieces.push(((start, 2, usize::MAX - end, number), edit, &edit.before));
                pieces.push(((end, 0, usize::MAX - start, usize::MAX - number), edit, &edit.after));
            }
        }
        pieces.sort_by_key(|(order, ..)| *order);
        let mut edited = Edited::default();
        let mut copied = 0;
        for ((at, ..), edit, text) in pieces {
            if at > copied {
                edited.text.push_str(&source[copied..at]);
                copied = at;
            }
            let begun = edited.text.len();
            edited.text.push_str(text);
            edited.written.extend(edit.mutant.map(|mutant| (begun..edited.text.len(), mutant)));
            if edit.replaces {
                copied = copied.max(edit.around.end);
            }
            edited.resumes.push((edited.text.len(), copied));
        }
        edited.text.push_str(&source[copied..]);
        edited
    }
}

impl Edited {
    /// The offset in the source of an offset in the text, which must not be inside generated text.
    pub(super) fn source_offset(&self, offset: usize) -> usize {
        let resumed = self.resumes.iter().rfind(|(end, _)| *end <= offset);
        resumed.map_or(offset, |(end, source)| source + (offset - end))
    }

    /// The mutants whose generated text overlaps this range or, with `all`, contains it.
    pub(super) fn mutants_in(&self, part: Range<usize>, all: bool) -> Vec<usize> {
        let is_in = |written: &Range<usize>| match all {
            true => written.start <= part.start && part.end <= written.end,
            false => written.start < part.end && part.start < written.end,
        };
        self.written.iter().filter(|(written, _)| is_in(written)).map(|(_, mutant)| *mutant).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edits_nest_and_only_the_wanted_are_made() {
        let mut edits = Edits::default();
        edits.wrap(0..5, "<1 ".into(), " 1>".into(), Some(1));
        edits.wrap(0..5, "<2 ".into(), " 2>".into(), Some(2));
        edits.wrap(0..1, "<3 ".into(), " 3>".into(), Some(3));
        edits.insert(5, "|".into(), Some(4));
        edits.replace(6..7, "F");
        let all = edits.apply("a < b;f", |_| true);
        assert_eq!(all.text, "<1 <2 <3 a 3> < b 2> 1>|;F");
        assert_eq!(all.mutants_in(6..9, true), [3]);
        assert_eq!(all.source_offset(all.text.find('b').unwrap()), 4);
        assert_eq!(edits.apply("a < b;f", |mutant| mutant == 2).text, "<2 a < b 2>;F");
    }
}
