//! The client side of an RPC.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use labrpc::{Handlers, Transport};
use parking_lot::{Condvar, Mutex};

use super::Network;
use super::connection::{ANNOUNCEMENT, Connection, FRAME_BYTES_MAX, LARGE_BYTES};
use super::deadline::{is_timeout, time_until};
use super::evidence::{INTRODUCTION, split_progress};
use super::pause::transfer_time;
use crate::disk::Progress;

/// The RPC timeout, not counting the transfer time. A live server replies within a few hundred milliseconds.
const CALL_TIME: Duration = Duration::from_secs(1);

/// How often a large request is announced while it is being encoded.
const ANNOUNCEMENT_INTERVAL: Duration = Duration::from_millis(100);

/// The delay before a call to a stopped server fails. It keeps code that retries immediately from spinning.
const DOWN_TIME: Duration = Duration::from_millis(50);

/// The maximum number of idle connections to keep for each peer. It is global, like the limit on open files.
static IDLE_MAX: AtomicUsize = AtomicUsize::new(IDLE_DEFAULT);
const IDLE_DEFAULT: usize = 256;

/// Limits the idle connections, so that those opened in a smaller cluster do not use up the files of new peers.
pub(crate) fn limit_idle_connections(most: usize) {
    IDLE_MAX.store(most.min(IDLE_DEFAULT), Ordering::Relaxed);
}

/// Another server in the cluster.
pub(crate) struct Remote {
    network: Arc<Network>,
    server: usize,
    address: SocketAddr,
    /// Connections not currently in use.
    idle: Mutex<Vec<Connection>>,
    /// The kinds of the large requests in flight, and the connections on which they were announced.
    large: Arc<Mutex<BTreeMap<String, Option<Connection>>>>,
    /// Notified when a large request completes.
    over: Condvar,
}

/// The transport from this server's clients to the server itself.
pub(crate) struct Loopback {
    pub(crate) network: Arc<Network>,
    pub(crate) handlers: Arc<Handlers>,
}

impl Remote {
    pub(crate) fn new(network: Arc<Network>, server: usize, address: SocketAddr) -> Remote {
        let (idle, large, over) = Default::default();
        Remote { network, server, address, idle, large, over }
    }

    /// Ensures that only one large request of each kind is in flight. If there already is one, waits up to the RPC
    /// timeout for it to complete, and returns false.
    ///
    /// Students' leaders resend unacknowledged data with every heartbeat. A snapshot that takes longer than a
    /// heartbeat interval would be sent many times, each copy slowing down the others, and would never arrive.
    fn is_first_of(&self, kind: &str) -> bool {
        let mut large = self.large.lock();
        if !large.contains_key(kind) {
            large.insert(kind.into(), None);
            return true;
        }
        self.over.wait_while_for(&mut large, |large| large.contains_key(kind), CALL_TIME);
        false
    }

    /// Announces a large request on the connection that will carry it.
    fn open_for_large(&self) -> io::Result<Connection> {
        loop {
            let Some(mut connection) = self.idle.lock().pop() else { break };
            if send_announcement(&mut connection).is_ok() {
                return Ok(connection);
            }
        }
        let (mut connection, _) = self.connect(Instant::now() + CALL_TIME)?;
        send_announcement(&mut connection)?;
        Ok(connection)
    }

    /// Repeats the announcement until the request takes its connection, to show that this server is still alive.
    fn keep_announcing(&self, kind: &str) {
        let (large, kind) = (self.large.clone(), kind.to_owned());
        let repeat = move || {
            loop {
                thread::sleep(ANNOUNCEMENT_INTERVAL);
                let sent = large.lock().get_mut(&kind).and_then(Option::as_mut).map(send_announcement);
                if !matches!(sent, Some(Ok(()))) {
                    return;
                }
            }
        };
        // Without the thread, the worst outcome is a needless election.
        _ = thread::Builder::new().name("announcer".into()).spawn(repeat);
    }

    /// Opens a connection. Also returns the progress that the other server has seen from this one.
    fn connect(&self, deadline: Instant) -> io::Result<(Connection, Option<Progress>)> {
        let stream = TcpStream::connect_timeout(&self.address, time_until(deadline))?;
        let greeting = self.network.greeting(self.server);
        let mut connection = Connection::greet(stream, self.network.secret.as_ref(), &greeting, deadline)?;
        self.network.send_evidence(self.server, &mut connection)?;
        let seen = self.network.receive_evidence(self.server, &mut connection)?;
        Ok((connection, seen))
    }

    /// Asks for the progress that the other server has seen from this one.
    fn has_seen(&self) -> io::Result<Option<Progress>> {
        Ok(self.connect(Instant::now() + CALL_TIME)?.1)
    }

    /// Exchanges progress with the other server.
    fn introduce(&self) -> io::Result<()> {
        self.ask(None, INTRODUCTION, &[], CALL_TIME).map(drop)
    }

    /// Sends a request over `opened` if given, otherwise over an idle connection or, failing that, a new one. All
    /// attempts together take at most `limit`.
    fn ask(
        &self,
        mut opened: Option<Connection>,
        kind: &str,
        request: &[u8],
        limit: Duration,
    ) -> io::Result<Vec<u8>> {
        let deadline = Instant::now() + limit;
        let length = u8::try_from(kind.len()).expect("the names of messages are short");
        let frame = [&self.network.progress()[..], &[length], kind.as_bytes(), request];
        loop {
            // Release the lock before the call.
            let Some(connection) = opened.take().or_else(|| self.idle.lock().pop()) else { break };
            match self.ask_over(connection, &frame, deadline) {
                // The server closed the connection or restarted. It may still have received the request, but any
                // network can duplicate messages.
                Err(error) if !is_timeout(&error) => {}
                reply => return reply,
            }
        }
        self.ask_over(self.connect(deadline)?.0, &frame, deadline)
    }

    fn ask_over(
        &self,
        mut connection: Connection,
        frame: &[&[u8]],
        deadline: Instant,
    ) -> io::Result<Vec<u8>> {
        connection.set_deadline(deadline);
        connection.send(frame)?;
        let mut reply = connection.receive(FRAME_BYTES_MAX)?;
        connection.settle();
        self.network.record(self.server, split_progress(&reply)?.0);
        reply.drain(..Progress::BYTES);
        let mut idle = self.idle.lock();
        idle.push(connection);
        idle.truncate(IDLE_MAX.load(Ordering::Relaxed));
        Ok(reply)
    }
}

/// Asks the peers that are up what they have seen from this server.
pub(crate) fn ask_peers(
    network: &Arc<Network>,
    peers: &BTreeMap<usize, SocketAddr>,
) -> Vec<(usize, Progress)> {
    with_each_peer(network, peers, |remote| remote.has_seen().ok().flatten())
}

/// Exchanges progress with the peers that are up. Two followers might otherwise never hear from each other.
pub(crate) fn introduce(network: &Arc<Network>, peers: &BTreeMap<usize, SocketAddr>) {
    with_each_peer(network, peers, |remote| remote.introduce().ok());
}

/// Runs `ask` for all peers in parallel, and returns their answers.
fn with_each_peer<T: Send>(
    network: &Arc<Network>,
    peers: &BTreeMap<usize, SocketAddr>,
    ask: fn(Remote) -> Option<T>,
) -> Vec<(usize, T)> {
    let reachable = peers.keys().copied().filter(|&peer| peer != network.me && !network.is_cut(peer));
    thread::scope(|scope| {
        let start =
            |peer| scope.spawn(move || Some((peer, ask(Remote::new(network.clone(), peer, peers[&peer]))?)));
        let asking: Vec<_> = reachable.map(start).collect();
        asking.into_iter().filter_map(|thread| thread.join().ok().flatten()).collect()
    })
}

fn send_announcement(connection: &mut Connection) -> io::Result<()> {
    connection.set_deadline(Instant::now() + CALL_TIME);
    connection.send(&[&ANNOUNCEMENT])
}

/// Marks the end of a large request when dropped.
struct InFlightGuard<'a>(&'a Remote, &'a str);

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        let InFlightGuard(to, kind) = self;
        to.large.lock().remove(*kind);
        to.over.notify_all();
    }
}

impl Transport for Remote {
    fn announce(&self, kind: &str, bytes: usize) -> bool {
        if bytes < LARGE_BYTES {
            return true;
        }
        if !self.is_first_of(kind) {
            return false;
        }
        if self.network.is_cut(self.server) {
            // The request is lost, like any call across a partition. There is no need to keep a copy until the
            // timeout.
            thread::sleep(CALL_TIME);
            drop(InFlightGuard(self, kind));
            return false;
        }
        self.network.durable.wait();
        match self.open_for_large() {
            Ok(connection) => {
                self.large.lock().insert(kind.into(), Some(connection));
                self.keep_announcing(kind);
                true
            }
            Err(error) => {
                tracing::debug!(server = self.server, kind, %error, "no connection");
                drop(InFlightGuard(self, kind));
                thread::sleep(DOWN_TIME);
                false
            }
        }
    }

    fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
        let limit = CALL_TIME + transfer_time(request.len());
        let on_its_way = (request.len() >= LARGE_BYTES).then(|| InFlightGuard(self, kind));
        let opened = on_its_way.as_ref().and_then(|_| self.large.lock().get_mut(kind)?.take());
        if self.network.is_cut(self.server) {
            // A partition produces no error; the call simply times out.
            thread::sleep(limit);
            return None;
        }
        Network::speaks(kind);
        self.network.wait_to_send(kind, request);
        match self.ask(opened, kind, request, limit) {
            Ok(reply) if !self.network.is_cut(self.server) => Some(reply),
            Ok(_) => None,
            Err(error) => {
                tracing::debug!(server = self.server, kind, %error, "no reply");
                if !is_timeout(&error) {
                    thread::sleep(DOWN_TIME);
                }
                None
            }
        }
    }
}

impl Transport for Loopback {
    fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
        if self.network.turns_away(kind) {
            thread::sleep(DOWN_TIME);
            return None;
        }
        self.handlers.dispatch(kind, request)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use labkv::{GetArgs, PutAppendArgs};
    use labraft::{AppendEntriesArgs, AppendEntriesReply, RequestVoteArgs};
    use labrpc::codec::encode;
    use labrpc::time::Instant;
    use labrpc::{ClockStop, Peer, Request};
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::rpc::{CLOCK, listen};

    fn network(me: usize) -> Arc<Network> {
        Arc::new(Network::new("a", me, None))
    }

    fn listener() -> (TcpListener, SocketAddr) {
        let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
        let address = listener.local_addr().expect("it has one");
        (listener, address)
    }

    #[test]
    fn a_large_request_is_not_sent_twice_at_a_time() {
        let _clock = CLOCK.lock();
        let (listener, address) = listener();
        listen(listener, network(1), Arc::new(Handlers::new()));
        let remote = Remote::new(network(0), 1, address);
        assert!(remote.announce("Snapshot", LARGE_BYTES));
        assert!(!remote.announce("Snapshot", LARGE_BYTES), "the first one is in flight");
        assert!(remote.announce("Snapshot", 10));
        assert!(remote.announce("Entries", LARGE_BYTES));
        assert_eq!(remote.call("Snapshot", &vec![0; LARGE_BYTES]), None, "there is no handler");
        assert_eq!(remote.large.lock().keys().collect::<Vec<_>>(), ["Entries"]);
        drop(InFlightGuard(&remote, "Entries"));
        // This listener never answers the greeting.
        let (_silent, address) = self::listener();
        let remote = Remote::new(network(0), 1, address);
        assert!(!remote.announce("Snapshot", LARGE_BYTES));
        assert!(remote.large.lock().is_empty());
    }

    /// A large request. The reply is true if the clock was stopped while it was handled.
    #[derive(Debug, Serialize, Deserialize)]
    struct Large(Vec<u8>);

    impl Request for Large {
        type Reply = bool;
        const KIND: &'static str = "Large";
    }

    #[test]
    fn no_time_passes_on_a_server_that_gets_a_large_request() {
        let _clock = CLOCK.lock();
        let (listener, address) = listener();
        let stands_still = |Large(_)| {
            // The caller is in the same process, so its request marks the process as a possible leader.
            ClockStop::allow(true);
            let (begun, real) = (Instant::now(), std::time::Instant::now());
            while real.elapsed() < Duration::from_millis(5) {
                thread::yield_now();
            }
            Instant::now() == begun
        };
        listen(listener, network(1), Arc::new(Handlers::new().with(stands_still)));
        let peer = Peer::remote(Arc::new(Remote::new(network(0), 1, address)));
        for _ in 0..2 {
            assert_eq!(peer.call(&Large(vec![0; LARGE_BYTES])), Some(true));
        }
    }

    #[test]
    fn a_handler_of_a_large_request_can_sleep() {
        let _clock = CLOCK.lock();
        ClockStop::allow(true);
        let (listener, address) = listener();
        let sleeps = |Large(_)| {
            labrpc::thread::sleep(Duration::from_millis(10));
            true
        };
        listen(listener, network(1), Arc::new(Handlers::new().with(sleeps)));
        // The caller is in the same process. A normal call would mark it as a possible leader, and keep the clock
        // running.
        let remote = Remote::new(network(0), 1, address);
        let reply = remote.ask(None, "Large", &encode(&Large(vec![0; LARGE_BYTES])), Duration::from_secs(5));
        assert_eq!(reply.expect("the handler returns"), encode(&true));
    }

    #[test]
    fn the_clock_goes_on_while_a_sender_stalls() {
        let _clock = CLOCK.lock();
        ClockStop::allow(true);
        let (listener, address) = listener();
        listen(listener, network(1), Arc::new(Handlers::new().with(|Large(_)| true)));
        let frame =
            |parts: &[&[u8]]| [&(parts.concat().len() as u32).to_le_bytes()[..], &parts.concat()].concat();
        let no_progress = Progress::to_bytes(None);
        let greeting = [frame(&[&encode(&network(0).greeting(1))]), frame(&[&no_progress])].concat();
        let request = frame(&[&no_progress, b"\x05Large", &encode(&Large(vec![0; LARGE_BYTES]))]);
        let announced = [frame(&[&ANNOUNCEMENT]), request.clone()].concat();
        // The sender stalls after its announcement, and in the middle of a frame with and without one.
        for (bytes, stall) in [(&announced, 5), (&announced, 1 << 20), (&request, 1 << 20)] {
            let mut stream = TcpStream::connect(address).expect("it listens");
            stream.write_all(&[&greeting, &bytes[..stall]].concat()).expect("it reads");
            labrpc::thread::sleep(Duration::from_millis(200));
            // The clock has run although the receiver is still waiting for the frame.
            stream.write_all(&bytes[stall..]).expect("it still reads");
            let expected = [frame(&[&no_progress]), frame(&[&no_progress, &encode(&true)])].concat();
            let mut replies = vec![0; expected.len()];
            stream.read_exact(&mut replies).expect("it replies");
            assert_eq!(replies, expected);
        }
    }

    #[test]
    fn the_clock_of_a_leader_goes_on() {
        let _clock = CLOCK.lock();
        let goes_on = || {
            let (_still, begun) = (ClockStop::after(Duration::ZERO), Instant::now());
            thread::sleep(Duration::from_millis(2));
            Instant::now() > begun
        };
        let heartbeat = |term| {
            let (leader_id, prev_log_index, prev_log_term, leader_commit) = Default::default();
            let args = AppendEntriesArgs {
                term,
                leader_id,
                prev_log_index,
                prev_log_term,
                entries: vec![],
                leader_commit,
            };
            encode(&args)
        };
        let reply = encode(&AppendEntriesReply { term: 2, success: true, conflict: None });
        Network::speaks(AppendEntriesArgs::KIND);
        assert!(goes_on(), "it may hold a lease");
        let answers = |term, led| Network::answers(AppendEntriesArgs::KIND, &heartbeat(term), &reply, led);
        answers(1, Network::led());
        assert!(goes_on(), "it rejected a stale leader");
        answers(2, Network::led() - 1);
        assert!(goes_on(), "it has won an election since it accepted the heartbeat");
        answers(2, Network::led());
        assert!(!goes_on(), "it follows another server");
        for kind in [GetArgs::KIND, PutAppendArgs::KIND] {
            Network::speaks(kind);
            assert!(!goes_on(), "its client called the leader");
        }
        Network::speaks(RequestVoteArgs::KIND);
        assert!(!goes_on(), "it is a candidate");
    }
}
