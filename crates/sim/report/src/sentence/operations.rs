//! Sentences for liveness probes, zones and restart policies.

use rcsim_observe::{Event, Names};

use super::{Interest, Sentence, Symbol, say};

pub(super) fn operations(event: &Event, names: &Names) -> Sentence {
    match event {
        Event::ProbeFailed { failures, answered, restarts } => {
            let how = if *answered { "the reply was not the expected one" } else { "no reply in time" };
            let why = format!(
                "{how}; this is failure {failures} in a row{}",
                if *restarts { ", so it is restarted" } else { "" }
            );
            let rest = "its liveness probe";
            say(Symbol::Down, if *restarts { Interest::Story } else { Interest::Detail }, "fails", rest, why)
        }
        Event::ZoneAtRisk { zone, .. } => {
            let rest = format!("losing zone {zone} would stop the cluster");
            say(Symbol::Down, Interest::Story, "", rest, zone_risk(event, names).unwrap_or_default())
        }
        Event::ZoneRiskEnded { zone } => {
            let why = "it has less than half of the masters, and no whole shard";
            say(Symbol::Up, Interest::Story, "", format!("zone {zone} is no longer a risk"), why)
        }
        Event::ContainerRestarted { count } => say(
            Symbol::Fault,
            Interest::Story,
            "is",
            "restarted",
            format!("by its restart policy, restart {count}"),
        ),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

/// `zone b has 2 of 3 masters`; `None` for other events than `zone-at-risk`.
pub(crate) fn zone_risk(event: &Event, names: &Names) -> Option<String> {
    let Event::ZoneAtRisk { zone, masters, all_masters, whole_shard } = event else { return None };
    let voters = (2 * masters >= *all_masters).then(|| format!("{masters} of {all_masters} masters"));
    let shard = whole_shard.map(|master| format!("{} with all its replicas", names.node(master)));
    Some(format!("zone {zone} has {}", voters.into_iter().chain(shard).collect::<Vec<_>>().join(", and ")))
}
