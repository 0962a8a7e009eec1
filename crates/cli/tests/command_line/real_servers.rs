//! Tests of `rcsim serve --bus` with a process of redis-server: the example of the documentation, orders and scenarios.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};

use crate::binary::{empty_folder, run_text};
use crate::real_server::free_ports;

/// Six nodes, the port for orders and the real server.
const PORTS: u16 = 8;

/// A shell script in an empty folder. Its processes end with the test.
struct ShellJob {
    shell: Child,
    log: PathBuf,
}

impl ShellJob {
    fn start(name: &str, script: &str) -> ShellJob {
        let folder = empty_folder(name);
        let log = folder.join("log");
        let shell = Command::new("bash")
            .args(["-c", &format!("exec 2>&1\nrcsim() {{ \"$BINARY\" \"$@\"; }}\n{script}\nwait")])
            .env("BINARY", env!("CARGO_BIN_EXE_rcsim"))
            .current_dir(folder)
            .process_group(0)
            .stdin(Stdio::null())
            .stdout(File::create(&log).expect("a scratch file"))
            .spawn();
        ShellJob { shell: shell.expect("bash starts"), log }
    }

    fn output(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.log).unwrap_or_default()).into_owned()
    }

    fn wait_for(&self, text: &str) {
        wait_until(text, || self.output().contains(text));
    }
}

impl Drop for ShellJob {
    fn drop(&mut self) {
        drop(Command::new("bash").args(["-c", &format!("kill -KILL -- -{}", self.shell.id())]).status());
        drop(self.shell.wait());
        if std::thread::panicking() {
            eprintln!("{}", self.output());
        }
    }
}

fn ask(port: u16, command: &str) -> String {
    let output = Command::new("redis-cli").args(["-p", &port.to_string()]).args(command.split(' ')).output();
    String::from_utf8_lossy(&output.expect("redis-cli is there").stdout).trim_end().to_owned()
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    for _ in 0..2_400 {
        if holds() {
            return;
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    panic!("not within two minutes: {what}");
}

/// `.ci/run` repeats the tests with real servers for other programs. These here are about redis-server only.
fn is_run_for_other_program() -> bool {
    std::env::var("RCSIM_REAL_SERVER").is_ok_and(|program| program != "redis-server")
}

#[test]
fn a_scenario_names_real_servers_only_with_an_open_bus() {
    let scenario = json!({ "name": "x", "timeline": [{ "at": "1s", "partition": [["real-8000"], ["*"]] }] });
    let refused = run_text(&scenario.to_string(), &[]);
    assert_eq!((refused.code, refused.stderr.contains("serve --bus")), (2, true), "{}", refused.stderr);
}

#[test]
#[ignore = "needs a real server, and real time"]
fn real_and_simulated_servers_do_what_the_first_example_says() {
    if is_run_for_other_program() {
        return;
    }
    let page = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/reference/serve/mixed-clusters.md"
    ));
    let page = page.expect("the page is there");
    let block = page.split("```").nth(1).and_then(|block| block.strip_prefix("text\n")).expect("an example");
    let first = free_ports(PORTS);
    let orders = first + 6;
    let real = first + 7;
    let mut script = block.replace("--bus", "--bus --port 7000");
    for (documented, port) in [("7000", first), ("7006", orders), ("8000", real)] {
        script = script.replace(documented, &port.to_string());
    }
    let job = ShellJob::start("real-example", &format!("{script}echo the example is over"));
    job.wait_for("the example is over");
    assert!(!job.output().contains("was not reached"));
    assert_eq!(ask(real, "SET b 1"), "OK");
    assert_eq!(ask(orders, "RCSIM restart n1"), "OK");
    wait_until("n1 follows", || ask(first, "INFO replication").contains(&format!("master_port:{real}")));
}

#[test]
#[ignore = "needs a real server, and real time"]
fn real_and_simulated_servers_are_alike_for_orders_and_scenarios() {
    if is_run_for_other_program() {
        return;
    }
    let cluster = MixedCluster::start();
    cluster.join();
    cluster.promote_the_real_replica();
    cluster.refuse_faults_of_its_process();
    cluster.replicate_unknown_commands();
    cluster.cut_off_the_real_master();
}

/// Three simulated masters and a real server. The key `b` belongs to the shard of n1.
struct MixedCluster {
    job: ShellJob,
    n1: u16,
    real: u16,
    name: String,
}

impl MixedCluster {
    fn start() -> MixedCluster {
        let n1 = free_ports(PORTS);
        let real = n1 + 7;
        let name = format!("real-{}", n1 + 7);
        let timeline = json!([
            { "id": "early", "at": "0s", "partition": [[name], ["*"]], "for": "1ms" },
            { "when": { "event": "promoted", "node": name }, "network": { "between": [name, "n2"], "latency": "1ms" } },
        ]);
        let script = format!(
            "rcsim serve --bus --bind 127.0.0.1 --port {n1} --set cluster.replicas=0 --set 'timeline={timeline}' \
               --set version=redis-7.0 \
               --set cluster.settings.cluster-node-timeout=2s --set cluster.settings.repl-diskless-sync-delay=0 &
             redis-server --bind 127.0.0.1 --port {real} --cluster-enabled yes --cluster-node-timeout 2000 \
               --repl-diskless-sync-delay 0 --enable-debug-command yes &"
        );
        let job = ShellJob::start("real-orders", &script);
        job.wait_for(&format!("no real server \"{name}\" has joined the cluster; early acts without it"));
        wait_until("the server answers", || ask(real, "PING") == "PONG");
        MixedCluster { job, n1, real, name }
    }

    fn order(&self, order: &str) -> String {
        ask(self.n1 + 3, &format!("RCSIM {order}"))
    }

    #[track_caller]
    fn expect(&self, order: &str, part: &str) {
        let reply = self.order(order);
        assert!(reply.contains(part), "{order}: {reply}");
    }

    fn description(&self) -> Value {
        serde_json::from_str::<Value>(&self.order("nodes")).expect("JSON")["real_servers"][0].take()
    }

    fn join(&self) {
        // The bus stays open after a reset.
        self.expect("reset", "OK");
        self.expect(&format!("partition {}", self.name), "ERR no real server");
        assert_eq!(ask(self.n1, &format!("CLUSTER MEET 127.0.0.1 {}", self.real)), "OK");
        let replicate = format!("CLUSTER REPLICATE {}", ask(self.n1, "CLUSTER MYID"));
        wait_until("it knows n1", || ask(self.real, &replicate) == "OK");
        wait_until("it has the data", || ask(self.real, "INFO replication").contains("link_status:up"));
        wait_until("the voters know it", || {
            (1..3).all(|it| ask(self.n1 + it, "CLUSTER NODES").contains("slave"))
        });
        wait_until("it knows the voters", || ask(self.real, "CLUSTER INFO").contains("cluster_size:3"));
        wait_until("it is listed", || self.description()["master"] == "n1");
        for role in ["replicas", "replica-of:n1", "one-of:replicas-of:master-of:{b}", "expendable:replicas"] {
            self.expect(&format!("pause {role}"), &format!("OK, but {} is a real server", self.name));
        }
    }

    fn promote_the_real_replica(&self) {
        for order in ["crash n1", "until promoted", "until slots-covered", "until cluster-ok"] {
            assert_eq!(self.order(order), "OK", "{order}");
        }
        self.expect("until promoted within 10ms", "it did not happen");
        let real = self.description();
        assert_eq!(
            json!([real["name"], real["role"], real["slots"]]),
            json!([self.name, "master", "0-5460"])
        );
        self.expect("story", &format!("{} <-> n2", self.name));
    }

    fn refuse_faults_of_its_process(&self) {
        for target in [&self.name, "master-of:{b}"] {
            for fault in ["crash", "stop", "pause", "restart"] {
                self.expect(&format!("{fault} {target}"), "kill or signal its process");
            }
        }
    }

    fn replicate_unknown_commands(&self) {
        self.expect("restart n1", "OK");
        wait_until("n1 has the data", || ask(self.n1, "INFO replication").contains("link_status:up"));
        self.expect(&format!("resume replica-of:{}", self.name), "n1 runs");
        for command in ["SET", "NEWER", "newer", "NEWEST"] {
            assert_eq!(ask(self.real, &format!("DEBUG REPLICATE {command} b 1")), "OK");
        }
        self.job.wait_for(&format!("{} replicates NEWEST", self.name));
        assert_eq!(self.job.output().matches("simulated nodes do not know").count(), 2);
    }

    fn cut_off_the_real_master(&self) {
        self.expect("partition master-of:{b}", "OK");
        self.expect("until promoted", "OK");
        assert!(ask(self.n1, "ROLE").starts_with("master"));
        wait_until("it is listed as cut off", || self.description()["role"] == "unreachable");
    }
}
