//! Compares a server's election timeouts with those that it started with. Students choose their own timeouts, so an
//! absolute limit would reveal growth only after a very long run.

use std::time::Duration;

use harness::{SILENCE_MAX, Script, TIMEOUT_GROWTH_MAX, rule};

// The fairness of `TIMEOUT_GROWTH_MAX` depends on these sample sizes.
const EARLY_SAMPLES: usize = 6;
const LATE_SAMPLES: usize = 20;

/// Long enough for dozens of failed elections.
const OUTAGE: Duration = Duration::from_secs(60);

/// The resolution of a sample.
const POLL: Duration = Duration::from_millis(25);

/// The longest of a few of S0's election timeouts.
pub(super) fn longest_timeout(script: &Script) -> Duration {
    (0..EARLY_SAMPLES).map(|_| sample(script)).max().unwrap_or_default()
}

/// Checks that S0's timeouts are still comparable to `initial`. `history` says what has happened since.
pub(super) fn check(script: &Script, initial: Duration, history: &str) {
    let limit = initial * TIMEOUT_GROWTH_MAX;
    let mut shortest = Duration::MAX;
    for _ in 0..LATE_SAMPLES {
        shortest = shortest.min(sample(script));
        if shortest <= limit {
            break;
        }
    }
    script.expect(
        rule::TIMEOUT_DOES_NOT_GROW,
        format_args!("after {history}, S0 can still time out within {} ms", limit.as_millis()),
        shortest <= limit,
        format_args!(
            "S0's election timeout has grown after {history}: the shortest of {LATE_SAMPLES} was {} ms. At \
             startup, the longest of {EARLY_SAMPLES} was {} ms",
            shortest.as_millis(),
            initial.as_millis()
        ),
    );
}

/// Like [`check`], after a long outage. A candidate may back off, but only until it hears from a leader.
pub(super) fn check_after_outage(script: &Script, initial: Duration) {
    script.lose_requests();
    script.sleep(OUTAGE);
    script.end_rules();
    check(script, initial, &format!("an outage of {} s", OUTAGE.as_secs()));
}

/// The time from a new leader's heartbeat until S0 leaves that term, capped at about [`SILENCE_MAX`].
fn sample(script: &Script) -> Duration {
    // A win could reset the state that has built up.
    script.deny_votes();
    let term = script.lead(1);
    let heard = script.now();
    script.wait_until(SILENCE_MAX, POLL, || script.get_state().0 > term);
    script.now() - heard
}
