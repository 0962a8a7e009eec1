//! A harm: one value describes it, and recognises it in another run.

use std::cmp::Reverse;
use std::ops::Range;

use rcsim_observe::impact::{DownCause, Downtime, HarmKind, SearchOutcome, ShardDowntime, TestedHarm};
use rcsim_observe::{Finding, Loss, Place, Record, Summary};
use rcsim_protocol::{SharedSort, SlotSet};
use rcsim_scenario::{FaultTimes, LostWrites};

use super::FinishedRun;
use crate::thinning::{MOST_THINNING, thinning_for_losses};

const SECOND_NS: u64 = 1_000_000_000;
/// Writes that one node is found to lack within this time of each other are one loss, in ns.
const ONE_LOSS_NS: u64 = 1_500_000_000;
/// Another run has the same loss if it loses at least this fraction of it.
const LOSS_SHARE: u64 = 3;

/// Something bad that happened in a run.
pub struct Harm {
    pub(super) kind: HarmKind,
    /// What began later cannot have caused it.
    pub(super) at_ns: u64,
    /// When an experiment may end; `None` if it must run to the end.
    pub(super) end_ns: Option<u64>,
    /// The entry whose own failure it is. Every experiment keeps that entry.
    pub(super) about: Option<String>,
    /// When it can be seen best, in ns.
    pub(super) shown_ns: u64,
    pub(super) is_testable: bool,
    /// Recognises it in a run whose clients were thinned by this factor.
    pub(super) is_in: ThinnedRunTest,
    /// The greatest factor by which the clients may be thinned.
    pub(super) most_thinning: u64,
    /// If it is a missed expectation that may need a fault or an action to be met: whether another run meets that.
    pub(super) is_met: Option<RunTest>,
}

type RunTest = Box<dyn Fn(&Summary) -> bool>;
type ThinnedRunTest = Box<dyn Fn(&Summary, u64) -> bool>;

impl Harm {
    /// A harm that `is_in` recognises in a whole run, and to which nothing after `at_ns` has added.
    pub fn new(kind: HarmKind, at_ns: u64, is_in: impl Fn(&Summary) -> bool + 'static) -> Harm {
        Harm {
            kind,
            at_ns,
            end_ns: None,
            about: None,
            shown_ns: at_ns,
            is_testable: true,
            is_in: Box::new(move |run, _| is_in(run)),
            most_thinning: 1,
            is_met: None,
        }
    }

    /// What happened.
    pub const fn kind(&self) -> &HarmKind {
        &self.kind
    }

    /// The moment at which a replay shows it, in ns.
    pub const fn shown_ns(&self) -> u64 {
        self.shown_ns
    }

    /// The same harm, which a replay shows at this time.
    pub(super) fn shown_at(self, shown_ns: u64) -> Harm {
        Harm { shown_ns, ..self }
    }

    /// The same harm, if it is the failure of this timeline entry.
    #[must_use]
    pub fn of_entry(self, id: Option<String>) -> Harm {
        Harm { about: id, ..self }
    }

    /// The same harm, which is recognised without a look at the clients.
    pub(super) fn of_nodes(self) -> Harm {
        Harm { most_thinning: MOST_THINNING, ..self }
    }

    /// The same harm, which shows by this time or never.
    pub(super) fn ending_at(self, end_ns: u64) -> Harm {
        Harm { end_ns: Some(end_ns), ..self }
    }

    pub(super) fn untested(&self, seed: u64) -> TestedHarm {
        TestedHarm {
            kind: self.kind.clone(),
            at_ns: self.at_ns,
            outcome: SearchOutcome::NotTried,
            factors: Vec::new(),
            second_way: Vec::new(),
            commands: Vec::new(),
            masters: Vec::new(),
            seed,
            story: Vec::new(),
            how: Vec::new(),
        }
    }

    /// The losses among the writes that `wanted` counts, the largest first. If `wanted` allows some, the loss that exceeds
    /// that number comes before the others.
    pub fn of_lost_writes(run: FinishedRun<'_>, wanted: LostWrites) -> Vec<Harm> {
        let mut losses = Vec::from_iter(counted(run.summary, wanted));
        losses.shared_sort_by_key(|loss| (loss.owner, loss.noticed_ns));
        let is_together =
            |a: &&Loss, b: &&Loss| a.owner == b.owner && b.noticed_ns - a.noticed_ns < ONE_LOSS_NS;
        let mut groups = Vec::from_iter(losses.chunk_by(is_together));
        let mut times_ns = Vec::from_iter(losses.iter().map(|loss| loss.noticed_ns));
        times_ns.shared_sort();
        let exceeded_ns =
            wanted.count.at_most.filter(|most| *most > 0).and_then(|most| times_ns.get(most as usize));
        let exceeds = |group: &[&Loss]| group.iter().any(|loss| Some(&loss.noticed_ns) == exceeded_ns);
        groups.shared_sort_by_key(|group| (!exceeds(group), Reverse(group.len()), group[0].noticed_ns));
        groups.into_iter().map(|group| Harm::of_loss(group, wanted, slack_ns(run))).collect()
    }

    fn of_loss(losses: &[&Loss], wanted: LostWrites, slack_ns: u64) -> Harm {
        let count = losses.len() as u64;
        let Loss { owner, noticed_ns, .. } = *losses[losses.len() - 1];
        let times = || losses.iter().map(|loss| loss.acknowledged_ns);
        let first_ns = times().min().unwrap_or(0);
        let last_ns = times().max().unwrap_or(0);
        let mut nodes = Vec::from_iter(losses.iter().filter_map(|loss| loss.acknowledged_by).chain([owner]));
        nodes.shared_sort();
        nodes.dedup();
        let mut classes = Vec::from_iter(losses.iter().map(|loss| loss.cause));
        classes.shared_sort();
        let class =
            classes.chunk_by(|a, b| a == b).max_by_key(|alike| alike.len()).map_or(classes[0], |it| it[0]);

        let is_in = move |other: &Summary, thinning: u64| {
            // The writes must be as old. Any power loss costs the last second, but older writes need a further fault.
            let period = first_ns.saturating_sub(SECOND_NS)..=last_ns + SECOND_NS;
            let is_alike = |loss: &&Loss| {
                period.contains(&loss.acknowledged_ns)
                    && (nodes.contains(&loss.owner)
                        || loss.acknowledged_by.is_some_and(|it| nodes.contains(&it)))
            };
            let alike = Vec::from_iter(counted(other, wanted).filter(is_alike));
            let is_as_late = |loss: &&Loss| {
                loss.noticed_ns + slack_ns >= noticed_ns || loss.acknowledged_ns + SECOND_NS >= last_ns
            };
            alike.len() as u64 * thinning * LOSS_SHARE >= count && alike.iter().any(is_as_late)
        };
        let kind = HarmKind::LostWrites { count, owner, class, acknowledged_ns: first_ns..=last_ns };
        Harm {
            is_in: Box::new(is_in),
            most_thinning: thinning_for_losses(count),
            ..Harm::new(kind, noticed_ns, |_| false).ending_at(noticed_ns + slack_ns)
        }
    }

    /// The losses of the data set, the largest first.
    pub fn of_lost_keys(run: FinishedRun<'_>) -> Vec<Harm> {
        let mut losses = run.summary.impact.data_losses.clone();
        losses.shared_sort_by_key(|loss| Reverse(loss.count.keys));
        let harms = losses.into_iter().map(|loss| {
            let kind = HarmKind::LostKeys { count: loss.count.keys, owner: loss.master };
            // A rollout that waits for its nodes gets to the same shard at another time.
            Harm::new(kind, loss.at_ns, move |other| {
                let alike = other.impact.data_losses.iter().filter(|it| overlap(&it.slots, &loss.slots));
                alike.map(|it| it.count.keys).sum::<u64>() * LOSS_SHARE >= loss.count.keys
            })
            .of_nodes()
        });
        harms.collect()
    }

    /// Slots that were down in a period, or took no writes. Another run must have that for over half of the time.
    pub fn of_outage(slots: SlotSet, master: Option<Place>, period: Range<u64>, counts_writes: bool) -> Harm {
        let kind = HarmKind::Outage { slots: slots.clone(), master, from_ns: period.start };
        let until_ns = period.end;
        let shown_ns = period.start + ((period.end - period.start) / 2).min(SECOND_NS);
        let is_in = move |other: &Summary| {
            let all = if counts_writes { &other.impact.write_downtimes } else { &other.impact.downtimes };
            time_down(all, &slots, &period) * 2 > period.end - period.start
        };
        Harm::new(kind, until_ns, is_in).ending_at(until_ns).shown_at(shown_ns).of_nodes()
    }

    /// The part of an outage that lasted longest for a reason of its own. With `counts_writes`, it is one of the periods
    /// without writes.
    pub fn of_downtime(downtime: &Downtime, counts_writes: bool) -> Option<Harm> {
        let until_ns = |shard: &ShardDowntime| shard.until_ns.unwrap_or(downtime.until_ns);
        let rank =
            |shard: &&ShardDowntime| (shard.cause != DownCause::ClusterDown, until_ns(shard) - shard.from_ns);
        let shard = downtime.shards.iter().rev().max_by_key(rank)?;
        Some(Harm::of_outage(
            shard.slots.clone(),
            shard.master,
            shard.from_ns..until_ns(shard),
            counts_writes,
        ))
    }

    /// A deadline that was missed with these slots down. In another run they must be down for the same reason.
    pub(super) fn of_deadline(finding: &Finding, shard: &ShardDowntime) -> Harm {
        let kind =
            HarmKind::Outage { slots: shard.slots.clone(), master: shard.master, from_ns: shard.from_ns };
        let trouble = trouble_at(shard, finding.at_ns);
        let id = finding.id.clone();
        let shard = shard.clone();
        Harm::new(kind, finding.at_ns, move |other| {
            other.findings.iter().filter(|it| it.id == id).any(|missed| {
                shards_down_at(other, missed.at_ns).into_iter().any(|it| {
                    overlap(&it.slots, &shard.slots)
                        && trouble_at(it, missed.at_ns) == trouble
                        && it.from_ns <= shard.until_ns.unwrap_or(u64::MAX)
                        && shard.from_ns <= it.until_ns.unwrap_or(u64::MAX)
                })
            })
        })
        .of_nodes()
    }

    /// An event. Another run must have it at the same node, at about the same time.
    pub fn of_event(run: FinishedRun<'_>, record: &Record) -> Harm {
        let Record { at_ns, place, ref event } = *record;
        let identity = (event.kind(), event.reason(), place);
        let slack_ns = slack_ns(run);
        let is_same = move |it: &Record| {
            (it.event.kind(), it.event.reason(), it.place) == identity && it.at_ns.abs_diff(at_ns) <= slack_ns
        };
        Harm::new(HarmKind::Event(record.clone()), at_ns, move |other| other.records.iter().any(is_same))
            .ending_at(at_ns + slack_ns)
    }

    /// A finding. Another run must have it at one of the same nodes, and within `slack_ns` of its time if that is given.
    pub(super) fn of_finding(finding: &Finding, slack_ns: Option<u64>) -> Harm {
        let original = finding.clone();
        let is_same = move |it: &Finding| {
            it.id == original.id
                && it.known_as == original.known_as
                && it.facts.entry == original.facts.entry
                && (original.places.is_empty()
                    || it.places.iter().any(|place| original.places.contains(place)))
                && slack_ns.is_none_or(|slack_ns| it.at_ns.abs_diff(original.at_ns) <= slack_ns)
        };
        let kind = HarmKind::Finding(finding.id.clone());
        let harm = Harm::new(kind, finding.at_ns, move |other| other.findings.iter().any(&is_same));
        Harm { end_ns: slack_ns.map(|it| finding.at_ns + it), ..harm }.of_entry(finding.facts.entry.clone())
    }
}

/// By how much the same harm may come earlier or later with another seed: a node timeout, and an election.
pub(super) fn slack_ns(run: FinishedRun<'_>) -> u64 {
    // No run is this long, and sums with it cannot overflow.
    FaultTimes::of(run.scenario).timeout_ms.saturating_mul(1_000_000).min(u64::MAX / 8) + SECOND_NS
}

/// The shards that are down at a time. Those that merely answer CLUSTERDOWN are left out if there are others.
pub(super) fn shards_down_at(run: &Summary, at_ns: u64) -> Vec<&ShardDowntime> {
    let shards = run.impact.downtimes.iter().flat_map(|it| &it.shards);
    let mut down =
        Vec::from_iter(shards.filter(|it| (it.from_ns..=it.until_ns.unwrap_or(u64::MAX)).contains(&at_ns)));
    if down.iter().any(|it| trouble_at(it, at_ns) != DownCause::ClusterDown) {
        down.retain(|it| trouble_at(it, at_ns) != DownCause::ClusterDown);
    }
    down
}

fn trouble_at(shard: &ShardDowntime, at_ns: u64) -> DownCause {
    shard
        .later_causes
        .iter()
        .rfind(|(from_ns, ..)| *from_ns <= at_ns)
        .map_or(shard.cause, |(.., cause)| *cause)
}

fn counted(run: &Summary, wanted: LostWrites) -> impl Iterator<Item = &Loss> {
    run.losses.iter().chain(&run.late_writes).filter(move |loss| wanted.counts(loss))
}

fn overlap(one: &SlotSet, other: &SlotSet) -> bool {
    !one.intersection(other).is_empty()
}

/// For how much of a period some of these slots were down, in ns.
fn time_down(downtimes: &[Downtime], slots: &SlotSet, period: &Range<u64>) -> u64 {
    let mut total_ns = 0;
    let mut counted_ns = period.start;
    for shard in downtimes.iter().flat_map(|it| &it.shards).filter(|it| overlap(&it.slots, slots)) {
        // Runs end at different times, and what is down at the end would stay down.
        let until_ns = shard.until_ns.unwrap_or(period.end).min(period.end);
        total_ns += until_ns.saturating_sub(shard.from_ns.max(counted_ns));
        counted_ns = counted_ns.max(until_ns);
    }
    total_ns
}
