//! Removes the top-level `#[cfg(test)]` items from Rust source that rustfmt has formatted.

/// Returns `source` without these items, and the names of the removed modules that have their own files.
pub(super) fn remove(source: &str) -> (String, Vec<String>) {
    let (mut kept, mut modules) = (Vec::<String>::new(), Vec::new());
    let mut rest = source;
    while let Some(line) = rest.split_inclusive('\n').next() {
        let is_test = line.starts_with("#[cfg(test)]") || line.starts_with("#[cfg(all(test,");
        let Some(length) = is_test.then(|| item_length(rest)).flatten() else {
            kept.extend(without_test_condition(line));
            rest = &rest[line.len()..];
            continue;
        };
        modules.extend(declared_module(&rest[..length]).map(str::to_owned));
        rest = &rest[length..];
        while kept.pop_if(|line| line.starts_with("#[") || line.starts_with("///")).is_some() {}
        if rest.lines().next().is_none_or(str::is_empty) {
            kept.pop_if(|line| line.trim().is_empty());
        }
    }
    (kept.concat(), modules)
}

/// Simplifies a `cfg` attribute as if `test` were false, and removes it if it then always holds. Keeps any other line.
fn without_test_condition(line: &str) -> Option<String> {
    match line.strip_prefix("#[cfg(any(test, ") {
        Some(others) if others.contains(',') => Some(format!("#[cfg(any({others}")),
        Some(other) => Some(format!("#[cfg({}", other.replacen("))]", ")]", 1))),
        None => (line.trim_end() != "#[cfg(not(test))]").then(|| line.to_owned()),
    }
}

/// The name of the module, if `item` is a declaration such as `mod tests;`.
fn declared_module(item: &str) -> Option<&str> {
    let mut words = item.trim_end().strip_suffix(';')?.split_whitespace().rev();
    words.next().filter(|_| words.next() == Some("mod"))
}

/// The length of the item at the start of `source`, including its last line break.
fn item_length(source: &str) -> Option<usize> {
    let (mut end, mut depth, mut is_complete) = (0, 0, false);
    while end < source.len() {
        let token = &source[end..end + token_length(&source[end..])?];
        end += token.len();
        match token {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth -= 1,
            "\n" if is_complete => break,
            _ => {}
        }
        if !token.trim().is_empty() && !token.starts_with("//") {
            is_complete = depth == 0 && matches!(token, ";" | "}");
        }
    }
    is_complete.then_some(end)
}

/// The length of the comment, literal or single character at the start of `source`. `None` if it is unterminated.
fn token_length(source: &str) -> Option<usize> {
    let through = |start: usize, end: &str| Some(start + source.get(start..)?.find(end)? + end.len());
    let mut letters = source.chars();
    match (letters.next()?, letters.next(), letters.next()) {
        ('/', Some('/'), _) => source.lines().next().map(str::len),
        ('/', Some('*'), _) => through(2, "*/"),
        ('\'', Some('\\'), _) => through(3, "'"),
        ('\'', Some(letter), Some('\'')) => Some(letter.len_utf8() + 2),
        ('r', ..) if source[1..].trim_start_matches('#').starts_with('"') => {
            let quote = source.find('"')?;
            through(quote + 1, &format!("\"{}", &source[1..quote]))
        }
        ('"', ..) => {
            let mut end = 1;
            loop {
                match source.as_bytes().get(end)? {
                    b'"' => return Some(end + 1),
                    b'\\' => end += 2,
                    _ => end += 1,
                }
            }
        }
        (letter, ..) => Some(letter.len_utf8()),
    }
}

#[cfg(test)]
mod tests {
    use super::remove;

    #[test]
    fn an_item_is_removed_with_its_documentation_and_one_blank_line() {
        let source = "mod a;\n#[cfg(test)]\npub mod b;\n\n/// Sample.\n#[cfg(test)]\nconst C: [u8; 1] =\n    [0];\n\n\
                      #[cfg(not(test))]\nfn d() {}\n\n#[cfg(all(test, unix))]\nmod tests {\n    mod e;\n}\n";
        assert_eq!(remove(source), ("mod a;\n\nfn d() {}\n".into(), vec!["b".into()]));
    }

    #[test]
    fn brackets_in_literals_and_comments_do_not_count() {
        for body in
            ["\"\\\"\n}\n\"", "r#\"\"\n}\n\"#", r"['\'', '}', 'é']", "'\"'", "// }", "/* } */", "f::<'a>()"]
        {
            let source = format!("#[cfg(test)]\nfn a() {{\n{body}\n}}\nfn b() {{}}\n");
            assert_eq!(remove(&source).0, "fn b() {}\n", "{body}");
        }
    }

    #[test]
    fn an_item_that_other_builds_need_or_that_does_not_end_is_kept() {
        assert_eq!(remove("#[cfg(any(test, not(unix)))]\nfn a() {}\n").0, "#[cfg(not(unix))]\nfn a() {}\n");
        assert_eq!(remove("#[cfg(any(test, b, c))]\nfn a() {}\n").0, "#[cfg(any(b, c))]\nfn a() {}\n");
        assert_eq!(remove("#[cfg(test)]\nmod a {\n").0, "#[cfg(test)]\nmod a {\n");
    }
}
