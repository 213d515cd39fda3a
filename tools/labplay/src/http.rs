//! Listens on loopback, and accepts requests only from the page itself.
//!
//! Any website can make a browser send requests to loopback. So every path starts with a random token, the `Host`
//! check defeats DNS rebinding, and the `Origin` check rejects cross-site requests.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;

use lab::os::archive::read_within;
use lab::os::nonce;
use oxhttp::Server;
use oxhttp::model::{Body, Method, Request, Response, StatusCode, header};

use crate::routes::{Content, HttpError, Site};

/// The maximum size of a request's body, in bytes. The runner enforces a lower limit on scenarios.
pub(crate) const BODY_MAX: u64 = 1 << 20;

/// Each connection has a thread. A browser opens about six.
const CONNECTIONS_MAX: usize = 64;

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// A diagram has its own policy in a `meta` element, which cannot contain this directive.
const DIAGRAM_POLICY: &str = "frame-ancestors 'none'";

/// Serves `site` on background threads, and returns the page's URL.
pub(crate) fn listen(site: Arc<Site>) -> io::Result<String> {
    // OxHTTP does not report the port that it has bound, so find a free one first.
    let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
    let prefix = format!("/{}/", nonce());
    let url = format!("http://{address}{prefix}");
    let server = Server::new(move |request| match handle(&site, &prefix, request) {
        Ok((content, body)) => response(StatusCode::OK, content, body),
        Err(HttpError(status, reason)) => response(status, Content::Text, reason),
    });
    server.bind(address).with_max_concurrent_connections(CONNECTIONS_MAX).spawn()?;
    Ok(url)
}

fn handle(site: &Site, prefix: &str, request: &mut Request<Body>) -> Result<(Content, String), HttpError> {
    let path = request.uri().path().strip_prefix(prefix).map(str::to_owned);
    let Some(path) = path.filter(|_| is_same_origin(request)) else {
        return Err(HttpError(
            StatusCode::FORBIDDEN,
            "open the address that `cargo lab play` printed".into(),
        ));
    };
    let body = read_within(request.body_mut(), BODY_MAX).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => {
            HttpError(StatusCode::PAYLOAD_TOO_LARGE, "the scenario is too large".into())
        }
        _ => HttpError(StatusCode::BAD_REQUEST, error.to_string()),
    })?;
    site.handle(request.method().as_str(), &path, &String::from_utf8_lossy(&body))
}

fn is_same_origin(request: &Request<Body>) -> bool {
    let headers = request.headers();
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    // The port may differ from ours, because SSH and editors forward ports.
    let is_loopback = matches!(host.rsplit_once(':'), Some(("127.0.0.1" | "localhost", _)));
    match headers.get(header::ORIGIN) {
        Some(origin) => is_loopback && *origin == format!("http://{host}"),
        None => is_loopback && request.method() == Method::GET,
    }
}

fn response(status: StatusCode, content: Content, body: String) -> Response<Body> {
    let (media_type, policy) = match content {
        Content::Page => ("text/html", POLICY),
        Content::Diagram => ("text/html", DIAGRAM_POLICY),
        Content::Script => ("text/javascript", POLICY),
        Content::Style => ("text/css", POLICY),
        Content::Json => ("application/json", POLICY),
        Content::Text => ("text/plain", POLICY),
    };
    Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, format!("{media_type}; charset=utf-8"))
        .header(header::CONTENT_SECURITY_POLICY, policy)
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        // With `no-referrer`, forms would send `Origin: null`.
        .header(header::REFERRER_POLICY, "same-origin")
        .header(header::CACHE_CONTROL, "no-store")
        .body(body.into())
        .expect("the headers are valid")
}
