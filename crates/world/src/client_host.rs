//! Clients of the scenario and their connections. Each client has its own host.

use litemap::LiteMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_client::{
    Client, ClientEffect, ClientEffects, ClientEvent, ClientSetup, ConnectionEnd, OperationPace, Policy,
    ReadFrom, Spread, Unanswered, WorkloadConfig, WorkloadKind, profile, profiles,
};
use rcsim_devices::{ConnId, End, Ended, HostIx, Label, What};
use rcsim_engine::{Nanos, Schedule, Stream};
use rcsim_observe::{ClientFailureKind, Operation, OperationOutcome, Place};
use rcsim_protocol::Reply;
use rcsim_scenario::{ClientSpec, Pacing, ReadsFrom, Scenario, Workload};

use crate::formation::longest_latency_ns;
use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::world::World;
use crate::world_event::WorldEvent;

/// An operation counts as unanswered after this time, plus network latency and the timeout of WAIT.
const OVERDUE_NS: u64 = 1_000_000_000;
/// The number of one-way trips that an operation may need to connect, be redirected and get its reply.
const MAX_TRIPS: u64 = 8;

/// A host that runs a client.
#[derive(Clone, Debug)]
pub(crate) struct ClientHost {
    pub(crate) name: String,
    pub(crate) ix: HostIx,
    pub(crate) ip: IpAddr,
    /// `None` while it handles an input.
    process: Option<Box<ClientProcess>>,
    conns: LiteMap<u32, ConnId>,
    started: bool,
    pub(crate) paused: bool,
    inbox: Vec<ClientEvent>,
}

/// A client and its random numbers.
#[derive(Clone, Debug)]
struct ClientProcess {
    client: Client,
    chance: Stream,
}

/// Applies the effects of a client as they come.
struct Applier<'a> {
    world: &'a mut World,
    client: usize,
    schedule: &'a mut Schedule<WorldEvent>,
}

impl ClientEffects for Applier<'_> {
    #[inline(always)]
    fn push(&mut self, effect: ClientEffect) {
        self.world.apply_client_effect(self.client, effect, self.schedule);
    }
}

impl ClientHost {
    /// Writes that are still in progress, as operations without a reply.
    pub(crate) fn unfinished(&self, now_ns: u64) -> impl Iterator<Item = Operation> {
        self.process.iter().flat_map(move |process| process.client.unfinished(now_ns))
    }

    /// Operations that are overdue.
    pub(crate) fn unanswered(&self, now_ns: u64) -> Vec<Unanswered> {
        self.process.as_ref().map(|process| process.client.unanswered(now_ns)).unwrap_or_default()
    }
}

impl World {
    /// Creates the clients of the scenario on their hosts, and schedules their start.
    pub(crate) fn start_clients(&mut self, schedule: &mut Schedule<WorldEvent>) {
        let seeds: Vec<SocketAddr> =
            self.hosts.iter().map(|host| SocketAddr::new(host.ip, host.settings.port)).collect();
        for (index, spec) in self.scenario.clients.clone().iter().enumerate() {
            let ix = self.network.add_host();
            let ip = self.addresses.settle(ix, None);
            let setup = client_setup(index as u32, spec, &self.scenario, seeds.clone());
            let chance = self.streams.stream("client", &[&spec.name]);
            self.clients.push(ClientHost {
                name: spec.name.clone(),
                ix,
                ip,
                process: Some(Box::new(ClientProcess { client: Client::new(setup), chance })),
                conns: LiteMap::new(),
                started: false,
                paused: false,
                inbox: Vec::new(),
            });
            schedule.at(Nanos::ZERO, WorldEvent::Client { client: index as u32 });
        }
    }

    /// Runs a client whose timer is due.
    pub(crate) fn wake_client(&mut self, client: usize, schedule: &mut Schedule<WorldEvent>) {
        let begins = !std::mem::replace(&mut self.clients[client].started, true);
        self.feed_client(client, if begins { ClientEvent::Start } else { ClientEvent::Wake }, schedule);
    }

    /// Stops a client (SIGSTOP), or resumes it with everything that arrived meanwhile.
    pub(crate) fn pause_client(&mut self, client: usize, paused: bool, schedule: &mut Schedule<WorldEvent>) {
        self.clients[client].paused = paused;
        if !paused && let Some(process) = &mut self.clients[client].process {
            process.client.resumed(schedule.now().0);
            for input in std::mem::take(&mut self.clients[client].inbox) {
                self.feed_client(client, input, schedule);
            }
            self.feed_client(client, ClientEvent::Wake, schedule);
        }
    }

    /// Handles what arrived on a connection of a client.
    pub(crate) fn arrive_at_client(
        &mut self,
        client: usize,
        label: Label,
        what: What<Payload>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let Some(SocketUse::ClientSide(number)) = SocketUse::of(label) else { return };
        let input = match what {
            What::Connected => ClientEvent::Connected(number),
            What::Message(Payload::Reply(reply)) => {
                return self.reply_to_client(client, number, reply, schedule);
            }
            What::Closed(end) | What::ConnectFailed(end) => {
                self.clients[client].conns.remove(&number);
                ClientEvent::Closed(number, connection_end(end))
            }
            What::Message(_) | What::Accepted { .. } => return,
        };
        self.feed_client(client, input, schedule);
    }

    /// Hands a client the reply that arrived on its connection with this number.
    #[inline]
    pub(crate) fn reply_to_client(
        &mut self,
        client: usize,
        number: u32,
        reply: Reply,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        schedule.fingerprint().mix(&[client as u64, u64::from(reply.is_error())]);
        self.feed_client(client, ClientEvent::Reply(number, reply), schedule);
    }

    fn feed_client(&mut self, client: usize, input: ClientEvent, schedule: &mut Schedule<WorldEvent>) {
        let host = &mut self.clients[client];
        if host.paused {
            return host.inbox.push(input);
        }
        let mut process = host.process.take().expect("no effect of a client is an input of it");
        let (ClientProcess { client: state, chance }, now_ns) = (&mut *process, schedule.now().0);
        state.handle(
            now_ns,
            input,
            &mut |bound| chance.below(bound),
            &mut Applier { world: self, client, schedule },
        );
        self.clients[client].process.get_or_insert(process);
    }

    #[inline(always)]
    fn apply_client_effect(
        &mut self,
        client: usize,
        effect: ClientEffect,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        match effect {
            ClientEffect::Connect { conn: number, address } => {
                // There is no host at this address; the client's own timeout ends the attempt.
                let Some((target, port)) = self.destination(self.clients[client].ip, address) else { return };
                let conn = self.network.connect(self.clients[client].ix, target, port, schedule);
                self.clients[client].conns.insert(number, conn);
                self.network.set_label(conn, End::Opener, SocketUse::ClientSide(number).label());
            }
            ClientEffect::Send { conn: number, command } => {
                if let Some(&conn) = self.clients[client].conns.get(&number) {
                    let payload = Payload::Command(command);
                    let (bytes, class) = (payload.len(), payload.class());
                    self.network.send(conn, End::Opener, bytes, class, payload, schedule);
                }
            }
            ClientEffect::Close { conn: number } => {
                if let Some(conn) = self.clients[client].conns.remove(&number) {
                    self.network.close(conn, End::Opener, schedule);
                }
            }
            ClientEffect::Wake { at_ns } => {
                let at = Nanos(at_ns).max(schedule.now());
                schedule.at(at, WorldEvent::Client { client: client as u32 });
            }
            ClientEffect::Skipped(skipped) => self.note_skipped(client, skipped, schedule.now().0),
            ClientEffect::Done { mut operation, answered_by, failure } => {
                let from = self.clients[client].ip;
                let host = answered_by.and_then(|address| Some(self.destination(from, address)?.0));
                operation.answered_by = host.map(|host| Place(host.0));
                if let Some(failure) = failure {
                    let is_unknown = operation.outcome == OperationOutcome::Unknown;
                    let kind =
                        if is_unknown { ClientFailureKind::Unknown } else { ClientFailureKind::Failed };
                    self.note_failure(client, kind, failure, operation.ended_ns);
                }
                self.journal.operations.push(operation);
            }
        }
    }
}

fn connection_end(end: Ended) -> ConnectionEnd {
    match end {
        Ended::Finished => ConnectionEnd::Closed,
        Ended::Reset => ConnectionEnd::Reset,
        Ended::Refused => ConnectionEnd::Refused,
        Ended::TimedOut => ConnectionEnd::TimedOut,
    }
}

fn client_setup(
    index: u32,
    spec: &ClientSpec,
    scenario: &Scenario,
    mut seeds: Vec<SocketAddr>,
) -> ClientSetup {
    // Spreads the clients over the nodes.
    let first = index as usize % seeds.len().max(1);
    seeds.rotate_left(first);
    let name: Arc<str> = Arc::from(spec.name.as_str());
    let interval_ns = match spec.pacing {
        Pacing::Closed => 0,
        Pacing::Paced | Pacing::Open => spec.rate.interval().as_nanos(),
    };
    ClientSetup {
        index,
        policy: policy(spec),
        pace: OperationPace {
            interval_ns,
            think_ns: spec.think.as_nanos(),
            concurrency: spec.concurrency,
            burst: spec.burst,
            open: spec.pacing == Pacing::Open,
            patience_ns: OVERDUE_NS.max(MAX_TRIPS * longest_latency_ns(scenario))
                + spec.wait.map_or(0, |wait| wait.timeout.as_nanos())
                + work(spec.workload).blocks_ns(),
            due_from_start: scenario.cluster.formed,
        },
        load: WorkloadConfig {
            work: work(spec.workload),
            prefix: spec.prefix.as_deref().map_or_else(|| Arc::clone(&name), Arc::from),
            keys: spec.keys,
            spread: match spec.spread {
                rcsim_scenario::Spread::Uniform => Spread::Uniform,
                rcsim_scenario::Spread::Zipf => Spread::Zipf,
                rcsim_scenario::Spread::Hot => Spread::Hot,
            },
            group: spec.group,
            read_ratio: (spec.reads.numerator, spec.reads.denominator),
            for_ms: spec.life.as_nanos() / 1_000_000,
            load_ns: spec.load.as_nanos(),
            wait: spec.wait.map(|wait| (wait.replicas, wait.timeout.as_nanos() / 1_000_000)),
        },
        password: spec.password.as_deref().map(Into::into),
        name,
        seeds,
    }
}

/// The client profile with the changes from the scenario.
fn policy(spec: &ClientSpec) -> Policy {
    let known = profile(spec.profile.word()).unwrap_or(&profiles()[0]);
    let mut policy = known.policy.clone();
    if let Some(timeout) = spec.timeout {
        (policy.connect_timeout_ns, policy.timeout_ns) = (timeout.as_nanos(), timeout.as_nanos());
    }
    policy.retries = spec.retries.unwrap_or(policy.retries);
    policy.redirects = spec.redirects.unwrap_or(policy.redirects);
    policy.read_from = match spec.reads_from {
        None => policy.read_from,
        Some(ReadsFrom::Master) => ReadFrom::Master,
        Some(ReadsFrom::Replica) => ReadFrom::Replica,
        Some(ReadsFrom::Any) => ReadFrom::Any,
    };
    policy
}

fn work(workload: Workload) -> WorkloadKind {
    match workload {
        Workload::Registers => WorkloadKind::Registers,
        Workload::Counters => WorkloadKind::Counters,
        Workload::Lists => WorkloadKind::Lists,
        Workload::MultiKey => WorkloadKind::Together,
        Workload::Transactions => WorkloadKind::Transactions,
        Workload::Sessions => WorkloadKind::Sessions,
        Workload::RateLimiter => WorkloadKind::RateLimiter,
        Workload::CacheAside => WorkloadKind::CacheAside,
        Workload::Sets => WorkloadKind::Sets,
        Workload::Hashes => WorkloadKind::Hashes,
        Workload::Leaderboards => WorkloadKind::Leaderboards,
        Workload::Streams => WorkloadKind::Streams,
        Workload::Queues => WorkloadKind::Queues,
        Workload::Locks => WorkloadKind::Locks,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_profile_of_the_format_is_known_and_every_known_one_is_in_the_format() {
        let words: Vec<&str> = rcsim_scenario::Profile::ALL.iter().map(|(_, word)| *word).collect();
        let known: Vec<&str> = profiles().iter().map(|profile| profile.name).collect();
        assert_eq!(words, known);
    }

    #[test]
    fn the_scenario_overrules_the_profile() {
        let mut spec = ClientSpec::named("c1");
        spec.profile = rcsim_scenario::Profile::RedisPy;
        assert_eq!((policy(&spec).retries, policy(&spec).read_from), (10, ReadFrom::Master));
        (spec.retries, spec.reads_from) = (Some(0), Some(ReadsFrom::Any));
        assert_eq!((policy(&spec).retries, policy(&spec).read_from), (0, ReadFrom::Any));
    }
}
