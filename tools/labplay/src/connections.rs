//! Serves HTTP/1.1 connections, each on its own thread.
//!
//! The owner of a connection is checked before anything is read from it, so this module accepts them itself.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use http::{Request, Response, StatusCode, Version, header};
use labloopback::{Guard, refuse};

/// A browser opens about six connections.
const CONNECTIONS_MAX: usize = 64;

/// The limits on a request's head. Cookies for `localhost` can be long.
const HEAD_BYTES_MAX: u64 = 64 << 10;
const HEADERS_MAX: usize = 100;

/// Computes the response to a request, of whose body it may read any part.
pub(crate) type Handler = dyn Fn(&Request<()>, &mut dyn Read) -> Response<String> + Send + Sync;

/// Serves the connections that the `guard` admits, or all. Never returns.
pub(crate) fn accept(listener: &TcpListener, guard: Option<Guard>, handler: &Arc<Handler>) {
    for stream in listener.incoming().flatten() {
        // Each connection holds one reference.
        if Arc::strong_count(handler) > CONNECTIONS_MAX {
            continue;
        }
        let handler = handler.clone();
        // If the thread is refused, the connection is closed, and the page tries again.
        let _ = thread::Builder::new().spawn(move || {
            if guard.is_none_or(|guard| guard.admits(&stream)) {
                // An error means that the client has gone.
                let _ = serve(&stream, &*handler);
            } else {
                reject(&stream, StatusCode::FORBIDDEN, "this page belongs to another user of the machine");
            }
        });
    }
}

fn serve(mut stream: &TcpStream, handler: &Handler) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream);
    while !reader.fill_buf()?.is_empty() {
        let Some((request, length)) = parse(&read_head(&mut reader)?) else {
            reject(stream, StatusCode::BAD_REQUEST, "the request is malformed, or its body has no length");
            break;
        };
        let mut body = reader.by_ref().take(length);
        let response = handler(&request, &mut body);
        let wants_close = request.headers().get(header::CONNECTION).is_some_and(|value| value == "close");
        if body.limit() > 0 || wants_close || request.version() == Version::HTTP_10 {
            refuse(stream, &encoded(&response, "close"));
            break;
        }
        stream.write_all(&encoded(&response, "keep-alive"))?;
    }
    Ok(())
}

/// Reads up to and including the first empty line.
fn read_head(reader: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let mut reader = reader.take(HEAD_BYTES_MAX);
    let mut head = Vec::new();
    while reader.read_until(b'\n', &mut head)? > "\r\n".len() {}
    Ok(head)
}

/// A request, and the length of its body.
fn parse(head: &[u8]) -> Option<(Request<()>, u64)> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut parsed = httparse::Request::new(&mut headers);
    if parsed.parse(head).ok()?.is_partial() {
        return None;
    }
    let version = if parsed.version? == 0 { Version::HTTP_10 } else { Version::HTTP_11 };
    let mut request = Request::builder().method(parsed.method?).uri(parsed.path?).version(version);
    for field in parsed.headers.iter() {
        request = request.header(field.name, field.value);
    }
    let request = request.body(()).ok()?;
    let length = match request.headers().get(header::CONTENT_LENGTH) {
        Some(length) => length.to_str().ok()?.parse().ok()?,
        None => 0,
    };
    (!request.headers().contains_key(header::TRANSFER_ENCODING)).then_some((request, length))
}

fn reject(stream: &TcpStream, status: StatusCode, reason: &str) {
    let mut response = Response::new(reason.to_owned());
    *response.status_mut() = status;
    refuse(stream, &encoded(&response, "close"));
}

fn encoded(response: &Response<String>, connection: &str) -> Vec<u8> {
    let body = response.body();
    let mut text = format!(
        "HTTP/1.1 {}\r\nconnection: {connection}\r\ncontent-length: {}\r\n",
        response.status(),
        body.len()
    );
    for (name, value) in response.headers() {
        text += &format!("{name}: {}\r\n", value.to_str().expect("the headers are ASCII"));
    }
    format!("{text}\r\n{body}").into_bytes()
}
