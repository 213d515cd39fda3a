//! `--feedback`: an archive with each student's feedback, for the bulk upload of Canvas or Moodle.

use std::collections::BTreeMap;
use std::path::Path;

use lab::Error;
use lab::os::archive::{Files, gzip, tar};
use lab::os::output::Output;
use lab::terminal::progress::Progress;

use super::class::Class;
use super::input::Graded;
use super::summary::{Summary, Topic};
use crate::class::feedback::{Document, FEEDBACK, Scaling};
use crate::class::results_folder::results;
use crate::class::roster::systems::{canvas, moodle};
use crate::privacy;
use crate::zip::zip;

const PAGE: &str = "feedback.html";

/// Writes the archive `file` from the results in `out`, and adds to the summary. `unreturned` says why some submissions
/// must get no feedback.
pub(super) fn write(
    file: &Path,
    out: &Path,
    class: &Class,
    (students, unreturned): (&BTreeMap<String, Vec<String>>, &BTreeMap<String, &'static str>),
    scaling: Scaling,
    summary: &mut Summary,
) -> Result<(), Error> {
    let reports = class.reports_by_name();
    let Class { plan, exported: class, .. } = class;
    let mut files = Files::new();
    let mut has_unnamed = false;
    let progress = Progress::new("writing the feedback");
    for (number, graded @ Graded { name, .. }) in (1..).zip(class) {
        progress.say(format!("writing feedback {number} of {}", class.len()));
        let student = students.get(name).map(|names| names.join("; "));
        let upload = plan.assignment.as_ref().and_then(|assignment| assignment.uploads.get(name));
        let entry = match graded.score() {
            _ if unreturned.contains_key(name) => Err(unreturned[name]),
            Some(_) => {
                let mut report = reports[&**name].clone();
                report.facts.name = student.unwrap_or(report.facts.name);
                let withheld = graded.tests.iter().filter(|test| test.is_withheld);
                let withheld = withheld.map(|test| (&*test.id, test.report())).collect();
                entry(
                    name,
                    upload,
                    &results::feedback_on(out, name, &report, scaling, &withheld)?.self_contained(),
                )
                .inspect_err(|_| has_unnamed = true)
            }
            None => Err("it has no score"),
        };
        match entry {
            Ok((path, content)) => _ = files.insert(path, content),
            Err(why) => summary.add(Topic::Unreturned, format!("{name}: {why}")),
        }
    }
    let archive = zip(&files, |_| false);
    drop(progress);
    Output::Feedback.check(file)?;
    let is_new = !file.exists();
    if file.is_file() {
        privacy::close(file);
    }
    Output::Feedback.write(file, archive)?;
    if is_new {
        privacy::protect_new(file, 0o600);
    }
    let mut note = format!(
        "{} has the feedback for {} of {} submissions. Its file names follow the source code of Canvas \
         and Moodle, but no real upload has been tested: check one student's feedback afterwards, and read \
         Canvas's list of ignored files.",
        file.display(),
        files.len(),
        class.len()
    );
    if has_unnamed {
        note += &format!(
            " If a file could not be named, send {} yourself.",
            out.join("NAME").join(FEEDBACK).display()
        );
    }
    summary.add(Topic::Feedback, note);
    Ok(())
}

/// The path and the content of a submission's file in the archive, or the reason why it has none.
fn entry(
    name: &str,
    upload: Option<&String>,
    feedback: &Document,
) -> Result<(String, Vec<u8>), &'static str> {
    if let Some(folder) = moodle::feedback_folder(name) {
        return Ok((format!("{folder}/{PAGE}"), feedback.html().into()));
    }
    // Canvas ignores a file unless its name has an attachment of that user (`infer_comment_context_from_filename`).
    canvas::generated(upload.map_or(name, String::as_str))
        .ok_or("its name is not from a download of Canvas or Moodle")?;
    let upload =
        upload.ok_or("the name of its file was not recorded; grade the download as Canvas named it")?;
    // Canvas shows the file under the name of the student's upload, so it must have that format.
    let page = Files::from([(PAGE.into(), feedback.html().into())]);
    let content = match upload.to_lowercase().rsplit('.').next() {
        Some("gz" | "tgz") => gzip(&tar(&page)),
        Some("tar") => tar(&page),
        Some("zip") => zip(&page, |_| false),
        Some("rs" | "txt") => feedback.text().into(),
        _ => return Err("Canvas would show the feedback under a file name of another format"),
    };
    Ok((upload.clone(), content))
}
