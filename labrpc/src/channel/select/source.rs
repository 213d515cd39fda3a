//! What the macro accepts in `recv(...)`.

use std::ops::Deref;

use crate::channel::Receiver;

/// A receiver, or any chain of references and smart pointers to one. This is a trait for the sake of its error message.
#[diagnostic::on_unimplemented(
    message = "`recv` in a `select!` needs a `Receiver`, not `{Self}`",
    label = "not a `Receiver`",
    note = "a `Timer` has no channel: see \"Timers\" in handouts/src/from-mit.md"
)]
pub trait Source {
    /// The type of its messages.
    type Message;

    /// A clone of the receiver.
    fn receiver(source: &Self) -> Receiver<Self::Message>;
}

impl<T> Source for Receiver<T> {
    type Message = T;

    fn receiver(source: &Receiver<T>) -> Receiver<T> {
        source.clone()
    }
}

#[diagnostic::do_not_recommend]
impl<P: Deref<Target: Source> + ?Sized> Source for P {
    type Message = <P::Target as Source>::Message;

    fn receiver(source: &P) -> Receiver<Self::Message> {
        Source::receiver(&**source)
    }
}
