//! Starts a run in a results folder, which may have an earlier plan and decisions.

use std::path::Path;

use lab::Error;
use labgrading::Policy;
use laboutput::Folder;
use laboutput::internal::quoted;

use super::args::GradeArguments;
use crate::stderr::{confirm, folded, near, say, shortened};
use crate::submissions::decisions::policy_note;
use crate::submissions::late_days::LateDays;
use crate::submissions::lock::Lock;
use crate::submissions::plan::{Former, Plan};
use crate::submissions::records::{self, Record};
use crate::submissions::scoring::Scoring;
use crate::submissions::{changes, ownership, results, summarized};

/// Completes `plan` from the folder `out`, and writes it there. `policy` is the catalogue's.
pub(super) fn start(
    out: &Path,
    plan: &mut Plan,
    arguments: &GradeArguments,
    only: Option<&str>,
    policy: Policy,
) -> Result<Folder, Error> {
    let table =
        arguments.metadata.as_deref().map(|file| LateDays::given(file, &plan.authors())).transpose()?;
    let _lock = Lock::for_writing(out)?;
    let mut record = Record::read(out)?;
    if let Some(mut earlier) = Plan::read(out)? {
        if let Some(record) = &record {
            earlier.decisions = record.over(&earlier);
        }
        records::convert_released(out, &mut earlier);
        check_reuse(&earlier, plan, arguments)?;
        if let Some(only) = only {
            confirm_outdating(out, &earlier, plan, only)?;
            // `--only` keeps the other results, which have no hashes in an older folder.
            if earlier.assignment.is_none() {
                plan.assignment = None;
            }
        }
        plan.former = former_grades(out, &earlier, plan);
        plan.decisions = earlier.decisions;
    }
    plan.decisions.policy.get_or_insert(policy);
    let earlier_table = plan.decisions.late.clone();
    // A folder without decisions may be one shard's, even with `--only`. It must stay safe to copy into the class's.
    let decides = !arguments.is_sharded() && (only.is_none() || record.is_some());
    if let Some(table) = table {
        plan.decisions.late = table;
        if decides && let Some(record) = &mut record {
            record.decisions.late = LateDays::default();
        }
    } else if !earlier_table.is_empty() {
        say("using the late days and attempts from the earlier run; pass --metadata to change them");
    }
    let mut decided = plan.clone();
    let mut notes = Vec::new();
    if let Some(record) = &record {
        notes.extend(record.apply(out, &mut decided)?);
    }
    notes.extend(decided.decisions.late.removed_from(&earlier_table, &plan.authors()));
    notes.extend(policy_note(decided.decisions.policy, policy, &quoted(near(out))));
    for note in notes {
        say(&note);
    }
    // An unclear table is refused before anything is written.
    Scoring::of(&decided)?;

    let out = ownership::open(out)?;
    results::prepare(&out, arguments.fresh && only.is_none() && arguments.secret.is_none())?;
    if decides {
        Record::write(&out, &decided)?;
    }
    plan.write(&out)?;
    Ok(out)
}

/// The stored grades that cannot be compared with a result of the same name.
fn former_grades(out: &Path, earlier: &Plan, plan: &Plan) -> Vec<Former> {
    let summarized = summarized::read(out).unwrap_or_default();
    let stored = |name: &str| results::read(out, name).map(|report| report.grade());
    let mut former =
        changes::former(earlier, plan, |name| stored(name).or_else(|| Some(summarized.get(name)?.grade())));
    former.extend(changes::lost(plan, &summarized, |name| stored(name).is_some()));
    former
}

/// Checks that `plan` may replace the `earlier` one in a results folder.
fn check_reuse(earlier: &Plan, plan: &Plan, arguments: &GradeArguments) -> Result<(), Error> {
    let (before, asked) = (&earlier.asked, &plan.asked);
    let refuse = |why: String| Err(Error::Usage(folded(&why)));
    let has_changed = !before.is_empty() && before != asked;
    if has_changed && arguments.only.is_some() {
        return refuse(format!(
            "--only must use the same tests and options as the other submissions: `{before}`"
        ));
    }
    if !earlier.has_tests_of(plan) && !earlier.decisions.late.is_empty() && arguments.metadata.is_none() {
        return refuse(format!(
            "the results folder has late days for other tests:\n  {before}\nFor another assignment, name a new folder \
             with --out.\nTo replace these results, pass --metadata again."
        ));
    }
    if !earlier.has_stages_of(plan) && earlier.decisions.has_corrections() {
        return refuse(format!(
            "the results folder has weights or adjustments for other stages:\n  {before}\nName a new folder with --out."
        ));
    }
    if has_changed && !arguments.fresh {
        say(&folded(&format!("the results in this folder were for `{before}`; this run is for `{asked}`")));
    }
    Ok(())
}

/// Asks before regrading `only` makes other results stop counting. Without a terminal, warns instead.
fn confirm_outdating(out: &Path, earlier: &Plan, plan: &Plan, only: &str) -> Result<(), Error> {
    let Some((old, new)) = earlier.assignment.as_ref().zip(plan.assignment.as_ref()) else { return Ok(()) };
    let is_outdated = |name: &&String| {
        let result = results::read(out, name);
        *name != only
            && !changes::is_replaced_by(earlier, name, plan, only)
            && result.is_some_and(|it| {
                earlier.accepts(name, &it.input)
                    && !(plan.submissions.contains(name) && plan.accepts(name, &it.input))
            })
    };
    let outdated = Vec::from_iter(earlier.submissions.iter().filter(is_outdated));
    if outdated.is_empty() {
        return Ok(());
    }
    let cause = match &earlier.commit {
        _ if old.tests_hash == new.tests_hash => "their files have changed or gone".into(),
        Some(commit) => format!("the kit has changed since they were graded, at commit {commit}"),
        None => "the kit has changed since they were graded".into(),
    };
    let text = folded(&format!(
        "warning: the results of {} will no longer count, because {cause}.\n\
         Undo the change and repeat this command, or grade the class again without --only.",
        shortened(&outdated)
    ));
    if !confirm(&text)? {
        say(&text);
    }
    Ok(())
}
