//! Space-time diagrams of a run: an interactive page, a static drawing for a handout, and a log for ShiViz.
//!
//! All three need only a trace file. The page (`page/`) is a self-contained HTML file that embeds the trace.
//! `drawing/` draws static diagrams by the same rules, and `theme.rs` defines the sizes and colours for both.

mod drawing;
mod modules;
mod page;
mod scale;
mod shiviz;
mod theme;

use std::path::{Path, PathBuf};

use labtrace::Run;

use crate::error::Error;
use crate::kit::Kit;
use crate::os::output::Output;
use crate::os::{browser, disk};
use crate::run::traces::{PackedTrace, file_name};
use crate::terminal::put;

pub use self::drawing::draw;
pub use self::page::{embedded, modules_of, page, served_page};
pub(crate) use self::shiviz::shiviz;
pub use self::theme::Theme;

/// Writes the page for a run: see [`write_page`].
///
/// # Errors
///
/// If it cannot be written.
pub(crate) fn show(
    kit: &Kit,
    run: &Run,
    trace: &PackedTrace,
    file: Option<&Path>,
    open: bool,
) -> Result<(), Error> {
    write_page(kit, &page_name(&run.test, Some(run.seed)), &page(trace), file, open)
}

/// Writes a page to `file`, or by default to `name` in the target folder, and opens it if `open` is true. Prints its
/// path.
///
/// # Errors
///
/// If it cannot be written.
pub fn write_page(kit: &Kit, name: &str, page: &str, file: Option<&Path>, open: bool) -> Result<(), Error> {
    let default = folder(kit).join(name);
    file.map_or_else(|| disk::write(&default, page), |file| Output::Page.write(file, page))?;
    let file = file.unwrap_or(&default);
    let what = if open && browser::open(file) { "opening" } else { "the diagram is in" };
    put(format_args!("{what} {}\n", file.display()));
    Ok(())
}

/// The folder for pages that are opened in a browser.
pub fn folder(kit: &Kit) -> PathBuf {
    kit.target().join("lab").join("pages")
}

/// The file name of a run's page.
pub fn page_name(test: &str, seed: Option<u64>) -> String {
    let seed = seed.map(|seed| format!("-{seed}")).unwrap_or_default();
    format!("{}{seed}.html", file_name(test))
}
