//! Messages to the user.

pub(crate) mod print;
pub(crate) mod suggest;
