//! Grades as JSON.

use labgrading::Outcome;
use serde_json::{Value, json};

use crate::kit::Code;
use crate::run::grade::Grades;
use crate::run::process::SeedRun;

/// All grades as a single JSON object.
pub(crate) fn whole(grades: &Grades, code: Code) -> Value {
    json!({
        "schema": "raftlab/grades/1",
        "kit_version": env!("CARGO_PKG_VERSION"),
        "code": code.name,
        "points": grades.points(),
        "max_points": grades.max_points(),
        "not_judged": grades.not_judged(),
        "tests": tests_json(grades),
    })
}

/// Converts each grade to JSON.
pub fn tests_json(grades: &Grades) -> Vec<Value> {
    grades
        .0
        .iter()
        .map(|grade| {
            let failure = grade.failure();
            json!({
                "id": grade.test.id,
                "title": grade.test.title,
                "points": grade.points(),
                "max_points": grade.max_points(),
                "judged": grade.is_judged(),
                "passed": failure.is_none(),
                "class": failure.map(|failure| failure.class),
                "cause": failure.map(|failure| &failure.cause),
                "summary": failure.map(|failure| &failure.summary),
                "report": failure.map(|failure| &failure.report),
                "warnings": grade.run.warnings,
                "failed_seed": grade.failed_seed(),
                "seeds": grade.run.seeds.iter().map(seed_json).collect::<Vec<_>>(),
            })
        })
        .collect()
}

fn seed_json(run: &SeedRun) -> Value {
    json!({
        "seed": run.seed,
        "passed": run.outcome == Outcome::Passed,
        "trace_hash": run.trace_hash,
        "virtual_ms": run.virtual_ms,
        "measures": run.measures,
    })
}
