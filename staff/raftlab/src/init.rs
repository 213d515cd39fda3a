//! `raftlab init`: writes a kit into a folder, or updates an existing kit.

use std::path::{Path, PathBuf};

use lab::kit::identity::{Course, Identity};
use lab::kit::pristine::{self, ORIGINAL};
use lab::kit::{Kit, answers};
use lab::terminal::{STRONG, painted, put};
use lab::{Error, commands, students};
use laboutput::quoted;
use labrelease::student_kit::CATALOG;
use labrelease::{Files, note_on_answers};

/// The files of the student kit, with their paths.
const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/kit.rs"));

/// The files of the model solution.
const ANSWERS: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/answers.rs"));

/// The example project that comes with the answers.
const EXAMPLE: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/example.rs"));

/// Writes the kit into `folder`, or updates the kit already in it. `force` also replaces a course's kit, or a newer one.
pub(crate) fn run(folder: &Path, force: bool, with_answers: bool) -> Result<(), Error> {
    commands::watch_for_interrupts()?;
    let (_, catalog) = FILES.iter().find(|(path, _)| *path == CATALOG).expect("every kit has a catalogue");
    students::use_catalog(&String::from_utf8_lossy(catalog));
    let place = std::path::absolute(folder).map_err(|error| Error::file("find", folder, &error))?;
    if let Some(kit) = kit_around(&place) {
        if kit != place && kit.file_name() != place.file_name() {
            return Err(Error::Usage(format!(
                "{} is inside a kit\nrun `raftlab init` in {} to update that kit, or choose a folder elsewhere",
                place.display(),
                kit.display()
            )));
        }
        let target = kit.join("target");
        let kit = Kit::at(kit, target);
        let mut files = kit_files(with_answers || answers::are_in(&kit));
        let copy = files.remove(ORIGINAL).unwrap_or_default();
        return pristine::update(&kit, &files, &copy, force, pristine::Links::Follow)
            .map(|()| put(note_on_answers(&files)));
    }
    write(folder, &place, &kit_files(with_answers))
}

/// The files of the standard kit.
fn kit_files(with_answers: bool) -> Files {
    let owned = |table: &[(&str, &[u8])]| {
        table.iter().map(|&(path, content)| (path.into(), content.into())).collect()
    };
    let files = if with_answers {
        answers::include(owned(FILES), owned(ANSWERS), owned(EXAMPLE))
    } else {
        owned(FILES)
    };
    let version = Some(env!("KIT_VERSION").to_owned()).filter(|version| !version.is_empty());
    pristine::complete(Identity { course: Course::Standard, version }.stamp(files))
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
        (folder.display().to_string(), format!("  cd {}\n", quoted(folder)))
    };
    let note = note_on_answers(files);
    let has_repository = place.ancestors().any(|folder| folder.join(".git").exists());
    let git = if has_repository { "" } else { "  git init\n" };
    put(format_args!(
        "{what} is your lab kit. You will write Raft in it, then a key-value store on top.\n{note}\n{}\n{enter}{git}  cargo lab watch\n\n\
         The first run builds the kit, which takes a minute or two.\n",
        painted(STRONG, "Next:")
    ));
    Ok(())
}
