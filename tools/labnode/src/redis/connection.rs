//! A client connection, and the ordering of its pipelined requests.
//!
//! Some programs use a single connection and send requests without waiting for replies. A student's client executes
//! one operation at a time, so such a connection needs several clients:
//!
//! - Consecutive reads run concurrently, as if they came from different connections.
//! - A write starts after all earlier requests have completed, and later requests start after the write has
//!   completed. A read therefore sees all earlier writes and no later ones. Two writes cannot overlap: their order in
//!   the log is not visible outside the student's code, and after a leader failure only the second one might survive.
//! - A write with an unknown outcome may still be executed at any time. Until the student's client returns, the
//!   connection rejects other writes, which could otherwise be executed before it. Reads are still allowed, since
//!   they are the only way to learn the outcome.
//! - After a timeout, the rest of the pipeline is rejected at once. Otherwise, each of its requests would wait in turn.
//! - Replies are sent in request order.

use std::io::{self, BufRead};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::coalesce::Coalescer;
use super::commands::{Operation, Session, Step, TOO_MANY};
use super::parking::Parking;
use super::reply::Reply;
use super::request::{Request, read_request};
use super::socket::{QUEUE_BYTES_MAX, Sent, Socket};
use super::thread_pool::ThreadPool;
use crate::node::Node;
use crate::os::accept::Permit;

/// The maximum number of pending operations per connection, including those whose outcome was reported as unknown.
/// Each occupies a thread.
const OPERATIONS_MAX: usize = 16;

/// While the server has at least this many pending operations, each connection's requests run one at a time.
const BUSY: usize = 64;

/// How many rejections of an oversized pipeline are held in memory at a time.
const REJECTIONS_PER_WRITE: usize = 512;

/// The state shared by all connections.
pub(super) struct Service {
    pub(super) node: Arc<Node>,
    pub(super) threads: ThreadPool,
    pub(super) coalescer: Coalescer,
    /// The slots in which connections are parked while their operations run.
    pub(super) places: Mutex<Vec<Weak<Parking<Connection>>>>,
    /// Each read that runs alongside another operation of its connection holds a clone.
    pub(super) extra_reads: Arc<()>,
}

/// A connection. It belongs to one thread at a time.
pub(super) struct Connection {
    service: Arc<Service>,
    from: SocketAddr,
    socket: Socket,
    session: Session,
    parking: Arc<Parking<Connection>>,
    /// The number of operation groups started so far.
    groups: u64,
    /// Reference counts for pending operations and pending writes. Each operation holds a clone until it returns.
    operations: Arc<()>,
    writes: Arc<()>,
    /// Whether the next request belongs to a pipeline in which an operation has timed out.
    has_timed_out: bool,
    /// A permit for each read that will run alongside the next operation.
    permits: Vec<Arc<()>>,
}

/// An operation that a thread executes for a connection.
struct Job {
    service: Arc<Service>,
    parking: Arc<Parking<Connection>>,
    group: u64,
    number: usize,
    operation: Operation,
    held: (Arc<()>, Option<Arc<()>>),
    permit: Option<Arc<()>>,
}

impl Connection {
    pub(super) fn new(service: &Arc<Service>, stream: TcpStream, permit: Permit) -> io::Result<Connection> {
        let parking = Arc::new(Parking::new());
        service.places.lock().push(Arc::downgrade(&parking));
        Ok(Connection {
            service: service.clone(),
            from: stream.peer_addr()?,
            socket: Socket::new(stream)?,
            session: Session::new(service.node.clone(), permit),
            parking,
            groups: 0,
            operations: Arc::default(),
            writes: Arc::default(),
            has_timed_out: false,
            permits: Vec::new(),
        })
    }

    /// Serves the connection, starting with the replies to earlier requests. Returns when the connection closes, or
    /// when another thread takes it over.
    pub(super) fn serve(self, replies: Vec<Reply>) {
        let mut next = Some((self, replies));
        while let Some((mut connection, replies)) = next {
            let operations = match connection.advance(&replies) {
                Ok(operations) if operations.is_empty() => return,
                Ok(operations) => operations,
                Err(error) => {
                    tracing::info!(from = %connection.from, %error, "a client disconnected");
                    return;
                }
            };
            next = connection.execute(operations);
        }
    }

    /// Like [`Connection::serve`], after some of the earlier requests have timed out.
    pub(super) fn serve_after_timeout(mut self, replies: Vec<Reply>) {
        self.has_timed_out = true;
        self.serve(replies);
    }

    /// Sends the replies, then handles requests until one needs the store. Returns that request's operation and any
    /// that may run concurrently with it, or no operations if the connection has closed.
    fn advance(&mut self, replies: &[Reply]) -> io::Result<Vec<Operation>> {
        replies.iter().try_for_each(|reply| self.socket.push(reply, self.session.version))?;
        loop {
            // Check before sending, so that a request that follows the last reply does not count as pipelined.
            self.has_timed_out = self.has_timed_out && self.socket.has_input()?;
            self.flush()?;
            if self.session.is_over {
                return Ok(Vec::new());
            }
            let step = match read_request(&mut self.socket)? {
                Request::End => return Ok(Vec::new()),
                Request::Empty => continue,
                Request::Command(words) => self.session.begin(&words),
                Request::Refused(why) => Step::Reply(Reply::error(why)),
                Request::Malformed(why) => {
                    self.session.is_over = true;
                    Step::Reply(Reply::error(format!("Protocol error: {why}")))
                }
            };
            let reply = match step {
                Step::Reply(reply) => reply,
                Step::Operate(operation) => match self.refusal(&operation) {
                    Some(why) => Reply::error(why),
                    None => {
                        // The operation may be slow, and the client may still be sending a pipeline.
                        if !self.socket.received().is_empty() {
                            self.socket.read_ahead()?;
                        }
                        return Ok(self.with_others(operation));
                    }
                },
            };
            self.service.node.network.durable.wait();
            self.socket.push(&reply, self.session.version)?;
        }
    }

    /// Sends the replies. If the queue of requests overflows, rejects them all.
    ///
    /// Closing the connection instead would make many libraries send the pipeline again.
    fn flush(&mut self) -> io::Result<()> {
        while self.socket.send()? == Sent::Overflow {
            let reply = Reply::error(format!(
                "more than {} MB of requests were waiting, so this one was not started; send smaller pipelines",
                QUEUE_BYTES_MAX >> 20
            ));
            let mut rejected = self.skip_requests()?;
            // What arrives before the last rejection is sent belongs to the same pipeline.
            while rejected > REJECTIONS_PER_WRITE {
                (0..REJECTIONS_PER_WRITE).try_for_each(|_| self.socket.push(&reply, self.session.version))?;
                rejected = rejected - REJECTIONS_PER_WRITE + self.skip_requests()?;
            }
            (0..rejected).try_for_each(|_| self.socket.push(&reply, self.session.version))?;
        }
        Ok(())
    }

    /// Discards requests until there are no more and all replies are sent. Returns their number.
    fn skip_requests(&mut self) -> io::Result<usize> {
        let mut skipped = 0;
        while self.socket.send_until_input()? {
            match read_request(&mut self.socket)? {
                Request::Empty | Request::End => continue,
                Request::Command(words) => self.session.skip(&words),
                Request::Refused(_) => {}
                Request::Malformed(why) => return Err(io::Error::other(why)),
            }
            skipped += 1;
        }
        Ok(skipped)
    }

    /// Returns the reason for rejecting an operation, if there is one.
    fn refusal(&self, operation: &Operation) -> Option<&'static str> {
        if operation.is_write() && Arc::strong_count(&self.writes) > 1 {
            return Some("an earlier write may still take effect, so this one was not started; retry later");
        }
        if self.has_timed_out && Arc::strong_count(&self.operations) > 1 {
            return Some("an earlier request timed out waiting for a majority, so this one was not started");
        }
        (self.room() == 0).then_some(TOO_MANY)
    }

    /// The number of additional operations that may start.
    fn room(&self) -> usize {
        (OPERATIONS_MAX + 1).saturating_sub(Arc::strong_count(&self.operations))
    }

    /// Returns the operation, together with any subsequent reads that can run concurrently with it.
    fn with_others(&mut self, operation: Operation) -> Vec<Operation> {
        let is_alone = operation.is_write();
        let mut operations = vec![operation];
        let clients = &self.service.node.clients;
        let budget = clients.budget();
        // Every other connection must still be able to start one operation.
        let spare = budget.operations - budget.connections;
        let most = self.room().min(BUSY.saturating_sub(clients.working()));
        while !is_alone && operations.len() < most {
            // Take the permit before counting, so that two connections cannot both get the last one.
            let permit = self.service.extra_reads.clone();
            if Arc::strong_count(&permit) - 1 > spare {
                break;
            }
            let read = take_received(&mut self.socket, |request| match request {
                Request::Command(words) => self.session.read(&words),
                _ => None,
            });
            match read {
                Some(read) => operations.push(read),
                None => break,
            }
            self.permits.push(permit);
        }
        operations
    }

    /// Executes operations, running the first on this thread. Returns the connection and the replies if this thread
    /// keeps serving it.
    fn execute(mut self, operations: Vec<Operation>) -> Option<(Connection, Vec<Reply>)> {
        self.groups += 1;
        let job = |(number, operation): (usize, Operation)| Job {
            service: self.service.clone(),
            parking: self.parking.clone(),
            group: self.groups,
            number,
            held: (self.operations.clone(), operation.is_write().then(|| self.writes.clone())),
            permit: if number > 0 { self.permits.pop() } else { None },
            operation,
        };
        let mut jobs: Vec<Job> = operations.into_iter().enumerate().map(job).collect();
        let (service, parking, group) = (self.service.clone(), self.parking.clone(), self.groups);
        parking.park(self, group, jobs.len());
        for job in jobs.drain(1..) {
            service.threads.run(move || {
                if let Some((connection, replies)) = job.run() {
                    connection.serve(replies);
                }
            });
        }
        jobs.pop()?.run()
    }
}

impl Job {
    /// Executes the operation. If it is the last of its group to complete, returns the connection and the replies.
    fn run(self) -> Option<(Connection, Vec<Reply>)> {
        let Job { service, parking, group, number, operation, held, permit } = self;
        let reply = operation.execute(&service.node, &service.coalescer);
        // The connection uses these references to count pending operations.
        drop((held, permit));
        parking.end(group, number, reply)
    }
}

/// Consumes the next request if it has been fully received and `choose` accepts it.
fn take_received<T>(socket: &mut Socket, choose: impl FnOnce(Request) -> Option<T>) -> Option<T> {
    let mut rest = socket.received();
    let request = read_request(&mut rest).ok().filter(|request| *request != Request::End)?;
    let length = socket.received().len() - rest.len();
    let chosen = choose(request)?;
    socket.consume(length);
    Some(chosen)
}
