//! A shop must save each order and tell the depot about it. It does so in two separate steps, or through a
//! transactional outbox. A broker between the two would change nothing, so the shop calls the depot directly.

use std::collections::VecDeque;
use std::fmt::{self, Display};

use labrpc::{Handlers, InFlight, NodeId, World, thread};
use serde::{Deserialize, Serialize};

use super::database::Database;
use super::depot::{self, Outcome, Ship};
use super::support::{OBSERVATION, OUTAGE, RESTART_DELAY, Server, add_nodes, crash_on_sending, retry};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Design {
    WriteThenSend,
    SendThenWrite,
    Outbox,
    /// An outbox, and a depot that ignores duplicates.
    IdempotentOutbox,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Shop {
    orders: Vec<u32>,
    /// The messages that the depot has not acknowledged, oldest first.
    outbox: VecDeque<u32>,
}

impl Display for Shop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.outbox.is_empty() {
            true => write!(f, "orders {:?}", self.orders),
            false => write!(f, "outbox {:?}", self.outbox),
        }
    }
}

fn place(shop: &Database<Shop>, order: u32, depot: NodeId, design: Design) {
    match design {
        Design::WriteThenSend => {
            shop.transact(|shop| shop.orders.push(order));
            retry(depot, Ship(order));
        }
        Design::SendThenWrite => {
            retry(depot, Ship(order));
            shop.transact(|shop| shop.orders.push(order));
        }
        Design::Outbox | Design::IdempotentOutbox => shop.transact(|shop| {
            shop.orders.push(order);
            shop.outbox.push_back(order);
        }),
    }
}

/// Sends the messages in the outbox. Each is deleted only after the depot has acknowledged it.
fn relay(shop: &Database<Shop>, depot: NodeId) {
    loop {
        let order = shop.wait_until(|shop| !shop.outbox.is_empty()).outbox[0];
        retry(depot, Ship(order));
        shop.transact(|shop| shop.outbox.pop_front());
    }
}

/// The shop takes two orders, and crashes while it sends each message. The first is lost, and the second arrives.
pub(super) fn run(world: &World, design: Design) -> Outcome {
    let [node, consumer] = add_nodes(world, ["shop", "depot"]);
    let depot = depot::start(world, consumer, design == Design::IdempotentOutbox);
    let shop = Server::start(world, node, move |shop| {
        thread::spawn(move || relay(&shop, consumer));
        Handlers::new()
    });
    for (order, message) in [(1, InFlight::Lost), (2, InFlight::Delivered)] {
        crash_on_sending::<Ship>(world, node, 1, message);
        shop.begin(move |shop| place(&shop, order, consumer, design));
        thread::sleep(RESTART_DELAY.get() + OUTAGE);
    }
    thread::sleep(OBSERVATION);
    Outcome { orders: shop.saved().orders, parcels: depot.saved().0 }
}
