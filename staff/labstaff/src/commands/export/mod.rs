//! `cargo lab export`: converts the results of `cargo lab grade` to the formats that schools use.
//!
//! `input.rs` reads the results. Each format has its own file, which cites the format's documentation.

mod canvas;
mod classroom50;
mod csv;
mod gradescope;
mod input;
mod junit;
mod prairielearn;

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use lab::Error;
use lab::terminal::{put, put_bytes};
use serde_json::Value;

use self::canvas::GradebookArguments;
use crate::stderr::say;

/// The text of `cargo lab export --help`.
pub(crate) const HELP: &str = "\
Print the results of `cargo lab grade` in the format of another program.

For one submission (NAME, or the only one in OUT):
  gradescope    the file results.json of an autograder
  prairielearn  the file results.json of an external grader
  classroom50   the file result.json; uses the variables set by the Classroom 50 runner
For the whole class, or only for NAME:
  junit         JUnit XML, with one suite per submission
  csv           a table with one row per submission
  canvas        a gradebook that was exported from Canvas, with one column filled in

For Canvas, or any other CSV gradebook, specify the file and the column. A submission is matched to the student whose \
name appears in one of the columns, in any of these forms: `M\u{fc}ller, J\u{f6}rg`, a login, an ID, or a file name in a \
Moodle or Canvas export. If it matches two students, neither gets the points, and both are reported. All other cells are \
left unchanged:
  cargo lab export canvas OUT --gradebook in.csv --column 'Lab 2' >out.csv

Exit codes: 0 printed; 2 usage error; 3 the submission has no points, because the kit or the machine failed.";

#[derive(Args, Debug)]
pub(crate) struct ExportArguments {
    #[arg(value_name = "FORMAT")]
    format: Format,
    /// The folder with the results.
    #[arg(value_name = "OUT")]
    out: PathBuf,
    /// The name of a submission.
    #[arg(value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    gradebook: GradebookArguments,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Format {
    Gradescope,
    Prairielearn,
    Classroom50,
    Junit,
    Csv,
    Canvas,
}

/// Prints the requested output.
pub(crate) fn run(arguments: &ExportArguments) -> Result<(), Error> {
    let mut graded = input::read_all(&arguments.out, arguments.name.as_deref())?;
    let is_for_one =
        matches!(arguments.format, Format::Gradescope | Format::Prairielearn | Format::Classroom50);
    if is_for_one && graded.len() > 1 {
        return Err(Error::Usage(format!(
            "there are {} submissions in '{}', but this format supports only one; name it, such as {}",
            graded.len(),
            arguments.out.display(),
            graded[0].name
        )));
    }
    if let Some(failed) = graded.iter().find(|graded| graded.points.is_none()) {
        return Err(Error::Kit(format!(
            "{} has no points, because the kit or the machine failed; grade it again: {}",
            failed.name, failed.note
        )));
    }
    let text = match arguments.format {
        Format::Gradescope => pretty(&gradescope::results(&graded.remove(0))),
        Format::Prairielearn => pretty(&prairielearn::results(&graded.remove(0))),
        Format::Classroom50 => {
            pretty(&classroom50::result(&graded.remove(0), |name| std::env::var(name).ok())?)
        }
        Format::Junit => junit::report(&graded),
        Format::Csv => csv::csv(&graded),
        Format::Canvas => {
            let filled = canvas::filled(&arguments.gradebook, &graded)?;
            filled.notes.iter().for_each(|note| say(note));
            put_bytes(&filled.bytes);
            return Ok(());
        }
    };
    put(format_args!("{text}"));
    Ok(())
}

fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}

/// Sample results for testing the formats: one submission that passed one of three tests, and one that does not
/// compile.
#[cfg(test)]
fn examples() -> Vec<input::Graded> {
    let text = include_str!("examples.json");
    serde_json::from_str(text).expect("they are results")
}
