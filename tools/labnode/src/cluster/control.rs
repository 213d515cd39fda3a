//! A cluster's control port, which accepts commands such as `kill 0` from a second terminal.
//!
//! The supervisor listens on the last of the cluster's ports, and writes the port and a password to the cluster's
//! folder: anyone who can read that file may send commands. It keeps the file locked, so a file that a killed
//! supervisor left behind is not mistaken for a running cluster.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use labrpc::rng;
use serde::{Deserialize, Serialize};

use super::action::Action;
use crate::console::print::warn;
use crate::console::suggest::command;
use crate::error::Error;
use crate::os::accept::accept_all;
use crate::os::json_lines;

/// The file that stores the port and the password.
const FILE: &str = "control.json";

/// The maximum length of a command, in bytes.
const ORDER_BYTES_MAX: u64 = 1000;

/// The timeout for receiving a command on a new connection.
const ORDER_TIME: Duration = Duration::from_secs(5);

/// The timeout after which the supervisor is deemed unresponsive. It reports progress more often than that.
const SILENCE_TIME: Duration = Duration::from_secs(5);

/// What a user can do if the cluster was started without its control file.
const WITHOUT_CONTROL: &str = "It serves clients, but accepts no commands such as `kill 0`. To use them,\n\
                               stop it with Ctrl-C, make room on the disk, and start it again.";

/// The control port and its password.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Endpoint {
    port: u16,
    password: String,
}

/// A message from the supervisor to the caller of a command.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Reply {
    /// Lines about a command that is still running.
    Progress(String),
    /// The last message: the output to print, or an error.
    Done(Result<String, String>),
}

/// A command, and the connection for its replies, which never blocks.
pub(super) struct Caller {
    pub(super) action: Action,
    stream: TcpStream,
}

impl Caller {
    /// Reads a command; `None` if it is invalid or lacks the password.
    fn accept(stream: TcpStream, password: &str) -> Option<Caller> {
        stream.set_read_timeout(Some(ORDER_TIME)).ok()?;
        let (given, action): (String, Action) =
            json_lines::receive((&stream).take(ORDER_BYTES_MAX)).next()?;
        stream.set_nonblocking(true).ok()?;
        (given == password).then_some(Caller { action, stream })
    }

    /// Returns false if the caller has disconnected.
    pub(super) fn progress(&self, text: String) -> bool {
        json_lines::send(&self.stream, &Reply::Progress(text)).is_ok()
    }

    pub(super) fn finish(&self, result: Result<String, String>) {
        _ = json_lines::send(&self.stream, &Reply::Done(result));
    }
}

/// Accepts commands for the cluster in a given folder. Stops when dropped.
pub(super) struct Control {
    path: PathBuf,
    _lock: Option<File>,
    pub(super) callers: Receiver<Caller>,
    /// False if the control file could not be written.
    pub(super) is_reachable: bool,
}

impl Control {
    /// Starts accepting commands on `listener`. If the control file cannot be written, only warns: the data on a full
    /// disk must remain readable.
    pub(super) fn open(listener: &TcpListener, folder: &Path) -> Result<Control, Error> {
        let listener = listener.try_clone().map_err(Error::cannot("listen for control commands"))?;
        let address = listener.local_addr();
        let port = address.map_err(Error::cannot("listen for control commands"))?.port();
        let endpoint =
            Endpoint { port, password: format!("{:016x}{:016x}", rng::next_u64(), rng::next_u64()) };
        let path = folder.join(FILE);
        if fs::read(&path)
            .is_ok_and(|old| !old.is_empty() && serde_json::from_slice::<Endpoint>(&old).is_err())
        {
            laboutput::back_up(&path)?;
        }
        // Create a new file, so that no process can have opened it before its permissions were set.
        _ = fs::remove_file(&path);
        let text = serde_json::to_vec(&endpoint).expect("a port can be written");
        let mut lock = None;
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        let written = file.and_then(|mut file| {
            let written = file.write_all(&text);
            // Lock even an incomplete file, so that commands can tell that the cluster is running.
            lock.insert(file).lock().and(written)
        });
        if let Err(error) = &written {
            let error = Error::file("write", &path, error);
            warn(format_args!("{error}\nThe cluster starts without this file.\n{WITHOUT_CONTROL}"));
        }
        let (accepted, callers) = mpsc::channel();
        accept_all("control", listener, 10, &[], move |stream| {
            _ = Caller::accept(stream, &endpoint.password).map(|caller| accepted.send(caller));
        });
        Ok(Control { path, _lock: lock, callers, is_reachable: written.is_ok() })
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        // A leftover file is harmless: later commands find that it is not locked.
        _ = fs::remove_file(&self.path);
    }
}

/// Sends a command to the cluster in `folder`, and returns the output to print.
pub(super) fn send(folder: &Path, action: &Action) -> Result<String, Error> {
    let endpoint = find(folder)?;
    let ask = |action: &Action, outcome: &str| {
        exchange(&endpoint, action).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock | ErrorKind::TimedOut => Error::failed(format!(
                "the cluster in {} does not respond.\n{outcome}\n\
                 If you suspended it with Ctrl-Z, type `fg` in its terminal.",
                folder.display()
            )),
            ErrorKind::ConnectionRefused => not_running(folder),
            _ => Error::failed(format!("the cluster did not reply: {error}\n{outcome}")),
        })
    };
    // The operating system accepts data for a suspended supervisor, which would execute the command when it is
    // resumed. So a command is sent only after the supervisor has replied to one that changes nothing.
    let mut answer = ask(&Action::Status, "The command was not executed.")?;
    if action.changes_membership() {
        answer = ask(action, "A change that has begun resumes when the cluster runs again.")?;
    } else if *action != Action::Status {
        answer = ask(action, "The command was sent, and may still take effect.")?;
    }
    answer.map_err(Error::usage)
}

/// Reads the endpoint of the cluster that is running in `folder`.
fn find(folder: &Path) -> Result<Endpoint, Error> {
    let path = folder.join(FILE);
    let unreadable = |error| Error::file("read", &path, &error);
    let mut file = match File::open(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(not_running(folder)),
        file => file.map_err(unreadable)?,
    };
    // The port in a leftover file may belong to another program by now.
    if file.try_lock_shared().is_ok() {
        return Err(not_running(folder));
    }
    let mut text = Vec::new();
    file.read_to_end(&mut text).map_err(unreadable)?;
    serde_json::from_slice(&text).map_err(|_| {
        Error::failed(format!("the cluster could not write {}\n{WITHOUT_CONTROL}", path.display()))
    })
}

/// Sends one command, and waits for its reply. Progress goes to standard error.
fn exchange(endpoint: &Endpoint, action: &Action) -> io::Result<Result<String, String>> {
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, endpoint.port))?;
    stream.set_read_timeout(Some(SILENCE_TIME))?;
    json_lines::send(&stream, &(&endpoint.password, action))?;
    let mut shown = String::new();
    for reply in serde_json::Deserializer::from_reader(BufReader::new(stream)).into_iter() {
        match reply? {
            Reply::Progress(text) if text == shown => {}
            Reply::Progress(text) => {
                warn(text.trim_end());
                shown = text;
            }
            Reply::Done(answer) => return Ok(answer),
        }
    }
    Err(io::Error::other("it closed the connection"))
}

fn not_running(folder: &Path) -> Error {
    Error::usage(format!("no cluster is running in {}\nTo start one:\n  {}", folder.display(), command("")))
}
