//! The command line. Each experiment has its own options, one for each parameter.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, Command, value_parser};
use lab::Error;

use super::lesson::Lesson;
use crate::experiment::{Experiment, Parameter, Period, Program, Settings, View};
use crate::families::experiments;

pub(super) const COMMAND: &str = "cargo lab experiment";

/// The width of the output. It does not depend on the terminal, so that the output matches the book.
pub(super) const WIDTH: usize = 80;

const SEED: Parameter = Parameter::new("seed", 1, [0, u64::MAX], "The seed");

/// The Jaro-Winkler similarity above which a name is suggested.
const SIMILAR: f64 = 0.75;

/// What to run, and what to show.
pub(super) struct Arguments {
    pub(super) experiment: &'static Experiment,
    pub(super) settings: Settings,
    pub(super) seed: u64,
    pub(super) design: Option<String>,
    pub(super) view: bool,
    pub(super) no_open: bool,
    pub(super) out: Option<PathBuf>,
}

impl Arguments {
    pub(super) fn parse(experiment: &'static Experiment, words: &[OsString]) -> Result<Self, clap::Error> {
        let matches =
            command(experiment).try_get_matches_from(words).map_err(|error| with_tip(experiment, error))?;
        let value = |one: &Parameter| matches.get_one(one.name).copied().unwrap_or(one.default);
        let with = |settings: Settings, one: &Parameter| settings.with(one.name, value(one));
        Ok(Arguments {
            experiment,
            settings: experiment.parameters.iter().fold(experiment.defaults(), with),
            seed: value(&SEED),
            design: matches.get_one("design").cloned(),
            view: matches.get_flag("view"),
            no_open: matches.get_flag("no-open"),
            out: matches.get_one("out").cloned(),
        })
    }

    /// The labels of the chart's axes, or `None` if the picture is a trace.
    pub(super) fn axes(&self) -> Option<[&'static str; 2]> {
        match self.experiment.view {
            View::Chart { x, y } => Some([x, y]),
            View::Timeline { y, .. } => Some(["time (s)", y]),
            View::Trace => None,
        }
    }

    /// The period that the chart shades.
    pub(super) fn period(&self) -> Option<Period> {
        let View::Timeline { period, .. } = self.experiment.view else { return None };
        Some(period(&self.settings)).filter(|(_, times)| !times.is_empty())
    }

    /// The design that `--design` names, or else all of them.
    pub(super) fn designs(&self) -> impl Iterator<Item = (&'static str, Program)> {
        let designs = self.experiment.designs.iter().copied();
        designs.filter(|(name, _)| self.design.as_ref().is_none_or(|design| design == name))
    }
}

/// The experiment called `name`.
pub(super) fn find(name: &str) -> Result<&'static Experiment, Error> {
    if let Some(experiment) = experiments().find(|experiment| experiment.name == name) {
        return Ok(experiment);
    }
    let has_design = |one: &&Experiment| one.designs.iter().any(|(design, _)| *design == name);
    let similarity = |one: &Experiment| {
        let is_part = name.len() > 2 && one.name.contains(name);
        f64::from(is_part) + strsim::jaro_winkler(&name.to_lowercase(), one.name)
    };
    let nearest = experiments().max_by(|one, other| similarity(one).total_cmp(&similarity(other)));
    let problem = match (experiments().find(has_design), nearest.filter(|one| similarity(one) > SIMILAR)) {
        _ if name.starts_with('-') => format!("name an experiment before '{name}'"),
        (Some(owner), _) => format!("'{name}' is a design of the experiment '{}'", owner.name),
        (None, Some(nearest)) => format!("there is no experiment '{name}'; did you mean '{}'?", nearest.name),
        (None, None) => format!("there is no experiment '{name}'"),
    };
    Err(Error::Usage(format!("{problem}\n`{COMMAND}` lists the experiments")))
}

fn command(experiment: &'static Experiment) -> Command {
    let parameters = experiment.parameters.iter().map(|one| {
        let Parameter { meaning, default, min, max, .. } = one;
        let meaning = capitalized(meaning);
        number(one).help(format!("{meaning} [default: {default}; {min} to {max}]")).help_heading("Parameters")
    });
    let seed = match experiment.runs {
        1 => "The seed [default: 1]".into(),
        runs => format!("The first of {runs} consecutive seeds [default: 1]"),
    };
    let (shown, saved) = match experiment.view {
        View::Trace => {
            ("the trace of the first design, or of the one that --design names", "Save that trace")
        }
        _ => ("the chart", "Save the chart as SVG. With --design, save its trace, unless FILE ends in .svg"),
    };
    let lesson = Lesson::of(experiment);
    let designs = PossibleValuesParser::new(experiment.designs.iter().map(|(name, _)| {
        lesson.designs.get(*name).into_iter().fold(PossibleValue::new(name), PossibleValue::help)
    }));
    let option = |name: &'static str, help: &str| Arg::new(name).long(name).help(help.to_owned());
    let options = [
        number(&SEED).help(seed),
        option("design", "Run only this design:").value_name("NAME").value_parser(designs),
        option("view", &format!("In a browser, open {shown}")).action(ArgAction::SetTrue),
        option("no-open", "With --view: write the page and print its path without opening it")
            .action(ArgAction::SetTrue)
            .requires("view"),
        option("out", saved).value_name("FILE").value_parser(value_parser!(PathBuf)),
    ];
    let command = Command::new(experiment.name)
        .bin_name(format!("{COMMAND} {}", experiment.name))
        .no_binary_name(true)
        .about(capitalized(experiment.summary));
    command.args(options).args(parameters).max_term_width(WIDTH)
}

/// Adds the names of the parameters to the error for an unknown option.
fn with_tip(experiment: &Experiment, mut error: clap::Error) -> clap::Error {
    if error.kind() == ErrorKind::UnknownArgument {
        let names = experiment.parameters.iter().map(|one| format!(", --{}", one.name));
        let tip = format!("the settings are --seed{}", String::from_iter(names));
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

pub(super) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// The option that sets a parameter.
fn number(&Parameter { name, min, max, .. }: &Parameter) -> Arg {
    let parse = move |text: &str| {
        let value = text.parse::<u64>().ok().filter(|value| (min..=max).contains(value));
        value.ok_or_else(|| format!("expected an integer from {min} to {max}"))
    };
    Arg::new(name).long(name).value_name("N").allow_negative_numbers(true).value_parser(parse)
}
