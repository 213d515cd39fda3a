//! Runs each episode against each rival, once for every point at which one of S0's threads can be preempted.
//!
//! The monitor's safety checks judge what the thread does when it resumes. S0 must also catch up before the next
//! episode.

use std::mem;
use std::rc::{Rc, Weak};
use std::time::Duration;

use harness_core::limits::SILENCE_MAX;
use harness_core::preemptions::{BRIEFLY, Preemptions};
use harness_core::{Context, cases, node_of};
use labrpc::{Event, Observer, What};

use super::episodes::{self, COMMIT, End, Episode, OTHER_VOTE};
use super::peers::{OPPONENTS, PEERS, all_voters};
use super::plan::Step;
use super::rivals::{self, Rival};
use super::{LATENCY, MODEL_SERVERS, Model, S0, exactly};
use crate::message::RaftReply;
use crate::monitor::Monitor;
use crate::script::Script;

impl Script {
    /// Ends the script, replaces S0 with a new server, and preempts that at every point of the stage's episodes.
    ///
    /// # Panics
    ///
    /// If the script does not have five servers.
    pub fn enumerate_races(&mut self) {
        assert_eq!(self.servers(), MODEL_SERVERS);
        let (context, observers) = self.vacate();
        context.note_setup(|| {
            format!("S0 was replaced with a new server at t={:.3}s", self.now().as_secs_f64())
        });
        let monitor = Monitor::for_model(context, None);
        observers.replace(monitor.clone());
        Model::new(monitor).enumerate_races(1, &episodes::core());
    }
}

/// Runs the races of stage 2E, with [`MODEL_SERVERS`] servers.
pub fn run_read_races(context: &Context) {
    Model::in_empty_world(context, None).enumerate_races(1, &[episodes::of_reads()]);
}

/// Runs the races of stage 2F, with [`MODEL_SERVERS`] servers that all begin as voters.
pub fn run_membership_races(context: &Context) {
    Model::in_empty_world(context, Some(all_voters()))
        .enumerate_races(1, &[episodes::of_membership(), episodes::of_several_changes()]);
}

impl Model {
    /// Runs this seed's share of the races, as steps from this number on.
    pub(super) fn enumerate_races(&mut self, first_step: usize, episodes: &[Vec<Episode>]) {
        let (context, mut election_time) = (self.context.clone(), None);
        let races = rivals::races(episodes, context.scope());
        let preemptions = Preemptions::install(&context, None);
        self.monitor.observe_after(Rc::new(Inputs(Rc::downgrade(&preemptions))));
        self.is_racing = true;
        self.watcher.stall.take();
        self.execute(Step::DiskDelay(LATENCY));
        self.world().set_unreachable(exactly(10 * LATENCY));
        for (number, (episode, rival)) in (first_step..).zip(cases::share(&context, races)) {
            if context.begin_step(number) {
                let name = format!("S0 {}; while one thread is stalled, {}", episode.name, rival.name());
                context.describe_step(&name);
                let span = match rival {
                    Rival::Election => *election_time.get_or_insert_with(|| self.election_time()),
                    _ => BRIEFLY,
                };
                preemptions.enumerate(&name, || self.race(&preemptions, episode, rival, span));
            }
        }
    }

    /// A time within which S0 wins an election. Timeouts rarely vary by more than a factor of two.
    fn election_time(&mut self) -> Duration {
        self.reset();
        let begun = self.world().now();
        self.execute(Step::Lead(0));
        (2 * (self.world().now() - begun)).min(SILENCE_MAX / 4) + BRIEFLY
    }

    /// Makes S0 an up-to-date follower, without faults, and every peer a voter.
    fn reset(&mut self) {
        self.heal();
        self.execute(Step::SnapshotEvery(0));
        self.elect(PEERS[0]);
        self.follow();
        for peer in OPPONENTS {
            if !self.peers.lock().is_voter(peer) {
                [Step::Configure(peer, true), COMMIT, Step::CatchUp]
                    .into_iter()
                    .for_each(|step| self.execute(step));
            }
        }
    }

    /// Runs the episode once. Returns false if it has reached no new point.
    fn race(&mut self, preemptions: &Preemptions, episode: &Episode, rival: Rival, span: Duration) -> bool {
        self.reset();
        self.execute(Step::Contest(rival.contest()));
        episode.setup.iter().for_each(|&step| self.execute(step));
        let term = self.watcher.own_log.get().0;
        preemptions.arm(span);
        episode.inputs.iter().for_each(|&step| self.execute(step));
        let is_suspended = match episode.end {
            End::After(limit) => preemptions.await_suspension(limit, || false),
            End::Election => {
                let began = self.world().now();
                let has_stood = || self.watcher.own_log.get().0 > term;
                let is_suspended = preemptions.await_suspension(SILENCE_MAX, has_stood);
                if !is_suspended && !has_stood() {
                    self.check_can_stand(began);
                }
                is_suspended
            }
        };
        if is_suspended {
            // The rival must not wait for the suspended handler.
            let pending = mem::take(&mut self.requests.pending);
            let is_leader = self.watcher.own_log.get().0 == self.peers.lock().term();
            rival.steps(episode, is_leader).into_iter().for_each(|step| self.execute(step));
            preemptions.await_resumption();
            self.requests.pending.extend(pending);
            // These reveal a role or a vote that the thread has overwritten.
            if self.leads().is_none() && self.peers.lock().leader.is_some() {
                self.execute(OTHER_VOTE);
            }
        }
        self.await_replies();
        is_suspended
    }
}

/// Reports the messages that S0 receives.
struct Inputs(Weak<Preemptions>);

impl Observer for Inputs {
    fn observe(&self, event: &Event<'_>) {
        if let (What::Delivered(message), Some(preemptions)) = (event.what, self.0.upgrade())
            && message.to == node_of(S0)
        {
            let reply = message.body.and_then(RaftReply::of);
            preemptions.note_input((message.kind, reply.map(|reply| reply.is_positive())));
        }
    }
}
