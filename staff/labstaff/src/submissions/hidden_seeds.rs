//! Hidden seeds, which students cannot try before submitting.
//!
//! They are derived from a secret, so the same secret gives the same seeds on every machine. The results list all
//! seeds that ran, so students can replay each of them afterwards.

use std::fs;
use std::path::Path;

use lab::Error;
use lab::os::{disk, nonce};
use labgrading::{SeedRange, Test, bytes_hash};

/// The file in the results folder that stores the secret for later runs.
pub(crate) const KEPT: &str = "secret.txt";

/// The lowest hidden seed, far too high to reach by trying seeds sequentially.
pub(crate) const FIRST: u64 = 1_000_000_000;

/// The number of possible starting seeds. Ten digits are short enough to type.
const PLACES: u64 = 8_000_000_000;

/// The secret from which hidden seeds are derived.
#[derive(Default)]
pub(crate) struct Secret(String);

impl Secret {
    /// Reads the secret from `file` if given, or else from the results folder `out`, where the first run creates it.
    pub(crate) fn of(out: &Path, file: Option<&Path>) -> Result<Secret, Error> {
        let kept = out.join(KEPT);
        let file = match file {
            Some(file) => file,
            None => {
                disk::write_first(&kept, nonce() + "\n")?;
                &kept
            }
        };
        let text = fs::read_to_string(file).map_err(|error| Error::file("read", file, &error))?;
        match text.trim() {
            "" => Err(Error::Usage(format!("{} is empty; write any secret text into it", file.display()))),
            secret => Ok(Secret(secret.into())),
        }
    }

    /// `count` consecutive seeds for `test`.
    pub(crate) fn seeds(&self, test: &Test, count: u64) -> SeedRange {
        let drawn = u64::from_str_radix(&self.hash(&test.id), 16).expect("a hash is a hexadecimal number");
        let first = FIRST + drawn % PLACES;
        SeedRange { first, last: first + count - 1 }
    }

    /// A hash of the secret and `text`. It cannot be computed without the secret.
    pub(crate) fn hash(&self, text: &str) -> String {
        bytes_hash(format!("{}\n{text}", self.0).as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use labgrading::Catalog;

    use super::*;

    #[test]
    fn a_secret_decides_the_seeds_of_each_test() {
        let catalog = Catalog::load().unwrap();
        let seeds = |secret: &str, test: usize| Secret(secret.into()).seeds(&catalog.tests[test], 10);
        assert_eq!(seeds("a", 0), seeds("a", 0));
        assert_ne!(seeds("a", 0), seeds("b", 0));
        assert_ne!(seeds("a", 0), seeds("a", 1));
        assert_eq!(seeds("a", 0).count(), 10);
        assert!(seeds("a", 0).first >= FIRST);
    }

    #[test]
    fn it_is_drawn_once_for_a_folder_of_results_or_given() {
        let [one, other] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let drawn = Secret::of(one.path(), None).unwrap().0;
        assert_eq!(Secret::of(one.path(), None).unwrap().0, drawn);
        assert_ne!(Secret::of(other.path(), None).unwrap().0, drawn);
        let file = other.path().join("given");
        fs::write(&file, "from a file\n").unwrap();
        assert_eq!(Secret::of(one.path(), Some(&file)).unwrap().0, "from a file");
        fs::write(&file, "\n").unwrap();
        let Err(error) = Secret::of(one.path(), Some(&file)) else { panic!("an empty secret is none") };
        assert!(error.to_string().contains("is empty"));
    }
}
