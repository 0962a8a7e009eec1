//! The answer as text: the nodes, what is wrong, what comes of it, and what helps.

use rcsim_observe::Place;
use rcsim_protocol::SLOT_COUNT;
use rcsim_scenario::Span;

use crate::cluster_state::{ClusterState, KnownNode};
use crate::diagnosis::{about, diagnosis, listed, ranges};
use crate::prognosis::Prognosis;
use crate::remedy::{RepairStep, TriedRemedy, remedies};

/// More nodes than this are counted, not named.
const NAMED: usize = 6;
/// With the default node timeout a replica has replaced its master by then.
const OVERDUE: Span = Span::from_secs(30);

/// The answer, with a line feed after every line.
pub fn report(state: &ClusterState) -> String {
    let scenario = state.to_scenario();
    let wrong = diagnosis(state);
    let idle = Prognosis::of(&scenario, state, |_| {});
    let mut sections = vec![nodes(state)];
    sections.push(match wrong.is_empty() {
        true => "nothing is wrong in what they say\n".to_owned(),
        false => section("what is wrong", wrong),
    });
    sections.push(section("what happens without intervention (simulated)", future(state, &idle)));
    if idle.recovered_after.is_none() || !idle.is_in_agreement {
        let helps = remedies(&scenario, state, &idle);
        let proposals: Vec<String> = helps.iter().map(|tried| proposal(state, tried)).collect();
        // A cluster that heals by itself needs no proposal.
        if !proposals.is_empty() || idle.recovered_after.is_none() {
            sections.push(match proposals.is_empty() {
                true => section(
                    "what helps",
                    vec![
                        "nothing that was tried: starting nodes, taking over, CLUSTER FORGET, --cluster fix"
                            .to_owned(),
                    ],
                ),
                false => section("what helps (each tried in the simulation)", proposals),
            });
        }
    }
    sections.join("\n")
}

fn section(title: &str, sentences: Vec<String>) -> String {
    let items: String = sentences.iter().map(|sentence| format!("  * {sentence}\n")).collect();
    format!("{title}\n{items}")
}

fn nodes(state: &ClusterState) -> String {
    let tellers: Vec<String> =
        state.views.iter().filter_map(|view| Some(state.name_of(view.me()?.id))).collect();
    let tellers = match tellers.len() {
        0 => "redis-cli".to_owned(),
        1..=NAMED => listed(&tellers),
        more => format!("{more} of them"),
    };
    let widest = state.nodes.iter().map(|node| node.address().len()).max().unwrap_or(0);
    let line = |node: &KnownNode| {
        let role = match node.master {
            Some(master) => format!("replica of {}", state.name_of(master)),
            None if node.slots.is_empty() => "master without slots".to_owned(),
            None => format!("master of {}", ranges(&node.slots)),
        };
        let down = if node.down_for.is_some() { ", down" } else { "" };
        format!("  {:<5} {:<widest$}  {role}{down}\n", node.name, node.address())
    };
    format!(
        "{} nodes, as {tellers} said\n{}",
        state.nodes.len(),
        state.nodes.iter().map(line).collect::<String>()
    )
}

fn future(state: &ClusterState, idle: &Prognosis) -> Vec<String> {
    let mut sentences = promotions(state, idle);
    sentences.extend(idle.refusals.iter().cloned());
    sentences.push(served(idle));
    let is_down = state.nodes.iter().any(|node| node.down_for.is_some());
    if idle.recovered_after.is_some() && !idle.is_in_agreement && !is_down {
        sentences.push("the nodes go on to disagree".to_owned());
    }
    sentences
}

fn promotions(state: &ClusterState, prognosis: &Prognosis) -> Vec<String> {
    let name = |place: &Place| &state.nodes[place.index()].name;
    let promotions = prognosis.promotions.iter();
    let sentence = |(place, after): &(Place, Span)| {
        let replica = &state.nodes[place.index()];
        let takes_over = format!("{} takes over after {}", name(place), about(*after));
        let master = replica.master.and_then(|id| state.node(id));
        match master.filter(|master| master.down_for.is_some_and(|down_for| down_for > OVERDUE)) {
            // CLUSTER NODES does not tell when a replica began.
            Some(master) => format!(
                "{takes_over}; but it had time for that already. If it was started again after {} was gone, it never \
                 does, and this helps: {}",
                master.name,
                RepairStep::TakeOver(vec![replica.name.clone()]).text(state)
            ),
            None => takes_over,
        }
    };
    promotions.map(sentence).collect()
}

fn served(prognosis: &Prognosis) -> String {
    match prognosis.recovered_after {
        Some(after) if after.as_millis() < 1_000 => "all slots are served".to_owned(),
        Some(after) => format!("all slots are served after {}", about(after)),
        None => format!("{} of {SLOT_COUNT} slots are served", prognosis.served()),
    }
}

fn proposal(state: &ClusterState, tried: &TriedRemedy) -> String {
    let steps: Vec<String> = tried.steps.iter().map(|step| step.text(state)).collect();
    let lost = tried.prognosis.without_their_keys(state);
    let cost = match lost.is_empty() {
        true if tried.prognosis.promotions.is_empty() => "no key is lost".to_owned(),
        true => "only what the old master acknowledged last may be lost".to_owned(),
        false => format!(
            "the keys of the slots {} are lost, unless their old master comes back first",
            ranges(&lost)
        ),
    };
    format!("{}\n      {}; {cost}", steps.join("\n    then "), served(&tried.prognosis))
}
