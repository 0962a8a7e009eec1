//! A test's hooks replace three decisions of the election, and nothing else.

use rcsim::prelude::*;
use rcsim::strategies::{cases_of, deaths};

/// A run in which n1 dies, and one of its two replicas may take over.
fn failover(version: Version, hooks: Option<ElectionHooks>) -> Summary {
    let mut builder =
        Simulation::builder().version(version).replicas(2).setting("cluster-node-timeout", "1s");
    builder =
        builder.client(ClientSpec { rate: "10/s".parse().expect("a rate"), ..ClientSpec::named("app") });
    let mut sim = hooks.into_iter().fold(builder, Builder::election).build().expect("it is valid");
    sim.run_for(Duration::from_secs(2));
    sim.crash("n1").expect("a node");
    sim.run_for(Duration::from_secs(8));
    sim.finish()
}

fn first_ns(summary: &Summary, event: &str) -> Option<u64> {
    summary.records.iter().find(|record| record.event.name() == event).map(|record| record.at_ns)
}

#[test]
fn hooks_that_return_the_stock_decisions_change_no_run() {
    let stock = ElectionHooks::new()
        .delay(|candidate, _| candidate.stock_delay)
        .quorum(|voters, _| voters.stock_quorum)
        .vote(|request, _| request.stock_grants);
    for version in [Version::Redis70, Version::Valkey91] {
        let hooked = failover(version, Some(stock.clone()));
        assert_eq!(hooked.fingerprint, failover(version, None).fingerprint);
        let is_replaced = |it: &&rcsim::Unjudged| it.reason.starts_with("a hook replaces");
        let replaced =
            Vec::from_iter(hooked.judgement().unjudged.iter().filter(is_replaced).map(|it| &it.id));
        assert_eq!(replaced, ["S1", "S4", "S6", "S24", "S33", "S35"]);
    }
}

#[test]
fn the_best_replica_of_valkey_does_not_skip_a_hooks_delay() {
    let late = ElectionHooks::new().delay(|candidate, random| {
        Duration::from_secs(2 + u64::from(candidate.rank)) + Duration::from_millis(random.below(100).into())
    });
    let run = failover(Version::Valkey91, Some(late.clone()));
    let waited_ns = first_ns(&run, "election-started")
        .zip(first_ns(&run, "election-scheduled"))
        .map(|(to, from)| to - from);
    assert!(waited_ns.is_some_and(|ns| (1_000_000_000..3_300_000_000).contains(&ns)), "{waited_ns:?}");
    assert_eq!(run.fingerprint, failover(Version::Valkey91, Some(late)).fingerprint);
}

#[test]
fn a_voter_records_that_its_hook_has_refused() {
    let run = failover(Version::Redis70, Some(ElectionHooks::new().vote(|_, _| false)));
    let is_by_hook =
        |it: &Record| matches!(it.event, Event::VoteDenied { why: rcsim::types::VoteDenied::Hook, .. });
    assert!(run.records.iter().any(is_by_hook));
    assert_eq!(first_ns(&run, "promoted"), None);
}

#[test]
fn a_saved_case_with_hooks_is_refused_and_names_its_test() {
    let cluster = Simulation::builder().setting("cluster-node-timeout", "1s");
    let never = ElectionHooks::new().quorum(|voters, _| voters.masters);
    let property = Property::new(cases_of(cluster, deaths(1..=1))).cases(1).election(never);
    let report =
        property.recovers_within(Duration::from_secs(4)).must_fail().expect("a dead master cannot vote");
    let failure = report.failure().expect("a run");
    assert!(!failure.command().starts_with("rcsim run"), "{report}");
    let saved = std::fs::read_to_string(failure.file.as_ref().expect("it is saved")).expect("it is there");
    let refusal = rcsim::parse(&saved).expect_err("it needs the hooks").to_string();
    assert!(refusal.contains("Rust test election_hooks::a_saved_case_with_hooks_is_refused"), "{refusal}");
}
