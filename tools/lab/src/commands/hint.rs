//! `cargo lab hint`: explains the last failure, and reveals one more hint each time it is run.

use std::collections::BTreeMap;

use labgrading::{Catalog, Class, HintLevels, Hints, Test};

use crate::error::Error;
use crate::kit::{Code, Kit};
use crate::run::next_step::Work;
use crate::run::saved_grades::{self, SavedGrades, read_note, write_note};
use crate::run::traces;
use crate::terminal::{self, fitted, put, wrapped};

/// The file that records how many hints have been shown.
const SHOWN: &str = "hints.json";

/// Shows the hints already revealed for the test `id` (or for the next step), plus one more.
pub(crate) fn run(catalog: &Catalog, kit: &Kit, id: Option<&str>) -> Result<(), Error> {
    let last = saved_grades::read(kit)?;
    let test = match id {
        Some(id) => find(catalog, &last, &id.to_lowercase()).ok_or_else(|| catalog.unknown(id))?,
        None => match Work::read(catalog, kit, &last, &[Code::STUDENT])?.test() {
            Some(test) => test,
            None => {
                put("No test failed when it was last graded, so there are no more hints.\n");
                return Ok(());
            }
        },
    };
    next(kit, &last, test, "Run again").map(put)
}

/// Reveals one more hint for `test`, and returns all so far. `how` says how to get another.
pub(super) fn next(kit: &Kit, last: &SavedGrades, test: &Test, how: &str) -> Result<String, Error> {
    let advice = advice_on(kit, last, test).map(|advice| fitted(&advice, terminal::width()));
    let Some((subject, levels)) = hints_for(&Hints::load().map_err(Error::Kit)?, last, test) else {
        let id = &test.id;
        return Ok(advice.unwrap_or(format!(
            "{id} has no hints of its own.\nIt is an end-to-end test, so start with its report:\n  cargo lab replay {id}\n"
        )));
    };
    let mut shown: BTreeMap<String, usize> = read_note(kit, SHOWN)?;
    let count = shown.get(&subject).map_or(1, |count| count + 1).min(levels.len());
    let hints = describe(&subject, &levels[..count], levels.len(), terminal::width(), how);
    shown.insert(subject, count);
    write_note(kit, SHOWN, &shown).map(|()| advice.unwrap_or_default() + &hints)
}

/// The test with this id or, if `id` names a stage, that stage's first test that has not passed.
fn find<'a>(catalog: &'a Catalog, last: &SavedGrades, id: &str) -> Option<&'a Test> {
    let of_stage = || catalog.tests.iter().filter(|test| test.stage() == id);
    let open = || of_stage().find(|test| last.is_open(&test.id));
    catalog.test(id).or_else(open).or_else(|| of_stage().next())
}

/// The usual causes of the test's last failure, if its rule has any.
fn advice_on(kit: &Kit, last: &SavedGrades, test: &Test) -> Option<String> {
    let failed = last.tests.get(&test.id).filter(|grade| grade.class.is_some())?;
    // Hints must still work if the trace is damaged.
    let causes = match &traces::kept(kit, test).ok()??.1.diagnosis?.causes[..] {
        [] => return None,
        [only] => format!("This usually means: {only}."),
        several => format!("The usual causes are:\n  - {}", several.join("\n  - ")),
    };
    Some(format!("{} failed: {}\n{causes}", test.id, failed.summary))
}

/// Returns a test's hints and their subject, which is the task if it is unimplemented and the test otherwise.
fn hints_for(hints: &Hints, last: &SavedGrades, test: &Test) -> Option<(String, HintLevels)> {
    let is_written = last.tests.get(&test.id).is_some_and(|last| last.class != Some(Class::NotStarted));
    let of_task = || {
        let task = test.task?;
        let levels = hints.of_task(test.stage(), task)?;
        Some((format!("task {task} of {}", test.stage().to_uppercase()), levels.clone()))
    };
    let of_test = || {
        let own_run = format!("`cargo lab play {}` opens your last run that violated this rule.", test.id);
        Some((test.id.clone(), [hints.of_test(test)?.as_slice(), &[own_run]].concat()))
    };
    if is_written { of_test() } else { of_task().or_else(of_test) }
}

fn describe(subject: &str, hints: &[String], count: usize, width: usize, how: &str) -> String {
    const INDENT: usize = 5;
    let mut text = format!("Hints for {subject}, {} of {count}\n", hints.len());
    for (number, hint) in (1..).zip(hints) {
        for (line, part) in wrapped(hint, width.saturating_sub(INDENT)).into_iter().enumerate() {
            let start = if line == 0 { format!("  {number}") } else { String::new() };
            text.push_str(&format!("{start:INDENT$}{part}\n"));
        }
    }
    if hints.len() < count { format!("{text}{how} for the next hint.\n") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::students::sample_catalog;

    #[test]
    fn hints_are_about_the_task_until_it_is_written() {
        let (catalog, hints) = (sample_catalog(), Hints::load().unwrap());
        let test = catalog.test("2b::start_appends").unwrap();
        let mut last = SavedGrades::default();
        assert_eq!(hints_for(&hints, &last, test).unwrap().0, "task 1 of 2B");
        let failure = saved_grades::SavedGrade {
            source: String::new(),
            class: Some(Class::Safety),
            summary: String::new(),
            cause: String::new(),
            is_line: false,
            evidence: None,
            seed: None,
            passed: 0,
        };
        last.tests.insert(test.id.clone(), failure);
        assert_eq!(hints_for(&hints, &last, test).unwrap().0, "2b::start_appends");
        assert!(hints_for(&hints, &last, catalog.test("2b::fault_storm").unwrap()).is_none());
    }

    #[test]
    fn a_hint_fits_the_terminal() {
        let text = describe("2b::resends", &["a leader retransmits lost entries".into()], 3, 25, "Run again");
        assert_eq!(
            text,
            "Hints for 2b::resends, 1 of 3\n  1  a leader retransmits\n     lost entries\nRun again for the next hint.\n"
        );
    }
}
