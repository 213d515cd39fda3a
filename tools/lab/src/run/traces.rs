//! Trace files. The last failing run of each test is kept in the target folder.

use std::fs;
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use labgrading::Test;
use labtrace::{TraceFile, Unreadable};

use crate::error::Error;
use crate::kit::Kit;
use crate::os::archive::{gunzip, gzip, read_file};
use crate::os::disk;
use crate::os::output::Output;

/// The maximum size of a trace in bytes, both packed and unpacked. That is 512 bytes for each event of the longest
/// trace; a typical event takes 50.
const SIZE_MAX: u64 = 128 << 20;

/// The number of bytes that tell a damaged trace from another gzip file.
const START: u64 = 64;

/// A compressed trace file, as stored on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedTrace(Vec<u8>);

impl PackedTrace {
    /// Compresses the text of a trace file.
    pub fn of(text: &str) -> PackedTrace {
        PackedTrace(gzip(text.as_bytes()))
    }

    /// Reads and parses a trace file.
    ///
    /// # Errors
    ///
    /// If the file is missing, corrupt, too large or not a trace file.
    pub fn read(file: &Path) -> Result<(PackedTrace, TraceFile), Error> {
        let refused = |why: String| Error::Usage(format!("{} cannot be shown: {why}", file.display()));
        let bytes = read_file(file, SIZE_MAX).map_err(|error| match error.kind() {
            ErrorKind::FileTooLarge => refused(error.to_string()),
            _ => Error::file("read", file, &error),
        })?;
        // The file may have been decompressed by hand.
        let packed = if bytes.starts_with(b"{") { PackedTrace(gzip(&bytes)) } else { PackedTrace(bytes) };
        let trace = packed.open().map_err(refused)?;
        Ok((packed, trace))
    }

    /// Decompresses and parses the trace.
    ///
    /// # Errors
    ///
    /// The reason, if it is corrupt, too large or not a trace file.
    pub fn open(&self) -> Result<TraceFile, String> {
        let trace = match gunzip(&self.0, SIZE_MAX) {
            Ok(bytes) => TraceFile::read(&String::from_utf8_lossy(&bytes)),
            Err(error) if error.kind() == ErrorKind::FileTooLarge => return Err(error.to_string()),
            Err(_) if self.starts_like_a_trace() => Err(Unreadable::Damaged),
            Err(_) => Err(Unreadable::Foreign),
        };
        trace.map_err(|why| why.to_string())
    }

    fn starts_like_a_trace(&self) -> bool {
        let mut start = Vec::new();
        // The bytes before an error are enough.
        let _ = GzDecoder::new(self.0.as_slice()).take(START).read_to_end(&mut start);
        TraceFile::read(&String::from_utf8_lossy(&start)) != Err(Unreadable::Foreign)
    }

    /// The compressed bytes.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Writes the trace to a file.
    ///
    /// # Errors
    ///
    /// If the file cannot be written.
    pub fn write(&self, file: &Path) -> Result<(), Error> {
        disk::write(file, &self.0)
    }

    /// Writes the trace to a file that the user has named.
    ///
    /// # Errors
    ///
    /// As for [`Output::write`].
    pub fn export(&self, file: &Path) -> Result<(), Error> {
        Output::Trace.write(file, &self.0)
    }
}

/// Saves the trace of a test's last failing run.
///
/// # Errors
///
/// If it cannot be written.
pub(crate) fn keep(kit: &Kit, test: &Test, trace: &PackedTrace) -> Result<(), Error> {
    trace.write(&place(kit, test))
}

/// Removes the trace of an earlier run, if one was kept.
///
/// # Errors
///
/// If it cannot be removed.
pub(crate) fn forget(kit: &Kit, test: &Test) -> Result<(), Error> {
    let file = place(kit, test);
    match fs::remove_file(&file) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(Error::file("remove", &file, &error)),
        _ => Ok(()),
    }
}

/// The trace of a test's last failing run, both compressed and parsed; `None` if none was saved.
///
/// # Errors
///
/// If it cannot be read.
pub(crate) fn kept(kit: &Kit, test: &Test) -> Result<Option<(PackedTrace, TraceFile)>, Error> {
    let file = place(kit, test);
    match fs::metadata(&file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        _ => PackedTrace::read(&file).map(Some),
    }
}

fn place(kit: &Kit, test: &Test) -> PathBuf {
    kit.target().join("lab/traces").join(format!("{}.trace", file_name(&test.id)))
}

/// Converts a test ID for use in a file name.
pub fn file_name(id: &str) -> String {
    id.replace("::", "-")
}

/// A test fixture: shard 3 moves from X to Y within 3 ms, and then K0 hangs for 30 s.
#[cfg(test)]
pub(crate) fn with_groups() -> TraceFile {
    use std::time::Duration;

    use labtrace::ShardChange::{Assigned, Deleted, Frozen, Installed};
    use labtrace::{Direction, EventKind, Message, Payload, Run, ShardEvent, Trace, Verdict, Writer};

    let ms = Duration::from_millis;
    let mut writer = Writer::new(Trace::new(6, true, true));
    (1..=8).for_each(|node| _ = writer.add(ms(0), node, "started", EventKind::Started(1)));
    let steps = [
        (1, 'X', Assigned),
        (1, 'X', Installed),
        (2, 'Y', Assigned),
        (2, 'X', Frozen),
        (2, 'Y', Installed),
        (2, 'X', Deleted),
    ];
    let mut told = Vec::new();
    for (at, (number, group, change)) in (1..).map(ms).zip(steps) {
        writer.shard_event(ShardEvent { at, shard: 3, number, group, change });
        told.push((writer.add(at, 8, "a step", EventKind::Note), format!("K0  {change:?}")));
    }
    for call in 1..1_000 {
        let parcel = Message {
            call,
            to: 1,
            kind: "Freeze",
            way: Direction::Request,
            said: Payload::Other,
            lost: None,
        };
        writer.request(ms(30 * call), 8, "Freeze(shard 3, no. 2)", parcel);
        writer.request_arrived(ms(30 * call + 1), 1, call, call);
    }
    writer.failed_shard(3);
    let trace = writer
        .finish(["tester", "X0", "X1", "X2", "Y0", "Y1", "Y2", "config", "K0"].map(String::from).into());
    let verdict = Verdict { at_us: 30_000_000, summary: "K0 hangs".into(), told, ..Verdict::default() };
    TraceFile::new(Run { length_us: verdict.at_us, ..Run::default() }, &trace, Some(verdict))
}

#[cfg(test)]
mod tests {
    use labtrace::{EventKind, Run, Trace, Writer};

    use super::*;

    #[test]
    fn a_trace_file_that_is_cut_off_or_foreign_is_told_apart() {
        let mut writer = Writer::new(Trace::new(1, false, true));
        (0..200).for_each(|number| {
            writer.add(std::time::Duration::ZERO, 1, &format!("line {}", number * 7919), EventKind::Note);
        });
        let trace = writer.finish(["tester", "S0"].map(str::to_owned).into());
        let file = TraceFile::new(Run::default(), &trace, None);
        let packed = PackedTrace::of(&file.write());
        assert_eq!(packed.open(), Ok(file));
        let cut = PackedTrace(packed.0[..packed.0.len() / 2].to_vec());
        assert_eq!(cut.open(), Err(Unreadable::Damaged.to_string()));
        assert_eq!(PackedTrace(b"2a::re_election".to_vec()).open(), Err(Unreadable::Foreign.to_string()));
        assert_eq!(PackedTrace::of("a letter").open(), Err(Unreadable::Foreign.to_string()));
    }

    #[test]
    fn a_trace_that_unpacks_to_gigabytes_is_refused_at_the_limit() {
        let bomb = PackedTrace(crate::os::archive::bomb("{\"format\":\"raftlab trace\"", 3 << 10));
        assert_eq!(bomb.open(), Err("it holds more than the limit of 128 MiB".to_owned()));
    }
}
