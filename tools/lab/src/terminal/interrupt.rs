//! Handles Ctrl-C and SIGTERM, and lets `watch` cancel its builds and tests without quitting.
//!
//! An interrupted command kills its test processes and compilers, saves nothing, reports the interruption, and exits
//! with code 4. To the code that builds and runs tests, a cancellation looks the same.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::{env, io};

use crate::error::Error;
use crate::threads;

/// Set for a command that another has started, and that must end when its standard input closes.
pub(crate) const UNTIL_INPUT_CLOSES: &str = "LAB_UNTIL_INPUT_CLOSES";

/// True if this command belongs to `watch`, which has the keyboard.
pub fn is_background_job() -> bool {
    env::var_os(UNTIL_INPUT_CLOSES).is_some()
}

static IS_QUITTING: AtomicBool = AtomicBool::new(false);
static IS_CANCELLED: AtomicBool = AtomicBool::new(false);

/// Kills the processes that this command has started.
static END_CHILDREN: OnceLock<fn()> = OnceLock::new();

/// Installs a handler that records an interruption and calls `end_children`, instead of exiting.
pub(crate) fn watch(end_children: fn()) -> Result<(), Error> {
    END_CHILDREN.get_or_init(|| end_children);
    if is_background_job() {
        threads::spawn(|| {
            // An error also means that the other command is gone.
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            request();
        })?;
    }
    install_handler()
}

/// The crate `ctrlc` would take SIGTERM only together with SIGHUP, which must stay ignored under `nohup`.
#[cfg(unix)]
fn install_handler() -> Result<(), Error> {
    use signal_hook::consts::{SIGINT, SIGTERM};

    let mut signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM])
        .map_err(|error| Error::of_io(format!("cannot handle Ctrl-C: {error}"), &error))?;
    threads::spawn(move || {
        for _ in signals.forever() {
            request();
        }
    })?;
    Ok(())
}

#[cfg(not(unix))]
fn install_handler() -> Result<(), Error> {
    ctrlc::set_handler(request).map_err(|error| match error {
        ctrlc::Error::System(cause) => Error::of_io(format!("cannot handle Ctrl-C: {cause}"), &cause),
        other => Error::Kit(format!("cannot handle Ctrl-C: {other}")),
    })
}

/// Interrupts the command as if Ctrl-C had been pressed.
pub(crate) fn request() {
    stop_work(&IS_QUITTING);
}

/// The flag is set first, so that a killed process is never mistaken for a failure.
fn stop_work(reason: &AtomicBool) {
    reason.store(true, Ordering::SeqCst);
    if let Some(end_children) = END_CHILDREN.get() {
        end_children();
    }
}

/// True once the user has pressed Ctrl-C, and while the current work is cancelled.
pub fn requested() -> bool {
    is_quitting() || is_cancelled()
}

/// True once the user has pressed Ctrl-C.
pub(crate) fn is_quitting() -> bool {
    IS_QUITTING.load(Ordering::SeqCst)
}

/// True from [`cancel_now`] until [`clear_cancellation`].
pub(crate) fn is_cancelled() -> bool {
    IS_CANCELLED.load(Ordering::SeqCst)
}

/// Interrupts the running builds and tests, and any that start before [`clear_cancellation`].
pub(crate) fn cancel_now() {
    stop_work(&IS_CANCELLED);
}

/// Like [`cancel_now`], but takes effect only once no [`CancellationGuard`] exists.
pub(crate) fn cancel() {
    let mut deferred = deferred();
    deferred.is_pending = true;
    deferred.cancel_if_unguarded();
}

/// Lets builds and tests run again.
pub(crate) fn clear_cancellation() {
    let mut deferred = deferred();
    deferred.is_pending = false;
    IS_CANCELLED.store(false, Ordering::SeqCst);
}

/// The state of a deferred cancellation.
struct Deferred {
    guards: usize,
    is_pending: bool,
}

impl Deferred {
    fn cancel_if_unguarded(&mut self) {
        if self.is_pending && self.guards == 0 {
            self.is_pending = false;
            cancel_now();
        }
    }
}

fn deferred() -> MutexGuard<'static, Deferred> {
    static DEFERRED: Mutex<Deferred> = Mutex::new(Deferred { guards: 0, is_pending: false });
    DEFERRED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Defers [`cancel`] until it is dropped.
pub(crate) struct CancellationGuard(());

impl CancellationGuard {
    pub(crate) fn new() -> CancellationGuard {
        deferred().guards += 1;
        CancellationGuard(())
    }
}

impl Drop for CancellationGuard {
    fn drop(&mut self) {
        let mut deferred = deferred();
        deferred.guards -= 1;
        deferred.cancel_if_unguarded();
    }
}
