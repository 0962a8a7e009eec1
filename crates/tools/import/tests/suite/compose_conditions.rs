//! Tests that an import refuses and assumes only what matters for the cluster that it simulates.

use super::compose_model::Folder;
use crate::compose::{ComposeOptions, ComposeProject, Imported};

/// The import of these services, with the cluster of one of them or else the first, and with this `.env`.
fn import(services: &str, cluster: Option<&str>, env: &str) -> Result<Imported, String> {
    let main = format!("services:\n{services}");
    let options = ComposeOptions { cluster: cluster.map(str::to_owned), ..ComposeOptions::default() };
    let folder = Folder(&[("compose.yaml", &main), (".env", env)]);
    let (imported, diagnostics) = ComposeProject::default().import(&folder, &options);
    imported.ok_or_else(|| diagnostics.to_string())
}

/// A node that publishes its port 6379 as `published`, and announces this host and port.
fn node(name: &str, published: u16, host: &str, port: u16) -> String {
    format!(
        "  {name}: {{image: 'redis:7', ports: ['{published}:6379'], command: 'redis-server --cluster-enabled yes \
         --cluster-announce-ip {host} --cluster-announce-port {port} --cluster-announce-bus-port 9100'}}\n"
    )
}

/// A container with a whole cluster, whose six nodes begin at this port.
fn whole(name: &str, image: &str, first: u16) -> String {
    let ports = format!("{first}-{}", first + 5);
    format!(
        "  {name}: {{image: '{image}', environment: [INITIAL_PORT={first}], ports: ['{ports}:{ports}']}}\n"
    )
}

#[test]
fn a_node_without_peers_may_announce_any_address() {
    for (host, port, note) in [
        ("127.0.0.1", 7100, Some("announces 127.0.0.1:7100, which only clients on your machine can reach")),
        ("127.0.0.1", 7200, Some("clients may not find it where it announces itself: nothing listens")),
        ("192.0.2.7", 7100, None),
        ("host.docker.internal", 7100, None),
    ] {
        let imported = import(&node("a", 7100, host, port), None, "").unwrap_or_else(|said| panic!("{said}"));
        let notes: Vec<_> = imported.notes.iter().filter(|it| it.contains("announces")).collect();
        assert_eq!(notes.len(), note.iter().len(), "{host}:{port}: {notes:?}");
        assert!(note.is_none_or(|note| notes[0].contains(note)), "{notes:?}");
    }
}

#[test]
fn nodes_with_peers_may_not_announce_localhost() {
    let services = node("a", 7100, "127.0.0.1", 7100) + &node("b", 7101, "127.0.0.1", 7101);
    let said = import(&services, None, "").map(|_| ()).expect_err("it is refused");
    assert!(said.contains("cannot be reached where it announces itself"), "{said}");
}

#[test]
fn a_guess_about_an_image_is_a_condition_only_for_its_own_cluster() {
    let services = whole("a", "grokzen/redis-cluster:7.0.10", 7000) + &whole("b", "x/redis-cluster:7", 8000);
    let guesses = |texts: &[String]| texts.iter().filter(|it| it.contains("x/redis-cluster")).count();
    let known = import(&services, None, "").expect("it is imported");
    assert_eq!((guesses(&known.conditions), guesses(&known.notes)), (0, 0));
    let guessed = import(&services, Some("b"), "RCSIM_ASSUME=yes").expect("it is imported");
    assert_eq!((guesses(&guessed.conditions), guesses(&guessed.notes)), (1, 1));
}

#[test]
fn a_guess_is_refused_for_each_cluster_with_the_image() {
    let services = whole("a", "x/redis-cluster:7", 7000) + &whole("b", "x/redis-cluster:7", 8000);
    for cluster in ["a", "b"] {
        let said = import(&services, Some(cluster), "").map(|_| ()).expect_err(cluster);
        assert_eq!(said.matches("rest on a guess").count(), 1, "{said}");
    }
}
