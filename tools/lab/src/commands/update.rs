//! `cargo lab update`: updates to a newer kit, keeping the student's work.

use std::io::{self, ErrorKind};
use std::path::Path;

use crate::error::Error;
use crate::kit::Kit;
use crate::kit::answers::{self, ARCHIVE};
use crate::kit::identity::{Course, Identity};
use crate::kit::pristine::{self, Links, ORIGINAL};
use crate::os::archive::{Files, GZIP, SIZE_MAX, gunzip, read_file, tar, untar};
use crate::os::zip;
use crate::terminal::put;

/// Replaces the kit's files with those of the newer kit in the folder or archive `from`.
pub(super) fn run(kit: &Kit, from: &Path, force: bool) -> Result<(), Error> {
    let copy = if from.is_dir() {
        pristine::read_copy(from)?
    } else {
        let found = read_file(from, SIZE_MAX).and_then(|archive| copy_in(&archive));
        let found =
            found.map_err(|error| Error::Usage(format!("cannot read {}: {error}", from.display())))?;
        found.ok_or_else(|| pristine::no_kit(from))?
    };
    let mut new = pristine::unpacked(&copy, from)?;
    match keep_choice_of_answers(kit, &mut new)? {
        Some(note) => pristine::update(kit, &new, &tar(&new), force, Links::Follow).map(|()| put(note)),
        None => pristine::update(kit, &new, &copy, force, Links::Follow),
    }
}

/// Makes `new` have answers if and only if `kit` has them, except that a course's kit never does. Returns a note if
/// that changes `new`.
fn keep_choice_of_answers(kit: &Kit, new: &mut Files) -> Result<Option<&'static str>, Error> {
    if !answers::are_in(kit) {
        return Ok(new
            .remove(ARCHIVE)
            .map(|_| "left out the new kit's answers, because this kit has none\n"));
    }
    let is_courses = Identity::of(new).is_some_and(|identity| matches!(identity.course, Course::Named(_)));
    if is_courses || new.contains_key(ARCHIVE) {
        return Ok(None);
    }
    let file = kit.root().join(ARCHIVE);
    new.insert(
        ARCHIVE.into(),
        read_file(&file, SIZE_MAX).map_err(|error| Error::file("read", &file, &error))?,
    );
    Ok(Some("kept this kit's answers, which may be out of date: the new kit has none\n"))
}

/// The pristine copy in an archive of a kit. The kit may be inside a folder there.
fn copy_in(archive: &[u8]) -> io::Result<Option<Vec<u8>>> {
    let is_copy = |path: &str| path.rsplit(['/', '\\']).next() == Some(ORIGINAL);
    if archive.starts_with(b"PK") {
        zip::extract(archive, is_copy, SIZE_MAX)
    } else if archive.starts_with(&GZIP) {
        let entries = untar(&gunzip(archive, SIZE_MAX)?)?;
        Ok(entries.into_iter().find(|entry| is_copy(&entry.path)).and_then(|entry| entry.content))
    } else {
        Err(io::Error::new(ErrorKind::InvalidData, "it is not a folder, a .tar.gz or a .zip"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::os::archive::bomb;

    #[test]
    fn an_archive_that_unpacks_to_gigabytes_is_refused_at_the_limit() {
        assert_eq!(
            copy_in(&bomb("", 3 << 10)).unwrap_err().to_string(),
            "it holds more than the limit of 64 MiB"
        );
    }
}
