//! Wraps help text to 80 columns. Clap's own wrapping would add a crate to every first build.

use clap::{Arg, Command};

use crate::terminal::{fitted, wrapped};

const WIDTH: usize = 80;

/// The indent of an option's description, which clap prints below the option.
const OPTION_INDENT: usize = 10;

/// Wraps the descriptions of a command, its options and its subcommands.
pub fn with_wrapped_help(mut command: Command) -> Command {
    if let Some(text) = command.get_long_about().map(ToString::to_string) {
        command = command.long_about(wrap_paragraphs(&text));
    }
    // Each name in the list of commands has two spaces on either side.
    let indent = command.get_subcommands().map(|command| command.get_name().len() + 4).max().unwrap_or(0);
    command.mut_args(wrap_option).mut_subcommands(|command| {
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        with_wrapped_help(command.about(wrap(&about, indent)))
    })
}

fn wrap_option(mut option: Arg) -> Arg {
    // Clap would append the default and the possible values to the last line, however long it is.
    let (mut default, mut values) = (String::new(), Vec::new());
    if option.get_action().takes_values() {
        if let [value] = option.get_default_values() {
            default = format!(" [default: {}]", value.display());
            option = option.hide_default_value(true);
        }
        values = option.get_possible_values().into_iter().filter(|value| !value.is_hide_set()).collect();
        option = option.hide_possible_values(true);
    }
    let mut details = default;
    for value in values {
        let meaning = value.get_help().map(|help| format!(": {help}")).unwrap_or_default();
        details += &format!("\n- {}{meaning}", value.get_name());
    }
    let describe = |help| wrap(&format!("{help}{details}"), OPTION_INDENT);
    let (short, long) = (option.get_help().map(describe), option.get_long_help().map(describe));
    if let Some(long) = long {
        option = option.long_help(long);
    }
    option.help(short.unwrap_or_default()).next_line_help(true)
}

/// Wraps paragraphs at the margin. Indented lines, such as table rows, continue in their last column.
fn wrap_paragraphs(text: &str) -> String {
    let wrap_line = |line: &str| match line.starts_with(' ') {
        true => fitted(line, WIDTH).trim_end().to_owned(),
        false => wrap(line, 0),
    };
    Vec::from_iter(text.lines().map(wrap_line)).join("\n")
}

fn wrap(text: &str, indent: usize) -> String {
    wrapped(text, WIDTH - indent).join("\n")
}
