//! Selects the records on which a finding is based: the start of its explanation.
//!
//! A finding states the invariant, the time and the nodes; the relevant records depend on the invariant. If an event
//! violates it, that event is the evidence. If something did not happen in time, the evidence is the last relevant
//! event at each place. Being last does not make an event a cause, so such an explanation says that the cause is unknown.

use std::collections::BTreeSet;

use rcsim_observe::invariant_guide::Evidence;
use rcsim_observe::{Event, EventKind, Finding, FindingKind, Loss, LossCause, Place, Record};
use rcsim_protocol::Gather;
use rcsim_report::sentence::{Interest, sentence};

use super::obstacles::Obstacles;
use super::{lost_writes, refusal};
use crate::causality;
use crate::node_states::RecordedRun;
use EventKind as K;

/// Maximum number of places that are examined for a finding, because the others usually show the same.
const PLACES: usize = 6;

const ONLY_RELATED: &str =
    "cause unknown: the steps below are the last events that concern this invariant at these nodes";
const NOTHING_RELATED: &str = "cause unknown: no event at these nodes is known to concern this finding";

pub(super) struct FindingEvidence {
    /// The records that show the violation.
    pub(super) records: Vec<usize>,
    /// The reasons, where the records alone do not show them.
    pub(super) remarks: Vec<String>,
    /// The remark that the records show no cause, if so.
    pub(super) unknown: Option<String>,
}

/// The evidence for a finding. If there are no events of the expected kinds, the last events at its places.
pub(super) fn of(run: RecordedRun<'_>, finding: &Finding) -> FindingEvidence {
    let before = run.records.partition_point(|record| record.at_ns <= finding.at_ns);
    // An expectation about lost writes names the places of the first loss.
    let id = match finding.kind {
        FindingKind::Expectation if finding.places.is_empty() => return of_expectation(run, finding),
        FindingKind::Expectation => "S10",
        _ => &finding.id,
    };
    let evidence = run.summary.evidence(id);
    let mut remarks = Vec::new();
    let mut records: BTreeSet<usize> = match evidence {
        Some(Evidence::Moment(kinds)) => at_the_moment(run, finding, before, kinds).into_iter().gather(),
        Some(Evidence::Last(groups)) if finding.places.is_empty() => {
            groups.iter().filter_map(|kinds| last(run, before, None, kinds)).gather()
        }
        Some(Evidence::Last(groups) | Evidence::LastInSlot(groups)) => {
            last_words(run, before, &places(run, &finding.places, finding.at_ns), groups)
        }
        Some(Evidence::LastOfShard(groups)) => {
            let shard = refusal::with_masters(run, &finding.places, before);
            last_words(run, before, &places(run, &shard, finding.at_ns), groups)
        }
        Some(Evidence::NoSuccessor) => {
            let tried = no_successor(run, finding, before);
            remarks = tried.remarks;
            tried.records.into_iter().gather()
        }
        None => BTreeSet::new(),
    };
    if finding.id == "S10" {
        let cause = first_loss(run, finding).map(|loss| loss.cause);
        remarks = lost_writes::of(run, run.losses.iter().filter(|loss| Some(loss.cause) == cause)).remarks;
    }
    let is_traced = match evidence {
        Some(Evidence::Moment(_) | Evidence::NoSuccessor) => !records.is_empty(),
        _ if id == "S10" => first_loss(run, finding).is_some_and(|loss| loss.cause != LossCause::Unknown),
        _ => false,
    };
    let is_unknown = !is_traced && finding.known_as.is_none();
    if is_unknown {
        // Some write is always the last one, so only one in the finding's own slot is shown.
        records.retain(|record| run.records[*record].event.kind() != K::KeysChanged);
        if let Some(Evidence::LastInSlot(_)) = evidence {
            records.extend(last_change_in_slot(run, finding, before));
        }
    }
    if records.is_empty() {
        records = last_of_interest(run, finding, before);
    }
    // Messages between the places were delayed or lost.
    records.extend(causality::fault_between(run, before, &finding.places, finding.at_ns));
    let unknown =
        is_unknown.then(|| if records.is_empty() { NOTHING_RELATED } else { ONLY_RELATED }.to_owned());
    FindingEvidence { records: records.into_iter().collect(), remarks, unknown }
}

/// The last change of keys at a finding's places, in the slot in which their data differ; if there is none, the last flush.
fn last_change_in_slot(run: RecordedRun<'_>, finding: &Finding, before: usize) -> Option<usize> {
    let meant = finding.facts.slot?;
    let latest = |is_wanted: &dyn Fn(&Event) -> bool| {
        run.records[..before].iter().rposition(|record| {
            is_wanted(&record.event) && record.place.is_some_and(|place| finding.places.contains(&place))
        })
    };
    latest(&|event| matches!(event, Event::KeysChanged { slot: Some(slot), .. } if *slot == meant))
        .or_else(|| latest(&|event| matches!(event, Event::KeysChanged { slot: None, gone: 1.., .. })))
}

/// A finding about lost writes has the time and the nodes of the first loss with its cause.
fn first_loss<'a>(run: RecordedRun<'a>, finding: &Finding) -> Option<&'a Loss> {
    let losses = &run.summary.losses;
    losses.iter().find(|loss| loss.noticed_ns == finding.at_ns && finding.places.contains(&loss.owner))
}

/// An expectation can ask for anything, so no event is known to bear on it.
fn of_expectation(run: RecordedRun<'_>, missed: &Finding) -> FindingEvidence {
    if let Some(application) = rcsim_report::applications::behind_finding(run.summary, missed) {
        return super::programs::evidence(run, application, missed.at_ns);
    }
    let is_earlier = |other: &&Finding| other.kind != FindingKind::Expectation && other.at_ns <= missed.at_ns;
    let next = match run.findings.iter().find(is_earlier) {
        Some(earlier) => {
let id = &earlier.id;
            format!("next: {id} was violated before, at {}; `rcsim explain --finding {id}` explains that", run.time(earlier.at_ns))
        }
        None => "next: `rcsim run -v` shows the events before it, and `rcsim explain --event NAME` why one did or did \
                 not happen"
            .to_owned(),
    };
    let unknown = "cause unknown: rcsim does not know which events this expectation depends on".to_owned();
    FindingEvidence { records: Vec::new(), remarks: vec![next], unknown: Some(unknown) }
}

fn at_the_moment(
    run: RecordedRun<'_>,
    finding: &Finding,
    before: usize,
    kinds: &[EventKind],
) -> Option<usize> {
    run.records[..before].iter().rposition(|record| {
        let is_here = record.place.is_some_and(|place| finding.places.contains(&place));
        record.at_ns == finding.at_ns && is_here && kinds.contains(&record.event.kind())
    })
}

/// The last event of each group at each place.
fn last_words(
    run: RecordedRun<'_>,
    before: usize,
    places: &[Place],
    groups: &[&[EventKind]],
) -> BTreeSet<usize> {
    let of_place = |place: &Place| {
        let place = *place;
        groups.iter().filter_map(move |kinds| last(run, before, Some(place), kinds))
    };
    places.iter().flat_map(of_place).gather()
}

/// The last event of these kinds at a place, or at any place. The first start of a process is ignored.
fn last(run: RecordedRun<'_>, before: usize, place: Option<Place>, kinds: &[EventKind]) -> Option<usize> {
    let is_end =
        |record: &Record| matches!(record.event, Event::Crashed | Event::PoweredOff | Event::Exited { .. });
    let is_first = |index: usize| {
        let earlier = &run.records[..index];
        let here = run.records[index].place;
        !earlier.iter().any(|record| record.place == here && is_end(record))
    };
    let found = run.records[..before].iter().rposition(|record| {
        (place.is_none() || record.place == place) && kinds.contains(&record.event.kind())
    })?;
    let is_told = !matches!(run.records[found].event, Event::Started { .. }) || !is_first(found);
    is_told.then_some(found)
}

/// Selects some of these places, preferring those whose process had ended.
fn places(run: RecordedRun<'_>, all: &[Place], at_ns: u64) -> Vec<Place> {
    let is_down = |place: &Place| causality::down(run, *place, at_ns).is_some();
    let (down, up): (Vec<Place>, Vec<Place>) = all.iter().copied().partition(is_down);
    down.into_iter().chain(up).take(PLACES).collect()
}

/// For each replica of a failed master: how far its election came, and what stopped it.
fn no_successor(run: RecordedRun<'_>, finding: &Finding, before: usize) -> FindingEvidence {
    let ends = &[K::Crashed, K::PoweredOff, K::Exited, K::Paused];
    let mut records: Vec<usize> =
        finding.places.iter().filter_map(|place| last(run, before, Some(*place), ends)).collect();
    let obstacles = Obstacles::of(run, &refusal::replicas(run, &finding.places, before), finding.at_ns);
    records.extend(&obstacles.records);
    let remarks = obstacles.clauses().iter().map(|it| format!("how: {it}")).collect();
    FindingEvidence { records, remarks, unknown: None }
}

/// What kept the replicas from taking over, if a finding is about a missing failover.
pub(super) fn obstacles(run: RecordedRun<'_>, finding: &Finding) -> Vec<String> {
    if !matches!(run.summary.evidence(&finding.id), Some(Evidence::NoSuccessor)) {
        return Vec::new();
    }
    let replicas = refusal::replicas(run, &finding.places, run.count_until(finding.at_ns));
    Obstacles::of(run, &replicas, finding.at_ns).clauses()
}

/// The last relevant event at each place of a finding; of the whole world if it names none.
fn last_of_interest(run: RecordedRun<'_>, finding: &Finding, before: usize) -> BTreeSet<usize> {
    let last = |is_it: &dyn Fn(&Record) -> bool| run.records[..before].iter().rposition(is_it);
    let matters = |record: &Record| {
        let is_end = matches!(record.event, Event::FaultEnded { .. } | Event::ManualFailoverEnded);
        !is_end && sentence(&record.event, &run.names, &run.faults).interest == Interest::Story
    };
    let of_place = |place: &Place| last(&|record| record.place == Some(*place) && matters(record));
    let of_places: BTreeSet<usize> = finding.places.iter().take(PLACES).filter_map(of_place).gather();
    match of_places.is_empty() {
        true => last(&|record| record.place.is_some() && matters(record)).into_iter().gather(),
        false => of_places,
    }
}
