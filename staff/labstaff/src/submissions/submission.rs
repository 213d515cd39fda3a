//! A submission: the files that are graded, wherever a course system has put them, and those that are ignored.

use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use lab::students::{is_of_module, labs, modules};
use labgrading::bytes_hash;

use super::extract::{self, is_renamed, short};
use super::files::{GradedFile, Ignored, NOT_GRADED};
use super::unpack;
use crate::folder::entries;
use crate::roster::systems;

/// Where a submission is stored.
#[derive(Clone, Debug)]
pub(crate) enum Location {
    Folder(PathBuf),
    Archive(PathBuf),
    /// Loose files, in the same folder as other students' files.
    Files(Vec<PathBuf>),
}

/// The maximum nesting depth of archives.
const ARCHIVES_MAX: usize = 3;

/// The content of a submission.
#[derive(Debug, Default)]
pub(crate) struct Submission {
    /// The files to grade, sorted by path.
    pub(crate) files: Vec<GradedFile>,
    /// Everything else, sorted by path.
    pub(crate) ignored: Vec<Ignored>,
}

impl Location {
    /// The location of the submission at `path`.
    pub(crate) fn at(path: &Path) -> Location {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        match unpack::name_of(&name) {
            _ if path.is_dir() => Location::Folder(path.to_owned()),
            Some(_) => Location::Archive(path.to_owned()),
            None => Location::Files(Location::beside(path, &name)),
        }
    }

    /// Finds the files by the same author in a download that has all students' files in one folder.
    fn beside(path: &Path, name: &str) -> Vec<PathBuf> {
        let author = |name: &str| systems::parse_file(name).map(|download| download.shared);
        let Some(own) = author(name) else { return vec![path.to_owned()] };
        let others = path.parent().and_then(|folder| entries(folder).ok()).unwrap_or_default();
        let is_own = |other: &PathBuf| {
            other.is_file()
                && other.file_name().and_then(|name| author(&name.to_string_lossy())).as_ref() == Some(&own)
        };
        others.into_iter().filter(is_own).collect()
    }
}

impl Submission {
    /// Reads the submission at `place`.
    pub(crate) fn read(kit: &Kit, place: &Location) -> Result<Submission, Error> {
        match place {
            Location::Folder(folder) => Submission::in_folder(kit, folder, ARCHIVES_MAX),
            Location::Archive(archive) => Submission::in_archive(kit, archive, ARCHIVES_MAX),
            Location::Files(files) => {
                let folder = tempfile::tempdir().map_err(|error| Error::file("read", &files[0], &error))?;
                for file in files {
                    let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
                    let copied = fs::copy(
                        file,
                        folder
                            .path()
                            .join(systems::parse_file(&name).map_or(&*name, |download| download.file)),
                    );
                    copied.map_err(|error| Error::file("read", file, &error))?;
                }
                Submission::in_folder(kit, folder.path(), ARCHIVES_MAX)
            }
        }
    }

    /// Reads the submission in an archive, which may contain up to `layers` levels of nested archives.
    fn in_archive(kit: &Kit, archive: &Path, layers: usize) -> Result<Submission, Error> {
        let (folder, refused) = unpack::unpack(archive)?;
        let mut submission = Submission::in_folder(kit, folder.path(), layers)?;
        submission.ignored.extend(refused);
        submission.ignored.sort();
        Ok(submission)
    }

    fn in_folder(kit: &Kit, folder: &Path, layers: usize) -> Result<Submission, Error> {
        let (files, ignored) = extract::read(kit, folder)?;
        let submission = Submission { files, ignored };
        // Course systems put each student's upload into its own folder.
        let is_archive =
            |ignored: &&Ignored| ignored.why == NOT_GRADED && unpack::name_of(&ignored.path).is_some();
        let mut archives = submission.ignored.iter().filter(is_archive);
        match (archives.next(), archives.next()) {
            (Some(archive), None) if submission.files.is_empty() && layers > 0 => {
                Submission::in_archive(kit, &folder.join(&archive.path), layers - 1)
            }
            _ => Ok(submission),
        }
    }

    /// A hash of the graded files and of the list of ignored ones.
    pub(crate) fn hash(&self) -> String {
        let files = self.files.iter().map(|file| format!("{}  {}\n", bytes_hash(&file.content), file.path));
        let ignored = self.ignored.iter().map(|ignored| format!("{}: {}\n", ignored.path, ignored.why));
        bytes_hash(files.chain(ignored).collect::<String>().as_bytes())
    }

    /// Suggests how to fix a submission that contains nothing to grade.
    pub(crate) fn what_to_do(&self) -> Option<String> {
        let paths = || self.ignored.iter().map(|ignored| ignored.path.as_str());
        let is_archive =
            |path: &&str| unpack::name_of(path).or_else(|| unpack::name_of_unopened(path)).is_some();
        let archives: Vec<&str> = paths().filter(is_archive).collect();
        match &archives[..] {
            [] => {}
            [archive] => {
                return Some(format!(
                    "{archive} cannot be opened here; unpack it into a folder, and grade again"
                ));
            }
            several => {
                return Some(format!(
                    "there are {} archives; keep one of them, and grade again",
                    several.len()
                ));
            }
        }
        for module in modules() {
            let candidates: Vec<&str> = paths().filter(|path| is_renamed(path, module)).collect();
            if candidates.len() > 1 {
                let (name, names) = (short(module), candidates.join(" and "));
                return Some(format!("{names} could be {name}.rs; keep one of them, and grade again"));
            }
        }
        None
    }

    /// True if it contains a service but no Raft.
    pub(crate) fn lacks_raft(&self) -> bool {
        let has = |is_first: bool| {
            let first = labs().first().map(|lab| &lab.modules);
            let is_of_first = |file: &GradedFile| {
                first.is_some_and(|modules| modules.iter().any(|module| is_of_module(&file.path, module)))
            };
            self.files.iter().any(|file| is_of_first(file) == is_first)
        };
        has(false) && !has(true)
    }

    /// The kit's files to leave out when this submission is graded. A module comes either from the submission
    /// or from the kit, never from both.
    pub(crate) fn replaces(&self) -> Vec<PathBuf> {
        let is_handed_in = |module: &str| self.files.iter().any(|file| is_of_module(&file.path, module));
        let modules = modules().filter(|module| is_handed_in(module));
        modules.flat_map(|module| [PathBuf::from(format!("{module}.rs")), PathBuf::from(module)]).collect()
    }
}

#[cfg(test)]
mod tests {
    use labrelease::student_kit;

    use super::super::extract::SIZE_MAX;
    use super::*;

    /// Reads a submission of these files. Returns the graded files' paths in the kit, and the ignored files.
    fn read(files: &[&str]) -> (Vec<String>, Vec<(String, &'static str)>) {
        let folder = tempfile::tempdir().unwrap();
        for file in files {
            let path = folder.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, file).unwrap();
        }
        shape(folder.path())
    }

    fn shape(folder: &Path) -> (Vec<String>, Vec<(String, &'static str)>) {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
        let kit = Kit::at(root.to_owned(), root.join("target"));
        let submission = Submission::read(&kit, &Location::Folder(folder.into())).unwrap();
        let ignored = submission.ignored.into_iter().map(|ignored| (ignored.path, ignored.why));
        (submission.files.into_iter().map(|file| file.path).collect(), ignored.collect())
    }

    #[test]
    fn files_are_found_in_every_layout() {
        let as_in_kit = ["labraft/src/raft.rs", "labraft/src/raft/log.rs", "labkv/src/client.rs"];
        let expected = ["labkv/src/client.rs", "labraft/src/raft.rs", "labraft/src/raft/log.rs"];
        assert_eq!(read(&as_in_kit).0, expected);
        assert_eq!(read(&["raft.rs", "raft/log.rs", "client.rs"]).0, expected);
        let wrapped = ["a/b/raft.rs", "a/b/raft/log.rs", "a/b/client.rs", "__MACOSX/x", "a/note.txt"];
        assert_eq!(read(&wrapped).0, expected);
        let beside_a_report = ["code/raft.rs", "code/raft/log.rs", "code/client.rs", "report/report.md"];
        assert_eq!(read(&beside_a_report).0, expected);
        // `raft/lock.rs` is part of Raft; it is not the lock from stage 3E.
        let own_lock = ["raft (1).rs", "raft/lock.rs", "report.md"];
        assert_eq!(read(&own_lock).0, ["labraft/src/raft.rs", "labraft/src/raft/lock.rs"]);
        let kit = as_in_kit.map(|file| format!("raftlab/{file}"));
        let kit = [&kit.each_ref().map(String::as_str)[..], &["raftlab/tests/src/client.rs", "report/x"]];
        assert_eq!(read(&kit.concat()).0, expected);
        assert_eq!(read(&["a/raft.rs", "b/raft.rs"]).0, Vec::<String>::new());
    }

    #[test]
    fn a_file_is_read_in_whatever_encoding_it_was_saved() {
        let source = "// Jörg\n";
        let utf16 = source.encode_utf16().flat_map(u16::to_le_bytes);
        let saved =
            [[0xff, 0xfe].into_iter().chain(utf16).collect(), b"// J\xf6rg\n".to_vec(), source.into()];
        for bytes in saved {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("raft.rs"), bytes).unwrap();
            let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
            let kit = Kit::at(root.to_owned(), root.join("target"));
            let submission = Submission::read(&kit, &Location::Folder(folder.path().into())).unwrap();
            assert_eq!(submission.files[0].content, source.as_bytes());
        }
    }

    #[test]
    fn what_is_not_taken_is_said() {
        let why = NOT_GRADED;
        let (files, ignored) =
            read(&["labraft/src/raft/mod.rs", "labraft/src/raft/notes.md", "labraft/src/lib.rs", "raft.rs"]);
        assert_eq!(files, ["labraft/src/raft/mod.rs"]);
        let names = ["labraft/src/lib.rs", "labraft/src/raft/notes.md", "raft.rs"];
        assert_eq!(ignored, names.map(|name| (name.to_owned(), why)));
    }

    #[test]
    fn files_that_are_as_in_the_kit_are_not_worth_a_word() {
        let folder = tempfile::tempdir().unwrap();
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
        fs::create_dir_all(folder.path().join("labraft/src")).unwrap();
        for file in ["labraft/src/raft.rs", "labraft/src/messages.rs", ".clippy.toml"] {
            fs::copy(root.join(file), folder.path().join(file)).unwrap();
        }
        let released = student_kit::files(root).unwrap();
        for file in [
            "labraft/src/lib.rs",
            "labraft/src/configuration.rs",
            "labrpc/Cargo.toml",
            "licenses/LICENSE-MIT",
        ] {
            lab::os::disk::write(&folder.path().join(file), &released[file]).unwrap();
        }
        fs::write(folder.path().join("rustfmt.toml"), "max_width = 7\n").unwrap();
        let (files, ignored) = shape(folder.path());
        assert_eq!(files, ["labraft/src/raft.rs"]);
        assert_eq!(ignored, [("rustfmt.toml".to_owned(), NOT_GRADED)]);
    }

    #[test]
    fn large_files_and_links_are_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("raft")).unwrap();
        fs::write(folder.path().join("raft.rs"), vec![b' '; SIZE_MAX as usize + 1]).unwrap();
        #[cfg(unix)]
        std::os::unix::fs::symlink("/etc/hostname", folder.path().join("raft/log.rs")).unwrap();
        let (files, ignored) = shape(folder.path());
        assert_eq!(files, Vec::<String>::new());
        assert_eq!(ignored[0], ("raft.rs".to_owned(), "larger than 1 MiB"));
        // A failed export leaves an empty file like this one.
        fs::write(folder.path().join("raft.rs"), "").unwrap();
        assert_eq!(shape(folder.path()).1[0], ("raft.rs".to_owned(), "empty"));
        #[cfg(unix)]
        assert_eq!(ignored[1..], [("raft/log.rs".to_owned(), "a link")]);
    }

    #[cfg(unix)]
    #[test]
    fn an_archive_in_a_folder_is_opened_but_not_through_a_link() {
        let folder = tempfile::tempdir().unwrap();
        let files = [("raft.rs".to_owned(), b"x".to_vec())];
        let bobs = folder.path().join("bob/hw/bob.tar.gz");
        fs::create_dir_all(bobs.parent().unwrap()).unwrap();
        fs::write(&bobs, lab::os::archive::gzip(&lab::os::archive::tar(&files.into()))).unwrap();
        fs::create_dir(folder.path().join("eve")).unwrap();
        std::os::unix::fs::symlink(&bobs, folder.path().join("eve/eve.tar.gz")).unwrap();
        assert_eq!(shape(&folder.path().join("bob")).0, ["labraft/src/raft.rs"]);
        assert_eq!(shape(&folder.path().join("eve")).0, Vec::<String>::new());
    }

    #[test]
    fn a_file_with_another_name_or_place_is_taken_if_only_one_can_be_meant() {
        for file in ["raft (1).rs", "Raft.rs", "code/raft.rs", "raft-2.rs", "src/raft - Copy.rs"] {
            assert_eq!(read(&[file, "report/report.md"]).0, ["labraft/src/raft.rs"], "{file}");
        }
        assert_eq!(read(&["server.rs", "raft (1).rs"]).0, ["labkv/src/server.rs", "labraft/src/raft.rs"]);
        assert_eq!(read(&["rafting.rs", "essay.md"]).0, Vec::<String>::new());
    }

    #[test]
    fn what_cannot_be_graded_says_what_to_do() {
        let advice = |paths: &[&str]| {
            let ignored = paths.iter().map(|path| Ignored { path: (*path).into(), why: NOT_GRADED });
            Submission { files: Vec::new(), ignored: ignored.collect() }.what_to_do()
        };
        let unpack = "hw/Raft.7Z cannot be opened here; unpack it into a folder, and grade again";
        assert_eq!(advice(&["hw/Raft.7Z"]).unwrap(), unpack);
        assert!(advice(&["a.zip", "b.zip"]).unwrap().starts_with("there are 2 archives"));
        let keep = "raft (1).rs and raft (2).rs could be raft.rs; keep one of them, and grade again";
        assert_eq!(advice(&["raft (1).rs", "raft (2).rs"]).unwrap(), keep);
        assert_eq!(advice(&["essay.md"]), None);
    }

    #[test]
    fn a_module_is_the_submissions_or_the_kits() {
        let file = |path: &str| GradedFile { path: path.into(), content: Vec::new() };
        let submission = Submission { files: vec![file("labraft/src/raft/mod.rs")], ignored: Vec::new() };
        let replaced = ["labraft/src/raft.rs", "labraft/src/raft"].map(PathBuf::from);
        assert_eq!(submission.replaces(), replaced);
    }

    #[test]
    fn lab_4_is_found_alone_but_not_inside_a_raft() {
        let expected = ["labshard/src/shard_client.rs", "labshard/src/shards.rs"];
        assert_eq!(read(&expected).0, expected);
        assert_eq!(read(&["code/shard_client.rs", "code/shards.rs"]).0, expected);
        let own_replica = ["raft (1).rs", "raft/replica.rs"];
        assert_eq!(read(&own_replica).0, ["labraft/src/raft.rs", "labraft/src/raft/replica.rs"]);
    }
}
