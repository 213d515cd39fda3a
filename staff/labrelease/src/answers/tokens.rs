//! Extracts Rust tokens from any text: source code, commented-out code, Markdown, patches, JSON or HTML.
//!
//! A Rust lexer would skip comments and reject the rest. This one drops prose, and the punctuation that comments, quotes
//! and patches use, so the same code gives the same tokens wherever it appears.

use std::ops::{Range, RangeInclusive};

/// The characters that may precede code in a comment, a block quote or a patch.
const LINE_PREFIX: [char; 9] = [' ', '\t', '/', '*', '!', '#', '>', '+', '-'];

/// The punctuation that is kept. Rustfmt adds and removes commas.
const PUNCTUATION: &str = "()[].=|{};";

/// The number of tokens in which the end of a signature or of an `impl` header is looked for.
const HEADER_MAX: usize = 100;

#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'a> {
    pub(super) text: &'a str,
    pub(super) line: usize,
}

/// A function or an `impl` block.
pub(super) struct Item<'a> {
    pub(super) line: usize,
    /// The tokens between the keyword and the opening brace.
    pub(super) header: &'a [Token<'a>],
    pub(super) body: &'a [Token<'a>],
}

impl<'a> Item<'a> {
    pub(super) fn lines(&self) -> RangeInclusive<usize> {
        self.line..=self.body.last().map_or(self.line, |token| token.line)
    }

    pub(super) fn contains(&self, other: &Item<'a>) -> bool {
        self.body.as_ptr_range().contains(&other.header.as_ptr())
    }
}

/// True for the words that renaming cannot change.
pub(super) fn is_keyword(word: &str) -> bool {
    matches!(
        word,
        "as" | "break" | "continue" | "else" | "fn" | "for" | "if" | "impl" | "in" | "let" | "loop"
    ) || matches!(word, "match" | "move" | "mut" | "pub" | "return" | "self" | "while")
        || matches!(word, "true" | "false" | "Some" | "None" | "Ok" | "Err")
}

pub(super) fn is_word(text: &str) -> bool {
    text.chars().all(is_word_character)
}

fn is_word_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

pub(super) fn tokenize(text: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    for (line, text) in (1..).zip(text.lines()) {
        // A JSON string has its line breaks escaped.
        for mut rest in text.split("\\n").flat_map(|part| part.split(['\r'])).filter_map(code_in) {
            while let Some(start) = rest.find(|next| is_word_character(next) || PUNCTUATION.contains(next)) {
                rest = &rest[start..];
                let length = rest.find(|next| !is_word_character(next)).unwrap_or(rest.len()).max(1);
                tokens.push(Token { text: &rest[..length], line });
                rest = &rest[length..];
            }
        }
    }
    tokens
}

/// The code on a line, even if it is commented out. `None` for prose.
fn code_in(line: &str) -> Option<&str> {
    let line = line.trim_end_matches("\\r");
    let content = line.trim_start_matches(LINE_PREFIX);
    let is_comment = line[..line.len() - content.len()].contains("//");
    let code = content.split("//").next()?.trim_end();
    let continues = code.ends_with(['(', ')', ',', '?', '=']) || code.starts_with(['.', '&', '|']);
    let is_code =
        code.contains(['{', '}']) || code.ends_with(';') || ((continues || !is_comment) && !is_prose(code));
    is_code.then_some(code)
}

/// True if three plain words follow each other outside a string.
fn is_prose(line: &str) -> bool {
    let mut run = 0;
    line.split('"').next().unwrap_or_default().split_whitespace().any(|word| {
        run = if is_word(word) && !is_keyword(word) { run + 1 } else { 0 };
        run == 3
    })
}

/// The items that begin with `keyword` and have a body. An unclosed body extends to the end.
pub(super) fn items<'a>(tokens: &'a [Token<'a>], keyword: &str) -> Vec<Item<'a>> {
    let blocks = blocks(tokens);
    let starts = tokens.iter().enumerate().filter(|(_, token)| token.text == keyword);
    let item = |(start, token): (usize, &Token<'_>)| {
        let rest = tokens[start + 1..].iter().take(HEADER_MAX);
        let length = rest.take_while(|next| !["{", ";", keyword].contains(&next.text)).count();
        let block = blocks.binary_search_by_key(&(start + length + 2), |block| block.start).ok()?;
        let header = &tokens[start + 1..][..length];
        (length > 0).then(|| Item { line: token.line, header, body: &tokens[blocks[block].clone()] })
    };
    starts.filter_map(item).collect()
}

/// The contents of each pair of braces, in the order in which they open.
fn blocks(tokens: &[Token<'_>]) -> Vec<Range<usize>> {
    let (mut blocks, mut open) = (Vec::new(), Vec::new());
    for (index, token) in tokens.iter().enumerate() {
        if token.text == "{" {
            open.push(blocks.len());
            blocks.push(index + 1..tokens.len());
        } else if token.text == "}"
            && let Some(block) = open.pop()
        {
            blocks[block].end = index;
        }
    }
    blocks
}

/// The text of an HTML or XML document, without tags and entities.
pub(super) fn without_markup(document: &str) -> String {
    let mut text = String::new();
    for part in document.split('<') {
        let (tag, content) = part.split_once('>').unwrap_or(("", part));
        // These end a line in HTML, and in the documents of Word and LibreOffice.
        if ["br", "br/", "/p", "/div", "/w:p", "/text:p"].contains(&tag) {
            text.push('\n');
        }
        text += content;
    }
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&nbsp;", " "), ("&amp;", "&")];
    entities.iter().fold(text, |text, (entity, character)| text.replace(entity, character))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(tokens: &[Token<'_>]) -> String {
        Vec::from_iter(tokens.iter().map(|token| token.text)).join(" ")
    }

    #[test]
    fn code_gives_the_same_tokens_wherever_it_appears() {
        let code = "// Grant it.\nif a.b >= c {\n    d(&e); // Not twice.\n}";
        let prefixed =
            |prefix: &str| String::from_iter(code.lines().map(|line| format!("{prefix}{line}\r\n")));
        let html = format!(
            "<pre>{}</pre>",
            code.replace('&', "&amp;").replace('>', "&gt;").replace("if", "<b>if</b>")
        );
        let copies = ["", "// ", "    //! ", " * ", "> ", "+", "# "].map(prefixed);
        for copy in copies.into_iter().chain([code.replace('\n', "\\n"), without_markup(&html)]) {
            assert_eq!(joined(&tokenize(&copy)), "if a . b = c { d ( e ) ; }", "{copy}");
        }
        assert_eq!(
            joined(&tokenize("// Read the rules first (Figure 2),\n/* and then write the code */")),
            ""
        );
    }

    #[test]
    fn an_item_needs_a_body_but_not_its_end() {
        let tokens = tokenize("} fn a(); fn b() { {} c } fn {} fn d() { e");
        let found = items(&tokens, "fn").into_iter().map(|item| [item.header, item.body].map(joined));
        assert_eq!(Vec::from_iter(found), [["b ( )", "{ } c"], ["d ( )", "e"]]);
    }
}
