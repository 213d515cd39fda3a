//! Keeps the machine's other users away from a server on loopback. Only Linux can tell who has connected.

#[cfg(target_os = "linux")]
mod socket_owner;

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

/// How long a refused client may take to read the reason, and how much it may send meanwhile.
const LINGER_TIME: Duration = Duration::from_secs(1);
const LINGER_BYTES: u64 = 64 << 10;

/// Admits only this process's user, and root.
#[derive(Clone, Copy, Debug)]
pub struct Guard {
    user: u32,
}

impl Guard {
    /// `None` where a connection's owner is unknown. Under WSL, that includes the user's own Windows programs.
    #[cfg(target_os = "linux")]
    pub fn new() -> Option<Guard> {
        let user = rustix::process::geteuid().as_raw();
        let listener = std::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0)).ok()?;
        let trial = TcpStream::connect(listener.local_addr().ok()?).ok()?;
        let (_accepted, _) = listener.accept().ok()?;
        let is_known = socket_owner::owner_of_peer(&trial).ok()? == Some(user);
        (is_known && std::env::var_os("WSL_DISTRO_NAME").is_none()).then_some(Guard { user })
    }

    /// Other systems cannot tell.
    #[cfg(not(target_os = "linux"))]
    pub fn new() -> Option<Guard> {
        None
    }

    /// True if the client may go on.
    #[cfg(target_os = "linux")]
    pub fn admits(self, stream: &TcpStream) -> bool {
        const ROOT: u32 = 0;
        socket_owner::owner_of_peer(stream).is_ok_and(|owner| owner == Some(self.user) || owner == Some(ROOT))
    }

    /// No guard exists on other systems.
    #[cfg(not(target_os = "linux"))]
    pub fn admits(self, _: &TcpStream) -> bool {
        false
    }

    /// The name of the user who is admitted.
    pub fn owner(self) -> String {
        std::env::var("USER").unwrap_or_else(|_| format!("user {}", self.user))
    }
}

/// What a server says at its start, if it is on a Linux that cannot tell who connects; otherwise nothing.
pub fn warning() -> &'static str {
    if cfg!(target_os = "linux") && Guard::new().is_none() {
        "warning: this system cannot tell who connects, so other users are not kept out\n"
    } else {
        ""
    }
}

/// Sends a client a last `reply`, without having read all of its request.
pub fn refuse(mut stream: &TcpStream, reply: &[u8]) {
    // Closing with an unread request would reset the connection, and the client could lose the reply.
    _ = stream.write_all(reply);
    _ = stream.shutdown(Shutdown::Write);
    _ = stream.set_read_timeout(Some(LINGER_TIME));
    _ = io::copy(&mut stream.take(LINGER_BYTES), &mut io::sink());
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{Ipv4Addr, TcpListener};
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Stdio};

    use super::*;

    const ROOT: u32 = 0;
    const NOBODY: u32 = 65534;

    /// These are one test, because a process that is being started would keep the closed socket open.
    #[test]
    fn only_the_owner_of_an_open_socket_is_admitted_and_others_get_the_reason() {
        let own = rustix::process::geteuid().as_raw();
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let closing = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (stream, _) = listener.accept().unwrap();
        assert_eq!(socket_owner::owner_of_peer(&stream).unwrap(), Some(own));
        drop(closing);
        assert_eq!(socket_owner::owner_of_peer(&stream).unwrap(), None);

        // Some machines have no IPv6.
        if let Ok(listener) = TcpListener::bind("[::1]:0") {
            let _open = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            assert_eq!(socket_owner::owner_of_peer(&listener.accept().unwrap().0).unwrap(), Some(own));
        }

        let client = if own == ROOT { NOBODY } else { own };
        let script = format!("cat </dev/tcp/127.0.0.1/{}", listener.local_addr().unwrap().port());
        for (user, reply) in [(client, ""), (client - 1, "-DENIED")] {
            let child = Command::new("bash")
                .args(["-c", &script])
                .uid(client)
                .current_dir("/")
                .stdout(Stdio::piped())
                .spawn();
            let (stream, _) = listener.accept().unwrap();
            assert_eq!(Guard { user }.admits(&stream), reply.is_empty());
            refuse(&stream, reply.as_bytes());
            assert_eq!(child.unwrap().wait_with_output().unwrap().stdout, reply.as_bytes());
        }
    }
}
