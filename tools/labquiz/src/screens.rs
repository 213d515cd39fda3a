//! The texts of `cargo lab quiz`.

use lab::terminal::{BAD, GOOD, STRONG, painted, rendered};
use labquiz::{ALTERNATIVES, LineKind, PROMPT, Question};
use labtrace::report::indentation;
use labtrace::report::wrap;

/// The width of prose, even on a wider terminal.
const PROSE_WIDTH: usize = 80;

/// Wraps text after a label, and aligns its continuation lines.
fn labelled(label: &str, text: &str, width: usize) -> String {
    let room = width.saturating_sub(label.len()).max(20);
    let lines = Vec::from_iter(text.lines().flat_map(|line| wrap(line, room)));
    format!("{label}{}", lines.join(&format!("\n{}", " ".repeat(label.len()))))
}

fn paragraph(text: &str, width: usize) -> String {
    labelled("", text, width.min(PROSE_WIDTH)) + "\n"
}

fn list(items: &[String], width: usize) -> String {
    items.iter().map(|item| labelled("- ", item, width.min(PROSE_WIDTH)) + "\n").collect()
}

pub(crate) fn introduction(seed: u64, width: usize) -> String {
    let text = format!(
        "Each question makes one small change to a copy of your code. Your files stay as they are, and nothing is graded. \
         To repeat this quiz, add `--seed {seed}`."
    );
    paragraph(&text, width)
}

pub(crate) fn question(number: usize, question: &Question, width: usize) -> String {
    let Question { file, function, diff, .. } = question;
    let mut text =
        format!("\n{}\n\n", painted(STRONG, format_args!("Question {number}: {function}, in {file}")));
    for line in diff {
        let margin = line.margin() + &" ".repeat(indentation(&line.text).min(width / 2));
        let rows = labelled(&margin, line.text.trim_start(), width);
        text += &match line.kind {
            LineKind::Kept => rows.trim_end().into(),
            LineKind::Removed => painted(BAD, rows),
            LineKind::Added => painted(GOOD, rows),
        };
        text.push('\n');
    }
    format!("{text}\n{}", paragraph(PROMPT, width))
}

/// The report, and then the answer, so that a small terminal ends up showing the answer.
pub(crate) fn answer(question: &Question, width: usize) -> String {
    let mut report = question.report.clone();
    // These commands would run the learner's own code, which passes.
    report.sections.retain(|section| !section.kind.is_command());
    let parts = question.answer().into_iter();
    let parts: String = parts
        .map(|(label, text)| labelled(&format!("  {label:<10}"), &text, width.min(PROSE_WIDTH)) + "\n")
        .collect();
    format!(
        "\n{}\n\n{}\n{parts}\n{}",
        rendered(&report, width).trim_end(),
        painted(STRONG, "One run that the change breaks, whose report is above"),
        paragraph(ALTERNATIVES, width)
    )
}

pub(crate) fn no_question(reasons: &[String], stage: Option<&str>, width: usize) -> String {
    let command = Vec::from_iter(["cargo lab test"].into_iter().chain(stage)).join(" ");
    format!("\nThere is no question yet:\n{}`{command}` shows what is left to do.", list(reasons, width))
}

pub(crate) fn exhausted(reasons: &[String], width: usize) -> String {
    format!("\nThere are no more questions:\n{}", list(reasons, width))
}
