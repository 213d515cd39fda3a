//! Stage 3C: a get has its read index, but reads the store only while the service is installing a snapshot.
//!
//! That takes two stalls. Designs differ in where they release their locks, so the test tries each pair of places.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use harness::{ServiceScript, entry_id, get_of, is_above_raft, put_of, rule, snapshot};
use labkv::GetArgs;
use labraft::{Bytes, Index, InstallSnapshotArgs};
use labrpc::{Request, ThreadInfo, ThreadRole};

/// Long enough for a get's round of heartbeats.
const CONFIRMED: Duration = Duration::from_millis(50);

/// How many unlocks of each thread are tried.
const UNLOCKS_MAX: usize = 6;

pub(super) fn get_during_install(script: &mut ServiceScript) {
    // Only the student's service knows its snapshot format, so an earlier incarnation of S0 takes the snapshot.
    script.raft.elect();
    script.ask(&put_of(1, 1, "k", "a"));
    script.make_snapshot(9);
    script.raft.crash();
    let taken = (script.raft.disk().last_included.index, script.raft.disk_snapshot());
    for of_get in 1..=UNLOCKS_MAX {
        for of_install in 1..=UNLOCKS_MAX {
            match overlap(script, taken.clone(), [of_get, of_install]) {
                [false, _] => return,
                [_, false] => break,
                _ => {}
            }
        }
    }
}

/// Stalls the get and the install, each after this many unlocks. Returns which of them got that far.
fn overlap(script: &mut ServiceScript, (index, bytes): (Index, Bytes), unlocks: [usize; 2]) -> [bool; 2] {
    script.replace();
    let term = script.raft.elect() + 10;
    script.ask(&put_of(1, 1, "k", "a"));
    let (left, is_installing) = (Rc::new(unlocks.map(Cell::new)), Rc::new(Cell::new(false)));
    script.raft.world().stall_after_unlocks({
        let (left, is_installing) = (left.clone(), is_installing.clone());
        move |_, line| {
            let is_get = ThreadInfo::current()?.role == ThreadRole::Handler(GetArgs::KIND);
            let is_install = is_installing.get() && is_above_raft(line.file());
            let left = if is_get { &left[0] } else { is_install.then_some(&left[1])? };
            (left.replace(left.get().saturating_sub(1)) == 1).then_some(2 * CONFIRMED)
        }
    });
    let get = script.send(&get_of(2, 1, "k"));
    script.raft.sleep(CONFIRMED);
    let was_waiting = !get.is_over();
    is_installing.set(true);
    script.raft.install_snapshot(
        1,
        InstallSnapshotArgs { snapshot: bytes, ..snapshot(term, 1, entry_id(index, term)) },
    );
    script.raft.sleep(4 * CONFIRMED);
    script.raft.world().stall_after_unlocks(|_, _| None);
    let value = get.answer().and_then(Result::ok);
    script.expect_of_reply(
        &get,
        rule::READS_WHAT_WAS_WRITTEN,
        "get(\"k\") returns \"a\" or WrongLeader",
        value.as_deref().is_none_or(|value| value == "a"),
        format_args!(
            "put(\"k\", \"a\") had completed, but get(\"k\") returned {:?}; S0 received a snapshot during that get",
            value.as_deref().unwrap_or_default()
        ),
    );
    let has_stalled = [0, 1].map(|thread| left[thread].get() == 0);
    if was_waiting && has_stalled == [true, true] && value.is_some() {
        script.probe("get that stalled during a stalled install, and returned a value");
    }
    has_stalled
}
