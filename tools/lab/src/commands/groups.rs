//! Groups the commands in `cargo lab --help`. Clap itself lists all subcommands under one heading.

use clap::Command;
use labtrace::report::wrap;

/// The most columns that the help takes.
const WIDTH: usize = 80;

/// A heading in the help, and the names of the commands under it.
pub type CommandGroup = (&'static str, &'static [&'static str]);

const GROUPS: [CommandGroup; 5] = [
    ("Start here", &["watch", "book", "test", "hint", "play", "submit"]),
    ("Debug your code", &["replay", "trace", "view", "draw", "search", "answer"]),
    ("Run a real cluster", &["cluster", "torture"]),
    ("Explore", &["quiz", "experiment", "check-history"]),
    ("Manage your kit", &["update", "doctor"]),
];

/// Sorts the visible subcommands into the students' groups, followed by `extra`. Commands that are in no group come
/// last, under a heading of their own.
pub fn grouped_commands<'a>(
    cli: &'a Command,
    extra: &[CommandGroup],
) -> Vec<(&'static str, Vec<&'a Command>)> {
    let mut rest: Vec<&Command> = cli.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    let mut groups: Vec<(&str, Vec<&Command>)> = Vec::new();
    for &(heading, names) in GROUPS.iter().chain(extra) {
        let commands = names.iter().filter_map(|&name| {
            let position = rest.iter().position(|command| command.get_name() == name)?;
            Some(rest.remove(position))
        });
        groups.push((heading, commands.collect()));
    }
    groups.push(("Other commands", rest));
    groups.retain(|(_, commands)| !commands.is_empty());
    groups
}

/// Limits the width of the help, and lists the subcommands as [`grouped_commands`] sorts them. `-h` lists
/// only the first group.
pub fn with_grouped_help(cli: Command, extra: &[CommandGroup]) -> Command {
    let cli = cli.max_term_width(WIDTH);
    let (header, literal) = (*cli.get_styles().get_header(), *cli.get_styles().get_literal());
    let width = cli.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let line_break = format!("\n  {:width$}  ", "");
    let mut lists = Vec::new();
    for (heading, commands) in grouped_commands(&cli, extra) {
        let mut list = format!("{header}{heading}:{header:#}");
        for command in commands {
            let name = command.get_name();
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            list += &format!(
                "\n  {literal}{name:width$}{literal:#}  {}",
                wrap(&about, WIDTH - width - 4).join(&line_break)
            );
        }
        lists.push(list);
    }
    let short =
        format!("{}\n\n`cargo lab --help` lists all commands.", lists.first().map_or("", String::as_str));
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{before-help}}{header}Options:{header:#}\n"
    );
    cli.before_help(short)
        .before_long_help(lists.join("\n\n"))
        .help_template(template + "{options}{after-help}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_without_a_group_is_still_listed() {
        let cli =
            Command::new("lab").subcommands(["new", "test"].map(|name| Command::new(name).about("Run")));
        let help = with_grouped_help(cli, &[]).render_long_help().to_string();
        assert!(help.contains("Start here:\n  test  Run\n\nOther commands:\n  new   Run\n"), "{help}");
    }
}
