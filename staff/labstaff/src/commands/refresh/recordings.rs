//! The recorded runs in the book and their diagrams, as listed in `handouts/runs.toml`.

use std::fs;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use lab::run::traces::PackedTrace;
use labtrace::{Row, seconds};
use serde::Deserialize;

use super::student::{SKELETON, Student};

const LIST: &str = "handouts/runs.toml";

/// The paths of the run and diagram folders within the kit.
const RUNS: &str = "handouts/runs";
const PICTURES: &str = "handouts/src/pictures";

/// A run to record.
#[derive(Debug)]
pub(super) enum Recording {
    Test(TestRun),
    Story(Story),
    Experiment(Experiment),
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
        let result = kit.target().join("lab/experiment");
        let (out, file) = (picture.to_string_lossy(), result.to_string_lossy());
        let seed = self.seed.map(|seed| seed.to_string());
        let mut command = vec!["lab", "experiment", &self.name, "--out", &file];
        command.extend(self.design.iter().flat_map(|design| ["--design", design]));
        command.extend(seed.iter().flat_map(|seed| ["--seed", seed]));
        command.extend(self.options.split_whitespace());
        student.cargo(SKELETON, &command)?;
        if let Some([from, to]) = &self.picture {
            student.cargo(SKELETON, &["lab", "draw", &file, "--from", from, "--to", to, "--out", &out])?;
            return Ok(());
        }
        match fs::read(&result).map_err(|error| Error::file("read", &result, &error))? {
            chart if chart.starts_with(b"<svg") => disk::write(&picture, chart),
            _ => Err(Error::Kit(format!("{LIST}: {} gives a trace, so it needs `picture`", self.name))),
        }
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
}

impl Recording {
    /// All runs in the list.
    pub(super) fn read_all(kit: &Kit) -> Result<Vec<Recording>, Error> {
        let path = kit.root().join(LIST);
        let text = fs::read_to_string(&path).map_err(|error| Error::file("read", &path, &error))?;
        let list: List = toml::from_str(&text).map_err(|error| Error::Kit(format!("{LIST}: {error}")))?;
        let stories = list.story.into_iter().map(Recording::Story);
        let experiments = list.experiment.into_iter().map(Recording::Experiment);
        Ok(list.run.into_iter().map(Recording::Test).chain(stories).chain(experiments).collect())
    }

    pub(super) fn name(&self) -> &str {
        match self {
            Recording::Test(TestRun { name, .. })
            | Recording::Story(Story { name, .. })
            | Recording::Experiment(Experiment { name, .. }) => name,
        }
    }

    /// Repeats the run, and writes its trace and its diagram.
    pub(super) fn make(&self, kit: &Kit, student: &mut Student<'_>) -> Result<(), Error> {
        let path = kit.root().join(RUNS).join(format!("{}.trace", self.name()));
        let file = path.to_string_lossy();
        let (work, picture) = match self {
            Recording::Test(TestRun { work, test, seed, picture, .. }) => {
                let seed = seed.to_string();
                student.cargo(work, &["lab", "trace", test, "--seed", &seed, "--save", &file])?;
                (work.as_str(), picture)
            }
            Recording::Story(Story { name, experiment, picture }) => {
                student
                    .cargo(SKELETON, &["lab", "experiment", experiment, "--design", name, "--out", &file])?;
                // The book calls the run by its design alone.
                let (_, mut trace) = PackedTrace::read(&path)?;
                trace.run.test.clone_from(name);
                PackedTrace::of(&trace.write()).write(&path)?;
                (SKELETON, picture)
            }
            Recording::Experiment(experiment) => return experiment.draw(kit, student),
        };
        if let Some([from, to]) = picture {
            let picture = kit.root().join(PICTURES).join(format!("{}.svg", self.name()));
            let out = picture.to_string_lossy();
            student.cargo(work, &["lab", "draw", &file, "--from", from, "--to", to, "--out", &out])?;
        }
        Ok(())
    }
}
