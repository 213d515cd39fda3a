//! The mistakes that usually violate each rule, by stage. The book's tables "Reading a failure" list the same ones.

/// The table of a lab, in the order of its chapters' rows. A row's conditions follow its rules, in brackets. `|`
/// separates its alternatives, which the chapter joins with "; or ".
macro_rules! causes {
    ($($stage:literal { $($($rule:ident),+ $([$($condition:ident),+])?: $($text:literal)|+;)* })*) => {
        &[$($(Cause {
            stage: $stage,
            rules: &[$(&crate::rule::$rule),+],
            conditions: &[$($(super::cause::Condition::$condition),+)?],
            alternatives: &[$($text),+],
        },)*)*]
    };
}

mod cause;
mod lab2;
mod lab3;
mod lab4;

use self::cause::Cause;
pub(crate) use self::cause::Facts;
use super::Rule;

fn all() -> impl Iterator<Item = &'static Cause> {
    [lab2::CAUSES, lab3::CAUSES, lab4::CAUSES].into_iter().flatten()
}

impl Rule {
    /// The usual causes in `stage`, except those that the facts of a run rule out.
    pub(crate) fn usual_causes(self, stage: &str, facts: Facts<'_>) -> Vec<&'static str> {
        let rows =
            all().filter(|cause| cause.stage == stage && cause.rules.iter().any(|rule| rule.id == self.id));
        let possible = rows.filter(|cause| cause.conditions.iter().all(|condition| condition.holds(facts)));
        possible.flat_map(|cause| cause.alternatives).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rule;
    use crate::source_files::Part;

    #[test]
    fn each_chapter_lists_the_causes_of_its_stage() {
        let catalog = labgrading::Catalog::load().unwrap();
        for stage in catalog.stages.iter().filter(|stage| all().any(|cause| cause.stage == stage.id)) {
            // The table is on the stage's page of rules if it has one, or else in its chapter.
            let read = |file: &str| std::fs::read_to_string(format!("../../../{file}"));
            let rules_page = format!("handouts/src/{}-rules.md", stage.id);
            let page = read(&rules_page).or_else(|_| read(&stage.chapter)).unwrap();
            let table = page.lines().skip_while(|line| !line.ends_with("| usual cause |")).skip(2);
            let listed = table.map_while(|row| Some(row.strip_suffix(" |")?.rsplit_once(" | ")?.1));
            let rows = all().filter(|cause| cause.stage == stage.id);
            let expected: Vec<String> = rows.map(|cause| cause.alternatives.join("; or ")).collect();
            assert_eq!(listed.collect::<Vec<&str>>(), expected, "stage {}", stage.id);
        }
    }

    #[test]
    fn each_alternative_is_a_statement_of_its_own() {
        for text in all().flat_map(|cause| cause.alternatives) {
            assert!(!text.contains("; or") && !text.contains('?'), "{text}");
        }
    }

    #[test]
    fn a_cause_is_possible_unless_its_condition_is_false() {
        let nothing = Facts { part: None, is_self_deadlock: false, is_holders_fault: false, seen: "" };
        let malformed = format!("{:?}", labrpc::codec::decode::<u64>(&[]));
        let [overflow, decode] =
            [(Part::Raft, "attempt to subtract with overflow"), (Part::Service, &malformed)]
                .map(|(part, seen)| Facts { part: Some(part), seen, ..nothing });
        for (rule, stage, facts, expected) in [
            (rule::NO_PANIC, "2d", overflow, &["a log index"][..]),
            (rule::NO_PANIC, "2b", decode, &[]),
            (rule::NO_PANIC, "3b", overflow, &[]),
            (rule::NO_PANIC, "3b", decode, &["you decode"]),
            (rule::CLUSTER_GOES_ON, "3b", nothing, &[]),
            (rule::CLUSTER_GOES_ON, "3b", decode, &["the service's lock and Raft's"]),
            (
                rule::CLUSTER_GOES_ON,
                "3b",
                Facts { is_self_deadlock: true, ..decode },
                &["`make_snapshot_if_due`"],
            ),
            (
                rule::EXECUTED_ONCE,
                "3a",
                nothing,
                &["there are no sessions", "the comparison", "sessions are checked", "the client retries"],
            ),
            (rule::EXECUTED_ONCE, "3b", nothing, &["the snapshot omits"]),
            (rule::READ_NEEDS_MAJORITY, "2e", nothing, &["the leader skips", "stale replies"]),
            (rule::EACH_HOLDER_COUNTS, "3e", nothing, &["a waiter", "a waiter", "a waiter"]),
            (
                rule::LOCK_IS_KEPT,
                "3e",
                Facts { is_holders_fault: true, ..nothing },
                &["the renewal", "a handle", "the renewal"],
            ),
            (rule::safety("a course's own rule about a vote", ""), "2a", nothing, &[]),
        ] {
            let causes = rule.usual_causes(stage, facts);
            assert_eq!(causes.len(), expected.len(), "{rule} in {stage}: {causes:?}");
            assert!(causes.iter().zip(expected).all(|(cause, start)| cause.starts_with(start)), "{causes:?}");
        }
    }
}
