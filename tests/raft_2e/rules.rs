//! The rules of stage 2E, one checkpoint each, in the order in which students encounter them.
//!
//! S0 is the student's server, and the harness simulates the others: see `Script`.

mod late_replies;

use std::time::Duration;

use harness::{
    AGREED_WITHIN, Arrived, EACH_WITHIN, FollowerLog, Graded, READ_CALLS, READ_TIME, RaftRequest, Read,
    Script, append, command, entry_id, rule, vote_request,
};
use labraft::AppendEntriesReply;

/// Longer than any lease.
const LEASES_ARE_OVER: Duration = Duration::from_secs(1);

/// The number of concurrent reads.
const MANY: usize = 100;

/// A leader returns its commit index, however far its own service lags behind. Any other server returns an error.
pub(super) fn tells_commit_index(test: Graded) {
    test.with_script(3, |script| {
        let early = script.read_index();
        script.expect(
            rule::READ_NEEDS_MAJORITY,
            "S0's `read_index` returns an error, because S0 has not been elected",
            early.is_none(),
            format_args!("S0's `read_index` returned {}", early.unwrap_or(0)),
        );
        let term = lead(script);
        for index in 2..=4 {
            script.start_as_leader(&command(&format!("c{index}")));
            script.wait_applied(index);
            check_index(script, index);
        }
        let committed = check_slow_service(script, 4);
        check_uncommitted_entry(script, term, committed);
    });
}

/// A new leader has all committed entries, but does not yet know that they are committed. That also holds for a server
/// that has led before. The seed chooses the size of the cluster.
pub(super) fn own_term_first(test: Graded) {
    test.with_any_script(|script| {
        if script.servers() == 1 {
            return restart_alone(script);
        }
        let (mut terms, mut term) = (Vec::new(), 0);
        for _ in 0..2 {
            // S1 was the previous leader. It replicated two entries, and crashed before sending its commit index.
            term += 10;
            let previous = entry_id(terms.len(), terms.last().copied().unwrap_or(0));
            script.replicate(1, append(term, 1, previous, &[term, term], previous.index));
            terms.extend([term, term]);
            script.answer_appends_truthfully(&vec![FollowerLog::new(&terms); script.servers() - 1]);
            term = script.elect_after(term);
            check_new_leader(script, terms.len());
            terms.push(term);
        }
    });
}

/// A single server needs no confirmation, but it forgets its commit index in a crash.
fn restart_alone(script: &mut Script) {
    lead(script);
    script.restart();
    script.elect_alone();
    check_new_leader(script, 1);
}

/// Reads from the new leader S0 until it has committed an entry. Earlier leaders have committed up to `committed`.
fn check_new_leader(script: &Script, committed: usize) {
    let check = |index: Option<usize>, why: &str| {
        script.expect(
            rule::READ_NEEDS_OWN_TERM,
            format_args!(
                "S0's `read_index` returns an error, or at least {committed}: that entry was committed in an earlier term"
            ),
            index.is_none_or(|index| index >= committed),
            format_args!("S0's `read_index` returned {}, although {why}", index.unwrap_or(0)),
        );
    };
    for _ in 0..3 {
        check(script.read_index(), "S0 has committed nothing in its own term");
        script.sleep(Duration::from_millis(40));
    }
    // It is not enough that the log has an entry of this term.
    script.hold_all_replies();
    script.start_as_leader(&command("of its own term"));
    let read = script.begin_read();
    script.sleep(Duration::from_millis(5));
    (1..script.servers()).for_each(|peer| script.stop_holding(peer));
    // By the time that this read returns, S0 may have committed its own entry.
    let mut why = format!("entry {committed} was committed in an earlier term");
    if script.servers() > 1 {
        why += ".\nWhen the read began, S0 had no acknowledgement of an entry of its own term.";
    }
    check(script.wait_read(&read), &why);
    script.wait_applied(committed + 1);
    check_index(script, committed + 1);
}

/// A leader returns an index as long as a majority replies, and no longer. The seed chooses the size of the cluster;
/// a single server is a majority without any reply.
pub(super) fn asks_after_the_call(test: Graded) {
    test.with_any_script(|script| {
        let servers = script.servers();
        let majority = servers / 2 + 1;
        lead(script);
        check_index(script, 1);
        (majority..servers).for_each(|peer| script.silence(peer));
        script.sleep(LEASES_ARE_OVER);
        check_index(script, 1);
        if servers > 1 {
            check_asks(script);
        }
    });
}

/// Replies to earlier requests arrive during a read. They were sent before the read began.
///
/// Then each kind of reply is delayed for part of an election timeout, while a new leader could be elected.
pub(super) fn old_answers(test: Graded) {
    test.with_script(3, |script| {
        lead(script);
        script.hold_all_replies();
        // The replies for this read are also held, so it fails. They must not count towards the next read.
        let first = script.begin_read();
        script.sleep(LEASES_ARE_OVER);
        script.wait_read(&first);
        script.lose_requests();
        let read = script.begin_read();
        script.sleep(Duration::from_millis(5));
        script.release_held();
        let index = script.wait_read(&read);
        check_unconfirmed(script, index, "every reply was to a request from before the read began");
        late_replies::sweep(script);
    });
}

/// A read returns when its term ends or when no majority replies. While the read is pending, the server keeps
/// handling other calls.
pub(super) fn lets_go(test: Graded) {
    test.with_script(3, |script| {
        let term = lead(script);
        (1..3).for_each(|peer| script.silence(peer));
        script.sleep(LEASES_ARE_OVER);
        let alone = script.begin_read();
        script.sleep(Duration::from_millis(2));
        script.get_state();
        let index = script.wait_read(&alone);
        check_unconfirmed(script, index, "no other server is replying to S0");
        let replaced = script.begin_read();
        script.sleep(Duration::from_millis(2));
        script.request_vote(1, vote_request(term + 100, 1));
        let index = script.wait_read(&replaced);
        check_unconfirmed(script, index, "no reply has reached S0 since the read began");
    });
}

/// A read contacts the followers immediately. Waiting for the next heartbeat takes 50 ms on average.
pub(super) fn asks_at_once(test: Graded) {
    test.with_script(3, |script| {
        lead(script);
        let pause = script.random().below(100);
        script.sleep(Duration::from_millis(200 + pause));
        let asked = script.now();
        check_index(script, 1);
        let took = (script.now() - asked).as_secs_f64();
        script.measure(READ_TIME, took);
        for _ in 0..12 {
            let pause = script.random().below(60);
            script.sleep(Duration::from_millis(pause));
            check_reads_promptly(script);
        }
        check_asks(script);
    });
}

/// Many concurrent reads share messages instead of each contacting every follower.
pub(super) fn reads_share(test: Graded) {
    test.with_script(3, |script| {
        lead(script);
        script.sleep(Duration::from_millis(200));
        script.forget();
        let reads: Vec<Read> = (0..MANY).map(|_| script.begin_read()).collect();
        reads.iter().for_each(|read| _ = script.wait_read(read));
        let asked = script
            .arrived()
            .iter()
            .filter(|arrived| matches!(arrived.request, RaftRequest::Append(_)))
            .count();
        script.measure(READ_CALLS, asked as f64);
        check_asks(script);
    });
}

/// Elects S0, commits an entry in its term, and returns that term. All peers reply to it.
fn lead(script: &mut Script) -> u64 {
    let peers = script.servers() - 1;
    script.answer_appends_truthfully(&vec![FollowerLog::default(); peers]);
    let term = if peers == 0 {
        script.elect_alone();
        script.get_state().0
    } else {
        script.elect()
    };
    script.setup(|| {
        script.start_as_leader(&command("c1"));
        script.wait_applied(1);
    });
    term
}

/// Commits three entries after `last` while S0's service is busy with the first, and reads. Returns the last index.
fn check_slow_service(script: &mut Script, last: usize) -> usize {
    const BUSY: Duration = Duration::from_secs(1);
    let committed = last + 3;
    script.slow_at(last + 1, BUSY);
    for _ in last..committed {
        script.start_as_leader(&command("while the service is busy"));
        script.sleep(Duration::from_millis(20));
    }
    // From then on, a follower's service may have received that entry.
    let announces = |arrived: &Arrived| matches!(&arrived.request, RaftRequest::Append(args) if args.leader_commit == committed);
    if let Some(Arrived { peer, .. }) = script.next_request(2 * BUSY, announces) {
        let index = script.read_index().unwrap_or(committed);
        script.expect(
            rule::READ_COVERS_WRITES,
            format_args!("S0's `read_index` returns {committed}, or an error"),
            index >= committed,
            format_args!(
                "S0's `read_index` returned {index}, but S0 had told S{peer} that entry {committed} is committed"
            ),
        );
    }
    script.wait_applied(committed);
    committed
}

/// Reads while S0's entry after `committed` is not replicated: the peers reject every request that contains or follows
/// it. S0 may return an error, because it might not count a rejection as a confirmation.
fn check_uncommitted_entry(script: &mut Script, term: u64, committed: usize) {
    script.answer_appends(move |_, args| {
        let success = args.prev_log_index + args.entries.len() <= committed;
        AppendEntriesReply { term, success, conflict: None }
    });
    script.start_as_leader(&command("uncommitted"));
    let index = script.read_index().unwrap_or(committed);
    script.expect(
        rule::READ_INDEX_IS_COMMITTED,
        format_args!("S0's `read_index` returns {committed}, or an error"),
        index <= committed,
        format_args!("S0's `read_index` returned {index}, but no other server has entry {index}"),
    );
}

/// Checks that S0 returns an error once it reaches one server less than a majority. Otherwise S0 could appear fast by
/// skipping the leadership confirmation.
fn check_asks(script: &Script) {
    let servers = script.servers();
    let reached = servers / 2;
    (reached..servers).for_each(|peer| script.silence(peer));
    script.sleep(LEASES_ARE_OVER);
    let why =
        format!("for a second, S0 has heard from at most {reached} of {servers} servers, including itself");
    check_unconfirmed(script, script.read_index(), &why);
}

/// Starts a few reads and commands at random intervals of less than a round trip, so that some reads arrive while a
/// request is in flight. Checks that all of them return promptly, although no read follows.
fn check_reads_promptly(script: &mut Script) {
    let mut reads = Vec::new();
    for _ in 0..script.random().range(1..5) {
        if script.random().chance(0.3) {
            script.start(&command("between reads"));
        }
        let pause = script.random().duration(&(Duration::ZERO..Duration::from_millis(3)));
        script.sleep(pause);
        reads.push(script.begin_read());
    }
    let limit = EACH_WITHIN.as_millis();
    script.expect(
        rule::EACH_READ_SOON,
        format_args!("S0's `read_index` returns within {limit} ms"),
        script.wait_until(EACH_WITHIN, Duration::from_millis(2), || !reads.iter().any(Read::is_running)),
        format_args!("S0's `read_index` is still waiting after {limit} ms, although both followers reply"),
    );
}

/// Checks that S0, which is leader and has committed its whole log, returns the index of its last entry.
fn check_index(script: &Script, last: usize) {
    let mut index = None;
    script.wait_until(AGREED_WITHIN, Duration::from_millis(10), || {
        index = script.read_index();
        index.is_some()
    });
    script.expect(
        rule::READ_IS_CONFIRMED,
        format_args!(
            "S0's `read_index` returns {last}, because S0 is leader and has committed entry {last} in its \
             term"
        ),
        index == Some(last),
        match index {
            Some(index) => format!("S0's `read_index` returned {index}"),
            None => format!("S0's `read_index` returned only errors for {} s", AGREED_WITHIN.as_secs()),
        },
    );
}

/// Checks that a read returned an error. `why` explains why a majority cannot have confirmed it.
fn check_unconfirmed(script: &Script, index: Option<usize>, why: &str) {
    script.expect(
        rule::READ_NEEDS_MAJORITY,
        format_args!("S0's `read_index` returns an error: {why}"),
        index.is_none(),
        format_args!("S0's `read_index` returned {}, although {why}", index.unwrap_or(0)),
    );
}
