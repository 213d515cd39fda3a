//! `cargo lab export`: converts the results of `cargo lab grade` to the formats that schools use.
//!
//! `class.rs` computes the grades. Each format has its own file, which cites the format's documentation.
//! `summary.rs` lists what to check.

mod class;
mod classroom50;
mod column;
mod csv;
mod feedback;
mod gradebook;
mod gradescope;
mod input;
mod junit;
mod prairielearn;
mod summary;
pub(super) mod upload;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use lab::Error;
use lab::kit::Kit;
use lab::students::catalog;
use lab::terminal::progress::Progress;
use lab::terminal::put_bytes;
use laboutput::quoted;
use serde_json::Value;

use self::class::Class;
use self::gradebook::{GradebookArguments, Request};
use self::summary::{Summary, Topic};
use super::feedback::Scaling;
use super::results_folder::lock::Lock;
use super::verdicts::hidden_tests;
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
  canvas        one column of a gradebook, filled in; also called moodle, blackboard or brightspace

If tests without a verdict are excluded from a submission's maximum, every format scales it to the full points.

For a gradebook, specify the file and the column. The points are scaled to the column's maximum. A submission is \
matched by the ID and the name in its file name, or else by a name that is exact and unique. If there is any \
doubt, its row is left out, and so are all other assignments:
  cargo lab export canvas OUT --gradebook in.csv --column \"Lab 2\" >out.csv
Only empty cells are filled. --replace also updates the cells that hold an earlier score from these results. A grade \
that someone has entered is replaced only if you give its student's NAME too. Download the gradebook again after each upload.

With --feedback, each student's feedback is also written to a zip archive, under the name of their submission in the \
download. Upload it with \"Re-Upload Submissions\" in Canvas, or \"Upload multiple feedback files in a \
zip\" in Moodle.

Read the summary on standard error before you upload. It lists zeros, kept or replaced grades, ignored source files, missing or \
unused late days, and submissions that were skipped or not matched. A submission that was skipped, or whose tests without a verdict \
are not settled, has no score in any format.

Exit codes: 0 printed; 2 usage error; 3 the kit or the machine failed, or classroom50 lacks a score.";

#[derive(Args, Debug)]
pub(crate) struct ExportArguments {
    /// The format to print.
    #[arg(value_name = "FORMAT")]
    format: Format,
    /// The folder with the results.
    #[arg(value_name = "OUT")]
    out: PathBuf,
    /// The name of a submission, or of its author.
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// Also write a zip archive of the students' feedback, for Canvas or Moodle.
    #[arg(long, value_name = "FILE")]
    feedback: Option<PathBuf>,
    /// For csv: add the columns penalty and adjustment, in the points of the tests.
    #[arg(long)]
    corrections: bool,
    /// For prairielearn and classroom50: include hidden seeds and the reports of hidden tests. Use it only after the last
    /// deadline.
    #[arg(long)]
    reveal_hidden: bool,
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
    #[value(hide = true)]
    Moodle,
    #[value(hide = true)]
    Blackboard,
    #[value(hide = true)]
    Brightspace,
}

/// Prints the requested output.
pub(crate) fn run(arguments: &ExportArguments) -> Result<(), Error> {
    let (output, summary) = export(arguments)?;
    put_bytes(&output);
    say(&summary);
    Ok(())
}

/// The requested output, and its summary.
pub(crate) fn export(arguments: &ExportArguments) -> Result<(Vec<u8>, String), Error> {
    if arguments.corrections && !matches!(arguments.format, Format::Csv) {
        return Err(Error::Usage("--corrections adds columns only to the format csv".into()));
    }
    // These systems show a result as soon as it exists.
    let is_shown_at_once = matches!(arguments.format, Format::Prairielearn | Format::Classroom50);
    if arguments.reveal_hidden && !is_shown_at_once {
        return Err(Error::Usage(
            "--reveal-hidden applies only to the formats prairielearn and classroom50".into(),
        ));
    }
    let kit = Kit::find()?;
    let hidden = hidden_tests::among(&kit, &catalog()?.tests.iter().collect::<Vec<_>>())?;
    let _lock = Lock::for_reading(&arguments.out)?;
    let progress = Progress::exclusive("reading the results");
    let mut class = Class::read(&arguments.out, arguments.name.as_deref())?;
    if is_shown_at_once && !arguments.reveal_hidden {
        let withheld: usize = class.exported.iter_mut().map(|graded| graded.withhold_hidden(&hidden)).sum();
        if withheld > 0 {
            class.notes.push(
                "note: reports of hidden seeds and hidden tests are withheld; see --reveal-hidden".into(),
            );
        }
    }
    let graded = &class.exported;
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
    let mut summary = Summary::of(&class, &arguments.out, graded);
    drop(progress);
    let (scaled, skipped) =
        (graded.iter().filter(|graded| graded.is_scaled()).count(), summary.count(Topic::Skipped));
    summary.totals = format!("{} exported, {scaled} scaled, {skipped} skipped", graded.len() - skipped);
    let mut scaling = Scaling { maximum: None, is_integral: matches!(arguments.format, Format::Classroom50) };
    let mut students = BTreeMap::new();
    let mut unreturned = BTreeMap::new();
    let output = match arguments.format {
        Format::Gradescope => pretty(&gradescope::results(&graded[0])),
        Format::Prairielearn => pretty(&prairielearn::results(&graded[0])),
        Format::Classroom50 => pretty(&classroom50::result(&graded[0], |name| std::env::var(name).ok())?),
        Format::Junit => junit::report(graded).into(),
        Format::Csv => csv::csv(graded, arguments.corrections).into(),
        Format::Canvas | Format::Moodle | Format::Blackboard | Format::Brightspace => {
            let format = format!("{:?}", arguments.format).to_lowercase();
            let request = Request {
                arguments: &arguments.gradebook,
                command: format!("cargo lab export {format} {}", quoted(&arguments.out)),
                name: arguments.name.as_deref(),
            };
            let filled = gradebook::filled(&request, class.plan.clone(), graded, &mut summary)?;
            (scaling.maximum, students) = (Some(filled.maximum), filled.students);
            unreturned = filled.unreturned;
            filled.table
        }
    };
    if let Some(file) = &arguments.feedback {
        feedback::write(file, &arguments.out, &class, (&students, &unreturned), scaling, &mut summary)?;
    }
    Ok((output, summary.to_string()))
}

fn pretty(value: &Value) -> Vec<u8> {
    format!("{value:#}\n").into()
}

/// Sample results for testing the formats: one submission that passed one of three tests, and one that does not
/// compile.
#[cfg(test)]
fn examples() -> Vec<input::Graded> {
    let text = include_str!("examples.json");
    serde_json::from_str(text).expect("they are results")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_score_out_of_fewer_points_is_scaled_in_every_format() {
        let class = [input::graded("ann", 3, 4, 6)];
        let gradescope = gradescope::results(&class[0]);
        assert_eq!(gradescope["score"], 7.5);
        assert!(
            gradescope["output"].as_str().unwrap().contains("scaled from 4 to 10 points"),
            "{gradescope}"
        );
        assert_eq!(prairielearn::results(&class[0])["score"], 0.75);
        let classroom = classroom50::result(&class[0], |_| Some(String::new())).unwrap();
        assert_eq!([&classroom["score"], &classroom["max-score"]], [&json!(8), &json!(10)]);
        assert!(csv::csv(&class, false).contains("\nann,graded,7.5,10,"));
        assert!(junit::report(&class).contains(r#"name="points" value="7.5/10""#));
    }
}
