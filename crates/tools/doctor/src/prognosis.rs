//! The course of the cluster without intervention, in sentences that hold for all simulated cases.

use std::collections::BTreeSet;

use rcsim_protocol::phrases::agreeing;
use rcsim_protocol::{Gather, NodeFlags, SLOT_COUNT};

use crate::case::{Case, has_stale_data};
use crate::cluster_state::{ClusterState, Status};
use crate::health::{lost_in_one_view, refusals};
use crate::recorded_scenario::is_only_a_link_in_doubt;
use crate::trial::RepairOutcome;
use crate::words::{about, joined, slots_text};

/// The sentences.
pub(crate) fn prognosis(state: &ClusterState, untreated: &[(Case, RepairOutcome)]) -> Vec<String> {
    let silent = state.select(|node| node.status == Status::Silent);
    let names = state.names(&silent);
    if state.is_isolated() {
        return vec![format!(
            "cannot tell: nothing is known about {}",
            state.names(&state.select(|it| !it.runs()))
        )];
    }
    let of = |silent_nodes_run: bool| {
        let fitting = untreated.iter().filter(|(case, _)| case.silent_nodes_run == silent_nodes_run);
        fitting.map(|(_, outcome)| outcome).collect::<Vec<&RepairOutcome>>()
    };
    let if_down = course(state, &of(false));
    if silent.is_empty() {
        let lost = lost_in_one_view(state);
        let names = state.names(&lost);
        let is = agreeing(lost.len(), "is", "are");
        return if lost.is_empty() {
            if_down
        } else {
            vec![format!("if {names} {is} down: {}", if_down.join("; "))]
        };
    }
    let is = agreeing(silent.len(), "is", "are");
    let runs = agreeing(silent.len(), "runs", "run");
    let if_running = match is_only_a_link_in_doubt(state) {
        true => format!(
            "if {names} {runs}, and the other nodes can reach each other: {}",
            service(state, &of(true))
        ),
        false => format!(
            "if {names} {runs} behind a partition: cannot tell, because nothing is known about that side"
        ),
    };
    vec![format!("if {names} {is} down: {}", if_down.join("; ")), if_running]
}

fn course(state: &ClusterState, outcomes: &[&RepairOutcome]) -> Vec<String> {
    let mut sentences: Vec<String> =
        state.masters().into_iter().filter_map(|it| failover(state, it, outcomes)).collect();
    sentences.push(service(state, outcomes));
    sentences.extend(
        state.rivals.iter().filter(|it| it.both_take_writes(state) && !state.links.is_whole()).map(
            |rivals| {
                let losers: Vec<String> =
                    rivals.losers(state).map(|node| state.name(node).to_owned()).collect();
                format!(
                    "{} both keep taking writes. As soon as they hear each other, {} deletes its keys of {}",
                    state.names(&rivals.nodes),
                    joined(&losers, "or"),
                    slots_text(&rivals.slots)
                )
            },
        ),
    );
    let refuses = |node: &usize| state.info(*node).is_some_and(|info| !refusals(info).is_empty());
    let refusing: Vec<usize> = state.masters().into_iter().filter(refuses).collect();
    if !refusing.is_empty() {
        sentences.push(format!("the simulation leaves out why writes fail on {}", state.names(&refusing)));
    }
    if !state.stray_keys.is_empty() {
        sentences
            .push("the keys outside their slots stay out of reach, and a restart may delete them".to_owned());
    }
    if outcomes.iter().all(|outcome| outcome.end.has_open_slots) {
        sentences.push("the migration stays unfinished".to_owned());
    }
    if state.links.is_whole()
        && outcomes.iter().any(|it| it.end.has_disagreement && it.end.outside.is_empty())
    {
        sentences.push("the nodes continue to disagree".to_owned());
    }
    sentences
}

/// Whether a replica replaces this master; `None` if the question does not arise.
fn failover(state: &ClusterState, master: usize, outcomes: &[&RepairOutcome]) -> Option<String> {
    let name = state.name(master);
    let replicas = state.running_replicas(master);
    let winner = |outcome: &&RepairOutcome| {
        outcome.promotions.iter().find(|(node, _)| replicas.contains(node)).copied()
    };
    let winners: Vec<_> = outcomes.iter().filter_map(winner).collect();
    let Some(latest) = winners.iter().map(|(_, after)| *after).max() else {
        let is_open = !state.nodes[master].runs() && !replicas.is_empty();
        return is_open.then(|| {
            format!("no replica will take over from {name}: {}", obstacle(state, master, &replicas))
        });
    };
    let who: BTreeSet<String> = winners.iter().map(|(node, _)| state.name(*node).to_owned()).gather();
    let who = joined(&Vec::from_iter(who), "or");
    let latest = about(latest);
    Some(match winners.len() == outcomes.len() {
        true => format!("{who} takes over from {name} within about {latest}"),
        false => format!(
            "{who} may take over from {name} within about {latest}, but never if it has restarted or its data is too \
             old, which the input does not show"
        ),
    })
}

fn obstacle(state: &ClusterState, master: usize, replicas: &[usize]) -> String {
    let names = state.names(replicas);
    let name = state.name(master);
    let has = agreeing(replicas.len(), "has", "have");
    if !state.nodes[master].is_known_to_voters {
        format!("masters that do not know {name} do not vote for its replicas")
    } else if state.votes() < state.quorum() {
        "there is no majority of masters to elect a replica".to_owned()
    } else if replicas.iter().all(|replica| state.nodes[*replica].never_fails_over) {
        format!("{names} {has} cluster-replica-no-failover set")
    } else if state.nodes[master].status == Status::Replaced && !state.is_flagged(master, NodeFlags::FAIL) {
        format!("a node without an address gets no pings, so {name} is never marked FAIL")
    } else if replicas.iter().all(|replica| has_stale_data(state, *replica)) {
        format!("{names} {has} not been in sync with {name} recently enough to start an election")
    } else if state.is_takeover_overdue(master) {
        format!(
            "a failover would have happened by now. Usually the replica has restarted since {name} \
             failed, or its data is too old; its log has the reason"
        )
    } else {
        format!("the data of {names} is too old for an election")
    }
}

fn service(state: &ClusterState, outcomes: &[&RepairOutcome]) -> String {
    let unserved = || outcomes.iter().map(|outcome| outcome.end.unserved);
    let best = unserved().min().unwrap_or(0);
    let worst = unserved().max().unwrap_or(0);
    let needs_all =
        state.views.iter().all(|view| view.info.setting("cluster-require-full-coverage").is_none())
            && state.votes() >= state.quorum()
            && state.links.is_whole();
    let result = match worst {
        0 if !state.links.has_network_fault() => return "all slots are served".to_owned(),
        0 => return "all slots are served, but nodes that are cut off may refuse requests".to_owned(),
        SLOT_COUNT if needs_all => {
            "the cluster is down, unless cluster-require-full-coverage is no".to_owned()
        }
        SLOT_COUNT => "the cluster is down".to_owned(),
        _ => format!("{worst} of {SLOT_COUNT} slots are not served"),
    };
    if best == worst { result } else { format!("in the worst case {result}") }
}
