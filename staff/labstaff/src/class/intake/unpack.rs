//! Reads a submission into memory, treating every archive as a folder.
//!
//! Nothing is written to disk and links are never followed, so no path in a submission leads outside it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Cursor, ErrorKind, Read, Seek};
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::pristine::ORIGINAL;
use lab::os::archive::{Entry, SIZE_MAX, read_within, stays_inside};
use labgrading::text::decode_lossily;
use labworktree::{below, readable};

use super::archives::{ARCHIVES_MAX, Budget, GZIP, ZIP};
use super::files::{NOT_GRADED, TOO_LARGE, UNOPENED, is_skipped, may_be_work, split, split_git_path};
use crate::class::roster::systems;
use crate::folder::file_name;

/// The maximum size of a graded file, in bytes: no Raft implementation needs a megabyte.
pub(super) const FILE_MAX: usize = 1 << 20;

/// The maximum length of a path.
const PATH_MAX: usize = 500;

/// The magic numbers of zip and gzip, and of the unsupported 7z, RAR, xz, bzip2 and Zstandard.
const MAGIC: [&[u8]; 7] = [ZIP, GZIP, b"7z\xbc\xaf", b"Rar!\x1a", b"\xfd7zXZ", b"BZh", b"\x28\xb5\x2f\xfd"];

/// A damaged archive may be recognizable only by its extension.
const EXTENSIONS: [&str; 11] = ["zip", "tar", "gz", "tgz", "bz2", "xz", "txz", "zst", "7z", "rar", "cpio"];

/// Each file's content or the reason why it was not read, keyed by a path such as `code.zip/src/raft.rs`.
pub(crate) type Contents = BTreeMap<String, Result<Vec<u8>, &'static str>>;

/// Reads the folders and files that make up one submission.
pub(crate) fn contents(places: &[PathBuf]) -> Result<Contents, Error> {
    let mut budget = Budget::FULL;
    let mut contents = Contents::new();
    for place in places {
        let name = file_name(place);
        if !place.is_dir() {
            let name = systems::parse_file(&name).map_or(&*name, |download| download.file);
            contents.extend(read(place, normalized(name), &mut budget)?);
            continue;
        }
        let root = place.parent().filter(|_| places.len() > 1).unwrap_or(place);
        let path_of =
            |file: &Path| normalized(&file.strip_prefix(root).expect("it is inside").to_string_lossy());
        for entry in below(place).into_iter().filter_entry(|entry| !is_skipped(&path_of(entry.path()))) {
            let entry = readable(entry)?;
            let path = path_of(entry.path());
            if entry.file_type().is_file() {
                contents.extend(read(entry.path(), path, &mut budget)?);
            } else if !entry.file_type().is_dir() {
                contents
                    .insert(path, Err(if entry.path_is_symlink() { "a link" } else { "not a regular file" }));
            }
        }
    }
    Ok(contents)
}

/// True if any of the files may hold a student's work.
pub(super) fn has_work(contents: &Contents) -> bool {
    contents.iter().any(|(path, content)| may_be_work(path, content.as_ref().err().unwrap_or(&"")))
}

pub(super) fn has_archive_extension(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, extension)| EXTENSIONS.contains(&&*extension.to_lowercase()))
}

/// Reads a file or an archive, whose path in the submission is `path`.
fn read(file: &Path, path: String, budget: &mut Budget) -> Result<Contents, Error> {
    let read = File::open(file).and_then(|file| unpack(path, BufReader::new(file), 0, budget));
    read.map_err(|error| Error::file("read", file, &error))
}

/// A printable path, with single forward slashes.
pub(crate) fn normalized(path: &str) -> String {
    let parts: Vec<&str> = path.split(['/', '\\']).filter(|part| !["", "."].contains(part)).collect();
    parts
        .join("/")
        .chars()
        .take(PATH_MAX)
        .map(|letter| if letter.is_control() { '?' } else { letter })
        .collect()
}

fn is_archive(path: &str, content: &[u8]) -> bool {
    let is_tar = matches!(content.get(257..265), Some(b"ustar\x0000" | b"ustar  \0"));
    // A trace file is gzipped, and may exceed the limit for archives.
    let has_magic = MAGIC.iter().any(|magic| content.starts_with(magic))
        && !path.ends_with(".lab")
        && !path.ends_with(".trace");
    is_tar || has_magic || has_archive_extension(path)
}

/// The files in an archive, or else the file itself. It is inside `depth` archives.
fn unpack(
    path: String,
    mut file: impl Read + Seek,
    depth: usize,
    budget: &mut Budget,
) -> io::Result<Contents> {
    let only = |content| Ok(Contents::from([(path.clone(), content)]));
    // A student kit's pristine copy holds no work, but shows which files are the kit's.
    if split(&path).1 == ORIGINAL {
        let content = read_within(file, budget.bytes.min(SIZE_MAX)).map_err(|_| NOT_GRADED);
        return only(content.inspect(|content| budget.bytes -= content.len() as u64));
    }
    let mut start = Vec::new();
    file.by_ref().take(FILE_MAX as u64 + 1).read_to_end(&mut start)?;
    // A branch may be named like an archive.
    if !is_archive(&path, &start) || split_git_path(&path).is_some() {
        return only(if start.len() > FILE_MAX { Err(TOO_LARGE) } else { Ok(start) });
    }
    let entries = match open(&path, &start, file, depth, budget) {
        Ok(entries) => entries,
        Err(why) => return only(Err(why)),
    };
    let mut files = Contents::new();
    for entry in entries {
        let path = format!("{path}/{}", normalized(&entry.path));
        files.extend(match entry.content {
            None => [(path, Err("a link"))].into(),
            Some(_) if !stays_inside(&entry.path) => [(path, Err("points outside the archive"))].into(),
            Some(content) => unpack(path, Cursor::new(content), depth + 1, budget)?,
        });
    }
    // Office documents are archives too, and their parts are not worth listing.
    let has_code = |content: &Vec<u8>| {
        let text = decode_lossily(content);
        text.contains("pub struct ") || text.contains("impl ")
    };
    if has_work(&files) || files.values().flatten().any(has_code) { Ok(files) } else { only(Err(NOT_GRADED)) }
}

/// The entries of an archive that is inside `depth` others, or the reason why it is not opened.
fn open(
    path: &str,
    start: &[u8],
    file: impl Read + Seek,
    depth: usize,
    budget: &mut Budget,
) -> Result<Vec<Entry>, &'static str> {
    let [too_large, too_many, too_deep, damaged] = UNOPENED;
    if depth == ARCHIVES_MAX {
        return Err(too_deep);
    }
    budget.open(path, start, file).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => too_large,
        ErrorKind::QuotaExceeded => too_many,
        _ => damaged,
    })
}

/// Every file in an archive, including those that grading skips; or else the file itself.
pub(crate) fn everything(path: &str, content: &[u8]) -> Contents {
    let mut budget = Budget { is_skipped: |_| false, ..Budget::FULL };
    let (mut files, mut pending) = (Contents::new(), vec![(path.to_owned(), content.to_owned(), 0)]);
    while let Some((path, content, depth)) = pending.pop() {
        // Only the content decides, so that a name can neither hide an archive nor pretend to be one.
        if !is_archive("", &content) {
            files.insert(path, Ok(content));
            continue;
        }
        match open(&path, &content, Cursor::new(&content), depth, &mut budget) {
            Ok(entries) => pending.extend(entries.into_iter().filter_map(|entry| {
                Some((format!("{path}/{}", normalized(&entry.path)), entry.content?, depth + 1))
            })),
            Err(why) => drop(files.insert(path, Err(why))),
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write;

    use lab::os::archive::gzip;

    use super::*;
    use crate::class::intake::archives::ENTRIES_MAX;
    use crate::class::tests::samples::{tar, tar_gz, zip};

    fn describe(contents: Contents) -> Vec<String> {
        contents
            .into_iter()
            .map(|(path, content)| format!("{path}: {}", content.err().unwrap_or("read")))
            .collect()
    }

    fn unpacked(name: &str, content: &[u8]) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(name), content).unwrap();
        describe(contents(&[folder.path().into()]).unwrap())
    }

    fn unpacked_within(archive: &[u8], mut budget: Budget) -> Vec<String> {
        describe(unpack("x".into(), Cursor::new(archive), 0, &mut budget).unwrap())
    }

    #[test]
    fn build_output_does_not_count_towards_the_limits() {
        let large = &[7; 50_000][..];
        let files = [("kit/.git/pack", large), ("kit/target/a.rs", large), ("kit/z/raft.rs", b"x")];
        let budget = |skipped_bytes| Budget { bytes: 10_000, entries: 1, skipped_bytes, ..Budget::FULL };
        for archive in [zip(&files), tar(&files), tar_gz(&files)] {
            assert_eq!(unpacked_within(&archive, budget(110_000)), ["x/kit/z/raft.rs: read"]);
        }
        assert_eq!(unpacked_within(&tar_gz(&files), budget(90_000)), ["x: too large to unpack"]);
        assert_eq!(unpacked_within(&tar_gz(&[("a.rs", large)]), budget(90_000)), ["x: too large to unpack"]);
    }

    #[test]
    fn a_zipped_folder_may_be_larger_than_the_limit_because_of_its_build_output() {
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let options =
            zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        zip.start_file("target/0", options).unwrap();
        zip.write_all(&vec![b' '; 1 << 20]).unwrap();
        (1..=64).for_each(|number| zip.deep_copy_file("target/0", &format!("target/{number}")).unwrap());
        zip.start_file("raft.rs", options).unwrap();
        assert_eq!(unpacked("ann", zip.finish().unwrap().get_ref()), ["ann/raft.rs: read"]);
    }

    #[test]
    fn links_and_paths_that_leave_a_tar_archive_are_refused() {
        let tricks = ["../../eve.txt", "/tmp/eve.txt", "a/../../b", "c:\\eve.txt", "a/..\\b"];
        let mut archive = tar::Builder::new(Vec::new());
        for path in tricks.into_iter().chain(["./x/raft.rs", "z.rs"]) {
            let mut header = tar::Header::new_old();
            header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
            header.set_entry_type(if path == "z.rs" {
                tar::EntryType::Symlink
            } else {
                tar::EntryType::Regular
            });
            header.set_size(0);
            header.set_cksum();
            archive.append(&header, io::empty()).unwrap();
        }
        let files = unpacked("eve", &gzip(&archive.into_inner().unwrap()));
        assert!(files[..5].iter().all(|file| file.ends_with("points outside the archive")), "{files:?}");
        assert_eq!(files[5..], ["eve/x/raft.rs: read", "eve/z.rs: a link"]);
    }

    #[test]
    fn a_zip_is_unpacked_like_any_other_archive() {
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let options = zip::write::SimpleFileOptions::default();
        for path in ["a/", "a\\raft.rs", "../1", "..\\2", "__MACOSX/a/._raft.rs"] {
            zip.start_file(path, options).unwrap();
        }
        zip.add_symlink("server.rs", "/etc/hostname", options).unwrap();
        let files = unpacked("eve", zip.finish().unwrap().get_ref());
        assert_eq!(files[..2], [1, 2].map(|name| format!("eve/../{name}: points outside the archive")));
        assert_eq!(files[2..], ["eve/a/raft.rs: read", "eve/server.rs: a link"]);
    }

    #[test]
    fn an_archive_that_grows_too_large_is_refused_whatever_it_says() {
        // Each file is within the limit, but together they are not.
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        zip.start_file("0", zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(&vec![b' '; 1 << 20]).unwrap();
        (1..=64).for_each(|number| zip.deep_copy_file("0", &number.to_string()).unwrap());
        assert_eq!(unpacked("eve", zip.finish().unwrap().get_ref()), ["eve: too large to unpack"]);
    }

    #[test]
    fn an_archive_with_too_many_files_is_refused() {
        let archive = tar(&[("a", b"")])[..512].repeat(ENTRIES_MAX + 1);
        assert_eq!(unpacked("eve", &archive), ["eve: too many files to unpack"]);
    }

    #[test]
    fn nested_archives_share_their_limits() {
        let inner = zip(&[("raft.rs", &[b' '; 6000])]);
        let outer = zip(&[("a", &inner), ("b", &inner)]);
        let within = |bytes, entries| unpacked_within(&outer, Budget { bytes, entries, ..Budget::FULL });
        assert_eq!(within(10_000, 9), ["x/a/raft.rs: read", "x/b: too large to unpack"]);
        assert_eq!(within(20_000, 3), ["x/a/raft.rs: read", "x/b: too many files to unpack"]);
        let nested = |depth| (0..depth).fold(inner.clone(), |inner, _| tar_gz(&[("x", &inner)]));
        assert_eq!(unpacked("x", &nested(3)), ["x/x/x/x/raft.rs: read"]);
        assert_eq!(unpacked("x", &nested(4)), ["x/x/x/x/x: nested too deeply"]);
    }

    #[test]
    fn a_damaged_or_unsupported_archive_is_reported() {
        let cut = &tar_gz(&[("raft.rs", b"x")])[..30];
        for (name, content) in
            [("a.tar.gz", &b"text"[..]), ("a.ZIP", b""), ("a", cut), ("a", b"Rar!\x1a\x07")]
        {
            assert_eq!(unpacked(name, content), [format!("{name}: damaged or unsupported")]);
        }
    }
}
