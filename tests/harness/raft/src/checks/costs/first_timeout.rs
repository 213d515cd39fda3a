//! Measures a server's first election timeout after each startup.

use raft_types::ServerId;

use super::nanos::Nanos;

#[derive(Debug, Default)]
pub(super) struct FirstTimeout {
    /// Each server's startup time; cleared when the server starts its first election.
    started: Vec<Option<Nanos>>,
    /// The shortest first timeout observed in the run.
    least: Option<Nanos>,
}

impl FirstTimeout {
    pub(super) fn started(&mut self, server: ServerId, at: Nanos) {
        if self.started.len() <= server {
            self.started.resize(server + 1, None);
        }
        self.started[server] = Some(at);
    }

    pub(super) fn election_started(&mut self, server: ServerId, at: Nanos) {
        if let Some(started) = self.started.get_mut(server).and_then(Option::take) {
            let wait = at - started;
            self.least = Some(self.least.map_or(wait, |least| least.min(wait)));
        }
    }

    /// The shortest first timeout observed in the run, in seconds. `None` if no server started an election.
    pub(super) fn least(&self) -> Option<f64> {
        self.least.map(|least| least as f64 / 1e9)
    }
}
