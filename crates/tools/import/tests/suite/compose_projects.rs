//! Tests of compose files as people write them: images, networks, scripts, and the reasons why some cannot work.

use std::collections::BTreeMap;

use rcsim_scenario::{Action, Diagnostics, Scenario, Vocabulary, parse};

use crate::compose::{ComposeOptions, Imported, Surroundings, import_compose_with};

/// A folder with these files.
struct ProjectFiles(BTreeMap<&'static str, &'static str>);

impl Surroundings for ProjectFiles {
    fn read(&self, path: &str) -> Result<String, String> {
        let mut parts: Vec<&str> = Vec::new();
        for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
            if part == ".." { _ = parts.pop() } else { parts.push(part) }
        }
        let found = self.0.get(parts.join("/").as_str());
        found.map(ToString::to_string).ok_or_else(|| "there is no such file".to_owned())
    }

    fn variable(&self, name: &str) -> Option<String> {
        (name == "MY_IP").then(|| "192.0.2.10".to_owned())
    }
}

fn import(
    text: &str,
    files: &[(&'static str, &'static str)],
    options: &ComposeOptions,
) -> (Option<Imported>, Diagnostics) {
    import_compose_with(text, "docker-compose.yml", &ProjectFiles(files.iter().copied().collect()), options)
}

/// The import of a file that is accepted. Its scenario can be written and read.
fn accepted(text: &str, files: &[(&'static str, &'static str)]) -> Imported {
    let (imported, diagnostics) = import(text, files, &ComposeOptions::default());
    let imported = imported.unwrap_or_else(|| panic!("{diagnostics}"));
    let read = parse(&imported.scenario.to_json(), "x.json", &Vocabulary::default());
    assert_eq!(read.as_ref(), Ok(&imported.scenario), "{read:?}");
    imported
}

/// The scripts of a scenario: terminal and text.
fn scripts(scenario: &Scenario) -> Vec<(String, String)> {
    let script = |action: &Action| match action {
        Action::Script { terminal, script, .. } => (terminal.clone(), script.to_string()),
        other => panic!("{other:?} is no script"),
    };
    scenario.timeline.iter().map(|entry| script(&entry.action)).collect()
}

/// Three nodes a, b and c with these additions to each, and what stands behind them.
fn three(addition: &str, rest: &str) -> String {
    let node = |name: &str, number: u32| {
        let own = addition.replace("NUMBER", &number.to_string());
        format!("  {name}:\n    image: redis:7.0\n{own}\n")
    };
    format!("services:\n{}{}{}{rest}", node("a", 1), node("b", 2), node("c", 3))
}

#[test]
fn the_images_of_bitnami_are_nodes_and_a_creator() {
    let text = "
services:
  a: &node
    image: bitnamilegacy/redis-cluster:7.4
    environment: &shared {REDIS_NODES: 'a b,c', REDIS_PASSWORD: s3}
  b: *node
  c:
    <<: *node
    environment: {<<: *shared, REDIS_CLUSTER_CREATOR: 'yes', REDIS_CLUSTER_REPLICAS: 0}
";
    let scenario = accepted(text, &[]).scenario;
    assert_eq!(scenario.cluster.names, ["a", "b", "c"]);
    let has =
        |name: &str, value: &str| scenario.cluster.settings.contains(&(name.to_owned(), value.to_owned()));
    assert!(
        has("requirepass", "s3") && has("masterauth", "s3") && has("appendonly", "yes"),
        "{:?}",
        scenario.cluster
    );
    let scripts = scripts(&scenario);
    assert_eq!(scripts[0].0, "c-script");
    assert!(
        scripts[0].1.ends_with("--cluster create a:6379 b:6379 c:6379 --cluster-replicas 0 --cluster-yes"),
        "{scripts:?}"
    );
    assert_eq!(
        scenario.cluster.node("c").map(|node| node.terminals.clone()),
        Some(vec!["c-script".to_owned()])
    );
}

#[test]
fn one_container_can_hold_a_whole_cluster() {
    let text = "services: {redis: {image: 'grokzen/redis-cluster:7.0.10', environment: {IP: 0.0.0.0, INITIAL_PORT: 8000}}}";
    let scenario = accepted(text, &[]).scenario;
    let names: Vec<String> = (8000..8006).map(|port| format!("redis-{port}")).collect();
    assert_eq!(scenario.cluster.names, names);
    let script = "for port in 7001 7002 7003; do
  redis-server --port $$port --cluster-enabled yes --cluster-config-file nodes-$$port.conf --daemonize yes
done
sleep 2
redis-cli --cluster create $$(for p in 7001 7002 7003; do echo 127.0.0.1:$$p; done) --cluster-yes
tail -f /dev/null";
    let text = format!(
        "services:\n  nodes:\n    image: redis:7.0\n    command:\n      - bash\n      - -c\n      - |\n{}\n",
        script.lines().map(|line| format!("        {line}\n")).collect::<String>()
    );
    let scenario = accepted(&text, &[]).scenario;
    assert_eq!(scenario.cluster.names, ["nodes-7001", "nodes-7002", "nodes-7003"]);
    assert!(scenario.cluster.nodes.iter().all(|node| node.address == Some([127, 0, 0, 1].into())));
}

#[test]
fn nodes_share_the_network_of_the_machine_or_of_a_service() {
    for (mode, first) in
        [("host", ""), ("service:pause", "  pause:\n    image: busybox\n    ports: ['7001:7001']\n")]
    {
        let command = format!(
            "    network_mode: {mode}\n    command: redis-server --port 700NUMBER --cluster-enabled yes"
        );
        let creator = format!(
            "  create:\n    image: redis:7.0\n    network_mode: {mode}\n    command: redis-cli --cluster create 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 --cluster-yes\n{first}"
        );
        let scenario = accepted(&three(&command, &creator), &[]).scenario;
        assert!(
            scenario.cluster.nodes.iter().all(|node| node.address == Some([127, 0, 0, 1].into())),
            "{mode}"
        );
    }
}

#[test]
fn published_ports_lead_to_nodes_that_announce_the_machine() {
    let node = "    command: redis-server --cluster-enabled yes --cluster-announce-ip ${MY_IP} --cluster-announce-port 700NUMBER --cluster-announce-bus-port 1700NUMBER
    ports: ['700NUMBER:6379', '1700NUMBER:16379']";
    let scenario = accepted(&three(node, ""), &[]).scenario;
    let published = &scenario.cluster.node("b").expect("a node").published;
    let ports: Vec<(String, u16, u16)> =
        published.iter().map(|it| (it.address.to_string(), it.port, it.to)).collect();
    assert_eq!(ports, [("192.0.2.10".to_owned(), 7002, 6379), ("192.0.2.10".to_owned(), 17002, 16379)]);
}

#[test]
fn a_project_is_put_together_from_its_files() {
    let files = [
        (
            "more/nodes.yml",
            "services:\n  c: {extends: {file: ../base.yml, service: node}}\n  d: {image: 'redis:7.0', command: redis-server /r.conf, volumes: ['./r.conf:/r.conf']}\n",
        ),
        ("more/r.conf", "cluster-enabled yes\nport 7004\n"),
        (
            "base.yml",
            "services:\n  node: {image: 'redis:7.0', command: redis-server --cluster-enabled yes, environment: [A=1]}\n",
        ),
        (
            "docker-compose.override.yml",
            "services:\n  a: {command: redis-server --cluster-enabled yes --port 7001}\n",
        ),
    ];
    let text = "include: [more/nodes.yml]\nservices:\n  a: {extends: {file: base.yml, service: node}}\n  b: {extends: a, deploy: {replicas: 2}}\n";
    let scenario = accepted(text, &files).scenario;
    let mut names = scenario.cluster.names.clone();
    names.sort_unstable();
    assert_eq!(names, ["a", "b-1", "b-2", "c", "d"]);
    let port = |name: &str| {
        let own = scenario.cluster.node(name).expect("a node").settings.iter();
        own.clone().find(|(setting, _)| setting == "port").map(|(_, port)| port.clone())
    };
    assert_eq!((port("a").as_deref(), port("c"), port("d").as_deref()), (Some("7001"), None, Some("7004")));
}

#[test]
fn scripts_find_all_containers_of_a_service() {
    let text = "
services:
  node: {image: 'valkey/valkey:9.0', command: valkey-server --cluster-enabled yes, deploy: {replicas: 3}}
  create:
    image: example/valkey-tools
    command: sh -c 'valkey-cli --cluster create $$(for ip in $$(dig +short node); do echo $$ip:6379; done) --cluster-yes'
";
    let scenario = accepted(text, &[]).scenario;
    assert_eq!(scenario.cluster.names, ["node-1", "node-2", "node-3"]);
    let (_, script) = &scripts(&scenario)[0];
    assert!(script.contains("172.18.0.4 node tasks.node"), "{script}");
}

#[test]
fn profiles_choose_services_and_others_are_passed_over() {
    let node = "    command: redis-server --cluster-enabled yes\n    profiles: [cluster]";
    let text = three(node, "  app: {image: 'example/shop:1', profiles: [cluster]}\n");
    let (none, diagnostics) = import(&text, &[], &ComposeOptions::default());
    assert!(none.is_none() && diagnostics.to_string().contains("--profile cluster"), "{diagnostics}");
    let options =
        ComposeOptions { profiles: vec!["cluster".to_owned()], create: true, ..ComposeOptions::default() };
    let (imported, diagnostics) = import(&text, &[], &options);
    let imported = imported.unwrap_or_else(|| panic!("{diagnostics}"));
    assert!(imported.ignored.iter().any(|ignored| ignored.what.starts_with("the service app")));
    let command = "redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-replicas 0 --cluster-yes";
    assert_eq!(scripts(&imported.scenario), [("create".to_owned(), command.to_owned())]);
    assert_eq!(imported.creation, Some(format!("docker compose exec a {command}")));
}

#[test]
fn mounted_scripts_come_with_what_they_read() {
    let node = "    command: redis-server --cluster-enabled yes --requirepass pw";
    let creator = "  create:
    image: redis:7.0
    command: sh /scripts/create.sh 0
    volumes: ['./scripts:/scripts']
    environment: {PASSWORD: pw, OTHER: x}
    restart: on-failure
";
    let files = [
        (
            "scripts/create.sh",
            "#!/bin/sh\nset -- $1 $(cat /scripts/nodes)\nreplicas=$1; shift\nredis-cli -a $PASSWORD --cluster create $@ --cluster-replicas $replicas --cluster-yes\n",
        ),
        ("scripts/nodes", "a:6379 b:6379 c:6379\n"),
    ];
    let imported = accepted(&three(node, creator), &files);
    assert_eq!(imported.creation, None, "the script creates it");
    let (_, script) = &scripts(&imported.scenario)[0];
    assert!(script.contains("export PASSWORD=pw") && !script.contains("OTHER"), "{script}");
    assert!(script.contains("cat > /scripts/nodes") && script.contains("while true"), "{script}");
}

/// A file that cannot work, and parts of the reason.
struct Refused {
    text: String,
    files: &'static [(&'static str, &'static str)],
    reasons: &'static [&'static str],
}

#[test]
fn a_file_that_cannot_work_with_docker_is_told_why() {
    let plain = "    command: redis-server --cluster-enabled yes";
    let creator = |command: &str| format!("  create:\n    image: redis:7.0\n    command: {command}\n");
    let published = "    command: redis-server --cluster-enabled yes\n    ports: ['700NUMBER:6379']";
    let refused = |text: String, reasons: &'static [&'static str]| Refused { text, files: &[], reasons };
    let cases = [
        refused(
            three(
                published,
                &creator(
                    "redis-cli --cluster create 192.0.2.10:7001 192.0.2.10:7002 192.0.2.10:7003 --cluster-yes",
                ),
            ),
            &["bus port 17001", "does not publish", "17001:16379"],
        ),
        refused(
            three(published, &creator("redis-cli --cluster create a:7001 b:7002 c:7003 --cluster-yes")),
            &["nothing listens at a:7001", "the port there is 6379", "the port on your machine"],
        ),
        refused(
            three(plain, &creator("redis-cli --cluster create a:6379 b:6379 c:6379")),
            &["nobody answers", "--cluster-yes"],
        ),
        refused(
            three(plain, &creator("redis-cli --cluster create x:6379 b:6379 c:6379 --cluster-yes")),
            &["no service \"x\""],
        ),
        refused(
            three(
                "    command: redis-server --cluster-enabled yes --requirepass pw",
                &creator("redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes"),
            ),
            &["NOAUTH", "REDISCLI_AUTH"],
        ),
        refused(
            three("    command: redis-server --cluster-enabled yes --cluster-announce-ip 127.0.0.1", ""),
            &["each container finds itself"],
        ),
        refused(
            three(
                "    command: redis-server --cluster-enabled yes --cluster-announce-ip ${NO_IP} --port 700NUMBER",
                "",
            ),
            &["NO_IP is not set", "NO_IP=192.0.2.10"],
        ),
        refused(
            three("    command: [redis-server, --cluster-enabled, 'yes', '&&', echo]", ""),
            &["no shell reads this command", "&&"],
        ),
        refused(
            three(
                plain,
                "  create:\n    image: redis:7.0\n    command: >\n      sh -c 'until redis-cli -h a ping\n      do\n      sleep 1\n      done'\n",
            ),
            &["folded", "write |"],
        ),
        refused(
            three(
                plain,
                "  create:\n    image: redis:7.0\n    command: >\n      sh -c 'echo waiting\n      sleep 5\n      redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes'\n",
            ),
            &["not executed", "folded"],
        ),
        refused(
            three("    network_mode: host\n    command: redis-server --cluster-enabled yes", ""),
            &["has port 6379 of the same network already"],
        ),
        refused(
            three("    command: redis-server /r.conf\n    volumes: ['./none.conf:/r.conf']", ""),
            &["none.conf does not exist", "empty folder"],
        ),
        refused(
            three("    command: redis-server /conf/r.conf\n    volumes: ['./none:/conf']", ""),
            &["none/r.conf does not exist", "exits at once"],
        ),
        Refused {
            text: three(
                plain,
                "  create: {image: 'redis:7.0', command: sh /x.sh, volumes: ['./x.sh:/x.sh']}\n",
            ),
            files: &[("x.sh", "if true; then\r\nredis-cli cluster meet a 6379\r\nfi\r\n")],
            reasons: &["as in Windows", "LF"],
        },
        Refused {
            text: three("    command: redis-server /r.conf\n    volumes: ['./r.conf:/r.conf']", ""),
            files: &[("r.conf", "port 0\ntls-port 6379\ntls-cert-file /certs/a.crt\ncluster-enabled yes\n")],
            reasons: &["certificates", "no file is mounted at /certs/a.crt"],
        },
    ];
    for Refused { text, files, reasons } in cases {
        let (imported, diagnostics) = import(&text, files, &ComposeOptions::default());
        let said = diagnostics.to_string();
        assert!(imported.is_none(), "{text}");
        for reason in reasons {
            assert!(said.contains(reason), "{text}\n{said}\nlacks: {reason}");
        }
    }
}

#[test]
fn the_tag_of_an_image_chooses_the_version() {
    for (image, version, is_noted) in [
        ("redis:6.2", "redis-7.0", true),
        ("redis:7.0.15-alpine", "redis-7.0", false),
        ("redis:7-alpine", "redis-7.4", false),
        ("redis:7.2@sha256:80ab", "redis-7.2", false),
        ("localhost:5000/redis:7.4.1", "redis-7.4", false),
        ("bitnami/redis:7.2", "redis-7.2", false),
        ("redis/redis-stack-server", "redis-7.4", false),
        ("redis:8.0", "redis-8", false),
        ("redis:latest", "redis-8.12", false),
        ("redis:alpine3.20", "redis-8.12", false),
        ("redis", "redis-8.12", false),
        ("valkey/valkey:8", "valkey-8.1", false),
        ("valkey/valkey:9.0.3", "valkey-9.0", false),
        ("valkey/valkey", "valkey-9.2", false),
        ("example/cache:8", "redis-8", true),
    ] {
        let open_bus = if version == "redis-8.12" { " --cluster-bus-port-protected-mode no" } else { "" };
        let text = three(
            &format!("    command: redis-server --cluster-enabled yes --protected-mode no{open_bus}"),
            "",
        );
        let options = ComposeOptions { create: true, ..ComposeOptions::default() };
        let (imported, diagnostics) = import(&text.replace("redis:7.0", image), &[], &options);
        let imported = imported.unwrap_or_else(|| panic!("{image}: {diagnostics}"));
        assert_eq!(imported.scenario.cluster.version.name(), version, "{image}");
        assert_eq!(imported.ignored.iter().any(|it| it.what.starts_with("the tag")), is_noted, "{image}");
        let script = &scripts(&imported.scenario)[0].1;
        assert_eq!(script.contains("valkey-cli"), image.contains("valkey"), "{script}");
    }
}
