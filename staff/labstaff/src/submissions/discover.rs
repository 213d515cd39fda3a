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
use crate::roster::names::CanvasFile;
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
    let mut authors: BTreeMap<(String, String), Vec<PathBuf>> = BTreeMap::new();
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
        if is_junk(&name) {
            continue;
        }
        if kind.is_dir() && !name.starts_with('.') {
            add(checked(name, &place)?, Location::Folder(place))?;
        } else if !kind.is_file() || name.starts_with('.') {
            others.push(name);
        } else if let Some(CanvasFile { author, id, .. }) = CanvasFile::of(&name) {
            // Canvas puts all students' files in one folder.
            authors.entry((author.into(), id.into())).or_default().push(place);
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
    for files in authors.into_values() {
        let first = files[0].file_name().unwrap_or_default().to_string_lossy().into_owned();
        let archive = unpack::name_of(&first).filter(|_| files.len() == 1);
        // What remains is the author's name and Canvas's IDs.
        let own = CanvasFile::of(&first).map_or("", |file| file.name);
        let name = archive.unwrap_or_else(|| first.trim_end_matches(own).trim_end_matches('_'));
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

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::submission::Submission;
    use super::*;
    use crate::roster::names::Roster;

    /// Students as listed in a gradebook: family name, first name, Canvas ID, student number, login.
    const CLASS: [[&str; 5]; 20] = [
        ["Müller", "Jörg", "101", "20031", "jmueller"],
        ["Müller", "Jana", "102", "20032", "jmueller2"],
        ["Smith", "John", "103", "00103", "jsmith"],
        ["O'Neill", "Áine", "104", "20034", "aoneill"],
        ["García López", "Ana", "105", "20035", "agarcia"],
        ["van den Berg", "Sanne", "106", "20036", "sberg"],
        ["Öztürk", "Can", "107", "20037", "coeztuerk"],
        ["Nowak", "Zofia", "108", "20038", "znowak"],
        ["Łukasz", "Jan", "109", "20039", "jlukasz"],
        ["Åström", "Ida-Li", "110", "20040", "iastrom"],
        ["Nguyễn", "Thị Hà", "111", "20041", "tnguyen"],
        ["张", "伟", "112", "20042", "zhangwei"],
        ["Ivanova", "Olga", "113", "20043", "oivanova"],
        ["Sørensen", "Bjørn", "114", "20044", "bsoerensen"],
        ["Weiß", "Eva", "115", "20045", "eweiss"],
        ["Lee", "Kim", "116", "20046", "klee"],
        ["Kim", "Lee", "117", "20047", "lkim"],
        ["Baker", "Ben", "118", "20048", "ben"],
        ["Archer", "Ann", "119", "20049", "ann"],
        ["d'Angelo", "Zoë", "120", "20050", "zdangelo"],
    ];

    fn write(folder: &Path, name: &str, content: &str) {
        let file = folder.join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, content).unwrap();
    }

    /// Packs a student's file as `cargo lab submit` does.
    fn packed(content: &str) -> Vec<u8> {
        let files = [("labraft/src/raft.rs".to_owned(), content.as_bytes().to_vec())];
        lab::os::archive::gzip(&lab::os::archive::tar(&files.into()))
    }

    /// Canvas strips everything but letters from a name.
    fn canvas_name(last: &str, first: &str) -> String {
        format!("{last}{first}").to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect()
    }

    #[test]
    fn a_class_is_the_same_from_whichever_system_it_comes() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
        let kit = Kit::at(root.to_owned(), root.join("target"));
        let mut people = Roster::default();
        let titles = ["Student", "ID", "SIS User ID", "SIS Login ID"];
        for (row, [last, first, id, number, login]) in CLASS.iter().enumerate() {
            let cells = [&format!("{last}, {first}"), *id, *number, *login];
            people.add(row, titles.into_iter().zip(cells));
        }
        let folders = [(); 4].map(|()| tempfile::tempdir().unwrap());
        let [moodle, canvas, gradescope, by_hand] = folders.each_ref().map(|folder| folder.path());
        for (row, [last, first, id, number, login]) in CLASS.iter().enumerate() {
            let content = format!("// {login}\n");
            let inside = format!("{last}, {first}_{}_assignsubmission_file/submission.tar.gz", 9000 + row);
            write(moodle, &inside, "");
            fs::write(moodle.join(&inside), packed(&content)).unwrap();
            let late = if row % 3 == 0 { "_late" } else { "" };
            let name = format!("{}{late}_{id}_{}", canvas_name(last, first), 500 + row);
            match row % 2 {
                0 => fs::write(canvas.join(format!("{name}_submission.tar.gz")), packed(&content)).unwrap(),
                _ => write(canvas, &format!("{name}_raft-1.rs"), &content),
            }
            write(gradescope, &format!("{number}/raft.rs"), &content);
            write(
                by_hand,
                &format!("{}/code/raft (1).rs", if row % 2 == 0 { login } else { last }),
                &content,
            );
        }
        for folder in [moodle, canvas, gradescope] {
            assert_eq!(graded_by(&kit, folder, &people), Vec::from_iter(0..CLASS.len()), "{folder:?}");
        }
        // A family name alone is not enough for a match.
        let found = graded_by(&kit, by_hand, &people);
        assert_eq!(found, Vec::from_iter((0..CLASS.len()).step_by(2)), "{found:?}");
    }

    /// The roster rows of the students whose files are found in a folder.
    fn graded_by(kit: &Kit, folder: &Path, people: &Roster) -> Vec<usize> {
        let submissions = submissions_in(folder).unwrap();
        assert_eq!(submissions.len(), CLASS.len());
        let rows = people.rows_of(submissions.iter().map(|(name, _)| (name.as_str(), name.as_str())));
        let mut found = Vec::new();
        for (name, place) in &submissions {
            let submission = Submission::read(kit, place).unwrap();
            let Ok(row) = rows[name.as_str()] else { continue };
            assert_eq!(submission.files.len(), 1, "{name}");
            let content = String::from_utf8(submission.files[0].content.clone()).unwrap();
            assert_eq!(content, format!("// {}\n", CLASS[row][4]), "{name}");
            found.push(row);
        }
        found.sort_unstable();
        found
    }
}
