//! Busy clients, and faults while they use the service.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use labcheck::KvInput;
use labraft::{Persister, ServerId};
use labrpc::{Disk, Purpose, Stream, thread};

use super::history::{History, Invocation};
use super::{Client, KvCluster};
use crate::ids::node_of;
use crate::limits::{OPERATION_TIME, POLL_INTERVAL};
use crate::rule;
use crate::storm::{Mix, Scene};

/// The operations of busy clients.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The number of keys.
    pub keys: u64,
    /// The share of operations that are gets.
    pub gets: f64,
    /// The share of writes that are puts; all others are appends.
    pub puts: f64,
    /// The mean pause of a client between two operations, in virtual time.
    pub rest: Duration,
}

impl Default for Load {
    fn default() -> Load {
        Load { keys: 3, gets: 0.4, puts: 0.15, rest: Duration::from_millis(30) }
    }
}

/// What busy clients do. Each of them has one of its own.
pub(crate) trait Habit: Clone + 'static {
    /// The kind of request with which clients write.
    const WRITES: &'static str = "PutAppend";

    /// The next operation of `client`.
    fn next(&mut self, client: usize, history: &mut History, random: &mut Stream) -> Invocation;

    /// Takes note of what an operation has returned.
    fn returned(&mut self, _operation: Invocation, _value: Option<String>) {}

    /// The mean pause between two operations, in virtual time.
    fn rest(&self) -> Duration;

    /// Has `client` do one operation after the other on the current thread, until `stop` is set. `perform` carries one
    /// out, and returns its value.
    fn keep_working(
        mut self,
        client: usize,
        history: &RefCell<History>,
        mut random: Stream,
        stop: &Cell<bool>,
        mut perform: impl FnMut(&Invocation) -> Option<String>,
    ) {
        while !stop.get() {
            let operation = self.next(client, &mut history.borrow_mut(), &mut random);
            let value = perform(&operation);
            self.returned(operation, value);
            thread::sleep(random.duration(&(Duration::ZERO..self.rest() * 2)));
        }
    }
}

/// Clients at work: see [`KvCluster::work`].
pub struct Busy {
    stop: Rc<Cell<bool>>,
    working: Rc<Cell<usize>>,
}

/// Counts a client as working until dropped.
struct Working(Rc<Cell<usize>>);

impl Drop for Working {
    fn drop(&mut self) {
        self.0.set(self.0.get() - 1);
    }
}

/// How many clients use the service, in which way, and under which faults.
#[derive(Clone, Copy, Debug, Default)]
pub struct Use {
    /// The number of clients.
    pub clients: usize,
    /// Their operations.
    pub load: Load,
    /// True if the network delays messages and loses a tenth each way.
    pub unreliable: bool,
    /// True if all servers crash and restart after each round.
    pub crashes: bool,
    /// True if random partitions come and go.
    pub partitions: bool,
}

/// The number of rounds of [`KvCluster::use_service`].
const ROUNDS: usize = 3;

/// The minimum virtual time that a round takes.
const ROUND: Duration = Duration::from_millis(600);

impl KvCluster {
    /// Has each of the clients do one operation after the other, until [`KvCluster::stop_work`].
    pub fn work(&mut self, clients: &[Client], load: Load) -> Busy {
        self.work_as(clients, &load)
    }

    /// The same for clients with other habits.
    pub(super) fn work_as(&mut self, clients: &[Client], habit: &impl Habit) -> Busy {
        let busy = Busy { stop: Rc::default(), working: Rc::new(Cell::new(clients.len())) };
        self.turns += 1;
        for &client in clients {
            let node = self.clients[client.0].clone();
            let (world, history) = (self.servers.world().clone(), self.history.clone());
            let random = world.stream(Purpose::Workload, self.turns << 16 | node.number as u64);
            let (stop, working) = (busy.stop.clone(), Working(busy.working.clone()));
            let habit = habit.clone();
            self.servers.world().spawn_on(node.node, "client", move || {
                let _working = working;
                let perform = |operation: &Invocation| node.perform(&world, &history, operation);
                habit.keep_working(node.number, &history, random, &stop, perform);
            });
        }
        busy
    }

    /// Waits until each of the clients has finished its current operation, and lets them begin no other.
    pub fn stop_work(&mut self, busy: &Busy) {
        busy.stop.set(true);
        while busy.working.get() > 0 {
            self.servers.sleep(POLL_INTERVAL);
            self.check_operations();
        }
    }

    /// Has clients use the service in rounds, under the faults that `how` names. After each round all faults
    /// end, and every operation has to return.
    pub fn use_service(&mut self, how: Use) {
        let clients = self.new_clients(how.clients);
        for _ in 0..ROUNDS {
            if how.unreliable {
                self.servers.make_unreliable();
            }
            let busy = self.work(&clients, how.load);
            let end = self.servers.now() + ROUND;
            while how.partitions && self.servers.now() < end {
                self.divide();
                self.servers.sleep_some(50..700);
            }
            self.servers.sleep(end.saturating_sub(self.servers.now()));
            if how.crashes {
                let all = 0..self.servers.len();
                all.for_each(|server| self.servers.crash1(server));
                self.servers.sleep_some(1..300);
            }
            self.heal();
            self.stop_work(&busy);
        }
        self.check_log_sizes();
    }

    /// Has one client do one operation after the other, and measures the mean time that one takes.
    pub fn measure_speed(&mut self) {
        const OPERATIONS: u32 = 80;
        let client = self.new_client();
        // After this there is a leader, and the client knows it.
        self.put(client, "0");
        let begun = self.servers.now();
        for _ in 0..OPERATIONS / 2 {
            self.put(client, "0");
            self.get(client, "0");
        }
        let each = (self.servers.now() - begun) / OPERATIONS;
        self.servers.measure(OPERATION_TIME, each.as_secs_f64());
    }

    /// Has this number of clients read at the same time, and measures the mean time that a get takes. Hardly any of them
    /// may leave an entry in the log.
    pub fn measure_reads(&mut self, clients: usize) {
        const GETS: usize = 10;
        let clients = self.new_clients(clients);
        clients.iter().for_each(|&client| self.put(client, "0"));
        let leader = self.servers.check_settled();
        let (begun, entries) = (self.servers.now(), self.log_end(leader));
        for _ in 0..GETS {
            let gets: Vec<_> = clients.iter().map(|&client| self.begin_get(client, "0")).collect();
            gets.iter().for_each(|get| _ = self.wait(get));
        }
        let each = (self.servers.now() - begun) / GETS as u32;
        self.servers.measure(OPERATION_TIME, each.as_secs_f64());
        let (gets, entries) = (GETS * clients.len(), self.log_end(leader) - entries);
        self.servers.expect(
            rule::GETS_LEAVE_NO_ENTRY,
            format_args!(
                "hardly any of {gets} gets leaves an entry in the log, because nobody disturbs the leader"
            ),
            entries <= gets / 4,
            format_args!("{gets} gets have left {entries} entries in the log of S{leader}"),
        );
    }

    /// The index of the last entry on a server's disk.
    fn log_end(&self, server: ServerId) -> usize {
        let saved = Persister::new(Disk::simulated(node_of(server))).load();
        saved.last_included.index + saved.log.len()
    }

    /// Divides the servers into two random groups. Clients reach both.
    fn divide(&mut self) {
        let all = 0..self.servers.len();
        let random = self.servers.faults();
        let (first, second): (Vec<ServerId>, Vec<ServerId>) = all.partition(|_| random.chance(0.5));
        self.servers.partition(&[&first, &second]);
    }

    /// Has a storm of `count` faults within `span` hit servers, network and clients while clients work: one
    /// to twelve, as the seed decides. Some crash at some time. Then those servers lead that have recovered
    /// from something, and every key is read from each.
    pub fn storm_under_load(&mut self, span: Duration, count: usize) {
        let (clients, load) = Load::draw_any(self.servers.faults());
        self.storm_under(clients, &load, span, count);
    }

    /// The same with this share of gets among the operations.
    pub fn storm_over_reads(&mut self, span: Duration, count: usize, gets: f64) {
        let (clients, load) = Load::draw_any(self.servers.faults());
        self.storm_under(clients, &Load { gets, ..load }, span, count);
    }

    pub(super) fn storm_under<H: Habit>(&mut self, clients: usize, habit: &H, span: Duration, count: usize) {
        let clients = self.new_clients(clients);
        for &client in &clients[..clients.len() / 4] {
            let nth = self.servers.faults().range(3..60) as u32;
            self.give_up_after(client, H::WRITES, nth);
        }
        let busy = self.work_as(&clients, habit);
        let (servers, has_limits) = (self.servers.len(), self.limit.is_some());
        let scene = Scene {
            servers,
            clients: clients.len(),
            has_limits,
            mix: Mix::Service,
            requests: Scene::KV_REQUESTS,
        };
        let recovered = self.servers.storm_over(scene, span, count);
        self.heal();
        self.stop_work(&busy);
        self.read_from_each(recovered);
    }

    /// Has these servers lead one after the other, and reads every key from each. What a server has lost or executed twice
    /// shows only when it answers.
    pub fn read_from_each(&mut self, servers: impl IntoIterator<Item = ServerId>) {
        let reader = self.new_client();
        for server in servers {
            self.servers.have_lead(server);
            self.read_all(reader);
        }
    }

    /// Has a client read every key that was used.
    pub(super) fn read_all(&mut self, reader: Client) {
        let keys = self.history.borrow().keys();
        for key in keys {
            self.get(reader, &key);
        }
    }
}

impl Load {
    /// Draws a number of clients, and their operations: together about ten to three hundred a second.
    fn draw_any(random: &mut Stream) -> (usize, Load) {
        let clients = random.range(1..13);
        let share = |random: &mut Stream| random.range(1..10) as f64 / 10.0;
        let (gets, puts) = (share(random), share(random) / 2.0);
        // A put hides what was wrong with a value, so some runs have none. To keep values short, they have more keys.
        let (puts, keys, quickest) =
            if random.chance(0.5) { (0.0, 16, 12) } else { (puts, 1 << random.below(5), 3) };
        let interval = Duration::from_millis((3 << random.below(6)).max(quickest));
        (clients as usize, Load { keys, gets, puts, rest: interval * clients as u32 })
    }
}

impl Habit for Load {
    fn next(&mut self, client: usize, history: &mut History, random: &mut Stream) -> Invocation {
        let input = if random.chance(self.gets) {
            KvInput::Get
        } else if random.chance(self.puts) {
            KvInput::Put(())
        } else {
            KvInput::Append(())
        };
        history.new_operation(client, &format!("k{}", random.below(self.keys)), input)
    }

    fn rest(&self) -> Duration {
        self.rest
    }
}
