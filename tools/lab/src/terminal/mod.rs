//! Writing to the terminal: results to standard output, errors to standard error.
//!
//! Colours are used only on a terminal, and not if `NO_COLOR` is set or `TERM` is `dumb`.

pub mod file_lock;
pub(crate) mod full_screen;
pub mod interrupt;
pub mod progress;
pub mod question;

use std::fmt::Display;
use std::io::{BufRead, ErrorKind, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use anstyle::{AnsiColor, Style};
pub(crate) use labtrace::report::fit_text as fitted;
use labtrace::report::{Layout, Report};

use crate::error::Error;
use crate::exit::KIT_FAILED;

/// The style for success.
pub const GOOD: Style = AnsiColor::Green.on_default();
/// The style for failure.
pub const BAD: Style = AnsiColor::Red.on_default();
/// The style for warnings and neutral states.
pub const DULL: Style = AnsiColor::Yellow.on_default();
/// The style for headings.
pub const STRONG: Style = Style::new().bold();

static IS_OUTPUT_CLOSED: AtomicBool = AtomicBool::new(false);

/// True once the reader of standard output has gone, as `head` does.
pub(crate) fn is_output_closed() -> bool {
    IS_OUTPUT_CLOSED.load(Ordering::Relaxed)
}

/// Prints to standard output. If the reader has closed the pipe, the command goes on, so that it saves its results and
/// ends with its verdict. On any other error, the process exits with the reason and code 3.
pub fn put(text: impl Display) {
    let mut out = anstream::stdout().lock();
    end_unless_printed(write!(out, "{text}").and_then(|()| out.flush()));
}

/// Like [`put`], but prints raw bytes in any encoding.
pub fn put_bytes(bytes: &[u8]) {
    let mut out = std::io::stdout().lock();
    end_unless_printed(out.write_all(bytes).and_then(|()| out.flush()));
}

fn end_unless_printed(printed: std::io::Result<()>) {
    let Err(error) = printed else { return };
    if error.kind() == ErrorKind::BrokenPipe {
        IS_OUTPUT_CLOSED.store(true, Ordering::Relaxed);
        return;
    }
    print_error(&Error::Kit(format!("the output is incomplete, because it cannot be written:\n  {error}")));
    std::process::exit(KIT_FAILED.into());
}

/// Prints a line to standard error.
pub fn say(text: impl Display) {
    if !full_screen::divert(&text.to_string()) {
        // If standard error is closed, the message can be dropped.
        let _ = writeln!(anstream::stderr(), "{text}");
    }
}

/// Reads a line from standard input. Returns `None` at its end, and after Ctrl-C.
pub fn read_line() -> Option<String> {
    const POLL_INTERVAL: Duration = Duration::from_millis(100);
    // A blocking read would not notice Ctrl-C.
    let (sender, lines) = mpsc::channel();
    let reader = thread::Builder::new().spawn(move || {
        let mut bytes = Vec::new();
        let is_read = std::io::stdin().lock().read_until(b'\n', &mut bytes).is_ok_and(|count| count > 0);
        sender.send(is_read.then(|| String::from_utf8_lossy(&bytes).trim().to_owned()))
    });
    reader.ok()?;
    loop {
        match lines.recv_timeout(POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) if !interrupt::requested() => {}
            line => return line.ok().flatten(),
        }
    }
}

/// Applies a style to text.
pub fn painted(style: Style, text: impl Display) -> String {
    format!("{style}{text}{style:#}")
}

/// Prints an error to standard error.
pub(crate) fn print_error(error: &Error) {
    say(format_args!("{} {error}", painted(BAD, "cargo lab:")));
}

/// On Windows, `cargo run` follows a nonzero exit code with an error of its own, which looks like a crash of the kit.
/// Only `--quiet` would prevent that, but it also hides the progress of the first build.
pub(crate) fn explain_exit(code: i32) {
    // A program that this one starts inherits the variable, but has another name.
    let is_run_by_cargo = || {
        let program = std::env::current_exe().unwrap_or_default();
        program.file_stem().is_some_and(|name| std::env::var_os("CARGO_PKG_NAME").as_deref() == Some(name))
    };
    if cfg!(windows) && code != 0 && std::io::stderr().is_terminal() && is_run_by_cargo() {
        say("\nCargo's \"process didn't exit successfully\" is normal here. It is not a crash.");
    }
}

/// The size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Size {
    pub(crate) columns: usize,
    pub(crate) rows: usize,
}

impl Size {
    /// The fallback for a terminal that does not report its size.
    pub(crate) const USUAL: Size = Size { columns: 80, rows: 24 };
}

/// The size of the terminal on standard output. Returns `None` for a file or a pipe.
pub(crate) fn size() -> Option<Size> {
    std::io::stdout().is_terminal().then(|| reported_size().unwrap_or(Size::USUAL))
}

/// The width of standard output, in characters. For a file or a pipe, it is unlimited unless `COLUMNS` is set.
pub fn width() -> usize {
    let asked = || std::env::var("COLUMNS").ok()?.parse().ok();
    size().map(|size| size.columns).or_else(asked).unwrap_or(usize::MAX)
}

fn reported_size() -> Option<Size> {
    let (columns, rows) = crossterm::terminal::size().ok()?;
    (columns > 0 && rows > 0).then_some(Size { columns: columns.into(), rows: rows.into() })
}

/// True if the current line on standard error can be overwritten.
pub(crate) fn can_rewrite() -> bool {
    std::io::stderr().is_terminal() && std::env::var_os("TERM").is_none_or(|kind| kind != "dumb")
}

/// Lays a report out for the [`width`] of standard output.
pub fn rendered(report: &Report, width: usize) -> String {
    report.render(if width == usize::MAX { Layout::File } else { Layout::Terminal(width) })
}

/// Truncates a line to `width` columns.
pub(crate) fn clipped(line: &str, width: usize) -> String {
    match labtrace::report::display_width(line) > width {
        true => format!("{}..", labtrace::report::prefix_within(line, width.saturating_sub(2))),
        false => line.into(),
    }
}

/// Truncates text to `room` lines, ending with a count of the omitted lines.
pub(crate) fn cut(text: &str, room: usize) -> String {
    let count = text.lines().count();
    if count <= room {
        return text.into();
    }
    let kept = room.saturating_sub(1);
    let lines: String = text.lines().take(kept).map(|line| format!("{line}\n")).collect();
    format!("{lines}... {} more lines\n", count - kept)
}

/// Fits `label` followed by `text` to `width`, and paints the label.
pub(crate) fn labelled(style: Style, label: &str, text: &str, width: usize) -> String {
    // The colour is added last, because escape codes must not count towards the width.
    let whole = fitted(&format!("{label}{text}"), width);
    whole.strip_prefix(label).map(|rest| painted(style, label) + rest).unwrap_or(whole)
}
