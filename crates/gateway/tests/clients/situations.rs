//! The situations do what their steps say, and leave a cluster on which the next can be played.

use rcsim_gateway::{Gateway, Pace, Service, Situation, default_cluster};
use rcsim_observe::NodeStatus;
use rcsim_scenario::{Scenario, State};

use super::stage::Stage;

const KEY: &str = "order";

fn gateway(scenario: &Scenario) -> Gateway {
    Gateway::open(scenario, 1, 0, Pace::on_demand()).unwrap_or_else(|why| panic!("{why}"))
}

/// The value of the key, if a running master returns it.
fn stored_value(gateway: &mut Gateway) -> Option<String> {
    let masters = gateway.simulation().nodes().into_iter().filter(|node| node.role == NodeStatus::Master);
    let replies =
        masters.filter_map(|node| gateway.simulation_mut().command(&node.name, ["GET", KEY]).ok()?);
    replies.filter(|reply| !reply.is_error()).map(|reply| reply.to_string()).next()
}

#[test]
#[ignore = "slow"]
fn all_situations_can_follow_each_other_and_lose_no_data() {
    let mut gateway = gateway(&default_cluster_with_aof());
    let set =
        format!(r#"{{"command": {{"node": "master-of:{{{KEY}}}", "argv": ["SET", "{KEY}", "paid"]}}}}"#);
    gateway.order(&set).and_then(|_| gateway.order("advance 2s")).expect("it is stored");
    for situation in Situation::all() {
        for step in gateway.steps(situation, KEY).unwrap_or_else(|why| panic!("{why}")) {
            for order in &step.orders {
                gateway.order(order).unwrap_or_else(|why| panic!("{}: {why}", situation.name));
            }
            if matches!(step.service, Service::Full | Service::Seamless) {
                assert_eq!(gateway.simulation().holds(State::SlotsCovered), Ok(()), "{}", step.says);
            }
        }
        for state in [State::ClusterOk, State::ReplicasAttached] {
            assert_eq!(gateway.simulation().holds(state), Ok(()), "after {}", situation.name);
        }
        assert_eq!(stored_value(&mut gateway).as_deref(), Some("paid"), "after {}", situation.name);
    }
}

#[test]
fn failovers_and_commands_take_effect_in_a_cluster_with_a_password_which_stays_secret() {
    let mut scenario = default_cluster();
    scenario
        .cluster
        .settings
        .extend(["requirepass", "masterauth"].map(|it| (it.to_owned(), "sesame".to_owned())));
    let mut gateway = gateway(&scenario);
    gateway.order("until replicas-attached").expect("it has replicas");
    let steps = gateway.steps(Situation::named("node-reset").expect("a situation"), "b").expect("it applies");
    for order in &steps[0].orders {
        gateway.order(order).unwrap_or_else(|why| panic!("{why}"));
    }
    let nodes = gateway.simulation().nodes();
    let reset = &nodes[0];
    let promoted = &nodes[3];
    assert!(
        reset.role == NodeStatus::Master && reset.slots.is_empty() && !promoted.slots.is_empty(),
        "{nodes:?}"
    );
    let refusal = gateway.order("send n2,n3 CONFG SET masterauth sesame").expect_err("it has a typo");
    assert!(refusal.to_string().contains("n2 replies: ERR"), "{refusal}");
    assert!(!format!("{steps:?} {:?}", gateway.story()).contains("sesame"));
}

#[test]
fn a_cluster_without_replicas_has_no_failover() {
    let mut scenario = default_cluster();
    scenario.cluster.replicas = 0;
    let refusal = gateway(&scenario).order("situation master-crashes b").expect_err("there is no replica");
    assert!(refusal.to_string().contains("master-crashes does not apply: n1 has no replica"), "{refusal}");
}

#[test]
fn a_replaced_master_that_still_claims_its_slots_is_neither_hit_nor_given_a_slot() {
    let stage = Stage::new();
    // The key is on the largest shard, whose master would be the first choice for a move.
    stage.play(&["partition n2", "until promoted"]);
    for (name, says) in
        [("master-restarts", "the master n5 shuts down"), ("slot-half-moved", "half moved to n")]
    {
        let steps = stage.order(&format!("situation {name} c"));
        assert!(steps.contains(says) && !steps.contains("n2") && !steps.contains("to n5"), "{steps}");
    }
}

#[test]
fn a_test_gets_its_turn_after_each_step() {
    let cluster = gateway(&default_cluster()).into_background().expect("sockets work");
    let mut services = Vec::new();
    cluster.situation("master-crashes", KEY, |_, service| services.push(service)).expect("it applies");
    assert_eq!(services, [Service::Partial, Service::Full, Service::Full]);
    assert!(cluster.order("story").expect("a story").contains("becomes master"));
}

/// What `look` finds after each step of a situation on the shard of n1.
fn after_each_step<T>(name: &str, look: impl Fn(&Stage) -> T) -> Vec<T> {
    let stage = Stage::new();
    let mut found = Vec::new();
    stage.0.situation(name, "b", |_, _| found.push(look(&stage))).expect("it applies");
    found
}

#[test]
fn nodes_with_host_names_refuse_only_client_setinfo_until_the_last_step() {
    let is_refused = |stage: &Stage| {
        assert_eq!(stage.client("n2").ask("CLIENT SETNAME a"), "OK");
        stage.client("n2").ask("CLIENT SETINFO LIB-NAME a").starts_with("-NOPERM")
    };
    assert_eq!(after_each_step("host-names", is_refused), [true, true, true, false]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_silent_outage_ends_in_stages() {
    let mut step = 0;
    let stage = Stage::new();
    let look = |_: &str, _| {
        step += 1;
        let silence = (step < 3).then_some(std::io::ErrorKind::TimedOut);
        super::stage::assert_connect(stage.address("n4"), silence);
        if step > 1 {
            let is_down = stage.client("n2").ask("CLUSTER INFO").contains("cluster_state:fail");
            assert_eq!(is_down, step == 2);
        }
    };
    stage.0.situation("silent-outage", "b", look).expect("it applies");
    assert_eq!(step, 3);
}

#[test]
fn a_slot_returns_to_its_shard_as_the_replica_hangs() {
    let is_moved = |stage: &Stage| stage.client("n1").ask("GET b").starts_with("-MOVED");
    assert_eq!(after_each_step("replica-hangs", is_moved), [true, false, false, false]);
}

#[test]
#[cfg(target_os = "linux")]
fn a_master_that_is_switched_off_closes_old_connections_and_answers_no_new_one() {
    let stage = Stage::new();
    let mut old = stage.client("n1");
    assert_eq!(old.ask("PING"), "PONG");
    let look = |_: &str, service: Service| {
        if service == Service::Partial {
            assert!(old.read_reply().is_none());
            super::stage::assert_connect(stage.address("n1"), Some(std::io::ErrorKind::TimedOut));
        }
    };
    stage.0.situation("master-switched-off", "b", look).expect("it applies");
}

#[test]
fn after_an_outage_the_map_lists_replicas_that_close_new_connections() {
    let stage = Stage::new();
    let mut step = 0;
    let look = |_: &str, _| {
        step += 1;
        if step == 2 {
            let map = stage.client("n1").ask("CLUSTER SLOTS");
            assert!(map.contains(&stage.address("n4").port().to_string()), "{map}");
            assert!(stage.client("n4").read_reply().is_none());
        }
    };
    stage.0.situation("starts-in-outage", "b", look).expect("it applies");
    assert_eq!(stage.client("n4").ask("PING"), "PONG");
}

#[test]
fn at_the_fifth_slow_move_the_new_owner_sends_one_subscriber_back() {
    let stage = Stage::new();
    let mut detours = 0;
    let look = |says: &str, _| {
        if let Some((moved, _)) = says.split_once(", which redirects") {
            detours += 1;
            let owner = moved.rsplit(' ').next().expect("the new owner");
            assert!(!stage.client(owner).ask("SSUBSCRIBE billing").starts_with("-MOVED 3300 "));
            let mut client = stage.client(owner);
            assert_eq!(client.ask("SSUBSCRIBE {b}:news"), format!("-MOVED 3300 {}", stage.address("n1")));
            assert!(client.ask("SSUBSCRIBE {b}:news").contains("ssubscribe"));
        }
    };
    stage.0.situation("slow-slot-moves", "b", look).expect("it applies");
    assert_eq!(detours, 1);
}

#[test]
fn a_slow_move_disconnects_the_uninvolved_master_and_once_the_target() {
    let mut gateway = gateway(&default_cluster());
    gateway.order("until cluster-ok").expect("it serves all slots");
    let situation = Situation::named("slow-moves-disconnect").expect("a situation");
    let mut steps = gateway.steps(situation, "b").expect("it applies");
    steps.retain(|step| step.service == Service::Full);
    let orders: Vec<String> = steps.iter().map(|step| step.orders[..2].join(", ")).collect();
    let expected = [("n2", "n3"), ("n1", "n3"), ("n2", "n2"), ("n1", "n3")]
        .map(|(owner, closer)| format!("move-slot 3300 {owner}, kill-connections {closer}"));
    assert_eq!(orders, expected);
}

#[test]
fn a_returning_shard_refuses_one_subscriber_but_not_with_default_settings() {
    let stage = Stage::new();
    let mut refusals = 0;
    let look = |says: &str, _| {
        if says.ends_with("refuses the first SSUBSCRIBE") {
            refusals += 1;
            let mut client = stage.client("n1");
            assert!(client.ask("SSUBSCRIBE {b}:news").starts_with("-CLUSTERDOWN"));
            assert!(client.ask("SSUBSCRIBE {b}:news").contains("ssubscribe"));
        }
    };
    stage.0.situation("pubsubshard-when-down", "b", look).expect("it applies");
    assert_eq!(refusals, 1);
    assert!(!stage.order("situation cluster-down b").contains("SSUBSCRIBE"));
}

#[test]
fn a_repointed_address_redirects_only_old_connections_to_itself() {
    let stage = Stage::new();
    let mut step = 0;
    let mut old = stage.client("n1");
    assert_eq!(old.ask("INCR {b}:count"), "1");
    let look = |_: &str, _| {
        step += 1;
        if step == 1 {
            for command in ["INCR {b}:count", "INCR b"] {
                assert_eq!(old.ask(command), format!("-MOVED 3300 {}", stage.address("n1")));
            }
            assert_eq!(old.ask("SET {f}:name b"), "OK");
            assert_eq!(stage.client("n1").ask("INCR {b}:count"), "2");
        }
    };
    stage.0.situation("address-repointed", "b", look).expect("it applies");
    assert!(old.read_reply().is_none());
}

fn default_cluster_with_aof() -> Scenario {
    let mut scenario = default_cluster();
    scenario.cluster.settings.push(("appendonly".to_owned(), "yes".to_owned()));
    scenario
}
