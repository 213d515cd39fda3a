//! Finds a class's submissions, and the folders that must be hidden from submitted code.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::{Code, Kit};
use lab::os::output::{check_folder, resolved};
use lab::students::labs;
use lablauncher::code::SOLUTION;

use super::files::is_junk;
use super::unpack;
use crate::class::results_folder::decisions_file::DECISIONS;
use crate::class::results_folder::plan::PLAN;
use crate::class::results_folder::summary_file::SUMMARY;
use crate::class::roster::systems::{self, is_metadata, moodle};
use crate::folder::{entries, file_name, stem};
use crate::stderr::{folded, say};

/// The staff's folders. They are excluded from the tree in which submissions are built, so that a submission cannot
/// include the answers. The reference for each lab is also excluded, unless submissions run on it.
const LEFT_OUT: [&str; 6] =
    ["staff/answers", "staff/bugs", "staff/examples", "staff/notes", "staff/steps", "staff/variants"];

/// The maximum length of a submission name, in bytes. Files named after it need room for their extensions.
const NAME_MAX: usize = 200;

/// Returns the submissions folder, which must not be written to, and the results folder.
pub(crate) fn places(kit: &Kit, submissions: &Path, out: &Path) -> Result<(PathBuf, PathBuf), Error> {
    let given = submissions.display();
    let usage = |why: String| Err(Error::Usage(why));
    let folder = match submissions.canonicalize() {
        Ok(folder) if folder.is_dir() => folder,
        Ok(_) => return usage(format!("'{given}' is a file; name the folder that contains the submissions")),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return usage(format!("there is no folder '{given}'"));
        }
        Err(error) => return usage(format!("the folder '{given}' cannot be opened: {error}")),
    };
    if folder.join("labraft").is_dir() || folder.join("raft.rs").is_file() {
        return usage(format!(
            "'{given}' is a submission or the kit itself; name the folder that contains a folder for each \
             submission"
        ));
    }
    if resolved(kit.target())?.starts_with(&folder) {
        return usage(format!(
            "cargo's target folder is inside '{given}', which must stay unchanged; put the submissions \
             elsewhere"
        ));
    }
    check_folder(out)?;
    if resolved(out)?.starts_with(&folder) {
        return usage(format!(
            "the results cannot be written to '{}': it is inside the folder of submissions",
            out.display()
        ));
    }
    if resolved(out)?.starts_with(resolved(kit.target())?) && !out.join(format!("{PLAN}.json")).exists() {
        return usage(format!(
            "the results cannot be written to '{}': it is inside cargo's\ntarget folder, which `cargo clean` deletes",
            out.display()
        ));
    }
    Ok((folder, out.into()))
}

/// The folders and files of each submission, by its name.
pub(crate) type Submissions = BTreeMap<String, Vec<PathBuf>>;

/// Lists the submissions in a folder, and reports any other entries.
pub(crate) fn submissions_in(folder: &Path) -> Result<Submissions, Error> {
    let (mut submissions, mut others) = (Submissions::new(), Vec::new());
    for places in grouped(folder)? {
        let (first, name) = (&places[0], file_name(&places[0]));
        let is_archive = unpack::has_archive_extension(&name);
        let own = match systems::parse_file(&name) {
            // A symlink might point outside the folder.
            _ if name.starts_with('.') || first.is_symlink() => None,
            _ if !first.is_file() => first.is_dir().then_some(&*name),
            Some(download) if places.len() > 1 || !is_archive => Some(download.prefix),
            _ => (is_archive || unpack::has_work(&unpack::contents(&places)?)).then(|| stem(&name)),
        };
        match own {
            Some(own) => submissions.entry(checked(own.into(), first)?).or_default().extend(places),
            None => others.push(name),
        }
    }
    if submissions.is_empty() {
        return Err(Error::Usage(format!(
            "there are no submissions in {}; put each one there as a folder or an archive",
            folder.display()
        )));
    }
    if !others.is_empty() {
        say(&folded(&format!("ignored, because they are not submissions: {}", others.join(", "))));
    }
    Ok(submissions)
}

/// The folder or file at `path`, with the same author's other files if it is part of a download.
pub(crate) fn submission_at(path: &Path) -> Result<Vec<PathBuf>, Error> {
    let path = resolved(path)?;
    let groups = grouped(path.parent().unwrap_or(&path))?;
    Ok(groups.into_iter().find(|group| group.contains(&path)).unwrap_or_else(|| vec![path]))
}

/// The entries of a folder, with the files that a course system has named after one author in one group.
fn grouped(folder: &Path) -> Result<Vec<Vec<PathBuf>>, Error> {
    let mut places: Vec<_> = entries(folder)?.into_iter().map(|place| (file_name(&place), place)).collect();
    places.retain(|(name, _)| !is_junk(name) && !is_metadata(name));
    // Nobody uploads two files with one name, so `lab_2_1001_raft.rs` and `lab_2_1002_raft.rs` are two submissions.
    let mut seen = BTreeSet::new();
    let downloads = places.iter().filter_map(|(name, _)| systems::parse_file(name));
    let repeated = downloads.filter(|download| !seen.insert((download.shared.clone(), download.file)));
    let clashes: BTreeSet<String> = repeated.map(|download| download.shared).collect();
    let mut groups: BTreeMap<_, Vec<PathBuf>> = BTreeMap::new();
    for (name, place) in &places {
        let download = systems::parse_file(name).filter(|_| place.is_file() && !place.is_symlink());
        let author = download
            .map(|file| if clashes.contains(&file.shared) { file.prefix.into() } else { file.shared });
        let participant = moodle::participant(name).filter(|_| place.is_dir() && !place.is_symlink());
        groups.entry(author.or(participant).ok_or(name)).or_default().push(place.clone());
    }
    Ok(groups.into_values().collect())
}

/// True if a submission's files have different prefixes, so that its name is that of only one of them.
pub(crate) fn is_merged(places: &[PathBuf]) -> bool {
    let prefix = |place: &PathBuf| systems::parse_file(&file_name(place)).map(|file| file.prefix.to_owned());
    places.iter().any(|place| prefix(place) != prefix(&places[0]))
}

/// The name of a submission's archive, or else of a source file, or else of any file. `None` for a folder.
pub(crate) fn main_file(places: &[PathBuf]) -> Option<String> {
    let names = places.iter().filter(|path| path.is_file()).map(|path| file_name(path));
    names.min_by_key(|name| (!unpack::has_archive_extension(name), !name.ends_with(".rs")))
}

/// Checks that a submission's name can be used for its result files.
pub(crate) fn checked(name: String, place: &Path) -> Result<String, Error> {
    if place.file_name().is_some_and(|name| name.to_str().is_none()) || name.len() > NAME_MAX {
        return Err(Error::Usage(format!(
            "the results of '{name}' cannot be named after it; give its folder a shorter, plain name"
        )));
    }
    if [SUMMARY, PLAN, DECISIONS].iter().any(|taken| name.eq_ignore_ascii_case(taken)) {
        return Err(Error::Usage(format!(
            "a submission cannot be called '{name}', because that name is reserved for the class results; rename its folder"
        )));
    }
    Ok(name)
}

/// The parts of the kit that are left out of the tree in which submissions are built. Submissions and results
/// may be in the kit's folder, and no submission may see another.
pub(crate) fn left_out(kit: &Kit, code: Code, folder: &Path, out: &Path) -> Vec<PathBuf> {
    let mut left_out: Vec<PathBuf> = LEFT_OUT.iter().map(PathBuf::from).collect();
    let written = labs().iter().filter(|lab| code.given_for(lab).is_none());
    left_out.extend(written.filter_map(|lab| SOLUTION.given_for(lab)).map(PathBuf::from));
    let (root, out) = (resolved(kit.root()), resolved(out));
    if let (Ok(root), Ok(out)) = (root, out) {
        let inside = [folder, &out].into_iter().filter_map(|path| path.strip_prefix(&root).ok());
        left_out.extend(inside.map(Path::to_owned));
    }
    left_out
}
