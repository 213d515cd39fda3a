//! Selects inside a simulation.

use super::operations::{End, Goal, Operations, Progress, Timeout};
use crate::channel::payload::Payload;
use crate::channel::raw::{RawReceiver, RawSender};
use crate::channel::simulated::{Claim, Role, SimChannel};
use crate::channel::{RecvError, TryRecvError, timer};
use crate::hash::RunHash;
use crate::kernel::{Kernel, Mode, Waiting, Woken};
use crate::location::CallSite;
use crate::time::Instant;
use crate::units::Nanos;

/// One call of a select's method.
pub(super) struct Call<'c, 'a> {
    pub(super) kernel: &'c Kernel,
    pub(super) operations: &'c Operations<'a>,
    pub(super) goal: Goal,
    pub(super) at: CallSite,
}

impl<'a> Call<'_, 'a> {
    /// Returns the chosen operation with its index, or `None` after the timeout.
    pub(super) fn run(&self, timeout: Timeout) -> Option<(usize, Progress<'a>)> {
        let since = Instant::now();
        let deadline = match timeout {
            Timeout::After(limit) => Some(self.kernel.deadline(limit)),
            Timeout::Immediate | Timeout::Never => None,
        };
        if self.kernel.step(self.at) == Mode::Unwinding {
            return self.give_up(timeout);
        }
        let mut is_over = timeout == Timeout::Immediate;
        loop {
            while let Some((index, end)) = self.choose_ready() {
                if let Some(progress) = self.begin(end, since) {
                    return Some((index, progress));
                }
            }
            if is_over {
                if timeout == Timeout::Immediate {
                    self.kernel.fall_behind();
                }
                return None;
            }
            let next_timer = self.operations.next_timer().map(|span| timer::deadline(self.kernel, span));
            let until = deadline.into_iter().chain(next_timer).min();
            let (woken, claimed) = self.block(until);
            if claimed.is_some() {
                return claimed;
            }
            is_over = woken == Woken::TimedOut && until == deadline;
        }
    }

    /// A destructor must not block, so for it every channel is disconnected, and every timer and timeout has expired. The
    /// choice among them varies, even in a biased select, so that a loop reaches the arm that ends it.
    fn give_up(&self, timeout: Timeout) -> Option<(usize, Progress<'a>)> {
        let mut outcomes = Vec::new();
        for (index, end) in self.operations.iter() {
            let progress = match end {
                End::Send(_) => Progress::SimulatedSend(None),
                End::Receive(RawReceiver::Timer(timer)) if timer.remaining().is_none() => continue,
                End::Receive(RawReceiver::Timer(_)) => Progress::Received(Ok(Payload::new(Instant::now()))),
                End::Receive(_) => Progress::Received(Err(RecvError)),
            };
            outcomes.push(Some((index, progress)));
        }
        if timeout != Timeout::Never {
            outcomes.push(None);
        } else if outcomes.is_empty() {
            // Only `never()` is left.
            return Some((self.operations.iter().next()?.0, Progress::Received(Err(RecvError))));
        }
        // The scheduler's stream is left alone, because whether a thread unwinds must not affect the others.
        let hash = RunHash::new();
        hash.mix(self.kernel.now());
        outcomes.swap_remove((hash.get() >> 32) as usize % outcomes.len())
    }

    fn choose_ready(&self) -> Option<(usize, End<'a>)> {
        let mut ready = self.operations.iter().filter(|&(_, end)| self.is_ready(end));
        if self.operations.is_biased {
            return ready.next();
        }
        let ready: Vec<_> = ready.collect();
        if ready.is_empty() { None } else { Some(ready[self.kernel.choose(ready.len())]) }
    }

    fn is_ready(&self, end: End<'a>) -> bool {
        match self.role(end) {
            Some((channel, Role::SelectSend)) => channel.can_send(self.kernel),
            Some((channel, Role::ReadyToSend)) => channel.can_send_leniently(self.kernel, self.at),
            Some((channel, _)) => channel.can_receive(self.kernel),
            None => matches!(end, End::Receive(RawReceiver::Timer(timer)) if timer.is_due()),
        }
    }

    /// `None` for a timer, on which no other thread acts.
    fn role(&self, end: End<'a>) -> Option<(&'a SimChannel, Role)> {
        Some(match (end, self.goal) {
            (End::Send(RawSender::Simulated(channel)), Goal::Begin) => (channel, Role::SelectSend),
            (End::Send(RawSender::Simulated(channel)), Goal::Report) => (channel, Role::ReadyToSend),
            (End::Receive(RawReceiver::Simulated(channel)), Goal::Begin) => (channel, Role::SelectReceive),
            (End::Receive(RawReceiver::Simulated(channel)), Goal::Report) => (channel, Role::ReadyToReceive),
            _ => return None,
        })
    }

    /// Begins a ready operation. Returns `None` if its sender crashes before it has sent the message.
    fn begin(&self, end: End<'a>, since: Instant) -> Option<Progress<'a>> {
        Some(match end {
            _ if self.goal == Goal::Report => Progress::Idle,
            End::Send(RawSender::Simulated(channel)) => Progress::SimulatedSend(channel.reserve(self.kernel)),
            End::Receive(RawReceiver::Simulated(channel)) => match channel.take(self.kernel, self.at) {
                Err(TryRecvError::Empty) => return None,
                result => Progress::Received(result.map_err(|_| RecvError)),
            },
            End::Receive(RawReceiver::Timer(timer)) => Progress::Received(Ok(timer.take(since)?)),
            _ => unreachable!("no other operation becomes ready"),
        })
    }

    /// Waits on all channels once. Also returns the operation that another thread has claimed, if one has.
    fn block(&self, deadline: Option<Nanos>) -> (Woken, Option<(usize, Progress<'a>)>) {
        let Call { kernel, at, .. } = *self;
        let channels = || self.operations.iter().filter_map(|(index, end)| Some((index, self.role(end)?)));
        // Registering wakes queues, so it comes before this thread joins any.
        let mut registrations = Vec::new();
        for (index, (channel, role)) in channels() {
            if let Some(registration) = channel.register(kernel, role, at) {
                registrations.push((index, registration));
            }
        }
        let places: Vec<_> =
            channels().map(|(_, (channel, role))| channel.queue(role).join(kernel.me())).collect();
        let waiting = if places.is_empty() && deadline.is_some() {
            Waiting::Sleep
        } else if self.operations.iter().all(|(_, end)| matches!(end, End::Send(_))) {
            Waiting::FullChannel
        } else {
            Waiting::Select
        };
        let woken = kernel.block(waiting, at, deadline);
        drop(places);
        // All registrations end with this statement, so the thread cannot be claimed again while it awaits the message.
        let claim =
            registrations.into_iter().find_map(|(index, registration)| Some((index, registration.end()?)));
        let claimed = claim.and_then(|(index, claim)| match claim {
            Claim::Send(reservation) => Some((index, Progress::SimulatedSend(Some(reservation)))),
            Claim::Receive(delivery) => Some((index, Progress::Received(Ok(delivery.receive(kernel, at)?)))),
        });
        (woken, claimed)
    }
}
