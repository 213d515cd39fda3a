//! Writes paths into messages, and into commands that the user can paste into this platform's shells.

use std::fmt::Write as _;
use std::path::{MAIN_SEPARATOR, MAIN_SEPARATOR_STR, Path};

/// A path for a message. On Windows, it does not mix `/` with `\`.
pub fn shown(path: &Path) -> String {
    let text = path.display().to_string();
    if text.contains(MAIN_SEPARATOR) { text.replace('/', MAIN_SEPARATOR_STR) } else { text }
}

/// Quotes a path so that a shell reads it as one word, and a program does not read it as an option.
pub fn quoted(path: &Path) -> String {
    let bytes = path.as_os_str().as_encoded_bytes();
    if bytes.starts_with(b"-") {
        quoted(&Path::new(".").join(path))
    } else if cfg!(windows) {
        for_windows(&shown(path))
    } else {
        for_unix(bytes)
    }
}

/// Quotes the value of an option such as `--only=`, which may start with a dash.
pub fn quoted_word(word: &str) -> String {
    if cfg!(windows) { for_windows(word) } else { for_unix(word.as_bytes()) }
}

fn is_plain(letter: char) -> bool {
    letter.is_alphanumeric() || "/._-:".contains(letter)
}

/// For zsh and bash.
fn for_unix(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !text.is_empty() && text.chars().all(is_plain) => text.into(),
        Ok(text) if !text.contains(char::is_control) => format!("'{}'", text.replace('\'', r"'\''")),
        // Control characters would affect the terminal, and other bytes could not be copied from it.
        _ => {
            let mut text = String::from("$'");
            for &byte in bytes {
                if byte.is_ascii() && is_plain(byte.into()) {
                    text.push(byte.into());
                } else {
                    write!(text, r"\{byte:03o}").expect("writing to a String cannot fail");
                }
            }
            text + "'"
        }
    }
}

/// For Windows PowerShell 5.1 and cmd.
///
/// PowerShell interprets a few characters even inside double quotes, the only kind that cmd knows. A word with one of
/// them is quoted for PowerShell, which is the default shell.
fn for_windows(word: &str) -> String {
    if !word.is_empty() && word.chars().all(|letter| is_plain(letter) || letter == '\\') {
        return word.into();
    }
    // A final backslash would escape the quote.
    let word = word.trim_end_matches('\\');
    if !word.contains(['$', '`', '"', '“', '”', '„']) {
        return format!("\"{word}\"");
    }
    let mut text = String::from("'");
    for letter in word.chars() {
        if "'‘’‚‛".contains(letter) {
            text.push(letter);
        }
        text.push(letter);
    }
    text + "'"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_powershell_and_cmd() {
        assert_eq!(for_windows(r"C:\Zoë\a.trace"), r"C:\Zoë\a.trace");
        assert_eq!(for_windows(r"C:\Zoë Li\a&b (1)"), r#""C:\Zoë Li\a&b (1)""#);
        assert_eq!(for_windows(r"O'Neil 2\"), r#""O'Neil 2""#);
        assert_eq!(for_windows(r"\\wsl$\O'Neil"), r"'\\wsl$\O''Neil'");
        assert_eq!(for_windows(""), r#""""#);
    }

    #[test]
    fn a_path_is_never_an_option_and_has_one_kind_of_separator() {
        assert_eq!(quoted(Path::new("-x")), format!(".{MAIN_SEPARATOR}-x"));
        assert_eq!(quoted_word("-x"), "-x");
        assert_eq!(shown(&Path::new("kit").join("a/b")), ["kit", "a", "b"].join(MAIN_SEPARATOR_STR));
        assert_eq!(shown(Path::new("a/b")), "a/b");
    }

    #[cfg(unix)]
    #[test]
    fn a_unix_shell_reads_every_path_as_one_word() {
        let paths: [&[u8]; 7] = [
            b"/a/b-1.c",
            b"/a b/$HOME",
            b"/it's \"mine\"!",
            "/größe".as_bytes(),
            b"/\xff\n7'\\",
            b"~#*",
            b"",
        ];
        for path in paths {
            let word = for_unix(path);
            let script = format!("printf '%s|' {word} end");
            let shell = std::process::Command::new("bash").args(["-c", &script]).output();
            assert_eq!(shell.expect("bash runs").stdout, [path, b"|end|"].concat(), "{word}");
        }
    }
}
