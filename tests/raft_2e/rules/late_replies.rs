//! Reads at an isolated leader whose last replies from its peers were delayed, for each kind of reply.

use std::time::Duration;

use harness::{Script, command, node_of};
use labraft::{Index, InstallSnapshotArgs};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links, Request};

use super::check_unconfirmed;

/// What the delayed replies answer, or say.
#[derive(Clone, Copy, Debug)]
enum Held {
    Vote,
    Heartbeat,
    Entry,
    Read,
    Rejection,
    Snapshot,
    /// Heartbeats, whose replies arrive in time, but stall their threads.
    Stalled,
}

/// S0's peers must reply like correct followers.
pub(super) fn sweep(script: &mut Script) {
    let mut failover = Duration::MAX;
    for held in
        [Held::Vote, Held::Heartbeat, Held::Entry, Held::Read, Held::Rejection, Held::Snapshot, Held::Stalled]
    {
        let deposed = script.now();
        let term = script.depose();
        script.release();
        // S2 falls behind, so that it will reject a request, and then need a snapshot.
        script.lose_requests_to(2);
        script.elect_after(term);
        let index = commit(script);
        failover = failover.min(script.now() - deposed);
        hold(script, held, index);
        let read = match held {
            Held::Stalled => script.read_after_stall(failover, || script.begin_read()),
            _ => script.read_after_failover(&format!("{held:?}"), failover, || script.begin_read()),
        };
        let why = format!(
            "no peer had heard from S0 for {} ms, which was once enough for S0 to be elected and commit an entry",
            failover.as_millis()
        );
        check_unconfirmed(script, script.wait_read(&read), &why);
    }
}

/// Provokes a kind of reply, and holds it. `last` is S0's last index.
fn hold(script: &Script, held: Held, last: Index) {
    match held {
        Held::Vote => _ = script.depose(),
        Held::Heartbeat | Held::Stalled => {}
        Held::Entry => _ = script.start(&command("acknowledged late")),
        Held::Read => _ = script.begin_read(),
        Held::Rejection => {
            script.end_rules();
            return script.hold_replies(2);
        }
        Held::Snapshot => {
            script.snapshot_at(last + 1);
            commit(script);
            script.end_rules();
            let kinds = Kinds::Only(InstallSnapshotArgs::KIND);
            let rule =
                LinkRule { links: Links::To(node_of(0)), kinds, leg: Some(Leg::Reply), effect: Effect::Hold };
            script.world().add_rule(rule);
            return;
        }
    }
    script.hold_all_replies();
}

fn commit(script: &Script) -> Index {
    script.setup(|| {
        let entry = script.start_as_leader(&command("c"));
        script.wait_applied(entry.index);
        entry.index
    })
}
