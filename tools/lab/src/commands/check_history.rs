//! `cargo lab check-history`: checks whether a recorded history is linearizable, or strictly serializable.
//!
//! The checkers are the `labcheck` binary and, for transactions, the `labtxn` binary. They are slow to compile and
//! rarely needed before lab 3, so each is built on first use.

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use labgrading::text;
use labtrace::{Call, EventKind, Linearization, Run, Trace, TraceFile, Verdict, Writer};
use serde::Deserialize;

use crate::build::on_demand;
use crate::error::Error;
use crate::exit::{FAILED, PASSED, UNDECIDED, WRONG_USAGE};
use crate::kit::Kit;
use crate::os::disk;
use crate::picture;
use crate::run::traces::PackedTrace;
use crate::terminal::progress::Progress;
use crate::terminal::put;

/// The maximum size of a file of transactions, in megabytes.
const TRANSACTIONS_MAX_MB: u64 = 250;

/// The number of bytes at the start of a file that decide which checker gets it.
const SAMPLE_BYTES: u64 = 4_000_000;

/// The text of `cargo lab check-history --help`.
pub(crate) const HELP: &str = "\
Check a history for linearizability or strict serializability.

The file has one EDN map per event, in chronological order:
  {:process 9, :type :invoke, :f :append, :key \"0\", :value \"x 9 0 y\"}
  {:process 9, :type :ok, :f :append, :key \"0\", :value \"x 9 0 y\"}
  {:process 3, :type :invoke, :f :get, :key \"0\", :value nil}
  {:process 3, :type :ok, :f :get, :key \"0\", :value \"x 9 0 y\"}
The types are invoke, ok, fail (definitely did not take effect) and info
(outcome unknown). The functions are get, put and append on a store of strings,
or read, write and cas on a single register. Register values are nil, numbers or
words; cas takes the expected and the new value as a pair, as in [1 2]. An
operation that never returns has an unknown outcome. Line breaks, comments
(from a semicolon to the end of the line) and any other keywords are ignored.

The events may also be wrapped in a vector, as in Jepsen's history.edn. Jepsen
logs are accepted as well:
  INFO  jepsen.util - 7 :invoke :write 3
  INFO  jepsen.util - 7 :ok :write 3

A history of transactions in Elle's list-append format, as EDN or JSON, is
checked for strict serializability:
  {:process 0, :type :invoke, :f :txn, :value [[:append 7 2] [:r 8 nil]]}
  {:process 0, :type :ok, :f :txn, :value [[:append 7 2] [:r 8 [1 3]]]}
If it has no invoke events, it is checked for serializability. The limits are
250 MB, and 20 million operations and list elements. --view and --first do not
apply to transactions.

Exit codes:
  0  linearizable, or strictly serializable
  1  a violation; the operations that prove it are shown
  2  invalid usage or a malformed file; the line number is shown
  4  no verdict: the search reached its limit, or repeated elements hide the
     order of appends";

/// The data for a diagram of a history, as written by the checker.
#[derive(Deserialize)]
struct Drawing {
    operations: Vec<Drawn>,
    orders: Vec<Linearization>,
}

#[derive(Deserialize)]
struct Drawn {
    number: usize,
    process: u64,
    key: String,
    text: String,
    /// The line numbers of the invocation and the response.
    called: usize,
    returned: Option<usize>,
    is_proof: bool,
}

/// Checks the history in `file` and returns the exit code. If `view` is `Some`, also writes a diagram, and opens it
/// if the value is true. `first` is the initial value of each register.
pub(crate) fn check(kit: &Kit, file: &Path, view: Option<bool>, first: Option<&str>) -> Result<u8, Error> {
    let mut program = on_demand::build(kit, "labcheck", "the checker")?;
    if has_transactions(kit, &program, file)? {
        validate_transactions(file, view.is_some(), first.is_some())?;
        program = on_demand::build(kit, "labtxn", "the transaction checker")?;
    }
    let progress = Progress::new("checking the history");
    let drawing = kit.target().join("lab/history.json");
    let plain = kit.target().join("lab/history.txt");
    let is_plain = rewritten(file, &plain)?;
    let mut command = Command::new(&program);
    command.arg(if is_plain { file } else { &plain });
    match (view, first) {
        (Some(_), _) => {
            disk::write(&drawing, "")?;
            command.arg(&drawing);
        }
        (None, Some(first)) => drop(command.args(["", first])),
        (None, None) => {}
    }
    let output = command.output().map_err(|error| Error::file("run", &program, &error))?;
    drop(progress);
    let report = String::from_utf8_lossy(&output.stdout);
    put(&report);
    let mistake = String::from_utf8_lossy(&output.stderr).trim_end().to_owned();
    let mistake = mistake.replace(&*plain.to_string_lossy(), &file.to_string_lossy());
    let code = match output.status.code().and_then(|code| u8::try_from(code).ok()) {
        Some(code @ (PASSED | FAILED | UNDECIDED)) => code,
        Some(WRONG_USAGE) => return Err(Error::Usage(mistake)),
        _ => return Err(Error::Kit(format!("the checker failed: {mistake}"))),
    };
    if let Some(open) = view {
        let text = fs::read_to_string(&drawing).map_err(|error| Error::file("read", &drawing, &error))?;
        let drawing = serde_json::from_str(&text)
            .map_err(|error| Error::Kit(format!("cannot read the checker's diagram data: {error}")))?;
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let trace = trace_of(drawing, &name, (code == FAILED).then_some(&report));
        picture::show(kit, &trace.run, &PackedTrace::of(&trace.write()), None, open)?;
    }
    Ok(code)
}

/// Asks `labcheck` whether `file` has transactions. It gets only a sample, so that a huge file is refused quickly.
fn has_transactions(kit: &Kit, labcheck: &Path, file: &Path) -> Result<bool, Error> {
    let mut bytes = Vec::new();
    // If the file is unreadable, the checker reports the error. A pipe can be read only once.
    if !file.is_file()
        || File::open(file).and_then(|file| file.take(SAMPLE_BYTES).read_to_end(&mut bytes)).is_err()
    {
        return Ok(false);
    }
    let text = text::decode_lossily(&bytes);
    // Several checks may run at once.
    let sample = kit.target().join(format!("lab/history-{}.txt", std::process::id()));
    disk::write(&sample, with_line_feeds(&text).unwrap_or(text))?;
    let output = Command::new(labcheck).arg("--has-transactions").arg(&sample).output();
    fs::remove_file(&sample).map_err(|error| Error::file("remove", &sample, &error))?;
    Ok(output.map_err(|error| Error::file("run", labcheck, &error))?.stdout.starts_with(b"true"))
}

/// Refuses a file of transactions that is too large, and the options that do not apply to it.
fn validate_transactions(file: &Path, has_view: bool, has_first: bool) -> Result<(), Error> {
    let bytes = fs::metadata(file).map_err(|error| Error::file("read", file, &error))?.len();
    let megabytes = bytes.div_ceil(1_000_000);
    let problem = if has_view {
        "which --view cannot draw".to_owned()
    } else if has_first {
        "whose lists start out empty; --first applies only to registers".to_owned()
    } else if megabytes > TRANSACTIONS_MAX_MB {
        format!("and its {megabytes} MB exceed the limit of {TRANSACTIONS_MAX_MB} MB")
    } else {
        return Ok(());
    };
    Err(Error::Usage(format!("'{}' has transactions, {problem}", file.display())))
}

/// Converts classic Mac OS line endings; `None` if the text has others.
fn with_line_feeds(text: &str) -> Option<String> {
    (!text.contains('\n') && text.contains('\r')).then(|| text.replace('\r', "\n"))
}

/// Converts `file` to plain UTF-8 for the checker and writes it to `plain`. Returns true, without writing, if no
/// conversion is needed.
fn rewritten(file: &Path, plain: &Path) -> Result<bool, Error> {
    // If the file is unreadable, the checker reports the error.
    let Ok(bytes) = fs::read(file) else { return Ok(true) };
    let Ok(text) = text::decode(&bytes) else { return Ok(true) };
    match with_line_feeds(&text) {
        None if text.as_bytes() == bytes => Ok(true),
        converted => disk::write(plain, converted.unwrap_or(text)).map(|()| false),
    }
}

/// Converts a history to a trace, mapping each line of the file to one millisecond. `report` explains why the
/// history is not linearizable.
fn trace_of(drawing: Drawing, name: &str, report: Option<&str>) -> TraceFile {
    let at = |line: usize| Duration::from_millis(line as u64);
    let mut processes: Vec<u64> = drawing.operations.iter().map(|drawn| drawn.process).collect();
    processes.sort_unstable();
    processes.dedup();
    let mut events = Vec::new();
    for drawn in &drawing.operations {
        let node = 1 + processes.partition_point(|&process| process < drawn.process);
        let (operation, key) = (drawn.number, drawn.key.clone());
        let called = EventKind::Called(Box::new(Call { operation, key, marks: Vec::new() }));
        events.push((drawn.called, node, &drawn.text, called));
        let returned =
            drawn.returned.map(|line| (line, node, &drawn.text, EventKind::Returned { operation }));
        events.extend(returned);
    }
    events.sort_by_key(|(line, ..)| *line);
    let mut writer = Writer::new(Trace::new(0, false, false));
    let end = events.last().map_or(0, |(line, ..)| *line);
    for (line, node, text, deed) in events {
        writer.add(at(line), node, text, deed);
    }
    let proof: Vec<&Drawn> = drawing.operations.iter().filter(|drawn| drawn.is_proof).collect();
    let seen = proof.iter().filter_map(|drawn| drawn.returned).max().unwrap_or(end);
    let proof = proof.iter().map(|drawn| drawn.number).collect();
    writer.judged(drawing.orders, proof);
    let verdict = report.map(|report| Verdict {
        at_us: at(seen).as_micros() as u64,
        class: "not linearizable".into(),
        summary: report.lines().next().unwrap_or_default().into(),
        report: report.into(),
        ..Verdict::default()
    });
    let clients = processes.iter().map(|process| format!("client {process}"));
    let names = ["history".to_owned()].into_iter().chain(clients).collect();
    let length_us = at(end + 1).as_micros() as u64;
    let run = Run { test: name.into(), length_us, counts_lines: true, ..Run::default() };
    TraceFile::new(run, &writer.finish(names), verdict)
}
