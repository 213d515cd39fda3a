//! Checks what the chapter says about each program.

use std::time::Duration;

use labrpc::{Config, Effect, InFlight, Kinds, Leg, LinkRule, Links, Moment, NodeId, Request, World, thread};

use super::support::{OUTAGE, Outcome, TIMEOUT, on_requests};
use super::{EXPERIMENTS, half_message, notification, outbox, saga, tcc, two_phase, write_skew};
use crate::experiment::test_seeds;
use crate::record::record;

/// Runs a program on each seed, and checks a claim about its outcome.
#[track_caller]
fn assert_always<O: Outcome + Send + 'static>(
    program: impl Fn(&World) -> O + Clone + Send + 'static,
    claim: impl Fn(&O) -> bool,
) {
    for seed in test_seeds() {
        let program = program.clone();
        match labrpc::run(&Config::new(seed), move |world| program(&world)).outcome {
            Ok(outcome) => assert!(claim(&outcome), "seed {seed}: {outcome}"),
            Err(failure) => panic!("seed {seed}: {failure}"),
        }
    }
}

/// A crash at a node's `nth` send or save.
#[derive(Clone)]
struct Crash(Moment, u32, InFlight);

impl Crash {
    /// Every crash point of a node that sends and saves this many times.
    fn all(sends: u32, saves: u32) -> Vec<Crash> {
        let sent = |nth| [InFlight::Lost, InFlight::Delivered].map(|fate| Crash(Moment::SentAny, nth, fate));
        let saved = |nth| [Moment::BeforeSave, Moment::AfterSave].map(|at| Crash(at, nth, InFlight::Lost));
        (1..=sends).flat_map(sent).chain((1..=saves).flat_map(saved)).collect()
    }

    /// Runs a program with this crash as its fault, and checks that the crash happened.
    fn during<O>(&self, world: &World, program: impl FnOnce(&mut dyn FnMut(NodeId)) -> O) -> O {
        let mut victim = None;
        let outcome = program(&mut |node| {
            world.crash_at(node, self.0.clone(), self.1, self.2);
            victim = Some(node);
        });
        assert_eq!(victim.map(|node| world.incarnation(node)), Some(2), "{:?} {}", self.0, self.1);
        outcome
    }
}

/// Applies a rule for a limited time.
fn temporarily(world: &World, rule: LinkRule, span: Duration) {
    let (rule, world) = (world.add_rule(rule), world.clone());
    thread::spawn(move || {
        thread::sleep(span);
        world.remove_rule(rule);
    });
}

fn on_replies<R: Request>(effect: Effect) -> LinkRule {
    LinkRule { links: Links::All, kinds: Kinds::Only(R::KIND), leg: Some(Leg::Reply), effect }
}

#[test]
fn a_participant_in_doubt_blocks_until_the_coordinator_is_back() {
    assert_always(
        |world| two_phase::run(world, two_phase::Design::Wait),
        |outcome| outcome.balances == [70, 130] && outcome.blocked > OUTAGE - TIMEOUT,
    );
}

#[test]
fn a_participant_that_times_out_breaks_atomicity() {
    assert_always(
        |world| two_phase::run(world, two_phase::Design::AbortOnTimeout),
        |outcome| outcome.balances == [70, 100] && outcome.blocked < OUTAGE / 2,
    );
}

#[test]
fn two_phase_commit_commits_exactly_if_the_decision_was_saved() {
    for crash in Crash::all(4, 2) {
        let is_decided = matches!(crash, Crash(Moment::SentAny, 3.., _) | Crash(Moment::AfterSave, 2, _));
        assert_always(
            move |world| {
                crash.during(world, |fault| two_phase::run_with(world, two_phase::Design::Wait, fault))
            },
            |outcome| outcome.balances == if is_decided { [70, 130] } else { [100, 100] },
        );
    }
}

#[test]
fn a_late_try_reserves_forever_unless_the_cancel_was_recorded() {
    for (design, free, reserved) in
        [(tcc::Design::IgnoreEarlyCancel, 70, 30), (tcc::Design::RecordEarlyCancel, 100, 0)]
    {
        assert_always(
            move |world| tcc::run(world, design),
            |outcome| outcome.free == [100, free] && outcome.reserved == [0, reserved],
        );
    }
}

#[test]
fn an_unanswered_confirm_is_retried_and_takes_effect_once() {
    for rule in [
        on_requests::<tcc::Confirm>(Links::All, Effect::Lose(1.0)),
        on_replies::<tcc::Confirm>(Effect::Lose(1.0)),
    ] {
        assert_always(
            move |world| {
                tcc::run_with(world, tcc::Design::RecordEarlyCancel, |_| {
                    temporarily(world, rule.clone(), OUTAGE)
                })
            },
            |outcome| outcome.free == [99, 70] && outcome.reserved == [0, 0],
        );
    }
}

#[test]
fn a_saga_shows_its_intermediate_state_however_it_ends() {
    for (payee, balances) in [(saga::Payee::Open, [70, 130]), (saga::Payee::Closed, [100, 100])] {
        assert_always(
            move |world| saga::run(world, payee),
            |outcome| outcome.audited == [70, 100] && outcome.balances == balances,
        );
    }
}

#[test]
fn a_saga_completes_or_compensates_wherever_its_orchestrator_crashes() {
    for (payee, steps, end) in [(saga::Payee::Open, 2, [70, 130]), (saga::Payee::Closed, 3, [100, 100])] {
        for crash in Crash::all(steps, steps + 1) {
            let has_begun = !matches!(crash, Crash(Moment::BeforeSave, 1, _));
            assert_always(
                move |world| crash.during(world, |fault| saga::run_with(world, payee, fault)),
                |outcome| outcome.balances == if has_begun { end } else { [100, 100] },
            );
        }
    }
}

#[test]
fn only_an_outbox_with_an_idempotent_consumer_ships_each_order_once() {
    let expected: [(_, &[u32], &[u32]); 4] = [
        (outbox::Design::WriteThenSend, &[1, 2], &[2]),
        (outbox::Design::SendThenWrite, &[], &[2]),
        (outbox::Design::Outbox, &[1, 2], &[1, 2, 2]),
        (outbox::Design::IdempotentOutbox, &[1, 2], &[1, 2]),
    ];
    for (design, orders, parcels) in expected {
        assert_always(
            move |world| outbox::run(world, design),
            |outcome| outcome.orders == orders && outcome.parcels == parcels,
        );
    }
}

#[test]
fn a_half_message_is_stuck_without_the_status_check() {
    for (design, parcels) in [(half_message::Design::NoCheck, 0), (half_message::Design::StatusCheck, 1)] {
        assert_always(
            move |world| half_message::run(world, design),
            |outcome| outcome.orders == [1] && outcome.parcels.len() == parcels,
        );
    }
}

#[test]
fn a_half_message_is_delivered_exactly_if_the_order_was_saved() {
    let design = half_message::Design::StatusCheck;
    for crash in Crash::all(2, 1) {
        let is_saved = matches!(crash, Crash(Moment::SentAny, 2, _) | Crash(Moment::AfterSave, ..));
        assert_always(
            move |world| crash.during(world, |fault| half_message::run_with(world, design, fault)),
            |outcome| outcome.orders.len() == usize::from(is_saved) && outcome.parcels == outcome.orders,
        );
    }
}

#[test]
fn a_status_check_that_finds_no_order_prevents_a_late_one() {
    let slow_shop = |world: &World| {
        half_message::run_with(world, half_message::Design::StatusCheck, |_| {
            temporarily(world, on_replies::<half_message::Half>(Effect::Lose(1.0)), OUTAGE);
        })
    };
    assert_always(slow_shop, |outcome| outcome.orders.is_empty() && outcome.parcels.is_empty());
}

#[test]
fn the_broker_discards_a_message_whose_checks_all_go_unanswered() {
    let unreachable_shop = |world: &World| {
        half_message::run_with(world, half_message::Design::StatusCheck, |shop| {
            world.crash_at(shop, Moment::AfterSave, 1, InFlight::Lost);
            temporarily(
                world,
                on_requests::<half_message::Check>(Links::All, Effect::Lose(1.0)),
                Duration::from_secs(100),
            );
        })
    };
    assert_always(unreachable_shop, |outcome| outcome.orders == [1] && outcome.parcels.is_empty());
}

#[test]
fn after_a_long_outage_only_a_query_finds_the_payment() {
    use notification::{Design, Payment};
    for (design, shop) in [(Design::NotifyOnly, Payment::Unpaid), (Design::Query, Payment::Paid)] {
        assert_always(
            move |world| notification::run(world, design),
            |outcome| outcome.bank == Payment::Paid && outcome.shop == shop,
        );
    }
}

#[test]
fn retried_notifications_outlast_a_short_outage() {
    let short_outage = |world: &World| {
        notification::run_with(world, notification::Design::NotifyOnly, |shop| {
            temporarily(
                world,
                on_requests::<notification::Notify>(Links::To(shop), Effect::Lose(1.0)),
                OUTAGE / 2,
            );
        })
    };
    assert_always(short_outage, |outcome| outcome.shop == notification::Payment::Paid);
}

#[test]
fn snapshot_isolation_allows_write_skew_but_no_lost_update() {
    use write_skew::{Design, X, Y};
    for (design, rows, withdrawals, balances) in [
        (Design::SnapshotIsolation, [X, Y], 2, [-30, -30]),
        (Design::SnapshotIsolation, [X, X], 1, [-30, 50]),
        (Design::ValidateReads, [X, Y], 1, [50, -30]),
    ] {
        assert_always(
            move |world| write_skew::run_with(world, design, rows),
            |outcome| outcome.withdrawals == withdrawals && outcome.balances == balances,
        );
    }
}

#[test]
fn only_the_runs_without_an_anomaly_pass() {
    let passing = EXPERIMENTS.iter().flat_map(|one| {
        one.designs
            .iter()
            .filter(|(name, program)| record(name, *program, &one.defaults(), 1).verdict.is_none())
    });
    assert_eq!(
        Vec::from_iter(passing.map(|(name, _)| *name)),
        [
            "2pc-blocks",
            "tcc-fence",
            "outbox-idempotent",
            "half-message-check",
            "notify-query",
            "validate-reads"
        ]
    );
}

#[test]
fn the_outbox_table_counts_missing_and_extra_parcels() {
    let outbox = EXPERIMENTS.iter().find(|one| one.name == "outbox").unwrap();
    let cells = |design| outbox.cells(design, &outbox.defaults(), 1, ["missing parcels", "extra parcels"]);
    let rows = Vec::from_iter(outbox.designs.iter().map(|(design, _)| cells(design)));
    assert_eq!(rows, [[1.0, 0.0], [0.0, 1.0], [0.0, 1.0], [0.0, 0.0]]);
}
