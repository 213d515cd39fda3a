//! Tests that the feedback accounts for the grade, and reveals nothing else.

use labgrading::Policy;
use rand::{Rng, RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use serde::Deserialize;
use serde_json::{Value, json};

use super::*;
use crate::submissions::late_days::HandedIn;
use crate::submissions::samples::kit_file;

/// A released result with these tests instead of its own.
fn result(tests: Vec<Value>) -> Value {
    let mut result: Value = serde_json::from_slice(&kit_file("staff/released/grades/ann.json")).unwrap();
    for field in ["points", "max_points"] {
        result[field] = tests.iter().filter_map(|test| test[field].as_u64()).sum::<u64>().into();
    }
    (result["tests"], result["stages"]) = (tests.into(), json!([]));
    result
}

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

fn random_test(random: &mut impl Rng, number: u32) -> Value {
    let id = format!("{}::test_{number}", ["2a", "2b", "3a"][random.random_range(0..3)]);
    let maximum = random.random_range(0..9);
    let mut test = failed(&id, &format!("rule {}", random.random_range(0..3)), 1);
    let (class, points, maximum) = match random.random_range(0..7) {
        0 => (Some("safety"), 0, maximum),
        1 => (Some("liveness"), random.random_range(0..=maximum), maximum),
        2 => (Some("not-started"), 0, maximum),
        3 => (Some("not-judged"), 0, 0),
        4 => (None, 0, maximum),
        _ => (None, maximum, maximum),
    };
    (test["class"], test["points"], test["max_points"]) = (class.into(), points.into(), maximum.into());
    test
}

#[test]
fn the_deductions_equal_the_maximum_minus_the_grade() {
    for seed in 0..500 {
        let random = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
        let mut tests =
            Vec::from_iter((0..random.random_range(0..30)).map(|number| random_test(random, number)));
        tests.push(json!({ "id": "2a::passes", "points": 1, "max_points": 1 }));
        let mut result = result(tests);
        result["unfinished"] = json!({ "stages": &["2b"][..random.random_range(0..2)] });
        let mut below = |limit: u32| random.random_range(0..limit);
        let policy = Policy {
            credit: Credit::ShareOfSeeds,
            free_late_days: below(3),
            percent_per_late_day: below(40),
            free_attempts: below(3),
            percent_per_attempt: below(40),
        };
        let mut report = Report::deserialize(&result).unwrap();
        report.deduct(&policy, HandedIn { days_late: below(6), attempts: below(6) });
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
        render(&result(vec![first, second, exam, failed("2b::rare", "<i>", FIRST_HIDDEN + 2), passed]));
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
fn unfinished_stages_get_the_next_task_and_only_its_report() {
    let mut result =
        result(["2a::bug", "2b::next", "2b::later", "2c::later"].map(|id| failed(id, id, 1)).into());
    let next =
        json!({ "stage": "2b", "number": 5, "test": "2b::next", "title": "t", "todos": ["raft.rs:9"] });
    result["unfinished"] = json!({ "stages": ["2b", "2c"], "next": next });
    let text = render(&result).text();
    assert!(
        text.contains("Your next task is task 5 of 2B.") && text.contains("-6  1. Unfinished work"),
        "{text}"
    );
    assert_eq!(
        Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("FAIL "))),
        ["2b::next", "2a::bug"]
    );
}

#[test]
fn a_released_result_adds_up_and_keeps_its_transcript() {
    for name in ["grades/ann", "grades/bob", "grades-late/ann", "grades-assignment/ann"] {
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
