//! Describes expectations in words.

use rcsim_scenario::{
    Anchor, Count, Edge, Entry, EventFilter, Expectation, FaultRef, LostWrites, NodeRole, ReplyPattern,
    SlotRange, State, Target,
};

use super::outages::OutageLimit;

/// The expectation as a sentence.
pub(super) fn of(spec: &Expectation) -> String {
    match spec {
        Expectation::Eventually { state: wanted, node, within, of } => {
            format!("{} within {within} of {}", state(*wanted, node.as_ref()), since(of.as_ref()))
        }
        Expectation::Now { state: wanted, node } => state(*wanted, node.as_ref()),
        Expectation::Event { name, node, count: number } => {
            format!("the event `{name}` is seen {}{}", times(*number), at(node.as_ref()))
        }
        Expectation::Never { name, node } => format!("the event `{name}` is never seen{}", at(node.as_ref())),
        Expectation::Seen { event, count } => {
            let seen = match *count {
                Count::NONE => "is never seen".to_owned(),
                count => format!("is seen {}", times(count)),
            };
            format!("{} {seen}{}", event_kind(event), at(event.node.as_ref()))
        }
        Expectation::Finding(id) => finding(id),
        Expectation::LostAcknowledgedWrites(wanted) => lost_writes(*wanted),
        Expectation::Answered { client, count: number } => {
            format!("{} operations of {} are answered", range(*number), whose(client.as_deref()))
        }
        Expectation::Linearizable(true) => "every key is linearizable to the clients".to_owned(),
        Expectation::Linearizable(false) => "some key is not linearizable to the clients".to_owned(),
        Expectation::StaleReads { client, count: number } => {
            format!("{} reads of {} are stale", range(*number), whose(client.as_deref()))
        }
        Expectation::Availability { client, at_least } => {
            let client = whose(client.as_deref());
            format!("at least {at_least} of the operations of {client} are answered")
        }
        Expectation::ServedAgain { client, within } => {
            format!("{} is served again within {within}", client.as_deref().unwrap_or("each client"))
        }
        Expectation::LongestOutage { .. } | Expectation::TimeDown { .. } => {
            let limit = OutageLimit::of(spec).expect("it is about outages");
            format!("{} is {}", limit.subject(), limit.range())
        }
        Expectation::Owner { slots, is } => format!("{is} owns {} in every view", ranges(slots)),
        Expectation::Role { node, is, of } => {
            let role = if *is == NodeRole::Master { "a master" } else { "a replica" };
            let of = of.as_ref().map(|of| format!(" of {of}")).unwrap_or_default();
            format!("{node} is {role}{of}")
        }
    }
}

/// The events that match a filter: ``the event `fail` about n1 at n2``.
pub(super) fn event(filter: &EventFilter) -> String {
    format!("{}{}", event_kind(filter), at(filter.node.as_ref()))
}

fn event_kind(filter: &EventFilter) -> String {
    let about = filter.about.as_ref().map(|about| format!(" about {about}")).unwrap_or_default();
    let reason = filter.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("the event `{}`{reason}{about}", filter.name)
}

/// What limits an expectation to some of the lost writes, with a leading blank; empty if it counts all.
pub(super) fn loss_conditions(wanted: LostWrites) -> String {
    let confirmed = wanted.confirmed_by.map(|replicas| format!(" after WAIT returned at least {replicas}"));
    let because = wanted.because.map(|cause| format!(" with the cause `{}`", cause.word()));
    let fsynced = wanted.fsynced_by.map(|nodes| format!(" after WAITAOF counted at least {nodes}"));
    confirmed.unwrap_or_default() + &fsynced.unwrap_or_default() + &because.unwrap_or_default()
}

fn lost_writes(wanted: LostWrites) -> String {
    let count = wanted.count;
    let conditions = loss_conditions(wanted);
    match (count.at_least, count.at_most) {
        (0, Some(0)) => format!("no acknowledged write is lost{conditions}"),
        (1, None | Some(1)) => format!("{} acknowledged write is lost{conditions}", range(count)),
        _ => format!("{} acknowledged writes are lost{conditions}", range(count)),
    }
}

fn state(state: State, node: Option<&Target>) -> String {
    let eyes = node.map_or("every view".to_owned(), |node| format!("the view of {node}"));
    match state {
        State::ClusterOk => format!("the cluster is up in {eyes}"),
        State::ClusterFail => format!("the cluster is down in {eyes}"),
        State::Converged => match node {
            None => "all views agree without PFAIL and FAIL flags".to_owned(),
            Some(node) => format!("the views of {node} agree without PFAIL and FAIL flags"),
        },
        State::ReplicasAttached => {
            let who = node.map_or("every replica".to_owned(), |node| format!("{node}, if a replica,"));
            format!("{who} has a working replication link")
        }
        State::SlotsCovered => "every slot is served".to_owned(),
        State::EpochsDistinct => "no two masters have the same config epoch".to_owned(),
    }
}

fn since(anchor: Option<&Anchor>) -> String {
    let Some(anchor) = anchor else { return "the last fault".to_owned() };
    let fault = match &anchor.fault {
        FaultRef::Kind(kind) => format!("each {}", kind.word()),
        FaultRef::Id(id) => id.clone(),
    };
    if anchor.edge == Edge::End { format!("the end of {fault}") } else { fault }
}

fn finding(id: &str) -> String {
    match rcsim_check::describe(id) {
        Some(_) => format!("the run violates invariant {id}"),
        None if rcsim_check::bug(id).is_some() => {
            format!("the run hits the known weakness W-{}", id.trim_start_matches("W-"))
        }
        None => format!("the run has the finding {id}"),
    }
}

fn whose(client: Option<&str>) -> &str {
    client.unwrap_or("all clients")
}

/// The pattern of a reply in words.
pub(super) fn pattern(pattern: &ReplyPattern) -> String {
    match pattern {
        ReplyPattern::Equals(text) => format!("{text:?}"),
        ReplyPattern::StartsWith(text) => format!("{text:?} …"),
        ReplyPattern::Contains(text) => format!("… {text:?} …"),
        ReplyPattern::Error(text) => format!("the error {text:?} …"),
        ReplyPattern::Number { at_least, at_most } => match (at_least, at_most) {
            (Some(least), Some(most)) => format!("a number from {least} to {most}"),
            (Some(least), None) => format!("a number of at least {least}"),
            (None, Some(most)) => format!("a number of at most {most}"),
            (None, None) => "a number".to_owned(),
        },
    }
}

/// Whether an anchor refers to this entry.
pub(super) fn is_meant(anchor: &Anchor, entry: &Entry) -> bool {
    match &anchor.fault {
        FaultRef::Kind(kind) => *kind == entry.kind(),
        FaultRef::Id(id) => *id == entry.id,
    }
}

fn at(node: Option<&Target>) -> String {
    node.map(|node| format!(" at {node}")).unwrap_or_default()
}

/// The actual or required number of occurrences.
pub(super) fn often(number: u64) -> String {
    match number {
        0 => "never".to_owned(),
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{number} times"),
    }
}

fn times(count: Count) -> String {
    match (count.at_least, count.at_most) {
        (0, Some(0)) => "never".to_owned(),
        (0, Some(most)) => format!("at most {}", often(most)),
        (least, Some(most)) if least == most => format!("exactly {}", often(least)),
        (least, Some(most)) => format!("{least} to {most} times"),
        (least, None) => format!("at least {}", often(least)),
    }
}

fn range(count: Count) -> String {
    match (count.at_least, count.at_most) {
        (0, Some(most)) => format!("at most {most}"),
        (least, Some(most)) if least == most => format!("exactly {least}"),
        (least, Some(most)) => format!("{least} to {most}"),
        (least, None) => format!("at least {least}"),
    }
}

fn ranges(slots: &[SlotRange]) -> String {
    slots.iter().map(SlotRange::to_string).collect::<Vec<_>>().join(" ")
}
