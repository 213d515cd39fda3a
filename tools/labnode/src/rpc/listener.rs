//! The server side of an RPC.

use std::io::{self, ErrorKind};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use labrpc::Handlers;

use super::Network;
use super::connection::{ANNOUNCEMENT, Connection, FRAME_BYTES_MAX, Greeting, refused};
use super::deadline::is_timeout;
use super::evidence::{INTRODUCTION, split_progress};
use super::pause::transfer_time;
use crate::os::accept::accept_all;

/// The maximum number of connections from peers. A server with many clients needs one for each operation in flight.
const CONNECTIONS_MAX: usize = 4096;

/// How long a peer's connection may remain idle. The peer reconnects when needed.
const IDLE_TIME: Duration = Duration::from_secs(60);

/// Starts serving RPCs from peers in the background, with one thread per connection.
pub(crate) fn listen(listener: TcpListener, network: Arc<Network>, handlers: Arc<Handlers>) {
    accept_all("peer", listener, CONNECTIONS_MAX, &[], move |stream| {
        let from = stream.peer_addr();
        match serve(stream, &network, &handlers) {
            // The other server has closed the connection, or was killed.
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe
                ) => {}
            Err(error) => tracing::warn!(?from, %error, "closed a connection on the peer port"),
            Ok(()) => {}
        }
    });
}

fn serve(stream: TcpStream, network: &Network, handlers: &Handlers) -> io::Result<()> {
    let (mut connection, greeting) = Connection::accept(stream, network.secret.as_ref())?;
    if greeting != (Greeting { from: greeting.from, ..network.greeting(network.me) }) {
        return Err(refused("the caller expects a different cluster, server or version"));
    }
    network.receive_evidence(greeting.from, &mut connection)?;
    network.send_evidence(greeting.from, &mut connection)?;
    loop {
        let Some(frame) = next_frame(&mut connection, IDLE_TIME)? else { return Ok(()) };
        if network.is_cut(greeting.from) {
            // The request is lost. Closing the connection early would reveal that to the caller.
            connection.settle();
            continue;
        }
        if frame == ANNOUNCEMENT {
            connection.expect_large();
            continue;
        }
        let (progress, rest) = split_progress(&frame)?;
        let (kind, request) = split(rest).ok_or_else(|| refused("a request without a name"))?;
        if network.turns_away(kind) {
            return Ok(());
        }
        network.observe(kind, request);
        let led = Network::led();
        let reply = if kind == INTRODUCTION { Some(Vec::new()) } else { handlers.dispatch(kind, request) };
        let reply = reply.ok_or_else(|| refused(format!("unknown request kind {kind:?}")))?;
        // Only a valid request is evidence.
        network.record(greeting.from, progress);
        Network::answers(kind, request, &reply, led);
        drop(frame);
        connection.settle();
        network.durable.wait();
        if !network.is_cut(greeting.from) {
            connection.set_deadline(Instant::now() + IDLE_TIME + transfer_time(reply.len()));
            connection.send(&[&network.progress(), &reply])?;
        }
    }
}

/// Waits for the next frame; `None` if the connection has been idle for too long, which is normal after a burst.
fn next_frame(connection: &mut Connection, idle: Duration) -> io::Result<Option<Vec<u8>>> {
    connection.set_deadline(Instant::now() + idle);
    match connection.receive(FRAME_BYTES_MAX) {
        Err(error) if is_timeout(&error) => Ok(None),
        frame => frame.map(Some),
    }
}

/// Splits a frame into the request's name and its payload.
fn split(frame: &[u8]) -> Option<(&str, &[u8])> {
    let (&length, rest) = frame.split_first()?;
    let (kind, request) = rest.split_at_checked(length.into())?;
    Some((std::str::from_utf8(kind).ok()?, request))
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn an_idle_connection_ends_without_an_error() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
        let stream = TcpStream::connect(listener.local_addr().expect("it has one")).expect("it listens");
        let (accepted, _) = listener.accept().expect("there is a connection");
        let greeting = Greeting { version: 1, cluster: "a".into(), from: 0, to: 1 };
        let caller = thread::spawn(move || {
            let mut caller = Connection::greet(stream, None, &greeting, Instant::now() + IDLE_TIME)?;
            caller.send(&[b"request"])?;
            io::Result::Ok(caller)
        });
        let (mut connection, _) = Connection::accept(accepted, None).expect("it is greeted");
        let _open = caller.join().expect("it does not panic").expect("the other side listens");
        let next = |connection: &mut Connection| {
            next_frame(connection, Duration::from_millis(10)).expect("the connection works")
        };
        assert_eq!(next(&mut connection), Some(b"request".to_vec()));
        assert_eq!(next(&mut connection), None);
    }
}
