//! Parses `tests/catalog.toml`, in which each test specifies only what differs from the defaults.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::error::Error;
use std::fmt::{self, Display};
use std::ops::Range;

use serde::Deserialize;
use toml::Spanned;

use super::policy::{Faults, Precautions};
use super::{Catalog, Lab, Policy, Requirement, Scope, Stage, Test, lab_of, released};

/// An error in the catalogue, and the line that contains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CatalogError {
    /// The 1-based line number; 0 if the file cannot be read.
    pub(crate) line: usize,
    /// The text of the line, which usually defines one test.
    pub(crate) text: String,
    /// The error message.
    pub(crate) message: String,
}

impl CatalogError {
    pub(super) fn unreadable(message: String) -> CatalogError {
        CatalogError { line: 0, text: String::new(), message }
    }

    /// Creates an error located at a byte range in `file`.
    fn at(file: &str, place: Range<usize>, message: String) -> CatalogError {
        let before = file.get(..place.start).unwrap_or(file);
        let line = before.matches('\n').count() + 1;
        let text = file.lines().nth(line - 1).unwrap_or_default().trim().to_owned();
        CatalogError { line, text, message }
    }
}

impl Display for CatalogError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line == 0 {
            return write!(f, "tests/catalog.toml: {}", self.message);
        }
        write!(f, "tests/catalog.toml, line {}: {}: {}", self.line, self.message, self.text)
    }
}

impl Error for CatalogError {}

/// The raw contents of the file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    first_lab: Option<Spanned<String>>,
    #[serde(default)]
    policy: Policy,
    checkpoint_defaults: Defaults,
    lab: Option<Vec<LabEntry>>,
    stage: Vec<StageEntry>,
}

#[derive(Clone, Copy)]
struct Points(u32);

impl<'de> Deserialize<'de> for Points {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Points, D::Error> {
        let advice = "points must be a whole number, such as 2; for half points, double all points";
        u32::deserialize(deserializer).map(Points).map_err(|_| serde::de::Error::custom(advice))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LabEntry {
    id: String,
    title: String,
    #[serde(rename = "crate")]
    package: String,
    files: Vec<String>,
    builds_on: Option<Spanned<String>>,
    extensions: Option<Vec<String>>,
}

impl From<LabEntry> for Lab {
    fn from(LabEntry { id, title, package, files, builds_on, extensions }: LabEntry) -> Lab {
        let modules = files.iter().map(|file| file.trim_end_matches(".rs").to_owned()).collect();
        let extensions = extensions.unwrap_or_else(|| released::extensions(&id));
        Lab { id, title, package, modules, builds_on: builds_on.map(Spanned::into_inner), extensions }
    }
}

/// The defaults for fields that a test omits.
#[derive(Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
struct Defaults {
    points: Points,
    seeds: u64,
    time_limit_s: u64,
    step_limit: u64,
    precautions: Option<Precautions>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StageEntry {
    id: Spanned<String>,
    title: String,
    chapter: String,
    /// By default, the first file of the stage's lab.
    file: Option<String>,
    binary: String,
    #[serde(default = "harness")]
    package: String,
    /// Earlier releases spelled this key `further`.
    #[serde(default, alias = "further")]
    optional: bool,
    builds_on: Option<Vec<Spanned<String>>>,
    scope: Option<Scope>,
    requires: Option<Vec<Requirement>>,
    defaults: Defaults,
    checkpoint_precautions: Option<Precautions>,
    #[serde(default)]
    checkpoints: Vec<TestEntry>,
    tests: Vec<TestEntry>,
}

/// The package that contains the tests of most stages.
fn harness() -> String {
    "harness".into()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TestEntry {
    name: Spanned<String>,
    title: String,
    points: Option<Points>,
    seeds: Option<u64>,
    time_limit_s: Option<u64>,
    step_limit: Option<u64>,
    precautions: Option<Precautions>,
    task: Option<u32>,
    belongs_to: Option<u32>,
    faults: Option<Faults>,
}

/// Parses the text of a catalogue file.
///
/// # Errors
///
/// The first error: the text is not TOML; a field is missing, unknown or of the wrong type; a name is a duplicate or
/// not a valid function name; a test has no seeds; tasks and checkpoints do not match; or a prerequisite is unknown.
pub(super) fn parse(text: &str) -> Result<Catalog, CatalogError> {
    let file: File = toml::from_str(text).map_err(|error| {
        CatalogError::at(text, error.span().unwrap_or_default(), error.message().to_owned())
    })?;
    let labs = file.lab.map_or_else(|| Ok(released::labs()), |entries| labs(text, entries))?;
    if let Some(first) = &file.first_lab
        && !labs.iter().any(|lab| lab.id == *first.get_ref())
    {
        return Err(CatalogError::at(text, first.span(), format!("there is no lab \"{}\"", first.get_ref())));
    }
    let first_lab = file.first_lab.map(Spanned::into_inner);
    let prerequisites = prerequisites(text, &file.stage)?;
    let mut catalog = Catalog { policy: file.policy, labs, first_lab, stages: Vec::new(), tests: Vec::new() };
    for (stage, prerequisites) in file.stage.into_iter().zip(prerequisites) {
        let precautions = stage.checkpoint_precautions.or(file.checkpoint_defaults.precautions);
        for entry in &stage.checkpoints {
            let defaults = Defaults { precautions, ..file.checkpoint_defaults };
            entry.add_to(&mut catalog, text, defaults, stage.id.get_ref(), true)?;
        }
        for entry in &stage.tests {
            entry.add_to(&mut catalog, text, stage.defaults, stage.id.get_ref(), false)?;
        }
        stage.check_owning_tasks(text)?;
        let place = stage.id.span();
        let mistake = |mistake| CatalogError::at(text, place, mistake);
        let stage = stage.of(&catalog.labs, prerequisites).map_err(mistake.clone())?;
        if let Some(task) = task_without_test(&catalog, &stage.id) {
            return Err(mistake(format!("no test passes after task {task}")));
        }
        catalog.stages.push(stage);
    }
    Ok(catalog)
}

/// For each stage, all that it builds on. A course may have deleted one of the kit's own stages that another one names.
fn prerequisites(text: &str, stages: &[StageEntry]) -> Result<Vec<BTreeSet<String>>, CatalogError> {
    let mut known: BTreeSet<&str> = released::standard_stages().collect();
    known.extend(stages.iter().map(|stage| stage.id.get_ref().as_str()));
    let mut direct: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for &id in &known {
        direct.insert(id, known.iter().copied().filter(|other| released::builds_on(id, other)).collect());
    }
    for stage in stages {
        let Some(names) = &stage.builds_on else { continue };
        if let Some(name) = names.iter().find(|name| !known.contains(name.get_ref().as_str())) {
            let mistake = format!("there is no stage \"{}\"", name.get_ref());
            return Err(CatalogError::at(text, name.span(), mistake));
        }
        direct.insert(stage.id.get_ref(), names.iter().map(|name| name.get_ref().as_str()).collect());
    }
    let mut all = Vec::new();
    for StageEntry { id, .. } in stages {
        let mut found = BTreeSet::new();
        let mut pending = direct[id.get_ref().as_str()].clone();
        while let Some(next) = pending.pop() {
            if found.insert(next.to_owned()) {
                pending.extend(&direct[next]);
            }
        }
        if found.contains(id.get_ref()) {
            let mistake = "this stage builds on itself; check `builds_on` here and in its prerequisites";
            return Err(CatalogError::at(text, id.span(), mistake.into()));
        }
        all.push(found);
    }
    Ok(all)
}

/// Converts the file's lab entries. Each lab may build on an earlier one.
fn labs(text: &str, entries: Vec<LabEntry>) -> Result<Vec<Lab>, CatalogError> {
    let mut labs: Vec<Lab> = Vec::new();
    for entry in entries {
        if let Some(below) = &entry.builds_on
            && !labs.iter().any(|lab| lab.id == *below.get_ref())
        {
            let mistake = format!("there is no lab \"{}\" before this one", below.get_ref());
            return Err(CatalogError::at(text, below.span(), mistake));
        }
        labs.push(entry.into());
    }
    Ok(labs)
}

impl StageEntry {
    /// A test with `belongs_to` involves two tasks. Each needs another checkpoint, whose pass shows that it is started.
    fn check_owning_tasks(&self, text: &str) -> Result<(), CatalogError> {
        for entry in self.checkpoints.iter().chain(&self.tests) {
            let Some(owner) = entry.belongs_to else { continue };
            let error = |message| Err(CatalogError::at(text, entry.name.span(), message));
            let Some(first) = entry.task else {
                return error("a test with `belongs_to` also needs `task`".into());
            };
            for task in [owner, first] {
                let is_own =
                    |other: &TestEntry| other.task == Some(task) && other.belongs_to.unwrap_or(task) == task;
                if !self.checkpoints.iter().any(is_own) {
                    return error(format!(
                        "the stage needs a checkpoint with `task = {task}` and no `belongs_to`"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Validates the entry and converts it to a stage. A stage's id begins with its lab's id.
    fn of(self, labs: &[Lab], prerequisites: BTreeSet<String>) -> Result<Stage, String> {
        let StageEntry { id, title, chapter, file, binary, package, optional, scope, requires, .. } = self;
        let id = id.into_inner();
        let Some(lab) = labs.iter().find(|lab| lab.id == lab_of(&id)) else {
            return Err(format!("there is no lab \"{}\"", lab_of(&id)));
        };
        let file = file.or_else(|| Some(format!("{}.rs", lab.modules.first()?))).unwrap_or_default();
        let of_lab = if lab.builds_on.is_some() { Scope::Service } else { Scope::Snapshots };
        let scope = scope.or(released::scope(&id)).unwrap_or(of_lab);
        let package = released::package(package);
        let requires = requires.unwrap_or_else(|| released::requires(&id));
        let is_name = |name: &str| {
            !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
        };
        if let Some(wrong) = requires.iter().find(|requirement| !requirement.flag.split("::").all(is_name)) {
            return Err(format!("the flag '{}' is not the path of a constant", wrong.flag));
        }
        Ok(Stage {
            id,
            title,
            chapter,
            file,
            binary,
            package,
            is_optional: optional,
            prerequisites,
            scope,
            requires,
        })
    }
}

impl TestEntry {
    /// Adds the test to a catalogue, using `defaults` for any fields that the entry omits.
    fn add_to(
        &self,
        catalog: &mut Catalog,
        text: &str,
        defaults: Defaults,
        stage: &str,
        is_checkpoint: bool,
    ) -> Result<(), CatalogError> {
        let name = self.name.get_ref();
        let is_lowest_lab = catalog.up_to_lab(lab_of(stage)).len() == 1;
        let usual_faults =
            if is_checkpoint && is_lowest_lab { Faults::Scripted } else { released::faults(stage, name) };
        let precautions = self.precautions.or(defaults.precautions);
        let test = Test {
            id: format!("{stage}::{name}"),
            title: self.title.clone(),
            points: self.points.unwrap_or(defaults.points).0,
            seeds: self.seeds.unwrap_or(defaults.seeds),
            time_limit_s: self.time_limit_s.unwrap_or(defaults.time_limit_s),
            step_limit: self.step_limit.unwrap_or(defaults.step_limit),
            is_checkpoint,
            task: self.task,
            owning_task: self.belongs_to.or(self.task),
            is_own: false,
            faults: self.faults.unwrap_or(usual_faults),
            precautions: precautions.unwrap_or_else(|| released::precautions(stage, name)),
        };
        if let Some(mistake) = mistake_in(&test, catalog) {
            return Err(CatalogError::at(text, self.name.span(), mistake));
        }
        catalog.tests.push(test);
        Ok(())
    }
}

/// Checks a test for errors that the TOML parser cannot detect. `catalog` contains the preceding tests.
fn mistake_in(test: &Test, catalog: &Catalog) -> Option<String> {
    let is_of_name = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '_';
    let name = test.function();
    if !name.starts_with(|letter: char| letter.is_ascii_lowercase()) || !name.chars().all(is_of_name) {
        Some(format!("'{name}' is not a valid name for a test function"))
    } else if catalog.test(&test.id).is_some() {
        Some(format!("there are two tests called {}", test.id))
    } else if test.seeds == 0 {
        Some(format!("{} needs at least one seed", test.id))
    } else if test.task == Some(0) {
        Some("tasks are numbered from 1".into())
    } else if test.is_checkpoint && test.task.is_none() {
        Some(format!("{} needs the number of the task after which it can pass", test.id))
    } else {
        None
    }
}

/// The stage's first task that has no test but is followed by a task that has one.
fn task_without_test(catalog: &Catalog, stage: &str) -> Option<u32> {
    let tasks: BTreeSet<u32> = catalog.tests_of(stage).filter_map(|test| test.task).collect();
    (1..).zip(&tasks).find(|(expected, task)| expected != *task).map(|(expected, _)| expected)
}

#[cfg(test)]
mod tests {
    use super::{Catalog, CatalogError, Precautions, Scope, released};

    fn parse(text: &str) -> Result<Catalog, CatalogError> {
        Catalog::read(text)
    }

    const STAGE: &str = r#"checkpoint_defaults = { points = 1, seeds = 20, time_limit_s = 600, step_limit = 5_000 }

[[stage]]
id = "2a"
title = "leader election"
chapter = "2a.md"
file = "raft.rs"
binary = "raft_2a"
defaults = { points = 2, seeds = 30, time_limit_s = 300, step_limit = 9_000 }
checkpoints = [{ name = "vote_table", title = "one vote a term", task = 1 }]
tests = [
    { name = "re_election", title = "a new leader" },
"#;

    #[test]
    fn a_checkpoint_may_belong_to_another_task_of_its_stage() {
        let with = |fields: &str| {
            let more = format!(
                r#"task = 1 }}, {{ name = "b", title = "", task = 2 }}, {{ name = "c", title = "", {fields} }}"#
            );
            STAGE.replace("task = 1 }", &more) + "]"
        };
        let text = with("task = 1, belongs_to = 2");
        let catalog = parse(&text).unwrap();
        let test = catalog.test("2a::c").unwrap();
        assert_eq!((test.task, test.owning_task), (Some(1), Some(2)));
        for fields in ["task = 1, belongs_to = 3", "task = 3, belongs_to = 1"] {
            assert!(parse(&with(fields)).unwrap_err().message.contains("a checkpoint with `task = 3`"));
        }
    }

    #[test]
    fn a_test_has_the_defaults_of_its_kind_and_what_it_says_itself() {
        let own = r#"{ name = "held_votes", title = "late", points = 3, seeds = 4, time_limit_s = 5, step_limit = 6 }"#;
        let catalog = parse(&format!("{STAGE}    {own},\n]\n")).unwrap();
        let values = |id: &str| {
            let test = catalog.test(id).unwrap();
            (test.points, test.seeds, test.time_limit_s, test.step_limit, test.is_checkpoint)
        };
        let task = |id: &str| catalog.test(id).unwrap().task;
        assert_eq!((task("2a::vote_table"), task("2a::re_election")), (Some(1), None));
        assert_eq!(values("2a::vote_table"), (1, 20, 600, 5_000, true));
        assert_eq!(values("2a::re_election"), (2, 30, 300, 9_000, false));
        assert_eq!(values("2a::held_votes"), (3, 4, 5, 6, false));
    }

    #[test]
    fn a_mistake_is_told_with_its_line() {
        let refused = |entry: &str, mistake: &str| {
            let error = parse(&format!("{STAGE}    {entry},\n]\n")).unwrap_err().to_string();
            assert_eq!(error, format!("tests/catalog.toml, line 13: {mistake}: {entry},"));
        };
        refused(r#"{ name = "re_election", title = "again" }"#, "there are two tests called 2a::re_election");
        refused(r#"{ name = "vote_table", title = "again" }"#, "there are two tests called 2a::vote_table");
        refused(r#"{ name = "2a::x", title = "" }"#, "'2a::x' is not a valid name for a test function");
        refused(r#"{ name = "x", title = "", seeds = 0 }"#, "2a::x needs at least one seed");
        refused(r#"{ name = "x" }"#, "missing field `title`");
        refused(
            r#"{ name = "x", title = "", pionts = 2 }"#,
            "unknown field `pionts`, expected one of `name`, `title`, `points`, `seeds`, `time_limit_s`, `step_limit`, `precautions`, `task`, `belongs_to`, `faults`",
        );
        refused(r#"{ name = "x", title = "", task = 0 }"#, "tasks are numbered from 1");
        refused(
            r#"{ name = "x", title = "", points = 2.5 }"#,
            "points must be a whole number, such as 2; for half points, double all points",
        );
    }

    #[test]
    fn a_catalogue_without_labs_has_those_of_the_kits_it_was_written_for() {
        let catalog = parse(&format!("{STAGE}]\n")).unwrap();
        let mut known = crate::Catalog::load().unwrap().labs;
        known.truncate(2);
        known[1].modules.retain(|module| module != "labkv/src/lock");
        assert_eq!(catalog.labs, known, "those kits had no lock");
        assert_eq!(catalog.stages[0].package, "harness");
        assert!(!catalog.stages[0].is_optional);
    }

    #[test]
    fn a_lab_and_its_stages_find_what_they_build_on() {
        let lab = |id: &str, below: &str| {
            format!(
                "[[lab]]\nid = \"{id}\"\ntitle = \"T\"\ncrate = \"labtoy\"\nfiles = [\"labtoy/src/toy.rs\"]\n{below}"
            )
        };
        let two = lab("2", "");
        let (defaults, stage) = STAGE.split_once("[[stage]]").unwrap();
        let mistake =
            |labs: &str| parse(&format!("{defaults}{labs}[[stage]]{stage}]\n")).unwrap_err().to_string();
        assert_eq!(
            mistake(&lab("9", "builds_on = \"2\"\n")),
            "tests/catalog.toml, line 8: there is no lab \"2\" before this one: builds_on = \"2\""
        );
        assert_eq!(mistake(&lab("9", "")), "tests/catalog.toml, line 9: there is no lab \"2\": id = \"2a\"");
        let labs = format!("{two}{}", lab("9", "builds_on = \"2\"\n"));
        let catalog = parse(&format!("{defaults}{labs}[[stage]]{stage}]\n")).unwrap();
        let ids = |lab: &str| catalog.up_to_lab(lab).iter().map(|lab| lab.id.clone()).collect::<Vec<_>>();
        assert_eq!((ids("2"), ids("9")), (vec!["2".to_owned()], vec!["2".to_owned(), "9".to_owned()]));
    }

    #[test]
    fn the_labs_below_the_first_are_provided() {
        let with = |line: &str| parse(&format!("{line}\n{STAGE}]\n"));
        let provided = |line: &str| with(line).unwrap().provided_labs().len();
        assert_eq!([provided(""), provided("first_lab = \"2\""), provided("first_lab = \"3\"")], [0, 0, 1]);
        assert_eq!(with("first_lab = \"7\"").unwrap_err().message, "there is no lab \"7\"");
    }

    #[test]
    fn a_new_stage_has_the_whole_scope_of_its_lab() {
        let scope = |id: &str, field: &str| {
            let stage = STAGE.replace("id = \"2a\"", &format!("id = \"{id}\"\n{field}"));
            parse(&format!("{stage}]\n")).unwrap().stages[0].scope
        };
        assert_eq!(scope("2f", ""), Scope::Snapshots, "its storms must submit commands");
        assert_eq!(scope("3f", ""), Scope::Service);
        assert_eq!(scope("2f", "scope = \"logs\""), Scope::Logs);
    }

    #[test]
    fn released_catalogues_get_the_same_scopes_and_requirements() {
        for stage in crate::Catalog::load().unwrap().stages {
            if let Some(scope) = released::scope(&stage.id) {
                assert_eq!(scope, stage.scope, "{}", stage.id);
            }
            let requires = released::requires(&stage.id);
            assert!(requires.is_empty() || requires == stage.requires, "{}", stage.id);
        }
        assert_eq!(parse(&format!("{STAGE}]\n")).unwrap().stages[0].scope, Scope::Elections);
    }

    #[test]
    fn a_lab_has_the_extensions_that_it_lists_or_those_of_released_kits() {
        let extensions = |id: &str, field: &str| {
            let lab = format!("[[lab]]\nid = \"{id}\"\ntitle = \"\"\ncrate = \"\"\nfiles = []\n{field}");
            let raft = "[[lab]]\nid = \"2\"\ntitle = \"\"\ncrate = \"\"\nfiles = []\n";
            parse(&format!("{STAGE}]\n{raft}{lab}")).unwrap().lab(id).unwrap().extensions.join(" ")
        };
        assert_eq!(extensions("9", "extensions = [\"9b\"]"), "9b");
        assert_eq!(extensions("9", ""), "");
        assert_eq!(extensions("4", "extensions = []"), "");
        assert_eq!(extensions("4", ""), "4d 4e 4f");
    }

    #[test]
    fn a_stage_builds_on_what_it_names_or_else_as_in_released_kits() {
        let needs = |stages: &[(&str, &str)]| {
            let (defaults, stage) = STAGE.split_once("[[stage]]").unwrap();
            let mut text = defaults.to_owned();
            for (id, field) in stages {
                text += &format!("[[stage]]{}]\n{field}\n", stage.replace("\"2a\"", &format!("\"{id}\"")));
            }
            let catalog = parse(&text).map_err(|error| error.message)?;
            let all: Vec<String> = catalog.stages[0].prerequisites.iter().cloned().collect();
            Ok::<_, String>(all.join(" "))
        };
        assert_eq!(needs(&[("3c", "")]).unwrap(), "2a 2b 2c 2d 2e 3a 3b");
        assert_eq!(needs(&[("2y", ""), ("2x", "")]).unwrap(), "2a 2b 2c 2d 2x");
        assert_eq!(needs(&[("2x", r#"builds_on = ["2b"]"#)]).unwrap(), "2a 2b");
        assert_eq!(needs(&[("2x", "builds_on = []")]).unwrap(), "");
        let chain = [("3x", r#"builds_on = ["2x"]"#), ("2x", r#"builds_on = ["2e"]"#)];
        assert_eq!(needs(&chain).unwrap(), "2a 2b 2c 2d 2e 2x");
        assert_eq!(needs(&[("2x", r#"builds_on = ["2w"]"#)]).unwrap_err(), "there is no stage \"2w\"");
        let cycle = [("2x", ""), ("2d", r#"builds_on = ["2x"]"#)];
        assert!(needs(&cycle).unwrap_err().contains("builds on itself"));
    }

    #[test]
    fn a_flag_must_be_a_path() {
        let requires = "requires = [{ flag = \"has reads\", file = \"\", todo = \"\" }]";
        let error = parse(&format!("{STAGE}]\n{requires}\n")).unwrap_err();
        assert_eq!(error.message, "the flag 'has reads' is not the path of a constant");
    }

    #[test]
    fn an_optional_stage_is_selected_only_by_name_with_either_spelling() {
        for key in ["optional", "further"] {
            let catalog = |value: bool| parse(&format!("{STAGE}]\n{key} = {value}\n")).unwrap();
            assert!(catalog(true).select(&[]).unwrap().is_empty(), "{key}");
            assert_eq!(catalog(true).select(&["2a".into()]).unwrap().len(), 2, "{key}");
            assert_eq!(catalog(false).select(&[]).unwrap().len(), 2, "{key}");
        }
        let both = parse(&format!("{STAGE}]\noptional = true\nfurther = false\n")).unwrap_err();
        assert_eq!(both.message, "duplicate field `optional`");
    }

    #[test]
    fn after_each_task_a_test_passes() {
        let entry = r#"{ name = "x", title = "", task = 3 }"#;
        let error = parse(&format!("{STAGE}    {entry},\n]\n")).unwrap_err().to_string();
        assert_eq!(error, r#"tests/catalog.toml, line 4: no test passes after task 2: id = "2a""#);
    }

    #[test]
    fn precautions_come_from_the_test_then_its_stage_then_the_released_list() {
        let settings = |default: &str| {
            let limits = "points = 1, seeds = 1, time_limit_s = 1, step_limit = 1";
            let text = format!(
                r#"checkpoint_defaults = {{ {limits} }}
                [[stage]]
                id = "3a"
                title = ""
                chapter = ""
                binary = ""
                defaults = {{ {limits}{default} }}
                tests = [
                    {{ name = "basic", title = "" }},
                    {{ name = "our_own", title = "" }},
                    {{ name = "speed", title = "", precautions = "enforce" }},
                ]"#
            );
            let tests = parse(&text).unwrap().tests;
            tests.iter().map(|test| test.precautions == Precautions::Warn).collect::<Vec<bool>>()
        };
        assert_eq!(settings(""), [true, false, false]);
        assert_eq!(settings(r#", precautions = "warn""#), [true, true, false]);
        assert_eq!(settings(r#", precautions = "enforce""#), [false; 3]);
    }
}
