//! Recognizes answers to the labs by their content.
//!
//! Copies of the staff's answers are found by fingerprints of token sequences, as in a plagiarism detector. Other answers
//! are found by what they define: a function that students must write, or a trait that they must implement.

mod finding;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use lab::students::{SourceFile, is_graded, labs};

pub(crate) use self::finding::Finding;
use self::finding::Subject;
use self::tokens::{Item, Token, is_keyword, is_word, items, tokenize, without_markup};
use crate::skeleton::{GIVEN, given_in, without_todo};
use crate::student_kit::{ascii_text, checksum};
use crate::{Files, tasks};

/// The number of tokens in a fingerprint: about four lines. Shorter sequences also occur in unrelated code.
const FINGERPRINT_TOKENS: usize = 36;

/// Fingerprints that start at most this many lines apart belong to one excerpt.
const EXCERPT_LINES: usize = 8;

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

    /// Every function, trait implementation and excerpt in that file that seems to be an answer.
    pub fn find_all(&self, path: &str, content: &[u8]) -> Vec<Finding> {
        let text = ascii_text(content);
        let mut findings = self.find_in(path, &text);
        if text.trim_start_matches(['\u{feff}', '\u{fffd}']).trim_start().starts_with('<') {
            findings.extend(self.find_in(path, &without_markup(&text)));
        }
        findings.sort_by_key(|finding| (finding.line, finding.checksum));
        findings.dedup_by_key(|finding| finding.checksum);
        findings
    }

    fn find_in(&self, path: &str, text: &str) -> Vec<Finding> {
        let tokens = tokenize(text);
        let (functions, blocks) = (items(&tokens, "fn"), items(&tokens, "impl"));
        let known = |(hash, line)| Some((line, self.fingerprints.get(&hash)?));
        let mut copies = Vec::from_iter(fingerprints(&tokens).into_iter().filter_map(known));
        let is_skeleton = is_graded(path);
        let finished = if is_skeleton { without_todo(path, text) } else { Vec::new() };
        // The tasks of a course's own lab are unknown.
        let is_task = |name: &str| tasks::stage_of(path, name).is_some() || !tasks::is_standard(path);
        // A finished task may keep its code in helpers.
        let has_solution = finished.iter().any(|name| is_task(name));
        let mut findings = Vec::new();
        for function in &functions {
            let (name, block) = (name(function), blocks.iter().rfind(|block| block.contains(function)));
            let is_open = is_skeleton && !is_given(path, function);
            let replaces_todo = is_open && finished.contains(&name) && is_task(name);
            let is_students = match is_skeleton {
                true => {
                    is_open
                        && (has_solution || is_task(name) || has_todo(function) || handles_message(function))
                }
                false => self.belongs_in_skeleton(path, function, block),
            };
            let source = copies
                .extract_if(.., |(line, _)| function.lines().contains(line))
                .min()
                .map(|(_, path)| path.clone());
            if source.is_some() || replaces_todo || (is_students && is_written(function)) {
                let subject = Subject::Function {
                    name: name.into(),
                    stage: tasks::stage_of(path, name),
                    replaces_todo,
                };
                findings.push(Finding {
                    line: function.line,
                    subject,
                    source,
                    checksum: checksum_of(function.body),
                });
            }
        }
        for excerpt in copies.chunk_by(|(line, _), (next, _)| next - line <= EXCERPT_LINES) {
            let ((line, source), (last, _)) = (excerpt[0], excerpt[excerpt.len() - 1]);
            let code = tokens.iter().filter(|token| (line..=last + EXCERPT_LINES).contains(&token.line));
            findings.push(Finding {
                line,
                subject: Subject::Excerpt,
                source: Some(source.clone()),
                checksum: checksum_of(code),
            });
        }
        findings
            .extend(blocks.iter().filter(|_| !is_skeleton).filter_map(|block| self.implementation(block)));
        findings
    }

    /// The finding for an implementation of a trait that students must implement.
    fn implementation(&self, block: &Item<'_>) -> Option<Finding> {
        let implemented = self.traits.get(trait_of(block)?)?;
        let is_answer =
            |function: &Item<'_>| match self.stubs.contains(&(implemented.clone(), name(function).into())) {
                true => !has_todo(block) || is_written(function),
                false => !has_todo(block) && !self.provided.contains(&signature(function)),
            };
        items(block.body, "fn").iter().any(is_answer).then(|| Finding {
            line: block.line,
            subject: Subject::Trait(implemented.clone()),
            source: None,
            checksum: checksum_of(block.body),
        })
    }

    /// True if a function outside the students' files, in this `impl` block, is one that students must write.
    fn belongs_in_skeleton(&self, path: &str, function: &Item<'_>, block: Option<&Item<'_>>) -> bool {
        // A test's helper type may have a method that is named after the one that it calls.
        let is_known =
            |token: &Token<'_>| self.structs.contains(token.text) || self.traits.contains(token.text);
        let is_task = block.is_none_or(|block| block.header.iter().any(is_known))
            && self.signatures.contains(&signature(function));
        // In a lab's crate, a method of `Raft` is part of an old solution. Elsewhere, `Client` may be another type.
        let is_stray = block
            .and_then(|block| block.header.last())
            .is_some_and(|name| self.implementors.contains(name.text))
            && labs().iter().any(|lab| path.starts_with(&format!("{}/", lab.source())))
            && !self.provided.contains(&signature(function));
        is_task || is_stray
    }
}

/// True for a function that turns a request into its reply, whatever its name.
fn handles_message(function: &Item<'_>) -> bool {
    ["Args", "Reply"].iter().all(|suffix| function.header.iter().any(|token| token.text.ends_with(suffix)))
}

fn checksum_of<'a>(tokens: impl IntoIterator<Item = &'a Token<'a>>) -> u64 {
    checksum(Vec::from_iter(tokens.into_iter().map(|token| token.text)).join(" ").as_bytes())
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

/// True if a function has more than a `todo!`, a lock, ellipses and a line to start from.
fn is_written(function: &Item<'_>) -> bool {
    let (mut count, mut todo_depth) = (0, None);
    let takes_lock = |line: &[Token<'_>]| {
        line.len() < WRITTEN_TOKENS
            && line.iter().rev().map(|token| token.text).take(4).eq([";", ")", "(", "lock"])
    };
    let lines =
        function.body.chunk_by(|token, next| token.line == next.line).filter(|line| !takes_lock(line));
    let runs = lines.flat_map(|line| line.chunk_by(|token, next| token.text == "." && next.text == "."));
    for token in runs.filter(|run| run.len() < 3).flatten() {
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
