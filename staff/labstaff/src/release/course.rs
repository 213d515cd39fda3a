//! A course's own files, and the lists of what it has changed in the kit.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;

use lab::kit::executables;
use lab::students::is_graded;
use labrelease::Files;
use labrelease::student_kit::{self, COURSE_FILES};

use super::listed::{is_for_maintainers, is_released_by_raftlab};

/// The files at the top of a student kit that a course may replace, or extend. No grade depends on them.
const REPLACEABLE: [&str; 6] = ["README.md", ".ignore", "AGENTS.md", ".gitignore", ".github", ".vscode"];

/// What Git knows about the staff's kit. Outside a repository, it is empty.
pub(super) struct Repository<'a> {
    root: &'a Path,
    /// The tracked files, and whether each is executable.
    tracked: BTreeMap<String, bool>,
    /// The files with a merge conflict.
    pub(super) unmerged: BTreeSet<String>,
}

/// The output of a Git command; empty without Git or a repository.
fn git(root: &Path, arguments: &[&str]) -> Result<String, String> {
    let output = match Command::new("git").current_dir(root).env("LC_ALL", "C").args(arguments).output() {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(String::new()),
        output => output.map_err(|error| format!("cannot run Git: {error}"))?,
    };
    let errors = String::from_utf8_lossy(&output.stderr);
    // Git has one exit code for all errors, and says this of a damaged repository too.
    let has_no_repository = errors.contains("not a git repository (or any") && !root.join(".git").exists();
    if output.status.success() || has_no_repository {
        return Ok(String::from_utf8_lossy(&output.stdout).into());
    }
    let title = "Git cannot read this kit's repository, so its version and its\nuntracked files are unknown. Git says:";
    Err(list(title, errors.lines()) + "Repair that until `git status` and `git log` work here.")
}

impl<'a> Repository<'a> {
    /// # Errors
    ///
    /// If Git fails, other than for the lack of a repository.
    pub(super) fn open(root: &'a Path) -> Result<Repository<'a>, String> {
        let index = git(root, &["ls-files", "--stage", "-z"])?;
        // The kit's version needs these two.
        git(root, &["--no-optional-locks", "status", "--porcelain", "--untracked-files=no", "--", "."])?;
        git(root, &["rev-list", "-1", "--ignore-missing", "HEAD", "--", "."])?;
        let mut repository = Repository { root, tracked: BTreeMap::new(), unmerged: BTreeSet::new() };
        for (fields, path) in index.split('\0').filter_map(|entry| entry.split_once('\t')) {
            repository.tracked.insert(path.into(), fields.starts_with("100755"));
            // The last field is the stage of a merge.
            if !fields.ends_with(" 0") {
                repository.unmerged.insert(path.into());
            }
        }
        Ok(repository)
    }

    /// The untracked files and folders that Git ignores.
    pub(super) fn ignored(&self) -> Result<Vec<String>, String> {
        if self.root.join(".git").exists() && git(self.root, &["--version"])?.is_empty() {
            return Err(
                "this course hides files, and only Git can tell which files are ignored.\nInstall Git."
                    .into(),
            );
        }
        let paths = git(
            self.root,
            &["ls-files", "--others", "--ignored", "--exclude-standard", "--directory", "-z"],
        )?;
        Ok(paths.split_terminator('\0').map(String::from).collect())
    }

    /// Lists the files that the course adds to the kit, and the committed files that students will not get.
    pub(super) fn changes(&self, files: &Files) -> Result<String, String> {
        let parts = student_kit::parts(self.root)?;
        let is_left_out = |path: &&String| match top(path) {
            "staff" | COURSE_FILES => false,
            _ if is_for_maintainers(path) => false,
            _ => path.contains("/.") || !parts.iter().any(|part| Path::new(path).starts_with(part)),
        };
        let left_out = Vec::from_iter(self.tracked.keys().filter(is_left_out));
        let added = files.keys().filter(|path| !is_released_by_raftlab(path));
        Ok(list("Students get these added files:", added)
            + &list(
                &format!(
                    "Students do not get these committed files, unless you put them in {COURSE_FILES}/:"
                ),
                &left_out,
            ))
    }

    /// Moves the course's files to the top of the kit, and records which files are executable.
    pub(super) fn install(&self, files: Files) -> Result<Files, String> {
        let in_kit = |path: &str| path.strip_prefix(&format!("{COURSE_FILES}/")).unwrap_or(path).to_owned();
        let list = String::from_iter(
            files.keys().filter(|path| self.is_executable(path)).map(|path| in_kit(path) + "\n"),
        );
        let (own, mut files): (Files, Files) =
            files.into_iter().partition(|(path, _)| top(path) == COURSE_FILES);
        let taken = Vec::from_iter(files.keys().map(|path| path.to_lowercase()));
        for (source, content) in own {
            let path = in_kit(&source);
            let lowercase = path.to_lowercase();
            let overlaps = |other: &String| {
                Path::new(other).starts_with(&lowercase) || Path::new(&lowercase).starts_with(other)
            };
            let is_taken = taken.iter().any(overlaps) || path.starts_with("kit-") || is_graded(&path);
            if is_taken && !REPLACEABLE.contains(&top(&path)) {
                return Err(format!(
                    "{source} would replace a part of the kit\nRename it, or edit the kit's own file, \
                     which the grader uses too."
                ));
            }
            if !lab::os::archive::stays_inside(&path) {
                return Err(format!("{source} has a name that Windows does not allow\nRename it."));
            }
            // Without the kit's own rules, Git would pick up `target`.
            let kept = if path == ".gitignore" { files.remove(&path) } else { None };
            files.insert(path, kept.map(|kept| with_rules(kept, &content)).unwrap_or(content));
        }
        files.extend((!list.is_empty()).then(|| (executables::LIST.into(), list.into())));
        Ok(files)
    }

    /// Git's record comes first, because on some file systems every file is executable.
    fn is_executable(&self, path: &str) -> bool {
        self.tracked.get(path).copied().unwrap_or_else(|| executables::is_executable(&self.root.join(path)))
    }
}

/// Appends a course's ignore rules, which PowerShell may have saved as UTF-16.
fn with_rules(mut file: Vec<u8>, rules: &[u8]) -> Vec<u8> {
    file.extend(labgrading::text::decode_lossily(rules).into_bytes());
    file
}

fn top(path: &str) -> &str {
    path.split('/').next().unwrap_or_default()
}

/// A title with one item on each line below it; nothing if there are no items.
pub(super) fn list(title: &str, items: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let lines = String::from_iter(items.into_iter().map(|item| format!("  {}\n", item.as_ref())));
    if lines.is_empty() { lines } else { format!("{title}\n{lines}") }
}
