//! The one way to a program with the student's code: a build of exactly the files that are on the disk.

use super::ending::check_interrupt;
use super::record::Record;
use super::recovery;
use crate::error::Error;
use crate::kit::Kit;
use crate::kit::inputs::Inputs;
use crate::terminal;

/// The number of builds that saves may spoil before a command gives up.
const ATTEMPTS: usize = 10;

/// One attempt at a build. No other command builds in the target folder meanwhile.
pub(super) struct Builder<'a> {
    pub(super) kit: &'a Kit,
    pub(super) inputs: &'a Inputs,
    /// If given, errors go here, and all other output is discarded.
    pub(super) log: Option<&'a mut String>,
    pub(super) record: &'a mut Record,
}

/// Calls `build` until no file changes while it runs. So whatever it reads of the kit, it has also compiled.
pub(super) fn build<T>(
    kit: &Kit,
    mut log: Option<&mut String>,
    mut build: impl FnMut(&mut Builder<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let _lock = recovery::lock(kit.target())?;
    let mut record = Record::read(kit)?;
    let mut was_building = recovery::wait_for_interrupted_build(kit.target());
    let mut inputs = Inputs::read(kit);
    let logged = log.as_ref().map_or(0, |log| log.len());
    for _ in 0..ATTEMPTS {
        record.update(kit, &inputs, was_building)?;
        let result =
            build(&mut Builder { kit, inputs: &inputs, log: log.as_deref_mut(), record: &mut record });
        check_interrupt()?;
        let now = Inputs::read(kit);
        if now == inputs {
            // The build's own error says more than a full disk's second one.
            let saved = record.save(kit);
            return result.and_then(|built| saved.map(|()| built));
        }
        match &mut log {
            Some(log) => log.truncate(logged),
            None => terminal::say("a file has changed during the build; building again"),
        }
        inputs = now;
        was_building = true;
    }
    Err(Error::Interrupted(format!(
        "a file has changed during each of {ATTEMPTS} builds, so nothing was graded\n\
         Stop saving until the build has ended, or use `cargo lab watch`."
    )))
}

/// Removes what Cargo would wrongly take for up to date. Call this before copying artifacts out of the target folder.
///
/// # Errors
///
/// If Cargo fails, or if the folder cannot be written.
pub fn remove_outdated(kit: &Kit) -> Result<(), Error> {
    build(kit, Some(&mut String::new()), |_| Ok(()))
}
