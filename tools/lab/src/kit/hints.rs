//! Reads the kit's hints, or says how to restore them.

use std::sync::OnceLock;

use labgrading::Hints;
use labgrading::kit_files::{HINTS_FILE, with_remedy};

use crate::error::Error;
use crate::kit::{Kit, pristine};

/// The kit's hints, which are parsed on first use.
pub(crate) fn hints() -> Result<&'static Hints, Error> {
    static HINTS: OnceLock<Hints> = OnceLock::new();
    if let Some(hints) = HINTS.get() {
        return Ok(hints);
    }
    let kit = Kit::find()?;
    let problem = match Hints::load() {
        Err(why) => why.trim_end().to_owned(),
        Ok(_) if pristine::has_damaged_hints(&kit) => format!("{HINTS_FILE} is incomplete"),
        Ok(hints) => return Ok(HINTS.get_or_init(|| hints)),
    };
    Err(Error::Kit(with_remedy(kit.root(), problem)))
}
