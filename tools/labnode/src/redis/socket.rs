//! A client's socket, which keeps receiving while replies wait to be sent.
//!
//! A client may send a whole pipeline before it reads any reply. If the server stopped reading, the client's send
//! would time out, and many libraries would then send the pipeline again. So requests are queued as they arrive, up
//! to a limit. Queuing requests instead of replies keeps a few short reads from filling memory with large values.
//!
//! A client that waits for each reply costs one `read` and one `write` per request.

use std::collections::VecDeque;
use std::io::{self, BufRead, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;

use super::reply::{Reply, Version};

/// The maximum size of a connection's queued requests, in bytes.
pub(super) const QUEUE_BYTES_MAX: usize = 64 << 20;

/// The size of one read, and the capacity that an idle connection's buffers keep.
const CHUNK_BYTES: usize = 16 << 10;

/// A full queue accepts input again once this much of it has been handled, which is enough to wake a blocked sender.
const RESUME_BYTES: usize = 4 << 20;

/// How long the queue may stay full. The client cannot send meanwhile, and redis-py gives up after five seconds.
const FULL_TIME: Duration = Duration::from_secs(3);

/// A socket, with the bytes that have not been parsed or sent yet.
pub(super) struct Socket {
    stream: TcpStream,
    input: VecDeque<u8>,
    output: VecDeque<u8>,
    /// When the queue reached its limit, unless it accepts input again.
    full_since: Option<Instant>,
    /// Whether the client has closed its side. It may still be reading.
    is_input_over: bool,
}

/// The result of sending replies.
#[derive(PartialEq, Eq)]
pub(super) enum Sent {
    All,
    /// The queue has been full for too long: the client is not reading, or its requests are slow. Replies may remain.
    Overflow,
}

impl Socket {
    pub(super) fn new(stream: TcpStream) -> io::Result<Socket> {
        stream.set_nodelay(true)?;
        // Writes must not block. In non-blocking mode, every read would need a `poll` first.
        stream.set_write_timeout(Some(Duration::from_micros(1)))?;
        Ok(Socket {
            stream,
            input: VecDeque::new(),
            output: VecDeque::new(),
            full_since: None,
            is_input_over: false,
        })
    }

    /// A prefix of the queued input. It is empty only if the queue is.
    pub(super) fn received(&self) -> &[u8] {
        self.input.as_slices().0
    }

    /// Adds a reply to those that the next [`Socket::send`] sends.
    pub(super) fn push(&mut self, reply: &Reply, version: Version) -> io::Result<()> {
        reply.write(&mut self.output, version)
    }

    /// Sends all replies, and queues the requests that arrive meanwhile.
    pub(super) fn send(&mut self) -> io::Result<Sent> {
        self.write_some()?;
        loop {
            let time_left = self.full_since.map(|since| FULL_TIME.saturating_sub(since.elapsed()));
            if time_left == Some(Duration::ZERO) {
                return Ok(Sent::Overflow);
            }
            if self.output.is_empty() {
                return Ok(Sent::All);
            }
            self.transfer(time_left)?;
        }
    }

    /// Queues everything that has arrived, up to the limit, without waiting.
    pub(super) fn read_ahead(&mut self) -> io::Result<()> {
        while self.can_receive() && !self.wait(PollFlags::IN, Some(Duration::ZERO))?.is_empty() {
            self.read_some()?;
        }
        Ok(())
    }

    /// True if any input has arrived that has not been parsed. Does not wait.
    pub(super) fn has_input(&mut self) -> io::Result<bool> {
        if self.input.is_empty() {
            self.read_ahead()?;
        }
        Ok(!self.input.is_empty())
    }

    /// Sends replies until there is input to parse. Returns false if the replies run out first.
    pub(super) fn send_until_input(&mut self) -> io::Result<bool> {
        while !self.has_input()? {
            if self.output.is_empty() {
                return Ok(false);
            }
            self.transfer(None)?;
        }
        Ok(true)
    }

    fn can_receive(&self) -> bool {
        !self.is_input_over && self.full_since.is_none()
    }

    /// Waits until bytes can be received or sent, and transfers some.
    fn transfer(&mut self, timeout: Option<Duration>) -> io::Result<()> {
        let wanted = if self.can_receive() { PollFlags::IN | PollFlags::OUT } else { PollFlags::OUT };
        let ready = self.wait(wanted, timeout)?;
        if ready.contains(PollFlags::IN) {
            self.read_some()?;
        } else if !ready.is_empty() {
            // If the connection is broken, this reports why.
            self.write_some()?;
        }
        Ok(())
    }

    fn wait(&self, wanted: PollFlags, timeout: Option<Duration>) -> io::Result<PollFlags> {
        let timeout = timeout.map(Timespec::try_from).transpose().map_err(io::Error::other)?;
        let mut socket = [PollFd::new(&self.stream, wanted)];
        retry_on_intr(|| poll(&mut socket, timeout.as_ref()))?;
        Ok(socket[0].revents())
    }

    /// Blocks until some input arrives, or the client closes its side.
    fn read_some(&mut self) -> io::Result<()> {
        let mut chunk = [0; CHUNK_BYTES];
        let length = retry_on_intr(|| rustix::io::read(&self.stream, &mut chunk))?;
        self.input.extend(&chunk[..length]);
        self.is_input_over = length == 0;
        self.full_since = (self.input.len() >= QUEUE_BYTES_MAX).then(Instant::now);
        Ok(())
    }

    /// Writes as much output as the socket accepts.
    fn write_some(&mut self) -> io::Result<()> {
        if self.output.is_empty() {
            return Ok(());
        }
        match self.stream.write(self.output.make_contiguous()) {
            Ok(length) => discard(&mut self.output, length),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

impl Read for Socket {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(to)?;
        self.consume(length);
        Ok(length)
    }
}

impl BufRead for Socket {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.input.is_empty() && !self.is_input_over {
            self.read_some()?;
        }
        Ok(self.received())
    }

    fn consume(&mut self, length: usize) {
        discard(&mut self.input, length);
        if self.input.len() <= QUEUE_BYTES_MAX - RESUME_BYTES {
            self.full_since = None;
        }
    }
}

/// Removes bytes from the front of a buffer. Once it is empty, frees the memory that a burst has taken.
fn discard(buffer: &mut VecDeque<u8>, length: usize) {
    buffer.drain(..length);
    if buffer.is_empty() {
        buffer.shrink_to(CHUNK_BYTES);
    }
}
