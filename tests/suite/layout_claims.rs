//! Claims about a real layout, each with a twin that fails, and the strategies that they need.

use proptest::prelude::*;
use rcsim::prelude::*;
use rcsim::strategies::{
    self, Family, Handover, cases_of, interrupted_reshards, isolated_masters, rolling_upgrades, timelines,
};

fn cluster(version: Version) -> Builder {
    Simulation::builder().version(version).setting("cluster-node-timeout", "1s").setting("appendonly", "yes")
}

fn writer() -> ClientSpec {
    ClientSpec { rate: "50/s".parse().expect("a rate"), ..ClientSpec::named("app") }
}

#[test]
#[ignore = "slow"]
fn a_rolling_upgrade_with_manual_failovers_has_no_outage() -> Result<(), PropertyError> {
    let upgrade = |handover| {
        let faults = rolling_upgrades(Version::Valkey91, handover);
        let property = Property::new(cases_of(cluster(Version::Redis72).client(writer()), faults)).cases(4);
        property.keeps_confirmed_writes(0).recovers_within(Duration::from_millis(200)).check(
            "upgraded",
            |run| {
                rcsim::ensure!(run.events().iter().filter(|it| it.event.name() == "started").count() == 6);
                Ok(())
            },
        )
    };
    upgrade(Handover::Failover).needs(Covered::Failover).run()?;
    let report = upgrade(Handover::None).must_fail()?;
    assert!(report.to_string().contains("outage"), "{report}");
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_reshard_survives_a_manual_failover_only_where_replicas_know_of_it() -> Result<(), PropertyError> {
    let reshard = |version| {
        let cases = cases_of(cluster(version).client(writer()), interrupted_reshards(&[Family::Failover]));
        Property::new(cases).cases(8).needs(Covered::Failover).check("one copy of each key", |run| {
            rcsim::ensure!(run.duplicated_keys().is_empty(), "{:?} exist twice", run.duplicated_keys());
            rcsim::ensure!(run.losses().is_empty(), "{} writes are lost", run.losses().len());
            Ok(())
        })
    };
    reshard(Version::Valkey91).run()?;
    reshard(Version::Redis70).must_fail().map(drop)
}

#[test]
#[ignore = "slow"]
fn min_replicas_bounds_the_loss_on_an_isolated_master() -> Result<(), PropertyError> {
    let isolated = |cluster: Builder| {
        let cluster = cluster.setting("cluster-node-timeout", "10s").client(writer());
        // A third of the 25 writes a second are for this master, which refuses them after about 2 s.
        Property::new(cases_of(cluster, isolated_masters(1..=1))).cases(4).loses_at_most(35)
    };
    let guarded =
        cluster(Version::Redis70).setting("min-replicas-to-write", "1").setting("min-replicas-max-lag", "1");
    isolated(guarded).needs(Covered::LostWrite).run()?;
    isolated(cluster(Version::Redis70)).must_fail().map(drop)
}

#[test]
#[ignore = "slow"]
fn waitaof_protects_a_write_only_on_the_disks_that_it_has_counted() -> Result<(), PropertyError> {
    let fsynced = |cluster: Builder, replicas| {
        let client =
            ClientSpec { wait_aof: Some(WaitAof { replicas, timeout: Span::from_secs(2) }), ..writer() };
        let faults = timelines(&[Family::Isolate, Family::PowerOff], 1..=1);
        let cases = cases_of(cluster.client(client), faults);
        Property::new(cases).cases(24).keeps_fsynced_writes(1 + replicas)
    };
    fsynced(cluster(Version::Redis8), 1).needs(Covered::Failover).run()?;
    fsynced(cluster(Version::Valkey91).setting("appendfsync", "always"), 1).run()?;
    fsynced(cluster(Version::Redis8), 0).must_fail().map(drop)
}

#[test]
fn waitaof_delays_no_other_request() {
    let wait_aof = Some(WaitAof { replicas: 1, timeout: Span::from_secs(2) });
    let cluster = cluster(Version::Valkey91).client(ClientSpec { wait_aof, ..writer() });
    let mut sim = cluster.build().expect("it is valid");
    sim.run_for(Duration::from_secs(8));
    let requests = sim.summary().clients;
    assert!(requests.ok > 300 && requests.unknown == 0, "{requests:?}");
}

#[test]
fn a_client_outlasts_its_own_wait() {
    let confirms = |timeout| {
        // There is only one replica, so each WAIT lasts until its timeout, and then returns 1.
        let wait = Some(Wait { replicas: 2, timeout: Span::from_millis(1_500) });
        let client = ClientSpec { wait, timeout, concurrency: Some(1), ..writer() };
        let cases = cases_of(cluster(Version::Redis70).client(client), timelines(&[Family::Slow], 0..=0));
        Property::new(cases).cases(1).keeps_confirmed_writes(1).run()
    };
    confirms(None).expect("WAIT has confirmed writes");
    let error = confirms(Some(Span::from_secs(1))).expect_err("the client gives up first");
    assert!(error.to_string().contains("confirmed no write"), "{error}");
}

#[test]
fn a_server_without_waitaof_has_confirmed_nothing() {
    let client =
        ClientSpec { wait_aof: Some(WaitAof { replicas: 0, timeout: Span::from_secs(2) }), ..writer() };
    let cases = cases_of(cluster(Version::Redis70).client(client), timelines(&[Family::Slow], 0..=0));
    let property = Property::new(cases).cases(1).keeps_fsynced_writes(1);
    let error = property.must_fail().expect_err("an inconclusive case refutes nothing");
    assert!(error.to_string().contains("WAITAOF has confirmed no write"), "{error}");
}

#[test]
#[ignore = "slow"]
fn the_loss_of_a_zone_shrinks_to_a_crash_of_the_first() -> Result<(), PropertyError> {
    let cases = cases_of(cluster(Version::Redis70).zones(3), strategies::zone_losses());
    let report = Property::new(cases).recovers_within(Duration::from_millis(500)).must_fail()?;
    let text = report.case().expect("a case has failed").scenario.to_json();
    assert!(text.contains(r#""at": "2s""#) && text.contains(r#""crash": ["n1", "n6"]"#), "{text}");
    Ok(())
}

#[test]
#[should_panic = "needs a cluster with zones"]
fn a_cluster_without_zones_cannot_lose_one() {
    _ = Property::new(cases_of(cluster(Version::Redis70), strategies::zone_losses())).run();
}

#[test]
fn a_property_whose_faults_never_act_has_tested_nothing() {
    let text =
        r#"{ "name": "x", "timeline": [{ "at": "1s", "resume": "n1", "must-fire": false }], "until": "2s" }"#;
    let case = strategies::Case { scenario: rcsim::parse(text).expect("a scenario"), seed: 1 };
    let error = Property::new(Just(case)).cases(2).run().expect_err("n1 is not paused");
    assert_eq!(error.to_string(), "not judged: no fault of any case has had an effect");
}

#[test]
fn a_redis_conf_gives_the_settings_that_the_builder_does_not() {
    let conf = "cluster-node-timeout 7000\nrepl-timeout 9\n";
    let scenario = cluster(Version::Redis70).redis_conf(conf).into_scenario().expect("it is valid");
    let value =
        |name: &str| scenario.cluster.settings.iter().rfind(|it| it.0 == name).map(|it| it.1.as_str());
    assert_eq!([value("cluster-node-timeout"), value("repl-timeout")], [Some("1000"), Some("9")]);
    assert!(Simulation::builder().redis_conf("repl-timeot 9").build().is_err());
}

#[test]
#[ignore = "slow"]
fn the_default_strategies_find_the_loss_on_an_isolated_master() -> Result<(), PropertyError> {
    let isolations = timelines(&[Family::Isolate], 1..=2);
    let one_client = strategies::workloads(1..=2);
    let focused = strategies::cases(
        strategies::topologies(3..=3, 1..=1),
        strategies::settings(),
        one_client,
        isolations,
    );
    let of_failovers = cases_of(cluster(Version::Redis70).client(writer()), strategies::failover_faults());
    for cases in
        [focused.boxed(), of_failovers.boxed(), strategies::small().boxed(), strategies::nemesis().boxed()]
    {
        let property = Property::new(cases).cases(64).check("nothing is lost on an isolated master", |run| {
            rcsim::ensure!(run.losses().iter().all(|loss| loss.cause != rcsim::LossCause::IsolatedMaster));
            Ok(())
        });
        assert!(property.must_fail()?.to_string().starts_with("\"nothing is lost on an isolated master\""));
    }
    Ok(())
}
