//! Two changes to the election: one is a trade-off, and the other is unsafe.

use rcsim::prelude::*;
use rcsim::strategies::{cases_of, deaths, election_races};

/// Each master has two replicas, and a message takes up to 50 ms.
fn cluster() -> Builder {
    let latency = Distribution::Uniform(Span::from_millis(5), Span::from_millis(50));
    Simulation::builder().replicas(2).setting("cluster-node-timeout", "1s").latency(latency)
}

#[test]
#[ignore = "slow"]
fn without_a_delay_failovers_are_faster_but_votes_split() -> Result<(), PropertyError> {
    let at_once = ElectionHooks::new().delay(|candidate, _| Duration::from_secs(1) * candidate.rank);
    let comparison = Property::new(cases_of(cluster(), deaths(1..=1))).cases(64).compare(&at_once)?;
    println!("{comparison}");
    assert!(comparison.variant.median_outage() < comparison.stock.median_outage());
    assert!(comparison.variant.split_votes > comparison.stock.split_votes);
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_quorum_of_one_elects_two_masters() -> Result<(), PropertyError> {
    let races = || Property::new(cases_of(cluster(), election_races(1..=1))).cases(64);
    races().election(ElectionHooks::new().quorum(|voters, _| voters.masters / 2 + 1)).run()?;
    let report = races().election(ElectionHooks::new().quorum(|_, _| 1)).must_fail()?;
    println!("{report}");
    assert!(report.failure().is_some_and(|failure| failure.summary.findings.iter().any(|it| it.id == "S3")));
    Ok(())
}
