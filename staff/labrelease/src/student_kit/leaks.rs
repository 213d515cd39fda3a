//! Finds mentions of the reference that have leaked into a student kit.
//!
//! Mentions of nonexistent features, paths or flags confuse students, and may hint at where to find the answers. If
//! a kit contains one, it is not written, and the error identifies the line.

/// The option, the folder and the cargo feature that select the reference.
const SELECTORS: [&str; 6] =
    ["--solution", "staff/solutions", "/solution\"", "= \"solution\"", "features solution", "solution = ["];

/// Two-word phrases that refer to the staff's Raft. A chapter may use them, for example in a course's rules.
const PHRASES: [[&str; 2]; 5] = [
    ["the", "reference"],
    ["reference", "raft"],
    ["reference", "server"],
    ["staff's", "reference"],
    ["reference", "implementation"],
];

/// The first line that mentions the reference, with its line number.
pub(super) fn find(text: &str, is_chapter: bool) -> Option<(usize, &str)> {
    let mut last = String::new();
    for (number, line) in (1..).zip(text.lines()) {
        if SELECTORS.iter().any(|selector| line.contains(selector)) {
            return Some((number, line.trim()));
        }
        let is_letter = |letter: char| letter.is_alphanumeric() || letter == '\'';
        for word in line.split(|letter| !is_letter(letter)).filter(|word| !word.is_empty()) {
            let word = word.to_lowercase();
            let is_phrase = PHRASES.iter().any(|[first, second]| *first == last && *second == word);
            if is_phrase && !is_chapter {
                return Some((number, line.trim()));
            }
            last = word;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::find;

    #[test]
    fn words_of_the_reference_are_found_also_across_lines() {
        assert_eq!(find("a\n  cargo lab test --solution\n", true), Some((2, "cargo lab test --solution")));
        assert_eq!(find("#[path = \"../../staff/solutions/raft/mod.rs\"]", false).unwrap().0, 1);
        assert_eq!(find("//! on the\n//! reference.", false).unwrap(), (2, "//! reference."));
    }

    #[test]
    fn other_words_are_not() {
        assert_eq!(
            find("the resolution of a reference to the kernel, without counting references", false),
            None
        );
        assert_eq!(find("// Write your solution here.", false), None);
        assert_eq!(find("Do not publish your solution, or read the reference solution.", true), None);
    }
}
