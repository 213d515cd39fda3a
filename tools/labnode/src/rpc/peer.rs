//! The client side of an RPC.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labrpc::{Handlers, Transport};
use parking_lot::{Condvar, Mutex};

use super::Network;
use super::connection::{ANNOUNCEMENT, Connection, FRAME_BYTES_MAX, LARGE_BYTES, is_timeout};

/// The RPC timeout. A live server replies within a few hundred milliseconds.
const CALL_TIME: Duration = Duration::from_secs(1);

/// The additional timeout per `PART_BYTES` of a request, so that a snapshot has time to transfer.
const PART_TIME: Duration = Duration::from_secs(1);
const PART_BYTES: usize = 1 << 20;

/// The delay before a call to a stopped server fails. It keeps code that retries immediately from spinning.
const DOWN_TIME: Duration = Duration::from_millis(50);

/// The maximum number of idle connections to keep.
const IDLE_MAX: usize = 256;

/// Another server in the cluster.
pub(crate) struct Remote {
    network: Arc<Network>,
    server: usize,
    address: SocketAddr,
    /// Connections not currently in use.
    idle: Mutex<Vec<Connection>>,
    /// The kinds of the large requests in flight, and the connections on which they were announced.
    large: Mutex<BTreeMap<String, Option<Connection>>>,
    /// Notified when a large request completes.
    over: Condvar,
}

/// The transport from this server's clients to the server itself.
pub(crate) struct Loopback(pub(crate) Arc<Handlers>);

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
            connection.set_limit(Some(CALL_TIME))?;
            if connection.send(&[&ANNOUNCEMENT]).is_ok() {
                return Ok(connection);
            }
        }
        let mut connection = self.connect(CALL_TIME)?;
        connection.send(&[&ANNOUNCEMENT])?;
        Ok(connection)
    }

    fn connect(&self, limit: Duration) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&self.address, limit)?;
        let greeting = self.network.greeting(self.server);
        Connection::greet(stream, self.network.secret.as_ref(), &greeting)
    }

    /// Sends a request over `opened` if given, otherwise over an idle connection or, failing that, a new one.
    fn ask(&self, mut opened: Option<Connection>, frame: &[&[u8]], limit: Duration) -> io::Result<Vec<u8>> {
        loop {
            // Release the lock before the call.
            let Some(connection) = opened.take().or_else(|| self.idle.lock().pop()) else { break };
            match self.ask_over(connection, frame, limit) {
                // The server closed the connection or restarted. It may still have received the request, but any
                // network can duplicate messages.
                Err(error) if !is_timeout(&error) => {}
                reply => return reply,
            }
        }
        self.ask_over(self.connect(limit)?, frame, limit)
    }

    fn ask_over(&self, mut connection: Connection, frame: &[&[u8]], limit: Duration) -> io::Result<Vec<u8>> {
        connection.set_limit(Some(limit))?;
        connection.send(frame)?;
        let reply = connection.receive(FRAME_BYTES_MAX)?;
        connection.settle();
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_MAX {
            idle.push(connection);
        }
        Ok(reply)
    }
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
        let limit = CALL_TIME + PART_TIME * (request.len() / PART_BYTES) as u32;
        let on_its_way = (request.len() >= LARGE_BYTES).then(|| InFlightGuard(self, kind));
        let opened = on_its_way.as_ref().and_then(|_| self.large.lock().get_mut(kind)?.take());
        if self.network.is_cut(self.server) {
            // A partition produces no error; the call simply times out.
            thread::sleep(limit);
            return None;
        }
        self.network.observe(kind, request);
        Network::speaks(kind);
        let length = u8::try_from(kind.len()).expect("the names of messages are short");
        self.network.wait_to_send(kind, request);
        match self.ask(opened, &[&[length], kind.as_bytes(), request], limit) {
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
        self.0.dispatch(kind, request)
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use labkv::{GetArgs, PutAppendArgs};
    use labraft::{AppendEntriesArgs, AppendEntriesReply, RequestVoteArgs};
    use labrpc::codec::encode;
    use labrpc::time::Instant;
    use labrpc::{ClockStop, Peer, Request};
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::disk::Durable;
    use crate::rpc::listen;

    /// The process has one clock, which these tests stop.
    static CLOCK: Mutex<()> = parking_lot::const_mutex(());

    fn network(me: usize) -> Arc<Network> {
        let (cut, commit) = Default::default();
        Arc::new(Network { cluster: "a".into(), me, secret: None, cut, commit, durable: Durable::at_once() })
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
        let remote = Remote::new(network(0), 1, address);
        assert!(remote.announce("Snapshot", LARGE_BYTES));
        assert!(!remote.announce("Snapshot", LARGE_BYTES), "the first one is in flight");
        assert!(remote.announce("Snapshot", 10));
        assert!(remote.announce("Entries", LARGE_BYTES));
        drop(listener);
        assert_eq!(remote.call("Snapshot", &vec![0; LARGE_BYTES]), None);
        assert!(!remote.announce("Snapshot", LARGE_BYTES), "the listener is closed");
        assert_eq!(remote.large.lock().keys().collect::<Vec<_>>(), ["Entries"]);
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
        let frame = [&[5], &b"Large"[..], &encode(&Large(vec![0; LARGE_BYTES]))];
        let reply = remote.ask(None, &frame, Duration::from_secs(5)).expect("the handler returns");
        assert_eq!(reply, encode(&true));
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
