//! Writes to paths that the user has named, without losing a byte of their work.
//!
//! A file is replaced or deleted only if a checksum proves that the kit wrote it, and that nobody has edited it since.
//! A single file carries that checksum in its signature ([`write()`]), and an output folder has a list of checksums
//! ([`Folder`]). Any other file that is in the way is renamed, with a note on standard error ([`back_up`]).
//!
//! Every file is written as a draft, and renamed into place. [`change_files`] does that for several files at once.

mod draft;
mod error;
mod file;
mod folder;
mod paths;
mod rename;
mod signature;
mod sync;
mod transaction;

pub use self::draft::{Access, write_atomically};
pub use self::error::Error;
pub use self::file::{back_up, resolved, scenario_name, write, write_with_backup};
pub use self::folder::{Folder, LIST, export_list, import_list};
pub use self::paths::{quoted, quoted_word, shown};
pub use self::rename::rename;
pub use self::signature::Kind;
pub use self::sync::{cannot_sync, sync};
pub use self::transaction::{Change, change_files};
