//! Scenarios that add, remove and replace servers, as `cargo lab cluster` does.
//!
//! The other scenarios steer elections by cutting single links, which leader stickiness prevents. So a run begins with
//! a fixed membership, and the first of these scenarios restarts each server as a reconfigurable one.

use std::fs;
use std::ops::Range;
use std::time::Duration;

use super::nemesis::{Exit, Nemesis};
use super::workload::RECOVERY_TIME;
use crate::cluster::{Action, SERVERS_MAX, State};
use crate::error::{Error, WRONG_USAGE};

/// The delay before each fault. An undisturbed change takes about a tenth of a second.
const DELAY: Range<Duration> = Duration::ZERO..Duration::from_millis(80);

/// How long a fault lasts before it is healed or joined by the next one. About half of them outlast an election.
const LASTS: Range<Duration> = Duration::ZERO..Duration::from_millis(1000);

/// The probabilities that a fault hits the leader, and that it is healed before the next one.
const HITS_LEADER: f64 = 0.5;
const IS_HEALED: f64 = 0.7;

/// The number of operations to wait for between changes.
const SOME: usize = 40;

/// How many elections [`lead`] provokes. The chosen server wins about half of them, or more.
const ELECTIONS_MAX: usize = 8;

/// A new server joins.
pub(super) fn add_server(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    prepare(nemesis)?;
    if nemesis.cluster().len() == SERVERS_MAX {
        remove_server(nemesis)?;
    }
    amid_faults(nemesis, Action::Add)
}

/// A server is removed; in half of the cases, the leader.
pub(super) fn remove_server(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    prepare(nemesis)?;
    if nemesis.cluster().len() == 1 {
        amid_faults(nemesis, Action::Add)?;
    }
    let leader = nemesis.leader()?.server;
    let server = choose(nemesis, leader);
    amid_faults(nemesis, Action::Remove { server })
}

/// The leader is replaced while it runs.
pub(super) fn replace_leader(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    prepare(nemesis)?;
    let server = nemesis.leader()?.server;
    amid_faults(nemesis, Action::Replace { server })
}

/// A server crashes and loses its disk. It must not start again, and a new server takes its place.
pub(super) fn lost_disk(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    prepare(nemesis)?;
    let leader = nemesis.leader()?.server;
    let server = choose(nemesis, leader);
    nemesis.kill(server)?;
    nemesis.lost = Some(server);
    nemesis.note(&format!("server {server} loses its disk"));
    let folder = nemesis.cluster().folder_of(server);
    fs::remove_dir_all(&folder).map_err(|error| Exit::Error(Error::file("remove", &folder, &error)))?;
    if nemesis.cluster().act(&Action::Start { server }).is_ok() {
        return Err(Exit::Kit(format!("server {server} started after its folder was deleted")));
    }
    amid_faults(nemesis, Action::Replace { server })
}

/// Two servers join and leave again, and then each original server is replaced. There are no faults, so the longest
/// pause that a client sees is caused by the changes.
pub(super) fn grow_and_replace(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    prepare(nemesis)?;
    let original = nemesis.cluster().members();
    nemesis.load.take_longest_wait();
    for _ in original.len()..SERVERS_MAX.min(original.len() + 2) {
        undisturbed(nemesis, Action::Add)?;
    }
    for server in nemesis.others(&original) {
        undisturbed(nemesis, Action::Remove { server })?;
    }
    for server in original {
        undisturbed(nemesis, Action::Replace { server })?;
    }
    // The operations that are still pending count too.
    let _quiet = nemesis.load.quiet().ok_or(Exit::Unmet("the clients did not finish their operations"))?;
    nemesis.changes.longest_wait = Some(nemesis.load.take_longest_wait());
    Ok(())
}

/// Like [`Nemesis::lead`], but also works with leader stickiness: the leader is then isolated, and the others can reach
/// only `server`.
pub(super) fn lead(nemesis: &mut Nemesis<'_>, server: usize) -> Result<(), Exit> {
    if !nemesis.cluster().is_reconfigurable {
        return nemesis.lead(server);
    }
    for _ in 0..ELECTIONS_MAX {
        let present = nemesis.leader()?;
        let others = nemesis.others(&[server]);
        if present.server == server || others.len() < 2 {
            break;
        }
        nemesis.cut(present.server, server)?;
        for (position, &one) in others.iter().enumerate() {
            others[..position].iter().try_for_each(|&other| nemesis.cut(one, other))?;
        }
        let elected = nemesis.leader_after(present.term);
        nemesis.heal()?;
        elected?;
    }
    Ok(())
}

/// Makes the servers reconfigurable, unless they already are, and waits until the cluster works.
fn prepare(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    if !nemesis.cluster().is_reconfigurable {
        nemesis.cluster().is_reconfigurable = true;
        nemesis.others(&[]).into_iter().try_for_each(|server| nemesis.restart(server))?;
        nemesis.leader()?;
    }
    nemesis.work(SOME)
}

/// Returns the leader, or any server.
fn choose(nemesis: &mut Nemesis<'_>, leader: usize) -> usize {
    if nemesis.random.chance(HITS_LEADER) { leader } else { nemesis.others(&[])[0] }
}

/// Makes a change while one server is killed, one paused and one isolated, in random order.
fn amid_faults(nemesis: &mut Nemesis<'_>, change: Action) -> Result<(), Exit> {
    begin(nemesis, &change)?;
    let mut faults = [Nemesis::kill, Nemesis::pause, Nemesis::isolate];
    nemesis.random.shuffle(&mut faults);
    for fault in faults {
        wait(nemesis, &DELAY)?;
        let statuses = nemesis.look(Duration::ZERO)?;
        let hits_leader = nemesis.random.chance(HITS_LEADER);
        let mut running = nemesis.others(&[]);
        running.retain(|&server| statuses[server].is_some());
        let leader = running
            .iter()
            .find(|&&server| hits_leader && statuses[server].is_some_and(|status| status.leads));
        if let Some(&server) = leader.or(running.first()) {
            fault(nemesis, server)?;
            nemesis.changes.faults += usize::from(nemesis.cluster().is_changing());
            wait(nemesis, &LASTS)?;
        }
        if nemesis.random.chance(IS_HEALED) {
            nemesis.restore()?;
        }
    }
    nemesis.restore()?;
    complete(nemesis)
}

fn undisturbed(nemesis: &mut Nemesis<'_>, change: Action) -> Result<(), Exit> {
    begin(nemesis, &change)?;
    complete(nemesis)?;
    nemesis.work(SOME)
}

fn begin(nemesis: &mut Nemesis<'_>, change: &Action) -> Result<(), Exit> {
    // Servers that have exited are restarted first, and silent ones awaited, or the change could be refused.
    let cluster = nemesis.cluster;
    let is_silent =
        !nemesis.within(RECOVERY_TIME, |_| !cluster.lock().view.states.contains(&State::Silent))?;
    nemesis.note(&change.to_string());
    nemesis.cluster().act(change).map_err(|error| match error.code {
        WRONG_USAGE if is_silent => Exit::Stuck(format!("{change}\n      too many servers are silent")),
        _ => Exit::Error(error),
    })
}

/// Waits for the change in progress.
fn complete(nemesis: &mut Nemesis<'_>) -> Result<(), Exit> {
    let cluster = nemesis.cluster;
    nemesis.within(RECOVERY_TIME, |_| !cluster.lock().is_changing())?;
    match nemesis.cluster().progress() {
        Some((change, waiting_for)) => Err(Exit::Stuck(format!("{change}\n      {waiting_for}"))),
        None => Ok(()),
    }
}

/// Lets the change run for a random time.
fn wait(nemesis: &mut Nemesis<'_>, range: &Range<Duration>) -> Result<(), Exit> {
    let time = nemesis.random.duration(range);
    nemesis.within(time, |_| false).map(drop)
}
