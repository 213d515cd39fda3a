//! Concurrent client workloads, with or without faults.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use harness_core::limits::{OPERATION_TIME, POLL_INTERVAL};
use harness_core::nemesis::{Mix, Storm, scaled_stalls};
use harness_core::{Generator, Load, Profile, Task, Workload, node_of, rule};
use kv_types::{GetArgs, PutAppendArgs};
use labrpc::{Disk, Purpose, Request};
use raft_types::{ServerId, Storage};

use super::{Client, KvCluster};
use crate::generators::{ClientLoad, ClientProfile};
use crate::history::{History, Invocation};
use crate::keys::draw_keys;

/// The request kinds targeted by a storm's faults.
pub(crate) const REQUESTS: [&str; 2] = [PutAppendArgs::KIND, GetArgs::KIND];

/// A generator of operations on the store.
pub(super) trait KvGenerator:
    Generator<Operation = Invocation, Output = Option<String>> + 'static
{
}

impl<G: Generator<Operation = Invocation, Output = Option<String>> + 'static> KvGenerator for G {}

/// The parameters of a workload: its clients, operation mix and faults.
#[derive(Clone, Copy, Debug, Default)]
pub struct Use {
    /// The number of clients.
    pub clients: usize,
    /// The clients' operation mix.
    pub load: Load,
    /// True if the network delays messages and drops 10% of them in each direction.
    pub unreliable: bool,
    /// True if all servers crash and restart after each round.
    pub crashes: bool,
    /// True if the servers are repeatedly partitioned at random.
    pub partitions: bool,
}

/// The number of rounds of [`KvCluster::use_service`].
const ROUNDS: usize = 3;

/// The minimum duration of a round, in virtual time.
const ROUND: Duration = Duration::from_millis(600);

/// About how long [`KvCluster::use_service`] runs, including the elections between its rounds.
const ROUNDS_SPAN: Duration = Duration::from_millis(2_400);

impl KvCluster {
    /// Starts a workload in which each client runs operations sequentially until [`KvCluster::stop_work`]. The mix is
    /// exactly that of `load`, on the keys `k0`, `k1` and so on.
    pub fn work(&mut self, clients: &[Client], load: Load) -> Workload {
        self.work_with(clients, |client, history| ClientLoad { client, load, history })
    }

    /// Like [`KvCluster::work`], but the seed varies the mix, the pace, the keys and the sizes over about `span`.
    pub fn work_for(&mut self, clients: &[Client], load: Load, span: Duration) -> Workload {
        let generator = self.draw_generator(load, span);
        self.work_with(clients, generator)
    }

    /// Draws the profile of a workload that starts now and runs for about `span`.
    pub(super) fn draw_profile(&mut self, load: Load, span: Duration) -> Profile {
        let context = self.context().clone();
        Profile::draw(&context, self.servers.faults(), load, span)
    }

    /// Draws a profile and its keys. Returns a function that creates each client's generator.
    fn draw_generator(
        &mut self,
        load: Load,
        span: Duration,
    ) -> impl Fn(usize, Rc<RefCell<History>>) -> ClientProfile + use<> {
        let (profile, keys) = (self.draw_profile(load, span), draw_keys(self.context(), load.keys));
        move |client, history| ClientProfile { client, profile: profile.clone(), keys: keys.clone(), history }
    }

    /// Like [`KvCluster::work`], with a generator for each client.
    pub(super) fn work_with<G: KvGenerator>(
        &mut self,
        clients: &[Client],
        generator: impl Fn(usize, Rc<RefCell<History>>) -> G,
    ) -> Workload {
        let mut workload = Workload::default();
        self.workloads += 1;
        for &Client(number) in clients {
            let (client, history) = (self.clients[number].clone(), self.history.clone());
            let driver =
                workload.driver(self.world().stream(Purpose::Workload, self.workloads << 16 | number as u64));
            let generator = generator(number, history.clone());
            workload.clients.push(Task::spawn_polled(self.world(), client.node, "client", (), move || {
                driver.run(generator, |operation| client.perform(&history, operation));
            }));
        }
        workload
    }

    /// Stops a workload, and waits until each client has finished its current operation.
    pub fn stop_work(&mut self, workload: &Workload) {
        workload.stop();
        while workload.is_running() {
            self.servers.sleep(POLL_INTERVAL);
            self.check_operations();
        }
    }

    /// Runs a workload that the seed varies, in rounds, under the faults specified by `how`. After each round all
    /// faults end, and every operation must return.
    pub fn use_service(&mut self, how: Use) {
        let clients = self.new_clients(how.clients);
        let generator = self.draw_generator(how.load, ROUNDS_SPAN);
        for _ in 0..ROUNDS {
            if how.unreliable {
                self.servers.make_unreliable();
            }
            let workload = self.work_with(&clients, &generator);
            let end = self.servers.now() + ROUND;
            while how.partitions && self.servers.now() < end {
                self.divide();
                self.servers.sleep_some(50..700);
            }
            self.servers.sleep(end.saturating_sub(self.servers.now()));
            if how.crashes {
                self.crash_all();
            }
            self.heal();
            self.stop_work(&workload);
        }
        self.check_log_sizes();
    }

    /// Crashes all servers. Sometimes they restart and crash again before they have recovered.
    fn crash_all(&mut self) {
        let all = 0..self.servers.len();
        all.clone().for_each(|server| self.servers.crash1(server));
        self.servers.sleep_some(1..300);
        while self.servers.faults().chance(0.2) {
            self.context().probe("second crash of all servers");
            all.clone().for_each(|server| self.servers.start1(server));
            let span = Duration::from_millis(1 << self.servers.faults().below(10));
            self.servers.sleep(span);
            all.clone().for_each(|server| self.servers.crash1(server));
        }
    }

    /// Runs bursts of concurrent operations while the leader's threads stall briefly, and times each request. The
    /// clients are silent after each burst, so no later request can rescue one that the leader has forgotten.
    pub fn time_bursts(&mut self) {
        const BURSTS: usize = 12;
        /// About the time between the arrivals of two requests of a burst.
        const SPACING: Duration = Duration::from_millis(1);
        let clients = self.new_clients(3);
        clients.iter().for_each(|&client| self.put(client, "0"));
        let leader = self.servers.check_settled();
        let stalls = scaled_stalls(self.context(), 6, SPACING);
        self.servers.stall(leader, stalls);
        self.checks.time_each_request(true);
        for _ in 0..BURSTS {
            let random = self.servers.faults();
            let (count, gets) = (random.range(2..4) as usize, random.below(3) as f64 / 2.0);
            let begin = |&client: &Client| match self.servers.faults().chance(gets) {
                true => self.begin_get(client, "0"),
                false => self.begin_append(client, "0"),
            };
            let burst: Vec<_> = clients[..count].iter().map(begin).collect();
            burst.iter().for_each(|operation| _ = self.wait(operation));
        }
        self.checks.time_each_request(false);
        self.servers.end_stalls();
    }

    /// Measures the mean latency of sequential operations from one client.
    pub fn measure_speed(&mut self) {
        const OPERATIONS: u32 = 80;
        let client = self.new_client();
        // After this put, a leader has been elected and the client has found it.
        self.put(client, "0");
        let begun = self.servers.now();
        self.checks.time_each_request(true);
        for _ in 0..OPERATIONS / 2 {
            self.put(client, "0");
            self.get(client, "0");
        }
        self.checks.time_each_request(false);
        let each = (self.servers.now() - begun) / OPERATIONS;
        self.servers.measure(OPERATION_TIME, each.as_secs_f64());
    }

    /// Measures the mean latency of gets from `clients` concurrent clients, and checks that only a small fraction of
    /// the gets append a log entry.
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
            self.servers.about(rule::GETS_LEAVE_NO_ENTRY, [leader]),
            format_args!("few or none of the {gets} gets append a log entry, because the leader is stable"),
            entries <= gets / 4,
            format_args!("{gets} gets appended {entries} entries to S{leader}'s log"),
        );
    }

    /// The index of the last entry on a server's disk.
    fn log_end(&self, server: ServerId) -> usize {
        let saved = Storage::new(Disk::simulated(node_of(server))).load();
        saved.last_included.index + saved.log.len()
    }

    /// Partitions the servers into two random groups. Clients can reach both.
    fn divide(&mut self) {
        let all = 0..self.servers.len();
        let random = self.servers.faults();
        let (first, second): (Vec<ServerId>, Vec<ServerId>) = all.partition(|_| random.chance(0.5));
        self.servers.partition(&[&first, &second]);
    }

    /// Runs a storm of `count` faults over `span` against the servers, network and clients, under a workload of
    /// one to twelve clients (chosen by the seed). Some clients crash along the way. Afterwards, each server that
    /// recovered from a fault is made leader in turn and every key is read from it.
    pub fn storm_under_load(&mut self, span: Duration, count: usize) {
        let (clients, load) = Load::draw(self.servers.faults());
        self.storm_under_profile((span, count), clients, load);
    }

    /// Like [`KvCluster::storm_under_load`], but `gets` sets the fraction of operations that are gets.
    pub fn storm_over_reads(&mut self, span: Duration, count: usize, gets: f64) {
        let (clients, load) = Load::draw(self.servers.faults());
        self.storm_under_profile((span, count), clients, Load { gets, ..load });
    }

    /// Runs a storm under a profile of `load`. Every fault should also meet puts, so a load without any gets some, on a
    /// single key.
    fn storm_under_profile(&mut self, (span, count): (Duration, usize), clients: usize, load: Load) {
        // The fewer writes there are, the more of them must be puts.
        let puts = load.puts.max(if load.gets > 0.8 { 0.6 } else { 0.3 });
        let generator = self.draw_generator(Load { puts, ..load }, span);
        self.storm_under((span, count), clients, PutAppendArgs::KIND, |client, history| {
            let generator = generator(client, history);
            generator.profile.confine_puts(load.puts == 0.0);
            generator
        });
    }

    /// Runs a storm under a workload. A quarter of the clients crash after sending a random number of requests of
    /// kind `writes`.
    pub(super) fn storm_under<G: KvGenerator>(
        &mut self,
        (span, count): (Duration, usize),
        clients: usize,
        writes: &'static str,
        generator: impl Fn(usize, Rc<RefCell<History>>) -> G,
    ) {
        let clients = self.new_clients(clients);
        for &client in &clients[..clients.len() / 4] {
            let nth = self.servers.faults().range(3..60) as u32;
            self.crash_after_sending(client, writes, nth);
        }
        let workload = self.work_with(&clients, generator);
        let (clients, has_limits) = (clients.len(), self.checks.limit().is_some());
        let requests = [writes, GetArgs::KIND];
        let storm = Storm { span, count, mix: Mix::Service, clients, has_limits, requests };
        let recovered = self.run_nemesis(storm);
        self.stop_work(&workload);
        self.read_from_each(recovered);
    }

    /// Makes each of these servers leader in turn and reads every key from it. A write that a server lost or applied
    /// twice is visible only when that server handles a read.
    pub fn read_from_each(&mut self, servers: impl IntoIterator<Item = ServerId>) {
        let reader = self.new_client();
        for server in servers {
            self.servers.have_lead(server);
            self.read_all(reader);
        }
    }

    /// Reads every key used in the run through `reader`.
    pub(super) fn read_all(&mut self, reader: Client) {
        let keys = self.history.borrow().keys();
        for key in keys {
            self.get(reader, &key);
        }
    }
}
