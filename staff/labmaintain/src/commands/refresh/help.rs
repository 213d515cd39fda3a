//! Generates `docs/commands.md` from the definition of the command line.

use clap::{Arg, ArgAction, Command};
use lab::Error;
use lab::commands::grouped_commands;
use lab::kit::Kit;
use lab::os::disk;
use labstaff::commands::STAFF_GROUPS;

/// The name that selects the page on the command line.
pub(super) const NAME: &str = "commands";

const PAGE: &str = "docs/commands.md";

const INTRODUCTION: &str = "\
# Commands

Without a command, `cargo lab` shows your progress and the next step. `cargo lab COMMAND --help` adds details and
examples to this page, which `cargo lab refresh commands` generates. Student kits lack the last two groups of commands, and
the options that select the reference, a bug, a variant or a submission. `cargo lab --version` prints the version.
";

/// An option is described only once if at least this many commands have it.
const SHARED_BY: usize = 3;

pub(super) fn write(kit: &Kit, cli: &Command) -> Result<(), Error> {
    disk::write(&kit.root().join(PAGE), page(cli))
}

fn page(cli: &Command) -> String {
    let mut shared: Vec<String> = Vec::new();
    let mut sections = String::new();
    for command in cli.get_subcommands() {
        let (common, own): (Vec<&Arg>, Vec<&Arg>) =
            arguments(command).partition(|argument| is_shared(cli, argument));
        for item in common.iter().copied().map(item) {
            if !shared.contains(&item) {
                shared.push(item);
            }
        }
        sections += &section(command, &own, &common);
    }
    format!("{INTRODUCTION}{}{}\n## Shared options\n\n{}{sections}", index(cli), notes(cli), shared.concat())
}

/// A table of links to the commands, grouped as in the help.
fn index(cli: &Command) -> String {
    let mut text = String::from("\n| group | commands |\n|---|---|\n");
    for (heading, commands) in grouped_commands(cli, &STAFF_GROUPS) {
        let links = commands.iter().map(|command| format!("[`{0}`](#{0})", command.get_name()));
        text += &format!("| {heading} | {} |\n", Vec::from_iter(links).join(", "));
    }
    text
}

fn arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|argument| !argument.is_hide_set())
}

fn is_shared(cli: &Command, argument: &Arg) -> bool {
    let uses = cli.get_subcommands().flat_map(arguments).filter(|other| item(other) == item(argument));
    !argument.is_positional() && uses.count() >= SHARED_BY
}

fn section(command: &Command, own: &[&Arg], shared: &[&Arg]) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let mut text = format!("\n## {}\n\n`{}`\n\n{about}.\n\n", command.get_name(), usage(command));
    text.extend(own.iter().copied().map(item));
    if !shared.is_empty() {
        let names = shared.iter().filter_map(|option| option.get_long()).map(|name| format!("`--{name}`"));
        text += &format!("- [Shared options](#shared-options): {}.\n", Vec::from_iter(names).join(", "));
    }
    text + &notes(command)
}

/// The command with its positional arguments and required options.
fn usage(command: &Command) -> String {
    let mut text = format!("cargo lab {}", command.get_name());
    for argument in arguments(command) {
        let more = if matches!(argument.get_action(), ArgAction::Append) { "..." } else { "" };
        if argument.is_required_set() {
            text += &format!(" {}{more}", syntax(argument));
        } else if argument.is_positional() {
            text += &format!(" [{}]{more}", syntax(argument));
        }
    }
    text
}

/// An argument as it is typed, such as `--seed S`.
fn syntax(argument: &Arg) -> String {
    let names = argument.get_value_names().filter(|_| argument.get_action().takes_values());
    let values = names.unwrap_or_default().iter().map(ToString::to_string);
    Vec::from_iter(argument.get_long().map(|name| format!("--{name}")).into_iter().chain(values)).join(" ")
}

/// The list item that describes an argument.
fn item(argument: &Arg) -> String {
    let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
    let mut text = format!("- `{}`: {help}.", syntax(argument));
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values().into_iter().filter(|value| !value.is_hide_set());
        let values = Vec::from_iter(values.map(|value| format!("`{}`", value.get_name())));
        if !values.is_empty() {
            text += &format!(" Values: {}.", values.join(", "));
        }
        if let [default] = argument.get_default_values() {
            text += &format!(" Default: {}.", default.display());
        }
    }
    text + "\n"
}

/// The text that follows the options in a command's help, and its exit codes. Tables keep their layout.
fn notes(command: &Command) -> String {
    let details = command.get_long_about().map(ToString::to_string).unwrap_or_default();
    let codes =
        details.split("\n\n").filter(|paragraph| paragraph.starts_with("Exit codes")).map(str::to_owned);
    let markdown = |text: String| match text.contains("\n  ") {
        true => format!("\n```text\n{text}\n```\n"),
        false => format!("\n{text}\n"),
    };
    command.get_after_help().map(ToString::to_string).into_iter().chain(codes).map(markdown).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_is_shared_only_where_it_means_the_same() {
        let command = |(name, help): (&'static str, &'static str)| {
            Command::new(name).arg(Arg::new("seed").long("seed").value_name("S").help(help))
        };
        let commands = [("a", "The seed"), ("b", "The seed"), ("c", "The seed"), ("d", "The first seed")];
        let page = page(&Command::new("lab").subcommands(commands.map(command)));
        assert_eq!(page.matches("- `--seed S`: The seed.\n").count(), 1, "{page}");
        assert_eq!(page.matches("(#shared-options): `--seed`.\n").count(), 3, "{page}");
        assert!(page.ends_with("- `--seed S`: The first seed.\n"), "{page}");
    }
}
