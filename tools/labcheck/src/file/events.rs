//! Reads a history from a file.
//!
//! Read `edn.rs` first.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::edn::Value;
use super::format::{self, Entries, Place};
use crate::history::{KvHistory, KvInput, OpId};

/// An error on one line of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineError {
    /// The line number, starting at 1.
    pub line: usize,
    /// What was expected and what was found.
    pub message: String,
}

/// The history in a file.
///
/// A register is a key whose value is a number or a word, as written in the file; the empty string represents `nil`.
pub(super) struct FileHistory {
    /// Each event is labelled with its line.
    pub(super) history: KvHistory,
    /// The line number of each event, starting at 1. An event is moved down if that line is taken by an earlier one.
    pub(super) lines: Vec<usize>,
    pub(super) object: Object,
    /// The value that each compare-and-set expects. The history records these operations as puts.
    pub(super) expected: BTreeMap<OpId, String>,
    /// Maps non-numeric register values to the numbers that represent them.
    words: BTreeMap<String, i64>,
}

impl FileHistory {
    /// The number that represents a register value; `None` for `nil`.
    pub(super) fn number_of(&self, value: &str) -> Option<i64> {
        value.parse().ok().or_else(|| self.words.get(value).copied())
    }

    /// The value that a number represents.
    pub(super) fn value_of(&self, number: i64) -> String {
        let word = self.words.iter().find(|(_, known)| **known == number);
        word.map_or_else(|| number.to_string(), |(word, _)| word.clone())
    }
}

/// The kind of object in a file: key-value store keys, or registers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Object {
    KeyValue,
    Register,
}

const FUNCTIONS: &str = ":get, :put, :append, :read, :write or :cas";
const PAIR: &str = "two values such as [1 2] as :value";

const ABOUT_PAIRS: &str = "\
A pair in :value is read as [key value], as in Jepsen's `independent`, so a read
is invoked with [key nil]. If the pair itself is the register's value, write it
as a string, such as \"1 10\".";

const ABOUT_TRANSACTIONS: &str =
    "A history has either transactions, which labtxn checks, or single operations.";

/// The process that writes the initial value of each register.
const FIRST_WRITER: u64 = u32::MAX as u64;

/// Parses a file. `first` is the initial value of registers, in place of `nil`.
pub(super) fn read(text: &str, first: Option<&str>) -> Result<FileHistory, LineError> {
    let mut reader = Reader { first: first.map(str::to_owned), ..Reader::default() };
    format::events(text, |place, entries| reader.event(place, &Fields(entries)))
        .map_err(|(line, message)| LineError { line, message })?;
    let Reader { history, lines, expected, words, object: Some((object, _)), .. } = reader else {
        let message = "expected at least one event such as {:process 0, :type :invoke, :f :get, :key \"x\", \
                       :value nil}, found none in the whole file";
        return Err(LineError { line: 1, message: message.to_owned() });
    };
    Ok(FileHistory { history, lines, object, expected, words })
}

#[derive(Default)]
struct Reader {
    history: KvHistory,
    lines: Vec<usize>,
    expected: BTreeMap<OpId, String>,
    words: BTreeMap<String, i64>,
    /// The initial value of registers, and the registers initialized so far.
    first: Option<String>,
    started: BTreeSet<String>,
    /// The pending operation of each process.
    open: BTreeMap<u64, Open>,
    /// The kind of object, and the event that determined it.
    object: Option<(Object, Place)>,
}

/// A pending operation, as written in the file.
struct Open {
    id: OpId,
    place: Place,
    function: String,
    key: String,
    /// The `:value` of a write.
    written: Option<Value>,
}

/// The fields of one event.
struct Fields(Entries);

impl Reader {
    fn event(&mut self, place: Place, fields: &Fields) -> Result<(), String> {
        let process = match fields.get("process") {
            Some(Value::Int(process)) if *process >= 0 => *process as u64,
            // Other keywords denote injected faults and similar events.
            Some(Value::Keyword(_)) => return Ok(()),
            other => return Err(expected(":process with a non-negative integer", other)),
        };
        let function = fields.keyword("f", FUNCTIONS)?;
        let object = object_of(function)?;
        match self.object {
            Some((known, first)) if known != object => {
                let functions = match known {
                    Object::KeyValue => ":get, :put or :append",
                    Object::Register => ":read, :write or :cas",
                };
                return Err(format!("expected {functions} as on {first}, found :{function}"));
            }
            Some(_) => {}
            None => self.object = Some((object, place)),
        }
        match fields.keyword("type", ":invoke, :ok, :fail or :info")? {
            "invoke" => self.invoke(place, process, function, fields),
            end @ ("ok" | "fail" | "info") => self.end(place, process, (function, end), fields),
            other => Err(format!("expected :type to be :invoke, :ok, :fail or :info, found :{other}")),
        }
    }

    fn invoke(&mut self, place: Place, process: u64, function: &str, fields: &Fields) -> Result<(), String> {
        if let Some(open) = self.open.get(&process) {
            return Err(format!(
                "expected the completion of the operation that process {process} invoked on {}, \
                 found another :invoke",
                open.place
            ));
        }
        let (pair_key, value) = key_and_value(function, fields.get("value").unwrap_or(&Value::Nil));
        let mut old = None;
        let input = match (function, value) {
            ("get" | "read", _) => KvInput::Get,
            ("put", Value::Text(text)) => KvInput::Put(text.clone()),
            ("append", Value::Text(text)) => KvInput::Append(text.clone()),
            ("write", value) if register_value(value).is_some() => {
                KvInput::Put(self.known(register_value(value).unwrap_or_default()))
            }
            ("cas", Value::List(items)) => {
                let pair = match &items[..] {
                    [before, new] => register_value(before).zip(register_value(new)),
                    _ => None,
                };
                let Some((before, new)) = pair else { return Err(expected(PAIR, Some(value))) };
                old = Some(self.known(before));
                KvInput::Put(self.known(new))
            }
            ("put" | "append", other) => return Err(expected("a quoted string as :value", Some(other))),
            ("write", other) => return Err(expected("a number or a word as :value", Some(other))),
            (_, other) => return Err(expected(PAIR, Some(other))),
        };
        let key = match fields.get("key").or(pair_key) {
            Some(key) => key_text(key)?,
            None if object_of(function)? == Object::Register => String::new(),
            None => return Err(expected(":key with a quoted string", None)),
        };
        let written = (input != KvInput::Get).then(|| value.clone());
        self.start(&key);
        self.begin_event(Some(place));
        let id = self.history.invoke(process, &key, input);
        self.expected.extend(old.map(|old| (id, old)));
        self.open.insert(process, Open { id, place, function: function.to_owned(), key, written });
        Ok(())
    }

    /// Writes a register's initial value before its first operation.
    fn start(&mut self, key: &str) {
        let is_register = self.object.is_some_and(|(object, _)| object == Object::Register);
        let Some(first) = self.first.clone().filter(|_| is_register && self.started.insert(key.to_owned()))
        else {
            return;
        };
        let first = self.known(first);
        self.begin_event(None);
        let id = self.history.invoke(FIRST_WRITER, key, KvInput::Put(first));
        self.begin_event(None);
        self.history.ok(id, Some(String::new()));
    }

    /// Interns a register value, so that it can be represented by a number.
    fn known(&mut self, value: String) -> String {
        // The empty string represents nil.
        if !value.is_empty() && value.parse::<i64>().is_err() && !self.words.contains_key(&value) {
            self.words.insert(value.clone(), i64::MIN + self.words.len() as i64);
        }
        value
    }

    fn end(
        &mut self,
        place: Place,
        process: u64,
        (function, end): (&str, &str),
        fields: &Fields,
    ) -> Result<(), String> {
        let Some(open) = self.open.remove(&process) else {
            return Err(format!("expected an :invoke of process {process} before this, found :{end}"));
        };
        let as_invoked =
            |what: &str, found: &str| Err(format!("expected {what} as on {}, found {found}", open.place));
        if open.function != function {
            return as_invoked(&format!(":f :{}", open.function), &format!(":{function}"));
        }
        let (pair_key, value) = key_and_value(function, fields.get("value").unwrap_or(&Value::Nil));
        if let Some(key) = fields.get("key").or(pair_key).map(key_text).transpose()?
            && key != open.key
        {
            return match fields.get("key") {
                Some(_) => as_invoked(&format!(":key {:?}", open.key), &format!("{key:?}")),
                None if open.key.is_empty() => as_invoked("no key", &format!("{key:?}\n{ABOUT_PAIRS}")),
                None => as_invoked(&format!("the key {:?}", open.key), &format!("{key:?}\n{ABOUT_PAIRS}")),
            };
        }
        // On failure, `:value` may describe the error. On success, it must match the written value if present.
        if let ("ok", Some(written)) = (end, &open.written)
            && ![&Value::Nil, &Value::Text(String::new()), written].contains(&value)
        {
            return as_invoked(&format!(":value {}", written.shown()), &value.shown());
        }
        self.begin_event(Some(place));
        match end {
            "ok" => {
                let returned = returned(function, value)?;
                let returned = if function == "read" { self.known(returned) } else { returned };
                self.history.ok(open.id, Some(returned));
            }
            "fail" => self.history.fail(open.id),
            _ => self.history.unknown(open.id),
        }
        Ok(())
    }

    /// Labels the next event. The write of a register's initial value has no place.
    fn begin_event(&mut self, place: Option<Place>) {
        self.history.stamp(place.map_or_else(|| "the start".to_owned(), |place| place.to_string()));
        let free = self.lines.last().map_or(0, |last| last + 1);
        self.lines.push(place.map_or(0, |place| place.line.max(free)));
    }
}

impl Fields {
    fn get(&self, name: &str) -> Option<&Value> {
        let mut entries = self.0.iter();
        entries.find(|(key, _)| matches!(key, Value::Keyword(key) if key == name)).map(|(_, value)| value)
    }

    fn keyword(&self, name: &str, choices: &str) -> Result<&str, String> {
        match self.get(name) {
            Some(Value::Keyword(word)) => Ok(word),
            other => Err(expected(&format!(":{name} with one of {choices}"), other)),
        }
    }
}

fn object_of(function: &str) -> Result<Object, String> {
    match function {
        "get" | "put" | "append" => Ok(Object::KeyValue),
        "read" | "write" | "cas" => Ok(Object::Register),
        "txn" => Err(format!("expected single operations, found :txn\n{ABOUT_TRANSACTIONS}")),
        other => Err(format!("expected :f to be {FUNCTIONS}, found :{other}")),
    }
}

/// Parses the value that an operation returned; the empty string for a write.
fn returned(function: &str, value: &Value) -> Result<String, String> {
    match (function, value) {
        ("get", Value::Text(text)) => Ok(text.clone()),
        ("read", value) if register_value(value).is_some() => Ok(register_value(value).unwrap_or_default()),
        ("get" | "read", Value::Nil) => Ok(String::new()),
        ("get", other) => Err(expected("nil or a quoted string as :value", Some(other))),
        ("read", other) => Err(expected("nil, a number or a word as :value", Some(other))),
        _ => Ok(String::new()),
    }
}

/// A register value as written in the file; `None` if it is not a scalar.
fn register_value(value: &Value) -> Option<String> {
    match value {
        Value::Int(_) | Value::Text(_) | Value::Keyword(_) | Value::Other(_) => Some(value.shown()),
        Value::Nil | Value::List(_) | Value::Map(_) => None,
    }
}

/// Splits the `[key value]` pair that Jepsen's `independent` produces.
fn key_and_value<'a>(function: &str, value: &'a Value) -> (Option<&'a Value>, &'a Value) {
    match value {
        Value::List(items) => match &items[..] {
            [key, value @ (Value::List(_) | Value::Nil)] if function == "cas" => (Some(key), value),
            [key, value] if ["read", "write"].contains(&function) => (Some(key), value),
            _ => (None, value),
        },
        _ => (None, value),
    }
}

/// Parses a key. Non-string keys are identified by their textual form.
fn key_text(key: &Value) -> Result<String, String> {
    match key {
        Value::Text(text) => Ok(text.clone()),
        Value::Int(_) | Value::Keyword(_) | Value::Other(_) => Ok(key.shown()),
        other => Err(expected("a quoted string as :key", Some(other))),
    }
}

fn expected(what: &str, found: Option<&Value>) -> String {
    format!("expected {what}, found {}", found.map_or_else(|| "none".to_owned(), Value::shown))
}

impl fmt::Display for LineError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "line {}: {}", self.line, self.message)
    }
}

impl std::error::Error for LineError {}
