//! The warnings about tests that show less than they seem to, and what clients see of a slot move.

use rcsim_gateway::{Gateway, Pace, Warning, default_cluster};
use rcsim_scenario::{Distribution, Span};

use super::stage::Stage;

/// The outages of the default cluster last long enough to be worth a warning.
fn stage(pace: Pace) -> Stage {
    let gateway = Gateway::open(&default_cluster(), 7, 0, pace).expect("there are free ports");
    Stage(gateway.into_background().expect("sockets work"))
}

fn warnings(stage: &Stage) -> Vec<Warning> {
    stage.0.warnings().expect("it runs")
}

#[test]
fn a_fault_is_met_only_by_a_client_that_notices_it() {
    let stage = Stage::new();
    let mut client = stage.client("n1");
    assert!(client.ask("GET a").contains("MOVED"));
    assert_eq!(warnings(&stage), [], "there was no fault");
    stage.play(&["crash n5", "pause n1 for 200ms", "advance 300ms", "lose-reply INCR"]);
    assert_eq!(client.ask("SET b 1"), "OK");
    assert_eq!(warnings(&stage), [Warning::NoFaultMet]);
    stage.play(&["pause n1 for 200ms"]);
    assert_eq!(client.ask("SET b 2"), "OK");
    assert_eq!(warnings(&stage), []);
}

#[test]
fn a_lost_connection_counts_once_the_client_goes_on() {
    let stage = Stage::new();
    let mut client = stage.client("n1");
    client.ask("GET b");
    stage.play(&["crash n1", "until promoted"]);
    assert_eq!(warnings(&stage), [Warning::NoFaultMet]);
    stage.client("n4").ask("GET b");
    assert_eq!(warnings(&stage), []);
}

#[test]
fn a_blocking_read_that_lets_a_lock_expire_gets_a_warning_but_an_order_that_does_gets_none() {
    let stage = stage(Pace::on_demand());
    let mut client = stage.client("n1");
    client.ask("BLPOP {b}jobs 9");
    client.ask("SET b mine NX PX 8000");
    stage.play(&["advance 9s"]);
    assert_eq!(client.ask("SET b mine NX PX 8000"), "OK");
    assert_eq!(warnings(&stage), []);
    client.ask("BLPOP {b}jobs 9");
    assert_eq!(client.ask("SET b yours NX PX 8000"), "OK");
    assert_eq!(warnings(&stage), [Warning::KeysExpireEarly]);
    stage.play(&["reset"]);
    assert_eq!(warnings(&stage), []);
}

#[test]
#[ignore = "slow"]
fn skipping_an_outage_gets_a_warning_only_with_work_in_the_background() {
    for (command, expected) in [("GET b", &[][..]), ("BLPOP b 0", &[Warning::OutageShortened])] {
        let stage = stage(Pace::on_demand());
        stage.play(&["send all CONFIG SET cluster-node-timeout 60000"]);
        let mut worker = stage.client("n1");
        worker.send(&[command]);
        stage.play(&["crash n1", "until promoted within 5min"]);
        stage.client("n4").ask("GET b");
        assert_eq!(warnings(&stage), expected, "{command}");
    }
}

#[test]
fn an_outage_at_a_higher_speed_gets_a_warning() {
    let stage = stage(Pace::times(50).with_machine_date());
    let mut client = stage.client("n1");
    client.ask("GET b");
    stage.play(&["pause n1 n4"]);
    super::eventually("the warning", || warnings(&stage).contains(&Warning::OutageShortened));
}

#[test]
fn a_slot_move_leaves_a_client_many_round_trips_to_meet_it() {
    let mut scenario = default_cluster();
    scenario.network.latency = Distribution::Constant(Span::from_millis(5));
    let stage = Stage::of(&scenario);
    let pairs: String = (0..300).map(|number| format!(" {{b}}{number} x")).collect();
    assert_eq!(stage.client("n1").ask(&format!("MSET{pairs}")), "OK");
    stage.play(&["move-slot 3300 n2 half"]);
    assert!(stage.client("n1").ask("GET {b}missing").contains("ASK"));
    let now_ms = || stage.order("time").parse::<u64>().expect("a number");
    let start_ms = now_ms();
    stage.play(&["move-slot 3300 n2"]);
    assert!(now_ms() - start_ms >= 300, "20 round trips, and the 100 ms after an order");
}
