//! Tells whether the process's output is waiting for its reader. Unix only.

#![allow(unsafe_code)]

/// True if a write to standard output or to standard error would block.
pub(super) fn is_full() -> bool {
    let mut streams = [libc::STDOUT_FILENO, libc::STDERR_FILENO].map(|fd| libc::pollfd {
        fd,
        events: libc::POLLOUT,
        revents: 0,
    });
    // SAFETY: the array has two elements.
    let ready = unsafe { libc::poll(streams.as_mut_ptr(), 2, 0) };
    // A closed stream also counts as ready.
    ready == 0 || ready == 1
}
