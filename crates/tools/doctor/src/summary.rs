//! The first four lines of the answer: is the cluster down, why, were data lost, and what to do first.
//!
//! They describe the moment of the input. The cluster is only called not down if all masters have shown that they serve.

use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_protocol::{NodeFlags, SlotSet};

use crate::advice::{Adviser, Instruction, Purpose};
use crate::cluster_state::{ClusterState, Status};
use crate::disagreement::disagreements;
use crate::health::{self, Refusal, refusals};
use crate::layout::Layout;
use crate::repair::Repair;
use crate::step::Step;
use crate::words::{about, slots_text};

/// The state of the service, with its cause unless that is the first sentence of the diagnosis.
type Service = (String, Option<String>);

/// The first three lines, which need no simulation.
pub(crate) struct Summary {
    pub(crate) down: String,
    pub(crate) why: String,
    pub(crate) lost: String,
}

impl Summary {
    pub(crate) fn text(&self, layout: Layout) -> String {
        let lines = [("down?  ", &self.down), ("why    ", &self.why), ("lost?  ", &self.lost)];
        lines.map(|(label, text)| line(label, text, layout)).concat()
    }
}

/// One of the four lines.
pub(crate) fn line(label: &str, text: &str, layout: Layout) -> String {
    layout.wrapped(label, "       ", text)
}

/// `wrong` has all sentences of the diagnosis.
pub(crate) fn summary(state: &ClusterState, wrong: &[String]) -> Summary {
    let checks = [without_overview, without_masters, divided, unusable_masters];
    let found = checks.iter().find_map(|check| check(state));
    let is_serving = found.is_none();
    let (down, cause) = found.unwrap_or_else(|| (without_outage(state, wrong.is_empty()).to_owned(), None));
    let error = state.tool_error.as_ref().map(|_| "the node tables do not explain the error in the input");
    let stated = wrong.first().map(|text| first_sentence(text)).or(error);
    let lost = state.lost_data();
    // A loss explains more than the dead node or the open slot that it has left behind, unless clients fail now.
    let of_loss = if is_serving { lost.cause() } else { None };
    let why = cause.as_deref().or(of_loss).or(stated).or(lost.cause()).unwrap_or("no fault was found");
    Summary { down, why: why.to_owned(), lost: lost.headline(state) }
}

/// The first thing to do if there is a remedy that is not simulated.
pub(crate) fn first_remedy(remedy: &[Instruction]) -> String {
    let step = remedy.iter().find(|it| it.purpose != Purpose::Danger).map(|it| first_sentence(&it.text));
    let is_dangerous = remedy.iter().any(|it| matches!(it.purpose, Purpose::Danger | Purpose::RiskyStep));
    let read = if is_dangerous { "read the DANGER under \"what helps\"" } else { "follow \"what helps\"" };
    step.map_or_else(|| read.to_owned(), |step| format!("{read}. {step}"))
}

/// The first thing to do for the first repair.
pub(crate) fn first_step(state: &ClusterState, repair: &Repair) -> String {
    let adviser = Adviser(state);
    let instructions = adviser.instructions(repair);
    let has = |purpose| instructions.iter().any(|it| it.purpose == purpose);
    let care = match (has(Purpose::Check), has(Purpose::Danger) || has(Purpose::RiskyStep)) {
        (true, true) => "; run its checks and read its DANGER before",
        (false, true) => "; read its DANGER before",
        (true, false) => "; run its checks before",
        (false, false) => "",
    };
    // The dangers of a repair that begins by waiting are those of its later steps, unless a failover itself loses keys.
    let has_empty_heir =
        |master: &usize| state.running_replicas(*master).iter().any(|it| state.keys(*it) == Some(0));
    let may_wait = repair.hazards.is_empty()
        && !state.lost_data().stopped_copies().iter().any(|node| !state.nodes[*node].slots.is_empty())
        && !repair.steps.iter().any(|step| matches!(step, Step::Backup(_)))
        && !state.missing_masters().iter().any(has_empty_heir);
    match repair.steps[..] {
        [Step::Wait(span)] if may_wait => {
            format!("wait {}: it recovers by itself. Then run doctor again", about(span))
        }
        [Step::Wait(span), _, ..] if may_wait => {
            format!("wait {}: a replica may take over by itself. Then run doctor again", about(span))
        }
        _ => format!("repair 1: {}{care}", adviser.title(repair)),
    }
}

fn first_sentence(text: &str) -> &str {
    text.split(". ").next().unwrap_or(text).trim_end_matches('.')
}

/// The masters that report this `cluster_state`.
fn reporting(state: &ClusterState, is_ok: bool) -> Vec<usize> {
    let reports = |node: &usize| state.info(*node).is_some_and(|info| info.is_state_ok == Some(is_ok));
    state.masters().into_iter().filter(reports).collect()
}

fn without_overview(state: &ClusterState) -> Option<Service> {
    if state.is_partial() {
        return Some(("cannot tell".to_owned(), Some("the input leaves out nodes".to_owned())));
    }
    let unseen = state.slots_of_unseen_owner();
    if !unseen.is_empty() {
        let why = format!(
            "the node that was asked imports {}, and may have missed a failover of the source",
            slots_text(&unseen)
        );
        return Some((
            "cannot tell: the node that was asked may be the only one that is down".to_owned(),
            Some(why),
        ));
    }
    let down = if state.is_uncreated() {
        "yes: no node in the input has any slot".to_owned()
    } else if state.is_isolated() && !state.rivals.iter().any(|it| it.both_take_writes(state)) {
        format!("probably; nothing is known about {}", state.names(&state.select(|node| !node.runs())))
    } else {
        return None;
    };
    Some((down, None))
}

/// Slots have no owner, or their owner does not answer.
fn without_masters(state: &ClusterState) -> Option<Service> {
    let missing = state.missing_masters();
    let unowned = state.unowned_slots();
    let slots: SlotSet =
        missing.iter().fold(unowned.clone(), |all, node| all.union(&state.nodes[*node].slots));
    if slots.is_empty() {
        return None;
    }
    let names = state.names(&missing);
    let count = missing.len();
    let who = format!(
        "{} {names} {} not answer",
        agreeing(count, "master", "masters"),
        agreeing(count, "does", "do")
    );
    let is_unheard = |node: &usize| matches!(state.nodes[*node].status, Status::Silent | Status::Down);
    let is_serving = !reporting(state, true).is_empty();
    // For `cluster_state`, a master without an address covers its slots until it is marked FAIL, and is part of the
    // majority until it is suspected.
    let is_lost_without = |node: usize, flags| {
        state.is_flagged(node, NodeFlags::NOADDR)
            && !state.is_flagged(node, flags)
            && reporting(state, false).is_empty()
    };
    let unsuspected =
        missing.iter().filter(|it| is_lost_without(**it, NodeFlags::PFAIL | NodeFlags::FAIL)).count();
    let is_covered = unowned.is_empty() && missing.iter().all(|it| is_lost_without(*it, NodeFlags::FAIL));
    if count > 0 && state.votes() + unsuspected < state.quorum() && !is_serving {
        let left = counted(state.votes(), "master");
        let why = format!("{who}; {left} of {} cannot elect a replica", state.masters().len());
        return Some(("yes: without a majority, the nodes that answer serve no slot".to_owned(), Some(why)));
    }
    let needs_all = state.views.iter().find_map(|view| view.info.setting("cluster-require-full-coverage"));
    let is_only_suspected =
        unowned.is_empty() && missing.iter().all(|it| state.nodes[*it].status == Status::Silent);
    let slots = slots_text(&slots);
    let down = if is_only_suspected {
        format!("probably for {slots}, whose master is suspected")
    } else if is_covered && health::lost_in_one_view(state) == missing {
        format!(
            "partly: the node that was asked cannot redirect clients for {slots}; the other slots are served"
        )
    } else if is_covered || is_serving || needs_all == Some("no") {
        format!("partly: no master serves {slots}")
    } else if needs_all.is_some() || !reporting(state, false).is_empty() {
        format!("yes: no master serves {slots}, so all slots are down")
    } else {
        format!("yes: {slots}, and all others unless cluster-require-full-coverage is no")
    };
    let why = match count {
        0 => {
            if state.nodes.len() > 1 {
                Some(format!("no node owns {slots}"))
            } else {
                None
            }
        }
        _ => missing.iter().all(is_unheard).then_some(who),
    };
    Some((down, why))
}

/// All masters run, but do not all hear or trust each other.
fn divided(state: &ClusterState) -> Option<Service> {
    if let Some(rivals) = state.rivals.iter().find(|it| it.both_take_writes(state) && !state.links.is_whole())
    {
        let names = state.names(&rivals.nodes);
        let slots = slots_text(&rivals.slots);
        return Some((format!("no, worse: {names} both take writes for {slots}"), None));
    }
    let masters = state.masters();
    let failing: Vec<usize> = masters.iter().copied().filter(|node| !state.takes_writes(*node)).collect();
    let down = if failing.len() == masters.len() {
        "yes: no master serves its slots".to_owned()
    } else if !failing.is_empty() {
        let names = state.names(&failing);
        let serve = agreeing(failing.len(), "serves", "serve");
        match masters.iter().any(|node| !failing.contains(node) && state.info(*node).is_some()) {
            true => format!("partly: {names} {serve} no requests"),
            false => {
                format!("probably: {names} {serve} no requests, and nothing shows that other masters do")
            }
        }
    } else if masters.iter().any(|node| state.nodes[*node].is_back) && reporting(state, true).is_empty() {
        "probably, as long as a master is marked FAIL".to_owned()
    } else {
        return None;
    };
    Some((down, None))
}

/// Masters that the cluster takes to be well turn writes or clients away.
fn unusable_masters(state: &ClusterState) -> Option<Service> {
    let is_unusable = |node: &usize| {
        state.nodes[*node].silence.is_some()
            || state.info(*node).is_some_and(|info| !refusals(info).is_empty())
    };
    let nodes: Vec<usize> = state.masters().into_iter().filter(is_unusable).collect();
    let cause = health::harm_to_clients(state, *nodes.first()?);
    let others = if nodes.len() > 1 { "; the others' causes are below" } else { "" };
    let is_loading =
        |node: &usize| state.info(*node).is_some_and(|info| refusals(info).contains(&Refusal::Loading));
    let loading: Vec<usize> = nodes.iter().copied().filter(is_loading).collect();
    let down = match nodes.iter().any(|node| state.nodes[*node].silence.is_some()) {
        true => format!("probably in part: clients may fail on {}", state.names(&nodes)),
        false if loading == nodes => format!("for reads and writes: they fail on {}", state.names(&nodes)),
        false if !loading.is_empty() => format!(
            "for reads and writes: reads fail on {}, and writes are likely to fail on {}",
            state.names(&loading),
            state.names(&nodes)
        ),
        false => format!("for writes: they are likely to fail on {}", state.names(&nodes)),
    };
    Some((down, cause.map(|cause| format!("{}{others}", first_sentence(&cause)))))
}

/// Whether every master has passed the write test, and no fault can keep a client from it.
fn serves_all_slots(state: &ClusterState) -> bool {
    let has_passed = |master: &usize| {
        state.info(*master).is_some_and(|info| {
            info.is_state_ok == Some(true)
                && info.field("rcsim_write_test").map(str::trim) == Some("accepted")
        })
    };
    state.masters().iter().all(has_passed)
        && state.links.is_whole()
        && state.rivals.is_empty()
        && disagreements(state).is_empty()
        && health::faults(state).is_empty()
}

fn without_outage(state: &ClusterState, is_well: bool) -> &'static str {
    if state.tool_error.is_some() {
        "cannot tell: every slot has a running master, but the input has an error"
    } else if !is_well && serves_all_slots(state) {
        "no"
    } else if !is_well {
        "not by the node tables, but there is a fault"
    } else if health::unchecked(state).is_empty() {
        "no"
    } else {
        "not by the node tables; the input does not allow all checks"
    }
}
