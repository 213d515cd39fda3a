//! Checks the book: its links, the tests and runs that it names, its histories, and the parts of its chapters.
//!
//! The text between markers is checked by `cargo lab refresh`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labcheck::{Limits, Verdict, check_file_text};
use labgrading::{Catalog, Stage};

/// The sections that open every lab chapter, in order.
const OPENING: [&str; 2] = ["Before you begin", "Tasks"];

/// The section that every lab chapter has next to the task that it motivates.
const PREDICTION: &str = "Predict before you run";

/// The sections of a stage's page of rules, in order.
const RULES_PAGE: [&str; 3] = ["The rules and their tests", "What each test does", "Reading a failure"];

/// The sections that follow the tasks if the stage has a page of rules, in order.
const CLOSING_WITH_RULES_PAGE: [&str; 7] = [
    "Exercise",
    "Questions",
    "When you are done",
    "Challenges",
    "What we left out",
    "Hints",
    "Rules, tests and failures",
];

/// The sections that follow the tasks in any other lab chapter, in order.
const CLOSING: [&str; 9] = [
    "The rules and their tests",
    "What each test does",
    "Hints",
    "When you are done",
    "Reading a failure",
    "Exercise",
    "Questions",
    "Challenges",
    "What we left out",
];

fn handouts() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../handouts")
}

/// The folders that contain the English and Chinese chapters.
const LANGUAGES: [&str; 2] = ["src", "src/zh"];

/// The text of each English chapter, by file name.
fn chapters() -> BTreeMap<String, String> {
    chapters_in(LANGUAGES[0])
}

fn chapters_in(folder: &str) -> BTreeMap<String, String> {
    let files = fs::read_dir(handouts().join(folder)).expect("the book has chapters");
    let files = files.map(|entry| entry.expect("it can be read").path());
    let is_chapter = |file: &PathBuf| file.extension().is_some_and(|extension| extension == "md");
    let read = |file: PathBuf| {
        let name = file.file_name().expect("it is a file").to_string_lossy().into_owned();
        (name, fs::read_to_string(&file).expect("it is text"))
    };
    files.filter(is_chapter).map(read).collect()
}

/// The chapter of a stage, with the name of its file.
fn chapter_of<'a>(stage: &Stage, chapters: &'a BTreeMap<String, String>) -> (&'a String, &'a String) {
    let file = Path::new(&stage.chapter).file_name().expect("it is a file").to_string_lossy();
    chapters.get_key_value(&*file).expect("each stage has a chapter")
}

/// The file that states a stage's rules: its page of rules if it has one, or else its chapter.
pub(crate) fn rules_file(stage: &Stage) -> String {
    let page = format!("{}-rules.md", stage.id);
    let chapter = stage.chapter.rsplit('/').next().unwrap_or_default();
    if handouts().join(LANGUAGES[0]).join(&page).exists() { page } else { chapter.into() }
}

/// The titles of a page's sections.
fn sections(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| line.strip_prefix("## ")).collect()
}

/// The text without its code blocks.
fn prose(text: &str) -> String {
    let mut is_code = false;
    let lines = text.lines().filter(|line| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    });
    lines.map(|line| format!("{line}\n")).collect()
}

/// Every piece of text enclosed by `before` and `after`.
fn between<'a>(text: &'a str, before: &'a str, after: &'a str) -> impl Iterator<Item = &'a str> {
    text.split(before).skip(1).filter_map(move |rest| Some(rest.split_once(after)?.0))
}

/// A chapter's link anchors: those that mdBook and code-hosting sites derive from headings, and explicit ones.
fn anchors(text: &str) -> BTreeSet<String> {
    let prose = prose(text);
    let headings = prose.lines().filter(|line| line.starts_with('#'));
    let slug = |heading: &str| {
        let heading = heading.trim_start_matches('#').trim().to_lowercase();
        let is_kept = |letter: &char| letter.is_alphanumeric() || "-_ ".contains(*letter);
        heading.chars().filter(is_kept).collect::<String>().replace(' ', "-")
    };
    headings.map(slug).chain(between(text, "<a id=\"", "\"").map(Into::into)).collect()
}

#[test]
fn every_link_leads_somewhere() {
    let mut broken = Vec::new();
    for folder in LANGUAGES {
        let chapters = chapters_in(folder);
        for (name, text) in &chapters {
            for link in between(&prose(text), "](", ")") {
                let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
                let is_outside = link.starts_with("https://");
                let target = if file.is_empty() { Some(text) } else { chapters.get(file) };
                let holds = match target {
                    Some(target) => anchor.is_empty() || anchors(target).contains(anchor),
                    None => handouts().join(folder).join(file).exists(),
                };
                if !is_outside && !holds {
                    broken.push(format!("{folder}/{name}: {link}"));
                }
            }
        }
    }
    assert!(broken.is_empty(), "these lead nowhere: {broken:#?}");
}

/// A line that begins with a comment ends the paragraph above it.
#[test]
fn no_paragraph_is_cut_by_a_mark() {
    for (name, text) in LANGUAGES.into_iter().flat_map(chapters_in) {
        let cuts = |line: &&str| line.starts_with("<!-- kit: ") && line.matches("<!-- kit: ").count() > 1;
        assert_eq!(text.lines().find(cuts), None, "{name}: begin the line with a word");
    }
}

/// In Markdown, bold text cannot end in punctuation if a letter follows, and Chinese has no spaces between words.
#[test]
fn chinese_text_shows_no_stars() {
    for (name, text) in chapters_in(LANGUAGES[1]) {
        for line in prose(&text).lines() {
            let words: String = line.split('`').step_by(2).collect::<Vec<_>>().join("x");
            let pieces: Vec<&str> = words.split("**").collect();
            let is_letter = |letter: char| letter.is_alphanumeric();
            let is_bold = |place: usize| {
                let (bold, after) = (pieces[place], pieces.get(place + 1).copied().unwrap_or_default());
                let ends = bold.ends_with(is_letter) || !after.starts_with(is_letter);
                let begins = bold.starts_with(is_letter) || !pieces[place - 1].ends_with(is_letter);
                ends && begins
            };
            let holds = pieces.len() % 2 == 1 && (1..pieces.len()).step_by(2).all(is_bold);
            assert!(holds && !pieces.concat().contains('*'), "{name}: {line}");
        }
    }
}

#[test]
fn every_chapter_is_listed() {
    for folder in LANGUAGES {
        let chapters = chapters_in(folder);
        let listed: BTreeSet<&str> = between(&chapters["SUMMARY.md"], "](", ")").collect();
        let present = chapters.keys().map(String::as_str).filter(|name| *name != "SUMMARY.md").collect();
        assert_eq!(listed, present, "{folder}");
    }
}

#[test]
fn every_test_is_told_of_in_its_chapter_and_no_other_is_named() {
    let catalog = Catalog::load().expect("the catalogue is valid");
    let chapters = chapters();
    for stage in &catalog.stages {
        let file = rules_file(stage);
        let page = &chapters[&file];
        let rules = between(page, "\n## The rules and their tests\n", "\n## ").next().expect("it has rules");
        let tests = between(page, "\n## What each test does\n", "\n## ").next().expect("it describes tests");
        for test in catalog.tests_of(&stage.id) {
            let part = if test.is_checkpoint { rules } else { tests };
            assert!(part.contains(&format!("`{}`", test.id)), "{file} does not describe {}", test.id);
        }
    }
    for (name, text) in &chapters {
        let is_part_of_id = |letter: char| letter.is_ascii_alphanumeric() || "_:".contains(letter);
        for word in text.split(|letter| !is_part_of_id(letter)) {
            let stage = word.split_once("::").map(|(stage, _)| stage);
            if stage.is_some_and(|stage| catalog.stage(stage).is_some()) {
                // `cargo lab hint` also takes the name of a task.
                let mut tasks = catalog
                    .tests
                    .iter()
                    .filter_map(|test| Some(format!("{}::task_{}", test.stage(), test.task?)));
                let exists = catalog.test(word).is_some() || tasks.any(|task| task == word);
                assert!(exists, "{name} names {word}, which does not exist");
            }
        }
    }
}

#[test]
fn lab_chapters_have_the_same_parts() {
    let catalog = Catalog::load().expect("the catalogue is valid");
    let chapters = chapters();
    for stage in &catalog.stages {
        let (file, chapter) = chapter_of(stage, &chapters);
        let (headings, rules) = (sections(chapter), rules_file(stage));
        let closing: &[&str] = if rules == *file {
            &CLOSING
        } else {
            assert_eq!(sections(&chapters[&rules]), RULES_PAGE, "{rules}");
            &CLOSING_WITH_RULES_PAGE
        };
        assert!(headings.starts_with(&OPENING) && headings.ends_with(closing), "{file}: {headings:?}");
        assert!(headings.contains(&PREDICTION), "{file} asks for a prediction");
        let mut middle = headings[OPENING.len()..].iter();
        let first = middle.find(|heading| !["First run", PREDICTION].contains(heading));
        assert!(first.is_some_and(|heading| heading.starts_with("Task 1:")), "{file} delays its first task");
        let tasks = headings.iter().filter(|heading| heading.starts_with("Task ")).count();
        let last = catalog.tests_of(&stage.id).filter_map(|test| test.task).max();
        assert_eq!(tasks as u32, last.unwrap_or(0), "{file} explains each task");
        let top = chapter.split("\n## ").next().unwrap_or_default();
        assert!(top.contains("\n![") && top.contains("you will be able to"), "{file} begins with a diagram");
    }
}

/// Courses link to the sections that a chapter had before they moved to its page of rules.
#[test]
fn a_chapter_keeps_the_anchors_of_its_page_of_rules() {
    let catalog = Catalog::load().expect("the catalogue is valid");
    for folder in LANGUAGES {
        let chapters = chapters_in(folder);
        for stage in &catalog.stages {
            let (file, chapter) = chapter_of(stage, &chapters);
            let kept = anchors(chapter);
            for title in sections(&chapters[&rules_file(stage)]) {
                assert!(anchors(&format!("## {title}")).is_subset(&kept), "{folder}/{file}: {title}");
            }
        }
    }
}

/// Courses also link to the sections that moved to the debugging reference.
#[test]
fn the_debugging_chapter_keeps_the_anchors_of_its_reference() {
    for folder in LANGUAGES {
        let chapters = chapters_in(folder);
        let kept = anchors(&chapters["debugging.md"]);
        for title in sections(&chapters["debugging-reference.md"]) {
            assert!(anchors(&format!("## {title}")).is_subset(&kept), "{folder}: {title}");
        }
    }
}

#[test]
fn every_question_has_an_answer() {
    for (name, text) in chapters() {
        let Some(questions) = text.split("\n## Questions\n").nth(1) else { continue };
        let questions = questions.split("\n## ").next().unwrap_or_default();
        let is_question =
            |line: &&str| line.split_once(". ").is_some_and(|(number, _)| number.parse::<u32>().is_ok());
        let answers = questions.matches("<details><summary>Answer</summary>").count();
        assert_eq!(questions.lines().filter(is_question).count(), answers, "{name}");
    }
}

/// Each history follows a marker with the exit code of `cargo lab check-history`.
#[test]
fn histories_are_judged_as_the_book_says() {
    for (name, text) in chapters() {
        let mut judged = 0;
        for part in text.split("<!-- check-history: exit ").skip(1) {
            let (code, rest) = part.split_once(" -->\n```text\n").expect("a history follows its mark");
            let history = rest.split("```").next().unwrap_or_default();
            let report = check_file_text(history, Limits::default()).expect("the history is well-formed");
            let expected = matches!(report.verdict, Verdict::Linearizable).then_some("0").unwrap_or("1");
            assert_eq!(code, expected, "{name}:\n{history}");
            judged += 1;
        }
        let shown = text.matches("```text\n; C").count();
        assert_eq!(shown, judged, "{name} shows a history that is not checked");
    }
}

#[test]
fn the_readme_shows_the_beginning_of_a_generated_report() {
    let read = |path: &str| std::fs::read_to_string(handouts().join(path)).expect("it exists");
    let readme = read("../README.md");
    let report = between(&readme, "```text\nFAIL", "```").next().expect("it has a report");
    assert!(read("src/debugging.md").contains(report), "copy it again from debugging.md");
}

#[test]
fn every_recorded_run_is_there_and_is_used() {
    let folder = handouts().join("runs");
    let files = labgrading::sources_under(&folder).expect("there are runs");
    let present: BTreeSet<String> =
        files.iter().filter_map(|file| Some(file.file_name()?.to_string_lossy().into_owned())).collect();
    let hints = fs::read_to_string(handouts().join("hints.toml")).expect("there are hints");
    let texts = chapters().into_values().chain([hints]).collect::<String>();
    let is_used = |file: &&String| {
        let picture = format!("(pictures/{})", file.replace(".trace", ".svg"));
        texts.contains(&format!("handouts/runs/{file}")) || texts.contains(&picture)
    };
    assert_eq!(present.iter().find(|file| !is_used(file)), None);
    let named = between(&texts, "handouts/runs/", ".trace").map(|name| format!("{name}.trace"));
    assert_eq!(named.into_iter().find(|file| !present.contains(file)), None);
}
