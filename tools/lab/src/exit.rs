//! The exit codes of `cargo lab`.

/// All tests passed.
pub const PASSED: u8 = 0;

/// A test failed, the student's code does not compile, or a history has a violation.
pub const FAILED: u8 = 1;

/// The arguments are invalid, or a file that they name is malformed.
pub(crate) const WRONG_USAGE: u8 = 2;

/// The kit, the toolchain or the machine is at fault.
pub(crate) const KIT_FAILED: u8 = 3;

/// There is no verdict: the user interrupted the command, or a history could not be decided.
pub(crate) const UNDECIDED: u8 = 4;
