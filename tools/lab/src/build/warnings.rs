//! Sorts the compiler's warnings by whether the student has finished the function that they are about.

use std::fs;

use labgrading::find_todos;
use serde::Deserialize;

use crate::kit::Kit;
use crate::lint::function_at;
use crate::students::is_students;

/// A range of a source file.
#[derive(Debug, Deserialize)]
pub struct Span {
    /// The file's path.
    pub file_name: String,
    /// The offset of the first byte.
    pub byte_start: usize,
    /// The offset after the last byte.
    pub byte_end: usize,
    /// False for code that only explains the error.
    pub is_primary: bool,
}

/// The code that a warning is about.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// A function without a `todo!`. The location is short, such as `raft.rs:12`.
    Finished {
        location: String,
    },
    /// A function with a `todo!`, which has yet to use its variables.
    Unfinished,
    Other,
}

impl Subject {
    pub(super) fn of(kit: &Kit, spans: &[Span]) -> Subject {
        let Some(span) = spans.iter().find(|span| span.is_primary) else { return Subject::Other };
        let path = span.file_name.replace('\\', "/");
        match fs::read_to_string(kit.root().join(&path)) {
            Ok(source) if is_students(&path) => Subject::at(&path, &source, span.byte_start),
            _ => Subject::Other,
        }
    }

    fn at(path: &str, source: &str, offset: usize) -> Subject {
        let line = source.bytes().take(offset).filter(|&byte| byte == b'\n').count() + 1;
        let name = path.rsplit('/').next().unwrap_or(path);
        match function_at(source.trim_start_matches('\u{feff}'), line) {
            Some(function) if find_todos(function).is_empty() => {
                Subject::Finished { location: format!("{name}:{line}") }
            }
            Some(_) => Subject::Unfinished,
            None => Subject::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_function_without_a_todo_is_finished() {
        let source = "use a::unused;\nimpl Raft {\n    fn start(command: u8) {\n        todo!()\n    }\n    \
                      fn send(shard: u8) {\n        // todo!() \u{4e2d}\n    }\n}\nfn free(key: u8) {}\n";
        for source in [source.into(), format!("\u{feff}{}", source.replace('\n', "\r\n"))] {
            let subject =
                |word: &str| Subject::at("labraft/src/raft.rs", &source, source.find(word).unwrap());
            assert_eq!(subject("unused"), Subject::Other);
            assert_eq!(subject("command"), Subject::Unfinished);
            assert_eq!(subject("shard"), Subject::Finished { location: "raft.rs:6".into() });
            assert_eq!(subject("key"), Subject::Finished { location: "raft.rs:10".into() });
        }
    }
}
