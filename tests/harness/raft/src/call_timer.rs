//! The time limit on calls that must not block.
//!
//! The limit is in the server's running time, so stalls, pauses and slow disks do not count.

use std::time::Duration;

use harness_core::limits::RAFT_CALL_WITHIN;
use harness_core::rule::Rule;
use harness_core::{Context, Violation};
use raft_types::ServerId;

/// Times one call into a server.
pub(crate) struct CallTimer<'a> {
    context: &'a Context,
    server: ServerId,
    begun: Duration,
}

impl CallTimer<'_> {
    /// Starts timing, just before the call.
    pub(crate) fn start(context: &Context, server: ServerId) -> CallTimer<'_> {
        CallTimer { context, server, begun: context.world().running_time(context.nodes().of(server)) }
    }

    /// Reports a violation of `rule` if the call to `function`, which has just returned, took too long.
    pub(crate) fn check(self, rule: Rule, function: &str) {
        let CallTimer { context, server, begun } = self;
        let took = CallTimer::start(context, server).begun.saturating_sub(begun);
        if took > RAFT_CALL_WITHIN {
            context.about(rule, [server]);
            context.report(Violation::new(
                rule,
                format!("S{server}'s `{function}` returns within {} ms", RAFT_CALL_WITHIN.as_millis()),
                format!(
                    "S{server}'s `{function}` blocked for {} ms, excluding stalls and disk writes",
                    took.as_millis()
                ),
            ));
        }
    }
}
