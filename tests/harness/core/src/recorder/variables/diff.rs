//! Compares a watched value with its previous text, and lists the fields and elements that have changed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use labrpc::Bytes;
use labrpc::watching::WatchedLog;
use labtrace::variables::{Field, LIST, MAP, Write, abridged};

use super::parse::{self, Leaf};
use crate::abbreviation::abbreviated;

/// Stands for the log in the text of a value.
pub(super) const LOG: &str = "<log>";

/// Longer keys and values are abridged.
const TEXT_MAX: usize = 120;

fn shortened(text: &str) -> String {
    abridged(&abbreviated(text), TEXT_MAX)
}

/// How a string appears as a key or a value of a watched variable.
pub(crate) fn watched_text(string: &str) -> String {
    shortened(&format!("{string:?}"))
}

/// The last known contents of a watched value.
#[derive(Default)]
pub(super) struct Baseline {
    owner: String,
    text: String,
    fields: BTreeMap<String, (Arc<Field>, String)>,
    pub(super) log: Log,
    /// From the last comparison.
    pub(super) element_fields: ElementFields,
}

/// For each collection that has changed, the names of the fields inside its first changed element.
pub(super) type ElementFields = BTreeMap<Arc<Field>, Vec<String>>;

/// A copy of a log. Entries share their commands with the original, so comparing one takes a few instructions.
#[derive(Default)]
pub(super) struct Log {
    first: usize,
    entries: VecDeque<(u64, Bytes, String)>,
    /// The indexes that have changed since the last comparison.
    changed: Vec<usize>,
}

impl Log {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Makes this a copy of `log`.
    pub(super) fn update(&mut self, log: &dyn WatchedLog) {
        let indexes = log.indexes();
        let dropped = indexes.start.checked_sub(self.first).map_or(self.len(), |count| count.min(self.len()));
        self.changed.extend(self.first..self.first + dropped);
        self.entries.drain(..dropped);
        self.first = indexes.start;
        let kept = indexes.clone().zip(&self.entries).take_while(|(index, (old_term, old, _))| {
            let (term, command) = log.entry(*index);
            term == *old_term && (Arc::ptr_eq(command, old) || command == old)
        });
        let kept = kept.count();
        self.changed.extend(self.first + kept..indexes.end.max(self.first + self.len()));
        self.entries.truncate(kept);
        for index in indexes.skip(kept) {
            let (term, command) = log.entry(index);
            self.entries.push_back((term, command.clone(), log.describe(index)));
        }
    }

    fn text(&self, index: usize) -> Option<&str> {
        Some(&self.entries.get(index.checked_sub(self.first)?)?.2)
    }
}

impl Baseline {
    pub(super) fn new(owner: String) -> Baseline {
        Baseline { owner, ..Baseline::default() }
    }

    /// Replaces the value's text, and returns the changes. `clock_offset` converts the node's instants to the run's.
    pub(super) fn update(&mut self, text: &str, clock_offset: i128) -> Vec<Write> {
        if text == self.text && self.log.changed.is_empty() {
            return Vec::new();
        }
        let mut writes = Writes { list: Vec::new(), element_fields: ElementFields::new(), clock_offset };
        let leaves = parse::fields(text);
        leaves.iter().for_each(|leaf| self.update_field(leaf, &mut writes));
        if self.fields.len() > leaves.len() {
            let names = BTreeSet::from_iter(leaves.iter().map(|leaf| &leaf.name));
            self.fields.retain(|name, (field, _)| {
                let is_kept = names.contains(name);
                if !is_kept {
                    writes.push(field, None, None);
                }
                is_kept
            });
        }
        self.log.changed.clear();
        text.clone_into(&mut self.text);
        self.element_fields = writes.element_fields;
        writes.list
    }

    fn update_field(&mut self, leaf: &Leaf<'_>, writes: &mut Writes) {
        let Leaf { name, text, is_parent } = leaf;
        if !self.fields.contains_key(name) {
            let field = Field { owner: self.owner.clone(), name: name.clone() };
            // A struct's name is not a value. A variant's is, but it looks the same until it changes.
            let is_type = *is_parent && self.text.is_empty() && !field.is_role(text);
            self.fields.insert(name.clone(), (Arc::new(field), if is_type { text } else { "" }.into()));
        }
        let (field, old) = self.fields.get_mut(name).expect("it was just inserted");
        if *text == LOG {
            let log = &mut self.log;
            if old != LOG {
                writes.push(field, None, Some(MAP));
                log.changed = (log.first..log.first + log.len()).collect();
            }
            log.changed.sort_unstable();
            log.changed.dedup();
            log.changed
                .iter()
                .for_each(|&index| writes.push(field, Some(&index.to_string()), log.text(index)));
        } else if old != text {
            writes.compare(field, old, text);
        }
        (*text).clone_into(old);
    }
}

/// The changes that one comparison has found.
struct Writes {
    list: Vec<Write>,
    element_fields: ElementFields,
    clock_offset: i128,
}

impl Writes {
    fn push(&mut self, field: &Arc<Field>, key: Option<&str>, value: Option<&str>) {
        if key.is_some() {
            let names = || value.into_iter().flat_map(parse::field_names).map(String::from).collect();
            self.element_fields.entry(field.clone()).or_insert_with(names);
        }
        let shown = |text| shortened(&with_run_times(text, self.clock_offset)).into();
        self.list.push(Write {
            field: field.clone(),
            key: key.map(shown),
            old: None,
            splice: None,
            new: value.map(shown),
        });
    }

    fn compare(&mut self, field: &Arc<Field>, old: &str, new: &str) {
        let is_bytes = |list: &[&str]| {
            field.is_bytes(list.len()) && list.iter().all(|element| element.parse::<u8>().is_ok())
        };
        if let Some(new) = parse::list(new) {
            if is_bytes(&new) {
                return self.push(field, None, Some(&format!("<{} bytes>", new.len())));
            }
            let old = self.elements(field, parse::list(old).filter(|old| !is_bytes(old)), LIST);
            for position in (0..old.len().max(new.len())).filter(|&at| old.get(at) != new.get(at)) {
                self.push(field, Some(&position.to_string()), new.get(position).copied());
            }
        } else if let Some(new) = parse::map(new) {
            // Sorted, because the order of a hash map can differ between runs.
            let mut old = BTreeMap::from_iter(self.elements(field, parse::map(old), MAP));
            for (key, value) in BTreeMap::from_iter(new) {
                if old.remove(key) != Some(value) {
                    self.push(field, Some(key), Some(value));
                }
            }
            old.keys().for_each(|key| self.push(field, Some(key), None));
        } else {
            self.push(field, None, Some(new));
        }
    }

    /// The `old` elements of a collection. If the field was something else, it first becomes `empty`.
    fn elements<T>(&mut self, field: &Arc<Field>, old: Option<Vec<T>>, empty: &str) -> Vec<T> {
        old.unwrap_or_else(|| {
            self.push(field, None, Some(empty));
            Vec::new()
        })
    }
}

/// Rewrites each instant, such as `t=1500000000ns` on its node's clock, in seconds of the run: `t=1.500000`.
fn with_run_times(text: &str, clock_offset: i128) -> String {
    let (mut result, mut rest) = (String::new(), text);
    while let Some(at) = rest.find("t=").filter(|_| !text.starts_with('"')) {
        result.push_str(&rest[..at + 2]);
        rest = &rest[at + 2..];
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        if let (Ok(nanos), Some(after)) = (rest[..digits].parse::<u64>(), rest[digits..].strip_prefix("ns")) {
            let micros = ((i128::from(nanos) + clock_offset).max(0) + 500) / 1000;
            result.push_str(&format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000));
            rest = after;
        }
    }
    result + rest
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn listed(writes: &[Write]) -> Vec<String> {
        let text = |text: &Option<Arc<str>>| text.as_deref().unwrap_or("-").to_owned();
        writes
            .iter()
            .map(|write| format!("{} {} {}", write.field.name, text(&write.key), text(&write.new)))
            .collect()
    }

    fn changes(old: &str, new: &str) -> Vec<String> {
        let mut baseline = Baseline::default();
        baseline.update(old, 0);
        listed(&baseline.update(new, -1_000_000))
    }

    #[test]
    fn only_the_changed_elements_are_listed() {
        assert_eq!(changes("S { a: 1, b: [1, 2, 3] }", "S { a: 1, b: [1, 5] }"), ["b 1 5", "b 2 -"]);
        assert_eq!(changes("S { m: {1: 2, 3: 4} }", "S { m: {5: 6, 3: 4} }"), ["m 5 6", "m 1 -"]);
        assert_eq!(
            changes("S { r: A { x: 1 } }", "S { r: B { y: [7] } }"),
            ["r - B", "r.y - []", "r.y 0 7", "r.x - -"]
        );
    }

    #[test]
    fn a_change_inside_an_element_has_its_own_path() {
        let state = |number, value| {
            format!(
                "G {{ shards: [S {{ n: 0, data: {{}} }}, S {{ n: {number}, data: {{\"k\": {value}}} }}] }}"
            )
        };
        assert_eq!(changes(&state(2, 1), &state(0, 7)), ["shards[1].n - 0", "shards[1].data \"k\" 7"]);
        let terms = |last| format!("S {{ terms: [{}{last}] }}", "1, ".repeat(99));
        assert_eq!(changes(&terms(1), &terms(2)), ["terms 99 2"]);
    }

    #[test]
    fn bytes_are_counted_and_instants_follow_the_runs_clock() {
        assert_eq!(changes("S { snapshot: [] }", "S { snapshot: [1, 2] }"), ["snapshot - <2 bytes>"]);
        assert_eq!(changes("S { due: None }", "S { due: Some(t=1501000000ns) }"), ["due - Some(t=1.500000)"]);
    }

    struct Terms(usize, &'static [u64], Bytes);

    impl WatchedLog for Terms {
        fn indexes(&self) -> Range<usize> {
            self.0..self.0 + self.1.len()
        }

        fn entry(&self, index: usize) -> (u64, &Bytes) {
            (self.1[index - self.0], &self.2)
        }

        fn describe(&self, index: usize) -> String {
            format!("@{}", self.entry(index).0)
        }
    }

    #[test]
    fn a_log_is_compared_by_index() {
        let mut baseline = Baseline::default();
        let mut set = |first, terms| {
            baseline.log.update(&Terms(first, terms, Bytes::default()));
            listed(&baseline.update("S { log: <log> }", 0))
        };
        assert_eq!(set(1, &[1, 1, 1]), ["log - {}", "log 1 @1", "log 2 @1", "log 3 @1"]);
        assert_eq!(set(1, &[1, 2]), ["log 2 @2", "log 3 -"]);
        assert_eq!(set(2, &[2, 2]), ["log 1 -", "log 3 @2"]);
        assert_eq!(set(1, &[1, 2]), ["log 1 @1", "log 2 @2", "log 3 -"]);
        assert_eq!(set(9, &[]), ["log 1 -", "log 2 -"]);
    }

    #[test]
    fn the_fields_of_a_changed_element_are_known_even_if_its_text_is_abridged() {
        let padding = "x".repeat(TEXT_MAX);
        let mut baseline = Baseline::default();
        baseline
            .update(&format!("S {{ peers: [Peer {{ a: {padding}, next: 1, b: {padding} }}], term: 1 }}"), 0);
        assert_eq!(Vec::from_iter(baseline.element_fields.into_values()), [["a", "next", "b"]]);
    }
}
