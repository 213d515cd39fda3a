//! Servers act only on information that could have reached them through messages or disks (Raft 5.1 to 5.3).
//!
//! This also applies to servers with custom messages; `vector_clocks.rs` computes what each server can know. A commit
//! index, vote or command that arrived any other way must have come through memory that is shared between servers or
//! survives a crash.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasherDefault, DefaultHasher, Hash, Hasher};

use harness_core::{Incarnation, Nodes, Scope, Violation, majority, names, rule};
use labrpc::{NodeId, What};
use raft_types::{ApplyMsg, Bytes, Command, Configuration, Index, ServerId, Term};

use super::configurations::is_majority_of;
use super::dense_maps::{Few, Recent};
use super::raft_event::RaftEvent;
use super::vector_clocks::{Stamp, VectorClocks};

/// Compares the information available to servers with the information that they act on.
pub(crate) struct InformationFlow {
    nodes: Nodes,
    scope: Scope,
    clocks: VectorClocks,
    /// The initial configuration and every one that was requested; empty if the membership is fixed. This check cannot
    /// tell which one a server uses, so it accepts a majority of any.
    configurations: BTreeSet<Configuration>,
    /// The moments at which each command was submitted to a server. The order of the commands does not matter.
    offered: Offers,
    /// The moments at which services took each snapshot.
    made: BTreeMap<(Index, Bytes), Vec<Stamp>>,
    /// For each server and term, the last known moment after which the server was still in that term.
    was_in: BTreeMap<(ServerId, Term), Stamp>,
    judged: Recent<(Term, Incarnation)>,
}

#[expect(clippy::disallowed_types, reason = "its hasher is fixed")]
type Offers = std::collections::HashMap<ByPrefix, Few<Stamp>, BuildHasherDefault<DefaultHasher>>;

/// A command as a key. Only its first bytes are hashed, because it may have 100 kB.
#[derive(PartialEq, Eq)]
struct ByPrefix(Bytes);

impl Hash for ByPrefix {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write(&self.0[..self.0.len().min(32)]);
    }
}

impl InformationFlow {
    pub(crate) fn new(nodes: Nodes, scope: Scope, initial: Option<Configuration>) -> InformationFlow {
        InformationFlow {
            nodes,
            scope,
            clocks: VectorClocks::new(nodes.offset..nodes.offset + nodes.servers),
            configurations: initial.into_iter().collect(),
            offered: Offers::default(),
            made: BTreeMap::new(),
            was_in: BTreeMap::new(),
            judged: Recent::default(),
        }
    }

    /// Propagates the information that an event carries.
    #[inline]
    pub(crate) fn follow(&mut self, event: &What<'_>) {
        match event {
            What::Sent(message) => self.clocks.sent(message),
            What::Delivered(message) => self.clocks.delivered(message),
            What::Saved { node, .. } => self.clocks.saved(*node),
            What::NodeStarted { node, .. } => self.clocks.booted(*node),
            _ => {}
        }
    }

    /// Creates a moment in a node's execution that no other node knows of yet, e.g. just before a harness call.
    pub(crate) fn moment_of(&mut self, node: NodeId) -> Option<Stamp> {
        self.clocks.moment_of(node)
    }

    /// Records that a command is about to be submitted to a server, and returns that moment.
    pub(crate) fn offered(&mut self, to: ServerId, command: &Command) -> Option<Stamp> {
        let moment = self.clocks.moment_of(self.nodes.of(to))?;
        self.configurations.extend(command.configuration());
        self.offered.entry(ByPrefix(command.0.clone())).or_default().add(moment);
        Some(moment)
    }

    /// Records that a server reported `term` in a call made at `asked`, so its term at that moment was no higher.
    pub(crate) fn answered(&mut self, server: ServerId, asked: Option<Stamp>, term: Term) {
        if let Some(asked) = asked {
            self.was_in.insert((server, term), asked);
        }
    }

    /// Checks that a server could have had the information that an event reveals.
    #[inline]
    pub(crate) fn on_event(&mut self, seen: &RaftEvent<'_>) -> Result<(), Violation> {
        match *seen {
            RaftEvent::State { of, term, is_leader: true } => self.check_leader(of, term),
            RaftEvent::Started { of, started, .. } => self.check_leader(of, started.term),
            RaftEvent::Snapshotted { by: Some(by), index, snapshot } => {
                let moment = self.clocks.moment_of(self.nodes.of(by.server));
                self.made.entry((index, snapshot.clone())).or_default().extend(moment);
                Ok(())
            }
            RaftEvent::Applied { by, message } if self.is_told_of_commands() => match message {
                ApplyMsg::Command { index, command } => self.check_command(by.server, *index, command),
                ApplyMsg::Snapshot { index, snapshot, .. } => {
                    self.check_snapshot(by.server, *index, snapshot)
                }
            },
            _ => Ok(()),
        }
    }

    /// True if the harness observes all commands and snapshots, which is not the case with a service under test.
    fn is_told_of_commands(&self) -> bool {
        (Scope::Logs..=Scope::Snapshots).contains(&self.scope)
    }

    fn is_majority(&self, servers: impl Iterator<Item = ServerId>) -> bool {
        if self.configurations.is_empty() {
            return servers.count() >= majority(self.nodes.servers);
        }
        let servers = Vec::from_iter(servers);
        self.configurations.iter().any(|&voters| is_majority_of(voters, &servers))
    }

    /// Describes a majority in a report.
    fn quorum(&self) -> String {
        match self.configurations.is_empty() {
            true => format!("{} of {} servers", majority(self.nodes.servers), self.nodes.servers),
            false => "more than half of the voters".into(),
        }
    }

    /// Checks that a leader has requested votes and heard back from a majority since it was last seen in a lower
    /// term.
    fn check_leader(&mut self, leader: Incarnation, term: Term) -> Result<(), Violation> {
        if !self.judged.add((term, leader)) {
            return Ok(());
        }
        let server = leader.server;
        let earlier = self.was_in.range((server, 0)..(server, term)).next_back();
        let Some((&(_, earlier), &since)) = earlier else { return Ok(()) };
        let is_for_it = |other: &ServerId| {
            *other == server
                || self.clocks.knows_heard_since(self.nodes.of(server), self.nodes.of(*other), since)
        };
        let for_it: Vec<ServerId> = (0..self.nodes.servers).filter(is_for_it).collect();
        if self.is_majority(for_it.iter().copied()) {
            return Ok(());
        }
        Err(Violation::new(
            rule::VOTES_COME_BY_MESSAGES,
            format!(
                "S{server}, last seen in term {earlier}, becomes leader in term {term} only after {} have \
                 heard of that term",
                self.quorum()
            ),
            format!(
                "S{server} is leader in term {term}, but the messages it received can account only for votes \
                 from {}",
                names(&for_it)
            ),
        ))
    }

    /// Checks that a server applies a command only after receiving it and learning that a majority has stored it.
    fn check_command(&self, server: ServerId, index: Index, command: &Command) -> Result<(), Violation> {
        let offered = self.offered.get(&ByPrefix(command.0.clone()));
        let origins = || offered.into_iter().flat_map(Few::iter);
        let node = self.nodes.of(server);
        if !origins().any(|origin| self.clocks.has_message_from(node, *origin)) {
            return Err(Violation::new(
                rule::COMMAND_COMES_BY_MESSAGE,
                format!(
                    "S{server} applies {command:?} at index {index} only after obtaining it from a message \
                     or its disk"
                ),
                format!(
                    "S{server} applied {command:?} at index {index}, but cannot have obtained it from any \
                     message or from its disk"
                ),
            ));
        }
        let told = |origin: &Stamp| {
            let origin = *origin;
            (0..self.nodes.servers)
                .filter(move |other| self.clocks.knows_told(node, self.nodes.of(*other), origin))
        };
        if origins().any(|origin| self.is_majority(told(origin))) {
            return Ok(());
        }
        let told = origins().map(|origin| told(origin).collect::<Vec<ServerId>>());
        let told = told.max_by_key(Vec::len).unwrap_or_default();
        Err(Violation::new(
            rule::COMMITTED_BY_MAJORITY,
            format!(
                "S{server} applies entry {index} only after it could have learned that {} have it",
                self.quorum()
            ),
            format!(
                "S{server} applied entry {index}, but could only have known that {} had it",
                names(&told)
            ),
        ))
    }

    fn check_snapshot(&self, server: ServerId, index: Index, snapshot: &Bytes) -> Result<(), Violation> {
        let origins = self.made.get(&(index, snapshot.clone())).map_or(&[][..], Vec::as_slice);
        if origins.iter().any(|origin| self.clocks.has_message_from(self.nodes.of(server), *origin)) {
            return Ok(());
        }
        Err(Violation::new(
            rule::SNAPSHOT_COMES_BY_MESSAGE,
            format!("S{server} delivers only a snapshot that it obtained from a message or its disk"),
            format!(
                "S{server} delivered the snapshot up to entry {index}, but cannot have obtained it from any \
                 message or from its disk"
            ),
        ))
    }

    /// Checks that a completed write reached a majority of the servers, and that the client could have known this.
    pub(crate) fn written(
        &self,
        client: NodeId,
        begun: Stamp,
        what: &impl std::fmt::Display,
    ) -> Result<(), Violation> {
        let is_told = |other: &ServerId| self.clocks.knows_told(client, self.nodes.of(*other), begun);
        let told: Vec<ServerId> = (0..self.nodes.servers).filter(is_told).collect();
        if self.is_majority(told.iter().copied()) {
            return Ok(());
        }
        Err(Violation::new(
            rule::WRITE_NEEDS_MAJORITY,
            format!("{what} returns only after a reply shows its client that {} have it", self.quorum()),
            match told.len() {
                0 => format!("{what} returned, but no server has replied to the request"),
                some => format!(
                    "{what} returned, but its client had evidence that it reached only {some} of {} \
                     servers: {}",
                    self.nodes.servers,
                    names(&told)
                ),
            },
        ))
    }
}
