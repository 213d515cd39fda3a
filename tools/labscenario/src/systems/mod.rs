//! Starts the system of a scenario's stage. Only the labs that this program was built with have one.

#[cfg(feature = "kv")]
mod lock;
mod raft;
#[cfg(feature = "kv")]
mod service;
#[cfg(feature = "shard")]
mod sharded;

use std::rc::Rc;

use harness_core::Context;
use harness_raft::Monitor;
use labgrading::scenario::{Settings, System as Kind};
use raft_types::Configuration;

use crate::events::Events;
use crate::system::System;

/// True if this program has the labs that a scenario needs.
pub(crate) fn is_built(settings: &Settings) -> bool {
    match settings.rules().system {
        Kind::Raft => true,
        Kind::Service | Kind::Lock => cfg!(feature = "kv"),
        Kind::Sharded => cfg!(feature = "shard"),
    }
}

/// Starts the servers and the clients.
pub(crate) fn start(context: &Context, settings: &Settings, events: Rc<Events>) -> Box<dyn System> {
    match settings.rules().system {
        Kind::Raft => Box::new(raft::Raft::start(monitor(context, settings, events), settings)),
        #[cfg(feature = "kv")]
        Kind::Service => Box::new(service::Service::start(monitor(context, settings, events), settings)),
        #[cfg(feature = "kv")]
        Kind::Lock => Box::new(lock::Lock::start(monitor(context, settings, events), settings)),
        #[cfg(feature = "shard")]
        Kind::Sharded => Box::new(sharded::Sharded::start(context, settings, events)),
        #[cfg(not(feature = "shard"))]
        _ => unreachable!("`is_built` has refused the scenario"),
    }
}

/// The monitor of the only cluster.
fn monitor(context: &Context, settings: &Settings, events: Rc<Events>) -> Rc<Monitor> {
    let monitor = match settings.voters {
        Some(voters) => Monitor::install_reconfigurable(context, Configuration::new(0..voters)),
        None => Monitor::install(context),
    };
    monitor.observe_after(events);
    monitor.for_safety()
}
