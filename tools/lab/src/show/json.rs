//! Grades as JSON.

use labgrading::{Outcome, Test};
use serde_json::{Value, json};

use crate::error::Error;
use crate::exit::FAILED;
use crate::kit::Code;
use crate::run::grade::{Grade, Grades};
use crate::run::process::{SeedRun, TestRun};

/// All grades as a single JSON object. `changed` are the edited files of the kit, if they are known.
pub(crate) fn whole(grades: &Grades, code: Code, changed: Option<&[String]>) -> Value {
    json!({
        "schema": "raftlab/grades/1",
        "kit_version": env!("CARGO_PKG_VERSION"),
        "code": code.name,
        "points": grades.points(),
        "max_points": grades.max_points(),
        "not_judged": grades.not_judged(),
        "error": null,
        "changed_kit_files": changed,
        "tests": tests_json(grades),
    })
}

/// The same object, if none of the `tests` could be built. It has points only if the student's code is at fault.
pub(crate) fn unbuilt(
    tests: &[&Test],
    code: Code,
    error: &Error,
    reason: &str,
    changed: Option<&[String]>,
) -> Value {
    let (kind, summary) = match error {
        _ if error.exit_code() != FAILED => ("kit-trouble", "the kit or the machine failed"),
        Error::Refused(_) | Error::NotRepeatable(_) => ("not-allowed", "the code was rejected"),
        _ => ("does-not-compile", "the code does not compile"),
    };
    let not_run = |test: &&Test| Grade {
        test: (*test).clone(),
        seeds: Vec::new(),
        run: TestRun::not_run(test, summary),
        partial: None,
    };
    let mut object = whole(&Grades(tests.iter().map(not_run).collect()), code, changed);
    object["error"] = json!({ "kind": kind, "text": reason });
    if error.exit_code() != FAILED {
        object["points"] = Value::Null;
        object["tests"] = json!([]);
    }
    object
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
