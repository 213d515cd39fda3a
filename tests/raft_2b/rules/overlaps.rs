//! Stage 2B checkpoints in which S0 handles two messages concurrently because the first handler stalls.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use harness::{NO_ENTRY, Script, append, entry_id, rule, vote_request_with};
use labraft::{EntryId, Term};
use labrpc::{Leg, Request};

/// A term far above any that S0 could have reached on its own.
const TERM: Term = 1_000;

/// The number of attempts per scenario. The thread stalls at a different point each time.
const TRIES: usize = 10;

/// Sends a message to S0 and waits briefly, so that S0 may stall while handling it.
fn send_and_stall<R: Request>(script: &Script, peer: usize, args: R) -> Rc<RefCell<Option<R::Reply>>> {
    let mut reply = None;
    script.stall_over(Leg::Request, R::KIND, Duration::from_millis(20), || {
        reply = Some(script.send(peer, args));
        script.sleep(Duration::from_millis(3));
    });
    reply.expect("it was sent")
}

/// Gives S0 a log with a single entry, in term [`TERM`].
fn begin(script: &Script) -> (Term, EntryId) {
    script.replicate(1, append(TERM, 1, NO_ENTRY, &[TERM], 0));
    (TERM, entry_id(1, TERM))
}

/// S0 accepts an entry while handling a vote request from a candidate that lacks it. S0 must then deny the vote.
pub(super) fn entries_overtake_votes(script: &Script) {
    let (mut term, mut last) = begin(script);
    for _ in 0..TRIES {
        let vote = send_and_stall(script, 2, vote_request_with(term + 1, 2, last));
        let is_stored = script.append_entries(1, append(term, 1, last, &[term], 0)).success;
        script.wait_for_stalls(|| ());
        let is_granted = vote.borrow().as_ref().is_some_and(|reply| reply.vote_granted);
        script.expect(
            rule::UP_TO_DATE_VOTE,
            format_args!(
                "S0 either denies its vote to S2, whose log ends with {last}, or rejects the next entry"
            ),
            !(is_stored && is_granted),
            format_args!(
                "S0 accepted entry {} from S1 in term {term}, but voted for S2, which lacks that entry, in \
                 the next term",
                last.index + 1
            ),
        );
        let next = entry_id(last.index + 1, term + 10);
        term = script.append_as_leader(1, append(next.term, 1, last, &[next.term], 0)).term;
        last = next;
    }
}

/// S0 accepts an entry from a new leader while handling a message with different entries from the old leader. The new
/// leader's entries must be kept.
pub(super) fn later_leaders_overtake(script: &Script) {
    let (mut term, mut last) = begin(script);
    for _ in 0..TRIES {
        let (old, new) = (term, term + 5);
        send_and_stall(script, 1, append(old, 1, last, &[old, old], 0));
        let stored = script.append_as_leader(2, append(new, 2, last, &[new], 0));
        script.wait_for_stalls(|| ());
        let next = entry_id(last.index + 1, new);
        let reply = script.append_as_leader(2, append(stored.term, 2, next, &[], 0));
        script.expect(
            rule::ONLY_CONFLICTS_GO,
            format_args!("S0 keeps entry {next}, which it has accepted from S2"),
            !stored.success || reply.success,
            format_args!(
                "S0 accepted entry {next} from S2, but then rejected a heartbeat that follows it.\nThe test \
                 had also sent it a request from S1, the leader of term {old}, with other entries."
            ),
        );
        (term, last) = (reply.term + 5, next);
    }
}
