//! The messages for a folder that a server cannot start from. Their advice never deletes data.

use std::io::ErrorKind;
use std::path::Path;

use super::owner::Owner;
use super::store_error::StoreError;
use crate::console::suggest::{NEW_CLUSTER, replace};
use crate::error::Error;

/// The server has saved state that `path` no longer holds. `how` completes a sentence about `path`.
pub(crate) fn lost_state(server: usize, path: &Path, how: &str) -> Error {
    Error::failed(format!(
        "server {server} has lost state, and must not rejoin:\n  {}\n{how}.\n\
         Without its votes and log, the server could make the cluster lose writes.\n\
         If you have its folder as it was when it last ran, put that back; an older\n\
         copy is not enough. {}",
        path.display(),
        keep_down("Otherwise, keep", replace(Some(server)))
    ))
}

/// The store at `path` cannot be opened.
pub(super) fn unusable(path: &Path, error: &StoreError) -> Error {
    let next = match error {
        StoreError::InUse => "Stop that process first.".into(),
        StoreError::NoLock(_) => {
            "Network file systems often do not. Move the folder to a local disk, and\nname it with --data."
                .into()
        }
        StoreError::Damaged(_) => {
            format!(
                "A server that has lost its votes or its log must not rejoin.\n{}",
                keep_down("Keep", replace(None))
            )
        }
        // The error of a drive that cannot sync has its own advice.
        StoreError::Io(cause) if cause.kind() == ErrorKind::Unsupported => {
            return Error::file("use", path, cause);
        }
        StoreError::Io(_) => "The disk may be full.".into(),
    };
    Error::failed(format!("{} cannot be used: {error}\n{next}", path.display()))
}

fn keep_down(keep: &str, replace: Option<String>) -> String {
    let replace = replace.map_or_else(String::new, |command| {
        format!(" With stage 2F, a new server can take its place:\n  {command}")
    });
    format!("{keep} this server down: a majority\nworks without it.{replace}\n{NEW_CLUSTER}")
}

/// The folder has a store, but its owner file at `path` is missing or damaged. The store does not name its server, so
/// only the user can tell whose it is.
pub(super) fn no_owner(path: &Path, wanted: &Owner) -> Error {
    Error::failed(format!(
        "the folder does not say which server owns its data, because\n  {}\n\
         is missing or damaged. Do not delete the data. If it is server {}'s own, write\n\
         this line to that file, and start the server again:\n  {}",
        path.display(),
        wanted.server,
        serde_json::to_string(wanted).expect("an owner can be written")
    ))
}

pub(super) fn belongs_to_another(folder: &Path, found: &Owner, wanted: &Owner) -> Error {
    if found.initial.is_some() && wanted.initial.is_none() {
        return Error::usage(format!(
            "{} belongs to a cluster whose membership has changed.\n\
             Only `cargo lab cluster` can run it, with code that implements stage 2F.",
            folder.display()
        ));
    }
    let name = |owner: &Owner| {
        format!("server {} of {} in cluster {:?}", owner.server, owner.original().servers, owner.cluster)
    };
    Error::usage(format!("{} belongs to {}, not to {}", folder.display(), name(found), name(wanted)))
}
