//! Finds a class's submissions, and the folders that must be hidden from submitted code.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::{Code, Kit};
use lab::students::labs;
use lablauncher::code::SOLUTION;

use super::files::is_junk;
use super::plan::PLAN;
use super::results::SUMMARY;
use super::submission::Location;
use super::unpack;
use crate::folder::entries;
use crate::roster::systems::{self, is_metadata};
use crate::stderr::say;

/// The staff's folders. They are excluded from the tree in which submissions are built, so that a submission cannot
/// include the answers. The reference for each lab is also excluded, unless submissions run on it.
const LEFT_OUT: [&str; 3] = ["staff/bugs", "staff/steps", "staff/variants"];

/// The maximum length of a submission name, in bytes. Files named after it need room for their extensions.
const NAME_MAX: usize = 200;

/// Returns the submissions folder, which must not be written to, and the results folder.
pub(crate) fn places(kit: &Kit, submissions: &Path, out: Option<&Path>) -> Result<(PathBuf, PathBuf), Error> {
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
    let out = out.map_or_else(|| kit.target().join("lab").join("grades"), Path::to_owned);
    if resolved(&out)?.starts_with(&folder) {
        return usage(format!(
            "the results cannot be written to '{}': it is inside the folder of submissions",
            out.display()
        ));
    }
    Ok((folder, out))
}

/// Resolves symlinks in the longest existing prefix of a path.
fn resolved(path: &Path) -> Result<PathBuf, Error> {
    let path = std::path::absolute(path).map_err(|error| Error::file("find", path, &error))?;
    let existing = path.ancestors().find_map(|folder| Some((folder, folder.canonicalize().ok()?)));
    let Some((folder, real)) = existing else { return Ok(path) };
    Ok(real.join(path.strip_prefix(folder).expect("it is an ancestor")))
}

/// Lists the submissions in a folder by name, and reports any other entries.
pub(crate) fn submissions_in(folder: &Path) -> Result<Vec<(String, Location)>, Error> {
    let mut submissions: BTreeMap<String, Location> = BTreeMap::new();
    let mut loose: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    let (mut unopened, mut others) = (Vec::new(), Vec::new());
    let mut add = |name: String, place: Location| match submissions.insert(name.clone(), place) {
        None => Ok(()),
        Some(_) => {
            Err(Error::Usage(format!("there are two submissions called '{name}'; rename one of them")))
        }
    };
    for place in entries(folder)? {
        let name = place.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // A symlink might point outside the folder, so it does not count as a submission.
        let Ok(kind) = place.symlink_metadata().map(|metadata| metadata.file_type()) else { continue };
        if is_junk(&name) || is_metadata(&name) {
            continue;
        }
        if kind.is_dir() && !name.starts_with('.') {
            add(checked(name, &place)?, Location::Folder(place))?;
        } else if !kind.is_file() || name.starts_with('.') {
            others.push(name);
        } else if let Some(download) = systems::parse_file(&name) {
            loose.entry(download.shared).or_default().push(place);
        } else if let Some(stem) = unpack::name_of(&name) {
            add(checked(stem.into(), &place)?, Location::Archive(place))?;
        } else if let Some(stem) = unpack::name_of_unopened(&name) {
            unopened.push((checked(stem.into(), &place)?, place));
        } else if let Some(stem) = name.strip_suffix(".rs") {
            add(checked(stem.into(), &place)?, Location::Files(vec![place]))?;
        } else {
            others.push(name);
        }
    }
    for files in loose.into_values() {
        let first = files[0].file_name().unwrap_or_default().to_string_lossy().into_owned();
        let archive = unpack::name_of(&first).filter(|_| files.len() == 1);
        let name =
            archive.unwrap_or_else(|| systems::parse(&first).map_or(&first, |download| download.prefix));
        let place = if archive.is_some() {
            Location::Archive(files[0].clone())
        } else {
            Location::Files(files.clone())
        };
        add(checked(name.into(), &files[0])?, place)?;
    }
    for (name, place) in unopened {
        // It may already have been unpacked next to the archive.
        submissions.entry(name).or_insert(Location::Files(vec![place]));
    }
    if submissions.is_empty() {
        return Err(Error::Usage(format!(
            "there are no submissions in {}; put each one there as a folder or an archive",
            folder.display()
        )));
    }
    if !others.is_empty() {
        say(&format!("ignored, because they are not submissions: {}", others.join(", ")));
    }
    Ok(submissions.into_iter().collect())
}

/// Checks that a submission's name can be used for its result files.
fn checked(name: String, place: &Path) -> Result<String, Error> {
    if place.file_name().is_some_and(|name| name.to_str().is_none()) || name.len() > NAME_MAX {
        return Err(Error::Usage(format!(
            "the results of '{name}' cannot be named after it; give its folder a shorter, plain name"
        )));
    }
    if [SUMMARY, PLAN].iter().any(|taken| name.eq_ignore_ascii_case(taken)) {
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
