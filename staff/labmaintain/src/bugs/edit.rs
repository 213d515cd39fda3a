//! Patch operations that need no build: checking that patches apply, and converting them to and from source files.

use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use lab::terminal::put;
use labgrading::Catalog;
use lablauncher::code::REFERENCE;

use super::design::design_folder;
use super::patch::{Patch, Sources, read_sources};
use super::selection::{Selection, Subject};

/// Checks that every selected patch applies and has a valid header.
///
/// # Errors
///
/// If a patch fails these checks, or if no patch is selected.
pub(crate) fn check(catalog: &Catalog, kit: &Kit, selection: &Selection) -> Result<(), Error> {
    let patches = patches(selection)?.len();
    let mut broken = 0;
    for subject in &selection.subjects {
        if let Err(error) = subject.overlay(catalog, kit) {
            eprintln!("{}: {error}", subject.id());
            broken += 1;
        }
    }
    if broken > 0 {
        return Err(Error::Kit(format!("{broken} of {patches} patches do not apply; see above")));
    }
    put(format_args!("all {patches} patches apply\n"));
    Ok(())
}

/// For each selected patch, writes the patched reference to `folder/ID`.
///
/// # Errors
///
/// If a patch does not apply, or if its folder already exists (it may contain edits).
pub(crate) fn export(kit: &Kit, selection: &Selection, folder: &Path) -> Result<(), Error> {
    for (subject, patch) in patches(selection)? {
        let root = folder.join(subject.id());
        if root.exists() {
            return Err(Error::Usage(format!(
                "{} exists; remove it, or name another folder",
                root.display()
            )));
        }
        let mut sources = editable(kit, &patch, kit.root())?;
        sources.extend(patch.apply(kit)?);
        sources.iter().try_for_each(|(path, text)| disk::write(&root.join(path), text))?;
        put(format_args!("wrote {}\n", root.display()));
    }
    Ok(())
}

/// Rewrites each selected patch so that it produces the files in `folder/ID`. Its header is kept.
///
/// # Errors
///
/// If these files cannot be read, or if one of them is new.
pub(crate) fn import(kit: &Kit, selection: &Selection, folder: &Path) -> Result<(), Error> {
    let mut patches = patches(selection)?;
    // A patch is written against its base, so the base must be rewritten first.
    patches.sort_by_cached_key(|(_, patch)| patch.bases().map_or(0, |bases| bases.len()));
    for (subject, patch) in patches {
        let edited = editable(kit, &patch, &folder.join(subject.id()))?;
        disk::write(&patch.path, patch.rewrite(kit, &edited, subject.group() == "bugs")?)?;
        put(format_args!("wrote {}\n", patch.path.strip_prefix(kit.root()).unwrap_or(&patch.path).display()));
    }
    Ok(())
}

/// The selected subjects that are patches, including new bugs that so far have only a header.
fn patches(selection: &Selection) -> Result<Vec<(&Subject, Patch)>, Error> {
    let files = selection.subjects.iter().filter_map(|subject| Some((subject, subject.patch_file()?)));
    let patches: Vec<_> =
        files.map(|(subject, file)| Ok((subject, Patch::read(file)?))).collect::<Result<_, Error>>()?;
    if patches.is_empty() {
        Err(Error::Usage("no patch was found among the selected files".into()))
    } else {
        Ok(patches)
    }
}

/// The files under `root` that a patch may change: the reference, or the design that it names.
fn editable(kit: &Kit, patch: &Patch, root: &Path) -> Result<Sources, Error> {
    read_sources(root, &design_folder(kit, patch)?.unwrap_or_else(|| PathBuf::from(REFERENCE)), patch.stage())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use labstaff::class::Shard;

    #[test]
    fn every_patch_of_the_kit_applies() {
        let (catalog, kit) = (Catalog::load().unwrap(), Kit::find().unwrap());
        check(&catalog, &kit, &Selection::new(&catalog, &kit, &[], Shard::WHOLE).unwrap()).unwrap();
    }

    #[test]
    fn no_stage_has_the_same_bug_twice_and_a_former_id_still_selects_it() {
        let (catalog, kit) = (Catalog::load().unwrap(), Kit::find().unwrap());
        let select = |name: &str| Selection::new(&catalog, &kit, &[name.into()], Shard::WHOLE).unwrap();
        let mut seen = std::collections::BTreeMap::new();
        for subject in select("bugs").subjects {
            let Subject::Bug(bug) = subject else { continue };
            let same = seen.insert((bug.overlay(&kit).unwrap().files, bug.stage), bug.id.clone());
            assert_eq!(same, None, "delete {}, and list it in the other bug's `aliases`", bug.id);
        }
        assert!(select("c23").has_name("C22"));
    }

    #[test]
    fn a_new_bug_is_written_from_edited_files_and_checked() {
        let (catalog, folder) = (Catalog::load().unwrap(), tempfile::tempdir().unwrap());
        let (root, out) = (folder.path(), folder.path().join("out"));
        let kit = Kit::at(root.into(), root.join("target"));
        for kind in ["bugs", "steps", "variants"] {
            fs::create_dir_all(root.join("staff").join(kind)).unwrap();
        }
        let all = || Selection::new(&catalog, &kit, &[], Shard::WHOLE).unwrap();
        let checked = || check(&catalog, &kit, &all()).map_err(|error| error.to_string());
        assert_eq!(checked().unwrap_err(), "no patch was found among the selected files");

        let (file, bug) = ("staff/solutions/raft/mod.rs", root.join("staff/bugs/E99-new.patch"));
        let header = "id: E99\nname: new\nstage: 2a\nclass: safety\nseeds: 20\n\nNo save.\n";
        disk::write(&root.join(file), "fn vote() {\n    save();\n}\n").unwrap();
        disk::write(&bug, header).unwrap();
        export(&kit, &all(), &out).unwrap();
        disk::write(&out.join("E99").join(file), "fn vote() {\n}\n").unwrap();
        assert!(export(&kit, &all(), &out).is_err(), "it would overwrite the edit");
        import(&kit, &all(), &out).unwrap();
        assert_eq!(
            fs::read_to_string(&bug).unwrap(),
            format!("{header}\n--- {file}\n@@ fn vote\n-    save();\n")
        );
        assert_eq!(checked(), Ok(()));

        disk::write(&root.join(file), "fn vote() {\n    persist();\n}\n").unwrap();
        assert_eq!(checked().unwrap_err(), "1 of 1 patches do not apply; see above");
    }
}
