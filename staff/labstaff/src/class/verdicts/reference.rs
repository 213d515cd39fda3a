//! The reference solution, in the place of a student's files.

use std::fs;
use std::path::PathBuf;

use lab::Error;
use lab::kit::{Code, Kit};
use lab::students::labs;
use labgrading::Lab;
use lablauncher::code::reference_of;
use labworktree::{Overlay, below, readable};

/// The reference for the labs that students write. It is empty if the course has deleted it.
pub(crate) fn in_place_of(kit: &Kit, code: Code) -> Result<Overlay, Error> {
    let is_written =
        |lab: &&Lab| code.given_for(lab).is_none() && kit.root().join(reference_of(lab)).is_dir();
    let written: Vec<&Lab> = labs().iter().filter(is_written).collect();
    as_students(kit, Overlay::default(), &written)
}

/// An overlay that replaces the student's files with the reference for some labs, with `changed` applied.
pub fn as_students(kit: &Kit, changed: Overlay, labs: &[&Lab]) -> Result<Overlay, Error> {
    let mut overlay = Overlay::default();
    for lab in labs {
        let from = kit.root().join(reference_of(lab));
        let mut to = PathBuf::from(lab.source());
        // The reference stores a single module as a folder.
        if from.join("mod.rs").is_file() {
            to.push(lab.short_name());
            overlay.without.push(to.with_extension("rs"));
        }
        for entry in below(&from) {
            let path = readable(entry)?.into_path();
            // An editor's lock is a link to nothing.
            if !path.is_file() {
                continue;
            }
            let name = path.strip_prefix(kit.root()).expect("it is in the kit").to_owned();
            let own = || fs::read(&path).map_err(|error| Error::file("read", &path, &error));
            let content = match changed.files.iter().find(|(changed, _)| *changed == name) {
                Some((_, content)) => content.clone(),
                None => own()?,
            };
            let place = to.join(path.strip_prefix(&from).expect("it is in that folder"));
            overlay.files.push((place, content));
        }
    }
    Ok(overlay)
}
