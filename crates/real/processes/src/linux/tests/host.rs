//! Hosts for tests: a network without delay, a disk each, and one client.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use rcsim_process_api::{
    BinaryError, BinaryProcess, Clock, Exit, Input, Launch, Output, SocketError, SocketId,
};

use super::disk::Disk;

pub(super) const MS: u64 = 1_000_000;

pub(super) struct Host {
    pub(super) process: Box<dyn BinaryProcess>,
    pub(super) disk: Disk,
    pub(super) log: String,
    pub(super) exit: Option<Exit>,
    wake_ns: Option<u64>,
    has_input: bool,
}

/// One end of a connection.
type End = (usize, SocketId);

#[derive(Default)]
pub(super) struct Hosts {
    pub(super) all: Vec<Host>,
    pub(super) elapsed_ns: u64,
    /// Every output with its time and its host.
    pub(super) transcript: Vec<(u64, usize, Output)>,
    /// Called after each run of a process.
    pub(super) observer: Option<fn(&dyn BinaryProcess)>,
    peers: BTreeMap<End, End>,
    /// The bytes that the client has received on each of its connections.
    replies: BTreeMap<End, Vec<u8>>,
    accepted: u32,
}

pub(super) fn ip_of(host: usize) -> IpAddr {
    [10, 0, 0, host as u8 + 1].into()
}

pub(super) fn launch(host: usize, arguments: &str) -> Launch {
    let arguments = arguments.split_whitespace().map(str::to_owned).collect();
    Launch {
        host_name: format!("n{host}"),
        ip: ip_of(host),
        arguments,
        seed: host as u64,
        tuning: Default::default(),
        keeps_inputs: true,
        reports_steps: false,
    }
}

impl Hosts {
    pub(super) fn add(&mut self, process: Box<dyn BinaryProcess>) {
        let disk = Disk::new();
        let log = String::new();
        self.all.push(Host { process, disk, log, exit: None, wake_ns: None, has_input: true });
    }

    pub(super) fn push(&mut self, host: usize, input: Input) {
        self.all[host].process.push(input);
        self.all[host].has_input = true;
    }

    pub(super) fn run_for(&mut self, duration_ns: u64) -> Result<(), BinaryError> {
        let end = self.elapsed_ns + duration_ns;
        loop {
            let due = |host: &Host| if host.has_input { Some(self.elapsed_ns) } else { host.wake_ns };
            let next =
                self.all.iter().enumerate().filter_map(|(index, host)| Some((due(host)?, index))).min();
            let Some((time, host)) = next.filter(|(time, _)| *time <= end) else { break };
            self.elapsed_ns = time;
            self.run_host(host)?;
        }
        self.elapsed_ns = end;
        Ok(())
    }

    /// Opens a connection and sends bytes, without waiting.
    pub(super) fn send(&mut self, host: usize, request: &str) -> End {
        let client = self.accept((ip_of(host), 6379).into(), ([10, 0, 1, 1], 40_000).into(), host);
        self.replies.insert(client, Vec::new());
        self.push(host, Input::Data(client.1, format!("{request}\r\n").into_bytes()));
        client
    }

    pub(super) fn reply(&self, client: End) -> String {
        String::from_utf8_lossy(&self.replies[&client]).trim_end().to_owned()
    }

    /// The reply that an inline command gets within 100 ms.
    pub(super) fn call(&mut self, host: usize, request: &str) -> String {
        let client = self.send(host, request);
        self.run_for(100 * MS).unwrap();
        self.push(host, Input::EndOfStream(client.1));
        self.reply(client)
    }

    fn accept(&mut self, local: SocketAddr, remote: SocketAddr, host: usize) -> End {
        self.accepted += 1;
        let socket = SocketId::Accepted(self.accepted);
        self.push(host, Input::Accepted { socket, local, remote });
        (host, socket)
    }

    fn run_host(&mut self, index: usize) -> Result<(), BinaryError> {
        let clock = Clock {
            monotonic_ns: self.elapsed_ns,
            wall_ns: (1_700_000_000_000 * MS + self.elapsed_ns) as i64,
        };
        let host = &mut self.all[index];
        let mut outputs = Vec::new();
        host.wake_ns = host.process.run(clock, &mut outputs)?.until_ns;
        host.has_input = false;
        if let Some(observer) = self.observer {
            observer(&*host.process);
        }
        for output in outputs {
            self.transcript.push((self.elapsed_ns, index, output.clone()));
            self.carry_out(index, output);
        }
        Ok(())
    }

    fn carry_out(&mut self, host: usize, output: Output) {
        match output {
            Output::Connect(socket, remote) => self.connect((host, socket), remote),
            Output::Send(socket, bytes) => match self.peers.get(&(host, socket)) {
                Some(&(peer, socket)) => self.push(peer, Input::Data(socket, bytes)),
                None => self.replies.entry((host, socket)).or_default().extend(bytes),
            },
            Output::Close(socket) => {
                if let Some((peer, socket)) = self.peers.remove(&(host, socket)) {
                    self.push(peer, Input::EndOfStream(socket));
                }
            }
            Output::SendBufferFull(socket) => self.push(host, Input::SendBufferRoom(socket, 100_000)),
            Output::File(request, _, operation) => {
                let answer = self.all[host].disk.answer(operation);
                self.push(host, Input::FileAnswer(request, answer));
            }
            Output::Resolve(request, name) => {
                let ip = name.strip_prefix('n').and_then(|number| number.parse().ok()).map(ip_of);
                self.push(host, Input::Resolved(request, ip));
            }
            Output::Fork { request, .. } => self.push(host, Input::Forked(request)),
            Output::Log(bytes) | Output::ErrorLog(bytes) => {
                self.all[host].log += &String::from_utf8_lossy(&bytes)
            }
            Output::Exit(exit) => self.all[host].exit = Some(exit),
            Output::Listen { .. }
            | Output::Read(..)
            | Output::Reset(_)
            | Output::Step(_)
            | Output::Note(_)
            | Output::ChildFailed(_)
            | Output::EndWriting(_)
            | Output::Options(..)
            | Output::TimedOut(_)
            | Output::KeepAliveProbe(_) => {}
        }
    }

    fn connect(&mut self, (host, socket): End, remote: SocketAddr) {
        let Some(peer) = (0..self.all.len()).find(|&peer| ip_of(peer) == remote.ip()) else {
            return self.push(host, Input::Failed(socket, SocketError::Refused));
        };
        let local = (ip_of(host), 40_000).into();
        let other_end = self.accept(remote, local, peer);
        self.peers.extend([((host, socket), other_end), (other_end, (host, socket))]);
        self.push(host, Input::Connected { socket, local });
    }
}
