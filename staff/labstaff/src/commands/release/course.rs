//! A course's own files, and the lists of what it has changed in the kit.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lab::kit::executables;
use lab::students::is_graded;
use labrelease::Files;
use labrelease::student_kit::version::git;
use labrelease::student_kit::{self, ALLOWED, COURSE_FILES};

/// The files at the top of a student kit that a course may replace, or extend. No grade depends on them.
const REPLACEABLE: [&str; 6] = ["README.md", ".ignore", "AGENTS.md", ".gitignore", ".github", ".vscode"];

/// The entries of the staff's top folder that no student kit has, or has in another version.
const STAFF_ONLY: [&str; 7] =
    [".ci", ".github", ".gitignore", "ARCHITECTURE.md", "CONTRIBUTING.md", "README.md", "docs"];

/// What Git knows about the staff's kit. Outside a repository, it is empty.
pub(super) struct Repository<'a> {
    root: &'a Path,
    /// The tracked files, and whether each is executable.
    tracked: BTreeMap<String, bool>,
    upstream: Option<Upstream>,
}

/// The version of the kit on which the course builds.
struct Upstream {
    name: String,
    commit: String,
    paths: BTreeSet<String>,
}

impl Upstream {
    fn find(root: &Path) -> Option<Upstream> {
        let of_remote = |name: &str| Some((name.to_owned(), git(root, &["merge-base", "HEAD", name])?));
        let imported =
            || Some(("the first commit".into(), git(root, &["rev-list", "--max-parents=0", "-1", "HEAD"])?));
        let remotes = ["upstream", "upstream/main", "origin", "origin/main"];
        let (name, commit) = remotes.into_iter().find_map(of_remote).or_else(imported)?;
        let paths = git(root, &["ls-tree", "-rz", "--name-only", &commit])?;
        let paths = BTreeSet::from_iter(paths.split('\0').map(String::from));
        paths.contains(ALLOWED).then_some(Upstream { name, commit, paths })
    }
}

impl<'a> Repository<'a> {
    pub(super) fn open(root: &'a Path) -> Repository<'a> {
        let index = git(root, &["ls-files", "--stage", "-z"]).unwrap_or_default();
        let entries = index.split('\0').filter_map(|entry| entry.split_once('\t'));
        let tracked = entries.map(|(fields, path)| (path.to_owned(), fields.starts_with("100755"))).collect();
        Repository { root, tracked, upstream: Upstream::find(root) }
    }

    /// Lists the files that the course adds to the kit, and the committed files that students will not get.
    pub(super) fn changes(&self, files: &Files) -> Result<String, String> {
        let is_added = |path: &str| {
            top(path) == COURSE_FILES
                || self
                    .upstream
                    .as_ref()
                    .is_some_and(|upstream| self.tracked.contains_key(path) && !upstream.paths.contains(path))
        };
        let parts = student_kit::parts(self.root)?;
        let is_left_out = |path: &&String| match top(path) {
            "staff" | COURSE_FILES => false,
            "README.md" => self.is_edited(path) && !files.contains_key(&format!("{COURSE_FILES}/{path}")),
            top if STAFF_ONLY.contains(&top) || top == ".vscode" => is_added(path),
            _ => path.contains("/.") || !parts.iter().any(|part| Path::new(path).starts_with(part)),
        };
        let left_out = Vec::from_iter(self.tracked.keys().filter(is_left_out));
        let added = files.keys().filter(|path| is_added(path) && !left_out.contains(path));
        let since = self.upstream.as_ref().map(|upstream| format!(", compared with {}", upstream.name));
        Ok(list(&format!("Students get these added files{}:", since.unwrap_or_default()), added)
            + &list(
                &format!(
                    "Students do not get these committed files, unless you put them in {COURSE_FILES}/:"
                ),
                &left_out,
            ))
    }

    /// Says if the list of added files may be incomplete.
    pub(super) fn caveat(&self) -> Option<&'static str> {
        (!self.knows_upstream()).then_some(
            "note: to list all files that your course has added, this command needs raftlab's\n  \
             repository as a remote: git remote add --fetch upstream UPSTREAM_URL",
        )
    }

    /// False if the commit that stands for upstream may already have some of the course's files.
    pub(super) fn knows_upstream(&self) -> bool {
        self.upstream.as_ref().is_some_and(|upstream| upstream.name.starts_with("upstream"))
    }

    /// True for a file, tracked or not, that upstream lacks.
    pub(super) fn has_added(&self, path: &str) -> bool {
        self.upstream.as_ref().is_some_and(|upstream| !upstream.paths.contains(path))
            && self.root.join(path).is_file()
    }

    /// The lines of upstream's version of a file, without their indentation.
    pub(super) fn upstream_lines(&self, path: &str) -> BTreeSet<String> {
        let Some(upstream) = &self.upstream else { return BTreeSet::new() };
        let text = git(self.root, &["show", &format!("{}:./{path}", upstream.commit)]).unwrap_or_default();
        text.lines().map(|line| line.trim().to_owned()).collect()
    }

    fn is_edited(&self, path: &str) -> bool {
        let difference =
            |upstream: &Upstream| git(self.root, &["diff", "--name-only", &upstream.commit, "--", path]);
        self.upstream.as_ref().and_then(difference).is_some()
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

/// Appends a course's ignore rules, in whichever encoding they were saved.
fn with_rules(mut file: Vec<u8>, rules: &[u8]) -> Vec<u8> {
    file.extend(labgrading::text::decode(rules).map_or(rules.into(), |(text, _)| text.into_bytes()));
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
