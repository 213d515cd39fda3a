//! Operations of optional stages, which a student may not have implemented.
//!
//! A real cluster needs labs 2 and 3, so a `todo!` there stops the server. `swap` (3D) is optional: a client that
//! calls it receives an error that names the missing code, and the server keeps running. Servers send that error to
//! each other in place of a reply. It aborts the operation in the student's client, which would otherwise retry
//! forever.

use std::any::Any;
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labkv::{ClientId, KvClient, KvService, Peer, SwapArgs, SwapReply};
use labrpc::codec::{decode_foreign, encode};
use labrpc::{Handlers, Request, Transport, rng};
use serde::{Deserialize, Serialize};

/// The name of the RPC that requests a swap.
pub(crate) const TRY_SWAP: &str = "TrySwap";

/// The prefix of a `todo!` message.
const TODO: &str = "not yet implemented";

thread_local! {
    /// Whether this thread is executing code that may be unimplemented.
    static IS_TRYING: Cell<bool> = const { Cell::new(false) };
}

/// Names the unimplemented code and its file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unimplemented(pub(crate) String);

/// A swap request whose reply can be [`Unimplemented`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(transparent)]
struct TrySwap(SwapArgs);

impl Request for TrySwap {
    type Reply = Result<SwapReply, Unimplemented>;
    const KIND: &'static str = TRY_SWAP;
}

/// A transport that aborts a client's operation if the server replies with [`Unimplemented`].
struct CheckedTransport(Arc<dyn Transport>);

impl Transport for CheckedTransport {
    fn announce(&self, kind: &str, bytes: usize) -> bool {
        self.0.announce(if kind == SwapArgs::KIND { TRY_SWAP } else { kind }, bytes)
    }

    fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
        if kind != SwapArgs::KIND {
            return self.0.call(kind, request);
        }
        let reply = self.0.call(TRY_SWAP, request)?;
        match decode_foreign::<Result<SwapReply, Unimplemented>>(&reply).ok()? {
            Ok(reply) => Some(encode(&reply)),
            Err(missing) if IS_TRYING.get() => panic::resume_unwind(Box::new(missing)),
            // This thread was spawned by the client, which is waiting for it.
            Err(_) => None,
        }
    }
}

/// Wraps transports as peers for the student's clients.
pub(crate) fn peers(ways: impl IntoIterator<Item = Arc<dyn Transport>>) -> Vec<Peer> {
    ways.into_iter().map(|way| Peer::remote(Arc::new(CheckedTransport(way)))).collect()
}

/// Registers handlers for optional operations.
pub(crate) fn handlers<S: KvService>(service: &Arc<S>) -> Handlers {
    let service = service.clone();
    Handlers::new().with(move |TrySwap(args)| attempt("server", || service.swap(args)))
}

/// Performs swaps, after checking that the service implements them.
pub(crate) struct Swaps {
    servers: Vec<Peer>,
    /// Whether a server has replied to a swap.
    is_in_service: AtomicBool,
}

impl Swaps {
    pub(crate) fn new(servers: Vec<Peer>) -> Swaps {
        Swaps { servers, is_in_service: AtomicBool::new(false) }
    }

    /// Performs a compare-and-swap with `client`. If `swap` is unimplemented, the client is unusable afterwards.
    pub(crate) fn swap<C: KvClient>(
        &self,
        client: &C,
        key: &str,
        expected: &str,
        new: &str,
    ) -> Result<String, Unimplemented> {
        self.probe_service()?;
        attempt("client", || client.swap(key, expected, new))
    }

    /// Sends a no-op swap to check whether the service implements `swap`.
    ///
    /// Students implement the server side first, so it is checked before the client. In addition, some clients call
    /// the servers from their own threads, where [`CheckedTransport`] cannot abort the operation.
    fn probe_service(&self) -> Result<(), Unimplemented> {
        if self.is_in_service.load(Ordering::Relaxed) {
            return Ok(());
        }
        let (key, expected, new) = Default::default();
        let nothing = SwapArgs { key, expected, new, client: ClientId(rng::next_u64()), number: 1 };
        let answered = || self.servers.iter().any(|server| matches!(server.call(&nothing), Some(Ok(_))));
        self.is_in_service.store(attempt("server", answered)?, Ordering::Relaxed);
        Ok(())
    }
}

/// Executes code that may be unimplemented. `file` names the source file that should implement it.
pub(crate) fn attempt<T>(file: &str, code: impl FnOnce() -> T) -> Result<T, Unimplemented> {
    let before = IS_TRYING.replace(true);
    // Any state that the code leaves half updated belongs to an aborted operation.
    let done = panic::catch_unwind(AssertUnwindSafe(code));
    IS_TRYING.set(before);
    done.map_err(|payload| match (payload.downcast_ref::<Unimplemented>(), message(&*payload)) {
        (Some(missing), _) => missing.clone(),
        (None, Some(text)) if text.starts_with(TODO) => {
            let task = text.strip_prefix(TODO).and_then(|rest| rest.strip_prefix(": "));
            Unimplemented(task.map_or_else(|| format!("3D: `swap`, in labkv/src/{file}.rs"), str::to_owned))
        }
        _ => panic::resume_unwind(payload),
    })
}

/// True if a panic with this payload only means that optional code is unimplemented.
pub(crate) fn is_expected(payload: &(dyn Any + Send)) -> bool {
    IS_TRYING.get() && is_todo(payload)
}

/// True if this is the payload of a `todo!`.
pub(crate) fn is_todo(payload: &(dyn Any + Send)) -> bool {
    message(payload).is_some_and(|text| text.starts_with(TODO))
}

/// Returns the message of a panic, if it has one.
pub(crate) fn message(payload: &(dyn Any + Send)) -> Option<&str> {
    payload.downcast_ref::<&str>().copied().or(payload.downcast_ref().map(String::as_str))
}

#[cfg(test)]
mod tests {
    use labkv::{ApplyMsg, GetArgs, GetReply, Persister, PutAppendArgs, PutAppendReply, Raft};
    use labrpc::channel::Receiver;

    use super::*;

    const IN_SERVER: &str = "3D: `swap`, in labkv/src/server.rs";

    /// A transport to a server in the same process.
    struct Near(Handlers);

    impl Transport for Near {
        fn call(&self, kind: &str, request: &[u8]) -> Option<Vec<u8>> {
            self.0.dispatch(kind, request)
        }
    }

    /// A service without `swap`.
    struct OldService;

    impl KvService for OldService {
        fn make(_: Arc<Raft>, _: Receiver<ApplyMsg>, _: Persister, _: Option<usize>) -> Arc<Self> {
            Arc::new(OldService)
        }

        fn get(&self, _: GetArgs) -> GetReply {
            Ok("one".into())
        }

        fn put_append(&self, _: PutAppendArgs) -> PutAppendReply {
            Ok(())
        }
    }

    /// A client without `swap`.
    struct OldClient;

    impl KvClient for OldClient {
        fn make(_: Vec<Peer>) -> Self {
            OldClient
        }

        fn get(&self, _: &str) -> String {
            String::new()
        }

        fn put(&self, _: &str, _: &str) {}

        fn append(&self, _: &str, _: &str) {}
    }

    /// A client that tries each server in turn, on another thread, until the swap succeeds.
    struct NewClient(Vec<Peer>);

    impl KvClient for NewClient {
        fn make(servers: Vec<Peer>) -> Self {
            NewClient(servers)
        }

        fn get(&self, _: &str) -> String {
            String::new()
        }

        fn put(&self, _: &str, _: &str) {}

        fn append(&self, _: &str, _: &str) {}

        fn swap(&self, key: &str, expected: &str, new: &str) -> String {
            let (key, expected, new) = (key.into(), expected.into(), new.into());
            let args = SwapArgs { key, expected, new, client: ClientId(1), number: 1 };
            let servers = self.0.clone();
            let ask = move || servers.iter().cycle().find_map(|server| server.call(&args)?.ok());
            std::thread::spawn(ask).join().expect("it does not panic").expect("it never gives up")
        }
    }

    fn swapped<C: KvClient>(offered: Handlers) -> Result<String, String> {
        let way: Arc<dyn Transport> = Arc::new(Near(offered));
        let servers = peers([way.clone(), way]);
        let client = C::make(servers.clone());
        Swaps::new(servers).swap(&client, "key", "", "new").map_err(|Unimplemented(what)| what)
    }

    #[test]
    fn whoever_needs_code_that_is_missing_is_told_where_to_write_it() {
        let old = || handlers(&Arc::new(OldService));
        let new = || Handlers::new().with(|TrySwap(args)| Ok(Ok(args.expected)));
        assert_eq!(swapped::<NewClient>(old()), Err(IN_SERVER.into()));
        // The server is reported first.
        assert_eq!(swapped::<OldClient>(old()), Err(IN_SERVER.into()));
        assert_eq!(swapped::<OldClient>(new()), Err("3D: `swap`, in labkv/src/client.rs".into()));
        assert_eq!(swapped::<NewClient>(new()), Ok(String::new()));
        // Some students write a `todo!` without a message.
        assert_eq!(attempt("server", || todo!()), Err::<(), _>(Unimplemented(IN_SERVER.into())));
    }

    #[test]
    fn other_panics_end_a_server() {
        let is_expected = |message: &'static str| attempt("server", || is_expected(&message));
        assert_eq!(is_expected("not yet implemented: 3D: `swap`"), Ok(true));
        assert_eq!(is_expected("index out of bounds"), Ok(false));
        assert!(!super::is_expected(&"not yet implemented: 3A: `get`"), "no optional operation is running");
    }
}
