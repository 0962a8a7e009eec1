//! Finds the harm that a run leaves behind. The author of a scenario has that harm, whoever is to blame for it.

use rcsim_observe::impact::{DownCause, Downtime};
use rcsim_observe::{FaultLedger, Finding, FindingKind, Impact, LastingOutage};
use rcsim_scenario::{ActionKind, Scenario};

use super::is_expected;

/// The outage that lasts to the end of the run, or that lasted until rcsim ended a fault which the scenario never ends.
///
/// A generated scenario has none: it searches for unknown bugs, and nobody runs that cluster. Nor has an exercise, whose
/// goals alone say what should happen.
pub(crate) fn lasting_outage(
    plan: &Scenario,
    faults: &[FaultLedger],
    impact: &Impact,
) -> Option<LastingOutage> {
    if plan.is_generated() || plan.exercise.is_some() {
        return None;
    }
    let is_endless = |index: &usize| {
        plan.entry(&faults[*index].id).is_some_and(|entry| {
            entry.kind().is_fault() && entry.kind() != ActionKind::Stop && entry.action.length().is_none()
        })
    };
    let healed_ns = if impact.healed_faults.iter().any(is_endless) { impact.healed_ns } else { None };
    let is_lasting =
        |it: &&Downtime| !it.has_ended || healed_ns.is_some_and(|ns| it.from_ns < ns && ns <= it.until_ns);
    let find = |downtimes: &[Downtime], is_of_writes| {
        let &Downtime { from_ns, until_ns, has_ended, .. } = downtimes.iter().rfind(is_lasting)?;
        Some(LastingOutage { from_ns, until_ns, is_of_writes, is_healed: has_ended })
    };
    find(&impact.downtimes, false).or_else(|| find(&impact.write_downtimes, true))
}

/// Takes the excuse of a known weakness from the crashes of servers, and from the findings that belong to an outage which
/// the scenario does not expect. A delay that has ended cannot be the reason why an outage continues.
pub(crate) fn mark_lasting_findings(
    plan: &Scenario,
    findings: &mut [Finding],
    unexpected: Option<&LastingOutage>,
    impact: &Impact,
) {
    if plan.is_generated() {
        return;
    }
    let open_shards = impact.write_downtimes.iter().flat_map(Downtime::open_shards);
    let dead = open_shards.map(|shard| shard.last_cause()).filter(|it| it.1 == DownCause::ProcessDown);
    let masters = Vec::from_iter(dead.filter_map(|it| it.0));
    // A scenario that expects the cluster not to recover expects the outage.
    let is_stated = findings.iter().any(|it| it.kind == FindingKind::Liveness && is_expected(plan, it));
    let unexpected = if is_stated { None } else { unexpected };
    for finding in findings.iter_mut().filter(|finding| finding.known_as.is_some()) {
        // Such a master may have refused to start, for example.
        let is_at_master = finding.places.iter().any(|place| masters.contains(place));
        let is_of_outage = unexpected.is_some_and(|outage| {
            !outage.is_healed
                && !finding.facts.has_ended
                && finding.at_ns >= outage.from_ns
                && (finding.kind == FindingKind::Liveness || is_at_master)
        });
        finding.facts.is_lasting = is_of_outage || finding.facts.crash.is_some();
    }
}
