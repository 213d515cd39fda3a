//! Recognizes answers to the labs by their content.
//!
//! Copies of the staff's answers are found by fingerprints of token sequences, as in a plagiarism detector. Other answers
//! are found by what they define: a function that students must write, or a trait that they must implement.

mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

use lab::students::{SourceFile, is_graded, labs};

use self::tokens::{Item, Token, is_keyword, is_word, items, tokenize, without_markup};
use crate::Files;
use crate::skeleton::{GIVEN, given_in};
use crate::student_kit::ascii_text;

/// The number of tokens in a fingerprint: about four lines. Shorter sequences also occur in unrelated code.
const FINGERPRINT_TOKENS: usize = 36;

/// A function with fewer tokens, apart from its `todo!`, is still a stub.
const WRITTEN_TOKENS: usize = 16;

/// The types that say nothing about what a function is for.
const COMMON_TYPES: [&str; 6] = ["Arc", "Option", "Result", "Self", "String", "Vec"];

/// Finds answers in the files of a student kit.
#[derive(Debug)]
pub struct Detector {
    /// The path of a known answer, by each of its fingerprints.
    fingerprints: BTreeMap<u64, String>,
    /// The distinctive signatures of the functions that students must write.
    signatures: BTreeSet<String>,
    /// The trait methods that students must write, as the names of the trait and the method.
    stubs: BTreeSet<(String, String)>,
    /// The signatures of the functions that the skeletons provide.
    provided: BTreeSet<String>,
    /// The traits that students must implement.
    traits: BTreeSet<String>,
    /// The structs that the skeletons declare.
    structs: BTreeSet<String>,
    /// Those that implement one of the traits.
    implementors: BTreeSet<String>,
}

/// The reason why a file seems to contain an answer. It is displayed with its line number.
#[derive(Debug)]
pub struct Finding {
    line: usize,
    evidence: Evidence,
}

#[derive(Debug)]
enum Evidence {
    CopyOf(String),
    Implements(String),
    Function(String),
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} ", self.line)?;
        match &self.evidence {
            Evidence::CopyOf(path) => write!(f, "has code from {path}"),
            Evidence::Implements(name) => write!(f, "implements `{name}`"),
            Evidence::Function(name) => write!(f, "has code for `{name}`"),
        }
    }
}

impl Detector {
    /// A detector for the labs whose skeletons are in `kit`. A copy is attributed to the first of `answers` that has it.
    pub fn new(kit: &Files, answers: &[SourceFile]) -> Detector {
        let mut detector = Detector {
            fingerprints: BTreeMap::new(),
            signatures: BTreeSet::new(),
            stubs: BTreeSet::new(),
            provided: BTreeSet::new(),
            traits: BTreeSet::new(),
            structs: BTreeSet::new(),
            implementors: BTreeSet::new(),
        };
        for answer in answers {
            for function in items(&tokenize(&answer.text), "fn") {
                for (hash, _) in fingerprints(function.body) {
                    detector.fingerprints.entry(hash).or_insert_with(|| answer.path.clone());
                }
            }
        }
        let contracts = labs().iter().filter_map(|lab| kit.get(&format!("{}/lib.rs", lab.source())));
        let contracts = String::from_iter(contracts.map(|content| ascii_text(content)));
        let contracts = tokenize(&contracts);
        let declared = Vec::from_iter(items(&contracts, "trait").iter().map(name));
        for (path, content) in kit.iter().filter(|(path, _)| is_graded(path)) {
            detector.add_skeleton(path, &tokenize(&ascii_text(content)), &declared);
        }
        detector
    }

    /// Records what a skeleton leaves to the students, and forgets the code that it provides.
    fn add_skeleton(&mut self, path: &str, tokens: &[Token<'_>], declared_traits: &[&str]) {
        for function in items(tokens, "fn") {
            if is_given(path, &function) {
                self.provided.insert(signature(&function));
                for (hash, _) in fingerprints(function.body) {
                    self.fingerprints.remove(&hash);
                }
            } else if has_todo(&function) && is_distinctive(&function) {
                self.signatures.insert(signature(&function));
            }
        }
        self.structs.extend(items(tokens, "struct").iter().map(|item| name(item).to_owned()));
        for block in items(tokens, "impl") {
            if let Some(implemented) = trait_of(&block).filter(|name| declared_traits.contains(name)) {
                self.traits.insert(implemented.into());
                let stubs = items(block.body, "fn")
                    .into_iter()
                    .filter(|function| has_todo(function) && !is_given(path, function));
                self.stubs.extend(stubs.map(|function| (implemented.into(), name(&function).into())));
                self.implementors.extend(block.header.last().map(|token| token.text.into()));
            }
        }
    }

    /// The first sign of an answer in the file at `path`, whatever its format and text encoding.
    pub fn find(&self, path: &str, content: &[u8]) -> Option<Finding> {
        let text = ascii_text(content);
        let is_markup = text.trim_start_matches(['\u{feff}', '\u{fffd}']).trim_start().starts_with('<');
        self.find_in(path, &text).or_else(|| is_markup.then(|| self.find_in(path, &without_markup(&text)))?)
    }

    fn find_in(&self, path: &str, text: &str) -> Option<Finding> {
        let tokens = tokenize(text);
        self.copy(&tokens).or_else(|| match is_graded(path) {
            true => first_written(&tokens, |function| !is_given(path, function)),
            false => self.definition(&tokens).or_else(|| self.stray_method(path, &tokens)),
        })
    }

    fn copy(&self, tokens: &[Token<'_>]) -> Option<Finding> {
        fingerprints(tokens).into_iter().find_map(|(hash, line)| {
            Some(Finding { line, evidence: Evidence::CopyOf(self.fingerprints.get(&hash)?.clone()) })
        })
    }

    /// The first trait implementation or function that belongs in a student's file.
    fn definition(&self, tokens: &[Token<'_>]) -> Option<Finding> {
        let blocks = items(tokens, "impl");
        let implementation = blocks.iter().find_map(|block| {
            let implemented = self.traits.get(trait_of(block)?)?;
            let is_stub =
                |function: &Item<'_>| self.stubs.contains(&(implemented.clone(), name(function).into()));
            let is_students =
                |function: &Item<'_>| is_stub(function) || !self.provided.contains(&signature(function));
            let is_finished = !has_todo(block) && items(block.body, "fn").iter().any(is_students);
            let has_answer = is_finished || first_written(block.body, is_stub).is_some();
            has_answer
                .then(|| Finding { line: block.line, evidence: Evidence::Implements(implemented.clone()) })
        });
        // A test's helper type may have a method that is named after the one that it calls.
        let is_of_other_type = |function: &Item<'_>| {
            let is_known =
                |token: &Token<'_>| self.structs.contains(token.text) || self.traits.contains(token.text);
            let mut outer =
                blocks.iter().filter(|block| block.body.as_ptr_range().contains(&function.header.as_ptr()));
            outer.next_back().is_some_and(|block| !block.header.iter().any(is_known))
        };
        let is_students = |function: &Item<'_>| {
            self.signatures.contains(&signature(function)) && !is_of_other_type(function)
        };
        first_written(tokens, is_students).or(implementation)
    }

    /// The first method of a type such as `Raft` in a lab's crate, such as in a submodule of an old solution. Elsewhere,
    /// a name such as `Client` may belong to another type.
    fn stray_method(&self, path: &str, tokens: &[Token<'_>]) -> Option<Finding> {
        labs().iter().find(|lab| path.starts_with(&format!("{}/", lab.source())))?;
        let is_of_skeleton =
            |block: &Item<'_>| block.header.last().is_some_and(|name| self.implementors.contains(name.text));
        let mut blocks = items(tokens, "impl").into_iter().filter(is_of_skeleton);
        blocks.find_map(|block| {
            first_written(block.body, |function| !self.provided.contains(&signature(function)))
        })
    }
}

/// The first function that students should write, but that has code.
fn first_written(tokens: &[Token<'_>], is_students: impl Fn(&Item<'_>) -> bool) -> Option<Finding> {
    let written =
        items(tokens, "fn").into_iter().find(|function| is_students(function) && is_written(function))?;
    Some(Finding { line: written.line, evidence: Evidence::Function(name(&written).into()) })
}

/// The hash and the line of each token sequence that begins with a keyword.
///
/// Names are numbered in the order of their first use, so renaming them changes no hash.
fn fingerprints(tokens: &[Token<'_>]) -> Vec<(u64, usize)> {
    // Rustfmt adds and removes these.
    let tokens = Vec::from_iter(tokens.iter().filter(|token| !matches!(token.text, "{" | "}" | ";")));
    let fingerprint = |window: &[&Token<'_>]| {
        let (mut hasher, mut names) = (DefaultHasher::new(), Vec::new());
        for Token { text, .. } in window {
            if is_keyword(text) || !is_word(text) {
                text.hash(&mut hasher);
            } else if let Some(number) = names.iter().position(|name| name == text) {
                number.hash(&mut hasher);
            } else {
                names.len().hash(&mut hasher);
                names.push(*text);
            }
        }
        (hasher.finish(), window[0].line)
    };
    tokens.windows(FINGERPRINT_TOKENS).filter(|window| is_keyword(window[0].text)).map(fingerprint).collect()
}

fn name<'a>(item: &Item<'a>) -> &'a str {
    item.header[0].text
}

/// The last word before `for`, which is the trait's name without its path.
fn trait_of<'a>(block: &Item<'a>) -> Option<&'a str> {
    block.header.windows(2).find(|pair| pair[1].text == "for").map(|pair| pair[0].text)
}

/// A function's signature, without what a student changes in order to use a parameter.
fn signature(function: &Item<'_>) -> String {
    let words = function.header.iter().map(|token| token.text.trim_start_matches('_'));
    Vec::from_iter(words.filter(|word| *word != "mut")).join(" ")
}

/// False for a signature that unrelated code may have too, such as `fn finish(&self)`.
fn is_distinctive(function: &Item<'_>) -> bool {
    let is_own_type =
        |token: &Token<'_>| token.text.starts_with(char::is_uppercase) && !COMMON_TYPES.contains(&token.text);
    name(function).contains('_') || function.header.iter().any(is_own_type)
}

fn is_given(path: &str, function: &Item<'_>) -> bool {
    GIVEN.into_iter().chain(given_in(path)).any(|start| {
        let start = tokenize(start);
        function
            .header
            .iter()
            .take(start.len())
            .map(|token| token.text)
            .eq(start.iter().map(|token| token.text))
    })
}

fn has_todo(item: &Item<'_>) -> bool {
    item.body.iter().any(|token| token.text == "todo")
}

/// True if a function has more than a `todo!` and a line to start from.
fn is_written(function: &Item<'_>) -> bool {
    let (mut count, mut todo_depth) = (0, None);
    for token in function.body {
        todo_depth = match (token.text, todo_depth) {
            ("todo" | "unimplemented", None) => Some(0),
            ("(", Some(depth)) => Some(depth + 1),
            (")", Some(depth)) if depth > 1 => Some(depth - 1),
            (_, Some(0)) | (")", Some(_)) => None,
            (_, Some(depth)) => Some(depth),
            (_, None) => {
                count += 1;
                None
            }
        };
    }
    count >= WRITTEN_TOKENS
}
