//! `cargo lab update`: updates to a newer kit, keeping the student's work.

use std::io::{self, ErrorKind};
use std::path::Path;

use crate::error::Error;
use crate::kit::Kit;
use crate::kit::pristine::{self, ORIGINAL};
use crate::os::archive::{GZIP, SIZE_MAX, gunzip, read_file, untar};
use crate::os::zip;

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
    pristine::update(kit, &pristine::unpacked(&copy, from)?, &copy, force)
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
