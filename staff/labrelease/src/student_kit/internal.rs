//! What `cargo lab release` needs to know about hidden code. These items may change in any release.

use super::untracked::{Untracked, has_name};

/// A piece of code that students do not get.
#[derive(Debug)]
pub struct HiddenCode {
    /// Its file.
    pub path: String,
    /// Its line in that file.
    pub line: usize,
    /// The code.
    pub text: String,
}

impl HiddenCode {
    /// True if the code contains `name`, other than as a part of a longer name.
    pub fn names(&self, name: &str) -> bool {
        has_name(&self.text, name)
    }
}

/// Every line of Rust that students do not get, except for comments.
pub fn hidden_code(found: &Untracked) -> &[HiddenCode] {
    &found.hidden_code
}

/// The modules and includes in that code whose files were not found.
pub fn unresolved_code(found: &Untracked) -> &[HiddenCode] {
    &found.unresolved_code
}
