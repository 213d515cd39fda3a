//! Renders the overview as one HTML file, without scripts or outside resources.

use std::cmp::Reverse;

use super::excerpt::Excerpts;
use super::{Example, Overview, PASSES, PROJECTOR_PAGE, Tally, Violations, count_statuses, tallies};
use crate::class::feedback::{FEEDBACK, escape, html_page, short_name};
use crate::class::scores::report::Report;
use crate::class::verdicts::unscored::stage_of;

/// `cargo lab release` recognizes the page by it.
const TITLE: &str = "Class overview, for the staff only";

const RULES_SHOWN: usize = 10;
const EXAMPLES_SHOWN: usize = 3;

const FAILED: &str = r#"<th class="count"><i class="key failed"></i>failed"#;
const UNFINISHED: &str =
    r#"<th class="count" style="width: 6.4rem"><i class="key unfinished"></i>unfinished"#;

#[derive(Clone, Copy, PartialEq)]
enum View {
    Staff,
    Projector,
}

pub(crate) fn is_page(content: &[u8]) -> bool {
    String::from_utf8_lossy(&content[..content.len().min(1024)]).contains(&format!("<title>{TITLE}</title>"))
}

impl Overview<'_> {
    pub(crate) fn html(&self, reports: &[Report], warnings: &[String]) -> String {
        let mut body = format!(
            "<p>{}. This page names students and hidden tests. For a lecture, use <a href=\"{PROJECTOR_PAGE}\">the view without \
             them</a>.</p>\n",
            count_statuses(reports)
        );
        body.extend(warnings.iter().map(|warning| format!("<pre>{}</pre>\n", escape(warning))));
        let excerpts = &mut Excerpts::default();
        body.extend([
            distribution(reports),
            adjustments(reports),
            self.progress(View::Staff, excerpts),
            self.violated_rules(View::Staff, excerpts),
            self.tests(reports),
            excerpts.html(),
        ]);
        html_page(TITLE, include_str!("style.css"), &body)
    }

    pub(crate) fn projector_html(&self, reports: &[Report]) -> String {
        let excerpts = &mut Excerpts::default();
        let parts = [
            self.progress(View::Projector, excerpts),
            self.violated_rules(View::Projector, excerpts),
            distribution(reports),
            excerpts.html(),
        ];
        html_page("Class overview", include_str!("style.css"), &parts.concat())
    }

    fn progress(&self, view: View, excerpts: &mut Excerpts) -> String {
        let totals = self.first_failures.values().map(|(_, tally)| tally.total());
        let most = totals.chain(self.others.values().map(Vec::len)).max().unwrap_or(0);
        let mut rows = Vec::new();
        for (id, tally) in self.first_failures.values() {
            let checkpoint = self.book.catalog.test(id).filter(|test| test.task.is_some());
            let title = match checkpoint.and_then(|test| self.book.of_test(test)) {
                Some(section) => excerpts.link(with_code(&section.title), section),
                None => format!("{}, end-to-end tests", escape(&stage_of(id).to_uppercase())),
            };
            let counts = counts([tally.total(), tally.failed, tally.unfinished]);
            rows.push(format!("<td>{title}{counts}<td>{}", bar(*tally, most)));
        }
        for (&outcome, names) in &self.others {
            let mut title = outcome.to_owned();
            let mut tally = Tally::default();
            if outcome == PASSES {
                tally.passed = names.len();
            } else if view == View::Staff {
                let links: Vec<String> = names.iter().map(|name| feedback_link(name, "")).collect();
                title += &format!("<small>{}</small>", links.join(", "));
            }
            rows.push(format!("<td>{title}{}<td><td><td>{}", counts([names.len()]), bar(tally, most)));
        }
        format!(
            "<h2>Where students first fail</h2>\n<p>Each submission counts once, at its first task with a test that \
             does not pass. “Unfinished” means that the test reached a <code>todo!</code>.</p>\n{}",
            table(
                &format!("<th>task<th class=\"count\">total{FAILED}{UNFINISHED}<th class=\"medium\">"),
                rows.into_iter()
            )
        )
    }

    fn violated_rules(&self, view: View, excerpts: &mut Excerpts) -> String {
        let firsts = |rule: &Violations| rule.examples.iter().filter(|example| example.is_first).count();
        let mut rules: Vec<_> = self.rules.iter().collect();
        rules.sort_by_key(|(_, rule)| Reverse((rule.points_lost, rule.examples.len(), firsts(rule))));
        let mut row = |&(text, rule): &(&String, &Violations)| {
            let counts = counts([rule.points_lost as usize, rule.examples.len(), firsts(rule)]);
            let mut row = format!("<td>{}{counts}<td>", with_code(text));
            if let Some(section) =
                self.book.of_rule(rule.rule_id.as_deref(), |test| rule.tests.contains(&test.id))
            {
                let page = escape(&section.page);
                row += &format!("{}<small>{page}</small>", excerpts.link(with_code(&section.title), section));
            }
            if view == View::Staff {
                row += &format!("<td>{}", examples(rule));
            }
            row
        };
        let examples = if view == View::Staff { r#"<th class="medium">examples"# } else { "" };
        let titles = &format!(
            r#"<th>rule<th class="count">points lost<th class="count">violated by<th class="count">as first failure<th class="medium">in the book{examples}"#
        );
        let (most, others) = rules.split_at(rules.len().min(RULES_SHOWN));
        let mut html = String::from(
            "<h2>Rules that cost the most points</h2>\n<p>One bug often violates several rules, so look at the first failures too. \
             Unfinished work, waived tests and tests that the reference fails are not counted.</p>\n",
        );
        html += &if most.is_empty() {
            "<p>No rule was violated.</p>\n".into()
        } else {
            table(titles, most.iter().map(&mut row))
        };
        if !others.is_empty() {
            html += &format!(
                "<details><summary>{} more</summary>\n{}</details>\n",
                others.len(),
                table(titles, others.iter().map(row))
            );
        }
        html
    }

    fn tests(&self, reports: &[Report]) -> String {
        let mut html = String::from(
            "<h2>Pass rate of each test</h2>\n<p>A submission counts if the test ran on it. The lowest rate of each \
             stage comes first.</p>\n",
        );
        let mut tallies = tallies(reports);
        for stage in tallies.chunk_by_mut(|(one, _), (next, _)| one.stage() == next.stage()) {
            let rate = |tally: &Tally| (100 * tally.passed).checked_div(tally.total());
            stage.sort_by_key(|(_, tally)| rate(tally).unwrap_or(usize::MAX));
            let rows = stage.iter().map(|(score, tally)| {
                let mark = match &*score.id {
                    id if reports[0].corrections.is_waived(id) => " <mark>waived</mark>",
                    id if self.suspect.contains(id) => " <mark>the reference fails it</mark>",
                    _ => "",
                };
                format!(
                    "<td>{}{mark}<small>{}</small>{}<td class=\"count\">{}<td>{}",
                    escape(&score.id),
                    with_code(self.titles.get(&score.id).map_or("", String::as_str)),
                    counts([tally.passed, tally.failed, tally.unfinished]),
                    rate(tally).map_or("not run".into(), |rate| format!("{rate} %")),
                    bar(*tally, tally.total())
                )
            });
            let titles = format!(
                r#"<th>test<th class="count"><i class="key passed"></i>passed{FAILED}{UNFINISHED}<th class="count">rate<th class="medium">"#
            );
            html +=
                &format!("<h3>{}</h3>\n{}", escape(&stage[0].0.stage().to_uppercase()), table(&titles, rows));
        }
        html
    }
}

/// A histogram of the grades, in percent.
fn distribution(reports: &[Report]) -> String {
    let scored = reports.iter().filter(|report| report.has_score() && report.max_points > 0);
    let mut grades =
        Vec::from_iter(scored.filter_map(|it| Some(f64::from(100 * it.points?) / f64::from(it.max_points))));
    grades.sort_by(f64::total_cmp);
    let Some(last) = grades.len().checked_sub(1) else { return String::new() };
    let median = f64::midpoint(grades[last / 2], grades[grades.len() / 2]);
    let mean = grades.iter().sum::<f64>() / grades.len() as f64;
    let bins = Vec::from_iter(
        (0..=10).map(|bin| grades.iter().filter(|grade| **grade as usize / 10 == bin).count()),
    );
    let columns = bins.iter().enumerate().map(|(bin, count)| {
        let label = if bin == 10 { "100".into() } else { format!("{}–{}", 10 * bin, 10 * bin + 9) };
        let height = 100 * count / bins.iter().max().unwrap_or(&1);
        format!("<div>{count}<div class=\"passed\" style=\"height: {height}px\"></div><small>{label}</small></div>\n")
    });
    format!(
        "<h2>Grades</h2>\n<p>In percent, after penalties and adjustments. The median is {median:.1}, and the mean \
         {mean:.1}.</p>\n<div class=\"histogram\">\n{}</div>\n",
        String::from_iter(columns)
    )
}

/// Links to the clearest examples of a violation.
fn examples(rule: &Violations) -> String {
    let mut examples = Vec::from_iter(&rule.examples);
    examples.sort_by_key(|example| (!example.is_first, example.diagram.is_none()));
    let links =
        examples.iter().take(EXAMPLES_SHOWN).map(|Example { submission, section, diagram, .. }| {
            let folder = url_encoded(submission);
            let diagram = diagram
                .as_ref()
                .map(|file| format!(" (<a href=\"{folder}/{}\">diagram</a>)", url_encoded(file)));
            feedback_link(submission, &format!("#{section}")) + &diagram.unwrap_or_default()
        });
    Vec::from_iter(links).join("<br>")
}

fn feedback_link(submission: &str, anchor: &str) -> String {
    format!(
        "<a href=\"{}/{FEEDBACK}{anchor}\">{}</a>",
        url_encoded(submission),
        escape(&short_name(submission))
    )
}

fn adjustments(reports: &[Report]) -> String {
    let mut rows = Vec::new();
    for report in reports {
        for adjustment in &report.corrections.adjustments {
            let link = feedback_link(&report.facts.name, "");
            rows.push(format!(
                "<td>{link}<td class=\"count\">{:+}<td>{}",
                adjustment.points,
                escape(&adjustment.reason)
            ));
        }
    }
    if rows.is_empty() {
        return String::new();
    }
    let titles = r#"<th class="medium">submission<th class="count">points<th>reason"#;
    format!("<h2>Adjustments</h2>\n{}", table(titles, rows.into_iter()))
}

fn url_encoded(name: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    name.bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).into() } else { format!("%{byte:02X}") })
        .collect()
}

/// Escapes text, and marks what is between backticks as code.
fn with_code(text: &str) -> String {
    let parts = text.split('`').map(escape).enumerate();
    parts.map(|(index, part)| if index % 2 == 1 { format!("<code>{part}</code>") } else { part }).collect()
}

fn table(titles: &str, rows: impl Iterator<Item = String>) -> String {
    let rows = String::from_iter(rows.map(|cells| format!("<tr>{cells}\n")));
    format!("<div class=\"scroll\"><table>\n<tr>{titles}\n{rows}</table></div>\n")
}

fn counts<const N: usize>(numbers: [usize; N]) -> String {
    numbers.map(|number| format!("<td class=\"count\">{number}")).concat()
}

/// A stacked bar, whose whole length stands for `full` submissions.
fn bar(tally: Tally, full: usize) -> String {
    let parts = [
        ("passed", tally.passed),
        ("failed", tally.failed),
        ("unfinished", tally.unfinished),
        ("", full - tally.total()),
    ];
    let parts = parts.map(|(kind, count)| format!("<i class=\"{kind}\" style=\"flex: {count}\"></i>"));
    format!("<div class=\"bar\">{}</div>", parts.concat())
}
