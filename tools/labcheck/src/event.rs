//! The events of a history, four bytes each.

/// The invocation or the response of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Event(u32);

impl Event {
    /// The invocation of the operation at this index.
    pub(crate) fn invocation(op: usize) -> Event {
        Event((op as u32) << 1)
    }

    /// The response of the operation at this index.
    pub(crate) fn response(op: usize) -> Event {
        Event((op as u32) << 1 | 1)
    }

    /// Sorts the events of operations given as (invocation, response) times. On a tie, invocations come first, so
    /// operations that share an endpoint count as concurrent.
    pub(crate) fn in_order(intervals: impl Iterator<Item = (u64, Option<u64>)>) -> Vec<Event> {
        let mut events: Vec<(u64, Event)> = Vec::with_capacity(2 * intervals.size_hint().0);
        for (op, (invocation, response)) in intervals.enumerate() {
            events.push((invocation, Event::invocation(op)));
            events.extend(response.map(|response| (response.max(invocation), Event::response(op))));
        }
        events.sort_by_key(|&(time, event)| (time, !event.is_invocation()));
        events.into_iter().map(|(_, event)| event).collect()
    }

    /// The index of the operation.
    pub(crate) fn op(self) -> usize {
        (self.0 >> 1) as usize
    }

    pub(crate) fn is_invocation(self) -> bool {
        self.0 & 1 == 0
    }
}
