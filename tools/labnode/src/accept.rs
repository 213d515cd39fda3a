//! Accepts connections, with one thread per connection.

use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// How long to wait when the operating system cannot provide another connection or thread.
const NO_ROOM_TIME: Duration = Duration::from_millis(100);

/// Raises the soft limit on open files. On macOS it defaults to 256, and each client takes two descriptors.
pub(crate) fn raise_open_file_limit() {
    /// `OPEN_MAX` on macOS, which may reject a higher soft limit even if the hard limit is unlimited.
    const WANTED: u64 = 10_240;
    let limit = getrlimit(Resource::Nofile);
    let wanted = limit.maximum.map_or(WANTED, |maximum| maximum.min(WANTED));
    if limit.current.is_some_and(|current| current < wanted) {
        // A server still works with the old limit, and logs each connection that it cannot accept.
        _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), ..limit });
    }
}

/// One of a listener's limited connection slots. Dropping the permit frees the slot.
pub(crate) struct Permit {
    _counted: Arc<()>,
}

/// Runs `serve` for each connection, and closes the connection when `serve` returns. Does not block. Connections in
/// excess of `most` receive the message `full` and are closed.
pub(crate) fn accept_all(
    name: &'static str,
    listener: TcpListener,
    most: usize,
    full: &'static [u8],
    serve: impl Fn(TcpStream) + Send + Sync + 'static,
) {
    accept_each(name, listener, most, full, move |stream, _place| serve(stream));
}

/// Like [`accept_all`], for connections that can outlive their first thread. Each holds a [`Permit`] until it closes.
pub(crate) fn accept_each(
    name: &'static str,
    listener: TcpListener,
    most: usize,
    full: &'static [u8],
    serve: impl Fn(TcpStream, Permit) + Send + Sync + 'static,
) {
    let (serve, places) = (Arc::new(serve), Arc::new(()));
    let accept = move || {
        loop {
            let stream = match listener.accept() {
                Ok((stream, _)) if Arc::strong_count(&places) <= most => stream,
                Ok((mut stream, from)) => {
                    // The client may not be reading.
                    _ = stream.write_all(full);
                    tracing::warn!(name, %from, most, "refused a connection: the connection limit is reached");
                    continue;
                }
                Err(error) => {
                    tracing::warn!(name, %error, "cannot accept a connection");
                    thread::sleep(NO_ROOM_TIME);
                    continue;
                }
            };
            let (serve, permit) = (serve.clone(), Permit { _counted: places.clone() });
            let thread = thread::Builder::new().name(name.into()).spawn(move || serve(stream, permit));
            if let Err(error) = thread {
                tracing::warn!(name, %error, "cannot serve a connection");
                thread::sleep(NO_ROOM_TIME);
            }
        }
    };
    thread::Builder::new().name(format!("{name}s")).spawn(accept).expect("a thread can be started");
}
