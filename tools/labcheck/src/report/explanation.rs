//! The explanation in a report of why no linearization exists.
//!
//! Each sentence must hold for every history that gets it. A history does not show causes, so none is suggested.
//!
//! Read `../proof.rs` first.

use super::source::{Piece, Shown, Source};
use crate::history::OpId;
use crate::proof::{Missed, Proof};

/// Explains why no valid order exists, one sentence per element.
pub(super) fn sentences(proof: &Proof, source: &impl Source) -> Vec<String> {
    match proof {
        Proof::NeverWritten { get, at } => never_written(source, *get, *at),
        Proof::DuplicateAppend { append, get } => duplicate_append(source, *append, *get),
        Proof::ShownTooOften { writes, get, begun_by } => shown_too_often(source, writes, *get, *begun_by),
        Proof::PutInside { put, get } => vec![format!(
            "{put} replaces the whole value, so {} can only appear at the start. But {get} returned it \
             after other data.",
            source.value(*put)
        )],
        Proof::Disagreement { first, second, shown_first, shown_second, lost } => {
            let mut sentences = disagreement(source, (*first, *second), (*shown_first, *shown_second));
            if let Some(lost) = lost {
                let get = if *shown_first == Some(*lost) { second } else { first };
                sentences.push(format!("{lost} completed before {get} was invoked, but {get} missed it."));
            }
            sentences
        }
        Proof::ExecutedAgain { append, first, second } => vec![
            format!(
                "{append} appended {} once, but both {first} and {second} observed it.",
                source.value(*append)
            ),
            "Their values start with different writes, so a put between them overwrote everything \
             appended earlier."
                .to_owned(),
        ],
        Proof::MissesAcknowledged { write, get, shown_by } => {
            misses_acknowledged(source, *write, *get, *shown_by)
        }
        Proof::MissesSeen { first, get, missed } => misses_seen(source, *first, *get, *missed),
        Proof::FutureRead { get, write } => vec![
            format!("{get} returned {}, which no writes invoked by then produce.", source.found(*get)),
            format!("{write} writes {}, but was invoked after {get} completed.", source.value(*write)),
        ],
        Proof::WriteOrder { first, second, get } => vec![
            returned_before(*first, *second),
            format!("{second} must come before {first}: {get} observed them in that order."),
        ],
        Proof::Lost { write, before: None, after, shown_by, .. } => {
            lost_at_the_start(source, *write, *after, *shown_by)
        }
        Proof::Lost { write, before: Some(before), after, shown_by, .. } => vec![
            returned_before(*before, *write),
            returned_before(*write, *after),
            format!(
                "But {write} cannot come between {before} and {after}: both are based on the same put{}, and no \
                 get observed {}.",
                see(shown_by.as_slice()),
                source.value(*write)
            ),
        ],
        Proof::OldEpoch { .. } => old_epoch(proof, source),
        Proof::DeniedSwap { swap, get } => denied_swap(source, *swap, *get),
        Proof::Gone { others, last, by_swap: true, .. } if is_rival(source, others, *last) => vec![
            format!("{} and {last} both replaced {}.", others[0], source.found(*last)),
            "But only one can have succeeded: nothing could restore it in between.".to_owned(),
        ],
        Proof::Gone { in_order: true, .. } => gone(proof, source),
        Proof::Gone { others, last, is_overlap: true, .. } => overlap(source, others[0], *last),
        Proof::Gone { others, last, .. } => {
            let wrong = format!("{last} cannot return {}", source.found(*last));
            whatever_the_order(source, others, *last, &wrong)
        }
        Proof::WrongCas { others, last } => {
            whatever_the_order(source, others, *last, &format!("{last} cannot find its expected value"))
        }
        Proof::NoOrder { operations } => no_order(source, operations),
    }
}

fn denied_swap(source: &impl Source, swap: OpId, get: OpId) -> Vec<String> {
    let value = source.found(get);
    if swap == get {
        return vec![
            format!("{swap} returned {value}, its own new value, instead of the previous one."),
            "No other writes invoked by then produce that value.".to_owned(),
        ];
    }
    vec![
        format!(
            "{get} returned {value}, the new value of {swap}. No other writes invoked by then produce it."
        ),
        format!("But {swap} returned {}, which means that its comparison failed.", source.found(swap)),
    ]
}

/// Returns true if `others` is a single swap that replaced the same value as `last` did.
fn is_rival(source: &impl Source, others: &[OpId], last: OpId) -> bool {
    let history = source.history();
    let replaced = |id| history.written_by(id).and(history.expected_by(id));
    matches!(others, [other] if replaced(*other).is_some() && replaced(*other) == replaced(last))
}

fn never_written(source: &impl Source, get: OpId, at: Option<usize>) -> Vec<String> {
    let mut sentences = vec![match at {
        None => format!("The writes invoked by then cannot produce the value that {get} returned."),
        Some(0) => format!("No sequence of the writes produces the value that {get} returned."),
        Some(at) => {
            format!(
                "After the first {at} bytes, the value that {get} returned contains data that was never written."
            )
        }
    }];
    sentences.extend(source.remark_on(get));
    sentences
}

fn duplicate_append(source: &impl Source, append: OpId, get: OpId) -> Vec<String> {
    let writes = source.writes_in(get).unwrap_or_default();
    let numbers = (1..).zip(&writes).filter(|(_, write)| **write == append);
    let numbers: Vec<String> = numbers.map(|(number, _)| number.to_string()).collect();
    let places = match numbers.len() {
        0 | 1 => "twice".to_owned(),
        _ => format!("more than once: as writes {} of {}", numbers.join(" and "), writes.len()),
    };
    vec![
        format!("{append} is the only write of {}, and it was invoked once.", source.value(append)),
        format!("But the value that {get} returned contains it {places}."),
    ]
}

fn shown_too_often(source: &impl Source, writes: &[OpId], get: OpId, begun_by: Option<OpId>) -> Vec<String> {
    let begins = begun_by.map(|put| {
        format!(
            "The value that {get} returned starts with {} ({put}), a put that overwrote all earlier writes.",
            source.value(put)
        )
    });
    let since = if begun_by.is_some() { "After that put and before" } else { "Before" };
    let value = writes.first().map(|write| source.value(*write)).unwrap_or_default();
    let (only, times) = match writes {
        [write] => (format!("{since} {get} completed, only {write} could have written {value}."), "twice"),
        _ => (
            format!("{since} {get} completed, only {} could have written {value}.", list(writes)),
            "more times than that",
        ),
    };
    begins
        .into_iter()
        .chain([only, format!("But the value that {get} returned contains it {times}.")])
        .collect()
}

fn disagreement(
    source: &impl Source,
    (first, second): (OpId, OpId),
    (shown_first, shown_second): (Option<OpId>, Option<OpId>),
) -> Vec<String> {
    let mut sentences = vec![
        "Appends only extend a value. So if two values start with the same put, or neither starts with a put, \
         one must be a prefix of the other."
            .to_owned(),
    ];
    sentences.push(match (shown_first, shown_second) {
        (Some(one), Some(other)) => format!(
            "But where {first} observed {} ({one}), {second} observed {} ({other}).",
            source.value(one),
            source.value(other)
        ),
        _ => format!("But that does not hold for the values of {first} and {second}."),
    });
    sentences
}

fn misses_acknowledged(source: &impl Source, write: OpId, get: OpId, shown_by: Option<OpId>) -> Vec<String> {
    let Some(shown_by) = shown_by else { return lost_at_the_start(source, write, get, None) };
    vec![
        returned_before(write, get),
        format!(
            "{get} must come before {write}: it did not observe {}. No put intervened, because {shown_by} \
             observed that write after the same put that {get} observed.",
            source.value(write)
        ),
    ]
}

fn misses_seen(source: &impl Source, first: OpId, get: OpId, missed: Option<Missed>) -> Vec<String> {
    let misses = match missed {
        Some(Missed::Write(write)) => {
            format!("it did not observe {} ({write}), but {first} did", source.value(write))
        }
        Some(Missed::Like(write)) => {
            format!("{first} returned the same value followed by {}", source.value(write))
        }
        None => format!("{first} observed more writes than {get} did"),
    };
    let no_put = match source.read(get) {
        Some("") => "Only a put can remove data, but no put wrote the empty value.".to_owned(),
        _ => format!(
            "Only a put can remove data, and the value then starts with that put's data. But {get}'s value starts like \
             {first}'s, and no second put wrote that prefix."
        ),
    };
    vec![returned_before(first, get), format!("{get} must come before {first}: {misses}."), no_put]
}

/// Explains that `write` completed before `after` was invoked, yet `after` precedes every put and misses the write.
/// If `after` is itself a write, the get `shown_by` observed it.
fn lost_at_the_start(source: &impl Source, write: OpId, after: OpId, shown_by: Option<OpId>) -> Vec<String> {
    let value = source.value(write);
    let reason = match shown_by {
        None => format!("it did not observe {value}, which no earlier put could have overwritten"),
        Some(get) => {
            format!("{get} observed it without {value}, which no earlier put could have overwritten")
        }
    };
    vec![returned_before(write, after), format!("{after} must come before {write}: {reason}.")]
}

fn old_epoch(proof: &Proof, source: &impl Source) -> Vec<String> {
    let Proof::OldEpoch { earlier, seen, last, puts: (old_put, put), shown_by, .. } = proof else {
        return Vec::new();
    };
    let mut sentences: Vec<String> =
        earlier.map(|(old, new)| returned_before(old, new)).into_iter().collect();
    sentences.push(returned_before(*seen, *last));
    let (see, value) = (see(shown_by), source.value(*put));
    sentences.push(match (earlier, old_put) {
        (Some((old, new)), Some(old_put)) => {
            let old = belong(source, &[*old, *last], *old_put);
            if [new, seen].iter().all(|id| *id == put) {
                format!("But {old}{see}, and {put} ({value}) replaces the whole value.")
            } else {
                let new = belong(source, &[*new, *seen], *put);
                format!(
                    "But {old}, and {new}{see}. Each put replaces the whole value: once the later one \
                     takes effect, nothing can be based on the earlier one."
                )
            }
        }
        _ if seen == put => {
            format!("{last} must come before {seen}: no put came before {last}{see}, and {seen} is a put.")
        }
        _ => format!(
            "{last} must come before {seen}: no put came before {last}{see}, but {put} ({value}) came before \
             {seen}."
        ),
    });
    sentences
}

/// States that the given operations, other than `put` itself, belong to the epoch that `put` began.
fn belong(source: &impl Source, ids: &[OpId], put: OpId) -> String {
    let mut others: Vec<OpId> = ids.iter().copied().filter(|id| *id != put).collect();
    others.sort_unstable();
    others.dedup();
    let verb = if others.len() == 1 { "is based" } else { "are based" };
    format!("{} {verb} on {put} ({})", list(&others), source.value(put))
}

/// Explains that `last` returned a value that could not have been written since the previous operation.
fn gone(proof: &Proof, source: &impl Source) -> Vec<String> {
    let Proof::Gone { others, last, before, open, after, .. } = proof else { return Vec::new() };
    let (other, value) = (others[0], source.found(*last));
    let mut sentences = vec![
        returned_before(other, *last),
        format!("{last} returned {value}, so that value must have been written between the two."),
    ];
    if let Some(open) = open {
        sentences.push(format!(
            "But the concurrent writes, such as {open}, cannot produce it from the state after {other}."
        ));
        return sentences;
    }
    sentences.push(nothing_in_progress(source, other, *last));
    if let Some(before) = before {
        sentences
            .push(format!("The most recent such write, {before}, completed before {other} was invoked."));
    } else if let Some(after) = after {
        sentences.push(format!("The next such write, {after}, was invoked after {last} completed."));
    }
    sentences
}

/// States that no write could have produced the value of `second` between the invocation of `first` and the
/// completion of `second`.
fn nothing_in_progress(source: &impl Source, first: OpId, second: OpId) -> String {
    let writes = source.last_writes();
    format!(
        "But no {writes} was in progress between the invocation of {first} and the completion of {second}."
    )
}

/// Explains that two concurrent reads would need a write between them, in either order.
fn overlap(source: &impl Source, one: OpId, other: OpId) -> Vec<String> {
    let way = |first: OpId, second: OpId| {
        let (value, nothing) = (source.found(second), nothing_in_progress(source, first, second));
        format!("If {first} comes first, {value} must be written before {second}. {nothing}")
    };
    vec![
        format!("{one} and {other} are concurrent, so either may come first."),
        way(one, other),
        way(other, one),
    ]
}

/// Describes how an operation fails if the state is wrong. Returns `None` for a write, which always succeeds, and for
/// an operation without a response.
fn impossible(source: &impl Source, id: OpId) -> Option<String> {
    let shown = source.show(id);
    shown.response.as_ref()?;
    let Some(Piece::Plain(text)) = shown.text.first() else { return None };
    match text.split(['(', ' ']).next() {
        Some("get" | "read" | "swap") => Some(format!("{id} cannot return {}", source.found(id))),
        Some("cas") => Some(format!("{id} cannot find its expected value")),
        _ => None,
    }
}

/// Explains that `last` is invalid however the other operations are ordered.
fn whatever_the_order(source: &impl Source, others: &[OpId], last: OpId, wrong: &str) -> Vec<String> {
    if let [other] = others
        && let (one, two) = (source.show(*other), source.show(last))
        && two.response.as_ref().is_none_or(|(event, _)| one.invocation.0 < *event)
        && one.response.as_ref().is_none_or(|(event, _)| two.invocation.0 < *event)
    {
        let again = match impossible(source, *other) {
            Some(wrong) => format!("If {last} comes first, {wrong}, for the same reason."),
            None => {
                format!("If {last} comes first, {wrong} either: the other writes cannot produce that value.")
            }
        };
        return vec![
            format!("{other} and {last} are concurrent, so either may come first."),
            format!("If {other} comes first, {wrong}: the concurrent writes cannot produce that value."),
            again,
        ];
    }
    if others.is_empty() {
        return vec![format!("{wrong}: no write invoked by then could have produced it.")];
    }
    let shown: Vec<_> = others.iter().chain([&last]).map(|&id| source.show(id)).collect();
    let pairs = shown.iter().flat_map(|one| shown.iter().map(move |other| (one, other)));
    let precedes = |one: &Shown, other: &Shown| {
        one.response.as_ref().is_some_and(|(event, _)| *event < other.invocation.0)
    };
    // Omit pairs that are implied by transitivity.
    let is_direct = |one: &Shown, other: &Shown| {
        precedes(one, other) && !shown.iter().any(|middle| precedes(one, middle) && precedes(middle, other))
    };
    let in_order = pairs.filter(|(one, other)| is_direct(one, other));
    let mut sentences: Vec<String> =
        in_order.take(4).map(|(one, other)| returned_before(one.id, other.id)).collect();
    sentences.push(format!(
        "The checker tried every order of these operations that respects real time, with any concurrent operations \
         in between. In each order that explains the others, {wrong}."
    ));
    sentences
}

fn no_order(source: &impl Source, operations: &[OpId]) -> Vec<String> {
    let Some((&last, others)) = operations.split_last() else { return Vec::new() };
    whatever_the_order(source, others, last, "one of them returns a different value")
}

fn returned_before(first: OpId, second: OpId) -> String {
    format!("{first} must come before {second}: it completed before {second} was invoked.")
}

/// Cites the gets that serve as evidence.
fn see(gets: &[OpId]) -> String {
    if gets.is_empty() { String::new() } else { format!(" (see {})", list(gets)) }
}

fn list(ids: &[OpId]) -> String {
    let names: Vec<String> = ids.iter().map(OpId::to_string).collect();
    match names.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
        None => String::new(),
    }
}
