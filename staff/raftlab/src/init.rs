//! `raftlab init`: writes a kit into a folder, or updates an existing kit.

use std::path::{Path, PathBuf};

use lab::kit::Kit;
use lab::kit::identity::{Course, Identity};
use lab::kit::pristine::{self, ORIGINAL};
use lab::terminal::{STRONG, painted, put};
use lab::{Error, commands};
use labrelease::Files;

/// The files of the student kit, with their paths.
const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/kit.rs"));

/// Writes the kit into `folder`, or updates the kit already in it. `force` also replaces a course's kit, or a newer one.
pub(crate) fn run(folder: &Path, force: bool) -> Result<(), Error> {
    commands::watch_for_interrupts()?;
    let place = std::path::absolute(folder).map_err(|error| Error::file("find", folder, &error))?;
    let files = FILES.iter().map(|&(path, content)| (path.to_owned(), content.to_owned())).collect();
    let version = Some(env!("KIT_VERSION").to_owned()).filter(|version| !version.is_empty());
    let mut files = pristine::complete(Identity { course: Course::Standard, version }.stamp(files));
    if let Some(kit) = kit_around(&place) {
        if kit != place && kit.file_name() != place.file_name() {
            return Err(Error::Usage(format!(
                "{} is inside a kit\nrun `raftlab init` in {} to update that kit, or choose a folder elsewhere",
                place.display(),
                kit.display()
            )));
        }
        let copy = files.remove(ORIGINAL).unwrap_or_default();
        let target = kit.join("target");
        return pristine::update(&Kit::at(kit, target), &files, &copy, force);
    }
    write(folder, &place, &files)
}

/// The root folder of the student kit that contains `place`.
fn kit_around(place: &Path) -> Option<PathBuf> {
    place.ancestors().find(|folder| folder.join(ORIGINAL).is_file()).map(Path::to_owned)
}

fn write(folder: &Path, place: &Path, files: &Files) -> Result<(), Error> {
    labrelease::write(place, files)?;
    let is_here = std::env::current_dir().is_ok_and(|here| here == place);
    let (what, enter) = if is_here {
        ("This folder".into(), String::new())
    } else {
        (folder.display().to_string(), format!("  cd {}\n", folder.display()))
    };
    put(format_args!(
        "{what} is your lab kit. You will write Raft in it, then a key-value store on top.\n\n{}\n{enter}  cargo lab\n\n\
         The first run builds the kit, which takes a minute or two.\n",
        painted(STRONG, "Next:")
    ));
    Ok(())
}
