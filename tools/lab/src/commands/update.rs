//! `cargo lab update`: updates to a newer kit, keeping the student's work.

use std::path::Path;

use crate::error::Error;
use crate::kit::{Kit, pristine};

/// Replaces the kit's files with those of the newer kit in the folder `from`.
pub(super) fn run(kit: &Kit, from: &Path) -> Result<(), Error> {
    let copy = pristine::read_copy(from)?;
    pristine::replace(kit, &pristine::unpacked(&copy, from)?, &copy)
}
