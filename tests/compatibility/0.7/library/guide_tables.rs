//! The fragments of the guide to property tests, and each call in its tables.

use rcsim::prelude::*;
use rcsim::strategies::{self, Family, Handover, cases_of};

fn my_cluster() -> Builder {
    Simulation::builder().zones(3).redis_conf("cluster-node-timeout 1000\nappendonly yes\n")
}

fn writing() -> Builder {
    let timeout = Span::from_secs(2);
    let rate = "50/s".parse().expect("a rate");
    let client =
        ClientSpec { rate, wait_aof: Some(WaitAof { replicas: 1, timeout }), ..ClientSpec::named("app") };
    my_cluster().version(Version::Redis8).client(client)
}

#[test]
#[ignore = "slow"]
fn each_claim_of_one_line_holds() -> Result<(), PropertyError> {
    let upgrade = strategies::rolling_upgrades(Version::Valkey91, Handover::Failover);
    let reshard = strategies::interrupted_reshards(&[Family::Failover]);
    let power = strategies::timelines(&[Family::PowerOff, Family::Isolate], 1..=1);
    let properties = [
        Property::new(cases_of(writing().version(Version::Valkey90), upgrade)).keeps_confirmed_writes(0),
        Property::new(cases_of(writing(), reshard)).keeps_confirmed_writes(0),
        Property::new(cases_of(writing(), strategies::isolated_masters(1..=1))).loses_at_most(1_000),
        Property::new(cases_of(writing(), power)).keeps_fsynced_writes(2),
    ];
    properties.into_iter().try_for_each(|property| property.cases(1).jobs(1).run())
}

#[test]
#[ignore = "slow"]
fn a_check_sees_the_finished_run() -> Result<(), PropertyError> {
    let property = Property::new(cases_of(writing(), strategies::deaths(1..=1))).cases(1);
    let property = property.check("no key is duplicated", |run| {
        rcsim::ensure!(run.duplicated_keys().is_empty(), "{:?} exist twice", run.duplicated_keys());
        assert_eq!(run.outages().max(), Some(run.longest_outage()));
        assert!(run.losses().iter().all(|loss| !format!("{} {:?}", loss.key, loss.cause).is_empty()));
        assert!(!run.operations().is_empty() && !run.events().is_empty());
        assert!(run.cluster().nodes().all(|node| !node.has_key("no client writes this")));
        assert_eq!(run.summary().failovers.len(), 1);
        Ok(())
    });
    property.run()
}

#[test]
#[ignore = "slow"]
fn hooks_that_repeat_the_stock_election_change_no_figure() -> Result<(), PropertyError> {
    let hooks = ElectionHooks::new()
        .delay(|candidate, _| {
            _ = (candidate.rank, candidate.offset, candidate.node_timeout);
            candidate.stock_delay
        })
        .quorum(|voters, random| voters.stock_quorum.min(voters.masters) + random.below(1))
        .vote(|request, _| {
            _ = (request.epoch, request.current_epoch, request.last_vote_epoch);
            _ = (request.offset, request.best_offset, request.has_master_failed, request.is_forced);
            request.stock_grants
        });
    let property = Property::new(cases_of(my_cluster(), strategies::deaths(1..=1))).cases(2);
    let comparison = property.compare(&hooks)?;
    assert_eq!(comparison.variant.split_votes, comparison.stock.split_votes);
    assert!(my_cluster().election(hooks).build().is_ok());
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_twin_without_a_safeguard_fails() -> Result<(), PropertyError> {
    super::failover::recovery().without(Rule::DownSinceIsNoted).must_fail().map(drop)
}
