//! A server of the service, above a Raft server.

use std::rc::Rc;

use labkv::{KvServer, KvService};
use labraft::{ApplyMsg, Persister, Raft, ServerId};
use labrpc::channel::{self, Receiver};
use labrpc::sync::Arc;
use labrpc::{Handlers, World};

use crate::ids::Life;
use crate::threads::APPLY_CHANNEL;
use crate::watch::Watch;

/// Creates a student's server above a Raft, and returns its handlers.
pub(crate) type MakeService = fn(Arc<Raft>, Receiver<ApplyMsg>, Persister, Option<usize>) -> Handlers;

/// Creates the server of lab 3.
pub(crate) const KV_SERVER: MakeService =
    |raft, applied, persister, limit| KvServer::make(raft, applied, persister, limit).handlers();

/// Returns the function that starts a server of the service above a Raft server. Messages that the Raft
/// server applies pass through a thread of the harness, where the checks see them. `installed` is told of each
/// snapshot among them.
pub(crate) fn serve(
    world: World,
    watch: Rc<Watch>,
    make: MakeService,
    installed: impl Fn(ServerId) + Clone + 'static,
) -> impl Fn(Life, &Arc<Raft>, Receiver<ApplyMsg>, Persister, Option<usize>) -> Handlers {
    move |life, raft, messages, persister, limit| {
        let (forward, applied) = channel::bounded(0);
        let (watch, installed) = (watch.clone(), installed.clone());
        world.spawn_on(watch.nodes.of(life.server), APPLY_CHANNEL, move || {
            for message in messages.iter() {
                watch.applied(life, &message);
                if matches!(message, ApplyMsg::Snapshot { .. }) {
                    installed(life.server);
                }
                if forward.send(message).is_err() {
                    return;
                }
            }
        });
        make(raft.clone(), applied, persister, limit)
    }
}
