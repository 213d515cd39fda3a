//! The bug collection. Each bug is a patch in `staff/bugs` or one of its subfolders, with these header lines:
//!
//! - `id` and `name`: as in the file name, e.g. `E01-vote-twice.patch`.
//! - `aliases` (optional): other IDs that select it.
//! - `stage`: the stage whose tests must catch it.
//! - `class`: the class of failure that must reveal it: `safety`, `liveness` or `performance`.
//! - `seeds`: the number of seeds within which it must be caught.
//! - `violates` (optional): the IDs of rules that the reports of its stage must cite.
//! - `warns` (optional): the IDs of rules that it may be warned of, although their owners pass.
//! - `report` (optional): the test whose report goes into `REPORTS.md`, and into its golden file (`golden.rs`).
//! - `shows` (optional): phrases that this report must contain, in order and separated by ` | `.
//! - `omits` (optional): phrases that it must not contain, also separated by ` | `.
//! - `on` (optional): the design to patch instead of the reference: `model_raft`, `model_kv`, `model_shard`, or a
//!   folder among the variants or next to the patch. If the patch has no changes, the design itself is the bug. The
//!   model solution has the core, and the bug's stage with its prerequisites.

use std::path::{Path, PathBuf};

use lab::Error;
use lab::kit::Kit;
use labgrading::{Catalog, Class, Warning};
use labstaff::folder::{BUGS, entries, name_of};
use labworktree::Overlay;

use super::builder::Builder;
use super::design::design_with;
use super::patch::{Patch, patches_in};
use super::{golden, warnings};

/// An incorrect implementation. The fields mirror its patch header.
#[derive(Clone, Debug)]
pub(super) struct Bug {
    pub(super) id: String,
    pub(super) aliases: Vec<String>,
    pub(super) name: String,
    pub(super) stage: String,
    pub(super) class: Class,
    pub(super) seeds: u64,
    pub(super) violates: Vec<String>,
    pub(super) report: Option<String>,
    pub(super) shows: Option<String>,
    pub(super) omits: Option<String>,
    /// The content of its golden file, if it has one.
    pub(super) golden: Option<String>,
    pub(super) patch: Patch,
}

impl Bug {
    fn parse(patch: Patch) -> Result<Bug, String> {
        let field = |key| patch.field(key).map(str::to_owned);
        if patch.is_empty() && field("on").is_err() {
            return Err("it has no patch".into());
        }
        let class = match patch.field("class")? {
            "safety" => Class::Safety,
            "liveness" => Class::Liveness,
            "performance" => Class::Performance,
            "contract" => Class::Contract,
            other => return Err(format!("'{other}' is not a class of failure")),
        };
        let seeds = field("seeds")?.parse().map_err(|_| "'seeds' is not a number".to_owned())?;
        let (id, name, stage, report) = (field("id")?, field("name")?, field("stage")?, field("report").ok());
        let [aliases, violates]: [Vec<String>; 2] = ["aliases", "violates"]
            .map(|key| field(key).unwrap_or_default().split_whitespace().map(String::from).collect());
        Ok(Bug {
            id,
            aliases,
            name,
            stage,
            class,
            seeds,
            violates,
            report,
            shows: field("shows").ok(),
            omits: field("omits").ok(),
            golden: golden::read(&patch)?,
            patch,
        })
    }

    /// Its ID and its aliases.
    fn ids(&self) -> impl Iterator<Item = &str> {
        self.aliases.iter().chain([&self.id]).map(String::as_str)
    }

    pub(super) fn has_id(&self, id: &str) -> bool {
        self.ids().any(|own| own.eq_ignore_ascii_case(id))
    }

    /// True if a golden file or a header says what its report must contain.
    pub(super) fn has_pinned_report(&self) -> bool {
        self.golden.is_some() || self.shows.is_some() || self.omits.is_some()
    }

    /// See [`warnings::uncharged`].
    pub(super) fn uncharged(&self, builder: &Builder<'_>, warnings: &[Warning]) -> Result<String, Error> {
        let declared = self.patch.field("warns").unwrap_or_default();
        warnings::uncharged(builder, warnings, &Vec::from_iter(declared.split_whitespace()))
    }

    /// The files with the bug applied.
    pub(super) fn overlay(&self, kit: &Kit) -> Result<Overlay, Error> {
        design_with(kit, &self.patch, self.patch.apply(kit)?)
    }

    /// The files of its design, without the bug.
    pub(super) fn unpatched(&self, kit: &Kit) -> Result<Overlay, Error> {
        design_with(kit, &self.patch, self.patch.apply_bases(kit)?)
    }
}

/// A file that is not a valid bug, with the reason.
#[derive(Clone, Debug)]
pub(super) struct Malformed {
    pub(super) path: PathBuf,
    /// The ID at the start of the file name.
    pub(super) id: String,
    pub(super) why: String,
}

/// All bugs, sorted by file name.
#[derive(Debug, Default)]
pub(super) struct Collection {
    pub(super) bugs: Vec<Bug>,
    /// Invalid files. The others are still graded.
    pub(super) malformed: Vec<Malformed>,
}

impl Collection {
    pub(super) fn read(catalog: &Catalog, kit: &Kit) -> Result<Collection, Error> {
        let root = kit.root().join(BUGS);
        let mut files = patches_in(&root)?;
        for folder in entries(&root)?.iter().filter(|entry| entry.is_dir()) {
            files.extend(patches_in(folder)?);
        }
        files.sort_by(|one, other| one.file_name().cmp(&other.file_name()));
        let mut collection = Collection::default();
        for path in files {
            match collection.read_bug(catalog, &path) {
                Ok(bug) => collection.bugs.push(bug),
                Err(why) => {
                    let id = name_of(&path).split('-').next().unwrap_or_default().into();
                    collection.malformed.push(Malformed { path, id, why });
                }
            }
        }
        Ok(collection)
    }

    fn read_bug(&self, catalog: &Catalog, path: &Path) -> Result<Bug, String> {
        let bug = Bug::parse(Patch::read(path).map_err(|error| error.to_string())?)?;
        if let Some(other) = self.bugs.iter().find(|other| bug.ids().any(|id| other.has_id(id))) {
            return Err(format!("{}.patch has the same id", name_of(&other.patch.path)));
        }
        match catalog.stage(&bug.stage) {
            Some(_) => Ok(bug),
            None => Err(format!("there is no stage {}", bug.stage)),
        }
    }

    /// Looks up a bug by ID.
    pub(super) fn bug(&self, id: &str) -> Result<&Bug, Error> {
        if let Some(bug) = self.bugs.iter().find(|bug| bug.has_id(id)) {
            return Ok(bug);
        }
        match self.malformed.iter().find(|malformed| malformed.id.eq_ignore_ascii_case(id)) {
            Some(Malformed { path, why, .. }) => Err(Error::Kit(format!("{}.patch: {why}", name_of(path)))),
            None => Err(Error::Usage(format!("there is no bug called '{id}'; see {BUGS}"))),
        }
    }
}

#[cfg(test)]
const EXAMPLE: &str =
    "id: E99\nname: a-bug\nstage: 2a\nclass: safety\nseeds: 20\n\nWhat is wrong.\n\n--- one\n@@\n-x\n+y\n";

/// A safety bug for tests.
#[cfg(test)]
pub(super) fn example_bug() -> Bug {
    Bug::parse(Patch::parse(Path::new("E99-a-bug.patch"), EXAMPLE)).expect("it is well-formed")
}

/// The option that selects a bug or a mutant in replay commands.
pub(super) fn replay_suffix(id: &str) -> String {
    format!(" --bug {id}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bug_needs_a_complete_header_and_a_patch_or_a_design() {
        let parse = |text: &str| Bug::parse(Patch::parse(Path::new("E99.patch"), text));
        let bug = parse(EXAMPLE).unwrap();
        assert_eq!(
            (&*bug.id, &*bug.name, bug.seeds, bug.patch.description()),
            ("E99", "a-bug", 20, "What is wrong.")
        );
        assert_eq!(parse(&EXAMPLE.replace("seeds: 20\n", "")).unwrap_err(), "its header lacks 'seeds: ...'");
        let (head, _) = EXAMPLE.split_once("--- ").unwrap();
        assert_eq!(parse(head).unwrap_err(), "it has no patch");
        assert!(parse(&format!("on: wrong_from_the_start\n{head}")).is_ok());
    }

    #[test]
    fn bugs_are_read_from_all_folders_and_malformed_files_are_set_aside() {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("E97-no-stage", &*EXAMPLE.replace("stage: 2a", "stage: 9z")),
            ("raft/E98-empty", ""),
            ("E99-a-bug", EXAMPLE),
            ("kv/E99-again", EXAMPLE),
            ("raft/A99-first", &EXAMPLE.replace("E99", "A99")),
        ] {
            lab::os::disk::write(&folder.path().join(BUGS).join(format!("{name}.patch")), text).unwrap();
        }
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        let collection = Collection::read(&Catalog::load().unwrap(), &kit).unwrap();
        assert!(collection.bugs.iter().map(|bug| &bug.id).eq(["A99", "E99"]));
        let reasons: Vec<&str> = collection.malformed.iter().map(|one| one.why.as_str()).collect();
        assert_eq!(reasons, ["there is no stage 9z", "it has no patch", "E99-a-bug.patch has the same id"]);
        assert!(collection.bug("e99").is_ok());
        let text = |id| collection.bug(id).unwrap_err().to_string();
        assert_eq!(text("E98"), "E98-empty.patch: it has no patch");
        assert!(text("E96").starts_with("there is no bug called 'E96'"));
    }
}
