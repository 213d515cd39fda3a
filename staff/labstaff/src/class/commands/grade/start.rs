//! Starts a run in a results folder, which may have an earlier plan and decisions.

use std::fs;
use std::path::Path;

use lab::Error;
use labgrading::Policy;
use laboutput::Folder;
use laboutput::quoted;

use super::args::GradeArguments;
use crate::class::decisions::late_days::LateDays;
use crate::class::decisions::policy_note;
use crate::class::results_folder::decisions_file::{self, Record};
use crate::class::results_folder::lock::Lock;
use crate::class::results_folder::plan::{Former, Plan};
use crate::class::results_folder::result_file::{self, ResultFile};
use crate::class::results_folder::summary_file::{self, Summarized};
use crate::class::results_folder::{changes, ownership, results, shard_tables};
use crate::class::scores::scoring::Scoring;
use crate::class::verdicts::kit_hash;
use crate::privacy;
use crate::stderr::{confirm, folded, near, say, shortened};

/// The file with a plan's `tests_hash`, and then its kit's [`kit_hash::list`].
const KIT_FILES: &str = ".raftlab-kit";

/// Completes `plan` from the folder `out`, and writes it there. `policy` is the catalogue's, and `kit_files` is the
/// kit's [`kit_hash::list`].
pub(super) fn start(
    out: &Path,
    plan: &mut Plan,
    arguments: &GradeArguments,
    only: Option<&str>,
    policy: Policy,
    kit_files: &str,
) -> Result<Folder, Error> {
    privacy::open_folder(out)?;
    let _lock = Lock::for_writing(out)?;
    let mut record = Record::read(out)?;
    let mut earlier = Plan::read(out)?;
    // Without a plan, a file of the summary's name is someone else's.
    let summarized = match earlier {
        Some(_) => summary_file::read_if_any(out)?.unwrap_or_default(),
        None => Summarized::new(),
    };
    if let Some(earlier) = &mut earlier {
        if let Some(record) = &record {
            earlier.decisions = record.over(earlier);
        }
        decisions_file::read_released_credit(out, record.as_ref(), earlier);
        decisions_file::convert_released(out, earlier);
        check_reuse(out, earlier, plan, arguments)?;
        let changed = changed_kit_files(out, earlier, kit_files);
        if let (Some(changed), None) = (&changed, only) {
            say(&folded(&format!("the kit has changed, so every submission is graded again. {changed}")));
        }
        if let Some(only) = only {
            confirm_outdating(out, earlier, plan, only, changed)?;
            // `--only` keeps the other results, which have no hashes in an older folder.
            if earlier.assignment.is_none() {
                plan.assignment = None;
            }
        }
        plan.former = former_grades(out, &summarized, earlier, plan);
        plan.earlier_scores = earlier.earlier_scores.clone();
        plan.earlier_scores.add(&summarized, &earlier.submitters, &[]);
        plan.decisions = earlier.decisions.clone();
        if plan.lacks_all(earlier.stages().as_ref()) {
            plan.decisions.policy = None;
        }
    }
    plan.decisions.policy.get_or_insert(policy);
    let table =
        arguments.metadata.as_deref().map(|file| LateDays::given(file, &plan.authors())).transpose()?;
    if table.is_none() && !arguments.is_sharded() {
        shard_tables::check(out, plan)?;
    }
    let earlier_table = plan.decisions.late.clone();
    // Until its class is complete, a folder may become one shard's, and must stay safe to copy into the class's.
    let decides = !arguments.is_sharded() && record.is_some();
    if let Some(table) = table {
        plan.decisions.late = table;
        if decides && let Some(record) = &mut record {
            record.decisions.late = LateDays::default();
        }
    } else if !earlier_table.is_empty() {
        say("using the late days and attempts from the earlier run; pass --metadata to change them");
    }
    plan.remember_students();
    let mut decided = plan.clone();
    let mut notes = Vec::new();
    if let Some(record) = &record {
        notes.extend(record.apply(out, &mut decided)?);
        decisions_file::read_released_credit(out, Some(record), &mut decided);
        decided.remember_students();
    }
    notes.extend(decided.decisions.late.removed_from(&earlier_table, &plan.authors()));
    notes.extend(policy_note(decided.decisions.policy, policy, &quoted(near(out))));
    for note in notes {
        say(&note);
    }
    // An unclear table is refused before anything is written.
    Scoring::of(&decided)?;

    let out = ownership::open(out)?;
    if let Some(earlier) = &earlier {
        list_copied_changes(&out, &summarized, earlier)?;
    }
    results::prepare(&out, arguments.fresh && only.is_none() && arguments.secret.is_none())?;
    if decides {
        Record::write(&out, &mut decided)?;
    }
    plan.write(&out)?;
    if let Some(assignment) = &plan.assignment {
        out.write(KIT_FILES, format!("{}\n{kit_files}", assignment.tests_hash))?;
    }
    match arguments.shard {
        Some(shard) if arguments.is_sharded() => {
            shard_tables::write(&out, shard.number, &plan.decisions.late)?
        }
        _ => shard_tables::remove(&out)?,
    }
    Ok(out)
}

/// Lists what copied files have changed since the summary, which is about to be removed, and updates those results.
fn list_copied_changes(out: &Folder, summarized: &Summarized, earlier: &Plan) -> Result<(), Error> {
    if let Some(warning) = changes::lost_corrections(summarized, earlier) {
        say(&warning);
    }
    // This run may be the repair of decisions that give no grades.
    let Ok(scoring) = Scoring::of(earlier) else { return Ok(()) };
    for name in &earlier.submissions {
        if let Some(old) = summarized.get(name)
            && let Some(file) = ResultFile::read(out.path(), name)
            && let Ok(report) = scoring.grade(name, &file.unscored())
        {
            results::tell_change(earlier, name, &old.grade(), &report);
            results::update(out, name, file, &report)?;
        }
    }
    Ok(())
}

/// The stored grades that cannot be compared with a result of the same name.
fn former_grades(out: &Path, summarized: &Summarized, earlier: &Plan, plan: &Plan) -> Vec<Former> {
    let stored = |name: &str| results::read(out, name).map(|report| report.grade());
    let last = |name: &str| summarized.get(name).map(|entry| entry.grade()).or_else(|| stored(name));
    let mut former = changes::former(earlier, plan, last);
    former.extend(changes::lost(plan, summarized, |name| stored(name).is_some()));
    former
}

/// Checks that `plan` may replace the `earlier` one in a results folder.
fn check_reuse(out: &Path, earlier: &Plan, plan: &Plan, arguments: &GradeArguments) -> Result<(), Error> {
    let (before, asked) = (&earlier.asked, &plan.asked);
    let refuse = |why: String| Err(Error::Usage(folded(&why)));
    let has_changed = !before.is_empty() && before != asked;
    if has_changed && arguments.only.is_some() {
        return refuse(format!(
            "--only must use the same tests and options as the other submissions: `{before}`"
        ));
    }
    if let Some(graded) = graded_tests(out, earlier)
        && !plan.replaces(&graded, earlier)
    {
        let before = if before.is_empty() { shortened(&graded) } else { before.clone() };
        return refuse(format!(
            "the results folder has the results of other tests:\n  {before}\nName a new folder with --out. Nothing was changed."
        ));
    }
    if has_changed && !arguments.fresh {
        say(&folded(&format!("the results in this folder were for `{before}`; this run is for `{asked}`")));
    }
    Ok(())
}

/// The IDs of the tests for which the folder has results or decisions; `None` if it has nothing to lose.
fn graded_tests(out: &Path, earlier: &Plan) -> Option<Vec<String>> {
    let result = result_file::names(out).into_iter().find_map(|name| results::read(out, &name));
    match &earlier.assignment {
        Some(_) if result.is_none() && earlier.decisions.late.is_empty() => None,
        Some(assignment) => Some(assignment.tests.clone()),
        None => Some(result?.tests.into_iter().map(|test| test.id).collect()),
    }
}

/// Names the files in which the kit differs from that of the `earlier` plan, if those were recorded.
fn changed_kit_files(out: &Path, earlier: &Plan, kit_files: &str) -> Option<String> {
    let recorded = fs::read_to_string(out.join(KIT_FILES)).ok()?;
    let old = recorded.strip_prefix(&format!("{}\n", earlier.assignment.as_ref()?.tests_hash))?;
    let changed = kit_hash::changed(old, kit_files);
    changed.first()?;
    Some(format!("These files differ: {}. Files in {} never count.", shortened(&changed), kit_hash::NOTES))
}

/// Asks before regrading `only` makes other results stop counting. Without a terminal, refuses if the kit has changed, and
/// otherwise warns: the other students may have resubmitted.
fn confirm_outdating(
    out: &Path,
    earlier: &Plan,
    plan: &Plan,
    only: &str,
    changed: Option<String>,
) -> Result<(), Error> {
    let Some((old, new)) = earlier.assignment.as_ref().zip(plan.assignment.as_ref()) else { return Ok(()) };
    let is_outdated = |name: &&String| {
        let result = results::read(out, name);
        *name != only
            && !changes::is_replaced_by(earlier, name, plan, only)
            && result.is_some_and(|it| {
                earlier.accepts(name, &it.facts.input)
                    && !(plan.submissions.contains(name) && plan.accepts(name, &it.facts.input))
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
    let text = format!(
        "the results of {} will no longer count, because {cause}.{}\n\
         Undo the change and repeat this command, or grade the class again without --only.",
        shortened(&outdated),
        changed.map(|changed| format!("\n{changed}")).unwrap_or_default()
    );
    let warning = folded(&format!("warning: {text}"));
    if confirm(&warning)? {
        return Ok(());
    }
    if old.tests_hash != new.tests_hash {
        return Err(Error::Usage(folded(&format!("with --only, {text} Nothing was changed."))));
    }
    say(&warning);
    Ok(())
}
