//! The blocks of all processes, and the values of the scenario that explanations quote.

use rcsim_client::ReadFrom;
use rcsim_observe::Place;
use rcsim_observe::circumstances::{
    Block, ClientValues, KeyValues, KnownDifference, LinkBacklog, ScenarioValues,
};
use rcsim_protocol::phrases::rounded;
use rcsim_scenario::{
    Action, Address, ClientSpec, DiskContents, Distribution, Entry, FsyncFault, LivenessProbe, NetworkSpec,
    Span,
};

use super::At;
use crate::clients::client_policy;

/// A profile without a timeout has one of at least this length, in ns.
const ENDLESS_NS: u64 = 3_600_000_000_000;

impl At<'_> {
    /// The blocks that clients could notice, with their causes.
    pub fn blocks(self) -> Vec<(Place, Block)> {
        let of = |place| self.hosts[place].blocks(self.now).into_iter().map(move |block| (place, block));
        self.io.directory.places().flat_map(of).collect()
    }

    /// The periods in which nodes loaded their data, in ns.
    pub fn loads(self) -> Vec<(Place, std::ops::Range<u64>)> {
        let of = |place| self.hosts[place].loads(self.now).into_iter().map(move |load| (place, load));
        self.io.directory.places().flat_map(of).collect()
    }

    /// The periods in which bus messages piled up in a node's memory.
    pub fn link_backlogs(self) -> Vec<LinkBacklog> {
        self.io.journal.link_backlogs.clone()
    }

    /// The known differences from real servers that simulated nodes have touched.
    pub fn differences(self) -> Vec<KnownDifference> {
        self.io.journal.differences.clone()
    }

    /// The number of bytes sent on the cluster bus so far.
    pub fn bus_byte_count(self) -> u64 {
        self.io.journal.bus_byte_count
    }

    /// The values of faults, devices and clients.
    pub fn scenario_values(self) -> ScenarioValues {
        let scenario = &self.io.scenario;
        ScenarioValues {
            faults: self.io.plan.iter().filter(|entry| entry.checks().is_none()).map(of_entry).collect(),
            fsync: duration(&scenario.disk.fsync),
            network: of_network(&scenario.network),
            fork_per_gib_ns: scenario.process.fork_per_gib.as_nanos(),
            load_per_key_ns: scenario.process.load_per_key.as_nanos(),
            probe: scenario.cluster.liveness_probe.map(of_probe).unwrap_or_default(),
            zones: scenario.cluster.zone_of_each_node(),
            clients: scenario.clients.iter().map(of_client).collect(),
        }
    }
}

fn of_entry(entry: &Entry) -> KeyValues {
    let length = ("for", entry.action.length().map(readable));
    let action = &entry.action;
    let flag = |is_set: bool| is_set.then(|| "true".to_owned());
    let restart = |disk: DiskContents, address: Address| {
        vec![
            ("disk", (disk != DiskContents::Kept).then(|| disk.word().to_owned())),
            ("address", (address != Address::Same).then(|| address.word().to_owned())),
        ]
    };
    let mut keys = match action {
        Action::Restart { disk, address, .. } => restart(*disk, *address),
        Action::Upgrade { disk, address, .. } => {
            [restart(*disk, *address), vec![("version", text(entry.version()))]].concat()
        }
        Action::Network { latency, loss, refuse, reset, bandwidth, .. } => vec![
            ("latency", latency.as_ref().map(duration)),
            ("loss", text(*loss)),
            ("bandwidth", text(*bandwidth)),
            ("refuse", flag(*refuse)),
            ("reset", flag(*reset)),
        ],
        Action::Messages { latency, loss, .. } => {
            vec![("latency", latency.as_ref().map(duration)), ("loss", text(*loss))]
        }
        Action::Clock { jump, drift, .. } => vec![("jump", text(*jump)), ("drift", text(*drift))],
        Action::Disk { fsync, writes_stall, full, .. } => vec![
            ("fsync", fsync.as_ref().map(of_fsync)),
            ("write", writes_stall.then(|| "stall".to_owned())),
            ("full", flag(*full)),
        ],
        Action::Slow { each_loop, .. } => vec![("loop", Some(readable(*each_loop)))],
        _ => Vec::new(),
    };
    if let Action::Network { drop, .. } | Action::Messages { drop, .. } = action {
        keys.extend(drop.iter().map(|kind| ("drop", Some(kind.name().to_owned()))));
    }
    keys.push(length);
    given(keys)
}

fn of_fsync(fault: &FsyncFault) -> String {
    match fault {
        FsyncFault::Stall => "stall".to_owned(),
        FsyncFault::Fail => "fail".to_owned(),
        FsyncFault::Lie => "lie".to_owned(),
        FsyncFault::Slow(time) => duration(time),
    }
}

fn of_network(network: &NetworkSpec) -> KeyValues {
    given(vec![
        ("latency", (network.latency != NetworkSpec::default().latency).then(|| duration(&network.latency))),
        ("between-zones", network.between_zones.as_ref().map(duration)),
        ("loss", (network.loss.numerator > 0).then(|| network.loss.to_string())),
        ("bandwidth", text(network.bandwidth)),
    ])
}

fn of_probe(probe: LivenessProbe) -> KeyValues {
    vec![
        ("check", probe.check.word().to_owned()),
        ("every", probe.every.to_string()),
        ("failures", probe.failures.to_string()),
        ("initial-delay", probe.initial_delay.to_string()),
        ("timeout", probe.timeout.to_string()),
    ]
}

fn of_client(spec: &ClientSpec) -> ClientValues {
    let policy = client_policy(spec);
    ClientValues {
        profile: spec.profile.word(),
        timeout_ns: Some(policy.reply_timeout_ns()).filter(|timeout_ns| *timeout_ns < ENDLESS_NS),
        retries: policy.retries,
        refreshes_on_error: policy.refreshes_on_error(),
        queues_per_node: policy.queues_per_node(),
        refresh_every_ns: policy.refresh_every_ns,
        refresh_pause_ns: policy.refresh_pause_ns,
        reads_from_replicas: policy.read_from != ReadFrom::Master,
    }
}

fn duration(distribution: &Distribution) -> String {
    match distribution {
        Distribution::Constant(time) => time.to_string(),
        Distribution::Uniform(least, most) => format!("{least} to {most}"),
        Distribution::Exponential { mean, .. } => format!("{mean} on average"),
        Distribution::Bimodal { usual, other, .. } => format!("{} or {}", duration(usual), duration(other)),
        Distribution::Quantiles(points) => {
            points.last().map(|(_, most)| format!("up to {most}")).unwrap_or_default()
        }
    }
}

/// A time that rcsim has picked at random has more digits than a reader needs.
fn readable(span: Span) -> String {
    if span.as_nanos().is_multiple_of(1_000_000) { span.to_string() } else { rounded(span.as_nanos()) }
}

fn text(value: Option<impl ToString>) -> Option<String> {
    value.map(|value| value.to_string())
}

fn given(keys: Vec<(&'static str, Option<String>)>) -> KeyValues {
    keys.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}
