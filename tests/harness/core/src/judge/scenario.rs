//! A scenario: the body of a test, and what the runner needs to know about it.

use std::sync::Arc;

use labgrading::{Scope, Test};

use crate::context::Context;
use crate::recorder::Decoder;
use crate::violation::Violation;

/// The body of a test, and its setup.
#[derive(Clone)]
pub struct Scenario {
    /// The number of servers.
    pub servers: Servers,
    /// The kind of test.
    pub style: Style,
    /// How much of Raft a test at this stage may check.
    pub scope: Scope,
    /// Decodes the lab's messages for the trace.
    pub decoder: &'static Decoder,
    /// The violation for required code that the student has not written. It replaces the outcome of every run that
    /// reaches no `todo!`.
    pub missing: Option<Violation>,
    /// Runs once for each seed, on the tester's thread.
    pub body: Arc<dyn Fn(&Context) + Send + Sync>,
}

#[cfg(test)]
impl Scenario {
    pub(crate) fn script(servers: usize, body: impl Fn(&Context) + Send + Sync + 'static) -> Scenario {
        Scenario {
            servers: Servers::Always(servers),
            style: Style::Script,
            scope: Scope::Disk,
            decoder: &Decoder::NONE,
            missing: None,
            body: Arc::new(body),
        }
    }
}

/// The kinds of test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// One cluster of real servers. Only this style compares a failure with a passing run: a script leaves nothing to
    /// chance, and with several clusters, two runs first diverge in a cluster unrelated to the failure.
    Cluster,
    /// Several clusters.
    Groups,
    /// Real code among scripted peers. A `todo!` fails the run only if the script depends on the missing code.
    Script,
    /// A script whose server runs the student's service, which means that the harness cannot see what is applied.
    ServiceScript,
}

impl Style {
    pub(crate) fn is_script(self) -> bool {
        matches!(self, Style::Script | Style::ServiceScript)
    }
}

/// The number of servers in a test.
#[derive(Clone, Copy, Debug)]
pub enum Servers {
    /// A fixed number.
    Always(usize),
    /// Chosen by the seed: from this minimum to 7, usually 3 or 5.
    BySeed(usize),
}

impl Servers {
    /// The number of servers for a seed. Each size occurs within any 19 consecutive seeds.
    pub(crate) fn on(self, test: &Test, seed: u64) -> usize {
        const SIZES: [usize; 19] = [3, 5, 1, 3, 5, 4, 3, 5, 7, 3, 5, 2, 3, 5, 1, 3, 6, 5, 4];
        match self {
            Servers::Always(servers) => servers,
            Servers::BySeed(least) => {
                // Each test starts at a different offset.
                let first: u64 = test.id.bytes().map(u64::from).sum();
                SIZES[((seed % 19 + first) % 19) as usize].max(least)
            }
        }
    }
}
