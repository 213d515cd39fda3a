//! Changes one number in a server's output, for the property test `staff/ci/wrong-numbers`.
//!
//! That script wraps each output of the reference in these functions. A run changes one number at one place in the code,
//! once or from then on. The choice depends only on the test and the seed.

use std::any::type_name;
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::panic::Location;

use labrpc::codec::{decode_foreign, encode};
use labrpc::rng;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ApplyMsg, Configuration, PersistentState};

/// Numbers are looked for within this many bytes of either end of a value.
const REACH: usize = 40;

/// A place in the code, and the type that it outputs.
type Site = (&'static Location<'static>, &'static str);

#[derive(Clone, Copy)]
struct Mistake {
    site: Site,
    /// The number's distance in bytes from the start of the encoded value, or from its end.
    distance: usize,
    is_from_end: bool,
    change: fn(u64) -> u64,
    is_repeated: bool,
}

#[derive(Default)]
struct Run {
    /// For each site, its outputs so far, or `None` if the site makes no mistake in this run.
    outputs: BTreeMap<Site, Option<u64>>,
    mistake: Option<Mistake>,
}

thread_local! {
    /// Each simulation has an OS thread of its own.
    static RUN: RefCell<Run> = RefCell::default();
}

/// A random number below `limit`. All tests use the same seeds, so the test's name is mixed in.
fn draw(limit: usize) -> usize {
    let mut mixed = rng::next_u64();
    for byte in std::env::args().skip(1).flat_map(String::into_bytes) {
        mixed = (mixed.rotate_left(23) ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }
    (mixed >> 32) as usize % limit
}

impl Mistake {
    fn at(site: Site) -> Mistake {
        let changes: [fn(u64) -> u64; 6] = [
            |_| 0,
            |n| n.wrapping_sub(1),
            |n| n.wrapping_add(1),
            |_| u64::MAX - 1,
            |_| u64::MAX,
            |_| u32::MAX.into(),
        ];
        let distance = if draw(2) == 0 { draw(6) } else { draw(REACH) };
        Mistake {
            site,
            distance,
            is_from_end: draw(3) == 0,
            change: changes[draw(6)],
            is_repeated: draw(2) == 0,
        }
    }

    /// Returns `None` unless a number starts at this mistake's distance.
    fn apply<T: DeserializeOwned>(&self, bytes: &[u8]) -> Option<T> {
        let start =
            if self.is_from_end { bytes.len().checked_sub(self.distance + 1)? } else { self.distance };
        let (before, rest) = bytes.split_at_checked(start)?;
        let (old, length) = [1, 3, 5, 9].into_iter().find_map(|length| {
            let old: u64 = decode_foreign(rest.get(..length)?).ok()?;
            Some((old, length))
        })?;
        let with =
            |number: u64| decode_foreign::<T>(&[before, &encode(&number), &rest[length..]].concat()).ok();
        // A length, a tag or a byte of a text cannot be the maximum.
        with(u64::MAX)?;
        with((self.change)(old))
    }
}

/// Returns a copy of `value` with a wrong number, if this is the run's mistake.
#[track_caller]
pub fn changed<T: Serialize + DeserializeOwned>(value: &T) -> Option<T> {
    let site = (Location::caller(), type_name::<T>());
    RUN.with_borrow_mut(|run| {
        if let Some(mistake) = run.mistake {
            return if mistake.is_repeated && mistake.site == site {
                mistake.apply(&encode(value))
            } else {
                None
            };
        }
        let outputs = run.outputs.entry(site).or_insert_with(|| (draw(4) == 0).then_some(0)).as_mut()?;
        *outputs += 1;
        // A site with few outputs gets nearly as many mistakes as a busy one.
        if draw(2 * *outputs as usize) != 0 {
            return None;
        }
        let bytes = encode(value);
        for _ in 0..REACH {
            let mistake = Mistake::at(site);
            if let Some(wrong) = mistake.apply(&bytes) {
                run.mistake = Some(mistake);
                return Some(wrong);
            }
        }
        None
    })
}

/// Like [`changed`], but otherwise returns `value`.
#[track_caller]
pub fn within<T: Serialize + DeserializeOwned>(value: T) -> T {
    changed(&value).unwrap_or(value)
}

/// Like [`within`].
#[track_caller]
pub fn applied(message: ApplyMsg) -> ApplyMsg {
    match message {
        ApplyMsg::Command { index, command } => ApplyMsg::Command { index: within(index), command },
        ApplyMsg::Snapshot { index, term, snapshot } => {
            let (index, term) = within((index, term));
            ApplyMsg::Snapshot { index, term, snapshot }
        }
    }
}

/// Like [`within`].
#[track_caller]
pub fn voters(configuration: Configuration) -> Configuration {
    let voters: Vec<usize> = configuration.voters().collect();
    Configuration::new(within(voters).into_iter().map(|voter| voter.min(Configuration::ID_LIMIT - 1)))
}

/// Like [`within`].
#[track_caller]
pub fn saved(state: &PersistentState) -> Cow<'_, PersistentState> {
    let last_term = state.log.last().map(|entry| entry.term);
    let numbers = (state.current_term, state.voted_for, state.last_included, last_term);
    let Some((current_term, voted_for, last_included, last_term)) = changed(&numbers) else {
        return Cow::Borrowed(state);
    };
    let mut log = state.log.clone();
    if let (Some(entry), Some(term)) = (log.last_mut(), last_term) {
        entry.term = term;
    }
    Cow::Owned(PersistentState { current_term, voted_for, log, last_included })
}
