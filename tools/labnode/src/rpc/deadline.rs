//! A TCP stream with a deadline.
//!
//! A socket's timeouts limit each system call, so a peer that sends one byte at a time would never reach them. A
//! deadline limits all reads and writes together.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

/// How far the socket's timeouts may be from the time that is left. Most calls then need not set them.
const SLACK: Duration = Duration::from_millis(50);

/// A stream whose reads and writes time out at a deadline.
pub(super) struct DeadlineStream {
    stream: TcpStream,
    deadline: Instant,
    /// Whether a system call has begun after the deadline. One may, so that a process that was not running still gets
    /// a reply that arrived in time.
    is_overdue: bool,
    /// The socket's current timeouts.
    timeout: Option<Duration>,
}

impl DeadlineStream {
    pub(super) fn new(stream: TcpStream, deadline: Instant) -> DeadlineStream {
        DeadlineStream { stream, deadline, is_overdue: false, timeout: None }
    }

    pub(super) fn socket(&self) -> &TcpStream {
        &self.stream
    }

    pub(super) fn set_deadline(&mut self, deadline: Instant) {
        (self.deadline, self.is_overdue) = (deadline, false);
    }

    pub(super) fn extend_deadline(&mut self, by: Duration) {
        self.deadline += by;
    }

    fn in_time(&mut self, mut call: impl FnMut(&mut TcpStream) -> io::Result<usize>) -> io::Result<usize> {
        loop {
            let is_overdue = Instant::now() >= self.deadline;
            if std::mem::replace(&mut self.is_overdue, is_overdue) && is_overdue {
                return Err(ErrorKind::TimedOut.into());
            }
            let left = time_until(self.deadline);
            if self.timeout.is_none_or(|timeout| timeout.abs_diff(left) > SLACK) {
                // macOS rejects these once the other side has closed the connection. The call then cannot block.
                let set = [TcpStream::set_read_timeout, TcpStream::set_write_timeout];
                match set.iter().try_for_each(|set| set(&self.stream, Some(left))) {
                    Err(error) if error.kind() != ErrorKind::InvalidInput => return Err(error),
                    _ => self.timeout = Some(left),
                }
            }
            match call(&mut self.stream) {
                Err(error) if is_timeout(&error) => {}
                result => return result,
            }
        }
    }
}

impl Read for DeadlineStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.in_time(|stream| stream.read(buffer))
    }
}

impl Write for DeadlineStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.in_time(|stream| stream.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

/// The time until `deadline`, as a socket timeout, which must not be zero.
pub(super) fn time_until(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now()).max(Duration::from_millis(1))
}

/// True if the error is a timeout.
pub(crate) fn is_timeout(error: &io::Error) -> bool {
    // A timeout is reported as one of two error kinds, depending on the operating system.
    matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::WouldBlock)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn bytes_that_keep_arriving_do_not_postpone_the_deadline() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let mut sender = TcpStream::connect(listener.local_addr()?)?;
        sender.write_all(b"ab")?;
        let (receiver, _) = listener.accept()?;
        receiver.peek(&mut [0])?;
        let mut receiver = DeadlineStream::new(receiver, Instant::now());
        assert_eq!(receiver.read(&mut [0])?, 1, "this byte arrived in time");
        assert!(receiver.read(&mut [0]).is_err_and(|error| is_timeout(&error)));
        Ok(())
    }
}
