//! Selects on real threads: crossbeam's, with timers and timeouts on the server's clock.

use std::sync::LazyLock;
use std::time::Duration;

use crossbeam_channel::{Receiver, Select};

use super::operations::{End, Goal, Operations, Progress, Timeout};
use crate::channel::payload::Payload;
use crate::channel::raw::{RawReceiver, RawSender};
use crate::real_clock;
use crate::time::Instant;

/// Stands in for a timer that is due, so that crossbeam chooses between it and the other ready operations.
static ALWAYS_READY: LazyLock<Receiver<Payload>> = LazyLock::new(|| crossbeam_channel::bounded(0).1);

/// Returns the chosen operation with its index, or `None` after the timeout.
pub(super) fn run<'a>(
    operations: &Operations<'a>,
    goal: Goal,
    timeout: Timeout,
) -> Option<(usize, Progress<'a>)> {
    let since = Instant::now();
    let deadline = match timeout {
        Timeout::Immediate => since,
        Timeout::After(limit) => since + limit,
        Timeout::Never => since + Duration::MAX,
    };
    loop {
        let left = deadline - Instant::now();
        let limit = operations.next_timer().map_or(left, |timer| timer.min(left));
        let chosen = real_clock::wait_within(limit, |limit| attempt(operations, goal, limit, since));
        if chosen.is_some() || left.is_zero() {
            return chosen;
        }
    }
}

/// Waits up to `limit` of the operating system's time for a channel, or takes a timer that is already due.
fn attempt<'a>(
    operations: &Operations<'a>,
    goal: Goal,
    limit: Duration,
    since: Instant,
) -> Option<(usize, Progress<'a>)> {
    let mut select = if operations.is_biased { Select::new_biased() } else { Select::new() };
    let mut added = Vec::new();
    for (index, end) in operations.iter() {
        match end {
            End::Send(RawSender::Real(sender)) => select.send(sender),
            End::Receive(RawReceiver::Real(receiver)) => select.recv(receiver),
            End::Receive(RawReceiver::Timer(timer)) if timer.is_due() => select.recv(&ALWAYS_READY),
            _ => continue,
        };
        added.push((index, end));
    }
    if goal == Goal::Report {
        let ready = if limit.is_zero() { select.try_ready().ok() } else { select.ready_timeout(limit).ok() };
        return Some((added[ready?].0, Progress::Idle));
    }
    let selected =
        if limit.is_zero() { select.try_select().ok()? } else { select.select_timeout(limit).ok()? };
    let (index, end) = added[selected.index()];
    let progress = match end {
        End::Send(RawSender::Real(sender)) => Progress::RealSend(selected, sender),
        End::Receive(RawReceiver::Real(receiver)) => Progress::Received(selected.recv(receiver)),
        End::Receive(RawReceiver::Timer(timer)) => {
            _ = selected.recv(&ALWAYS_READY);
            match timer.take(since) {
                Some(tick) => Progress::Received(Ok(tick)),
                // Another thread took the tick, but other operations may be ready too.
                None => return attempt(operations, goal, Duration::ZERO, since),
            }
        }
        _ => unreachable!("no other operation was added"),
    };
    Some((index, progress))
}
