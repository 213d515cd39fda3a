//! The pre-shared key with which servers authenticate each other.

use std::fs::{self, File};
use std::io::Read;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use laboutput::quoted;

use crate::error::Error;

const READABLE_BY_ALL: u32 = 0o004;

/// A secret that only the servers of a cluster know.
pub(crate) struct Secret(pub(super) [u8; 32]);

impl Secret {
    /// The environment variable in which a supervisor passes the secret on. Other users can read a process's arguments,
    /// but not its environment.
    pub(crate) const VARIABLE: &str = "LABNODE_SECRET";

    /// The digits of a new secret.
    pub(crate) fn generate() -> Result<String, Error> {
        let mut bytes = [0; 32];
        let read = File::open("/dev/urandom").and_then(|mut random| random.read_exact(&mut bytes));
        read.map_err(Error::cannot("generate the servers' secret"))?;
        Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
    }

    /// The secret that this process's supervisor has passed on.
    pub(crate) fn inherited() -> Option<Secret> {
        Secret::parse(&std::env::var(Secret::VARIABLE).ok()?)
    }

    /// The secret in `file`, which is required unless all `addresses` are on this machine.
    pub(crate) fn for_addresses(
        addresses: &[SocketAddr],
        file: Option<&Path>,
    ) -> Result<Option<Secret>, Error> {
        match (file, addresses.iter().find(|address| !address.ip().is_loopback())) {
            (Some(file), _) => Secret::read(file).map(Some),
            (None, Some(address)) => Err(Error::usage(format!(
                "{address} is not a loopback address, so the servers need a --secret to authenticate each other"
            ))),
            (None, None) => Ok(None),
        }
    }

    /// Reads a secret of 64 hexadecimal digits from a private file.
    fn read(file: &Path) -> Result<Secret, Error> {
        let text = fs::read_to_string(file).map_err(|error| Error::file("read", file, &error))?;
        let secret = Secret::parse(text.trim()).ok_or_else(|| {
            Error::usage(format!(
                "{} must contain 64 hexadecimal digits; generate them with `openssl rand -hex 32`",
                file.display()
            ))
        })?;
        if fs::metadata(file).is_ok_and(|found| found.mode() & READABLE_BY_ALL != 0) {
            return Err(Error::usage(format!(
                "every user of this machine can read the secret; to prevent that, run:\n  chmod 600 {}",
                quoted(file)
            )));
        }
        Ok(secret)
    }

    fn parse(text: &str) -> Option<Secret> {
        let digits: Vec<u8> =
            text.chars().map(|digit| Some(digit.to_digit(16)? as u8)).collect::<Option<_>>()?;
        let bytes: Vec<u8> = digits.chunks_exact(2).map(|pair| pair[0] << 4 | pair[1]).collect();
        if digits.len() == 64 { bytes.try_into().ok().map(Secret) } else { None }
    }
}
