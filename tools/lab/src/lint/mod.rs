//! Static checks of student code: what it must not use, what it should not use, and what an instructor should
//! review.
//!
//! All servers of a run share one process, so a mutable static would be visible to all of them and would survive a
//! crash. A Raft implementation could then pass without sending messages or persisting anything. Mutable state
//! outside a server is therefore rejected before the build, as are indirect ways to obtain it. A `const`, a `static`
//! of plain data, and any state inside a server are allowed.
//!
//! `rules.rs` lists the rules and their advice. Forbidden constructs are matched token by token, even in macros, so a
//! keyword cannot be hidden. Only test modules are exempt (`graded.rs`). A macro can still assemble a path from pieces, but
//! the servers' behaviour then gives it away. Warnings and notes assume honest code: they resolve imports (`names.rs`).
//! `file_names.rs` checks that the grader will find each module's file. `items.rs` splits a file into functions,
//! for comparisons with answers.

mod file_names;
mod graded;
mod items;
mod layout;
mod names;
mod references;
mod refused;
mod rules;
mod tokens;

use std::fmt::{self, Display, Write as _};

pub(crate) use self::file_names::{MisnamedFiles, misnamed_files};
use self::graded::graded_code;
pub use self::items::items;
pub(crate) use self::items::{Item, function_at};
pub(crate) use self::layout::{CodeLine, adopt_names, code_lines};
use self::names::Names;
pub(crate) use self::references::references;
use self::rules::{FILE_NAME, HASH_ORDER, OnFinding, RULES, Reason, Verdict, verdict_on};
use self::tokens::Token;
pub use self::tokens::normalized;
use crate::students::SourceFile;

/// The maximum number of errors or warnings to list. One is enough to act on, and a file may contain thousands.
const SHOWN: usize = 10;

/// How many trailing segments of a path are matched against the rules.
const PATH_SEARCHED: usize = 8;

/// A lint rule match in student code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The file's path in the kit.
    pub path: String,
    /// The 1-based line number.
    pub line: usize,
    item: String,
    verdict: Verdict,
    /// A fix that is specific to this finding.
    remedy: Option<String>,
}

impl Finding {
    fn is_about_hash_order(&self) -> bool {
        HASH_ORDER.iter().any(|(item, _)| *item == self.item)
    }

    /// True if the code uses nothing forbidden here, but would not compile on a case-sensitive file system.
    pub fn is_about_file_name(&self) -> bool {
        self.verdict == Verdict::Refuse(FILE_NAME)
    }

    /// Describes what is wrong with the item, or what it can do.
    pub fn problem(&self) -> &'static str {
        match self.verdict {
            Verdict::Refuse(Reason { problem, .. }) | Verdict::Warn(problem, _) | Verdict::Note(problem) => {
                problem
            }
        }
    }
}

impl Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: `{}` {}", self.path, self.line, self.item, self.problem())?;
        match (&self.remedy, self.verdict) {
            (Some(remedy), _) => write!(f, "\n    {remedy}"),
            (None, Verdict::Warn(_, instead)) => write!(f, "; use `{instead}`"),
            _ => Ok(()),
        }
    }
}

/// Finds all uses of forbidden items in the student's files.
pub(crate) fn refusals(files: &[SourceFile]) -> Vec<Finding> {
    found_in(files, |verdict| matches!(verdict, Verdict::Refuse(_)))
}

/// Explains to the student what was rejected, where, and why.
pub fn describe(refusals: &[Finding]) -> String {
    let mut text = String::new();
    for line in first_lines(refusals) {
        writeln!(text, "  {line}").expect("writing to a String cannot fail");
    }
    let mut reasons: Vec<Reason> = Vec::new();
    for refusal in refusals {
        match refusal.verdict {
            Verdict::Refuse(reason) if !reasons.contains(&reason) => reasons.push(reason),
            _ => {}
        }
    }
    for Reason { advice, .. } in reasons {
        writeln!(text, "\n{advice}").expect("writing to a String cannot fail");
    }
    text
}

/// Warns about uses of wall-clock time, OS threads and locks, for which the simulator provides replacements.
pub(crate) fn warnings(files: &[SourceFile]) -> Vec<String> {
    warnings_for(files, labgrading::IS_HASH_ORDER_FIXED && cfg!(target_arch = "x86_64"))
}

fn warnings_for(files: &[SourceFile], is_hash_order_fixed: bool) -> Vec<String> {
    let mut found = found_in(files, |verdict| matches!(verdict, Verdict::Warn(..)));
    found.retain(|finding| !(is_hash_order_fixed && finding.is_about_hash_order()));
    first_lines(&found)
}

/// Finds the lines that an instructor should review. This is a heuristic, and a determined student can evade it.
pub fn notes(files: &[SourceFile]) -> Vec<Finding> {
    let mut notes = found_in(files, |verdict| matches!(verdict, Verdict::Note(_)));
    notes.dedup_by(|next, last| (&next.path, next.line) == (&last.path, last.line));
    notes
}

/// Formats the first few matches, followed by a count of the rest.
fn first_lines(findings: &[Finding]) -> Vec<String> {
    let mut lines: Vec<String> = findings.iter().take(SHOWN).map(Finding::to_string).collect();
    if findings.len() > SHOWN {
        lines.push(format!("and {} more lines like these", findings.len() - SHOWN));
    }
    lines
}

fn found_in(files: &[SourceFile], is_wanted: fn(Verdict) -> bool) -> Vec<Finding> {
    let mut found = Vec::new();
    for (file, tokens) in graded_code(files) {
        found.extend(in_file(file, tokens));
    }
    found.retain(|finding| is_wanted(finding.verdict));
    found
}

/// Finds all rule matches among a file's `tokens`, sorted by line. Without tokens, it searches the text.
fn in_file(file: &SourceFile, tokens: Option<Vec<Token>>) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut find = |line: usize, item: &str, verdict: Verdict| {
        found.push(Finding { path: file.path.clone(), line, item: item.to_owned(), verdict, remedy: None });
    };
    // The compiler skips a shebang line, even if it appears to open a comment.
    let first_line = file.text.trim_start_matches('\u{feff}').strip_prefix("#!");
    if first_line.is_some_and(|rest| !rest.trim_start().starts_with('[')) {
        find(1, "#!", verdict_on("#!"));
        return found;
    }
    let Some(tokens) = tokens else {
        words_in(&file.text, &mut find);
        find(1, "", Verdict::Note("does not parse"));
        return found;
    };
    let names = Names::of(&tokens);
    refused::find_in(&tokens, &names, &mut find);
    for (place, name) in names.iter().filter(|(_, name)| name.is_used) {
        let path: Vec<&str> = names.path(place).take(PATH_SEARCHED).collect();
        // Earlier segments have already been checked, unless they come from an import.
        let ends = if name.before.is_none() { path.len() } else { 1 };
        let rules = RULES.iter().chain(&HASH_ORDER);
        for (item, verdict) in rules.filter(|(_, verdict)| !matches!(verdict, Verdict::Refuse(_))) {
            let is_at = |end| item.rsplit("::").zip(end..).all(|(part, at)| path.get(at) == Some(&part));
            if (0..ends).any(is_at) {
                find(tokens[name.at].line, item, *verdict);
            }
        }
    }
    found.sort_by(|a, b| (a.line, &a.item).cmp(&(b.line, &b.item)));
    found.dedup();
    found
}

/// Finds forbidden words in text that cannot be tokenized. The compiler should reject such a file with a better
/// message; this is a fallback in case it does not.
fn words_in(text: &str, find: &mut OnFinding) {
    let is_of_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let has_word = |line: &str, word: &str| {
        line.match_indices(word).any(|(start, _)| {
            let before = line[..start].chars().next_back();
            let after = line[start + word.len()..].chars().next();
            // A word that follows an apostrophe is a lifetime.
            !before.is_some_and(|letter| is_of_word(letter) || letter == '\'')
                && !after.is_some_and(is_of_word)
        })
    };
    // Nothing on such a line can close an enclosing block comment or string literal.
    let is_comment = |line: &str| line.trim_start().starts_with("//") && !line.contains(['"', '*']);
    for (word, verdict) in RULES.iter().filter(|(item, _)| item.chars().all(is_of_word)) {
        let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !is_comment(line));
        match lines.find(|(_, line)| has_word(line, word)) {
            Some((line, _)) if matches!(verdict, Verdict::Refuse(_)) => find(line, word, *verdict),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> [SourceFile; 1] {
        [SourceFile { path: "raft.rs".into(), text: text.into() }]
    }

    /// The forbidden items in `text`, with their line numbers.
    fn refused(text: &str) -> Vec<(usize, String)> {
        refusals(&file(text)).into_iter().map(|refusal| (refusal.line, refusal.item)).collect()
    }

    fn names(text: &str) -> Vec<String> {
        refused(text).into_iter().map(|(_, name)| name).collect()
    }

    #[test]
    fn statics_that_can_change_are_refused_wherever_they_stand() {
        for text in [
            "static mut X: u64 = 0;",
            "pub(crate) static X: AtomicU64 = AtomicU64::new(0);",
            "static X: OnceLock<u64> = OnceLock::new();",
            "static X: LazyLock<Mutex<u64>> = LazyLock::new(Mutex::default);",
            "static X: Mutex<Option<u64>> = Mutex::new(None);",
            "fn f() { if true { static X: Mutex<u64> = Mutex::new(0); } }",
            "impl S { fn f() { let _ = || { static X: Mutex<u64> = Mutex::new(0); }; } }",
            "mod a { mod b { static X: Mutex<u64> = Mutex::new(0); } }",
            "macro_rules! m { () => { static X: Mutex<u64> = Mutex::new(0); } }",
            "make!(static X: Mutex<u64> = Mutex::new(0););",
            "#[instrument(fields(x = { static X: AtomicU64 = ZERO; 3 }))] fn f() {}",
            "type u64 = AtomicU64; static X: u64 = ZERO;",
            "static X: [AtomicU64; 2] = [ZERO; 2];",
            "static X: u8 = 3",
            "extern \"C\" { static X: u64; }",
        ] {
            let found = names(text);
            assert_eq!(found.len(), 1, "{text}: {found:?}");
            assert!(found[0].starts_with("static "), "{text}: {found:?}");
        }
        assert_eq!(names("macro_rules! m { ($($t:tt)*) => { static $($t)* } }"), ["static"]);
        assert_eq!(names("thread_local! { static X: Cell<u64> = const { Cell::new(0) }; }").len(), 2);
        assert_eq!(names("use std::thread_local as here;"), ["thread_local"]);
        assert_eq!(names("r#thread_local!()"), ["thread_local"]);
        assert_eq!(refused("\n\nstatic\nX: Cell<u8> = C;"), [(3, "static X".to_owned())]);
    }

    #[test]
    fn what_cannot_change_is_allowed() {
        for text in [
            "static NAMES: [&str; 3] = [\"a\", \"b\", \"c\"];",
            "static TIMES: &[(u64, bool)] = &[(150, true), (300, false)];",
            "static ZEROS: [u8; SIZE] = [0; SIZE];",
            "static LOW: i64 = -3 as i64; static HIGH: u64 = (1 << 40) + 7;",
            "const NEW: AtomicU64 = AtomicU64::new(0);",
            "const NAME: &'static str = \"static\"; // static mut",
            "struct S { count: AtomicU64, once: OnceLock<u64>, r#static: u8 }",
            "fn f<T: Send + 'static>(t: &'static T) where T: 'static {}",
            "#![allow(dead_code)] #[doc = \"static\"] #[serde(rename = \"path\")] struct S;",
            "use std::{collections::{HashMap, net}, sync::atomic::AtomicU64};",
            "use std::process; fn f() { process::exit(1); let path = 3; info!(path = 4); }",
            "use labrpc::{channel::{self, Sender}, rng, sync::{Arc, Mutex}, thread, Request};",
            "use labrpc::channel::{after, at, never, select, select_biased as first, tick}; use labrpc::channel::*;",
            "use labrpc::{channel as crossbeam_channel, select, select_biased, sync as parking_lot};",
            "fn f() { labrpc::select! { recv(labrpc::channel::tick(T)) -> _ => {} default => {} } }",
            "tracing::info!(term, \"won\"); use tracing::{debug, info as say};",
            "let x = [path, std]; fs::read(); a.net::<u8>();",
            "mod fastrand; fn f() { fastrand::next(); my_getrandom::fill(); }",
        ] {
            assert_eq!(names(text), Vec::<String>::new(), "{text}");
        }
    }

    #[test]
    fn other_ways_out_of_the_servers_are_refused() {
        for (text, expected) in [
            ("std::fs::write(a, b)", "std::fs"),
            ("use ::std::{io, fs as files};", "std::fs"),
            ("use std::{{io, net}};", "std::net"),
            ("std::<>::fs::read(a)", "std::fs"),
            ("println!(\"{}\", r#std::r#fs::read(a))", "std::fs"),
            ("use std as s;", "std as"),
            ("extern crate std as s;", "std as"),
            ("use std::{self as s};", "std::self"),
            ("use std::*;", "std::*"),
            ("use std::{*};", "std::*"),
            ("m!(std::$name::write(a))", "std::$"),
            ("std::process::Command::new(a)", "process::Command"),
            ("use std::process::{Child, Command as Run};", "process::Command"),
            ("use std::process as p;", "process as"),
            ("use std::process::{self as p};", "process::self"),
            ("std::panic::set_hook(a)", "set_hook"),
            ("std::env::set_current_dir(a)", "set_current_dir"),
            ("#[allow(unsafe_code)] unsafe fn f() {}", "unsafe"),
            ("#[unsafe(no_mangle)] fn f() {}", "unsafe"),
            ("include!(\"x\")", "include!"),
            ("use core::include as i;", "include!"),
            ("#[path = \"x\"] mod a;", "#[path]"),
            ("#[cfg_attr(all(), path = \"x\")] mod a;", "#[path]"),
            ("mod a { #![path = \"x\"] mod b; }", "#[path]"),
            ("macro_rules! m { ($p:meta) => { #[$p] mod a; } }", "an attribute from a macro"),
            ("labrpc::Disk::simulated(node)", "labrpc::Disk"),
            ("use labrpc::{NodeId, Peer};", "labrpc::NodeId"),
            ("use labrpc as kit;", "labrpc as"),
            ("tracing::subscriber::set_global_default(s)", "tracing::subscriber"),
            ("let due = fastrand::u64(150..300); // fastrand::u64", "fastrand::u64"),
            ("tree::read(\"/dev/urandom\")", "/dev/urandom"),
            ("#!/*\nstatic X: Cell<u8> = C;\n// */", "#!"),
        ] {
            assert_eq!(names(text), [expected], "{text}");
        }
    }

    #[test]
    fn what_is_no_rust_is_looked_through_all_the_same() {
        assert_eq!(refused("// unsafe\nfn f() {\n static X: u8 = 3; \"\n"), [(3, "static".to_owned())]);
        assert_eq!(names("fn f<T: 'static>() { \" "), Vec::<String>::new());
        assert_eq!(notes(&file("fn f() { \""))[0].problem(), "does not parse");
    }

    #[test]
    fn each_warning_says_what_to_use_instead() {
        let text = "use std::sync::{Arc, Mutex, atomic::AtomicU64};\nuse std::time::{Duration, Instant as Now};\n\
                    fn f() { loop { std::thread::sleep(MS); } }\n";
        assert_eq!(
            warnings(&file(text)),
            [
                "raft.rs:1: `std::sync::Mutex` can block all servers when a thread waits; use `labrpc::sync::Mutex`",
                "raft.rs:2: `std::time::Instant` reads the machine's clock, not the server's; use `labrpc::time::Instant`",
                "raft.rs:3: `std::thread::sleep` blocks all servers in real time; use `labrpc::thread::sleep`",
            ]
        );
        assert_eq!(warnings(&file(&"std::thread::sleep(MS);\n".repeat(30))).len(), SHOWN + 1);
    }

    #[test]
    fn a_hash_table_gets_a_warning_only_where_its_order_is_random() {
        let files = file("use std::collections::{BTreeSet, HashMap};\n");
        assert_eq!(warnings_for(&files, true), Vec::<String>::new());
        assert_eq!(
            warnings_for(&files, false),
            [
                "raft.rs:1: `std::collections::HashMap` may iterate in another order on the grader's machine; use `std::collections::BTreeMap`"
            ]
        );
    }

    #[test]
    fn an_instructor_sees_the_lines_that_reach_out() {
        let numbers =
            |text: &str| -> Vec<usize> { notes(&file(text)).iter().map(|note| note.line).collect() };
        let text = "use labrpc::sync::Mutex; // no std::env here\n\
                    const TEXT: &str = include_str!(\"x\");\n\
                    let process = 7; /* std::env */\n\
                    std::process::exit(0);\n\
                    use std::{env, io};\n\
                    fn environment() { if process != 7 {} }\n\
                    import! { std::{fmt, env} }\n\
                    use std::{process as work, io};\n\
                    fn f(work: u64) -> u64 { work }\n\
                    work::exit(0);\n\
                    use std::{collections::{BTreeMap, HashMap}, io::{self, stdin}};\n\
                    send(peer, process, env);\n\
                    let Entry { env, process } = entry;\n";
        assert_eq!(numbers(text), [2, 4, 5, 7, 8, 10, 11]);
        assert_eq!(notes(&file(text))[1].problem(), "uses processes");
        assert_eq!(
            numbers("use crate::log::{Entry, Term as process}; use self::log as env;"),
            Vec::<usize>::new()
        );
    }

    #[test]
    fn nothing_is_said_of_servers_that_work() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
        let mut count = 0;
        for folder in ["staff/solutions", "staff/variants", "labraft/src/raft.rs", "labkv/src/server.rs"] {
            let place = root.join(folder);
            let all = if place.is_file() { vec![place] } else { labgrading::files_under(&place).unwrap() };
            for path in all.into_iter().filter(|path| path.extension().is_some_and(|end| end == "rs")) {
                let text = std::fs::read_to_string(&path).unwrap();
                let mut found = found_in(&[SourceFile { path: path.display().to_string(), text }], |_| true);
                found.retain(|finding| !finding.is_about_hash_order());
                assert_eq!(found, []);
                count += 1;
            }
        }
        assert!(count > 10, "{count}");
    }
}
