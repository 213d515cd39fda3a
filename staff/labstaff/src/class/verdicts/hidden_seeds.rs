//! Hidden seeds, which students cannot try before submitting.
//!
//! They are derived from a secret, so the same secret gives the same seeds on every machine. The results list all
//! seeds that ran, so students can replay each of them afterwards. The derivation must therefore be one-way: the
//! seeds of one test must reveal nothing about those of another.

use std::fs;
use std::path::Path;

use hmac::{Hmac, KeyInit, Mac};
use lab::Error;
use lab::os::{disk, nonce};
use labgrading::{SeedRange, Test, bytes_hash};
use laboutput::Folder;
use serde::{Deserialize, Serialize};
use sha2::Sha256;

use crate::privacy;

/// The file in the results folder that stores the secret for later runs.
pub(crate) const KEPT: &str = "secret.txt";

/// The lowest hidden seed, far too high to reach by trying seeds sequentially.
pub(crate) const FIRST: u64 = 1_000_000_000;

/// The number of possible starting seeds. Ten digits are short enough to type.
const PLACES: u64 = 8_000_000_000;

/// The function that derives seeds from a secret. Each results folder records its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) enum Derivation {
    /// HMAC-SHA-256, truncated to 64 bits.
    #[default]
    #[serde(rename = "hmac-sha256")]
    HmacSha256,
    /// FNV-1a, which is not one-way. It is used only for folders that were first graded with it.
    #[serde(rename = "fnv-1a")]
    Fnv1a,
}

impl Derivation {
    /// The derivation of a folder that records none.
    pub(crate) fn unrecorded() -> Derivation {
        Derivation::Fnv1a
    }
}

/// The secret from which hidden seeds are derived.
#[derive(Clone, Default)]
pub(crate) struct Secret {
    text: String,
    derivation: Derivation,
}

impl Secret {
    /// Reads the secret from `file` if given, or else from the results folder `out`, where the first run creates it.
    pub(crate) fn of(out: &Path, file: Option<&Path>, derivation: Derivation) -> Result<Secret, Error> {
        let kept = out.join(KEPT);
        let file = match file {
            Some(file) => file,
            None if kept.exists() => &kept,
            None => {
                let secret = nonce() + "\n";
                Folder::new(out).record(KEPT, secret.as_bytes())?;
                disk::write_first(&kept, secret)?;
                privacy::protect_secret(&kept);
                &kept
            }
        };
        let text = fs::read_to_string(file).map_err(|error| Error::file("read", file, &error))?;
        match text.trim() {
            "" => Err(Error::Usage(format!("{} is empty; write any secret text into it", file.display()))),
            secret => Ok(Secret { text: secret.into(), derivation }),
        }
    }

    /// `count` consecutive seeds for `test`.
    pub(crate) fn seeds(&self, test: &Test, count: u64) -> SeedRange {
        let first = FIRST + self.number(&test.id) % PLACES;
        SeedRange { first, last: first + count - 1 }
    }

    /// The [`Secret::hash`] of `text`, as a number.
    pub(crate) fn number(&self, text: &str) -> u64 {
        u64::from_str_radix(&self.hash(text), 16).expect("a hash is a hexadecimal number")
    }

    /// A hash of `text` with the secret as its key, in 16 hexadecimal digits.
    pub(crate) fn hash(&self, text: &str) -> String {
        match self.derivation {
            Derivation::HmacSha256 => {
                let mac = Hmac::<Sha256>::new_from_slice(self.text.as_bytes()).expect("HMAC takes any key");
                let tag = mac.chain_update(text).finalize().into_bytes();
                tag[..8].iter().map(|byte| format!("{byte:02x}")).collect()
            }
            Derivation::Fnv1a => bytes_hash(format!("{}\n{text}", self.text).as_bytes()),
        }
    }
}

#[cfg(test)]
mod tests {
    use labgrading::Catalog;

    use super::*;

    fn secret(text: &str) -> Secret {
        Secret { text: text.into(), ..Secret::default() }
    }

    #[test]
    fn the_hash_is_that_of_test_case_2_in_rfc_4231() {
        assert_eq!(secret("Jefe").hash("what do ya want for nothing?"), "5bdcc146bf60754e");
    }

    /// Graded folders depend on these values, so they must never change.
    #[test]
    fn each_derivation_keeps_its_seeds() {
        let catalog = Catalog::load().unwrap();
        let test = catalog.select(&["2a::vote_table".into()]).unwrap()[0];
        let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("../released/grades");
        let first = |derivation| {
            Secret::of(&released, Some(&released.join(KEPT)), derivation).unwrap().seeds(test, 10).first
        };
        // `ann.json` in that folder lists this seed.
        assert_eq!(first(Derivation::Fnv1a), 6_502_068_863);
        assert_eq!(first(Derivation::HmacSha256), 6_015_803_902);
    }

    #[test]
    fn a_secret_decides_the_seeds_of_each_test() {
        let catalog = Catalog::load().unwrap();
        let seeds = |text: &str, test: usize| secret(text).seeds(&catalog.tests[test], 10);
        assert_eq!(seeds("a", 0), seeds("a", 0));
        assert_ne!(seeds("a", 0), seeds("b", 0));
        assert_ne!(seeds("a", 0), seeds("a", 1));
        assert_eq!(seeds("a", 0).count(), 10);
        assert!(seeds("a", 0).first >= FIRST);
    }

    #[test]
    fn it_is_drawn_once_for_a_folder_of_results_or_given() {
        let [one, other] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let of = |out: &Path, file: Option<&Path>| Secret::of(out, file, Derivation::default());
        let drawn = of(one.path(), None).unwrap().text;
        assert_eq!(of(one.path(), None).unwrap().text, drawn);
        assert_ne!(of(other.path(), None).unwrap().text, drawn);
        let file = other.path().join("given");
        fs::write(&file, "from a file\n").unwrap();
        assert_eq!(of(one.path(), Some(&file)).unwrap().text, "from a file");
        fs::write(&file, "\n").unwrap();
        let Err(error) = of(one.path(), Some(&file)) else { panic!("an empty secret is none") };
        assert!(error.to_string().contains("is empty"));
    }
}
