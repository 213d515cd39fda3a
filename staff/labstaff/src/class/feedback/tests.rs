//! Tests that the feedback accounts for the grade, and reveals nothing else.

use labgrading::Policy;
use rand::{Rng, RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use serde::Deserialize;
use serde_json::{Value, json};

use super::*;
use crate::class::decisions::weights::Weights;
use crate::class::results_folder::result_file::ResultFile;
use crate::class::scores::corrections::Adjustment;
use crate::class::scores::deduction::{Deduction, HandedIn};
use crate::class::tests::samples::{kit_file, result_with};

fn failed(id: &str, rule: &str, seed: u64) -> Value {
    json!({
        "id": id, "points": 0, "max_points": 2, "class": "safety", "cause": rule, "rule": rule,
        "failed_seed": seed, "report": format!("FAIL {id}"),
    })
}

fn render(result: &Value) -> Document {
    feedback(
        &Report::deserialize(result).unwrap(),
        &Details::deserialize(result).unwrap(),
        Scaling::default(),
    )
}

/// The first cell and the number of each row, for each table. Numbers are in hundredths.
fn tables(document: &Document) -> Vec<Vec<(&str, i64)>> {
    let number = |cells: &[String]| cells.last().unwrap().split(' ').next().unwrap().parse::<f64>().unwrap();
    let tables = document.blocks.iter().filter_map(|block| match block {
        Block::Table { rows, totals, .. } => Some(rows.iter().chain(totals)),
        _ => None,
    });
    tables
        .map(|rows| rows.map(|cells| (&*cells[0], (number(cells) * 100.0).round() as i64)).collect())
        .collect()
}

/// The result of a test that is worth `weight` points. `draw` determines its verdict.
fn graded(id: &str, draw: u32, weight: u32) -> Value {
    let (mut test, passed) = (failed(id, &format!("rule {}", draw % 3), 1), draw % 29);
    let (class, points, maximum) = match draw % 7 {
        0 => (Some("safety"), 0, weight),
        1 => (Some("liveness"), weight * passed / 30, weight),
        2 => (Some("not-started"), 0, weight),
        3 => (Some("not-judged"), 0, 0),
        4 => return json!({ "id": id, "points": 0, "max_points": weight }),
        _ => (None, weight, weight),
    };
    test["passed"] = class.is_none().into();
    test["share"] = json!({ "passed": if draw % 7 < 2 { passed } else { 0 }, "asked": 30, "broke_safety": class == Some("safety") });
    (test["class"], test["points"], test["max_points"]) = (class.into(), points.into(), maximum.into());
    test
}

/// A random result, new weights for some of its tests, and the result of grading it again with those.
fn random_result(random: &mut impl Rng) -> (Value, Weights, Value) {
    let (mut tests, mut weights) = (vec![("2a::passes".to_owned(), 5, [1, 1])], json!({}));
    for number in 0..random.random_range(0..30) {
        let id = format!("{}::test_{number}", ["2a", "2b", "3a"][random.random_range(0..3)]);
        let mut points = [random.random_range(0..9); 2];
        if random.random_bool(0.3) {
            points[1] = random.random_range(0..5);
            weights[&id] = json!({ "original": points[0], "points": points[1] });
        }
        tests.push((id, random.random(), points));
    }
    let [before, after] = [0, 1].map(|version| {
        let mut result =
            result_with(tests.iter().map(|(id, draw, points)| graded(id, *draw, points[version])).collect());
        let unjudged = tests.iter().filter(|(_, draw, _)| draw % 7 == 3);
        result["not_judged"]["points"] = unjudged.map(|(.., points)| points[version]).sum::<u32>().into();
        result
    });
    (before, Weights::deserialize(weights).unwrap(), after)
}

#[test]
fn weights_give_the_points_of_a_regrade_and_a_released_result_gives_its_verdicts() {
    for seed in 0..500 {
        let (before, weights, after) = random_result(&mut Xoshiro256PlusPlus::seed_from_u64(seed));
        let mut report = Report::deserialize(&before).unwrap();
        for (weights, expected) in [(weights, after), (Weights::default(), before)] {
            let unscored = ResultFile::of(json!(report)).unwrap().unscored();
            report = Report::of(&unscored, report.deduction);
            weights.apply(&mut report, unscored.credit).unwrap();
            report.adjust(Vec::new());
            let mut expected = Report::deserialize(expected).unwrap();
            expected.corrections = report.corrections.clone();
            assert_eq!(json!(report), json!(expected), "seed {seed}");
        }
    }
}

#[test]
fn partial_credit_without_a_count_of_seeds_is_reweighted_only_if_that_is_exact() {
    let test = json!({ "id": "2a::slow", "points": 2, "max_points": 4, "class": "liveness" });
    let result = result_with(vec![test, graded("2a::passes", 5, 1)]);
    let points = [0, 2, 8].map(|points| {
        let weights =
            Weights::deserialize(json!({ "2a::slow": { "original": 4, "points": points } })).unwrap();
        let mut report = Report::deserialize(&result).unwrap();
        weights.apply(&mut report, None).ok().and(report.tests[0].points)
    });
    assert_eq!(points, [Some(0), Some(1), None]);
}

#[test]
fn the_deductions_equal_the_maximum_minus_the_grade() {
    for seed in 0..500 {
        let random = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let (result, weights, _) = random_result(random);
        let mut below = |limit: u32| random.random_range(0..limit);
        let policy = Policy {
            credit: Credit::ShareOfSeeds,
            free_late_days: below(3),
            percent_per_late_day: below(40),
            free_attempts: below(3),
            percent_per_attempt: below(40),
            ..Policy::default()
        };
        let mut report = Report::deserialize(&result).unwrap();
        weights.apply(&mut report, Some(policy.credit)).unwrap();
        report.deduction = Deduction::of(policy, HandedIn { days_late: below(6), attempts: below(6) });
        report.adjust(
            (0..below(3))
                .map(|_| Adjustment { points: below(41) as i32 - 20, reason: "appeal".into() })
                .collect(),
        );
        let column = f64::from(below(200)) + 0.5;
        let scaling = Scaling { maximum: Some(column), is_integral: false };
        let document = feedback(&report, &Details::deserialize(&result).unwrap(), scaling);

        let tables = tables(&document);
        let [(_, maximum), ref changes @ .., (_, grade), (_, scaled)] = tables[0][..] else {
            panic!("seed {seed}")
        };
        let sum = |rows: &[(&str, i64)]| rows.iter().map(|(_, points)| points).sum::<i64>();
        assert_eq!(
            [maximum, grade],
            [report.max_points, report.points.unwrap()].map(|points| 100 * i64::from(points))
        );
        assert_eq!(maximum + sum(changes), grade, "seed {seed}");
        assert!(
            (scaled as f64 - 100.0 * column * grade as f64 / maximum as f64).abs() < 0.501,
            "seed {seed}"
        );
        for (tests, (_, change)) in tables[1..].iter().zip(changes) {
            assert_eq!(sum(tests), -change, "seed {seed}");
        }
        for test in report.tests.iter().filter(|test| test.lost() > 0) {
            let rows = Vec::from_iter(tables.concat().into_iter().filter(|(id, _)| *id == test.id));
            assert_eq!(rows, [(&*test.id, 100 * i64::from(test.lost()))], "seed {seed}");
        }
    }
}

#[test]
fn hidden_tests_and_seeds_appear_only_if_they_failed() {
    let passed = json!({
        "id": "2b::secret", "points": 1, "max_points": 1, "hidden": true,
        "seeds": [{ "seed": FIRST_HIDDEN + 1 }],
    });
    let [first, second, mut exam] = ["2a::first", "2a::second", "2b::exam"].map(|id| failed(id, "<i>", 1));
    exam["hidden"] = true.into();
    let document =
        render(&result_with(vec![first, second, exam, failed("2b::rare", "<i>", FIRST_HIDDEN + 2), passed]));
    for text in [document.html(), document.text()] {
        for shown in [
            "FAIL 2a::first",
            "2a::second",
            "FAIL 2b::exam",
            "FAIL 2b::rare",
            &(FIRST_HIDDEN + 2).to_string(),
        ] {
            assert!(text.contains(shown), "{shown}: {text}");
        }
        for absent in ["FAIL 2a::second", "2b::secret", &(FIRST_HIDDEN + 1).to_string()] {
            assert!(!text.contains(absent), "{absent}: {text}");
        }
    }
    assert!(!document.html().contains("<i>"));
}

#[test]
fn only_a_test_that_reached_a_todo_is_unfinished_work() {
    let [bug, mut stub] = ["2b::bug", "2b::stub"].map(|id| failed(id, id, 1));
    stub["class"] = "not-started".into();
    let mut result = result_with(vec![bug, stub]);
    for (first, is_todo) in [("2b::bug", false), ("2b::stub", true)] {
        // An earlier release recorded the stages with any `todo!`.
        let next = json!({ "stage": "2b", "number": 5, "test": first, "title": "t", "todos": ["raft.rs:9"] });
        result["unfinished"] = json!({ "stages": ["2b"], "next": next });
        let text = render(&result).text();
        for expected in ["task 5 of 2B", "-2  1. Unfinished work", "-2  2. Violated: 2b::bug", "FAIL 2b::bug"]
        {
            assert!(text.contains(expected), "{expected}: {text}");
        }
        assert_eq!(text.contains("raft.rs:9"), is_todo, "{text}");
    }
}

#[test]
fn a_released_result_adds_up_and_keeps_its_transcript() {
    for name in
        ["grades/ann", "grades/bob", "grades-late/ann", "grades-assignment/ann", "grades-corrected/ann"]
    {
        let read = |end: &str| String::from_utf8(kit_file(&format!("staff/released/{name}{end}"))).unwrap();
        let mut result: Value = serde_json::from_str(&read(".json")).unwrap();
        let (report, details) =
            (Report::deserialize(&result).unwrap(), Details::deserialize(&result).unwrap());
        // The first release had a narrower column of IDs.
        assert_eq!(transcript(&report, &details).replace(' ', ""), read(".txt").replace(' ', ""));
        // This is all that they recorded of a lab that was not built.
        result["stages"].as_array_mut().unwrap().push(json!({ "id": "4a", "points": 0, "max_points": 7 }));
        result["max_points"] = (report.max_points + 7).into();
        let document = render(&result);
        let account = tables(&document).remove(0);
        let sum: i64 = account[..account.len() - 1].iter().map(|(_, points)| points).sum();
        assert_eq!(sum, 100 * i64::from(report.points.unwrap()), "{name}");
    }
}
