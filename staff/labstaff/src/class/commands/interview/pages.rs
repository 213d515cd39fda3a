//! Lays out an interview sheet and its key as printable pages.
//!
//! A submission controls its name, its code and much of a report, so all text is escaped. In addition, a page's policy
//! forbids scripts and requests, and a diagram is embedded as an image, which cannot affect the page.

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use lab::picture;
use labquiz::{DiffLine, Excerpt, LineKind};
use labtrace::report::{Layout, SectionKind};

use super::question::{ALTERNATIVES, PROMPT, Question};
use crate::class::feedback::escape;

const STYLE: &str = include_str!("print.css");

/// The number of columns of a printed report.
const REPORT_WIDTH: usize = 110;

/// The page that the student sees.
pub(super) fn sheet(name: &str, questions: &[Question]) -> String {
    let introduction = format!(
        "Each question makes one change to your code: it removes the lines marked -, and adds those marked +. {PROMPT}"
    );
    let questions: String =
        questions.iter().zip(1..).map(|(question, number)| change(question, number)).collect();
    page(&format!("Interview: {name}"), &(element("p", &introduction) + &questions))
}

/// The pages that only the interviewer sees: one with all answers, and then each answer's run. `reasons` says why
/// there are too few.
pub(super) fn key(name: &str, questions: &[Question], reasons: &[String]) -> String {
    let mut body = element(
        "p",
        &format!(
            "For the staff only. Each answer is one run of the changed code. {ALTERNATIVES} This page \
             is enough for the interview; the others show the runs."
        ),
    );
    for reason in reasons {
        body += &element("pre", &format!("Too few questions: {reason}"));
    }
    for (question, number) in questions.iter().zip(1..) {
        let answer =
            question.answer().into_iter().map(|(label, text)| element("dt", label) + &element("dd", &text));
        let changed = question.excerpt.diff.iter().filter(|line| line.kind != LineKind::Kept);
        body += &format!(
            "{}{}<dl>\n{}</dl>\n",
            heading(question, number),
            diff(changed),
            String::from_iter(answer)
        );
    }
    for (question, number) in questions.iter().zip(1..) {
        let mut report = question.report.clone();
        report.insert(SectionKind::Note, "to repeat this run, make the change in the student's files");
        body += &format!(
            "<section class=\"key\">\n{}{}{}</section>\n",
            change(question, number),
            diagram(question).unwrap_or_default(),
            element("pre", &report.render(Layout::Terminal(REPORT_WIDTH)))
        );
    }
    page(&format!("Key: {name}"), &body)
}

/// A question's heading and its change.
fn change(question: &Question, number: usize) -> String {
    heading(question, number) + &diff(question.excerpt.diff.iter())
}

fn heading(question: &Question, number: usize) -> String {
    let Excerpt { file, function, .. } = &question.excerpt;
    element("h2", &format!("{number}. {function}, in {file}"))
}

fn diff<'a>(lines: impl Iterator<Item = &'a DiffLine>) -> String {
    let line = |line: &DiffLine| {
        let class = match line.kind {
            LineKind::Kept => "",
            LineKind::Removed => " class=\"removed\"",
            LineKind::Added => " class=\"added\"",
        };
        format!("<div{class}>{}</div>\n", escape(&(line.margin() + &line.text)))
    };
    format!("<div class=\"diff\">\n{}</div>\n", lines.map(line).collect::<String>())
}

/// The end of a question's run, over the longest time span whose messages can be told apart.
fn diagram(question: &Question) -> Option<String> {
    let trace = question.trace.open().ok()?;
    let failure = Duration::from_micros(trace.verdict.as_ref()?.at_us);
    let shorter = [500, 100, 20].map(|span| Some(failure.saturating_sub(Duration::from_millis(span))));
    let svg = [None].into_iter().chain(shorter).find_map(|from| picture::draw(&trace, from, None).ok())?;
    let data = BASE64_STANDARD.encode(svg);
    Some(format!("<img alt=\"The end of the failing run\" src=\"data:image/svg+xml;base64,{data}\">\n"))
}

fn element(tag: &str, text: &str) -> String {
    format!("<{tag}>{}</{tag}>\n", escape(text))
}

fn page(title: &str, body: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta http-equiv=\"Content-Security-Policy\" \
         content=\"default-src 'none'; img-src data:; style-src 'unsafe-inline'\">\n{}<style>\n{STYLE}</style>\n{}{body}</html>\n",
        element("title", title),
        element("h1", title)
    )
}

#[cfg(test)]
mod tests {
    use lab::run::traces::PackedTrace;
    use labgrading::Catalog;
    use labtrace::report::{Harm, Report};

    use super::*;

    const MARKUP: &str = "</pre></title><script>alert(1)</script>";

    fn question() -> Question {
        Question {
            excerpt: Excerpt {
                file: MARKUP.into(),
                function: MARKUP.into(),
                diff: vec![DiffLine { kind: LineKind::Removed, number: Some(7), text: MARKUP.into() }],
            },
            test: Catalog::load().unwrap().test("2a::re_election").unwrap().clone(),
            seed: 1,
            rule: "a term has at most one leader".into(),
            summary: format!("two leaders {MARKUP}"),
            faults: vec!["crashes"],
            report: Report {
                harm: Some(Harm { text: "A write is lost.".into(), needs_crash: false }),
                ..Report::from_text(&format!("S0 printed {MARKUP}"))
            },
            trace: PackedTrace::of(""),
        }
    }

    #[test]
    fn a_submissions_text_stays_text() {
        let (sheet, key) = (sheet(MARKUP, &[question()]), key(MARKUP, &[question()], &[MARKUP.into()]));
        for (page, count) in [(sheet, 5), (key, 11)] {
            assert!(!page.contains("<script"), "{page}");
            assert_eq!(page.matches("&lt;script&gt;").count(), count, "{page}");
        }
    }

    #[test]
    fn the_keys_first_page_has_every_answer_with_its_harm() {
        let key = key("ann", &[question(), question(), question()], &[]);
        assert_eq!(key.split("<section").next().unwrap().matches("A write is lost.").count(), 3);
    }

    #[test]
    fn only_the_key_has_the_answer() {
        let (sheet, key) = (sheet("ann", &[question()]), key("ann", &[question()], &[]));
        for answer in ["2a::re_election", "at most one leader", "two leaders", "S0 printed"] {
            assert!(key.contains(answer) && !sheet.contains(answer), "{answer}");
        }
    }
}
