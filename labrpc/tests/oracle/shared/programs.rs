//! Random programs of one thread. No step blocks for long, and none has more than one right result.

use std::fmt::Debug;
use std::time::Duration;

use labrpc::{Purpose, Stream};

use super::channel::{self, Receiver, Select, Sender, select, select_biased};
use super::sync::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
use super::time::Instant;
use super::{LONG, new_channel};

const STEPS: usize = 60;

/// The code of a step, and its result.
macro_rules! step {
    ($code:expr) => {
        format!("{} = {:?}", stringify!($code), $code)
    };
}

/// Runs the program of this seed, and describes each step with its result.
pub(crate) fn run(seed: u64) -> Vec<String> {
    let mutex = Mutex::new(0);
    let rwlock = RwLock::new(0);
    let mut program = Program {
        random: Stream::new(seed, Purpose::Workload, 0),
        senders: Vec::new(),
        receivers: Vec::new(),
        timers: vec![channel::never()],
        guards: Vec::new(),
    };
    let next = |number| match program.draw(12) {
        _ if program.senders.is_empty() || program.receivers.is_empty() => program.create(),
        0 => program.change_ends(),
        1..=3 => program.send(number),
        4 | 5 => program.receive(),
        6 | 7 => program.select(number),
        8 => program.timer(),
        9 => program.instants(),
        _ => program.lock(&mutex, &rwlock),
    };
    (0..STEPS).map(next).collect()
}

struct Program<'a> {
    random: Stream,
    senders: Vec<Sender<usize>>,
    receivers: Vec<Receiver<usize>>,
    timers: Vec<Receiver<Instant>>,
    guards: Vec<Box<dyn Debug + 'a>>,
}

impl<'a> Program<'a> {
    fn draw(&mut self, bound: usize) -> usize {
        self.random.below(bound as u64) as usize
    }

    fn limit(&mut self) -> Duration {
        Duration::from_micros(self.random.below(2))
    }

    fn sender(&mut self) -> Sender<usize> {
        self.random.pick(&self.senders).expect("there is one").clone()
    }

    fn receiver(&mut self) -> Receiver<usize> {
        self.random.pick(&self.receivers).expect("there is one").clone()
    }

    fn any_timer(&mut self) -> Receiver<Instant> {
        self.random.pick(&self.timers).expect("there is one").clone()
    }

    fn create(&mut self) -> String {
        let capacity = [None, Some(0), Some(1), Some(3)][self.draw(4)];
        let (sender, receiver) = new_channel(capacity);
        self.senders.push(sender);
        self.receivers.push(receiver);
        step!(capacity)
    }

    fn change_ends(&mut self) -> String {
        match self.draw(4) {
            0 => step!(self.senders.remove(0)),
            1 => step!(self.receivers.remove(0)),
            _ => self.create(),
        }
    }

    fn send(&mut self, message: usize) -> String {
        let sender = self.sender();
        let mut select = Select::new();
        select.send(&sender);
        match self.draw(7) {
            0 if select.try_ready().is_ok() => step!(sender.send(message)),
            1 => step!(sender.send_timeout(message, self.limit()).map_err(|error| error.is_timeout())),
            2 => step!(sender.send_deadline(message, Instant::now()).map_err(|error| error.into_inner())),
            3 => step!((sender.capacity(), sender.same_channel(&self.sender()))),
            4 => step!(select! { send(sender, message) -> sent => Some(sent), default => None }),
            // Without receivers, a bounded crossbeam channel keeps its messages. The README lists this difference.
            5 if sender.try_send(message).is_ok() => {
                step!((sender.len(), sender.is_empty(), sender.is_full()))
            }
            _ => step!(sender.try_send(message)),
        }
    }

    fn receive(&mut self) -> String {
        let receiver = self.receiver();
        match self.draw(9) {
            0 if !receiver.is_empty() => step!(receiver.recv()),
            1 => step!(receiver.recv_timeout(self.limit())),
            2 => step!(receiver.recv_deadline(Instant::now() + self.limit())),
            3 => step!(receiver.try_iter().collect::<Vec<_>>()),
            4 => step!(receiver.iter().take(receiver.len()).collect::<Vec<_>>()),
            5 => step!((receiver.len(), receiver.is_full(), receiver.capacity())),
            6 => step!(receiver.same_channel(&self.receiver())),
            7 => {
                step!(select! { recv(receiver) -> received => Some(received), default(self.limit()) => None })
            }
            _ => step!(receiver.try_recv()),
        }
    }

    fn select(&mut self, message: usize) -> String {
        let receiver = self.receiver();
        let timer = self.any_timer();
        let sender = self.sender();
        let mut select = Select::new_biased();
        let indices = [select.recv(&receiver), select.recv(&timer), select.send(&sender)];
        // Crossbeam's order is no longer that of the indices once an operation before the last has been removed.
        for &index in indices.iter().rev().take(self.draw(6).saturating_sub(2)) {
            select.remove(index);
        }
        let selected = match self.draw(8) {
            0 => return step!(select.try_ready()),
            1 => return step!(select.ready_timeout(self.limit())),
            2 => return step!(select.clone().ready_deadline(Instant::now())),
            3 => {
                return select_biased! {
                    send(sender, message) -> sent => step!(sent),
                    recv(timer) -> tick => step!(tick.is_ok()),
                    recv(receiver) -> received => step!(received),
                    default => "default".into(),
                };
            }
            4 if select.try_ready().is_ok() => Some(select.select()),
            5 => select.select_timeout(self.limit()).ok(),
            6 => select.select_deadline(Instant::now()).ok(),
            _ => select.try_select().ok(),
        };
        let Some(operation) = selected else { return "nothing is selected".into() };
        match operation.index() {
            0 => step!(operation.recv(&receiver)),
            1 => step!(operation.recv(&timer).is_ok()),
            _ => step!(operation.send(&sender, message)),
        }
    }

    fn timer(&mut self) -> String {
        let span = [Duration::ZERO, LONG, Duration::MAX][self.draw(3)];
        let timer = match self.draw(6) {
            0 => channel::after(span),
            1 => channel::at(Instant::now() + span.min(LONG)),
            2 => channel::tick(span),
            _ => self.any_timer(),
        };
        self.timers.push(timer.clone());
        match self.draw(5) {
            0 if !timer.is_empty() => step!(timer.recv().map(|due| due <= Instant::now())),
            1 => step!(timer.recv_timeout(if timer.is_empty() { Duration::ZERO } else { LONG }).err()),
            2 => step!(timer.try_recv().err()),
            _ => {
                step!((timer.len(), timer.is_full(), timer.capacity(), timer.same_channel(&self.any_timer())))
            }
        }
    }

    fn instants(&mut self) -> String {
        let base = Instant::now() + LONG;
        let mut other = base + self.limit();
        other -= self.limit();
        let span = [Duration::ZERO, LONG / 2, Duration::MAX][self.draw(3)];
        match self.draw(4) {
            0 => step!((other.duration_since(base), other.checked_duration_since(base), other - base)),
            1 => step!(other.checked_add(span).map(|later| later - base)),
            2 => step!(other.checked_sub(span).map(|earlier| base - earlier)),
            _ => step!((other.cmp(&base), other.elapsed())),
        }
    }

    fn lock(&mut self, mutex: &'a Mutex<usize>, rwlock: &'a RwLock<usize>) -> String {
        let limit = self.limit();
        let deadline = Instant::now() + limit;
        match self.draw(28) {
            0 if !mutex.is_locked() => step!(std::mem::replace(&mut *mutex.lock(), self.draw(9))),
            1 => step!(self.keep(mutex.try_lock())),
            2 => step!(self.keep(mutex.try_lock_for(limit))),
            3 => step!(self.keep(mutex.try_lock_until(deadline))),
            4 if !rwlock.is_locked() => step!(std::mem::replace(&mut *rwlock.write(), self.draw(9))),
            5 if !rwlock.is_locked() => step!(self.keep(Some(rwlock.read()))),
            6 if !rwlock.is_locked_exclusive() => step!(self.keep(Some(rwlock.read_recursive()))),
            7 => step!(self.keep(rwlock.try_read())),
            8 => step!(self.keep(rwlock.try_read_for(limit))),
            9 => step!(self.keep(rwlock.try_read_until(deadline))),
            10 => step!(self.keep(rwlock.try_read_recursive())),
            11 => step!(self.keep(rwlock.try_read_recursive_for(limit))),
            12 => step!(self.keep(rwlock.try_read_recursive_until(deadline))),
            13 => step!(self.keep(rwlock.try_write())),
            14 => step!(self.keep(rwlock.try_write_for(limit))),
            15 => step!(self.keep(rwlock.try_write_until(deadline))),
            16 => step!(self.keep(rwlock.try_write().map(RwLockWriteGuard::downgrade))),
            17 => step!(
                self.keep(rwlock.try_read().map(|guard| RwLockReadGuard::map(guard, std::slice::from_ref)))
            ),
            18 => step!(
                rwlock.try_write().map(|guard| RwLockWriteGuard::map(guard, std::slice::from_mut)[0] += 1)
            ),
            19 => {
                step!(self.keep(mutex.try_lock().map(|guard| MutexGuard::map(guard, std::slice::from_mut))))
            }
            _ => step!(self.guards.pop()),
        }
    }

    /// Holds a lock until a later step, and returns its value.
    fn keep(&mut self, guard: Option<impl Debug + 'a>) -> Option<&(dyn Debug + 'a)> {
        self.guards.push(Box::new(guard?));
        self.guards.last().map(Box::as_ref)
    }
}
