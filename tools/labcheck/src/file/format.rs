//! Finds the events in a file, in any of the supported formats.
//!
//! Read `edn.rs` first, then `events.rs`, which reads the events.

use std::fmt::{self, Display};

use super::edn::{Mistake, Parser, Value};

/// The supported formats, for error messages.
const FORMATS: &str = "expected a history in one of these formats:
  {:process 0, :type :invoke, :f :read, :value nil}   EDN maps
  [{:process 0, ...} {:process 0, ...}]               a vector of events
  INFO jepsen.util - 0 :invoke :read nil              Jepsen log or history.txt
";

/// Characters that separate the logger name from the event.
const AFTER_LOGGER: [char; 4] = [' ', '\t', ':', '-'];

/// An example event for error messages.
const EXAMPLE: &str = "{:process 0, :type :invoke, :f :get, :key \"k\", :value nil}";

/// The entries of an event's map.
pub type Entries = Vec<(Value, Value)>;

/// Where an event starts.
#[derive(Clone, Copy, Default)]
pub struct Place {
    /// The line number, starting at 1.
    pub line: usize,
    /// The number of earlier events that start on the same line.
    earlier: usize,
}

impl Place {
    /// The place of the next event, which starts on `line`.
    fn next(self, line: usize) -> Place {
        Place { line, earlier: if line == self.line { self.earlier + 1 } else { 0 } }
    }

    fn mistake(self, message: String) -> Mistake {
        match self.earlier {
            0 => (self.line, message),
            earlier => (self.line, format!("event {}: {message}", earlier + 1)),
        }
    }
}

impl Display for Place {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.earlier {
            0 => write!(formatter, "line {}", self.line),
            earlier => write!(formatter, "line {}, event {}", self.line, earlier + 1),
        }
    }
}

/// Passes each event to `take`, in order.
///
/// # Errors
///
/// The first syntax error, or the first error from `take`. If the format is not supported, the error lists the
/// supported formats.
pub(super) fn events(
    text: &str,
    mut take: impl FnMut(Place, Entries) -> Result<(), String>,
) -> Result<(), Mistake> {
    let Some((line, start)) = Parser::new(text, 1).upcoming()? else { return Ok(()) };
    if is_json(start) {
        return Err((line, format!("{FORMATS}found JSON, which is supported only for transactions")));
    }
    if start.starts_with(['[', '(', '{', '#']) {
        return in_edn(Parser::new(start, line), &mut take);
    }
    let lines = (line..).zip(start.lines().map(str::trim));
    let lines = lines.filter(|(_, line)| !line.starts_with(';') && !line.starts_with("#_"));
    let mut logged = lines.filter_map(|(number, line)| Some((number, in_log(line)?))).peekable();
    if logged.peek().is_none() {
        return Err((line, format!("{FORMATS}found {}", first_word(start))));
    }
    logged.try_for_each(|(number, event)| in_edn(Parser::new(&event, number), &mut take))
}

/// Passes each event of a history to `take`, in order. The history may be in EDN, in JSON, or a Jepsen log.
///
/// # Errors
///
/// The first syntax error, or the first error from `take`.
pub fn read_events(
    text: &str,
    mut take: impl FnMut(Place, Entries) -> Result<(), String>,
) -> Result<(), Mistake> {
    match Parser::new(text, 1).upcoming()? {
        Some((line, start)) if is_json(start) => in_edn(Parser::json(start, line), &mut take),
        _ => events(text, take),
    }
}

/// The value of an event's field.
pub fn field<'a>(entries: &'a Entries, name: &str) -> Option<&'a Value> {
    entries.iter().find(|(key, _)| key.name() == Some(name)).map(|(_, value)| value)
}

/// True if an event belongs to a named process, such as `:nemesis`, and not to a client.
pub fn is_nemesis(entries: &Entries) -> bool {
    match field(entries, "process") {
        Some(Value::Keyword(_)) => true,
        Some(Value::Text(name)) => name == "nemesis",
        _ => false,
    }
}

/// True if the first client event of a history is a transaction: its `:f` is `:txn`, or it has no `:f` and its `:value`
/// is a vector.
pub fn has_transactions(text: &str) -> bool {
    let mut is_transaction = false;
    // An error stops the reader. Syntax errors are reported when the history is checked.
    let _ = read_events(text, |_, entries| {
        if is_nemesis(&entries) {
            return Ok(());
        }
        is_transaction = match field(&entries, "f") {
            None | Some(Value::Nil) => matches!(field(&entries, "value"), Some(Value::List(_))),
            Some(function) => function.name() == Some("txn"),
        };
        Err(String::new())
    });
    is_transaction
}

/// Reads EDN maps, which may be wrapped in vectors or lists. A run that was killed leaves its vector open, so the last
/// bracket may be missing.
fn in_edn(
    mut parser: Parser<'_>,
    take: &mut impl FnMut(Place, Entries) -> Result<(), String>,
) -> Result<(), Mistake> {
    let (mut place, mut closing) = (Place::default(), None);
    while let Some((line, rest)) = parser.upcoming()? {
        let brackets = [('[', ']'), ('(', ')')].into_iter().find(|(opening, _)| rest.starts_with(*opening));
        if closing.map_or(brackets.is_some(), |end: char| rest.starts_with(end)) {
            closing = brackets.map(|(_, end)| end);
            parser.advance();
            continue;
        }
        place = place.next(line);
        let no_event = |found| place.mistake(format!("expected an event, such as {EXAMPLE}, found {found}"));
        // An event may be preceded by a tag.
        if !rest.starts_with(['{', '#']) {
            return Err(no_event(first_word(rest)));
        }
        // After a missing quote or bracket, the parser notices the error only on a later line.
        let value = parser.next_value().map_err(|(found_on, message)| match found_on == line {
            true => place.mistake(message),
            false => (found_on, format!("{message}\nin the event that starts on {place}")),
        })?;
        let Value::Map(entries) = value else { return Err(no_event(value.shown())) };
        take(place, entries).map_err(|message| place.mistake(message))?;
    }
    Ok(())
}

fn first_word(text: &str) -> String {
    text.split_whitespace().next().unwrap_or_default().chars().take(20).collect()
}

/// True if the text starts with a JSON object, recognized by a string key followed by a colon.
fn is_json(text: &str) -> bool {
    let object =
        text.trim_start_matches(|letter: char| letter == '[' || letter.is_whitespace()).strip_prefix('{');
    let key = object.and_then(|object| object.trim_start().strip_prefix('"'));
    key.and_then(|key| key.split_once('"')).is_some_and(|(_, rest)| rest.trim_start().starts_with(':'))
}

/// Extracts the event (process, type, function and value) from a log line. It may stand alone or follow `jepsen.util`
/// and a separator, which varies between Jepsen releases. Returns `None` for all other lines.
fn in_log(line: &str) -> Option<String> {
    let event = match line.find("jepsen.") {
        Some(start) => {
            let logged = line[start..].trim_start_matches(|letter: char| !AFTER_LOGGER.contains(&letter));
            // Older releases log additional fields before the dash.
            logged.split_once(" - ").map_or(logged, |(_, event)| event).trim_start_matches(AFTER_LOGGER)
        }
        None => line,
    };
    let mut words = event.split_whitespace();
    let (process, kind, function) = (words.next()?, words.next()?, words.next()?);
    let is_event = process.parse::<u64>().is_ok() && [":invoke", ":ok", ":fail", ":info"].contains(&kind);
    if !is_event || !function.starts_with(':') {
        return None;
    }
    // For a failure or a timeout, the rest of the line is the reason.
    let value = match kind {
        ":invoke" | ":ok" => words.collect::<Vec<_>>().join(" "),
        _ => String::new(),
    };
    let value = if value.is_empty() { "nil" } else { &value };
    Some(format!("{{:process {process}, :type {kind}, :f {function}, :value {value}}}"))
}
