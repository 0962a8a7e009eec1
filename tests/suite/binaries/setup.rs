//! The start of a cluster with binaries, its refusals, and the library.

use std::sync::LazyLock;

use rcsim::binaries::{self, Error, Servers};
use rcsim::prelude::*;

use super::binaries;

fn all_nodes_of_each_binary() -> impl Iterator<Item = Servers> {
    // Opening a binary hashes the whole file, so all tests share the result.
    static SERVERS: LazyLock<Vec<Servers>> = LazyLock::new(|| {
        binaries().into_iter().map(|path| Servers::all(path).expect("the binary can be simulated")).collect()
    });
    SERVERS.iter().cloned()
}

fn first_binary() -> Servers {
    all_nodes_of_each_binary().next().expect("there is a binary")
}

fn quick_cluster() -> Builder {
    Simulation::builder().setting("cluster-node-timeout", "1s")
}

fn reply(cluster: &mut Simulation, node: &str, command: &str) -> String {
    cluster.command(node, command.split(' ')).unwrap().expect("the node answers").to_string()
}

fn run_cluster(cluster: &str, servers: &Servers) -> Result<binaries::Run, Error> {
    let scenario =
        rcsim::parse(&format!(r#"{{ "name": "x", "cluster": {cluster}, "until": "1s", "end": "until" }}"#))
            .unwrap();
    binaries::run(&scenario, &Options::seeded(1), servers)
}

fn assert_is_stable_at_time_zero(mut cluster: Simulation) {
    let model = Simulation::builder().build().unwrap();
    assert_eq!((cluster.now(), cluster.records()), (Span::from_secs(0), &[][..]));
    assert_eq!(cluster.binary_report().notes, [""; 0]);
    for state in [State::ClusterOk, State::Converged, State::ReplicasAttached, State::SlotsCovered] {
        assert_eq!(cluster.holds(state), Ok(()));
    }
    for place in (0..6).map(Place) {
        let describe = |world: &dyn WorldView| {
            let node = world.node(place).unwrap();
            // A replica does not load its own config epoch from nodes.conf.
            let config_epoch = (place.0 < 3).then(|| node.config_epoch());
            (world.id(node.me()), config_epoch, node.current_epoch(), world.clock_error_ns(place))
        };
        assert_eq!(describe(&cluster.look()), describe(&model.look()));
    }
    // Valkey delays the election of a replica whose offset is 0.
    assert!(!reply(&mut cluster, "n4", "INFO replication").contains("master_repl_offset:0"));
    assert_eq!(cluster.file("n1", "dump.rdb").unwrap(), None);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_cluster_is_stable_at_time_zero_with_the_ids_epochs_and_clocks_of_the_model() {
    for servers in all_nodes_of_each_binary() {
        assert_is_stable_at_time_zero(quick_cluster().build_with(&servers).unwrap());
        assert_is_stable_at_time_zero(
            quick_cluster().setting("appendonly", "yes").build_with(&servers).unwrap(),
        );
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_nodes_conf_is_durable_at_time_zero() {
    // This seed chooses unsynced renames of nodes.conf, and Valkey 8.0 saves that file without an fsync when it starts.
    for servers in all_nodes_of_each_binary() {
        let cluster = quick_cluster().masters(1).replicas(0).seed(91_000_143).build_with(&servers).unwrap();
        assert!(cluster.look().durable_last_vote_epoch(Place(0)).is_some());
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_replica_takes_over_from_a_master_that_runs_the_model() {
    for path in binaries() {
        let servers = Servers::default().node("n4", &path).unwrap().node("n2", &path).unwrap();
        let mut cluster = quick_cluster().build_with(&servers).unwrap();
        assert_eq!(cluster.holds(State::ReplicasAttached), Ok(()));
        cluster.crash("n1").unwrap();
        cluster.recovers_within(Duration::from_secs(5)).unwrap();
        assert!(cluster.server_log("n4").unwrap().contains("Failover election won"));
        assert_eq!(cluster.server_log("n1").unwrap(), "");
        assert_eq!(cluster.binary_report().binaries[0].places, [Place(1), Place(3)]);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_fork_continues_like_the_original() {
    let mut original = quick_cluster().build_with(&first_binary()).unwrap();
    original.crash("n1").unwrap();
    original.run_for(Duration::from_millis(500));
    let mut fork = original.fork().unwrap();
    for cluster in [&mut original, &mut fork] {
        cluster.recovers_within(Duration::from_secs(5)).unwrap();
    }
    assert_eq!(fork.fingerprint(), original.fingerprint());
    assert_eq!(fork.server_log("n4").unwrap(), original.server_log("n4").unwrap());
}

#[test]
#[ignore = "needs server binaries"]
fn binary_for_a_version_starts_when_a_node_restarts_with_that_version() {
    let servers = Servers::default().version(Version::Valkey91, &binaries()[0]).unwrap();
    let mut cluster = quick_cluster().version(Version::Redis70).build_with(&servers).unwrap();
    assert!(cluster.binary_report().is_empty());
    cluster.crash("n4").unwrap();
    cluster.restart_as("n4", Version::Valkey91).unwrap();
    cluster.run_for(Duration::from_secs(1));
    cluster.reaches(State::ReplicasAttached, Duration::from_secs(10)).unwrap();
    let used = cluster.binary_report().binaries.remove(0);
    assert_eq!(used.places, [Place(3)]);
    assert_eq!(cluster.look().node(Place(3)).unwrap().version(), used.judged_as);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_keeps_a_rewritten_configuration_only_in_a_writable_file() {
    let servers = first_binary();
    for (access, is_kept) in [("writable", true), ("read-only", false), ("none", false)] {
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "masters": 1, "replicas": 0, "config-file": "{access}" }}, "until": "1s", "end": "until" }}"#
        );
        let mut cluster = Simulation::from_scenario_with(&rcsim::parse(&text).unwrap(), 1, &servers).unwrap();
        reply(&mut cluster, "n1", "CONFIG SET maxmemory 123456789");
        assert_eq!(reply(&mut cluster, "n1", "CONFIG REWRITE").contains("OK"), is_kept, "{access}");
        cluster.crash("n1").unwrap();
        cluster.restart("n1").unwrap();
        cluster.run_for(Duration::from_secs(1));
        assert_eq!(cluster.look().node(Place(0)).unwrap().settings().maxmemory != 0, is_kept, "{access}");
        assert_eq!(
            reply(&mut cluster, "n1", "CONFIG GET maxmemory").contains("123456789"),
            is_kept,
            "{access}"
        );
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_cluster_that_cannot_stay_formed_starts_at_time_zero() {
    // The node table names a node that does not run, which would be marked as failed during a warm-up.
    let own = "a".repeat(40);
    let other = "b".repeat(40);
    let cluster = &format!(
        r#"{{ "masters": 1, "replicas": 0, "formed": false, "settings": {{ "cluster-node-timeout": "1s" }},
        "nodes": [ {{ "name": "n1", "nodes-conf": [
            "{own} 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-100",
            "{other} 10.9.9.9:6379@16379 master - 0 0 2 connected 101-16383" ] }} ] }}"#
    );
    let run = run_cluster(cluster, &first_binary()).unwrap();
    assert!(
        run.binaries.notes.iter().any(|note| note.contains("start at time 0")),
        "{:?}",
        run.binaries.notes
    );
    assert_eq!(run.summary.coverage.get("started"), Some(&1));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_is_refused_with_the_reason_if_the_scenario_needs_the_model() {
    let servers = first_binary();
    for (cluster, reason) in [
        (r#"{ "without": ["one-vote-per-epoch"] }"#, "switches rules off on n1"),
        (
            r#"{ "nodes": [ { "name": "n2", "settings": { "io-threads": "4" } } ] }"#,
            "n2 cannot run a server binary with io-threads",
        ),
        (r#"{ "settings": { "tls-replication": "yes" } }"#, "TLS is not simulated"),
    ] {
        let error = run_cluster(cluster, &servers).unwrap_err();
        assert!(matches!(&error, Error::Unsupported(text) if text.contains(reason)), "{error}");
    }
    let unused = Servers::default().version(Version::Valkey90, &binaries()[0]).unwrap();
    assert!(run_cluster("{}", &unused).unwrap_err().to_string().contains("choose one of redis-8"));

    let other_node = Servers::default().node("n2", &binaries()[0]).unwrap();
    run_cluster(r#"{ "nodes": [ { "name": "n1", "without": ["one-vote-per-epoch"] } ] }"#, &other_node)
        .unwrap();
}

#[test]
#[ignore = "needs server binaries"]
fn binary_replica_without_its_masters_password_starts_without_a_link_like_the_model() {
    let cluster = r#"{ "masters": 1, "settings": { "requirepass": "x", "cluster-node-timeout": "1s" } }"#;
    let scenario =
        rcsim::parse(&format!(r#"{{ "name": "x", "cluster": {cluster}, "until": "1s", "end": "until" }}"#))
            .unwrap();
    let mut cluster = Simulation::from_scenario_with(&scenario, 1, &first_binary()).unwrap();
    assert!(reply(&mut cluster, "n2", "PING").contains("NOAUTH"));
    assert!(Simulation::from_scenario(&scenario, 1).holds(State::ReplicasAttached).is_err());
    assert!(cluster.holds(State::ReplicasAttached).is_err());
}

#[test]
#[ignore = "needs server binaries"]
fn binary_starts_formed_beside_models_of_every_version() {
    for path in binaries() {
        let servers = Servers::default().node("n1", &path).unwrap();
        for (version, ..) in Version::ALL {
            let cluster = quick_cluster().version(*version).build_with(&servers).unwrap();
            assert_eq!(
                cluster.binary_report().notes.iter().find(|note| note.contains("time 0")),
                None,
                "{version}"
            );
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_master_without_replicas_has_no_replication_offset() {
    let mut cluster = quick_cluster().masters(1).replicas(0).build_with(&first_binary()).unwrap();
    reply(&mut cluster, "n1", "SET a b");
    assert!(reply(&mut cluster, "n1", "INFO replication").contains("master_repl_offset:0"));
}

#[test]
#[ignore = "needs server binaries"]
fn a_binary_gets_a_setting_that_the_model_does_not_see() {
    let text = r#"{ "name": "x", "cluster": { "settings": { "binary:cluster-node-timeout": "4321" } }, "until": "1s",
        "timeline": [{ "at": "0s", "cli": "-h n1 CONFIG GET cluster-node-timeout" }] }"#;
    let scenario = rcsim::parse(text).unwrap();
    let on_binary = binaries::run(&scenario, &Options::seeded(1), &first_binary()).unwrap().summary;
    assert!(on_binary.programs[0].shown().contains("4321"));
    assert!(rcsim_runner::run(&scenario, &Options::seeded(1)).programs[0].shown().contains("15000"));
}
