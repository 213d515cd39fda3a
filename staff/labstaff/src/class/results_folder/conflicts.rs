//! Finds the decisions that were lost when another results folder was copied over this one, or when two commands ran at
//! once on a drive without locks.
//!
//! Either replaces `class-decisions.json`, but only adds to the folder of its copies. So a copy that it does not list is from
//! another history.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lab::Error;
use laboutput::quoted;

use super::decisions_file::{DECISIONS, Record};
use super::plan::Plan;
use crate::class::decisions::Decisions;
use crate::class::decisions::differences::differences;
use crate::class::decisions::setting::Setting;
use crate::folder::{entries_if_any, file_name};
use crate::stderr::{folded, near};

/// Checks that no other command has recorded decisions in `out` since those of `plan` were read.
pub(crate) fn check_not_overtaken(out: &Path, plan: &Plan) -> Result<(), Error> {
    if Record::read(out)?.is_none_or(|record| record.copies == plan.copies) {
        return Ok(());
    }
    let text = "another command has changed this results folder meanwhile, because its drive has no locks. Nothing was \
                written. Repeat this command.";
    Err(Error::Usage(folded(text)))
}

/// Checks that no unlisted copy in `out` has a decision that `plan` lacks. A weight or a policy that the command has
/// `decided` settles any conflict, but a table says nothing about the rows that it omits. Returns the names of the unlisted
/// copies.
pub(crate) fn check(out: &Path, plan: &Plan, decided: &[Setting]) -> Result<Vec<String>, Error> {
    let folder = out.join(DECISIONS);
    let listed: BTreeSet<&String> = plan.copies.iter().collect();
    let mut unlisted = BTreeMap::new();
    for file in entries_if_any(&folder)? {
        let name = file_name(&file);
        // A Mac may add files such as `._1-a.json`.
        if name.ends_with(".json") && !name.starts_with('.') && !listed.contains(&name) {
            unlisted.extend(Record::read_file(&file)?.map(|copy| (name, copy)));
        }
    }
    let superseded: BTreeSet<&String> =
        unlisted.values().flat_map(|copy| copy.copies.iter().rev().skip(1)).collect();
    let authors = plan.authors();
    let mut lines = String::new();
    let mut settings = BTreeSet::new();
    let mut files = BTreeSet::new();
    for (name, copy) in unlisted.iter().filter(|(name, _)| !superseded.contains(name)) {
        let base = match copy.copies.iter().rfind(|name| listed.contains(name)) {
            Some(common) => Record::read_file(&folder.join(common)).ok().flatten().map(|base| base.decisions),
            None => Some(Decisions::default()),
        };
        for difference in differences(&plan.decisions, &copy.decisions, base.as_ref(), &authors) {
            let is_table = matches!(difference.setting, Setting::LateDays | Setting::Adjustments);
            if decided.contains(&difference.setting) && !is_table {
                continue;
            }
            for line in difference.only_other {
                lines += &format!("\nonly in a copy: {line}");
            }
            for line in difference.only_current {
                lines += &format!("\nremoved in a copy: {line}");
            }
            settings.insert(difference.setting);
            files.extend(copy.copies.iter().chain([name]).filter(|name| unlisted.contains_key(*name)));
        }
    }
    if settings.is_empty() {
        return Ok(unlisted.keys().cloned().collect());
    }
    // The options that the command has must be repeated, because it changes nothing.
    settings.extend(decided.iter().cloned());
    let options: Vec<String> = settings.iter().map(Setting::option).collect();
    let files: String =
        files.iter().map(|name| format!("\n    {}", near(&folder.join(name)).display())).collect();
    let text = format!(
        "{DECISIONS}.json has lost decisions, as after copying another results folder over this one, or running two \
         commands at once:{lines}\nTo keep them, make these changes in your tables too, and pass what should count:"
    );
    Err(Error::Usage(format!(
        "{}\n    cargo lab collect {} {}\n  To drop them instead, delete:{files}",
        folded(&text),
        quoted(near(out)),
        options.join(" ")
    )))
}
