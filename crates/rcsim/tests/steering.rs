//! Tests of [`rcsim::Simulation`].

use rcsim::Error;
use rcsim::internal::Internals;
use rcsim::prelude::*;

fn quick() -> Simulation {
    Simulation::builder().setting("cluster-node-timeout", "1000").seed(3).build().expect("legal settings")
}

fn all_ok(world: &dyn WorldView) -> bool {
    (0..world.place_count()).filter_map(|place| world.node(Place(place))).all(NodeView::state_ok)
}

#[test]
fn a_fork_goes_the_same_way_as_its_original() {
    let mut one = quick();
    one.run_for(Span::from_secs(2));
    one.crash("n2").expect("there is an n2");
    let mut other = one.clone();
    for simulation in [&mut one, &mut other] {
        simulation.run_for(Span::from_secs(5));
    }
    assert_eq!(one.fingerprint(), other.fingerprint());
    assert_eq!(one.records(), other.records());
}

#[test]
fn a_fork_is_refused_once_a_real_server_takes_part() {
    let mut cluster = quick();
    cluster.with_real_servers(|servers| servers.admit_real_servers());
    cluster.with_real_servers(|servers| servers.advance_node_clocks(1_000_000));
    assert_eq!(cluster.fork().expect("all members are simulated").fingerprint(), cluster.fingerprint());
    cluster.command("n1", ["CLUSTER", "MEET", "127.0.0.1", "8000"]).expect("there is an n1");
    cluster.run_for(Span::from_millis(500));
    let refused = cluster.fork().expect_err("n1 has dialled a real server").to_string();
    assert!(refused.ends_with("their processes cannot be copied: real-8000"), "{refused}");
    assert_eq!(cluster.clone().fingerprint(), cluster.fingerprint());
}

#[test]
fn a_fork_in_the_middle_of_a_program_forks_the_program() {
    let mut one = quick();
    let line = "--cluster reshard n1 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 20 --cluster-yes";
    let line = CommandLine::new(line).expect("no quotes");
    let terminal = "op1".to_owned();
    one.act(Action::Cli { terminal, line, typed: Vec::new(), exit: None, prints: Vec::new() });
    one.run_for(Span::from_millis(60));
    assert!(one.programs()[0].ended.is_none(), "it is at work");
    let mut other = one.clone();
    for simulation in [&mut one, &mut other] {
        simulation.run_for(Span::from_secs(5));
    }
    assert_eq!(one.programs()[0].ended.map(|end| end.status), Some(0), "{}", one.programs()[0].shown());
    assert_eq!(one.programs(), other.programs());
    assert_eq!(one.fingerprint(), other.fingerprint());
}

#[test]
fn an_operator_can_be_killed_half_way_and_fix_mends_what_it_left() {
    let mut cluster = quick();
    let line = "--cluster reshard n1 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 20 --cluster-yes";
    let line = CommandLine::new(line).expect("no quotes");
    let terminal = "op1".to_owned();
    cluster.act(Action::Cli { terminal, line, typed: Vec::new(), exit: None, prints: Vec::new() });
    let open = |world: &dyn WorldView| {
        let node = world.node(Place(0)).expect("n1 runs");
        !node.migrating().is_empty()
    };
    assert!(cluster.run_until(Span::from_secs(5), open), "it opens a slot");
    cluster.act(Action::Crash(Target::Terminal("op1".to_owned())));
    cluster.run_for(Span::from_secs(1));
    assert_eq!(cluster.programs()[0].ended.map(|end| end.status), Some(137));
    let check = cluster.cli("--cluster check n1", Span::from_secs(60)).expect("no quotes");
    assert_eq!(check.ended.map(|end| end.status), Some(1), "{}", check.shown());
    assert!(check.shown().contains("has slots in migrating state"), "{}", check.shown());
    let fix = cluster.cli("--cluster fix n1", Span::from_secs(60)).expect("no quotes");
    assert_eq!(fix.ended.map(|end| end.status), Some(0), "{}", fix.shown());
    assert!(!open(&cluster.look()));
}

#[test]
fn a_program_that_was_not_waited_for_does_not_stand_in_for_the_next() {
    let mut cluster = quick();
    let slow = cluster.cli("-h n1 -r 3 -i 5 PING", Span::from_secs(1)).expect("no quotes");
    assert_eq!(slow.ended, None);
    let other = cluster.cli("-h n1 ECHO hello", Span::from_secs(1)).expect("no quotes");
    assert_eq!(other.shown(), "hello\n");
    cluster.run_for(Span::from_secs(20));
    assert_eq!(cluster.programs()[0].ended.map(|end| end.status), Some(0), "it went on");
}

#[test]
fn a_setting_makes_a_node_load_its_data_slowly_cf_41() {
    let settings = Simulation::builder().setting("appendonly", "yes").setting("key-load-delay", "1000000");
    let mut cluster = settings.seed(3).build().expect("legal settings");
    let say = |cluster: &mut Simulation, line| {
        cluster.cli(line, Span::from_millis(100)).expect("no quotes").shown().trim_end().to_owned()
    };
    assert_eq!(say(&mut cluster, "-h n1 SET b 1"), "OK");
    cluster.crash("n1").expect("there is an n1");
    cluster.restart("n1").expect("there is an n1");
    cluster.run_for(Span::from_millis(500));
    assert!(say(&mut cluster, "-h n1 PING").contains("LOADING"));
    // The file has two commands: SELECT and SET.
    cluster.run_for(Span::from_secs(2));
    assert_eq!(say(&mut cluster, "-h n1 PING"), "PONG");
}

#[test]
fn the_links_to_and_from_a_node_can_be_killed_and_are_opened_again_cm_37() {
    let settings = Simulation::builder().setting("enable-debug-command", "yes");
    let mut cluster = settings.seed(3).build().expect("legal settings");
    let line = "-h n1 DEBUG CLUSTERLINK KILL all {id-of:n2}";
    let kill = cluster.cli(line, Span::from_secs(1)).expect("no quotes");
    assert_eq!(kill.shown(), "OK\n");
    let killed = |record: &&Record| {
        matches!(record.event, Event::LinkDown { why: rcsim_observe::reason::LinkDown::Killed, .. })
    };
    assert_eq!(cluster.records().iter().filter(killed).count(), 2);
    cluster.run_for(Span::from_secs(1));
    let links = cluster.cli("-h n1 CLUSTER LINKS", Span::from_secs(1)).expect("no quotes");
    assert_eq!(links.shown().matches("create-time").count(), 10, "{}", links.shown());
}

#[test]
fn an_unknown_host_name_fails_at_once() {
    let mut cluster = quick();
    let seeker = Program::new(|shell| {
        Box::pin(async move {
            for _ in 0..100_000 {
                if shell.connect("nowhere", 6379).await.is_ok() {
                    return 1;
                }
            }
            0
        })
    });
    let run = cluster.run_program("seeker", seeker, Span::from_secs(1));
    assert_eq!(run.ended.map(|end| end.status), Some(0));
}

#[test]
fn keys_migrate_to_a_node_that_is_known_by_its_name() {
    let mut cluster = quick();
    let set = cluster.cli("-c -h n2 SET {user}:1 x", Span::from_secs(5)).expect("no quotes");
    assert_eq!(set.shown(), "OK\n");
    let line = "--cluster reshard n3 --cluster-from {id-of:n2} --cluster-to {id-of:n3} --cluster-slots 100 --cluster-yes";
    let moved = cluster.cli(line, Span::from_secs(60)).expect("no quotes");
    assert_eq!(moved.ended.map(|end| end.status), Some(0), "{}", moved.shown());
    let there = cluster.cli("-h n3 GET {user}:1", Span::from_secs(5)).expect("no quotes");
    assert_eq!(there.shown(), "x\n", "slot 5474 is one of the first hundred of n2");
}

/// Observed with a real redis-cli: with weights that add up to 0 it wants to move more slots than there are, and
/// stops.
#[test]
fn cl_35_a_rebalance_with_weights_of_zero_moves_nothing() {
    let mut cluster = quick();
    let slots = |cluster: &Simulation| {
        let world = cluster.look();
        let count = |place| world.node(Place(place)).and_then(|node| Some(node.peer(node.me())?.slots.len()));
        [0, 1, 2].map(count)
    };
    let before = slots(&cluster);
    let line = "--cluster rebalance n1 --cluster-weight {id-of:n1}=0 {id-of:n2}=0 {id-of:n3}=0";
    let run = cluster.cli(line, Span::from_secs(60)).expect("no quotes");
    assert_eq!(run.ended.map(|end| end.status), Some(1), "{}", run.shown());
    let end = "*** Assertion failed: Reshard table != number of slots";
    assert!(run.shown().trim_end().ends_with(end), "{}", run.shown());
    assert_eq!(slots(&cluster), before);
}

#[test]
fn stepping_and_looking_change_nothing() {
    let mut stepped = quick();
    let mut run = quick();
    run.run_for(Span::from_secs(3));
    assert!(!stepped.run_until(Span::from_secs(3), |world| !all_ok(world)));
    assert_eq!((stepped.now(), stepped.fingerprint()), (run.now(), run.fingerprint()));
}

#[test]
fn a_fault_method_does_the_same_as_the_scenario_key_of_its_name() {
    type Method = fn(&mut Simulation) -> Result<(), rcsim::Error>;
    let methods: [(&str, Method); 7] = [
        (r#""crash": "n1""#, |cluster| cluster.crash("n1")),
        (r#""stop": "n1""#, |cluster| cluster.stop("n1")),
        (r#""power-off": "n1""#, |cluster| cluster.power_off("n1")),
        (r#""pause": "n1""#, |cluster| cluster.pause("n1")),
        (r#""partition": [["n1"], ["*"]]"#, |cluster| cluster.partition(&["n1"])),
        (r#""partition": [["n1"], ["*"]]"#, |cluster| cluster.partition(&["n1"])),
        (r#""cut": { "from": "n1", "to": "n2" }"#, |cluster| cluster.cut("n1", "n2")),
    ];
    for (entry, method) in methods {
        let text = format!(r#"{{ "name": "x", "timeline": [{{ "at": "1s", {entry} }}] }}"#);
        let mut by_key = quick();
        let mut by_method = quick();
        by_key.act(rcsim::parse(&text).expect(entry).timeline.remove(0).action);
        method(&mut by_method).expect("the nodes exist");
        by_key.run_for(Span::from_secs(2));
        by_method.run_for(Span::from_secs(2));
        assert_eq!(by_method.fingerprint(), by_key.fingerprint(), "{entry}");
    }
}

#[test]
fn an_isolated_master_stops_serving_and_is_replaced_and_follows_after_the_heal() {
    let mut cluster = quick();
    cluster.run_for(Span::from_secs(2));
    cluster.partition(&["n1"]).expect("there is an n1");
    let n1 = cluster.place("n1").expect("there is an n1");
    let refuses = |world: &dyn WorldView| world.node(n1).is_some_and(|node| !node.state_ok());
    assert!(cluster.run_until(Span::from_secs(3), refuses), "ST-5");
    let promoted = |record: &Record| matches!(record.event, Event::Promoted { .. });
    cluster.run_for(Span::from_secs(3));
    assert!(cluster.records().iter().any(promoted));
    cluster.heal();
    assert!(cluster.run_until(Span::from_secs(5), all_ok));
    let reply = cluster.command("n1", ["CLUSTER", "NODES"]).expect("there is an n1");
    assert!(reply.is_some_and(|reply| reply.to_string().contains("myself,slave")));
    cluster.run_for(Span::from_secs(5));
    assert_eq!(cluster.finish().verdict, Verdict::Passed);
}

#[test]
fn a_master_can_begin_without_slots() {
    let mut cluster =
        Simulation::builder().masters(4).master_without_slots("n4").build().expect("n4 is a master");
    let slots = |cluster: &Simulation, name: &str| {
        let place = cluster.place(name).expect("it is there");
        let world = cluster.look();
        let node = world.node(place).expect("it runs");
        (0..16_384).filter_map(Slot::new).filter(|slot| node.owner(*slot) == Some(node.me())).count()
    };
    assert_eq!(["n1", "n2", "n3", "n4"].map(|name| slots(&cluster, name)), [5_461, 5_462, 5_461, 0]);
    cluster.run_for(Span::from_secs(5));
    assert!(all_ok(&cluster.look()));
    let unknown = Simulation::builder().master_without_slots("n4").build().expect_err("n4 is a replica");
    assert_eq!(unknown.to_string(), "there is no node \"n4\"; the nodes are n1, n2, n3");
}

#[test]
fn single_messages_can_be_held_up() {
    let mut cluster = quick();
    let between = (Target::Node("n1".to_owned()), Target::Node("n4".to_owned()));
    let fault = cluster.act(Action::Messages {
        between,
        only: vec![Traffic::Replication],
        count: Some(1),
        latency: Some(Distribution::Constant(Span::from_secs(2))),
        loss: None,
        drop: Vec::new(),
        one_way: true,
        length: None,
    });
    let offset = |cluster: &mut Simulation| {
        let info = cluster.command("n4", ["INFO", "replication"]).expect("there is an n4").expect("it runs");
        let info = info.to_string();
        let line = info.lines().find_map(|line| line.strip_prefix("slave_repl_offset:").map(str::to_owned));
        line.and_then(|offset| offset.trim().parse::<u64>().ok()).expect("a replica has an offset")
    };
    let before = offset(&mut cluster);
    cluster.command("n1", ["SET", "{06S}", "x"]).expect("there is an n1");
    cluster.run_for(Span::from_millis(1_500));
    assert_eq!(offset(&mut cluster), before, "the write is on its way");
    cluster.run_for(Span::from_secs(1));
    assert!(offset(&mut cluster) > before);
    let outcome = cluster.finish();
    assert_eq!(outcome.faults[fault as usize].effect.get("delayed"), Some(&1));
}

#[test]
fn a_command_to_a_dead_process_has_no_reply() {
    let mut cluster = quick();
    cluster.crash("n1").expect("there is an n1");
    assert_eq!(cluster.command("n1", ["PING"]).expect("there is an n1"), None);
}

#[test]
fn what_a_caller_gets_wrong_is_an_error_that_says_what_is_allowed() {
    let unknown = quick().crash("n9").expect_err("there is no n9");
    assert_eq!(unknown.to_string(), "there is no node \"n9\"; the nodes are n1, n2, n3, n4, n5, n6");
    let setting = Simulation::builder().setting("cluster-node-timeout", "soon").build();
    assert!(matches!(setting, Err(Error::Setting(_))));
    assert!(matches!(Simulation::builder().masters(0).build(), Err(Error::Size { masters: 0, .. })));
    for (masters, replicas) in [(1001, 0), (1000, 2), (3, 21), (u16::MAX, u16::MAX)] {
        let refused = Simulation::builder().masters(masters).replicas(replicas).build();
        assert!(matches!(refused, Err(Error::Size { .. })), "{masters} masters with {replicas} replicas");
    }
    assert!(matches!(rcsim::parse("{\"name\": \"x\", \"util\": 1}"), Err(Error::Scenario(_))));
}

/// Scenario files and the library have the same limits and the same error texts.
#[test]
fn a_number_that_no_scenario_file_may_have_is_refused_in_its_words() {
    let in_file = |text: &str| match rcsim::parse(text) {
        Err(Error::Scenario(wrong)) => wrong.iter().next().expect("something is wrong").message.clone(),
        other => panic!("{text} is refused: {other:?}"),
    };
    let large = Simulation::builder().masters(1000).replicas(2).build().map(drop).expect_err("3000 nodes");
    let told = in_file(r#"{ "name": "x", "cluster": { "masters": 1000, "replicas": 2 } }"#);
    assert!(large.to_string().contains(&told), "{large}");
    let client = ClientSpec { keys: 0, ..ClientSpec::named("c1") };
    let keyless = Simulation::builder().client(client).build().map(drop).expect_err("no keys");
    let told = in_file(r#"{ "name": "x", "clients": [{ "name": "c1", "keys": 0 }] }"#);
    assert!(keyless.to_string().contains(&told), "{keyless}");
}

#[test]
fn a_fault_that_cannot_bite_makes_the_outcome_vacuous() {
    let mut cluster = quick();
    cluster.crash("n1").expect("there is an n1");
    cluster.crash("n1").expect("there is an n1");
    assert_eq!(cluster.finish().verdict, Verdict::Vacuous);
}

/// A master that deletes the keys of a MIGRATE although the target refused them.
#[test]
fn s10_the_library_judges_lost_writes_as_a_run_does() {
    let scenario = rcsim::parse(
        r#"{ "name": "a MIGRATE that deletes too early",
             "cluster": { "masters": 3, "replicas": 0, "without": ["kept-until-accepted"] },
             "clients": [{ "name": "c1", "prefix": "basket", "keys": 1, "rate": "10/s", "reads": "0/1" }],
             "timeline": [{ "at": "4s", "pause": "c1", "for": "4s" }], "until": "12s" }"#,
    )
    .expect("a sound scenario");
    let mut cluster = Simulation::from_scenario(&scenario, 1);
    cluster.run_for(Span::from_secs(6));
    let migrate = ["MIGRATE", "ip-of:n2", "port-of:n2", "basket:0", "0", "500"];
    cluster.command("n1", migrate).expect("n1 is there");
    cluster.run_for(Span::from_secs(4));
    let outcome = cluster.finish();
    let found: Vec<&str> = outcome.findings.iter().map(|finding| finding.id.as_str()).collect();
    assert_eq!((found, outcome.verdict), (vec!["S10"], Verdict::Violated), "{:#?}", outcome.findings);
    assert!(!outcome.losses.is_empty() && outcome.ending.is_up());
}

#[test]
fn a_cluster_recovers_from_a_crash_and_says_how_long_it_took() {
    let mut cluster = quick();
    cluster.run_for(Duration::from_secs(1));
    cluster.crash("n1").expect("there is an n1");
    let span = cluster.recovers_within(Duration::from_secs(5)).expect("n4 takes over");
    assert!(span > Span::from_secs(1) && span < Span::from_secs(5), "{span}");
    cluster.reaches(State::EpochsDistinct, Span::ZERO).expect("it holds already");
}

/// n4 dies as well, so no node can take over.
#[test]
fn an_assertion_that_fails_comes_with_a_report_and_a_scenario_that_repeats_the_faults() {
    let mut cluster = quick();
    cluster.crash("n4").expect("there is an n4");
    cluster.run_for(Duration::from_secs(1));
    cluster.crash("n1").expect("there is an n1");
    let failure = cluster.recovers_within(Duration::from_secs(5)).expect_err("both are dead");
    let text = format!("{failure:?}");
    assert!(
        text.starts_with("the cluster has not recovered within 5s: n2 says cluster_state:fail\n"),
        "{text}"
    );
    assert!(
        text.contains("n1           is killed") && text.contains("n4           is killed"),
        "the story is there: {text}"
    );
    let file = failure.file.expect("the target folder can be written");
    assert!(text.contains(" --exact an_assertion_that_fails_") && !text.contains("rcsim run "), "{text}");
    let scenario =
        rcsim::parse(&std::fs::read_to_string(file).expect("it was written")).expect("it is sound");
    let mut again = Simulation::from_scenario(&scenario, 3);
    again.run_for(cluster.now());
    assert_eq!(again.records(), cluster.records());
}

#[test]
fn a_program_returns_its_value() {
    let mut cluster = quick();
    let slow = cluster.run_async("slow", Duration::from_secs(1), |shell| async move {
        shell.sleep_for(Duration::from_secs(2)).await;
        shell.now().await
    });
    let text = slow.expect_err("it sleeps too long").to_string();
    assert!(text.starts_with("slow has not ended within 1s\n"), "{text}");
    let now = cluster.run_async("quick", Duration::from_secs(1), |shell| async move { shell.now().await });
    assert_eq!(now.expect("it ends at once"), cluster.now());
}

/// The text of a panic is that of the test, and the report of the cluster follows.
#[test]
fn a_panic_saves_the_scenario() {
    let file = std::thread::Builder::new()
        .name("a_test_that_panics".to_owned())
        .spawn(|| {
            let mut cluster = quick();
            cluster.crash("n2").expect("there is an n2");
            panic!("as a failed assertion does");
        })
        .map(|test| test.join().expect_err("it panics"))
        .map(|_| std::path::Path::new(env!("CARGO_TARGET_TMPDIR")))
        .expect("there are threads")
        .with_file_name("rcsim/a-test-that-panics.json");
    let text = std::fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    assert!(text.contains("\"crash\": \"n2\""), "{text}");
    std::fs::remove_file(file).expect("it can be removed");
}

/// A cluster, and an external client with an open connection to n3, which serves the key `a`.
fn connected() -> (Simulation, ExternalClient, u32) {
    let mut cluster = quick();
    let client = cluster.add_external_client("shop");
    let connection = cluster.open(client, "n3").expect("there is an n3");
    cluster.run_for(Span::from_millis(50));
    assert_eq!(cluster.received(client), [Received::Opened(connection)]);
    (cluster, client, connection)
}

fn commands(lines: &[&str]) -> Vec<Command> {
    lines.iter().map(|line| Command::new(line.split(' '))).collect()
}

#[test]
fn a_pipeline_is_answered_at_once_and_each_of_its_writes_is_told() {
    let (mut cluster, client, connection) = connected();
    cluster.send_pipeline(client, connection, commands(&["INCR a"; 100]));
    let mut first = Vec::new();
    while first.is_empty() {
        assert!(cluster.step());
        first = cluster.received(client);
    }
    let counts: Vec<_> = (1..=100).map(|count| Received::Reply(connection, Reply::Integer(count))).collect();
    assert_eq!(first, counts);
    let writes = cluster.records().iter().filter(|record| record.event.name() == "keys-changed");
    assert_eq!(writes.count(), 100);
}

#[test]
fn a_pipeline_gets_what_its_commands_get_one_by_one() {
    let cases: [&[&str]; 4] = [
        &["SET a 1", "GET b", "NOSUCH", "MULTI", "INCR a", "EXEC"],
        &["RPUSH a x", "BLPOP a 0.1", "BLPOP a 0.1", "PING"],
        &["SET a 1", "BGSAVE", "WAIT 1 0", "GET a"],
        &["PING", "QUIT", "PING"],
    ];
    for (lines, is_paused) in cases.into_iter().flat_map(|lines| [(lines, false), (lines, true)]) {
        let [together, one_by_one] = [lines.len(), 1].map(|at_once| {
            let (mut cluster, client, connection) = connected();
            if is_paused {
                cluster.pause("n3").expect("there is an n3");
            }
            for part in lines.chunks(at_once) {
                cluster.send_pipeline(client, connection, commands(part));
            }
            cluster.run_for(Span::from_millis(100));
            if is_paused {
                assert_eq!(cluster.received(client), []);
                cluster.resume("n3").expect("there is an n3");
            }
            cluster.run_for(Span::from_secs(2));
            cluster.received(client)
        });
        assert!(together.len() >= 3, "{together:?}");
        assert_eq!(together, one_by_one, "{lines:?}");
    }
}

#[test]
fn the_builder_checks_settings_as_a_scenario_file_does() {
    for (version, name, value, is_taken) in [
        (Version::Redis70, "cluster-manual-failover-timeout", "1s", false),
        (Version::Valkey91, "cluster-manual-failover-timeout", "1s", true),
        (Version::Redis74, "primaryauth", "x", false),
        (Version::Valkey81, "primaryauth", "x", true),
        (Version::Valkey81, "shutdown-on-sigterm", "failover", false),
        (Version::Valkey91, "dynamic-hz", "no", true),
        (Version::Redis70, "cluster-enabled", "no", false),
    ] {
        let built = Simulation::builder().setting(name, value).version(version).build();
        assert_eq!(!matches!(built, Err(Error::Setting(_))), is_taken, "{version}: {name}");
        let cluster = format!(r#"{{"version": "{version}", "settings": {{"{name}": "{value}"}}}}"#);
        let read = rcsim::parse(&format!(r#"{{"name": "x", "cluster": {cluster}}}"#));
        assert_eq!(read.is_ok(), is_taken, "{version}: {name}");
    }
}

#[test]
fn cf_38_every_setting_of_every_version_outlives_config_rewrite_and_a_restart() -> Result<(), Error> {
    for (version, ..) in Version::ALL {
        let cluster =
            format!(r#"{{"version": "{version}", "masters": 1, "replicas": 0, "config-file": "writable"}}"#);
        let scenario = rcsim::parse(&format!(r#"{{"name": "x", "cluster": {cluster}}}"#))?;
        let mut cluster = Simulation::from_scenario(&scenario, 1);
        let all = |cluster: &mut Simulation| cluster.command("n1", ["CONFIG", "GET", "*"]);
        let Some(Reply::Map(defaults)) = all(&mut cluster)? else { panic!("CONFIG GET returns a map") };
        // These would lock the test's client out, or spoil nodes.conf as on a real server.
        let is_harmless = |name: &String| {
            !["requirepass", "maxclients", "timeout", "cluster-announce-ip"].contains(&name.as_str())
                && !["cluster-announce-human-nodename", "availability-zone"].contains(&name.as_str())
        };
        for name in defaults.iter().map(|(name, _)| name.to_string()).filter(is_harmless) {
            for value in ["yes", "7000000", "64", "\"a '"] {
                cluster.command("n1", ["CONFIG", "SET", &name, value])?;
            }
        }
        let changed = all(&mut cluster)?;
        assert_ne!(changed, Some(Reply::Map(defaults)), "{version}");
        assert_eq!(cluster.command("n1", ["CONFIG", "REWRITE"])?, Some(Reply::ok()), "{version}");
        cluster.crash("n1")?;
        cluster.restart("n1")?;
        cluster.run_for(Duration::from_secs(1));
        assert_eq!(all(&mut cluster)?, changed, "{version}");
    }
    Ok(())
}

/// As a real Redis 7.0.15: an expired key is propagated as DEL, which nobody knows any more.
#[test]
fn cf_44_a_disabled_command_breaks_replicas_and_the_append_only_file() -> Result<(), Error> {
    let builder =
        Simulation::builder().masters(1).setting("appendonly", "yes").setting("appendfsync", "always");
    let mut cluster = builder.setting("rename-command", "SET put DEL ''").build()?;
    let restart = |cluster: &mut Simulation| {
        cluster.crash("n1")?;
        cluster.restart("n1")?;
        cluster.run_for(Duration::from_secs(8));
        cluster.command("n1", ["DBSIZE"])
    };
    cluster.command("n1", ["put", "a", "1"])?;
    assert_eq!(restart(&mut cluster)?, Some(Reply::Integer(1)), "the new name is loaded");
    cluster.command("n1", ["put", "b", "1"])?;
    cluster.command("n1", ["PEXPIRE", "a", "10"])?;
    cluster.run_for(Duration::from_secs(1));
    assert_eq!(cluster.command("n1", ["DBSIZE"])?, Some(Reply::Integer(1)));
    assert_eq!(cluster.command("n2", ["DBSIZE"])?, Some(Reply::Integer(2)), "the replica skipped DEL");
    assert_eq!(restart(&mut cluster)?, None, "the server does not start");
    assert!(cluster.findings().iter().any(|finding| finding.id == "S28"));
    Ok(())
}

#[test]
fn cf_44_redis_cli_cannot_create_a_cluster_without_its_commands() -> Result<(), Error> {
    for (renamed, is_created) in [("FLUSHALL '' CONFIG c", true), ("CLUSTER c", false)] {
        let mut cluster =
            Simulation::builder().replicas(0).formed(false).setting("rename-command", renamed).build()?;
        let run =
            cluster.cli("--cluster create n1:6379 n2:6379 n3:6379 --cluster-yes", Duration::from_secs(30))?;
        cluster.run_for(Duration::from_secs(5));
        assert_eq!(all_ok(&cluster.look()), is_created, "{run:?}");
        assert_eq!(format!("{run:?}").contains("unknown command 'CLUSTER'"), !is_created, "{run:?}");
    }
    Ok(())
}

/// A cluster whose master has just been paused.
fn disturbed() -> Simulation {
    let scenario = r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [{ "at": "1s", "pause": "n1", "for": "100ms" }] }"#;
    let mut cluster = Simulation::from_scenario(&rcsim::parse(scenario).expect("a scenario"), 1);
    cluster.run_for(Duration::from_millis(1200));
    cluster
}

#[test]
fn a_summary_names_what_was_not_judged() {
    let mut cluster = disturbed();
    cluster.take_records();
    let mut summary = cluster.summary();
    assert!(summary.invariant_outcomes().contains(&("L1", rcsim::InvariantOutcome::NotJudged)));
    assert!(summary.invariant_outcomes().contains(&("S1", rcsim::InvariantOutcome::NothingToCheck)));
    assert!(rcsim::verdict_line(&summary).contains("not judged, because"));
    assert_eq!(
        (summary.verdict, &summary.records[..], cluster.records()),
        (Verdict::Passed, &[][..], &[][..])
    );
    rcsim::require_judged(&mut summary);
    assert_eq!(summary.verdict, Verdict::Vacuous);
}

#[test]
fn a_simulation_that_must_be_judged_passes_only_after_the_time_limits() {
    let mut cluster = disturbed().requiring_judged();
    assert_eq!(cluster.clone().finish().verdict, Verdict::Vacuous);
    cluster.run_for(Duration::from_secs(90));
    assert_eq!(cluster.finish().verdict, Verdict::Passed);
}

/// A run that gets two wrong replies at the same moment.
fn two_wrong_replies() -> Summary {
    let text = r#"{ "name": "x", "until": "1s", "timeline": [
        { "id": "first", "at": "500ms", "command": { "node": "n1", "argv": ["ECHO", "a"] }, "reply": "x" },
        { "id": "second", "at": "500ms", "command": { "node": "n1", "argv": ["ECHO", "b"] }, "reply": "y" }] }"#;
    rcsim::run(&rcsim::parse(text).expect("it is valid"), &Options::seeded(1))
}

#[test]
fn each_finding_leads_to_its_own_entry() {
    let summary = two_wrong_replies();
    let entries = Vec::from_iter(summary.findings.iter().map(|it| it.facts.entry.as_deref()));
    assert_eq!(entries, [Some("first"), Some("second")]);
}

#[test]
fn the_verdict_line_follows_the_edits_of_a_summary() {
    let mut summary = two_wrong_replies();
    let line = rcsim::verdict_line(&summary);
    assert!(line.contains("first on n1"), "{line}");
    summary.findings[0].text = "reworded".to_owned();
    assert_eq!(rcsim::verdict_line(&summary), line, "a reworded finding keeps its facts");

    let own = Finding::new("S3".to_owned(), rcsim::types::FindingKind::Safety, 0, "mine".to_owned());
    summary.findings = vec![own];
    let line = rcsim::verdict_line(&summary);
    assert!(line.contains("(S3)") && !line.contains("first on n1"), "{line}");

    let by_hand = Summary { catalogue: Vec::new(), ..summary };
    let line = rcsim::verdict_line(&by_hand);
    assert!(line.contains("an invariant was violated (S3)"), "{line}");
}

#[test]
fn the_report_of_a_failure_follows_the_edits_of_its_summary() {
    let mut failure = quick().failure("an assertion");
    assert!(!format!("{failure:#}").contains("my own words"));
    "my own words".clone_into(&mut failure.summary.findings[0].text);
    assert!(format!("{failure:#}").contains("my own words"), "{failure:#}");
}
