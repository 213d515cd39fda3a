//! A cluster's control port, which accepts commands such as `kill 0` from a second terminal.
//!
//! The supervisor listens on the last of the cluster's ports, and writes the port and a password to the cluster's
//! folder: anyone who can read that folder may send commands.

use std::fs::{self, OpenOptions};
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use labrpc::rng;
use serde::{Deserialize, Serialize};

use super::Action;
use crate::accept::accept_all;
use crate::error::Error;
use crate::suggest::command;

/// The file that stores the port and the password.
const FILE: &str = "control.json";

/// The maximum length of a command, in bytes.
const ORDER_BYTES_MAX: u64 = 1000;

/// The timeout for receiving a command on a new connection.
const ORDER_TIME: Duration = Duration::from_secs(5);

/// The keepalive interval while a command runs, and the timeout after which the supervisor is deemed unresponsive.
const SIGN_INTERVAL: Duration = Duration::from_millis(500);
const SILENCE_TIME: Duration = Duration::from_secs(5);

/// The control port and its password.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Endpoint {
    port: u16,
    password: String,
}

/// A command, and the channel for its reply: the output to print, or an error.
pub(super) struct ControlRequest {
    pub(super) action: Action,
    pub(super) answer: Sender<Result<String, String>>,
}

/// Accepts commands for the cluster in a given folder. Stops when dropped.
pub(super) struct Control(PathBuf);

impl Control {
    /// Starts accepting commands on `listener`, and forwards them to `requests`.
    pub(super) fn open<T: From<ControlRequest> + Send + 'static>(
        listener: TcpListener,
        folder: &Path,
        requests: Sender<T>,
    ) -> Result<Control, Error> {
        let address = listener.local_addr();
        let port = address.map_err(Error::cannot("listen for control commands"))?.port();
        let endpoint =
            Endpoint { port, password: format!("{:016x}{:016x}", rng::next_u64(), rng::next_u64()) };
        let path = folder.join(FILE);
        // Create a new file, so that no process can have opened it before its permissions were set.
        _ = fs::remove_file(&path);
        let text = serde_json::to_vec(&endpoint).expect("a port can be written");
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(&text))
            .map_err(|error| Error::file("write", &path, &error))?;
        accept_all("control", listener, 10, &[], move |stream| {
            // An error means that the caller has disconnected.
            _ = serve(&stream, &endpoint.password, &requests);
        });
        Ok(Control(path))
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        // A leftover file is harmless: later commands simply find that the port is closed.
        _ = fs::remove_file(&self.0);
    }
}

fn serve<T: From<ControlRequest>>(
    mut stream: &TcpStream,
    password: &str,
    requests: &Sender<T>,
) -> std::io::Result<()> {
    stream.set_read_timeout(Some(ORDER_TIME))?;
    let mut line = String::new();
    BufReader::new(stream.take(ORDER_BYTES_MAX)).read_line(&mut line)?;
    let Ok((given, action)) = serde_json::from_str::<(String, Action)>(&line) else { return Ok(()) };
    if given != password {
        return Ok(());
    }
    let (answer, answered) = mpsc::channel();
    if requests.send(ControlRequest { action, answer }.into()).is_err() {
        return Ok(());
    }
    let answer = loop {
        // Some commands are slow. Whitespace before the reply serves as a keepalive.
        stream.write_all(b" ")?;
        match answered.recv_timeout(SIGN_INTERVAL) {
            Ok(answer) => break answer,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break Ok(String::new()),
        }
    };
    serde_json::to_writer(&mut stream, &answer)?;
    Ok(())
}

/// Sends a command to the cluster in `folder`, and returns the output to print.
pub(super) fn send(folder: &Path, action: &Action) -> Result<String, Error> {
    let is_down = || {
        Error::usage(format!(
            "no cluster is running in {}\nTo start one:\n  {}",
            folder.display(),
            command("")
        ))
    };
    let path = folder.join(FILE);
    let text = match fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(is_down()),
        text => text.map_err(|error| Error::file("read", &path, &error))?,
    };
    let endpoint: Endpoint = serde_json::from_slice(&text).map_err(|_| is_down())?;
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, endpoint.port)).map_err(|_| is_down())?;
    let mut request = serde_json::to_vec(&(endpoint.password, action)).expect("a command is serializable");
    request.push(b'\n');
    let mut answer = Vec::new();
    let mut ask = || {
        stream.set_read_timeout(Some(SILENCE_TIME))?;
        stream.write_all(&request)?;
        stream.read_to_end(&mut answer)
    };
    ask().map_err(|error| match error.kind() {
        ErrorKind::WouldBlock | ErrorKind::TimedOut => Error::failed(format!(
            "the cluster in {} does not respond. If you suspended it with Ctrl-Z, type `fg` in its terminal.",
            folder.display()
        )),
        _ => Error::failed(format!("the cluster does not respond: {error}")),
    })?;
    let answer: Result<String, String> =
        serde_json::from_slice(&answer).map_err(|_| Error::failed("the cluster exited before it replied"))?;
    answer.map_err(Error::usage)
}
