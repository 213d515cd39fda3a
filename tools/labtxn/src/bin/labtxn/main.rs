//! Checks a file of list-append transactions in Elle's format. `cargo lab check-history` runs this program.
//!
//! It exits with 0 if the history is strictly serializable, 1 if it is not, 2 if the file is malformed or too large,
//! and 4 if the history does not determine the order of writes. The file must be in UTF-8.

mod elle;
mod report;

use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use labtxn::Verdict;

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let result = match &arguments[..] {
        [file] => check_file(Path::new(file)),
        _ => Err("usage: labtxn FILE".to_owned()),
    };
    match result {
        Ok((code, report)) => match writeln!(io::stdout(), "{report}") {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                eprintln!("cannot write the report: {error}");
                ExitCode::from(3)
            }
            _ => ExitCode::from(code),
        },
        Err(message) => {
            eprintln!("{message}");
            ExitCode::from(2)
        }
    }
}

/// Returns the exit code and the report, or an error message about the file.
fn check_file(path: &Path) -> Result<(u8, String), String> {
    let bytes = fs::read(path).map_err(|error| format!("'{}' cannot be read: {error}", path.display()))?;
    let file = utf8(bytes)
        .and_then(|text| elle::read(&text))
        .map_err(|(line, message)| format!("{}, line {line}: {message}", path.display()))?;
    let verdict = labtxn::check(&file.history);
    let code = match verdict {
        Verdict::Valid(_) => 0,
        Verdict::Invalid(_) => 1,
        Verdict::Undecided(_) => 4,
    };
    Ok((code, report::report(file, &verdict)))
}

fn utf8(bytes: Vec<u8>) -> Result<String, labcheck::events::Mistake> {
    String::from_utf8(bytes).map_err(|error| {
        let (valid, rest) = error.as_bytes().split_at(error.utf8_error().valid_up_to());
        let line = 1 + valid.iter().filter(|&&byte| byte == b'\n').count();
        (line, format!("expected text in UTF-8, found the byte {:#04x}", rest[0]))
    })
}
