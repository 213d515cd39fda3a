//! Generates `docs/commands.md` from the `--help` of every command.

use std::env;
use std::process::Command;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;

/// The name that selects the page on the command line.
pub(super) const NAME: &str = "commands";

const PAGE: &str = "docs/commands.md";

const INTRODUCTION: &str = "\
# Commands

`cargo lab refresh commands` generates this page from `--help`. Student kits have the commands up to `doctor`, without the
options that select the reference, a bug, a variant or a submission.
";

pub(super) fn write(kit: &Kit) -> Result<(), Error> {
    let overview = help(kit, &[])?;
    let mut page = format!("{INTRODUCTION}\n```text\n{overview}```\n");
    for command in commands(&overview) {
        page.push_str(&format!("\n## {command}\n\n```text\n{}```\n", help(kit, &[command])?));
    }
    disk::write(&kit.root().join(PAGE), &page)
}

/// The names listed in the "Commands" section of the top-level help.
fn commands(overview: &str) -> impl Iterator<Item = &str> {
    let lines = overview.lines().skip_while(|line| *line != "Commands:").skip(1);
    let entries = lines.take_while(|line| !line.is_empty()).filter(|line| !line.starts_with("   "));
    entries.filter_map(|line| line.split_whitespace().next())
}

/// The output of `cargo lab ARGUMENTS --help`, without trailing spaces.
fn help(kit: &Kit, arguments: &[&str]) -> Result<String, Error> {
    let run =
        || Command::new(env::current_exe()?).args(arguments).arg("--help").current_dir(kit.root()).output();
    let failed =
        |why: String| Error::Kit(format!("`cargo lab {} --help` failed: {why}", arguments.join(" ")));
    let output = run().map_err(|error| failed(error.to_string()))?;
    if !output.status.success() {
        return Err(failed(String::from_utf8_lossy(&output.stderr).into_owned()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).lines().flat_map(|line| [line.trim_end(), "\n"]).collect())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_wrapped_description_is_not_a_command() {
        let overview =
            "Usage: x\n\nCommands:\n  test  Grade a\n        stage\n  hint  Show\n\nOptions:\n  -h\n";
        assert_eq!(Vec::from_iter(super::commands(overview)), ["test", "hint"]);
    }
}
