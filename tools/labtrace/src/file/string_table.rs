//! The string table of a trace file, which stores each string once.
//!
//! Events refer to a string by number: 0 for none, 1 for the next new string, and `n + 1` for the `n`th most recently
//! introduced string. Most events introduce a new string or repeat a recent one, so most numbers are small.

use std::collections::BTreeMap;

/// Collects strings while a file is written.
#[derive(Debug, Default)]
pub(super) struct StringTable {
    places: BTreeMap<Box<str>, usize>,
}

impl StringTable {
    /// Adds a string if it is new, and returns the number that refers to it at this point in the file.
    pub(super) fn add(&mut self, text: &str) -> u32 {
        if text.is_empty() {
            return 0;
        }
        let next = self.places.len();
        match self.places.get(text) {
            Some(&place) => (next - place + 1) as u32,
            None => {
                self.places.insert(text.into(), next);
                1
            }
        }
    }

    /// All strings, in order of first use.
    pub(super) fn into_list(self) -> Vec<String> {
        let mut list = vec![String::new(); self.places.len()];
        self.places.into_iter().for_each(|(text, place)| list[place] = text.into());
        list
    }
}

/// Resolves string references, which must be read in the order in which they were written.
pub(super) struct Reader<'a> {
    texts: &'a [String],
    /// The number of strings introduced so far.
    used: usize,
}

impl<'a> Reader<'a> {
    pub(super) fn new(texts: &'a [String]) -> Reader<'a> {
        Reader { texts, used: 0 }
    }

    pub(super) fn read(&mut self, number: u32) -> &'a str {
        match number {
            0 => "",
            1 => {
                self.used += 1;
                &self.texts[self.used - 1]
            }
            back => &self.texts[self.used + 1 - back as usize],
        }
    }

    /// True if each of these numbers refers to an existing string.
    pub(super) fn are_there(numbers: impl Iterator<Item = u32>, texts: usize) -> bool {
        let mut used = 0;
        numbers.into_iter().all(|number| {
            used += usize::from(number == 1);
            used <= texts && number as usize <= used + 1
        })
    }
}
