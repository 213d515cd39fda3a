//! Finds the user at the other end of a loopback connection. Only Linux can tell: see sock_diag(7).

use std::io;
use std::net::TcpStream;

/// The user ID that owns the other end of `stream`; `None` if that end has been closed, and so has no owner.
///
/// It asks for this one socket. Reading `/proc/net/tcp` would take time in proportion to all of the machine's.
///
/// # Errors
///
/// If the kernel does not answer, or knows no such socket.
pub(crate) fn owner_of_peer(stream: &TcpStream) -> io::Result<Option<u32>> {
    use std::io::Read;
    use std::net::IpAddr;

    use socket2::{Socket, Type};

    const AF_INET: u8 = 2;
    const AF_INET6: u8 = 10;
    const AF_NETLINK: i32 = 16;
    const NETLINK_SOCK_DIAG: i32 = 4;
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    const IPPROTO_TCP: u8 = 6;
    const TCP_LISTEN: u8 = 10;
    const HEADER_BYTES: usize = 16;
    const REQUEST_BYTES: u32 = 72;

    let theirs = stream.peer_addr()?;
    let ours = stream.local_addr()?;
    // `nlmsghdr`, without a sequence number or a sender.
    let mut request = Vec::from(REQUEST_BYTES.to_ne_bytes());
    request.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request.extend(NLM_F_REQUEST.to_ne_bytes());
    request.extend([0; 8]);
    // `inet_diag_req_v2`, for a socket in any state.
    request.extend([if ours.is_ipv4() { AF_INET } else { AF_INET6 }, IPPROTO_TCP, 0, 0]);
    request.extend(u32::MAX.to_ne_bytes());
    // `inet_diag_sockid`, on any interface and without a cookie.
    request.extend(theirs.port().to_be_bytes());
    request.extend(ours.port().to_be_bytes());
    for address in [theirs, ours] {
        match address.ip() {
            IpAddr::V4(ip) => request.extend(ip.octets().into_iter().chain([0; 12])),
            IpAddr::V6(ip) => request.extend(ip.octets()),
        }
    }
    request.extend([0; 4]);
    request.extend([u8::MAX; 8]);

    let mut kernel = Socket::new(AF_NETLINK.into(), Type::DGRAM, Some(NETLINK_SOCK_DIAG.into()))?;
    kernel.send(&request)?;
    let mut reply = [0; 1024];
    let length = kernel.read(&mut reply)?;
    if length < HEADER_BYTES + 72 || reply[4..6] != SOCK_DIAG_BY_FAMILY.to_ne_bytes() {
        return Err(io::ErrorKind::NotFound.into());
    }
    // `inet_diag_msg`. A closed socket has no inode, and seems to belong to root.
    let message = &reply[HEADER_BYTES..];
    let number =
        |at: usize| u32::from_ne_bytes([message[at], message[at + 1], message[at + 2], message[at + 3]]);
    let state = message[1];
    let user = number(64);
    let inode = number(68);
    Ok((inode != 0 && state != TCP_LISTEN).then_some(user))
}
