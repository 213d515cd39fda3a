//! Two models: a single key in a key-value store, and a register with compare-and-set.
//!
//! Read `model.rs` first.

use std::marker::PhantomData;

use super::model::Model;
use crate::history::KvInput;

/// A single key in a key-value store. Its value is initially empty, and every write succeeds.
///
/// Gets return the value; writes return the empty string.
#[derive(Clone, Copy, Debug, Default)]
pub struct KvModel<'a>(PhantomData<&'a str>);

/// A register with compare-and-set. It initially has no value.
#[derive(Clone, Copy, Debug, Default)]
pub struct RegisterModel;

/// A request to read or write a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterInput {
    /// Reads the value.
    Read,
    /// Replaces the value.
    Write(i64),
    /// A compare-and-set with the expected value and the new value. If the register held a different value, the
    /// operation failed and does not belong in the history.
    Cas(i64, i64),
}

impl<'a> Model for KvModel<'a> {
    type State = Box<str>;
    type Input = KvInput<&'a str>;
    type Output = &'a str;

    fn initial(&self) -> Box<str> {
        "".into()
    }

    fn step(&self, state: &Box<str>, input: &KvInput<&'a str>, output: Option<&&'a str>) -> Option<Box<str>> {
        match input {
            KvInput::Get => output.is_none_or(|value| **value == **state).then(|| state.clone()),
            KvInput::Put(value) => Some((*value).into()),
            KvInput::Append(value) => {
                let mut longer = String::with_capacity(state.len() + value.len());
                longer.push_str(state);
                longer.push_str(value);
                Some(longer.into())
            }
        }
    }

    fn is_read(&self, input: &KvInput<&'a str>) -> bool {
        *input == KvInput::Get
    }

    fn state_after(&self, input: &KvInput<&'a str>, output: Option<&&'a str>) -> Option<Box<str>> {
        match input {
            KvInput::Get => output.map(|value| (*value).into()),
            KvInput::Put(value) => Some((*value).into()),
            KvInput::Append(_) => None,
        }
    }

    fn may_follow(&self, state: &Box<str>, input: &KvInput<&'a str>, value: &&'a str) -> bool {
        *input != KvInput::Get || value.starts_with(&**state)
    }

    fn may_start(&self, write: &KvInput<&'a str>, _: &KvInput<&'a str>, value: &&'a str) -> bool {
        matches!(write, KvInput::Put(first) if value.starts_with(first))
    }

    fn may_lead(
        &self,
        state: &Box<str>,
        write: &KvInput<&'a str>,
        _: &KvInput<&'a str>,
        value: &&'a str,
    ) -> bool {
        match write {
            KvInput::Get => false,
            KvInput::Put(first) => value.starts_with(first),
            KvInput::Append(more) => value.strip_prefix(&**state).is_some_and(|rest| rest.starts_with(more)),
        }
    }

    fn always_succeeds(&self, input: &KvInput<&'a str>) -> bool {
        *input != KvInput::Get
    }

    /// Checks whether a sequence of appends can produce the rest of the value.
    fn may_build(
        &self,
        state: Option<&Box<str>>,
        writes: &[&KvInput<&'a str>],
        _: &KvInput<&'a str>,
        value: &&'a str,
    ) -> bool {
        let starts = writes.iter().filter_map(|write| match write {
            KvInput::Put(first) if value.starts_with(first) => Some(first.len()),
            _ => None,
        });
        let mut ends: Vec<usize> = state.map(|state| state.len()).into_iter().chain(starts).collect();
        let mut next = 0;
        while let Some(&end) = ends.get(next) {
            if end == value.len() {
                return true;
            }
            next += 1;
            for write in writes {
                if let KvInput::Append(more) = write
                    && value.get(end..).is_some_and(|rest| rest.starts_with(more))
                    && !ends.contains(&(end + more.len()))
                {
                    ends.push(end + more.len());
                }
            }
        }
        false
    }

    fn writes_overwrite(&self) -> bool {
        true
    }

    fn size(&self, state: &Box<str>) -> usize {
        size_of_val(state) + state.len()
    }
}

impl Model for RegisterModel {
    type State = Option<i64>;
    type Input = RegisterInput;
    /// Reads return the value, if the register has one. Writes return `None`.
    type Output = Option<i64>;

    fn initial(&self) -> Option<i64> {
        None
    }

    fn step(
        &self,
        state: &Option<i64>,
        input: &RegisterInput,
        output: Option<&Option<i64>>,
    ) -> Option<Option<i64>> {
        match input {
            RegisterInput::Read => output.is_none_or(|value| value == state).then_some(*state),
            RegisterInput::Write(value) => Some(Some(*value)),
            RegisterInput::Cas(old, new) => (*state == Some(*old)).then_some(Some(*new)),
        }
    }

    /// A compare-and-set that replaces a value with itself changes nothing in any state that allows it.
    fn is_read(&self, input: &RegisterInput) -> bool {
        match input {
            RegisterInput::Read => true,
            RegisterInput::Write(_) => false,
            RegisterInput::Cas(old, new) => old == new,
        }
    }

    fn state_after(&self, input: &RegisterInput, output: Option<&Option<i64>>) -> Option<Option<i64>> {
        match input {
            RegisterInput::Read => output.copied(),
            RegisterInput::Write(new) | RegisterInput::Cas(_, new) => Some(Some(*new)),
        }
    }

    fn always_succeeds(&self, input: &RegisterInput) -> bool {
        matches!(input, RegisterInput::Write(_))
    }

    fn may_follow(&self, state: &Option<i64>, input: &RegisterInput, output: &Option<i64>) -> bool {
        self.step(state, input, Some(output)).is_some()
    }

    fn may_start(&self, write: &RegisterInput, input: &RegisterInput, output: &Option<i64>) -> bool {
        match write {
            RegisterInput::Read => false,
            RegisterInput::Write(new) | RegisterInput::Cas(_, new) => {
                self.may_follow(&Some(*new), input, output)
            }
        }
    }

    fn writes_overwrite(&self) -> bool {
        true
    }
}
