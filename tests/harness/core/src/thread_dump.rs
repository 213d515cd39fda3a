//! Interprets the list of a server's waiting threads.

use labrpc::{ThreadRole, WaitReason, WaitingThread};

/// The thread that receives the messages that a server applies.
pub const SERVICE: &str = "service";

/// The thread that forwards applied messages to the service under test.
pub const APPLY_CHANNEL: &str = "apply channel";

/// The thread that is probably blocking all the others: a server thread that is waiting for space in a channel or for
/// a reply.
///
/// A thread spawned only to call a peer blocks no other thread. It can be recognized in two ways: there are others
/// like it, or its parent is also waiting, so that the server has more than one other waiting thread.
pub fn stuck_event_loop(waiting: &[WaitingThread]) -> Option<&WaitingThread> {
    let unnamed = || waiting.iter().filter(|thread| matches!(thread.role, ThreadRole::Unnamed(_)));
    let unique =
        || unnamed().filter(|thread| unnamed().filter(|other| other.role == thread.role).count() == 1);
    let sender = unique().find(|thread| thread.reason == WaitReason::FullChannel);
    let caller = || unique().find(|thread| matches!(thread.reason, WaitReason::Reply(_)));
    sender.or_else(|| caller().filter(|_| unnamed().count() <= 2))
}
