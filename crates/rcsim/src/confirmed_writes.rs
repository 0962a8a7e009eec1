//! The property that no confirmed write is lost.

use std::fmt;

use rcsim_observe::Summary;
use rcsim_protocol::phrases::counted;
use rcsim_scenario::LostWrites;

use crate::rerun;

/// A confirmed write was lost, or the run cannot tell whether one was.
#[derive(Clone, thiserror::Error)]
#[error("{0}")]
pub struct DurabilityError(String);

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for DurabilityError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

/// Checks that no write is lost for which WAIT returned at least `replicas`. With 0, every acknowledged write counts,
/// with or without WAIT.
///
/// If the summary is that of a generated case from `strategies::hold`, a loss becomes a missed expectation of the saved
/// scenario, so `rcsim run` fails on it too.
///
/// # Errors
/// Such a write was lost, or there was none to judge, or the run's losses are unknown, as they are for hosts that write to
/// server binaries.
pub fn keeps_confirmed_writes(summary: &Summary, replicas: u32) -> Result<(), DurabilityError> {
    let mut lost = summary.losses.iter().filter(|loss| loss.replicas.unwrap_or(0) >= replicas);
    let Some(first) = lost.next() else { return was_judged(summary, replicas) };
    let confirmed_by = (replicas > 0).then_some(replicas);
    rerun::report_missed_expectation(summary, LostWrites { confirmed_by, ..LostWrites::NONE });
    let wait = first.replicas.map(|count| format!(", for which WAIT returned {count}")).unwrap_or_default();
    let count = counted(1 + lost.count(), "write");
    let client = summary.names.client(first.client);
    let key = first.key.escape_debug();
    Err(DurabilityError(format!(
        "confirmed writes were lost: {count}, first one by {client} to the key {key}{wait}"
    )))
}

fn was_judged(summary: &Summary, replicas: u32) -> Result<(), DurabilityError> {
    let why = match summary.why_losses_are_unknown() {
        Some(why) => why.to_owned(),
        None if summary.best_confirmation.is_some_and(|best| best >= replicas) => return Ok(()),
        None if replicas == 0 => {
            "no write of a client was acknowledged; those of `command` and `cli` do not count".to_owned()
        }
        None => format!("WAIT never returned {replicas} or more after a write"),
    };
    Err(DurabilityError(format!("lost writes were not judged: {why}")))
}
