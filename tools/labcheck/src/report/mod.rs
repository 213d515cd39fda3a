//! Reports on the history of a key-value store. Students read them in the terminal and paste them into requests for
//! help.
//!
//! Read this file first, then `layout.rs`. The wording is in `explanation.rs`; the other files draw timelines and
//! shorten text.
//!
//! A report is self-contained. It has at most 25 lines of up to 100 columns, or more lines if its operations need more
//! than four. Reports on files are 80 columns wide. The parts always appear in the same order: the verdict, the
//! operations in the proof, why no valid order exists, the longest linearizable prefix, and a timeline. As in Jepsen,
//! an operation is "invoked" and "completes".

mod drawing;
mod explanation;
mod layout;
mod prefix;
mod source;
pub(crate) mod text;
mod values;

use crate::dispatch::Objects;
use crate::history::{KvHistory, KvInput, KvOperation, KvOutcome, OpId};
use crate::key_history::KeyHistory;
use crate::kv::{self, KvVerdict, KvWitness};
use crate::verdict::Verdict;

use source::label;
use text::quoted;

pub use layout::{Background, Sections};
pub(crate) use layout::{Page, linearizable, undecided};
pub(crate) use source::{Piece, Source};
pub(crate) use values::Tokens;

/// Formats the verdict that [`check_kv`](crate::check_kv) returned for `history`.
///
/// The report is self-contained plain text: at most 25 lines of at most 100 columns, or more if the operations need over four
/// lines. Operations are numbered from 1 in invocation order. Events are identified by their labels (see
/// [`KvHistory::stamp`]) or, if unlabelled, by their numbers (`@17`). The witness must come from this history;
/// otherwise the report is meaningless, but the function does not panic.
pub fn report_kv(history: &KvHistory, verdict: &KvVerdict) -> String {
    report_kv_with(history, verdict, None)
}

/// Like [`report_kv`], but adds what the caller knows about the cause.
pub fn report_kv_with(history: &KvHistory, verdict: &KvVerdict, background: Option<&Background>) -> String {
    report_kv_in(history, verdict, background, 100)
}

/// Like [`report_kv_with`], but wraps lines at `width` columns.
pub fn report_kv_in(
    history: &KvHistory,
    verdict: &KvVerdict,
    background: Option<&Background>,
    width: usize,
) -> String {
    match verdict {
        Verdict::Linearizable => linearizable("KV history", history.len(), kv::split(history).len()),
        Verdict::Undecided(reason) => undecided("KV history", reason),
        Verdict::Illegal(witness) => {
            lay_out(history, witness, background, width, |page, source| page.text(source))
        }
    }
}

/// Like [`report_kv_in`], but returns the sections separately.
pub fn report_kv_sections(history: &KvHistory, witness: &KvWitness, width: usize) -> Sections {
    lay_out(history, witness, None, width, |page, source| page.sections(source, 0))
}

/// Like [`report_kv_in`], for a run whose events are shown separately. It has no prefix, no timeline and no final newline.
/// `known.seen` has one fact per line, and `known.cause` is empty unless the run proves the cause.
pub fn report_kv_observed(
    history: &KvHistory,
    witness: &KvWitness,
    known: &Background,
    width: usize,
) -> String {
    lay_out(history, witness, None, width, |page, source| page.text_with_observations(source, known))
}

/// Describes the longest linearizable prefix of a register's history in a file, unless finding it takes too long.
pub(crate) fn longest_prefix<'a, O: Objects<'a>>(
    history: &KvHistory,
    key: &KeyHistory<'a>,
    objects: &O,
) -> Vec<String> {
    let prefix = prefix::longest_prefix(key, objects, |event| label(history, event));
    prefix.map(|(_, sentences)| sentences).unwrap_or_default()
}

/// Prepares the page for a witness, and passes it to `format`.
fn lay_out<T>(
    history: &KvHistory,
    witness: &KvWitness,
    background: Option<&Background>,
    width: usize,
    format: impl FnOnce(&Page<'_>, &KvSource<'_>) -> T,
) -> T {
    let keys = kv::split(history);
    let empty = KeyHistory::default();
    let key = keys.iter().find(|(key, _)| *key == witness.key).map_or(&empty, |(_, key)| key);
    let mut tokens = Tokens::new(&key.ops);
    for id in witness.proof.quoted() {
        let written = history.get(id).and_then(|operation| operation.input.written()).map(String::as_str);
        for value in [history.expected_by(id), written, history.found_by(id)].into_iter().flatten() {
            tokens.note_shown(value);
        }
    }
    let page = Page {
        subject: match alias(&witness.key) {
            Some(alias) => format!("KV history of key {alias} = {}", quoted(&witness.key, 32)),
            None => format!("KV history of key {}", quoted(&witness.key, 32)),
        },
        operations: history.operations().filter(|operation| operation.key == witness.key).count(),
        proof: &witness.proof,
        prefix: prefix::sentences(history, key, &mut tokens, |event| label(history, event)),
        background,
        width,
    };
    format(&page, &KvSource { history, tokens: &tokens })
}

/// The width of the longest key that each operation repeats, with its quotes.
const KEY_WIDTH: usize = 14;

/// The name for a key that would leave no room for the values. A witness has only one key.
fn alias(key: &str) -> Option<&'static str> {
    (format!("{key:?}").chars().count() > KEY_WIDTH).then_some("K")
}

pub(crate) struct KvSource<'a> {
    pub(crate) history: &'a KvHistory,
    pub(crate) tokens: &'a Tokens<'a>,
}

impl Source for KvSource<'_> {
    fn history(&self) -> &KvHistory {
        self.history
    }

    fn call(&self, id: OpId, operation: &KvOperation) -> Vec<Piece> {
        let expected = self.history.expected_by(id);
        let name = match &operation.input {
            _ if expected.is_some() => "swap",
            KvInput::Get => "get",
            KvInput::Put(_) => "put",
            KvInput::Append(_) => "append",
        };
        let plain = |text: &str| Piece::Plain(text.to_owned());
        let mut call = vec![Piece::Plain(format!(
            "{name}({}",
            alias(&operation.key).map_or_else(|| quoted(&operation.key, KEY_WIDTH), String::from)
        ))];
        for value in expected.into_iter().chain(operation.input.written().map(String::as_str)) {
            call.extend([plain(", "), Piece::Value(value.to_owned())]);
        }
        call.push(plain(")"));
        call
    }

    fn result(&self, value: &str) -> Piece {
        Piece::Value(value.to_owned())
    }

    fn quoted(&self, value: &str, room: usize) -> String {
        self.tokens.elided(value, room)
    }

    fn last_writes(&self) -> &'static str {
        match self.history.has_swaps() {
            true => "put of that value, and no swap or append that produces it,",
            false => "put of that value, and no append of a suffix of it,",
        }
    }

    fn writes_in(&self, read: OpId) -> Option<Vec<OpId>> {
        self.tokens.writes_in(self.read(read)?)
    }

    fn remark_on(&self, read: OpId) -> Option<String> {
        let value = self.read(read)?;
        let key = &self.history.get(read)?.key;
        let failed = self.history.operations().position(|operation| {
            let is_shown = |written: &String| !written.is_empty() && value.contains(written);
            operation.outcome == KvOutcome::Failed
                && operation.key == *key
                && operation.input.written().is_some_and(is_shown)
        });
        let id = OpId::at(failed?);
        Some(format!("It contains {}, the value of {id}, but {id} failed.", self.value(id)))
    }
}
