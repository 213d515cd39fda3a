//! Chooses the files to grade from the contents of a submission.
//!
//! In a copy of the kit, a module at the kit's own path is what the student compiled, so it hides the copy's backups,
//! drafts and old archives. Other places are searched only for a module that the tests need, and that is missing or still
//! a skeleton. If the remaining candidates for such a module differ, nothing is chosen.

use std::collections::BTreeSet;

use lab::kit::Kit;
use lab::students::modules;
use labgrading::text::decode_lossily;

use super::candidates::{self, Candidate, Sources, by_name};
use super::files::{
    GradedFile, Ignored, KIT_FILE, MISNAMED, NOT_GRADED, TOO_LARGE, UNOPENED, folders_of, may_be_work, split,
};
use super::kit_copies::KitCopies;
use super::unpack::Contents;
use crate::folder::stem;
use crate::stderr::shortened;

/// The maximum number of ignored files to list.
const IGNORED_MAX: usize = 500;

pub(super) struct Choice {
    /// The files to grade, or what the instructor must settle first.
    pub(crate) files: Result<Vec<GradedFile>, String>,
    pub(crate) ignored: Vec<Ignored>,
    /// The ignored files that may be other versions of a needed module.
    pub(crate) other_versions: Vec<String>,
}

pub(crate) fn choose(kit: &Kit, mut contents: Contents, needed: &BTreeSet<&str>) -> Choice {
    let copies = KitCopies::take_from(kit, &mut contents);
    let sources = candidates::sources(&contents);
    let candidates = match candidates::find(kit, &sources) {
        Ok(candidates) => candidates,
        Err(doubt) => return Choice { files: Err(doubt), ignored: Vec::new(), other_versions: Vec::new() },
    };
    let selection = Selection { copies, sources: &sources, candidates: &candidates, needed };
    let chosen = selection.one_of_each();
    let covered = candidates.iter().filter(|one| one.is_skeleton || chosen.is_err());
    let covered = covered.chain(chosen.iter().flatten().copied()).flat_map(|one| one.files.values());
    let covered: BTreeSet<&String> = covered.map(|path| &sources[path].hash).collect();
    let versions = candidates::versions_by_content(kit, &contents, needed, &covered);
    let is_covered = |path: &str| sources.get(path).is_some_and(|file| covered.contains(&file.hash));
    let mut ignored = ignored(&contents, is_covered, &versions);
    let files = chosen.and_then(|chosen| {
        selection.check_ignored(&chosen, &contents, &ignored)?;
        Ok(selection.files(&chosen))
    });
    ignored.truncate(IGNORED_MAX);
    let others =
        ignored.iter().filter(|file| versions.contains(&file.path) || selection.may_be_version(file));
    let other_versions = others.map(|file| file.path.clone()).collect();
    Choice { files, ignored, other_versions }
}

/// What the choice depends on.
struct Selection<'a> {
    copies: KitCopies,
    sources: &'a Sources<'a>,
    candidates: &'a [Candidate<'a>],
    /// The modules that the tests need.
    needed: &'a BTreeSet<&'a str>,
}

impl<'a> Selection<'a> {
    /// The best candidate of each module. It must include all that are equally good.
    fn one_of_each(&self) -> Result<Vec<&'a Candidate<'a>>, String> {
        let hashes =
            |one: &Candidate| BTreeSet::from_iter(one.files.values().map(|path| &self.sources[*path].hash));
        let (mut chosen, mut conflicts) = (Vec::new(), Vec::new());
        for module in modules() {
            let all = Vec::from_iter(
                self.candidates.iter().filter(|one| one.module == module && self.is_eligible(one)),
            );
            let rank = |one: &&Candidate| (!one.is_skeleton, one.files.len(), self.is_in_place(one));
            let Some(best) = all.iter().copied().max_by_key(rank) else { continue };
            let rivals = || all.iter().filter(|one| !one.is_skeleton);
            if rivals().all(|rival| hashes(rival).is_subset(&hashes(best))) {
                chosen.push(best);
            } else if self.needed.contains(module) {
                let paths = Vec::from_iter(rivals().map(|one| one.main)).join(" and ");
                conflicts.push(format!("{paths} are different versions of {}.rs", split(module).1));
            }
        }
        if conflicts.is_empty() {
            return Ok(chosen);
        }
        Err(format!("{}; delete all but the one to grade (unpack any archive first)", conflicts.join("; ")))
    }

    fn is_eligible(&self, candidate: &Candidate) -> bool {
        let is_stray = candidate.is_namesake && self.outermost_copy(candidate.main).is_some();
        (self.is_in_place(candidate) || (self.needed.contains(candidate.module) && !is_stray))
            && !self.candidates.iter().any(|other| self.hides(other, candidate))
    }

    /// True if a candidate is at the kit's own path, and not in a backup or an archive inside a working copy.
    fn is_in_place(&self, candidate: &Candidate) -> bool {
        candidate.root.is_some_and(|root| self.outermost_copy(root).is_none_or(|copy| copy == root))
    }

    fn outermost_copy<'p>(&self, path: &'p str) -> Option<&'p str> {
        folders_of(path).filter(|folder| self.copies.working.contains(*folder)).last()
    }

    /// True if `work` is at the kit's own path, and `other` is elsewhere in the same working copy or crate.
    fn hides(&self, work: &Candidate, other: &Candidate) -> bool {
        let Some(root) = work.root.filter(|_| work.module == other.module && !work.is_skeleton) else {
            return false;
        };
        let is_in_crate = |path: &str| path.split('/').next() == work.module.split('/').next();
        other.root != work.root
            && other
                .main
                .strip_prefix(root)
                .is_some_and(|path| self.copies.working.contains(root) || is_in_crate(path))
    }

    /// True if an ignored file is part of a copy of a needed module, a backup of one, or an archive that may hold one.
    fn may_be_version(&self, Ignored { path, why }: &Ignored) -> bool {
        if let Some(copy) = self.candidates.iter().find(|one| one.files.values().any(|file| file == path)) {
            return self.needed.contains(copy.module) && !copy.is_namesake;
        }
        let original = path.rfind(".rs").and_then(|end| by_name(&format!("{}.rs", &path[..end])));
        UNOPENED.contains(why)
            || (*why != KIT_FILE && original.is_some_and(|module| self.needed.contains(module)))
    }

    /// Fails if the work may be in an ignored file: one that could not be read, or any source if no work was found.
    fn check_ignored(
        &self,
        chosen: &[&Candidate],
        contents: &Contents,
        ignored: &[Ignored],
    ) -> Result<(), String> {
        let work = || chosen.iter().filter(|one| !one.is_skeleton && self.needed.contains(one.module));
        let roots = || work().filter(|one| self.is_in_place(one)).filter_map(|one| one.root);
        let is_submitted = roots().any(|root| self.copies.submitted.contains(root));
        let is_complete = |copy: &str| roots().filter(|root| *root == copy).count() == self.needed.len();
        for Ignored { path, why } in
            ignored.iter().filter(|file| file.why == TOO_LARGE || UNOPENED.contains(&file.why))
        {
            if self.outermost_copy(path).is_some_and(is_complete) {
                continue;
            }
            let folder = format!("{}{}/", split(path).0, stem(split(path).1));
            let is_unpacked =
                contents.range(folder.clone()..).next().is_some_and(|(path, _)| path.starts_with(&folder));
            if UNOPENED.contains(why) && !is_submitted && !is_unpacked {
                return Err(format!("{path} cannot be opened here ({why}); replace it with the files in it"));
            } else if *why == TOO_LARGE && by_name(path).is_some_and(|module| self.needed.contains(module)) {
                return Err(format!("{path} is {why}; shorten or remove it"));
            }
        }
        let paths: Vec<&str> =
            ignored.iter().map(|file| &*file.path).filter(|path| may_be_work(path, "")).collect();
        if work().next().is_some() || paths.is_empty() {
            return Ok(());
        }
        Err(format!(
            "no work was found, unless it is in {}; name it as in the kit, or remove it",
            shortened(&paths)
        ))
    }

    /// The files of the chosen candidates, sorted by path.
    fn files(&self, chosen: &[&Candidate]) -> Vec<GradedFile> {
        let mut files = Vec::new();
        for candidate in chosen {
            files.extend(candidate.files.iter().map(|(path, &origin)| GradedFile {
                path: path.clone(),
                content: as_utf8(self.sources[origin].content),
                origin: (!self.is_in_place(candidate)).then(|| origin.into()),
            }));
        }
        files.sort_by(|one, other| one.path.cmp(&other.path));
        files
    }
}

/// The files that are not covered, with possible work first. `versions` are the files that contain a module.
fn ignored(
    contents: &Contents,
    is_covered: impl Fn(&str) -> bool,
    versions: &BTreeSet<String>,
) -> Vec<Ignored> {
    let others = contents.iter().filter(|(path, _)| !is_covered(path)).map(|(path, content)| {
        let why = match content {
            Ok(content) if content.is_empty() && by_name(path).is_some() => "empty",
            Ok(_) if versions.contains(path) && !may_be_work(path, "") => MISNAMED,
            Ok(_) => NOT_GRADED,
            Err(why) => why,
        };
        Ignored { path: path.clone(), why }
    });
    let mut ignored: Vec<Ignored> = others.collect();
    ignored.sort_by_key(|file| (!may_be_work(&file.path, file.why), file.why == KIT_FILE));
    ignored
}

/// The compiler accepts only UTF-8. An umlaut in a comment should not cost any points.
fn as_utf8(content: &[u8]) -> Vec<u8> {
    // A valid file keeps its byte-order mark, and so its hash.
    if str::from_utf8(content).is_ok() { content.to_vec() } else { decode_lossily(content).into_bytes() }
}
