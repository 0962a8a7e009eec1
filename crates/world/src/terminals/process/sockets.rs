//! Connects the sockets of a user's program with the streams of its host, and refuses services other than the cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use rcsim_binary::{Input, Output, SocketError, SocketId};

use super::node_addresses;
use crate::io::{HostEvent, Io, StreamError, StreamId};
use crate::terminals::application::Application;
use crate::timeline::ClusterContext;

/// The first bytes of a TLS handshake.
const TLS_HELLO: [u8; 2] = [0x16, 3];
/// The settings with which a node tells clients where it is.
const ANNOUNCEMENTS: [&str; 4] = [
    "cluster-announce-ip",
    "cluster-announce-hostname",
    "cluster-announce-client-ipv4",
    "cluster-announce-client-ipv6",
];

#[derive(Clone, Debug, Default)]
pub(super) struct Sockets {
    by_socket: BTreeMap<SocketId, Socket>,
    by_stream: BTreeMap<StreamId, SocketId>,
}

#[derive(Clone, Debug)]
struct Socket {
    stream: StreamId,
    has_written: bool,
    /// Whether the node has closed it.
    has_ended: bool,
}

impl Sockets {
    pub(super) fn stream(&self, socket: SocketId) -> Option<StreamId> {
        self.by_socket.get(&socket).map(|it| it.stream)
    }

    pub(super) fn input_for(&mut self, event: HostEvent) -> Option<Input> {
        let socket = |stream: StreamId| self.by_stream.get(&stream).copied();
        Some(match event {
            HostEvent::Connected { stream, local } => Input::Connected { socket: socket(stream)?, local },
            HostEvent::Data(stream, bytes) => Input::Data(socket(stream)?, bytes),
            HostEvent::EndOfStream(stream) => {
                let id = socket(stream)?;
                self.by_socket.get_mut(&id)?.has_ended = true;
                Input::EndOfStream(id)
            }
            HostEvent::Failed(stream, StreamError::Reset) => {
                Input::Failed(socket(stream)?, SocketError::Reset)
            }
            HostEvent::Failed(stream, StreamError::TimedOut) => {
                Input::Failed(socket(stream)?, SocketError::TimedOut)
            }
            HostEvent::Failed(stream, _) => Input::Failed(socket(stream)?, SocketError::Refused),
            _ => return None,
        })
    }

    /// Returns the immediate answer to an output, if it has one, or the reason for refusing it.
    pub(super) fn apply(
        &mut self,
        output: Output,
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Option<Input>, String> {
        match output {
            Output::Resolve(request, name) => {
                let ip = cx.io.registry.ip_of_name(&name);
                if ip.is_none() && !is_announced(&name, cx) {
                    return Err(refuse(&format!("looks up the host {name:?}"), cx.io));
                }
                return Ok(Some(Input::Resolved(request, ip)));
            }
            Output::Connect(id, address) => {
                if !belongs_to_cluster(address, application, cx) {
                    return Err(refuse(&format!("connects to {address}"), cx.io));
                }
                let stream = application.connect(&address.ip().to_string(), address.port(), cx);
                self.by_socket.insert(id, Socket { stream, has_written: false, has_ended: false });
                self.by_stream.insert(stream, id);
            }
            Output::Send(id, bytes) => {
                let Some(socket) = self.by_socket.get_mut(&id) else { return Ok(None) };
                if !std::mem::replace(&mut socket.has_written, true) && bytes.starts_with(&TLS_HELLO) {
                    return Err(
                        "the program uses TLS, which is not simulated; switch it off for this run".to_owned()
                    );
                }
                application.write(socket.stream, &bytes, cx);
                return Ok(socket.has_ended.then_some(Input::Failed(id, SocketError::Reset)));
            }
            Output::SendBufferFull(id) => return Ok(Some(Input::SendBufferRoom(id, u64::MAX))),
            Output::KeepAliveProbe(id) => {
                let is_answered = self.stream(id).is_some_and(|stream| application.probe(stream, cx));
                return Ok(is_answered.then_some(Input::KeepAliveAnswer(id)));
            }
            Output::EndWriting(id) => {
                self.stream(id).into_iter().for_each(|stream| application.shut_down_writing(stream, cx))
            }
            Output::Close(id) => {
                if let Some(Socket { stream, .. }) = self.by_socket.remove(&id) {
                    self.by_stream.remove(&stream);
                    application.close(stream, cx);
                }
            }
            _ => {}
        }
        Ok(None)
    }
}

/// Whether the program can have an address from the cluster. A failure to reach it is then a result of the run.
fn belongs_to_cluster(address: SocketAddr, application: &Application, cx: &ClusterContext<'_>) -> bool {
    let Io { addresses, directory, .. } = &*cx.io;
    let route = addresses.route_connection(addresses.ip(application.host()), address);
    // Nodes on 127.0.0.1 share that address with the program's other services.
    let is_own_port = |place, port| !address.ip().is_loopback() || addresses.ports(place).contains(port);
    route.is_some_and(|(host, port)| directory.place_of(host).is_some_and(|place| is_own_port(place, port)))
        || addresses.current_ip_of_former_owner(address.ip()).is_some()
        // Nodes list a peer whose address they have lost with this port.
        || address.port() == 0
        || is_announced(&address.ip().to_string(), cx)
}

/// Whether nodes give clients this name or address, even if it leads nowhere. `?` stands for a missing host name.
fn is_announced(name: &str, cx: &ClusterContext<'_>) -> bool {
    name == "?"
        || cx.io.directory.places().any(|place| {
            let settings = cx.hosts[place].machine().settings();
            ANNOUNCEMENTS.iter().any(|setting| settings.get(setting).is_some_and(|value| value == name))
        })
}

fn refuse(deed: &str, io: &Io) -> String {
    format!(
        "the program {deed}, which is no node, and other services are not simulated; give it an address such as {}, or \
         use `rcsim serve` if it needs that service",
        node_addresses(io).first().map_or("", String::as_str)
    )
}
