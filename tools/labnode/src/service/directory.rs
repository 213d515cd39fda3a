//! The servers that this one can call. They change with the membership, but Raft and the student's clients get their
//! peers only once, so each peer looks up its server here for every call.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use labkv::Peer;
use labrpc::Transport;
use parking_lot::RwLock;

use super::optional_ops;

/// The delay before a call that cannot be sent fails. It keeps code that retries immediately from spinning.
const UNSENT_TIME: Duration = Duration::from_millis(50);

/// A transport for each server, by ID.
pub(crate) type Transports = BTreeMap<usize, Arc<dyn Transport>>;

/// The cluster's servers, including this one and any learner.
pub(crate) struct Directory {
    current: RwLock<Listing>,
    /// While this is set, Raft's requests are dropped.
    is_raft_muted: AtomicBool,
}

struct Listing {
    /// Counts the changes of the servers.
    version: u64,
    transports: Transports,
}

impl Directory {
    /// Creates a directory. It must never be empty.
    pub(crate) fn new(transports: Transports) -> Arc<Directory> {
        let current = RwLock::new(Listing { version: 0, transports });
        Arc::new(Directory { current, is_raft_muted: AtomicBool::new(false) })
    }

    /// Adds or removes servers.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Transports)) {
        let mut current = self.current.write();
        change(&mut current.transports);
        current.version += 1;
    }

    /// Returns a number that changes with each update.
    pub(crate) fn version(&self) -> u64 {
        self.current.read().version
    }

    /// The number of servers.
    pub(crate) fn len(&self) -> usize {
        self.current.read().transports.len()
    }

    /// The transport to the server with this ID.
    pub(crate) fn transport(&self, server: usize) -> Option<Arc<dyn Transport>> {
        self.current.read().transports.get(&server).cloned()
    }

    /// Drops Raft's requests, or lets them through again. It still replies to those of other servers.
    pub(crate) fn mute_raft(&self, is_muted: bool) {
        self.is_raft_muted.store(is_muted, Ordering::Relaxed);
    }

    /// Returns Raft's peers, one for each of the first `ids` IDs. A call to an ID that is not in use sends nothing.
    pub(crate) fn raft_peers(self: &Arc<Self>, ids: usize) -> Vec<Peer> {
        (0..ids).map(|server| Peer::remote(Arc::new(ToRaft { directory: self.clone(), server }))).collect()
    }

    /// Returns a client's peers, one for each current server.
    pub(crate) fn client_peers(self: &Arc<Self>) -> Vec<Peer> {
        let (current, turn) = (self.current.read(), Arc::<AtomicUsize>::default());
        let peer = |position| -> Arc<dyn Transport> {
            let (directory, version, turn) = (self.clone(), current.version, turn.clone());
            Arc::new(ToService { directory, version, position, turn })
        };
        optional_ops::peers((0..current.transports.len()).map(peer))
    }
}

/// The transport from Raft to the server with this ID.
struct ToRaft {
    directory: Arc<Directory>,
    server: usize,
}

impl Transport for ToRaft {
    // Every call is announced first, and one that has been announced must be made. So requests are dropped here.
    fn announce(&self, kind: &str, bytes: usize) -> bool {
        match self
            .directory
            .transport(self.server)
            .filter(|_| !self.directory.is_raft_muted.load(Ordering::Relaxed))
        {
            Some(transport) => transport.announce(kind, bytes),
            None => {
                thread::sleep(UNSENT_TIME);
                false
            }
        }
    }

    fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
        self.directory.transport(self.server)?.call(kind, request)
    }
}

/// The transport from a client to the server at `position` in one version of the directory. Clients' requests are
/// small, and need no announcement.
struct ToService {
    directory: Arc<Directory>,
    version: u64,
    position: usize,
    /// Counts the client's calls since its version became outdated.
    turn: Arc<AtomicUsize>,
}

impl Transport for ToService {
    fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
        let current = self.directory.current.read();
        // An outdated client may have fewer peers than there are servers, and must still find the leader.
        let position = match current.version == self.version {
            true => self.position,
            false => self.turn.fetch_add(1, Ordering::Relaxed) % current.transports.len(),
        };
        let transport = current.transports.values().nth(position)?.clone();
        drop(current);
        transport.call(kind, request)
    }
}

#[cfg(test)]
mod tests {
    use labrpc::Request;
    use labrpc::codec::encode;
    use serde::{Deserialize, Serialize};

    use super::*;

    /// Asks a server for its ID.
    #[derive(Debug, Serialize, Deserialize)]
    struct Who;

    impl Request for Who {
        type Reply = usize;
        const KIND: &'static str = "Who";
    }

    struct Server(usize);

    impl Transport for Server {
        fn call(&self, _: &str, _: &[u8]) -> Option<Vec<u8>> {
            Some(encode(&self.0))
        }
    }

    fn servers(ids: &[usize]) -> Transports {
        ids.iter().map(|&id| (id, Arc::new(Server(id)) as Arc<dyn Transport>)).collect()
    }

    fn ask(peers: &[Peer]) -> Vec<Option<usize>> {
        peers.iter().map(|peer| peer.call(&Who)).collect()
    }

    #[test]
    fn clients_reach_every_current_server_and_no_other() {
        let directory = Directory::new(servers(&[0]));
        let old = directory.client_peers();
        directory.update(|transports| *transports = servers(&[2, 5, 7]));
        assert_eq!(ask(&directory.client_peers()), [Some(2), Some(5), Some(7)]);
        assert_eq!([(); 3].map(|()| ask(&old)).concat(), [Some(2), Some(5), Some(7)]);
    }

    #[test]
    fn raft_reaches_a_server_by_its_id_unless_it_is_muted() {
        let directory = Directory::new(servers(&[0, 1]));
        let peers = directory.raft_peers(3);
        assert_eq!(ask(&peers), [Some(0), Some(1), None]);
        directory.update(|transports| *transports = servers(&[0, 2]));
        assert_eq!(ask(&peers), [Some(0), None, Some(2)]);
        directory.mute_raft(true);
        assert_eq!(ask(&peers), [None; 3]);
        assert_eq!(ask(&directory.client_peers()), [Some(0), Some(2)]);
    }
}
