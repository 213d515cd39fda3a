//! Designs: folders of student-editable files, such as `raft.rs`, that replace the corresponding reference files.
//!
//! The files go into the reference's folder, so that all bugs and variants use the same features and share a build.

use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use lab::students::labs;
use labgrading::Lab;
use lablauncher::code::reference_of;
use labrelease::student_kit::ANSWERS;
use labstaff::folder::{BUGS, VARIANTS};
use labworktree::Overlay;

use super::patch::{Patch, Sources, read_sources};

/// The model solution of each lab that has one, as a design: its name, such as `model_raft`, and its folder.
pub(super) fn models(kit: &Kit) -> impl Iterator<Item = (String, PathBuf)> {
    let model = |lab: &Lab| (format!("model_{}", lab.short_name()), Path::new(ANSWERS).join(lab.source()));
    labs().iter().map(model).filter(|(_, folder)| kit.root().join(folder).is_dir())
}

/// The model solution of all labs, in place of the reference.
pub(crate) fn model_solution(kit: &Kit) -> Result<Overlay, Error> {
    let mut all = Overlay::default();
    for (_, folder) in models(kit) {
        let overlay = Design::at(kit, &folder)?.overlay(kit, None, Sources::new())?;
        all.files.extend(overlay.files);
        all.without.extend(overlay.without);
    }
    Ok(all)
}

/// The folder named by a patch's `on` header, relative to the kit.
pub(super) fn design_folder(kit: &Kit, patch: &Patch) -> Result<Option<PathBuf>, Error> {
    let Ok(name) = patch.field("on") else { return Ok(None) };
    let beside = patch.path.strip_prefix(kit.root()).unwrap_or(&patch.path).with_file_name(name);
    let model = models(kit).find_map(|(model, folder)| (model == name).then_some(folder));
    let candidates = [Path::new(VARIANTS).join(name), beside, Path::new(BUGS).join(name)];
    let folder = candidates.into_iter().chain(model).find(|folder| kit.root().join(folder).is_dir());
    folder.map(Some).ok_or_else(|| patch.error(format!("there is no design called '{name}'")))
}

/// The design that a patch is for, with these `patched` files.
pub(super) fn design_with(kit: &Kit, patch: &Patch, patched: Sources) -> Result<Overlay, Error> {
    match design_folder(kit, patch)? {
        Some(folder) => Design::at(kit, &folder)?.overlay(kit, patch.stage(), patched),
        None => Ok(patched.into_iter().collect()),
    }
}

pub(super) struct Design {
    /// Its folder, relative to the kit.
    folder: PathBuf,
    lab: &'static Lab,
    /// True if it includes the lab's main module rather than just a client or a lock.
    pub(super) is_whole: bool,
}

impl Design {
    /// The design in `folder`, which is relative to the kit.
    pub(super) fn at(kit: &Kit, folder: &Path) -> Result<Design, Error> {
        let has = |module: &String| {
            let path = kit.root().join(folder).join(module.rsplit('/').next().unwrap_or(module));
            path.is_dir() || path.with_extension("rs").is_file()
        };
        let Some(lab) = labs().iter().find(|lab| lab.modules.iter().any(has)) else {
            return Err(Error::Kit(format!("{}: it contains no student file", folder.display())));
        };
        Ok(Design { folder: folder.into(), lab, is_whole: lab.modules.first().is_some_and(has) })
    }

    /// The overlay that contains this design. `patched` overrides files of the design or of the kit. The model solution
    /// is finished, unless a `stage` limits it to that stage and the core.
    pub(super) fn overlay(&self, kit: &Kit, stage: Option<&str>, patched: Sources) -> Result<Overlay, Error> {
        let reference = reference_of(self.lab);
        let is_one_module = kit.root().join(&reference).join("mod.rs").is_file();
        let mut sources = read_sources(kit.root(), &self.folder, stage)?;
        sources.extend(patched);
        let place = |path: PathBuf| match path.strip_prefix(&self.folder) {
            Ok(inside) => reference.join(in_reference(inside, is_one_module)),
            Err(_) => path,
        };
        let mut overlay: Overlay = sources.into_iter().map(|(path, text)| (place(path), text)).collect();
        overlay.without.extend(is_one_module.then_some(reference));
        Ok(overlay)
    }
}

/// The path of a student's file in the reference's folder. The labs load that folder with `#[path]`, so submodules
/// sit next to their parent, and a lab that is a single module starts at `mod.rs`.
fn in_reference(file: &Path, is_one_module: bool) -> PathBuf {
    let mut parts = file.iter();
    let module = Path::new(parts.next().unwrap_or_default());
    match parts.as_path() {
        inside if !["", "mod.rs"].map(Path::new).contains(&inside) => inside.into(),
        _ if is_one_module => "mod.rs".into(),
        _ => module.with_extension("rs"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn students_files_map_to_the_layout_of_the_reference() {
        for (file, is_one_module, expected) in [
            ("raft.rs", true, "mod.rs"),
            ("raft/mod.rs", true, "mod.rs"),
            ("raft/core/log.rs", true, "core/log.rs"),
            ("server.rs", false, "server.rs"),
            ("server/mod.rs", false, "server.rs"),
            ("server/store.rs", false, "store.rs"),
        ] {
            assert_eq!(in_reference(Path::new(file), is_one_module), Path::new(expected), "{file}");
        }
    }
}
