//! Writes that change nothing. They go through the student's service, which alone knows how to encode a command.

use std::sync::Arc;

use labkv::{ClientId, KvServer, KvService, PutAppendArgs, Write};
use labrpc::rng;

/// A client of this server's service that only sends no-ops.
pub(crate) struct NoOps {
    service: Arc<KvServer>,
    client: ClientId,
    /// The sequence number of the last no-op.
    number: u64,
}

impl NoOps {
    pub(crate) fn new(service: Arc<KvServer>) -> NoOps {
        NoOps { service, client: ClientId(rng::next_u64()), number: 0 }
    }

    /// Commits and applies a no-op; `None` if this server is not the leader, or has no majority.
    pub(crate) fn commit(&mut self) -> Option<()> {
        self.number += 1;
        let (key, write) = (String::new(), Write::Append(String::new()));
        self.service.put_append(PutAppendArgs { key, write, client: self.client, number: self.number }).ok()
    }
}
