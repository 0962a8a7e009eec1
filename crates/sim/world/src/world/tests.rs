//! Tests that need to look inside the world: the fast paths, and the connections at time 0.

use rcsim_engine::{Engine, Nanos};
use rcsim_observe::Place;
use rcsim_protocol::Version;
use rcsim_scenario::{Scenario, Vocabulary};

use super::World;
use crate::io::host_of;

/// Puts a process into each state in which it must not take a fast path, while bus messages, commands and the
/// replication stream keep arriving: busy, paused, slow, blocked on the disk, loading, and inside a long script.
const EVERY_OBSTACLE: &str = r#"{
  "name": "every obstacle to a fast path",
  "cluster": {
    "masters": 3,
    "replicas": 1,
    "settings": { "cluster-node-timeout": "1s", "appendonly": "yes", "busy-reply-threshold": "10ms" }
  },
  "process": { "load-per-key": "3ms" },
  "clients": [{ "name": "c1", "rate": "200/s", "keys": 100 }, { "name": "c2", "rate": "200/s", "keys": 100 }],
  "timeline": [
    { "at": "500ms", "pause": "n2", "for": "300ms" },
    { "at": "1s", "slow": { "node": ["n3", "n5"], "loop": "20ms" }, "for": "300ms" },
    { "at": "1500ms", "command": { "node": "n4", "argv": ["EVAL_RO", "while true do end", "0"] } },
    { "at": "1600ms", "command": { "node": "n4", "argv": ["SCRIPT", "KILL"] } },
    { "at": "2s", "partition": [["n3"], ["*"]], "for": "300ms" },
    { "at": "3s", "crash": "n1" },
    { "at": "3s", "disk": { "node": ["n2", "n3"], "fsync": { "slow": "100ms" } }, "for": "4s" },
    { "at": "6s", "restart": "n1" }
  ],
  "until": "8s"
}"#;

#[test]
#[ignore = "slow"]
fn the_fast_paths_change_no_run_in_any_version() {
    let mut scenario = rcsim_scenario::parse(EVERY_OBSTACLE, "test", &Vocabulary::default())
        .unwrap_or_else(|error| panic!("{error}"));
    for (seed, (version, name, _)) in (1..).zip(Version::ALL) {
        scenario.cluster.set_version(*version);
        let [mut fast, mut general] = [false, true].map(|forbids_fast_paths| {
            let mut engine = crate::start(&scenario, seed);
            engine.parts().0.io.forbids_fast_paths = forbids_fast_paths;
            engine
        });
        for until_ms in (100..=scenario.until.as_millis()).step_by(100) {
            let [fast, general] = [&mut fast, &mut general].map(|engine| {
                engine.run_until(Nanos(until_ms * 1_000_000));
                let progress = (engine.handled(), engine.fingerprint());
                let world = engine.parts().0;
                (progress, world.take_records(), world.take_operations())
            });
            assert!(fast == general, "{name}: the runs diverge in the 100 ms before {until_ms} ms");
        }
        for event in ["promoted", "data-loaded"] {
            assert!(fast.world().coverage().contains_key(event), "{name}: the run has no `{event}` event");
        }
        let results = fast.parts().0.take_command_results();
        let kill = results.iter().find(|result| result.entry == 3).and_then(|result| result.reply.as_ref());
        assert!(kill.is_some_and(|reply| !reply.is_error()), "{name}: no script was running: {results:?}");
    }
}

fn formed_cluster() -> Engine<World> {
    let mut scenario = Scenario::named("formed");
    (scenario.cluster.masters, scenario.cluster.replicas) = (3, 1);
    crate::start(&scenario, 7)
}

#[test]
fn each_node_of_a_formed_cluster_has_two_links_to_every_other_node() {
    let World { hosts, io, .. } = formed_cluster().into_world();
    let links = |place: Place| hosts[place].model_process().expect("the node runs").link_connections();
    for place in io.directory.places() {
        assert_eq!(links(place).len(), 10);
        for (conn, end) in links(place) {
            assert_eq!(io.network.host_of(conn, end), Some(host_of(place)));
            let peer = io.node_at_end(conn, end.other()).expect("the link is open");
            assert!(links(peer).contains(&(conn, end.other())));
        }
    }
}

#[test]
fn nc_3_each_node_of_a_formed_cluster_has_the_nodes_conf_that_it_would_write() {
    let world = formed_cluster().into_world();
    for place in world.io.directory.places() {
        let file = world.file(place, "nodes.conf").expect("the file exists");
        // The file was written before the links existed.
        let file = String::from_utf8_lossy(file).replace("disconnected", "connected");
        let process = world.hosts[place].model_process().expect("the node runs");
        assert_eq!(file, process.render_nodes_conf(&world.io.registry));
    }
}
