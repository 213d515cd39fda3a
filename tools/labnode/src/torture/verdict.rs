//! Checks a run for violations.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::time::Duration;

use labcheck::{KvHistory, KvOutcome, Verdict, check_kv, report_kv};

use super::leader_gap::Gap;
use super::resource::Found;
use super::workload::{Entry, RECOVERY_TIME};
use crate::error::{FAILED, KIT_FAILED, PASSED, UNDECIDED};

/// The maximum number of append log entries listed in a report.
const NAMED: usize = 5;

/// The longest gap without a leader that a report accepts without comment. A longer one does not fail the run, because
/// a busy machine can cause it. A cluster that does not recover at all fails the final reads.
const USUAL_GAP: Duration = Duration::from_secs(5);

/// The results of a run, apart from its history.
#[derive(Default)]
pub(super) struct Findings {
    /// The append logs of all clients.
    pub(super) append_log: Vec<Entry>,
    /// The final value of each key: several values if the servers disagree.
    pub(super) found: BTreeMap<String, BTreeSet<String>>,
    /// The first unanswered read among the final reads.
    pub(super) silence: Option<UnansweredRead>,
    /// Servers that exited unexpectedly, with their output.
    pub(super) ended: Vec<String>,
    /// The results of the lock workload, if it ran.
    pub(super) locks: Option<Found>,
    /// The longest gap without a leader, and the limit set by `--max-gap`.
    pub(super) gap: Gap,
    pub(super) max_gap: Option<Duration>,
    pub(super) changes: Changes,
    /// The number of scenarios that ended early.
    pub(super) incomplete: usize,
    /// What the kit did wrong, if that ended the run.
    pub(super) kit_fault: Option<String>,
}

/// The results of a run's membership changes.
#[derive(Clone, Default)]
pub(super) struct Changes {
    pub(super) completed: usize,
    /// The number of faults that were injected while a change was in progress.
    pub(super) faults: usize,
    /// The longest time that a client waited for a result, if a scenario measured it.
    pub(super) longest_wait: Option<Duration>,
    /// The change that did not complete, and what it was waiting for.
    pub(super) stuck: Option<String>,
}

/// A read that received no reply even though a majority was up and connected.
#[derive(Debug)]
pub(super) struct UnansweredRead {
    pub(super) key: String,
    /// The server that was down, if any.
    pub(super) down: Option<usize>,
}

/// Checks a run. Returns the exit code and the report.
pub(super) fn judge(history: &KvHistory, findings: &Findings) -> (u8, String) {
    let mut text = String::new();
    let mut put = |line: &str| writeln!(text, "{line}").expect("writing to a String cannot fail");
    let mut code = PASSED;
    for ended in &findings.ended {
        put(&format!("FAIL  {ended}"));
        code = FAILED;
    }
    if let Some(UnansweredRead { key, down }) = &findings.silence {
        let seconds = RECOVERY_TIME.as_secs();
        put(&match down {
            None => format!("FAIL  all servers are up, but a read of {key} timed out after {seconds} s"),
            Some(down) => {
                format!("FAIL  only server {down} is down, but a read of {key} timed out after {seconds} s")
            }
        });
        code = FAILED;
    }
    match count(findings) {
        // The run ended early.
        Ok(0) if findings.found.is_empty() && !findings.append_log.is_empty() => {}
        Ok(entries) => {
            put(&format!("ok    all {entries} acknowledged appends to ledger keys are present exactly once"))
        }
        Err(wrong) => {
            wrong.iter().for_each(|wrong| put(&format!("FAIL  {wrong}")));
            code = FAILED;
        }
    }
    if let Some((found, lines)) = findings.locks.as_ref().map(Found::judge) {
        put(&lines);
        code = code.max(found);
    }
    describe_changes(&findings.changes).iter().for_each(|line| put(line));
    code = if findings.changes.stuck.is_some() { FAILED } else { code };
    let (gap_code, lines) = judge_gap(findings.gap, findings.max_gap);
    put(&lines);
    code = if gap_code == FAILED { FAILED } else { code };
    if findings.incomplete > 0 {
        put(&format!("note  scenarios that ended early, and so tested less: {}", findings.incomplete));
        put("      A busy machine can cause this; repeat the run on an idle one.");
    }
    if let Some(fault) = &findings.kit_fault {
        let fault = fault.replace('\n', "\n      ");
        put(&format!(
            "????  the run ended early because of a bug in the kit, not in your code:\n      {fault}"
        ));
    }
    let verdict = check_kv(history);
    put(match verdict {
        Verdict::Linearizable => "ok    the history is linearizable",
        Verdict::Illegal(_) => "FAIL  the history is not linearizable",
        Verdict::Undecided(_) => "????  the checker reached no verdict on the history",
    });
    if !verdict.is_linearizable() {
        put(&format!("\n{}", report_kv(history, &verdict).trim_end()));
    }
    let code = match verdict {
        _ if code == FAILED => FAILED,
        Verdict::Illegal(_) => FAILED,
        _ if findings.kit_fault.is_some() => KIT_FAILED,
        Verdict::Linearizable => PASSED,
        Verdict::Undecided(_) => UNDECIDED,
    };
    (code, text)
}

/// Returns the report's lines about membership changes.
fn describe_changes(Changes { completed, faults, longest_wait, stuck }: &Changes) -> Vec<String> {
    let seconds = RECOVERY_TIME.as_secs();
    let outcome = match stuck {
        Some(stuck) => Some(format!(
            "FAIL  a membership change did not complete in {seconds} s without faults:\n      {stuck}"
        )),
        None => (*completed > 0).then(|| {
            format!("ok    membership changes completed: {completed}; faults during them: {faults}")
        }),
    };
    let wait = longest_wait.map(|wait| {
        format!("      the longest pause that a client saw during them was {:.2} s", wait.as_secs_f64())
    });
    outcome.into_iter().chain(wait).collect()
}

/// Checks the longest gap without a leader. Returns the exit code and the report.
fn judge_gap(Gap { start, length }: Gap, max_gap: Option<Duration>) -> (u8, String) {
    let gap = format!("the longest gap without a leader was {:.1} s", length.as_secs_f64());
    let when = format!("from {:.1} s into the run,\n      while a majority was healthy", start.as_secs_f64());
    match max_gap {
        Some(limit) if length > limit => {
            (FAILED, format!("FAIL  {gap}, {when}; --max-gap allows {} s", limit.as_secs()))
        }
        None if length > USUAL_GAP => (PASSED, format!("slow  {gap}, {when}; a busy machine can cause this")),
        _ => (PASSED, format!("ok    {gap}")),
    }
}

/// Checks that each acknowledged entry is in its append log exactly once. Returns the entry count or the violations.
fn count(findings: &Findings) -> Result<usize, Vec<String>> {
    // Compare whole entries, because "11.7;" also ends with "1.7;".
    let times =
        |entry: &Entry, value: &String| value.split_inclusive(';').filter(|part| *part == entry.text).count();
    // The lowest and the highest count on any server.
    let read = findings.append_log.iter().filter_map(|entry| {
        let times = findings.found.get(&entry.key)?.iter().map(|value| times(entry, value));
        Some((entry, times.clone().min()?, times.max()?))
    });
    let read: Vec<(&Entry, usize, usize)> = read.collect();
    let acknowledged = read.iter().filter(|(entry, ..)| entry.is_acknowledged).count();
    let lost: Vec<_> = read.iter().filter(|(entry, least, _)| entry.is_acknowledged && *least == 0).collect();
    let doubled: Vec<_> = read.iter().filter(|(.., most)| *most > 1).collect();
    let mut wrong = Vec::new();
    for (what, entries) in [
        (format!("{} of {acknowledged} acknowledged appends were lost", lost.len()), lost),
        (format!("{} of {} appends were applied more than once", doubled.len(), read.len()), doubled),
    ] {
        let names =
            entries.iter().take(NAMED).map(|(entry, ..)| format!("\n      {} in {}", entry.text, entry.key));
        if !entries.is_empty() {
            wrong.push(format!("{what}:{}", names.collect::<String>()));
        }
    }
    if wrong.is_empty() { Ok(acknowledged) } else { Err(wrong) }
}

/// Summarizes the operation counts.
pub(super) fn work_done(history: &KvHistory) -> String {
    let unknown = history.operations().filter(|operation| operation.outcome == KvOutcome::Unknown).count();
    format!("{} operations, {unknown} of them with an unknown outcome", history.len())
}

#[cfg(test)]
mod tests {
    use labcheck::KvInput;

    use super::*;

    fn entry(text: &str, is_acknowledged: bool) -> Entry {
        Entry { key: "ledger".into(), text: text.into(), is_acknowledged }
    }

    #[test]
    fn lost_and_doubled_entries_are_named() {
        let found = [("ledger".to_owned(), ["11.7;1.8;1.9;1.9;".to_owned()].into())].into();
        let append_log =
            vec![entry("1.7;", true), entry("1.8;", true), entry("1.9;", false), entry("1.10;", false)];
        let (code, text) = judge(&KvHistory::new(), &Findings { append_log, found, ..Findings::default() });
        assert_eq!(code, FAILED);
        assert!(
            text.contains("FAIL  1 of 2 acknowledged appends were lost:\n      1.7; in ledger\n"),
            "{text}"
        );
        assert!(
            text.contains("FAIL  1 of 4 appends were applied more than once:\n      1.9; in ledger\n"),
            "{text}"
        );
    }

    #[test]
    fn a_history_that_no_store_has_fails_although_nothing_is_lost() {
        let mut history = KvHistory::new();
        let write = history.invoke(1, "k", KvInput::Put("1;".into()));
        history.ok(write, None);
        let read = history.invoke(2, "k", KvInput::Get);
        history.ok(read, Some(String::new()));
        let (code, text) = judge(&history, &Findings::default());
        assert_eq!(code, FAILED);
        assert!(text.contains("FAIL  the history is not linearizable\n"), "{text}");
        let later = Findings { kit_fault: Some("it failed".into()), ..Findings::default() };
        assert_eq!(judge(&history, &later).0, FAILED, "a later fault of the kit does not hide this");
        assert_eq!(judge(&KvHistory::new(), &later).0, KIT_FAILED);
    }

    #[test]
    fn a_membership_change_that_is_stuck_fails_the_run() {
        let changes = Changes { completed: 2, stuck: Some("adding server 3".into()), ..Changes::default() };
        let (code, text) = judge(&KvHistory::new(), &Findings { changes, ..Findings::default() });
        assert_eq!(code, FAILED);
        assert!(text.contains("did not complete in 30 s without faults:\n      adding server 3\n"), "{text}");
    }

    #[test]
    fn scenarios_that_ended_early_are_counted_but_do_not_fail_the_run() {
        let (code, text) = judge(&KvHistory::new(), &Findings { incomplete: 2, ..Findings::default() });
        assert!(code == PASSED && text.contains("ended early, and so tested less: 2\n"), "{text}");
    }

    #[test]
    fn a_long_gap_fails_only_a_run_that_set_a_limit() {
        for (length, limit, code, mark) in [
            (5, None, PASSED, "ok"),
            (6, None, PASSED, "slow"),
            (5, Some(5), PASSED, "ok"),
            (6, Some(5), FAILED, "FAIL"),
        ] {
            let gap = Gap { start: Duration::ZERO, length: Duration::from_secs(length) };
            let findings = Findings { gap, max_gap: limit.map(Duration::from_secs), ..Findings::default() };
            let (found, text) = judge(&KvHistory::new(), &findings);
            assert_eq!(found, code, "{text}");
            assert!(
                text.contains(&format!("{mark:<6}the longest gap without a leader was {length}.0 s")),
                "{text}"
            );
        }
    }
}
