//! The table with the cost of each fault.

use std::cmp::Reverse;

use rcsim_observe::Summary;
use rcsim_observe::impact::{FaultImpact, FaultOutcome};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, with_commas};

use crate::table::{Align, table_within};
use crate::time::{rounded, second_digits, stamp};

/// The number of faults that are listed without details.
const FAULTS_SHOWN: usize = 6;
const COLUMNS: [Align; 6] = [Align::Left, Align::Left, Align::Right, Align::Right, Align::Right, Align::Left];

/// How the cluster came through a fault, in one or two words.
pub const fn outcome_in_words(outcome: FaultOutcome) -> &'static str {
    match outcome {
        FaultOutcome::StayedUp => "stayed up",
        FaultOutcome::RiddenOut => "no failover",
        FaultOutcome::Failover => "failover",
        FaultOutcome::StillDown => "still down",
        FaultOutcome::Unknown => "unknown",
    }
}

/// The lines of the table; none if no fault had a cost, or if the answer tells all about the only one. Without
/// details, it has only the costliest faults.
pub(crate) fn fault_table(run: &Summary, has_details: bool, width: usize) -> Vec<String> {
    let all = &run.impact.faults;
    let is_told = !has_details && matches!(all.as_slice(), [only] if only.without_writes_ns > Some(0));
    if is_told || !all.iter().any(FaultImpact::has_cost) {
        return Vec::new();
    }
    let mut shown: Vec<&FaultImpact> = all.iter().collect();
    if !has_details {
        shown.shared_sort_by_key(|it| {
            Reverse((it.lost_keys, it.lost_writes, it.down_ns, it.not_served, it.failovers))
        });
        shown.truncate(FAULTS_SHOWN);
        shown.shared_sort_by_key(|it| it.from_ns);
    }
    let mut rows = vec![["fault", "at", "down", "not served", "lost", "outcome"].map(str::to_owned).to_vec()];
    rows.extend(shown.iter().map(|fault| row(fault, run)));
    let mut lines = table_within(&rows, &COLUMNS, width);
    let hidden = all.len() - shown.len();
    lines.extend((hidden > 0).then(|| format!("… {hidden} more (-v shows them)")));
    if shown.iter().any(|fault| fault.overlaps) {
        lines.push("* overlaps other faults, and includes their cost".to_owned());
    }
    lines
}

fn row(fault: &FaultImpact, run: &Summary) -> Vec<String> {
    let of_clients = |count| if run.names.clients.is_empty() { "–".to_owned() } else { with_commas(count) };
    let is_loss_known = fault.lost_writes > 0 || run.impact.why_losses_are_unknown.is_none();
    vec![
        format!("{}{}", run.faults[fault.fault].id, if fault.overlaps { " *" } else { "" }),
        stamp(fault.from_ns, second_digits(run)),
        fault.down_ns.map_or("–".to_owned(), rounded),
        of_clients(fault.not_served),
        match (fault.lost_keys, fault.lost_writes) {
            (0, writes) if is_loss_known => of_clients(writes),
            (0, _) => "–".to_owned(),
            (keys, 0) => counted_with_commas(keys, "key"),
            (keys, writes) => {
                format!("{}, {}", counted_with_commas(keys, "key"), counted_with_commas(writes, "write"))
            }
        },
        match fault.outcome {
            FaultOutcome::StayedUp if fault.without_writes_ns > Some(0) => "no writes".to_owned(),
            outcome => outcome_in_words(outcome).to_owned(),
        },
    ]
}
