//! A minimal Redis client for `torture`. A library parses the replies, so the server is tested against an
//! independent implementation.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use redis_protocol::resp2::decode::decode;
use redis_protocol::resp2::encode::encode;
use redis_protocol::resp2::types::{OwnedFrame, Resp2Frame};

/// The timeout after which the client tries another server.
const PATIENCE: Duration = Duration::from_secs(2);

/// A connection to a server.
pub(super) struct Connection {
    stream: TcpStream,
    received: Vec<u8>,
}

impl Connection {
    pub(super) fn open(address: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&address, PATIENCE)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_write_timeout(Some(PATIENCE))?;
        Ok(Connection { stream, received: Vec::new() })
    }

    /// Executes one command on a new connection.
    pub(super) fn ask(address: SocketAddr, words: &[&str]) -> io::Result<Option<String>> {
        let mut connection = Connection::open(address)?;
        connection.send(words)?;
        connection.answer()
    }

    /// Sends a command. [`Connection::answer`] waits for its reply.
    pub(super) fn send(&mut self, words: &[&str]) -> io::Result<()> {
        self.stream.write_all(&encode_command(words))
    }

    /// Sends as much of `bytes` as the server accepts in time, and returns the number of bytes sent.
    pub(super) fn send_some(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    /// Returns the text of the next reply; `None` if there is no value.
    pub(super) fn answer(&mut self) -> io::Result<Option<String>> {
        match self.reply()? {
            OwnedFrame::Null => Ok(None),
            OwnedFrame::Error(error) => Err(io::Error::other(error)),
            reply => Ok(reply.to_string()),
        }
    }

    fn reply(&mut self) -> io::Result<OwnedFrame> {
        loop {
            if let Some((frame, length)) = decode(&self.received).map_err(io::Error::other)? {
                self.received.drain(..length);
                return Ok(frame);
            }
            let mut part = [0; 16 << 10];
            match self.stream.read(&mut part)? {
                0 => return Err(ErrorKind::UnexpectedEof.into()),
                length => self.received.extend_from_slice(&part[..length]),
            }
        }
    }
}

/// Returns the bytes of a command.
pub(super) fn encode_command(words: &[&str]) -> Vec<u8> {
    let words = words.iter().map(|word| OwnedFrame::BulkString(word.as_bytes().to_vec())).collect();
    let command = OwnedFrame::Array(words);
    let mut bytes = vec![0; command.encode_len(false)];
    encode(&mut bytes, &command, false).expect("the buffer has the command's length");
    bytes
}
