//! Collects the known differences from real servers that a run has touched: those that its nodes have noted, and those
//! that show only in the whole run.

use rcsim_observe::circumstances::KnownDifference;
use rcsim_observe::{EventKind, FaultLedger, Place, WorldView};
use rcsim_scenario::{Action, Argument, Entry, ReplyPattern};
use rcsim_world::{At, World};

/// From so many nodes on, a real node spends much of its time on suspected nodes.
const MANY_NODES: u64 = 1_000;
/// That needs suspicions of about one in so many nodes.
const SUSPECTED_ONE_IN: u64 = 10;

pub(super) fn touched(world: &World, view: At<'_>, faults: &[FaultLedger]) -> Vec<KnownDifference> {
    let mut all = view.differences();
    let nodes = u64::from(view.place_count());
    let suspicions = world.coverage().get(EventKind::Pfail.name()).copied().unwrap_or(0);
    if saturates_real_nodes(nodes, suspicions) {
        all.push(KnownDifference::ProcessorTime);
    }
    let has_run = |entry: &&Entry| faults.iter().any(|it| it.id == entry.id && !it.executions.is_empty());
    let mut expected = world.plan().iter().filter_map(|entry| Some((entry, expected_reply(entry)?)));
    let is_model = |place: u32| view.node(Place(place)).is_some_and(|node| !node.is_binary());
    if let Some((entry, command)) = expected.find(|(entry, _)| has_run(entry))
        && (0..view.place_count()).any(is_model)
    {
        all.push(KnownDifference::ExpectedReply { entry: entry.id.clone(), command });
    }
    all
}

/// `suspicions` counts each PFAIL at each node.
fn saturates_real_nodes(nodes: u64, suspicions: u64) -> bool {
    nodes >= MANY_NODES && suspicions >= nodes * nodes / SUSPECTED_ONE_IN
}

/// The name of an entry's command, if the entry expects the very text of a reply that differs by design.
fn expected_reply(entry: &Entry) -> Option<String> {
    let Action::Command { argv, reply: Some(ReplyPattern::Equals(_) | ReplyPattern::StartsWith(_)), .. } =
        &entry.action
    else {
        return None;
    };
    let word = |argument: &Argument| match argument {
        Argument::Text(text) => text.to_uppercase(),
        _ => String::new(),
    };
    let words: Vec<String> = argv.iter().map(word).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let is_unordered = !words.iter().any(|word| ["ASC", "DESC", "STORE", "STOREDIST"].contains(word));
    match words[..] {
        [name @ ("DUMP" | "SCAN" | "HSCAN" | "SSCAN" | "ZSCAN"), ..] => Some(name.to_owned()),
        [name @ ("GEOSEARCH" | "GEORADIUS" | "GEORADIUSBYMEMBER"), ..] if is_unordered => {
            Some(name.to_owned())
        }
        ["FUNCTION", "DUMP"] => Some(words.join(" ")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_matters_only_with_many_nodes_of_which_many_are_suspected() {
        assert!(saturates_real_nodes(2_000, 1_500 * 500));
        assert!(!saturates_real_nodes(2_000, 1_999), "one node has failed");
        assert!(!saturates_real_nodes(256, 193 * 63), "the cluster is small");
    }
}
