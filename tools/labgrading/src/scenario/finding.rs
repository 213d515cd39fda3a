//! What `labscenario` tells the quiz about one version of the code.

use serde::{Deserialize, Serialize};

/// The result of a search for the quiz.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Finding {
    /// No run has failed.
    Passes,
    /// The code fails without faults, or in a way that is worth no question, such as a panic.
    Unsuitable,
    /// The code breaks a rule of the protocol, and needs a fault for that.
    Fails(KnownRun),
}

/// A failing scenario that needs each of its actions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownRun {
    /// Its text.
    pub scenario: String,
    /// The same scenario without actions. `None` unless the controls of `cargo lab play` can add them all.
    pub start: Option<String>,
    /// The rule that it breaks, as a report cites it.
    pub rule: String,
    /// What that rule prevents.
    pub harm: String,
    /// At least three rules of the same stage that prevent something else.
    pub other_rules: Vec<String>,
}
