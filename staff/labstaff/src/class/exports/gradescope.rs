//! Gradescope's `results.json`, as described in its documentation on autograder output.

use serde_json::{Value, json};

use super::input::{Graded, TestResult};

pub(super) fn results(graded: &Graded) -> Value {
    let mut output = graded.output_without_verdicts();
    if graded.score().is_none() && !graded.awaits_decision {
        output += "\n\nPlease submit only the archive from `cargo lab submit`.";
    }
    let mut results = json!({
        // Students see this at once, even if the tests are hidden until the grades are published.
        "output": output,
        "output_format": "text",
        "test_output_format": "text",
        // The grader's output is for the staff.
        "stdout_visibility": "hidden",
        "tests": graded.judged().map(test).collect::<Vec<_>>(),
    });
    // Without an explicit total, Gradescope would sum the tests and ignore late penalties and scaling.
    if let Some(score) = graded.score().filter(|_| graded.is_scaled()) {
        results["score"] = score.into();
    } else if graded.points != graded.tests.iter().map(|test| test.points).sum() {
        results["score"] = graded.points.into();
    }
    results
}

fn test(test: &TestResult) -> Value {
    json!({
        "name": test.name(),
        "score": test.points,
        "max_score": test.max_points,
        "status": if test.passed { "passed" } else { "failed" },
        "output": test.report(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::exports::examples;

    #[test]
    fn the_score_is_the_sum_of_the_tests_and_only_known_fields_are_there() {
        const FIELDS: [&str; 13] = [
            "execution_time",
            "extra_data",
            "leaderboard",
            "output",
            "output_format",
            "score",
            "stdout_visibility",
            "tests",
            "test_name_format",
            "test_output_format",
            "visibility",
            "max_score",
            "status",
        ];
        for graded in examples() {
            let results = results(&graded);
            let fields = results.as_object().unwrap();
            assert!(fields.keys().all(|field| FIELDS.contains(&field.as_str())), "{fields:?}");
            let tests = results["tests"].as_array().unwrap();
            let sum = |field: &str| tests.iter().map(|test| test[field].as_u64().unwrap()).sum::<u64>();
            assert_eq!(Some(sum("score") as u32), graded.points);
            assert_eq!(sum("max_score") as u32, graded.max_points);
        }
        let bob = results(&examples()[1]);
        assert_eq!(
            bob["output"],
            "does not compile: =error: expected `;`, found `}`\n\nerror: expected `;`, found `}`\n"
        );
        let ann = results(&examples()[0]);
        assert_eq!(ann["output"], "graded");
        assert_eq!(ann["tests"][0]["name"], "2a::initial_election: the servers elect a leader");
        assert_eq!(
            (&ann["tests"][0]["status"], &ann["tests"][1]["status"]),
            (&"passed".into(), &"failed".into())
        );
    }
}
