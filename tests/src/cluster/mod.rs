//! A cluster of Raft servers, in the classic vocabulary of the labs.
//!
//! Tests use these methods: `network.rs` has the faults, `leadership.rs` the elections, and `agreement.rs`
//! the commands. A method that waits for something fails the run, with an explanation, once a correct Raft
//! would have done it.

mod agreement;
mod budgets;
mod catch_up;
mod leadership;
mod network;
mod reads;
mod service;
mod stalls;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use labgrading::OWN_MESSAGES;
use labraft::{ApplyMsg, Persister, Raft, ServerId, Term};
use labrpc::channel::Receiver;
use labrpc::sync::Arc;
use labrpc::{LinkRuleId, NodeId, Purpose, Stream, World, thread};

pub use self::agreement::Everywhere;
pub(crate) use self::network::sent_by_deed;
use self::service::Services;
use crate::checks::Scope;
use crate::fact::Fact;
use crate::finding::Finding;
use crate::ids::Life;
use crate::kept_faults::KeptFaults;
use crate::limits::CALLS_RETURN_WITHIN;
use crate::rule::Rule;
use crate::server::{Messages, Server};
use crate::watch::Watch;

/// A running cluster, and everything that a test can do to it.
pub struct Cluster {
    world: World,
    pub(crate) watch: Rc<Watch>,
    services: Rc<Services>,
    /// The service under test above each server; `None` for the kit's own, which only counts.
    tested: Option<Rc<Serve>>,
    pub(crate) members: Vec<Member>,
    faults: Stream,
    /// The rules of the network that excuse a cluster from making progress.
    lossy_rules: Vec<LinkRuleId>,
    /// The number of faults that stall threads over certain messages.
    aims: usize,
    /// When a fault last began or ended, and the number of the last call made before.
    changed: (Duration, u64),
    /// The start of the current fair window: see [`Cluster::fair_window`].
    fair_since: Option<Duration>,
    /// True if threads on every server read all the time.
    has_readers: bool,
    /// Counts commands, to tell them apart.
    commands: u64,
    /// Which faults of its storm happen.
    pub(crate) kept_faults: KeptFaults,
    measures: BTreeMap<String, f64>,
}

/// Starts the service above a server, on the server's node and in each of its lives. The last argument is the
/// size of log at which it makes a snapshot. Returns the handlers that it offers to other nodes.
pub(crate) type Serve =
    dyn Fn(Life, &Arc<Raft>, Receiver<ApplyMsg>, Persister, Option<usize>) -> labrpc::Handlers;

pub(crate) struct Member {
    pub(crate) server: Server,
    pub(crate) is_connected: bool,
    pub(crate) is_paused: bool,
    pub(crate) is_slow: bool,
    pub(crate) has_slow_disk: bool,
    pub(crate) has_stalls: bool,
    /// From its next start on, the service under test makes a snapshot at this many bytes of log; `None` for
    /// never.
    pub(crate) limit: Option<usize>,
    /// The servers with which it cannot exchange messages, as last recorded.
    pub(crate) cut_off_from: Vec<ServerId>,
}

impl Cluster {
    /// Starts the servers that `watch` watches, on a reliable network. Above each runs the service under test, or the kit's own
    /// if `tested` is `None`. The service under test makes a snapshot when its log reaches `limit` bytes.
    pub(crate) fn new(
        world: World,
        watch: Rc<Watch>,
        kept_faults: KeptFaults,
        tested: Option<Rc<Serve>>,
        limit: Option<usize>,
    ) -> Cluster {
        let nodes = watch.nodes;
        let servers = nodes.servers;
        nodes.add_to(&world);
        let faults = world.stream(Purpose::Faults, 0);
        let member = |id| Member {
            server: Server::new(nodes, id),
            is_connected: true,
            is_paused: false,
            is_slow: false,
            has_slow_disk: false,
            has_stalls: false,
            limit,
            cut_off_from: Vec::new(),
        };
        let mut cluster = Cluster {
            world,
            watch,
            services: Rc::new(Services::new(servers)),
            tested,
            members: (0..servers).map(member).collect(),
            faults,
            lossy_rules: Vec::new(),
            aims: 0,
            changed: (Duration::ZERO, 0),
            fair_since: None,
            has_readers: false,
            commands: 0,
            kept_faults,
            measures: BTreeMap::new(),
        };
        (0..servers).for_each(|server| cluster.boot(server));
        cluster
    }

    /// The number of servers.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Always false: a cluster has servers.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// The world in which the cluster runs.
    pub fn world(&self) -> &World {
        &self.world
    }

    /// True when the servers use the kit's messages; false when they use their own.
    pub fn is_readable(&self) -> bool {
        self.watch.is_readable()
    }

    /// The stream from which a test draws its faults.
    pub fn faults(&mut self) -> &mut Stream {
        &mut self.faults
    }

    /// Virtual time.
    pub fn now(&self) -> Duration {
        self.world.now()
    }

    /// Lets virtual time pass.
    pub fn sleep(&self, span: Duration) {
        thread::sleep(span);
    }

    /// Lets a random time pass: a number of milliseconds from this range.
    pub fn sleep_some(&mut self, milliseconds: Range<u64>) {
        let span = Duration::from_millis(self.faults.range(milliseconds));
        self.sleep(span);
    }

    /// True in stages in which the tests themselves start commands.
    pub(crate) fn has_commands(&self) -> bool {
        (Scope::Logs..=Scope::Snapshots).contains(&self.watch.scope())
    }

    /// Fails the run unless `is` is true. A correct cluster does what is `expected`; this one did `seen`. A
    /// test that waits for something calls [`Cluster::fail`] instead, when time is up.
    pub fn expect(&self, rule: Rule, expected: impl Display, is: bool, seen: impl Display) {
        if !is {
            self.fail(rule, expected, seen);
        }
        self.found(expected);
    }

    /// Notes in the trace what the test has checked.
    fn found(&self, found: impl Display) {
        self.world.note_fact(NodeId::TESTER, || Fact::Checked(self.watch.nodes.renamed(&found.to_string())));
    }

    /// Fails the run: the cluster has broken `rule`.
    pub fn fail(&self, rule: Rule, expected: impl Display, seen: impl Display) -> ! {
        self.end_run(Finding::new(rule, expected, seen))
    }

    /// Ends the run with a finding.
    pub(crate) fn end_run(&self, finding: Finding) -> ! {
        self.watch.end_run(finding)
    }

    /// Records a measure that is judged over all seeds of the test. The run's greatest value counts.
    pub fn measure(&mut self, name: &str, value: f64) {
        self.world.note_fact(NodeId::TESTER, || Fact::Measured(name.into()));
        let greatest = self.measures.entry(name.into()).or_insert(value);
        *greatest = greatest.max(value);
    }

    pub(crate) fn into_measures(mut self) -> BTreeMap<String, f64> {
        if !self.watch.is_readable() {
            self.measures.insert(OWN_MESSAGES.into(), 1.0);
        }
        let costs = self.watch.costs().into_iter().map(|(name, value)| (name.into(), value));
        self.measures.extend(costs);
        self.measures
    }

    /// A server's term, and whether it claims to lead; `None` when it is down.
    pub fn get_state(&self, server: ServerId) -> Option<(Term, bool)> {
        self.ask_state(server, |asked| {
            asked.get_state(&self.world).unwrap_or_else(|finding| self.end_run(finding))
        })
    }

    /// The same, but `None` if the server does not answer soon. So a storm goes on whatever happens to its servers.
    pub(crate) fn glance(&self, server: ServerId) -> Option<(Term, bool)> {
        self.ask_state(server, |asked| asked.glance(&self.world))
    }

    fn ask_state(
        &self,
        server: ServerId,
        ask: impl FnOnce(&Server) -> Option<(Term, bool)>,
    ) -> Option<(Term, bool)> {
        // The answer comes from this life, even if the server restarts meanwhile.
        let of = self.life(server);
        let asked = self.watch.asked(server);
        let state = ask(&self.members[server].server);
        if let Some((term, is_leader)) = state {
            self.watch.state(of, asked, term, is_leader);
        }
        state
    }

    /// The node of a server, or of a client: those are numbered after the servers.
    pub(crate) fn node(&self, number: usize) -> NodeId {
        self.watch.nodes.of(number)
    }

    pub(crate) fn life(&self, server: ServerId) -> Life {
        Life { server, incarnation: self.world.incarnation(self.node(server)) }
    }

    /// Starts a server that is down.
    pub(crate) fn boot(&mut self, server: ServerId) {
        let (world, services, watch) = (self.world.clone(), self.services.clone(), self.watch.clone());
        let (tested, limit) = (self.tested.clone(), self.members[server].limit);
        let serve = move |raft: &_, messages, persister| {
            let life = Life { server, incarnation: world.incarnation(watch.nodes.of(server)) };
            if let Some(serve) = tested {
                return serve(life, raft, messages, persister, limit);
            }
            service::start(&world, &services, &watch, life, raft, messages);
            labrpc::Handlers::new()
        };
        match self.members[server].server.start(&self.world, serve) {
            Err(finding) => self.end_run(finding),
            Ok(Messages::Papers) => {}
            Ok(Messages::Own) => self.watch.cannot_read_messages(),
        }
        if self.has_readers {
            self.start_readers(server);
        }
    }

    /// Ends the current fair window, because a fault has begun or ended.
    pub(crate) fn note_change(&mut self) {
        self.tell_links();
        self.changed = (self.world.now(), self.world.calls_made());
        self.fair_since = None;
        self.note_aims(self.aims);
    }

    /// Notes how many faults stall threads over certain messages now. Costs are not judged meanwhile: a thread that stalls
    /// with a lock can silence its server, and then no event shows the stall.
    pub(crate) fn note_aims(&mut self, aims: usize) {
        self.aims = aims;
        self.watch.note_change(self.is_hindered() || aims > 0);
    }

    /// Records which servers cannot exchange messages, if that has changed.
    fn tell_links(&mut self) {
        if !self.world.is_recording() {
            return;
        }
        for server in 0..self.len() {
            let is_cut = |from, to| self.world.is_cut(self.node(from), self.node(to));
            let peers = (0..self.len()).filter(|&peer| peer != server);
            let cut: Vec<ServerId> =
                peers.filter(|&peer| is_cut(server, peer) || is_cut(peer, server)).collect();
            if self.members[server].cut_off_from != cut {
                self.members[server].cut_off_from.clone_from(&cut);
                self.world.note_fact(self.node(server), || Fact::CutOffFrom(cut));
            }
        }
    }

    /// True while a server is paused, slow or stalls, or the network loses or delays messages.
    fn is_hindered(&self) -> bool {
        let is_impaired =
            |member: &Member| member.is_paused || member.is_slow || member.has_slow_disk || member.has_stalls;
        !self.lossy_rules.is_empty() || self.members.iter().any(is_impaired)
    }

    /// The start of the current fair window, in which a correct cluster makes progress: no fault hinders it,
    /// no message is held, and every call that was under way at the last change has returned. `None` outside
    /// of one.
    pub(crate) fn fair_window(&mut self) -> Option<Duration> {
        if self.is_hindered() || !self.world.held().is_empty() || self.stalls_go_on() {
            self.fair_since = None;
            return None;
        }
        if self.fair_since.is_none() {
            let (changed_at, last_call) = self.changed;
            let now = self.world.now();
            let settled = self.world.oldest_call().is_none_or(|oldest| oldest > last_call);
            if settled || now - changed_at >= CALLS_RETURN_WITHIN {
                self.fair_since = Some(now);
            }
        }
        self.fair_since
    }
}
