//! `cargo lab release`: writes student kits, using `labrelease`.

mod answers;
mod book;
mod contents;
mod course;
mod hidden_files;
mod listed;
mod merges;
mod prebuilt;
mod prerequisites;
mod solutions;
mod test_functions;
mod update;

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use lab::kit::answers::ARCHIVE;
use lab::kit::identity::{Course, Identity};
use lab::kit::{Kit, executables, pristine};
use lab::os::archive;
use lab::os::output::Output;
use lab::students::{is_graded, up_to_lab};
use lab::terminal::progress::Progress;
use lab::{Error, terminal};
use labgrading::{Catalog, Lab};
use lablauncher::code::SOLUTION;
use labrelease::student_kit::{self, CATALOG, COURSE_FILES, Requested, version};
use labrelease::{Files, tasks};

use self::contents::Contents;
use self::course::{Repository, list};
use crate::chapters::translations::is_translated;
use crate::stderr::say;
use crate::zip::zip;

/// The text of `cargo lab release --help`.
pub(crate) const HELP: &str = "\
Write a student kit into a new folder, or into an archive if the name ends in .tar.gz, .tgz or .zip.

For a course, and then for an update in mid-term:
  cargo lab release ../student-kit --course \"CS 451, spring 2027\"
  cargo lab release ../student-kit --update
For self-study:
  cargo lab release ../my-kit --with-answers

The kit has no reference, staff tools, hidden tests or history. The files in the folder for-students, such as a \
syllabus, go to its top. Commit first: the kit's version is the time of your last commit.

Nothing is written if students might get an answer, grades or a hidden test's file. The refusal says what to do. \
Otherwise, read the list of what your course adds and hides before you publish the kit.

For the rest, see \"Before the course\" in handouts/src/instructors-reference.md.";

#[derive(Args, Debug)]
pub(crate) struct ReleaseArguments {
    /// The folder for the kit, which must be empty or not exist yet; or a file such as kit.tar.gz.
    #[arg(value_name = "DIR")]
    place: PathBuf,
    /// With --with-answers: include the reference for the labs that LAB builds on. A course states `first_lab` in its
    /// catalogue instead.
    #[arg(long, value_name = "LAB")]
    start_at: Option<String>,
    /// Release the students' files as they are in this kit, even if they have answers, or if hidden code has an
    /// unknown file. Each case is named.
    #[arg(long)]
    as_it_is: bool,
    /// Include the answers to all stages, for self-study.
    #[arg(long)]
    with_answers: bool,
    /// The name of the course, such as "CS 451, spring 2027". With --update, the default is the name in DIR.
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    course: Option<String>,
    /// Update the student kit in the folder DIR, and keep its other files, such as .git.
    #[arg(long)]
    update: bool,
    /// With --update: proceed even if the kit in DIR is newer, belongs to another course, or would lose tests or code.
    #[arg(long, requires = "update")]
    force: bool,
    /// With --update: add solutions to the kit without asking. Once students have them, that cannot be undone.
    #[arg(long, requires = "update")]
    add_solutions: bool,
}

/// The top-level folder in an archive.
const FOLDER: &str = "raftlab";

/// Writes a student kit.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, arguments: &ReleaseArguments) -> Result<(), Error> {
    let named = &arguments.place;
    let place = std::path::absolute(named).map_err(|error| Error::file("find", named, &error))?;
    let pack = packer(&place);
    let published = arguments.update.then(|| pristine::read(&place)).transpose()?;
    match pack {
        _ if arguments.update => {}
        Some(_) => Output::Kit.check(&place)?,
        None => check_place(kit, &place)?,
    }
    let course = match &arguments.course {
        Some(name) => Course::Named(name.clone()),
        None => published.as_ref().and_then(Identity::of).map_or(Course::Unnamed, |identity| identity.course),
    };
    let model = requested_answers(kit, arguments, &course)?;
    let start = first_lab(catalog, kit, arguments, model.is_some())?;
    let local = published.as_ref().map(|old| update::local_changes(&place, old)).transpose()?;
    let repository = Repository::open(kit.root()).map_err(unwritten)?;
    let mut files =
        checked_files(catalog, kit, &repository, start, arguments.as_it_is, local.unwrap_or_default())?;
    // They are added after the checks, which therefore cover every other file.
    if let Some(model) = model {
        files =
            lab::kit::answers::include(files, model, student_kit::example(kit.root()).map_err(unwritten)?);
    }
    let note = labrelease::note_on_answers(&files);
    let identity = Identity { course, version: version_of(kit) };
    let files = pristine::complete(identity.stamp(files));
    check_size(&files)?;
    if let Some(old) = &published {
        // Without these options, `checked_files` accepts only reviewed answers.
        let solved =
            if start.is_some() || arguments.as_it_is { solutions::added(old, &files) } else { Vec::new() };
        if !solved.is_empty() && !arguments.add_solutions {
            solutions::confirm(&solved)?;
        }
        update::publish(&place, old, &files, &identity, arguments.force)?;
        terminal::put(note);
        terminal::put(update::advice(old, &files));
        return Ok(());
    }
    match pack {
        Some(pack) => Output::Kit.write(&place, pack(&files))?,
        None => labrelease::write(&place, &files)?,
    }
    if arguments.with_answers && pack.is_none() {
        prebuilt::seed(kit, &place);
    }
    let given = describe_given(start);
    let next = match pack {
        Some(_) => format!("Unpack it, and run `cargo lab` in the folder `{FOLDER}`"),
        None => "Run `cargo lab` in that folder".into(),
    };
    terminal::put(format_args!(
        "The student kit is in {}: {} files{given}.\nIt belongs to {identity}.\n{note}{next} to see it as a student would.\n",
        named.display(),
        files.len(),
    ));
    Ok(())
}

/// Names the reference that a kit includes, as the end of a sentence.
fn describe_given(start: Option<&Lab>) -> String {
    match &start.map(dependencies).unwrap_or_default()[..] {
        [] => String::new(),
        [lab] => format!(", including the reference {}", lab.title),
        [others @ .., last] => {
            let others: Vec<&str> = others.iter().map(|lab| lab.id.as_str()).collect();
            format!(", including the reference for labs {} and {}", others.join(", "), last.id)
        }
    }
}

/// Checks that `cargo lab update` will accept the kit. An archive has each file twice, counting the pristine copy.
fn check_size(files: &Files) -> Result<(), Error> {
    let (size, limit) = (files[pristine::ORIGINAL].len() as u64, archive::SIZE_MAX);
    let advice = "Publish large files, such as recordings, elsewhere.";
    if size > limit {
        let sizes =
            format!("the kit has {} MiB, but `cargo lab update` accepts at most {}", size >> 20, limit >> 20);
        return Err(Error::Usage(format!("{sizes}\n{advice}\nnothing was written")));
    }
    if size > limit / 2 {
        say(&format!(
            "warning: `cargo lab update` accepts a kit of this size only as a folder or a zip\n{advice}"
        ));
    }
    Ok(())
}

/// The model solution, if the kit is to include it: on request, or because the kit to update has it.
fn requested_answers(
    kit: &Kit,
    arguments: &ReleaseArguments,
    course: &Course,
) -> Result<Option<Files>, Error> {
    let is_kept = arguments.update && arguments.place.join(ARCHIVE).is_file();
    match course {
        Course::Named(name) if arguments.with_answers => Err(Error::Usage(format!(
            "--with-answers is for self-study, but this kit is for the course {name:?}\n\
             Leave out that option: a course's kit has no answers.\nnothing was written"
        ))),
        Course::Named(_) => Ok(None),
        _ if arguments.with_answers || is_kept => {
            student_kit::model_solution(kit.root()).map(Some).map_err(unwritten)
        }
        _ => Ok(None),
    }
}

/// The kit's files for a course that starts at lab `start`, or at the beginning if `start` is `None`. Also checks the
/// `local` changes in the folder that is being updated.
fn checked_files(
    catalog: &Catalog,
    kit: &Kit,
    repository: &Repository<'_>,
    start: Option<&Lab>,
    as_it_is: bool,
    mut local: Files,
) -> Result<Files, Error> {
    let progress = Progress::new("checking the kit's files");
    let requested = Requested::by_course(kit.root()).map_err(unwritten)?;
    let (skeletons, hidden) = read_files(catalog, kit, repository, &requested, as_it_is, &progress)?;
    let detector = answers::detector(kit, &skeletons)?;
    let mut files = skeletons.clone();
    if let Some(start) = start {
        files = starting_at(catalog, kit, start, files)?;
    }
    let released = &Catalog::read(&catalog_text(&files))?;
    let check_content = |files: &Files, as_it_is: bool| {
        let contents = Contents::of(files);
        let warning = answers::check(&detector, &contents, &requested, as_it_is)?;
        test_functions::check_hidden(catalog, released, &contents.files).map(|()| warning)
    };
    let refusal = |why| Error::Usage(format!("{why}\nnothing was written"));
    // The reference for the labs before `start` has been asked for.
    let mut own = files.clone();
    own.retain(|path, content| !is_graded(path) || skeletons.get(path) == Some(content));
    let mut warnings = check_content(&own, as_it_is).map_err(refusal)?;
    test_functions::check(released, &files).map_err(refusal)?;
    book::check_hidden_hints(catalog, released, &files).map_err(refusal)?;
    if let Some(hidden) = hidden {
        listed::check(&files, &requested, &hidden).map_err(refusal)?;
    }
    warnings += &book::missing_tests(catalog, released, &files);
    warnings += &merges::conflict_markers(&files);
    book::adapt(released, &mut files);
    book::fall_back_to_english(&mut files, |page| is_translated(kit, page));
    let files = repository.install(files).map_err(refusal)?;
    // An update that was killed has already written some of the new files.
    local.retain(|path, content| files.get(path) != Some(content));
    warnings +=
        &check_content(&local, false).map_err(|why| refusal(format!("in the folder to update,\n{why}")))?;
    let advice = format!(
        "warning: `cargo lab update` will not deliver your edits of these files in the\npublished \
         folder; make them in this kit, or in its {COURSE_FILES}/:"
    );
    warnings += &list(&advice, local.keys());
    drop(progress);
    terminal::put(repository.changes(&own).map_err(unwritten)?);
    let gone = tasks::missing_todos(&files)
        .into_iter()
        .map(|(stage, gone, all)| format!("{stage}: {gone} of {all}"));
    terminal::put(list("These stages have `todo!`s that are gone:", gone));
    terminal::put(list("Students get these added functions:", tasks::helpers(&own)));
    describe_course(catalog, released, start);
    eprint!("{warnings}");
    Ok(files)
}

/// Lists the hidden tests, and warns about stages that are needed but left out.
fn describe_course(staffs: &Catalog, released: &Catalog, start: Option<&Lab>) {
    let hidden = Vec::from_iter(test_functions::hidden(staffs, released).iter().map(|test| test.id.as_str()));
    if !hidden.is_empty() {
        terminal::put(format_args!("These tests are hidden from students:\n  {}\n", hidden.join("\n  ")));
    }
    let given: Vec<&str> = start.into_iter().flat_map(dependencies).map(|lab| lab.id.as_str()).collect();
    for warning in prerequisites::warnings(released, &given) {
        eprintln!("warning: {warning}");
    }
}

fn catalog_text(files: &Files) -> String {
    labgrading::text::decode_lossily(&files[CATALOG])
}

/// The version of the student kit. Warns if it cannot order this release after an earlier one.
fn version_of(kit: &Kit) -> Option<String> {
    let version = version::version(kit.root());
    if version.is_none() {
        eprintln!("warning: found no Git commit of this kit, so the student kit has no version");
    } else if version::has_uncommitted_changes(kit.root()) {
        eprintln!("warning: uncommitted changes are released under the last commit's version");
    }
    version
}

/// The kit's first lab, unless that is the lowest. Only a kit `for_self_study`, which nobody grades, may differ from the
/// catalogue that it is released with.
fn first_lab<'a>(
    catalog: &'a Catalog,
    kit: &Kit,
    arguments: &ReleaseArguments,
    for_self_study: bool,
) -> Result<Option<&'a Lab>, Error> {
    let file = kit.root().join(CATALOG);
    let text = fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))?;
    let stated = Catalog::read(&text)?.first_lab().and_then(|lab| catalog.lab(&lab.id));
    let Some(id) = &arguments.start_at else { return Ok(stated) };
    let lab = catalog.lab(id).ok_or_else(|| {
        Error::Usage(format!("tests/catalog.toml has no lab {id} to start at; nothing was written"))
    })?;
    let asked = lab.builds_on.is_some().then_some(lab);
    if asked != stated && !for_self_study {
        return Err(Error::Usage(format!(
            "the catalogue does not say that the course starts at lab {id}, so\n\
             `cargo lab grade` would grade the wrong labs. Put this line at the top of\n\
             tests/catalog.toml, in place of any other `first_lab`, and commit it:\n  first_lab = \"{id}\"\nnothing was written"
        )));
    }
    Ok(asked)
}

/// The labs that `lab` builds on, lowest first.
fn dependencies(lab: &Lab) -> Vec<&'static Lab> {
    lab.builds_on.as_deref().map(up_to_lab).unwrap_or_default()
}

/// The error for a kit from which no student kit can be made.
fn unwritten(why: String) -> Error {
    Error::Kit(format!("{why}\nnothing was written"))
}

/// Reads the files for students, and names those that may be there by accident. Also returns [`listed::hidden_by`].
fn read_files(
    catalog: &Catalog,
    kit: &Kit,
    repository: &Repository<'_>,
    requested: &Requested,
    as_it_is: bool,
    progress: &Progress,
) -> Result<(Files, Option<String>), Error> {
    let refusal = |why| Error::Usage(format!("{why}\nnothing was written"));
    merges::check(&repository.unmerged).map_err(refusal)?;
    let (mut files, mut untracked) = student_kit::files_and_untracked(kit.root()).map_err(unwritten)?;
    hidden_files::check_dangling(&untracked).map_err(refusal)?;
    let hidden = listed::hidden_by(kit.root(), catalog, &Catalog::read(&catalog_text(&files))?, &untracked)?;
    let mut ignored = Vec::new();
    let mut warning = String::new();
    if hidden.is_some() {
        ignored = listed::ignored(&untracked, &repository.ignored().map_err(unwritten)?, requested);
        for path in &ignored {
            files.remove(path);
        }
        untracked.included.retain(|path| files.contains_key(path));
    } else {
        warning = hidden_files::check_unresolved(&untracked, requested, as_it_is).map_err(refusal)?;
    }
    if !warning.is_empty() {
        progress.make_room(|| say(warning.trim_end()));
    }
    for (title, paths) in [
        ("left out these untracked backups and uncompiled sources:", &untracked.left_out),
        ("left out these files, which only hidden code uses:", &untracked.hidden),
        ("left out these files, which Git ignores and no `publish` line names:", &ignored),
        ("warning: these files are not in Git, but students will get them:", &untracked.included),
        ("warning: these backups are in Git, so students will get them:", &untracked.committed_backups),
    ] {
        if !paths.is_empty() {
            progress.make_room(|| say(&format!("{title}\n  {}", paths.join("\n  "))));
        }
    }
    Ok((files, hidden))
}

/// Adapts `files` to a course that starts at lab `start`.
fn starting_at(catalog: &Catalog, kit: &Kit, start: &Lab, mut files: Files) -> Result<Files, Error> {
    let root = kit.root();
    for lab in dependencies(start) {
        let from = SOLUTION.given_for(lab).expect("the reference has every lab");
        // The reference is either the lab's only module, or a folder with one file per module.
        let to = match &lab.modules[..] {
            [module] if root.join(&from).join("mod.rs").is_file() => module.clone(),
            _ => lab.source(),
        };
        files = student_kit::with_reference(files, root, &from, &to).map_err(unwritten)?;
    }
    let extensions = &start.extensions;
    let stages = || catalog.stages.iter().filter(|stage| stage.lab() == start.id);
    let required: Vec<&str> = match stages().all(|stage| stage.is_optional) {
        true => stages().filter(|stage| !extensions.contains(&stage.id)).map(|stage| &*stage.id).collect(),
        false => Vec::new(),
    };
    student_kit::starting_at(files, root, &start.id, &required).map_err(unwritten)
}

/// Checks that `place` is usable, and is not inside this kit.
fn check_place(kit: &Kit, place: &Path) -> Result<(), Error> {
    if place.join(pristine::ORIGINAL).is_file() {
        let why = format!("{} already holds a student kit\nadd --update to update it", place.display());
        return Err(Error::Usage(format!("{why}; nothing was written")));
    }
    labrelease::check_place(place)?;
    let parent = place.parent().and_then(|parent| parent.canonicalize().ok());
    let lies_in = |folder: &Path| {
        folder
            .canonicalize()
            .is_ok_and(|folder| parent.as_ref().is_some_and(|parent| parent.starts_with(folder)))
    };
    if lies_in(kit.root()) && !lies_in(kit.target()) {
        let why =
            format!("{} is inside this kit; choose a folder elsewhere; nothing was written", place.display());
        return Err(Error::Usage(why));
    }
    Ok(())
}

/// Packs the files of a kit into an archive.
type Packer = fn(&Files) -> Vec<u8>;

/// The archive format for a file name; `None` for a folder.
fn packer(place: &Path) -> Option<Packer> {
    let name = place.file_name()?.to_str()?;
    if name.ends_with(".tar.gz") || name.ends_with(".tgz") {
        Some(|files| archive::gzip(&in_folder(files, |files, modes| archive::tar_with_modes(files, modes))))
    } else if name.ends_with(".zip") {
        Some(|files| in_folder(files, |files, modes| zip(files, modes)))
    } else {
        None
    }
}

/// Packs a kit with `pack`, inside the folder [`FOLDER`].
fn in_folder(files: &Files, pack: impl Fn(&Files, &dyn Fn(&str) -> bool) -> Vec<u8>) -> Vec<u8> {
    let executables = executables::of(files);
    let moved = files.iter().map(|(path, content)| (format!("{FOLDER}/{path}"), content.clone())).collect();
    pack(&moved, &|path| executables.contains(&path[FOLDER.len() + 1..]))
}
