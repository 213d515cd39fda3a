//! Accepts connections, with one thread per connection.

use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

/// How long to wait when the operating system cannot provide another connection or thread.
const NO_ROOM_TIME: Duration = Duration::from_millis(100);

/// One of a listener's limited connection slots. Dropping the permit frees the slot.
pub(crate) struct Permit {
    /// The number of connections accepted so far. Each open one holds a reference.
    accepted: Arc<AtomicU64>,
}

impl Permit {
    /// The number of the listener's open connections.
    pub(crate) fn open_connections(&self) -> usize {
        // The listener holds one reference.
        Arc::strong_count(&self.accepted) - 1
    }

    /// The number of connections that the listener has accepted.
    pub(crate) fn accepted_connections(&self) -> u64 {
        self.accepted.load(Ordering::Relaxed)
    }
}

/// Runs `serve` for each connection, and closes the connection when `serve` returns. Does not block. Connections in
/// excess of `most` receive the message `full` and are closed.
pub(crate) fn accept_all(
    name: &'static str,
    listener: TcpListener,
    most: usize,
    full: &[u8],
    serve: impl Fn(TcpStream) + Send + Sync + 'static,
) {
    let full = full.to_vec();
    accept_each(name, listener, move || most, move |_| full.clone(), move |stream, _place| serve(stream));
}

/// Like [`accept_all`], for connections that can outlive their first thread. Each holds a [`Permit`] until it closes.
/// The limit may change; lowering it closes no connection.
pub(crate) fn accept_each(
    name: &'static str,
    listener: TcpListener,
    most: impl Fn() -> usize + Send + 'static,
    full: impl Fn(usize) -> Vec<u8> + Send + 'static,
    serve: impl Fn(TcpStream, Permit) + Send + Sync + 'static,
) {
    let (serve, places) = (Arc::new(serve), Arc::new(AtomicU64::new(0)));
    let accept = move || {
        let mut is_refusing = false;
        loop {
            let (accepted, most) = (listener.accept(), most());
            let stream = match accepted {
                Ok((stream, _)) if Arc::strong_count(&places) <= most => stream,
                Ok((mut stream, from)) => {
                    // The client may not be reading.
                    _ = stream.write_all(&full(most));
                    if !std::mem::replace(&mut is_refusing, true) {
                        tracing::warn!(name, %from, most, "refusing connections: the connection limit is reached");
                    }
                    continue;
                }
                Err(error) => {
                    tracing::warn!(name, %error, "cannot accept a connection");
                    thread::sleep(NO_ROOM_TIME);
                    continue;
                }
            };
            is_refusing = false;
            places.fetch_add(1, Ordering::Relaxed);
            let (serve, permit) = (serve.clone(), Permit { accepted: places.clone() });
            let thread = thread::Builder::new().name(name.into()).spawn(move || serve(stream, permit));
            if let Err(error) = thread {
                tracing::warn!(name, %error, "cannot serve a connection");
                thread::sleep(NO_ROOM_TIME);
            }
        }
    };
    thread::Builder::new().name(format!("{name}s")).spawn(accept).expect("a thread can be started");
}
