//! Finds functions and `todo!`s in students' code by its tokens, so that comments, strings, spacing and longer names
//! cannot mislead the search.
//!
//! It has its own lexer because the labs' build scripts have no dependencies, and because the code may be half-written.

/// A word, a literal or a punctuation character.
#[derive(Clone, Copy)]
struct Token<'a> {
    text: &'a str,
    /// The byte offset in the code.
    start: usize,
}

/// Returns the line number and the message of each `todo!` in `code`. Escapes in a message are left as written.
pub fn find_todos(code: &str) -> Vec<(usize, Option<&str>)> {
    let tokens = tokens(code);
    let todos = positions(&tokens, &["todo", "!"]).filter(|&index| is_todo(&tokens[index..]));
    let todos = todos.map(|index| {
        let line = code[..tokens[index].start].matches('\n').count() + 1;
        (line, tokens.get(index + 3).and_then(|token| token.text.strip_prefix('"')?.strip_suffix('"')))
    });
    todos.collect()
}

/// The functions in `code` that contain a `todo!` whose message starts with `prefix`.
pub(crate) fn stubs<'a>(code: &'a str, prefix: &str) -> Vec<&'a str> {
    let opening = format!("\"{prefix}");
    // Most stages have none, and this runs after every save.
    let tokens = if code.contains(&opening) { tokens(code) } else { Vec::new() };
    let mut functions = Vec::new();
    for index in positions(&tokens, &["todo", "!"]) {
        if tokens.get(index + 3).is_some_and(|message| message.text.starts_with(&opening)) {
            functions.extend(positions(&tokens[..index], &["fn"]).last().map(|start| tokens[start + 1].text));
        }
    }
    functions
}

/// True if `code` defines or calls `function`.
pub(super) fn uses(code: &str, function: &str) -> bool {
    positions(&tokens(code), &[function, "("]).next().is_some()
}

/// True if `code` defines `method` in the implementation of a trait. The trait may be imported under any name.
pub(crate) fn implements(code: &str, method: &str) -> bool {
    let tokens = tokens(code);
    positions(&tokens, &["impl"]).any(|index| {
        let item = &tokens[index..];
        let mut header = item.iter().take_while(|token| token.text != "{");
        header.any(|token| token.text == "for") && positions(&block(item), &["fn", method]).next().is_some()
    })
}

/// True if `code` defines `function` with a `todo!` as a top-level statement of its body, whatever the message.
pub(super) fn is_stub(code: &str, function: &str) -> bool {
    let tokens = tokens(code);
    let Some(start) = positions(&tokens, &["fn", function]).next() else { return false };
    let body = block(&tokens[start..]);
    (1..body.len()).any(|index| matches!(body[index - 1].text, "{" | "}" | ";") && is_todo(&body[index..]))
}

fn is_todo(tokens: &[Token<'_>]) -> bool {
    matches!(
        tokens,
        [Token { text: "todo", .. }, Token { text: "!", .. }, Token { text: "(" | "[" | "{", .. }, ..]
    )
}

/// The indices at which `pattern` occurs.
fn positions(tokens: &[Token<'_>], pattern: &[&str]) -> impl Iterator<Item = usize> {
    let is_match =
        move |window: &[Token<'_>]| window.iter().zip(pattern).all(|(token, text)| token.text == *text);
    tokens
        .windows(pattern.len())
        .enumerate()
        .filter_map(move |(index, window)| is_match(window).then_some(index))
}

/// The first block in `tokens`, with its nested blocks emptied.
fn block<'a>(tokens: &[Token<'a>]) -> Vec<Token<'a>> {
    let (mut kept, mut depth) = (Vec::new(), 0);
    for token in tokens.iter().skip_while(|token| token.text != "{") {
        depth -= usize::from(token.text == "}");
        if depth <= 1 {
            kept.push(*token);
        }
        depth += usize::from(token.text == "{");
        if depth == 0 {
            break;
        }
    }
    kept
}

/// Replaces the comments in `code` with spaces. All byte offsets and line numbers stay the same.
pub fn blank_comments(code: &str) -> String {
    let mut blanked = String::new();
    for Token { text, start } in tokens(code).into_iter().chain([Token { text: "", start: code.len() }]) {
        let gap = code[blanked.len()..start].bytes();
        blanked.extend(gap.map(|byte| if byte.is_ascii_whitespace() { char::from(byte) } else { ' ' }));
        blanked += text;
    }
    blanked
}

/// Splits code into tokens, without comments. An unterminated comment or literal extends to the end.
fn tokens(code: &str) -> Vec<Token<'_>> {
    let (mut tokens, mut rest) = (Vec::new(), code.trim_start());
    while !rest.is_empty() {
        let (text, after) = rest.split_at(token_length(rest).unwrap_or(rest.len()));
        if !text.starts_with("//") && !text.starts_with("/*") {
            tokens.push(Token { text, start: code.len() - rest.len() });
        }
        rest = after.trim_start();
    }
    tokens
}

/// The length of the token or comment that `code` starts with; `None` if it extends to the end.
fn token_length(code: &str) -> Option<usize> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut letters = code.chars();
    match (letters.next()?, letters.next(), letters.next()) {
        ('/', Some('/'), _) => code.find('\n'),
        ('/', Some('*'), _) => comment_length(code.as_bytes()),
        // Any other apostrophe starts a lifetime.
        ('"', ..) | ('\'', Some('\\'), _) | ('\'', _, Some('\'')) => quoted_length(code.as_bytes()),
        (first, ..) if is_word(first) => {
            let (word, rest) = code.split_at(code.find(|letter| !is_word(letter))?);
            let (hashes, rest) = rest.split_at(rest.len() - rest.trim_start_matches('#').len());
            let ("r" | "br" | "cr", Some(raw)) = (word, rest.strip_prefix('"')) else {
                return Some(word.len());
            };
            Some(code.len() - raw.split_once(&format!("\"{hashes}"))?.1.len())
        }
        (first, ..) => Some(first.len_utf8()),
    }
}

fn quoted_length(code: &[u8]) -> Option<usize> {
    let mut end = 1;
    while *code.get(end)? != code[0] {
        end += if code[end] == b'\\' { 2 } else { 1 };
    }
    Some(end + 1)
}

fn comment_length(code: &[u8]) -> Option<usize> {
    let (mut end, mut depth) = (2, 1);
    while depth > 0 {
        (end, depth) = match code.get(end..end + 2)? {
            b"/*" => (end + 2, depth + 1),
            b"*/" => (end + 2, depth - 1),
            _ => (end + 1, depth),
        };
    }
    Some(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DECOYS: [&str; 6] = [
        "fn last_read_index(&self) { my_todo!(); todo != 1 }",
        "// fn read_index() { todo!() }\n",
        "/* é /* nested */ fn read_index() { todo!() } */",
        r#"const A: &'static str = "http://é \" fn read_index() { todo!() ";"#,
        r##"const A: &str = r#" " fn read_index() { todo!() \"#;"##,
        r#"const A: [char; 4] = ['"', '\'', '}', 'é'];"#,
    ];

    #[test]
    fn longer_names_comments_and_literals_neither_start_a_stage_nor_hide_its_start() {
        let found = |items: &str| {
            let code = format!("impl RaftServer for Raft {{ {items} }}");
            (uses(&code, "read_index"), implements(&code, "read_index"), find_todos(&code).len())
        };
        for decoy in DECOYS {
            assert_eq!(found(decoy), (false, false, 0), "{decoy}");
            assert_eq!(
                found(&format!("{decoy} fn read_index () {{ todo ! () }}")),
                (true, true, 1),
                "{decoy}"
            );
        }
    }

    #[test]
    fn a_helper_with_the_name_of_a_trait_method_does_not_implement_it() {
        let code =
            "impl RaftServer for Raft { fn start() { log.read_index(1) } } impl Log { fn read_index() {} }";
        assert!(!implements(code, "read_index"));
    }

    #[test]
    fn todos_are_found_in_half_written_code() {
        for decoy in DECOYS {
            for (end, _) in decoy.char_indices() {
                let code = format!("fn f() {{ todo!();\ntodo!(\n\"2A: vote\") {}", &decoy[..end]);
                assert_eq!(find_todos(&code), [(1, None), (2, Some("2A: vote"))], "{code}");
            }
        }
    }

    #[test]
    fn a_stub_is_recognized_by_its_shape_and_not_by_its_message() {
        let is_stub = |body: &str| {
            is_stub(&format!("fn admits(&mut self) -> bool {{ {body} }}\nfn f() {{ todo!() }}"), "admits")
        };
        assert!(is_stub("todo!(\"3E: any wording\")"));
        assert!(is_stub("todo!()"));
        assert!(is_stub("if token == self.0 { return true; } let _ = 1; todo!(\"the rest\")"));
        assert!(!is_stub("token >= self.0"));
        assert!(!is_stub("if token.0 == u64::MAX { todo!() } token >= self.0"));
    }
}
