//! Tests of traces with several groups.

use std::time::Duration;

use super::{Script, moment};
use crate::ShardChange::{Assigned, Deleted, Frozen, Installed};
use crate::{
    Direction, EventKind, FailurePoint, Message, Payload, Run, ShardEvent, Trace, TraceFile, Unreadable,
    Verdict, Writer,
};

const NAMES: [&str; 9] = ["tester", "X0", "X1", "X2", "Y0", "Y1", "Y2", "kit", "K0"];

fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// Y1 and X0 are the leaders of their groups in term 1. Shard 3 migrates from X to Y, and then K0 keeps calling X2,
/// which is down.
fn two_groups() -> Trace {
    let mut script = Script { writer: Writer::new(Trace::new(6, false, true)), calls: 0 };
    script.writer.named(NAMES.map(String::from).into());
    script.vote(1, 4, 5, 2);
    script.store(3, 1, 4, 5, &[1]);
    script.store(5, 1, 0, 1, &[1, 1]);
    let mut writer = script.writer;
    writer.add(ms(7), 4, "is partitioned from S1, S2", EventKind::CutOffFrom(vec![1, 2]));
    writer.add(ms(8), 0, "disconnect X2", EventKind::Network);
    writer.add(ms(9), 3, "crashed", EventKind::Crashed);
    let opening = (0..4).flat_map(|shard| [(9, shard, 1, 'X', Assigned), (9, shard, 1, 'X', Installed)]);
    let moving = [(10, 'Y', Assigned), (11, 'X', Frozen), (12, 'Y', Installed), (13, 'X', Deleted)];
    for (at, shard, number, group, change) in
        opening.chain(moving.map(|(at, group, step)| (at, 3, 2, group, step)))
    {
        writer.shard_event(ShardEvent { at: ms(at), shard, number, group, change });
    }
    for call in 20..30 {
        let message = Message {
            call,
            to: 3,
            kind: "Freeze",
            way: Direction::Request,
            said: Payload::Other,
            lost: None,
        };
        writer.request(ms(call), 8, "Freeze(shard 3, no. 2)", message);
    }
    writer.failed_shard(3);
    writer.finish(NAMES.map(String::from).into())
}

#[test]
fn the_table_of_groups_follows_a_move() {
    let trace = two_groups();
    let during = [
        "group  serving  frozen  awaiting  leader      down",
        "X      0-2      3       -         X0, term 1  X2",
        "Y      -        -       3         Y1, term 1  -",
    ];
    assert_eq!(trace.groups_at(ms(11)), during);
    let after = [
        "group  serving  leader      down",
        "X      0-2      X0, term 1  X2",
        "Y      3        Y1, term 1  -",
    ];
    assert_eq!(trace.groups_at(ms(13)), after);
}

#[test]
fn a_later_group_has_its_own_names_votes_and_past() {
    let trace = two_groups();
    assert!(trace.lines().contains(&"t=0.007000  Y0  is partitioned from Y1, Y2".into()));
    assert_eq!(trace.group_named_in("X0 and Y1"), None);
    let group = trace.group_named_in("Y1's vote, K0 and Y2").expect("both servers are in Y");
    let table = trace.titled_table(group, ms(30)).1;
    // Y1 acts as leader, but the vote never reaches it.
    assert!(table[2].starts_with("Y1     1  ?          Y1"), "{table:#?}");
    assert!(table[3].starts_with("Y2     1  follower   Y1"), "{table:#?}");
    for is_silence in [false, true] {
        let past = trace.events_in(Some(group), FailurePoint { is_silence, node: Some(6), ..moment(30) });
        let lines = past.lines.join("\n");
        assert!(lines.contains("Y1 -> Y2") && !lines.contains('X'), "{lines}");
    }
}

#[test]
fn a_file_has_the_groups_the_shards_and_the_last_attempts_of_a_hang() {
    let verdict =
        Verdict { at_us: 30_000, summary: "K0 finish() has not returned".into(), ..Verdict::default() };
    let mut trace = two_groups();
    trace.involved.nodes = vec![8];
    let file = TraceFile::new(Run::default(), &trace, Some(verdict));
    assert_eq!((file.groups.len(), file.stays.len()), (2, 5));
    let script = file.shard_story.as_ref().expect("a shard has failed");
    assert_eq!((script.shard, script.messages.len(), &script.moments_us), (3, 6, &[24_000, 30_000].into()));
    let text = file.write();
    assert_eq!(TraceFile::read(&text), Ok(file));
    for (whole, damaged) in [
        (r#""first":4"#, r#""first":9"#),
        (r#""group":"Y""#, r#""group":"Q""#),
        (r#""messages":["#, r#""messages":[999,"#),
    ] {
        assert_eq!(TraceFile::read(&text.replace(whole, damaged)), Err(Unreadable::Damaged), "{damaged}");
    }
}

#[test]
fn a_file_of_one_cluster_says_nothing_of_groups() {
    let text = TraceFile::new(Run::default(), &Script::new().finish(), Some(Verdict::default())).write();
    assert!(["groups", "stays", "shard"].iter().all(|field| !text.contains(field)), "{text}");
}

#[test]
fn a_run_may_end_before_all_groups_are_there() {
    let trace = Writer::new(Trace::new(6, true, true)).finish(NAMES.map(String::from)[..4].into());
    assert!(TraceFile::read(&TraceFile::new(Run::default(), &trace, None).write()).is_ok());
}
