//! Extracts the files to grade from a submission's folder, and lists the others.
//!
//! Only the modules that students write are extracted, wherever they are in the submission. Everything else is
//! ignored and reported. Links are never followed, so nothing outside a submission is read.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use lab::Error;
use lab::commands::submit::MANIFEST;
use lab::kit::Kit;
use lab::kit::identity::IDENTITY;
use lab::kit::pristine::{MOVED, ORIGINAL};
use lab::students::{is_further_module, is_of_module, labs, modules};
use labgrading::text::Encoding;
use labrelease::student_kit::{for_students, without_tests};

use super::files::{GradedFile, Ignored, NOT_GRADED, is_junk};
use crate::folder::{below, entries, readable};
use crate::roster::csv::text_of;

/// The maximum file size, in bytes: no Raft implementation needs a megabyte.
pub(crate) const SIZE_MAX: u64 = 1 << 20;

/// The maximum number of files to extract, and of ignored files to list.
const FILES_MAX: usize = 500;

/// The maximum search depth, and the maximum number of wrapper folders around a submission.
const DEPTH_MAX: usize = 16;

/// Folders that are never searched: build output, Git data, a cluster's data, and archiver metadata.
const SKIPPED: [&str; 4] = ["target", ".git", ".raftlab", "__MACOSX"];

/// Files and folders that a student kit does not share with this one.
const UNREMARKABLE: [&str; 7] =
    ["Cargo.lock", "README.md", "kit-files.txt", "licenses", IDENTITY, ORIGINAL, MANIFEST];

/// Reads the submission in a folder. Returns the files to grade and the ignored ones, each sorted by path.
pub(crate) fn read(kit: &Kit, folder: &Path) -> Result<(Vec<GradedFile>, Vec<Ignored>), Error> {
    let mut reader = Reader { root: folder, files: Vec::new(), ignored: Vec::new(), seen: BTreeSet::new() };
    let base = reader.take_files()?;
    reader.take_renamed(kit, &base)?;
    reader.note_the_rest(kit, &base)?;
    reader.files.sort_by(|a, b| a.path.cmp(&b.path));
    reader.ignored.sort();
    Ok((reader.files, reader.ignored))
}

/// The layout of a submission's files.
#[derive(Clone, Copy)]
enum Layout {
    /// In the same folders as in the kit.
    AsInTheKit,
    /// All in one folder.
    Flat,
}

impl Layout {
    /// True if `folder` contains a module's file in this layout. In a flat layout, the modules of optional stages do
    /// not count: a Raft may have its own `lock.rs` or `replica.rs`.
    fn is_that_of(self, folder: &Path) -> bool {
        let is_there = |file: &str| folder.join(file).symlink_metadata().is_ok();
        modules().filter(|module| matches!(self, Layout::AsInTheKit) || !is_further_module(module)).any(
            |module| {
                let place = if let Layout::Flat = self { short(module) } else { module };
                is_there(&format!("{place}.rs")) || is_there(&format!("{place}/mod.rs"))
            },
        )
    }
}

/// Reads a submission.
struct Reader<'a> {
    root: &'a Path,
    files: Vec<GradedFile>,
    ignored: Vec<Ignored>,
    /// The paths of everything extracted or ignored so far.
    seen: BTreeSet<PathBuf>,
}

impl Reader<'_> {
    /// Extracts the files to grade and returns the folder that corresponds to the kit's root: the only one at its
    /// depth that contains such files. Archives often wrap everything in a folder, and some students add a second
    /// folder for their report.
    fn take_files(&mut self) -> Result<PathBuf, Error> {
        let mut folders = vec![self.root.to_owned()];
        for _ in 0..DEPTH_MAX {
            for layout in [Layout::AsInTheKit, Layout::Flat] {
                let holding: Vec<&PathBuf> =
                    folders.iter().filter(|folder| layout.is_that_of(folder)).collect();
                match holding[..] {
                    [] => {}
                    [base] => {
                        self.take_modules(base, layout)?;
                        return Ok(base.to_owned());
                    }
                    _ => return Ok(self.root.to_owned()),
                }
            }
            folders = folders_in(&folders)?;
        }
        Ok(self.root.to_owned())
    }

    /// For each missing module, accepts a file such as `raft (1).rs` or `code/raft.rs` if it is the only candidate.
    /// This does not apply to a copy of the kit, where each file has a fixed path.
    fn take_renamed(&mut self, kit: &Kit, base: &Path) -> Result<(), Error> {
        if labs().iter().any(|lab| base.join(&lab.package).is_dir()) {
            return Ok(());
        }
        let mut files = Vec::new();
        for entry in below(self.root).max_depth(DEPTH_MAX) {
            let place = readable(entry)?.into_path();
            let is_skipped = place.iter().any(|part| SKIPPED.iter().any(|skipped| part == *skipped));
            if !is_skipped && !self.seen.contains(&place) && !is_of_the_kit(kit, base, &place)? {
                files.push(place);
            }
        }
        for module in modules() {
            if self.files.iter().any(|file| is_of_module(&file.path, module)) {
                continue;
            }
            // Skip files that already belong to another module, such as `code/raft/lock.rs`.
            let is_meant =
                |file: &&PathBuf| !self.seen.contains(*file) && is_renamed(&file.to_string_lossy(), module);
            let candidates: Vec<&PathBuf> = files.iter().filter(is_meant).collect();
            if let [file] = &candidates[..] {
                self.take_file(file, format!("{module}.rs"))?;
                self.take_folder(&file.with_file_name(short(module)), module)?;
            }
        }
        Ok(())
    }

    fn take_modules(&mut self, base: &Path, layout: Layout) -> Result<(), Error> {
        for module in modules() {
            let (folder, name) = module.rsplit_once('/').expect("modules are in folders");
            let place = match layout {
                Layout::Flat => base.to_owned(),
                Layout::AsInTheKit => match self.descend(base, folder)? {
                    Some(place) => place,
                    None => continue,
                },
            };
            self.take_file(&place.join(format!("{name}.rs")), format!("{module}.rs"))?;
            self.take_folder(&place.join(name), module)?;
        }
        Ok(())
    }

    /// The folder at `path` under `base`, unless a path component is missing or is a link.
    fn descend(&mut self, base: &Path, path: &str) -> Result<Option<PathBuf>, Error> {
        let mut place = base.to_owned();
        for part in path.split('/') {
            place.push(part);
            match kind_of(&place)? {
                Some(kind) if kind.is_dir() => {}
                Some(kind) if kind.is_symlink() => {
                    self.ignore(&place, "a link");
                    return Ok(None);
                }
                _ => return Ok(None),
            }
        }
        Ok(Some(place))
    }

    fn take_file(&mut self, file: &Path, path: String) -> Result<(), Error> {
        let Some(metadata) = metadata_of(file)? else { return Ok(()) };
        let why = if metadata.is_symlink() {
            "a link"
        } else if !metadata.is_file() {
            "not a regular file"
        } else if metadata.len() > SIZE_MAX {
            "larger than 1 MiB"
        } else if metadata.len() == 0 && modules().any(|module| path == format!("{module}.rs")) {
            "empty"
        } else if self.files.len() >= FILES_MAX {
            "too many files"
        } else {
            let content = fs::read(file).map_err(|error| Error::file("read", file, &error))?;
            // The compiler accepts only UTF-8. An umlaut in a comment should not cost any points.
            let content = match text_of(&content) {
                (_, Some(Encoding::Utf8 { .. })) => content,
                (text, _) => text.into_bytes(),
            };
            self.files.push(GradedFile { path, content });
            self.seen.insert(file.to_owned());
            return Ok(());
        };
        self.ignore(file, why);
        Ok(())
    }

    fn take_folder(&mut self, folder: &Path, module: &str) -> Result<(), Error> {
        match kind_of(folder)? {
            Some(kind) if kind.is_dir() => {}
            Some(kind) if kind.is_symlink() => {
                self.ignore(folder, "a link");
                return Ok(());
            }
            _ => return Ok(()),
        }
        for entry in below(folder).max_depth(DEPTH_MAX) {
            let entry = readable(entry)?;
            let inside = entry.path().strip_prefix(folder).expect("it is in the folder");
            // A file name that is not valid Unicode cannot be a module name.
            let Some(inside) = inside.to_str().filter(|inside| inside.ends_with(".rs")) else { continue };
            if !entry.file_type().is_dir() {
                self.take_file(entry.path(), format!("{module}/{}", inside.replace('\\', "/")))?;
            }
        }
        Ok(())
    }

    /// Marks everything that was not extracted and is not part of the kit as ignored.
    fn note_the_rest(&mut self, kit: &Kit, base: &Path) -> Result<(), Error> {
        let mut all = below(self.root).max_depth(DEPTH_MAX + 1).into_iter();
        while let Some(entry) = all.next() {
            if self.ignored.len() >= FILES_MAX {
                return Ok(());
            }
            let entry = readable(entry)?;
            let (place, kind) = (entry.path(), entry.file_type());
            if kind.is_dir() {
                let is_skipped = SKIPPED.iter().any(|skipped| place.ends_with(skipped));
                if is_skipped || self.seen.contains(place) {
                    all.skip_current_dir();
                } else if entry.depth() > DEPTH_MAX {
                    self.ignore(place, "too deep");
                }
            } else if kind.is_symlink() {
                self.ignore(place, "a link");
            } else if !(self.seen.contains(place)
                || is_junk(&entry.file_name().to_string_lossy())
                || is_of_the_kit(kit, base, place)?)
            {
                self.ignore(place, NOT_GRADED);
            }
        }
        Ok(())
    }

    fn ignore(&mut self, place: &Path, why: &'static str) {
        if self.seen.insert(place.to_owned()) {
            let path = place.strip_prefix(self.root).unwrap_or(place);
            let path = path.to_string_lossy().replace('\\', "/");
            self.ignored.push(Ignored { path, why });
        }
    }
}

/// The name of a module's file, without its extension.
pub(crate) fn short(module: &str) -> &str {
    module.rsplit('/').next().unwrap_or(module)
}

/// True for a module's file name as altered by a user or browser, such as `raft (1).rs` or `Raft.rs`.
pub(crate) fn is_renamed(path: &str, module: &str) -> bool {
    let name = path.rsplit(['/', '\\']).next().unwrap_or(path).to_lowercase();
    let rest = name.strip_suffix(".rs").and_then(|stem| stem.strip_prefix(short(module)));
    rest.is_some_and(|rest| {
        let rest =
            ["copy", "kopie", "final"].iter().fold(rest.to_owned(), |rest, word| rest.replacen(word, "", 1));
        !rest.contains(char::is_alphabetic)
    })
}

/// True for a file that is identical to its version in this kit or in a student kit.
fn is_of_the_kit(kit: &Kit, base: &Path, file: &Path) -> Result<bool, Error> {
    let Ok(path) = file.strip_prefix(base) else { return Ok(false) };
    if UNREMARKABLE.iter().any(|name| path.starts_with(name)) || MOVED.iter().any(|old| path.starts_with(old))
    {
        return Ok(true);
    }
    if metadata_of(file)?.is_none_or(|metadata| metadata.len() > SIZE_MAX) {
        return Ok(false);
    }
    // An unreadable file is not considered part of the kit.
    let Ok(own) = fs::read(kit.root().join(path)) else { return Ok(false) };
    let Ok(content) = fs::read(file) else { return Ok(false) };
    // Earlier student kits included the kit's own tests.
    Ok(content == own
        || for_students(&own).is_ok_and(|own| content == own || content == without_tests(path, &own)))
}

/// The subfolders of these folders, except those that are never searched.
fn folders_in(folders: &[PathBuf]) -> Result<Vec<PathBuf>, Error> {
    let mut found = Vec::new();
    for folder in folders {
        for entry in entries(folder)? {
            let is_skipped = SKIPPED.iter().any(|skipped| entry.ends_with(skipped));
            if !is_skipped && kind_of(&entry)?.is_some_and(|kind| kind.is_dir()) {
                found.push(entry);
            }
        }
    }
    Ok(found)
}

fn kind_of(path: &Path) -> Result<Option<fs::FileType>, Error> {
    Ok(metadata_of(path)?.map(|metadata| metadata.file_type()))
}

/// The metadata at a path, without following links; `None` if nothing is there.
fn metadata_of(path: &Path) -> Result<Option<fs::Metadata>, Error> {
    let is_missing =
        |error: &io::Error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory);
    match fs::symlink_metadata(path) {
        Ok(metadata) => Ok(Some(metadata)),
        Err(error) if is_missing(&error) => Ok(None),
        Err(error) => Err(Error::file("inspect", path, &error)),
    }
}
