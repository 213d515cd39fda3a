//! Distinguishes an untouched skeleton from an edited file.

use labgrading::find_todos;

/// Functions that the skeletons provide fully implemented.
pub(super) const GIVEN: [&str; 3] = ["make", "fmt", "parse"];

/// Functions that are provided in one file only, identified by signature prefix. In other files, students implement
/// functions with some of these names.
const GIVEN_IN: [(&str, &[&str]); 5] = [
    ("labshard/src/controller.rs", &["newest("]),
    ("labshard/src/remote.rs", &["new(", "add(", "get(", "newest("]),
    ("labshard/src/replica.rs", &["apply("]),
    ("labshard/src/shard_client.rs", &["get(", "put(", "append("]),
    ("labshard/src/shards.rs", &["apply(", "execute(&self", "install(&self", "freeze(&self", "delete(&self"]),
];

/// The signature prefixes of the functions that are provided only in the skeleton at `path`.
pub(super) fn given_in(path: &str) -> impl Iterator<Item = &'static str> {
    GIVEN_IN.iter().filter(move |(file, _)| *file == path).flat_map(|(_, starts)| *starts).copied()
}

/// The first function in a student's file that has no `todo!`, and may therefore contain an answer.
pub(super) fn first_written<'a>(path: &str, text: &'a str) -> Option<&'a str> {
    without_todo(path, text).first().copied()
}

/// All such functions.
pub(super) fn without_todo<'a>(path: &str, text: &'a str) -> Vec<&'a str> {
    let code = |line: &&str| !line.trim_start().starts_with("//");
    let (mut all, mut written) = (Vec::new(), None);
    for line in text.lines().filter(code) {
        if let Some((before, rest)) = line.split_once("fn ")
            && before.split_whitespace().all(|word| word.starts_with("pub") || word == "const")
        {
            all.extend(written);
            let is_given_here = given_in(path).any(|start| rest.starts_with(start));
            written = rest.split(['(', '<']).next().filter(|name| !is_given_here && !GIVEN.contains(name));
        }
        if !find_todos(line).is_empty() {
            written = None;
        }
    }
    all.extend(written);
    all
}

#[cfg(test)]
mod tests {
    use super::first_written;

    #[test]
    fn a_function_without_a_todo_is_found() {
        let skeleton = "impl A {\n    fn make() -> A {\n        A\n    }\n\n    /// Calls fn b.\n    \
                        pub(crate) fn b<T>(t: T) {\n        let c = 1;\n        todo!(\"2A: d\")\n    }\n}\n";
        assert_eq!(first_written("a.rs", skeleton), None);
        let begun = skeleton.replace("todo!(\"2A: d\")", "c");
        assert_eq!(first_written("a.rs", &begun), Some("b"));
        assert_eq!(first_written("a.rs", &format!("{begun}{skeleton}")), Some("b"));
        assert_eq!(first_written("a.rs", &format!("{skeleton}fn last() {{}}\n")), Some("last"));
        assert_eq!(first_written("a.rs", "fn e() {} // todo!()\n"), Some("e"));
    }

    #[test]
    fn a_given_function_does_not_excuse_others_of_its_name() {
        let (handler, answer) = ("fn execute(&self) {}", "fn execute(&mut self) {}");
        assert_eq!(first_written("labshard/src/shards.rs", handler), None);
        assert_eq!(first_written("labshard/src/shards.rs", answer), Some("execute"));
        assert_eq!(first_written("labshard/src/shard_client.rs", handler), Some("execute"));
    }
}
