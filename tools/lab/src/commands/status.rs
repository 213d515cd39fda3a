//! `cargo lab` without a command: shows the student's progress and the next step.

use labgrading::Catalog;

use crate::error::Error;
use crate::exit::PASSED;
use crate::kit::{Code, Kit};
use crate::run::compile_error;
use crate::run::next_step::Work;
use crate::show;
use crate::terminal::{self, Size, put};

/// Shows the progress and the next step. A grade is up to date if it matches the current files of any of `codes`.
///
/// # Errors
///
/// If the grades or the student's files cannot be read.
pub fn status(catalog: &Catalog, kit: &Kit, codes: &[Code]) -> Result<u8, Error> {
    put(text(catalog, kit, codes, screen())?);
    Ok(PASSED)
}

pub(super) fn text(catalog: &Catalog, kit: &Kit, codes: &[Code], size: Size) -> Result<String, Error> {
    let work = Work::read(catalog, kit, codes)?;
    let test = work.place().map(|place| place.test);
    let mut next = work.describe("");
    if compile_error::current(kit)?.is_some() {
        next.insert_str(0, "Your code does not compile. `cargo lab hint` explains the first error.\n");
    }
    Ok(show::status(catalog, &work.scores(), test, |stage| work.origin(stage), &next, size))
}

/// The size to fit. A file or a pipe is unlimited, unless `COLUMNS` asks for a terminal's layout.
fn screen() -> Size {
    let columns = terminal::width();
    let rows = terminal::size().map_or(0, |size| size.rows).max(Size::USUAL.rows);
    Size { columns, rows: if columns == usize::MAX { usize::MAX } else { rows } }
}
