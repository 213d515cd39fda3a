//! Reads CSV files saved by spreadsheet programs, and writes them back in the same dialect and encoding.
//!
//! Cells may be separated by commas, semicolons or tabs, and any line ending is accepted. The encoding may be UTF-8,
//! UTF-16, or Windows-1252, which Excel uses for "CSV" in Western Europe.

use std::fs;
use std::path::Path;

use csv_core::{ReadRecordResult, ReaderBuilder};
use encoding_rs::WINDOWS_1252;
use lab::Error;
use labgrading::text::{Encoding, decode, encode};

/// A table.
#[derive(Clone, Debug)]
pub(crate) struct Table {
    pub(crate) rows: Vec<Vec<String>>,
    /// `None` if the encoding was not recognized and Windows-1252 was assumed.
    encoding: Option<Encoding>,
    /// The index of the line on which each row starts. Blank lines have no row, and a cell may span several.
    lines: Vec<usize>,
    separator: char,
    line_end: &'static str,
    /// True if the first line declares the separator, as in `sep=;`.
    names_separator: bool,
}

impl Table {
    /// Reads a table from a file.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or parsed.
    pub(crate) fn read(file: &Path) -> Result<Table, Error> {
        let bytes = fs::read(file).map_err(|error| Error::file("read", file, &error))?;
        Table::parse(&bytes).map_err(|why| Error::Usage(format!("{}: {why}", file.display())))
    }

    /// Parses a table.
    ///
    /// # Errors
    ///
    /// If the input is a workbook, or contains an unclosed quotation mark.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Table, String> {
        if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
            return Err("this is a workbook; save it as CSV in your spreadsheet program".into());
        }
        let (text, encoding) = text_of(bytes);
        let line_end = ["\r\n", "\n", "\r"].into_iter().find(|end| text.contains(end)).unwrap_or("\n");
        let first = text.lines().next().unwrap_or_default();
        let named = first.strip_prefix("sep=").and_then(|rest| rest.chars().next());
        let separator = named.filter(char::is_ascii).unwrap_or_else(|| separator_of(&text));
        let (mut lines, mut rows): (Vec<_>, Vec<_>) = rows_of(&text, separator as u8)?.into_iter().unzip();
        if named.is_some() {
            rows.remove(0);
            lines.remove(0);
        }
        Ok(Table { rows, lines, encoding, separator, line_end, names_separator: named.is_some() })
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

    /// Replaces the rows with an edited result of [`Table::by_line`].
    pub(crate) fn replace_by_line(&mut self, padded: Vec<Vec<String>>) {
        self.rows = padded.into_iter().filter(|row| !row.is_empty()).collect();
    }

    /// A warning for the user if the encoding had to be guessed.
    pub(crate) fn guess(&self) -> Option<&'static str> {
        self.encoding
            .is_none()
            .then_some("this file is not Unicode; it was read as Western European (Windows-1252)")
    }

    /// Serializes the table in its original dialect and encoding.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut text = String::new();
        if self.names_separator {
            text += &format!("sep={}{}", self.separator, self.line_end);
        }
        for row in &self.rows {
            text += &(line_with(row.iter().cloned(), self.separator) + self.line_end);
        }
        match self.encoding {
            Some(encoding) => encode(&text, encoding),
            None => WINDOWS_1252.encode(&text).0.into_owned(),
        }
    }
}

/// The index of the first row that satisfies `is_heading`. Some tables begin with a title.
pub(crate) fn heading(rows: &[Vec<String>], is_heading: impl Fn(&[String]) -> bool) -> Option<usize> {
    const TITLES_MAX: usize = 5;
    (0..rows.len()).filter(|&row| !rows[row].is_empty()).take(TITLES_MAX).find(|&row| is_heading(&rows[row]))
}

/// Decodes text. If the encoding is not recognized, falls back to Windows-1252 and reports it as `None`.
pub(crate) fn text_of(bytes: &[u8]) -> (String, Option<Encoding>) {
    match decode(bytes) {
        Some((text, encoding)) => (text, Some(encoding)),
        None => (WINDOWS_1252.decode_without_bom_handling(bytes).0.into_owned(), None),
    }
}

/// Formats a comma-separated row.
pub(crate) fn line(cells: impl IntoIterator<Item = String>) -> String {
    line_with(cells, ',') + "\n"
}

fn line_with(cells: impl IntoIterator<Item = String>, separator: char) -> String {
    let quoted = |cell: String| match cell.contains(['"', separator, '\n', '\r']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => cell,
    };
    cells.into_iter().map(quoted).collect::<Vec<_>>().join(&separator.to_string())
}

/// The most frequent separator in the first few lines.
fn separator_of(text: &str) -> char {
    const LINES: usize = 5;
    let count = |separator: char| {
        let mut is_quoted = false;
        let lines = text.lines().take(LINES).flat_map(str::chars);
        let found = lines.filter(|&letter| {
            is_quoted ^= letter == '"';
            letter == separator && !is_quoted
        });
        found.count()
    };
    // On a tie, the last separator wins.
    ['\t', ';', ','].into_iter().max_by_key(|&separator| count(separator)).unwrap_or(',')
}

/// Each row, after the index of its first line.
fn rows_of(text: &str, separator: u8) -> Result<Vec<(usize, Vec<String>)>, String> {
    let line_end = if text.contains('\n') { '\n' } else { '\r' };
    let mut line = 0;
    let mut offset = 0;
    let mut reader = ReaderBuilder::new().delimiter(separator).build();
    let (mut input, mut rows) = (text.as_bytes(), Vec::new());
    let (mut output, mut ends) = (vec![0; text.len() + 1], vec![0; text.len() + 1]);
    let (mut written, mut count) = (0, 0);
    loop {
        let (result, read, wrote, ended) =
            reader.read_record(input, &mut output[written..], &mut ends[count..]);
        (input, written, count) = (&input[read..], written + wrote, count + ended);
        match result {
            // The next call sees empty input and finishes the last row.
            ReadRecordResult::InputEmpty => {}
            ReadRecordResult::Record => {
                let mut start = 0;
                let cells = ends[..count].iter().map(|&end| {
                    let cell = String::from_utf8_lossy(&output[start..end]).into_owned();
                    start = end;
                    cell
                });
                let source = &text[offset..text.len() - input.len()];
                let blank = source.len() - source.trim_start_matches(['\r', '\n']).len();
                rows.push((line + source[..blank].matches(line_end).count(), cells.collect::<Vec<String>>()));
                line += source.matches(line_end).count();
                offset += source.len();
                (written, count) = (0, 0);
            }
            ReadRecordResult::End => break,
            ReadRecordResult::OutputFull | ReadRecordResult::OutputEndsFull => {
                unreachable!("no row is longer than the text")
            }
        }
    }
    let is_open = text.matches('"').count() % 2 == 1
        && rows.last().is_some_and(|(_, row)| row.iter().any(|cell| cell.contains(['\n', '\r'])));
    if is_open { Err("a quotation mark is not closed".into()) } else { Ok(rows) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_keeps_its_line() {
        for end in ["\n", "\r\n", "\r"] {
            let text = "\na,b\n\n\"c\nd\",e\nf,g".replace('\n', end);
            let rows = Table::parse(text.as_bytes()).unwrap().by_line();
            assert_eq!(rows.iter().map(Vec::len).collect::<Vec<_>>(), [0, 2, 0, 2, 0, 2], "{end:?}");
        }
    }

    #[test]
    fn what_was_written_is_read_again() {
        let cells = ["plain", "", "a, b", "say \"no\"", "two\nlines", " space "].map(str::to_owned);
        let text = line(cells.clone()) + &line(["x".into()]);
        assert_eq!(Table::parse(text.as_bytes()).unwrap().rows, [cells.to_vec(), vec!["x".into()]]);
        assert!(Table::parse(b"").unwrap().rows.is_empty());
        assert_eq!(Table::parse(b"a,b\nc,\"d\ne,f\n").unwrap_err(), "a quotation mark is not closed");
        assert!(Table::parse(b"PK\x03\x04...").unwrap_err().contains("save it as CSV"));
    }

    #[test]
    fn a_table_is_read_and_written_back_however_it_was_saved() {
        let (utf8, marked) = (Encoding::Utf8 { mark: false }, Encoding::Utf8 { mark: true });
        let text = "Student,ID\r\n\"Müller, Jörg\",7\r\n";
        let german = "sep=;\r\nStudent;ID\r\nMüller, Jörg;7\r\n";
        let tabs = "Student\tID\nMüller, Jörg\t7\n";
        let saved = [
            encode(text, utf8),
            encode(text, marked),
            encode(&text.replace("\r\n", "\n"), utf8),
            encode(&text.replace("\r\n", "\r"), marked),
            encode(german, marked),
            encode(tabs, Encoding::Utf16 { little: true }),
            WINDOWS_1252.encode(text).0.into_owned(),
        ];
        for bytes in saved {
            let table = Table::parse(&bytes).unwrap();
            assert_eq!(table.rows, [["Student", "ID"], ["Müller, Jörg", "7"]]);
            assert_eq!(table.to_bytes(), bytes);
            assert_eq!(table.guess().is_some(), decode(&bytes).is_none());
        }
    }
}
