//! Classroom 50's `result.json` (schema `classroom50/result/v1`), as described in its wiki page on advanced
//! autograding. Its runner sets the environment variables read here and adds the submission's owner.

use lab::Error;
use serde_json::{Map, Value, json};

use super::input::{Graded, TestResult};
use crate::stderr::folded;

/// The fields that come from environment variables.
const FROM_VARIABLES: [(&str, &str); 6] = [
    ("classroom", "CLASSROOM"),
    ("assignment", "ASSIGNMENT"),
    ("submission", "SUBMISSION_TAG"),
    ("commit", "COMMIT_URL"),
    ("release", "RELEASE_URL"),
    ("review", "REVIEW_URL"),
];

/// The commit time. The runner fills in this field itself unless the variable is set.
const DATE: (&str, &str) = ("datetime", "COMMIT_TIME");

pub(super) fn result(graded: &Graded, variable: impl Fn(&str) -> Option<String>) -> Result<Value, Error> {
    let score = graded.score().ok_or_else(|| {
        Error::Kit(folded(&format!(
            "this format needs a score, but {} has none: {}",
            graded.name,
            graded.outcome()
        )))
    })?;
    let mut result = Map::from_iter([("schema".into(), "classroom50/result/v1".into())]);
    for (field, name) in FROM_VARIABLES {
        let value = variable(name).ok_or_else(|| {
            Error::Usage(format!("the variable {name} is not set. The runner of Classroom 50 sets it"))
        })?;
        result.insert(field.into(), value.into());
    }
    result.extend(variable(DATE.1).map(|date| (DATE.0.into(), date.into())));
    // The schema allows only whole numbers.
    result.insert("score".into(), (score.round() as u32).into());
    result.insert("max-score".into(), graded.full_points().into());
    result.insert("tests".into(), graded.judged().map(test).collect());
    Ok(result.into())
}

fn test(test: &TestResult) -> Value {
    json!({
        "test-name": test.id,
        "passed": test.passed,
        "score": test.points,
        "max-score": test.max_points,
        "output": test.report(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::exports::examples;

    #[test]
    fn the_runner_says_whose_it_is_and_scores_are_whole_numbers() {
        let result = result(&examples()[0], |name| Some(format!("the {name}"))).unwrap();
        assert_eq!(result["classroom"], "the CLASSROOM");
        assert_eq!((&result["score"], &result["max-score"]), (&3.into(), &5.into()));
        assert_eq!(
            result["tests"][1],
            json!({
                "test-name": "2a::re_election", "passed": false, "score": 0, "max-score": 2,
                "output": examples()[0].tests[1].report(),
            })
        );
    }

    #[test]
    fn outside_of_the_runner_the_missing_variable_is_named() {
        let set = |name: &str| (name == "CLASSROOM").then(String::new);
        assert!(result(&examples()[0], set).unwrap_err().to_string().contains("ASSIGNMENT is not set"));
    }
}
