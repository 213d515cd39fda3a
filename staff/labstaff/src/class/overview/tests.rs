//! Tests the class's page on results with known verdicts.

use labgrading::Catalog;
use serde::Deserialize;
use serde_json::{Value, json};

use super::*;
use crate::class::results_folder::ownership::is_confidential;
use crate::class::tests::samples::{kit, result_with};

fn verdict(id: &str, class: Option<&str>, rule: &str) -> Value {
    json!({
        "id": id, "points": u32::from(class.is_none()), "max_points": 1, "class": class, "passed": class.is_none(),
        "rule": format!("<i>{rule}"), "rule_id": rule,
    })
}

#[test]
fn the_page_separates_bugs_from_unfinished_work_and_links_to_examples() {
    let (catalog, control) = (Catalog::load().unwrap(), Control::default());
    let book = Book::open(&catalog, Some(kit().root()));
    let (mut overview, mut reports) = (Overview::new(&book, &control), Vec::new());
    for (name, class) in
        [("ann", None), ("<b>#1", Some("safety")), ("cy", Some("not-started")), ("di", Some("not-judged"))]
    {
        let result = result_with(vec![
            verdict("2a::vote_table", class, "ONE_VOTE"),
            verdict("2a::re_election", class, "NO_PANIC"),
        ]);
        reports.push(Report::deserialize(&result).unwrap());
        overview.add(name, reports.last().unwrap(), &Details::deserialize(&result).unwrap());
    }
    assert_eq!(tallies(&reports)[0].1, Tally { passed: 1, failed: 1, unfinished: 1 });
    let page = overview.html(&reports, &[]);
    let cells = page.replace("<td class=\"count\">", "|").replace("<td>", "|");
    for expected in [
        "&lt;i&gt;ONE_VOTE|1|1|1|<a href=\"#book-0\">2A, task 1: ",
        "id=\"book-0\">\n<h2>2A, task 1: ",
        "<strong>logical clock</strong>",
        "&lt;i&gt;NO_PANIC|1|1|0|",
        "Rules for every lab</a><small>0-setup.md",
        "passes every test that counts|1|",
        "fails no test, but some have no verdict<small><a href=\"di/index.html\">di</a></small>|1|",
        "<a href=\"%3Cb%3E%231/index.html#2\">&lt;b&gt;#1</a>",
        "|1|1|1|33 %",
        "The median is 0.0, and the mean 25.0.",
    ] {
        assert!(cells.contains(expected), "{expected}: {cells}");
    }
    assert!(!page.contains("file:") && !page.contains(".md\""), "{page}");
    assert!(is_confidential(page.as_bytes()));
}

#[test]
fn rules_are_ranked_by_points_without_waived_or_suspect_tests_and_the_projector_shows_no_student() {
    let catalog = Catalog::load().unwrap();
    let book = Book::open(&catalog, None);
    let run =
        json!({ "test": "2a::re_election", "seeds": [1, 2], "verdict": { "failed": { "summary": "" } } });
    let control =
        Control::deserialize(json!({ "schema": "", "tests": "", "reference": "", "runs": [run] })).unwrap();
    let tests = [
        ("2a::vote_table", "CHEAP"),
        ("2a::counts_votes", "WAIVED"),
        ("2a::re_election", "SUSPECT"),
        ("2a::held_votes", "COSTLY"),
    ];
    let mut verdicts = tests.map(|(id, rule)| verdict(id, Some("safety"), rule));
    verdicts[3]["max_points"] = 3.into();
    let mut graded = result_with(verdicts.into());
    graded["name"] = "quentin".into();
    graded["corrections"] = json!({
        "weights": [{ "test": "2a::counts_votes", "from": 1, "to": 0, "earned": 0 }],
        "adjustments": [{ "points": 2, "reason": "<illness>" }],
    });
    let mut broken = result_with(Vec::new());
    broken["status"] = "does-not-compile".into();
    let mut overview = Overview::new(&book, &control);
    let mut reports = Vec::new();
    for (name, result) in [("quentin", graded), ("xenia", broken)] {
        reports.push(Report::deserialize(&result).unwrap());
        overview.add(name, reports.last().unwrap(), &Details::deserialize(&result).unwrap());
    }
    let staff = overview.html(&reports, &[]);
    let projector = overview.projector_html(&reports);
    for page in [&staff, &projector] {
        assert!(page.find("COSTLY").unwrap() < page.find("CHEAP").unwrap(), "{page}");
        assert!(!page.contains("WAIVED") && !page.contains("SUSPECT"), "{page}");
        assert!(page.contains("<td>does not compile"), "{page}");
    }
    for private in [
        "quentin",
        "xenia",
        "&lt;illness&gt;",
        "index.html",
        "counts_votes <mark>waived",
        "re_election <mark>the reference",
    ] {
        assert!(staff.contains(private) && !projector.contains(private), "{private}");
    }
}
