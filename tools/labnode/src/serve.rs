//! The command that runs one server.

use std::sync::Arc;
use std::thread;

use labloopback::Guard;
use labraft::HAS_MEMBERSHIP;
use signal_hook::consts::TERM_SIGNALS;
use signal_hook::iterator::Signals;

use crate::cluster::witness_file;
use crate::console::print::put;
use crate::console::suggest::{set_folder, set_server};
use crate::disk::Owner;
use crate::error::{Error, PASSED};
use crate::node::{NodeArguments, start, supervision};
use crate::redis;
use crate::runtime::{Server, Storage, bind};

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
    let network = arguments.network()?;
    let for_clients = bind(arguments.clients)?;
    let server = Server::open(network, arguments.addresses(), storage(arguments))?;
    let (node, handlers) = start(arguments, &server);
    let node = Arc::new(node);
    server.listen(handlers);
    redis::listen(for_clients, node.clone(), Guard::new().filter(|_| !arguments.allow_other_users));
    // Until here, a signal ends the process, even if the student's `make` never returns.
    let mut signals = Signals::new(TERM_SIGNALS).map_err(Error::cannot("handle signals"))?;
    if arguments.supervised {
        let peers = arguments.addresses();
        thread::spawn(move || supervision::serve_supervisor(&node, peers));
    } else {
        let NodeArguments { id, clients, .. } = arguments;
        let address = arguments.addresses()[id];
        put(format_args!("server {id} is ready: clients at {clients}, peers at {address}\n"));
        put(labloopback::warning());
    }
    let signal = signals.forever().next();
    tracing::info!(?signal, "shutting down");
    // Everything that was acknowledged is durable, so no cleanup is needed.
    Ok(PASSED)
}

fn storage(arguments: &NodeArguments) -> Storage<'_> {
    let owner = match arguments.initial {
        Some(initial) => Owner::fixed(&arguments.cluster, arguments.id, initial.into()).reconfigured(),
        None => Owner::fixed(&arguments.cluster, arguments.id, arguments.peers.len()),
    };
    let cluster = arguments.data.parent().filter(|_| arguments.supervised);
    let witness = cluster.map(|cluster| witness_file(cluster, arguments.id));
    Storage { folder: &arguments.data, owner, witness, returns_early: !arguments.no_batch }
}

fn check(arguments: &NodeArguments) -> Result<(), Error> {
    let NodeArguments { clients, initial, .. } = arguments;
    if initial.is_some() && !HAS_MEMBERSHIP {
        return Err(Error::usage(
            "this cluster's membership can change, but your Raft does not implement 2F",
        ));
    }
    if !clients.ip().is_loopback() {
        return Err(Error::usage(format!(
            "clients are not authenticated, so {clients} must be a loopback address such as 127.0.0.1; \
             from other machines, use an SSH tunnel"
        )));
    }
    Ok(())
}
