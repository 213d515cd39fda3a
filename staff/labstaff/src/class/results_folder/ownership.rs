//! Decides which files in a results folder are the kit's.
//!
//! The folder's list is authoritative. Each shard also writes a copy of it that `cp -r FOLDER/*` does not skip. Earlier releases
//! wrote neither, so there the results themselves say which files belong to them.

use std::fs;
use std::path::{Path, PathBuf};

use lab::Error;
use lab::os::output::resolved;
use laboutput::Folder;
use laboutput::{export_list, import_list};
use serde_json::Value;

use super::decisions_file::{self, DECISIONS};
use super::details;
use super::plan::{PLAN, Plan, shard_files};
use super::result_file::{self, ResultFile};
use super::shard_tables;
use super::summary_file::SUMMARY;
use crate::class::feedback::{FEEDBACK, Scaling, feedback, transcript};
use crate::class::overview;
use crate::class::verdicts::control;
use crate::class::verdicts::hidden_seeds::KEPT;
use crate::folder::{entries, file_name};

/// The version marker of the summary.
pub(super) const SUMMARY_SCHEMA: &str = "raftlab/class/1";

const LIST_EXTENSION: &str = "files";

/// The files that every result has: its data, its transcript, and its feedback page.
pub(super) fn result_files(name: &str) -> [String; 3] {
    [format!("{name}.json"), format!("{name}.txt"), format!("{name}/{FEEDBACK}")]
}

/// The diagrams that the kit has written for a submission.
pub(crate) fn diagrams(out: &Folder, name: &str) -> Vec<String> {
    let files = entries(&out.path().join(name)).unwrap_or_default().into_iter().map(|file| file_name(&file));
    let files = files.filter(|file| file != FEEDBACK).map(|file| format!("{name}/{file}"));
    files.filter(|file| out.is_listed(file)).collect()
}

/// Checks that no result of `plan` would be written over one of the command's `inputs`, or into one.
pub(crate) fn check_inputs<'a>(
    out: &Path,
    plan: &Plan,
    inputs: impl Iterator<Item = &'a Path>,
) -> Result<(), Error> {
    let inputs: Vec<PathBuf> = inputs.map(resolved).collect::<Result<_, _>>()?;
    let of_class = [PLAN, DECISIONS, SUMMARY]
        .map(|name| format!("{name}.json"))
        .into_iter()
        .chain([overview::PAGE.into(), overview::PROJECTOR_PAGE.into()]);
    for name in plan.submissions.iter().flat_map(|name| result_files(name)).chain(of_class) {
        let file = resolved(&out.join(&name))?;
        if let Some(input) = inputs.iter().find(|input| file.starts_with(input)) {
            return Err(Error::Usage(format!(
                "the result {name} would change an input of this command:\n  {}\n\
                 Nothing was written. Keep the input outside the results folder.",
                input.display()
            )));
        }
    }
    Ok(())
}

/// Opens a results folder, and adds the results that are missing from its list.
pub(crate) fn open(path: &Path) -> Result<Folder, Error> {
    let out = Folder::new(path);
    let Some(plan) = Plan::read(path)? else { return Ok(out) };
    for name in shard_files(path, LIST_EXTENSION) {
        import_list(&out, &name)?;
    }
    adopt(&out, &format!("{PLAN}.json"), |_| true)?;
    // A shard's plan may have been copied over the listed one.
    out.record(&format!("{PLAN}.json"), plan.text().as_bytes())?;
    adopt(&out, &format!("{DECISIONS}.json"), |bytes| has_schema(bytes, &[decisions_file::SCHEMA]))?;
    adopt(&out, KEPT, is_generated_secret)?;
    adopt(&out, &format!("{SUMMARY}.json"), |bytes| has_schema(bytes, &[SUMMARY_SCHEMA]))?;
    for shard in 1..=plan.shards {
        adopt(&out, &control::file_name(shard), |bytes| has_schema(bytes, &[control::SCHEMA]))?;
    }
    for name in shard_files(path, shard_tables::EXTENSION) {
        adopt(&out, &name, |bytes| has_schema(bytes, &[shard_tables::SCHEMA]))?;
    }
    for name in result_file::names(path) {
        if !out.is_listed(&format!("{name}.json")) {
            adopt_result(&out, &name)?;
        }
    }
    Ok(out)
}

/// Writes a copy of the folder's list, as shard number `shard`.
pub(crate) fn share(out: &Folder, shard: usize) -> Result<(), Error> {
    Ok(export_list(out, &format!("{PLAN}-{shard}.{LIST_EXTENSION}"))?)
}

/// Lists the files of the submission `name`, if `NAME.json` is its result.
fn adopt_result(out: &Folder, name: &str) -> Result<(), Error> {
    let [data, text, page] = result_files(name);
    let read = |file: &str| fs::read(out.path().join(file)).unwrap_or_default();
    let Some(result) = ResultFile::read(out.path(), name) else { return Ok(()) };
    let Some(details) = result.details() else { return Ok(()) };
    let ResultFile { json, shown: report, .. } = result;
    // A result under another name is a copy that someone has made.
    if json["schema"] != details::SCHEMA || report.facts.name != name {
        return Ok(());
    }
    // A result with this field has everything that its feedback shows, so edits to either can be detected.
    let is_complete = json.get("regressions").is_some();
    let mut files = vec![
        (text, transcript(&report, &details)),
        (page, feedback(&report, &details, Scaling::default()).html()),
    ];
    files.retain(|(file, rendered)| !is_complete || read(file) == rendered.as_bytes());
    if files.is_empty() {
        return Ok(());
    }
    let diagrams = details.pages.iter().map(|diagram| format!("{name}/{diagram}"));
    // The result file comes last, so that an interrupted run is repeated.
    let mut all = files.into_iter().map(|(file, _)| file).chain(diagrams).chain([data]);
    all.try_for_each(|file| adopt(out, &file, |_| true))
}

/// Lists a file with its current content, unless it is already listed, missing, or rejected by `is_ours`.
fn adopt(out: &Folder, name: &str, is_ours: impl FnOnce(&[u8]) -> bool) -> Result<(), Error> {
    if !out.is_listed(name)
        && let Ok(content) = fs::read(out.path().join(name))
        && is_ours(&content)
    {
        out.record(name, &content)?;
    }
    Ok(())
}

/// True for a result, a summary, a class's page, a gradebook or a generated secret, whatever its name.
pub(crate) fn is_confidential(content: &[u8]) -> bool {
    is_generated_secret(content)
        || is_class_table(content)
        || overview::is_page(content)
        || has_schema(
            content,
            &[SUMMARY_SCHEMA, details::SCHEMA, control::SCHEMA, decisions_file::SCHEMA, shard_tables::SCHEMA],
        )
}

fn has_schema(content: &[u8], schemas: &[&str]) -> bool {
    // A kit has megabytes of other JSON, which takes long to parse.
    content.trim_ascii_start().starts_with(b"{")
        && str::from_utf8(content).is_ok_and(|text| text.contains("\"schema\""))
        && serde_json::from_slice(content)
            .is_ok_and(|json: Value| schemas.iter().any(|schema| json["schema"] == *schema))
}

/// True for a table from `cargo lab export` or a course system. A list of names alone may be that of the staff.
fn is_class_table(content: &[u8]) -> bool {
    const TITLES: [&str; 9] = [
        "max_points",
        "days_late",
        "sis user id",
        "sis login id",
        "orgdefinedid",
        "github_id",
        "maximum grade",
        "(real)",
        "[total pts",
    ];
    let head = String::from_utf8_lossy(&content[..content.len().min(4096)]).replace('\0', "").to_lowercase();
    let mut rows = head.split(['\r', '\n']).filter(|line| !line.trim().is_empty() && !line.contains("sep="));
    let Some((titles, first)) = rows.next().zip(rows.next()) else { return false };
    let is_table =
        [',', ';', '\t'].iter().any(|separator| titles.contains(*separator) && first.contains(*separator));
    is_table
        && !titles.starts_with(['/', '#', '{'])
        && (TITLES.iter().any(|title| titles.contains(title))
            || first.contains("points possible")
            || (titles.contains("adjustment") && titles.contains("reason")))
}

/// True for a line with a token from `lab::os::nonce`.
fn is_generated_secret(text: &[u8]) -> bool {
    let digits = text.strip_prefix(b"lab-").and_then(|rest| rest.strip_suffix(b"\n"));
    digits.is_some_and(|digits| digits.len() == 32 && digits.iter().all(u8::is_ascii_hexdigit))
}
