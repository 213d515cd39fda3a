//! Runs the decisions against a model of a cluster, with seeded random commands, faults and stale reports.

use labraft::Term;
use labrpc::{Purpose, Stream};

use super::*;
use crate::membership::{IDS, hold_back};

/// A cluster, and its supervisor's view of it.
struct Model {
    view: View,
    random: Stream,
    leader: usize,
    term: Term,
    voters: Configuration,
    /// The configuration before `voters`, if that is not committed yet. An election may bring it back.
    previous: Option<Configuration>,
    /// The servers that the leader cannot reach.
    cut: Vec<usize>,
    /// Each server's latest step, which it keeps reporting.
    steps: [Option<(StepRequest, Stage)>; IDS],
    finished: usize,
    held_back: usize,
}

impl Model {
    fn new(seed: u64) -> Model {
        let next = 1 + seed as usize % 5;
        let membership = Membership { members: (0..next).collect(), next, change: None };
        let states = vec![State::Starting; next];
        Model {
            view: View { membership, generation: 0, is_stopping: false, states, is_current: true },
            random: Stream::new(seed, Purpose::Faults, 0),
            leader: 0,
            term: 1,
            voters: Configuration::new(0..next),
            previous: None,
            cut: Vec::new(),
            steps: [None; IDS],
            finished: 0,
            held_back: 0,
        }
    }

    fn pick<T: Clone>(&mut self, all: impl IntoIterator<Item = T>) -> T {
        self.random.pick(&Vec::from_iter(all)).expect("there is a choice").clone()
    }

    fn report(&mut self, server: usize) {
        let (term, leads, step) = (self.term, server == self.leader, self.steps[server]);
        let (voters, last) = (Some(Voters(self.voters)), self.finished);
        self.view.states[server] =
            State::Up(NodeStatus { term, leads, last, voters, step, ..Default::default() });
    }

    fn elect(&mut self) {
        if self.random.chance(0.5) {
            self.voters = self.previous.take().unwrap_or(self.voters);
        }
        self.leader = self.pick(self.voters.voters());
        self.term += 1;
    }

    fn disturb(&mut self) {
        let server = self.pick(self.view.membership.members.clone());
        match self.random.below(20) {
            0 | 1 => {
                self.view.states[server] =
                    self.pick([State::Down, State::Starting, State::Silent, State::Paused])
            }
            2 => self.cut.push(server),
            3 => self.cut.clear(),
            4 => self.elect(),
            5 | 6 => self.command(),
            _ => self.report(server),
        }
    }

    fn command(&mut self) {
        let membership = self.view.membership.clone();
        let (server, new) = (self.pick(0..=membership.next), Some(membership.next));
        let action =
            self.pick([Action::Add, Action::Remove { server }, Action::Replace { server }, Action::Cancel]);
        if self.view.admit(&action).is_ok() {
            self.view.set_membership(match action {
                Action::Cancel => membership.cancel(),
                _ if membership.change.is_some() => return,
                Action::Add => membership.begin(new, None),
                Action::Replace { .. } => membership.begin(new, Some(server)),
                _ => membership.begin(None, Some(server)),
            });
        }
    }

    fn turn(&mut self) {
        match self.view.decide() {
            Decision::Idle | Decision::Wait(_) => {}
            Decision::Kill(server) => {
                assert!(self.view.is_stopping);
                self.view.states[server] = State::Down;
            }
            Decision::Request(server, request) => {
                assert!(self.view.states[server].status().is_some_and(|status| status.leads));
                if (server, request.term) == (self.leader, self.term) {
                    self.steps[server] = Some((request, self.attempt(request.step)));
                }
            }
            Decision::Finish(change, voters) => {
                assert_eq!((voters, self.previous), (self.voters, None), "the result is committed");
                assert!(change.steps().iter().all(|step| step.apply(voters) == voters), "no step is skipped");
                self.view.set_membership(self.view.membership.clone().finish(voters));
                self.finished += 1;
            }
        }
        assert!(self.voters.voters().all(|voter| self.view.membership.members.contains(&voter)));
    }

    /// Does what a leader does with a request.
    fn attempt(&mut self, step: Step) -> Stage {
        self.previous = None;
        let new = step.apply(self.voters);
        if new == self.voters {
            return Stage::Committed(Voters(new));
        }
        if let Step::Remove(server) = step {
            let reached = || new.voters().filter(|voter| !self.cut.contains(voter));
            if let Some(stage) = hold_back(new, reached()) {
                self.held_back += 1;
                return stage;
            }
            assert!(2 * reached().count() > new.len(), "the leader reaches a majority");
            let up = new.voters().filter(|&voter| matches!(self.view.states[voter], State::Up(_)));
            let is_stale = self.view.voters() != self.voters;
            assert!(is_stale || 2 * up.count() > new.len(), "a majority reports");
            if server == self.leader {
                self.elect();
                return Stage::SteppingDown;
            }
        }
        self.previous = Some(std::mem::replace(&mut self.voters, new));
        Stage::Appended
    }
}

#[test]
fn changes_are_safe_amid_faults_and_complete_afterwards() {
    let (mut finished, mut held_back) = (0, 0);
    for seed in 0..1000 {
        println!("seed {seed}");
        let mut model = Model::new(seed);
        for _ in 0..300 {
            model.disturb();
            model.turn();
        }
        model.cut.clear();
        for _ in 0..30 {
            model.view.membership.members.clone().into_iter().for_each(|server| model.report(server));
            model.turn();
        }
        assert_eq!(model.view.decide(), Decision::Idle, "{:?}", model.view);
        finished += model.finished;
        held_back += model.held_back;
    }
    assert!(finished > 1000 && held_back > 1000, "{finished} finished, {held_back} held back");
}

#[test]
fn a_stop_ends_every_server_whatever_its_state_and_admits_no_start() {
    for seed in 0..200 {
        let mut model = Model::new(seed);
        (0..seed).for_each(|_| model.disturb());
        model.view.is_stopping = true;
        (0..model.view.states.len()).for_each(|_| model.turn());
        assert!(model.view.shows(&Action::Stop).is_ok_and(|is_done| is_done), "seed {seed}");
        assert!(model.view.admit(&Action::Start { server: 0 }).is_err(), "seed {seed}");
    }
}
