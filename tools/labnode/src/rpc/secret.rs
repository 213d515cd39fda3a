//! The pre-shared key with which servers authenticate each other.

use std::fs;
use std::path::Path;

use crate::error::Error;

/// A secret that only the servers of a cluster know.
pub(crate) struct Secret(pub(super) [u8; 32]);

impl Secret {
    /// Reads a secret of 64 hexadecimal digits.
    pub(crate) fn read(file: &Path) -> Result<Secret, Error> {
        let text = fs::read_to_string(file).map_err(|error| Error::file("read", file, &error))?;
        let digits: Option<Vec<u8>> = text.trim().chars().map(|c| Some(c.to_digit(16)? as u8)).collect();
        let bytes: Option<Vec<u8>> = digits.map(|digits| {
            digits.chunks(2).map(|pair| pair.iter().fold(0, |byte, digit| byte << 4 | digit)).collect()
        });
        let secret = bytes.filter(|_| text.trim().len() == 64).and_then(|bytes| bytes.try_into().ok());
        secret.map(Secret).ok_or_else(|| {
            Error::usage(format!(
                "{} must contain 64 hexadecimal digits; generate them with `openssl rand -hex 32`",
                file.display()
            ))
        })
    }
}
