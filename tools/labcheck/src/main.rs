//! Checks a history file. `cargo lab check-history` runs this program.
//!
//! It exits with 0 if the history is linearizable, 1 if it is not, 2 if the file is malformed, and 4 if the search
//! reached its limit. If the second argument is non-empty, it also writes the data for a diagram of the history to
//! that file as JSON, and keeps any earlier content as a backup. The third argument is the initial value of registers.
//!
//! `labcheck --has-transactions FILE` instead prints `true` if the history is one for `labtxn`, and otherwise `false`.

use std::fmt::Write as _;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use labcheck::events::has_transactions;
use labcheck::{Drawn, Explained, FilePicture, Limits, Verdict, check_file_text_from, picture_of_file};

fn main() -> ExitCode {
    let file = std::env::args_os().nth(1).unwrap_or_default();
    let picture = std::env::args_os().nth(2);
    let first = std::env::args().nth(3);
    let picture = picture.as_ref().filter(|file| !file.is_empty());
    let result = match picture {
        Some(history) if file == "--has-transactions" => {
            read(Path::new(history)).map(|text| (0, has_transactions(&text).to_string()))
        }
        _ => judge(Path::new(&file), picture.map(Path::new), first.as_deref()),
    };
    match result {
        Ok((code, report)) => match writeln!(io::stdout(), "{report}") {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                eprintln!("cannot write the report: {error}");
                ExitCode::from(3)
            }
            _ => ExitCode::from(code),
        },
        Err(mistake) => {
            eprintln!("{mistake}");
            ExitCode::from(2)
        }
    }
}

fn read(file: &Path) -> Result<String, String> {
    let named = file.display();
    let text = fs::read(file).map_err(|error| match error.kind() {
        ErrorKind::NotFound => format!("there is no file '{named}'"),
        _ => format!("'{named}' cannot be read: {error}"),
    })?;
    String::from_utf8(text).map_err(|error| format!("'{named}' is not a text file: {}", error.utf8_error()))
}

/// Returns the exit code and the report, or an error message about the file.
fn judge(file: &Path, picture: Option<&Path>, first: Option<&str>) -> Result<(u8, String), String> {
    let (named, text) = (file.display(), read(file)?);
    let report = check_file_text_from(&text, first, Limits::default())
        .map_err(|error| format!("{named}, line {}: {}", error.line, error.message))?;
    if let Some(to) = picture {
        let proof = report.verdict.witness().map_or(&[][..], Vec::as_slice);
        let drawn = picture_of_file(&text, proof).map_err(|error| error.to_string())?;
        write(to, &json(&drawn), file)
            .map_err(|error| format!("'{}' cannot be written: {error}", to.display()))?;
    }
    let code = match report.verdict {
        Verdict::Linearizable => 0,
        Verdict::Illegal(_) => 1,
        Verdict::Undecided(_) => 4,
    };
    let mut text = report.text.trim_end().to_owned();
    if first.is_none() && text.contains("Register history") && text.contains("VALUE NEVER WRITTEN") {
        text.push_str("\nIf registers did not start as nil, pass their initial value: --first 0");
    }
    Ok((code, text))
}

/// Writes `file`, unless it is the `input`. Other content is first renamed to `FILE.bak` or `FILE.N.bak`, as in the
/// crate `laboutput`, which this package cannot use because it is published without dependencies.
fn write(file: &Path, text: &str, input: &Path) -> io::Result<()> {
    if file.is_file() {
        let file = file.canonicalize()?;
        if input.canonicalize().is_ok_and(|input| input == file) {
            return Err(io::Error::other("it is the history"));
        }
        if !fs::read(&file).is_ok_and(|old| old.is_empty() || old == text.as_bytes()) {
            let numbered = |number: u64| {
                let mut name = file.clone().into_os_string();
                name.push(if number == 1 { ".bak".into() } else { format!(".{number}.bak") });
                PathBuf::from(name)
            };
            let backup = (1..).map(numbered).find(|name| fs::symlink_metadata(name).is_err());
            let backup = backup.expect("the range is endless");
            fs::rename(&file, &backup)?;
            eprintln!(
                "note: {} may contain your work, so it was renamed to\n  {}",
                file.display(),
                backup.display()
            );
        }
    }
    fs::write(file, text)
}

fn json(picture: &FilePicture) -> String {
    let operation = |drawn: &Drawn| {
        let Drawn { id, process, key, text, called, returned, is_proof } = drawn;
        let returned = returned.map_or("null".into(), |line| line.to_string());
        format!(
            "{{\"number\":{},\"process\":{process},\"key\":{},\"text\":{},\"called\":{called},\
             \"returned\":{returned},\"is_proof\":{is_proof}}}",
            id.number(),
            quoted(key),
            quoted(text)
        )
    };
    let order = |explained: &Explained| {
        let numbers: Vec<String> = explained.operations.iter().map(|id| id.number().to_string()).collect();
        let values: Vec<String> = explained.values.iter().map(|value| quoted(value)).collect();
        format!("{{\"operations\":[{}],\"values\":[{}]}}", numbers.join(","), values.join(","))
    };
    let operations: Vec<String> = picture.operations.iter().map(operation).collect();
    let orders: Vec<String> = picture.orders.iter().map(order).collect();
    format!("{{\"operations\":[{}],\"orders\":[{}]}}", operations.join(",\n"), orders.join(",\n"))
}

/// Encodes `text` as a JSON string.
fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for letter in text.chars() {
        match letter {
            '"' | '\\' => quoted.extend(['\\', letter]),
            letter if letter < ' ' => {
                write!(quoted, "\\u{:04x}", letter as u32).expect("writing to a String cannot fail")
            }
            letter => quoted.push(letter),
        }
    }
    quoted + "\""
}
