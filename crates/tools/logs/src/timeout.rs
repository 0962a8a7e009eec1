//! The node timeout: no log has it, but a node that died was marked as failed some time later, which depends on it.

use rcsim_protocol::SharedSort;

use crate::fault::{Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::isolation::{Isolation, TO_MINORITY, lost_others_ms};
use crate::outage::NodeOutage;

/// From the end of a process to the first FAIL, and to the first PFAIL: hundredths of the node timeout, medians of real clusters.
pub(crate) const TO_FAIL: i64 = 143;
pub(crate) const TO_PFAIL: i64 = 110;
/// What people configure, in ms.
const USUAL_MS: [i64; 16] = [
    500, 1_000, 1_500, 2_000, 2_500, 3_000, 4_000, 5_000, 7_000, 8_000, 10_000, 15_000, 20_000, 30_000,
    45_000, 60_000,
];
/// The default of the servers.
pub(crate) const DEFAULT_MS: i64 = 15_000;

/// The node timeout that explains how long it took to notice the deaths of processes; `None` if none was noticed.
pub(crate) fn inferred(faults: &[Fault], outages: &[NodeOutage], isolations: &[Isolation]) -> Option<i64> {
    let mut guesses = Vec::new();
    let mut most_ms = i64::MAX;
    for fault in faults.iter().filter(|fault| fault.within_ms == 0) {
        if !matches!(fault.kind, FaultKind::Crash | FaultKind::Stop) {
            continue;
        }
        let node = fault.nodes[0];
        let Some(outage) =
            outages.iter().find(|outage| outage.subject == node && outage.failed_ms > fault.at_ms)
        else {
            continue;
        };
        // Without a majority no FAIL can follow, however long that takes.
        if isolations.iter().any(|isolation| (fault.at_ms..outage.failed_ms).contains(&isolation.since_ms)) {
            continue;
        }
        let until_fail_ms = outage.failed_ms - fault.at_ms;
        most_ms = most_ms.min(until_fail_ms);
        guesses.push(match outage.suspected_ms.filter(|at_ms| *at_ms > fault.at_ms) {
            Some(suspected_ms) => (suspected_ms - fault.at_ms) * 100 / TO_PFAIL,
            None => until_fail_ms * 100 / TO_FAIL,
        });
    }
    guesses.shared_sort();
    let guess = *guesses.get(guesses.len() / 2)?;
    // Most clusters have one of two values, and FAIL comes after one to two node timeouts.
    let common = [DEFAULT_MS, 5_000].into_iter().find(|common| (*common..common * 8 / 5).contains(&most_ms));
    (most_ms >= USUAL_MS[0] && guess <= 2 * 60_000).then(|| common.unwrap_or(usual(guess, most_ms)))
}

/// A node timeout that the logs allow, if none follows from them: a node was alive when it last wrote something, and took longer
/// than the node timeout to be missed.
/// `None` if the logs allow any.
pub(crate) fn assumed(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    isolations: &[Isolation],
) -> Option<i64> {
    // The first PFAIL and the first FAIL are a third of it apart.
    let mut gaps: Vec<i64> = outages
        .iter()
        .filter_map(|outage| Some((outage.failed_ms - outage.suspected_ms?) * 100 / (TO_FAIL - TO_PFAIL)))
        .collect();
    gaps.shared_sort();
    let gap = gaps.get(gaps.len() / 2).copied();
    let silences = outages.iter().filter_map(|outage| {
        let member = &incident.members[outage.subject];
        let last_ms = member.last_line_before(lost_others_ms(member, outage.failed_ms) - 100)?;
        Some((outage.failed_ms - last_ms) * 100 / TO_FAIL)
    });
    let silences = silences.chain(isolations.iter().filter_map(|isolation| {
        let last_ms = incident.members[isolation.node].last_line_before(isolation.since_ms - 100)?;
        Some((isolation.since_ms - last_ms) * 100 / TO_MINORITY)
    }));
    match silences.filter(|silence| *silence > 300).min() {
        // The node was not lost right after its last line.
        Some(most_ms) if most_ms < DEFAULT_MS => {
            let guess = most_ms * 6 / 10;
            Some(usual(gap.map_or(guess, |gap| (gap + guess) / 2), most_ms))
        }
        most_ms => gap.map(|gap| usual(gap, most_ms.unwrap_or(i64::MAX))),
    }
}

/// Of the usual values the one whose relation to a guess is closest to 1.
pub(crate) fn usual(guess: i64, most_ms: i64) -> i64 {
    let distance = |usual: &i64| (usual.max(&guess) * 1000) / (*usual.min(&guess)).max(1);
    USUAL_MS.into_iter().filter(|usual| *usual <= most_ms).min_by_key(distance).unwrap_or(USUAL_MS[0])
}
