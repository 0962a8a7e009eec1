//! The moment at which a replay shows why an expectation was missed. A total is judged at the end, when all may be well again.

use rcsim_observe::{Event, Finding, Record, Summary};
use rcsim_scenario::{Expectation, Target};

/// The moment in ns. It is the finding's own time unless the run has recorded an earlier one.
pub(super) fn shown_ns(run: &Summary, finding: &Finding, expected: Option<&Expectation>) -> u64 {
    let until_ns = finding.at_ns;
    let earlier_ns = expected.and_then(|expected| match expected {
        Expectation::Availability { client, .. } | Expectation::Answered { client, .. } => {
            let is_meant = |number| client.as_ref().is_none_or(|name| run.names.client(number) == *name);
            let failures =
                run.client_failures.iter().filter(|it| it.first_ns <= until_ns && is_meant(it.client));
            failures.max_by_key(|it| it.count).map(|it| it.first_ns.midpoint(it.last_ns))
        }
        Expectation::StaleReads { .. } => run.circumstances.stale_series.iter().map(|it| it.first_ns).min(),
        Expectation::Linearizable(true) => {
            run.consistency.iter().flat_map(|it| &it.broken).map(|it| it.stuck.told_ns).min()
        }
        // In the list `expect`, these findings have the time at which their limit was exceeded.
        Expectation::LongestOutage { .. } | Expectation::TimeDown { .. } if is_of_check(finding) => {
            let outages = run.impact.write_downtimes.iter().filter(|it| it.from_ns < until_ns);
            let periods = outages.map(|it| (it.from_ns, it.until_ns.min(until_ns)));
            periods
                .max_by_key(|(from_ns, until_ns)| until_ns - from_ns)
                .map(|(from_ns, until_ns)| from_ns.midpoint(until_ns))
        }
        Expectation::Role { node, .. } | Expectation::Owner { is: node, .. } => {
            last_role_change(run, node, until_ns).or_else(|| last_outage_ns(run, until_ns))
        }
        Expectation::Event { count, .. } | Expectation::Seen { count, .. } if count.at_most.is_none() => {
            last_outage_ns(run, until_ns)
        }
        _ => None,
    });
    earlier_ns.map_or(until_ns, |it| it.min(until_ns))
}

fn is_of_check(finding: &Finding) -> bool {
    finding.facts.expectation.as_ref().is_some_and(|it| it.check.is_some())
}

fn last_role_change(run: &Summary, node: &Target, until_ns: u64) -> Option<u64> {
    let Target::Node(name) = node else { return None };
    let is_change = |record: &&Record| {
        matches!(record.event, Event::Promoted { .. } | Event::Reconfigured { .. })
            && record.at_ns <= until_ns
            && record.place.is_some_and(|it| run.names.place(it) == *name)
    };
    run.records.iter().rfind(is_change).map(|it| it.at_ns)
}

/// The middle of the last outage before a time, or that time if the outage continues. A failover was missing then.
fn last_outage_ns(run: &Summary, until_ns: u64) -> Option<u64> {
    let outage = run.impact.downtimes.iter().rfind(|it| it.from_ns <= until_ns)?;
    Some(if outage.until_ns >= until_ns { until_ns } else { outage.from_ns.midpoint(outage.until_ns) })
}
