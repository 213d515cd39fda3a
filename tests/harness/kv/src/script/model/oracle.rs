//! Judges replies. A request without a reply may take effect at any time, so several states can be possible.

use super::{Group, Model};

pub(super) struct Oracle<M: Model> {
    /// Every state that explains all replies so far. Never empty.
    states: Vec<M>,
    unanswered: Vec<(Group, M::Request)>,
}

impl<M: Model> Oracle<M> {
    pub(super) fn new() -> Oracle<M> {
        Oracle { states: vec![M::default()], unanswered: Vec::new() }
    }

    /// One of the possible states.
    pub(super) fn state(&self) -> &M {
        &self.states[0]
    }

    pub(super) fn unanswered(&self) -> usize {
        self.unanswered.len()
    }

    pub(super) fn is_stale(&self, group: Group, request: &M::Request) -> bool {
        self.states.iter().any(|state| state.is_stale(group, request))
    }

    /// Records a request whose outcome is unknown.
    pub(super) fn note_unanswered(&mut self, group: Group, request: &M::Request) {
        self.unanswered.push((group, request.clone()));
        self.apply_unanswered();
    }

    /// Keeps the states that explain `reply`. If there is none, changes nothing and returns the replies that are allowed.
    /// A reply that may be outdated rules out no state.
    pub(super) fn judge(
        &mut self,
        group: Group,
        request: &M::Request,
        reply: &M::Reply,
    ) -> Result<(), Vec<M::Reply>> {
        let mut states = Vec::new();
        let mut others = Vec::new();
        let mut unexplained = Vec::new();
        for state in &self.states {
            let mut explains = false;
            for (allowed, after) in state.outcomes(group, request) {
                if allowed == *reply {
                    explains = true;
                    push_new(&mut states, after);
                } else {
                    push_new(&mut others, allowed);
                }
            }
            if !explains && M::may_be_outdated(reply) {
                unexplained.push(state.after_outdated(request));
            }
        }
        if states.is_empty() {
            return Err(others);
        }
        for state in unexplained {
            push_new(&mut states, state);
        }
        self.states = states;
        if !M::may_be_outdated(reply) {
            self.unanswered.retain(|(_, earlier)| earlier != request);
        }
        self.apply_unanswered();
        Ok(())
    }

    /// Adds the states that unanswered requests lead to, in any order. This ends because requests are idempotent.
    fn apply_unanswered(&mut self) {
        let mut next = 0;
        while next < self.states.len() {
            for (group, request) in &self.unanswered {
                if self.states[next].is_stale(*group, request) {
                    continue;
                }
                for (_, after) in self.states[next].outcomes(*group, request) {
                    push_new(&mut self.states, after);
                }
            }
            next += 1;
        }
    }
}

fn push_new<T: PartialEq>(items: &mut Vec<T>, item: T) {
    if !items.contains(&item) {
        items.push(item);
    }
}

#[cfg(test)]
mod tests {
    use super::super::kv::{Reply, Request};
    use super::super::{FIRST_GROUP, Store};
    use super::*;
    use crate::{append_of, get_of};

    fn append(client: u64, value: &str) -> Request {
        Request::Write(append_of(client, 1, "k", value))
    }

    fn may_read(oracle: &mut Oracle<Store>, client: u64, value: &str) -> bool {
        oracle.judge(FIRST_GROUP, &Request::Get(get_of(client, 1, "k")), &Reply::Value(value.into())).is_ok()
    }

    #[test]
    fn an_unanswered_write_takes_effect_once_and_at_one_moment() {
        for (first, other) in [("ab", "ba"), ("ba", "ab")] {
            let mut oracle = Oracle::<Store>::new();
            oracle.note_unanswered(FIRST_GROUP, &append(1, "a"));
            assert_eq!(oracle.judge(FIRST_GROUP, &append(2, "b"), &Reply::Done), Ok(()));
            assert_eq!(oracle.judge(FIRST_GROUP, &append(1, "a"), &Reply::Done), Ok(()));
            assert!(!may_read(&mut oracle, 3, "b"));
            assert!(!may_read(&mut oracle, 3, "aba"));
            assert!(may_read(&mut oracle, 3, first));
            assert!(!may_read(&mut oracle, 4, other));
        }
    }

    #[test]
    fn a_retried_get_may_return_any_value_since_it_began() {
        let mut oracle = Oracle::<Store>::new();
        assert_eq!(oracle.judge(FIRST_GROUP, &append(1, "a"), &Reply::Done), Ok(()));
        assert!(may_read(&mut oracle, 3, "a"));
        assert_eq!(oracle.judge(FIRST_GROUP, &append(2, "b"), &Reply::Done), Ok(()));
        assert!(may_read(&mut oracle, 3, "ab"));
        assert!(may_read(&mut oracle, 3, "a"));
        assert!(!may_read(&mut oracle, 3, ""));
        assert!(!may_read(&mut oracle, 4, "a"));
    }
}
