//! Tests of images that a project builds, and of the conditions that a result depends on.

use super::compose_model::{Folder, node, refusal, user_of};
use crate::compose::{ComposeOptions, ComposeProject, Imported, Surroundings};

#[test]
fn the_sources_of_a_ready_made_cluster_give_their_own_settings() {
    let template = "port ${PORT}\ncluster-enabled yes\nmasteruser u\nmaxmemory ${LIMIT}\nrequirepass secret";
    let files = [
        ("compose.yaml", "services: {a: {build: .}}"),
        ("Dockerfile", "FROM valkey/valkey:8"),
        ("valkey-cluster.tmpl", template),
    ];
    let imported = Folder(&files).import(&ComposeProject::default()).expect("the project is imported");
    assert!(imported.notes.iter().any(|note| note.contains("\"maxmemory\"")), "{:?}", imported.notes);
    let scenario = format!("{:?}", imported.scenario);
    assert!(scenario.contains("REDISCLI_AUTH=password-1") && !scenario.contains("appendonly"), "{scenario}");
    assert_eq!(user_of(Ok(imported)), "u");
}

#[test]
fn a_missing_dockerfile_is_named() {
    let said = refusal(&[("compose.yaml", "services: {redis: {build: {context: ., dockerfile: Gone}}}")]);
    assert!(said.contains("redis is built from Gone, which cannot be read: there is no such file"), "{said}");
    assert!(said.contains("docker compose up starts nothing"), "{said}");
    let said = refusal(&[("compose.yaml", "services: {redis: {image: me/pulled, build: gone}}")]);
    assert!(said.contains("cannot tell"), "{said}");
}

#[test]
fn the_error_for_an_unknown_image_names_a_dockerfile_of_the_project() {
    let main = ("compose.yaml", "services: {a: {image: 'me/redis-cluster:1'}}");
    let said = refusal(&[main, ("Dockerfile", "FROM redis"), ("redis-cluster/Dockerfile", "FROM redis")]);
    assert!(said.contains("add \"build: redis-cluster\""), "{said}");
    let said = refusal(&[main, ("Dockerfile", "FROM python")]);
    assert!(said.contains("add build: with the folder"), "{said}");
}

/// The import of one container that starts three servers, and then runs `creation`.
fn built_cluster(dockerfile: &str, creation: &str) -> Result<Imported, String> {
    let script = format!(
        "#!/bin/sh\nfor port in 1 2 3; do\nredis-server --port 700$port --cluster-enabled yes \
         --cluster-config-file $port.conf --daemonize yes\ndone\n\
         echo yes | {creation} 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 && tail -f /dev/null"
    );
    let dockerfile = format!("{dockerfile}\nWORKDIR /app\nCOPY start.sh /\nCMD [\"/start.sh\"]");
    let files =
        [("compose.yaml", "services: {a: {build: .}}"), ("Dockerfile", &dockerfile), ("start.sh", &script)];
    Folder(&files).import(&ComposeProject::default())
}

#[test]
fn redis_trib_creates_a_cluster_only_before_redis_5() {
    let creation = "ruby /redis/src/redis-trib.rb create --replicas 0";
    let imported = built_cluster("FROM redis:4-alpine\nRUN apk add ruby", creation).expect("it is imported");
    assert_eq!((imported.scenario.cluster.names.len(), imported.creation), (3, None));
    for (dockerfile, reason) in [
        ("FROM redis:5-alpine\nRUN apk add ruby", "only prints a hint"),
        ("FROM redis:4-alpine\nRUN apk add ruby && wget example.org/redis-stable.tgz", "only prints a hint"),
        ("FROM redis:4-alpine", "needs ruby"),
    ] {
        let said = built_cluster(dockerfile, creation).map(|_| ()).expect_err(dockerfile);
        assert!(said.contains(reason), "{dockerfile}: {said}");
    }
}

#[test]
fn a_file_that_a_build_may_download_is_not_called_missing() {
    for (dockerfile, reason) in [
        ("FROM redis:7-alpine\nRUN wget example.org/tool", "may download"),
        ("FROM redis:7-alpine", "fails before"),
    ] {
        let said = built_cluster(dockerfile, "./tool --cluster create").map(|_| ()).expect_err(dockerfile);
        assert!(said.contains(reason), "{dockerfile}: {said}");
    }
}

#[test]
fn an_address_in_a_comment_is_no_condition() {
    let creation = "redis-cli --cluster create $(hostname -i):7001 $(hostname -i):7002 $(hostname -i):7003\n";
    for (line, conditions) in [("# 172.18.0.2", 0), ("echo 172.18.0.20", 0), ("echo 172.18.0.2", 1)] {
        let imported = built_cluster("FROM redis:7", &format!("{creation}{line}\necho"));
        assert_eq!(imported.expect("it is imported").conditions.len(), conditions, "{line}");
    }
}

#[test]
fn the_version_is_that_of_the_server_that_runs() {
    let compile = "ARG version=7.0.10\nRUN wget example.org/redis/redis/archive/${version}.tar.gz && make";
    let options = "--cluster-enabled yes";
    for (more, expected) in [
        (format!("\nCMD /redis/src/redis-server {options}"), "redis-7.0"),
        (format!(" install\nCMD redis-server {options}"), "redis-7.0"),
        (format!("\nCMD redis-server {options}"), "redis-7.4"),
        ("\nCOPY redis-cluster.tmpl /".to_owned(), "redis-7.0"),
    ] {
        let dockerfile = format!("FROM redis:7.4\n{compile}{more}");
        let template = if more.contains("tmpl") { "redis-cluster.tmpl" } else { "unused" };
        let files =
            [("compose.yaml", "services: {a: {build: .}}"), ("Dockerfile", &dockerfile), (template, "")];
        let imported = Folder(&files).import(&ComposeProject::default()).expect(&more);
        assert_eq!(imported.scenario.cluster.version.to_string(), expected, "{more}");
    }
}

#[test]
fn a_digest_a_drive_and_archived_packages_are_conditions() {
    let dockerfile = "FROM redis:7\nRUN echo deb http://example.org/debian stretch main > /tmp/sources.list";
    for (main, condition) in [
        (node("u").replace("redis:7.0", "redis@sha256:0123"), "only by its digest"),
        (node("u") + "    volumes: ['C:/Users/me/data:/data', 'C:/Users/me/data:/logs:ro']", "drive letter"),
        (node("u").replace("image: redis:7.0", "build: ."), "Debian stretch"),
    ] {
        let files = [("compose.yaml", &*main), ("Dockerfile", dockerfile)];
        let conditions = Folder(&files).import(&ComposeProject::default()).expect(&main).conditions;
        assert!(matches!(&conditions[..], [only] if only.contains(condition)), "{conditions:?}");
    }
}

#[test]
fn a_test_without_its_blank_is_not_blamed_on_the_line_before() {
    let imported = built_cluster(
        "FROM redis:7",
        "redis-cli ping; false && [-z a ]; echo yes | redis-cli --cluster create",
    );
    let notes = imported.expect("it is imported").notes;
    assert!(notes.iter().all(|note| !note.contains("for a program")), "{notes:?}");
}

#[test]
fn the_old_format_of_ifconfig_is_known_only_for_alpine() {
    let creation = "cat; IP=$(ifconfig eth0 | grep 'inet addr:' | cut -d: -f2 | cut -d' ' -f1)
        redis-cli --cluster create $IP:7001 $IP:7002 $IP:7003 --cluster-yes; echo";
    assert_eq!(built_cluster("FROM redis:7-alpine", creation).map(|imported| imported.creation), Ok(None));
    let said =
        built_cluster("FROM redis:7\nRUN apt-get install net-tools", creation).expect_err("it is refused");
    assert!(said.contains("only old versions of ifconfig"), "{said}");
}

#[test]
fn a_health_check_that_may_give_up_before_the_cluster_is_up_is_a_condition() {
    for (retries, conditions) in [(3, 1), (30, 0)] {
        let main = format!(
            "{}    healthcheck: {{test: 'redis-cli cluster info | grep cluster_state:ok', interval: 1s, retries: {retries}}}
  app: {{image: x, depends_on: {{a: {{condition: service_healthy}}}}}}",
            node("u")
        );
        let imported = Folder(&[("compose.yaml", &main)]).import(&ComposeProject::default());
        assert_eq!(imported.expect("it is imported").conditions.len(), conditions, "{retries} retries");
    }
}

#[test]
fn the_condition_for_the_machine_names_what_the_file_has_written() {
    for (host, condition) in [
        ("192.168.65.254", "192.168.65.254 is assumed to be an address"),
        ("host.docker.internal", "host.docker.internal is assumed to resolve"),
    ] {
        let main = format!(
            "services: {{a: {{image: 'redis:7', ports: ['6379:6379', '16379:16379'], \
             command: 'redis-server --cluster-enabled yes --cluster-announce-ip {host}'}}}}"
        );
        let imported = Folder(&[("compose.yaml", &main)]).import(&ComposeProject::default());
        let conditions = imported.expect(host).conditions;
        assert!(matches!(&conditions[..], [only] if only.contains(condition)), "{conditions:?}");
    }
}

#[test]
fn an_undeclared_secret_or_volume_of_an_anchor_is_reported_once() {
    for key in ["secrets: [lost]", "volumes: ['lost:/data']"] {
        let main = format!("services: {{a: &node {{image: redis, {key}}}, b: *node}}");
        let said = refusal(&[("compose.yaml", &main)]);
        assert_eq!(said.matches("is not declared").count(), 1, "{said}");
    }
}

#[test]
fn valkey_7_is_simulated_as_the_redis_that_it_was_forked_from() {
    for (tag, expected, notes) in
        [("7.2-alpine", "redis-7.2", 1), ("7", "redis-7.2", 1), ("8", "valkey-8.1.13", 0)]
    {
        let main = node("u").replace("redis:7.0", &format!("valkey/valkey:{tag}"));
        let imported = Folder(&[("compose.yaml", &main)]).import(&ComposeProject::default()).expect(tag);
        assert_eq!(imported.scenario.cluster.version.to_string(), expected, "{tag}");
        assert_eq!(imported.notes.iter().filter(|note| note.contains("fork")).count(), notes, "{tag}");
    }
}

#[test]
fn the_advice_for_redis_4_asks_for_a_later_redis_cli() {
    for (tag, notes) in [(4, 1), (5, 0)] {
        let service = format!("{{image: 'redis:{tag}', command: 'redis-server --cluster-enabled yes'}}");
        let main = format!("services: {{a: &node {service}, b: *node, c: *node}}");
        let imported = Folder(&[("compose.yaml", &main)]).import(&ComposeProject::default());
        let said = imported.expect("it is imported").notes;
        assert_eq!(said.iter().filter(|note| note.contains("has no --cluster")).count(), notes, "{said:?}");
    }
}

/// A project whose folder can be listed, so that a missing folder is noticed.
struct ListedFolder<'f>(Folder<'f>);

impl Surroundings for ListedFolder<'_> {
    fn read(&self, path: &str) -> Result<String, String> {
        self.0.read(path)
    }

    fn list(&self, path: &str) -> Option<Vec<String>> {
        (path == ".").then(Vec::new)
    }

    fn variable(&self, _: &str) -> Option<String> {
        None
    }
}

#[test]
fn a_server_without_the_official_entrypoint_may_write_to_a_new_folder() {
    let main = "services: {a: {build: ., volumes: ['./logs:/logs'], \
                command: 'redis-server --cluster-enabled yes --logfile /logs/a.log'}}";
    for (dockerfile, conditions) in
        [("FROM redis:7", 1), ("FROM alpine\nRUN apk add redis\nWORKDIR /data", 0)]
    {
        let files = [("compose.yaml", main), ("Dockerfile", dockerfile)];
        let folder = ListedFolder(Folder(&files));
        let (imported, _) = ComposeProject::default().import(&folder, &ComposeOptions::default());
        assert_eq!(imported.expect(dockerfile).conditions.len(), conditions, "{dockerfile}");
    }
}
