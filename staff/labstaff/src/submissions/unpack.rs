//! Unpacks a submission created by `cargo lab submit` or an archiver.
//!
//! Only files whose paths stay inside the archive are unpacked, into an empty folder. Links, and paths that escape
//! the folder, are rejected and reported.

use std::fs;
use std::io::{self, Cursor, ErrorKind};
use std::path::Path;

use lab::Error;
use lab::os::archive::{Entry, SIZE_MAX, gunzip, read_file, read_within, stays_inside, untar};
use tempfile::TempDir;
use zip::ZipArchive;

use super::files::{Ignored, is_junk};

/// The extensions of the supported archive formats.
const ENDINGS: [&str; 3] = [".tar.gz", ".tgz", ZIP];

const ZIP: &str = ".zip";

/// The maximum number of entries in an archive. Empty files take no space in it, but each takes time to create.
const ENTRIES_MAX: usize = 50_000;

/// The extensions of unsupported archive formats.
const UNOPENED: [&str; 9] = [".tar", ".gz", ".bz2", ".xz", ".txz", ".zst", ".7z", ".rar", ".cpio"];

/// The submission name for a file: its name without the extension. `None` if it is not an archive.
pub(crate) fn name_of(file: &str) -> Option<&str> {
    without(file, &ENDINGS)
}

/// Like [`name_of`], for an unsupported archive format.
pub(crate) fn name_of_unopened(file: &str) -> Option<&str> {
    without(file, &UNOPENED)
}

fn without<'a>(file: &'a str, endings: &[&str]) -> Option<&'a str> {
    let stem = |ending: &&str| {
        let (name, end) = file.split_at_checked(file.len().checked_sub(ending.len())?)?;
        (end.eq_ignore_ascii_case(ending) && !name.is_empty()).then_some(name)
    };
    endings.iter().find_map(stem)
}

/// Unpacks an archive into a temporary folder. Returns the folder and the rejected entries.
pub(crate) fn unpack(archive: &Path) -> Result<(TempDir, Vec<Ignored>), Error> {
    let folder = tempfile::tempdir().map_err(|error| Error::file("create a folder for", archive, &error))?;
    let name = archive.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let entries = match read_file(archive, SIZE_MAX) {
        Ok(packed) if name.to_lowercase().ends_with(ZIP) => unzip(&packed),
        Ok(packed) => unpack_tar(&packed),
        Err(error) if error.kind() == ErrorKind::FileTooLarge => Err(error),
        Err(error) => return Err(Error::file("read", archive, &error)),
    };
    let entries = match entries {
        Ok(entries) => entries,
        Err(error) => return Ok((folder, vec![Ignored { path: name, why: reason(&error) }])),
    };
    let mut refused = Vec::new();
    for entry in entries.into_iter().filter(|entry| !entry.path.split('/').any(is_junk)) {
        let why = match &entry.content {
            None => "a link",
            Some(_) if !stays_inside(&entry.path) => "points outside the archive",
            Some(content) => {
                let file = folder.path().join(&entry.path);
                let parent = file.parent().expect("it is in the folder");
                match fs::create_dir_all(parent).and_then(|()| fs::write(&file, content)) {
                    Ok(()) => continue,
                    Err(_) => "cannot be unpacked",
                }
            }
        };
        refused.push(Ignored { path: entry.path, why });
    }
    Ok((folder, refused))
}

/// The entries of a `.tar.gz`.
fn unpack_tar(packed: &[u8]) -> io::Result<Vec<Entry>> {
    let entries = untar(&gunzip(packed, SIZE_MAX)?)?;
    check_count(entries.len())?;
    Ok(entries)
}

/// The entries of a `.zip`.
fn unzip(packed: &[u8]) -> io::Result<Vec<Entry>> {
    let mut archive = ZipArchive::new(Cursor::new(packed))?;
    check_count(archive.len())?;
    let (mut entries, mut room) = (Vec::new(), SIZE_MAX);
    for place in 0..archive.len() {
        let entry = archive.by_index(place)?;
        if entry.is_dir() {
            continue;
        }
        // Some Windows programs use backslashes as path separators.
        let path = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
        let is_link = entry.is_symlink();
        let content = read_within(entry, room)?;
        room -= content.len() as u64;
        entries.push(Entry { path, content: (!is_link).then_some(content) });
    }
    Ok(entries)
}

fn check_count(entries: usize) -> io::Result<()> {
    if entries > ENTRIES_MAX { Err(ErrorKind::QuotaExceeded.into()) } else { Ok(()) }
}

/// The reason that is reported for an archive that cannot be unpacked.
fn reason(error: &io::Error) -> &'static str {
    match error.kind() {
        ErrorKind::FileTooLarge => "larger than 64 MiB",
        ErrorKind::QuotaExceeded => "more than 50,000 files",
        _ => "a damaged archive",
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    /// Packs a file containing `x` at each path, without validating the paths.
    fn pack(archive: &Path, paths: &[&str]) {
        let packed = GzEncoder::new(File::create(archive).unwrap(), Compression::default());
        let mut archive = tar::Builder::new(packed);
        for path in paths {
            let mut header = tar::Header::new_old();
            header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
            header.set_size(1);
            header.set_cksum();
            archive.append(&header, &b"x"[..]).unwrap();
        }
        archive.into_inner().and_then(GzEncoder::finish).unwrap();
    }

    #[test]
    fn tricks_with_paths_are_refused_and_the_rest_is_unpacked() {
        let place = tempfile::tempdir().unwrap();
        let archive = place.path().join("eve.tar.gz");
        let tricks = ["../../eve.txt", "/tmp/eve.txt", "a/../../b", "c:\\eve.txt", "a/..\\b"];
        pack(&archive, &[&tricks[..], &["labraft/src/raft.rs"]].concat());
        let (folder, refused) = unpack(&archive).unwrap();
        assert_eq!(refused.len(), tricks.len(), "{refused:?}");
        assert!(refused.iter().all(|refused| refused.why == "points outside the archive"));
        let files = labgrading::files_under(folder.path()).unwrap();
        assert_eq!(files, [folder.path().join("labraft/src/raft.rs")]);
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), 1);
    }

    #[cfg(unix)]
    #[test]
    fn links_are_refused() {
        let place = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("/etc/hostname", place.path().join("raft.rs")).unwrap();
        let mut tar = std::process::Command::new("tar");
        let made = tar.current_dir(&place).args(["-czf", "eve.tgz", "raft.rs"]).status().unwrap();
        assert!(made.success());
        let (folder, refused) = unpack(&place.path().join("eve.tgz")).unwrap();
        assert_eq!(refused, [Ignored { path: "raft.rs".into(), why: "a link" }]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_zip_is_unpacked_like_any_other_archive() {
        let place = tempfile::tempdir().unwrap();
        let archive = place.path().join("eve.zip");
        let mut zip = zip::ZipWriter::new(File::create(&archive).unwrap());
        let options = zip::write::SimpleFileOptions::default();
        for path in ["a/", "a\\raft.rs", "../eve.txt", "..\\eve.txt", "__MACOSX/a/._raft.rs"] {
            zip.start_file(path, options).unwrap();
            zip.write_all(b"x").unwrap();
        }
        zip.add_symlink("server.rs", "/etc/hostname", options).unwrap();
        zip.finish().unwrap();
        let (folder, refused) = unpack(&archive).unwrap();
        let refused: Vec<(&str, &str)> =
            refused.iter().map(|refused| (&*refused.path, refused.why)).collect();
        let outside = ("../eve.txt", "points outside the archive");
        assert_eq!(refused, [outside, outside, ("server.rs", "a link")]);
        assert_eq!(labgrading::files_under(folder.path()).unwrap(), [folder.path().join("a/raft.rs")]);
    }

    #[test]
    fn an_archive_that_grows_too_large_is_refused_whatever_it_says() {
        let place = tempfile::tempdir().unwrap();
        let archive = place.path().join("eve.zip");
        // Each file is within the limit, but together they are not.
        let mut zip = zip::ZipWriter::new(File::create_new(&archive).unwrap());
        zip.start_file("0", zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(&vec![b' '; 1 << 20]).unwrap();
        (1..=64).for_each(|number| zip.deep_copy_file("0", &number.to_string()).unwrap());
        zip.finish().unwrap();
        let (folder, refused) = unpack(&archive).unwrap();
        assert_eq!(refused, [Ignored { path: "eve.zip".into(), why: "larger than 64 MiB" }]);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn an_archive_with_too_many_files_is_refused() {
        let place = tempfile::tempdir().unwrap();
        let archive = place.path().join("eve.tgz");
        let one = lab::os::archive::tar(&[("a".to_owned(), Vec::new())].into());
        fs::write(&archive, lab::os::archive::gzip(&one[..512].repeat(ENTRIES_MAX + 1))).unwrap();
        assert_eq!(unpack(&archive).unwrap().1[0].why, "more than 50,000 files");
    }

    #[test]
    fn what_is_no_archive_is_said() {
        let place = tempfile::tempdir().unwrap();
        let archive = place.path().join("eve.tar.gz");
        fs::write(&archive, "nothing").unwrap();
        assert_eq!(unpack(&archive).unwrap().1[0].why, "a damaged archive");
        fs::write(place.path().join("eve.zip"), "nothing").unwrap();
        assert_eq!(unpack(&place.path().join("eve.zip")).unwrap().1[0].why, "a damaged archive");
        assert_eq!(
            (name_of("ann.tar.gz"), name_of(".tgz"), name_of("ann.zip")),
            (Some("ann"), None, Some("ann"))
        );
        assert_eq!((name_of("ann.rar"), name_of("Ann.ZIP")), (None, Some("Ann")));
        assert_eq!((name_of_unopened("ann.7z"), name_of_unopened("ann.pdf")), (Some("ann"), None));
    }
}
