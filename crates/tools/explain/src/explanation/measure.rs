//! Recognises a harm of one run in another run, and measures it.

use std::ops::Range;
use std::sync::Arc;

use rcsim_observe::impact::{Downtime, ShardDowntime};
use rcsim_observe::{EventKind, Finding, FindingKind, Loss, LossCause, Place, Summary};
use rcsim_protocol::SlotSet;
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_report::brief::Topic;
use rcsim_report::loops::{Loop, Setback};
use rcsim_report::roles::History;
use rcsim_report::time::rounded;
use rcsim_report::verdict::Membership;

/// A rerun continues for this long after the period of an outage, so that an outage which has only just begun shows. In ns.
const MARGIN_NS: u64 = 30_000_000_000;

/// The lost writes whose cause is told.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExplainedLoss {
    pub(super) cause: LossCause,
    pub(super) acknowledged_by: Option<Place>,
    /// Whether the run has lost others for another reason. They are not measured then.
    pub(super) is_part: bool,
}

impl ExplainedLoss {
    pub(super) fn has_class_of(self, loss: &Loss) -> bool {
        use LossCause as C;
        // One replaced master loses its last writes in all of these ways.
        let is_of_failover = |cause| matches!(cause, C::ReplicationWindow | C::IsolatedMaster | C::LastWords);
        loss.cause == self.cause || is_of_failover(loss.cause) && is_of_failover(self.cause)
    }

    pub(super) fn includes(self, loss: &Loss) -> bool {
        self.has_class_of(loss) && loss.acknowledged_by == self.acknowledged_by
    }
}

/// What is measured. Periods are in ns.
#[derive(Clone, Debug)]
pub(super) enum Measure {
    LostWrites(ExplainedLoss),
    LostKeys,
    EvictedKeys,
    /// The length of the outages of these slots that overlap the period, from its start on.
    Down {
        slots: SlotSet,
        period: Range<u64>,
        counts_refused_writes: bool,
    },
    /// The requests of a client that failed for this reason, in series that overlap the period.
    Unserved {
        client: u32,
        why: Arc<str>,
        period: Range<u64>,
    },
    StaleReads,
    SlowestRequest,
    /// The rounds of a node's loop.
    Rounds(Place, Setback),
    /// The events of a kind at a node.
    Events(Place, EventKind),
    /// The node is in no cluster at the end.
    Alone(Place),
    /// The replica has no link at the end.
    Unlinked(Place),
    OpenSlots,
    /// The command or program of this entry fails.
    Failure(String),
    /// This invariant is violated at one of these nodes, or anywhere if there are none.
    Violation(String, Vec<Place>),
    /// The finding with this id, its entry, and the texts of all expectations that the original missed.
    Missed {
        id: String,
        entry: Option<String>,
        expectations: Vec<String>,
    },
}

impl Measure {
    pub(super) fn of_finding(run: &Summary, finding: &Finding) -> Measure {
        if finding.kind != FindingKind::Expectation {
            return Measure::Violation(finding.id.clone(), finding.places.clone());
        }
        let missed = run.expectations.iter().filter(|it| it.held() == Some(false));
        let entry = finding.facts.entry.clone();
        Measure::Missed {
            id: finding.id.clone(),
            entry,
            expectations: missed.map(|it| it.text.clone()).collect(),
        }
    }

    /// The amount of the harm in a run; `None` if the run cannot show whether it has any.
    pub(super) fn of(&self, run: &Summary) -> Option<u64> {
        let impact = &run.impact;
        let seen = |is_seen: bool, is_judged: bool| (is_seen || is_judged).then_some(u64::from(is_seen));
        match self {
            Measure::LostWrites(explained) => {
                let count =
                    run.losses.iter().filter(|loss| !explained.is_part || explained.includes(loss)).count();
                (count > 0 || impact.why_losses_are_unknown.is_none()).then_some(count as u64)
            }
            Measure::LostKeys => impact.lost_client_keys.map(|_| impact.lost_data().keys),
            Measure::EvictedKeys => impact.evicted_keys().map(|it| it.keys),
            Measure::Down { period, .. } | Measure::Unserved { period, .. } if run.sim_ns < period.start => {
                None
            }
            Measure::Down { slots, period, counts_refused_writes } => {
                let all = if *counts_refused_writes { &impact.write_downtimes } else { &impact.downtimes };
                impact.down_ns().map(|_| time_down(all, slots, period))
            }
            Measure::Unserved { client, why, period } => {
                let alike = run.client_failures.iter().filter(|it| it.client == *client && it.why == *why);
                Some(
                    alike
                        .filter(|it| it.first_ns <= period.end && period.start <= it.last_ns)
                        .map(|it| it.count)
                        .sum(),
                )
            }
            Measure::StaleReads => Some(run.clients.stale_reads),
            Measure::SlowestRequest => impact.slowest_ns(),
            Measure::Rounds(place, setback) => {
                let same = Loop::all(History { summary: run, roles: None })
                    .into_iter()
                    .find(|it| it.place == *place && it.setback == *setback);
                Some(same.map_or(0, |it| it.rounds.len() as u64))
            }
            Measure::Events(place, kind) => Some(
                run.records.iter().filter(|it| it.place == Some(*place) && it.event.kind() == *kind).count()
                    as u64,
            ),
            Measure::Alone(place) => seen(Membership::of(run).alone.contains(place), true),
            Measure::Unlinked(place) => seen(Membership::of(run).unlinked.contains(place), true),
            Measure::OpenSlots => seen(!impact.open_slots.is_empty(), true),
            Measure::Failure(id) => seen(
                impact.failed_operations.iter().any(|it| it.entry.as_ref() == Some(id)),
                run.faults.iter().any(|it| it.id == *id && !it.executions.is_empty()),
            ),
            Measure::Violation(id, places) => {
                let is_there =
                    |it: &Finding| places.is_empty() || it.places.iter().any(|it| places.contains(it));
                seen(
                    run.findings.iter().any(|it| it.id == *id && is_there(it)),
                    run.judgement().why_unjudged(id).is_none(),
                )
            }
            Measure::Missed { id, entry, expectations } => {
                let is_same = |it: &Finding| it.id == *id && it.facts.entry == *entry;
                let is_met = |text: &String| {
                    run.expectations.iter().any(|it| it.text == *text && it.held() == Some(true))
                };
                seen(run.findings.iter().any(is_same), expectations.iter().all(is_met))
            }
        }
    }

    /// Whether a run with another seed has the same harm, of which the original has this amount; `None` if it cannot tell.
    pub(super) fn recurs(&self, run: &Summary, amount: u64) -> Option<bool> {
        let found = self.of(run)?;
        Some(match self {
            Measure::LostWrites(explained) => {
                run.losses.iter().chain(&run.late_writes).any(|loss| explained.includes(loss))
            }
            // Any other fault may cost a few requests or milliseconds at that time.
            _ => found > amount / 4,
        })
    }

    /// The harm for a heading.
    pub(super) fn topic(&self) -> Topic {
        let words = match self {
            Measure::LostWrites(..) => return Topic::LostWrites,
            Measure::Down { counts_refused_writes: false, .. } => return Topic::Outage,
            Measure::Failure(id) => return Topic::Other(format!("the failure of {id}")),
            Measure::Violation(id, _) => return Topic::Other(format!("the violation of {id}")),
            Measure::LostKeys => "the lost keys",
            Measure::EvictedKeys => "the evictions",
            Measure::Down { .. } => "the refused writes",
            Measure::Unserved { .. } => "the failed requests",
            Measure::StaleReads => "the stale reads",
            Measure::SlowestRequest => "the slow requests",
            Measure::Rounds(..) => "the loop",
            Measure::OpenSlots => "the open slots",
            Measure::Events(_, EventKind::ManualFailoverTimedOut) => "the failed manual failover",
            Measure::Events(_, EventKind::Promoted) => "the failover",
            Measure::Events(_, kind) => return Topic::Other(format!("the event `{}`", kind.name())),
            Measure::Alone(_) => "the node outside of the cluster",
            Measure::Unlinked(_) => "the missing replication link",
            Measure::Missed { .. } => "the missed expectation",
        };
        Topic::Other(words.to_owned())
    }

    /// The least reduction of an amount that counts. The time until FAIL varies by a third with the phase of the pings.
    pub(super) fn noise(&self, amount: u64) -> u64 {
        amount.div_ceil(if matches!(self, Measure::Down { .. }) { 3 } else { 10 })
    }

    /// The time at which a rerun may end, if it need not run to the end.
    pub(super) fn end_ns(&self) -> Option<u64> {
        if let Measure::Down { period, .. } = self { Some(period.end + MARGIN_NS) } else { None }
    }

    /// Whether the harm is the failure of this entry, which therefore is no suspect.
    pub(super) fn is_about(&self, entry: &str) -> bool {
        matches!(self, Measure::Failure(id) | Measure::Missed { entry: Some(id), .. } if id == entry)
    }

    /// An amount with its unit.
    pub(super) fn in_words(&self, amount: u64) -> String {
        let unit = match self {
            Measure::Down { .. } | Measure::SlowestRequest => return rounded(amount),
            Measure::StaleReads => "read",
            Measure::LostWrites(..) => "write",
            Measure::LostKeys | Measure::EvictedKeys => "key",
            Measure::Unserved { .. } => "request",
            _ => "time",
        };
        counted_with_commas(amount, unit)
    }
}

fn time_down(downtimes: &[Downtime], slots: &SlotSet, period: &Range<u64>) -> u64 {
    let mut total_ns = 0;
    let mut counted_ns = period.start;
    for downtime in downtimes.iter().filter(|it| it.from_ns <= period.end) {
        let is_meant =
            |it: &&ShardDowntime| it.from_ns <= period.end && !it.slots.intersection(slots).is_empty();
        for shard in downtime.shards.iter().filter(is_meant) {
            // Runs end at different times, and what is down at the end would stay down.
            let until_ns = shard.until_ns.unwrap_or(period.end);
            total_ns += until_ns.saturating_sub(shard.from_ns.max(counted_ns));
            counted_ns = counted_ns.max(until_ns);
        }
    }
    total_ns
}
