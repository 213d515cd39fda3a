//! Finds syntax errors without building anything. It runs rustc, because a parser crate would slow down a student's
//! first build, and rustfmt may not be installed.

use std::io::{self, Write};
use std::process::Stdio;

use serde_json::Value;

use crate::os;

/// The line and the message of the first syntax error in a source file, if it has one.
///
/// # Errors
///
/// If rustc cannot be run.
pub(crate) fn first_error(source: &str) -> io::Result<Option<(u64, String)>> {
    let mut rustc = os::rustc();
    rustc.args(["-", "--edition=2024", "--crate-type=lib", "--emit=dep-info=-", "--error-format=json"]);
    let mut child = rustc.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    // Code under a false `cfg` is parsed and then discarded, so its imports and modules need not exist.
    let written = write!(child.stdin.take().expect("its input is piped"), "#![cfg(any())] {source}");
    let output = child.wait_with_output()?;
    written?;
    let diagnostics = String::from_utf8_lossy(&output.stderr);
    Ok(diagnostics.lines().find_map(|line| {
        let error = serde_json::from_str::<Value>(line).ok().filter(|line| line["level"] == "error")?;
        let span = error["spans"].as_array()?.iter().find(|span| span["is_primary"] == true)?;
        Some((span["line_start"].as_u64()?, error["message"].as_str()?.to_owned()))
    }))
}

#[cfg(test)]
mod tests {
    use super::first_error;

    #[test]
    fn only_syntax_errors_are_reported() {
        let line = |source| first_error(source).unwrap().map(|(line, _)| line);
        assert_eq!(line("fn unfinished( {\n"), Some(1));
        assert_eq!(line("fn balanced() {\n    let = 1;\n}\n"), Some(2));
        assert_eq!(
            line("//! Docs.\n#![allow(unused)]\nmod log;\nuse crate::Term;\nfn f() -> u8 { g!() }\n"),
            None
        );
        assert_eq!(line(""), None);
    }
}
