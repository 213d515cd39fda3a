//! Tells from the requests to the store who is at fault if a waiter takes the lock from a holder that has not released it.

use std::time::Duration;

use kv_types::{GetArgs, SwapArgs};
use labrpc::Request;

use crate::cluster::{Outcome, SentRequest};

/// What the requests of both clients prove.
#[derive(Clone, Debug, Default)]
pub(super) struct Takeover {
    /// When the holder first sent the swap that wrote the record which the waiter replaced.
    pub(super) renewed: Option<Duration>,
    /// For how long the holder had sent no write when the waiter sent its swap.
    pub(super) silence: Option<Duration>,
    /// The IDs of the holder's swap, the waiter's first get of that record, and the waiter's swap.
    pub(super) calls: Vec<u64>,
}

impl Takeover {
    /// Each client's requests begin with those of its `acquire`. Nothing is known if the waiter did not swap the key `name`.
    pub(super) fn of(name: &str, holder: &[SentRequest], waiter: &[SentRequest]) -> Takeover {
        let found = |request: &SentRequest, record: &str| matches!(&request.end, Outcome::Ok { value: Some(value) } if value == record);
        let replacement = waiter.iter().rev().find_map(|request| {
            let swap = swap_of(request, name).filter(|swap| found(request, &swap.expected))?;
            Some((request.call, swap))
        });
        let Some((call, swap)) = replacement else { return Takeover::default() };
        let record = &swap.expected;
        // Any attempt may have been the one that took effect.
        let sent =
            waiter.iter().find(|request| swap_of(request, name) == Some(swap)).map(|request| request.at);
        let is_renewal =
            |request: &&SentRequest| swap_of(request, name).is_some_and(|swap| swap.new == *record);
        let renewal = holder.iter().find(is_renewal);
        let last_write =
            holder.iter().rfind(|request| request.kind != GetArgs::KIND && Some(request.at) < sent);
        let get = waiter.iter().find(|request| request.kind == GetArgs::KIND && found(request, record));
        let witnesses =
            [holder.iter().rfind(is_renewal), get].into_iter().flatten().map(|request| request.call);
        Takeover {
            renewed: renewal.map(|request| request.at),
            silence: sent.zip(last_write).map(|(sent, write)| sent - write.at),
            calls: witnesses.chain([call]).collect(),
        }
    }
}

fn swap_of<'a>(request: &'a SentRequest, key: &str) -> Option<&'a SwapArgs> {
    request.swap.as_deref().filter(|swap| swap.key == key)
}

#[cfg(test)]
mod tests {
    use kv_types::ClientId;
    use labrpc::NodeId;

    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    /// A swap from `expected` to `new` that is sent at a time, which is also its ID.
    fn swap(at: u64, expected: &str, new: &str, found: Option<&str>) -> SentRequest {
        let args = SwapArgs {
            key: "lock".into(),
            expected: expected.into(),
            new: new.into(),
            client: ClientId(1),
            number: 1,
        };
        SentRequest {
            client: NodeId(4),
            server: 0,
            kind: SwapArgs::KIND,
            call: at,
            at: MS(at),
            swap: Some(Box::new(args)),
            end: found.map_or(Outcome::Unanswered, |value| Outcome::Ok { value: Some(value.into()) }),
        }
    }

    #[test]
    fn a_renewal_counts_from_its_first_attempt_even_without_a_reply() {
        let holder = [swap(10, "", "a0", Some("")), swap(700, "a0", "a1", None), swap(900, "a0", "a1", None)];
        let waiter = [
            swap(800, "a0", "b0", Some("a1")),
            swap(1_000, "a1", "b0", None),
            swap(1_200, "a1", "b0", Some("a1")),
        ];
        let takeover = Takeover::of("lock", &holder, &waiter);
        assert_eq!((takeover.renewed, takeover.silence), (Some(MS(700)), Some(MS(100))));
        assert_eq!(takeover.calls, [900, 1_200]);
    }

    #[test]
    fn nothing_is_known_of_a_record_that_the_holder_did_not_write() {
        let holder = [swap(10, "", "a0", Some(""))];
        let waiter = [swap(500, "free", "b0", Some("free"))];
        assert_eq!(Takeover::of("lock", &holder, &waiter).renewed, None);
        assert_eq!(Takeover::of("other", &holder, &waiter).silence, None);
    }
}
