//! Reads CSV files saved by spreadsheet programs, and writes them back in the same dialect.
//!
//! Cells may be separated by commas, semicolons or tabs, and any line ending is accepted.

use std::io::ErrorKind;
use std::path::Path;

use csv::{QuoteStyle, ReaderBuilder, StringRecordsIntoIter, Terminator, WriterBuilder};
use encoding_rs::{Encoding, UTF_8};
use lab::Error;
use lab::os::archive::read_file;
use labgrading::text::{decode, utf16};

use crate::stderr::folded;

/// The titles of the columns are in one of this many first rows. Some tables begin with a caption.
const HEADING_WITHIN: usize = 5;

/// The limits on the size of a file and of one cell, in bytes. A gradebook of 2,000 students and 200 assignments has 3 MB.
const FILE_BYTES_MAX: u64 = 16 << 20;
const CELL_BYTES_MAX: usize = 64 << 10;

/// A table.
#[derive(Clone, Debug)]
pub(crate) struct Table {
    pub(crate) rows: Vec<Vec<String>>,
    /// True if every cell must be quoted when commas separate them.
    pub(crate) quotes_all: bool,
    /// The encoding that the file's byte-order mark names, if it has one.
    marked: Option<&'static Encoding>,
    /// The index of the line on which each row starts. Lines without any text have no row, and a cell may span several.
    lines: Vec<usize>,
    separator: u8,
    line_end: Terminator,
}

impl Table {
    /// Reads a table from a file. `is_title` recognizes the titles of the columns that the caller looks for.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or parsed.
    pub(crate) fn read(file: &Path, is_title: impl Fn(&str) -> bool) -> Result<Table, Error> {
        let bytes = read_file(file, FILE_BYTES_MAX).map_err(|error| match error.kind() {
            ErrorKind::FileTooLarge => {
                Error::Usage(folded(&format!("{} is too large for a table: {error}", file.display())))
            }
            _ => Error::file("read", file, &error),
        })?;
        Table::parse(&bytes, is_title)
            .map_err(|why| Error::Usage(folded(&format!("{}: {why}", file.display()))))
    }

    /// Parses a table.
    ///
    /// # Errors
    ///
    /// If the input is a workbook, is not Unicode, or contains an unclosed quotation mark or too long a cell.
    pub(crate) fn parse(bytes: &[u8], is_title: impl Fn(&str) -> bool) -> Result<Table, String> {
        if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
            return Err("this is a workbook; save it as CSV UTF-8 in your spreadsheet program".into());
        }
        let text = decode(bytes)
            .map_err(|why| format!("{why}; save it as CSV UTF-8 in your spreadsheet program"))?;
        let line_end = match (text.contains('\r'), text.contains('\n')) {
            (true, true) if text.contains("\r\n") => Terminator::CRLF,
            (true, false) => Terminator::Any(b'\r'),
            _ => Terminator::Any(b'\n'),
        };
        let separator = separator_of(&text, is_title);
        let (lines, rows) = rows_of(&text, separator)?.into_iter().unzip();
        let marked = Encoding::for_bom(bytes).map(|(encoding, _)| encoding);
        Ok(Table { rows, quotes_all: false, marked, lines, separator, line_end })
    }

    /// Parses a table of a test, whose first row is its widest.
    #[cfg(test)]
    pub(crate) fn of(text: impl AsRef<[u8]>) -> Result<Table, String> {
        Table::parse(text.as_ref(), |_| false)
    }

    /// The rows, padded with empty ones so that the index of each is that of its line.
    pub(crate) fn by_line(&self) -> Vec<Vec<String>> {
        let mut padded = Vec::new();
        for (&line, row) in self.lines.iter().zip(&self.rows) {
            padded.resize(line.max(padded.len()), Vec::new());
            padded.push(row.clone());
        }
        padded
    }

    /// Serializes the table in its original dialect.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let quotes = if self.quotes_all && self.separator == b',' {
            QuoteStyle::Always
        } else {
            QuoteStyle::Necessary
        };
        let text = written(&self.rows, self.separator, self.line_end, quotes);
        match self.marked {
            None => text.into_bytes(),
            Some(encoding) if encoding == UTF_8 => format!("\u{feff}{text}").into_bytes(),
            Some(_) => utf16(&text),
        }
    }
}

/// The index of the first row that satisfies `is_heading`.
pub(crate) fn heading(rows: &[Vec<String>], is_heading: impl Fn(&[String]) -> bool) -> Option<usize> {
    (0..rows.len())
        .filter(|&row| !rows[row].is_empty())
        .take(HEADING_WITHIN)
        .find(|&row| is_heading(&rows[row]))
}

/// Formats a comma-separated row.
pub(crate) fn line(cells: impl IntoIterator<Item = String>) -> String {
    written(&[cells.into_iter().collect()], b',', Terminator::Any(b'\n'), QuoteStyle::Necessary)
}

fn written(rows: &[Vec<String>], separator: u8, line_end: Terminator, quotes: QuoteStyle) -> String {
    let mut writer = WriterBuilder::new()
        .flexible(true)
        .delimiter(separator)
        .terminator(line_end)
        .quote_style(quotes)
        .from_writer(Vec::new());
    for row in rows {
        writer.write_record(row).expect("a vector can be written to");
    }
    let bytes = writer.into_inner().expect("a vector can be written to");
    String::from_utf8(bytes).expect("the cells are text")
}

fn records(text: &str, separator: u8) -> StringRecordsIntoIter<&[u8]> {
    ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .from_reader(text.as_bytes())
        .into_records()
}

/// The separator under which one of the first rows has the most titles, and then the most cells.
fn separator_of(text: &str, is_title: impl Fn(&str) -> bool) -> u8 {
    let best_row = |&separator: &u8| {
        let rows = records(text, separator).take(HEADING_WITHIN).flatten();
        rows.map(|row| (row.iter().filter(|cell| is_title(cell)).count(), row.len())).max()
    };
    // On a tie, the last separator wins.
    b"\t;,".iter().copied().max_by_key(best_row).expect("there are three")
}

/// Each row, after the index of its first line.
fn rows_of(text: &str, separator: u8) -> Result<Vec<(usize, Vec<String>)>, String> {
    let line_end = if text.contains('\n') { '\n' } else { '\r' };
    let mut rows: Vec<(usize, Vec<String>)> = Vec::new();
    let mut line = 0;
    let mut counted = 0;
    for record in records(text, separator) {
        let record = record.map_err(|error| error.to_string())?;
        if record.as_slice().trim().is_empty() {
            continue;
        }
        // A record's position is before the blank lines above it.
        let offset = record.position().map_or(counted, |position| position.byte() as usize);
        let start = text.len() - text[offset..].trim_start_matches(['\r', '\n']).len();
        line += text[counted..start].matches(line_end).count();
        counted = start;
        if record.iter().any(|cell| cell.len() > CELL_BYTES_MAX) {
            let limit = CELL_BYTES_MAX >> 10;
            return Err(format!(
                "line {} has a cell of more than {limit} KiB; shorten it, or close its quotation mark",
                line + 1
            ));
        }
        rows.push((line, record.iter().map(String::from).collect()));
    }
    match unclosed_quote(text, separator.into()) {
        Some(start) => Err(format!(
            "line {}: a quotation mark is not closed",
            text[..start].matches(line_end).count() + 1
        )),
        None => Ok(rows),
    }
}

/// The position of a quotation mark that opens a cell, and is not closed at a cell's end. The `csv` crate never rejects
/// one, but adds the following rows to its cell.
fn unclosed_quote(text: &str, separator: char) -> Option<usize> {
    let ends_cell = [separator, '\r', '\n'];
    let mut start = 0;
    while start < text.len() {
        let mut rest = &text[start..];
        if rest.starts_with('"') {
            // A doubled mark closes the quotation, and opens it again.
            while let Some(quoted) = rest.strip_prefix('"') {
                let Some((_, after)) = quoted.split_once('"') else { return Some(start) };
                rest = after;
            }
            let spans_lines = text[start..text.len() - rest.len()].contains(['\r', '\n']);
            if spans_lines && !rest.is_empty() && !rest.starts_with(ends_cell) {
                return Some(start);
            }
        }
        start = text.len() - rest.len() + rest.find(ends_cell)? + 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_keeps_its_line() {
        for end in ["\n", "\r\n", "\r"] {
            let text = "\na,b\n\n\"c\nd\",e\nf,g".replace('\n', end);
            let rows = Table::of(text).unwrap().by_line();
            assert_eq!(rows.iter().map(Vec::len).collect::<Vec<_>>(), [0, 2, 0, 2, 0, 2], "{end:?}");
        }
    }

    #[test]
    fn what_was_written_is_read_again() {
        let cells = ["plain", "", "a, b", "say \"no\"", "two\nlines", " space "].map(str::to_owned);
        let text = line(cells.clone()) + &line(["x".into()]);
        assert_eq!(Table::of(text).unwrap().rows, [cells.to_vec(), vec!["x".into()]]);
        assert!(Table::of("").unwrap().rows.is_empty());
        for rows in ["c,\"d\ne,f\n", "c,\"d", "c,\"d\ne,\"f\n", "c,\"d\ne,\"f\"\n"] {
            assert_eq!(
                Table::of(format!("a,b\n{rows}")).unwrap_err(),
                "line 2: a quotation mark is not closed"
            );
        }
        assert_eq!(Table::of("a,b\n5\" disk,\"c\" d\n").unwrap().rows[1], ["5\" disk", "c d"]);
        assert!(Table::of(b"PK\x03\x04...").unwrap_err().contains("save it as CSV"));
    }

    #[test]
    fn a_table_is_read_and_written_back_however_it_was_saved() {
        let text = "Student,ID\r\n\"Müller, Jörg\",7\r\n";
        let saved = [
            text.into(),
            format!("\u{feff}{text}").into(),
            text.replace("\r\n", "\n").into(),
            text.replace("\r\n", "\r").into(),
            "\u{feff}sep=;\r\nStudent;ID\r\nMüller, Jörg;7\r\n".into(),
            utf16("Student\tID\nMüller, Jörg\t7\n"),
        ];
        for bytes in saved {
            let table = Table::parse(&bytes, |title| title == "ID").unwrap();
            assert_eq!(table.rows[table.rows.len() - 2..], [["Student", "ID"], ["Müller, Jörg", "7"]]);
            assert_eq!(table.to_bytes(), bytes);
        }
    }
}
