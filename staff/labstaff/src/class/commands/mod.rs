//! The commands on a class. `export` is in `exports`, beside its formats.

pub(crate) mod collect;
pub(crate) mod grade;
pub(crate) mod interview;
pub(crate) mod similar;
