//! A store on several groups, with its list, its clients and its controllers: the vocabulary of lab 4.
//!
//! Each group is a [`Cluster`], under the checks of lab 2. The clients' history is judged as in lab 3. `moves.rs` has
//! the checks that lab 4 adds to every run.

// What messages show, and how it is judged and reported.
mod division;
mod ledger;
mod moves;
mod tale;

// What the kit plays.
mod played;
mod script;

// What a test can do.
mod clients;
mod controllers;
mod faults;
mod job;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use labrpc::{Event, Handlers, NodeId, Observer, Peer, Purpose, Stream, What, World, thread};
use labshard::{Config, Directory, GroupId, ShardServer, ShardService};

pub use self::clients::{Busy, Client};
pub use self::controllers::Controller;
pub use self::job::Job;
use self::ledger::Ledger;
use self::played::Played;
pub use self::script::{GroupScript, append_to};
use crate::checks::Scope;
use crate::cluster::Cluster;
use crate::fact::Fact;
use crate::finding::{Finding, Findings};
use crate::ids::Nodes;
use crate::kept_faults::KeptFaults;
use crate::kv::{History, KV_SERVER, MakeService, serve};
use crate::limits::ANSWER_WITHIN;
use crate::recorder::{self, OpenTrace};
use crate::rule::Rule;
use crate::watch::Watch;

/// The first group.
pub const X: GroupId = GroupId('X');
/// The second group.
pub const Y: GroupId = GroupId('Y');
/// The third group.
pub const Z: GroupId = GroupId('Z');
/// The servers that hold the list, if they are the student's.
pub const LIST: GroupId = GroupId('L');

/// The number of servers in a group.
const SERVERS: usize = 3;

/// Creates the server of lab 4.
pub(crate) const SHARD_SERVER: MakeService =
    |raft, applied, persister, limit| ShardServer::make(raft, applied, persister, limit).handlers();

/// The world of a test.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The groups. Unless [`LIST`] is among them, the kit plays the store of the list.
    pub groups: &'static [GroupId],
    /// The bytes of log at which servers make a snapshot; `None` for never.
    pub limit: Option<usize>,
    /// True if the kit plays the groups, so that only clients and controllers are the student's.
    pub is_played: bool,
}

impl Setup {
    /// Three groups that the kit plays.
    pub const PLAYED: Setup = Setup { is_played: true, ..Setup::of(&[X, Y, Z]) };

    /// Groups of the student's servers, which make no snapshots.
    pub const fn of(groups: &'static [GroupId]) -> Setup {
        Setup { groups, limit: None, is_played: false }
    }

    pub(crate) fn servers(self) -> usize {
        self.groups.len() * SERVERS
    }

    /// The nodes of each group. The kit's own node comes between them and the clients.
    fn nodes(self) -> impl Iterator<Item = (GroupId, Nodes)> {
        self.groups.iter().enumerate().map(move |(place, &group)| {
            let (offset, before_clients) = (place * SERVERS, self.servers() + 1);
            (group, Nodes { letter: group.0, offset, servers: SERVERS, before_clients })
        })
    }
}

/// A running store.
pub struct ShardCluster {
    world: World,
    nodes: BTreeMap<GroupId, Nodes>,
    /// The groups that the kit does not play.
    clusters: BTreeMap<GroupId, Rc<RefCell<Cluster>>>,
    switched_off: BTreeSet<GroupId>,
    /// The node on which the kit holds the list, and acts as a controller.
    kit: NodeId,
    played: Played,
    ledger: Rc<Ledger>,
    history: Rc<RefCell<History>>,
    /// The numbers of clients and of controllers so far.
    clients: Cell<usize>,
    controllers: Cell<usize>,
    random: RefCell<Stream>,
    measures: BTreeMap<String, f64>,
}

impl ShardCluster {
    pub(crate) fn new(
        world: World,
        setup: Setup,
        findings: Findings,
        faults: &KeptFaults,
        trace: &OpenTrace,
    ) -> ShardCluster {
        let played = Played::default();
        let nodes: BTreeMap<GroupId, Nodes> = setup.nodes().collect();
        let ledger = Rc::new(Ledger::new(
            world.clone(),
            nodes.clone(),
            played.clone(),
            findings.clone(),
            trace.clone(),
        ));
        let watch = |(_, nodes)| Rc::new(Watch::new(world.clone(), nodes, Scope::Service, findings.clone()));
        let watches: Vec<Rc<Watch>> = setup.nodes().filter(|_| !setup.is_played).map(watch).collect();
        recorder::observe(
            &world,
            trace,
            Rc::new(Watches { watches: watches.clone(), ledger: ledger.clone() }),
        );
        let start = |(&group, watch): (&GroupId, Rc<Watch>)| {
            let make = if group == LIST { KV_SERVER } else { SHARD_SERVER };
            let serve = Rc::new(serve(world.clone(), watch.clone(), make, |_| ()));
            let cluster = Cluster::new(world.clone(), watch, faults.clone(), Some(serve), setup.limit);
            (group, Rc::new(RefCell::new(cluster)))
        };
        let clusters = setup.groups.iter().zip(watches).map(start).collect();
        setup.nodes().filter(|_| setup.is_played).for_each(|(_, nodes)| nodes.add_to(&world));
        let mut store = ShardCluster {
            nodes,
            clusters,
            switched_off: BTreeSet::new(),
            kit: world.add_node("kit"),
            played,
            ledger,
            history: Rc::new(RefCell::new(History::new(world.clone(), trace.clone()))),
            clients: Cell::default(),
            controllers: Cell::default(),
            random: RefCell::new(world.stream(Purpose::Faults, 3)),
            measures: BTreeMap::new(),
            world,
        };
        store.start_node(store.kit, store.played.store());
        setup.groups.iter().for_each(|&group| store.switch_on(group));
        store
    }

    /// The servers of a group that the kit does not play. Tests inject faults into them here.
    pub fn group(&self, group: GroupId) -> RefMut<'_, Cluster> {
        self.clusters[&group].borrow_mut()
    }

    /// The newest configuration in the list, whatever a controller says.
    pub fn listed(&self) -> Option<Config> {
        self.ledger.moves().newest()
    }

    /// The stream from which a test draws its choices.
    pub fn random(&self) -> RefMut<'_, Stream> {
        self.random.borrow_mut()
    }

    /// The seed of the run.
    pub fn seed(&self) -> u64 {
        self.world.seed()
    }

    /// Lets this many virtual milliseconds pass.
    pub fn sleep_ms(&self, milliseconds: u64) {
        thread::sleep(Duration::from_millis(milliseconds));
    }

    /// Fails the run unless `is` is true. A correct store does what is `expected`; this one did `seen`.
    pub fn expect(&self, rule: Rule, expected: impl Display, is: bool, seen: impl Display) {
        if !is {
            self.ledger.fail(Finding::new(rule, expected, seen), None);
        }
        self.world.note_fact(NodeId::TESTER, || Fact::Checked(expected.to_string()));
    }

    /// Records a time that is judged over all seeds of the test.
    pub fn measure(&mut self, name: &str, time: Duration) {
        self.world.note_fact(NodeId::TESTER, || Fact::Measured(name.into()));
        self.measures.insert(name.into(), time.as_secs_f64());
    }

    /// Ends a test: reads every key once more, and has the checker judge the history. Returns the run's measures.
    pub(crate) fn conclude(mut self) -> BTreeMap<String, f64> {
        self.heal();
        self.read_all();
        let illegal =
            self.history.borrow().judge(|history, witness, end| self.ledger.explain(history, witness, end));
        if let Some(finding) = illegal {
            self.ledger.end_run(finding);
        }
        self.measures
    }

    /// What clients and controllers are made with.
    fn addresses(&self) -> (Vec<Peer>, Directory) {
        let mut groups: Directory = self.nodes.iter().map(|(&group, nodes)| (group, nodes.peers())).collect();
        // A client of lab 3 has never had a single server.
        let store = groups.remove(&LIST).unwrap_or_else(|| vec![Peer::simulated(self.kit); SERVERS]);
        (store, groups)
    }

    /// Starts a node on which no student's code runs yet.
    fn start_node(&self, node: NodeId, handlers: Handlers) {
        self.world.start(node, ANSWER_WITHIN, move || handlers).expect("it starts at once");
    }
}

/// Shows each event to the watch of the group that it concerns, and to the ledger unless it stays within a group.
struct Watches {
    watches: Vec<Rc<Watch>>,
    ledger: Rc<Ledger>,
}

impl Observer for Watches {
    fn observe(&self, event: &Event<'_>) {
        let ends = match *event.what {
            What::Sent(message) | What::Delivered(message) => [message.from.node, message.to],
            What::Unanswered { from, to, .. } => [from.node, to],
            What::Saved { node, .. } => [node, node],
            What::NodeStarted { node, .. } | What::NodeCrashed { node, .. } => [node, NodeId::TESTER],
            What::Network { .. } => return self.watches.iter().for_each(|watch| watch.note_network()),
            What::NodePaused { .. } | What::NodeResumed { .. } => return self.ledger.observe(event),
            _ => return,
        };
        let watch_of = |node| self.watches.iter().find(|watch| watch.nodes.server_on(node).is_some());
        match ends.map(watch_of) {
            [Some(watch), Some(_)] => return watch.observe(event),
            [Some(watch), None] | [None, Some(watch)] => watch.observe(event),
            // Clients and controllers belong to all groups.
            _ if matches!(event.what, What::NodeStarted { .. }) => {
                self.watches.iter().for_each(|watch| watch.observe(event))
            }
            _ => {}
        }
        self.ledger.observe(event);
    }
}
