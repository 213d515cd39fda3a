//! A client of the student's lock. It runs in its own process, so that it can be paused like a stalled machine. It
//! calls the servers over their RPC ports, and talks to `lock_workload.rs` over standard input and output.

use std::io::{self, BufRead};
use std::net::SocketAddr;
use std::panic;
use std::process;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use labkv::{Client, KvClient, KvLock, Lock, Token};
use labrpc::{ClockStop, Transport, rng, thread};
use serde::{Deserialize, Serialize};

use super::resource::Numbers;
use crate::console::print::put;
use crate::error::{Error, PASSED};
use crate::node::supervision::end_with_supervisor;
use crate::rpc::{Network, Remote, Secret};
use crate::service::optional_ops::{self, Swaps, Unimplemented};

/// How long a holder may go without renewing its lease before another client takes over the lock. An election takes
/// about as long.
const LEASE: Duration = Duration::from_secs(1);

/// A client's average pause between releasing the lock and acquiring it again.
const REST: Duration = Duration::from_millis(20);

/// The options of `labnode holder`.
#[derive(Args, Debug)]
pub(crate) struct HolderArguments {
    /// The peer addresses of the servers.
    #[arg(long, value_delimiter = ',', num_args = 1)]
    peers: Vec<SocketAddr>,
    /// The name of the cluster.
    #[arg(long)]
    cluster: String,
}

/// A message from a client, sent as one line of JSON.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ClientMessage {
    /// The client holds the lock with this fencing token, and requests the counters.
    Read(u64),
    /// The client writes the counters.
    Write(u64, Numbers),
    /// The client exited because this code is unimplemented.
    Unimplemented(String),
    /// The client panicked.
    Panicked(String),
}

/// Acquires the lock repeatedly, until the parent process kills this one.
pub(crate) fn run(arguments: &HolderArguments) -> Result<u8, Error> {
    end_with_supervisor()?;
    panic::set_hook(Box::new(|panic| {
        let payload = panic.payload();
        if optional_ops::is_expected(payload) {
            return;
        }
        if optional_ops::is_todo(payload) {
            end(&ClientMessage::Unimplemented("3E: the lock, in labkv/src/lock.rs".into()));
        }
        let place = panic.location().map_or_else(String::new, |at| format!("{}:{}", at.file(), at.line()));
        let message = optional_ops::message(payload).unwrap_or("(no panic message)");
        end(&ClientMessage::Panicked(format!("a lock client panicked at {place}:\n      {message}")));
    }));
    // A lease is measured on its holder's clock, which must therefore never stop.
    ClockStop::allow(false);
    let peers = &arguments.peers;
    // No server has this ID, so partitions never affect this client.
    let network = Arc::new(Network::new(&arguments.cluster, peers.len(), Secret::inherited()));
    let way = |(server, address): (usize, &SocketAddr)| -> Arc<dyn Transport> {
        Arc::new(Remote::new(network.clone(), server, *address))
    };
    let servers = optional_ops::peers(peers.iter().enumerate().map(way));
    // Without `swap`, the lock would wait forever. Probe with a no-op swap.
    if let Err(Unimplemented(what)) =
        Swaps::new(servers.clone()).swap(&Client::make(servers.clone()), "lock", "", "")
    {
        end(&ClientMessage::Unimplemented(what));
    }
    let lock = Lock::make(servers, "lock", LEASE);
    let mut answers = io::stdin().lock().lines().map_while(Result::ok);
    let mut ask = |what: &ClientMessage| -> Option<Numbers> {
        say(what);
        serde_json::from_str(&answers.next()?).ok()
    };
    loop {
        let Token(token) = lock.acquire();
        // Any amount of time can pass between this check and the write; that is why the fencing check is needed.
        if lock.is_held() {
            let Some(Numbers { guarded, open }) = ask(&ClientMessage::Read(token)) else { return Ok(PASSED) };
            let new = Numbers { guarded: guarded.map(|number| number + 1), open: open + 1 };
            if ask(&ClientMessage::Write(token, new)).is_none() {
                return Ok(PASSED);
            }
        }
        lock.release();
        thread::sleep(rng::duration(Duration::ZERO..2 * REST));
    }
}

fn say(what: &ClientMessage) {
    let line = serde_json::to_string(what).expect("this can be written");
    put(format_args!("{line}\n"));
}

fn end(why: &ClientMessage) -> ! {
    say(why);
    process::exit(PASSED.into())
}
