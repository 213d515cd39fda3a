//! Finds the branches of a submitted Git repository that are not checked out.
//!
//! The refs are read as files. Git itself would run commands from the repository's configuration.

use std::collections::BTreeMap;

use super::files::split_git_path;
use super::unpack::Contents;

/// The maximum number of branches that are listed.
const LISTED_MAX: usize = 20;

/// Stands for the branches in a file that cannot be read.
pub(crate) const UNKNOWN: &str = "(unreadable refs)";

/// Removes Git's files from `contents`. Returns the branches and stashes that are at another commit than `HEAD`.
pub(super) fn take_from(contents: &mut Contents) -> Vec<String> {
    let mut repositories: BTreeMap<String, Refs> = BTreeMap::new();
    contents.retain(|path, content| {
        let Some((folder, file)) = split_git_path(path) else { return true };
        let text = content.as_deref().ok().map(String::from_utf8_lossy);
        repositories.entry(folder.into()).or_default().read(file, text.as_deref());
        false
    });
    repositories.values().flat_map(Refs::other_branches).take(LISTED_MAX).collect()
}

#[derive(Default)]
struct Refs {
    /// The value of each ref: a commit, or `ref: NAME`.
    values: BTreeMap<String, String>,
    is_incomplete: bool,
}

impl Refs {
    /// Adds the refs in a file of the folder `.git`.
    fn read(&mut self, file: &str, text: Option<&str>) {
        match (file, text) {
            // A worktree's `.git` is a file that points outside the submission.
            ("", _) => {}
            ("reftable/tables.list", _) | (_, None) => self.is_incomplete = true,
            ("packed-refs", Some(text)) => {
                for (commit, name) in text.lines().filter_map(|line| line.trim().split_once(' ')) {
                    // A loose ref is newer than a packed one.
                    self.values.entry(name.into()).or_insert_with(|| commit.into());
                }
            }
            (name, Some(text)) => drop(self.values.insert(name.into(), text.trim().into())),
        }
    }

    fn other_branches(&self) -> Vec<String> {
        let head = self.values.get("HEAD").and_then(|head| match head.strip_prefix("ref: ") {
            Some(branch) => self.values.get(branch),
            None => Some(head),
        });
        let others =
            self.values.iter().filter(|(_, value)| Some(*value) != head && !value.starts_with("ref: "));
        let names = others.filter_map(|(name, _)| {
            let branch = name.strip_prefix("refs/heads/").or_else(|| name.strip_prefix("refs/remotes/"));
            branch.or((name == "refs/stash").then_some("stash"))
        });
        names.chain(self.is_incomplete.then_some(UNKNOWN)).map(super::unpack::normalized).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::class::intake::submission::Submission;
    use crate::class::tests::samples::{Files, RAFT, kit, tar_gz, write, zip};

    /// The other branches of a clone on `main` with these files in `.git`, which must not depend on how it is packed.
    fn branches(refs: Files) -> String {
        let paths = Vec::from_iter(refs.iter().map(|(path, _)| format!("kit/.git/{path}")));
        let mut files: Vec<(&str, &[u8])> = vec![
            ("kit/.git/HEAD", b"ref: refs/heads/main\n"),
            ("kit/.git/refs/heads/main", b"aaaa\n"),
            ("kit/.git/config", b""),
            (RAFT, b"x"),
        ];
        files.extend(paths.iter().zip(refs).map(|(path, (_, content))| (path.as_str(), *content)));
        let files = Vec::from_iter(std::collections::BTreeMap::from_iter(files));
        let forms: [Files; 3] = [&files, &[("a.zip", &zip(&files))], &[("a.tgz", &tar_gz(&files))]];
        let found = forms.map(|files| {
            let folder = tempfile::tempdir().unwrap();
            write(folder.path(), files);
            let submission =
                Submission::read(&kit(), &[folder.path().into()], &["labraft/src/raft"].into()).unwrap();
            assert!(submission.ignored.is_empty(), "{:?}", submission.ignored);
            submission.other_branches.join(" ")
        });
        assert_eq!(BTreeSet::from(found.clone()).len(), 1, "{found:?}");
        found[0].clone()
    }

    #[test]
    fn branches_at_other_commits_are_found() {
        assert_eq!(branches(&[("refs/heads/target/2.zip", b"bbbb\n")]), "target/2.zip");
        assert_eq!(branches(&[("refs/heads/lab2", b"bbbb\n"), ("refs/stash", b"cccc\n")]), "lab2 stash");
        assert_eq!(
            branches(&[("packed-refs", b"# pack-refs with: peeled\nbbbb refs/remotes/origin/a\x1b\r\n")]),
            "origin/a?"
        );
        assert_eq!(branches(&[("HEAD", b"bbbb\n")]), "main");
        assert_eq!(branches(&[("reftable/tables.list", b"")]), "(unreadable refs)");
    }

    #[test]
    fn a_fresh_clone_has_none() {
        let packed = b"0000 refs/heads/main\naaaa refs/remotes/origin/main\nbbbb refs/tags/v1\n^cccc\n";
        let symbolic = ("refs/remotes/origin/HEAD", &b"ref: refs/remotes/origin/main\n"[..]);
        assert_eq!(branches(&[("packed-refs", packed), symbolic, ("refs/heads/unused", b"aaaa")]), "");
    }
}
