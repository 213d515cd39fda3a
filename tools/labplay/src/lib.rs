//! The web server of `cargo lab play` and `cargo lab quiz`.
//!
//! The page, in `page/`, owns the scenario and posts all of it after every action. This program runs it in a
//! `labscenario` process and returns the result. For a test, it reruns the seed after every build, and the page fetches
//! the trace. It does not link the student's code, so it outlives compiler errors and crashes.
//!
//! An action never changes earlier events, so undoing one, or branching from an earlier moment, only edits the scenario.
//!
//! ```text
//! command      `cargo lab play` itself
//! quiz         the same page for `cargo lab quiz`
//! connections  the HTTP connections, and whose are accepted
//! server       which requests are accepted
//! routes       the endpoints
//! builds       rebuilds the student's code when it changes, and runs the last successful build
//! sources      the source text that the page shows
//! ```

mod builds;
mod command;
mod connections;
mod quiz;
mod routes;
mod server;
mod sources;

pub use self::command::main;
pub use self::quiz::{ChangedCode, QuizPage};
pub use self::routes::Judge;
