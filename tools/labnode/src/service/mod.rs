//! The layer around the student's service and client: pooling, routing, optional operations and the size limit.

mod admission;
pub(crate) mod clients;
pub(crate) mod directory;
pub(crate) mod no_op;
pub(crate) mod optional_ops;
pub(crate) mod size_limit;
