//! The files of a student kit: the staff kit minus `staff/`, staff documents, marked regions (`marks.rs`) and the
//! kit's own tests (`own_tests.rs`), plus a student README (`texts/`).
//!
//! The build script of `raftlab` includes this module, so it uses only std, `syn` and `toml_edit`.

mod dangling;
mod hidden_modules;
mod leaks;
mod lockfile;
mod manifest;
mod marks;
mod modules;
mod originals;
mod own_tests;
mod requested;
mod stage_tests;
mod test_items;
mod untracked;
pub mod version;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use toml_edit::{Array, Value};

use self::manifest::ROOT;
pub use self::originals::{COURSE_FILES, Files, HIDDEN, for_students};
use self::originals::{convert, read};
pub use self::requested::{ALLOWED, Requested, checksum};
pub use self::untracked::{HiddenCode, Untracked};

/// The parts of a student kit other than its workspace members.
const PARTS: [&str; 10] = [
    ".cargo",
    ".clippy.toml",
    ".gitattributes",
    ".rustfmt.toml",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "handouts",
    "tests",
];

/// The files with which a course may pin its compiler.
const TOOLCHAIN_FILES: [&str; 2] = ["rust-toolchain.toml", "rust-toolchain"];

/// Files that exist only in student kits.
const OF_STUDENT_KITS: [(&str, &str); 5] = [
    (".github/workflows/grade.yml", include_str!("texts/grade.yml")),
    (".gitignore", include_str!("texts/gitignore")),
    (".ignore", include_str!("texts/ignore")),
    (".vscode/settings.json", include_str!("texts/settings.json")),
    ("README.md", include_str!("texts/README.md")),
];

/// The path of the catalogue in a kit.
pub const CATALOG: &str = "tests/catalog.toml";

/// The folder in the staff kit that contains text used only in student kits.
const TEXTS: &str = "staff/labrelease/src/student_kit/texts";

/// The instructions for AI assistants. They are read from [`TEXTS`] at each release, so a course can edit or delete them.
const AGENTS: &str = "AGENTS.md";

/// The folder in the staff kit that contains the model solution. Its files have the paths of the students' files.
pub const ANSWERS: &str = "staff/answers";

/// The folder in the staff kit with an example project. It answers much of 3A, so only kits with answers have it.
pub const EXAMPLE: &str = "staff/job-queue";

/// The README's placeholder for the first steps.
const START: &str = "{{start}}";

/// Reads the files of a student kit from the staff's kit in `root`.
///
/// # Errors
///
/// If a file cannot be read, has a marker without effect, or mentions the reference.
pub fn files(root: &Path) -> Result<Files, String> {
    assemble(root, None).map(|(files, _)| files)
}

/// Like [`files`], but includes the folder [`COURSE_FILES`], and lists the files that Git does not track.
///
/// # Errors
///
/// As for [`files`].
pub fn files_and_untracked(root: &Path) -> Result<(Files, Untracked), String> {
    assemble(root, root.join(COURSE_FILES).is_dir().then_some(COURSE_FILES))
}

fn assemble(root: &Path, course_files: Option<&str>) -> Result<(Files, Untracked), String> {
    let parts = parts(root)?;
    let agents = Some(format!("{TEXTS}/{AGENTS}")).filter(|path| root.join(path).is_file());
    let originals = read(root, parts.iter().chain(&agents).map(String::as_str).chain(course_files))?;
    let mut files = convert(&originals)?;
    let mut untracked = untracked::remove(root, &mut files);
    hidden_modules::remove(root, &mut files, &originals, &mut untracked)?;
    untracked.dangling_code = dangling::find(&files, &originals);
    for (path, _) in files.iter().filter(|(path, content)| originals[*path] != **content) {
        untracked.marked_regions.push((path.clone(), marks::count_regions(&ascii_text(&originals[path]))));
    }
    let catalog = ascii_text(files.get(CATALOG).ok_or(format!("{CATALOG} is missing"))?);
    for package in
        parts.iter().filter(|part| !PARTS.iter().chain(&TOOLCHAIN_FILES).any(|other| other == part))
    {
        own_tests::remove(&mut files, package, &catalog)?;
    }
    check_text(root, &files, &originals)?;
    // The course's files may include a crate, which is no part of the workspace.
    let (own, mut files): (Files, Files) =
        files.into_iter().partition(|(path, _)| Path::new(path).starts_with(COURSE_FILES));
    name_members(root, &mut files)?;
    stage_tests::exclude(&mut files);
    manifest::prune_workspace_dependencies(&mut files)?;
    prune_lockfile(&mut files)?;
    files.extend(OF_STUDENT_KITS.map(|(path, text)| (path.into(), text.into())));
    files.entry(".gitattributes".into()).or_default().extend(include_bytes!("texts/gitattributes"));
    begin_with(include_str!("texts/start.md"), &mut files);
    files.extend(own);
    untracked.included.retain(|path| files.contains_key(path));
    untracked.committed_backups.retain(|path| files.contains_key(path));
    Ok((files.into_iter().map(|(path, content)| (student_path(path), content)).collect(), untracked))
}

/// Reads the model solution from the staff's kit in `root`, keyed by the paths of the students' files. [`files`] never
/// includes it.
///
/// # Errors
///
/// If it cannot be read.
pub fn model_solution(root: &Path) -> Result<Files, String> {
    let files = convert(&read(root, [ANSWERS])?)?;
    let sources = files.into_iter().filter(|(path, _)| path.ends_with(".rs"));
    Ok(sources.map(|(path, content)| (path[ANSWERS.len() + 1..].to_owned(), content)).collect())
}

/// Reads the [`EXAMPLE`], keyed by paths that begin with its folder's name.
///
/// # Errors
///
/// If it cannot be read.
pub fn example(root: &Path) -> Result<Files, String> {
    let files = read(root, [EXAMPLE])?;
    Ok(files.into_iter().map(|(path, content)| (path.replacen("staff/", "", 1), content)).collect())
}

/// The path of a file in a student kit, where the licences share a folder, and the texts are at the top.
fn student_path(path: String) -> String {
    match path.strip_prefix(TEXTS) {
        Some(name) => name.trim_start_matches('/').into(),
        None if path.starts_with("LICENSE") => format!("licenses/{path}"),
        None => path,
    }
}

/// Replaces the students' files at `to` with the reference in the folder `from`. `to` is a module or a source folder.
///
/// # Errors
///
/// If a reference file cannot be read.
pub fn with_reference(mut files: Files, root: &Path, from: &str, to: &str) -> Result<Files, String> {
    let originals = read(root, [from])?;
    let mut reference = convert(&originals)?;
    untracked::remove(root, &mut reference);
    reference.keys().try_for_each(|path| check_markers(path, &originals[path]))?;
    // A module cannot be both `raft.rs` and `raft/mod.rs`.
    files.remove(&format!("{to}.rs"));
    files.extend(reference.into_iter().map(|(path, content)| (path.replacen(from, to, 1), content)));
    Ok(files)
}

/// Adapts the README to a course that starts at `lab`, and makes the stages in `required` mandatory.
///
/// The first steps come from `texts/start-at-LAB.md` if the lab has such a file, and otherwise from
/// `texts/start-at.md`.
///
/// # Errors
///
/// If that file exists but cannot be read.
pub fn starting_at(mut files: Files, root: &Path, lab: &str, required: &[&str]) -> Result<Files, String> {
    let catalog = with_required_stages(&String::from_utf8_lossy(&files[CATALOG]), required);
    files.insert(CATALOG.into(), catalog.into_bytes());
    let own = root.join(format!("{TEXTS}/start-at-{lab}.md"));
    let start = match own.exists() {
        true => {
            fs::read_to_string(&own).map_err(|error| format!("cannot read {}: {error}", own.display()))?
        }
        false => include_str!("texts/start-at.md").replace("{{lab}}", lab),
    };
    begin_with(&start, &mut files);
    Ok(files)
}

/// Removes the catalogue lines that mark the given stages as optional.
fn with_required_stages(catalog: &str, stages: &[&str]) -> String {
    let mut is_required = false;
    let is_kept = |line: &&str| {
        let (key, value) = line.split_once('=').unwrap_or_default();
        if key.trim() == "id" {
            is_required = value.split('"').nth(1).is_some_and(|id| stages.contains(&id));
        }
        !(is_required && matches!(key.trim(), "optional" | "further"))
    };
    catalog.split_inclusive('\n').filter(is_kept).collect()
}

/// The files and folders in the staff kit that a student kit is built from.
///
/// # Errors
///
/// If the workspace manifest cannot be read.
pub fn parts(root: &Path) -> Result<Vec<String>, String> {
    let files = convert(&read(root, [ROOT])?)?;
    let mut parts = members(root, manifest::members(&mut manifest::parse(ROOT, &files[ROOT])?)?)?;
    parts.extend(PARTS.map(str::to_owned));
    parts.extend(TOOLCHAIN_FILES.into_iter().filter(|file| root.join(file).is_file()).map(str::to_owned));
    Ok(parts)
}

/// Expands a `members` list into folders. A trailing `*` matches any suffix.
fn members(root: &Path, list: &Array) -> Result<Vec<String>, String> {
    let mut members = Vec::new();
    for member in list.iter().filter_map(Value::as_str) {
        let Some(start) = member.strip_suffix('*') else {
            members.push(member.to_owned());
            continue;
        };
        let folder = start.rsplit_once('/').map_or("", |(folder, _)| folder);
        let entries =
            fs::read_dir(root.join(folder)).map_err(|error| format!("cannot read {folder}: {error}"))?;
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let paths = names.map(|name| if folder.is_empty() { name } else { format!("{folder}/{name}") });
        members.extend(
            paths.filter(|path| path.starts_with(start) && root.join(path).join("Cargo.toml").is_file()),
        );
    }
    members.sort();
    Ok(members)
}

/// Lists each workspace member explicitly. With a glob, cargo would mistake a student's own folder for a member.
fn name_members(root: &Path, files: &mut Files) -> Result<(), String> {
    let mut workspace = manifest::parse(ROOT, &files[ROOT])?;
    let list = manifest::members(&mut workspace)?;
    *list = members(root, list)?.iter().map(|member| manifest::line(member)).collect();
    list.set_trailing_comma(true);
    list.set_trailing("\n");
    files.insert(ROOT.into(), workspace.to_string().into_bytes());
    Ok(())
}

/// Removes the tests from a Rust file or a manifest, as [`files`] does after [`for_students`].
pub fn without_tests(path: &Path, content: &[u8]) -> Vec<u8> {
    match path.ends_with("Cargo.toml") {
        true => manifest::without_tests("", content).unwrap_or_else(|_| content.to_owned()),
        false => test_items::remove(&String::from_utf8_lossy(content)).0.into_bytes(),
    }
}

/// Checks that all markers take effect, and that nothing selects the reference.
fn check_text(root: &Path, files: &Files, originals: &Files) -> Result<(), String> {
    let requested = Requested::by_course(root)?;
    for (path, content) in files.iter().filter(|(path, _)| !requested.covers(path)) {
        if let Err(why) = check_markers(path, &originals[path]).and_then(|()| leaks::check(path, content))
            && !requested.has_reviewed(path, checksum(content))
        {
            let entry = Requested::entry(path, checksum(content), "whole file");
            return Err(format!(
                "{why}\nIf students should get this file as it is, add this line to\n{ALLOWED}:\n  {entry}"
            ));
        }
    }
    Ok(())
}

/// Checks the markers in the original of a file, whose line numbers the staff sees.
///
/// # Errors
///
/// If a line resembles a marker, but has no effect.
pub fn check_markers(path: &str, content: &[u8]) -> Result<(), String> {
    let is_utf8 = std::str::from_utf8(content).is_ok() && !content.contains(&0);
    marks::check(&ascii_text(content), is_utf8).map_err(|why| format!("{path}, {why}"))
}

/// The numbers of the lines that have a marker, or something like one. No file of a student kit may have one.
pub fn find_markers(content: &[u8]) -> Vec<usize> {
    marks::find(&ascii_text(content))
}

/// Decodes the ASCII characters of a file in any common encoding, including UTF-16. Others may be garbled.
pub(crate) fn ascii_text(content: &[u8]) -> String {
    String::from_utf8_lossy(content).replace('\0', "")
}

/// Removes the crates that only the staff's kit needs from `Cargo.lock`.
fn prune_lockfile(files: &mut Files) -> Result<(), String> {
    let mut manifests = BTreeMap::new();
    for (path, content) in files.iter().filter(|(path, _)| Path::new(path).ends_with("Cargo.toml")) {
        manifests.insert(path.as_str(), manifest::parse(path, content)?);
    }
    let member = |own| Some((manifest::name(own)?, manifest::dependencies(own, &manifests[ROOT])));
    let members = manifests.values().filter_map(member).collect();
    let lock = lockfile::reduced(&String::from_utf8_lossy(&files["Cargo.lock"]), &members);
    files.insert("Cargo.lock".into(), lock.into_bytes());
    Ok(())
}

/// Fills in the README's first steps with `start`.
fn begin_with(start: &str, files: &mut Files) {
    let readme = include_str!("texts/README.md").replace(START, start.trim_end());
    files.insert("README.md".into(), readme.into_bytes());
}
