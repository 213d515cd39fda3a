//! Checks what holds for every experiment, and the command's errors.

use std::ffi::OsString;
use std::fs;
use std::path::Path;

use super::arguments::{Arguments, COMMAND, WIDTH, find};
use super::chart::Axis;
use super::lesson::Lesson;
use super::{measure, table};
use crate::experiment::Experiment;
use crate::families::{FAMILIES, experiments};
use crate::record::record;

#[path = "../../../tools/laboutput/tests/support/mod.rs"]
mod foreign;

fn parse(experiment: &'static Experiment, options: &str) -> Result<Arguments, clap::Error> {
    Arguments::parse(experiment, &Vec::from_iter(options.split_whitespace().map(OsString::from)))
}

/// Checks the width of a screen. A command is exempt, because it could not be pasted if it were wrapped.
#[track_caller]
fn assert_fits(screen: &str) {
    let plain = screen.replace("\x1b[1m", "").replace("\x1b[0m", "");
    for line in plain.lines().filter(|line| !line.trim_start().starts_with(COMMAND)) {
        assert!(line.chars().count() <= WIDTH, "this line is too long:\n{line}");
    }
}

/// Runs an experiment, checks its results, and returns its table followed by its chart.
fn output(experiment: &'static Experiment, options: &str) -> String {
    let (arguments, name) = (parse(experiment, options).unwrap(), experiment.name);
    let rows = measure(&arguments).unwrap_or_else(|error| panic!("{options}: {error}"));
    for outcome in rows.iter().filter_map(|(_, row)| row.outcome.as_ref()) {
        let mut numbers = outcome.series.iter().flat_map(|(x, y)| [x, y]).chain(&outcome.cells);
        assert!(numbers.all(|number| number.is_finite()), "{name} {options}: {outcome:?}");
    }
    let table = table::results(&arguments, &rows);
    assert_fits(&table);
    table + &super::chart_of(&arguments, &rows).unwrap_or_default()
}

fn assert_table_at(experiments: impl IntoIterator<Item = &'static Experiment>, limit: fn(u64, u64) -> u64) {
    for experiment in experiments {
        for one in experiment.parameters.iter().filter(|one| limit(one.min, one.max) != one.default) {
            let option = format!("--{}={}", one.name, limit(one.min, one.max));
            assert!(output(experiment, &option).contains(&option), "{} {option}", experiment.name);
        }
    }
}

#[test]
fn the_limits_of_one_experiments_parameters_give_a_table() {
    for limit in [u64::min, u64::max] {
        assert_table_at([find("redlock").unwrap()], limit);
    }
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn the_minimum_of_each_parameter_gives_a_table() {
    assert_table_at(experiments(), u64::min);
}

#[test]
#[ignore = "slow: `.ci/run slow-tests` runs it"]
fn the_maximum_of_each_parameter_gives_a_table() {
    assert_table_at(experiments(), u64::max);
}

#[test]
fn a_seed_determines_the_table_and_the_chart() {
    for experiment in experiments() {
        assert_eq!(output(experiment, "--seed 4"), output(experiment, "--seed 4"));
    }
}

#[test]
fn the_command_below_a_violation_shows_that_violation() {
    let mut checked = 0;
    for experiment in experiments().filter(|experiment| experiment.runs > 1) {
        let arguments = parse(experiment, "--seed 3").unwrap();
        let rows = measure(&arguments).unwrap();
        let (table, start) = (table::results(&arguments, &rows), format!("  {COMMAND} {} ", experiment.name));
        let mut commands = table.lines().filter_map(|line| line.strip_prefix(&start));
        for (_, message) in rows.iter().filter_map(|(_, row)| row.violations.first()) {
            let again = parse(experiment, commands.next().unwrap()).unwrap();
            let (design, program) = again.designs().next().unwrap();
            let verdict = record(design, program, &again.settings, again.seed).verdict;
            assert_eq!(verdict.map(|verdict| verdict.summary).as_ref(), Some(message), "{design}");
            checked += 1;
        }
    }
    assert!(checked > 0);
}

#[test]
fn the_list_and_each_help_screen_are_complete_and_fit() {
    let list = table::list(&FAMILIES);
    assert_fits(&list);
    for experiment in experiments() {
        assert_eq!(list.matches(&format!("\n  {} ", experiment.name)).count(), 1, "{}", experiment.name);
        let help = parse(experiment, "--help").err().unwrap().to_string();
        assert_fits(&help);
        let help = Vec::from_iter(help.split_whitespace()).join(" ");
        let Lesson { designs, questions, .. } = Lesson::of(experiment);
        assert!(!questions.is_empty() && designs.len() == experiment.designs.len(), "{}", experiment.name);
        assert!(designs.values().all(|description| help.contains(description)), "{help}");
        for column in questions.into_iter().map(|question| question.1) {
            assert!(
                column == "violations" || experiment.columns.iter().any(|one| one.0 == column),
                "{column}"
            );
        }
        for one in experiment.parameters {
            assert!((one.min..=one.max).contains(&one.default), "{}", one.name);
            assert!(
                help.contains(&format!("[default: {}; {} to {}]", one.default, one.min, one.max)),
                "{help}"
            );
        }
    }
}

#[test]
fn an_unknown_name_is_refused_with_advice() {
    for (name, advice) in [
        ("pasox", "there is no experiment 'pasox'; did you mean 'paxos'?\n"),
        ("zookeeper", "did you mean 'zookeeper-lock'?\n"),
        ("paxo", "did you mean 'paxos'?\n"),
        ("qqq", "there is no experiment 'qqq'\n"),
        ("lock-herd", "is a design of the experiment 'zookeeper-lock'\n"),
        ("--seed", "name an experiment before '--seed'\n"),
    ] {
        let error = find(name).err().unwrap();
        assert!(error.exit_code() == 2 && error.to_string().contains(advice), "{error}");
    }
}

#[test]
fn a_bad_option_is_refused_with_advice() {
    for (options, advice) in [
        ("--waiters 0", "expected an integer from 1 to 100"),
        ("--waiters=101", "expected an integer from 1 to 100"),
        ("--waiters 2.5", "expected an integer from 1 to 100"),
        ("--seed -1", "expected an integer from 0 to"),
        ("--waiter 3", "a similar argument exists: '--waiters'"),
        ("--colour 3", "the settings are --seed, --waiters"),
        ("--design herd", "lock-herd, lock-line"),
        ("--no-open", "--view"),
    ] {
        let error = parse(find("zookeeper-lock").unwrap(), options).err().unwrap();
        assert!(error.exit_code() == 2 && error.to_string().contains(advice), "{error}");
    }
}

#[test]
fn a_trace_is_not_saved_under_the_name_of_a_picture() {
    let error = super::run(&["redlock", "--out", "run.svg"].map(OsString::from)).unwrap_err();
    assert!(error.exit_code() == 2 && error.to_string().contains("cargo lab draw"), "{error}");
}

#[test]
fn no_output_replaces_a_source_file() {
    let file = std::env::temp_dir().join(format!("{}.rs", lab::os::nonce()));
    std::fs::write(&file, "my work").unwrap();
    for name in ["redlock", "zookeeper-lock"] {
        let error = super::run(&[name.into(), "--out".into(), file.clone().into()]).unwrap_err();
        assert!(error.to_string().contains("is a source file"), "{error}");
    }
    assert_eq!(std::fs::read(&file).unwrap(), b"my work");
    std::fs::remove_file(file).unwrap();
}

#[test]
fn no_output_loses_a_foreign_or_edited_file() {
    for line in ["redlock --out", "zookeeper-lock --out"] {
        foreign::assert_keeps_files("out", |file| {
            super::run(&Vec::from_iter(line.split(' ').map(OsString::from).chain([file.into()]))).is_ok()
        });
    }
}

#[test]
fn an_axis_covers_its_values_with_round_ticks() {
    for (values, expected) in [
        ([0.0, 930.0].as_slice(), "0 200 400 600 800 1000"),
        (&[0.05, 0.1 + 0.2], "0.05 0.10 0.15 0.20 0.25 0.30"),
        (&[-3.0, 7.0], "-4 -2 0 2 4 6 8"),
        (&[], "0.0 0.2 0.4 0.6 0.8 1.0"),
    ] {
        let labels = Vec::from_iter(Axis::new(values.iter().copied(), 6.0).ticks().map(|(_, label)| label));
        assert_eq!(labels.join(" "), expected);
    }
}

#[test]
fn the_book_shows_each_experiment() {
    let book = Path::new(env!("CARGO_MANIFEST_DIR")).join("../handouts/src");
    for (family, language) in FAMILIES.iter().flat_map(|family| [(family, ""), (family, "zh")]) {
        let path = book.join(language).join(family.page);
        let page = fs::read_to_string(&path).unwrap();
        let shows = |picture: &str| {
            let file = format!("pictures/{picture}.svg");
            page.contains(&format!("{file})")) && book.join(file).is_file()
        };
        for Experiment { name, designs, .. } in family.experiments {
            let has_table = [' ', '\n'].iter().any(|end| page.contains(&format!("$ {COMMAND} {name}{end}")));
            let is_shown = match family.page.starts_with("experiments-") {
                true => has_table && shows(&format!("experiment-{name}")),
                // The pages on locks and transactions discuss single runs.
                false => designs.iter().any(|(design, _)| shows(design)),
            };
            assert!(is_shown, "{} lacks the table or the picture of {name}", path.display());
        }
    }
}

#[test]
fn the_conclusion_follows_the_results() {
    for (name, options, conclusion) in [
        ("notification", "", "payment? Only with notify-query.\n"),
        ("notification", "--restart-ms 2000", "payment? Yes, with every design.\n"),
        ("notification", "--design notify-only", "payment? No.\n"),
        ("half-message", "--restart-ms 110000", "shipped? No.\n"),
        ("redlock", "", "Only with redlock-clock and redlock-restart.\n"),
        ("redlock", "--design redlock-stays-down --restart-ms 5000", "at once? Yes.\n"),
        ("cache-stampede", "", "sent? With single-flight.\n"),
    ] {
        let screen = output(find(name).unwrap(), options);
        assert!(screen.contains(conclusion), "{screen}");
    }
}

#[test]
fn one_design_has_a_chart_with_its_fault_marked() {
    assert!(output(find("retry-storm").unwrap(), "--design circuit-breaker").contains(">slowdown</text>"));
}
