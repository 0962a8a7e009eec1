//! Finds the harms of a run apart from its findings, and ranks them.
//!
//! | Module | Contents |
//! |---|---|
//! | `outages` | slots that were down or took no writes, and evictions |
//! | `clients` | requests that failed, were slow or read stale data |
//! | `nodes` | loops, exits, lost membership and replication links, and needless failovers |
//! | `operations` | commands and programs that failed, and slots that were left open |

mod clients;
mod nodes;
mod operations;
mod outages;

use std::cmp::Reverse;
use std::ops::Range;

use rcsim_observe::impact::HarmKind;
use rcsim_observe::{Finding, FindingKind, LossCause, Record, Summary};
use rcsim_protocol::SharedSort;
use rcsim_report::answer::lost_data_clause;
use rcsim_report::verdict::lost_writes_in_words;
use rcsim_runner::{FinishedRun, Harm};
use rcsim_scenario::LostWrites;

use super::{Explanation, ExplanationRequest};
use crate::node_states::RecordedRun;

pub(super) const SECOND_NS: u64 = 1_000_000_000;
/// The number of lesser harms that an explanation mentions.
const OTHERS_SHOWN: usize = 3;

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

/// Something bad that happened.
pub(crate) struct Incident {
    severity: Severity,
    /// Of equally severe incidents the longest is the worst. In ns.
    length_ns: u64,
    /// What happened, as a clause.
    effect: String,
    /// What the experiments look for.
    pub(crate) harms: Vec<Harm>,
    /// Further recorded facts about it.
    details: Vec<String>,
    /// The records that show the effect.
    records: Vec<usize>,
}

impl Incident {
    /// The incidents of a run, the worst first. Both arguments are the same run.
    pub(crate) fn all(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Vec<Incident> {
        let mut all = nodes::incidents(finished, run);
        all.extend(
            [Incident::of_lost_keys(finished), Incident::of_lost_writes(finished)].into_iter().flatten(),
        );
        all.extend(outages::incidents(run));
        all.extend(clients::incident(run));
        all.extend(operations::incidents(finished, run));
        all.shared_sort_by_key(|it| Reverse((it.severity, it.length_ns)));
        all
    }

    fn new(severity: Severity, length_ns: u64, effect: String, harms: Vec<Harm>) -> Incident {
        Incident { severity, length_ns, effect, harms, details: Vec::new(), records: Vec::new() }
    }

    /// An incident of a period, which `is_in` recognises in another run.
    fn of_period(
        severity: Severity,
        period: Range<u64>,
        effect: String,
        is_in: impl Fn(&Summary) -> bool + 'static,
    ) -> Incident {
        let harm = Harm::new(HarmKind::Other("this".to_owned()), period.end, is_in);
        Incident::new(severity, period.end.saturating_sub(period.start), effect, vec![harm])
    }

    /// An incident that is one event.
    fn of_event(run: FinishedRun<'_>, severity: Severity, index: usize, effect: String) -> Incident {
        let record: &Record = &run.summary.records[index];
        Incident {
            records: vec![index],
            ..Incident::new(severity, 0, effect, vec![Harm::of_event(run, record)])
        }
    }

    fn of_lost_keys(run: FinishedRun<'_>) -> Option<Incident> {
        let effect = lost_data_clause(run.summary.impact.lost_data())?;
        Some(Incident::new(Severity::DataLoss, 0, effect, Harm::of_lost_keys(run)))
    }

    fn of_lost_writes(run: FinishedRun<'_>) -> Option<Incident> {
        let losses = &run.summary.losses;
        let is_usual = losses.iter().all(|loss| loss.cause == LossCause::ReplicationWindow);
        let severity = if is_usual { Severity::LastWrites } else { Severity::Loss };
        let effect = lost_writes_in_words(losses.len() as u64)?;
        Some(Incident::new(severity, 0, effect, Harm::of_lost_writes(run, LostWrites::NONE)))
    }

    fn with(mut self, details: impl IntoIterator<Item = String>) -> Incident {
        self.details.extend(details);
        self
    }

    pub(crate) fn is_of_writes(&self) -> bool {
        matches!(self.severity, Severity::LastWrites | Severity::Loss)
    }

    /// Whether it has cost requests, data or an operation.
    pub(crate) fn is_grave(&self) -> bool {
        self.severity >= Severity::Interruption
    }

    /// Whether it is worse than a known weakness that does not fail the run. A weakness of liveness is a harm itself.
    pub(crate) fn outweighs(&self, weakness: &Finding) -> bool {
        weakness.kind == FindingKind::Safety && self.is_grave()
    }

    /// What the records say about it, and a remark for each of the worst of the other incidents.
    pub(crate) fn explanation<'a>(&self, run: RecordedRun<'a>, others: &[Incident]) -> Explanation<'a> {
        let mut answer = match self.is_of_writes() {
            true => Explanation::of(run, ExplanationRequest::LostWrites),
            false => {
                Explanation::new(run, format!("why {}", self.effect), self.details.clone(), &self.records)
            }
        };
        // Hiccups are worth a word only in a run that had nothing worse.
        let is_notable =
            |other: &&Incident| other.severity > Severity::Hiccup || self.severity == Severity::Hiccup;
        let mentions = others.iter().filter(is_notable).take(OTHERS_SHOWN);
        answer.remarks.extend(mentions.map(|other| format!("also: {}", other.effect)));
        answer
    }
}

/// The lines of a row of the run's report.
fn row_lines(run: &Summary, label: &str) -> Vec<String> {
    rcsim_report::answer::rows(run, false)
        .into_iter()
        .filter(|row| row.label == label)
        .flat_map(|row| row.lines)
        .collect()
}
