//! Source code as a flat list of tokens.
//!
//! Working at the lexer level means that code inside macros needs no special handling, and that even unparsable text
//! is inspected. Nothing here is recursive, so any nesting depth is safe.

use std::str::FromStr;

use proc_macro2::token_stream::IntoIter;
use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};

/// A word, a literal, a lifetime or a punctuation mark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Token {
    /// The kind of token.
    pub(super) kind: Kind,
    /// The text of a word (without `r#`), literal or mark (`::` is a single mark); an apostrophe for lifetimes.
    pub(super) text: String,
    /// The 1-based line number.
    pub(super) line: usize,
}

/// The kinds of tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// An identifier or a keyword.
    Word,
    /// A number, a character or a string.
    Literal,
    /// For example, `'a`.
    Lifetime,
    /// Anything else, such as `::` or `{`.
    Mark,
}

impl Token {
    /// True if the token is this word.
    pub(super) fn is_word(&self, word: &str) -> bool {
        self.kind == Kind::Word && self.text == word
    }

    /// True if the token is this punctuation mark.
    pub(super) fn is_mark(&self, mark: &str) -> bool {
        self.kind == Kind::Mark && self.text == mark
    }

    /// True for an opening bracket of any kind.
    pub(super) fn opens_group(&self) -> bool {
        ["(", "[", "{"].iter().any(|mark| self.is_mark(mark))
    }
}

/// Splits a file into tokens. Returns `None` on a lexical error, which the compiler explains better.
pub(super) fn tokens_of(text: &str) -> Option<Vec<Token>> {
    let stream = TokenStream::from_str(text).ok()?;
    let mut tokens = Vec::new();
    let mut open: Vec<(IntoIter, &str, usize)> = vec![(stream.into_iter(), "", 0)];
    while let Some((inside, end, last_line)) = open.last_mut() {
        let Some(tree) = inside.next() else {
            if !end.is_empty() {
                tokens.push(mark(end, *last_line));
            }
            open.pop();
            continue;
        };
        let line = tree.span().start().line;
        match tree {
            TokenTree::Group(group) => {
                let (start, end) = marks_of(group.delimiter());
                tokens.push(mark(start, line));
                open.push((group.stream().into_iter(), end, group.span_close().start().line));
            }
            TokenTree::Literal(literal) => {
                tokens.push(Token { kind: Kind::Literal, text: literal.to_string(), line });
            }
            TokenTree::Ident(word) => match tokens.last_mut() {
                // The lexer splits a lifetime into an apostrophe and an identifier.
                Some(quote) if quote.is_mark("'") => quote.kind = Kind::Lifetime,
                _ => {
                    let text = word.to_string().trim_start_matches("r#").to_owned();
                    // A raw identifier is never a keyword.
                    let is_raw_keyword = word == "r#static" || word == "r#unsafe";
                    let text = if is_raw_keyword { word.to_string() } else { text };
                    tokens.push(Token { kind: Kind::Word, text, line });
                }
            },
            TokenTree::Punct(punct) => match tokens.as_mut_slice() {
                [.., colon] if colon.is_mark(": ") && punct.as_char() == ':' => colon.text = "::".into(),
                // An empty `::<>` in a path has no effect.
                [.., colons, open] if colons.is_mark("::") && open.is_mark("<") && punct.as_char() == '>' => {
                    tokens.truncate(tokens.len() - 2);
                }
                _ if punct.as_char() == ':' && punct.spacing() == Spacing::Joint => {
                    tokens.push(mark(": ", line));
                }
                _ => tokens.push(mark(&punct.as_char().to_string(), line)),
            },
        }
    }
    Some(tokens)
}

/// The tokens of a file, without those that depend on its comments or layout: doc comments, braces, commas and
/// semicolons, which rustfmt adds and removes. `None` on a lexical error.
pub fn normalized(text: &str) -> Option<Vec<String>> {
    let tokens = tokens_of(text)?;
    let texts = Vec::from_iter(tokens.iter().map(|token| token.text.as_str()));
    let (mut kept, mut rest) = (Vec::new(), &texts[..]);
    loop {
        rest = match rest {
            ["#", "[", "doc", "=", _, "]", rest @ ..] | ["#", "!", "[", "doc", "=", _, "]", rest @ ..] => {
                rest
            }
            ["{" | "}" | "," | ";", rest @ ..] => rest,
            [text, rest @ ..] => {
                kept.push(text.replace('\r', ""));
                rest
            }
            [] => return Some(kept),
        };
    }
}

/// The index of the bracket that closes the group around `start`.
pub(super) fn end_of_group(tokens: &[Token], start: usize) -> usize {
    let mut depth = 0_usize;
    for (at, token) in tokens.iter().enumerate().skip(start) {
        match token.text.as_str() {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" if depth == 0 => return at,
            ")" | "]" | "}" => depth -= 1,
            _ => {}
        }
    }
    tokens.len()
}

fn mark(text: &str, line: usize) -> Token {
    Token { kind: Kind::Mark, text: text.into(), line }
}

pub(super) fn marks_of(delimiter: Delimiter) -> (&'static str, &'static str) {
    match delimiter {
        Delimiter::Parenthesis => ("(", ")"),
        Delimiter::Brace => ("{", "}"),
        Delimiter::Bracket => ("[", "]"),
        Delimiter::None => ("", ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(text: &str) -> Vec<String> {
        tokens_of(text).unwrap().into_iter().map(|token| token.text).collect()
    }

    #[test]
    fn paths_lifetimes_and_raw_words_are_told_apart() {
        assert_eq!(texts("a::r#fs { b: ::c }"), ["a", "::", "fs", "{", "b", ":", "::", "c", "}"]);
        assert_eq!(texts("&'static r#static"), ["&", "'", "r#static"]);
        assert_eq!(tokens_of("a\n(\n)").unwrap().last().unwrap().line, 3);
        assert_eq!(tokens_of("\"never closed"), None);
        assert_eq!(tokens_of("( ]"), None);
    }

    #[test]
    fn no_nesting_is_too_deep() {
        let depth = 200_000;
        let text = "(".repeat(depth) + &")".repeat(depth);
        assert_eq!(tokens_of(&text).unwrap().len(), 2 * depth);
    }
}
