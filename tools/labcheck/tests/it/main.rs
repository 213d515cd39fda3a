//! Tests of the checker's public interface. They form one binary, so the generators in `common` and the generic
//! search are compiled once.

mod anomalies;
mod common;
mod differential;
mod files;
mod layouts;
mod outputs;
mod proofs;
mod swaps;
