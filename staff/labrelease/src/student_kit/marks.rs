//! Strips marked regions from the files of a student kit.
//!
//! A marker is a comment on its own line, in the file's comment syntax: `release: omit begin` or `release: omit end`.
//! The remaining text must be well-formed and formatted, so a blank line before the markers is also removed if it
//! would be redundant.

/// The opening and closing delimiters of each supported comment syntax.
const COMMENTS: [(&str, &str); 3] = [("//", ""), ("#", ""), ("<!--", "-->")];

const BEGIN: &str = "release: omit begin";
const END: &str = "release: omit end";

/// Strips all marked regions from `text`.
///
/// # Errors
///
/// If the markers are unbalanced. The message includes the line number.
pub(super) fn without_omitted(text: &str) -> Result<String, String> {
    if !may_have_mark(text) {
        return Ok(text.into());
    }
    let mut kept: Vec<&str> = Vec::new();
    let mut began = None;
    let mut has_ended = false;
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        match (mark(line), began) {
            (Some(BEGIN), None) => began = Some(number),
            (Some(END), Some(_)) => (began, has_ended) = (None, true),
            (Some(BEGIN), Some(first)) => {
                return Err(format!("line {number}: '{BEGIN}' is nested inside the one on line {first}"));
            }
            (Some(_), _) => return Err(format!("line {number}: '{END}' without a beginning")),
            (None, Some(_)) => {}
            (None, None) => {
                if has_ended && needs_no_blank_before(line) && kept.last().is_some_and(|last| is_blank(last))
                {
                    kept.pop();
                }
                has_ended = false;
                kept.push(line);
            }
        }
    }
    if let Some(first) = began {
        return Err(format!("line {first}: '{BEGIN}' without an end"));
    }
    if has_ended && kept.last().is_some_and(|last| is_blank(last)) {
        kept.pop();
    }
    Ok(kept.concat())
}

/// The number of marked regions in `text`.
pub(super) fn count_regions(text: &str) -> usize {
    text.lines().filter(|line| mark(line) == Some(BEGIN)).count()
}

/// Checks that everything in `text` that looks like a marker takes effect.
///
/// # Errors
///
/// With the first line that does not, and what to do about it.
pub(super) fn check(text: &str, is_utf8: bool) -> Result<(), String> {
    if !may_have_mark(text) {
        return Ok(());
    }
    let (mut previous, mut is_after_docs) = (None, false);
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !is_blank(line)) {
        let advice = match mark(line) {
            Some(_) if !is_utf8 => "Save the file as UTF-8.".into(),
            Some(END) if previous == Some(BEGIN) => "Put the lines to omit between the two markers.".into(),
            None if previous == Some(BEGIN) && is_after_docs && line.split(' ').any(|word| word == "fn") => {
                return Err(format!(
                    "line {number}: students would get the comment of this omitted function:\n  {}\n\
                     Move the marker above the comment.",
                    line.trim()
                ));
            }
            None if resembles_mark(line) => format!(
                "A marker is a comment (//, # or <!-- -->) on a line of its own, with exactly\n\
                 one of these texts:\n  {BEGIN}\n  {END}\n\
                 To mention a marker in a sentence, put it in backticks."
            ),
            mark => {
                is_after_docs = line.trim_start().starts_with("///") || (is_after_docs && mark.is_some());
                previous = mark;
                continue;
            }
        };
        return Err(format!("line {number}: this marker has no effect:\n  {}\n{advice}", line.trim()));
    }
    Ok(())
}

/// The numbers of the lines that resemble a marker.
pub(super) fn find(text: &str) -> Vec<usize> {
    if !may_have_mark(text) {
        return Vec::new();
    }
    (1..).zip(text.lines()).filter(|(_, line)| resembles_mark(line)).map(|(number, _)| number).collect()
}

/// A quick test that rules out most files and lines.
fn may_have_mark(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    ["omit", "release", "hid"].iter().any(|part| text.contains(part))
}

/// True for a marker, even if it is misspelled, reworded or shares its line. A sentence may quote one in backticks.
fn resembles_mark(line: &str) -> bool {
    if !may_have_mark(line) {
        return false;
    }
    let line = line.to_ascii_lowercase();
    let unquoted = String::from_iter(line.split('`').step_by(2));
    let text = if unquoted.contains(char::is_alphabetic) { &unquoted } else { &line };
    let words = Vec::from_iter(
        text.split(|letter: char| !letter.is_ascii_alphabetic()).filter(|word| !word.is_empty()),
    );
    let is_boundary = |word: &str| ["begin", "start", "end", "stop"].contains(&word.trim_end_matches('s'));
    let is_verb = |word: &str| {
        word.starts_with("om") || ["hide", "hidden", "skip", "exclude", "remove"].contains(&word)
    };
    let is_comment = text.trim_start().starts_with(['/', '#', '<', '*', '%']);
    let has_pair = words.windows(3).any(|three| three[..2] == ["release", "omit"] && is_boundary(three[2]))
        || words.windows(2).any(|pair| match *pair {
            ["release", "omit"] => {
                words.len() == 2
                    || (text.contains("release:")
                        && ["//", "/*", "<!--", " # "].iter().any(|opener| text.contains(opener)))
            }
            ["omit", other] | [other, "omit"] => {
                words.len() <= if is_comment { 4 } else { 2 } && is_boundary(other)
            }
            _ => false,
        });
    // The comment begins like a marker.
    let is_labelled = is_comment
        && words.first() == Some(&"release")
        && text.split_once("release").is_some_and(|(_, rest)| rest.trim_start().starts_with([':', '-', '_']))
        && words[1..].iter().take(2).any(|word| is_verb(word) || (is_boundary(word) && words.len() <= 3));
    // The comment begins with a marker's words, in any order.
    let is_of_marker =
        |word: &&str| is_verb(word) || is_boundary(word) || word.starts_with("rel") || *word == "from";
    let leading = || words.iter().copied().take_while(is_of_marker);
    has_pair || is_labelled || (is_comment && leading().any(is_verb) && leading().any(is_boundary))
}

/// The marker on this line, if any.
fn mark(line: &str) -> Option<&'static str> {
    let line = line.trim_start_matches('\u{feff}').trim();
    let words = COMMENTS.iter().find_map(|(before, after)| line.strip_prefix(before)?.strip_suffix(after))?;
    [BEGIN, END].into_iter().find(|mark| words.trim() == *mark)
}

fn is_blank(line: &str) -> bool {
    line.trim().is_empty()
}

/// True for a blank line or a line that closes a block.
fn needs_no_blank_before(line: &str) -> bool {
    is_blank(line) || line.trim_start().starts_with(['}', ']', ')'])
}

#[cfg(test)]
mod tests {
    use super::{check, without_omitted};

    #[test]
    fn marks_of_every_file_type_are_understood() {
        for (before, after) in [("//", ""), ("    #", ""), ("<!--", " -->")] {
            let text =
                format!("a\n{before} release: omit begin{after}\nb\n{before} release: omit end{after}\nc\n");
            assert_eq!(without_omitted(&text).unwrap(), "a\nc\n");
        }
        let none = "// about release: omit begin\n\n\nlet a = \"release: omit end\";";
        assert_eq!(without_omitted(none).unwrap(), none);
    }

    #[test]
    fn no_blank_line_is_left_where_there_is_one_too_many() {
        let omitted = "// release: omit begin\nb\n// release: omit end\n";
        let cases = [
            ("a\n\n@\nc\n", "a\n\nc\n"),
            ("a\n\n@c\n", "a\n\nc\n"),
            ("a\n@\nc\n", "a\n\nc\n"),
            ("{\n    a\n\n@}\n", "{\n    a\n}\n"),
            ("a\n\n@", "a\n"),
        ];
        for (text, expected) in cases {
            assert_eq!(without_omitted(&text.replace('@', omitted)).unwrap(), expected);
        }
    }

    #[test]
    fn whatever_resembles_a_mark_must_have_an_effect() {
        for line in [
            "// release: omit start",
            "# release: omit stop",
            "// Release: omit begin",
            "// release:omit begin",
            "// release: omit begin (exam)",
            "<!-- release: omit begin --> For the staff. <!-- release: omit end -->",
            "fn exam() {} // release: omit end",
            "/* release: omit begin */",
            "/// release: omit begin",
            "release: omit begin",
            "`// release: omit begin`",
            "// RELEASE_OMIT_BEGIN",
            "// relase: omit begin",
            "// release: ommit begin",
            "// release: hide from here",
            "// release: begin omit",
            "// release\u{ff1a}omit\u{a0}begin",
            "// omit end",
            "<!-- omit from release: begin -->",
            "<!-- omit begin: answer to exam question 3 -->",
            "<!-- relase: omit begin (final exam) -->",
            "<!-- hide begin -->",
            "// BEGIN HIDDEN TESTS",
            "% release: omit begin",
        ] {
            let error = check(&format!("a\n\n{line}\n"), true).expect_err(line);
            assert!(error.starts_with(&format!("line 3: this marker has no effect:\n  {line}\n")), "{error}");
        }
        let pair = |inside| format!("# release: omit begin\n{inside}\n# release: omit end\n");
        assert!(check(&pair(""), true).unwrap_err().starts_with("line 3"));
        assert!(check(&pair("a"), false).unwrap_err().ends_with("UTF-8."));
        for text in [
            &pair("a"),
            "Hidden tests follow the line `// release: omit begin`.",
            "// Release the lock at the end.",
            "For the first release, omit snapshots.",
            "// For the first release, omit snapshots.",
            "* Release: start of week 5",
            "Omit start times.",
            "// Release: swap in an empty record.",
            "This release omits lab 4, and you may omit start times from your report.",
        ] {
            assert_eq!(check(text, true), Ok(()));
        }
    }

    #[test]
    fn a_hidden_function_takes_its_comment_along() {
        let (begin, docs, rest) =
            ("// release: omit begin\n", "/// Secret.\n", "fn exam() {}\n// release: omit end\n");
        assert!(check(&[docs, begin, rest].concat(), true).unwrap_err().contains("above the comment"));
        let correct = ["\u{feff}", begin, docs, rest].concat();
        assert_eq!((check(&correct, true), without_omitted(&correct)), (Ok(()), Ok(String::new())));
    }

    #[test]
    fn marks_without_a_counterpart_are_errors() {
        let said = |text| without_omitted(text).unwrap_err();
        assert_eq!(said("a\n// release: omit begin\n"), "line 2: 'release: omit begin' without an end");
        assert_eq!(said("// release: omit end\n"), "line 1: 'release: omit end' without a beginning");
        assert_eq!(
            said("# release: omit begin\n# release: omit begin\n# release: omit end\n"),
            "line 2: 'release: omit begin' is nested inside the one on line 1"
        );
    }
}
