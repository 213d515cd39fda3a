//! Writes zip archives.

use std::io::{Cursor, Write};

use lab::os::archive::{Files, mode};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

/// Packs files, keyed by path. The output is deterministic.
pub(crate) fn zip(files: &Files, is_executable: impl Fn(&str) -> bool) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, content) in files {
        let started = archive
            .start_file(path, SimpleFileOptions::default().unix_permissions(mode(is_executable(path))));
        started.and_then(|()| Ok(archive.write_all(content)?)).expect("writing to memory cannot fail");
    }
    archive.finish().expect("writing to memory cannot fail").into_inner()
}
