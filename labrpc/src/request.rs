//! The types that can be sent as requests, and their handlers.

use std::fmt::Debug;
use std::panic::Location;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{decode_foreign, encode_as};
use crate::handlers::{Handlers, Reply};
use crate::message::Body;
use crate::rpc::Peer;

/// A type that can be sent as a request.
pub trait Request: Serialize + DeserializeOwned + Debug + Send + 'static {
    /// The type of the reply.
    type Reply: Serialize + DeserializeOwned + Debug + Send + 'static;

    /// A name for this kind of request, unique within the program.
    const KIND: &'static str;

    /// Sends this request: see [`compile_codec_here`](crate::compile_codec_here).
    #[doc(hidden)]
    fn send_to(&self, peer: &Peer, at: &'static Location<'static>) -> Option<Self::Reply> {
        peer.call_at(self, at)
    }

    /// Adds a handler for this request: see [`compile_codec_here`](crate::compile_codec_here).
    #[doc(hidden)]
    fn add_to(handlers: Handlers, handler: Box<dyn Fn(Self) -> Self::Reply + Send + Sync>) -> Handlers {
        handlers.with_boxed(handler)
    }
}

/// Inside an `impl Request`, compiles the code that encodes and decodes the request in this crate. Otherwise every
/// crate that sends or handles the request compiles that code, after each of its edits. The behaviour is the same.
#[macro_export]
macro_rules! compile_codec_here {
    () => {
        #[inline(never)]
        fn send_to(
            &self,
            peer: &$crate::Peer,
            at: &'static ::std::panic::Location<'static>,
        ) -> Option<Self::Reply> {
            peer.call_at(self, at)
        }

        #[inline(never)]
        fn add_to(
            handlers: $crate::Handlers,
            handler: Box<dyn Fn(Self) -> Self::Reply + Send + Sync>,
        ) -> $crate::Handlers {
            handlers.with_boxed(handler)
        }
    };
}

impl Handlers {
    /// Adds a handler for requests of type `R`. Each request gets its own thread, so handlers run
    /// concurrently.
    ///
    /// # Panics
    ///
    /// If requests of that kind already have a handler.
    #[must_use]
    pub fn with<R: Request>(self, handler: impl Fn(R) -> R::Reply + Send + Sync + 'static) -> Handlers {
        R::add_to(self, Box::new(handler))
    }

    #[doc(hidden)]
    pub fn with_boxed<R: Request>(mut self, handler: Box<dyn Fn(R) -> R::Reply + Send + Sync>) -> Handlers {
        assert!(!self.offers(R::KIND), "requests of kind {} already have a handler", R::KIND);
        let handle = move |bytes: &[u8], delivered: &dyn Fn(&dyn Body)| {
            let request: R = decode_foreign(bytes)?;
            delivered(&request);
            let reply = handler(request);
            Ok(Reply { bytes: encode_as(&reply), body: Box::new(reply) })
        };
        self.handlers.push((R::KIND, Box::new(handle)));
        self
    }
}
