//! Staff-only code selections, which include the reference solution.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use clap::ValueEnum;
use lab::Error;
use lab::kit::{Code, Given};
use lab::students::{labs, up_to_lab};
use labgrading::{Catalog, Lab, Stage, Test, is_of_module};

/// The reference solution's folder, with one subfolder per lab.
pub const REFERENCE: &str = "staff/solutions";

/// The reference solution.
pub const SOLUTION: Code = Code {
    name: "solution",
    suffix: " --solution",
    feature: Some("solution"),
    given: Given::Everything(REFERENCE),
    about_given: "",
};

/// For each lab, the student's code on top of the reference for that lab and the labs below it.
static ON_REFERENCE: LazyLock<Vec<Code>> = LazyLock::new(|| labs().iter().map(on_reference_of).collect());

fn on_reference_of(lab: &'static Lab) -> Code {
    let (given, title) = (up_to_lab(&lab.id), &lab.title);
    let ids: Vec<&str> = given.iter().map(|lab| lab.id.as_str()).collect();
    let features: Vec<String> = given.iter().map(|lab| format!("reference-{}", lab.short_name())).collect();
    let about_given = match next_lab(lab) {
        Some(next) if ids.len() == 1 => format!("\nThe {} ran on the reference {title}.\n", next.title),
        Some(next) => format!("\nLab {} ran on the reference for labs {}.\n", next.id, ids.join(" and ")),
        None => String::new(),
    };
    Code {
        name: format!("student on the reference {title}").leak(),
        suffix: format!(" --{} reference", lab.short_name()).leak(),
        feature: Some(features.join(",").leak()),
        given: Given::UpToLab(&lab.id, REFERENCE),
        about_given: about_given.leak(),
    }
}

/// The lab that builds directly on `lab`.
fn next_lab(lab: &Lab) -> Option<&'static Lab> {
    labs().iter().find(|next| next.builds_on.as_ref() == Some(&lab.id))
}

/// All the ways in which a student's code can be graded.
pub fn students_codes() -> Vec<Code> {
    let with_next = labs().iter().zip(&*ON_REFERENCE).filter(|(lab, _)| next_lab(lab).is_some());
    [Code::STUDENT].into_iter().chain(with_next.map(|(_, code)| *code)).collect()
}

/// The path of a lab's reference solution within the kit.
pub fn reference_of(lab: &Lab) -> PathBuf {
    SOLUTION.given_for(lab).expect("the reference has every lab").into()
}

/// True if `test` may execute code in `file`, a path within the kit.
///
/// A lab's reference is used by that lab and the labs above it. The exception is a file that a later stage adds to
/// its lab, such as the lock, which is used only by the stages that name it.
pub fn uses_file(catalog: &Catalog, test: &Test, file: &Path) -> bool {
    let Some(lab) = catalog.labs.iter().find(|lab| file.starts_with(reference_of(lab))) else { return true };
    let module = format!("{}/{}", lab.source(), file.file_stem().unwrap_or_default().display());
    let names_it = |stage: &Stage| is_of_module(&stage.file, &module);
    let first_use = catalog.stages.iter().filter(|stage| stage.lab() == lab.id).position(names_it);
    if first_use.is_some_and(|position| position > 0) && lab.modules.first() != Some(&module) {
        return catalog.stage(test.stage()).is_some_and(names_it);
    }
    catalog.up_to_lab(test.lab()).contains(&lab)
}

/// The values of `--raft` and `--kv`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Whose {
    /// The staff's implementation.
    Reference,
}

/// The code selected by `--solution`, `--raft` and `--kv`.
pub fn code(solution: bool, raft: Option<Whose>, kv: Option<Whose>) -> Code {
    let given = match (raft, kv) {
        _ if solution => return SOLUTION,
        (_, Some(Whose::Reference)) => "kv",
        (Some(Whose::Reference), None) => "raft",
        (None, None) => return Code::STUDENT,
    };
    // If the catalogue lacks that lab, all code comes from the reference, and `check` rejects every test.
    ON_REFERENCE[labs().iter().position(|lab| lab.short_name() == given).unwrap_or(labs().len() - 1)]
}

/// The code on which a course grades the stages or tests with these `names`: it has the reference for the labs that the
/// course provides, below the lowest that is named.
pub fn of_course(catalog: &Catalog, names: &[String]) -> Code {
    let is_named = |lab: &Lab| names.iter().any(|name| name.starts_with(&lab.id));
    let given = catalog.provided_labs().into_iter().take_while(|lab| !is_named(lab)).last();
    match given.and_then(|given| labs().iter().position(|lab| lab.id == given.id)) {
        Some(position) => ON_REFERENCE[position],
        None => Code::STUDENT,
    }
}

/// False if `code` is student code and `test` would run none of it.
fn is_judged_by(code: Code, test: &Test) -> bool {
    code == SOLUTION || up_to_lab(test.lab()).iter().any(|lab| code.given_for(lab).is_none())
}

/// Rejects a test that cannot grade `code`.
pub fn check(code: Code, test: &Test) -> Result<(), Error> {
    match up_to_lab(test.lab()).last() {
        Some(lab) if !is_judged_by(code, test) => {
            let (id, title, option) = (&test.id, &lab.title, code.suffix.trim());
            let own = labs().iter().find(|lab| code.given_for(lab).is_none());
            let meant = own.map_or("a later lab".into(), |lab| format!("lab {}", lab.id));
            Err(Error::Usage(format!("{id} grades your own {title}; `{option}` is for {meant}")))
        }
        _ => Ok(()),
    }
}

/// The tests that `names` selects for `code`. If `names` is empty, returns the required tests that can grade `code`,
/// or else the optional ones that a course requires if it starts at their lab.
///
/// # Errors
///
/// If a name is unknown or selects a test that cannot grade `code`, or if no test can grade it.
pub fn select<'a>(catalog: &'a Catalog, code: Code, names: &[String]) -> Result<Vec<&'a Test>, Error> {
    let selected = catalog.select(names)?;
    if names.is_empty() {
        let is_extension = |test: &Test| {
            catalog.lab(test.lab()).is_some_and(|lab| lab.extensions.iter().any(|id| id == test.stage()))
        };
        for mut tests in [selected.clone(), catalog.tests.iter().filter(|test| !is_extension(test)).collect()]
        {
            tests.retain(|test| is_judged_by(code, test));
            if !tests.is_empty() {
                return Ok(tests);
            }
        }
    }
    selected.iter().try_for_each(|test| check(code, test))?;
    Ok(selected)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names are stored in students' results, so they must never change.
    #[test]
    fn the_options_select_the_reference_of_a_lab_and_of_those_below() {
        let texts =
            |code: Code| [code.name, code.suffix, code.feature.unwrap(), code.about_given.trim()].join("|");
        assert_eq!(
            texts(code(false, Some(Whose::Reference), None)),
            "student on the reference Raft| --raft reference|reference-raft|The service ran on the reference Raft."
        );
        assert_eq!(
            texts(code(false, None, Some(Whose::Reference))),
            "student on the reference service| --kv reference|reference-raft,reference-kv|\
             Lab 4 ran on the reference for labs 2 and 3."
        );
    }

    #[test]
    fn optional_stages_are_selected_only_if_no_others_can_grade_the_code() {
        let catalog = Catalog::load().unwrap();
        let stages = |code| {
            let mut stages: Vec<&str> =
                select(&catalog, code, &[]).unwrap().into_iter().map(Test::stage).collect();
            stages.dedup();
            stages.join(" ")
        };
        assert_eq!(stages(SOLUTION), "2a 2b 2c 2d 3a 3b");
        assert_eq!(stages(students_codes()[1]), "3a 3b");
        assert_eq!(stages(students_codes()[2]), "4a 4b 4c");
    }

    #[test]
    fn lab_3_is_not_graded_on_the_reference_service() {
        let refusal =
            select(&Catalog::load().unwrap(), students_codes()[2], &["3a::basic".into()]).unwrap_err();
        assert_eq!(refusal.to_string(), "3a::basic grades your own service; `--kv reference` is for lab 4");
        let without_lab_4 = Catalog::read(include_str!("../../released/catalog.toml")).unwrap();
        assert!(select(&without_lab_4, students_codes()[2], &[]).is_err());
    }
}
