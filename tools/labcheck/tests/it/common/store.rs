//! A simulated key-value store and its clients. Its histories are linearizable unless a fault is injected.

use labcheck::{KvHistory, KvInput, KvOutcome, OpId, Operation};

use super::Rng;

/// The parameters of a run.
#[derive(Clone, Copy)]
pub(crate) struct Plan {
    pub(crate) clients: usize,
    /// On each turn, an idle client invokes an operation with probability 1/n. Higher values mean less concurrency.
    pub(crate) rests: usize,
    pub(crate) operations: usize,
    pub(crate) keys: usize,
    pub(crate) values: Values,
    /// The number of gets per ten operations.
    pub(crate) gets: usize,
    /// The number of puts per ten writes.
    pub(crate) puts: usize,
    /// Each operation has an unknown outcome with probability 1/n; 0 disables this.
    pub(crate) unknown: usize,
    /// Each operation fails with probability 1/n; 0 disables this.
    pub(crate) failed: usize,
    pub(crate) fault: Option<Fault>,
    /// If set, the fault occurs exactly once, near the end of the run.
    pub(crate) late_fault: bool,
}

/// The values that clients write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Values {
    /// Each value is written once and is distinguishable from all others.
    Unique,
    /// Like `Unique`, but the values repeat after the given number of operations.
    Restarting(usize),
    /// A few short, repeated values. Some are prefixes of others.
    Few,
}

/// A bug in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    DuplicateAppend,
    LostWrite,
    StaleRead,
    FutureRead,
    /// A get observes two writes in the wrong order.
    Reordered,
    /// Gets return arbitrary values.
    Random,
}

pub(crate) const FAULTS: [Fault; 6] = [
    Fault::DuplicateAppend,
    Fault::LostWrite,
    Fault::StaleRead,
    Fault::FutureRead,
    Fault::Reordered,
    Fault::Random,
];

impl Plan {
    /// A correct store with one key, unique values, and clients that are never idle.
    pub(crate) const CORRECT: Plan = Plan {
        clients: 5,
        rests: 1,
        operations: 0,
        keys: 1,
        values: Values::Unique,
        gets: 5,
        puts: 2,
        unknown: 0,
        failed: 0,
        fault: None,
        late_fault: false,
    };
}

/// An operation in progress.
struct Running {
    id: OpId,
    request: Request,
    /// The value that a get read when it was executed.
    found: Option<String>,
    is_executed: bool,
    is_unknown: bool,
    is_failed: bool,
}

#[derive(Clone)]
struct Request {
    key: usize,
    input: KvInput,
}

struct Store<'a> {
    rng: &'a mut Rng,
    plan: Plan,
    history: KvHistory,
    /// Every value that each key has held, ending with the current one.
    held: Vec<Vec<String>>,
    written: Vec<String>,
    /// Operations with an unknown outcome that may still take effect.
    lost: Vec<Running>,
    has_struck: bool,
    /// The write that a get observed too early. It is invoked next.
    promised: Option<Request>,
}

/// Simulates a store, interleaving invocations, executions and responses at random.
pub(crate) fn run(rng: &mut Rng, plan: Plan) -> KvHistory {
    let mut store = Store {
        rng,
        plan,
        history: KvHistory::new(),
        held: vec![vec![String::new()]; plan.keys],
        written: Vec::new(),
        lost: Vec::new(),
        has_struck: false,
        promised: None,
    };
    let mut running: Vec<Option<Running>> = (0..plan.clients).map(|_| None).collect();
    while store.history.len() < plan.operations || running.iter().any(Option::is_some) {
        let client = store.rng.below(plan.clients);
        running[client] = match running[client].take() {
            None if store.history.len() < plan.operations && store.rng.one_in(plan.rests) => {
                Some(store.invoke(client))
            }
            None => None,
            Some(operation) => store.proceed(operation),
        };
        if store.rng.one_in(8) && !store.lost.is_empty() {
            let index = store.rng.below(store.lost.len());
            let mut operation = store.lost.swap_remove(index);
            store.execute(&mut operation);
        }
    }
    store.history
}

/// Converts the operations on a key into the search's input format, excluding failed ones.
pub(crate) fn operations_on<'a>(
    history: &'a KvHistory,
    key: &str,
) -> Vec<Operation<KvInput<&'a str>, &'a str>> {
    let mut operations = Vec::new();
    for operation in history.operations().filter(|operation| operation.key == key) {
        let input = match &operation.input {
            KvInput::Get => KvInput::Get,
            KvInput::Put(value) => KvInput::Put(value.as_str()),
            KvInput::Append(value) => KvInput::Append(value.as_str()),
        };
        let response = match &operation.outcome {
            KvOutcome::Failed => continue,
            KvOutcome::Ok(value) => {
                operation.response.map(|event| (event, value.as_deref().unwrap_or_default()))
            }
            KvOutcome::Open | KvOutcome::Unknown => None,
        };
        operations.push(Operation { input, invocation: operation.invocation, response });
    }
    operations
}

impl Store<'_> {
    fn invoke(&mut self, client: usize) -> Running {
        let request = self.promised.take().unwrap_or_else(|| self.choose(client));
        let is_unknown = self.plan.unknown > 0 && self.rng.one_in(self.plan.unknown);
        let is_failed = !is_unknown && self.plan.failed > 0 && self.rng.one_in(self.plan.failed);
        let id = self.history.invoke(client as u64, &request.key.to_string(), request.input.clone());
        Running { id, request, found: None, is_executed: false, is_unknown, is_failed }
    }

    fn choose(&mut self, client: usize) -> Request {
        let key = self.rng.below(self.plan.keys);
        if self.rng.below(10) < self.plan.gets {
            return Request { key, input: KvInput::Get };
        }
        let value = self.value(client);
        self.written.push(value.clone());
        let is_put = self.rng.below(10) < self.plan.puts;
        Request { key, input: if is_put { KvInput::Put(value) } else { KvInput::Append(value) } }
    }

    fn value(&mut self, client: usize) -> String {
        let number = self.history.len();
        match self.plan.values {
            Values::Unique => format!("x {client} {number} y"),
            Values::Restarting(period) => format!("x {client} {} y", number % period),
            Values::Few => (*self.rng.pick(&["a", "b", "ab", "a", "b", ""])).to_owned(),
        }
    }

    /// Advances an operation by one step. Returns `None` once it has finished.
    fn proceed(&mut self, mut operation: Running) -> Option<Running> {
        if operation.is_unknown {
            if self.rng.one_in(2) {
                self.history.unknown(operation.id);
            }
            self.lost.push(operation);
            return None;
        }
        if operation.is_failed {
            self.history.fail(operation.id);
            return None;
        }
        if !operation.is_executed {
            self.execute(&mut operation);
            return Some(operation);
        }
        self.history.ok(operation.id, operation.found);
        None
    }

    fn execute(&mut self, operation: &mut Running) {
        operation.is_executed = true;
        let Request { key, input } = &operation.request;
        let fault = self
            .plan
            .fault
            .filter(|_| if self.plan.late_fault { self.strikes_late(input) } else { self.rng.one_in(2) });
        let mut state = self.held[*key].last().cloned().unwrap_or_default();
        match input {
            KvInput::Get => {
                operation.found = Some(self.read(*key, fault, state));
                return;
            }
            _ if fault == Some(Fault::LostWrite) => return,
            KvInput::Put(value) => state.clone_from(value),
            KvInput::Append(value) => {
                state.push_str(value);
                if fault == Some(Fault::DuplicateAppend) {
                    state.push_str(value);
                }
            }
        }
        self.held[*key].push(state);
    }

    fn read(&mut self, key: usize, fault: Option<Fault>, state: String) -> String {
        match fault {
            Some(Fault::StaleRead) if self.plan.late_fault => {
                self.held[key][self.held[key].len() / 2].clone()
            }
            Some(Fault::StaleRead) => self.rng.pick(&self.held[key]).clone(),
            Some(Fault::FutureRead) => {
                let value = format!("x f {} y", self.history.len());
                self.promised = Some(Request { key, input: KvInput::Append(value.clone()) });
                state + &value
            }
            Some(Fault::Reordered) => {
                let mut writes: Vec<&str> = state.split_inclusive('y').collect();
                if writes.len() > 1 {
                    let index = self.rng.below(writes.len() - 1);
                    writes.swap(index, index + 1);
                }
                writes.concat()
            }
            Some(Fault::Random) => {
                let mut value = String::new();
                while !self.written.is_empty() && !self.rng.one_in(3) {
                    value.push_str(self.rng.pick::<String>(&self.written));
                }
                value
            }
            _ => state,
        }
    }

    /// Returns true if a late fault occurs now. Write faults affect puts and appends; all others affect gets.
    fn strikes_late(&mut self, input: &KvInput) -> bool {
        let strikes_gets = !matches!(self.plan.fault, Some(Fault::DuplicateAppend | Fault::LostWrite));
        let is_near_the_end = self.history.len() * 5 > self.plan.operations * 4;
        let strikes = !self.has_struck && is_near_the_end && strikes_gets == (*input == KvInput::Get);
        self.has_struck |= strikes;
        strikes
    }
}
