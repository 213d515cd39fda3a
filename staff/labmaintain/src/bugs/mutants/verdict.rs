//! The result of grading a mutant.

pub(super) enum Verdict {
    Killed {
        /// The last seed of the round that killed it.
        by_seed: u64,
        test: String,
        summary: String,
    },
    /// It passed as expected, because it is as correct as the reference.
    Equivalent,
    Survived,
}
