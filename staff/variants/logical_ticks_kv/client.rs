//! A client that numbers its operations, and tries the servers in turn, starting with the last that answered.
//!
//! Each attempt runs on its own thread, so a silent server delays the client only briefly. All attempts of an
//! operation carry the same (client, sequence number), and the first to succeed wins, even if it is late.

use std::time::Duration;

use labrpc::channel;
use labrpc::sync::Mutex;
use labrpc::time::Instant;
use labrpc::{Request, rng, thread};

use crate::{ClientId, GetArgs, KvClient, Peer, PutAppendArgs, Write, WrongLeader};

/// Longer than a server waits for a commit, so that a working server normally answers first.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(700);
/// Gives an election time to finish once every server has failed.
const ROUND_PAUSE: Duration = Duration::from_millis(50);

/// A client of the service.
pub struct Client {
    servers: Vec<Peer>,
    id: ClientId,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The server that completed the latest operation.
    leader: usize,
    /// The latest operation's sequence number.
    number: u64,
}

#[labrpc::traced]
impl KvClient for Client {
    fn make(servers: Vec<Peer>) -> Client {
        Client { servers, id: ClientId(rng::next_u64()), state: Mutex::default() }
    }

    fn get(&self, key: &str) -> String {
        self.submit(GetArgs { key: key.to_owned(), client: self.id, number: self.next_number() })
    }

    fn put(&self, key: &str, value: &str) {
        self.write(key, Write::Put(value.to_owned()));
    }

    fn append(&self, key: &str, value: &str) {
        self.write(key, Write::Append(value.to_owned()));
    }
}

#[labrpc::traced]
impl Client {
    fn next_number(&self) -> u64 {
        let mut state = self.state.lock();
        state.number += 1;
        state.number
    }

    fn write(&self, key: &str, write: Write) {
        self.submit(PutAppendArgs { key: key.to_owned(), write, client: self.id, number: self.next_number() })
    }

    /// Repeats the request until a server completes it.
    fn submit<R, T>(&self, args: R) -> T
    where
        R: Request<Reply = Result<T, WrongLeader>> + Clone + Send + 'static,
        T: Send + 'static,
    {
        let ends = channel::unbounded::<(usize, Option<T>)>();
        let sender = ends.0;
        let outcomes = ends.1;
        let first = self.state.lock().leader;
        let count = self.servers.len();
        let mut attempt: usize = 0;
        loop {
            let peer = self.servers[(first + attempt) % count].clone();
            let request = args.clone();
            let report = sender.clone();
            thread::spawn(move || {
                let value: Option<T> = peer.call(&request).and_then(|reply| reply.ok());
                // Nobody listens if another attempt has already succeeded.
                let _ = report.send((attempt, value));
            });

            let deadline = Instant::now() + ATTEMPT_TIMEOUT;
            while let Ok((finished, value)) = outcomes.recv_deadline(deadline) {
                if let Some(value) = value {
                    self.state.lock().leader = (first + finished) % count;
                    return value;
                }
                // An earlier attempt's failure says nothing about this one.
                if finished == attempt {
                    break;
                }
            }

            attempt += 1;
            if attempt % count == 0 {
                thread::sleep(ROUND_PAUSE);
            }
        }
    }
}
