//! Tests of the help screens.

use clap::error::ErrorKind;

use crate::commands::{command, definition};

#[test]
fn every_help_screen_fits_80_columns() {
    let names = Vec::from_iter(command().get_subcommands().map(|command| command.get_name().to_owned()));
    for name in names.iter().map(Some).chain([None]) {
        for flag in ["-h", "--help"] {
            let words = ["lab"].into_iter().chain(name.map(String::as_str)).chain([flag]);
            let help = command().try_get_matches_from(words).unwrap_err();
            assert_eq!(help.kind(), ErrorKind::DisplayHelp);
            for line in help.to_string().lines() {
                assert!(line.chars().count() <= 80, "{name:?} {flag}: {line}");
            }
        }
    }
}

#[test]
fn the_common_case_of_grade_and_release_fits_one_screen() {
    for name in ["grade", "release"] {
        let help = command().try_get_matches_from(["lab", name, "--help"]).unwrap_err().to_string();
        assert!(help.lines().take(23).any(|line| line.starts_with("Usage")), "{help}");
    }
}

#[test]
fn the_help_lists_every_command_in_one_group() {
    let help = command().render_long_help().to_string();
    assert!(!help.contains("Other commands"), "add these commands to a group:\n{help}");
    for command in definition().get_subcommands() {
        let name = command.get_name();
        assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name}:\n{help}");
    }
    let short = command().render_help().to_string();
    assert_eq!(
        definition()
            .get_subcommands()
            .filter(|one| short.contains(&format!("\n  {} ", one.get_name())))
            .count(),
        6
    );
}
