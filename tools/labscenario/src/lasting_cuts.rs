//! The check of `finish with cuts`: a majority whose links are intact keeps one leader, and commits.
//!
//! Raft does not promise this without PreVote and CheckQuorum, so neither a graded test nor the search uses the check.

use std::time::Duration;

use harness_core::node_of;
use harness_core::rule::{self, Rule};
use harness_raft::Cluster;
use labrpc::World;
use raft_types::{Configuration, ServerId, Term};

const LEADER_LASTS: Rule = rule::liveness(
    "a connected majority keeps one leader and commits, even while other links stay cut",
    "thesis 9.6",
);

/// The check submits one command per second. One leader must commit this many in a row, and there are this many in all.
const IN_A_ROW: usize = 10;
const COMMANDS_MAX: usize = 60;

/// The largest majority in which all servers have links to one another.
pub(crate) fn connected_majority(world: &World, servers: usize) -> Option<Configuration> {
    let subsets =
        (1..1_usize << servers).map(|bits| (0..servers).filter(move |server| bits >> server & 1 == 1));
    let is_connected = |set: &Configuration| {
        set.voters().all(|one| set.voters().all(|other| !world.is_cut(node_of(one), node_of(other))))
    };
    let largest = subsets.map(Configuration::new).filter(is_connected).max_by_key(|set| set.len())?;
    (largest.len() > servers / 2).then_some(largest)
}

/// All servers must be running, and some majority connected.
pub(crate) fn check(cluster: &mut Cluster) {
    let majority = connected_majority(cluster.world(), cluster.len()).expect("the action was not skipped");
    let first_term = highest_term(cluster, majority);
    let mut without_leader = 0;
    let mut committed = 0;
    let mut in_a_row = 0;
    let mut previous = None;
    for _ in 0..COMMANDS_MAX {
        let leader = leader_with_majority(cluster);
        let entry = leader.and_then(|(_, server)| cluster.start_many(server, 1));
        cluster.sleep(Duration::from_secs(1));
        let is_committed = match (leader, entry) {
            (Some((_, server)), Some(entry)) => {
                cluster.applied(server) >= entry.index
                    && cluster.get_state(server) == Some((entry.term, true))
            }
            _ => {
                without_leader += 1;
                false
            }
        };
        committed += usize::from(is_committed);
        in_a_row = match (is_committed, leader == previous) {
            (true, true) => in_a_row + 1,
            (true, false) => 1,
            (false, _) => 0,
        };
        if in_a_row == IN_A_ROW {
            return cluster
                .context()
                .note_checked(format_args!("one leader has committed {IN_A_ROW} commands in a row"));
        }
        previous = leader;
    }
    let last_term = highest_term(cluster, majority);
    cluster.fail(
        LEADER_LASTS,
        format_args!("one leader stays for {IN_A_ROW} s, and commits a command in each second"),
        format_args!(
            "no leader lasted and committed for {IN_A_ROW} s, although {majority} are connected\n\
             In {COMMANDS_MAX} s, their highest term went from {first_term} to {last_term}. Of {COMMANDS_MAX} commands, \
             {without_leader} found no leader with links to a majority, and {committed} were committed by one that \
             still led a second later.\n\
             Plain Raft can fail this check, and no graded test has it. Passing takes PreVote and CheckQuorum."
        ),
    );
}

fn highest_term(cluster: &Cluster, servers: Configuration) -> Term {
    servers.voters().filter_map(|server| cluster.get_state(server)).map(|(term, _)| term).max().unwrap_or(0)
}

/// The leader with the highest term among those that have links to a majority. It need not be in the connected one.
fn leader_with_majority(cluster: &Cluster) -> Option<(Term, ServerId)> {
    let mut leaders = Vec::new();
    for server in 0..cluster.len() {
        let links =
            (0..cluster.len()).filter(|&peer| !cluster.world().is_cut(node_of(server), node_of(peer)));
        if let Some((term, true)) = cluster.get_state(server)
            && links.count() > cluster.len() / 2
        {
            leaders.push((term, server));
        }
    }
    leaders.into_iter().max()
}
