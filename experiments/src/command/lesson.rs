//! The text around a table: the scenario, the designs, and questions that the results answer. See `lessons.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::experiment::{Experiment, Row};

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Lesson {
    pub(super) scenario: String,
    pub(super) designs: BTreeMap<String, String>,
    pub(super) questions: Vec<Question>,
}

/// A question, the column that answers it, and when the answer is yes.
#[derive(Deserialize)]
pub(super) struct Question(String, pub(super) String, Condition);

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Condition {
    Above(f64),
    Below(f64),
    /// No other design has a lower value.
    Lowest,
}

impl Lesson {
    /// The lesson of an experiment. It is empty for one that a reader has added.
    pub(super) fn of(experiment: &Experiment) -> Lesson {
        let mut all: BTreeMap<String, Lesson> =
            toml::from_str(include_str!("../lessons.toml")).expect("lessons.toml is valid");
        all.remove(experiment.name).unwrap_or_default()
    }
}

impl Question {
    /// The question and its answer, or `None` if these rows cannot answer it.
    pub(super) fn answered(&self, experiment: &Experiment, rows: &[(&str, Row)]) -> Option<String> {
        let Question(text, column, condition) = self;
        let place = experiment.columns.iter().position(|(heading, _)| heading == column);
        let value = |row: &Row| match column.as_str() {
            "violations" => Some(row.violations.len() as f64),
            _ => Some(row.outcome.as_ref()?.cells[place?]),
        };
        let values = Vec::from_iter(rows.iter().filter_map(|(design, row)| Some((*design, value(row)?))));
        let lowest = values.iter().map(|(_, value)| *value).reduce(f64::min)?;
        let holds = |value| match *condition {
            Condition::Above(limit) => value > limit,
            Condition::Below(limit) => value < limit,
            Condition::Lowest => value == lowest,
        };
        let designs =
            Vec::from_iter(values.iter().filter(|(_, value)| holds(*value)).map(|(design, _)| *design));
        let answer = match condition {
            Condition::Lowest if values.len() == 1 => return None,
            Condition::Lowest => format!("With {}", listed(&designs)),
            _ if designs.is_empty() => "No".into(),
            _ if rows.len() == 1 => "Yes".into(),
            _ if designs.len() == rows.len() => "Yes, with every design".into(),
            _ => format!("Only with {}", listed(&designs)),
        };
        Some(format!("{text} {answer}."))
    }
}

fn listed(names: &[&str]) -> String {
    match names {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}
