//! Chooses the files to grade from the contents of a submission.
//!
//! Every copy of a module is a candidate, wherever it is. A skeleton yields to any other candidate, and so does a file
//! that the manifest of `cargo lab submit` does not list. If the remaining candidates differ, nothing is chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use lab::commands::submit::{File, MANIFEST};
use lab::kit::Kit;
use lab::kit::identity::IDENTITY;
use lab::kit::pristine::MOVED;
use lab::students::{is_students, is_students_crate, labs, modules};
use labgrading::bytes_hash;
use labgrading::text::Encoding;
use labrelease::student_kit::{for_students, without_tests};
use serde::Deserialize;

use super::files::{GradedFile, Ignored, KIT_FILE, NOT_GRADED, TOO_LARGE, UNOPENED, may_be_work, split};
use super::unpack::Contents;
use crate::folder::stem;
use crate::roster::csv::text_of;
use crate::stderr::shortened;

/// The maximum number of source files, and of ignored files to list.
const FILES_MAX: usize = 500;

/// The maximum length of a path inside a module's folder.
const PATH_MAX: usize = 255;

/// Files and folders that a student kit does not share with this one.
const UNREMARKABLE: [&str; 6] = ["Cargo.lock", "README.md", "kit-files.txt", "licenses", IDENTITY, MANIFEST];

/// The skeletons of earlier releases, one on each line.
const SKELETONS: &str = include_str!("skeletons.txt");

/// The student's Rust files, by path.
type Sources<'a> = BTreeMap<&'a str, Source<'a>>;

struct Source<'a> {
    content: &'a [u8],
    /// See [`text_hash`].
    hash: String,
}

/// One copy of a module.
struct Candidate<'a> {
    module: &'static str,
    /// The path of its main file, in the submission and in the kit.
    root: &'a str,
    destination: String,
    /// The paths of its other files in the submission, keyed by their paths in the kit.
    parts: BTreeMap<String, &'a str>,
    is_skeleton: bool,
}

/// Returns the files to grade, or what the instructor must settle first; and the ignored files.
pub(super) fn choose(kit: &Kit, mut contents: Contents) -> (Result<Vec<GradedFile>, String>, Vec<Ignored>) {
    let manifests = manifests(&contents);
    set_aside_kit_files(kit, &mut contents);
    let mut sources = Sources::new();
    // Editors keep their backups in hidden folders.
    for (path, content) in contents.iter().filter(|(path, _)| !path.starts_with('.') && !path.contains("/."))
    {
        if let (Ok(content), true) = (content, path.to_lowercase().ends_with(".rs")) {
            sources.insert(path, Source { content, hash: text_hash(content) });
        }
    }
    if sources.len() > FILES_MAX {
        return (
            Err(format!("it has more than {FILES_MAX} source files; remove all but the work")),
            Vec::new(),
        );
    }
    let candidates = candidates(kit, &sources);
    let is_intact = |(base, files): (&String, &BTreeMap<String, String>)| {
        files.iter().all(|(path, hash)| {
            let source = sources.get(&*format!("{base}{path}"));
            source.is_some_and(|source| source.hash == *hash || bytes_hash(source.content) == *hash)
        })
    };
    // `submit` runs in a working copy, so one that contains the archive may be newer, and does not yield to it.
    let are_intact = manifests.iter().all(is_intact);
    let is_submitted = |candidate: &Candidate| {
        let base = candidate.root.strip_suffix(&candidate.destination).filter(|_| are_intact);
        base.is_some_and(|base| manifests.keys().any(|manifest| manifest.starts_with(base)))
    };
    let chosen = match manifests.values().collect::<BTreeSet<_>>().len() {
        0 | 1 => one_of_each(&candidates, &sources, is_submitted),
        _ => Err(conflict("the submission", manifests.keys().map(|base| format!("{base}{MANIFEST}")))),
    };
    let covered = candidates.iter().filter(|one| one.is_skeleton || chosen.is_err());
    let covered = covered.chain(chosen.iter().flatten().copied()).flat_map(Candidate::files);
    let covered: BTreeSet<&String> = covered.map(|(_, path)| &sources[path].hash).collect();
    let ignored =
        ignored(&contents, |path| sources.get(path).is_some_and(|file| covered.contains(&file.hash)));
    let files = chosen.and_then(|chosen| {
        let work = || chosen.iter().filter(|candidate| !candidate.is_skeleton);
        if !work().any(|candidate| is_submitted(candidate)) {
            check_ignored(&contents, &ignored, work().next().is_some())?;
        }
        let files: BTreeMap<&str, &str> = chosen.into_iter().flat_map(Candidate::files).collect();
        Ok(files.into_iter().map(|(path, source)| graded(path, sources[source].content)).collect())
    });
    (files, ignored)
}

/// The hash of each file that each manifest lists, keyed by the manifest's folder.
fn manifests(contents: &Contents) -> BTreeMap<String, BTreeMap<String, String>> {
    #[derive(Deserialize)]
    struct Manifest {
        files: Vec<File>,
    }
    let found =
        contents.iter().filter(|(path, _)| split(path).1 == MANIFEST).filter_map(|(path, content)| {
            let Manifest { files } = serde_json::from_slice(content.as_ref().ok()?).ok()?;
            Some((split(path).0.into(), files.into_iter().map(|file| (file.path, file.hash)).collect()))
        });
    found.collect()
}

/// In each copy of the kit, removes the kit's own files, or marks them if they differ. Some are named like a module.
fn set_aside_kit_files(kit: &Kit, contents: &mut Contents) {
    let folders: Vec<String> = labs().iter().map(|lab| format!("{}/", lab.source())).collect();
    let root_of =
        |path: &String| folders.iter().find_map(|folder| Some(path[..path.rfind(folder)?].to_owned()));
    let roots: BTreeSet<String> = contents.keys().filter_map(root_of).collect();
    contents.retain(|path, content| {
        let mut starts = path.rmatch_indices('/').map(|(slash, _)| slash + 1).chain([0]);
        let Some(start) = starts.find(|&start| roots.contains(&path[..start])) else { return true };
        let path = &path[start..];
        let top = path.split('/').next().unwrap_or(path);
        let (Ok(bytes), false) = (&*content, is_students(path)) else { return true };
        // Earlier student kits included the kit's own tests.
        let is_unchanged = |own: Vec<u8>| {
            *bytes == own
                || for_students(&own)
                    .is_ok_and(|own| *bytes == own || *bytes == without_tests(Path::new(path), &own))
        };
        if UNREMARKABLE.contains(&top) || fs::read(kit.root().join(path)).is_ok_and(is_unchanged) {
            return false;
        }
        if !is_students_crate(top) && (MOVED.contains(&top) || kit.root().join(top).is_dir()) {
            *content = Err(KIT_FILE);
        }
        true
    });
}

/// Finds the copies of all modules. A module's main file has the name of its skeleton, or else its public structs.
fn candidates<'a>(kit: &Kit, sources: &Sources<'a>) -> Vec<Candidate<'a>> {
    let skeleton = |module| (module, fs::read(kit.root().join(format!("{module}.rs"))).unwrap_or_default());
    let skeletons: BTreeMap<&str, Vec<u8>> = modules().map(skeleton).collect();
    let by_content = |source: &Source| {
        let own = structs(source.content);
        let declared = modules().map(|module| (module, structs(&skeletons[module])));
        let mut fitting = declared.filter(|(_, all)| !all.is_empty() && all.is_subset(&own));
        fitting.next().filter(|_| fitting.next().is_none()).map(|(module, _)| module)
    };
    // Outer modules come first, so that `raft/lock.rs` belongs to Raft.
    let mut roots: Vec<&str> = sources.keys().copied().collect();
    roots.sort_by_key(|root| root.trim_end_matches("/mod.rs").matches('/').count());
    let (mut candidates, mut taken) = (Vec::new(), BTreeSet::new());
    for root in roots {
        let (source, (parent, name)) = (&sources[root], split(root));
        let module = by_name(root).or_else(|| by_content(source).filter(|_| name != "mod.rs"));
        let Some(module) = module.filter(|_| !taken.contains(root) && !source.content.is_empty()) else {
            continue;
        };
        let short = split(module).1;
        let (folder, destination) = match name {
            "mod.rs" => (parent.to_owned(), format!("{module}/mod.rs")),
            _ => (format!("{parent}{short}/"), format!("{module}.rs")),
        };
        let is_skeleton = SKELETONS.contains(&source.hash) || source.hash == text_hash(&skeletons[module]);
        let inside = sources.keys().filter_map(|path| Some((path.strip_prefix(&folder)?, *path)));
        // The parts are written to disk, where a path cannot be both a file and a folder.
        let is_part = |inner: &str| inner != "mod.rs" && !inner.contains(".rs/") && inner.len() <= PATH_MAX;
        let mut parts: BTreeMap<String, &str> = inside
            .filter(|(inner, _)| is_part(inner))
            .map(|(inner, path)| (format!("{module}/{inner}"), path))
            .collect();
        // A folder `raft` may just wrap another copy, to which no `mod` declaration leads.
        let is_wrapper = parts.values().filter(|path| by_name(path) == Some(module)).any(|path| {
            let child = path[folder.len()..].split(['/', '.']).next().unwrap_or_default();
            !text_of(source.content).0.contains(&format!("mod {child};"))
        });
        if is_skeleton || is_wrapper {
            parts.clear();
        }
        taken.extend(parts.values().copied());
        candidates.push(Candidate { module, root, destination, parts, is_skeleton });
    }
    candidates
}

impl<'a> Candidate<'a> {
    /// The path of each file, in the kit and in the submission.
    fn files(&self) -> impl Iterator<Item = (&str, &'a str)> {
        self.parts.iter().map(|(path, source)| (&**path, *source)).chain([(&*self.destination, self.root)])
    }
}

/// The best candidate of each module. It must include all that are equally good.
fn one_of_each<'a, 'b>(
    candidates: &'a [Candidate<'b>],
    sources: &Sources,
    is_submitted: impl Fn(&Candidate) -> bool,
) -> Result<Vec<&'a Candidate<'b>>, String> {
    let hashes = |one: &Candidate| one.files().map(|(_, path)| &sources[path].hash).collect::<BTreeSet<_>>();
    let rank = |one: &Candidate| (!one.is_skeleton, is_submitted(one));
    let (mut chosen, mut conflicts) = (Vec::new(), Vec::new());
    for module in modules() {
        let all = || candidates.iter().filter(|one| one.module == module);
        let Some(best) = all().max_by_key(|one| (rank(one), one.parts.len())) else { continue };
        let rivals = || all().filter(|one| rank(one) == rank(best) && !one.is_skeleton);
        if rivals().any(|rival| !hashes(rival).is_subset(&hashes(best))) {
            conflicts.push(conflict(&format!("{}.rs", split(module).1), rivals().map(|one| one.root.into())));
        }
        chosen.push(best);
    }
    if conflicts.is_empty() { Ok(chosen) } else { Err(conflicts.join("; ")) }
}

fn conflict(what: &str, paths: impl Iterator<Item = String>) -> String {
    format!("{} are different versions of {what}; keep only one", Vec::from_iter(paths).join(" and "))
}

/// The files that are not covered, with possible work first.
fn ignored(contents: &Contents, is_covered: impl Fn(&str) -> bool) -> Vec<Ignored> {
    let others = contents.iter().filter(|(path, _)| !is_covered(path)).map(|(path, content)| {
        let why = match content {
            Ok(content) if content.is_empty() && by_name(path).is_some() => "empty",
            Ok(_) => NOT_GRADED,
            Err(why) => why,
        };
        Ignored { path: path.clone(), why }
    });
    let mut ignored: Vec<Ignored> = others.collect();
    ignored.sort_by_key(|file| (!may_be_work(&file.path, file.why), file.why == KIT_FILE));
    ignored.truncate(FILES_MAX);
    ignored
}

/// Fails if the work may be in an ignored file: one that could not be read, or any source if no work was found.
fn check_ignored(contents: &Contents, ignored: &[Ignored], has_work: bool) -> Result<(), String> {
    for Ignored { path, why } in ignored {
        let folder = format!("{}{}/", split(path).0, stem(split(path).1));
        if UNOPENED.contains(why) && !contents.keys().any(|path| path.starts_with(&folder)) {
            return Err(format!("{path} cannot be opened here ({why}); replace it with the files in it"));
        } else if *why == TOO_LARGE && by_name(path).is_some() {
            return Err(format!("{path} is {why}; shorten or remove it"));
        }
    }
    let paths: Vec<&str> =
        ignored.iter().map(|file| &*file.path).filter(|path| may_be_work(path, "")).collect();
    if has_work || paths.is_empty() {
        return Ok(());
    }
    Err(format!(
        "no work was found, unless it is in {}; name it as in the kit, or remove it",
        shortened(&paths)
    ))
}

/// The module that a file is named after, even if a user or a browser has altered the name, as in `Raft (1).rs`.
fn by_name(path: &str) -> Option<&'static str> {
    let path = path.to_lowercase();
    let name = split(path.strip_suffix("/mod.rs").or_else(|| path.strip_suffix(".rs"))?).1;
    let name =
        ["copy", "kopie", "final"].iter().fold(name.to_owned(), |name, word| name.replacen(word, "", 1));
    modules().find(|module| {
        name.strip_prefix(split(module).1).is_some_and(|rest| !rest.contains(char::is_alphabetic))
    })
}

/// The names of a file's public structs.
fn structs(content: &[u8]) -> BTreeSet<String> {
    let name =
        |line: &str| Some(line.strip_prefix("pub struct ")?.split([' ', '<', '(', '{', ';']).next()?.into());
    text_of(content).0.lines().filter_map(name).collect()
}

/// A hash that ignores the encoding, line endings and trailing whitespace.
fn text_hash(content: &[u8]) -> String {
    let text: String =
        text_of(content).0.trim_end().lines().flat_map(|line| [line.trim_end(), "\n"]).collect();
    bytes_hash(text.as_bytes())
}

fn graded(path: &str, content: &[u8]) -> GradedFile {
    // The compiler accepts only UTF-8. An umlaut in a comment should not cost any points.
    let content = match text_of(content) {
        (_, Some(Encoding::Utf8 { .. })) => content.to_vec(),
        (text, _) => text.into_bytes(),
    };
    GradedFile { path: path.into(), content }
}
