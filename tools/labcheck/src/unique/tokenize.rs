//! Tokenizes a value into the writes that produced it.
//!
//! Read `mod.rs` first.

use crate::key_history::Op;

/// The values written to a key, treated as a uniquely decodable code.
pub(super) struct Tokenizer<'a> {
    /// Sorted, so the only token that can be a prefix of a string is the greatest one not exceeding it.
    tokens: Vec<Token<'a>>,
    /// True if nothing is ever appended, so that every value is a single token or empty.
    pub(super) is_whole: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Token<'a> {
    /// The leading bytes packed into an integer, so that most comparisons need not read the text.
    head: u64,
    text: &'a str,
    op: u32,
}

impl<'a> Tokenizer<'a> {
    /// Returns `None` if decoding could be ambiguous: a value is empty, is written twice, or is a prefix of another.
    /// Prefixes are harmless if there are no appends.
    pub(super) fn new(ops: &[Op<'a>]) -> Option<Tokenizer<'a>> {
        let mut tokens = Vec::with_capacity(ops.len());
        for (index, op) in ops.iter().enumerate().filter(|(_, op)| op.is_write()) {
            if op.value.is_empty() {
                return None;
            }
            tokens.push(Token { head: head(op.value), text: op.value, op: index as u32 });
        }
        tokens.sort_unstable();
        let is_whole = !ops.iter().any(Op::is_append);
        // A token that is a prefix of other tokens sorts immediately before one of them.
        let is_ambiguous = tokens.windows(2).any(|pair| {
            if is_whole { pair[0].text == pair[1].text } else { pair[1].text.starts_with(pair[0].text) }
        });
        (!is_ambiguous).then_some(Tokenizer { tokens, is_whole })
    }

    /// Returns the write whose value is a prefix of `text`.
    pub(super) fn first(&self, text: &str) -> Option<u32> {
        let head = head(text);
        let after = self.tokens.partition_point(|token| (token.head, token.text) <= (head, text));
        let token = self.tokens[after.checked_sub(1)?];
        let is_match = if self.is_whole { text == token.text } else { text.starts_with(token.text) };
        is_match.then_some(token.op)
    }
}

/// Returns a sort key for the first eight bytes of `text`.
fn head(text: &str) -> u64 {
    let mut bytes = [0; 8];
    let length = text.len().min(8);
    bytes[..length].copy_from_slice(&text.as_bytes()[..length]);
    u64::from_be_bytes(bytes)
}
