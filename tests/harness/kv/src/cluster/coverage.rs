//! Coverage probes for the races of lab 3. They run only while coverage is being measured.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

use harness_core::Context;
use kv_types::{ClientId, GetArgs, PutAppendArgs, SwapArgs, Write};
use labrpc::{Disk, Event, Leg, Observer, What};
use raft_types::{ServerId, Storage};

use super::request_log::RequestLog;
use crate::service::ServiceChecks;
use crate::values::has_value;

/// Probes each request of a client.
pub(super) struct RequestProbes {
    context: Context,
    calls: Rc<RequestLog>,
    /// Weak, because the checks own the monitor, which owns this observer.
    checks: Weak<ServiceChecks>,
    /// The highest sequence number among each client's delivered writes.
    highest: RefCell<BTreeMap<ClientId, u64>>,
}

impl RequestProbes {
    pub(super) fn new(context: &Context, calls: Rc<RequestLog>, checks: &Rc<ServiceChecks>) -> RequestProbes {
        let (context, checks) = (context.clone(), Rc::downgrade(checks));
        RequestProbes { context, calls, checks, highest: RefCell::default() }
    }

    fn probe_get(&self, server: ServerId, at: Duration) {
        let Some(leader) = self.calls.leader_at(at).filter(|_| self.calls.handling(server) > 1) else {
            return;
        };
        let role = if leader.server == server { "the leader" } else { "a deposed leader" };
        if leader.server == server || self.disk(server).load().voted_for == Some(server) {
            self.context.probe(format_args!("get beside a pending request at {role}"));
        }
    }

    fn probe_write(
        &self,
        server: ServerId,
        at: Duration,
        kind: &str,
        (client, number): (ClientId, u64),
        value: &str,
    ) {
        let highest = self.highest.borrow().get(&client).copied();
        self.highest.borrow_mut().insert(client, highest.unwrap_or(0).max(number));
        let Some(leader) = self.calls.leader_at(at).filter(|leader| leader.server == server) else { return };
        if highest > Some(number) {
            self.context.probe(format_args!("late duplicate {kind}"));
        }
        let Some(checks) = self.checks.upgrade().filter(|_| highest == Some(number) && !value.is_empty())
        else {
            return;
        };
        let saved = self.disk(server).load();
        let applied = checks.last_applied(server).saturating_sub(saved.last_included.index);
        let mut unapplied = saved.log.iter().skip(applied);
        if saved.current_term == leader.term
            && unapplied.any(|entry| entry.term < leader.term && has_value(&entry.command.0, value))
        {
            self.context.probe(format_args!("duplicate {kind} at a new leader that has not applied it"));
        }
    }

    fn disk(&self, server: ServerId) -> Storage {
        Storage::new(Disk::simulated(self.context.nodes().of(server)))
    }
}

impl Observer for RequestProbes {
    fn observe(&self, event: &Event<'_>) {
        let (What::Sent(message) | What::Delivered(message)) = event.what else { return };
        let (Leg::Request, Some(body), Some(server)) =
            (message.leg, message.body, self.context.nodes().server_on(message.to))
        else {
            return;
        };
        let body = body.as_any();
        let (kind, write) = if body.is::<GetArgs>() {
            ("get", None)
        } else if let Some(PutAppendArgs { write, client, number, .. }) = body.downcast_ref() {
            match write {
                Write::Put(value) => ("put", Some(((*client, *number), value))),
                Write::Append(value) => ("append", Some(((*client, *number), value))),
            }
        } else if let Some(SwapArgs { new, client, number, .. }) = body.downcast_ref() {
            ("swap", Some(((*client, *number), new)))
        } else {
            return;
        };
        match (event.what, write) {
            // Every attempt counts. A fault that blocks all clients sees only retries.
            (What::Sent(_), _) => self.context.probe_operation(kind),
            (_, None) => self.probe_get(server, event.at),
            (_, Some((name, value))) => self.probe_write(server, event.at, kind, name, value),
        }
    }
}
