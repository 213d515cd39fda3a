//! A patch file: its header, and the sources that result from applying it.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use lab::kit::answers::Model;
use labgrading::files_under;
use lablauncher::code::REFERENCE;
use labrelease::student_kit::ANSWERS;
use labstaff::folder::{entries, name_of};

use super::{diff, hunk};

const DROP_ASSERT: &str = "drop-assert";

/// Source files, keyed by path within the kit.
pub(crate) type Sources = BTreeMap<PathBuf, String>;

#[derive(Clone, Debug)]
pub(crate) struct Patch {
    pub(crate) path: PathBuf,
    /// The `key: value` lines and the description.
    head: String,
    body: String,
}

impl Patch {
    pub(crate) fn read(path: &Path) -> Result<Patch, Error> {
        Ok(Patch::parse(path, &read(path)?))
    }

    pub(crate) fn parse(path: &Path, text: &str) -> Patch {
        let start = if text.starts_with("--- ") { Some(0) } else { text.find("\n--- ").map(|end| end + 1) };
        let (head, body) = text.split_at(start.unwrap_or(text.len()));
        Patch { path: path.into(), head: head.into(), body: body.into() }
    }

    /// The value of the header line with this key.
    pub(crate) fn field(&self, key: &str) -> Result<&str, String> {
        let value = self.head.lines().find_map(|line| value_of(line, key));
        value.ok_or_else(|| format!("its header lacks '{key}: ...'"))
    }

    /// The stage in its header, which selects the version of the model solution that it applies to.
    pub(crate) fn stage(&self) -> Option<&str> {
        self.field("stage").ok()
    }

    pub(crate) fn description(&self) -> &str {
        self.head.split_once("\n\n").map_or("", |(_, description)| description).trim()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.body.is_empty() && self.field(DROP_ASSERT).is_err() && self.field("base").is_err()
    }

    /// An error in this patch.
    pub(crate) fn error(&self, why: impl Display) -> Error {
        Error::Kit(format!("{}.patch: {why}", name_of(&self.path)))
    }

    /// The patches that apply before this one, in order.
    pub(crate) fn bases(&self) -> Result<Vec<Patch>, Error> {
        let mut bases: Vec<Patch> = Vec::new();
        while let Ok(name) = bases.last().unwrap_or(self).field("base") {
            let path = self.path.with_file_name(format!("{name}.patch"));
            if path == self.path || bases.iter().any(|base| base.path == path) {
                return Err(self.error(format!("the `base` lines form a cycle through {name}")));
            }
            if !path.is_file() {
                return Err(bases.last().unwrap_or(self).error(format!("its base {name} does not exist")));
            }
            bases.push(Patch::read(&path)?);
        }
        bases.reverse();
        Ok(bases)
    }

    /// The files that this patch and its bases change, with their new content.
    pub(crate) fn apply(&self, kit: &Kit) -> Result<Sources, Error> {
        let mut changed = self.apply_bases(kit)?;
        self.apply_to(kit, &mut changed)?;
        Ok(changed)
    }

    /// Like [`Patch::apply`], but without this patch itself.
    pub(crate) fn apply_bases(&self, kit: &Kit) -> Result<Sources, Error> {
        let mut changed = Sources::new();
        self.bases()?.iter().try_for_each(|base| base.apply_to(kit, &mut changed))?;
        Ok(changed)
    }

    fn apply_to(&self, kit: &Kit, changed: &mut Sources) -> Result<(), Error> {
        for message in self.head.lines().filter_map(|line| value_of(line, DROP_ASSERT)) {
            let mut reference = read_sources(kit.root(), Path::new(REFERENCE), None)?;
            reference.extend(changed.clone());
            changed.extend([drop_assertion(&reference, message).map_err(|why| self.error(why))?]);
        }
        let mut first_line = self.head.lines().count() + 1;
        for part in parts(&self.body) {
            let reject = |line: usize, why: &dyn Display| {
                Error::Kit(format!("{}.patch:{}: {why}", name_of(&self.path), first_line + line))
            };
            let (title, hunks) = part.split_once('\n').unwrap_or((part, ""));
            let name = title["--- ".len()..].split('\t').next().unwrap_or_default().trim();
            let path = Path::new(name.strip_prefix("a/").unwrap_or(name));
            let old = self.current(kit, changed, path).map_err(|error| reject(0, &error))?;
            let new = if hunks.starts_with("+++ ") {
                let unified = diffy::Patch::from_str(part).map_err(|error| reject(0, &error))?;
                diffy::apply(&old, &unified).map_err(|error| reject(0, &error))?
            } else {
                hunk::apply(&old, hunks).map_err(|rejection| reject(1 + rejection.line, &rejection.why))?
            };
            changed.insert(path.into(), new);
            first_line += part.lines().count();
        }
        Ok(())
    }

    /// A file's content with the changes so far applied.
    fn current(&self, kit: &Kit, changed: &Sources, path: &Path) -> Result<String, Error> {
        if let Some(text) = changed.get(path) {
            return Ok(text.clone());
        }
        let text = read_source(kit.root(), path, self.stage())?;
        text.ok_or_else(|| Error::Kit(format!("{} is not written yet in this patch's stage", path.display())))
    }

    /// Generates a patch that keeps this header and produces `edited`. With `drops_assertions`, deleted assertions
    /// become header lines.
    pub(crate) fn rewrite(
        &self,
        kit: &Kit,
        edited: &Sources,
        drops_assertions: bool,
    ) -> Result<String, Error> {
        let base = self.apply_bases(kit)?;
        let (mut dropped, mut body) = (String::new(), String::new());
        for (path, new) in edited {
            let mut old = self.current(kit, &base, path)?;
            if drops_assertions && path.starts_with(REFERENCE) {
                let deleted =
                    |line: &str| assertion_message(line).filter(|&message| !new.contains(message)).is_some();
                for message in old.lines().filter(|line| deleted(line)).filter_map(assertion_message) {
                    let _ = writeln!(dropped, "{DROP_ASSERT}: {message}");
                }
                old = old.split_inclusive('\n').filter(|line| !deleted(line)).collect();
            }
            let name = path.to_string_lossy().replace('\\', "/");
            let ambiguous = || self.error(format!("no context makes the change to {name} unique"));
            let hunks = diff::hunks(&old, new).ok_or_else(ambiguous)?;
            if !hunks.is_empty() {
                let _ = write!(body, "--- {name}\n{hunks}");
            }
        }
        let mut head = self.head.lines().filter(|line| value_of(line, DROP_ASSERT).is_none());
        let fields: String =
            head.by_ref().take_while(|line| !line.is_empty()).flat_map(|line| [line, "\n"]).collect();
        let description = head.collect::<Vec<_>>().join("\n");
        let sections = [fields + &dropped, format!("{}\n", description.trim()), body];
        Ok(sections.into_iter().filter(|section| !section.trim().is_empty()).collect::<Vec<_>>().join("\n"))
    }
}

fn value_of<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    line.strip_prefix(key)?.strip_prefix(": ")
}

fn read(path: &Path) -> Result<String, Error> {
    fs::read_to_string(path).map_err(|error| Error::file("read", path, &error))
}

/// The code in a file under `root`. The model solution reads as a student's file would, without its directives:
/// finished, or after the core and `stage`. `None` if that student has not started the file.
fn read_source(root: &Path, path: &Path, stage: Option<&str>) -> Result<Option<String>, Error> {
    let text = read(&root.join(path))?;
    if !path.starts_with(ANSWERS) || !text.contains("//@") {
        return Ok(Some(text));
    }
    let model = Model::parse(&text).map_err(|why| Error::Kit(format!("{}, {why}", path.display())))?;
    Ok(stage.map_or_else(|| model.after_each_stage().pop(), |stage| model.after_core_and(stage)))
}

/// Splits a multi-file diff into one part per file.
fn parts(body: &str) -> Vec<&str> {
    let is_title = |start: &usize| body[*start..].starts_with("--- ");
    let starts: Vec<usize> =
        [0].into_iter().chain(body.match_indices('\n').map(|(end, _)| end + 1)).filter(is_title).collect();
    let ends = starts.iter().skip(1).copied().chain([body.len()]);
    starts.iter().zip(ends).map(|(&start, end)| &body[start..end]).collect()
}

/// The message of a one-line `assert!`.
fn assertion_message(line: &str) -> Option<&str> {
    Some(line.trim().strip_prefix("assert!(")?.strip_suffix("\");")?.rsplit_once(", \"")?.1)
}

/// The file that asserts `message`, with that line removed.
fn drop_assertion(sources: &Sources, message: &str) -> Result<(PathBuf, String), String> {
    let is_it = |line: &str| assertion_message(line) == Some(message);
    let found: Vec<(&PathBuf, &String)> = sources
        .iter()
        .flat_map(|file| file.1.lines().filter(|line| is_it(line)).map(move |_| file))
        .collect();
    match found[..] {
        [(path, text)] => {
            Ok((path.clone(), text.split_inclusive('\n').filter(|line| !is_it(line)).collect()))
        }
        [] => Err(format!("no one-line `assert!` has the message \"{message}\"")),
        _ => Err(format!("{} assertions have the message \"{message}\"; reword one", found.len())),
    }
}

/// The Rust files under `root/folder`, keyed by path relative to `root`. For `stage`, see [`read_source`].
pub(crate) fn read_sources(root: &Path, folder: &Path, stage: Option<&str>) -> Result<Sources, Error> {
    let folder = root.join(folder);
    let mut files = files_under(&folder).map_err(|error| Error::file("read", &folder, &error))?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs"));
    let paths = files.iter().map(|file| file.strip_prefix(root).expect("it is below"));
    let source = |path: &Path| Ok(read_source(root, path, stage)?.map(|text| (path.to_owned(), text)));
    paths.map(source).filter_map(Result::transpose).collect()
}

/// The patches directly in a folder, sorted by name.
pub(crate) fn patches_in(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut files = entries(folder)?;
    files.retain(|file| file.is_file() && file.extension().is_some_and(|extension| extension == "patch"));
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "staff/solutions/one.rs";
    const SOURCE: &str = "fn vote() {\n    assert!(is_free, \"one vote\");\n    save();\n    reply();\n}\n";

    /// Creates a kit with a single-file reference and the given patches.
    fn kit_with(patches: &[(&str, &str)]) -> (tempfile::TempDir, Kit) {
        let folder = tempfile::tempdir().unwrap();
        lab::os::disk::write(&folder.path().join(FILE), SOURCE).unwrap();
        for (name, text) in patches {
            fs::write(folder.path().join(format!("{name}.patch")), text.replace("FILE", FILE)).unwrap();
        }
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        (folder, kit)
    }

    /// The result of applying the first patch, or the error message.
    fn applied(patches: &[(&str, &str)]) -> String {
        let (_folder, kit) = kit_with(patches);
        let patch = Patch::read(&kit.root().join(format!("{}.patch", patches[0].0))).unwrap();
        patch.apply(&kit).map_or_else(|error| error.to_string(), |files| files[Path::new(FILE)].clone())
    }

    #[test]
    fn a_unified_diff_applies_like_anchored_hunks() {
        let unified = "id: A\n\n--- a/FILE\n+++ b/FILE\n@@ -3,2 +3,1 @@\n-    save();\n     reply();\n";
        assert_eq!(applied(&[("a", unified)]), SOURCE.replace("    save();\n", ""));
        assert_eq!(applied(&[("a", "--- FILE\n@@ fn vote\n-    save();\n")]), applied(&[("a", unified)]));
    }

    #[test]
    fn bases_apply_first_and_then_dropped_assertions() {
        let last = ("c", "--- FILE\n@@\n-    save();\n+    write();\n");
        let middle = ("b", "base: c\ndrop-assert: one vote\n");
        let first = ("a", "base: b\n\n--- FILE\n@@\n fn vote() {\n-    write();\n");
        assert_eq!(applied(&[first, middle, last]), "fn vote() {\n    reply();\n}\n");
    }

    #[test]
    fn errors_name_the_patch_at_fault() {
        let stale = ("b", "id: B\n\n--- FILE\n@@\n-    save();\n--- FILE\n@@ fn vote\n-    gone();\n");
        let expected = "b.patch:7: no match in `fn vote`; update the hunk at `gone();`";
        assert_eq!(applied(&[("a", "base: b\n"), stale]), expected);
        assert_eq!(applied(&[("a", "base: b\n")]), "a.patch: its base b does not exist");
        let cycle = [("a", "base: b\n"), ("b", "base: c\n"), ("c", "base: b\n")];
        assert_eq!(applied(&cycle), "a.patch: the `base` lines form a cycle through b");
        let expected = "a.patch: no one-line `assert!` has the message \"one\"";
        assert_eq!(applied(&[("a", "drop-assert: one\n")]), expected);
        let twice = ("b", "--- FILE\n@@\n     save();\n+    assert!(is_saved, \"one vote\");\n");
        let expected = "a.patch: 2 assertions have the message \"one vote\"; reword one";
        assert_eq!(applied(&[("a", "base: b\ndrop-assert: one vote\n"), twice]), expected);
    }

    #[test]
    fn rewriting_keeps_the_header_and_reproduces_the_edit() {
        let (_folder, kit) = kit_with(&[]);
        let patch = Patch::parse(Path::new("a.patch"), "id: A\ndrop-assert: stale\n\nNo save.\n\n--- old\n");
        let edited = Sources::from([(FILE.into(), "fn vote() {\n    reply();\n}\n".into())]);
        let text = patch.rewrite(&kit, &edited, true).unwrap();
        assert_eq!(
            text,
            format!("id: A\ndrop-assert: one vote\n\nNo save.\n\n--- {FILE}\n@@ fn vote\n-    save();\n")
        );
        assert_eq!(Patch::parse(&patch.path, &text).apply(&kit).unwrap(), edited);
    }
}
