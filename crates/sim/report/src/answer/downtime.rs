//! The outages of a run in words: how long, when, which slots, and why.

use rcsim_observe::impact::{DownCause, DownPhase, Downtime, ShardDowntime};
use rcsim_observe::{ActionKind, FaultLedger, Harm, Place, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted_with_commas;

use super::AnswerRow;
use super::causes::{distinct, past_tense, slots_of};
use crate::ending::slots_or_all;
use crate::narration::{named, shortened_list};
use crate::paint::Style;
use crate::time::{rounded, second_digits, stamp};

/// The number of outages that are listed without details, and of causes for each.
const OUTAGES_SHOWN: usize = 3;
const CAUSES_SHOWN: usize = 2;
/// A later cause of an outage is named if it lasted this long, in ns.
const NOTABLE_NS: u64 = 1_000_000_000;

/// What to say beside a time down if [`has_degraded_links`].
pub const DEGRADED_LINKS: &str =
    "slow or lossy links count as down only at 100 % loss; requests show their cost";

/// What can be said about the time in which some slot of a run was down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeDown<'a> {
    /// It was not measured, for this reason.
    Unknown(&'a str),
    /// No slot went down, but some were never served.
    NeverServed,
    /// In ns. It is a lower bound if [`rcsim_observe::Impact::is_still_down`].
    Measured(u64),
}

impl TimeDown<'_> {
    /// That of a finished run.
    pub fn of(run: &Summary) -> TimeDown<'_> {
        let impact = &run.impact;
        match (&impact.why_downtime_is_unknown, impact.downtimes.as_slice()) {
            (Some(why), _) => TimeDown::Unknown(why),
            (None, []) if !run.ending.has_served => TimeDown::Unknown("no cluster was formed"),
            (None, []) if !run.ending.outages.is_empty() => TimeDown::NeverServed,
            (None, _) => TimeDown::Measured(impact.down_ns().unwrap_or(0)),
        }
    }

    /// The time, if there is one.
    pub const fn ns(self) -> Option<u64> {
        match self {
            TimeDown::Measured(ns) => Some(ns),
            TimeDown::Unknown(_) | TimeDown::NeverServed => None,
        }
    }
}

/// Whether a fault has made links slow or lossy, which can stop requests although no slot counts as down.
pub fn has_degraded_links(run: &Summary) -> bool {
    degrading_faults(run).next().is_some()
}

fn degrading_faults(run: &Summary) -> impl Iterator<Item = &FaultLedger> {
    let degrades = |kind: ActionKind| kind.harm() == Some(Harm::DegradesLinks) && !kind.needs_request();
    run.faults.iter().filter(move |fault| !fault.executions.is_empty() && fault.kind.is_some_and(degrades))
}

pub(super) fn row(run: &Summary, has_details: bool) -> AnswerRow {
    let row = |style, line: String| AnswerRow::new("down", style, line);
    let impact = &run.impact;
    let total = match TimeDown::of(run) {
        TimeDown::Unknown(why) => return row(Style::Doubt, format!("not measured, because {why}")),
        TimeDown::NeverServed => return row(Style::Down, "some slots were never served".to_owned()),
        TimeDown::Measured(ns) => rounded(ns),
    };
    let so_far = if impact.is_still_down() { " so far" } else { "" };
    match impact.downtimes.as_slice() {
        [] if !impact.write_downtimes.is_empty() => {
            row(Style::Doubt, "only for writes".to_owned()).with(caveat(run))
        }
        [] => row(Style::Good, "never: every slot always had a master".to_owned()).with(caveat(run)),
        [only] => row(Style::Down, format!("{total}{so_far}, {}", period(only, run)))
            .with([causes(only, run)])
            .with(caveat(run)),
        all => {
            let outages = counted_with_commas(all.len() as u64, "outage");
            let still = if impact.is_still_down() { "; still down at the end" } else { "" };
            let most = if has_details { usize::MAX } else { OUTAGES_SHOWN };
            row(Style::Down, format!("{total}{so_far} in {outages}{still}"))
                .with(longest(all, most, run))
                .with(caveat(run))
        }
    }
}

pub(super) fn caveat(run: &Summary) -> Option<String> {
    let advice = if run.names.clients.is_empty() { ", so add a client" } else { "" };
    let faults = Vec::from_iter(degrading_faults(run).map(|fault| fault.id.clone()));
    (!faults.is_empty()).then(|| format!("{DEGRADED_LINKS}{advice} [{}]", shortened_list(faults)))
}

/// A line for each of the longest outages, in order of time.
fn longest(all: &[Downtime], most: usize, run: &Summary) -> Vec<String> {
    let mut shown: Vec<&Downtime> = all.iter().collect();
    shown.shared_sort_by_key(|downtime| (downtime.has_ended, std::cmp::Reverse(downtime.length_ns())));
    shown.truncate(most);
    shown.shared_sort_by_key(|downtime| downtime.from_ns);
    let digits = second_digits(run);
    let line = |downtime: &&Downtime| {
        let length = rounded(downtime.length_ns());
        let from = stamp(downtime.from_ns, digits);
        let so_far = if downtime.has_ended { "" } else { " so far" };
        format!("{length}{so_far} from {from}: {}", causes(downtime, run))
    };
    let hidden = all.len() - shown.len();
    shown.iter().map(line).chain((hidden > 0).then(|| format!("… {hidden} more (-v shows them)"))).collect()
}

fn period(downtime: &Downtime, run: &Summary) -> String {
    let [from, until] = [downtime.from_ns, downtime.until_ns].map(|at_ns| stamp(at_ns, second_digits(run)));
    if downtime.has_ended {
        format!("from {from} to {until}")
    } else {
        format!("since {from}; still down at the end")
    }
}

/// `n1 (slots 0-5460) was down until n4 took over; all slots were down for 1.05s`.
fn causes(downtime: &Downtime, run: &Summary) -> String {
    let mut groups: Vec<Vec<&ShardDowntime>> = Vec::new();
    for shard in &downtime.shards {
        match groups.iter_mut().find(|group| group[0].cause == shard.cause) {
            Some(group) => group.push(shard),
            None => groups.push(vec![shard]),
        }
    }
    // The other masters only follow the first with CLUSTERDOWN, which the time for all slots tells.
    let first_cause = groups[0][0].cause;
    let is_told =
        |cause| cause == DownCause::ClusterDown && cause != first_cause && downtime.all_slots_ns > 0;
    groups.retain(|group| !is_told(group[0].cause));
    let mut clauses: Vec<String> =
        groups.iter().take(CAUSES_SHOWN).map(|group| cause(group, downtime.until_ns, run)).collect();
    clauses.extend((groups.len() > CAUSES_SHOWN).then(|| "more followed".to_owned()));
    // The outage may have outlasted all that is told so far, as after a failover that leaves a slot without an owner.
    let until_ns = |shard: &ShardDowntime| shard.until_ns.unwrap_or(downtime.until_ns);
    let told_ns = groups.iter().flatten().map(|it| until_ns(it)).max().unwrap_or(0);
    let rest_ns = downtime.until_ns.saturating_sub(told_ns);
    if rest_ns >= (downtime.all_slots_ns + NOTABLE_NS).max(downtime.length_ns() / 2) {
        clauses
            .extend(downtime.shards.iter().max_by_key(|it| until_ns(it)).map(|it| shard_in_words(it, run)));
    }
    if (1..downtime.length_ns()).contains(&downtime.all_slots_ns) {
        clauses.push(format!("all slots were down for {}", rounded(downtime.all_slots_ns)));
    }
    clauses.join("; ")
}

/// `slots 0-5460 had no service from T+20.000s to T+27.391s: n1 was down`.
pub fn shard_in_words(shard: &ShardDowntime, run: &Summary) -> String {
    let time = |at_ns| stamp(at_ns, second_digits(run));
    let until = shard.until_ns.map_or("the end".to_owned(), time);
    let phases = shard
        .phases(run.sim_ns)
        .filter(|it| it.ns.start == shard.from_ns || it.ns.end - it.ns.start >= NOTABLE_NS);
    let clause = |it: DownPhase<'_>| {
        format!("{} {}", named(it.master.as_slice(), &run.names), past_tense(it.cause, 1))
    };
    let mut clauses = Vec::from_iter(phases.map(clause));
    clauses.dedup();
    clauses.truncate(CAUSES_SHOWN + 1);
    format!(
        "{} had no service from {} to {until}: {}",
        slots_or_all(&shard.slots),
        time(shard.from_ns),
        clauses.join(", then ")
    )
}

/// The clause for shards that went down for the same reason.
fn cause(shards: &[&ShardDowntime], end_ns: u64, run: &Summary) -> String {
    let slots = slots_or_all(&slots_of(&mut shards.iter().map(|shard| &shard.slots)));
    let masters = distinct(&mut shards.iter().map(|shard| shard.master));
    // Without simulated clients, a master counts as cut off if it is in the minority, wherever the applications are.
    let clients = run.names.clients.len().saturating_sub(run.applications.len());
    let what = match (shards[0].cause, past_tense(shards[0].cause, masters.len())) {
        (DownCause::FromStart, what) => return format!("{slots} {what}"),
        (DownCause::CutOff, what) if clients == 1 => format!("{what} from the client"),
        // A client on the side of the minority still reaches it.
        (DownCause::CutOff, what) if clients > 1 => format!("{what} from some or all clients"),
        (_, what) => what,
    };
    let mut successors =
        shards.iter().map(|shard| shard.successor.filter(|node| Some(*node) != shard.master));
    let are_all_replaced = successors.clone().all(|successor| successor.is_some());
    let successors = distinct(&mut successors);
    let end = match (successors.is_empty(), are_all_replaced) {
        (true, _) => String::new(),
        (false, true) => format!(" until {} took over", named(&successors, &run.names)),
        (false, false) => format!(", and {} took over a part", named(&successors, &run.names)),
    };
    let mut of_all = String::new();
    let mut of_others = String::new();
    for (cause, nodes) in later_causes(shards, end_ns) {
        let did = past_tense(cause, nodes.len());
        match nodes == masters {
            true => of_all += &format!(", then {did}"),
            false => of_others += &format!("; later {} {did}", named(&nodes, &run.names)),
        }
    }
    if !of_all.is_empty() && shards.iter().all(|it| it.last_cause() == (it.master, it.cause)) {
        of_all += &format!(", then {what} again");
    }
    let first_end_ns = shards.iter().filter_map(|it| it.until_ns).min().unwrap_or(end_ns);
    let in_turn =
        if shards.iter().any(|it| it.from_ns > first_end_ns) { ", but not all at once" } else { "" };
    format!("{} ({slots}) {what}{of_all}{end}{in_turn}{of_others}", named(&masters, &run.names))
}

/// What else kept these shards down, in order of time, each cause with its masters.
fn later_causes(shards: &[&ShardDowntime], end_ns: u64) -> Vec<(DownCause, Vec<Place>)> {
    let mut phases: Vec<DownPhase<'_>> = shards.iter().flat_map(|shard| shard.phases(end_ns)).collect();
    phases.retain(|phase| phase.cause != shards[0].cause && phase.ns.end - phase.ns.start >= NOTABLE_NS);
    phases.shared_sort_by_key(|phase| phase.ns.start);
    let mut causes = Vec::new();
    while let Some(cause) = phases.first().map(|phase| phase.cause) {
        let alike = phases.extract_if(.., |phase| phase.cause == cause);
        causes.push((cause, distinct(&mut alike.map(|phase| phase.master))));
    }
    causes
}
