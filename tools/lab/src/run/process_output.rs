//! Reads what a test process prints, and tells its records from the student's output.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, ChildStderr};
use std::sync::mpsc::{self, Receiver};

use labgrading::{Record, parse_record};
use labtrace::report::Report;

use crate::error::Error;
use crate::threads;

/// The maximum number of output bytes kept per process, so that endless output cannot exhaust memory.
const PRINTED_MAX: u64 = 4 << 20;

/// Lines that are not records are read in chunks of at most this many bytes.
const PIECE: u64 = 1 << 16;

/// A piece of output from a test process.
pub(super) enum ProcessOutput {
    Record(Record<Report>),
    /// A line that is not a record.
    Printed(String),
    /// The process's entire standard error output.
    Errors(String),
}

/// Reads a test process's standard output and standard error until they close, each on its own thread.
pub(super) fn listen(nonce: String, child: &mut Child) -> Result<Receiver<ProcessOutput>, Error> {
    let output = child.stdout.take().expect("its output is piped");
    let errors = child.stderr.take().expect("its errors are piped");
    let (sender, receiver) = mpsc::channel();
    let of_errors = sender.clone();
    threads::spawn(move || _ = of_errors.send(ProcessOutput::Errors(read_errors(errors))))?;
    threads::spawn(move || {
        let mut output = BufReader::new(output);
        let (mut bytes, mut printed) = (Vec::new(), 0);
        while output.by_ref().take(PIECE).read_until(b'\n', &mut bytes).is_ok_and(|read| read > 0) {
            // Only records are buffered in full, regardless of their length.
            if bytes.starts_with(nonce.as_bytes()) && !bytes.ends_with(b"\n") {
                let _ = output.read_until(b'\n', &mut bytes);
            }
            let line = String::from_utf8_lossy(&bytes).trim_end_matches(['\n', '\r']).to_owned();
            bytes.clear();
            let received = match parse_record(&nonce, &line) {
                Some(record) => ProcessOutput::Record(record),
                None if printed > PRINTED_MAX => continue,
                None => {
                    printed += line.len() as u64;
                    ProcessOutput::Printed(line)
                }
            };
            if sender.send(received).is_err() {
                return;
            }
        }
    })?;
    Ok(receiver)
}

/// Reads standard error until it closes or fails. Output beyond the limit is discarded.
pub(super) fn read_errors(mut errors: ChildStderr) -> String {
    let mut text = Vec::new();
    let _ = errors.by_ref().take(PRINTED_MAX).read_to_end(&mut text);
    let _ = std::io::copy(&mut errors, &mut std::io::sink());
    String::from_utf8_lossy(&text).into_owned()
}
