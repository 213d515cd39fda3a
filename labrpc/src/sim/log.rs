//! Redirects log and print output from the code under test to the trace.
//!
//! A student's `tracing::info!(...)` or `println!(...)` appears in the trace with its node and virtual time. When no
//! trace is recorded, there is no subscriber, so a `tracing` event costs almost nothing, and printed output goes to
//! the terminal.

use std::fmt::{Debug, Write as _};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{self, DefaultGuard, Interest, NoSubscriber};
use tracing::{Dispatch, Metadata, Subscriber};

use super::{Sim, here};
use crate::record::What;

/// The events whose arguments are being evaluated or formatted, oldest first.
pub(super) type OpenLines = Arc<Mutex<Vec<String>>>;

/// Writes this OS thread's `tracing` events to the trace, except the `muted` ones, until the guard is dropped.
pub(super) fn listen(muted: &[String], open: &OpenLines) -> DefaultGuard {
    // While a process has only one subscriber, `tracing` lets the first OS thread that reaches an event decide for all
    // threads whether it is enabled. A second one makes it ask each thread.
    static SECOND: OnceLock<Dispatch> = OnceLock::new();
    SECOND.get_or_init(|| Dispatch::new(NoSubscriber::new()));
    subscriber::set_default(Listener { muted: muted.to_vec(), open: open.clone() })
}

impl Sim {
    /// Writes a simulated thread's printed output to the trace. Returns false if the run is not being recorded.
    #[cfg(target_os = "linux")]
    pub(crate) fn print(&self, bytes: &[u8]) -> bool {
        if !self.record.is_recording() {
            return false;
        }
        let mut line = self.printed.borrow_mut();
        for piece in bytes.split_inclusive(|&byte| byte == b'\n') {
            line.extend_from_slice(piece);
            if piece.ends_with(b"\n") {
                let text = format!("prints: {}", String::from_utf8_lossy(&line).trim_end());
                line.clear();
                self.note_output(&text);
            }
        }
        true
    }

    fn note_output(&self, text: &str) {
        self.tell(&What::Note { node: self.kernel.my_node(), text });
        if let Some(watcher) = self.kernel.watcher() {
            watcher.printed();
        }
    }
}

/// Receives events and ignores spans.
struct Listener {
    muted: Vec<String>,
    open: OpenLines,
}

fn line_of(metadata: &Metadata<'_>) -> String {
    format!(
        "{}:{}",
        metadata.file().unwrap_or_default().replace('\\', "/"),
        metadata.line().unwrap_or_default()
    )
}

impl Subscriber for Listener {
    fn register_callsite(&self, _metadata: &Metadata<'_>) -> Interest {
        // `enabled` is then called before each evaluation of an event's arguments.
        Interest::sometimes()
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let line = line_of(metadata);
        let is_enabled = metadata.is_event() && !self.muted.contains(&line);
        if is_enabled {
            self.open.lock().push(line);
        }
        is_enabled
    }

    fn new_span(&self, _span: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _span: &Id, _values: &Record<'_>) {}

    fn record_follows_from(&self, _span: &Id, _follows: &Id) {}

    fn event(&self, event: &tracing::Event<'_>) {
        let Some(sim) = here() else { return };
        let mut line = Line(format!("{}:", event.metadata().level()));
        event.record(&mut line);
        sim.note_output(&line.0);
        let finished = line_of(event.metadata());
        let mut open = self.open.lock();
        if let Some(index) = open.iter().rposition(|line| *line == finished) {
            open.remove(index);
        }
    }

    fn enter(&self, _span: &Id) {}

    fn exit(&self, _span: &Id) {}
}

/// The text of an event: its message, then its other fields.
struct Line(String);

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let written = match field.name() {
            "message" => write!(self.0, " {value:?}"),
            name => write!(self.0, " {name}={value:?}"),
        };
        written.expect("writing to a String cannot fail");
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_thread_that_is_not_recorded_does_not_disable_an_event() {
        let is_enabled = || tracing::event_enabled!(tracing::Level::INFO);
        let _guard = super::listen(&[], &Default::default());
        assert!(!std::thread::spawn(is_enabled).join().unwrap());
        assert!(is_enabled());
    }
}
