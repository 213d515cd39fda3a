//! A submission: the files that are graded, wherever a course system has put them, and those that are ignored.

use std::collections::BTreeSet;
use std::path::PathBuf;

use lab::Error;
use lab::commands::submit::MANIFEST;
use lab::kit::Kit;
use lab::students::{is_students, labs, modules};
use labgrading::{bytes_hash, is_of_module};

use super::files::{GradedFile, Ignored, split};
use super::{branches, extract, unpack};

/// The content of a submission.
#[derive(Debug, Default)]
pub(crate) struct Submission {
    /// The files to grade, sorted by path.
    pub(crate) files: Vec<GradedFile>,
    /// Everything else, except copies of these files and of the kit's.
    pub(crate) ignored: Vec<Ignored>,
    /// Why it is unclear which files to grade, and what to do about it. There are then none.
    pub(crate) doubt: Option<String>,
    /// The ignored files that are other versions of a needed module.
    pub(crate) other_versions: Vec<String>,
    /// The branches of its Git repository that are not checked out.
    pub(crate) other_branches: Vec<String>,
    /// The ignored files that are changed versions of those that the kit provides in a lab's crate, such as `lib.rs`.
    pub(crate) changed_kit_files: Vec<String>,
    /// The version of the compiler that `cargo lab submit` recorded.
    pub(crate) compiler: Option<String>,
}

impl Submission {
    /// Reads the submission that consists of these folders and files, for tests that need the modules `needed`.
    pub(crate) fn read(kit: &Kit, places: &[PathBuf], needed: &BTreeSet<&str>) -> Result<Submission, Error> {
        let mut contents = unpack::contents(places)?;
        let other_branches = branches::take_from(&mut contents);
        let mut manifests = contents.iter().filter(|(path, _)| split(path).1 == MANIFEST);
        let compiler = manifests.find_map(|(_, content)| recorded_compiler(content.as_ref().ok()?));
        let extract::Choice { files, ignored, other_versions } = extract::choose(kit, contents, needed);
        let doubt = files.as_ref().err().cloned();
        let changed = ignored.iter().map(|file| &file.path).filter(|path| is_provided_in_lab(kit, path));
        let (files, changed_kit_files) = (files.unwrap_or_default(), changed.cloned().collect());
        Ok(Submission { files, ignored, doubt, other_versions, other_branches, changed_kit_files, compiler })
    }

    /// A hash of the graded files, or of the reason why there are none.
    pub(crate) fn hash(&self) -> String {
        let files = self.files.iter().map(|file| format!("{}  {}\n", bytes_hash(&file.content), file.path));
        bytes_hash(files.chain(self.doubt.clone()).collect::<String>().as_bytes())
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

/// True if a path in a submission is that of a lab's manifest, or of one of its sources that students do not write.
fn is_provided_in_lab(kit: &Kit, path: &str) -> bool {
    let (folder, name) = split(path);
    labs().iter().any(|lab| {
        let own_folder = if name == "Cargo.toml" { lab.package.clone() } else { lab.source() };
        let own = format!("{own_folder}/{name}");
        let is_loose_source = folder.is_empty() && name.ends_with(".rs");
        (path.ends_with(&own) || is_loose_source) && !is_students(&own) && kit.root().join(&own).is_file()
    })
}

fn recorded_compiler(manifest: &[u8]) -> Option<String> {
    Some(serde_json::from_slice::<serde_json::Value>(manifest).ok()?.get("compiler")?.as_str()?.into())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use labrelease::student_kit;

    use super::*;
    use crate::class::intake::files::NOT_GRADED;
    use crate::class::intake::unpack::FILE_MAX;
    use crate::class::tests::samples::{
        Files, RAFT, from_windows, kit, kit_file, manifest, submitted, write, zip,
    };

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
        let submission = Submission::read(&kit(), &[folder.into()], &modules().collect()).unwrap();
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
        let saved = [
            (source.into(), source),
            (labgrading::text::utf16(source), source),
            // Windows-1252. The comment is garbled, but the file compiles.
            (b"// J\xf6rg\n".to_vec(), "// J\u{fffd}rg\n"),
        ];
        for (bytes, source) in saved {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("raft.rs"), bytes).unwrap();
            let submission = Submission::read(&kit(), &[folder.path().into()], &modules().collect()).unwrap();
            assert_eq!(submission.files[0].content, source.as_bytes());
        }
    }

    #[test]
    fn what_is_not_taken_is_said() {
        let why = NOT_GRADED;
        let (files, ignored) =
            read(&["labraft/src/raft/mod.rs", "labraft/src/raft/notes.md", "labraft/src/lib.rs", "log.rs"]);
        assert_eq!(files, ["labraft/src/raft/mod.rs"]);
        let names = ["labraft/src/lib.rs", "log.rs", "labraft/src/raft/notes.md"];
        assert_eq!(ignored, names.map(|name| (name.to_owned(), why)));
    }

    #[test]
    fn files_that_are_as_in_the_kit_are_not_worth_a_word() {
        let folder = tempfile::tempdir().unwrap();
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
        fs::create_dir_all(folder.path().join("labraft/src")).unwrap();
        for file in ["labraft/src/raft.rs", "labraft/src/persister.rs", ".clippy.toml"] {
            fs::copy(root.join(file), folder.path().join(file)).unwrap();
        }
        let released = student_kit::files(root).unwrap();
        for file in [
            "labraft/src/lib.rs",
            "labraft/types/src/configuration.rs",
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
        fs::write(folder.path().join("raft.rs"), vec![b' '; FILE_MAX + 1]).unwrap();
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

    /// The text of all graded files, or the doubt.
    fn chosen(files: Files) -> String {
        let folder = tempfile::tempdir().unwrap();
        write(folder.path(), files);
        let Submission { files, doubt, .. } =
            Submission::read(&kit(), &[folder.path().into()], &modules().collect()).unwrap();
        doubt.unwrap_or_else(|| files.iter().map(|file| String::from_utf8_lossy(&file.content)).collect())
    }

    #[test]
    fn what_cannot_be_graded_says_what_to_do() {
        let unpack =
            "hw/Raft.7Z cannot be opened here (damaged or unsupported); replace it with the files in it";
        assert_eq!(chosen(&[("hw/Raft.7Z", b"x"), ("raft.rs", b"draft")]), unpack);
        assert_eq!(chosen(&[("code.7z", b"x"), ("code/raft.rs", b"work")]), "work");
        let keep = "raft (1).rs and raft.rs are different versions of raft.rs; delete all but the one to grade \
                    (unpack any archive first)";
        assert_eq!(chosen(&[("raft (1).rs", b"a"), ("raft.rs", b"b")]), keep);
        assert!(
            chosen(&[(RAFT, &kit_file(RAFT)), ("raft.rs.txt", b"work")]).contains("it is in raft.rs.txt")
        );
        assert_eq!(chosen(&[("essay.md", b"x")]), "");
    }

    #[test]
    fn a_skeleton_of_any_release_yields_to_the_work() {
        let old = unpack::contents(&[kit().root().join("staff/released/skeletons.tar.gz")]).unwrap();
        assert_eq!(old.len(), 25);
        let all = old.into_iter().map(|(path, content)| (path, content.unwrap()));
        for (path, skeleton) in all.chain([(RAFT.into(), kit_file(RAFT))]) {
            let name = path.rsplit('/').next().unwrap();
            assert_eq!(chosen(&[(&path, &from_windows(&skeleton)), (name, b"work")]), "work", "{path}");
        }
        assert_eq!(chosen(&[(RAFT, &kit_file(RAFT)), ("labraft/src/raft/mod.rs", b"work")]), "work");
    }

    #[test]
    fn a_module_is_compared_with_all_its_files() {
        let archive = zip(&[("raft.rs", b"a\n"), ("raft/log.rs", b"b")]);
        assert_eq!(chosen(&[("x.zip", &archive), ("raft.rs", b"a\r\n")]), "a\nb");
        assert!(
            chosen(&[("x.zip", &archive), ("raft.rs", b"a\n"), ("raft/log.rs", b"c")]).contains("different")
        );
        assert!(chosen(&[("raft/x.zip", &archive), ("raft.rs", b"draft")]).contains("different"));
        assert_eq!(chosen(&[("raft.rs", b"mod raft;"), ("raft/raft.rs", b"b")]), "mod raft;b");
    }

    #[test]
    fn a_file_with_any_name_is_recognized_by_its_structs() {
        assert_eq!(chosen(&[("lab2.rs", b"pub struct Raft;"), ("raft_tests.rs", b"x")]), "pub struct Raft;");
        assert!(chosen(&[("raft_v2.rs", b"pub struct Raft;"), ("raft.rs", b"x")]).contains("different"));
    }

    #[test]
    fn an_archive_from_submit_is_graded_unless_another_file_contradicts_it() {
        let work: Files = &[(RAFT, b"work")];
        let (archive, list) = (submitted(work), manifest(work));
        let beside = |files: Files| chosen(&[files, &[("a.tgz", &archive)]].concat());
        assert_eq!(beside(&[("raft.rs", b"work"), ("copy.tgz", &archive), ("report.7z", b"x")]), "work");
        let more = submitted(&[work[0], ("labkv/src/server.rs", b"more")]);
        assert_eq!(beside(&[("b.tgz", &more)]), "morework");
        assert!(beside(&[("b.tgz", &submitted(&[(RAFT, b"newer")]))]).contains("different"));
        assert!(beside(&[(RAFT, b"newer")]).contains("different"));
        let edited: Files = &[("b/submission.json", &list), ("b/labraft/src/raft.rs", b"edited")];
        assert_eq!(chosen(edited), "edited");
        assert!(beside(edited).contains("different"));
        assert_eq!(
            chosen(&[("a.tgz", &submitted(&[(RAFT, &kit_file(RAFT))])), ("raft.rs", b"work")]),
            "work"
        );
    }

    #[test]
    fn a_module_is_the_submissions_or_the_kits() {
        let file = |path: &str| GradedFile { path: path.into(), content: Vec::new(), origin: None };
        let submission = Submission { files: vec![file("labraft/src/raft/mod.rs")], ..Submission::default() };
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
