//! Compares both engines with a brute-force checker on many small histories.

use labcheck::{
    Anomaly, KvHistory, KvInput, KvModel, KvOutcome, KvWitness, Limits, Operation, RegisterInput,
    RegisterModel, Verdict, check_kv, check_kv_within, check_model,
};

use crate::common::brute::{is_kv_linearizable, is_register_linearizable};
use crate::common::store::{FAULTS, Plan, Values};
use crate::common::{RegisterOperation, Rng, store};

/// With a step limit of 0, only engine A can decide.
const NO_SEARCH: Limits = Limits { steps: 0, bytes: 0 };

/// How often each verdict was reached.
#[derive(Debug, Default)]
struct Counts {
    linearizable: usize,
    illegal: usize,
    by_engine_a: usize,
}

impl Counts {
    fn add<W>(&mut self, verdict: &Verdict<W>) {
        self.linearizable += usize::from(verdict.is_linearizable());
        self.illegal += usize::from(verdict.is_illegal());
    }

    /// The test would prove little if nearly all cases had the same verdict.
    fn assert_both_are_frequent(&self) {
        println!("{self:?}");
        let all = self.linearizable + self.illegal;
        assert!(self.linearizable * 10 > all && self.illegal * 10 > all, "{self:?}");
    }
}

#[test]
fn both_engines_agree_with_trying_every_order_where_values_are_unique() {
    let counts = compare_all(160_000, Values::Unique);
    assert_eq!(counts.by_engine_a, counts.linearizable + counts.illegal);
}

#[test]
fn engine_b_agrees_with_trying_every_order_where_values_repeat() {
    compare_all(80_000, Values::Few);
}

/// These histories are too long and too concurrent for brute force.
#[test]
fn both_engines_agree_on_longer_histories() {
    let mut counts = Counts::default();
    for seed in 0..8_000 {
        let mut rng = Rng::new(seed);
        let plan = Plan {
            clients: 2 + rng.below(5),
            operations: 30 + rng.below(50),
            late_fault: true,
            ..plan(&mut rng, Values::Unique)
        };
        let history = store::run(&mut rng, plan);
        let verdict = check_kv(&history);
        assert!(!verdict.is_undecided(), "seed {seed}: {verdict:?}");
        // Some of them are too hard for a search.
        let Some(expected) = search(&history, Limits { steps: 20_000, ..Limits::default() }) else {
            continue;
        };
        assert_eq!(verdict.is_linearizable(), expected, "seed {seed}: {verdict:?} {history:#?}");
        counts.add(&verdict);
    }
    counts.assert_both_are_frequent();
    assert!(counts.linearizable + counts.illegal > 6_000, "{counts:?}");
}

#[test]
fn engine_b_agrees_with_trying_every_order_on_registers() {
    let mut counts = Counts::default();
    for seed in 0..80_000 {
        let history = register_history(&mut Rng::new(seed));
        let verdict = check_model(&history, &RegisterModel, Limits::default());
        assert_eq!(
            verdict.is_linearizable(),
            is_register_linearizable(&history),
            "seed {seed}: {history:#?}"
        );
        assert!(!verdict.is_undecided(), "seed {seed}");
        if let Some(witness) = verdict.witness() {
            // A witness must remain a proof when all other reads are removed and all writes are kept.
            let mut rest = history.clone();
            let mut indices = 0..;
            rest.retain(|operation| {
                let is_named = indices.next().is_some_and(|index| witness.operations.contains(&index));
                is_named || operation.input != RegisterInput::Read
            });
            assert!(!is_register_linearizable(&rest), "seed {seed}: {witness:?}");
        }
        counts.add(&verdict);
    }
    counts.assert_both_are_frequent();
}

fn plan(rng: &mut Rng, values: Values) -> Plan {
    Plan {
        clients: 1 + rng.below(4),
        rests: 1 + rng.below(3),
        operations: 3 + rng.below(7),
        keys: if rng.one_in(8) { 2 } else { 1 },
        values,
        gets: *rng.pick(&[3, 5, 7]),
        puts: *rng.pick(&[0, 3, 6, 10]),
        unknown: *rng.pick(&[0, 4, 8]),
        failed: *rng.pick(&[0, 0, 6]),
        fault: (!rng.one_in(6)).then(|| *rng.pick(&FAULTS)),
        late_fault: false,
    }
}

/// Compares the verdicts on one history per seed.
fn compare_all(seeds: u64, values: Values) -> Counts {
    let mut counts = Counts::default();
    for seed in 0..seeds {
        let mut rng = Rng::new(seed);
        let plan = plan(&mut rng, values);
        compare(&store::run(&mut rng, plan), seed, &mut counts);
    }
    counts.assert_both_are_frequent();
    counts
}

fn compare(history: &KvHistory, seed: u64, counts: &mut Counts) {
    let expected = is_kv_linearizable(history);
    let verdict = check_kv(history);
    assert!(!verdict.is_undecided(), "seed {seed}: {verdict:?}");
    assert_eq!(verdict.is_linearizable(), expected, "seed {seed}: {verdict:?} {history:#?}");
    let by_engine_a = check_kv_within(history, NO_SEARCH);
    assert!(by_engine_a.is_undecided() || by_engine_a.is_linearizable() == expected, "seed {seed}");
    assert_eq!(search(history, Limits::default()), Some(expected), "seed {seed}: {history:#?}");
    counts.by_engine_a += usize::from(!by_engine_a.is_undecided());
    counts.add(&verdict);
    if let Some(witness) = verdict.witness() {
        assert_witness_is_enough(history, witness, seed);
    }
}

/// The witness must be small and confined to one key, and the history must stay illegal without the other gets.
fn assert_witness_is_enough(history: &KvHistory, witness: &KvWitness, seed: u64) {
    let range = match witness.anomaly {
        Anomaly::NeverWritten => 1..=1,
        Anomaly::NoOrder | Anomaly::StaleRead => 1..=9,
        // The witness includes every write of the value.
        Anomaly::DuplicateAppend => 2..=9,
        Anomaly::Interleaved => 2..=6,
        _ => 2..=4,
    };
    assert!(range.contains(&witness.operations.len()), "seed {seed}: {witness:?} {history:#?}");
    for &id in &witness.operations {
        let operation = history.get(id).expect("the witness belongs to this history");
        assert_eq!(operation.key, witness.key, "seed {seed}");
    }
    let rest = without_other_gets(history, witness);
    assert!(!is_kv_linearizable(&rest), "seed {seed}: {witness:?} is not enough: {history:#?}");
}

fn without_other_gets(history: &KvHistory, witness: &KvWitness) -> KvHistory {
    let operations: Vec<_> = history.operations().collect();
    let mut events = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        let is_named = witness.operations.iter().any(|id| id.number() == index + 1);
        if operation.input != KvInput::Get || is_named {
            events.push((operation.invocation, index));
            events.extend(operation.response.map(|event| (event, index)));
        }
    }
    events.sort_unstable();
    let mut ids = vec![None; operations.len()];
    let mut rest = KvHistory::new();
    for (_, index) in events {
        let operation = operations[index];
        let Some(id) = ids[index] else {
            ids[index] = Some(rest.invoke(operation.client, &operation.key, operation.input.clone()));
            continue;
        };
        match &operation.outcome {
            KvOutcome::Ok(value) => rest.ok(id, value.clone()),
            KvOutcome::Failed => rest.fail(id),
            KvOutcome::Open | KvOutcome::Unknown => rest.unknown(id),
        }
    }
    rest
}

/// Returns whether engine B finds every key linearizable, or `None` if it reaches no verdict.
fn search(history: &KvHistory, limits: Limits) -> Option<bool> {
    let mut is_linearizable = true;
    for key in ["0", "1"] {
        match check_model(&store::operations_on(history, key), &KvModel::default(), limits) {
            Verdict::Linearizable => {}
            Verdict::Illegal(_) => is_linearizable = false,
            Verdict::Undecided(_) => return None,
        }
    }
    Some(is_linearizable)
}

/// Generates a register history. In some histories, reads return arbitrary values. Events may share a timestamp.
fn register_history(rng: &mut Rng) -> Vec<RegisterOperation> {
    let (mut time, mut value, mut history) = (0, None, Vec::new());
    let count = 2 + rng.below(7);
    let (is_faulty, width) = (!rng.one_in(3), 1 + rng.below(6));
    for _ in 0..count {
        let invocation = time;
        let input = match rng.below(10) {
            0..4 => RegisterInput::Read,
            4..7 => RegisterInput::Write(rng.below(3) as i64),
            _ => RegisterInput::Cas(rng.below(3) as i64, rng.below(3) as i64),
        };
        time += rng.below(3) as u64;
        let is_unknown = rng.one_in(6);
        let mut output = None;
        match input {
            _ if is_unknown && rng.one_in(2) => {}
            RegisterInput::Read if is_faulty && rng.one_in(3) => {
                output = (!rng.one_in(4)).then(|| rng.below(3) as i64);
            }
            RegisterInput::Read => output = value,
            RegisterInput::Write(new) => value = Some(new),
            RegisterInput::Cas(old, new) if value == Some(old) => value = Some(new),
            // The compare-and-set failed, so it is omitted from the history. A faulty register may report success.
            RegisterInput::Cas(..) if !is_faulty || !rng.one_in(4) => continue,
            RegisterInput::Cas(..) => {}
        }
        let response = invocation + rng.below(width * 3) as u64;
        history.push(Operation { input, invocation, response: (!is_unknown).then_some((response, output)) });
    }
    history
}
