//! Keeps the machine's other users away from a cluster's client ports. On a department's server, they all type the book's
//! port.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::time::Duration;

use rustix::process::geteuid;

use crate::os::socket_owner::owner_of_peer;

const ROOT: u32 = 0;

/// How long a refused client may take to read the reason, and how much it may send meanwhile.
const LINGER_TIME: Duration = Duration::from_secs(1);
const LINGER_BYTES: u64 = 4096;

/// Admits only this process's user, and root.
pub(crate) struct Guard {
    user: u32,
    refusal: String,
}

impl Guard {
    /// `None` where a connection's owner is unknown. Under WSL, that includes the user's own Windows programs.
    pub(crate) fn new() -> Option<Guard> {
        let user = geteuid().as_raw();
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).ok()?;
        let trial = TcpStream::connect(listener.local_addr().ok()?).ok()?;
        let (_accepted, _) = listener.accept().ok()?;
        if owner_of_peer(&trial).ok()? != Some(user) || std::env::var_os("WSL_DISTRO_NAME").is_some() {
            return None;
        }
        let name = std::env::var("USER").unwrap_or_else(|_| format!("user {user}"));
        let refusal = format!(
            "-DENIED this cluster belongs to {}; use the port that your own `cargo lab cluster` has printed\r\n",
            name.escape_debug()
        );
        Some(Guard { user, refusal })
    }

    /// True if the client may go on. Otherwise, it has been told why not.
    pub(super) fn admits(&self, mut stream: &TcpStream) -> bool {
        if owner_of_peer(stream).is_ok_and(|owner| owner == Some(self.user) || owner == Some(ROOT)) {
            return true;
        }
        // Closing with an unread request would reset the connection, and the client could lose the reason.
        _ = stream.write_all(self.refusal.as_bytes());
        _ = stream.shutdown(Shutdown::Write);
        _ = stream.set_read_timeout(Some(LINGER_TIME));
        _ = io::copy(&mut stream.take(LINGER_BYTES), &mut io::sink());
        false
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Stdio};

    use super::*;

    const NOBODY: u32 = 65534;

    #[test]
    fn only_the_owner_is_admitted_and_others_learn_whose_cluster_it_is() {
        let own = geteuid().as_raw();
        let client = if own == ROOT { NOBODY } else { own };
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let script = format!("cat </dev/tcp/127.0.0.1/{}", listener.local_addr().unwrap().port());
        for (user, reply) in [(client, ""), (client - 1, "-DENIED")] {
            let child = Command::new("bash")
                .args(["-c", &script])
                .uid(client)
                .current_dir("/")
                .stdout(Stdio::piped())
                .spawn();
            let guard = Guard { user, refusal: "-DENIED".into() };
            assert_eq!(guard.admits(&listener.accept().unwrap().0), reply.is_empty());
            assert_eq!(child.unwrap().wait_with_output().unwrap().stdout, reply.as_bytes());
        }
    }
}
