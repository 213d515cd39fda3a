//! Runs one case of the table: a sender and a receiver, on a thread each.

use std::time::Duration;

use super::channel::{Receiver, Select, Sender, after, select};
use super::time::Instant;
use super::{LONG, new_channel, thread};
use crate::table::{Case, Way};

/// Describes what happens in a case. `settle` returns once every other thread has blocked or ended.
pub(crate) fn run(case: Case, settle: fn()) -> Vec<String> {
    let (sender, receiver) = new_channel(case.capacity);
    if case.has_message {
        sender.send(1).expect("it has room");
    }
    // These keep the channel connected when a thread ends.
    let spare_sender = (case.send != Way::Disconnect).then(|| sender.clone());
    let spare_receiver = (case.receive != Way::Disconnect).then(|| receiver.clone());
    let mut sides: [Box<dyn FnOnce() -> String + Send>; 2] =
        [Box::new(move || send(case.send, sender)), Box::new(move || receive(case.receive, receiver))];
    if !case.is_sender_first {
        sides.reverse();
    }
    let mut threads = Vec::new();
    let mut seen = Vec::new();
    for side in sides {
        threads.push(thread::spawn(side));
        settle();
        let ended: Vec<bool> = threads.iter().map(|thread| thread.is_finished()).collect();
        seen.push(format!("ended {ended:?}, length {:?}", spare_receiver.as_ref().map(Receiver::len)));
    }
    if !case.is_sender_first {
        threads.reverse();
    }
    if !threads[1].is_finished() {
        seen.push(format!("releases the receiver: {:?}", spare_sender.as_ref().map(|sender| sender.send(3))));
        settle();
    }
    if !threads[0].is_finished() {
        seen.push(format!("releases the sender: {:?}", spare_receiver.as_ref().map(Receiver::recv)));
        settle();
    }
    drop(spare_sender);
    for thread in threads {
        seen.push(thread.join().expect("it does not panic"));
    }
    seen.push(format!("left {:?}", spare_receiver.map(|receiver| receiver.into_iter().collect::<Vec<_>>())));
    seen
}

fn send(way: Way, sender: Sender<u32>) -> String {
    let mut select = Select::new();
    select.send(&sender);
    let timed = |limit| sender.send_timeout(2, limit).map_err(|error| error.is_timeout());
    match way {
        Way::Blocking => format!("{:?}", sender.send(2)),
        Way::Try => format!("{:?}", sender.try_send(2)),
        Way::ZeroTimeout => format!("{:?}", timed(Duration::ZERO)),
        Way::Timeout => format!("{:?}", timed(LONG)),
        Way::Deadline => format!("{:?}", sender.send_deadline(2, Instant::now() + LONG)),
        Way::Macro => select! {
            send(sender, 2) -> result => format!("{result:?}"),
            recv(after(LONG)) -> _ => "timer".into(),
        },
        Way::MacroWithDefault => select! {
            send(sender, 2) -> result => format!("{result:?}"),
            default => "default".into(),
        },
        Way::MacroWithTimeout => select! {
            send(sender, 2) -> result => format!("{result:?}"),
            default(LONG) => "default".into(),
        },
        Way::Select => format!("{:?}", select.select().send(&sender, 2)),
        Way::Ready => format!("{:?}", (select.ready(), sender.try_send(2))),
        Way::ReadyWithTimeout => format!("{:?}", (select.ready_timeout(LONG), sender.send(2))),
        Way::TryReady => format!("{:?}", select.try_ready()),
        Way::Disconnect => "dropped".into(),
    }
}

fn receive(way: Way, receiver: Receiver<u32>) -> String {
    let mut select = Select::new();
    select.recv(&receiver);
    match way {
        Way::Blocking => format!("{:?}", receiver.recv()),
        Way::Try => format!("{:?}", receiver.try_recv()),
        Way::ZeroTimeout => format!("{:?}", receiver.recv_timeout(Duration::ZERO)),
        Way::Timeout => format!("{:?}", receiver.recv_timeout(LONG)),
        Way::Deadline => format!("{:?}", receiver.recv_deadline(Instant::now() + LONG)),
        Way::Macro => select! {
            recv(receiver) -> result => format!("{result:?}"),
            recv(after(LONG)) -> _ => "timer".into(),
        },
        Way::MacroWithDefault => select! {
            recv(receiver) -> result => format!("{result:?}"),
            default => "default".into(),
        },
        Way::MacroWithTimeout => select! {
            recv(receiver) -> result => format!("{result:?}"),
            default(LONG) => "default".into(),
        },
        Way::Select => format!("{:?}", select.select().recv(&receiver)),
        Way::Ready => format!("{:?}", (select.ready(), receiver.try_recv())),
        Way::ReadyWithTimeout => format!("{:?}", (select.ready_timeout(LONG), receiver.iter().next())),
        Way::TryReady => format!("{:?}", select.try_ready()),
        Way::Disconnect => "dropped".into(),
    }
}
