//! PrairieLearn's `results.json`, as described in its documentation on external grading.

use serde_json::{Value, json};

use super::input::{Graded, TestResult};

/// The limit on the combined size of all reports. PrairieLearn rejects files larger than 1 MB.
const REPORTS_MAX: usize = 800_000;

pub(super) fn results(graded: &Graded) -> Value {
    let failed = graded.judged().filter(|test| !test.report().is_empty()).count();
    let room = REPORTS_MAX / (failed + 1);
    let mut results = json!({
        // A submission that does not compile does not cost an attempt.
        "gradable": (graded.status == "graded" || !graded.corrections.adjustments.is_empty()) && graded.share().is_some(),
        "output": clipped(&graded.output(), room),
        "tests": graded.judged().map(|each| test(each, room)).collect::<Vec<_>>(),
    });
    if let Some(share) = graded.share() {
        results["score"] = share.into();
    }
    results
}

fn test(test: &TestResult, room: usize) -> Value {
    json!({
        "name": test.id,
        "description": test.title,
        "points": test.points,
        "max_points": test.max_points,
        "output": clipped(test.report(), room),
    })
}

/// Truncates `text` to fit in `room` bytes, even when each newline is escaped as two bytes.
fn clipped(text: &str, room: usize) -> String {
    let room = room / 2;
    if text.len() <= room {
        return text.into();
    }
    let end =
        text.char_indices().map(|(place, _)| place).take_while(|place| *place <= room).last().unwrap_or(0);
    format!("{}\n... and more", &text[..end])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::exports::examples;

    #[test]
    fn the_score_is_a_share_and_what_does_not_compile_costs_no_attempt() {
        let [ann, bob] = [0, 1].map(|place| results(&examples()[place]));
        assert_eq!((&ann["score"], &ann["gradable"]), (&0.6.into(), &true.into()));
        assert_eq!((&bob["score"], &bob["gradable"]), (&0.0.into(), &false.into()));
        assert_eq!(ann["tests"].as_array().unwrap().len(), 2);
    }

    #[test]
    fn however_long_the_reports_the_file_stays_below_the_limit() {
        let mut graded = examples().remove(0);
        let long = serde_json::json!({
            "id": "x", "points": 0, "max_points": 1, "report": "long\n".repeat(100_000),
        });
        graded.tests = (0..200).map(|_| serde_json::from_value(long.clone()).unwrap()).collect();
        assert!(results(&graded).to_string().len() < 1_000_000);
    }
}
