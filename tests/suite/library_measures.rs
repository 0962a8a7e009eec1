//! The library means by "served", "recovered" and "passed" what a report means.

use std::panic::{AssertUnwindSafe, catch_unwind};

use proptest::prelude::*;
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, cases, deaths, hold, topologies};

const ZONE_IS_CUT_OFF: &str = r#"{
  "name": "x", "cluster": { "zones": 3, "settings": { "cluster-node-timeout": "3s" } },
  "timeline": [{ "at": "1s", "partition": [["zone:a"], ["*"]], "for": "15s" }], "until": "20s"
}"#;

fn case_of(text: &str) -> Case {
    Case { scenario: rcsim::parse(text).expect("a scenario"), seed: 1 }
}

fn empty_restart() -> Case {
    case_of(
        r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "4s", "accept": ["lost-data"],
             "clients": [{ "name": "app", "rate": "20/s" }], "timeline": [{ "at": "2s", "crash": "n1", "for": "100ms" }] }"#,
    )
}

fn quick_cluster() -> Builder {
    Simulation::builder().setting("cluster-node-timeout", "1s")
}

#[test]
fn an_invariant_sees_a_zone_as_down_for_as_long_as_the_report_does() {
    let case = case_of(ZONE_IS_CUT_OFF);
    let reported_ns = hold(&case).expect("it recovers").impact.down_ns().expect("it is known");
    let bounded = |limit_ns| {
        let mut down = Duration::ZERO;
        let mut before = (Duration::ZERO, true);
        Property::new(Just(case.clone())).cases(1).invariant("time down", move |cluster| {
            if !before.1 {
                down += cluster.now() - before.0;
            }
            before = (cluster.now(), cluster.serves_all_slots());
            rcsim::ensure!(down <= Duration::from_nanos(limit_ns), "{down:?}");
            Ok(())
        })
    };
    assert!(reported_ns > 3_000_000_000);
    bounded(reported_ns).run().expect("it is no longer");
    bounded(reported_ns - 1).must_fail().expect("it is no shorter");
}

#[test]
fn the_majority_recovers_while_a_zone_is_cut_off() {
    let mut sim = Simulation::from_scenario(&case_of(ZONE_IS_CUT_OFF).scenario, 1);
    sim.run_for(Duration::from_millis(1_001));
    let took = sim.recovers_within(Duration::from_secs(10)).expect("n4 takes over");
    assert!(took > Span::from_secs(3), "{took}");
}

#[test]
fn a_master_that_is_still_shutting_down_has_not_recovered() {
    let mut sim = quick_cluster().build().expect("it is valid");
    sim.stop("n1").expect("a node");
    let took = sim.recovers_within(Duration::from_secs(10)).expect("n4 takes over");
    assert!(took > Span::from_secs(1) && took < Span::from_secs(4), "{took}");
    sim.stop("n5").expect("a node");
    assert!(sim.recovers_within(Duration::from_secs(1)).is_ok(), "a replica leaves no outage");
}

#[test]
fn a_command_that_needs_its_connection_is_refused() {
    let mut sim = quick_cluster().build().expect("it is valid");
    for words in [&["wait", "1", "100"][..], &["MULTI"], &["CLIENT", "setname", "x"], &["SELECT", "0"]] {
        assert!(matches!(sim.command("n1", words), Err(rcsim::Error::NeedsConnection { .. })), "{words:?}");
    }
    assert!(sim.command("n1", ["CLIENT", "LIST"]).is_ok());
}

#[test]
fn the_writes_of_the_tests_own_clients_are_judged() {
    for (is_program, cut_master, losses) in
        [(true, "n1", 1), (false, "n1", 1), (true, "n2", 0), (false, "n2", 0)]
    {
        let mut sim = quick_cluster().build().expect("it is valid");
        sim.cut(cut_master, &format!("replica-of:{cut_master}")).expect("nodes");
        let commands = || [Command::new(["SET", "b", "1"]), Command::new(["WAIT", "1", "50"])];
        if is_program {
            let written = sim.run_async("shop", Duration::from_secs(1), move |shell| async move {
                let mut connection = shell.connect("n1", 6379).await.expect("n1 listens");
                for command in commands() {
                    connection.ask(command).await.expect("n1 replies");
                }
            });
            written.expect("it ends");
        } else {
            let shop = sim.add_external_client("shop");
            let connection = sim.open(shop, "n1").expect("a node");
            sim.run_for(Duration::from_millis(50));
            sim.send_pipeline(shop, connection, commands().into());
            sim.run_for(Duration::from_millis(300));
        }
        sim.power_off("n1").expect("a node");
        sim.heal();
        sim.recovers_within(Duration::from_secs(10)).expect("n4 takes over");
        let summary = sim.finish();
        assert_eq!(summary.losses.len(), losses, "{is_program} {cut_master}");
        assert_eq!(rcsim::keeps_confirmed_writes(&summary, 0).is_ok(), losses == 0);
        assert_eq!(summary.best_confirmation, Some(u32::from(losses == 0)));
    }
}

#[test]
fn a_generated_case_is_checked_like_a_file() {
    let error = |name: &str, value: &str, clients: Vec<ClientSpec>| {
        let settings = Just(vec![(name.to_owned(), value.to_owned())]);
        let property = Property::new(cases(topologies(3..=3, 1..=1), settings, Just(clients), deaths(1..=1)));
        property.cases(1).run().expect_err("it is invalid").to_string()
    };
    assert!(error("cluster-node-timeot", "1s", Vec::new()).contains("RC0204"));
    assert!(error("shutdown-on-sigterm", "failover", Vec::new()).contains("RC0205"));
    let client = ClientSpec { near: Some("n99".to_owned()), ..ClientSpec::named("app") };
    assert!(error("cluster-node-timeout", "1s", vec![client]).contains("RC0201"));
}

#[test]
fn a_violation_that_the_test_has_not_looked_at_fails_it() {
    let fail_over = |builder: Builder, looks: bool| {
        let result = catch_unwind(AssertUnwindSafe(|| {
            let mut sim = builder.build().expect("it is valid");
            sim.crash("n1").expect("a node");
            sim.recovers_within(Duration::from_secs(10)).expect("n4 takes over");
            assert!(!looks || !sim.findings().is_empty());
        }));
        result.err().map(|panic| *panic.downcast::<String>().expect("a text"))
    };
    let broken = || quick_cluster().without(Rule::VoteIsDurable);
    assert!(fail_over(broken(), false).is_some_and(|message| message.contains("(S2)")));
    assert_eq!([fail_over(broken(), true), fail_over(quick_cluster(), false)], [None, None]);
}

#[test]
#[ignore = "slow"]
fn a_pass_names_its_excused_violations_and_a_property_can_refuse_them() {
    let text = r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "6s",
        "timeline": [{ "at": "2s", "pause": "n1", "for": "300ms" },
                     { "at": "2s", "command": { "node": "n6", "argv": ["CLUSTER", "FAILOVER", "FORCE"] } }] }"#;
    let excused = (1..200).find_map(|seed| {
        let case = Case { seed, ..case_of(text) };
        let summary = hold(&case).expect("it passes");
        summary.findings.iter().any(|it| it.id == "S2").then_some((case, summary))
    });
    let (case, summary) = excused.expect("a seed shows it");
    let mut coverage = strategies::Coverage::default();
    coverage.add(&summary);
    assert!(coverage.to_string().contains("; excused violations: S2 by W-"), "{coverage}");
    let report =
        Property::new(Just(case)).cases(1).refusing_known_weaknesses().must_fail().expect("it counts");
    assert!(report.failure().expect("a run").command().ends_with("--known-weaknesses fail"), "{report}");
}

#[test]
fn a_check_sees_the_finished_run() {
    assert!(!hold(&empty_restart()).expect("it passes").operations.is_empty());
    let property = || Property::new(Just(empty_restart())).cases(1);
    property().keeps_confirmed_writes(0).must_fail().expect("n1 comes back empty");
    let seen = property().check("all parts", |run| {
        rcsim::ensure!(run.longest_outage() > Duration::from_secs(2) && run.outages().count() == 1);
        rcsim::ensure!(!run.losses().is_empty() && run.operations().len() > 70);
        rcsim::ensure!(run.events().iter().any(|record| record.event.name() == "config-saved"));
        rcsim::ensure!(run.cluster().serves_all_slots());
        Ok(())
    });
    seen.run().expect("it has them");
}

#[test]
fn a_panic_is_shrunk_like_any_other_failure() {
    let property = || {
        let settings = Just(vec![("cluster-node-timeout".to_owned(), "1s".to_owned())]);
        Property::new(cases(topologies(3..=5, 1..=1), settings, Just(Vec::new()), deaths(1..=2)))
    };
    let in_invariant = property().invariant("up", |cluster| {
        assert!(cluster.serves_all_slots(), "my own words");
        Ok(())
    });
    let in_check = property().check("up", |run| {
        assert!(run.outages().count() == 0, "my own words");
        Ok(())
    });
    let in_hook = property().election(ElectionHooks::new().quorum(|_, _| panic!("my own words")));
    for property in [in_invariant, in_check, in_hook] {
        let report = property.must_fail().expect("it panics");
        let scenario = &report.case().expect("a case has failed").scenario;
        assert_eq!((scenario.cluster.masters, scenario.timeline.len()), (3, 1), "{report}");
        let text = report.to_string();
        assert!(
            text.contains("panicked at tests/suite/library_measures.rs") && text.contains("my own words"),
            "{text}"
        );
    }
}

#[test]
fn a_misspelt_node_is_not_a_node_that_is_down() {
    let property = |name: &'static str| {
        Property::new(Just(empty_restart())).cases(1).invariant("no replica", move |cluster| {
            rcsim::ensure!(cluster.node(name).is_none_or(|node| node.is_master()));
            Ok(())
        })
    };
    property("n1").run().expect("n1 stays a master");
    assert!(
        property("N1").must_fail().expect("it is misspelt").to_string().contains("there is no node \"N1\"")
    );
}

#[test]
fn some_case_must_have_something_to_check_for_each_expectation() {
    let writes = |reads: &'static [&str]| {
        let clients = prop::sample::select(reads).prop_map(|reads| {
            let reads = reads.parse().expect("a ratio");
            vec![ClientSpec { reads, rate: "5/s".parse().expect("a rate"), ..ClientSpec::named("app") }]
        });
        let settings = Just(vec![("cluster-node-timeout".to_owned(), "1s".to_owned())]);
        let calm = strategies::timelines(&[strategies::Family::Slow], 0..=0);
        Property::new(cases(topologies(3..=3, 0..=0), settings, clients, calm))
            .cases(6)
            .keeps_confirmed_writes(0)
            .run()
    };
    writes(&["100%", "0%"]).expect("some clients write");
    let error = writes(&["100%"]).expect_err("no client writes").to_string();
    assert!(
        error.starts_with("not judged: no case has tested that no acknowledged write is lost"),
        "{error}"
    );
}
