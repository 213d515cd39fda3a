//! Every class of a leader's and a follower's logs. Three real servers are steered into each, and the follower must
//! catch up.
//!
//! The logs share a prefix. The follower's entries after it are from one term, and the leader's from a later one.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::fmt::{self, Display};
use std::time::Duration;

use harness_core::limits::SILENCE_MAX;
use harness_core::{Scope, Violation, cases, rule};
use raft_types::{Index, ServerId};

use super::Cluster;

/// The entries that each case adds to the shared prefix, so that snapshots can end at several points in it.
const SHARED: usize = 4;

/// The leader's entries after the prefix, if it has any.
const SUFFIX: usize = 3;

/// How often an election is held, if another server's term keeps overtaking that of the intended winner.
const ATTEMPTS: usize = 3;

#[derive(Clone, Copy, PartialEq)]
enum Conflict {
    None,
    /// The prefix ends with entries of the follower's term.
    KnownTerm,
    UnknownTerm,
}

#[derive(Clone, Copy)]
struct Pair {
    conflict: Conflict,
    /// The follower's length, compared with the leader's.
    length: Ordering,
    /// Where the leader's and the follower's snapshots end, relative to the end of the prefix.
    snapshots: [Option<isize>; 2],
}

impl Pair {
    /// The cases in which a server has no snapshot come first, because it cannot return to that state.
    fn all(has_snapshots: bool) -> Vec<Pair> {
        const END: isize = SUFFIX as isize;
        let mut snapshots = vec![[None, None]];
        if has_snapshots {
            snapshots = vec![[None, Some(-2)], [None, Some(0)]];
            snapshots.extend([-1, 0, 1, END].map(|leader| [Some(leader), None]));
            // A follower's snapshot covers only committed entries, so it ends within the prefix.
            snapshots.extend([-3, -2, -1, 0, 1, END].map(|leader| [Some(leader), Some(-2)]));
            snapshots.extend([-1, 0, 1, END].map(|leader| [Some(leader), Some(0)]));
        }
        let mut pairs = Vec::new();
        for snapshots in snapshots {
            for conflict in [Conflict::None, Conflict::KnownTerm, Conflict::UnknownTerm] {
                pairs.extend([Less, Equal, Greater].map(|length| Pair { conflict, length, snapshots }));
            }
        }
        pairs.retain(|pair| pair.snapshots[0] <= Some(pair.suffixes()[0] as isize));
        pairs
    }

    /// The number of the leader's and the follower's entries after the prefix.
    fn suffixes(self) -> [usize; 2] {
        match (self.conflict, self.length) {
            (Conflict::None, Less) => [SUFFIX, 0],
            (Conflict::None, Equal) => [0, 0],
            (Conflict::None, Greater) => [0, SUFFIX],
            (_, length) => [SUFFIX, SUFFIX.saturating_add_signed(length as isize)],
        }
    }
}

impl Display for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [leader, follower] = self.suffixes();
        write!(f, "the leader had {leader} more, and the follower {follower}")?;
        f.write_str(match self.conflict {
            Conflict::None => "",
            Conflict::KnownTerm => ", of a term that the leader also has",
            Conflict::UnknownTerm => ", of a term that the leader lacks",
        })
    }
}

impl Cluster {
    /// Runs this seed's share of the pairs of logs, on three servers. A pair that they do not reach is skipped.
    pub fn enumerate_log_pairs(&mut self) {
        if !self.is_readable() {
            return;
        }
        let (context, services) = (self.context().clone(), self.services.clone());
        for pair in cases::share(&context, Pair::all(context.scope() >= Scope::Snapshots)) {
            let mut attempt = || {
                let [leader, follower, _] = self.roles(pair);
                let shared = self.arrange(pair);
                services.snapshot_at.take();
                self.heal();
                match shared {
                    Some(shared) => self.check_pair(pair, leader, follower, shared),
                    None => _ = self.one(self.len()),
                }
                shared.is_some()
            };
            services.without_snapshots(|| attempt() || attempt());
        }
    }

    /// The leader, the follower and the third server. The one with the oldest snapshot plays the part that has none.
    fn roles(&self, pair: Pair) -> [ServerId; 3] {
        let mut roles = [0, 1, 2];
        roles.sort_by_key(|&server| self.monitor.saved_snapshot(server));
        roles.swap(0, usize::from(pair.snapshots[0].is_some()));
        roles
    }

    /// Returns the last index of the prefix, or `None` if an election has not gone as planned.
    fn arrange(&mut self, pair: Pair) -> Option<Index> {
        let ([leader, follower, third], [ahead, stale]) = (self.roles(pair), pair.suffixes());
        self.elect(if pair.conflict == Conflict::UnknownTerm { leader } else { follower })?;
        let shared = self.one(3) + SHARED;
        let plan = [leader, follower].into_iter().zip(pair.snapshots);
        let plan = plan.filter_map(|(server, offset)| Some((server, shared.saturating_add_signed(offset?))));
        self.services.snapshot_at.replace(plan.collect());
        self.start_with_leaders(SHARED - 1);
        (self.one(3) == shared).then_some(())?;
        self.elect(follower)?;
        self.disconnect(follower);
        self.start_many(follower, stale);
        if ahead > 0 {
            self.elect(third)?;
            self.start_many(third, ahead - 1);
            (self.one(2) == shared + ahead).then_some(())?;
        }
        // A new leader starts to probe at the end of its log.
        self.elect(leader)?;
        self.sleep(Duration::from_millis(10));
        Some(shared)
    }

    fn elect(&mut self, server: ServerId) -> Option<()> {
        let mut wins = || {
            self.have_lead(server);
            self.followed_leader_within(SILENCE_MAX).is_some_and(|(leader, _)| leader == server)
        };
        (0..ATTEMPTS).any(|_| wins()).then_some(())
    }

    fn check_pair(&mut self, pair: Pair, leader: ServerId, follower: ServerId, shared: Index) {
        let snapshots = [leader, follower].map(|server| self.monitor.saved_snapshot(server).unwrap_or(0));
        if snapshots
            == pair.snapshots.map(|offset| offset.map_or(0, |offset| shared.saturating_add_signed(offset)))
        {
            self.context().probe(format_args!("pairs of logs: {pair}, snapshots at {:?}", pair.snapshots));
        }
        let ends = [leader, follower].into_iter().zip(snapshots).filter(|&(_, index)| index > 0);
        let ends = String::from_iter(
            ends.map(|(server, index)| format!(" S{server}'s snapshot ended at entry {index}.")),
        );
        self.check_catches_up(follower, |has, others| {
            Violation::new(
                rule::LEADER_BACKS_UP,
                format!("S{follower} catches up once it is reconnected"),
                format!(
                    "S{follower} has applied only entry {has}; the others have applied entry {others}.\n\
                     When it rejoined S{leader}, they shared {shared} entries; {pair}.{ends}"
                ),
            )
        });
    }
}
