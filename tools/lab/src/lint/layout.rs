//! Lays code out in a canonical form, so that two versions differ only if their tokens do.
//!
//! Comments are dropped, and each statement, field or match arm gets one line. Like `items.rs`, this needs only the
//! lexer.

use std::collections::BTreeMap;

use proc_macro2::{Delimiter, Group, Span, TokenStream, TokenTree};

/// A block without statements stays on one line if it has at most this many tokens.
const INLINE_MAX: usize = 14;

/// A line of code.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CodeLine {
    /// The line, with its indentation.
    pub(crate) text: String,
    pub(crate) tokens: Vec<String>,
}

/// The lines of `source`; none if it has a lexical error.
pub(crate) fn code_lines(source: &str) -> Vec<CodeLine> {
    let mut page = Page::default();
    page.stream(source.parse().unwrap_or_default(), true);
    page.end_line();
    page.lines
}

/// Gives each local variable in `lines` the name that `other` has for the same initializer, if that name is free.
pub(crate) fn adopt_names(lines: &mut [CodeLine], other: &[CodeLine]) {
    let is_used = |lines: &[CodeLine], name: &str| {
        lines.iter().any(|line| line.variables().any(|index| line.tokens[index] == name))
    };
    let (original, mut names) = (lines.to_vec(), BTreeMap::new());
    for line in lines {
        line.rename(&names);
        if let Some((own, value)) = line.binding()
            && let Some((name, _)) =
                other.iter().filter_map(CodeLine::binding).find(|binding| binding.1 == value)
            && !is_used(&original, name)
            && !names.values().any(|taken| taken == name)
        {
            names.insert(own.clone(), name.clone());
            line.rename(&names);
        }
    }
}

impl CodeLine {
    /// The name and the initializer of a simple `let`.
    fn binding(&self) -> Option<(&String, &[String])> {
        match &self.tokens[..] {
            [word, name, equals, value @ ..] | [word, _, name, equals, value @ ..]
                if word == "let" && equals == "=" =>
            {
                Some((name, value))
            }
            _ => None,
        }
    }

    /// The indexes of the tokens that are not fields or methods.
    fn variables(&self) -> impl Iterator<Item = usize> {
        (0..self.tokens.len()).filter(|&index| match &self.tokens[..index] {
            [.., before, last] => last != "." || before == ".",
            _ => true,
        })
    }

    /// Changes only the tokens, so that the text stays the student's.
    fn rename(&mut self, names: &BTreeMap<String, String>) {
        for index in Vec::from_iter(self.variables()) {
            if let Some(name) = names.get(&self.tokens[index]) {
                self.tokens[index].clone_from(name);
            }
        }
    }
}

#[derive(Default)]
struct Page {
    lines: Vec<CodeLine>,
    line: CodeLine,
    depth: usize,
    /// Where the last token ended in the source.
    end: usize,
}

impl Page {
    /// In a block, a statement, an arm or a field ends its line.
    fn stream(&mut self, stream: TokenStream, is_block: bool) {
        let trees = without_comments(stream);
        for (index, tree) in trees.iter().enumerate() {
            let next = trees.get(index + 1);
            match tree {
                TokenTree::Group(group) => {
                    self.group(group);
                    let continues = match next {
                        Some(TokenTree::Punct(mark)) => ".?;,=)".contains(mark.as_char()),
                        Some(TokenTree::Ident(word)) => word == "else",
                        _ => false,
                    };
                    let is_attribute = self.line.tokens[0] == "#";
                    if is_block && !continues && (group.delimiter() == Delimiter::Brace || is_attribute) {
                        self.end_line();
                    }
                }
                // Whether a list has a final comma is a matter of layout.
                TokenTree::Punct(mark) if mark.as_char() == ',' && is_block && !self.is_in_generics() => {
                    self.line.text.push(',');
                    self.end_line();
                }
                TokenTree::Punct(mark) if mark.as_char() == ',' && next.is_none() => {}
                _ => {
                    self.token(&tree.to_string(), tree.span());
                    if is_block && self.line.text.ends_with(';') {
                        self.end_line();
                    }
                }
            }
        }
    }

    /// True after a `<` that follows a type's name and has not been closed.
    fn is_in_generics(&self) -> bool {
        let pairs = self.line.tokens.windows(2);
        let depth = pairs.fold(0_usize, |depth, pair| match &*pair[1] {
            "<" if pair[0].starts_with(char::is_uppercase) => depth + 1,
            ">" => depth.saturating_sub(1),
            _ => depth,
        });
        depth > 0
    }

    fn group(&mut self, group: &Group) {
        let (open, close) = super::tokens::marks_of(group.delimiter());
        let is_block =
            group.delimiter() == Delimiter::Brace && (self.depth == 0 || weight(group) > INLINE_MAX);
        self.token(open, group.span_open());
        if is_block {
            self.end_line();
            self.depth += 1;
            self.stream(group.stream(), true);
            self.end_line();
            self.depth -= 1;
        } else {
            self.stream(group.stream(), false);
        }
        self.token(close, group.span_close());
    }

    fn token(&mut self, text: &str, span: Span) {
        let range = span.byte_range();
        let is_attached = self.line.text.ends_with(['(', '[']) || [")", "]", ".", "?"].contains(&text);
        if self.line.tokens.is_empty() {
            self.line.text = "    ".repeat(self.depth);
        } else if range.start > self.end && (!is_attached || self.line.text.ends_with([',', '{'])) {
            self.line.text.push(' ');
        }
        self.line.text.push_str(text);
        self.line.tokens.push(text.into());
        self.end = range.end;
    }

    fn end_line(&mut self) {
        if !self.line.tokens.is_empty() {
            self.lines.push(std::mem::take(&mut self.line));
        }
    }
}

/// The number of tokens in a group, without commas. A statement counts as too many for a line.
fn weight(group: &Group) -> usize {
    let of = |tree: &TokenTree| match tree {
        TokenTree::Group(inner) => 1 + weight(inner),
        TokenTree::Punct(mark) if mark.as_char() == ';' => INLINE_MAX + 1,
        TokenTree::Punct(mark) if mark.as_char() == ',' => 0,
        _ => 1,
    };
    without_comments(group.stream()).iter().map(of).sum()
}

/// The lexer drops ordinary comments, but turns a doc comment into `#[doc = ".."]`.
fn without_comments(stream: TokenStream) -> Vec<TokenTree> {
    let mut trees = Vec::new();
    for tree in stream {
        match (trees.last(), &tree) {
            (Some(TokenTree::Punct(hash)), TokenTree::Group(group))
                if hash.as_char() == '#'
                    && group.stream().into_iter().next().is_some_and(|name| name.to_string() == "doc") =>
            {
                trees.pop();
            }
            _ => trees.push(tree),
        }
    }
    trees
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tokens(lines: Vec<CodeLine>) -> Vec<Vec<String>> {
        lines.into_iter().map(|line| line.tokens).collect()
    }

    #[test]
    fn comments_and_line_breaks_make_no_difference() {
        let lines = code_lines(
            "/// Doc.\nfn f(\n a: u8,\n) -> Result<A, B> { // Why.\n if a { x\n .y(); } else { z } R {\n a,\n } }",
        );
        let texts = Vec::from_iter(lines.iter().map(|line| &*line.text));
        assert_eq!(
            texts,
            [
                "fn f(a: u8) -> Result<A, B> {",
                "    if a {",
                "        x.y();",
                "    } else { z }",
                "    R { a }",
                "}"
            ]
        );
        assert_eq!(tokens(code_lines(&texts.concat())), tokens(lines));
    }

    #[test]
    fn a_local_is_renamed_only_if_that_hides_no_difference() {
        let model = code_lines("let mut state = self.state.lock(); state.vote();");
        for (own, is_equal) in [("st.vote();", true), ("state.vote();", false), ("other.vote();", false)] {
            let mut own = code_lines(&format!("let mut st = self.state.lock(); {own}"));
            adopt_names(&mut own, &model);
            assert_eq!(tokens(own) == tokens(model.clone()), is_equal);
        }
    }
}
