//! The server of the lab: the files of the page, and the answers of the engine.
//!
//! It listens on 127.0.0.1 only. A page of another site that a browser shows cannot use it: `Host` has to be this address,
//! and `Origin`, which browsers send with every question, this page.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use rcsim_lab::page;
use sha2::{Digest, Sha256};

use super::http::{self, HttpRequest, Response};
use crate::stopwatch::Stopwatch;

/// More connections than this at once are refused.
const CONNECTIONS: usize = 64;
/// A run may take this long, in ms.
const RUN_MS: u64 = 30_000;

/// Answers a request, for whose run this many ms are left.
pub(super) type Engine = Box<dyn FnMut(&str, u64) -> String + Send>;

/// What the page may load, and from where: its own files alone, and the import map in it. `data:` and `blob:` are pictures
/// that it saves.
fn policy() -> String {
    let import_map = BASE64.encode(Sha256::digest(page::import_map()));
    format!(
        "default-src 'none'; script-src 'self' 'sha256-{import_map}'; style-src 'self'; connect-src 'self'; \
         img-src 'self' data: blob:; base-uri 'none'; form-action 'none'"
    )
}

/// An open server.
pub(super) struct LabServer {
    listener: TcpListener,
    address: SocketAddr,
    shared: Arc<ServerState>,
}

/// What all connections use.
struct ServerState {
    port: u16,
    engine: Mutex<Engine>,
    open: AtomicUsize,
}

impl LabServer {
    /// Takes the port; 0 is any free one.
    ///
    /// # Errors
    /// Why it cannot be had, and what to do.
    pub(super) fn open(port: u16, engine: Engine) -> Result<LabServer, String> {
        let opened = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
            .and_then(|listener| Ok((listener.local_addr()?, listener)));
        let (address, listener) = opened.map_err(|error| {
            format!("cannot listen on 127.0.0.1:{port}: {error}; --port 0 picks a free port")
        })?;
        let shared =
            ServerState { port: address.port(), engine: Mutex::new(engine), open: AtomicUsize::new(0) };
        Ok(LabServer { listener, address, shared: Arc::new(shared) })
    }

    /// Where it listens.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves from now on, until the process ends.
    pub(super) fn serve(self) {
        let LabServer { listener, shared, .. } = self;
        in_background(move || {
            for stream in listener.incoming().flatten() {
                let shared = Arc::clone(&shared);
                if shared.open.fetch_add(1, Ordering::Relaxed) >= CONNECTIONS {
                    shared.open.fetch_sub(1, Ordering::Relaxed);
                    continue;
                }
                in_background(move || {
                    shared.serve_one(stream);
                    shared.open.fetch_sub(1, Ordering::Relaxed);
                });
            }
        });
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "connections are waited for; a run has one thread all the same"
)]
pub(super) fn in_background(work: impl FnOnce() + Send + 'static) {
    drop(std::thread::spawn(work));
}

impl ServerState {
    fn serve_one(&self, mut stream: TcpStream) {
        let response = match http::read(&mut stream) {
            Ok(request) => self.respond(&request),
            Err(Some(refusal)) => refusal,
            Err(None) => return,
        };
        http::write(stream, &response, &policy());
    }

    fn respond(&self, request: &HttpRequest) -> Response {
        if let Some(refusal) = self.refusal(request) {
            return refusal;
        }
        match (request.method.as_str(), request.path.as_str()) {
            ("POST", "/ask") => match std::str::from_utf8(&request.body) {
                Ok(text) => Response { status: "200 OK", kind: "application/json", body: self.answer(text) },
                Err(_) => Response::refusal("400 Bad Request", "the request body must be UTF-8"),
            },
            ("GET", path) => match page::FILES.iter().find(|file| file.path == path) {
                Some(file) => Response { status: "200 OK", kind: file.kind, body: file.text.to_owned() },
                None => Response::refusal("404 Not Found", "there is no such file; the lab is at /"),
            },
            _ => Response::refusal("405 Method Not Allowed", "use GET for the page, and POST for /ask"),
        }
    }

    /// Why this request is not answered: it came by another name, or from another page.
    fn refusal(&self, request: &HttpRequest) -> Option<Response> {
        let own = ["127.0.0.1", "localhost"].map(|name| format!("{name}:{}", self.port));
        let host = request.host.as_ref().filter(|host| own.contains(host));
        let Some(host) = host else {
            let reason = format!("the lab only accepts requests for http://{}/", own[0]);
            return Some(Response::refusal("421 Misdirected Request", reason));
        };
        let is_own_page = request.origin.as_ref().is_none_or(|origin| *origin == format!("http://{host}"));
        (!is_own_page)
            .then(|| Response::refusal("403 Forbidden", "the lab only accepts requests from its own page"))
    }

    fn answer(&self, question: &str) -> String {
        let watch = Stopwatch::start();
        // A panic in one answer must not end the lab: the next one begins anew.
        let mut engine = self.engine.lock().unwrap_or_else(PoisonError::into_inner);
        engine(question, RUN_MS.saturating_sub(watch.millis() as u64))
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use rcsim_lab::{Lab, Library};

    use super::*;

    /// The response of a new server to a request. `{port}` in the request stands for the server's port.
    fn ask(request: &str) -> String {
        let (name, text) = rcsim_lab::lab::FIRST;
        let mut lab =
            Lab::new(Library { start: (name.to_owned(), text.to_owned(), 1), embedded: Vec::new() });
        let server = LabServer::open(0, Box::new(move |request, _| lab.answer(request, &|| true)))
            .expect("a port is free");
        let address = server.address();
        server.serve();
        let mut stream = TcpStream::connect(address).expect("it listens");
        let request = request.replace("{port}", &address.port().to_string());
        stream.write_all(request.as_bytes()).expect("it reads");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("it answers");
        response
    }

    #[test]
    fn the_page_and_its_questions_are_answered() {
        let page = ask("GET / HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n\r\n");
        assert!(
            page.starts_with("HTTP/1.1 200 OK\r\n")
                && page.contains("Content-Security-Policy: default-src 'none'")
        );
        let start = "POST /ask HTTP/1.1\r\nHost: localhost:{port}\r\nOrigin: http://localhost:{port}\r\n\
                     Content-Length: 15\r\n\r\n{\"ask\":\"start\"}";
        assert!(ask(start).contains("\"scenario\":{"));
    }

    #[test]
    fn other_names_and_other_pages_are_refused() {
        let other_name = ask("GET / HTTP/1.1\r\nHost: lab.example:{port}\r\n\r\n");
        assert!(other_name.starts_with("HTTP/1.1 421 "), "{other_name}");
        let no_name = ask("GET / HTTP/1.1\r\n\r\n");
        assert!(no_name.starts_with("HTTP/1.1 421 "), "{no_name}");
        let other_page = "POST /ask HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nOrigin: http://page.example\r\n\
                          Content-Length: 2\r\n\r\n{}";
        assert!(ask(other_page).starts_with("HTTP/1.1 403 "));
        let put = ask("PUT / HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n\r\n");
        assert!(put.starts_with("HTTP/1.1 405 "), "{put}");
    }
}
