//! The rules of stage 4A, one checkpoint each, in the order in which students encounter them.
//!
//! A server is tested in isolation, with scripted Raft peers. Clients and controllers run against groups simulated
//! by the harness.

use std::collections::BTreeSet;
use std::time::Duration;

use harness::cases;
use harness::shard::{GroupScript, Setup, ShardCluster, X, Y, Z, append_to, put_to};
use harness::{Graded, RequestCase, rule};
use labrpc::{Effect, Kinds, Leg, LinkRule, Links};
use labshard::{Action, Config, Content, ExecuteArgs, GroupId, InstallArgs, Outcome, SHARDS, ShardId};

/// Every group gets shards, and the shard counts differ by at most one.
pub(super) fn divides_evenly(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| _ = divide_often(store, |_, _| {}));
}

/// Rebalancing moves as few shards as possible.
pub(super) fn moves_few(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        divide_often(store, |last, next| store.check_few_moves(last, next));
    });
}

/// The same arguments produce the same assignment, whichever calls came in between.
pub(super) fn same_division_again(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        for (last, among, next) in divide_often(store, |_, _| {}) {
            let again = store.divide(last, &among);
            let last = last.map_or("None".into(), |last| format!("`{last}`"));
            store.expect(
                rule::SAME_DIVISION,
                "the same result",
                again == next,
                format_args!("divide({last}, {among:?}) returned `{next}`, and then `{again}`"),
            );
        }
    });
}

/// Repeatedly rebalances the shards across random groups, and then creates a first configuration for a number of groups
/// that rotates with the seed. Returns the arguments and the result of each call.
///
/// `check` gets each change right after its call, because a report shows the last call.
fn divide_often(
    store: &ShardCluster,
    check: impl Fn(Config, Config),
) -> Vec<(Option<Config>, BTreeSet<GroupId>, Config)> {
    let draw = |pool: usize, count: usize| {
        let mut groups = Vec::from_iter(('N'..='Z').rev().take(pool).map(GroupId));
        store.random().shuffle(&mut groups);
        groups.into_iter().take(count).collect()
    };
    let mut calls = Vec::new();
    let mut divide = |last: Option<Config>, among: BTreeSet<GroupId>| {
        let next = store.divide(last, &among);
        if let Some(last) = last {
            check(last, next);
        }
        calls.push((last, among, next));
        next
    };
    let mut last = divide(None, [X, Y].into());
    for round in 0..16 {
        // Small cases come first, because they are easier to read.
        let pool = 3 + round / 2;
        let count = 1 + store.random().below(pool.min(SHARDS) as u64) as usize;
        last = divide(Some(last), draw(pool, count));
    }
    let mut first = divide(None, draw(SHARDS, 1 + store.seed() as usize % SHARDS));
    // Another controller may assign the shards to the same groups differently.
    store.random().shuffle(&mut first.owners);
    divide(Some(first), first.owners.into());
    calls
}

/// An Install is acknowledged once a majority has stored it, and not before.
pub(super) fn answers_after_commit(test: Graded) {
    test.with_group_script(None, |script| {
        script.raft.elect();
        [1, 2].iter().for_each(|&peer| script.raft.silence(peer));
        let sent = script.send(&new_shard(1));
        script.raft.sleep(Duration::from_secs(2));
        script.expect_of_reply(
            &sent,
            rule::ANSWERED_AFTER_COMMIT,
            "S0 does not reply Ok until it knows that a majority has stored the Install",
            sent.answer() != Some(Ok(())),
            "S0 replied Ok to Install, although no acknowledgement of it had reached S0",
        );
        script.raft.release();
        script.ask(&new_shard(1));
    });
}

/// A new leader overwrites the entry that a handler is waiting for. The handler must not reply Ok.
pub(super) fn answers_for_its_own(test: Graded) {
    test.with_group_script(None, |script| {
        script.check_displaced(&[RequestCase::any_reply(new_shard(1))], |client| vec![install_by(client)]);
    });
}

/// A follower fails requests at once, and an isolated leader after a timeout. It keeps working if an entry commits just as
/// its handler times out.
pub(super) fn lone_leader_lets_go(test: Graded) {
    test.with_group_script(None, |script| {
        script.check_refuses_at_once(&new_shard(1));
        let group = GroupScript::serving(script, &[1]);
        group.commit_at_timeout(&new_shard(3), &new_shard(4));
        group.raft.lose_requests();
        let answer = group.wait_let_go(&group.send(&new_shard(2)), "S0 cannot reach any other server");
        group.raft.expect(
            rule::OPERATION_NEEDS_MAJORITY,
            "S0 replies WrongLeader",
            answer.is_err(),
            "S0 replied Ok to Install, although it cannot reach any other server",
        );
    });
}

/// An Install has no client ID, so two clients need different shards.
fn install_by(client: u64) -> RequestCase {
    RequestCase::rejected(new_shard(2 + client as usize % 2))
}

fn new_shard(shard: ShardId) -> InstallArgs {
    InstallArgs { shard, number: 1, content: Content::default() }
}

/// A group rejects requests for a key until the key's shard is installed.
pub(super) fn new_group_serves_nothing(test: Graded) {
    test.with_group_script(None, |script| {
        GroupScript::serving(script, &[]).check_not_here(0, rule::ONE_OWNER, "no shard has been installed");
    });
}

/// A group serves the shard that was installed, and no other.
///
/// A deposed leader serves none, whatever the new leader commits at a request's index. It may reply `NotHere`, because
/// the client then retries.
pub(super) fn installed_shard_serves(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        group.check_value(1, "", rule::READS_WHAT_IS_WRITTEN, "shard 1 was installed");
        let (append, put) = (append_to(1, "a", 0xc1, 1), put_to(1, "b", 0xc1, 2));
        for (write, value, story) in [(append, "a", "\"a\" was appended"), (put, "b", "\"b\" was put")] {
            let reply = group.execute(&write);
            let seen = format!("S0 replied `Executed({reply:?})` to {write:?}");
            group.raft.expect(
                rule::WRITE_REPLY_IS_EMPTY,
                "the reply `Executed(\"\")`",
                reply.is_empty(),
                seen,
            );
            group.check_value(1, value, rule::READS_WHAT_IS_WRITTEN, story);
        }
        group.check_not_here(2, rule::ONE_OWNER, "only shard 1 has been installed");
        harness::shard::check_very_large_value(&group);
        let get = |key: &str, client| ExecuteArgs {
            key: key.into(),
            action: Action::Get,
            ..put_to(1, "", client, 1)
        };
        let requests =
            [get("k1", 0xd1), get("missing1", 0xd2), put_to(1, "b", 0xd3, 1), append_to(1, "c", 0xd4, 1)];
        group.check_deposed(
            &requests.map(|args| RequestCase::allowing(args, |reply| *reply == Outcome::NotHere)),
        );
        group.sweep_late_replies(
            |client| put_to(1, "d", client, 1),
            |client| ExecuteArgs { action: Action::Get, ..put_to(1, "", client, 1) },
            |reply| *reply != Outcome::NotHere,
        );
        check_displaced_operations(&mut group);
    });
}

/// Each kind of request loses its index to each kind. The group has the key `k1`, and does not serve shard 4.
fn check_displaced_operations(group: &mut GroupScript<'_>) {
    let setup = [RequestCase::any_reply(new_shard(1)), RequestCase::any_reply(put_to(1, "a", 0xc3, 1))];
    group.start_over();
    group.check_displaced(&setup, |client| {
        let case = |key: &str, args| {
            RequestCase::allowing(ExecuteArgs { key: key.into(), ..args }, |reply| *reply == Outcome::NotHere)
        };
        let mut requests = vec![install_by(client), case("k4", put_to(4, "b", client, 1))];
        for key in ["k1", "missing1"] {
            requests.push(case(key, append_to(1, "b", client, 1)));
            requests.push(case(key, put_to(1, "b", client, 1)));
            requests.push(case(key, ExecuteArgs { action: Action::Get, ..put_to(1, "", client, 1) }));
        }
        requests
    });
}

/// A duplicate write has no effect, even after a later write from the same client.
///
/// This also holds at a new leader, and for a write that changed nothing.
///
/// A race phase follows: the server must stay safe if one of its threads is preempted at any point.
pub(super) fn repeated_write_once(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        // Any four consecutive seeds cover each pair of kinds.
        let seed = group.raft.world().seed() as usize;
        let [kind, next] = [seed + 1, seed / 2].map(|turn| ["append", "put"][turn % 2]);
        let write = |kind, value, number| match kind {
            "put" => put_to(1, value, 0xc1, number),
            _ => append_to(1, value, 0xc1, number),
        };
        let (first, second) = (write(kind, "a", 1), write(next, "b", 2));
        [&first, &first, &second].into_iter().for_each(|write| _ = group.execute(write));
        let later = group.age_with(1);
        // No client is waiting for the reply to this duplicate.
        let late = group.send(&first);
        group.raft.wait_until(Duration::from_secs(2), Duration::from_millis(10), || late.is_over());
        group.check_value(
            1,
            if next == "put" { "b" } else { "ab" },
            rule::EXECUTED_ONCE,
            &format!(
                "the {kind} of \"a\" arrived twice before the {next} of \"b\", and once after it{later}"
            ),
        );
        let unchanged = put_to(1, if next == "put" { "b" } else { "ab" }, 0xc2, 1);
        group.execute(&unchanged);
        group.execute(&put_to(1, "c", 0xc3, 1));
        group.check_late_duplicates(
            rule::EXECUTED_ONCE,
            &[first, second, unchanged].map(RequestCase::any_reply),
        );
        let story = "duplicates of earlier writes arrived before S0 had reapplied its log";
        group.check_value(1, "c", rule::EXECUTED_ONCE, story);
        (1..=2).for_each(|number| _ = group.execute(&append_to(1, "d", 0xc4, number)));
        group.check_value(
            1,
            "cdd",
            rule::EXECUTED_ONCE,
            "a client appended \"d\" with sequence numbers 1 and 2",
        );
        harness::shard::enumerate_races(script);
    });
}

/// A duplicate Install does not reset the shard.
pub(super) fn installed_twice_once(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = GroupScript::serving(script, &[1]);
        group.execute(&append_to(1, "a", 0xc1, 1));
        group.ask(&new_shard(1));
        group.check_value(
            1,
            "a",
            rule::OLD_NUMBER_IGNORED,
            "\"a\" was appended, then a duplicate Install for config 1 arrived",
        );
    });
}

/// A rejected write is executed when it is retried after its shard has been installed.
pub(super) fn refusal_uses_no_number(test: Graded) {
    test.with_group_script(None, |script| {
        let mut group = GroupScript::serving(script, &[]);
        let write = append_to(1, "a", 0xc1, 1);
        group.ask(&write);
        group.ask(&new_shard(1));
        group.execute(&write);
        group.check_value(
            1,
            "a",
            rule::REFUSAL_HAS_NO_EFFECT,
            "the append of \"a\" was sent before its shard was installed, and retried afterwards",
        );
    });
}

/// A line is ignored if an earlier line has the same configuration number, wherever it appears in the log.
pub(super) fn first_line_counts(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        let controller = store.new_controller();
        let check = || {
            let shown =
                |config: Option<Config>| config.map_or("`None`".into(), |config| format!("`{config}`"));
            let (listed, newest) = (shown(store.listed()), shown(store.newest(&controller)));
            let seen = format!("`newest` returned {newest}, not {listed}");
            store.expect(rule::FIRST_LINE_COUNTS, &listed, newest == listed, seen);
        };
        check();
        store.configure("1 XXXXXXXX");
        for line in ["1 YYYYYYYY", "2 XXXXYYYY", "2 XXXXZZZZ", "1 ZZZZZZZZ", "1 done"] {
            store.add_line(line);
            check();
        }
    });
}

/// The first change waits for a group that is down or leaderless, and then marks the configuration done.
pub(super) fn returns_when_installed(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.make_unavailable(Y);
        let change = store.begin_change(&store.new_controller(), &[X, Y, Z]);
        // Two seeds in a row have both kinds of outage.
        let is_long = cases::is_extreme(store.seed() / 2);
        store.sleep_ms(if is_long { cases::LONG_TIME.as_millis() as u64 } else { 10_000 });
        store.switch_on(Y);
        store.wait(change);
    });
}

/// A client is created without the network, waits for the first configuration, and finds the leader of each key's
/// group, also after that leader has crashed.
///
/// A race phase follows, on the client's threads.
pub(super) fn client_finds_group(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.add_rule(LinkRule { links: Links::All, kinds: Kinds::All, leg: None, effect: Effect::Hold });
        let client = store.new_client();
        store.heal();
        let early = store.begin_append(&store.new_client(), 0);
        store.sleep_ms(200);
        store.configure("1 ZYXZYXZY");
        store.wait(early);
        store.append(&client, 0..SHARDS);
        store.replace_leaders();
        store.append(&client, [0]);
        store.get(&client, 1);
        store.enumerate_races(client.node, "a client", || {
            store.append(&client, [0, 1]);
            store.get(&client, 0);
            store.get(&client, 1);
        });
    });
}

/// After `NotHere`, a client rereads the configuration log. It waits for a shard that is still migrating, but not for
/// the other shards.
pub(super) fn client_looks_again(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.configure("1 XXXXXXXX");
        let client = store.new_client();
        store.append(&client, [0]);
        store.add_line("2 YYYYXXXX");
        store.take_steps(1);
        let write = store.begin_append(&client, 0);
        store.wait_out_ms(1_000);
        store.take_steps(2);
        store.wait(write);
        store.check_progress(&client);
        store.take_over();
    });
}

/// A write is executed, but the reply is lost and the shard moves. The retry to the new group keeps its sequence
/// number, and later writes to any shard have higher ones. On one seed in ten, the test also compares the IDs of
/// thousands of clients.
pub(super) fn number_goes_along(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.configure("1 XXXXXXXX");
        store.affect::<ExecuteArgs>(Leg::Reply, Effect::Lose(1.0));
        let client = store.new_client();
        let write = store.begin_append(&client, 0);
        store.sleep_ms(300);
        store.add_line("2 YYYYXXXX");
        store.take_steps(1);
        store.heal();
        store.sleep_ms(300);
        store.take_over();
        store.wait(write);
        store.append(&client, [0, 4, 1, 4]);
        if cases::is_extreme(store.seed()) {
            store.check_client_ids();
        }
    });
}

/// A decommissioned or leaderless group never replies `NotHere`, so the client must move on without waiting for that
/// reply. On half the seeds, the configuration changes only after the client has been waiting for a while.
pub(super) fn silent_group_is_left(test: Graded) {
    test.with_groups(Setup::PLAYED, |store| {
        store.configure("1 XXXXXXXX");
        let client = store.new_client();
        store.append(&client, [0]);
        // The parity of the seed already chooses how X is unavailable.
        if matches!(store.seed() % 4, 1 | 2) {
            store.configure("2 YYYYYYYY");
            store.make_unavailable(X);
            store.append(&client, [0]);
            return;
        }
        store.affect::<ExecuteArgs>(Leg::Request, Effect::Lose(1.0));
        let waiting = store.begin_append(&client, 0);
        store.sleep_ms(5_000);
        store.configure("2 YYYYYYYY");
        store.heal();
        store.make_unavailable(X);
        store.wait(waiting);
    });
}
