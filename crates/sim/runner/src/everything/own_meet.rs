//! Keeps a plan from the bug `own-meet`: a Redis replica that is promoted while it meets its own
//! address demotes itself again. A hang or a lasting outage can follow, and no known weakness explains either.

use rcsim_scenario::{Action, Argument, Scenario, Target};

use super::actions::{failover_recipients, hosts};
use super::steering::Steering;

/// Lets no node meet itself if it may also be told to fail over. A MEET for all nodes goes to the others instead, and
/// any other becomes a PING.
pub(super) fn avoid(scenario: &mut Scenario, steering: &Steering) {
    if !steering.avoids("own-meet") {
        return;
    }
    let nodes = scenario.node_names();
    let candidates = Vec::from_iter(
        scenario.timeline.iter().filter_map(|entry| failover_recipients(&entry.action)).cloned(),
    );
    for entry in &mut scenario.timeline {
        let Action::Command { node, argv, reply: None } = &mut entry.action else { continue };
        let Some(met) = met_node(argv) else { continue };
        if !may_be_replica(node, &met) || !candidates.iter().any(|it| may_be_replica(it, &met)) {
            continue;
        }
        let others = Vec::from_iter(nodes.iter().filter(|name| **name != met).cloned());
        if *node == Target::All && !others.is_empty() {
            *node = hosts(&others);
        } else {
            *argv = vec![Argument::from_text("PING")];
        }
    }
}

/// The node whose address a CLUSTER MEET has.
fn met_node(argv: &[Argument]) -> Option<String> {
    match argv {
        [_, Argument::Text(word), Argument::IpOf(name), Argument::PortOf(_)] if word == "MEET" => {
            Some(name.clone())
        }
        _ => None,
    }
}

/// Whether a target can select this node while it is a replica.
fn may_be_replica(target: &Target, name: &str) -> bool {
    match target {
        Target::Node(other) => other == name,
        Target::MasterOf(_) | Target::Masters => false,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::settings::Release;

    use super::*;
    use crate::everything::actions::host;
    use crate::everything::tests::{command, commands, one_shard, parse};

    #[test]
    fn only_a_redis_node_that_may_fail_over_is_kept_from_meeting_itself() {
        let meet = "CLUSTER MEET ip-of:n2 port-of:n2";
        for (release, recipient, candidate, expected) in [
            (Release::Redis88, "n2", "n2", ("n2", "PING")),
            (Release::Redis88, "n2", "one-of:replicas-of:n1", ("n2", "PING")),
            (Release::Redis88, "all", "n2", ("n1", meet)),
            (Release::Redis88, "n1", "n2", ("n1", meet)),
            (Release::Redis88, "master-of:0", "n2", ("master-of:0", meet)),
            (Release::Redis88, "n2", "n1", ("n2", meet)),
            (Release::Valkey91, "n2", "n2", ("n2", meet)),
        ] {
            let timeline = [command("1s", recipient, meet), command("2s", candidate, "CLUSTER FAILOVER")];
            let mut plan = parse(&one_shard(&timeline.join(", "))).unwrap_or_else(|wrong| panic!("{wrong}"));
            avoid(&mut plan, &Steering::usual(release));
            assert_eq!(
                commands(&plan)[0],
                (host(expected.0), expected.1.to_owned()),
                "{recipient} {candidate}"
            );
        }
    }
}
