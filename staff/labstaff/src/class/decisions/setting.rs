//! The parts of the decisions that can be made separately.

use laboutput::quoted_word;

/// What one option of `cargo lab collect` decides.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Setting {
    Policy,
    /// That of the test with this ID.
    Weight(String),
    /// That of the submission with this name.
    Settlement(String),
    LateDays,
    Adjustments,
}

impl Setting {
    pub(crate) fn option(&self) -> String {
        match self {
            Setting::Policy => "--update-policy".into(),
            Setting::Weight(test) => format!("--weight {test}=POINTS"),
            Setting::Settlement(name) => format!("--settle={}", quoted_word(&format!("{name}=CHOICE"))),
            Setting::LateDays => "--metadata FILE".into(),
            Setting::Adjustments => "--adjustments FILE".into(),
        }
    }
}
