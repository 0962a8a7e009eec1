//! The header of a report: the scenario and its options.

use std::collections::BTreeSet;

use rcsim_observe::BinaryReport;
use rcsim_protocol::phrases::counted;
use rcsim_protocol::{RuleSet, Settings};
use rcsim_scenario::{Cluster, Distribution, MemberRole, NetworkSpec, Pacing, RunEnd, Scenario, Span};

/// Up to this number of replicas, their names are listed with their masters.
const REPLICAS_NAMED: usize = 12;

/// The options of a run as names and values. `until` is the end given on the command line.
pub(crate) fn options(
    scenario: &Scenario,
    from: &str,
    seed: u64,
    until: Option<Span>,
) -> Vec<(String, String)> {
    let mut rows = vec![
        ("rcsim", env!("CARGO_PKG_VERSION").to_owned()),
        ("scenario", format!("{} ({from})", scenario.name)),
        ("seed", seed.to_string()),
        ("cluster", cluster(&scenario.cluster)),
        ("version", scenario.versions_in_words()),
        ("network", network(&scenario.network)),
        ("until", end(scenario, until)),
    ];
    if !scenario.cluster.is_faithful() {
        rows.insert(4, ("without", without(&scenario.cluster)));
    }
    if !scenario.clients.is_empty() {
        let clients = scenario.clients.iter().map(|client| {
            let pace = match client.pacing {
                Pacing::Closed => "as fast as replies come".to_owned(),
                Pacing::Steady | Pacing::Paced | Pacing::Open => format!("at {}", client.rate),
            };
            format!("{} sends requests {pace} with the profile {}", client.name, client.profile.in_words())
        });
        rows.insert(rows.len() - 1, ("clients", clients.collect::<Vec<_>>().join(", ")));
    }
    rows.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// The same in one line, for a short report. The version is named if the model ran.
pub(crate) fn heading(scenario: &Scenario, seed: u64, is_model: bool) -> String {
    let cluster = &scenario.cluster;
    let mut parts = vec![nodes(cluster)];
    let timeout_ms = setting(cluster, "cluster-node-timeout").parse().ok();
    if !cluster.is_absent() {
        parts.extend(timeout_ms.map(|ms| format!("node timeout {}", Span::from_millis(ms))));
    }
    parts.extend(is_model.then(|| scenario.versions_in_words()));
    parts.extend(scenario.profiles_in_words());
    if !cluster.is_faithful() {
        parts.push(format!("without {}", without(cluster)));
    }
    format!("{}, seed {seed}, rcsim {}: {}", scenario.name, env!("CARGO_PKG_VERSION"), parts.join(", "))
}

fn end(scenario: &Scenario, until: Option<Span>) -> String {
    if let Some(until) = until {
        return format!("{until} of virtual time");
    }
    let limit = format!("{} of virtual time", scenario.until);
    let end = match (scenario.end() == RunEnd::Timeline, scenario.runs_programs()) {
        (true, true) => format!("{limit} or the end of the timeline (later if a program still runs)"),
        (true, false) => format!("{limit} or the end of the timeline"),
        (false, true) => format!("{limit}, or longer if a program still runs"),
        (false, false) => limit,
    };
    if scenario.end() == RunEnd::Until { end } else { end + ", then until every invariant is judged" }
}

/// Names the server binaries that ran, in place of the scenario's version if all nodes ran one.
pub(crate) fn add_binaries(options: &mut Vec<(String, String)>, report: &BinaryReport, node_count: usize) {
    let mut servers: Vec<String> = report.binaries.iter().map(rcsim_report::binaries::identity).collect();
    let places: BTreeSet<_> = report.binaries.iter().flat_map(|binary| &binary.places).collect();
    match node_count.saturating_sub(places.len()) {
        _ if servers.is_empty() => return,
        0 => options.retain(|(name, _)| name != "version"),
        models => servers.push(format!("the model on {models} of {node_count} nodes")),
    }
    options.insert(4, ("servers".to_owned(), servers.join("; ")));
}

/// The rules that are switched off: on all nodes, and on single nodes.
fn without(cluster: &Cluster) -> String {
    let names = |rules: RuleSet| rules.iter().map(|rule| rule.name()).collect::<Vec<_>>().join(", ");
    let everywhere = Some(names(cluster.without)).filter(|names| !names.is_empty());
    let some = cluster.nodes.iter().filter(|node| !node.without.is_empty());
    let some = some.map(|node| format!("{} on {}", names(node.without), node.name));
    everywhere.into_iter().chain(some).collect::<Vec<_>>().join("; ")
}

fn cluster(cluster: &Cluster) -> String {
    if cluster.is_absent() {
        return nodes(cluster);
    }
    let timeout = setting(cluster, "cluster-node-timeout");
    let members = cluster.members();
    let follows = members.iter().filter_map(|member| match &member.role {
        MemberRole::Replica(master) => Some(format!("{} replicates {master}", member.name)),
        MemberRole::Master(_) | MemberRole::Bare => None,
    });
    let follows: Vec<String> = follows.collect();
    let named = match follows.len() {
        1..=REPLICAS_NAMED => format!(" ({})", follows.join(", ")),
        _ => String::new(),
    };
    format!("{}{named}, cluster-node-timeout {timeout} ms", nodes(cluster))
}

/// The numbers of masters, replicas and other nodes.
fn nodes(cluster: &Cluster) -> String {
    let mut members = cluster.members();
    let standalone = members.extract_if(.., |member| cluster.standalone_role(&member.name).is_some()).count();
    let bare = members.iter().filter(|member| member.role == MemberRole::Bare).count();
    let replicas = members.iter().filter(|member| matches!(member.role, MemberRole::Replica(_))).count();
    let mut parts = Vec::new();
    if cluster.formed {
        parts.extend([counted(members.len() - replicas - bare, "master"), counted(replicas, "replica")]);
    }
    if bare > 0 {
        parts.push(counted(bare, if cluster.formed { "extra node" } else { "unjoined node" }));
    }
    if standalone > 0 {
        parts.push(counted(standalone, "standalone server"));
    }
    parts.join(", ")
}

/// The value of a directive for all nodes, or its default.
fn setting(cluster: &Cluster, name: &str) -> String {
    let given =
        cluster.settings.iter().rev().find(|(given, _)| given == name).map(|(_, value)| value.clone());
    given.or_else(|| Settings::default().get(name)).unwrap_or_default()
}

fn network(network: &NetworkSpec) -> String {
    let mut text = format!("one-way latency {}", distribution(&network.latency));
    if network.loss.numerator > 0 {
        text.push_str(&format!(", loss {}", network.loss));
    }
    if let Some(bandwidth) = network.bandwidth {
        text.push_str(&format!(", {bandwidth}"));
    }
    text
}

fn distribution(lengths: &Distribution) -> String {
    match lengths {
        Distribution::Constant(length) => length.to_string(),
        Distribution::Uniform(least, most) => format!("{least} to {most}"),
        Distribution::Exponential { mean, min } => format!("at least {min}, {mean} on average"),
        Distribution::Bimodal { usual, other, share } => {
            format!("{}, and {} in {share} of the cases", distribution(usual), distribution(other))
        }
        Distribution::Quantiles(points) => match (points.first(), points.last()) {
            (Some((_, least)), Some((_, most))) => format!("{least} to {most} as measured"),
            _ => "as measured".to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cluster_line_names_replicas_with_their_masters() {
        let settings = vec![("cluster-node-timeout".to_owned(), "5000".to_owned())];
        let mut three = Cluster { settings, ..Cluster::default() };
        let line = "3 masters, 3 replicas (n4 replicates n1, n5 replicates n2, n6 replicates n3), cluster-node-timeout 5000 ms";
        assert_eq!(cluster(&three), line);
        three.settings.clear();
        three.formed = false;
        assert_eq!(cluster(&three), "6 unjoined nodes, cluster-node-timeout 15000 ms");
    }

    #[test]
    fn the_network_line_says_what_is_not_perfect() {
        assert_eq!(network(&NetworkSpec::default()), "one-way latency at least 100us, 850us on average");
    }
}
