//! The answers for self-study: a model solution, which a student kit includes only on request.
//!
//! They are in an archive, so that a search in the editor does not reveal them. A kit has answers if and only if it has
//! that file.

mod model;

use std::collections::BTreeSet;

pub use self::model::Model;
pub(crate) use self::model::Task;
use crate::error::Error;
use crate::kit::Kit;
use crate::lint::{Item, items};
use crate::os::archive::{Files, SIZE_MAX, read_file, tar, untar};

/// The archive of the answers, in a student kit's folder.
pub const ARCHIVE: &str = "kit-answers.tar";

/// What surrounds a student's path in the archive, so that unpacking it cannot overwrite their work.
const ENTRY: (&str, &str) = ("answers/", ".txt");

/// Adds the archive to a kit's files. `models` has the files of the model solution, by the student's paths. The
/// files of the `example` keep their paths, because learners unpack them.
pub fn include(mut files: Files, models: Files, example: Files) -> Files {
    let entries =
        models.into_iter().map(|(path, content)| (format!("{}{path}{}", ENTRY.0, ENTRY.1), content));
    files.insert(ARCHIVE.into(), tar(&entries.chain(example).collect()));
    files
}

/// True if a student kit has answers.
pub fn are_in(kit: &Kit) -> bool {
    kit.root().join(ARCHIVE).is_file()
}

/// The stages for which the kit has answers. A damaged archive counts as none, so that it cannot break a hint.
pub(crate) fn stages(kit: &Kit) -> BTreeSet<String> {
    Answers::read(kit).ok().flatten().iter().flat_map(Answers::tasks).map(|task| task.stage.clone()).collect()
}

/// True if the kit has answers for a stage.
pub(crate) fn cover(kit: &Kit, stage: &str) -> bool {
    stages(kit).contains(stage)
}

/// The model solution: the path of each of the student's files that it covers, and its model.
pub(crate) struct Answers(Vec<(String, Model)>);

/// What some tasks write in one file.
pub(crate) struct Answer<'a> {
    /// The student's file.
    pub(crate) path: &'a str,
    /// The model's items before those tasks.
    pub(crate) before: Vec<Item>,
    /// The items that they add or change.
    pub(crate) written: Vec<Item>,
}

impl Answers {
    /// Reads the kit's answers, if it has any.
    pub(crate) fn read(kit: &Kit) -> Result<Option<Answers>, Error> {
        if !are_in(kit) {
            return Ok(None);
        }
        let file = kit.root().join(ARCHIVE);
        let archive = read_file(&file, SIZE_MAX).map_err(|error| Error::file("read", &file, &error))?;
        Answers::unpack(&archive).map(Some).map_err(|why| damaged(&why))
    }

    fn unpack(archive: &[u8]) -> Result<Answers, String> {
        let mut models = Vec::new();
        for entry in untar(archive).map_err(|error| error.to_string())? {
            let path = entry.path.strip_prefix(ENTRY.0).and_then(|path| path.strip_suffix(ENTRY.1));
            if let (Some(path), Some(content)) = (path, &entry.content) {
                let model = Model::parse(&String::from_utf8_lossy(content));
                models.push((path.to_owned(), model.map_err(|why| format!("{path}, {why}"))?));
            }
        }
        if models.is_empty() { Err("it is empty".into()) } else { Ok(Answers(models)) }
    }

    /// The tasks that have an answer, in order.
    pub(crate) fn tasks(&self) -> BTreeSet<&Task> {
        self.0.iter().flat_map(|(_, model)| model.tasks()).collect()
    }

    /// The lines that say what a task must achieve in any design. The archive of an earlier release has none.
    pub(crate) fn goal(&self, task: &Task) -> &[String] {
        self.0.iter().find_map(|(_, model)| model.goal(task)).unwrap_or_default()
    }

    /// The student's file at `path` once the tasks for which `is_done` holds are written.
    pub(crate) fn file(
        &self,
        path: &str,
        skeleton: &str,
        is_done: impl Fn(&Task) -> bool,
    ) -> Result<String, Error> {
        let Some((_, model)) = self.0.iter().find(|(own, _)| own == path) else { return Ok(skeleton.into()) };
        model.file(skeleton, is_done).map_err(|why| {
            Error::Kit(format!("the answer for {path} does not fit this kit: {why}\nCopy {ARCHIVE} from a kit of the same version."))
        })
    }

    /// What the tasks from `first` to `last` write, in each file that they change.
    ///
    /// The code also has the tasks that they need, and the independent ones for which `is_written` holds. A learner
    /// who has done 3C thus keeps that work in the answers to 3D, and nobody else sees it there.
    pub(crate) fn of(
        &self,
        first: &Task,
        last: &Task,
        is_written: impl Fn(&Task) -> bool,
    ) -> Result<Vec<Answer<'_>>, Error> {
        let is_before =
            |task: &Task| first.needs(task) || (task != first && !task.needs(first) && is_written(task));
        let mut answers = Vec::new();
        for (path, model) in &self.0 {
            let split = |code: String| items(&code).map_err(|_| damaged(&format!("{path} is not Rust code")));
            let before = split(model.code(is_before))?;
            let mut written = split(model.code(|task| is_before(task) || (first..=last).contains(&task)))?;
            written.retain(|item| !before.contains(item));
            answers.extend((!written.is_empty()).then(|| Answer { path, before, written }));
        }
        Ok(answers)
    }
}

fn damaged(why: &str) -> Error {
    Error::Kit(format!("{ARCHIVE} is damaged: {why}\nRestore it from Git, or copy it from a new kit."))
}
