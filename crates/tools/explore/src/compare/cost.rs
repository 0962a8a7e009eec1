//! What a comparison keeps of the [`Impact`] and the verdict of one run.
//!
//! Times and requests count up to the final heal, so all combinations are measured over the same period.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use rcsim_observe::impact::{Downtime, FaultImpact, FaultOutcome, Impact, KeyCount};
use rcsim_observe::{ActionKind, FindingKind, Harm, Summary, Verdict};
use rcsim_report::VerdictText;
use rcsim_report::answer::{TimeDown, has_degraded_links};
use rcsim_report::applications;
use rcsim_report::verdict::{Warning, WarningKind};
use rcsim_runner::{Options, REPLY_ID, excuse};
use rcsim_scenario::{Entry, Scenario, Span};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::damage::key_count_to_json;
use crate::stored::{INVALID, OrDefault, StoredKeyCount};

/// A fault that kills no process and ends within this time is a stall, for which a failover is needless. It is the default node
/// timeout, so a cluster without tuning rides such a fault out.
const LONGEST_STALL: Span = Span::from_secs(15);
/// A fault with more targets is described without them.
const MOST_TARGETS: usize = 3;
/// The first word of the problem that an expectation was missed.
const MISSES: &str = "misses";

/// The cost of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "StoredRunCost")]
pub(super) struct RunCost {
    /// The missed expectations and violated invariants, each as a predicate: `violates S11`.
    pub(super) problems: BTreeSet<String>,
    /// Why the run did not pass although it has no such problem.
    pub(super) inconclusive: Option<String>,
    /// The time in which some slot was down, in µs; `None` if that cannot be told.
    pub(super) down_us: Option<u64>,
    /// The same for the time in which some slot took no write, which includes `down_us`.
    pub(super) no_writes_us: Option<u64>,
    /// Whether rcsim ended a fault, because the scenario was over.
    pub(super) was_healed: bool,
    /// Whether an outage lasted until the scenario ended, or some slots were never served.
    pub(super) stays_down: bool,
    /// Whether links were slow or lossy, which the time down may not show.
    pub(super) has_degraded_links: bool,
    pub(super) served: u64,
    pub(super) due: u64,
    /// Whether all lost writes would have been noticed.
    pub(super) knows_losses: bool,
    /// What the data set has lost; `None` without one, and in the results of earlier releases.
    pub(super) lost_data: Option<KeyCount>,
    /// `None` if that cannot be told.
    pub(super) evicted: Option<KeyCount>,
    pub(super) has_competing_elections: bool,
    pub(super) warnings: BTreeSet<WarningKind>,
    /// Whether the user's programs ran, and none of them met a fault.
    pub(super) is_untested: bool,
    pub(super) faults: Vec<FaultCost>,
}

/// The cost of one execution of a fault. `None` stands for a figure that is not known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredFaultCost")]
pub(super) struct FaultCost {
    /// The same in all runs: the id of its entry, or for a fault of the nemesis its kind.
    pub(super) id: String,
    /// Its kind and its targets: `crash n2`.
    pub(super) says: Option<String>,
    pub(super) down_us: Option<u64>,
    pub(super) not_served: Option<u64>,
    pub(super) lost: Option<u64>,
    /// Keys of the data set.
    pub(super) lost_keys: Option<u64>,
    /// Whether the figures include what another fault did.
    pub(super) overlaps: bool,
    pub(super) outcome: FaultGrade,
}

/// How the cluster came through a fault, from the best to the worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FaultGrade {
    #[default]
    StayedUp,
    /// Reads were always served, but writes were not.
    NoWrites,
    /// A stall ended, and no replica had taken over.
    RiddenOut,
    /// No replica took over from a master that was gone for longer, or the time down cannot be told.
    NoFailover,
    Failover,
    /// A replica replaced a master that had only stalled.
    Needless,
    /// The outage lasted until the scenario ended.
    StillDown,
}

impl FaultGrade {
    const ALL: [FaultGrade; 7] = [
        FaultGrade::StayedUp,
        FaultGrade::NoWrites,
        FaultGrade::RiddenOut,
        FaultGrade::NoFailover,
        FaultGrade::Failover,
        FaultGrade::Needless,
        FaultGrade::StillDown,
    ];

    /// The word in files and JSON.
    pub(super) const fn word(self) -> &'static str {
        match self {
            FaultGrade::StayedUp => FaultOutcome::StayedUp.word(),
            FaultGrade::RiddenOut => FaultOutcome::RiddenOut.word(),
            FaultGrade::NoWrites => "no-writes",
            FaultGrade::NoFailover => "no-failover",
            FaultGrade::Failover => FaultOutcome::Failover.word(),
            FaultGrade::Needless => "needless-failover",
            FaultGrade::StillDown => FaultOutcome::StillDown.word(),
        }
    }
}

impl RunCost {
    /// The cost of a finished run of this plan.
    pub(super) fn of(run: &Summary, plan: &Scenario, options: &Options) -> RunCost {
        let impact = &run.impact;
        let problems = problems(run, plan, options);
        let is_inconclusive = run.verdict != Verdict::Passed && problems.is_empty();
        let reason = || VerdictText::of(run).reason;
        let down = TimeDown::of(run);
        let facts = RunFacts::of(run, plan);
        RunCost {
            inconclusive: is_inconclusive.then(reason),
            problems,
            down_us: facts.time_us(&impact.downtimes, 0..u64::MAX, run),
            no_writes_us: facts.time_us(&impact.write_downtimes, 0..u64::MAX, run),
            was_healed: !impact.healed_faults.is_empty(),
            stays_down: impact.is_still_down()
                || facts.healed_outage_ns.is_some()
                || down == TimeDown::NeverServed,
            has_degraded_links: has_degraded_links(run),
            served: impact.requests.served,
            due: impact.requests.due(),
            knows_losses: !impact.may_hide_lost_writes(),
            lost_data: impact.has_data_set.then(|| impact.lost_data()),
            evicted: impact.evicted_keys(),
            has_competing_elections: impact.competing_elections.is_some(),
            warnings: Warning::all_of(run).iter().map(|it| it.kind).collect(),
            is_untested: applications::untested(run).is_some(),
            faults: faults(run, &facts),
        }
    }

    pub(super) fn misses_an_expectation(&self) -> bool {
        self.problems.iter().any(|problem| problem.starts_with(MISSES))
    }

    pub(super) fn to_json(&self) -> Value {
        let fault = |it: &FaultCost| {
            let figures =
                json!([it.id, it.says, it.down_us, it.not_served, it.lost, it.overlaps, it.outcome.word()]);
            figures
                .as_array()
                .into_iter()
                .flatten()
                .cloned()
                .chain(it.lost_keys.map(Value::from))
                .collect::<Value>()
        };
        let mut json = json!({
            "problems": self.problems,
            "inconclusive": self.inconclusive,
            "down_us": self.down_us,
            "no_writes_us": self.no_writes_us,
            "healed": self.no_writes_us.map(|_| self.was_healed),
            "stays_down": self.stays_down,
            "degraded_links": self.has_degraded_links,
            "served": self.served,
            "due": self.due,
            "knows_losses": self.knows_losses,
            "faults": self.faults.iter().map(fault).collect::<Vec<_>>(),
        });
        for (key, count) in [("lost_data", self.lost_data), ("evicted", self.evicted)] {
            if let Some(count) = count {
                json[key] = key_count_to_json(count);
            }
        }
        if self.has_competing_elections {
            json["competing_elections"] = true.into();
        }
        if !self.warnings.is_empty() {
            json["warnings"] = self.warnings.iter().map(|kind| kind.name()).collect();
        }
        if self.is_untested {
            json["met_no_fault"] = true.into();
        }
        json
    }
}

/// What all faults of a run share. Finding it again for each fault would cost the square of their number.
struct RunFacts<'a> {
    entries: BTreeMap<&'a str, &'a Entry>,
    knows_time_down: bool,
    healed_outage_ns: Option<u64>,
}

impl<'a> RunFacts<'a> {
    fn of(run: &Summary, plan: &'a Scenario) -> RunFacts<'a> {
        RunFacts {
            entries: plan.entries_by_id(),
            knows_time_down: TimeDown::of(run).ns().is_some(),
            healed_outage_ns: healed_outage_ns(&run.impact),
        }
    }

    fn planned_length(&self, id: &str) -> Option<Span> {
        self.entries.get(id)?.action.length()
    }

    /// How much of a period before the final heal these downtimes cover; `None` if that cannot be told.
    fn time_us(&self, downtimes: &[Downtime], period: Range<u64>, run: &Summary) -> Option<u64> {
        let end_ns = period.end.min(run.impact.healed_ns.unwrap_or(u64::MAX));
        self.knows_time_down.then(|| Downtime::time_within(downtimes, period.start..end_ns) / 1_000)
    }
}

impl FaultCost {
    fn of(fault: &FaultImpact, run: &Summary, facts: &RunFacts<'_>) -> FaultCost {
        let impact = &run.impact;
        let ledger = &run.faults[fault.fault];
        let length = facts.planned_length(&ledger.id);
        let is_stall = stall_ns(fault, run, facts).is_some();
        let was_healed =
            facts.healed_outage_ns.is_some_and(|ns| (fault.from_ns..=fault.until_ns).contains(&ns));
        let is_random = facts.entries.get(ledger.id.as_str()).is_some_and(|entry| entry.origin.is_drawn());
        let labels = ledger.overall().labels();
        let targets = if labels.len() > MOST_TARGETS { String::new() } else { labels.join(", ") };
        FaultCost {
            id: if is_random { format!("random {}", ledger.word()) } else { ledger.id.clone() },
            says: (!is_random).then(|| {
                let length = length.map(|length| format!(" for {length}")).unwrap_or_default();
                format!("{} {targets}", ledger.word()).trim_end().to_owned() + &length
            }),
            down_us: facts.time_us(&impact.downtimes, fault.from_ns..fault.until_ns, run),
            not_served: (impact.requests.due() > 0).then_some(fault.not_served),
            lost: (impact.requests.due() > 0 && !impact.may_hide_lost_writes()).then_some(fault.lost_writes),
            lost_keys: impact.has_data_set.then_some(fault.lost_keys),
            overlaps: fault.overlaps,
            outcome: match fault.outcome {
                _ if was_healed => FaultGrade::StillDown,
                FaultOutcome::StayedUp if fault.without_writes_ns > Some(0) => FaultGrade::NoWrites,
                FaultOutcome::StayedUp => FaultGrade::StayedUp,
                FaultOutcome::RiddenOut if is_stall => FaultGrade::RiddenOut,
                FaultOutcome::Failover => FaultGrade::Failover,
                FaultOutcome::StillDown => FaultGrade::StillDown,
                FaultOutcome::RiddenOut | FaultOutcome::Unknown => FaultGrade::NoFailover,
            },
        }
    }
}

/// How long a fault lasted, if it was a stall. One that only the final heal has ended is judged by its `for`.
fn stall_ns(fault: &FaultImpact, run: &Summary, facts: &RunFacts<'_>) -> Option<u64> {
    let ledger = &run.faults[fault.fault];
    let kind = ledger.kind?;
    if kind.harm()? == Harm::KillsProcess || kind == ActionKind::Stop {
        return None;
    }
    let healed_ns = run.impact.healed_ns.unwrap_or(u64::MAX);
    let length_ns = match fault.ended_ns.filter(|ended_ns| *ended_ns < healed_ns) {
        Some(ended_ns) => ended_ns - fault.from_ns,
        None => facts.planned_length(&ledger.id)?.as_nanos(),
    };
    (length_ns <= LONGEST_STALL.as_nanos()).then_some(length_ns)
}

/// A failover is needless if all faults that overlap are stalls. It counts once, for the longest of them.
fn mark_needless(costs: &mut [FaultCost], run: &Summary, facts: &RunFacts<'_>) {
    let mut groups = Vec::<Vec<(usize, Option<u64>)>>::new();
    let mut covered_ns = 0;
    for (index, fault) in run.impact.faults.iter().enumerate() {
        let member = (index, stall_ns(fault, run, facts));
        match groups.last_mut() {
            Some(group) if fault.from_ns < covered_ns => group.push(member),
            _ => groups.push(vec![member]),
        }
        covered_ns = covered_ns.max(fault.until_ns);
    }
    for group in groups.into_iter().filter(|group| group.iter().all(|(_, stall)| stall.is_some())) {
        let replaced = group.into_iter().filter(|(index, _)| costs[*index].outcome == FaultGrade::Failover);
        let longest = replaced.max_by_key(|(_, stall)| *stall);
        if let Some((index, _)) = longest {
            costs[index].outcome = FaultGrade::Needless;
        }
    }
}

/// The steps of a rollout overlap each other. If the run has no other fault, they are one fault with the cost of the run.
fn faults(run: &Summary, facts: &RunFacts<'_>) -> Vec<FaultCost> {
    let impact = &run.impact;
    let mut steps: Vec<FaultCost> =
        impact.faults.iter().map(|fault| FaultCost::of(fault, run, facts)).collect();
    mark_needless(&mut steps, run, facts);
    // Drawn faults are grouped by their kind instead, because their ids differ from seed to seed.
    let ledgers = || impact.faults.iter().map(|fault| &run.faults[fault.fault]);
    let has_all = |rollout: &&str| ledgers().all(|it| !it.is_drawn && it.rollout() == Some(rollout));
    let rollout = ledgers().next().and_then(|it| it.rollout()).filter(has_all);
    let Some((rollout, first)) = rollout.zip(steps.first()) else { return steps };
    vec![FaultCost {
        id: rollout.to_owned(),
        says: Some(rollout.to_owned()),
        down_us: facts.time_us(&impact.downtimes, 0..u64::MAX, run),
        not_served: first.not_served.map(|_| impact.requests.not_served()),
        lost: first.lost.map(|_| run.clients.lost_acknowledged),
        lost_keys: first.lost_keys.map(|_| impact.lost_data().keys),
        overlaps: false,
        outcome: steps.iter().map(|step| step.outcome).max().unwrap_or_default(),
    }]
}

/// The time of the final heal, if slots were down until then. Without the heal they might have stayed down.
fn healed_outage_ns(impact: &Impact) -> Option<u64> {
    impact
        .healed_ns
        .filter(|ns| impact.downtimes.iter().any(|down| down.from_ns < *ns && *ns <= down.until_ns))
}

fn problems(run: &Summary, plan: &Scenario, options: &Options) -> BTreeSet<String> {
    let missed = run
        .expectations
        .iter()
        .filter(|it| it.held() == Some(false))
        .map(|it| format!("{MISSES} \"{}\"", it.text));
    let counting = run.findings.iter().filter(|finding| excuse(plan, options, finding).is_none());
    let found = counting.filter_map(|finding| match finding.kind {
        FindingKind::Expectation if applications::behind_finding(run, finding).is_some() => None,
        FindingKind::Expectation => (finding.id == REPLY_ID).then(|| "gets an unexpected reply".to_owned()),
        FindingKind::Safety | FindingKind::Liveness => Some(format!("violates {}", finding.id)),
    });
    missed.chain(found).collect()
}

/// The stored form of a [`RunCost`].
#[derive(Deserialize)]
struct StoredRunCost {
    problems: OrDefault<Vec<String>>,
    inconclusive: Option<String>,
    down_us: Option<u64>,
    no_writes_us: Option<u64>,
    healed: OrDefault<bool>,
    stays_down: bool,
    degraded_links: OrDefault<bool>,
    served: u64,
    due: u64,
    knows_losses: bool,
    lost_data: Option<StoredKeyCount>,
    evicted: Option<StoredKeyCount>,
    competing_elections: OrDefault<bool>,
    warnings: OrDefault<Vec<String>>,
    met_no_fault: OrDefault<bool>,
    faults: Vec<FaultCost>,
}

impl From<StoredRunCost> for RunCost {
    fn from(stored: StoredRunCost) -> RunCost {
        RunCost {
            problems: stored.problems.0.into_iter().collect(),
            inconclusive: stored.inconclusive,
            down_us: stored.down_us,
            no_writes_us: stored.no_writes_us,
            was_healed: stored.healed.0,
            stays_down: stored.stays_down,
            has_degraded_links: stored.degraded_links.0,
            served: stored.served,
            due: stored.due,
            knows_losses: stored.knows_losses,
            lost_data: stored.lost_data.map(KeyCount::from),
            evicted: stored.evicted.map(KeyCount::from),
            has_competing_elections: stored.competing_elections.0,
            warnings: stored.warnings.0.iter().filter_map(|name| WarningKind::named(name)).collect(),
            is_untested: stored.met_no_fault.0,
            faults: stored.faults,
        }
    }
}

/// The stored form of a [`FaultCost`] is a list in this order, whose last item may be missing.
#[derive(Deserialize)]
struct StoredFaultCost {
    id: String,
    says: Option<String>,
    down_us: Option<u64>,
    not_served: Option<u64>,
    lost: Option<u64>,
    overlaps: bool,
    outcome: String,
    #[serde(default)]
    lost_keys: Option<u64>,
}

impl TryFrom<StoredFaultCost> for FaultCost {
    type Error = &'static str;

    fn try_from(stored: StoredFaultCost) -> Result<FaultCost, &'static str> {
        let StoredFaultCost { id, says, down_us, not_served, lost, overlaps, outcome, lost_keys } = stored;
        let outcome = FaultGrade::ALL.into_iter().find(|known| known.word() == outcome).ok_or(INVALID)?;
        Ok(FaultCost { id, says, down_us, not_served, lost, lost_keys, overlaps, outcome })
    }
}
