//! The student's clients, run against scripted servers.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use crate::handles::{ClientHandle, make_client};
use harness_core::limits::{ANSWER_WITHIN, OPERATION_WITHIN};
use harness_core::rule::{self, Rule};
use harness_core::{Context, Observers, cases, names, node_of};
use kv_types::{ClientId, GetArgs, PutAppendArgs, SwapArgs, Write, WrongLeader};
use labrpc::sync::{Arc, Mutex};
use labrpc::{Effect, Handlers, Kinds, Leg, LinkRule, Links, NodeId, Peer, Purpose, Stream, World};
use raft_types::ServerId;

use crate::cluster::{Slot, start_client};

/// The index of a client, starting at 0.
type ClientNumber = usize;

/// How a scripted server responds to requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The server acts as leader and replies `Ok`.
    Ok,
    /// The server replies `WrongLeader`.
    Refusal,
    /// The server's replies are lost.
    Silence,
}

/// A write that a scripted server received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tried {
    /// The server.
    pub server: ServerId,
    /// The written value, which scripts use to tell operations apart.
    pub value: String,
    /// The client ID in the request.
    pub client: ClientId,
    /// The sequence number in the request.
    pub number: u64,
    /// How the server responded.
    pub answer: Answer,
}

/// The student's clients, connected to scripted servers.
pub struct ClientScript {
    pub(super) context: Context,
    servers: usize,
    fakes: Arc<Mutex<FakeServers>>,
    clients: Vec<(NodeId, Slot)>,
    random: Stream,
    outage_end: std::sync::Mutex<Duration>,
}

/// The state that the scripted servers share.
#[derive(Default)]
struct FakeServers {
    answers: BTreeMap<ServerId, Answer>,
    /// The number of upcoming requests that every server rejects, regardless of `answers`.
    refusals: usize,
    /// The value that every swap returns.
    held: String,
    /// The value of a swap in progress that would change nothing. A client may send a get instead.
    unchanged: Option<String>,
    tried: Vec<Tried>,
    /// The gets since the current operation began, with empty values.
    gets: Vec<Tried>,
}

impl ClientScript {
    /// Starts the scripted servers, which initially reject every request.
    pub fn new(context: &Context) -> ClientScript {
        let (world, servers) = (context.world(), context.nodes().servers);
        context.decode_requests(crate::decoder::decode);
        context.observe(Rc::new(Observers::default()));
        context.nodes().add_to(world);
        let fakes = Arc::default();
        (0..servers).for_each(|server| start_server(world, server, &fakes));
        let random = world.stream(Purpose::Faults, 0);
        ClientScript {
            context: context.clone(),
            servers,
            fakes,
            clients: Vec::new(),
            random,
            outage_end: Default::default(),
        }
    }

    /// The seed of the run.
    pub fn seed(&self) -> u64 {
        self.context.world().seed()
    }

    /// The random stream for a script's choices.
    pub fn random(&mut self) -> &mut Stream {
        &mut self.random
    }

    /// Starts a client that is connected to all servers, and returns its index. Fails the run if the client's `make`
    /// does not return.
    pub fn new_client(&mut self) -> ClientNumber {
        let number = self.clients.len();
        self.clients.push(start_client(&self.context, number, self.servers));
        number
    }

    pub(super) fn node(&self, client: ClientNumber) -> NodeId {
        self.clients[client].0
    }

    /// Sets how each server responds from now on. `answers[0]` is for S0.
    pub fn answer(&self, answers: &[Answer]) {
        self.context.world().clear_rules();
        for (server, &answer) in answers.iter().enumerate() {
            self.fakes.lock().answers.insert(server, answer);
            if answer == Answer::Silence {
                self.context
                    .note_setup(|| "the test drops some servers' replies, to make them silent".into());
                let (links, effect) = (Links::From(node_of(server)), Effect::Lose(1.0));
                self.context.world().add_rule(LinkRule {
                    links,
                    kinds: Kinds::All,
                    leg: Some(Leg::Reply),
                    effect,
                });
            }
        }
    }

    /// Makes all servers reject the next `requests` requests, as if no leader had been elected yet.
    pub fn refuse_next(&self, requests: usize) {
        self.fakes.lock().refusals = requests;
    }

    /// On one seed in ten, begins an outage of two minutes, and returns true.
    pub fn begin_long_outage(&self) -> bool {
        let is_extreme = cases::is_extreme(self.seed());
        if is_extreme {
            self.begin_outage(cases::LONG_TIME, self.seed() % 20 < 10);
        }
        is_extreme
    }

    /// Makes all servers reject every request for `span`. If they are `silent`, their replies are lost as well.
    pub fn begin_outage(&self, span: Duration, silent: bool) {
        let (world, fakes) = (self.context.world().clone(), self.fakes.clone());
        self.refuse_next(usize::MAX);
        *self.outage_end.lock().expect("no holder panics") = world.now() + span;
        let lost = LinkRule {
            links: Links::All,
            kinds: Kinds::All,
            leg: Some(Leg::Reply),
            effect: Effect::Lose(1.0),
        };
        let rule = silent.then(|| world.add_rule(lost));
        self.context.world().spawn_on(NodeId::TESTER, "outage", move || {
            labrpc::thread::sleep(span);
            fakes.lock().refusals = 0;
            rule.into_iter().for_each(|rule| _ = world.remove_rule(rule));
        });
    }

    /// Appends `value`, which must be unique in the run, through a client and waits for the operation to return.
    /// Returns the requests that the servers received for the operation. Fails the run if the operation does not
    /// return, or returns before a server has replied Ok.
    pub fn append(&self, client: ClientNumber, value: &str) -> Vec<Tried> {
        let text = value.to_owned();
        let operation = format!("C{client} append(\"k\", {value:?})");
        self.run(client, "append", &operation, Some(value), move |code| code.append("k", &text)).0
    }

    /// Like [`ClientScript::append`], but swaps `expected` for `new`. The servers reply that the previous value was
    /// `held`. Also returns the value that the client returned.
    pub fn swap(
        &self,
        client: ClientNumber,
        (expected, new): (&str, &str),
        held: &str,
    ) -> (Vec<Tried>, String) {
        self.fakes.lock().held = held.into();
        let operation = format!("C{client} swap(\"k\", {expected:?}, {new:?})");
        let (old, text) = (expected.to_owned(), new.to_owned());
        self.fakes.lock().unchanged = (expected == new).then(|| new.into());
        let result = self.run(client, "swap", &operation, Some(new), move |code| code.swap("k", &old, &text));
        self.fakes.lock().unchanged = None;
        result
    }

    /// Runs a get through a client. Fails the run if it does not return.
    pub fn get(&self, client: ClientNumber) {
        self.run(client, "get", &format!("C{client} get(\"k\")"), None, |code| code.get("k"));
    }

    /// Runs `call`, which writes `value` or is a get, on a client. `operation` describes the call for reports.
    fn run<T: std::fmt::Debug + Send + 'static>(
        &self,
        client: ClientNumber,
        method: &'static str,
        operation: &str,
        value: Option<&str>,
        call: impl FnOnce(&ClientHandle) -> T + Send + 'static,
    ) -> (Vec<Tried>, T) {
        let (node, slot) = self.clients[client].clone();
        let context = self.context.clone();
        let code = move || {
            context.call(method, || call(&slot.lock().clone().expect("a client that was started has code")))
        };
        let outage_end = *self.outage_end.lock().expect("no holder panics");
        let outage = outage_end.saturating_sub(self.context.world().now());
        self.fakes.lock().gets.clear();
        let returned = self.context.world().on_named(node, "client", outage + OPERATION_WITHIN, code);
        let tried = value.map_or_else(|| self.fakes.lock().gets.clone(), |value| self.tried(value));
        let asked: Vec<String> = tried.iter().map(|tried| format!("S{}", tried.server)).collect();
        let asked = match &asked[..] {
            [] => "no server".into(),
            [first @ .., _] if first.len() >= SHOWN => format!("{}, ...", asked[..SHOWN].join(", ")),
            _ => asked.join(", "),
        };
        self.expect(
            rule::CLIENT_KEEPS_ASKING,
            format_args!("{operation} retries until it reaches {}", self.leaders()),
            returned.is_ok(),
            format_args!(
                "{operation} has not returned after {} s; it tried {asked}",
                (outage + OPERATION_WITHIN).as_secs()
            ),
        );
        self.context.reject_call(rule::OPERATION_NEEDS_ANSWER, node, method);
        let is_done = tried.iter().any(|tried| tried.answer == Answer::Ok);
        self.expect(
            rule::OPERATION_NEEDS_ANSWER,
            format_args!("{operation} retries until a server replies Ok"),
            is_done,
            format_args!("{operation} returned without receiving an Ok reply; it tried {asked}"),
        );
        (tried, returned.unwrap_or_else(|_| unreachable!("the first check has failed")))
    }

    /// Picks a random server to act as leader from now on, and returns it. The next server rejects requests, and all
    /// others do not respond.
    pub fn answer_from_one(&mut self) -> ServerId {
        let servers = self.servers;
        let leader = self.random.below(servers as u64) as usize;
        let mut answers = vec![Answer::Silence; servers];
        answers[leader] = Answer::Ok;
        answers[(leader + 1) % servers] = Answer::Refusal;
        self.answer(&answers);
        leader
    }

    /// Makes each server the leader in turn, while the previous leader falls silent. `operation` runs under each, and gets
    /// its ID.
    pub fn silence_each_leader(&self, mut operation: impl FnMut(ServerId)) {
        for leader in 0..self.servers {
            let mut answers = vec![Answer::Refusal; self.servers];
            answers[(leader + self.servers - 1) % self.servers] = Answer::Silence;
            answers[leader] = Answer::Ok;
            self.answer(&answers);
            operation(leader);
        }
    }

    /// Fails the run unless all requests for one operation have the same client ID and sequence number.
    pub fn check_number_kept(&self, operation: &str, tried: &[Tried]) {
        let named = |tried: &Tried| (tried.client, tried.number);
        let first = &tried[0];
        let other = tried.iter().find(|tried| named(tried) != named(first)).unwrap_or(first);
        self.expect(
            rule::REPEATED_WITH_ITS_NUMBER,
            "the same client ID and sequence number in every retry, so that the servers can detect duplicates",
            named(other) == named(first),
            format_args!(
                "{operation} reached S{} with sequence number {} and client ID {:?}, but S{} with sequence \
                 number {} and client ID {:?}",
                first.server, first.number, first.client, other.server, other.number, other.client
            ),
        );
    }

    /// Has up to 2,000 new clients write once each, and fails the run if two use the same ID and sequence number. That
    /// is likely with a million possible IDs, and happens once in 10^13 runs with random 64-bit IDs.
    pub fn check_ids_differ(&mut self) {
        const NODES: usize = 20;
        const CLIENTS_PER_NODE: usize = 100;
        let (world, servers) = (self.context.world().clone(), self.servers);
        self.answer(&vec![Answer::Ok; servers]);
        let mut known = BTreeMap::new();
        for _ in 0..NODES {
            let host = self.new_client();
            let (node, earlier) = (self.clients[host].0, self.fakes.lock().tried.len());
            // A timeout only makes the sample smaller.
            let _ = world.on_named(node, "client", ANSWER_WITHIN, move || {
                for client in 0..CLIENTS_PER_NODE {
                    let peers = (0..servers).map(|server| Peer::simulated(node_of(server))).collect();
                    make_client(peers).append("k", &format!("{host}.{client}"));
                }
            });
            let tried = self.fakes.lock().tried.split_off(earlier);
            for Tried { value, client, number, .. } in tried {
                let first: &String = known.entry((client, number)).or_insert_with(|| value.clone());
                if *first != value {
                    self.context.fail(
                        rule::OWN_NUMBER,
                        "each client generates a unique ID, even among thousands of clients",
                        format_args!(
                            "two clients have the same client ID: the writes of {first:?} and {value:?} both \
                             have sequence number {number} and client ID {client:?}"
                        ),
                    );
                }
            }
            // This stops any threads that the clients have spawned.
            world.crash(node);
        }
    }

    /// Fails the run if `condition` is false: see [`Context::expect`].
    pub fn expect(&self, rule: Rule, expected: impl Display, condition: bool, seen: impl Display) {
        self.context.expect(rule, expected, condition, seen);
    }

    /// The requests to write `value`, in arrival order.
    pub(super) fn tried(&self, value: &str) -> Vec<Tried> {
        self.fakes.lock().tried.iter().filter(|tried| tried.value == value).cloned().collect()
    }

    /// The servers that reply Ok, as text.
    fn leaders(&self) -> String {
        let fakes = self.fakes.lock();
        let leaders = fakes.answers.iter().filter(|(_, answer)| **answer == Answer::Ok);
        let leaders: Vec<ServerId> = leaders.map(|(server, _)| *server).collect();
        format!("{}, the leader", names(&leaders))
    }
}

/// The maximum number of requests listed in a report.
const SHOWN: usize = 8;

impl FakeServers {
    /// How a server responds to the next request.
    fn next_answer(&mut self, server: ServerId) -> Answer {
        if self.refusals > 0 {
            self.refusals -= 1;
            return Answer::Refusal;
        }
        self.answers.get(&server).copied().unwrap_or(Answer::Refusal)
    }

    /// Records an incoming write, and returns how the server responds to it.
    fn note(&mut self, server: ServerId, value: String, client: ClientId, number: u64) -> Answer {
        let answer = self.next_answer(server);
        self.tried.push(Tried { server, value, client, number, answer });
        answer
    }
}

impl Answer {
    /// The reply. A server whose replies are lost may have executed the operation.
    fn reply<T>(self, done: T) -> Result<T, WrongLeader> {
        if self == Answer::Refusal { Err(WrongLeader) } else { Ok(done) }
    }
}

/// Starts a server that records every write and responds as configured in `fakes`.
fn start_server(world: &World, server: ServerId, fakes: &Arc<Mutex<FakeServers>>) {
    let (reads, writes, swaps) = (fakes.clone(), fakes.clone(), fakes.clone());
    let started = world.start(node_of(server), ANSWER_WITHIN, move || {
        Handlers::new()
            .with(move |GetArgs { client, number, .. }| {
                let mut fakes = reads.lock();
                if let Some(value) = fakes.unchanged.clone() {
                    return fakes.note(server, value, client, number).reply(fakes.held.clone());
                }
                let answer = fakes.next_answer(server);
                fakes.gets.push(Tried { server, value: String::new(), client, number, answer });
                answer.reply(String::new())
            })
            .with(move |args: PutAppendArgs| {
                let PutAppendArgs { write: Write::Put(value) | Write::Append(value), client, number, .. } =
                    args;
                writes.lock().note(server, value, client, number).reply(())
            })
            .with(move |args: SwapArgs| {
                let mut fakes = swaps.lock();
                let answer = fakes.note(server, args.new, args.client, args.number);
                answer.reply(fakes.held.clone())
            })
    });
    assert_eq!(started, Ok(()), "a scripted server starts immediately");
}
