//! The programs of the library's reference, and each call in its tables.

use std::error::Error;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use rcsim::binaries::{self, Gate, Servers};
use rcsim::prelude::*;
use rcsim::strategies::{self, Case, Coverage, Family, HostFault};
use rcsim_gateway::{Gateway, Pace, Situation, default_cluster};

type Tested = Result<(), Box<dyn Error>>;

const SECOND: Duration = Duration::from_secs(1);

const SCENARIO: &str = r#"{
  "name": "a master dies",
  "cluster": { "version": "redis-7.0", "settings": { "cluster-node-timeout": "1s" } },
  "timeline": [{ "at": "2s", "crash": "n1" }],
  "expect": [{ "eventually": "cluster-ok", "within": "5s", "of": "crash" }],
  "until": "10s",
  "end": "until"
}"#;

fn quick_cluster() -> Builder {
    Simulation::builder().setting("cluster-node-timeout", "1s")
}

#[test]
fn a_cluster_recovers_from_a_crash() -> Tested {
    let mut cluster = Simulation::builder().build()?;
    cluster.crash("n1")?;
    cluster.recovers_within(Duration::from_secs(30))?;
    Ok(())
}

#[test]
fn a_scenario_is_run_and_judged() -> Tested {
    let summary = rcsim::run(&rcsim::parse(SCENARIO)?, &Options::seeded(7));
    assert_eq!(summary.verdict, Verdict::Passed);
    assert!(rcsim::verdict_line(&summary).contains("passed"));

    // The run ends before the time limits of recovery have passed.
    let judgement = summary.judgement();
    let (open, _) = summary
        .invariant_outcomes()
        .into_iter()
        .find(|(_, outcome)| *outcome == rcsim::InvariantOutcome::NotJudged)
        .expect("an invariant is still open");
    assert!(judgement.why_unjudged(open).is_some() && judgement.attributions.is_empty());
    let mut strict = summary.clone();
    rcsim::require_judged(&mut strict);
    assert_ne!(strict.verdict, Verdict::Passed);
    Ok(())
}

#[test]
fn a_cluster_is_stepped_looked_at_and_forked() -> Tested {
    let mut cluster = quick_cluster().build()?;
    cluster.invariant("there is a master", |cluster| {
        rcsim::ensure!(cluster.masters().count() > 0, "there is none at {:?}", cluster.now());
        Ok(())
    });
    cluster.run_for(SECOND);
    assert!(cluster.step());
    {
        let world = cluster.look();
        let view = ClusterView::of(&world);
        let n1 = view.node("n1").expect("n1 runs");
        let n4 = view.node("n4").expect("n4 runs");
        assert!(view.serves_all_slots() && view.nodes().count() == 6 && view.replicas().count() == 3);
        assert!(n1.is_master() && n1.is_running() && n1.is_cluster_ok() && n4.is_replica());
        assert!(n1.owns("b") && n1.accepts_write("b") && !n1.sees_as_failed(n4));
        assert!(n1.slots().len() > 5000 && n4.slots().is_empty());
        assert!(n1.config_epoch() <= n1.current_epoch());
        assert_eq!(n4.master_name(), Some(n1.name()));
        assert_eq!((view.world().place_count(), n1.view().current_epoch()), (6, n1.current_epoch()));
    }

    assert_eq!(cluster.select("master-of:{b}")?, ["n1"]);
    cluster.crash("master-of:{b}")?;
    let mut other = cluster.fork()?;
    for fork in [&mut cluster, &mut other] {
        let has_taken_over = fork.run_until(10 * SECOND, |world| {
            ClusterView::of(world).node("n4").is_some_and(|node| node.is_master())
        });
        assert!(has_taken_over);
        fork.reaches(State::ClusterOk, 10 * SECOND)?;
    }
    assert_eq!(cluster.fingerprint(), other.fingerprint());
    assert!(cluster.records().iter().any(|record| matches!(record.event, Event::Promoted { .. })));
    assert!(cluster.findings().is_empty());
    assert!(cluster.failure("my own error").to_string().contains("my own error"));

    let outcome = cluster.finish();
    assert_eq!(outcome.verdict, Verdict::Passed);
    assert!(outcome.losses.is_empty() && outcome.ending.outages.is_empty());
    assert_ne!(other.requiring_judged().finish().verdict, Verdict::Passed);
    Ok(())
}

#[test]
fn processes_and_the_network_get_faults() -> Tested {
    let mut cluster = quick_cluster().build()?;
    cluster.stop("n4")?;
    cluster.power_off("n5")?;
    cluster.run_for(SECOND);
    cluster.restart("n4")?;
    cluster.restart_as("n5", Version::Redis74)?;
    cluster.pause("n6")?;
    cluster.partition(&["n4"])?;
    cluster.cut("n1", "n2")?;
    cluster.run_for(Span::from_millis(200));
    cluster.heal();
    cluster.act(Action::Crash(Target::Node("n6".to_owned())));
    cluster.act(Action::Pause { who: Target::Masters, length: Some(Span::from_millis(50)) });
    cluster.run_for(SECOND);
    assert_eq!(cluster.into_summary().faults.len(), 10);
    Ok(())
}

#[test]
fn clients_and_programs_talk_to_nodes() -> Tested {
    let wait = Some(Wait { replicas: 1, timeout: Span::from_millis(100) });
    let mut cluster = quick_cluster().client(ClientSpec { wait, ..ClientSpec::named("app") }).build()?;
    assert_eq!(cluster.command("n1", ["PING"])?, Some(Reply::simple("PONG")));
    assert_eq!(cluster.cli("-c -h n1 SET greeting hello", SECOND)?.shown(), "OK\n");
    let visits = cluster.run_async("shop", SECOND, |shell| async move {
        let mut node = shell.connect("n1", 6379).await.expect("n1 runs");
        node.ask(Command::new(["INCR", "{b}visits"])).await.expect("n1 answers")
    })?;
    assert_eq!(visits, Reply::Integer(1));
    let program = Program::new(|shell: Shell| {
        Box::pin(async move {
            shell.print("done");
            3
        })
    });
    assert_eq!(cluster.run_program("mine", program, SECOND).ended.map(|end| end.status), Some(3));

    let client = cluster.add_external_client("mine");
    let connection = cluster.open(client, "n1")?;
    cluster.run_for(SECOND);
    cluster.send(client, connection, Command::new(["PING"]));
    cluster.send_pipeline(client, connection, vec![Command::new(["PING"]), Command::new(["PING"])]);
    cluster.run_for(SECOND);
    let pong = Received::Reply(connection, Reply::simple("PONG"));
    assert_eq!(cluster.received(client).iter().filter(|received| **received == pong).count(), 3);

    assert!(!cluster.operations().is_empty());
    rcsim::keeps_confirmed_writes(&cluster.into_summary(), 1)?;
    Ok(())
}

fn first_case(strategy: impl Strategy<Value = Case>) -> Case {
    strategy.new_tree(&mut TestRunner::deterministic()).expect("it has cases").current()
}

#[test]
#[ignore = "slow"]
fn each_strategy_gives_a_case_that_holds() -> Tested {
    use strategies::{cases, settings, topologies, workloads};

    let timelines = [
        strategies::timelines(&[Family::Crash, Family::Cut], 1..=2).boxed(),
        strategies::swarms(&[Family::Pause, Family::Slow], 1..=2).boxed(),
        strategies::deaths(1..=1).boxed(),
        strategies::faults_at_elections(&[Family::Pause], 1..=1).boxed(),
        strategies::election_races(1..=1).boxed(),
        strategies::failover_faults().boxed(),
    ];
    let mut coverage = Coverage::default();
    for timeline in timelines {
        let case = first_case(cases(topologies(3..=3, 1..=2), settings(), workloads(0..=1), timeline));
        coverage.add(&strategies::hold(&case)?);
    }
    coverage.require(Covered::Failover)?;

    let host_faults = strategies::host_timelines(&["shop"], &[HostFault::Pause], 1..=1);
    let mine = Case { scenario: rcsim::parse(SCENARIO)?, seed: 1 };
    let others = [
        first_case(strategies::small()),
        first_case(strategies::nemesis()),
        first_case(strategies::everything(Version::Redis70)),
        first_case(strategies::with_faults(strategies::small(), host_faults)),
        first_case(strategies::repeatable(Just(mine))),
    ];
    for case in others {
        rcsim::parse(&case.scenario.to_json())?;
    }
    Ok(())
}

#[test]
#[ignore = "needs server binaries"]
fn nodes_run_server_binaries() -> Tested {
    let path = crate::binaries::binaries().remove(0);
    let servers = Servers::all(&path)?.node("n4", &path)?.version(Version::Redis70, &path)?;
    let mut cluster = Simulation::builder().version(Version::Redis70).build_with(&servers)?;
    cluster.crash("n1")?;
    cluster.recovers_within(Duration::from_secs(30))?;
    assert!(!cluster.server_log("n4")?.is_empty());
    assert!(cluster.binary_report().crashes.is_empty());

    let scenario = rcsim::parse(SCENARIO)?;
    Simulation::from_scenario_with(&scenario, 1, &servers)?.check_servers()?;
    assert_eq!(binaries::run(&scenario, &Options::seeded(1), &servers)?.summary.verdict, Verdict::Passed);
    assert_eq!(
        Gate::new(&scenario, &servers, &servers).require_same().seeds(1..=1).run()?.verdict,
        Verdict::Passed
    );
    strategies::hold_with(&Case { scenario, seed: 1 }, &servers).expect("the case holds");
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_real_client_library_uses_a_gateway() -> Tested {
    let cluster = rcsim_gateway::Gateway::spawn()?;
    let mut client = redis::cluster::ClusterClient::new(cluster.urls())?.get_connection()?;
    cluster.order("redis-cli -h n4 CLUSTER FAILOVER")?;
    cluster.order("until promoted")?;

    redis::cmd("SET").arg("order").arg("paid").exec(&mut client)?;
    assert_eq!((cluster.addresses().len(), cluster.node_addresses().len()), (6, 6));
    assert!(!cluster.activity()?.is_empty() && cluster.lost_writes()?.is_empty());
    let mut steps = 0;
    cluster.situation(Situation::all()[0].name, "order", |_, _| steps += 1)?;
    assert!(steps > 0);

    Gateway::open(&default_cluster(), 1, 0, Pace::times(1))?.with_bus()?;
    Ok(())
}
