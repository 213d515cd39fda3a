//! The report on a file. Transactions are named T1, T2 and so on, in the order of their first events.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use labcheck::text::{count, wrap};
use labtxn::{Anomaly, Dependency, Names, Operation, Status, Undecided, Verdict, Witness};

use crate::elle::File;

/// The maximum width of a report, chosen to fit a terminal.
const WIDTH: usize = 80;

/// The most edges of a cycle, and the most operations of a transaction, that a report shows.
const MOST_EDGES: usize = 50;
const MOST_OPERATIONS: usize = 12;

/// The number of elements shown at each end of a long list.
const LIST_END: usize = 3;

const WITHOUT_REAL_TIME: &str = "The file has no :invoke events, so only serializability was checked. \
    Real-time order and the order within each process were not.";

/// Explains `verdict`, which must be that of the file's history.
pub(crate) fn report(mut file: File, verdict: &Verdict) -> String {
    let model = if file.has_real_time { "strictly serializable" } else { "serializable" };
    let mut lines = match verdict {
        Verdict::Valid(order) => valid(&file, model, order),
        Verdict::Invalid(witness) => invalid(&file, model, witness),
        Verdict::Undecided(undecided) => no_verdict(&file, undecided),
    };
    if !file.has_real_time {
        lines.extend(paragraph(WITHOUT_REAL_TIME));
    } else if let Verdict::Invalid(witness) = verdict {
        lines.extend(paragraph(&about_serializability(&mut file, witness)));
    }
    lines.join("\n")
}

fn paragraph(text: &str) -> Vec<String> {
    wrap(text, WIDTH, "")
}

fn name(index: usize) -> String {
    format!("T{}", index + 1)
}

fn names(anomaly: Anomaly) -> String {
    format!("{} ({})", anomaly.description(), anomaly.name())
}

fn valid(file: &File, model: &str, order: &[usize]) -> Vec<String> {
    let with = |status| file.history.iter().filter(|transaction| transaction.status == status).count();
    let (committed, aborted, unknown) =
        (with(Status::Committed), with(Status::Aborted), with(Status::Unknown));
    let mut lines = vec![
        format!("History is {model}."),
        format!("Transactions: {committed} committed, {aborted} aborted, {unknown} with an unknown outcome."),
    ];
    lines.extend(paragraph(&match order.len() {
        0 => "No transaction is known to have taken effect, so this verdict says nothing.".to_owned(),
        length => {
            format!("Replaying {} in a serial order reproduced every read.", count(length, "transaction"))
        }
    }));
    let (unread, appends) = unread_appends(file, order);
    if unread > 0 {
        lines.extend(paragraph(&format!(
            "No read shows {unread} of the {} that took effect. Their order is not observable, and their loss \
             would go unnoticed. To check them, end the history with a read of every key.",
            count(appends, "append")
        )));
    }
    lines
}

/// The number of appends in a valid serial order that no read shows, and the number of all its appends.
fn unread_appends(file: &File, order: &[usize]) -> (usize, usize) {
    // The appends to each key since its last read.
    let (mut unread, mut appends) = (BTreeMap::<&str, usize>::new(), 0);
    for transaction in order.iter().map(|&index| &file.history[index]) {
        for operation in &transaction.operations {
            match operation {
                Operation::Append { key, .. } => {
                    *unread.entry(key).or_default() += 1;
                    appends += 1;
                }
                Operation::Read { key, .. } if transaction.status == Status::Committed => {
                    unread.remove(key.as_str());
                }
                Operation::Read { .. } => {}
            }
        }
    }
    (unread.values().sum(), appends)
}

fn no_verdict(file: &File, undecided: &Undecided) -> Vec<String> {
    let mut lines = paragraph(&format!("History is UNDECIDED: {undecided}."));
    lines.push(String::new());
    let mut listing = Listing::new(file);
    for index in BTreeSet::from(undecided.transactions) {
        lines.extend(listing.transaction(index, std::slice::from_ref(&undecided.key)));
    }
    lines.push(String::new());
    lines.extend(paragraph(
        "The checker found no anomaly. For a verdict, append each element to a key at most once.",
    ));
    lines
}

fn invalid(file: &File, model: &str, witness: &Witness) -> Vec<String> {
    let edges = witness.edges.len();
    let mut lines = paragraph(&format!("History is NOT {model}: {}", names(witness.anomaly)));
    lines.push(String::new());
    // The sentences may also name readers outside the cycle.
    let named = RefCell::new(BTreeSet::new());
    let sentences = witness.sentences(&file.history, &|index| {
        named.borrow_mut().insert(index);
        name(index)
    });
    let mut listed = named.into_inner();
    if edges > MOST_EDGES {
        listed = witness.transactions[..=MOST_EDGES].iter().copied().collect();
    }
    let keys = witness.keys();
    let mut listing = Listing::new(file);
    for index in listed {
        lines.extend(listing.transaction(index, &keys));
    }
    lines.push(String::new());
    lines.push("Why no serial order exists:".to_owned());
    lines.extend(sentences.iter().take(MOST_EDGES).flat_map(|sentence| wrap(sentence, WIDTH, "  ")));
    if edges > MOST_EDGES {
        lines.push(format!("  ... and so on: the cycle has {edges} edges."));
    }
    if !witness.is_shortest {
        lines.extend(paragraph("A shorter cycle may exist: the search for one reached its limit."));
    }
    lines
}

/// Says whether real-time order is needed to refute the history. This removes the completion times from `file`.
fn about_serializability(file: &mut File, witness: &Witness) -> String {
    let may_need_real_time = witness.anomaly == Anomaly::LostAppend
        || witness.edges.iter().any(|edge| edge.dependency == Dependency::RealTime);
    if !may_need_real_time {
        return "The proof does not use real-time order, so the history is not serializable.".to_owned();
    }
    file.history.iter_mut().for_each(|transaction| transaction.completed = None);
    match labtxn::check(&file.history) {
        Verdict::Valid(_) => "If real-time order is ignored, the history is serializable.".to_owned(),
        Verdict::Invalid(other) => {
            format!(
                "Even if real-time order is ignored, the history is not serializable: {}.",
                names(other.anomaly)
            )
        }
        Verdict::Undecided(_) => "If real-time order is ignored, the history is undecided.".to_owned(),
    }
}

/// Formats the transactions of one report.
struct Listing<'a> {
    file: &'a File,
    names: Names<'a>,
    /// The long lists so far that share each shortened form.
    lists: BTreeMap<String, Vec<&'a [String]>>,
}

impl<'a> Listing<'a> {
    fn new(file: &'a File) -> Listing<'a> {
        Listing { file, names: Names::new(&file.history), lists: BTreeMap::new() }
    }

    /// Describes a transaction, with its operations on `keys`, which are sorted.
    fn transaction(&mut self, index: usize, keys: &[String]) -> Vec<String> {
        let file = self.file;
        let (transaction, origin) = (&file.history[index], &file.origins[index]);
        let process = origin.process.map(|process| format!("process {process}  ")).unwrap_or_default();
        let end = origin.end.map(|end| format!(" to {end}")).unwrap_or_default();
        let status = match transaction.status {
            Status::Committed => "committed",
            Status::Aborted => "aborted",
            Status::Unknown => "outcome unknown",
        };
        let heading = format!("{}  {process}{status}  {}{end}", name(index), origin.start);
        let is_involved =
            |operation: &&Operation| keys.binary_search_by(|key| key.as_str().cmp(operation.key())).is_ok();
        let involved = transaction.operations.iter().filter(is_involved).take(MOST_OPERATIONS);
        let mut operations: Vec<String> =
            involved.map(|each| self.operation(each, transaction.status)).collect();
        let others = transaction.operations.len() - operations.len();
        if others > 0 {
            operations.push(format!("({} not shown)", count(others, "operation")));
        }
        let operations = operations.iter().flat_map(|operation| wrap(operation, WIDTH, "      "));
        wrap(&heading, WIDTH, "  ").into_iter().chain(operations).collect()
    }

    fn operation(&mut self, operation: &'a Operation, status: Status) -> String {
        let key = self.names.of(operation.key());
        match operation {
            Operation::Append { element, .. } => format!("append({key}, {})", self.names.of(element)),
            Operation::Read { .. } if status != Status::Committed => format!("read({key})"),
            Operation::Read { elements, .. } => format!("read({key}) -> {}", self.list(elements)),
        }
    }

    /// Formats a list. A long one gets a number if it would read like a different one before it.
    fn list(&mut self, elements: &'a [String]) -> String {
        let joined =
            |part: &[String]| part.iter().map(|each| self.names.of(each)).collect::<Vec<_>>().join(" ");
        if elements.len() <= 3 * LIST_END {
            return format!("[{}]", joined(elements));
        }
        let start = joined(&elements[..LIST_END]);
        let end = joined(&elements[elements.len() - LIST_END..]);
        let short = format!("[{start} ({} more) {end}]", elements.len() - 2 * LIST_END);
        let alike = self.lists.entry(short.clone()).or_default();
        let place = alike.iter().position(|list| *list == elements).unwrap_or(alike.len());
        if place == alike.len() {
            alike.push(elements);
        }
        if place == 0 { short } else { format!("{short} (variant {})", place + 1) }
    }
}
