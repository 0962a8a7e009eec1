//! The record of an application's requests, and the entries that wait for one.

mod faults;
mod record;
mod senders;

use rcsim::binaries::Servers;
use rcsim::internal::{ApplicationHost, HostEvent, Internals, StreamId};
use rcsim::prelude::{Scenario, Simulation, Span};
use rcsim_observe::RequestLog;
use rcsim_protocol::Reply;
use rcsim_protocol::resp::ReplyDecoder;

/// The host `app`. n1 owns the key `b`, n2 the key `c`, and n4 replicates n1.
struct Client {
    cluster: Simulation,
    host: ApplicationHost,
}

fn parse(timeline: &str) -> Result<Scenario, String> {
    let text = format!(r#"{{ "name": "x", "hosts": ["app"], "timeline": [{timeline}], "until": "9s" }}"#);
    rcsim::parse(&text).map_err(|error| error.to_string())
}

/// The servers of the tier `needs server binaries`.
fn all_binaries() -> Vec<Servers> {
    crate::binaries::binaries().into_iter().map(|path| Servers::all(&path).unwrap()).collect()
}

impl Client {
    fn new(timeline: &str, servers: Option<&Servers>) -> Client {
        Client::of(&parse(timeline).unwrap(), servers)
    }

    fn of(scenario: &Scenario, servers: Option<&Servers>) -> Client {
        let mut cluster = match servers {
            Some(servers) => Simulation::from_scenario_with(scenario, 1, servers).unwrap(),
            None => Simulation::from_scenario(scenario, 1),
        };
        Client { host: cluster.add_host("app").unwrap(), cluster }
    }

    fn connect(&mut self, node: &str) -> StreamId {
        self.cluster.with_hosts(|hosts| hosts.connect(self.host, node, 6379))
    }

    /// Writes commands, which semicolons separate, as one pipeline.
    fn write(&mut self, stream: StreamId, commands: &str) {
        self.cluster.with_hosts(|hosts| {
            hosts.write(self.host, stream, format!("{}\r\n", commands.replace("; ", "\r\n")).as_bytes())
        });
    }

    /// What a connection gets within this time. Any other event is an error with its name.
    fn read(&mut self, stream: StreamId, ms: u64) -> Vec<Reply> {
        self.cluster.run_for(Span::from_millis(ms));
        let mut decoder = ReplyDecoder::default();
        let mut replies = Vec::new();
        for (_, event) in self.cluster.with_hosts(|hosts| hosts.take_events()) {
            match event {
                HostEvent::Data(id, bytes) if id == stream => decoder.feed(&bytes),
                HostEvent::Failed(id, error) if id == stream => {
                    replies.push(Reply::error(format!("{error:?}")))
                }
                HostEvent::EndOfStream(id) if id == stream => replies.push(Reply::error("End")),
                HostEvent::Killed | HostEvent::Paused | HostEvent::Restarted => {
                    replies.push(Reply::error(format!("{event:?}")))
                }
                _ => {}
            }
            replies.extend(std::iter::from_fn(|| decoder.decode().unwrap()));
        }
        replies
    }

    /// Sends a pipeline on a new connection, and returns the first word of all that comes within 300 ms.
    fn ask(&mut self, node: &str, commands: &str) -> String {
        let stream = self.connect(node);
        self.write(stream, commands);
        let first_word = |reply: &Reply| reply.to_string().split(' ').next().unwrap().to_owned();
        Vec::from_iter(self.read(stream, 300).iter().map(first_word)).join(" ")
    }

    fn log(&self) -> RequestLog {
        self.cluster.summary().applications[0].requests.clone()
    }
}
