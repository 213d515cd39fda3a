//! A model of values and sessions, which labs 3 and 4 share.

use std::collections::BTreeMap;

use kv_types::{ClientId, SwapArgs, Write};

/// The values, and each client's last operation.
#[derive(Clone, Default, PartialEq)]
pub struct Store {
    values: BTreeMap<String, String>,
    sessions: BTreeMap<ClientId, Session>,
}

#[derive(Clone, PartialEq)]
struct Session {
    number: u64,
    key: String,
    progress: Progress,
}

#[derive(Clone, PartialEq)]
enum Progress {
    Begun,
    /// A retry of a get may return any value that the key has had since.
    Read(Vec<String>),
    Written,
    Swapped {
        found: String,
        is_match: bool,
    },
}

impl Store {
    /// The value of `key`; empty if it is missing.
    pub fn value(&self, key: &str) -> String {
        self.values.get(key).cloned().unwrap_or_default()
    }

    /// Changes a value, without a session.
    pub fn apply(&mut self, key: &str, write: &Write) {
        let value = match write {
            Write::Put(new) => new.clone(),
            Write::Append(more) => self.value(key) + more,
        };
        for session in self.sessions.values_mut() {
            if let Progress::Read(values) = &mut session.progress
                && session.key == key
            {
                values.push(value.clone());
            }
        }
        self.values.insert(key.into(), value);
    }

    /// True if `client` has begun an operation after `number`.
    pub fn has_moved_on(&self, client: ClientId, number: u64) -> bool {
        self.sessions.get(&client).is_some_and(|session| session.number > number)
    }

    /// Records that `client` has sent this operation. Returns true if it has already been executed.
    pub fn begin(&mut self, client: ClientId, number: u64, key: &str) -> bool {
        if self.sessions.get(&client).is_none_or(|session| session.number < number) {
            self.sessions.insert(client, Session { number, key: key.into(), progress: Progress::Begun });
        }
        self.sessions[&client].progress != Progress::Begun
    }

    /// Executes a get, and returns the values that it may return.
    pub fn get(&mut self, client: ClientId, number: u64, key: &str) -> Vec<String> {
        self.begin(client, number, key);
        if let Progress::Read(values) = &self.sessions[&client].progress {
            return values.clone();
        }
        let values = vec![self.value(key)];
        self.finish(client, Progress::Read(values.clone()));
        values
    }

    /// Executes a write, unless it is a duplicate.
    pub fn write(&mut self, client: ClientId, number: u64, key: &str, write: &Write) {
        if !self.begin(client, number, key) {
            self.apply(key, write);
            self.finish(client, Progress::Written);
        }
    }

    /// Executes a swap, unless it is a duplicate, and returns its reply.
    pub(super) fn swap(&mut self, args: &SwapArgs) -> String {
        self.begin(args.client, args.number, &args.key);
        if let Progress::Swapped { found, .. } = &self.sessions[&args.client].progress {
            return found.clone();
        }
        let found = self.value(&args.key);
        let is_match = found == args.expected;
        if is_match {
            self.apply(&args.key, &Write::Put(args.new.clone()));
        }
        self.finish(args.client, Progress::Swapped { found: found.clone(), is_match });
        found
    }

    fn finish(&mut self, client: ClientId, progress: Progress) {
        self.sessions.get_mut(&client).expect("its operation has begun").progress = progress;
    }

    /// For coverage: the kinds of state that belong to `key`.
    pub fn kinds_at(&self, key: &str) -> Vec<&'static str> {
        let mut kinds = Vec::new();
        if let Some(value) = self.values.get(key) {
            kinds.push(if value.is_empty() { "an empty value" } else { "a value" });
        }
        for session in self.sessions.values().filter(|session| session.key == key) {
            kinds.push(match session.progress {
                Progress::Begun => "a rejected operation",
                Progress::Read(_) => "a get's session",
                Progress::Written => "a write's session",
                Progress::Swapped { is_match: true, .. } => "a successful swap's reply",
                Progress::Swapped { is_match: false, .. } => "a failed swap's reply",
            });
        }
        kinds
    }
}
