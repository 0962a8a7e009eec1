//! Tests of what the containers of a compose file do, from the import to the end of the run.

mod projects;

use rcsim_import::compose::{ComposeOptions, Imported, Surroundings, import_compose_with};
use rcsim_observe::Summary;
use rcsim_observe::summary::Verdict;
use rcsim_runner::{Options, run, vocabulary};

type Files<'f> = &'f [(&'f str, &'f str)];

/// The file with which a user confirms the guesses of the import.
const CONFIRMED: Files<'_> = &[(".env", "RCSIM_ASSUME=yes\n")];

struct Beside<'f>(Files<'f>);

impl Surroundings for Beside<'_> {
    fn read(&self, path: &str) -> Result<String, String> {
        let found = self.0.iter().find(|(name, _)| *name == path.trim_start_matches("./"));
        found.map(|(_, text)| (*text).to_owned()).ok_or_else(|| "there is no such file".to_owned())
    }

    fn list(&self, path: &str) -> Option<Vec<String>> {
        (path == ".").then(Vec::new)
    }

    fn variable(&self, _: &str) -> Option<String> {
        None
    }
}

fn import(text: &str, files: Files<'_>, cluster: Option<&str>) -> Result<Imported, String> {
    let options = ComposeOptions { cluster: cluster.map(str::to_owned), ..ComposeOptions::default() };
    let (imported, diagnostics) = import_compose_with(text, "x.yml", &Beside(files), &options);
    imported.ok_or_else(|| diagnostics.to_string())
}

fn accepted(text: &str, files: Files<'_>) -> Imported {
    import(text, files, None).unwrap_or_else(|said| panic!("{text}\n{said}"))
}

/// Runs a scenario as it is written and read again.
fn run_json(json: &str) -> Summary {
    let scenario =
        rcsim_scenario::parse(json, "x.json", &vocabulary()).unwrap_or_else(|said| panic!("{said}"));
    run(&scenario, &Options::seeded(1))
}

#[track_caller]
fn assert_forms(text: &str, files: Files<'_>) -> Summary {
    let summary = run_json(&accepted(text, files).scenario.to_json());
    let printed: String = summary.programs.iter().map(|program| program.shown()).collect();
    assert!(
        summary.verdict == Verdict::Passed && summary.ending.is_up(),
        "{text}\n{printed}\n{:?}",
        summary.findings
    );
    summary
}

#[track_caller]
fn assert_stops(text: &str, reason: &str) -> Summary {
    let summary = run_json(&accepted(text, &[]).scenario.to_json());
    let obstacles: Vec<&str> = summary.programs.iter().filter_map(|program| program.obstacle()).collect();
    assert!(obstacles.iter().any(|it| it.contains(reason)), "{text}\n{obstacles:?}");
    assert_ne!(summary.verdict, Verdict::Passed);
    summary
}

#[track_caller]
fn assert_refused(text: &str, reason: &str) {
    let said = import(text, &[], None).err().unwrap_or_else(|| panic!("accepted:\n{text}"));
    assert!(said.contains(reason), "{text}\n{said}\nlacks: {reason}");
}

#[track_caller]
fn assert_noted(text: &str, files: Files<'_>, part: &str) {
    let notes = accepted(text, files).notes;
    assert!(notes.iter().any(|note| note.contains(part)), "{text}\n{notes:?}\nlacks: {part}");
}

/// A service that runs a script with `sh`.
fn scripted(name: &str, image: &str, script: &str) -> String {
    let lines: String = script.lines().map(|line| format!("        {}\n", line.replace('$', "$$"))).collect();
    format!("  {name}:\n    image: {image}\n    command:\n      - sh\n      - -c\n      - |\n{lines}")
}

fn one_container(script: &str) -> String {
    format!("services:\n{}", scripted("box", "valkey/valkey:8.1", script))
}

/// The nodes a, b and c with further keys, and other services.
fn three(image: &str, options: &str, keys: &str, others: &str) -> String {
    let node = format!("{{image: '{image}', command: redis-server --cluster-enabled yes {options}, {keys}}}");
    format!("services:\n  a: {node}\n  b: {node}\n  c: {node}\n{others}")
}

const CREATE: &str = "redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes";
const CREATE_HERE: &str =
    "valkey-cli --cluster create localhost:7001 localhost:7002 localhost:7003 --cluster-yes";
const SERVER: &str = "valkey-server --port $p --cluster-enabled yes --cluster-config-file $p.conf";
const ALL_SLOTS: &str = "valkey-cli cluster addslotsrange 0 16383";

#[test]
fn a_script_starts_its_servers_and_keeps_the_container_alive() {
    for (suffix, end) in [
        ("&", "wait"),
        ("--daemonize yes", "tail -f /dev/null"),
        ("--daemonize yes", "while true; do sleep 100; done"),
        ("--daemonize yes --logfile $p.log", "tail -f 7001.log"),
        ("&", "while valkey-cli -p 7001 ping; do sleep 20; done"),
    ] {
        let script =
            format!("for p in 7001 7002 7003; do\n{SERVER} {suffix}\ndone\nsleep 1\n{CREATE_HERE}\n{end}");
        assert_eq!(assert_forms(&one_container(&script), &[]).nodes.len(), 3);
    }
}

#[test]
fn a_server_in_the_foreground_holds_up_the_script() {
    let notes =
        accepted(&one_container(&format!("valkey-server --cluster-enabled yes\n{ALL_SLOTS}")), &[]).notes;
    assert!(notes.iter().any(|note| note.contains("never gets to")), "{notes:?}");
}

#[test]
fn a_server_goes_to_the_background_by_its_file() {
    let conf = "cluster-enabled yes\ndaemonize yes\n";
    let rest = format!("valkey-server /tmp/v.conf\nsleep 1\n{ALL_SLOTS}\nsleep infinity");
    assert_forms(&one_container(&format!("cat > /tmp/v.conf <<END\n{conf}END\n{rest}")), &[]);
    assert_forms(&(one_container(&rest) + "    volumes: ['./v.conf:/tmp/v.conf']\n"), &[("v.conf", conf)]);
}

#[test]
fn a_script_stops_its_server_and_starts_it_again() {
    let server = "valkey-server --cluster-enabled yes";
    for (suffix, stop) in [
        ("--daemonize yes", "valkey-cli shutdown"),
        ("&", "kill $!; wait $!"),
        ("&", "valkey-cli shutdown; wait"),
        ("--daemonize yes --pidfile /tmp/pid", "kill $(cat /tmp/pid); sleep 1"),
    ] {
        let script = format!("{server} {suffix}\nsleep 1\n{ALL_SLOTS}\n{stop}\nexec {server}");
        assert_forms(&one_container(&script), &[]);
    }
    let script = format!("{server} &\nsleep 1\n{ALL_SLOTS}\nkill $!; wait\nexec {server} --requirepass x");
    assert_refused(&one_container(&script), "again with other settings");
}

#[test]
fn a_container_that_ends_takes_its_servers_with_it() {
    let start = format!("valkey-server --cluster-enabled yes --daemonize yes\nsleep 1\n{ALL_SLOTS}");
    assert_refused(&one_container(&start), "takes its servers with it");
    let summary = assert_stops(
        &one_container(&format!("{start}\nsleep 5\nvalkey-cli cluster nodes")),
        "its servers ended",
    );
    assert!(summary.ending.has_served && !summary.ending.is_up());
}

#[test]
fn a_creator_starts_when_the_health_checks_succeed() {
    let creator = format!(
        "  init: {{image: 'redis:7.4', command: {CREATE}, depends_on: {{a: {{condition: service_healthy}}}}}}\n"
    );
    let file = |check: &str| three("redis:7.4", "", &format!("healthcheck: {{{check}}}"), &creator);
    let summary = assert_forms(&file("test: [CMD, redis-cli, -h, localhost, ping], interval: 1m10s"), &[]);
    let created =
        summary.programs.iter().find(|program| program.id == "init").and_then(|it| it.output.first());
    assert!(created.is_some_and(|said| said.at_ns > 70_000_000_000), "{created:?}");
    for test in ["'redis-cli cluster info | grep -q state:ok'", "[CMD, redis-cli, -p, '7000', ping]"] {
        assert!(
            !assert_stops(&file(&format!("test: {test}, interval: 1s")), "a is unhealthy").ending.has_served
        );
    }
    assert_refused(&file("test: nc -z localhost 6379"), "has no nc");
    assert_refused(&file("disable: true"), "has no health check");
}

#[test]
fn a_health_check_may_create_the_cluster_or_wait_for_the_script() {
    let check = format!("    healthcheck: {{test: '{ALL_SLOTS}', interval: 1s}}\n");
    assert_forms(&(one_container("valkey-server --cluster-enabled yes") + &check), &[]);
    let script =
        format!("valkey-server --cluster-enabled yes &\nsleep 1\n{ALL_SLOTS}\ntouch /tmp/ready\nwait");
    let app = "  app: {image: shop, depends_on: {box: {condition: service_healthy}}}\n";
    assert_forms(&(one_container(&script) + "    healthcheck: {test: test -f /tmp/ready}\n" + app), &[]);
}

#[test]
fn a_creator_does_not_start_after_a_script_that_failed() {
    let others = format!(
        "  first: {{image: 'redis:7.4', command: redis-cli -h a -p 1 ping}}
  init: {{image: 'redis:7.4', command: {CREATE}, depends_on: {{first: {{condition: service_completed_successfully}}}}}}\n"
    );
    assert!(!assert_stops(&three("redis:7.4", "", "", &others), "first exited with 1").ending.has_served);
}

#[test]
fn folders_and_programs_that_do_not_exist_do_not_exist() {
    for (options, reason) in [
        ("--dir /data/one", "no folder /data/one"),
        ("--logfile /var/log/redis/a.log", "no folder /var/log/redis"),
        ("--cluster-config-file /etc/redis/nodes.conf", "no folder /etc/redis"),
        ("--logfile /var/log/a.log", "may not write to /var/log"),
    ] {
        assert_refused(&three("redis:7.4", options, "", ""), reason);
    }
    accepted(&three("redis:7.4", "--dir /srv/one", "working_dir: /srv/one", ""), &[]);
    let rest = format!("valkey-server --cluster-enabled yes --dir /data/a/b &\nsleep 1\n{ALL_SLOTS}\nwait");
    assert_forms(&one_container(&format!("mkdir -p /data/a/b\n{rest}")), &[]);
    assert_refused(&one_container(&format!("mkdir /data/a/b\n{rest}")), "no folder /data/a/b");
    for (image, script, reason) in [
        ("redis:7.4", format!("{CREATE} > /logs/create.log"), "/logs/create.log"),
        ("redis:7.4", format!("cd /work && {CREATE}"), "/work"),
        ("redis:7.4", format!("until nc -z a 6379; do sleep 1; done; {CREATE}"), "needs nc"),
        ("redis:7.4", CREATE.replace("redis-cli", "valkey-cli"), "needs valkey-cli"),
        ("redis:7.4-alpine", format!("bash -c '{CREATE}'"), "needs bash"),
    ] {
        assert_refused(&three("redis:7.4", "", "", &scripted("init", image, &script)), reason);
    }
    let waits = format!("until nc -z a 6379; do sleep 1; done; {CREATE}");
    assert_forms(&three("redis:7.4", "", "", &scripted("init", "redis:7.4-alpine", &waits)), &[]);
}

#[test]
fn one_of_several_clusters_is_chosen_and_sentinels_are_passed_over() {
    let single = format!("valkey-server --cluster-enabled yes &\nsleep 1\n{ALL_SLOTS}\nwait");
    let watch = "valkey-server --port 6380 &\necho 'sentinel monitor m 127.0.0.1 6380 1' > s.conf\nvalkey-server s.conf --sentinel";
    let services = [("watch", watch), ("dev", &single), ("test", &single)];
    let text =
        format!("services:\n{}", services.map(|(name, it)| scripted(name, "valkey/valkey:9", it)).concat());
    assert_eq!(assert_forms(&text, &[]).programs.len(), 1);
    let first = accepted(&text, &[]);
    assert_eq!(first.scenario.cluster.names, ["dev"]);
    assert!(first.notes.iter().any(|note| note.ends_with("--cluster test")), "{:?}", first.notes);
    assert_eq!(
        import(&text, &[], Some("test")).map(|it| it.scenario.cluster.names),
        Ok(vec!["test".to_owned()])
    );
    assert!(import(&text, &[], Some("watch")).is_err_and(|said| said.contains("choose one of: dev, test")));
    let both = format!(
        "for p in 7001 7002 7003 8001 8002 8003; do\n{SERVER} &\ndone\n{CREATE_HERE}\n{}\nwait",
        CREATE_HERE.replace(":7", ":8")
    );
    assert_eq!(assert_forms(&one_container(&both), &[]).nodes.len(), 3);
    let second = import(&one_container(&both), &[], Some("box-8001")).expect("it is a cluster");
    assert_eq!(second.scenario.cluster.names, ["box-8001", "box-8002", "box-8003"]);
}

#[test]
fn the_images_of_bitnami_survive_new_addresses() {
    let node = |name: &str, own: &str| {
        format!(
            "  {name}: {{image: 'bitnami/valkey-cluster:8.1', volumes: ['./{name}:/bitnami/valkey/data'], \
             environment: {{VALKEY_PASSWORD: pw, VALKEY_NODES: a b c, {own}}}}}\n"
        )
    };
    let creator = "VALKEY_CLUSTER_CREATOR: 'yes', VALKEY_CLUSTER_REPLICAS: 0";
    let json = accepted(&format!("services:\n{}{}{}", node("a", ""), node("b", ""), node("c", creator)), &[])
        .scenario
        .to_json();
    let down_and_up = r#""timeline": [{"at": "15s", "stop": "all"}, {"at": "30s", "restart": "all", "address": "new", "disk": "volumes"},"#;
    let json = json.replace("\"timeline\": [", down_and_up);
    assert!(run_json(&json).ending.is_up());
    assert!(
        !run_json(&json.replace("\"repairs-addresses\": true", "\"repairs-addresses\": false"))
            .ending
            .is_up()
    );
}

#[test]
fn an_image_before_7_0_has_its_own_tool_and_a_note() {
    let creator = |image: &str, command: &str| format!("  init: {{image: '{image}', command: {command}}}\n");
    assert_refused(
        &three("redis:6.2", "", "", &creator("redis:6.2", CREATE)),
        "Invalid node address specified: a:6379",
    );
    assert_refused(&three("redis:6.2", "--cluster-port 7000", "", ""), "came with Redis 7");
    let notes = accepted(&three("redis:6.2", "", "", &creator("redis:7.0", CREATE)), &[]).notes;
    assert!(notes.iter().any(|note| note.contains("older than 7.0")), "{notes:?}");
    // The tool of 7.0 would send the announced bus port to the container's own address.
    let node = |n: u32| {
        format!(
            "  n{n}: {{image: 'redis:6.2', ports: ['700{n}:6379', '1700{n}:16379'], command: redis-server --cluster-enabled yes \
             --cluster-announce-ip 192.0.2.1 --cluster-announce-port 700{n} --cluster-announce-bus-port 1700{n}}}\n"
        )
    };
    let create = "redis-cli --cluster create 172.18.0.2:6379 172.18.0.3:6379 172.18.0.4:6379 --cluster-yes";
    assert_forms(
        &format!("services:\n{}{}", [1, 2, 3].map(node).concat(), creator("redis:6.2", create)),
        &[],
    );
}

#[test]
fn on_the_network_of_the_machine_there_is_localhost_and_no_name() {
    let service = |name: &str, command: &str| {
        format!("  {name}: {{image: valkey/valkey, network_mode: host, command: {command}}}\n")
    };
    let nodes = [1, 2, 3]
        .map(|n| service(&format!("n{n}"), &format!("--cluster-enabled yes --port 700{n}")))
        .concat();
    assert_forms(&format!("services:\n{nodes}{}", service("init", CREATE_HERE)), &[]);
    let named = CREATE_HERE.replacen("localhost", "n1", 1);
    assert_refused(&format!("services:\n{nodes}{}", service("init", &named)), "does not resolve");
}

#[test]
fn addresses_and_ports_that_a_container_cannot_have_are_reported() {
    assert_refused(&three("redis:7.4", "--bind 192.0.2.1", "", ""), "does not have the address 192.0.2.1");
    assert_refused(&three("redis:7.4", "", "ports: ['7000:6379']", ""), "publishes port 7000 already");
    let server = "valkey-server --cluster-enabled yes --bind 127.0.0.1 &\nsleep 1";
    assert_refused(
        &one_container(&format!("{server}\nvalkey-cli -h box cluster addslots 1\nwait")),
        "does not listen",
    );
}

#[test]
fn a_service_that_is_not_understood_is_named_and_is_not_said_to_be_no_node() {
    assert_refused(
        "services: {db: {image: example/redis-grid}}",
        "cannot tell whether Docker starts one: db has the image",
    );
    let script = "echo sentinel > /tmp/s.conf\nsupervisord -c /tmp/cluster.ini";
    assert_refused(&one_container(script), "supervisord");
}

#[test]
fn a_start_that_depends_on_the_machine_or_on_an_earlier_start_is_refused() {
    let on_host = "services: {a: {image: redis:8.6, network_mode: host, command: --cluster-enabled yes --bind 192.0.2.1}}";
    assert_refused(on_host, "only starts on a machine that has the address 192.0.2.1");
    let text = "services: {a: {image: redis:8.6, volumes: ['./a:/data'], command: --cluster-enabled yes}}";
    let refused = import(text, &[("a/nodes.conf", "vars currentEpoch 1 lastVoteEpoch 0\n")], None);
    assert!(refused.is_err_and(|said| said.contains("would not start with its /data/nodes.conf")));
}

#[test]
fn an_image_with_a_whole_cluster_takes_a_password_or_the_entrypoint_of_its_user() {
    let image = "redislabs/client-libs-test:8.0.2";
    let variables = "environment: {REDIS_CLUSTER: 'yes', REDIS_PASSWORD: pw}";
    assert_forms(
        &format!("services: {{a: {{image: '{image}', command: --requirepass pw, {variables}}}}}"),
        &[],
    );
    let dockerfile = format!(
        "FROM {image}\nCOPY docker-entrypoint.sh /usr/local/bin/\nENTRYPOINT [\"docker-entrypoint.sh\"]\n"
    );
    let files = [("Dockerfile", dockerfile.as_str()), ("docker-entrypoint.sh", "#!/bin/sh\nsupervisord\n")];
    assert!(
        import("services: {a: {build: .}}", &files, None).is_err_and(|said| said.contains("supervisord"))
    );
}

#[test]
fn files_come_from_the_dockerfile_and_from_other_containers() {
    let dockerfile = "FROM valkey/valkey:8.1\nRUN mkdir /conf && echo 'cluster-enabled yes' > /conf/v.conf\n\
                      COPY docker-entrypoint.sh /usr/local/bin/\n";
    let entrypoint = format!("#!/bin/sh\n\"$@\" /conf/v.conf &\nsleep 1\n{ALL_SLOTS}\nwait\n");
    assert_forms(
        "services: {box: {build: .}}",
        &[("Dockerfile", dockerfile), ("docker-entrypoint.sh", &entrypoint)],
    );
    let text = format!(
        "services:\n{}    volumes: ['shared:/out']
  box:
    image: valkey/valkey
    command: /in/v.conf
    volumes: ['shared:/in']
    depends_on: {{write: {{condition: service_completed_successfully}}}}\nvolumes: {{shared: }}\n",
        scripted("write", "busybox", "echo 'cluster-enabled yes' > /out/v.conf")
    );
    assert_eq!(accepted(&text, &[]).scenario.cluster.names, ["box"]);
}

#[test]
fn a_service_may_have_the_name_of_an_action() {
    let text = "
services:
  a: { image: 'redis:7.0', command: redis-server --cluster-enabled yes }
  cli: { image: 'redis:7.0', command: redis-cli -h a cluster addslotsrange 0 16383 }";
    assert_forms(text, &[]);
}

#[test]
fn the_server_trims_the_path_of_its_configuration() {
    let text = "
services:
  a: { image: 'redis:7.0-alpine', command: ash /s/outer.sh, volumes: ['./s:/s'] }";
    let files = [
        ("s/outer.sh", "ash /s/inner.sh\n"),
        ("s/inner.sh", "redis-server /s/r.conf\r\n"),
        ("s/r.conf", "cluster-enabled yes\n"),
    ];
    assert_eq!(accepted(text, &files).scenario.node_names(), ["a"]);
}

#[test]
fn an_entrypoint_of_one_empty_word_is_none() {
    let text = "
services:
  a: { image: 'redis:7.0', entrypoint: [''], command: redis-server --cluster-enabled yes }";
    assert_eq!(accepted(text, &[]).scenario.node_names(), ["a"]);
}
