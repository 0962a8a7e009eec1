//! Tests of compose files, valid and invalid ones (`tests/compose/*.yml`), with the expected diagnostics.

use std::fs;
use std::path::{Path, PathBuf};

use rcsim_scenario::{Action, Colour, Diagnostics, Vocabulary, parse};

use crate::compose::{Imported, Surroundings, import_compose};

/// A folder, with two variables.
struct ProjectFolder(PathBuf);

impl Surroundings for ProjectFolder {
    fn read(&self, path: &str) -> Result<String, String> {
        fs::read_to_string(self.0.join(path)).map_err(|_| "there is no such file".to_owned())
    }

    fn variable(&self, name: &str) -> Option<String> {
        match name {
            "REDIS_TAG" => Some("7.0.15".to_owned()),
            "EMPTY" => Some(String::new()),
            _ => None,
        }
    }
}

fn import(path: &Path) -> (Option<Imported>, Diagnostics) {
    let text = fs::read_to_string(path).expect("the file is there");
    let folder = path.parent().expect("a file lies in a folder").to_owned();
    let name = path.file_name().and_then(|name| name.to_str()).expect("a file has a name");
    import_compose(&text, name, &ProjectFolder(folder))
}

/// Imports a file that stands in a folder of its own with one `node.conf` beside it.
fn import_text(text: &str, conf: &str) -> (Option<Imported>, Diagnostics) {
    struct Beside<'c>(&'c str);
    impl Surroundings for Beside<'_> {
        fn read(&self, path: &str) -> Result<String, String> {
            match path.trim_start_matches("./") {
                "node.conf" => Ok(self.0.to_owned()),
                "more.conf" => Ok("hz 20\n".to_owned()),
                "job.env" => Ok("REDISCLI_AUTH=old\nexport REDISCLI_CLUSTER_YES=1\n".to_owned()),
                ".env" => Ok("# values\nFROM_ENV='a b'\nPORT=7000 # comment\n".to_owned()),
                _ => Err("there is no such file".to_owned()),
            }
        }
        fn variable(&self, name: &str) -> Option<String> {
            (name == "EMPTY").then(String::new)
        }
    }
    import_compose(text, "x.yml", &Beside(conf))
}

fn accepted((imported, diagnostics): (Option<Imported>, Diagnostics)) -> Imported {
    imported.unwrap_or_else(|| panic!("{diagnostics}"))
}

fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)
}

#[test]
fn the_tutorials_file_is_six_bare_nodes_with_their_addresses() {
    let imported = accepted(import(&repository("scenarios/tutorial/docker-compose.yml")));
    let cluster = &imported.scenario.cluster;
    assert!(!cluster.formed);
    let names: Vec<String> = (1..=6).map(|number| format!("redis-node-{number}")).collect();
    assert_eq!(imported.scenario.node_names(), names);
    for (index, node) in cluster.nodes.iter().enumerate() {
        let address = format!("172.19.0.{}", index + 2);
        assert_eq!(node.address.map(|ip| ip.to_string()), Some(address.clone()));
        assert_eq!(node.settings, [("cluster-announce-ip".to_owned(), address)]);
        assert!(!node.ephemeral, "/data is a volume");
    }
    let shared = [("appendonly", "yes"), ("cluster-node-timeout", "5000")];
    for (name, value) in shared {
        assert!(cluster.settings.contains(&(name.to_owned(), value.to_owned())), "{name}");
    }
    let ignored: Vec<&str> = imported.ignored.iter().map(|ignored| ignored.what.as_str()).collect();
    let expected = ["version", "driver", "bind", "protected-mode", "daemonize", "loglevel"];
    for what in expected {
        assert!(ignored.contains(&what), "{what} in {ignored:?}");
    }
    assert_eq!(ignored.len(), expected.len(), "{ignored:?}");
}

#[test]
fn what_is_imported_is_read_back_as_it_is_written() {
    let scenario = accepted(import(&repository("scenarios/tutorial/docker-compose.yml"))).scenario;
    let read = parse(&scenario.to_json(), "x.json", &Vocabulary::default())
        .unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(read, scenario);
}

/// Anchors, interpolation, the forms of commands, mounts and networks.
const EVERYTHING: &str = r#"
name: everything
x-node: &node
  image: docker.io/library/redis:${REDIS_TAG:-7.0}
  networks: [ring]
  volumes: ["./node.conf:/etc/redis/node.conf:ro"]
services:
  a:
    <<: *node
    command: ["redis-server", "/etc/redis/node.conf", "--port", "${PORT}", "--requirepass", "${FROM_ENV}"]
  b:
    <<: *node
    container_name: redis-b
    command: /etc/redis/node.conf --port ${PORT:?it is needed} --save ""
    volumes: ["./node.conf:/etc/redis/node.conf", {type: volume, source: data, target: /data}]
  c:
    <<: *node
    entrypoint: sh -c "exec redis-server /etc/redis/node.conf --dir /var/lib/redis"
    networks: {ring: {ipv4_address: 10.5.0.2, aliases: [see, sea.example.org]}}
    volumes: ["./:/etc/redis", "./c:/var/lib/redis"]
  d:
    <<: *node
    command: [--cluster-enabled, "yes", --masterauth, "$${x}${EMPTY}${EMPTY:-y}${EMPTY-z}${UNSET+q}"]
    tmpfs: /data
networks:
  ring: {ipam: {config: [{subnet: 10.5.0.0/24}]}}
volumes: {data: }
"#;

#[test]
fn the_many_forms_of_a_compose_file_mean_the_same_everywhere() {
    let conf = "cluster-enabled yes\nprotected-mode no\ninclude /etc/redis/more.conf\nsave 10 1\n";
    let conf = conf.replace("include /etc/redis/more.conf\n", "");
    let imported = accepted(import_text(EVERYTHING, &conf));
    let cluster = &imported.scenario.cluster;
    assert_eq!(imported.scenario.name, "everything");
    assert_eq!(cluster.names, ["a", "b", "c", "d"]);
    let node = |name: &str| cluster.node(name).expect("a node");
    let setting = |name: &str, setting: &str| {
        let own = node(name).settings.iter().chain(&cluster.settings);
        own.clone().find(|(other, _)| other == setting).map(|(_, value)| value.clone())
    };
    assert_eq!(setting("a", "port").as_deref(), Some("7000"));
    assert_eq!(setting("a", "requirepass").as_deref(), Some("a b"));
    assert_eq!(setting("a", "save").as_deref(), Some("10 1"));
    assert_eq!(setting("b", "save").as_deref(), Some(""));
    assert_eq!(setting("c", "port"), None);
    assert_eq!(setting("d", "masterauth").as_deref(), Some("${x}y"));
    let addresses: Vec<String> =
        cluster.nodes.iter().filter_map(|node| node.address).map(|ip| ip.to_string()).collect();
    assert_eq!(addresses, ["10.5.0.3", "10.5.0.4", "10.5.0.2", "10.5.0.5"]);
    assert_eq!(node("b").aliases, ["redis-b"]);
    assert_eq!(node("c").aliases, ["sea.example.org", "see"]);
    let ephemeral: Vec<bool> = cluster.nodes.iter().map(|node| node.ephemeral).collect();
    assert_eq!(ephemeral, [true, false, false, true], "a file is no disk, and tmpfs is lost");
}

#[test]
fn an_included_file_is_read_where_it_is_mounted() {
    let text = "services: {a: {image: 'redis:7.0', command: redis-server /c/node.conf, volumes: ['.:/c']}}\n";
    let imported = accepted(import_text(text, "cluster-enabled yes\ninclude /c/more.conf\nhz 30\n"));
    assert_eq!(imported.scenario.cluster.settings, [("hz".to_owned(), "30".to_owned())]);
    let imported = accepted(import_text(text, "cluster-enabled yes\nhz 30\ninclude /c/more.conf\n"));
    assert_eq!(imported.scenario.cluster.settings, [("hz".to_owned(), "20".to_owned())]);
    let (refused, diagnostics) = import_text(text, "cluster-enabled yes\ninclude /c/none.conf\n");
    assert!(refused.is_none() && diagnostics.to_string().contains("node.conf:2:1"), "{diagnostics}");
}

#[test]
fn a_byte_order_mark_in_its_configuration_ends_a_redis() {
    let text =
        "services:\n  a: {image: 'redis:7.0', command: redis-server /c/node.conf, volumes: ['.:/c']}\n";
    accepted(import_text(text, "cluster-enabled yes\n"));
    let (refused, diagnostics) = import_text(text, "\u{feff}# my cluster\ncluster-enabled yes\n");
    let said = diagnostics.to_string();
    assert!(
        refused.is_none() && said.contains("node.conf:1:1") && said.contains("byte order mark"),
        "{said}"
    );
}

#[test]
fn what_redis_cli_reads_of_its_environment_is_part_of_its_script() {
    let script = |service: &str| {
        let node = "{image: 'redis:7.0', command: redis-server /c/node.conf, volumes: ['.:/c']}";
        let text = format!(
            "services:\n  a: {node}\n  job: {{image: 'redis:7.0', command: redis-cli -h a PING, {service}}}\n"
        );
        let imported = accepted(import_text(&text, "cluster-enabled yes\nrequirepass 'a b'\n"));
        let ignored: Vec<String> = imported.ignored.iter().map(|ignored| ignored.what.clone()).collect();
        match &imported.scenario.timeline[0].action {
            Action::Script { script, .. } => (script.on_one_line(), ignored),
            other => panic!("{other:?} is no script"),
        }
    };
    let (called, ignored) = script("environment: {REDISCLI_AUTH: a b, TZ: UTC}");
    assert_eq!(called, "export REDISCLI_AUTH='a b'; redis-cli -h a PING");
    assert!(ignored.is_empty(), "an unused variable is not worth a line: {ignored:?}");
    let both = "export REDISCLI_AUTH=old; export REDISCLI_CLUSTER_YES=1; redis-cli -h a PING";
    assert_eq!(script("env_file: [job.env, {path: none.env, required: false}]").0, both);
    let both = "export REDISCLI_CLUSTER_YES=1; export REDISCLI_AUTH=new; redis-cli -h a PING";
    assert_eq!(script("env_file: job.env, environment: [REDISCLI_AUTH=new]").0, both);
    assert_eq!(script("environment: [REDISCLI_AUTH]").0, "redis-cli -h a PING", "it is not set outside");
}

// ---- broken files -----------------------------------------------------------------------------------------

/// The diagnostics for a file.
pub(crate) fn answer(path: &Path) -> String {
    let (imported, diagnostics) = import(path);
    assert!(imported.is_none(), "{} is not broken", path.display());
    diagnostics.render(Colour::Plain)
}

#[test]
fn every_broken_compose_file_is_answered_with_its_diagnostics() {
    for path in super::broken("compose", "yml") {
        super::golden_file::assert_golden(path.with_extension("txt"), &answer(&path));
    }
}
