//! What each rule protects against, for the answers of the quiz.
//!
//! A test stops at the first violation, which is often long before a client would notice anything.

use labgrading::Class;
use labtrace::report::Harm;

use super::*;

/// What the rule of lab 2 or 3 that a report cites in these words prevents. `None` for a general rule, such as the one
/// against endless loops.
#[doc(hidden)]
pub fn harm_of(cited: &str) -> Option<String> {
    let rule = raft::RULES.iter().chain(kv::RULES).find(|rule| rule.to_string() == cited)?;
    Some(rule.harm()?.text)
}

impl Rule {
    /// `None` unless this is a safety or liveness rule about the protocol.
    pub(crate) fn harm(self) -> Option<Harm> {
        let text = match self.class {
            Class::Safety => self.safety_harm()?,
            Class::Liveness => self.liveness_harm(),
            _ => return None,
        };
        Some(Harm { text: text.into(), needs_crash: self.is_precaution() })
    }

    fn safety_harm(self) -> Option<&'static str> {
        let is = |rules: &[Rule]| rules.iter().any(|rule| rule.id == self.id);
        Some(match self.subjects {
            _ if is(&[OLD_TERM_REJECTED, OLD_TERMS_SNAPSHOT_REJECTED]) => {
                "A stale candidate could count the vote and become a second leader of its term, and a \
                 deposed leader could overwrite committed entries."
            }
            _ if is(&[ONLY_LEADER_STARTS, START_TELLS_PLACE]) => {
                "The service could wait on an index that holds another command, and confirm a write \
                 that never happened."
            }
            _ if is(&[COMMITTED_STAYS, LEADER_COMPLETENESS]) => {
                "The new leader can overwrite a committed entry, so a write that a client was told \
                 about disappears."
            }
            _ if is(&[EXECUTED_ONCE, REPEATED_WITH_ITS_NUMBER, SESSIONS_IN_SNAPSHOT]) => {
                "A client retries whenever a reply is lost, so one append could take effect twice."
            }
            _ if is(&[OWN_NUMBER]) => {
                "A server could take a new operation for a duplicate, and confirm it without executing it."
            }
            TERMS => {
                "A server that acts in an old term can help a deposed leader to overwrite committed entries."
            }
            RESTRICTION => {
                "A candidate that lacks a committed entry could win, and then overwrite that entry \
                 everywhere."
            }
            subjects if [VOTING, ELECTIONS].contains(&subjects) || is(&[OWN_NAME]) => {
                "Two servers could lead the same term, and commit different commands at one index."
            }
            LOGS => {
                "A log could differ from what the leader believes it to hold, so a committed command \
                 could be lost or replaced."
            }
            COMMITS => {
                "A later leader could lack an entry that was reported as committed, so a confirmed \
                 write could disappear."
            }
            FOLLOWING => {
                "Servers could apply different sequences of commands, so a client's result would depend \
                 on which one it asks."
            }
            DELIVERY => {
                "One server's state machine would skip, repeat or reorder commands, and diverge from \
                 the others."
            }
            SAVES => {
                "After a restart, the server could vote twice in a term, or forget an entry that was \
                 committed with its help."
            }
            SNAPSHOTS => {
                "A server could lose committed commands or apply them twice, so its state would diverge \
                 from the others."
            }
            [Subject::Service | Subject::Client, ..] => {
                "A client could act on a wrong value: one that is stale, lacks a confirmed write, or \
                 has a write twice."
            }
            _ => return None,
        })
    }

    fn liveness_harm(self) -> &'static str {
        match self.subjects {
            TERMS | VOTING | ELECTIONS | TIMERS => {
                "The cluster can stay without a stable leader although a majority is connected, and \
                 commits nothing meanwhile."
            }
            REPLICATION => {
                "A follower can stay behind forever, so the cluster stops as soon as a majority needs \
                 that server."
            }
            _ if [LOG_IS_CUT.id, SNAPSHOT_AT_LIMIT.id].contains(&self.id) => {
                "The log grows without bound, and so does the time for a restart."
            }
            _ => "A client can wait indefinitely, although a majority of the servers is up and connected.",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_about_the_protocol_has_a_harm_but_a_panic_has_none() {
        for rule in [raft::RULES, kv::RULES].concat() {
            assert_eq!(
                rule.harm().is_some(),
                matches!(rule.class, Class::Safety | Class::Liveness),
                "{rule}"
            );
        }
        assert_eq!([NO_PANIC, NO_OVERFLOW, REPEATABLE].map(Rule::harm), [None, None, None]);
    }
}
