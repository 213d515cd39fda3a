//! The start page of `cargo doc`. Your code uses these crates:
//!
//! - [`labrpc`]: threads, locks, channels, time and RPC.
//! - [`labraft`]: the contract of lab 2.
//! - [`labkv`]: the contract of lab 3.
//!
//! For lab 4, run `cargo doc -p labshard --no-deps --open`.

// Only the stages use the harness, so plain `cargo check` would warn that the dependency is unused.
use harness as _;

// The root package has no library, so without this empty program, plain `cargo check` and `cargo build`
// would not compile the labs.
fn main() {}
