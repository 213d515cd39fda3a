//! The lifecycle of a call, from the request through the handler to the reply.
//!
//! A call remains pending while any copy of its request or reply is in flight, held or being handled. The first
//! reply to arrive completes the call. Once no reply can arrive, the call returns `None`: immediately if an
//! unreliable link lost the last message, and after the unreachable delay otherwise.
//!
//! Read this file from top to bottom. [`Network::call`] sends the request, `deliver_request` starts a thread that
//! handles it and sends the reply, and `deliver_reply` wakes the caller. Undelivered messages end up in `lose`.

use std::rc::Rc;
use std::time::Duration;

use super::Network;
use super::call_table::{CallId, Outcome, Packet};
use crate::handlers::{Handlers, Reply};
use crate::ids::NodeId;
use crate::kernel::{Activity, ThreadName, Waiting};
use crate::location::CallSite;
use crate::message::{Body, Leg, LossReason};
use crate::nodes::Moment;
use crate::record::What;
use crate::units::nanos;

impl Network {
    /// Makes a call from the running thread and waits for the reply. Returns `None` if none can arrive.
    pub(crate) fn call(
        self: &Rc<Self>,
        to: NodeId,
        kind: &'static str,
        bytes: Rc<[u8]>,
        body: &dyn Body,
        at: CallSite,
    ) -> Option<Packet> {
        self.kernel.charge(Activity::Call { kind, to }, 1, bytes.len(), at);
        let from = self.nodes.incarnation(self.kernel.my_node());
        let id = self.calls.borrow_mut().insert(self.kernel.me(), from, to);
        let _waiter = Waiter { network: self, id };
        self.count_call(from.node, to);
        let request = Packet { call: id, leg: Leg::Request, kind, from, to, bytes, delivery: 0 };
        self.send(request, body);
        loop {
            let outcome = self.calls.borrow_mut().take_outcome(id);
            match outcome {
                Outcome::Pending => self.kernel.block(Waiting::Reply { request: kind, from: to }, at, None),
                Outcome::Answered(reply) => {
                    self.kernel.charge(Activity::Call { kind, to }, 0, reply.bytes.len(), at);
                    return Some(reply);
                }
                Outcome::Unanswered => {
                    self.tell(&What::Unanswered { from, to, call: id.number, kind });
                    return None;
                }
            };
        }
    }

    /// Sends a message that is already counted as outstanding for its call. The sender may crash right after this.
    fn send(self: &Rc<Self>, packet: Packet, body: &dyn Body) {
        let (leg, kind, sender) = (packet.leg, packet.kind, packet.from.node);
        self.nodes.note_act(sender);
        self.transmit(packet, body);
        let tells_of_save = self.nodes.tells_of_save(sender);
        self.nodes.reach(&Moment::Sent { leg, kind });
        self.nodes.reach(&Moment::SentAny);
        if tells_of_save {
            self.nodes.reach(&Moment::SentAfterSave);
        }
    }

    fn transmit(self: &Rc<Self>, packet: Packet, body: &dyn Body) {
        self.count_message(packet.from.node, packet.bytes.len());
        self.tell(&What::Sent(&packet.as_message(Some(body))));
        if self.is_cut(packet.from.node, packet.to) {
            self.lose(&packet, LossReason::Cut);
            return;
        }
        let fate = self.fate(&packet);
        for later in fate.copies {
            if let Some(call) = self.calls.borrow_mut().get_mut(packet.call) {
                call.open += 1;
            }
            self.deliver_after(packet.clone(), fate.delay + later);
        }
        if fate.held {
            self.hold(packet);
        } else if fate.lost {
            let network = self.clone();
            self.kernel.after(nanos(fate.delay), move || network.lose(&packet, LossReason::Chance));
        } else {
            self.deliver_after(packet, fate.delay);
        }
    }

    pub(super) fn deliver_after(self: &Rc<Self>, packet: Packet, delay: Duration) {
        let network = self.clone();
        let Some(transit) = self.transit.get() else {
            return self.kernel.after(nanos(delay), move || network.deliver(packet));
        };
        let (transit, key) = (transit.clone(), transit.insert(packet));
        self.kernel.after(nanos(delay), move || {
            if let Some(packet) = transit.remove(key) {
                network.deliver(packet);
            }
        });
    }

    fn deliver(self: &Rc<Self>, packet: Packet) {
        match packet.leg {
            Leg::Request => self.deliver_request(packet),
            Leg::Reply => self.deliver_reply(packet),
        }
    }

    fn deliver_request(self: &Rc<Self>, mut request: Packet) {
        if let Some(reason) = self.obstacle(&request) {
            self.lose(&request, reason);
            return;
        }
        let handlers = self.nodes.handlers(request.to);
        let Some(handlers) = handlers.filter(|handlers| handlers.offers(request.kind)) else {
            self.lose(&request, LossReason::Down);
            return;
        };
        {
            let mut calls = self.calls.borrow_mut();
            request.delivery = calls.count_delivery();
            if let Some(call) = calls.get_mut(request.call) {
                call.handled += 1;
            }
        }
        let network = self.clone();
        let (node, name) = (request.to, ThreadName::Handler(request.kind));
        self.kernel.spawn(node, name, move || network.handle(&request, &handlers));
    }

    /// Handles a request on the running thread, and sends the reply.
    fn handle(self: &Rc<Self>, request: &Packet, handlers: &Handlers) {
        let handler = handlers.find(request.kind).expect("only requests with a handler are delivered");
        let reply = handler(&request.bytes, &|body| self.delivered(request, body));
        let Reply { body, bytes } = reply.expect("a request is encoded by the kit itself");
        if let Some(call) = self.calls.borrow_mut().get_mut(request.call) {
            call.handled -= 1;
        }
        let Packet { call, kind, from: caller, to: me, delivery, .. } = *request;
        let from = self.nodes.incarnation(me);
        let reply = Packet { call, leg: Leg::Reply, kind, from, to: caller.node, bytes, delivery };
        self.send(reply, &*body);
    }

    fn deliver_reply(self: &Rc<Self>, reply: Packet) {
        if let Some(reason) = self.obstacle(&reply) {
            self.lose(&reply, reason);
            return;
        }
        let mut calls = self.calls.borrow_mut();
        let Some(call) = calls.pending(reply.call) else {
            drop(calls);
            self.tell(&What::Lost(&reply.as_message(None), LossReason::NobodyWaits));
            return;
        };
        call.open -= 1;
        call.outcome = Outcome::Answered(reply);
        let caller = call.caller;
        drop(calls);
        self.kernel.wake(caller);
    }

    /// Records that a message has arrived, once its receiver has decoded it.
    pub(crate) fn delivered(&self, packet: &Packet, body: &dyn Body) {
        self.tell(&What::Delivered(&packet.as_message(Some(body))));
    }

    /// Returns the reason a message cannot be delivered right now, or `None` if it is deliverable.
    fn obstacle(&self, packet: &Packet) -> Option<LossReason> {
        if self.is_cut(packet.from.node, packet.to) {
            Some(LossReason::Cut)
        } else if self.nodes.has_lost_messages_of(packet.from) {
            Some(LossReason::SenderCrashed)
        } else if !self.nodes.is_up(packet.to) {
            Some(LossReason::Down)
        } else {
            None
        }
    }

    /// Drops one copy of a message. If it was the last outstanding copy, the call ends without a reply.
    pub(super) fn lose(self: &Rc<Self>, packet: &Packet, reason: LossReason) {
        self.tell(&What::Lost(&packet.as_message(None), reason));
        let caller = {
            let mut calls = self.calls.borrow_mut();
            let Some(call) = calls.get_mut(packet.call) else { return };
            call.open -= 1;
            if call.open > 0 || !matches!(call.outcome, Outcome::Pending) {
                return;
            }
            call.from.node
        };
        let callee = if packet.leg == Leg::Request { packet.to } else { packet.from.node };
        let delay = match reason {
            LossReason::Chance => Duration::ZERO,
            _ => self.draw_unreachable(caller, callee),
        };
        self.give_up_after(packet.call, delay);
    }

    /// Removes a crashed node's outgoing calls, and fails calls to it that can no longer get a reply.
    pub(crate) fn node_crashed(self: &Rc<Self>, node: NodeId) {
        self.calls.borrow_mut().forget_callers_on(node);
        let orphaned = self.calls.borrow_mut().lose_handlers_of(node);
        for (call, from) in orphaned {
            let delay = self.draw_unreachable(from, node);
            self.give_up_after(call, delay);
        }
    }

    fn give_up_after(self: &Rc<Self>, call: CallId, delay: Duration) {
        let network = self.clone();
        self.kernel.after(nanos(delay), move || {
            let caller = {
                let mut calls = network.calls.borrow_mut();
                let Some(call) = calls.pending(call) else { return };
                call.outcome = Outcome::Unanswered;
                call.caller
            };
            network.kernel.wake(caller);
        });
    }
}

/// Removes a call from the table when the caller returns or is killed.
struct Waiter<'a> {
    network: &'a Network,
    id: CallId,
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.network.calls.borrow_mut().remove(self.id);
    }
}
