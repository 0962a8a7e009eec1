//! Splits the failure of a run into harms, each of which may have a cause of its own.

use std::cmp::Reverse;
use std::mem::discriminant;

use rcsim_observe::impact::{Downtime, HarmKind};
use rcsim_observe::{Doubt, Finding, FindingKind, Record, Summary, Verdict};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Count, EventFilter, Expectation, LostWrites, State, Target};

use super::FinishedRun;
use super::doubts::harms_of_doubts;
use super::harm::{Harm, shards_down_at, slack_ns};
use super::moment::shown_ns;
use crate::expectations::{REPLY_ID, expectation_of_finding};
use crate::story::StoryFilter;
use crate::verdict::{Excuse, excuse};

/// The finding that decides the verdict, or else a known weakness, or else one that the scenario expects.
pub fn main_finding(run: FinishedRun<'_>) -> Option<&Finding> {
    let findings = || run.summary.findings.iter();
    let excuse = |finding: &Finding| excuse(run.scenario, run.options, finding);
    let counting = |kind| findings().find(|it| it.kind == kind && excuse(it).is_none());
    let excused = |why| findings().find(|it| excuse(it) == Some(why));
    let is_open = |finding: &Finding| finding.facts.shortfall.as_ref().is_some_and(|it| it.is_open);
    let missed =
        findings().filter(|it| it.facts.shortfall.is_some()).min_by_key(|it| (is_open(it), it.facts.rank));
    // A cluster that does not recover harms its users more than a state that is wrong for a moment.
    let lasting_weakness =
        findings().find(|it| it.kind == FindingKind::Liveness && excuse(it) == Some(Excuse::KnownWeakness));

    counting(FindingKind::Safety)
        .or(missed.filter(|it| !is_open(it)))
        .or_else(|| counting(FindingKind::Liveness))
        .or(missed)
        .or_else(|| counting(FindingKind::Expectation))
        .or(lasting_weakness)
        .or_else(|| excused(Excuse::KnownWeakness))
        .or_else(|| excused(Excuse::Scenario))
}

/// The harms for which a run has not passed, the gravest first.
pub fn harms_of_failure(run: FinishedRun<'_>) -> Vec<Harm> {
    let summary = run.summary;
    if matches!(summary.verdict, Verdict::Passed | Verdict::Nondeterministic) {
        return Vec::new();
    }
    let mut ids = Vec::new();
    let mut by_finding = Vec::new();
    for finding in main_finding(run).into_iter().chain(&summary.findings) {
        if excuse(run.scenario, run.options, finding).is_none() && !ids.contains(&&finding.id) {
            ids.push(&finding.id);
            by_finding.push(harms_of_finding(run, finding));
        }
    }
    // Each finding gets its turn before the second harm of any.
    let mut harms = Vec::from_iter(by_finding.iter_mut().map(|harms| harms.remove(0)));
    // An outage that a finding is about needs no second search.
    let is_unavailable =
        summary.findings.iter().any(|it| it.kind == FindingKind::Liveness && ids.contains(&&it.id));
    let is_told = |own: &Harm, told: &[Harm]| match own.kind {
        HarmKind::Other(_) => false,
        HarmKind::Outage { .. } if is_unavailable => true,
        _ => told.iter().any(|it| discriminant(&it.kind) == discriminant(&own.kind)),
    };
    let further = Vec::from_iter(harms_of_doubts(run).into_iter().filter(|it| !is_told(it, &harms)));
    harms.extend(further);
    harms.extend(by_finding.into_iter().flatten());
    harms
}

/// The harms behind one finding, the gravest first. There is at least one.
pub fn harms_of_finding(run: FinishedRun<'_>, finding: &Finding) -> Vec<Harm> {
    let expected = expectation_of_finding(run.scenario, finding);
    let is_of_moment = match expected {
        _ if finding.at_ns >= run.scenario.until.as_nanos().min(run.summary.sim_ns) => false,
        Some(Expectation::Eventually { of: Some(_), .. }) => true,
        Some(_) => finding.facts.expectation.as_ref().is_some_and(|it| it.check.is_some()),
        // The time limit of a recovery counts from the last fault, whichever that is.
        None => finding.kind == FindingKind::Safety,
    };
    let slack_ns = is_of_moment.then(|| slack_ns(run));

    let mut harms = expected.map(|it| harms_behind(run, finding, it, slack_ns)).unwrap_or_default();
    if harms.is_empty() {
        let harm = Harm { at_ns: counted_until_ns(run, finding), ..Harm::of_finding(finding, slack_ns) };
        harms.push(harm.shown_at(shown_ns(run.summary, finding, expected)));
    }
    // A drawn expectation holds only after all earlier steps, so it would fail without them on a correct server too.
    let check = finding.facts.expectation.as_ref().and_then(|it| it.check.as_ref());
    let entry = check.or(finding.facts.entry.as_ref()).and_then(|id| run.scenario.entry(id));
    let is_expected = expected.is_some() || finding.id == REPLY_ID || check.is_some();
    let is_drawn = is_expected && entry.map_or(run.scenario.draws_everything(), |it| it.origin.is_drawn());
    let may_need_entry = is_expected && !expected.is_some_and(is_only_a_limit);
    for harm in &mut harms {
        harm.is_testable = !is_drawn && finding.facts.verdict != Some(Verdict::Unknown);
        if may_need_entry {
            let missed = finding.clone();
            harm.is_met = Some(Box::new(move |other| meets(other, &missed)));
        }
    }
    harms
}

/// Whether an expectation only limits something bad, so that no fault and no action can be needed to meet it.
fn is_only_a_limit(expected: &Expectation) -> bool {
    match expected {
        Expectation::Never { .. }
        | Expectation::Availability { .. }
        | Expectation::Answered { .. }
        | Expectation::ServedAgain { .. } => true,
        Expectation::Event { count, .. }
        | Expectation::Seen { count, .. }
        | Expectation::StaleReads { count, .. }
        | Expectation::LostAcknowledgedWrites(LostWrites { count, .. }) => count.at_least == 0,
        Expectation::LongestOutage { limits, .. } | Expectation::TimeDown { limits, .. } => {
            limits.0.at_least.is_none()
        }
        Expectation::Linearizable(is_wanted) => *is_wanted,
        _ => false,
    }
}

/// Whether a run has judged and met the expectation that this finding of another run has missed.
fn meets(run: &Summary, missed: &Finding) -> bool {
    let is_same = |it: &Finding| {
        it.kind == FindingKind::Expectation
            && (&it.facts.expectation, &it.facts.entry) == (&missed.facts.expectation, &missed.facts.entry)
    };
    let is_unreached = |doubt: &Doubt| matches!(doubt, Doubt::UnreachedEntry(_));
    // The id of a finding is the label of its expectation, and the way in which that was missed.
    let is_open =
        |label: &str| missed.id.strip_prefix(label).is_some_and(|it| it.is_empty() || it.starts_with('-'));
    !run.findings.iter().any(is_same)
        && !run.unchecked.iter().any(|it| is_open(&it.id))
        && !run.judgement().doubts.iter().any(is_unreached)
}

/// The latest time at which a fault can be a cause of this finding, in ns. That is usually the finding's own time.
/// But a finding about too many events or too long outages has the time at which the limit was first exceeded, and
/// later faults may have exceeded it again. For such a finding, the whole run is searched.
fn counted_until_ns(run: FinishedRun<'_>, finding: &Finding) -> u64 {
    let is_of_whole_run = finding.facts.expectation.as_ref().is_some_and(|it| it.check.is_none());
    let is_limit = expectation_of_finding(run.scenario, finding).is_some_and(|it| {
        it.events().is_some()
            || matches!(
                it,
                Expectation::LongestOutage { .. }
                    | Expectation::TimeDown { .. }
                    | Expectation::ServedAgain { .. }
            )
    });
    if is_of_whole_run && is_limit { run.summary.sim_ns } else { finding.at_ns }
}

/// The losses, outages or events by which an expectation was missed; none if it is not about single ones.
fn harms_behind(
    run: FinishedRun<'_>,
    finding: &Finding,
    expected: &Expectation,
    slack_ns: Option<u64>,
) -> Vec<Harm> {
    let summary = run.summary;
    if let Some((filter, Count::NONE)) = expected.events() {
        let mut story = StoryFilter::default();
        let until_ns = counted_until_ns(run, finding);
        let is_forbidden =
            |it: &&Record| story.keeps(it) && it.at_ns <= until_ns && is_meant(&filter, it, summary);
        return summary.records.iter().filter(is_forbidden).map(|it| Harm::of_event(run, it)).collect();
    }
    match *expected {
        Expectation::LostAcknowledgedWrites(wanted) if has_lost_too_much(summary, wanted) => {
            let mut harms = if wanted.counts_data_set() { Harm::of_lost_keys(run) } else { Vec::new() };
            harms.extend(Harm::of_lost_writes(run, wanted));
            harms
        }
        Expectation::Eventually { state, .. } | Expectation::Now { state, .. }
            if matches!(state, State::ClusterOk | State::SlotsCovered) =>
        {
            let end_ns = slack_ns.map(|it| finding.at_ns + it);
            let shards = shards_down_at(summary, finding.at_ns).into_iter();
            shards.map(|shard| Harm { end_ns, ..Harm::of_deadline(finding, shard) }).collect()
        }
        Expectation::LongestOutage { limits, writes }
            if limits.0.at_least.is_none() && slack_ns.is_none() =>
        {
            long_outages(
                summary,
                limits.counts_writes(writes),
                limits.0.at_most.map_or(0, |it| it.as_nanos()),
            )
        }
        _ => Vec::new(),
    }
}

/// The outages that are too long, the longest first. Each of them alone fails the run. Another run has the same harm if it
/// has an outage at the same time that is also too long.
fn long_outages(run: &Summary, counts_writes: bool, most_ns: u64) -> Vec<Harm> {
    fn all(run: &Summary, counts_writes: bool) -> &[Downtime] {
        if counts_writes { &run.impact.write_downtimes } else { &run.impact.downtimes }
    }
    let mut outages = Vec::from_iter(all(run, counts_writes).iter().filter(|it| it.length_ns() > most_ns));
    outages.shared_sort_by_key(|it| Reverse(it.length_ns()));

    let harm_of = |outage: &Downtime| {
        let Downtime { from_ns, until_ns, .. } = *outage;
        let is_same =
            move |it: &Downtime| it.length_ns() > most_ns && it.from_ns < until_ns && from_ns < it.until_ns;
        let kind = Harm::of_downtime(outage, counts_writes)?.kind;
        let harm =
            Harm::new(kind, until_ns, move |other| all(other, counts_writes).iter().any(is_same)).of_nodes();
        Some(harm.ending_at(until_ns.saturating_add(most_ns)).shown_at(from_ns + most_ns))
    };
    outages.into_iter().filter_map(harm_of).collect()
}

fn has_lost_too_much(run: &Summary, wanted: LostWrites) -> bool {
    let count = run.losses.iter().chain(&run.late_writes).filter(|loss| wanted.counts(loss)).count();
    let keys = if wanted.counts_data_set() { run.impact.lost_data().keys } else { 0 };
    wanted.count.at_most.is_some_and(|most| count as u64 + keys > most)
}

/// Whether a record surely matches a filter. A role such as `masters` can only be resolved during the run.
fn is_meant(filter: &EventFilter, record: &Record, run: &Summary) -> bool {
    let names = |target: &Option<Target>, name: Option<String>| match (target, name.map(Target::Node)) {
        (None, _) => true,
        (Some(Target::List(members)), Some(node)) => members.contains(&node),
        (Some(target), node) => Some(target) == node.as_ref(),
    };
    record.event.name() == filter.name
        && (filter.reason.is_none() || filter.reason.as_deref() == record.event.reason())
        && names(&filter.node, record.place.map(|it| run.names.place(it)))
        && names(&filter.about, record.event.about().map(|it| run.names.node(it)))
}
