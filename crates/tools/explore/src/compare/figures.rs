//! The figures of one run for a comparison.

use std::collections::BTreeSet;

use rcsim_observe::summary::{Availability, Failover, Millis};
use rcsim_observe::{BinaryReport, FailoverCause, Summary};
use serde::Deserialize;
use serde_json::{Value, json};

use super::cost::{FaultCost, FaultGrade, RunCost};
use crate::outcome::unjudged_ids;
use crate::signature::BUG;
use crate::stored::OrDefault;

/// When the stages of a failover came, in microseconds since the master was gone; `None` if they never came.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FailoverTimes {
    /// The first FAIL.
    pub fail: Option<u64>,
    /// The promotion of a replica.
    pub promoted: Option<u64>,
    /// All slots are served: every view has the new owner, and the cluster is up; or the old master is back.
    pub served: Option<u64>,
}

/// The figures of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "StoredRunFigures")]
pub struct RunFigures {
    /// Masters that a fault took away, or that were replaced.
    pub failovers: Vec<FailoverTimes>,
    /// Promotions that no fault and no operator called for.
    pub needless: u64,
    /// Acknowledged writes that were lost.
    pub lost: u64,
    /// Acknowledged writes that cannot be read at the end.
    pub unreachable: u64,
    /// How much of what each client asked for was answered.
    pub clients: Vec<Availability>,
    /// What was found, by name.
    pub findings: BTreeSet<String>,
    /// What was found and is a known weakness of Redis: `L4 as EL-05`.
    pub known_weaknesses: BTreeSet<String>,
    /// The ids of the invariants and expectations that were not judged.
    pub unjudged: BTreeSet<String>,
    /// `None` after a panic, and in the files of earlier releases.
    pub(super) cost: Option<RunCost>,
}

impl FailoverTimes {
    fn of(failover: &Failover) -> FailoverTimes {
        let micros = |at: Option<Millis>| at.map(|Millis(micros)| micros);
        let agreed = failover.slots_agreed_ms.zip(failover.cluster_ok_ms);
        FailoverTimes {
            fail: micros(failover.first_fail_ms),
            promoted: micros(failover.promoted_ms),
            served: micros(agreed.map(|(slots, state)| slots.max(state)).or(failover.back_ms)),
        }
    }
}

impl RunFigures {
    /// The figures of a finished run.
    pub fn of(run: &Summary, report: &BinaryReport) -> RunFigures {
        let is_needless = |failover: &&Failover| failover.cause == FailoverCause::Election;
        let mut findings = BTreeSet::new();
        let mut known_weaknesses = BTreeSet::new();
        for finding in &run.findings {
            match finding.known_as {
                None => findings.insert(finding.id.clone()),
                Some(weakness) => known_weaknesses.insert(format!("{} as {weakness}", finding.id)),
            };
        }
        RunFigures {
            failovers: run.failovers.iter().filter(|it| !is_needless(it)).map(FailoverTimes::of).collect(),
            needless: run.failovers.iter().filter(is_needless).count() as u64,
            lost: run.clients.lost_acknowledged,
            unreachable: run.clients.unreachable_acknowledged,
            clients: (run.names.clients.iter().zip(&run.impact.requests_by_client))
                .map(|(name, it)| Availability {
                    client: name.clone(),
                    answered: it.served,
                    operations: it.due(),
                })
                .collect(),
            findings,
            known_weaknesses,
            unjudged: run
                .judgement()
                .unjudged
                .iter()
                .map(|it| it.id.clone())
                .chain(unjudged_ids(report))
                .collect(),
            cost: None,
        }
    }

    /// Those of a run that ended in a panic.
    pub(super) fn of_bug() -> RunFigures {
        RunFigures { findings: BTreeSet::from([BUG.to_owned()]), ..RunFigures::default() }
    }

    /// Whether both can be figures of the same run. Those of an earlier release lack the cost.
    pub(super) fn agrees_with(&self, other: &RunFigures) -> bool {
        let without_cost = |run: &RunFigures| RunFigures { cost: None, ..run.clone() };
        self == other
            || (self.cost.is_none() != other.cost.is_none() && without_cost(self) == without_cost(other))
    }

    /// The cost of each fault. Earlier releases stored only the masters that were lost, in their order.
    pub(super) fn faults(&self) -> Vec<FaultCost> {
        let of_failover = |(times, number): (&FailoverTimes, u32)| FaultCost {
            id: format!("lost master {number}"),
            down_us: times.served,
            outcome: match (times.served, times.promoted) {
                (None, _) => FaultGrade::StillDown,
                (_, None) => FaultGrade::NoFailover,
                _ => FaultGrade::Failover,
            },
            ..FaultCost::default()
        };
        self.cost
            .as_ref()
            .map_or_else(|| self.failovers.iter().zip(1..).map(of_failover).collect(), |it| it.faults.clone())
    }

    /// As a line of a file has it.
    pub(super) fn to_json(&self) -> Value {
        let times = |it: &FailoverTimes| json!([it.fail, it.promoted, it.served]);
        let client = |it: &Availability| json!([it.client, it.answered, it.operations]);
        let mut object = json!({
            "failovers": self.failovers.iter().map(times).collect::<Vec<_>>(),
            "needless": self.needless,
            "lost": self.lost,
            "unreachable": self.unreachable,
            "clients": self.clients.iter().map(client).collect::<Vec<_>>(),
            "findings": self.findings,
            "known_weaknesses": self.known_weaknesses,
        });
        if !self.unjudged.is_empty() {
            object["unjudged"] = json!(self.unjudged);
        }
        if let Some(cost) = &self.cost {
            object["cost"] = cost.to_json();
        }
        object
    }
}

/// The stored form of [`RunFigures`].
#[derive(Deserialize)]
struct StoredRunFigures {
    /// Each failover is a list of its three times.
    failovers: Vec<[Option<u64>; 3]>,
    needless: u64,
    lost: u64,
    unreachable: u64,
    /// Each client is a list of its name, its answered operations and all its operations.
    clients: Vec<(String, u64, u64)>,
    findings: Vec<String>,
    known_weaknesses: Vec<String>,
    unjudged: OrDefault<Vec<String>>,
    cost: Option<RunCost>,
}

impl From<StoredRunFigures> for RunFigures {
    fn from(stored: StoredRunFigures) -> RunFigures {
        let times = |[fail, promoted, served]: [Option<u64>; 3]| FailoverTimes { fail, promoted, served };
        let client = |(client, answered, operations)| Availability { client, answered, operations };
        RunFigures {
            failovers: stored.failovers.into_iter().map(times).collect(),
            needless: stored.needless,
            lost: stored.lost,
            unreachable: stored.unreachable,
            clients: stored.clients.into_iter().map(client).collect(),
            findings: stored.findings.into_iter().collect(),
            known_weaknesses: stored.known_weaknesses.into_iter().collect(),
            unjudged: stored.unjudged.0.into_iter().collect(),
            cost: stored.cost,
        }
    }
}
