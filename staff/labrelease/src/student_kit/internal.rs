//! What `cargo lab release` needs to know about hidden code. These items may change in any release.

pub use super::originals::HIDDEN;
use super::requested::Requested;
pub use super::untracked::HiddenCode;
use super::untracked::Untracked;

/// Each file that has marked regions, with their number.
pub fn marked_regions(found: &Untracked) -> &[(String, usize)] {
    &found.marked_regions
}

/// The released lines that need hidden code, each after its file's path.
pub fn dangling_code(found: &Untracked) -> &[String] {
    &found.dangling_code
}

/// True if an entry of any kind in the allow list names the file at `path`.
pub fn is_published(requested: &Requested, path: &str) -> bool {
    requested.names(path)
}

/// The modules and includes in hidden code whose files were not found.
pub fn unresolved_code(found: &Untracked) -> &[HiddenCode] {
    &found.unresolved_code
}
