//! The checks that servers share nothing but messages. No message is sent in these tests.

use harness_core::rule::{self, Rule};
use harness_core::{Nodes, Scope, node_of};
use labrpc::What;
use raft_types::{ApplyMsg, ServerId};

use super::run::{bytes, command, server};
use crate::checks::{InformationFlow, RaftEvent};

/// Three servers and a client, all running.
fn flow() -> InformationFlow {
    let mut flow = InformationFlow::new(Nodes::only(3), Scope::Snapshots, None);
    (0..4).for_each(|node| flow.follow(&What::NodeStarted { node: node_of(node), incarnation: 1 }));
    flow
}

fn apply(flow: &mut InformationFlow, by: ServerId, message: &ApplyMsg) -> Result<(), Rule> {
    flow.on_event(&RaftEvent::Applied { by: server(by), message }).map_err(|violation| violation.rule)
}

#[test]
fn a_leader_that_has_heard_from_nobody() {
    let mut flow = flow();
    let asked = flow.moment_of(node_of(0));
    flow.answered(0, asked, 0);
    let verdict = flow.on_event(&RaftEvent::State { of: server(0), term: 1, is_leader: true });
    assert_eq!(verdict.unwrap_err().rule, rule::VOTES_COME_BY_MESSAGES);
}

#[test]
fn a_command_that_is_applied_without_being_replicated() {
    let (mut flow, message) = (flow(), ApplyMsg::Command { index: 1, command: command("a") });
    flow.offered(0, &command("a"));
    assert_eq!(apply(&mut flow, 0, &message), Err(rule::COMMITTED_BY_MAJORITY));
    assert_eq!(apply(&mut flow, 1, &message), Err(rule::COMMAND_COMES_BY_MESSAGE));
}

#[test]
fn another_servers_snapshot() {
    let (mut flow, message) = (flow(), ApplyMsg::Snapshot { index: 1, term: 1, snapshot: bytes("A") });
    flow.on_event(&RaftEvent::Snapshotted { by: Some(server(0)), index: 1, snapshot: &bytes("A") }).unwrap();
    assert_eq!(apply(&mut flow, 0, &message), Ok(()));
    assert_eq!(apply(&mut flow, 1, &message), Err(rule::SNAPSHOT_COMES_BY_MESSAGE));
}

#[test]
fn a_write_that_returns_without_a_reply() {
    let (mut flow, client) = (flow(), node_of(3));
    let begun = flow.moment_of(client).unwrap();
    assert_eq!(flow.written(client, begun, &"put").unwrap_err().rule, rule::WRITE_NEEDS_MAJORITY);
}
