//! Formats the values that traced code passes to its probes.
//!
//! That can run the student's `Debug`. If it panics, waits, prints or otherwise takes part in the run, the rerun is spoilt.
//! Its type is then reported, so that the next rerun can leave it out.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};
use std::ops::Range;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use labrpc::watching::Value;
use labtrace::variables::abridged;
use parking_lot::Mutex;

use super::Budget;
use crate::abbreviation::abbreviated;

/// The number of characters to which a value is abridged.
const LENGTH_MAX: usize = 160;

/// The same before padding is abbreviated. A request with a long key fits.
const RAW_LENGTH_MAX: usize = 420;

/// The number of texts whose short forms are remembered.
const KNOWN_MAX: usize = 1_000;

/// The text of a value whose type is left out.
const UNFORMATTABLE: &str = "<its `Debug` failed>";

/// What a diagnostic rerun records.
#[derive(Clone, Default)]
pub(crate) struct Inspection {
    /// `None` leaves out the watched variables.
    pub(crate) budget: Option<Budget>,
    /// When Raft's variables are not compared.
    pub(crate) gap: Range<Duration>,
    /// The activations whose steps and values are recorded.
    pub(crate) activations: BTreeSet<usize>,
    /// The types that are not formatted.
    pub(crate) faulty_types: Vec<&'static str>,
    /// The type that is being formatted. It stays set if that has spoilt the rerun.
    pub(crate) suspect: Arc<Mutex<Option<&'static str>>>,
    /// The source line at which a `Debug` first panicked.
    pub(crate) panicked: Arc<Mutex<Option<String>>>,
}

pub(super) struct ValueFormatter {
    inspection: Inspection,
    is_formatting: Cell<bool>,
    is_disturbed: Cell<bool>,
    /// Recent texts, each with whether it was cut, and their short forms.
    shortened: RefCell<BTreeMap<(String, bool), Arc<str>>>,
}

impl ValueFormatter {
    pub(super) fn new(inspection: Inspection) -> ValueFormatter {
        ValueFormatter {
            inspection,
            is_formatting: Cell::new(false),
            is_disturbed: Cell::new(false),
            shortened: RefCell::default(),
        }
    }

    /// Call this when something happens in the run. Returns true if a value's `Debug` has caused it.
    pub(super) fn note_activity(&self) -> bool {
        self.is_disturbed.update(|was| was || self.is_formatting.get());
        self.is_formatting.get()
    }

    pub(super) fn is_formatting(&self) -> bool {
        self.is_formatting.get()
    }

    /// Writes a value's `Debug` text. `None` if that panics.
    pub(super) fn write(&self, text: &mut impl Write, value: &dyn fmt::Debug) -> Option<fmt::Result> {
        let result = panic::catch_unwind(AssertUnwindSafe(|| write!(text, "{value:?}")));
        if result.is_err()
            && let Some(line) = labrpc::take_caught_panic()
        {
            self.inspection.panicked.lock().get_or_insert(line);
        }
        result.ok()
    }

    /// The text of a value, unless it is not worth showing. `clock` returns the virtual time, which every operation advances.
    pub(super) fn format<T: PartialEq>(&self, value: &dyn Value, clock: impl Fn() -> T) -> Option<Arc<str>> {
        let name = value.type_name();
        // These stand for a server's whole state, and using a guard counts as an access to it.
        if name.starts_with("&mut ") || name.contains("Guard<") || self.is_disturbed.get() {
            return None;
        }
        if self.inspection.faulty_types.contains(&name) {
            return Some(UNFORMATTABLE.into());
        }
        let (mut text, before) = (Truncated::default(), clock());
        *self.inspection.suspect.lock() = Some(name);
        self.is_formatting.set(true);
        let result = self.write(&mut text, &value);
        self.is_formatting.set(false);
        if result.is_none() || clock() != before || self.is_disturbed.get() {
            self.is_disturbed.set(true);
            return None;
        }
        *self.inspection.suspect.lock() = None;
        let is_cut = text.length > RAW_LENGTH_MAX;
        if !is_cut && result != Some(Ok(())) {
            return Some(UNFORMATTABLE.into());
        }
        Some(self.shortened(text.text, is_cut))
    }

    /// A loop passes the same values again and again, and shortening one takes longer than formatting it.
    fn shortened(&self, text: String, is_cut: bool) -> Arc<str> {
        let mut known = self.shortened.borrow_mut();
        if known.len() == KNOWN_MAX {
            known.clear();
        }
        let short = known.entry((text, is_cut)).or_insert_with_key(|(text, _)| match is_cut {
            // The length of a repetition that was cut short is unknown.
            true => abridged(text, LENGTH_MAX).into(),
            false => abridged(&abbreviated(text), LENGTH_MAX).into(),
        });
        short.clone()
    }
}

/// A buffer that fails after [`RAW_LENGTH_MAX`] characters, which ends even a `Debug` that would print forever.
#[derive(Default)]
struct Truncated {
    text: String,
    length: usize,
}

impl Write for Truncated {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        for character in piece.chars() {
            self.length += 1;
            if self.length > RAW_LENGTH_MAX {
                return Err(fmt::Error);
            }
            self.text.push(if character.is_control() { ' ' } else { character });
        }
        Ok(())
    }
}
