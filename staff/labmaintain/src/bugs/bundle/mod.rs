//! Compiles several implementations of a lab into one build, which selects one of them at run time.
//!
//! Rebuilding a lab and its dependents takes far longer than catching most bugs. A bundle has one copy of each distinct
//! version of the lab's modules, and `dispatch.rs` generates the types that forward to them. Forwarding takes no
//! simulator steps, and the copies keep their line numbers, so a seed produces the same trace and the same report as in
//! a standalone build.

mod dispatch;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use lab::Error;
use lab::build::Binaries;
use lab::students::labs;
use labgrading::{Lab, Test, find_todos};
use lablauncher::code::{REFERENCE, reference_of};
use labworktree::Overlay;

use super::patch::Sources;

/// Larger bundles come close to the compiler's memory limit.
pub(super) const MEMBERS_MAX: usize = 64;

/// The code that makes a lab's build script set a flag, such as `HAS_READ_INDEX`.
const FLAGGED_CODE: [&str; 3] = ["fn read_index(", ".read_index(", "fn make_reconfigurable("];

/// One implementation of a lab.
pub(super) struct Member {
    name: String,
    lab: &'static Lab,
    /// Keyed by path within the lab's folder of the reference.
    files: Sources,
}

impl Member {
    /// The result of applying `overlay` to the `kit`'s files. `None` if it changes several labs, or is unfinished.
    pub(super) fn of(name: &str, kit: &BTreeMap<PathBuf, Vec<u8>>, overlay: &Overlay) -> Option<Member> {
        let has_all = |lab: &&Lab| overlay.files.iter().all(|(path, _)| path.starts_with(reference_of(lab)));
        let lab = labs().iter().find(has_all)?;
        let folder = reference_of(lab);
        let kept = kit.range(folder.clone()..).take_while(|(path, _)| path.starts_with(&folder));
        let kept = kept.filter(|(path, _)| !overlay.hides(path));
        let all = kept.chain(overlay.files.iter().map(|(path, content)| (path, content)));
        let files = Sources::from_iter(all.filter_map(|(path, content)| {
            Some((path.strip_prefix(&folder).ok()?.to_owned(), String::from_utf8_lossy(content).into_owned()))
        }));
        let is_finished = files.values().all(|code| !code.contains("todo!") || find_todos(code).is_empty());
        is_finished.then(|| Member { name: name.into(), lab, files })
    }

    /// What the members of a bundle must have in common: their lab, and its flags, which are fixed at build time.
    pub(super) fn kind(&self) -> (&'static str, [bool; 3]) {
        (&self.lab.id, FLAGGED_CODE.map(|text| self.files.values().any(|code| code.contains(text))))
    }

    /// The file in which `module` starts.
    fn root_of(&self, module: &str) -> PathBuf {
        let file = Path::new(module).with_extension("rs");
        if self.files.contains_key(&file) { file } else { "mod.rs".into() }
    }

    /// The files that may belong to `module`. Submodules sit beside their parent, so only other roots are excluded.
    fn files_of(&self, module: &str) -> Sources {
        let others = modules(self.lab).filter(|other| *other != module);
        let others = Vec::from_iter(others.map(|other| self.root_of(other)));
        self.files.clone().into_iter().filter(|(path, _)| !others.contains(path)).collect()
    }

    /// The files of `module` and of the modules that it imports, directly or not. Members share a copy if these are equal.
    fn version_of(&self, module: &'static str) -> Sources {
        let (mut files, mut seen) = (self.files_of(module), BTreeSet::from([module]));
        while let Some(imported) = modules(self.lab).find(|other| {
            !seen.contains(other) && files.values().any(|code| code.contains(&format!("crate::{other}::")))
        }) {
            seen.insert(imported);
            files.extend(self.files_of(imported));
        }
        files
    }

    /// The files of `module`, rewritten to import from the member's other `copies`.
    fn copy_of(&self, module: &str, copies: &dispatch::Copies) -> Sources {
        let (mut files, mut imports) = (self.files_of(module), String::new());
        for (number, (path, code)) in files.iter_mut().enumerate() {
            for (other, copy) in copies {
                *code = code.replace(&format!("crate::{other}::"), &format!("crate::copy{copy}::"));
            }
            let name = format!("Extension{number}");
            if let Some(rewritten) = with_extension_trait(code, &name) {
                *code = rewritten;
                let parts = path.with_extension("");
                let parts =
                    parts.iter().filter(|&part| part != "mod").map(|part| format!("{}::", part.display()));
                imports +=
                    &format!("use crate::copy{}::{}{name} as _;\n", copies[module], String::from_iter(parts));
            }
        }
        files.into_iter().map(|(path, code)| (path, code + &imports)).collect()
    }
}

/// The names of the modules that students write.
fn modules(lab: &'static Lab) -> impl Iterator<Item = &'static str> {
    lab.modules.iter().filter_map(|path| path.rsplit('/').next())
}

/// The folder of a copy. Its path is as long as the reference's, so that reports wrap their lines in the same places.
fn folder_of(copy: usize) -> String {
    format!("staff/bundle{copy:03}")
}

pub(super) struct Bundle {
    pub(super) lab: &'static Lab,
    /// Replaces the lab's reference with all members.
    pub(super) overlay: Overlay,
    members: BTreeMap<String, dispatch::Copies>,
    /// The binaries that have been built, by their stages.
    built: Mutex<BTreeMap<BTreeSet<String>, Binaries>>,
}

impl Bundle {
    /// Bundles `members` of one [kind](Member::kind). `None` if their lab's contract cannot be parsed.
    pub(super) fn of(members: &[Member], kit: &BTreeMap<PathBuf, Vec<u8>>) -> Option<Bundle> {
        let Member { lab, files: first, .. } = members.first()?;
        // These files are not compiled, but the build script derives the flags from them.
        let mut files =
            Sources::from_iter(first.iter().map(|(path, code)| (reference_of(lab).join(path), code.clone())));
        let (mut versions, mut roots, mut selections) = (BTreeMap::new(), Vec::new(), BTreeMap::new());
        for member in members {
            let copies = dispatch::Copies::from_iter(modules(lab).map(|module| {
                let next = versions.len();
                (module, *versions.entry((module, member.version_of(module))).or_insert(next))
            }));
            let known = roots.len();
            for module in modules(lab).filter(|module| copies[module] >= known) {
                let folder = Path::new(&folder_of(copies[module])).join(lab.short_name());
                roots.push(folder.join(member.root_of(module)));
                files.extend(
                    member.copy_of(module, &copies).into_iter().map(|(path, code)| (folder.join(path), code)),
                );
            }
            selections.insert(member.name.clone(), copies);
        }
        let contract = Path::new(&lab.source()).join("lib.rs");
        let root =
            dispatch::crate_root(str::from_utf8(kit.get(&contract)?).ok()?, first, &roots, &selections)?;
        files.insert(contract, root);
        let overlay = Overlay { without: vec![reference_of(lab)], ..files.into_iter().collect() };
        Some(Bundle { lab, overlay, members: selections, built: Mutex::default() })
    }

    /// The number of members.
    pub(super) fn size(&self) -> u64 {
        self.members.len() as u64
    }

    /// The binaries that run `tests` on a member. Calls `build` once for each set of stages, and never concurrently.
    pub(super) fn binaries(
        &self,
        member: &str,
        tests: &[&Test],
        build: impl FnOnce() -> Result<Binaries, Error>,
    ) -> Result<Binaries, Error> {
        let stages = BTreeSet::from_iter(tests.iter().map(|test| test.stage().to_owned()));
        let mut built = self.built.lock().unwrap_or_else(PoisonError::into_inner);
        if !built.contains_key(&stages) {
            built.insert(stages.clone(), build()?);
        }
        Ok(built[&stages].with_variable(dispatch::VARIABLE, member))
    }

    /// A member's report, with the paths of its standalone build.
    pub(super) fn with_original_paths(&self, member: &str, report: &str) -> String {
        let copies = self.members[member].values();
        copies.fold(report.into(), |report, &copy| report.replace(&folder_of(copy), REFERENCE))
    }
}

/// Turns `impl PersistentState` into an impl of the trait `name`. The type is shared, so inherent methods from two
/// copies would collide. Preserves line numbers and assumes rustfmt layout. `None` if there is no such block.
fn with_extension_trait(code: &str, name: &str) -> Option<String> {
    const START: &str = "\nimpl PersistentState {\n";
    let (before, rest) = code.split_once(START)?;
    let (block, after) = rest.split_once("\n}\n")?;
    let block = block.replace("pub(super) fn ", "fn ");
    let padded = format!("\n{block}");
    let signatures = padded.split("\n    fn ").skip(1).filter_map(|method| method.split_once(" {\n"));
    let signatures = String::from_iter(signatures.map(|(signature, _)| format!("    fn {signature};\n")));
    let signatures = signatures.replace("use<>", "use<Self>");
    Some(format!(
        "{before}\nimpl {name} for PersistentState {{\n{block}\n}}\n{after}pub(crate) trait {name} {{\n{signatures}}}\n"
    ))
}

#[cfg(test)]
mod tests {
    use lab::kit::Kit;

    use super::*;
    use labworktree::read_kit;

    /// The reference with a line appended to each of these files.
    fn member(kit: &BTreeMap<PathBuf, Vec<u8>>, changed: &[&str], line: &str) -> Option<Member> {
        let paths = changed.iter().map(|file| Path::new(REFERENCE).join(file));
        let files =
            paths.map(|path| (path.clone(), format!("{}{line}\n", str::from_utf8(&kit[&path]).unwrap())));
        Member::of(changed[0], kit, &files.collect())
    }

    #[test]
    fn members_share_a_module_unless_it_or_one_of_its_imports_differs() {
        let kit = read_kit(&Kit::find().unwrap(), &[]).unwrap();
        let names = ["shard/controller.rs", "shard/replica.rs"];
        let bundle =
            Bundle::of(&names.map(|file| member(&kit, &[file], "// changed").unwrap()), &kit).unwrap();
        let [one, other] = names.map(|name| &bundle.members[name]);
        let shared = one.keys().filter(|module| one[*module] == other[*module]);
        assert_eq!(Vec::from_iter(shared), [&"remote", &"shard_client"]);

        let report = format!("at {}/shard/shards.rs:7", folder_of(other["shards"]));
        let restored = bundle.with_original_paths(names[1], &report);
        assert_eq!((&*restored, restored.len()), ("at staff/solutions/shard/shards.rs:7", report.len()));
    }

    #[test]
    fn only_finished_code_of_one_lab_is_bundled() {
        let kit = read_kit(&Kit::find().unwrap(), &[]).unwrap();
        assert!(member(&kit, &["kv/lock.rs", "kv/client.rs"], "").is_some());
        assert!(member(&kit, &["kv/lock.rs", "raft/mod.rs"], "").is_none());
        assert!(member(&kit, &["kv/lock.rs"], "fn later() { todo!() }").is_none());
    }

    #[test]
    fn methods_on_the_shared_state_move_to_a_trait_and_keep_their_lines() {
        let code =
            "\nimpl PersistentState {\n    pub(super) fn last(&self) -> usize {\n        0\n    }\n}\n";
        let implementation = code.replace("impl ", "impl Own for ").replace("pub(super) ", "");
        let declaration = "pub(crate) trait Own {\n    fn last(&self) -> usize;\n}\n";
        assert_eq!(with_extension_trait(code, "Own"), Some(implementation + declaration));
    }
}
