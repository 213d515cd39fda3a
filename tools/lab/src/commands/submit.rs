//! `cargo lab submit`: packs the student's files into an archive that can be handed in.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use labgrading::text::decode_lossily;
use labgrading::{Catalog, Class, Lab, OwnMessages, Test, bytes_hash, files_under};
use laboutput::shown;
use serde::{Deserialize, Serialize};

use crate::build::{submission, syntax};
use crate::error::Error;
use crate::kit::{Code, Kit, pristine, ungraded};
use crate::lint;
use crate::os::archive::{Files, SIZE_MAX, gunzip, gzip, read_file, tar, untar};
use crate::os::compiler_version;
use crate::os::output::{self, Output};
use crate::run::next_step::{Origin, Version, Work};
use crate::run::saved_grades::SavedGrades;
use crate::run::status::{Status, Statuses};
use crate::students::{self, SourceFile};
use crate::terminal::{self, BAD, DULL, fitted, labelled, put, say};

pub use crate::os::output::MANIFEST;

/// The contents of an archive. The points are only those that these files have got on this machine; grading reruns the tests.
#[derive(Debug, Serialize)]
struct Manifest {
    schema: &'static str,
    kit_version: &'static str,
    /// The version of the student's compiler.
    compiler: Option<String>,
    files: Vec<File>,
    stages: Vec<Points>,
    /// False if a grade is outdated, or from only some of its seeds.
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
    fn of(catalog: &Catalog, last: &Statuses, stage: &str) -> Points {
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
pub(crate) fn run(catalog: &Catalog, kit: &Kit, archive: Option<&Path>) -> Result<(), Error> {
    let is_at_top = std::env::current_dir().is_ok_and(|here| here == kit.root());
    let default = if is_at_top { Path::new("") } else { kit.root() }.join("submission.tar.gz");
    let archive = archive.unwrap_or(&default);
    check_argument(archive)?;
    let sources = sources(kit)?;
    // A file that cannot be graded must not prevent the archive.
    let work = Work::read(catalog, kit, &[Code::STUDENT])
        .unwrap_or_else(|_| Work::new(catalog, Version::default(), SavedGrades::default()));
    let file = |source: &SourceFile| File::of(&source.path, source.text.as_bytes());
    let scores = work.scores();
    let counting = catalog.stages.iter().filter(|stage| scores.counts(stage));
    let manifest = Manifest {
        schema: "raftlab/submission/1",
        kit_version: env!("CARGO_PKG_VERSION"),
        compiler: compiler_version(kit.root()),
        files: sources.iter().map(file).collect(),
        stages: counting.map(|stage| Points::of(catalog, &work.current, &stage.id)).collect(),
        is_up_to_date: work
            .latest
            .tests
            .values()
            .all(|status| !matches!(status, Status::Outdated(_) | Status::PartlyRun)),
    };
    let list = serde_json::to_vec_pretty(&manifest).expect("a manifest consists of plain data");
    let mut files: BTreeMap<String, Vec<u8>> =
        sources.iter().map(|source| (source.path.clone(), source.text.clone().into_bytes())).collect();
    files.insert(MANIFEST.into(), list);
    let lost = lost_since(archive, &files);
    if lost.is_empty() {
        Output::Submission.write(archive, gzip(&tar(&files)))?;
    } else {
        Output::Submission.write_with_backup(archive, gzip(&tar(&files)))?;
        warn(&format!("only the earlier archive has the code of these files:\n  {}", lost.join("\n  ")));
    }
    for problem in kit.lost_files(&sources) {
        warn(&problem);
    }
    if !archive.extension().is_some_and(|extension| extension == "gz" || extension == "tgz") {
        warn(&format!("{} is a .tar.gz archive of all your labs, despite its name", archive.display()));
    }
    put(format_args!("{} contains\n", shown(archive)));
    for File { path, bytes, .. } in &manifest.files {
        put(format_args!("  {path:<32}  {bytes:>7} bytes\n"));
    }
    put("\n");
    note_documents(kit);
    warn_about_unchecked(catalog, &work.latest);
    let changes = ungraded::changes(kit).unwrap_or_else(|error| {
        warn(&format!("cannot compare your kit with the grader's: {error}"));
        Vec::new()
    });
    if !changes.is_empty() {
        warn(&ungraded::describe(&changes));
    }
    if !changes.iter().any(ungraded::Change::can_affect_labs) {
        put(score(catalog, &manifest, &work));
        warn_about_syntax(&sources);
        return Ok(());
    }
    say("\nThe archive is written. Checking that it compiles without those changes.");
    match submission::first_broken_lab(catalog, kit, &sources) {
        Ok(None) => {
            say("It compiles, but its score may differ without them.\n");
            put(score(catalog, &manifest, &work));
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

/// The files that have code in the existing `archive`, but are empty or missing in `files`.
fn lost_since(archive: &Path, files: &Files) -> Vec<String> {
    // A pipe cannot be read. A file that is not an intact archive is backed up anyway.
    let old = archive.is_file().then(|| untar(&gunzip(&read_file(archive, SIZE_MAX)?, SIZE_MAX)?));
    let has_code = |content: Option<&Vec<u8>>| content.is_some_and(|bytes| !bytes.trim_ascii().is_empty());
    let mut lost = Vec::new();
    for entry in old.and_then(Result::ok).unwrap_or_default() {
        if has_code(entry.content.as_ref()) && !has_code(files.get(&entry.path)) {
            lost.push(entry.path);
        }
    }
    lost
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

/// Warns if tests could not check the code when they last ran, because a course's grader then gives no score by default.
fn warn_about_unchecked(catalog: &Catalog, last: &Statuses) {
    let is_unchecked = |test: &&Test| {
        let failure = last.tests.get(&test.id).and_then(|status| status.last().failure());
        failure.is_some_and(|failure| failure.class == Class::NotJudged)
    };
    let unchecked: Vec<&Test> = catalog.tests.iter().filter(is_unchecked).collect();
    let Some(first) = unchecked.first() else { return };
    let more = if unchecked.len() > 1 { format!(" and {} more", unchecked.len() - 1) } else { String::new() };
    let consequence = match catalog.policy.own_messages {
        OwnMessages::Review => {
            "You get no score until the course staff decide what those tests earn. Ask them first, or remove those messages."
        }
        OwnMessages::Welcome => "Your course scales your score from the other tests.",
    };
    warn(&format!(
        "{}{more} could not check your code, because your servers use their own messages.\n  {consequence}",
        first.id
    ));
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

/// The points of exactly these files, and the stages whose points are unknown.
fn score(catalog: &Catalog, manifest: &Manifest, work: &Work<'_>) -> String {
    let mut graded = Vec::new();
    let mut others: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (stage, points) in
        manifest.stages.iter().filter_map(|points| Some((catalog.stage(&points.id)?, points)))
    {
        let mut tests = catalog.tests_of(&stage.id);
        let is_run = |test: &Test| {
            !work.current.needs_run(&test.id) && work.current.tests[&test.id] != Status::Assumed
        };
        let reason = match work.origin(stage) {
            _ if tests.all(is_run) => {
                graded.push(points);
                continue;
            }
            Origin::Answer => "From the answer",
            Origin::Kit => "Included in the kit",
            Origin::Outdated => continue,
            _ if work.current.of_stage(&stage.id).next().is_some() => "Only partly run",
            _ => "Not tested yet",
        };
        others.entry(reason).or_default().push(&stage.id);
    }
    if work.latest.tests.is_empty() {
        return "No test has run on these files. To see your score, run `cargo lab test`.\n".into();
    }
    let mut text = String::new();
    if !graded.is_empty() {
        text += "The score of these files:";
        for Points { id, points, max_points } in &graded {
            text += &format!("  {} {points}/{max_points}", id.to_uppercase());
        }
        let points: u32 = graded.iter().map(|stage| stage.points).sum();
        let possible: u32 = graded.iter().map(|stage| stage.max_points).sum();
        text += &format!("\nTotal: {points} of {possible}.\n");
    }
    let mut to_run: Vec<&str> = Vec::new();
    for (reason, stages) in &others {
        text += &format!("{reason}: {}.\n", stages.join(", ").to_uppercase());
    }
    for stage in catalog.stages.iter().filter(|stage| others.values().flatten().any(|id| *id == stage.id)) {
        if !matches!(work.origin(stage), Origin::Answer | Origin::Kit) {
            to_run.push(&stage.id);
        }
    }
    if !to_run.is_empty() {
        text += &format!("To see their points: cargo lab test {}\n", to_run.join(" "));
    }
    text + &work.outdated("") + &work.reminder("")
}
