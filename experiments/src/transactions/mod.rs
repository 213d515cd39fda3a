//! The programs of `handouts/src/other-transactions.md`. Each has a function `run`, which runs one design under a
//! fault and returns the outcome. Most handle a single transaction, so their messages carry no transaction ID.

mod database;
mod depot;
mod half_message;
mod notification;
mod outbox;
mod saga;
mod support;
mod tcc;
#[cfg(test)]
mod tests;
mod two_phase;
mod write_skew;

use std::time::Duration;

use labrpc::{World, thread};

use self::support::{OUTAGE, Outcome, RESTART_DELAY};
use crate::experiment::{self, Experiment, Parameter, Settings, View};

/// Each program follows a script, so it needs only one run.
const SCRIPTED: Experiment = Experiment {
    name: "",
    summary: "",
    parameters: &[],
    designs: &[],
    columns: &[],
    runs: 1,
    view: View::Trace,
};

const RESTART: Parameter = Parameter::new(
    "restart-ms",
    OUTAGE.as_millis() as u64,
    [1_000, 60_000],
    "how long a crashed node is down",
);

const PARCELS: &[(&str, usize)] = &[("orders", 0), ("missing parcels", 0), ("extra parcels", 0)];

pub(crate) const EXPERIMENTS: [Experiment; 7] = [
    Experiment {
        name: "two-phase-commit",
        summary: "A participant in doubt blocks, or breaks atomicity",
        parameters: &[RESTART],
        designs: &[
            ("2pc-timeout", |world, settings| {
                restarting(world, settings, two_phase::run, two_phase::Design::AbortOnTimeout)
            }),
            ("2pc-blocks", |world, settings| {
                restarting(world, settings, two_phase::run, two_phase::Design::Wait)
            }),
        ],
        columns: &[("balance of A", 0), ("balance of B", 0), ("read of B waits (s)", 1)],
        ..SCRIPTED
    },
    Experiment {
        name: "tcc",
        summary: "A Try that arrives after its Cancel reserves forever",
        designs: &[
            ("tcc-late-try", |world, _| report(world, tcc::run, tcc::Design::IgnoreEarlyCancel)),
            ("tcc-fence", |world, _| report(world, tcc::run, tcc::Design::RecordEarlyCancel)),
        ],
        columns: &[("free", 0), ("reserved", 0)],
        ..SCRIPTED
    },
    Experiment {
        name: "saga",
        summary: "A saga exposes its intermediate state",
        parameters: &[RESTART],
        designs: &[
            ("saga-compensates", |world, settings| {
                restarting(world, settings, saga::run, saga::Payee::Closed)
            }),
            ("saga-completes", |world, settings| restarting(world, settings, saga::run, saga::Payee::Open)),
        ],
        columns: &[("audited sum", 0), ("final sum", 0)],
        ..SCRIPTED
    },
    Experiment {
        name: "outbox",
        summary: "A crash between a write and its message",
        parameters: &[RESTART],
        designs: &[
            ("write-then-send", |world, settings| {
                restarting(world, settings, outbox::run, outbox::Design::WriteThenSend)
            }),
            ("send-then-write", |world, settings| {
                restarting(world, settings, outbox::run, outbox::Design::SendThenWrite)
            }),
            ("outbox-duplicate", |world, settings| {
                restarting(world, settings, outbox::run, outbox::Design::Outbox)
            }),
            ("outbox-idempotent", |world, settings| {
                restarting(world, settings, outbox::run, outbox::Design::IdempotentOutbox)
            }),
        ],
        columns: PARCELS,
        ..SCRIPTED
    },
    Experiment {
        name: "half-message",
        summary: "A transactional message needs a status check",
        parameters: &[Parameter { max: 110_000, ..RESTART }],
        designs: &[
            ("half-message-stuck", |world, settings| {
                restarting(world, settings, half_message::run, half_message::Design::NoCheck)
            }),
            ("half-message-check", |world, settings| {
                restarting(world, settings, half_message::run, half_message::Design::StatusCheck)
            }),
        ],
        columns: PARCELS,
        ..SCRIPTED
    },
    Experiment {
        name: "notification",
        summary: "Best-effort notification needs a query",
        parameters: &[RESTART],
        designs: &[
            ("notify-only", |world, settings| {
                restarting(world, settings, notification::run, notification::Design::NotifyOnly)
            }),
            ("notify-query", |world, settings| {
                restarting(world, settings, notification::run, notification::Design::Query)
            }),
        ],
        columns: &[("payments at the bank", 0), ("payments at the shop", 0)],
        ..SCRIPTED
    },
    Experiment {
        name: "write-skew",
        summary: "Snapshot isolation lets two withdrawals overdraw",
        designs: &[
            ("write-skew", |world, _| report(world, write_skew::run, write_skew::Design::SnapshotIsolation)),
            ("validate-reads", |world, _| report(world, write_skew::run, write_skew::Design::ValidateReads)),
        ],
        columns: &[("withdrawals", 0), ("balance of x", 0), ("balance of y", 0)],
        ..SCRIPTED
    },
];

/// Like [`report`], for a program in which a node crashes and restarts.
fn restarting<D, O: Outcome>(
    world: &World,
    settings: &Settings,
    run: fn(&World, D) -> O,
    design: D,
) -> experiment::Outcome {
    RESTART_DELAY.set(settings.millis(RESTART.name));
    report(world, run, design)
}

/// Runs a program, and ends the trace with its outcome.
fn report<D, O: Outcome>(world: &World, run: fn(&World, D) -> O, design: D) -> experiment::Outcome {
    let outcome = run(world, design);
    // A diagram gives each gap between events a limited width, and the final states need two gaps for their labels.
    world.note("the program has finished");
    thread::sleep(Duration::from_secs(1));
    // Only a trace ends with the violation. The table shows the numbers instead.
    if outcome.is_anomaly() && world.is_recording() {
        world.fail(outcome.to_string());
    }
    world.note(&outcome.to_string());
    experiment::Outcome { cells: outcome.cells(), series: Vec::new() }
}
