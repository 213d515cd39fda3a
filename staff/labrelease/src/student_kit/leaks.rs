//! Finds the paths, options and features that select the reference. In a student kit, they would not work.

const SELECTORS: [&str; 6] =
    ["--solution", "staff/solutions", "/solution\"", "= \"solution\"", "features solution", "solution = ["];

/// Checks that the student version of a file has none of them.
pub(super) fn check(path: &str, content: &[u8]) -> Result<(), String> {
    let text = String::from_utf8_lossy(content);
    // `contains` is vectorized, whereas `find` is not.
    let present = SELECTORS.iter().filter(|selector| text.contains(**selector));
    let Some(start) = present.filter_map(|selector| text.find(selector)).min() else {
        return Ok(());
    };
    let index = text[..start].matches('\n').count();
    Err(format!(
        "{path} mentions the reference,\nwhich student kits do not include. This is line {} in the student \
         kit:\n  {}\nRephrase it, or put it between the markers `release: omit begin` and\n\
         `release: omit end`.",
        index + 1,
        text.lines().nth(index).unwrap_or_default().trim()
    ))
}

#[cfg(test)]
mod tests {
    use super::check;

    #[test]
    fn selectors_are_found_but_prose_is_not() {
        let error = check("a.md", b"a\n  cargo lab test --solution\n").unwrap_err();
        assert!(error.contains("line 2 in the student kit:\n  cargo lab test --solution\n"), "{error}");
        assert!(check("a.rs", b"#[path = \"../../staff/solutions/raft/mod.rs\"]").is_err());
        assert_eq!(check("a.rs", b"// In your solution, this only increments the reference count."), Ok(()));
    }
}
