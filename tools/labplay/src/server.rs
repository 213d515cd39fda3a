//! Listens on loopback, and accepts requests only from the page itself.
//!
//! Any website can make a browser send requests to loopback. So every path starts with a random token, the `Host`
//! check defeats DNS rebinding, and the `Origin` check rejects cross-site requests. Other users of the machine can read
//! the token on the browser's command line, so their connections are refused.

use std::io::{self, ErrorKind, Read};
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;
use std::thread;

use http::response::Builder;
use http::{Method, Request, Response, StatusCode, header};
use lab::Error;
use lab::os::archive::read_within;
use lab::os::nonce;
use labloopback::Guard;

use crate::connections::{self, Handler};
use crate::routes::{Content, HttpError, SCENARIO_MAX, Site};

/// The page has the rest of its policy in a `meta` element, which cannot contain this directive.
const POLICY: &str = "frame-ancestors 'none'";

/// Serves the current `site` on background threads, and returns the page's URL. Port 0 means any free port.
pub(crate) fn listen(
    site: impl Fn() -> Arc<Site> + Send + Sync + 'static,
    port: u16,
) -> Result<String, Error> {
    start(site, port).map_err(|error| {
        Error::Usage(format!("cannot listen on 127.0.0.1:{port}: {error}\nchoose another port with --port"))
    })
}

fn start(site: impl Fn() -> Arc<Site> + Send + Sync + 'static, port: u16) -> io::Result<String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
    let address = listener.local_addr()?;
    let prefix = format!("/{}/", nonce());
    let url = format!("http://{address}{prefix}");
    let handler: Arc<Handler> = Arc::new(move |request, body| {
        let response = Response::builder();
        // The page's requests are relative, so its address must end in a slash.
        if prefix.strip_suffix('/') == Some(request.uri().path()) {
            let redirect = response.status(StatusCode::FOUND).header(header::LOCATION, &prefix);
            return finish(redirect, Content::Text, String::new());
        }
        match handle(&site(), &prefix, request, body) {
            Ok((content, body)) => finish(response, content, body),
            Err(HttpError(status, reason)) => finish(response.status(status), Content::Text, reason),
        }
    });
    thread::Builder::new().spawn(move || connections::accept(&listener, Guard::new(), &handler))?;
    Ok(url)
}

fn handle(
    site: &Site,
    prefix: &str,
    request: &Request<()>,
    body: &mut dyn Read,
) -> Result<(Content, String), HttpError> {
    let path =
        authorize(request, prefix).map_err(|reason| HttpError(StatusCode::FORBIDDEN, reason.into()))?;
    let body = read_within(body, SCENARIO_MAX).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => {
            HttpError(StatusCode::PAYLOAD_TOO_LARGE, "the scenario is too large".into())
        }
        _ => HttpError(StatusCode::BAD_REQUEST, error.to_string()),
    })?;
    site.handle(request.method().as_str(), &path, &String::from_utf8_lossy(&body))
}

/// Returns the path after the token, or the check that failed.
fn authorize(request: &Request<()>, prefix: &str) -> Result<String, &'static str> {
    let path = request.uri().path().strip_prefix(prefix);
    let path =
        path.ok_or("the token is missing or outdated; open the whole address that `cargo lab play` printed")?;
    let headers = request.headers();
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    // The port and the scheme may differ from ours, because SSH and editors forward ports.
    let name =
        host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    if !matches!(name, "127.0.0.1" | "localhost" | "[::1]") {
        return Err(
            "the Host header is not a loopback address; forward the port, and open the page at localhost",
        );
    }
    let is_same_origin = match headers.get(header::ORIGIN) {
        Some(origin) => ["http", "https"].iter().any(|scheme| *origin == format!("{scheme}://{host}")),
        None => request.method() == Method::GET,
    };
    is_same_origin
        .then(|| path.into())
        .ok_or("the Origin header does not match the Host header; forward the port without rewriting them")
}

fn finish(response: Builder, content: Content, body: String) -> Response<String> {
    let media_type = match content {
        Content::Page => "text/html",
        Content::Json => "application/json",
        Content::Text => "text/plain",
    };
    response
        .header(header::CONTENT_TYPE, format!("{media_type}; charset=utf-8"))
        .header(header::CONTENT_SECURITY_POLICY, POLICY)
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        // With `no-referrer`, a POST could have `Origin: null`.
        .header(header::REFERRER_POLICY, "same-origin")
        .header(header::CACHE_CONTROL, "no-store")
        .body(body)
        .expect("the headers are valid")
}
