//! Tests the choice of binaries, the notes and the errors with binaries that never start.

use std::sync::Arc;

use rcsim_engine::Nanos;
use rcsim_observe::Place;
use rcsim_process_api::{Binary, BinaryError, BinaryProcess, Exit, Identity, Launch};
use rcsim_protocol::Version;
use rcsim_scenario::{Action, Argument, Entry, Scenario, Span, Target, When};

use super::{Binaries, Servers, without_optional_migrations};

#[derive(Debug)]
struct Unstartable(Identity);

impl Binary for Unstartable {
    fn identity(&self) -> &Identity {
        &self.0
    }

    fn start(&self, _: Launch) -> Result<Box<dyn BinaryProcess>, BinaryError> {
        Err(BinaryError::System("no more processes".to_owned()))
    }
}

fn binary(product: &str, release: &str) -> Arc<dyn Binary> {
    let [path, product, release, sha256] = ["server", product, release, release].map(str::to_owned);
    Arc::new(Unstartable(Identity { path, product, release, sha256 }))
}

fn version(name: &str) -> Version {
    Version::named(name).unwrap()
}

fn notes(binaries: &Binaries) -> Vec<String> {
    binaries.report(|_| Vec::new()).notes
}

#[test]
fn a_node_has_priority_over_a_version_and_a_version_over_all_nodes() {
    let servers = Servers::default()
        .on_node("n1", binary("Redis", "1"))
        .on_version(version("redis-8"), binary("Redis", "2"))
        .on_all_nodes(binary("Redis", "3"));
    let release = |node, name| servers.binary_for(node, version(name)).unwrap().identity().release.clone();
    assert_eq!(
        [release("n1", "redis-8"), release("n2", "redis-8"), release("n2", "redis-7.4")],
        ["1", "2", "3"]
    );
}

#[test]
fn an_unknown_release_runs_as_the_newest_version_of_its_family_and_the_report_says_so() {
    let scenario = Scenario::named("x");
    let servers = Servers::default().on_all_nodes(binary("Valkey", "255.255.255"));
    let mut binaries = Binaries::new(&servers, &scenario).unwrap();
    assert!(binaries.select_server(Place(0), Version::default(), &scenario).is_newest());
    assert!(
        matches!(&notes(&binaries)[..], [note] if note.starts_with("rcsim does not know Valkey 255.255.255"))
    );
}

#[test]
fn a_restart_with_another_version_but_the_same_binary_is_reported() {
    let mut scenario = Scenario::named("x");
    scenario.cluster.set_version(Version::Redis70);
    let servers = Servers::default().on_all_nodes(binary("Redis", "7.0.15"));
    let mut binaries = Binaries::new(&servers, &scenario).unwrap();
    assert_eq!(binaries.select_server(Place(0), version("redis-8"), &scenario), Version::Redis70);
    assert!(matches!(&notes(&binaries)[..], [note] if note.contains("tests no upgrade")));
}

#[test]
fn a_rejected_configuration_fails_the_run_with_the_log_of_that_process() {
    let servers = Servers::default().on_all_nodes(binary("Redis", "7.0.15"));
    let mut binaries = Binaries::new(&servers, &Scenario::named("x")).unwrap();
    binaries.append_log(Place(1), b"Ready to accept connections\ncannot save nodes.conf\n");
    binaries.note_exit(Place(1), Nanos::from_secs(1), Exit::Status(1));
    assert!(!binaries.has_failed());
    binaries.note_start(Place(1));
    binaries.append_log(Place(1), b"\n*** FATAL CONFIG FILE ERROR ***\n>>> 'hz x'\n");
    binaries.note_exit(Place(1), Nanos::from_millis(2_050), Exit::Status(1));
    let message = binaries.error(Default::default).unwrap().to_string();
    assert!(message.starts_with("n2 at 2.050 s: the server rejects its configuration"), "{message}");
    assert!(
        message.ends_with("ends with:\n    *** FATAL CONFIG FILE ERROR ***\n    >>> 'hz x'"),
        "{message}"
    );
}

#[test]
fn a_first_process_that_exits_before_it_is_ready_fails_the_run() {
    let servers = Servers::default().on_all_nodes(binary("Redis", "7.0.15"));
    let mut binaries = Binaries::new(&servers, &Scenario::named("x")).unwrap();
    binaries.note_start(Place(0));
    binaries.append_log(Place(0), b"a bad ACL rule\n");
    binaries.note_exit(Place(0), Nanos::ZERO, Exit::Status(1));
    let message = binaries.error(Default::default).unwrap().to_string();
    assert!(message.starts_with("n1 at 0.000 s: the server exits before it is ready"), "{message}");
    assert!(message.ends_with("a bad ACL rule"), "{message}");
}

#[test]
fn only_a_cluster_of_models_and_binaries_leaves_an_optional_atomic_migration_out() {
    let is_left_out = |must_fire: bool, servers: &Servers| {
        let argv =
            ["CLUSTER", "MIGRATION", "IMPORT", "0", "0"].map(|word| Argument::Text(word.to_owned())).into();
        let action = Action::Command { node: Target::Node("n2".to_owned()), argv, reply: None };
        let entry = Entry { must_fire, ..Entry::new("a".to_owned(), When::At(Span::from_secs(1)), action) };
        let scenario = Scenario { timeline: vec![entry], ..Scenario::named("a") };
        *without_optional_migrations(&scenario, servers) != scenario
    };
    let mixed = Servers::default().on_node("n1", binary("Redis", "8.8.0"));
    assert!(is_left_out(false, &mixed) && !is_left_out(true, &mixed));
    assert!(!is_left_out(false, &Servers::default().on_all_nodes(binary("Redis", "8.8.0"))));
}

#[test]
fn models_beside_a_binary_take_its_version_unless_the_scenario_names_one() {
    let servers =
        Servers::default().on_node("n1", binary("Valkey", "9.1.0")).on_node("n2", binary("Redis", "7.0.15"));
    let mut scenario = Scenario::named("x");
    assert_eq!(servers.with_their_version(&scenario).versions_in_words(), "redis-7.0 (assumed)");
    scenario.cluster.set_version(Version::Redis8);
    assert_eq!(servers.with_their_version(&scenario).versions_in_words(), "redis-8");
}
