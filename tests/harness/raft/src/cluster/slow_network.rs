//! Progress on a network that loses nothing, but is steadily slow. Other liveness checks are suspended there.

use harness_core::limits::{POLL_INTERVAL, SLOW_DELAY, SLOW_PROGRESS_WITHIN};
use harness_core::rule;
use labrpc::{Effect, Kinds, LinkRule, LinkRuleId, Links};
use raft_types::{Command, EntryId};

use super::Cluster;

impl Cluster {
    /// Delays every message by [`SLOW_DELAY`], including those of clients.
    pub fn slow_network(&mut self) -> LinkRuleId {
        let effect = Effect::Delay(SLOW_DELAY);
        self.add_rule(LinkRule { links: Links::All, kinds: Kinds::All, leg: None, effect })
    }

    /// Checks that the cluster can replace its leader, commit, and repair the old leader's log over a slow network.
    /// There must be at least three servers, and no other faults.
    pub fn check_slow_failover(&mut self) {
        let old = self.check_one_leader();
        let slow = self.slow_network();
        self.disconnect(old);
        self.start_many(old, 2);
        let has_agreed = self.check_slow_agreement();
        self.connect(old);
        if has_agreed {
            self.check_slow_agreement();
        }
        self.remove_rule(slow);
    }

    /// Submits a command to each new leader until all connected servers have applied one. Returns false on a timeout.
    fn check_slow_agreement(&mut self) -> bool {
        let servers = self.connected();
        let mut accepted: Vec<(EntryId, Command)> = Vec::new();
        let deadline = self.deadline(SLOW_PROGRESS_WITHIN);
        let has_agreed = deadline.wait_until(POLL_INTERVAL, || {
            for &server in &servers {
                let Some((term, true)) = self.get_state(server) else { continue };
                if accepted.iter().all(|(entry, _)| entry.term < term) {
                    let command = self.fresh_command();
                    if let Some(entry) = self.start(server, &command) {
                        accepted.push((entry, command));
                    }
                }
            }
            accepted.iter().any(|(entry, command)| {
                servers.iter().all(|&server| self.applied(server) >= entry.index)
                    && self.services.command(entry.index).as_ref() == Some(command)
            })
        });
        let outcome = match accepted.last() {
            None => "no connected server accepted a command as leader".to_owned(),
            Some((entry, _)) => {
                format!("entry {entry} was accepted, but not applied by every connected server")
            }
        };
        let seconds = SLOW_PROGRESS_WITHIN.as_secs();
        self.expect(
            self.about(rule::AGREEMENT_ON_SLOW_NETWORK, self.last_leader().into_iter().chain(servers.iter().copied())),
            format_args!("{} servers apply a fresh command within {seconds} s", servers.len()),
            has_agreed,
            format_args!(
                "no agreement after {seconds} s on a slow network, where a message takes {} to {} ms: {outcome}",
                SLOW_DELAY.start.as_millis(),
                SLOW_DELAY.end.as_millis()
            ),
        );
        has_agreed
    }
}
