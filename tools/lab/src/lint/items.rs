//! Splits a source file into its items, such as functions and structs. The members of an `impl` block count as items.
//!
//! It needs only the lexer, so the code need not compile.

use std::ops::Range;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The keywords with which an item can begin, after its attributes and qualifiers.
const KEYWORDS: [&str; 10] =
    ["const", "enum", "fn", "impl", "mod", "static", "struct", "trait", "type", "use"];

/// An item of a source file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The `impl` block that contains it, from its attributes to its opening brace. Empty outside of one.
    pub(crate) block: String,
    /// The type that this block is for.
    pub(crate) owner: String,
    /// Its name; empty for an import or a macro call.
    pub(crate) name: String,
    /// Its source text, with its attributes and doc comments, and without the indentation of its first line.
    pub text: String,
}

impl Item {
    /// A name such as `Raft::start`.
    pub(crate) fn path(&self) -> String {
        if self.owner.is_empty() { self.name.clone() } else { format!("{}::{}", self.owner, self.name) }
    }
}

/// The items of a file, in order.
///
/// # Errors
///
/// Returns the line of a lexical error, such as an unclosed brace.
pub fn items(source: &str) -> Result<Vec<Item>, usize> {
    let stream: TokenStream =
        source.parse().map_err(|error: proc_macro2::LexError| error.span().start().line)?;
    let item = |trees: &[TokenTree], block: &str, owner: &str| Item {
        block: block.into(),
        owner: owner.into(),
        name: name(trees),
        text: dedented(source, range(trees)),
    };
    let mut items = Vec::new();
    for trees in split(stream) {
        match trees.last() {
            Some(TokenTree::Group(body)) if keyword(&trees).is_some_and(|(_, word)| word == "impl") => {
                let block = &source[range(&trees).start..body.span_open().byte_range().end];
                let owner = self_type(&trees);
                items.extend(split(body.stream()).iter().map(|member| item(member, block, &owner)));
            }
            _ => items.push(item(&trees, "", "")),
        }
    }
    Ok(items)
}

/// The source of the outermost function that includes this line.
pub(crate) fn function_at(source: &str, line: usize) -> Option<&str> {
    let mut stream: TokenStream = source.parse().ok()?;
    loop {
        let trees =
            split(stream).into_iter().find(|trees| line <= trees[trees.len() - 1].span().end().line)?;
        match (keyword(&trees)?.1, trees.last()?) {
            ("fn", _) => return source.get(range(&trees)),
            ("impl" | "mod" | "trait", TokenTree::Group(body)) => stream = body.stream(),
            _ => return None,
        }
    }
}

/// Groups tokens into items, none of which is empty. Inner attributes and doc comments are dropped.
fn split(stream: TokenStream) -> Vec<Vec<TokenTree>> {
    let (mut items, mut trees, mut has_value) = (Vec::new(), Vec::new(), false);
    for tree in stream {
        let is_body = matches!(&tree, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace);
        // Braces do not end an import or a constant.
        let needs_semicolon = || keyword(&trees).is_some_and(|(_, word)| !has_body(word));
        has_value = has_value || (is_body && needs_semicolon());
        let is_end = is_punct(&tree, ';') || (is_body && !has_value);
        trees.push(tree);
        if matches!(&trees[..], [hash, bang, _] if is_punct(hash, '#') && is_punct(bang, '!')) {
            trees.clear();
        } else if is_end {
            items.push(std::mem::take(&mut trees));
            has_value = false;
        }
    }
    items.extend((!trees.is_empty()).then_some(trees));
    items
}

fn has_body(keyword: &str) -> bool {
    !matches!(keyword, "const" | "static" | "type" | "use")
}

fn is_punct(tree: &TokenTree, mark: char) -> bool {
    matches!(tree, TokenTree::Punct(punct) if punct.as_char() == mark)
}

fn is_word(tree: &TokenTree, word: &str) -> bool {
    matches!(tree, TokenTree::Ident(ident) if ident == word)
}

/// The position and the keyword that determine the kind of an item.
fn keyword(trees: &[TokenTree]) -> Option<(usize, &'static str)> {
    trees.iter().enumerate().find_map(|(index, tree)| {
        let word = KEYWORDS.into_iter().find(|word| is_word(tree, word))?;
        let is_qualifier = trees.get(index + 1).is_some_and(|next| is_word(next, "fn"));
        (!is_qualifier).then_some((index, word))
    })
}

fn name(trees: &[TokenTree]) -> String {
    let name = keyword(trees).filter(|(_, word)| *word != "use").and_then(|(index, _)| trees.get(index + 1));
    name.map(TokenTree::to_string).unwrap_or_default()
}

/// The name of the type that an `impl` block is for: the last word of its header outside of angle brackets.
fn self_type(trees: &[TokenTree]) -> String {
    let (mut name, mut depth) = (String::new(), 0_usize);
    for tree in trees.iter().take_while(|tree| !is_word(tree, "where")) {
        match tree {
            TokenTree::Ident(word) if depth == 0 => name = word.to_string(),
            _ if is_punct(tree, '<') => depth += 1,
            _ if is_punct(tree, '>') => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    name
}

fn range(trees: &[TokenTree]) -> Range<usize> {
    trees[0].span().byte_range().start..trees[trees.len() - 1].span().byte_range().end
}

fn dedented(source: &str, range: Range<usize>) -> String {
    let before = &source[..range.start];
    let indentation = &before[before.trim_end_matches([' ', '\t']).len()..];
    Vec::from_iter(source[range].lines().map(|line| line.strip_prefix(indentation).unwrap_or(line)))
        .join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_are_found_in_any_layout() {
        let source = "//! Über.\r\nuse a::{b, c};\r\nconst A: B = B { c: 1 }; pub(crate) const fn d() {}\r\n\
                      #[traced]\r\nimpl<T: E> F<T> for g::H<T> where T: I {\r\n\
                      \t/// 日志 {\r\n\tfn j(&self) -> impl K {\r\n\t\t\"}\"\r\n\t}\r\n}\r\nstruct L;";
        let items = items(source).unwrap();
        assert_eq!(Vec::from_iter(items.iter().map(Item::path)), ["", "A", "d", "H::j", "L"]);
        assert_eq!(items[0].text, "use a::{b, c};");
        assert_eq!(items[3].text, "/// 日志 {\nfn j(&self) -> impl K {\n\t\"}\"\n}");
        assert!(items[3].block.starts_with("#[traced]") && items[3].block.ends_with("T: I {"));
    }

    #[test]
    fn unfinished_code_is_split_unless_it_has_a_lexical_error() {
        assert_eq!(items("fn a() { let = }\nfn b").unwrap().len(), 2);
        assert_eq!(items("fn a() {}\nfn b() {\n"), Err(2));
    }
}
