//! The real redis-cli 7.0.15 on simulated nodes: what it says of them is what it says of real ones.

use std::process::{Child, Command, Stdio};

use rcsim_gateway::{Gateway, Pace};
use rcsim_scenario::Scenario;

/// Lets a program use the nodes until it ends, and says what it printed.
fn run(gateway: &mut Gateway, arguments: &[String]) -> String {
    let started = Command::new("redis-cli").args(arguments).stdout(Stdio::piped()).spawn();
    let mut program: Child = started.expect("redis-cli is there: apt-get install redis-tools");
    while program.try_wait().expect("it can be asked").is_none() {
        gateway.turn().expect("sockets work");
    }
    let output = program.wait_with_output().expect("it has ended");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{arguments:?}: {text}");
    text
}

fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}

#[test]
#[ignore = "needs a real server, and real time"]
fn the_real_redis_cli_makes_a_cluster_moves_slots_and_finds_all_well() {
    let mut scenario = Scenario::named("bare nodes");
    scenario.cluster.formed = false;
    let mut gateway = Gateway::open(&scenario, 1, 0, Pace::times(5)).expect("some ports are free");
    let nodes: Vec<String> = gateway.ports().map(|(_, port)| format!("127.0.0.1:{port}")).collect();
    let first = nodes[0].clone();
    let port = nodes[0].rsplit(':').next().expect("a port").to_owned();

    let create = format!("--cluster create {} --cluster-replicas 1 --cluster-yes", nodes.join(" "));
    assert!(run(&mut gateway, &words(&create)).contains("[OK] All 16384 slots covered."));
    assert_eq!(run(&mut gateway, &words(&format!("-c -p {port} SET a 1"))), "OK\n");
    let ids = run(&mut gateway, &words(&format!("-p {port} CLUSTER NODES")));
    let id = |node: &str| {
        let line = ids.lines().find(|line| line.contains(&format!("{node}@")));
        line.and_then(|line| line.split(' ').next()).expect("all know all").to_owned()
    };
    let reshard = format!(
        "--cluster reshard {first} --cluster-from {} --cluster-to {} --cluster-slots 100 --cluster-yes",
        id(&nodes[2]),
        id(&nodes[0])
    );
    run(&mut gateway, &words(&reshard));
    let check = run(&mut gateway, &words(&format!("--cluster check {first}")));
    assert!(check.contains("[OK] All nodes agree about slots configuration."), "{check}");
    assert_eq!(run(&mut gateway, &words(&format!("-c -p {port} GET a"))), "1\n");
}
