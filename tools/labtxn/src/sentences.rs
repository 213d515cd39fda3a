//! Puts verdicts into words.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use labcheck::text::quoted;

use crate::history::{OpId, Transaction, operations};
use crate::verdict::{Fact, Undecided, Witness};

/// The most columns that a key or an element takes up.
const ROOM: usize = 32;

impl Witness {
    /// One sentence per edge of the cycle, or the sentences that prove another anomaly. They are not wrapped.
    ///
    /// `history` is the one that was checked. `name` names a transaction by its index; it is also called for a
    /// transaction outside the cycle if that one's read proves the order of two appends.
    pub fn sentences(&self, history: &[Transaction], name: &dyn Fn(usize) -> String) -> Vec<String> {
        let writer = Writer { history, name, names: Names::new(history) };
        self.facts.iter().map(|fact| writer.sentence(*fact)).collect()
    }
}

struct Writer<'a> {
    history: &'a [Transaction],
    name: &'a dyn Fn(usize) -> String,
    names: Names<'a>,
}

impl Writer<'_> {
    fn sentence(&self, fact: Fact) -> String {
        let who = |id: OpId| (self.name)(id.transaction);
        let key = |id: OpId| format!("key {}", self.names.of(id.get(self.history).key()));
        let at = |id: OpId, position: usize| self.names.of(&id.get(self.history).elements()[position]);
        let element = |id: OpId| at(id, 0);
        let appended = |id: OpId| format!("{} appended {} to {}", who(id), element(id), key(id));
        let read_key = |id: OpId| format!("{} read {}", who(id), key(id));
        let precedes = |from: OpId, to: OpId| format!("{} must precede {}", who(from), who(to));
        match fact {
            Fact::WriteWrite { earlier, later, read, is_later_read } => {
                let (first, second) = (element(earlier), element(later));
                let seen = match is_later_read {
                    true => "them in that order".to_owned(),
                    false => format!("{first} without {second}"),
                };
                let both = format!("{}, {} appended {second}", appended(earlier), who(later));
                format!("{}: {both}, and {} read {seen}.", precedes(earlier, later), who(read))
            }
            Fact::WriteRead { append, read } => {
                format!("{}: {}, and {} read it.", precedes(append, read), appended(append), who(read))
            }
            Fact::ReadWrite { read, append, is_ever_read } => {
                let missed = format!("{} without {}", read_key(read), element(append));
                let never = if is_ever_read { "" } else { " and no read shows" };
                format!("{}: {missed}, which {} appended{never}.", precedes(read, append), who(append))
            }
            Fact::RealTime { earlier, later } => {
                let (earlier, later) = ((self.name)(earlier), (self.name)(later));
                format!("{earlier} must precede {later}: {earlier} completed before {later} was invoked.")
            }
            Fact::Shows { read, position } => format!("{} and saw {}.", read_key(read), at(read, position)),
            Fact::ShowsAt { read, position } => {
                format!("{} and saw {} at position {}.", read_key(read), at(read, position), position + 1)
            }
            Fact::ShowsAgain { read, position, times } => {
                format!(
                    "{} and saw a list that contains {} {}.",
                    read_key(read),
                    at(read, position),
                    how_often(times)
                )
            }
            Fact::ShowsBefore { read, first, second } => {
                format!("{} and saw {} before {}.", read_key(read), element(first), element(second))
            }
            Fact::ShowsWithout { read, shown, missing } => {
                let (shown, missing) = (element(shown), element(missing));
                format!("{} and saw {shown}, but no read shows {missing}.", read_key(read))
            }
            Fact::EndsWith { read, append } => {
                format!("{} and saw a list that ends with {}.", read_key(read), element(append))
            }
            Fact::NeverAppended => "No transaction appended that element to that key.".to_owned(),
            Fact::Diverged => "Lists only grow, so one read must be a prefix of the other.".to_owned(),
            Fact::Aborted { append } => format!("{}, but aborted.", appended(append)),
            Fact::AppendedOnly { append, times } => {
                let first = if times == 1 { "" } else { "first " };
                format!("It was appended only {}, {first}by {}.", how_often(times), who(append))
            }
            Fact::AppendedInOrder { first, second } => {
                format!("{}, and then {}.", appended(first), element(second))
            }
            Fact::AppendedBefore { first, second } => {
                let later = format!("{}, which appended {}", who(second), element(second));
                format!("{} and committed before {later}, was invoked.", appended(first))
            }
            Fact::MissedOwn { append, read } => {
                format!("{}, and then read {} without it.", appended(append), key(read))
            }
            Fact::ReadOwnEarly { read, append } => {
                format!("{} and saw {}, which it appended only later.", read_key(read), element(append))
            }
        }
    }
}

fn how_often(times: usize) -> String {
    match times {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        3 => "three times".to_owned(),
        _ => format!("{times} times"),
    }
}

/// Formats a key or an element for a report: an integer or an EDN keyword as it is, and anything else quoted, escaped
/// and shortened.
pub fn shown(text: &str) -> String {
    let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    // The command keeps the quotes of a string such as "1", to distinguish it from the number.
    let inner = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(text);
    let is_bare = inner.parse::<i128>().is_ok() || inner.strip_prefix(':').is_some_and(is_name);
    if is_bare && text.len() <= ROOM { text.to_owned() } else { quoted(text, ROOM) }
}

/// Formats the keys and elements of one history like [`shown`], but numbers those that would then read the same.
#[derive(Clone, Debug)]
pub struct Names<'a> {
    /// The texts that share each shortened form, sorted.
    alike: BTreeMap<String, Vec<&'a str>>,
}

impl<'a> Names<'a> {
    /// Collects the long keys and elements of `history`.
    pub fn new(history: &'a [Transaction]) -> Names<'a> {
        let mut long = BTreeSet::new();
        for (_, operation) in operations(history) {
            let texts = operation.elements().iter().map(String::as_str).chain([operation.key()]);
            long.extend(texts.filter(|text| text.escape_debug().count() + 2 > ROOM || text.contains('…')));
        }
        let mut alike = BTreeMap::<String, Vec<&str>>::new();
        for text in long {
            alike.entry(shown(text)).or_default().push(text);
        }
        Names { alike }
    }

    /// Formats a key or an element of the history.
    pub fn of(&self, text: &str) -> String {
        let short = shown(text);
        let alike = self.alike.get(&short).filter(|alike| alike.len() > 1);
        match alike.and_then(|alike| alike.binary_search(&text).ok()) {
            Some(place) => format!("{short} (value {})", place + 1),
            None => short,
        }
    }
}

impl fmt::Display for Undecided {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} was appended to key {} more than once, so the reads do not determine the order of writes",
            shown(&self.element),
            shown(&self.key)
        )
    }
}
