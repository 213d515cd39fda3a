//! Resolves the segments of a file's paths, such as `sleep` in `std::thread::sleep`.
//!
//! An imported name resolves to its source: after `use std::thread as t`, `t::sleep` is `std::thread::sleep`, whereas
//! after `use labrpc::thread`, `thread::sleep` is not. Paths inside macros get no special treatment. Each name links
//! to its predecessor, so deep nesting neither overflows the stack nor slows down the search.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use super::tokens::{Kind, Token};

/// How many enclosing blocks are searched for a name's import.
const BLOCKS_SEARCHED: usize = 64;

/// The names in a file.
pub(super) struct Names<'a> {
    tokens: &'a [Token],
    all: Vec<Name>,
    blocks: Vec<Block<'a>>,
    /// The functions that the file declares.
    functions: BTreeSet<&'a str>,
}

/// A path segment: an identifier, `*`, or the `$` of a macro variable.
#[derive(Clone, Copy)]
pub(super) struct Name {
    /// The index of its token.
    pub(super) at: usize,
    /// The index of the preceding name in its path.
    pub(super) before: Option<usize>,
    block: usize,
    /// True if its path begins with a crate or a keyword, as imports do.
    is_import: bool,
    /// True if non-test code uses or imports the item.
    pub(super) is_used: bool,
}

/// The declarations in a block of code.
#[derive(Default)]
struct Block<'a> {
    /// The index of the enclosing block.
    outer: Option<usize>,
    /// The indices of the imported names; `None` for the code's own modules.
    names: BTreeMap<&'a str, Option<usize>>,
    /// A std module imported with a glob. Glob imports from other crates are ignored.
    whole: Option<usize>,
}

/// An open brace.
#[derive(Clone, Copy)]
struct Brace {
    block: usize,
    /// The common prefix, if the brace groups several paths as in `std::{fmt, io}`.
    start: Option<Start>,
}

/// The start of a path, or of its remaining segments.
#[derive(Clone, Copy, Default)]
struct Start {
    before: Option<usize>,
    is_import: bool,
}

impl<'a> Names<'a> {
    /// Finds all names, in source order.
    pub(super) fn of(tokens: &'a [Token]) -> Names<'a> {
        let mut names =
            Names { tokens, all: Vec::new(), blocks: vec![Block::default()], functions: BTreeSet::new() };
        let mut open = vec![Brace { block: 0, start: None }];
        let mut end_of_tests = 0;
        for (at, token) in tokens.iter().enumerate() {
            if at >= end_of_tests {
                end_of_tests = end_of_test(tokens, at);
            }
            let brace = *open.last().expect("the file itself is a block");
            let start = names.start(at, brace);
            match token.text.as_str() {
                "{" if start.is_some() => open.push(Brace { start, ..brace }),
                "{" => {
                    open.push(Brace { block: names.blocks.len(), start: None });
                    names.blocks.push(Block { outer: Some(brace.block), ..Block::default() });
                }
                "}" if open.len() > 1 => drop(open.pop()),
                "use" | "as" => {}
                "*" | "$" if start.is_some() => names.add(at, brace.block, start, at < end_of_tests),
                _ if token.kind == Kind::Word => names.add(at, brace.block, start, at < end_of_tests),
                _ => {}
            }
        }
        names
    }

    /// All names, each with its index.
    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, Name)> {
        self.all.iter().copied().enumerate()
    }

    pub(super) fn text(&self, name: usize) -> &'a str {
        &self.tokens[self.all[name].at].text
    }

    /// The text of the token that follows a name.
    pub(super) fn next(&self, name: usize) -> &'a str {
        self.token(self.all[name].at + 1)
    }

    /// The segments of a path, from this name back to its crate, following imports where possible. Stops early at a
    /// locally declared item.
    pub(super) fn path(&self, name: usize) -> impl Iterator<Item = &'a str> {
        let mut next = Some(name);
        iter::from_fn(move || {
            let mut name = next?;
            let Name { before, is_import, block, .. } = self.all[name];
            next = before;
            if before.is_none() && !is_import {
                let mut around = iter::successors(Some(block), |&block| self.blocks[block].outer)
                    .take(BLOCKS_SEARCHED)
                    .map(|block| &self.blocks[block]);
                match around.clone().find_map(|block| block.names.get(self.text(name))) {
                    Some(source) => {
                        name = (*source)?;
                        next = self.all[name].before;
                    }
                    None if self.functions.contains(self.text(name)) => {}
                    None => next = around.find_map(|block| block.whole),
                }
            }
            Some(self.text(name))
        })
    }

    fn token(&self, at: usize) -> &'a str {
        self.tokens.get(at).map_or("", |token| &token.text)
    }

    /// The start of the path that the token at `at` would continue. Returns `None` for a standalone identifier.
    fn start(&self, mut at: usize, brace: Brace) -> Option<Start> {
        let before = |at: usize| at.checked_sub(1).map_or("", |before| self.token(before));
        if before(at) == "::" {
            if let Some(last) = self.all.len().checked_sub(1).filter(|last| self.all[*last].at + 2 == at) {
                return Some(Start { before: Some(last), is_import: self.all[last].is_import });
            }
            at -= 1;
        }
        match before(at) {
            "use" => Some(Start { before: None, is_import: true }),
            "{" | "," => brace.start.map(|start| Start { is_import: true, ..start }),
            _ => None,
        }
    }

    fn add(&mut self, at: usize, block: usize, start: Option<Start>, is_test: bool) {
        let Start { before, is_import } = start.unwrap_or_default();
        let [last, text, next, after_next] =
            [at.wrapping_sub(1), at, at + 1, at + 2].map(|place| self.token(place));
        let is_declared = last == "fn" || last == "mod";
        if last == "fn" {
            self.functions.insert(text);
        }
        let is_inside = next == "::" && after_next != "<";
        let is_call = last != "." && (next == "(" || (next == "!" && after_next != "="));
        let is_used = !is_test && !is_declared && (start.is_some() || is_inside || is_call);
        let name = self.all.len();
        self.all.push(Name { at, before, block, is_import, is_used });
        if is_test {
            return;
        }
        if last == "mod" {
            self.blocks[block].names.insert(text, None);
        } else if is_import && text == "*" {
            let is_std = before.is_some_and(|module| self.path(module).take(3).last() == Some("std"));
            self.blocks[block].whole = self.blocks[block].whole.or(before.filter(|_| is_std));
        } else if is_import && !is_inside {
            let source = if text == "self" { before.unwrap_or(name) } else { name };
            let own = if next == "as" { after_next } else { self.text(source) };
            self.blocks[block].names.insert(own, Some(source));
        }
    }
}

/// The index just past a test or test module that begins at `at`; 0 if none begins there.
fn end_of_test(tokens: &[Token], at: usize) -> usize {
    let is = |words: &[&str]| {
        let texts = tokens[at..].iter().map(|token| token.text.as_str());
        texts.take(words.len()).eq(words.iter().copied())
    };
    if !is(&["#", "[", "cfg", "(", "test", ")", "]"]) && !is(&["#", "[", "test", "]"]) {
        return 0;
    }
    let mut depth = 0_usize;
    for (place, token) in tokens.iter().enumerate().skip(at).filter(|(_, token)| token.kind == Kind::Mark) {
        match token.text.as_str() {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => {
                depth = depth.saturating_sub(1);
                if depth == 0 && token.is_mark("}") {
                    return place + 1;
                }
            }
            ";" if depth == 0 => return place + 1,
            _ => {}
        }
    }
    tokens.len()
}

#[cfg(test)]
mod tests {
    use super::super::tokens::tokens_of;
    use super::*;

    /// The lines on which `text` uses or imports `std::thread::sleep`.
    fn sleeps(text: &str) -> Vec<usize> {
        let tokens = tokens_of(text).unwrap();
        let names = Names::of(&tokens);
        let is_sleep = |place| names.path(place).eq(["sleep", "thread", "std"]);
        let found = names.iter().filter(|(place, name)| name.is_used && is_sleep(*place));
        let mut lines: Vec<usize> = found.map(|(_, name)| tokens[name.at].line).collect();
        lines.dedup();
        lines
    }

    #[test]
    fn a_path_is_found_however_it_was_imported() {
        for text in [
            "fn f() { std::thread::sleep(MS); }",
            "fn f() { ::std::thread::sleep(MS); }",
            "use std::thread::sleep;",
            "use std::{io, thread::{self, sleep as nap}};",
            "use {std::thread::sleep, std::io};",
            "use std::thread; fn f() { thread::sleep(MS); }",
            "use std::thread as t; fn f() { loop { t::sleep(MS); } }",
            "use std::thread::{self}; fn f() { thread::sleep(MS); }",
            "use std::{thread::{self as t}}; fn f() { t::sleep(MS); }",
            "use std::thread::*; fn f() { sleep(MS); }",
            "fn f() { use std::thread; thread::sleep(MS); }",
            "macro_rules! nap { () => { ::std::thread::sleep(MS) } }",
            "info!(x = std::thread::sleep(MS));",
            "use std::thread; impl S { fn thread(&self) { thread::sleep(MS); } }",
        ] {
            assert_eq!(sleeps(text), [1], "{text}");
        }
        assert_eq!(sleeps("use std::thread as t;\nuse std::io;\nfn f() {\n t::sleep(MS) }"), [4]);
    }

    #[test]
    fn what_has_the_same_name_elsewhere_is_left_alone() {
        for text in [
            "use labrpc::thread; fn f() { thread::sleep(MS); }",
            "use labrpc::{thread, sync::Mutex}; fn f() { thread::sleep(MS); }",
            "use labrpc::thread::sleep; fn f() { sleep(MS); }",
            "use std::thread::*; fn sleep(x: u8) {} fn f() { sleep(3); }",
            "use std::thread; fn f() { mod thread {} thread::sleep(3); }",
            "mod thread { pub fn sleep() {} } fn f() { thread::sleep(); self.thread.sleep(); }",
            "use labrpc::thread; fn f() { thread::sleep(MS); } #[cfg(test)] mod tests { use std::thread; \
             #[test] fn g() { thread::sleep(MS); } }",
            "// std::thread::sleep\nfn f<'a>() -> impl Sized + use<'a> { \"std::thread::sleep\" }",
        ] {
            assert_eq!(sleeps(text), Vec::<usize>::new(), "{text}");
        }
        let after = "#[cfg(test)] use std::io;\n#[test] fn t() { x[0] }\nfn f() { std::thread::sleep(MS); }";
        assert_eq!(sleeps(after), [3]);
    }

    #[test]
    fn no_nesting_is_too_deep() {
        let depth = 100_000;
        let text = format!("use {}b{};", "{a::".repeat(depth), "}".repeat(depth));
        let tokens = tokens_of(&text).unwrap();
        let names = Names::of(&tokens);
        let (last, _) = names.iter().last().unwrap();
        assert!(names.path(last).take(3).eq(["b", "a", "a"]));
        assert_eq!(names.path(last).count(), depth + 1);
    }
}
