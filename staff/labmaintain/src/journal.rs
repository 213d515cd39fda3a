//! Records the finished parts of a long run, so that `--resume` can skip them.
//!
//! Each result is keyed by a hash of its inputs and the kit's code, so it is never reused for different code.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use lab::Error;
use lab::kit::Kit;
use lab::os::disk;
use labgrading::bytes_hash;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The extensions of the files that can affect a verdict. Documents and a run's own logs cannot.
const CODE: [&str; 3] = ["rs", "toml", "lock"];

pub(crate) struct Journal {
    folder: PathBuf,
    resume: bool,
}

impl Journal {
    /// The journal for a kit with these `files`. Without `resume`, results are recorded but never reused.
    pub(crate) fn open(kit: &Kit, files: &BTreeMap<PathBuf, Vec<u8>>, resume: bool) -> Journal {
        let code =
            files.iter().filter(|(path, _)| CODE.iter().any(|code| path.extension() == Some(code.as_ref())));
        let hashes: String =
            code.map(|(path, content)| format!("{} {path:?}\n", bytes_hash(content))).collect();
        Journal { folder: kit.target().join("lab/journal").join(bytes_hash(hashes.as_bytes())), resume }
    }

    /// The result that an earlier run recorded for these inputs.
    pub(crate) fn lookup<T: DeserializeOwned>(&self, inputs: &str) -> Option<T> {
        serde_json::from_slice(&fs::read(self.resume.then(|| self.file(inputs))?).ok()?).ok()
    }

    pub(crate) fn record(&self, inputs: &str, result: &impl Serialize) -> Result<(), Error> {
        disk::write(&self.file(inputs), serde_json::to_vec(result).expect("results are plain data"))
    }

    fn file(&self, inputs: &str) -> PathBuf {
        self.folder.join(format!("{}.json", bytes_hash(inputs.as_bytes())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_reused_only_on_request_and_for_the_same_code_and_inputs() {
        let folder = tempfile::tempdir().unwrap();
        let kit = Kit::at(folder.path().into(), folder.path().join("target"));
        let open = |files: &[(&str, &str)], resume| {
            Journal::open(
                &kit,
                &files.iter().map(|&(path, text)| (path.into(), text.into())).collect(),
                resume,
            )
        };
        let files = [("raft.rs", "one"), ("catalog.toml", "two")];
        open(&files, false).record("E01 on 20 seeds", &7).unwrap();
        let found = |files: &[(&str, &str)]| open(files, true).lookup::<u32>("E01 on 20 seeds");
        assert_eq!(found(&files), Some(7));
        assert_eq!(found(&[files[0], files[1], ("sweep.log", "ok")]), Some(7));
        assert_eq!(found(&[("raft.rs", "changed"), files[1]]), None);
        assert_eq!(found(&[files[0], ("catalog.toml", "changed")]), None);
        assert_eq!(found(&[("moved.rs", "one"), files[1]]), None);
        assert_eq!(open(&files, true).lookup::<u32>("E01 on 30 seeds"), None);
        assert_eq!(open(&files, false).lookup::<u32>("E01 on 20 seeds"), None);

        let journal = open(&files, true);
        fs::write(journal.file("E01 on 20 seeds"), "{damaged").unwrap();
        assert_eq!(found(&files), None);
    }
}
