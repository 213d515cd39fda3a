//! `cargo lab submit`: packs the student's files into an archive that can be handed in.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use labgrading::text::decode_lossily;
use labgrading::{Catalog, Lab, Test, bytes_hash, files_under};
use serde::{Deserialize, Serialize};

use crate::build::{submission, syntax};
use crate::error::Error;
use crate::kit::{Code, Kit, pristine, ungraded};
use crate::lint;
use crate::os::archive::{gzip, tar};
use crate::os::compiler_version;
use crate::os::output::{self, Output};
use crate::run::next_step::Version;
use crate::run::saved_grades::{self, SavedGrades};
use crate::students::{self, SourceFile};
use crate::terminal::{self, BAD, DULL, fitted, labelled, put, say};

pub use crate::os::output::MANIFEST;

/// The contents of an archive. The points are only the student's last local score; grading reruns the tests.
#[derive(Debug, Serialize)]
struct Manifest {
    schema: &'static str,
    kit_version: &'static str,
    /// The version of the student's compiler.
    compiler: Option<String>,
    files: Vec<File>,
    stages: Vec<Points>,
    /// False if some files have changed since they were graded.
    is_up_to_date: bool,
}

/// A submitted file.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct File {
    /// Its path in the kit.
    pub path: String,
    /// Its size.
    pub bytes: usize,
    /// The hash of its content.
    pub hash: String,
}

impl File {
    /// Describes a file with this path and content.
    pub fn of(path: &str, content: &[u8]) -> File {
        File { path: path.into(), bytes: content.len(), hash: bytes_hash(content) }
    }
}

#[derive(Debug, Serialize)]
struct Points {
    id: String,
    points: u32,
    max_points: u32,
}

impl Points {
    fn of(catalog: &Catalog, last: &SavedGrades, stage: &str) -> Points {
        let judged = || catalog.tests_of(stage).filter(|test| last.is_judged(&test.id));
        Points {
            id: stage.into(),
            points: judged().filter(|test| last.has_passed(&test.id)).map(|test| test.points).sum(),
            max_points: judged().map(|test| test.points).sum(),
        }
    }
}

/// Writes the archive, and prints its contents and the latest score. A deadline may be near, so the archive is
/// written before any slow check, and no such check makes the command fail.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, archive: &Path) -> Result<(), Error> {
    check_argument(archive)?;
    let sources = sources(kit)?;
    let last = saved_grades::read(kit)?;
    let file = |source: &SourceFile| File::of(&source.path, source.text.as_bytes());
    let counting = catalog.stages.iter().filter(|stage| last.counts(stage));
    let manifest = Manifest {
        schema: "raftlab/submission/1",
        kit_version: env!("CARGO_PKG_VERSION"),
        compiler: compiler_version(kit.root()),
        files: sources.iter().map(file).collect(),
        stages: counting.map(|stage| Points::of(catalog, &last, &stage.id)).collect(),
        is_up_to_date: Version::read(catalog, kit, &[Code::STUDENT]).is_ok_and(|version| {
            let is_current = |test: &Test| {
                last.tests.get(&test.id).is_none_or(|grade| version.produced(test.lab(), grade))
            };
            catalog.tests.iter().all(is_current)
        }),
    };
    let list = serde_json::to_vec_pretty(&manifest).expect("a manifest consists of plain data");
    let mut files: BTreeMap<String, Vec<u8>> =
        sources.iter().map(|source| (source.path.clone(), source.text.clone().into_bytes())).collect();
    files.insert(MANIFEST.into(), list);
    Output::Submission.write(archive, gzip(&tar(&files)))?;
    if !archive.extension().is_some_and(|extension| extension == "gz" || extension == "tgz") {
        warn(&format!("{} is a .tar.gz archive of all your labs, despite its name", archive.display()));
    }
    put(format_args!("{} contains\n", archive.display()));
    for File { path, bytes, .. } in &manifest.files {
        put(format_args!("  {path:<32}  {bytes:>7} bytes\n"));
    }
    put("\n");
    note_documents(kit);
    let changes = ungraded::changes(kit).unwrap_or_else(|error| {
        warn(&format!("cannot compare your kit with the grader's: {error}"));
        Vec::new()
    });
    if changes.is_empty() {
        put(score(&manifest, &last));
        warn_about_syntax(&sources);
        return Ok(());
    }
    warn(&ungraded::describe(&changes));
    say("\nThe archive is written. Checking that it compiles without those changes.");
    match submission::first_broken_lab(catalog, kit, &sources) {
        Ok(None) => {
            say("It compiles, but its score may differ without them.\n");
            put(score(&manifest, &last));
        }
        Ok(Some((lab, errors))) => report_broken(lab, &errors),
        Err(Error::Interrupted(_)) => warn("the check was interrupted, so the archive may not compile"),
        Err(error) => {
            warn(&format!("cannot tell whether the archive compiles: {error}"));
            warn_about_syntax(&sources);
        }
    }
    Ok(())
}

/// Rejects an argument that names the work to submit instead of the archive to write.
fn check_argument(archive: &Path) -> Result<(), Error> {
    if output::is_source(archive) || archive.is_dir() {
        return Err(Error::Usage(format!(
            "`submit` needs no argument: it finds your files itself\nAn argument names the archive to write. {} is unchanged.\n\
             Run `cargo lab submit`, and hand in submission.tar.gz.",
            archive.display()
        )));
    }
    Output::Submission.check(archive)
}

fn warn(text: &str) {
    say(labelled(DULL, "warning: ", text, terminal::width()).trim_end());
}

/// Shows the first of the compiler's errors, and what it costs.
fn report_broken(lab: &Lab, errors: &str) {
    // The compiler's suggestions are left out, because it would recommend `cargo add`.
    let first: Vec<&str> = errors.lines().take(2).collect();
    say(format_args!("\n{}", fitted(&first.join("\n"), terminal::width())));
    let earlier = if students::builds_on_another(&lab.id) { " Earlier labs are still graded." } else { "" };
    let text = format!(
        "lab {} does not compile in the grader's kit\n  \
         It will get no points, nor will the labs that build on it.{earlier}\n  \
         Follow the advice above, run `cargo lab test`, and submit again.",
        lab.id
    );
    say(labelled(BAD, "warning: ", &text, terminal::width()).trim_end());
}

/// Warns about each file that does not parse. It is still submitted, because the labs below it are graded anyway.
fn warn_about_syntax(sources: &[SourceFile]) {
    for SourceFile { path, text } in sources {
        match syntax::first_error(text) {
            Ok(None) => {}
            Ok(Some((line, message))) => warn(&format!(
                "{path} does not parse\n  line {line}: {message}\n  \
                 A lab that does not compile gets no points. Fix the file and submit again."
            )),
            Err(error) => return warn(&format!("cannot run rustc to check your files' syntax: {error}")),
        }
    }
}

/// The files to submit, sorted by path. Skips optional labs that have not been started.
///
/// # Errors
///
/// If the first lab is rejected or unreadable, so that nothing would score points. For a later lab this is only a
/// warning, because the labs below it are graded without it.
fn sources(kit: &Kit) -> Result<Vec<SourceFile>, Error> {
    let is_untouched = |file: &SourceFile| pristine::released(kit, &file.path).as_ref() == Some(&file.text);
    let mut sources = Vec::new();
    for lab in students::labs() {
        let (modules, is_later) = (lab.modules.iter().map(String::as_str).collect(), lab.builds_on.is_some());
        let files = match kit.files_of(&modules) {
            Err(error) if is_later => {
                warn(&format!("lab {} may get no points:\n{error}", lab.id));
                kit.paths_of(&modules).into_iter().flatten().filter_map(|path| salvage(kit, path)).collect()
            }
            files => files?,
        };
        if students::is_optional_lab(lab) && files.iter().all(is_untouched) {
            continue;
        }
        let misnamed = kit.misnamed_files(&modules, &files);
        misnamed.warnings.iter().for_each(|warning| warn(warning));
        match [lint::refusals(&files), misnamed.refusals].concat() {
            refused if refused.is_empty() => {}
            refused if is_later => {
                warn(&format!("lab {} will get no points:\n{}", lab.id, lint::describe(&refused)))
            }
            refused => return Err(Error::Refused(refused)),
        }
        sources.extend(files);
    }
    sources.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(sources)
}

/// Reads a file in any encoding, as the grader does. `None` if it holds no source code.
fn salvage(kit: &Kit, path: String) -> Option<SourceFile> {
    let file = kit.root().join(&path);
    let bytes = fs::read(&file).ok().filter(|_| Output::of(&file).is_none())?;
    Some(SourceFile { path, text: decode_lossily(&bytes) })
}

/// The documents that the student has written or edited: beside their code, at the top of the kit, or from the course.
fn documents(kit: &Kit) -> BTreeSet<String> {
    let is_document = |path: &String| {
        let extension = Path::new(path).extension().unwrap_or_default();
        ["md", "txt", "pdf", "docx", "odt", "tex"].iter().any(|known| extension.eq_ignore_ascii_case(known))
    };
    let (root, released) = (kit.root(), pristine::read(kit.root()).unwrap_or_default());
    let sources =
        students::labs().iter().flat_map(|lab| files_under(&root.join(lab.source())).unwrap_or_default());
    // Without a pristine copy, the kit's own documents cannot be told from the student's.
    let top = fs::read_dir(root).into_iter().flatten().flatten().filter(|_| !released.is_empty());
    let files = sources.chain(top.map(|entry| entry.path()));
    let paths = files.filter_map(|file| Some(file.strip_prefix(root).ok()?.to_str()?.replace('\\', "/")));
    let is_own = |path: &String| {
        let [old, now] = [released.get(path).cloned(), fs::read(root.join(path)).ok()]
            .map(|content| Some(Vec::from_iter(content?.into_iter().filter(|byte| *byte != b'\r'))));
        now.is_some() && now != old && !path.starts_with("kit-")
    };
    paths.chain(released.keys().cloned()).filter(is_document).filter(is_own).collect()
}

/// Names the documents that a student may expect to be submitted.
fn note_documents(kit: &Kit) {
    for path in documents(kit) {
        warn(&format!(
            "{path} is not in the archive, which has only code\n  If your course asks for it, hand it \
             in separately."
        ));
    }
}

fn score(manifest: &Manifest, last: &SavedGrades) -> String {
    let (tested, untested): (Vec<_>, Vec<_>) =
        manifest.stages.iter().partition(|stage| last.of_stage(&stage.id).next().is_some());
    if tested.is_empty() {
        return "No test has run in this kit yet. To see your score, run `cargo lab test`.\n".into();
    }
    let (points, possible) =
        tested.iter().fold((0, 0), |sum, stage| (sum.0 + stage.points, sum.1 + stage.max_points));
    let mut text = "Your latest score:".to_owned();
    for Points { id, points, max_points } in tested {
        text.push_str(&format!("  {} {points}/{max_points}", id.to_uppercase()));
    }
    text.push_str(&format!("\nTotal: {points} of {possible}."));
    if !untested.is_empty() {
        text += &format!(
            " Not tested yet: {}.",
            Vec::from_iter(untested.iter().map(|stage| stage.id.to_uppercase())).join(", ")
        );
    }
    if !manifest.is_up_to_date {
        text.push_str("\nYour files have changed since then: run `cargo lab test`, then submit again.");
    }
    text + "\n"
}
