//! What an experiment consists of, and how it is run.

use std::ops::Range;
use std::time::Duration;

use labrpc::{Cause, Config, World};

/// Several designs that face the same workload and the same faults.
pub(crate) struct Experiment {
    pub(crate) name: &'static str,
    /// One line for the list of experiments.
    pub(crate) summary: &'static str,
    pub(crate) parameters: &'static [Parameter],
    /// The rows of the table. The naive design comes first.
    pub(crate) designs: &'static [(&'static str, Program)],
    /// The heading of each column, and the number of decimals that it shows.
    pub(crate) columns: &'static [(&'static str, usize)],
    /// The number of consecutive seeds over which each cell is averaged.
    pub(crate) runs: u64,
    pub(crate) view: View,
}

/// Runs one design in a fresh simulation. A program that breaks an invariant ends with [`World::fail`].
pub(crate) type Program = fn(&World, &Settings) -> Outcome;

/// A number that the command line can change: `--NAME VALUE`.
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    pub(crate) meaning: &'static str,
    pub(crate) default: u64,
    pub(crate) min: u64,
    pub(crate) max: u64,
}

impl Parameter {
    pub(crate) const fn new(
        name: &'static str,
        default: u64,
        [min, max]: [u64; 2],
        meaning: &'static str,
    ) -> Parameter {
        Parameter { name, meaning, default, min, max }
    }
}

/// The picture that explains an experiment best.
pub(crate) enum View {
    /// A chart with one line for each design, from [`Outcome::series`]. These are the labels of its axes.
    Chart { x: &'static str, y: &'static str },
    /// A chart over time, in which a period is shaded.
    Timeline { y: &'static str, period: fn(&Settings) -> Period },
    /// A space-time diagram of one design's run.
    Trace,
}

/// The name of a fault, and when it is in effect.
pub(crate) type Period = (&'static str, Range<Duration>);

/// What one run has measured.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outcome {
    /// One value for each column.
    pub(crate) cells: Vec<f64>,
    /// The points of this design's line in a chart.
    pub(crate) series: Vec<(f64, f64)>,
}

/// The value of each of an experiment's parameters.
#[derive(Clone, Debug)]
pub(crate) struct Settings(Vec<(&'static str, u64)>);

impl Settings {
    /// The value of a parameter, which the experiment must have declared.
    pub(crate) fn get(&self, name: &str) -> u64 {
        self.0.iter().find(|(known, _)| *known == name).expect("the experiment declares this parameter").1
    }

    /// The value of a parameter that is in milliseconds.
    pub(crate) fn millis(&self, name: &str) -> Duration {
        Duration::from_millis(self.get(name))
    }

    /// The value of a parameter that is in percent, as a probability.
    pub(crate) fn share(&self, name: &str) -> f64 {
        self.get(name) as f64 / 100.0
    }

    /// Returns these settings with one parameter changed.
    pub(crate) fn with(mut self, name: &str, value: u64) -> Settings {
        self.0
            .iter_mut()
            .find(|(known, _)| *known == name)
            .expect("the experiment declares this parameter")
            .1 = value;
        self
    }
}

/// The results of one design.
#[derive(Debug)]
pub(crate) struct Row {
    /// The mean of each column over the runs without a violation, and the series of the first of them. `None` if there
    /// was no such run.
    pub(crate) outcome: Option<Outcome>,
    /// The seed and the message of each run that broke an invariant.
    pub(crate) violations: Vec<(u64, String)>,
}

impl Experiment {
    pub(crate) fn defaults(&self) -> Settings {
        Settings(self.parameters.iter().map(|parameter| (parameter.name, parameter.default)).collect())
    }

    /// Runs a design on [`Experiment::runs`] seeds, starting with `seed`.
    ///
    /// # Errors
    ///
    /// If a run ends in a panic or exceeds a limit of the simulator, which means that the program has a bug.
    pub(crate) fn measure(&self, program: Program, settings: &Settings, seed: u64) -> Result<Row, String> {
        let (mut outcomes, mut violations) = (Vec::new(), Vec::new());
        for seed in (0..self.runs).map(|run| seed.wrapping_add(run)) {
            let settings = settings.clone();
            match labrpc::run(&Config::new(seed), move |world| program(&world, &settings)).outcome {
                Ok(outcome) => outcomes.push(outcome),
                Err(failure) => match failure.cause {
                    Cause::Stopped { message } => violations.push((seed, message)),
                    _ => return Err(format!("{} failed on seed {seed}: {failure}", self.name)),
                },
            }
        }
        let mean =
            |column: usize| outcomes.iter().map(|one| one.cells[column]).sum::<f64>() / outcomes.len() as f64;
        let averaged =
            |first: &Outcome| Outcome { cells: (0..self.columns.len()).map(mean).collect(), ..first.clone() };
        Ok(Row { outcome: outcomes.first().map(averaged), violations })
    }
}

/// The seeds on which the book's claims are tested. CI also runs all ten, by setting `LAB_LONG_TESTS`.
#[cfg(test)]
pub(crate) fn test_seeds() -> std::ops::RangeInclusive<u64> {
    1..=if std::env::var_os("LAB_LONG_TESTS").is_some() { 10 } else { 1 }
}

#[cfg(test)]
impl Experiment {
    /// Runs the design called `design`.
    pub(crate) fn row(&self, design: &str, settings: &Settings, seed: u64) -> Row {
        let (_, program) =
            self.designs.iter().find(|(name, _)| *name == design).expect("there is such a design");
        self.measure(*program, settings, seed).expect("the program has no bug")
    }

    /// Runs a design, and returns the cells of the named columns.
    pub(crate) fn cells<const N: usize>(
        &self,
        design: &str,
        settings: &Settings,
        seed: u64,
        columns: [&str; N],
    ) -> [f64; N] {
        let Row { outcome, violations } = self.row(design, settings, seed);
        assert_eq!(violations, []);
        let place = |column| {
            self.columns.iter().position(|(name, _)| *name == column).expect("there is such a column")
        };
        columns.map(|column| outcome.as_ref().expect("a run has finished").cells[place(column)])
    }
}
