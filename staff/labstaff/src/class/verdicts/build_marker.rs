//! Remembers in which sandbox the kit has been built.

use std::fs;
use std::path::PathBuf;

use lab::Error;
use lab::os::disk;

/// A file that records that the kit builds inside the sandbox, so that later runs need not try again.
pub(super) struct BuildMarker {
    pub(super) file: PathBuf,
    pub(super) what: String,
}

impl BuildMarker {
    pub(super) fn is_set(&self) -> bool {
        fs::read_to_string(&self.file).is_ok_and(|noted| noted == self.what)
    }

    pub(super) fn set(&self) -> Result<(), Error> {
        disk::write(&self.file, &self.what)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sandbox_is_used_only_after_the_kit_has_been_built_in_it() {
        let folder = tempfile::tempdir().unwrap();
        let marker = |what: &str| BuildMarker { file: folder.path().join("marker"), what: what.into() };
        assert!(!marker("kit").is_set());
        marker("kit").set().unwrap();
        assert!(marker("kit").is_set() && !marker("another kit").is_set());
    }
}
