//! Phrases for reports about the replies that have reached S0 since its last restart. These can differ from what a
//! script intended, because S0 decides which requests to send. Building a phrase does not affect the run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;

use harness_core::names;
use raft_types::{Index, ServerId, Term};

use super::Script;

impl Script {
    /// The votes that S0 received in its best election among `terms`: `S2's vote in term 3`, or `no votes`.
    pub fn describe_votes(&self, terms: impl RangeBounds<Term>) -> String {
        best_election(self.message_log.votes().into_iter().filter(|(term, _)| terms.contains(term)))
    }

    /// A clause about entry `index`: `its acknowledgements in term 3 came from S1, S4`.
    pub fn describe_acks(&self, index: Index) -> String {
        match self.message_log.acknowledged(index) {
            None => "S0 has sent nothing as leader".into(),
            Some((term, peers)) => match peers[..] {
                [] => format!("no acknowledgement of it reached S0 in term {term}"),
                [peer] => format!("its only acknowledgement in term {term} came from S{peer}"),
                _ => format!("its acknowledgements in term {term} came from {}", names(&peers)),
            },
        }
    }

    /// A clause about S0: `the highest term in any reply to it was 8`.
    pub fn describe_reply_term(&self) -> String {
        match self.message_log.reply_term() {
            Some(term) => format!("the highest term in any reply to it was {term}"),
            None => "it has received no reply".into(),
        }
    }
}

/// Names the voters of the last term with the most votes.
fn best_election(votes: impl IntoIterator<Item = (Term, ServerId)>) -> String {
    let mut elections: BTreeMap<Term, BTreeSet<ServerId>> = BTreeMap::new();
    for (term, voter) in votes {
        elections.entry(term).or_default().insert(voter);
    }
    let Some((term, voters)) = elections.into_iter().max_by_key(|(_, voters)| voters.len()) else {
        return "no votes".into();
    };
    match Vec::from_iter(voters).as_slice() {
        [voter] => format!("S{voter}'s vote in term {term}"),
        voters => format!("votes from {} in term {term}", names(voters)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn votes_count_once_and_only_in_their_term() {
        assert_eq!(best_election([]), "no votes");
        assert_eq!(best_election([(1, 1), (2, 2), (2, 2)]), "S2's vote in term 2");
        assert_eq!(best_election([(1, 2), (1, 1), (2, 2)]), "votes from S1, S2 in term 1");
    }
}
