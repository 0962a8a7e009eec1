//! The faults that this cluster or this way of running rules out, and the lists of what is not tried or not judged.

use rcsim_observe::Summary;
use rcsim_protocol::phrases::with_commas;
use rcsim_scenario::{NodeOverride, Scenario, Span, StandaloneRole};

use super::{Abilities, Backend, has_replica, masters};
use crate::fault::Fault;
use crate::kinds::{self, Call};

/// No application is paused for longer. A longer TTL is that of a cache, and not of a lock.
pub(super) const LONGEST_PAUSE: Span = Span::from_secs(600);
/// With these settings, a node may refuse the commands that put a fault in place.
const ACCESS_SETTINGS: [&str; 4] = ["requirepass", "user", "aclfile", "rename-command"];
const NEVER_TRIED: &str = "handshakes, partitions, power loss with a restart, full disks, eviction, wrong clocks, \
                           three faults in one run";

/// What all applications of a search have in common.
pub(super) struct Limits<'a> {
    pub(super) base: &'a Scenario,
    pub(super) calm: &'a Summary,
    pub(super) abilities: &'a Abilities,
    pub(super) uses_replicas: bool,
    /// When the first subscription was sent, in ns.
    pub(super) first_subscription_ns: Option<u64>,
    reads_from_replicas: bool,
    has_long_ttl: bool,
}

impl<'a> Limits<'a> {
    pub(super) fn of(
        base: &'a Scenario,
        calm: &'a Summary,
        abilities: &'a Abilities,
        calls: &[&Call<'_>],
    ) -> Limits<'a> {
        let reads_from_replicas = calls.iter().any(|call| is_on_replica(call, calm));
        let subscriptions = calls.iter().filter(|call| call.is_subscription());
        let mut ttls = calls.iter().flat_map(|call| call.request.ttls());
        Limits {
            base,
            calm,
            abilities,
            uses_replicas: reads_from_replicas || calls.iter().any(|call| call.is_any(&["WAIT"])),
            first_subscription_ns: subscriptions.map(|call| call.request.sent_ns).min(),
            reads_from_replicas,
            has_long_ttl: ttls.any(|(_, ms)| u64::from(*ms) > LONGEST_PAUSE.as_millis()),
        }
    }

    pub(super) fn can_pause(&self) -> bool {
        self.abilities.backend != Backend::RealTime
    }

    /// Whether the applications run against one server without cluster mode.
    pub(super) fn is_standalone(&self) -> bool {
        self.base.cluster.is_absent()
    }

    /// Why a fault is impossible whatever the request is; `None` if it is possible.
    pub(super) fn obstacle(&self, fault: Fault) -> Option<&'static str> {
        let backend = self.abilities.backend;
        match fault {
            Fault::Silence | Fault::NewAddresses | Fault::ReplicaLoading if backend == Backend::RealTime => {
                Some("in real time")
            }
            Fault::MemoryFull | Fault::ReplicaLoading | Fault::MessageMissed
                if self.has_setting(&|name, _| ACCESS_SETTINGS.contains(&name)) =>
            {
                Some("with a password or renamed commands")
            }
            Fault::MemoryFull
                if self.has_setting(&|name, value| name == "maxmemory-policy" && value != "noeviction") =>
            {
                Some("on nodes that evict keys")
            }
            // A real server answers LOADING only between large parts of a snapshot, and blocks for a small one.
            Fault::ReplicaLoading if backend == Backend::Binaries => Some("on a server binary"),
            Fault::ReplicaLoading if self.base.data.is_some() => Some("with data of real size"),
            Fault::NewAddresses if self.has_fixed_addresses() => Some("for nodes at fixed ones"),
            Fault::NewAddresses if self.lacks_replica() => Some("for a master without a replica"),
            _ => None,
        }
    }

    pub(super) fn not_tried(&self) -> Vec<String> {
        let applications = &self.calm.applications;
        let mut all = self.abilities.not_tried.clone();
        if self.is_standalone() {
            all.push("Sentinel, replicas, a server that never comes back".to_owned());
        } else if self.lacks_replica() || masters(self.calm).count() < 3 {
            all.push("the death of a master that no replica can replace".to_owned());
        }
        let beside = servers_beside(self.base);
        if !beside.is_empty() {
            all.push(format!("faults of the standalone {}", beside.join(", ")));
        }
        for (fault, is_relevant, name) in [
            (Fault::MemoryFull, true, "full memory"),
            (Fault::Silence, !self.is_standalone(), "a silent host"),
            (Fault::NewAddresses, !self.is_standalone(), "new addresses"),
            (Fault::ReplicaLoading, self.reads_from_replicas, "a loading replica"),
            (Fault::MessageMissed, self.first_subscription_ns.is_some(), "a missed message"),
        ] {
            if is_relevant && let Some(obstacle) = self.obstacle(fault) {
                all.push(format!("{name} {obstacle}"));
            }
        }
        let left_out = Vec::from_iter(kinds::left_out(applications));
        if !left_out.is_empty() {
            all.push(format!("faults at {}", left_out.join(", ")));
        }
        if self.has_long_ttl && self.can_pause() {
            all.push(format!("pauses past a TTL of over {LONGEST_PAUSE}"));
        }
        let forgotten: u64 = applications.iter().map(|it| it.requests.forgotten()).sum();
        if forgotten > 0 {
            all.push(format!(
                "the kinds that occur only among the first {} requests",
                with_commas(forgotten)
            ));
        }
        all.push(NEVER_TRIED.to_owned());
        all
    }

    /// Faults are aimed at recorded requests, so a server whose requests are not recorded gets none.
    pub(super) fn untested_servers(&self) -> Vec<String> {
        let mut names = servers_beside(self.base);
        names.retain(|name| self.calm.applications.iter().any(|it| it.unrecorded_servers.contains(name)));
        names
    }

    fn lacks_replica(&self) -> bool {
        masters(self.calm).any(|master| !has_replica(master, self.calm))
    }

    fn has_fixed_addresses(&self) -> bool {
        let is_fixed = |node: &NodeOverride| node.address.is_some() || !node.published.is_empty();
        !self.base.cluster.formed
            || self.base.cluster.nodes.iter().any(is_fixed)
            || self.has_setting(&|name, _| name.ends_with("-announce-ip"))
    }

    fn has_setting(&self, is_meant: &dyn Fn(&str, &str) -> bool) -> bool {
        let cluster = &self.base.cluster;
        let beside = servers_beside(self.base);
        let nodes = cluster.nodes.iter().filter(|node| !beside.contains(&node.name));
        let mut settings = cluster.settings.iter().chain(nodes.flat_map(|it| &it.settings));
        settings.any(|(name, value)| is_meant(name, value))
    }
}

/// The names of the standalone servers that only serve. The record has none of their requests.
pub fn servers_beside(scenario: &Scenario) -> Vec<String> {
    let mut names = scenario.node_names();
    names.retain(|name| scenario.cluster.standalone_role(name) == Some(StandaloneRole::Beside));
    names
}

/// The harm that the record of a search cannot show.
pub(super) fn not_judged(base: &Scenario, calm: &Summary, backend: Backend) -> Vec<String> {
    let data = "keys that lose their TTL, and writes that run twice in a run that passes";
    let has_overflowed = calm.applications.iter().any(|it| it.requests.changes().all().is_none());
    let mut all = Vec::new();
    if backend == Backend::Binaries {
        all.push(format!("{data}, because a server binary does not show its data"));
    } else if has_overflowed {
        all.push(format!("{data}, because the command changes more keys than rcsim follows"));
    }
    let beside = servers_beside(base);
    if !beside.is_empty() {
        all.push(format!("what the program does on the standalone {}", beside.join(", ")));
    }
    if backend == Backend::RealTime {
        let reason = "because real ports show no refused connections";
        all.push(format!("a worker that does not resume after a node's death, {reason}"));
    }
    all
}

pub(super) fn is_on_replica(call: &Call<'_>, calm: &Summary) -> bool {
    let node = call.request.node.and_then(|node| calm.nodes.get(node.index()));
    call.keys().next().is_some() && node.is_some_and(|node| node.master.is_some())
}
