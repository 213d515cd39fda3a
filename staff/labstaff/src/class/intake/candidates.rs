//! Finds every copy of a student's module among a submission's files.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use lab::kit::Kit;
use lab::students::{is_graded, modules};
use labgrading::bytes_hash;
use labgrading::text::decode_lossily;

use super::files::{folders_of, split};
use super::unpack::Contents;

/// The maximum number of files in all candidates.
const FILES_MAX: usize = 500;

/// The maximum length of a path inside a module's folder.
const PATH_MAX: usize = 255;

/// The skeletons of earlier releases, one on each line.
const SKELETONS: &str = include_str!("skeletons.txt");

/// The student's Rust files, by path.
pub(crate) type Sources<'a> = BTreeMap<&'a str, Source<'a>>;

pub(crate) struct Source<'a> {
    pub(crate) content: &'a [u8],
    /// See [`text_hash`].
    pub(crate) hash: String,
    /// The names of its public structs.
    structs: BTreeSet<String>,
}

impl Source<'_> {
    fn new(content: &[u8]) -> Source<'_> {
        Source { content, hash: text_hash(content), structs: structs(content) }
    }
}

/// One copy of a module.
pub(super) struct Candidate<'a> {
    pub(crate) module: &'static str,
    /// The path of its main file in the submission.
    pub(crate) main: &'a str,
    /// The paths of all its files in the submission, keyed by their paths in the kit.
    pub(crate) files: BTreeMap<String, &'a str>,
    /// The folder in which it has the same path as in the kit, if any.
    pub(crate) root: Option<&'a str>,
    pub(crate) is_skeleton: bool,
    /// True if it declares none of the skeleton's structs, like a test that is named after the module.
    pub(super) is_namesake: bool,
}

pub(crate) fn sources(contents: &Contents) -> Sources<'_> {
    // Editors keep their backups in hidden folders.
    let is_source =
        |path: &str| path.to_lowercase().ends_with(".rs") && !path.starts_with('.') && !path.contains("/.");
    let files = contents.iter().filter(|(path, _)| is_source(path));
    files.filter_map(|(path, content)| Some((&**path, Source::new(content.as_ref().ok()?)))).collect()
}

/// Finds the copies of all modules. A module's main file has the name of its skeleton, or else its public structs.
/// Fails if there are too many to compare.
pub(crate) fn find<'a>(kit: &Kit, sources: &Sources<'a>) -> Result<Vec<Candidate<'a>>, String> {
    let read = |module| fs::read(kit.root().join(format!("{module}.rs"))).unwrap_or_default();
    let texts: Vec<Vec<u8>> = modules().map(read).collect();
    let skeletons: BTreeMap<_, _> =
        modules().zip(texts.iter().map(|text| LazyCell::new(|| Source::new(text)))).collect();
    let by_content = |source: &Source| {
        let declared = modules().map(|module| (module, &skeletons[module].structs));
        let mut fitting = declared.filter(|(_, all)| !all.is_empty() && all.is_subset(&source.structs));
        fitting.next().filter(|_| fitting.next().is_none()).map(|(module, _)| module)
    };
    // Outer modules come first, so that `raft/lock.rs` belongs to Raft.
    let mut paths: Vec<&str> = sources.keys().copied().collect();
    paths.sort_by_key(|path| path.trim_end_matches("/mod.rs").matches('/').count());
    let (mut candidates, mut taken) = (Vec::new(), BTreeSet::new());
    for path in paths {
        let source = &sources[path];
        let module = by_name(path).or_else(|| by_content(source).filter(|_| split(path).1 != "mod.rs"));
        if let Some(module) = module.filter(|_| !taken.contains(path) && !source.content.is_empty()) {
            let candidate = Candidate::new(module, path, sources, &skeletons[module]);
            taken.extend(candidate.files.values().copied());
            candidates.push(candidate);
        }
        if taken.len() > FILES_MAX {
            return Err(format!("it has more than {FILES_MAX} source files; remove all but the work"));
        }
    }
    Ok(candidates)
}

impl<'a> Candidate<'a> {
    fn new(module: &'static str, main: &'a str, sources: &Sources<'a>, skeleton: &Source) -> Candidate<'a> {
        let (folder, destination) = match split(main) {
            (parent, "mod.rs") => (parent.to_owned(), format!("{module}/mod.rs")),
            (parent, _) => (format!("{parent}{}/", split(module).1), format!("{module}.rs")),
        };
        let root = folders_of(main).find(|root| main[root.len()..] == destination);
        // The files are written to disk, where a path cannot be both a file and a folder.
        let is_part = |inner: &str| inner != "mod.rs" && !inner.contains(".rs/") && inner.len() <= PATH_MAX;
        let mut files: BTreeMap<String, &str> = sources
            .keys()
            .filter_map(|path| Some((path.strip_prefix(&folder)?, *path)))
            .filter(|(inner, _)| is_part(inner))
            .map(|(inner, path)| (format!("{module}/{inner}"), path))
            .filter(|(destination, _)| is_graded(destination))
            .collect();
        let hash = &sources[main].hash;
        let text = decode_lossily(sources[main].content);
        let is_declared = |path: &&str| {
            let child = path[folder.len()..].split(['/', '.']).next().unwrap_or_default();
            text.contains(&format!("mod {child};"))
        };
        let is_skeleton =
            (SKELETONS.contains(hash) || *hash == skeleton.hash) && !files.values().any(is_declared);
        // A folder `raft` may just wrap another copy, to which no `mod` declaration leads.
        let is_wrapper =
            root.is_none() && files.values().any(|path| by_name(path) == Some(module) && !is_declared(path));
        if is_skeleton || is_wrapper {
            files.clear();
        }
        files.insert(destination, main);
        let is_namesake = !skeleton.structs.is_empty()
            && files.values().all(|path| sources[path].structs.is_disjoint(&skeleton.structs));
        Candidate { module, main, files, root, is_skeleton, is_namesake }
    }
}

/// The files of any name and format that contain a version of one of the `needed` modules, such as a text file or a patch.
/// Skeletons and copies of the files with the hashes `known` do not count.
pub(super) fn versions_by_content(
    kit: &Kit,
    contents: &Contents,
    needed: &BTreeSet<&str>,
    known: &BTreeSet<&String>,
) -> BTreeSet<String> {
    let read = |module| fs::read(kit.root().join(format!("{module}.rs"))).unwrap_or_default();
    let skeletons = Vec::from_iter(needed.iter().map(read));
    let declarations = Vec::from_iter(skeletons.iter().flat_map(|skeleton| declarations(skeleton)));
    let is_version = |content: &[u8]| {
        let text = decode_lossily(content);
        let is_declared = |declaration: &String| {
            let mut rests = text.split(declaration.as_str()).skip(1);
            rests.any(|rest| rest.trim_start().starts_with(['{', '(', ';', '<']))
        };
        declarations.iter().any(is_declared) && {
            let hash = text_hash(content);
            !known.contains(&hash)
                && !SKELETONS.contains(&hash)
                && skeletons.iter().all(|own| text_hash(own) != hash)
        }
    };
    let versions = contents.iter().filter(|(_, content)| content.as_deref().is_ok_and(is_version));
    versions.map(|(path, _)| path.clone()).collect()
}

/// How a skeleton's public structs and their trait implementations begin, as in `impl RaftServer for Raft`.
fn declarations(skeleton: &[u8]) -> Vec<String> {
    let text = decode_lossily(skeleton);
    let structs = structs(skeleton);
    let headers =
        text.lines().filter(|line| line.starts_with("impl ")).map(|line| line.trim_end_matches([' ', '{']));
    let implementations =
        headers.filter(|header| header.split_once(" for ").is_some_and(|(_, name)| structs.contains(name)));
    implementations.map(String::from).chain(structs.iter().map(|name| format!("pub struct {name}"))).collect()
}

/// The module that a file is named after, even if a user or a browser has altered the name, as in `Raft (1).rs`.
pub(super) fn by_name(path: &str) -> Option<&'static str> {
    let path = path.to_lowercase();
    let name = split(path.strip_suffix("/mod.rs").or_else(|| path.strip_suffix(".rs"))?).1;
    let name =
        ["copy", "kopie", "final"].iter().fold(name.to_owned(), |name, word| name.replacen(word, "", 1));
    modules().find(|module| {
        name.strip_prefix(split(module).1).is_some_and(|rest| !rest.contains(char::is_alphabetic))
    })
}

fn structs(content: &[u8]) -> BTreeSet<String> {
    let name =
        |line: &str| Some(line.strip_prefix("pub struct ")?.split([' ', '<', '(', '{', ';']).next()?.into());
    decode_lossily(content).lines().filter_map(name).collect()
}

/// A hash that ignores the encoding, line endings and trailing whitespace.
fn text_hash(content: &[u8]) -> String {
    let text: String =
        decode_lossily(content).trim_end().lines().flat_map(|line| [line.trim_end(), "\n"]).collect();
    bytes_hash(text.as_bytes())
}
