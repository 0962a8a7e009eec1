//! Finds the harms of a run, ranks them, and gives the cause of each in a line or two.
//!
//! | Module | Contents |
//! |---|---|
//! | `losses`, `outages`, `refused_writes`, `clients`, `nodes`, `operations` | each finds one kind of harm |
//! | `refusals` | why a running master refused requests |
//! | `takeover` | why a master was replaced late, or not at all |
//! | `links` | why a replica had no replication link |
//! | `silence` | why a node did not answer |
//! | `quotes` | faults and settings with their values |

mod clients;
pub(super) mod links;
mod losses;
mod nodes;
mod operations;
mod outages;
pub(super) mod quotes;
mod refusals;
mod refused_writes;
pub(super) mod silence;
mod takeover;

use std::cmp::Reverse;

use rcsim_observe::{EventKind, Finding, FindingKind, Loss, Place};
use rcsim_protocol::{Gather, SharedSort};
use rcsim_report::attributions;
use rcsim_report::brief::Topic;

use super::cause::Cause;
use super::experiments::{Experiments, Harm};
use super::measure::Measure;
use super::mechanism::{Link, Mechanism};
use crate::node_states::RecordedRun;
pub(super) use nodes::why_living_master_was_replaced;

pub(super) const SECOND_NS: u64 = 1_000_000_000;
/// The number of lesser harms that an explanation mentions.
const OTHERS_SHOWN: usize = 3;

/// The invariants about outages, failovers, replication links and restarts. Other findings may merely coincide with one.
const ABOUT_INCIDENTS: [&str; 7] = ["L1", "L2", "L4", "L7", "L11", "L13", "S15"];
/// The invariant about the data of an elected replica.
const ABOUT_SUCCESSORS: &str = "S11";

/// How bad a harm is, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    /// An outage of less than a second, a broken link, slow requests.
    Hiccup,
    /// A node was replaced, restarted or fully synced, or keys were evicted.
    Disturbance,
    /// Requests were not served, for no longer than a failover takes; or an operation failed.
    Interruption,
    /// The last writes of a dead master were lost, as in any failover under load.
    LastWrites,
    /// A loop, a node outside of the cluster, an operation that got stuck halfway, or evictions after an import or a
    /// change of `maxmemory`.
    Stuck,
    /// Requests were not served, and no ordinary failover ended that.
    Outage,
    /// Other acknowledged writes were lost.
    Loss,
    /// Keys of the data set were lost.
    DataLoss,
}

/// Something bad that happened, with its causes.
#[derive(Clone, Debug)]
pub(super) struct Incident {
    severity: Severity,
    /// Its period, in ns. Of equally severe incidents the longest is the worst.
    from_ns: u64,
    until_ns: u64,
    /// The nodes that it happened to.
    places: Vec<Place>,
    /// What happened, as a clause.
    pub(super) effect: String,
    /// How a rerun shows it.
    measure: Measure,
    /// What began it, the most important first.
    causes: Vec<Cause>,
    /// Why it lasted as long as it did.
    duration: Option<Cause>,
    /// What a finding says, which follows the causes.
    pub(super) statement: Vec<String>,
    /// Further remarks.
    details: Vec<String>,
    /// The records that show the effect.
    records: Vec<usize>,
    /// The expectation that it broke.
    pub(super) expectation: Option<Measure>,
}

impl Incident {
    /// The incidents of a run, the worst first.
    pub(super) fn all(run: RecordedRun<'_>) -> Vec<Incident> {
        let mut all = Vec::from_iter(losses::of_keys(run));
        all.extend(losses::of_writes(run, &run.summary.losses, &|_| true));
        all.extend(outages::incidents(run));
        all.extend(clients::incident(run));
        all.extend(operations::incidents(run));
        // The failover that ended an outage is no further harm.
        let told: Vec<usize> = all
            .iter()
            .filter(|it| it.severity > Severity::Disturbance)
            .flat_map(Incident::evidence)
            .collect();
        let is_told = |it: &Incident| {
            matches!(it.measure, Measure::Events(_, EventKind::Promoted))
                && it.evidence().last().is_some_and(|it| told.contains(it))
        };
        all.splice(..0, nodes::incidents(run).into_iter().filter(|it| !is_told(it)));
        all.shared_sort_by_key(|it| Reverse((it.severity, it.until_ns.saturating_sub(it.from_ns))));
        all
    }

    fn new(severity: Severity, from_ns: u64, until_ns: u64, effect: String, measure: Measure) -> Incident {
        Incident {
            severity,
            from_ns,
            until_ns,
            places: Vec::new(),
            effect,
            measure,
            causes: Vec::new(),
            duration: None,
            statement: Vec::new(),
            details: Vec::new(),
            records: Vec::new(),
            expectation: None,
        }
    }

    /// The lost writes, explained by the largest group among those that count.
    pub(super) fn of_losses(run: RecordedRun<'_>, counts: &dyn Fn(&Loss) -> bool) -> Option<Incident> {
        let of = |all| losses::of_writes(run, all, counts);
        of(&run.summary.losses).or_else(|| of(&run.summary.late_writes))
    }

    /// The outage that was going on at a time.
    pub(super) fn of_outage_at(run: RecordedRun<'_>, at_ns: u64) -> Option<Incident> {
        outages::at(run, at_ns)
    }

    /// The outage after the fault that cost the most requests, or else the worst incident in which some were not served.
    pub(super) fn of_failed_requests(run: RecordedRun<'_>) -> Option<Incident> {
        let is_meant = |it: &Incident| matches!(it.measure, Measure::Down { .. } | Measure::Unserved { .. });
        outages::costliest(run).or_else(|| Incident::all(run).into_iter().find(is_meant))
    }

    /// Adds the cause of a loop that went on during this incident, because that is what kept it from ending.
    pub(super) fn add_loop(&mut self, others: &[Incident]) {
        let is_meant = |other: &&Incident| {
            matches!(other.measure, Measure::Rounds(..))
                && other.from_ns <= self.until_ns
                && self.from_ns <= other.until_ns
        };
        if let Some(found) = others.iter().find(is_meant) {
            let cause = Cause::new(found.effect.clone(), []).join(": ", found.causes.first().cloned());
            self.causes.insert(self.causes.len().min(1), cause);
        }
    }

    /// Reads of old data: from a replica that lags, or else from a master that has lost writes.
    pub(super) fn of_stale_reads(run: RecordedRun<'_>) -> Option<Incident> {
        clients::stale_reads(run).or_else(|| losses::of_writes(run, &run.summary.losses, &|_| true))
    }

    /// Whether both are about the same harm.
    pub(super) fn is_same(&self, other: &Incident) -> bool {
        std::mem::discriminant(&self.measure) == std::mem::discriminant(&other.measure)
            && (self.is_of_writes() || self.until_ns == other.until_ns)
    }

    pub(super) fn topic(&self) -> Topic {
        self.measure.topic()
    }

    /// The links of its main cause, and of the reason for its length.
    pub(super) fn mechanism(&self) -> Mechanism {
        Mechanism(self.causes.first().into_iter().chain(&self.duration).flat_map(Cause::links).gather())
    }

    /// A finding as an incident. It has the causes of the incident that it is about, or else the event of its known weakness.
    pub(super) fn of_finding(run: RecordedRun<'_>, finding: &Finding, behind: Option<Incident>) -> Incident {
        let measure = Measure::of_finding(&run, finding);
        match behind {
            Some(it) => Incident {
                measure,
                until_ns: finding.at_ns,
                details: [vec![it.effect.clone()], it.details].concat(),
                ..it
            },
            None => {
                let event = finding.attribution.as_ref().map(|it| {
                    Cause::new(
                        attributions::in_words(&run, &it.cause),
                        run.records.iter().position(|record| *record == it.cause),
                    )
                });
                let incident = Incident::new(
                    Severity::Stuck,
                    finding.at_ns,
                    finding.at_ns,
                    finding.text.clone(),
                    measure,
                );
                Incident { causes: event.into_iter().collect(), ..incident }
            }
        }
    }

    /// What the experiments look for.
    pub(super) fn harm(&self) -> Harm {
        let is_of_whole_run = matches!(
            self.measure,
            Measure::LostWrites(..) | Measure::LostKeys | Measure::StaleReads | Measure::SlowestRequest
        );
        let links = self.mechanism().0;
        let has_beaten_failover =
            links.contains(&Link::RestartWithoutData) && !links.contains(&Link::PromotionWithoutWrites);
        Harm {
            measure: self.measure.clone(),
            until_ns: if is_of_whole_run { u64::MAX } else { self.until_ns },
            expectation: self.expectation.clone(),
            restarted_master: if has_beaten_failover { self.places.first().copied() } else { None },
        }
    }

    /// Whether a finding is about this incident.
    pub(super) fn is_behind(&self, finding: &Finding) -> bool {
        if self.is_loss() {
            return finding.id == ABOUT_SUCCESSORS
                && finding.places.iter().any(|it| self.places.contains(it));
        }
        let slot = finding.facts.slot;
        let has_slot = matches!(&self.measure, Measure::Down { slots, .. } if slot.map_or(finding.places.is_empty(), |it| slots.contains(it)));
        ABOUT_INCIDENTS.contains(&finding.id.as_str())
            && !self.causes.is_empty()
            && (self.from_ns..=self.until_ns).contains(&finding.at_ns)
            && (has_slot || finding.places.iter().any(|place| self.places.contains(place)))
            && (finding.kind == FindingKind::Liveness || self.from_ns == finding.at_ns)
    }

    /// Whether it is worse than a known weakness that does not fail the run. A weakness of liveness is a harm itself, and
    /// one at the nodes that lost writes may be the cause of the loss, unless the incident tells the same.
    pub(super) fn outweighs(&self, weakness: &Finding) -> bool {
        let is_related = self.is_loss() && weakness.places.iter().any(|place| self.places.contains(place));
        weakness.kind == FindingKind::Safety
            && self.severity >= Severity::Interruption
            && (!is_related || self.is_behind(weakness))
    }

    pub(super) fn is_of_writes(&self) -> bool {
        matches!(self.measure, Measure::LostWrites(..))
    }

    fn is_loss(&self) -> bool {
        matches!(self.severity, Severity::LastWrites | Severity::Loss | Severity::DataLoss)
    }

    /// The causes that the experiments have left, each as a chain of clauses. They are added to `told`.
    pub(super) fn causes_in_words(&self, experiments: &Experiments<'_>, told: &mut Cause) -> Vec<String> {
        let bystanders = experiments.bystanders();
        let mut causes = self.causes.iter().cloned();
        let first = causes.next().unwrap_or_default().join("; ", self.duration.clone());
        let all = [experiments.complete(first)].into_iter().chain(causes);
        all.filter_map(|cause| cause.tell(told, &bystanders)).collect()
    }

    /// What follows the causes: the results of the experiments, and the details.
    pub(super) fn remarks(
        &self,
        run: RecordedRun<'_>,
        experiments: &Experiments<'_>,
        told: &mut Cause,
    ) -> Vec<String> {
        let mut remarks = experiments.remarks(told);
        if experiments.needs_no_entry() {
            remarks.extend(quotes::network(run).and_then(|network| network.tell(told, &[])));
        }
        [remarks, self.details.clone()].concat()
    }

    /// The records from which the steps go back.
    pub(super) fn evidence(&self) -> Vec<usize> {
        let of_causes = self.causes.iter().chain(&self.duration).flat_map(Cause::records);
        of_causes.chain(self.records.iter().copied()).collect()
    }

    /// A remark for each of the worst of the other incidents. A cause that `told` has in full is not repeated.
    pub(super) fn mentions(&self, others: &[Incident], told: &mut Cause) -> Vec<String> {
        let mention = |other: &Incident| {
            let cause = other.causes.first().cloned().unwrap_or_default().join("; ", other.duration.clone());
            let facts = cause
                .tell(told, &[])
                .and_then(|_| cause.tell(&mut Cause::default(), &[]))
                .map(|text| format!("; {text}"))
                .unwrap_or_default();
            format!("also: {}{facts}", other.effect)
        };
        // Hiccups are worth a word only in a run that had nothing worse.
        let is_notable =
            |other: &&Incident| other.severity > Severity::Hiccup || self.severity == Severity::Hiccup;
        others.iter().filter(is_notable).take(OTHERS_SHOWN).map(mention).collect()
    }
}
