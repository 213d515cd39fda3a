//! Output folders, and the list of the files that the kit wrote there.
//!
//! Each line of the list has a checksum and a path. Lines are only ever appended, before their file is written, so
//! several processes can share a folder, and a killed one leaves no unlisted file. A lost line costs only a backup.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use crate::draft::Access;
use crate::error::Error;
use crate::file::{back_up, is_expendable, replace, replace_durably};

/// The name of the list.
pub const LIST: &str = ".raftlab-files";

/// A folder that a command writes several files into. Names are relative to it, and use slashes.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    list: RefCell<List>,
}

/// The part of the list that has been read.
#[derive(Debug, Default)]
struct List {
    /// Its length in bytes.
    length: u64,
    /// The checksums of every version of a file, by its escaped name.
    checksums: BTreeMap<String, BTreeSet<u32>>,
}

impl Folder {
    /// The output folder at `path`. It is created by the first write.
    pub fn new(path: &Path) -> Folder {
        Folder { path: path.into(), list: RefCell::default() }
    }

    /// The folder's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes a file atomically. An existing file is replaced if it is empty, has the same content, or is listed with
    /// its current checksum. Any other file is backed up.
    ///
    /// # Errors
    ///
    /// If the file or the list cannot be written, or if the backup fails.
    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) -> Result<(), Error> {
        self.record(name, content.as_ref())?;
        replace(&self.path.join(name), content.as_ref(), |old| self.has_written(name, old))
    }

    /// Like [`Folder::write`], for a file that cannot be computed again. Returns only once that is on the disk.
    ///
    /// # Errors
    ///
    /// As for [`Folder::write`].
    pub fn write_durably(&self, name: &str, content: impl AsRef<[u8]>) -> Result<(), Error> {
        self.record(name, content.as_ref())?;
        let is_ours = |old: &[u8]| self.has_written(name, old);
        replace_durably(&self.path.join(name), content.as_ref(), Access::Default, is_ours)
    }

    /// Deletes a file that [`Folder::write`] would replace, and backs up any other.
    ///
    /// # Errors
    ///
    /// If the file cannot be deleted or backed up.
    pub fn remove(&self, name: &str) -> Result<(), Error> {
        let file = self.path.join(name);
        let is_ours = is_expendable(&file, |old| self.has_written(name, old));
        if !is_ours.map_err(Error::cannot("remove", &file))? {
            return back_up(&file);
        }
        match fs::remove_file(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(Error::cannot("remove", &file)),
        }
    }

    /// Lists `content` as the kit's, for a file that is not written through [`Folder::write`].
    ///
    /// # Errors
    ///
    /// If the list cannot be written.
    pub fn record(&self, name: &str, content: &[u8]) -> Result<(), Error> {
        if self.has_written(name, content) {
            return Ok(());
        }
        self.append(&format!("{:08x} {}\n", crc32fast::hash(content), escaped(name)))
    }

    fn append(&self, lines: &str) -> Result<(), Error> {
        fs::create_dir_all(&self.path).map_err(Error::cannot("create", &self.path))?;
        let list = self.path.join(LIST);
        let file = File::options().append(true).create(true).open(&list);
        file.and_then(|mut file| file.write_all(lines.as_bytes())).map_err(Error::cannot("write", &list))
    }

    /// True if the kit has written this content under this name.
    pub fn has_written(&self, name: &str, content: &[u8]) -> bool {
        self.checksums(name).contains(&crc32fast::hash(content))
    }

    /// True if the kit has written any content under this name.
    pub fn is_listed(&self, name: &str) -> bool {
        !self.checksums(name).is_empty()
    }

    fn checksums(&self, name: &str) -> BTreeSet<u32> {
        let mut list = self.list.borrow_mut();
        // A list that is missing or unreadable proves nothing.
        _ = list.read_new_lines(&self.path.join(LIST));
        list.checksums.get(&escaped(name)).cloned().unwrap_or_default()
    }
}

/// Writes a copy of the list as the file `name`, because `cp -r FOLDER/*` skips the list itself.
///
/// # Errors
///
/// As for [`Folder::write`].
pub fn export_list(folder: &Folder, name: &str) -> Result<(), Error> {
    let list = fs::read_to_string(folder.path.join(LIST)).unwrap_or_default();
    let own = format!(" {}", escaped(name));
    let lines: BTreeSet<&str> = list.lines().filter(|line| !line.ends_with(&own)).collect();
    folder.write(name, lines.into_iter().flat_map(|line| [line, "\n"]).collect::<String>())
}

/// Adds the lines of the file `name`, if [`export_list`] has written it in any folder.
///
/// # Errors
///
/// If the list cannot be written.
pub fn import_list(folder: &Folder, name: &str) -> Result<(), Error> {
    let Ok(text) = fs::read_to_string(folder.path.join(name)) else { return Ok(()) };
    let is_entry = |line: &str| {
        line.split_once(' ').is_some_and(|(sum, _)| sum.len() == 8 && u32::from_str_radix(sum, 16).is_ok())
    };
    if folder.has_written(name, text.as_bytes()) || !text.ends_with('\n') || !text.lines().all(is_entry) {
        return Ok(());
    }
    folder.append(&text)?;
    folder.record(name, text.as_bytes())
}

impl List {
    fn read_new_lines(&mut self, path: &Path) -> io::Result<()> {
        let (mut file, mut bytes) = (File::open(path)?, Vec::new());
        file.seek(SeekFrom::Start(self.length))?;
        file.read_to_end(&mut bytes)?;
        // Another process may be in the middle of the last line.
        bytes.truncate(bytes.iter().rposition(|&byte| byte == b'\n').map_or(0, |last| last + 1));
        self.length += bytes.len() as u64;
        for (checksum, name) in
            String::from_utf8_lossy(&bytes).lines().filter_map(|line| line.split_once(' '))
        {
            self.checksums.entry(name.into()).or_default().extend(u32::from_str_radix(checksum, 16));
        }
        Ok(())
    }
}

/// A name as a single line of ASCII.
fn escaped(name: &str) -> String {
    name.escape_default().collect()
}
