//! Recognizes the messages of lab 4's migrations and commits among those of a run.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use harness_core::server_of;
use labrpc::{Leg, Message};
use labtrace::requests::{Reply, Request, ServiceMessage, message_name};

use crate::nodes::Layout;
use crate::sharding::{KINDS, ProtocolMessage};

pub(crate) type Decode = fn(&dyn Any) -> Option<ServiceMessage>;

/// A message that triggers can wait for.
pub(crate) struct Recognized {
    pub(crate) message: ProtocolMessage,
    /// The group that is called; `None` for the configuration store.
    pub(crate) group: Option<usize>,
    /// When the previous message that matches the same triggers was sent.
    pub(crate) previous: Option<Duration>,
    /// False if it only repeats an earlier one.
    pub(crate) is_new: bool,
}

pub(crate) struct Protocol {
    layout: Layout,
    decode: Decode,
    /// The numbers of the groups' leaders, as of the last poll. An observer cannot ask a server.
    pub(crate) leaders: Vec<Option<usize>>,
    /// By call ID.
    requests: BTreeMap<u64, Request>,
    last_sent: BTreeMap<ProtocolMessage, Duration>,
    seen: BTreeSet<(ProtocolMessage, Option<usize>, Request)>,
}

impl Protocol {
    #[cfg(feature = "shard")]
    pub(crate) fn new(layout: Layout, decode: Decode) -> Protocol {
        Protocol {
            layout,
            decode,
            leaders: Vec::new(),
            requests: BTreeMap::new(),
            last_sent: BTreeMap::new(),
            seen: BTreeSet::new(),
        }
    }

    pub(crate) fn recognize(&mut self, sent: &Message<'_>, at: Duration) -> Option<Recognized> {
        let is_reply = sent.leg == Leg::Reply;
        let (caller, callee) = if is_reply { (sent.to, sent.from.node) } else { (sent.from.node, sent.to) };
        let caller = Some(self.layout.target(server_of(caller))).filter(|caller| caller.is_caller())?;
        let kind = KINDS.iter().position(|&kind| kind == message_name(sent.kind))?;
        let callee = server_of(callee);
        let group = (callee < self.layout.servers).then(|| self.layout.split(callee).0);
        let is_effective = match (self.decode)((*sent.body?).as_any())? {
            ServiceMessage::Request(request) => {
                self.requests.insert(sent.call, request);
                group.is_none() || self.leaders.contains(&Some(callee))
            }
            ServiceMessage::Reply(reply) => !matches!(reply, Reply::WrongLeader | Reply::NotHere),
        };
        if !is_effective {
            return None;
        }
        let request = self.requests.get(&sent.call)?;
        let message = ProtocolMessage { caller, kind, is_reply, shard: request.shard };
        Some(Recognized {
            message,
            group,
            previous: self.last_sent.insert(message, at),
            is_new: self.seen.insert((message, group, request.clone())),
        })
    }
}
