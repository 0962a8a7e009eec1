//! The cluster under review: the owner's files, the options, and the values that had to be assumed.

use std::collections::BTreeSet;
use std::net::IpAddr;

use rcsim_explore::review::changes::Overrides;
use rcsim_explore::review::settings_of;
use rcsim_protocol::phrases::counted;
use rcsim_scenario::{Bandwidth, Cluster, Expectation, Scenario, Size, whole_path};
use serde_json::json;

use super::files::OwnerFiles;
use crate::exit::CommandError;
use crate::input::arguments::{ReviewArguments, ScenarioArguments};
use crate::input::source::{self, ScenarioSource};
use crate::output::terminal::Terminal;

const ASSUMED_DATA: Size = Size(1_000_000_000);
const ASSUMED_WRITES: Bandwidth = Bandwidth(1_000_000);
const BYTES_PER_KEY: u64 = 1_000;
const CLIENT_RATE: &str = "50/s";

/// A cluster without faults.
pub(super) struct ReviewedCluster {
    pub(super) scenario: Scenario,
    /// What nobody has said, each with the option that says it.
    pub(super) assumed: Vec<String>,
    source: ScenarioSource,
    overrides: Overrides,
}

impl ReviewedCluster {
    pub(super) fn read(
        arguments: &ReviewArguments,
        terminal: &Terminal,
    ) -> Result<ReviewedCluster, CommandError> {
        let OwnerFiles { scenario, redis_conf, has_layout, mut assumed } =
            OwnerFiles::read(arguments, terminal)?;
        let mut scenario = without_faults(scenario, terminal);
        scenario.accept.extend(arguments.accept.iter().cloned());
        arguments.zones.apply(&mut scenario.cluster)?;
        assumed.extend(machines_as_zones(&mut scenario.cluster));

        let is_set = |key: &str| arguments.set.iter().any(|(path, _)| path.starts_with(key));
        let mut overrides = Overrides::from_iter(
            redis_conf.iter().map(|path| ("cluster.redis-conf".to_owned(), json!(path).to_string())),
        );
        overrides.extend(
            arguments
                .set
                .iter()
                .filter(|(path, _)| path == "cluster.version" || path.starts_with("cluster.settings."))
                .cloned(),
        );
        let source = source_of(&scenario);
        let configured = read_with(&source, &overrides, &Terminal::silent())
            .or_else(|_| read_with(&source, &overrides, terminal))?;
        if let Some(path) = &redis_conf {
            check_agreement(&configured, path, &overrides)?;
        }

        if !has_layout && !is_set("cluster.masters") && !is_set("cluster.replicas") {
            assumed.push("3 masters with 1 replica each (--set masters=N)".to_owned());
        }
        if configured.cluster.assumes_version() {
            assumed.push(format!("{} (--set version=…)", configured.cluster.version));
        }
        if redis_conf.is_none() && configured.cluster.settings.is_empty() {
            assumed.push("default settings (add your redis.conf)".to_owned());
        }
        if !is_set("data") || configured.data.is_none() {
            overrides.extend(data(arguments, &configured, &mut assumed));
        }
        overrides.extend(clients(arguments, &configured, &mut assumed));
        overrides.extend(arguments.set.iter().cloned());

        let scenario = read_with(&source, &overrides, terminal)?;
        if scenario.cluster.nodes_by_zone().is_empty() {
            assumed.push("no zone is lost (--zone)".to_owned());
        }
        Ok(ReviewedCluster { scenario, assumed, source, overrides })
    }

    /// The cluster with further values of `--set`; `None` if they make it invalid.
    pub(super) fn changed(&self, overrides: &[(String, String)]) -> Option<Scenario> {
        let further =
            Overrides::from_iter(overrides.iter().map(|(path, value)| (whole_path(path), value.clone())));
        read_with(&self.source, &[&self.overrides[..], &further].concat(), &Terminal::silent()).ok()
    }

    /// Its size and version, for a heading.
    pub(super) fn description(&self) -> String {
        let cluster = &self.scenario.cluster;
        let replicas = cluster.size() as usize - usize::from(cluster.masters);
        let zones = match cluster.nodes_by_zone().len() {
            0 => String::new(),
            count => format!(" in {}", counted(count, "zone")),
        };
        format!(
            "{} and {}{zones}, {}",
            counted(cluster.masters.into(), "master"),
            counted(replicas, "replica"),
            cluster.version
        )
    }
}

fn source_of(scenario: &Scenario) -> ScenarioSource {
    ScenarioSource {
        name: "<your cluster>".to_owned(),
        text: scenario.to_json(),
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    }
}

fn read_with(
    source: &ScenarioSource,
    overrides: &[(String, String)],
    terminal: &Terminal,
) -> Result<Scenario, CommandError> {
    let arguments = ScenarioArguments { set: overrides.to_vec(), ..ScenarioArguments::default() };
    Ok(source::for_many_seeds(source, &arguments, terminal)?.0)
}

/// Keeps what describes the cluster, and the limits that make sense after any fault.
fn without_faults(mut scenario: Scenario, terminal: &Terminal) -> Scenario {
    let count = scenario.expect.len();
    scenario.expect.retain(|it| match it {
        Expectation::LongestOutage { limits, .. } | Expectation::TimeDown { limits, .. } => {
            limits.0.at_least.is_none()
        }
        Expectation::LostAcknowledgedWrites(_) | Expectation::ServedAgain { .. } => true,
        _ => false,
    });
    if scenario.expect.len() < count {
        terminal.note("the review keeps only the expectations longest-outage, time-down, served-again and lost-acknowledged-writes");
    }
    let Scenario {
        name,
        cluster,
        clients,
        network,
        disk,
        process,
        data,
        expect,
        accept,
        stated_defaults,
        ..
    } = scenario;
    Scenario {
        cluster,
        clients,
        network,
        disk,
        process,
        data,
        expect,
        accept,
        stated_defaults,
        ..Scenario::named(&name)
    }
}

/// Nodes that share an address are lost together. Each gets an address of its own, so that a change can move it.
fn machines_as_zones(cluster: &mut Cluster) -> Option<String> {
    let members = cluster.members().into_iter().take(cluster.size() as usize);
    let addresses: Vec<_> = members.map(|it| cluster.node(&it.name)?.address).collect::<Option<_>>()?;
    let machines = BTreeSet::from_iter(&addresses);
    // An import takes addresses from 198.18.0.0/15 for nodes whose machine it does not know.
    let is_stand_in = |it: &IpAddr| matches!(it, IpAddr::V4(ip) if matches!(ip.octets(), [198, 18 | 19, ..]));
    if !cluster.nodes_by_zone().is_empty()
        || addresses.iter().any(is_stand_in)
        || [1, addresses.len()].contains(&machines.len())
    {
        return None;
    }
    for node in &mut cluster.nodes {
        node.zone = node.address.take().map(|it| format!("host-{it}").replace(['.', ':'], "-"));
    }
    Some("each machine is a zone (--zone)".to_owned())
}

/// A scenario's settings would silently win over those of the redis.conf.
fn check_agreement(
    scenario: &Scenario,
    path: &str,
    overrides: &[(String, String)],
) -> Result<(), CommandError> {
    let mut plain = Scenario::named("the redis.conf alone");
    plain.cluster.set_version(scenario.cluster.version);
    let of_file = read_with(&source_of(&plain), overrides, &Terminal::silent()).map(|it| it.cluster.settings);
    match contradiction(&scenario.cluster.settings, &of_file.unwrap_or_default()) {
        Some(name) => Err(CommandError::Message(format!(
            "{path} and another file give different values for {name}; correct one of them, or leave it out"
        ))),
        None => Ok(()),
    }
}

/// The first setting for which two lists have different values.
pub(super) fn contradiction<'a>(one: &'a [(String, String)], other: &[(String, String)]) -> Option<&'a str> {
    let [first, second] = [one, other].map(settings_of);
    let differs = |name: &&str| other.iter().any(|it| it.0 == *name) && first.get(name) != second.get(name);
    one.iter().map(|(name, _)| name.as_str()).find(differs)
}

fn data(arguments: &ReviewArguments, scenario: &Scenario, assumed: &mut Vec<String>) -> Overrides {
    let mut overrides = Overrides::new();
    let is_given = scenario.gives(rcsim_observe::assumption::AssumedValue::Data);
    let bytes = arguments.data.or_else(|| {
        let limit = settings_of(&scenario.cluster.settings).maxmemory;
        let fitting = if limit == 0 {
            ASSUMED_DATA
        } else {
            Size(ASSUMED_DATA.0.min((limit / 2).next_multiple_of(1_000_000)))
        };
        assumed.extend((!is_given).then(|| format!("{fitting} in each shard (--data)")));
        (!is_given).then_some(fitting)
    });
    if let Some(bytes) = bytes {
        overrides.push(("data.bytes".to_owned(), bytes.to_string()));
        overrides.push(("data.keys".to_owned(), bytes.0.div_ceil(BYTES_PER_KEY).to_string()));
    }

    let lacks_writes = bytes.is_some() && scenario.data.is_none();
    if arguments.writes.is_none() && lacks_writes {
        assumed.push(format!("{ASSUMED_WRITES} of writes (--writes)"));
    }
    let writes = arguments.writes.or(lacks_writes.then_some(ASSUMED_WRITES));
    overrides.extend(writes.map(|it| ("data.writes".to_owned(), it.to_string())));
    overrides
}

fn clients(
    arguments: &ReviewArguments,
    scenario: &Scenario,
    assumed: &mut Vec<String>,
) -> Option<(String, String)> {
    let mut client = json!({ "name": "app", "rate": CLIENT_RATE });
    // The scenario has only a placeholder for a typed password, which is read again together with these clients.
    let typed = arguments.set.iter().rfind(|it| it.0 == "cluster.settings.requirepass");
    let mut settings =
        scenario.cluster.settings.iter().chain(scenario.cluster.nodes.iter().flat_map(|it| &it.settings));
    if let Some((_, password)) =
        typed.or(settings.rfind(|it| it.0 == "requirepass")).filter(|it| !it.1.is_empty())
    {
        client["password"] = json!(password);
    }
    let of_profile = |profile: &String| {
        let mut client = client.clone();
        client["name"] = json!(profile.replace('.', "-"));
        client["profile"] = json!(profile);
        client
    };
    let mut clients = Vec::from_iter(BTreeSet::from_iter(&arguments.client).into_iter().map(of_profile));
    if clients.is_empty() && scenario.clients.is_empty() {
        assumed.push("a client that follows failovers at once (--client)".to_owned());
        clients.push(client);
    }
    (!clients.is_empty()).then(|| ("clients".to_owned(), json!(clients).to_string()))
}
