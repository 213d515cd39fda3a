//! Keeps the layouts of a text, because laying out a report takes far longer than drawing it.

use std::collections::BTreeMap;

/// The layouts of one text, each for a width or a size of the terminal.
pub(super) struct Layouts<Space> {
    texts: BTreeMap<Space, String>,
    /// How often a text has been laid out.
    #[cfg(test)]
    pub(super) count: usize,
}

impl<Space: Ord> Layouts<Space> {
    pub(super) fn new() -> Layouts<Space> {
        Layouts {
            texts: BTreeMap::new(),
            #[cfg(test)]
            count: 0,
        }
    }

    /// The layout for `space`. Calls `lay_out` only if there is none yet.
    pub(super) fn get(&mut self, space: Space, lay_out: impl FnOnce() -> String) -> &str {
        self.texts.entry(space).or_insert_with(|| {
            #[cfg(test)]
            {
                self.count += 1;
            }
            lay_out()
        })
    }

    /// Call this when the text has changed.
    pub(super) fn clear(&mut self) {
        self.texts.clear();
    }
}
