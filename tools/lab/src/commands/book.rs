//! `cargo lab book`: builds the book with mdBook and opens it.

use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;

use crate::error::Error;
use crate::kit::Kit;
use crate::os::browser;
use crate::terminal::put;

/// The first chapter, for reading the book as Markdown.
const FIRST_CHAPTER: &str = "handouts/src/about.md";

/// The folders of the English and Chinese books, relative to the kit.
const BOOKS: [&str; 2] = ["handouts", "handouts/zh"];

/// Builds the book in the target folder, and opens it if `open` is set. Prints its path in either case.
///
/// # Errors
///
/// If mdBook is not installed or fails.
pub(crate) fn run(kit: &Kit, open: bool, in_chinese: bool) -> Result<(), Error> {
    // The Chinese book goes into a subfolder of the English one, where the links expect it. mdBook clears its output
    // folder, so the English book is built first.
    let place = kit.target().join("book");
    let chinese = place.join("zh");
    build(kit, BOOKS[0], &place)?;
    build(kit, BOOKS[1], &chinese)?;
    let page = if in_chinese { chinese } else { place }.join("index.html");
    let what = if open && browser::open(&page) { "opening" } else { "the book is in" };
    put(format_args!("{what} {}\n", page.display()));
    Ok(())
}

fn build(kit: &Kit, book: &str, place: &Path) -> Result<(), Error> {
    let mut mdbook = Command::new("mdbook");
    mdbook.arg("build").arg(kit.root().join(book)).arg("--dest-dir").arg(place);
    let output = mdbook.output().map_err(|error| match error.kind() {
        ErrorKind::NotFound => Error::Usage(format!(
            "mdBook is not installed. Install it with `cargo install mdbook --locked`, which takes a few minutes, \
             or read the chapters as Markdown, starting with {FIRST_CHAPTER}"
        )),
        _ => Error::Kit(format!("cannot run mdbook: {error}")),
    })?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(Error::Kit(format!("mdBook cannot build the book:\n{}", said.trim_end())));
    }
    Ok(())
}
