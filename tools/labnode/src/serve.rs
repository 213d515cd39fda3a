//! The command that runs one server.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labkv::Persister;
use labraft::HAS_MEMBERSHIP;
use labrpc::ClockStop;
use signal_hook::consts::TERM_SIGNALS;
use signal_hook::iterator::Signals;

use crate::cluster::witness_file;
use crate::console::print::put;
use crate::console::suggest::{set_folder, set_server};
use crate::disk::{self, Durable, Evidence, Owner};
use crate::error::{Error, PASSED};
use crate::node::{NodeArguments, panics, start, supervision};
use crate::{redis, rpc};

/// How often a server checks whether its threads are being scheduled.
const TICK: Duration = Duration::from_millis(10);

/// Runs a server until it receives a termination signal.
pub(crate) fn serve(arguments: &NodeArguments) -> Result<u8, Error> {
    check(arguments)?;
    if arguments.supervised {
        supervision::end_with_supervisor()?;
        arguments.data.parent().into_iter().for_each(set_folder);
        set_server(arguments.id);
    }
    let subscriber = tracing_subscriber::fmt().with_max_level(arguments.log).with_writer(std::io::stderr);
    subscriber.with_ansi(false).init();
    // Before binding: servers that start together would otherwise wait for each other's answers.
    let evidence = gather_evidence(arguments)?;
    let address = arguments.addresses()[&arguments.id];
    let for_peers = bind(address)?;
    let for_clients = bind(arguments.clients)?;
    let owner = match arguments.initial {
        Some(initial) => Owner::fixed(&arguments.cluster, arguments.id, initial.into()).reconfigured(),
        None => Owner::fixed(&arguments.cluster, arguments.id, arguments.peers.len()),
    };
    let (disk, durable, snapshots) = disk::open(&arguments.data, &owner, &evidence, !arguments.no_batch)?;
    panics::exit_on_panic();
    disk::StoreFile::in_folder(&arguments.data).watch();
    thread::spawn(stop_clock_without_processor);
    let (node, handlers) = start(arguments, Persister::new(disk), durable, snapshots)?;
    let node = Arc::new(node);
    rpc::listen(for_peers, node.network.clone(), handlers);
    rpc::introduce(&node.network, &arguments.addresses());
    redis::listen(for_clients, node.clone(), arguments.supervised.then(labloopback::Guard::new).flatten());
    // Until here, a signal ends the process, even if the student's `make` never returns.
    let mut signals = Signals::new(TERM_SIGNALS).map_err(Error::cannot("handle signals"))?;
    if arguments.supervised {
        let peers = arguments.addresses();
        thread::spawn(move || supervision::serve_supervisor(&node, peers));
    } else {
        let NodeArguments { id, clients, .. } = arguments;
        put(format_args!("server {id} is ready: clients at {clients}, peers at {address}\n"));
    }
    let signal = signals.forever().next();
    tracing::info!(?signal, "shutting down");
    // Everything that was acknowledged is durable, so no cleanup is needed.
    Ok(PASSED)
}

/// Collects what is known about this server from outside its store.
fn gather_evidence(arguments: &NodeArguments) -> Result<Evidence, Error> {
    let network = arguments.network(Durable::at_once())?;
    let file = match arguments.data.parent().filter(|_| arguments.supervised) {
        Some(cluster) => witness_file(cluster, arguments.id),
        // A server without a supervisor owns nothing outside its folder.
        None => arguments.data.join("witness"),
    };
    Ok(Evidence { file, from_peers: rpc::ask_peers(&network, &arguments.addresses()) })
}

/// Stops this process's clock while its threads are not scheduled, because the machine is busy or the process is
/// paused. Otherwise, a server that wakes up late would start an election before reading its leader's messages.
fn stop_clock_without_processor() {
    loop {
        let _still = ClockStop::after(2 * TICK);
        thread::sleep(TICK);
    }
}

fn check(arguments: &NodeArguments) -> Result<(), Error> {
    let NodeArguments { id, peers, clients, secret, initial, .. } = arguments;
    if initial.is_some() && !HAS_MEMBERSHIP {
        return Err(Error::usage(
            "this cluster's membership can change, but your Raft does not implement 2F",
        ));
    }
    if !arguments.addresses().contains_key(id) {
        return Err(Error::usage(format!(
            "there is no server {id} among {} peers; server IDs start at 0",
            peers.len()
        )));
    }
    if !clients.ip().is_loopback() {
        return Err(Error::usage(format!(
            "clients are not authenticated, so {clients} must be a loopback address such as 127.0.0.1; \
             from other machines, use an SSH tunnel"
        )));
    }
    match peers.iter().find(|peer| !peer.ip().is_loopback()) {
        Some(peer) if secret.is_none() => Err(Error::usage(format!(
            "{peer} is not a loopback address, so the servers need a --secret to authenticate each other"
        ))),
        _ => Ok(()),
    }
}

fn bind(address: SocketAddr) -> Result<TcpListener, Error> {
    TcpListener::bind(address).map_err(Error::cannot(format!("listen on {address}")))
}
