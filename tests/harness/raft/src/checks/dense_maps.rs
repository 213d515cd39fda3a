//! Vector-backed maps for dense keys: call numbers, servers, incarnations and terms.
//!
//! The checks do a lookup on nearly every event, and with these maps a lookup costs only a few instructions.

use std::cmp::Ordering;

use harness_core::Incarnation;

/// The item at `place`. Extends the list with default values if needed.
#[inline]
pub(crate) fn place_of<T: Default>(list: &mut Vec<T>, place: usize) -> &mut T {
    while list.len() <= place {
        list.push(T::default());
    }
    &mut list[place]
}

/// A value for each incarnation of each server.
#[derive(Debug)]
pub(super) struct PerIncarnation<V>(Vec<Vec<V>>);

/// A map whose keys increase over time, so nearly all lookups are for the most recent keys.
#[derive(Debug)]
pub(super) struct Recent<K, V = ()> {
    /// Sorted by key.
    items: Vec<(K, V)>,
}

/// A set that nearly always contains a single value, in which case it does not allocate.
#[derive(Debug)]
pub(super) struct Few<T> {
    first: Option<T>,
    others: Vec<T>,
}

impl<V: Default> PerIncarnation<V> {
    /// The value for `incarnation`, if any.
    #[inline]
    pub(super) fn get(&self, incarnation: Incarnation) -> Option<&V> {
        self.0.get(incarnation.server)?.get(incarnation.number as usize)
    }

    /// The value for `incarnation`, inserting the default if there is none.
    #[inline]
    pub(super) fn of(&mut self, incarnation: Incarnation) -> &mut V {
        place_of(place_of(&mut self.0, incarnation.server), incarnation.number as usize)
    }
}

impl<V> Default for PerIncarnation<V> {
    fn default() -> PerIncarnation<V> {
        PerIncarnation(Vec::new())
    }
}

impl<K: Ord, V> Recent<K, V> {
    /// The number of most recent keys that are searched linearly.
    const NEAR: usize = 8;

    #[inline]
    pub(super) fn get(&self, key: K) -> Option<&V> {
        self.find(&key).ok().map(|place| &self.items[place].1)
    }

    /// The value for `key`, inserting `make()` if there is none.
    #[inline]
    pub(super) fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        let place = self.find(&key).unwrap_or_else(|place| {
            self.items.insert(place, (key, make()));
            place
        });
        &mut self.items[place].1
    }

    /// Sets the value of `key` and returns the previous value.
    pub(super) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(place) => Some(std::mem::replace(&mut self.items[place].1, value)),
            Err(place) => {
                self.items.insert(place, (key, value));
                None
            }
        }
    }

    /// All keys and values, sorted by key.
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &(K, V)> {
        self.items.iter()
    }

    /// The position of `key`, or the position at which it would be inserted.
    #[inline]
    fn find(&self, key: &K) -> Result<usize, usize> {
        let far = self.items.len().saturating_sub(Self::NEAR);
        let mut place = self.items.len();
        while place > far {
            match self.items[place - 1].0.cmp(key) {
                Ordering::Less => return Err(place),
                Ordering::Equal => return Ok(place - 1),
                Ordering::Greater => place -= 1,
            }
        }
        self.items[..far].binary_search_by(|(known, _)| known.cmp(key))
    }
}

impl<K: Ord> Recent<K> {
    #[inline]
    pub(super) fn contains(&self, key: K) -> bool {
        self.find(&key).is_ok()
    }

    /// Adds `key`, and returns true if it is new.
    #[inline]
    pub(super) fn add(&mut self, key: K) -> bool {
        let place = self.find(&key);
        if let Err(place) = place {
            self.items.insert(place, (key, ()));
        }
        place.is_err()
    }
}

impl<K, V> Default for Recent<K, V> {
    fn default() -> Recent<K, V> {
        Recent { items: Vec::new() }
    }
}

impl<T: PartialEq> Few<T> {
    /// Adds a value unless it is already present.
    #[inline]
    pub(super) fn add(&mut self, value: T) {
        if self.first.is_none() {
            self.first = Some(value);
        } else if !self.contains(&value) {
            self.others.push(value);
        }
    }

    #[inline]
    pub(super) fn contains(&self, value: &T) -> bool {
        self.iter().any(|known| known == value)
    }

    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.first.iter().chain(&self.others)
    }
}

impl<T> Default for Few<T> {
    fn default() -> Few<T> {
        Few { first: None, others: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_recent_map_answers_as_any_map_does() {
        let (mut recent, mut map) = (Recent::default(), BTreeMap::new());
        for n in 0..2_000_u64 {
            // Keys mostly increase, but some arrive out of order.
            let key = n / 10 + (n * 7919) % 23;
            assert_eq!(recent.get(key), map.get(&key));
            assert_eq!(recent.insert(key, n), map.insert(key, n));
            let late = n / 20;
            assert_eq!(recent.get_or_insert_with(late, || n), map.entry(late).or_insert(n));
        }
        assert!(recent.iter().map(|(key, value)| (key, value)).eq(&map));
    }
}
