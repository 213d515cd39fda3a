//! The limit on open files, and how a server divides it between its clients and its peers.

use std::sync::LazyLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The maximum number of client connections, if there are enough files.
pub(crate) const CONNECTIONS_MAX: usize = 1000;

/// The maximum number of pending operations, if there are enough files. Operations can outlive their connections.
const OPERATIONS_MAX: usize = 2000;

/// The files kept back for the disk, the listeners and Raft's own RPCs.
const RESERVED: usize = 64;

/// Raises the soft limit on open files, which often defaults to 256 or 1,024.
pub(crate) fn raise_limit() {
    /// The second is `OPEN_MAX` on macOS, which may reject more even if the hard limit is unlimited.
    const WANTED: [u64; 2] = [65_536, 10_240];
    let limit = getrlimit(Resource::Nofile);
    for wanted in WANTED.map(|wanted| limit.maximum.map_or(wanted, |maximum| maximum.min(wanted))) {
        let is_enough = limit.current.is_none_or(|current| current >= wanted);
        // If every attempt fails, the budget follows the old limit.
        if is_enough || setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), ..limit }).is_ok() {
            return;
        }
    }
}

/// How much a server can do for its clients without running out of files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Budget {
    pub(crate) connections: usize,
    /// Never less than `connections`.
    pub(crate) operations: usize,
}

impl Budget {
    /// The budget of this process, as one of `servers` servers that all have the same limit.
    pub(crate) fn of_process(servers: usize) -> Budget {
        static FILES: LazyLock<Option<u64>> = LazyLock::new(|| getrlimit(Resource::Nofile).current);
        Budget::new(FILES.and_then(|files| files.try_into().ok()).unwrap_or(usize::MAX), servers)
    }

    fn new(files: usize, servers: usize) -> Budget {
        let free = files.saturating_sub(RESERVED);
        // An operation may open a connection to each peer, and each peer's operations may open one to this server.
        let per_operation = 2 * servers.saturating_sub(1);
        let clients = free / (1 + per_operation);
        // An eighth is left for concurrent reads, and for operations that have timed out.
        let connections = (clients - clients / 8).clamp(1, CONNECTIONS_MAX);
        let operations = free.saturating_sub(connections).checked_div(per_operation);
        Budget {
            connections,
            operations: operations.unwrap_or(usize::MAX).clamp(connections, OPERATIONS_MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_leave_files_for_peers() {
        for (files, servers) in
            [128, 256, 1024, 4096, 10_240].into_iter().flat_map(|f| [(f, 1), (f, 3), (f, 7)])
        {
            let Budget { connections, operations } = Budget::new(files, servers);
            assert!(connections + 2 * (servers - 1) * operations + RESERVED <= files, "{files}, {servers}");
        }
        assert_eq!(Budget::new(10_240, 3), Budget { connections: 1000, operations: 2000 });
        assert_eq!(Budget::new(usize::MAX, 1), Budget { connections: 1000, operations: 2000 });
        assert_eq!(Budget::new(20, 3), Budget { connections: 1, operations: 1 });
    }
}
