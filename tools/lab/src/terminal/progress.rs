//! A progress line that shows what the command is doing and the elapsed time.

use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::terminal::{self, interrupt};

/// The refresh interval.
const TICK: Duration = Duration::from_millis(250);

/// In the output of a background job, this starts a line that replaces its progress line.
pub(crate) const JOB_PROGRESS: char = '\u{1}';

/// True while an exclusive line exists.
static IS_TAKEN: AtomicBool = AtomicBool::new(false);

/// A progress line on standard error, shown until the value is dropped. It appears only on a terminal, which may be
/// that of `watch`.
pub struct Progress {
    line: Arc<Mutex<Line>>,
    /// Dropped to stop the updates; `None` if the line is not shown.
    over: Option<Sender<()>>,
    is_exclusive: bool,
}

impl Progress {
    /// Shows a line with this text and the elapsed time.
    pub fn new(text: impl Into<String>) -> Progress {
        let line = Arc::new(Mutex::new(Line { text: text.into(), since: Instant::now(), shown: 0 }));
        let is_seen = terminal::can_rewrite() || interrupt::is_background_job();
        let over = (is_seen && !IS_TAKEN.load(Ordering::Relaxed)).then(|| {
            lock(&line).draw();
            let (over, is_over) = mpsc::channel::<()>();
            let line = line.clone();
            // Without this thread, the line only stands still.
            let _ = thread::Builder::new().spawn(move || {
                while is_over.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                    let mut line = lock(&line);
                    // The line may have been cleared permanently while this thread was waiting for the lock.
                    if is_over.try_recv() != Err(mpsc::TryRecvError::Disconnected) {
                        line.draw();
                    }
                }
            });
            over
        });
        Progress { line, over, is_exclusive: false }
    }

    /// Shows a line, and suppresses any others created while it exists, so that parallel builds do not overwrite each
    /// other's lines.
    pub fn exclusive(text: impl Into<String>) -> Progress {
        let mut progress = Progress::new(text);
        progress.is_exclusive = !IS_TAKEN.swap(true, Ordering::Relaxed);
        progress
    }

    /// Sets the text, which appears at the next refresh.
    pub fn say(&self, text: impl Into<String>) {
        lock(&self.line).text = text.into();
    }

    /// Clears the line while `print` writes other output.
    pub fn make_room<R>(&self, print: impl FnOnce() -> R) -> R {
        let mut line = lock(&self.line);
        line.clear();
        print()
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        let mut line = lock(&self.line);
        self.over = None;
        IS_TAKEN.fetch_and(!self.is_exclusive, Ordering::Relaxed);
        line.clear();
    }
}

fn lock(line: &Mutex<Line>) -> MutexGuard<'_, Line> {
    line.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Line {
    text: String,
    since: Instant,
    /// The number of characters on the screen.
    shown: usize,
}

impl Line {
    fn draw(&mut self) {
        let text = format!("{}  {} s", self.text, self.since.elapsed().as_secs());
        // A line that fills the terminal's width could not be overwritten.
        let room = terminal::width().min(80) - 1;
        let text: String = text.chars().take(room).collect();
        let length = text.chars().count();
        self.write(&text, length);
        self.shown = length;
    }

    fn clear(&mut self) {
        if self.shown > 0 {
            self.write("", 0);
            self.shown = 0;
        }
    }

    /// Overwrites the line with `text`.
    fn write(&self, text: &str, length: usize) {
        if terminal::full_screen::divert(text) {
            return;
        }
        let rest = " ".repeat(self.shown.saturating_sub(length));
        let update = match interrupt::is_background_job() {
            true => format!("{JOB_PROGRESS}{text}\n"),
            false => format!("\r{text}{rest}\r{text}"),
        };
        let mut err = std::io::stderr().lock();
        // If standard error is closed, the update can be dropped.
        let _ = err.write_all(update.as_bytes()).and_then(|()| err.flush());
    }
}
