//! The little of HTTP that the lab needs: one request per connection, with limits, and its response.
//!
//! `httparse` reads the head. What is too long, too slow or unclear is refused before more of it is read.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

use crate::stopwatch::Stopwatch;

/// The head of a request may have this many bytes …
const HEAD_BYTES: usize = 16 * 1024;
/// … and this many lines.
const HEAD_LINES: usize = 64;
/// The body of a request may have this many bytes.
pub(super) const BODY_BYTES: usize = 1024 * 1024;
/// A request has to be here within this time, in ms.
const READ_MS: f64 = 5_000.0;
/// One read or write may wait this long.
const WAIT: Duration = Duration::from_secs(2);
/// What a refused client still sends is read for this long, or it would not see the refusal.
const FAREWELL: Duration = Duration::from_millis(200);

/// A request, as far as the lab looks at it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct HttpRequest {
    pub(super) method: String,
    /// Without the query.
    pub(super) path: String,
    pub(super) host: Option<String>,
    pub(super) origin: Option<String>,
    pub(super) body: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) status: &'static str,
    pub(super) kind: &'static str,
    pub(super) body: String,
}

impl Response {
    /// A refusal with its reason, as text.
    pub(super) fn refusal(status: &'static str, reason: impl Into<String>) -> Response {
        Response { status, kind: "text/plain; charset=utf-8", body: format!("{}\n", reason.into()) }
    }
}

/// Reads a request.
///
/// # Errors
/// The refusal; `None` if the client has closed the connection, or sends nothing.
pub(super) fn read(stream: &mut TcpStream) -> Result<HttpRequest, Option<Response>> {
    let watch = Stopwatch::start();
    let mut bytes = Vec::new();
    stream.set_read_timeout(Some(WAIT)).map_err(|_| None)?;
    stream.set_write_timeout(Some(WAIT)).map_err(|_| None)?;
    let mut more = |bytes: &mut Vec<u8>| {
        let mut piece = [0; 16 * 1024];
        match stream.read(&mut piece) {
            _ if watch.millis() > READ_MS => Err(Some(too_slow())),
            Ok(0) => Err(None),
            Ok(count) => {
                bytes.extend_from_slice(&piece[..count]);
                Ok(())
            }
            Err(_) if bytes.is_empty() => Err(None),
            Err(_) => Err(Some(too_slow())),
        }
    };
    let (mut request, length, head) = loop {
        more(&mut bytes)?;
        if let Some(parsed) = head(&bytes).map_err(Some)? {
            break parsed;
        }
        if bytes.len() > HEAD_BYTES {
            let reason = format!("the request headers exceed the limit of {HEAD_BYTES} bytes");
            return Err(Some(Response::refusal("431 Request Header Fields Too Large", reason)));
        }
    };
    while bytes.len() < head + length {
        more(&mut bytes)?;
    }
    request.body = bytes[head..head + length].to_vec();
    Ok(request)
}

fn too_slow() -> Response {
    Response::refusal("408 Request Timeout", "the request timed out")
}

/// The head with the lengths of the body and of itself; `None` if it is not complete.
fn head(bytes: &[u8]) -> Result<Option<(HttpRequest, usize, usize)>, Response> {
    let mut lines = [httparse::EMPTY_HEADER; HEAD_LINES];
    let mut parsed = httparse::Request::new(&mut lines);
    let end = match parsed.parse(bytes) {
        Ok(httparse::Status::Complete(end)) => end,
        Ok(httparse::Status::Partial) => return Ok(None),
        Err(error) => {
            return Err(Response::refusal("400 Bad Request", format!("invalid HTTP request: {error}")));
        }
    };
    let all = |name: &str| {
        let lines = parsed.headers.iter().filter(|line| line.name.eq_ignore_ascii_case(name));
        lines.map(|line| String::from_utf8_lossy(line.value).trim().to_owned()).collect::<Vec<String>>()
    };
    let one = |name: &str| match all(name).as_slice() {
        [] => Ok(None),
        [value] => Ok(Some(value.clone())),
        _ => Err(Response::refusal("400 Bad Request", format!("there is more than one {name}"))),
    };
    if !all("transfer-encoding").is_empty() {
        return Err(Response::refusal("411 Length Required", "a request with a body needs Content-Length"));
    }
    let length = one("content-length")?.map_or(Ok(0), |length| length.parse::<usize>());
    let length =
        length.map_err(|_| Response::refusal("400 Bad Request", "Content-Length is not a number"))?;
    if length > BODY_BYTES {
        let reason = format!("the body has {length} bytes; the limit is {BODY_BYTES}");
        return Err(Response::refusal("413 Content Too Large", reason));
    }
    let path = parsed.path.unwrap_or_default();
    let request = HttpRequest {
        method: parsed.method.unwrap_or_default().to_owned(),
        path: path.split('?').next().unwrap_or_default().to_owned(),
        host: one("host")?,
        origin: one("origin")?,
        body: Vec::new(),
    };
    Ok(Some((request, length, end)))
}

/// Writes a response and closes the connection. Errors are ignored: they mean that the browser has closed it already.
pub(super) fn write(mut stream: TcpStream, response: &Response, policy: &str) {
    let head = format!(
        "HTTP/1.1 {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nContent-Security-Policy: {policy}\r\n\
         X-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\nCache-Control: no-store\r\n\
         Connection: close\r\n\r\n",
        response.status,
        response.kind,
        response.body.len()
    );
    let written = stream.write_all(head.as_bytes()).and_then(|()| stream.write_all(response.body.as_bytes()));
    let closed = written.and_then(|()| stream.shutdown(Shutdown::Write));
    if closed.is_ok() && stream.set_read_timeout(Some(FAREWELL)).is_ok() {
        let watch = Stopwatch::start();
        let mut rest = [0; 16 * 1024];
        while watch.millis() < READ_MS && stream.read(&mut rest).is_ok_and(|count| count > 0) {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(head: &str) -> &'static str {
        super::head(head.as_bytes()).expect_err("it is refused").status
    }

    #[test]
    fn a_head_is_read_when_it_is_complete() {
        let text = "POST /ask?x HTTP/1.1\r\nHost: localhost:1\r\nContent-Length: 2\r\n\r\n{}";
        assert_eq!(head(&text.as_bytes()[..30]), Ok(None));
        let (request, length, end) = head(text.as_bytes()).expect("a request").expect("a whole one");
        assert_eq!((request.method.as_str(), request.path.as_str(), length), ("POST", "/ask", 2));
        assert_eq!((request.host.as_deref(), &text[end..]), (Some("localhost:1"), "{}"));
    }

    #[test]
    fn what_is_unclear_or_too_long_is_refused() {
        assert_eq!(status("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"), "400 Bad Request");
        assert_eq!(status("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"), "411 Length Required");
        assert_eq!(status("POST / HTTP/1.1\r\nContent-Length: 99999999\r\n\r\n"), "413 Content Too Large");
        assert_eq!(status("POST / HTTP/1.1\r\nContent-Length: many\r\n\r\n"), "400 Bad Request");
        assert_eq!(status("\0\0\r\n\r\n"), "400 Bad Request");
    }
}
