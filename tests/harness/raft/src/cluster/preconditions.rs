//! Stops a student's own test if it asks for something that would fail a correct Raft, such as a commit without a majority.
//!
//! The kit's tests need none of this, because they are tried on correct designs.

use std::fmt::Display;

use harness_core::{Scope, rule};
use raft_types::ServerId;

use super::Cluster;

impl Cluster {
    fn require(&self, holds: bool, mistake: impl Display) {
        if !holds && self.context().is_own_test() {
            let seen =
                format_args!("your test {mistake}\nThis is a mistake in the test, and not in your servers.");
            self.fail(rule::TEST_ASSERTION, "the test asks only for what a correct cluster can do", seen);
        }
    }

    pub(super) fn require_server(&self, server: ServerId) {
        let servers = self.len();
        self.require(
            server < servers,
            format_args!("names server {server}, but its {servers} servers are numbered from 0"),
        );
    }

    /// The checks of an earlier `scope` take a crash or a snapshot for lost entries.
    pub(super) fn require_stage(&self, scope: Scope, stage: &str, action: &str) {
        self.require(
            self.context().scope() >= scope,
            format_args!("{action}, so it must name stage \"{stage}\" or a later one"),
        );
    }

    /// The connected servers that can commit a command as leaders, and have `servers` servers apply it.
    pub(super) fn possible_leaders(&self, servers: usize) -> Vec<ServerId> {
        let connected = self.connected();
        if !self.context().is_own_test() || self.monitor.initial().is_some() {
            return connected;
        }
        let needed = servers.max(self.len() / 2 + 1);
        let nodes = self.context().nodes();
        let is_cut = |from, to| self.world().is_cut(nodes.of(from), nodes.of(to));
        let mut leaders = Vec::new();
        for &leader in &connected {
            let is_reached = |other: &&ServerId| {
                **other == leader || !(is_cut(leader, **other) || is_cut(**other, leader))
            };
            if connected.iter().filter(is_reached).count() >= needed {
                leaders.push(leader);
            }
        }
        self.require(
            !leaders.is_empty(),
            format_args!("needs {needed} servers that are up and can reach each other, but has fewer"),
        );
        leaders
    }
}
