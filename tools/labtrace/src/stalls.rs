//! The threads that stalled before a failure, and what happened on their servers in the meantime.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::describe::{cut, seconds};
use crate::event::{Event, EventKind, Stall};
use crate::focus::Exchange;
use crate::groups::Group;
use crate::trace::{Act, Trace};

/// The maximum number of stalls that a report shows.
const STALLS_MAX: usize = 2;

/// The maximum number of events that a report shows per stall.
const MEANWHILE_MAX: usize = 2;

/// A thread that sends or saves something within this time after a stall is assumed to act on stale state.
const ACTS_WITHIN: Duration = Duration::from_millis(5);

/// The thread on which the harness calls `get_state`.
const GET_STATE: &str = "'get_state'";

impl Trace {
    /// The stalls that [`Trace::stalls_behind`] shows for a failure without a causal history.
    pub fn stalls_before(&self, end: Duration, except: &str) -> Vec<String> {
        self.stalls_behind(end, except, &[])
    }

    /// The last stalls up to `end` during which something changed on the thread's server, in chronological order.
    /// Each shows where the thread stalled, what happened in the meantime, and what the thread did next. Stalls at
    /// source locations under the folder `except` are ignored.
    ///
    /// Stale state is harmful only when a thread acts on it. If `told` lists events (by index), a stall is therefore
    /// shown only if it has a part in one of them. Those whose thread immediately sent or saved anything rank first.
    pub fn stalls_behind(&self, end: Duration, except: &str, told: &[usize]) -> Vec<String> {
        self.stalls_in(None, end, except, told)
    }

    /// Like [`Trace::stalls_behind`], but only for the servers of `group`, if given.
    pub fn stalls_in(
        &self,
        group: Option<Group>,
        end: Duration,
        except: &str,
        told: &[usize],
    ) -> Vec<String> {
        // A thread that is still stalled has done no harm yet.
        let counts =
            |stall: &Stall| stall.until <= end && stall.then.is_some() && !stall.line.starts_with(except);
        let mut stalls: Vec<(&Event, &Stall)> = self
            .events
            .iter()
            .filter(|event| group.is_none_or(|group| group.has(event.node)))
            .filter_map(|event| match &event.deed {
                EventKind::Stalled(stall) if counts(stall) => Some((event, &**stall)),
                _ => None,
            })
            .collect();
        // If the last event is the result of a `get_state` call that stalled, other threads' stalls only distract.
        let is_last_call = |(event, stall): &(&Event, &Stall)| {
            stall.thread == GET_STATE
                && self.act(event.node, stall).is_some_and(|act| told.last() == Some(&act))
        };
        if stalls.iter().any(is_last_call) {
            stalls.retain(is_last_call);
        }
        if let Some(exchange) = told.last().and_then(|&last| self.failed_exchange(last, end)) {
            self.narrow_to_request(&mut stalls, exchange);
        } else if !told.is_empty() {
            stalls.retain(|(event, stall)| told.iter().any(|&place| self.is_affected(place, event, stall)));
        }
        stalls.sort_by_cached_key(|(event, stall)| {
            let act = self.act(event.node, stall).filter(|&act| self.events[act].at <= end);
            (
                act.is_some_and(|act| told.contains(&act)),
                act.is_some() && stall.thread != GET_STATE,
                stall.until,
            )
        });
        let changes = self.changes_by_node();
        let mut shown: Vec<(&Event, Vec<String>)> = Vec::new();
        for (event, stall) in stalls.into_iter().rev() {
            if shown.len() == STALLS_MAX {
                break;
            }
            let meanwhile =
                changes.get(&event.node).map(|all| self.meanwhile(all, event, stall)).unwrap_or_default();
            if !meanwhile.is_empty() {
                shown.push((event, self.lines_of(event, stall, meanwhile)));
            }
        }
        shown.sort_by_key(|(event, _)| event.at);
        shown.into_iter().flat_map(|(_, lines)| lines).collect()
    }

    /// True if the stall at `event` has a part in the event at `place`: it is that event, its thread went on to cause
    /// it, or it delayed the handling of it.
    fn is_affected(&self, place: usize, event: &Event, stall: &Stall) -> bool {
        let resumed = &self.updates[self.updates.partition_point(|update| update.at < stall.until)..];
        let mut changes = resumed.iter().take_while(|update| update.at <= stall.until + ACTS_WITHIN);
        std::ptr::eq(&self.events[place], event)
            || self.act(event.node, stall) == Some(self.send_event(place))
            || changes.any(|update| {
                update.cause == Some(place)
                    && self.events[place].at <= event.at
                    && update.node == event.node
                    && update.thread == stall.thread.trim_matches('\'')
            })
    }

    /// Keeps the stalls of the request's handler or, failing that, those on its server while the request was pending.
    fn narrow_to_request(&self, stalls: &mut Vec<(&Event, &Stall)>, exchange: Exchange) {
        let (arrival, reply) = (&self.events[exchange.arrival], &self.events[exchange.reply]);
        stalls.retain(|(event, stall)| event.node == reply.node && stall.until >= arrival.at);
        // Handlers share their name, so only the reply identifies this one.
        let own = Vec::from_iter(self.acts.iter().filter(|act| act.at == reply.at));
        let is_own = |(_, stall): &(&Event, &Stall)| own.iter().any(|act| act.follows(stall));
        let handler = format!("'{} handler'", reply.message().map_or("", |message| message.kind));
        let may_be_own =
            |(event, stall): &(&Event, &Stall)| stall.thread == handler && event.at >= arrival.at;
        if let Some(last) = stalls.iter().position(is_own) {
            // The reply identifies only the handler's last stall. An earlier one may be the cause.
            let begun = stalls[last].0.at;
            stalls.retain(|one| {
                is_own(one)
                    || (may_be_own(one) && one.1.until <= begun && self.act(reply.node, one.1).is_none())
            });
        } else if stalls.iter().any(may_be_own) {
            stalls.retain(may_be_own);
        }
    }

    fn lines_of(&self, event: &Event, stall: &Stall, meanwhile: &[usize]) -> Vec<String> {
        let (name, span) = (&self.names[event.node], stall.until - event.at);
        let mut lines = vec![
            format!("{name}  {}  {} stalled for {span:.1?}", seconds(event.at), stall.thread),
            format!("      {} {}", stall.after, stall.line),
        ];
        let said = |when: &str, place: usize| {
            let row = self.row(place);
            cut(format!("      {when}  {}  {}", seconds(row.at), row.describe(&self.names)), "")
        };
        lines.extend(meanwhile.iter().map(|&place| said("meanwhile", place)));
        lines.extend(stall.then.iter().map(|line| format!("      resumed at {line}")));
        lines.extend(self.act(event.node, stall).map(|place| said("and then ", place)));
        lines
    }

    /// The thread's first message, save or result after a stall, if it followed immediately.
    fn act(&self, node: usize, stall: &Stall) -> Option<usize> {
        if stall.thread == GET_STATE {
            let first = self.events.partition_point(|event| event.at < stall.until);
            let mut soon =
                self.events[first..].iter().take_while(|event| event.at <= stall.until + ACTS_WITHIN);
            let is_result =
                |event: &Event| event.node == node && matches!(event.deed, EventKind::State { .. });
            return soon.position(is_result).map(|after| first + after);
        }
        let later = &self.acts[self.acts.partition_point(|act| act.at < stall.until)..];
        let mut soon = later.iter().take_while(|act| act.at <= stall.until + ACTS_WITHIN);
        let at = soon.find(|act| act.follows(stall))?.at;
        let is_act = |event: &Event| {
            event.at == at
                && event.node == node
                && matches!(event.deed, EventKind::Sent(_) | EventKind::Saved(_))
        };
        let first = self.events.partition_point(|event| event.at < at);
        let position = self.events[first..].iter().take_while(|event| event.at == at).position(is_act);
        position.map(|after| first + after)
    }

    /// For each node, the events that can change its state.
    fn changes_by_node(&self) -> BTreeMap<usize, Vec<usize>> {
        let mut changes: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (place, event) in self.events.iter().enumerate().filter(|(_, event)| event.is_change()) {
            changes.entry(event.node).or_default().push(place);
        }
        changes
    }

    /// The last of a server's `changes` during a stall.
    fn meanwhile<'a>(&self, changes: &'a [usize], of: &Event, stall: &Stall) -> &'a [usize] {
        let up_to = |at: Duration| changes.partition_point(|&place| self.events[place].at <= at);
        let during = &changes[up_to(of.at)..up_to(stall.until)];
        &during[during.len().saturating_sub(MEANWHILE_MAX)..]
    }
}

impl Act {
    fn follows(&self, stall: &Stall) -> bool {
        self.until == stall.until && self.thread == stall.thread
    }
}
