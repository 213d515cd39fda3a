//! The history of the clients' operations, in real-time order.
//!
//! The history is also written to a file in the `cargo lab check-history` format, with faults recorded as comments.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::time::{Duration, Instant};

use labcheck::{KvHistory, KvInput, OpId};
use laboutput::Folder;
use parking_lot::{Mutex, MutexGuard};

use crate::error::Error;

/// The name of the history in the output folder.
const FILE: &str = "history.edn";

/// The record of a run, to which all clients write.
pub(super) struct History {
    begun: Instant,
    inside: Mutex<Inside>,
}

struct Inside {
    history: KvHistory,
    file: BufWriter<File>,
}

/// The outcome of an operation, as seen by its client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The operation was executed. For a get, this contains the value read.
    Done(String),
    /// The outcome is unknown.
    Unknown,
}

impl History {
    pub(super) fn new(folder: &Folder) -> Result<History, Error> {
        folder.remove(FILE)?;
        let file = folder.path().join(FILE);
        let created = File::create(&file).map_err(|error| Error::file("create", &file, &error))?;
        let inside = Inside { history: KvHistory::new(), file: BufWriter::new(created) };
        Ok(History { begun: Instant::now(), inside: Mutex::new(inside) })
    }

    /// The time since the run started.
    pub(super) fn elapsed(&self) -> Duration {
        self.begun.elapsed()
    }

    /// Records that a client is about to send a request.
    pub(super) fn invoke(&self, client: u64, key: &str, input: &KvInput) -> OpId {
        let mut inside = self.inside();
        inside.put(client, "invoke", key, input, None);
        inside.history.invoke(client, key, input.clone())
    }

    /// Records the outcome that the client observed.
    pub(super) fn end(&self, id: OpId, outcome: &Outcome) {
        let mut inside = self.inside();
        let Some(operation) = inside.history.get(id).cloned() else { return };
        match outcome {
            Outcome::Done(value) => {
                inside.put(operation.client, "ok", &operation.key, &operation.input, Some(value));
                inside.history.ok(id, Some(value.clone()));
            }
            Outcome::Unknown => {
                inside.put(operation.client, "info", &operation.key, &operation.input, None);
                inside.history.unknown(id);
            }
        }
    }

    /// Records a fault or another event as a comment.
    pub(super) fn comment(&self, text: &str) {
        let seconds = self.begun.elapsed().as_secs_f64();
        // The file is only for humans. The verdict uses the in-memory history.
        _ = writeln!(self.inside().file, "; {seconds:.3} s  {text}");
    }

    /// Flushes the file, lists it in its folder, and returns the history.
    pub(super) fn finish(self, folder: &Folder) -> Result<KvHistory, Error> {
        let Inside { history, mut file } = self.inside.into_inner();
        file.flush().map_err(Error::cannot("write the history"))?;
        folder
            .record(FILE, &fs::read(folder.path().join(FILE)).map_err(Error::cannot("read the history"))?)?;
        Ok(history)
    }

    /// Locks the history, and stamps subsequent events with the current time.
    fn inside(&self) -> MutexGuard<'_, Inside> {
        let mut inside = self.inside.lock();
        inside.history.stamp(format!("{:.3} s", self.begun.elapsed().as_secs_f64()));
        inside
    }
}

impl Inside {
    fn put(&mut self, client: u64, kind: &str, key: &str, input: &KvInput, seen: Option<&str>) {
        let (function, written) = match input {
            KvInput::Get => ("get", seen),
            KvInput::Put(value) => ("put", Some(&**value)),
            KvInput::Append(value) => ("append", Some(&**value)),
        };
        let value = written.map_or_else(|| "nil".into(), |value| format!("{value:?}"));
        // As above, errors do not matter here.
        _ = writeln!(
            self.file,
            "{{:process {client}, :type :{kind}, :f :{function}, :key {key:?}, :value {value}}}"
        );
    }
}
