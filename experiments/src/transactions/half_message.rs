//! A transactional message, as in RocketMQ. The shop sends a half message, saves the order, and then tells the broker
//! to deliver or discard the message.

use std::time::Duration;

use labrpc::{InFlight, NodeId, World, thread};
use serde::{Deserialize, Serialize};

use super::database::Database;
use super::depot::{self, Outcome, Ship};
use super::support::{Ack, OBSERVATION, Server, add_nodes, call, crash_on_sending, display_as_debug, retry};
use crate::support::requests;

const ORDER: u32 = 1;

/// How long the broker waits before each status check.
const CHECK_INTERVAL: Duration = Duration::from_secs(6);

/// After this many unanswered checks, the broker discards the message. This is RocketMQ's default.
const CHECKS_MAX: usize = 15;

/// What the broker does about a half message whose outcome it is not told.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Design {
    NoCheck,
    StatusCheck,
}

requests! {
    /// Stores the message for this order without delivering it.
    pub(super) Half(u32) -> Ack;
    Commit -> Ack;
    Rollback -> Ack;
    /// Asks the shop for the outcome of its local transaction.
    pub(super) Check -> Order;
}

/// The shop's database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) enum Order {
    #[default]
    Empty,
    Placed,
    Aborted,
}

/// The broker's database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
enum Message {
    #[default]
    Empty,
    Half(u32),
    Ready(u32),
    Delivered,
    Discarded,
}

display_as_debug!(Order);
display_as_debug!(Message);

impl Order {
    /// The first decision wins. A check that finds no order aborts it, or a slow shop could still place it after the
    /// broker has discarded the message.
    fn decide(&mut self, proposed: Order) -> Order {
        if *self == Order::Empty {
            *self = proposed;
        }
        *self
    }
}

impl Message {
    fn store(&mut self, Half(order): Half) -> Ack {
        if *self == Message::Empty {
            *self = Message::Half(order);
        }
        Ack
    }

    fn resolve(&mut self, commits: bool) -> Ack {
        if let Message::Half(order) = *self {
            *self = if commits { Message::Ready(order) } else { Message::Discarded };
        }
        Ack
    }
}

fn place(order: &Database<Order>, broker: NodeId) {
    retry(broker, Half(ORDER));
    match order.transact(|order| order.decide(Order::Placed)) {
        Order::Placed => retry(broker, Commit),
        _ => retry(broker, Rollback),
    };
}

fn check(message: &Database<Message>, shop: NodeId) {
    let is_half = |message: &Message| matches!(message, Message::Half(_));
    message.wait_until(is_half);
    for _ in 0..CHECKS_MAX {
        thread::sleep(CHECK_INTERVAL);
        if !is_half(&message.read()) {
            return;
        }
        if let Some(order) = call(shop, Check) {
            message.transact(|message| message.resolve(order == Order::Placed));
        }
    }
    message.transact(|message| message.resolve(false));
}

fn deliver(message: &Database<Message>, depot: NodeId) {
    if let Message::Ready(order) = message.wait_until(|message| matches!(message, Message::Ready(_))) {
        retry(depot, Ship(order));
        message.write(Message::Delivered);
    }
}

/// The shop crashes after it has saved the order, and its Commit is lost.
pub(super) fn run(world: &World, design: Design) -> Outcome {
    run_with(world, design, |shop| crash_on_sending::<Commit>(world, shop, 1, InFlight::Lost))
}

pub(super) fn run_with(world: &World, design: Design, fault: impl FnOnce(NodeId)) -> Outcome {
    let [producer, broker, consumer] = add_nodes(world, ["shop", "broker", "depot"]);
    let depot = depot::start(world, consumer, true);
    let shop = Server::start(world, producer, |order: Database<Order>| {
        order.serve(|order, Check| order.decide(Order::Aborted))
    });
    Server::start(world, broker, move |message: Database<Message>| {
        let (checked, delivered) = (message.clone(), message.clone());
        if design == Design::StatusCheck {
            thread::spawn(move || check(&checked, producer));
        }
        thread::spawn(move || deliver(&delivered, consumer));
        (message.serve(Message::store))
            .and(message.serve(|message, Commit| message.resolve(true)))
            .and(message.serve(|message, Rollback| message.resolve(false)))
    });
    fault(producer);
    shop.begin(move |order| place(&order, broker));
    thread::sleep(OBSERVATION);
    let orders = Vec::from_iter((shop.saved() == Order::Placed).then_some(ORDER));
    Outcome { orders, parcels: depot.saved().0 }
}
