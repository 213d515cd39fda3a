//! A connection between two servers: frames of bytes over TCP, with or without encryption.
//!
//! A frame is a four-byte length followed by the content. With a secret, the content is encrypted with the Noise
//! protocol, in messages of at most 64 kB. Both sides begin with a greeting, so that a server only communicates with
//! servers of its own cluster. Memory use for untrusted input is bounded by the amount actually received.

use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use labrpc::codec::{decode_foreign, encode};
use serde::{Deserialize, Serialize};
use snow::TransportState;

use super::deadline::DeadlineStream;
use super::pause::{Pause, transfer_time};
use super::secret::Secret;

/// The maximum frame size. It must accommodate a service snapshot.
pub(super) const FRAME_BYTES_MAX: usize = 1 << 30;

/// The size at which a frame counts as large, meaning that it takes noticeable time to transfer.
pub(super) const LARGE_BYTES: usize = 4 << 20;

/// The frame that precedes a large one, and is repeated while that is encoded. The receiver must not mistake the delay
/// for a leader failure.
pub(super) const ANNOUNCEMENT: [u8; 1] = [0];

/// The chunk size for reading a frame.
const PART_BYTES: usize = 64 << 10;

/// The maximum frame size for a peer that has not yet identified itself.
pub(super) const GREETING_BYTES_MAX: usize = 1024;

/// How long a new connection may take to identify itself.
const GREETING_TIME: Duration = Duration::from_secs(5);

/// How much memory is reserved for a frame before it arrives.
const ROOM_AT_ONCE: usize = 16 << 10;

/// The maximum size of a Noise message, the size of its authentication tag, and the space left for content.
const NOISE_BYTES_MAX: usize = 65_535;
const TAG_BYTES: usize = 16;
const CONTENT_BYTES_MAX: usize = NOISE_BYTES_MAX - TAG_BYTES;

/// The Noise protocol name. The two sides authenticate each other solely by the pre-shared secret.
const NOISE: &str = "Noise_NNpsk0_25519_ChaChaPoly_BLAKE2s";

/// The first message that each side sends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Greeting {
    /// The protocol version.
    pub(super) version: u32,
    /// The name of the cluster.
    pub(super) cluster: String,
    pub(super) from: usize,
    pub(super) to: usize,
}

/// A connection. One side sends requests, and the other replies.
pub(super) struct Connection {
    /// Buffered, so that a small frame needs only one system call.
    stream: BufReader<DeadlineStream>,
    noise: Option<Box<TransportState>>,
    /// Pauses this server's clock while a large frame is being received.
    pause: Option<Pause>,
}

impl Connection {
    /// Performs the handshake with the server at the other end.
    pub(super) fn greet(
        stream: TcpStream,
        secret: Option<&Secret>,
        greeting: &Greeting,
        deadline: Instant,
    ) -> io::Result<Connection> {
        let mut connection = Connection::over(stream, deadline)?;
        if let Some(secret) = secret {
            let mut noise = handshake(secret)?.build_initiator().map_err(refused)?;
            let mut buffer = [0; GREETING_BYTES_MAX];
            let length = noise.write_message(&[], &mut buffer).map_err(refused)?;
            connection.send(&[&buffer[..length]])?;
            let reply = connection.receive(GREETING_BYTES_MAX)?;
            noise.read_message(&reply, &mut buffer).map_err(refused)?;
            connection.noise = Some(Box::new(noise.into_transport_mode().map_err(refused)?));
        }
        connection.send(&[&encode(greeting)])?;
        Ok(connection)
    }

    /// Identifies the other side. Fails if it does not know the secret, or if its greeting is malformed.
    pub(super) fn accept(stream: TcpStream, secret: Option<&Secret>) -> io::Result<(Connection, Greeting)> {
        let mut connection = Connection::over(stream, Instant::now() + GREETING_TIME)?;
        if let Some(secret) = secret {
            let mut noise = handshake(secret)?.build_responder().map_err(refused)?;
            let mut buffer = [0; GREETING_BYTES_MAX];
            let first = connection.receive(GREETING_BYTES_MAX)?;
            noise.read_message(&first, &mut buffer).map_err(refused)?;
            let length = noise.write_message(&[], &mut buffer).map_err(refused)?;
            connection.send(&[&buffer[..length]])?;
            connection.noise = Some(Box::new(noise.into_transport_mode().map_err(refused)?));
        }
        let greeting = connection.receive(GREETING_BYTES_MAX)?;
        Ok((connection, decode_foreign(&greeting).map_err(refused)?))
    }

    fn over(stream: TcpStream, deadline: Instant) -> io::Result<Connection> {
        stream.set_nodelay(true)?;
        Ok(Connection {
            stream: BufReader::new(DeadlineStream::new(stream, deadline)),
            noise: None,
            pause: None,
        })
    }

    pub(super) fn socket(&self) -> &TcpStream {
        self.stream.get_ref().socket()
    }

    /// Sets the time by which all further reads and writes must be done. Received bytes extend it by their
    /// [`transfer_time`].
    pub(super) fn set_deadline(&mut self, deadline: Instant) {
        self.stream.get_mut().set_deadline(deadline);
    }

    /// Sends a frame that consists of several parts.
    pub(super) fn send(&mut self, parts: &[&[u8]]) -> io::Result<()> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        let as_bytes = |length: usize| u32::try_from(length).map(u32::to_le_bytes).map_err(refused);
        let stream = self.stream.get_mut();
        let Some(noise) = &mut self.noise else {
            // A small frame is sent in one write, and a large one is not copied.
            let mut beginning = as_bytes(length)?.to_vec();
            let mut parts = parts.iter();
            let large = parts.find(|part| {
                let is_large = part.len() > ROOM_AT_ONCE;
                if !is_large {
                    beginning.extend_from_slice(part);
                }
                is_large
            });
            stream.write_all(&beginning)?;
            return large.into_iter().chain(parts).try_for_each(|part| stream.write_all(part));
        };
        // The length is also encrypted, so that an attacker cannot truncate a frame.
        let inner = as_bytes(length)?;
        let length = inner.len() + length;
        let mut frame = as_bytes(length + length.div_ceil(CONTENT_BYTES_MAX) * TAG_BYTES)?.to_vec();
        let mut content = Vec::with_capacity(length.min(CONTENT_BYTES_MAX));
        let mut buffer = vec![0; NOISE_BYTES_MAX];
        let mut write = |content: &mut Vec<u8>| {
            let length = noise.write_message(content, &mut buffer).map_err(refused)?;
            content.clear();
            frame.extend_from_slice(&buffer[..length]);
            stream.write_all(&frame)?;
            frame.clear();
            io::Result::Ok(())
        };
        for mut part in [&inner[..]].into_iter().chain(parts.iter().copied()) {
            while !part.is_empty() {
                let (now, later) = part.split_at(part.len().min(CONTENT_BYTES_MAX - content.len()));
                content.extend_from_slice(now);
                part = later;
                if content.len() == CONTENT_BYTES_MAX {
                    write(&mut content)?;
                }
            }
        }
        if content.is_empty() { Ok(()) } else { write(&mut content) }
    }

    /// Pauses this server's clock briefly, because a large frame is coming.
    pub(super) fn expect_large(&mut self) {
        let now = Instant::now();
        self.pause.get_or_insert_with(|| Pause::new(now)).announced(now);
    }

    /// Restarts the clock after a frame has been handled.
    pub(super) fn settle(&mut self) {
        self.pause = None;
    }

    /// Waits for a frame of at most `limit` bytes.
    pub(super) fn receive(&mut self, limit: usize) -> io::Result<Vec<u8>> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let length = length_of(&length);
        if length > limit {
            return Err(refused(format!("a frame of {length} bytes exceeds the limit of {limit}")));
        }
        let is_large = length >= LARGE_BYTES;
        if is_large {
            self.expect_large();
        }
        // Beyond its initial capacity, the buffer grows with the data received, not with the announced length.
        let mut content = Vec::with_capacity(length.min(ROOM_AT_ONCE));
        let mut left = length;
        while left > 0 {
            let received = self.receive_part(left, &mut content)?;
            left -= received;
            self.stream.get_mut().extend_deadline(transfer_time(received));
            match self.pause.as_mut().filter(|_| is_large) {
                Some(pause) if left == 0 => pause.completed(Instant::now()),
                Some(pause) => pause.received(received, Instant::now()),
                None => {}
            }
        }
        if self.noise.is_some() {
            let rest = content.split_first_chunk().filter(|(length, rest)| length_of(length) == rest.len());
            let length = rest.ok_or_else(|| refused("an incomplete frame"))?.0.len();
            content.drain(..length);
        }
        Ok(content)
    }

    /// Receives the next chunk of a frame that has `left` bytes remaining. Returns the number of bytes consumed.
    fn receive_part(&mut self, left: usize, content: &mut Vec<u8>) -> io::Result<usize> {
        let Some(noise) = &mut self.noise else {
            let length = left.min(PART_BYTES);
            let received = self.stream.by_ref().take(length as u64).read_to_end(content)?;
            return if received < length { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(length) };
        };
        let mut part = vec![0; left.min(NOISE_BYTES_MAX)];
        self.stream.read_exact(&mut part)?;
        let mut buffer = vec![0; part.len()];
        let length = noise.read_message(&part, &mut buffer).map_err(refused)?;
        content.extend_from_slice(&buffer[..length]);
        Ok(part.len())
    }
}

fn length_of(bytes: &[u8; 4]) -> usize {
    u32::from_le_bytes(*bytes) as usize
}

fn handshake(secret: &Secret) -> io::Result<snow::Builder<'_>> {
    let pattern = NOISE.parse().expect("it is a pattern of the Noise protocol");
    snow::Builder::new(pattern).psk(0, &secret.0).map_err(refused)
}

/// Builds the error for rejected input.
pub(super) fn refused(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::thread;

    use super::*;

    #[test]
    fn frames_of_every_size_arrive_whole() {
        let _clock = crate::rpc::CLOCK.lock();
        let deadline = Instant::now() + Duration::from_secs(60);
        let greeting = Greeting { version: 1, cluster: "a".into(), from: 0, to: 1 };
        for secret in [None, Some(Secret([7; 32]))] {
            let listener = TcpListener::bind("127.0.0.1:0").expect("there is a port");
            let stream = TcpStream::connect(listener.local_addr().expect("it has one")).expect("it listens");
            let (accepted, _) = listener.accept().expect("there is a connection");
            // With the length prefix added, some of these sizes fill a Noise message exactly.
            let full = CONTENT_BYTES_MAX - 4;
            let sizes =
                [0, 1, ROOM_AT_ONCE + 1, full - 1, full, full + 1, 3 * CONTENT_BYTES_MAX - 4, LARGE_BYTES];
            let frame = |size: usize| (0..size).map(|at| (at % 251) as u8).collect::<Vec<u8>>();
            thread::scope(|scope| {
                scope.spawn(|| {
                    let mut connection = Connection::greet(stream, secret.as_ref(), &greeting, deadline)
                        .expect("they share the secret");
                    for size in sizes {
                        let frame = frame(size);
                        let (first, second) = frame.split_at(size / 3);
                        connection.send(&[first, second]).expect("the other side listens");
                    }
                });
                let (mut connection, from) =
                    Connection::accept(accepted, secret.as_ref()).expect("they share the secret");
                assert_eq!(from, greeting);
                connection.set_deadline(deadline);
                for size in sizes {
                    let received = connection.receive(FRAME_BYTES_MAX).expect("it is sent");
                    assert!(received == frame(size), "{} of {size} bytes", received.len());
                }
            });
        }
    }
}
