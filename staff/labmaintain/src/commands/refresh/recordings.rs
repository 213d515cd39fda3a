//! The recorded runs in the book, their diagrams and its animations, as listed in `handouts/runs.toml`.

use std::fs;
use std::path::Path;

use lab::Error;
use lab::build::scenario::Subject;
use lab::kit::Kit;
use lab::os::disk;
use lab::run::traces::PackedTrace;
use laboutput::Kind;
use labtrace::{Row, seconds};
use serde::Deserialize;
use serde_json::Value;

use super::student::{COMPLETE, SKELETON, Student};

const LIST: &str = "handouts/runs.toml";

/// The paths of the run and diagram folders within the kit.
const RUNS: &str = "handouts/runs";
const PICTURES: &str = "handouts/src/pictures";

/// The folders of the book's scenarios, and of their recordings.
const SCENARIOS: &str = "handouts/scenarios";
const ANIMATIONS: &str = "handouts/src/animations";

/// A run to record.
#[derive(Debug)]
pub(super) enum Recording {
    Test(TestRun),
    Story(Story),
    Experiment(Experiment),
    Animation(Animation),
}

/// A test run.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TestRun {
    name: String,
    /// The code under test: `complete`, or a bug.
    work: String,
    test: String,
    seed: u64,
    /// The diagram's start and end times, if the run has a diagram.
    picture: Option<[String; 2]>,
}

/// A run of one design of an experiment, whose trace the book includes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Story {
    /// The design.
    name: String,
    experiment: String,
    /// The diagram's start and end times, if the run has a diagram.
    picture: Option<[String; 2]>,
}

/// The picture of an experiment: its chart, or a diagram of one design's run.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Experiment {
    name: String,
    design: Option<String>,
    seed: Option<u64>,
    /// Further options of `cargo lab experiment`.
    #[serde(default)]
    options: String,
    /// The diagram's start and end times. A chart has none.
    picture: Option<[String; 2]>,
}

impl Experiment {
    /// Writes the picture. The book does not include the trace, because readers can repeat the run.
    fn draw(&self, kit: &Kit, student: &mut Student<'_>) -> Result<(), Error> {
        let picture = kit.root().join(PICTURES).join(format!("experiment-{}.svg", self.name));
        let seed = self.seed.map(|seed| seed.to_string());
        let mut command = vec!["lab", "experiment", &self.name];
        command.extend(self.design.iter().flat_map(|design| ["--design", design]));
        command.extend(seed.iter().flat_map(|seed| ["--seed", seed]));
        command.extend(self.options.split_whitespace());
        command.push("--out");
        let Some(times) = &self.picture else {
            return generate(student, SKELETON, &command, Kind::Diagram, &picture);
        };
        let trace = kit.target().join("lab/experiment");
        generate(student, SKELETON, &command, Kind::Trace, &trace)?;
        draw(student, SKELETON, &trace, times, &picture)
    }
}

/// Runs a command that lacks only its output file, and stores that output in `file` without its signature. The
/// book's files are sources, which no command may take for its own output.
fn generate(
    student: &mut Student<'_>,
    work: &str,
    command: &[&str],
    kind: Kind,
    file: &Path,
) -> Result<(), Error> {
    let folder = tempfile::tempdir().map_err(|error| Error::file("create", &std::env::temp_dir(), &error))?;
    let output = folder.path().join("output");
    student.cargo(work, &[command, &[&output.to_string_lossy()]].concat())?;
    let signed = fs::read(&output).map_err(|error| Error::file("read", &output, &error))?;
    let wrong_kind = || {
        let command = command.join(" ");
        Error::Kit(format!("{LIST}: `cargo {command}` wrote another kind of file; a trace needs `picture`"))
    };
    disk::write(file, kind.verify(&signed).ok_or_else(wrong_kind)?)?;
    if kind == Kind::Trace { remove_steps(file) } else { Ok(()) }
}

/// Removes a trace's steps. They are four fifths of its size, and of no use without the reference's source.
fn remove_steps(file: &Path) -> Result<(), Error> {
    let (_, mut trace) = PackedTrace::read(file)?;
    match trace.steps.take() {
        Some(_) => PackedTrace::of(&trace.write()).write(file),
        None => Ok(()),
    }
}

/// Draws the part of a trace between two times.
fn draw(
    student: &mut Student<'_>,
    work: &str,
    trace: &Path,
    [from, to]: &[String; 2],
    picture: &Path,
) -> Result<(), Error> {
    let command = ["lab", "draw", &trace.to_string_lossy(), "--from", from, "--to", to, "--out"];
    generate(student, work, &command, Kind::Diagram, picture)
}

/// A run of a scenario, which the book plays.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Animation {
    name: String,
    /// The scenario, if it has a different name.
    scenario: Option<String>,
    /// The bug to run instead of correct code.
    bug: Option<String>,
}

impl Animation {
    /// Writes the run as a script, because a page that is opened from a file cannot fetch JSON.
    fn record(&self, kit: &Kit, student: &mut Student<'_>) -> Result<(), Error> {
        let Animation { name, scenario, bug } = self;
        let file = kit.root().join(SCENARIOS).join(format!("{}.scenario", scenario.as_ref().unwrap_or(name)));
        let text = fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))?;
        let run = student.runner(bug.as_deref().unwrap_or(COMPLETE), Subject::of(&text))?.run(name, &text)?;
        let mut run: Value = serde_json::from_str(&run).unwrap_or_else(|_| run.into());
        let Some(trace) = run.get_mut("trace").and_then(Value::as_object_mut) else {
            return Err(Error::Kit(format!("{} is malformed: {run}", file.display())));
        };
        // As in `remove_steps`.
        trace.remove("steps");
        let script = format!(
            "// Generated by `cargo lab refresh {name}`.\n(globalThis.RECORDINGS ??= {{}})[{name:?}] = {run};\n"
        );
        disk::write(&kit.root().join(ANIMATIONS).join(format!("{name}.js")), script)
    }
}

/// The time of the first event on `node` whose description starts with `text`, in seconds.
pub(super) fn moment(kit: &Kit, run: &str, node: &str, text: &str) -> Result<Option<String>, Error> {
    let (_, trace) = PackedTrace::read(&kit.root().join(RUNS).join(format!("{run}.trace")))?;
    let rows = trace.rows();
    let is_meant =
        |row: &&Row<'_>| trace.names[row.node] == node && row.describe(&trace.names).starts_with(text);
    Ok(rows.iter().find(is_meant).map(|row| seconds(row.at)))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct List {
    run: Vec<TestRun>,
    story: Vec<Story>,
    #[serde(default)]
    experiment: Vec<Experiment>,
    #[serde(default)]
    animation: Vec<Animation>,
}

impl Recording {
    /// All runs in the list.
    pub(super) fn read_all(kit: &Kit) -> Result<Vec<Recording>, Error> {
        let path = kit.root().join(LIST);
        let text = fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))?;
        let list: List = toml::from_str(&text).map_err(|error| Error::Kit(format!("{LIST}: {error}")))?;
        let stories = list.story.into_iter().map(Recording::Story);
        let experiments = list.experiment.into_iter().map(Recording::Experiment);
        let animations = list.animation.into_iter().map(Recording::Animation);
        Ok(list
            .run
            .into_iter()
            .map(Recording::Test)
            .chain(stories)
            .chain(experiments)
            .chain(animations)
            .collect())
    }

    pub(super) fn name(&self) -> &str {
        match self {
            Recording::Test(TestRun { name, .. })
            | Recording::Story(Story { name, .. })
            | Recording::Experiment(Experiment { name, .. })
            | Recording::Animation(Animation { name, .. }) => name,
        }
    }

    /// Repeats the run, and writes its trace and its diagram.
    pub(super) fn make(&self, kit: &Kit, student: &mut Student<'_>) -> Result<(), Error> {
        let path = kit.root().join(RUNS).join(format!("{}.trace", self.name()));
        let (work, picture) = match self {
            Recording::Test(TestRun { work, test, seed, picture, .. }) => {
                let seed = seed.to_string();
                generate(
                    student,
                    work,
                    &["lab", "trace", test, "--seed", &seed, "--save"],
                    Kind::Trace,
                    &path,
                )?;
                (work.as_str(), picture)
            }
            Recording::Story(Story { name, experiment, picture }) => {
                let command = ["lab", "experiment", experiment, "--design", name, "--out"];
                generate(student, SKELETON, &command, Kind::Trace, &path)?;
                // The book calls the run by its design alone.
                let (_, mut trace) = PackedTrace::read(&path)?;
                trace.run.test.clone_from(name);
                PackedTrace::of(&trace.write()).write(&path)?;
                (SKELETON, picture)
            }
            Recording::Experiment(experiment) => return experiment.draw(kit, student),
            Recording::Animation(animation) => return animation.record(kit, student),
        };
        let file = kit.root().join(PICTURES).join(format!("{}.svg", self.name()));
        picture.iter().try_for_each(|times| draw(student, work, &path, times, &file))
    }
}
