//! Signals, clocks, timers, forks and the console.

use rcsim_observe::{Place, Process, WorldView};
use rcsim_process_api::{Exit, Input, Output, RequestId, SocketId};
use rcsim_protocol::Reply;

use super::scripted_binary::{MS, Script, ScriptedBinary, finish, listen, run, start};

/// A script that only wakes up at these times.
fn wake_at(times_ms: &[u64]) -> Script {
    times_ms.iter().map(|at_ms| (*at_ms, Output::Log(Vec::new()))).collect()
}

#[test]
fn a_timeout_expires_a_little_late_lp_7() {
    let binary = ScriptedBinary::new([wake_at(&[100, 200, 300])]);
    run(&[&binary], "");
    let lateness: Vec<u64> = binary.history().runs[1..].iter().map(|(at_ns, _)| at_ns % (100 * MS)).collect();
    assert!(lateness.iter().all(|ns| (100_000..=200_000).contains(ns)), "{lateness:?}");
    assert!(lateness.len() == 3 && lateness[0] != lateness[1], "{lateness:?}");
}

#[test]
fn a_clock_jump_moves_only_the_wall_clock() {
    let binary = ScriptedBinary::new([wake_at(&[2_000])]);
    run(&[&binary], r#"{ "at": "1s", "clock": { "node": "n1", "jump": "-30s" } }"#);
    let [(_, before), (age_ns, after)] = binary.history().runs[..] else { panic!("it runs twice") };
    assert_eq!((age_ns / MS, after.wall_ns - before.wall_ns), (2_000, age_ns as i64 - 30_000_000_000));
}

#[test]
fn a_paused_process_does_not_run_and_gets_its_signals_afterwards() {
    let binary = ScriptedBinary::new([wake_at(&[2_000])]);
    run(&[&binary], r#"{ "at": "1s", "pause": "n1", "for": "3s" }, { "at": "3s", "stop": "n1" }"#);
    assert_eq!(binary.history().runs.len(), 2);
    for signal in [Input::Terminate, Input::Continue] {
        assert!(binary.time_of(|input| *input == signal) > 3_900 * MS);
    }
}

#[test]
fn a_slow_loop_fault_changes_the_iteration_duration_while_it_lasts() {
    let binary = ScriptedBinary::new([wake_at(&[2_000, 4_000])]);
    let world = run(&[&binary], r#"{ "at": "1s", "slow": { "node": "n1", "loop": "300ms" }, "for": "2s" }"#);
    let inputs: Vec<Input> = binary.history().inputs.into_iter().map(|(_, input)| input).collect();
    assert_eq!(inputs, [50_000, 300 * MS, 50_000].map(Input::IterationDuration));
    assert!(world.at(10_000 * MS).stalled_until_ns(Place(0)) >= 2_000 * MS);
}

#[test]
fn a_fork_takes_time_for_its_memory() {
    let binary = ScriptedBinary::new([vec![(0, Output::Fork { request: RequestId(1), memory: 1 << 29 })]]);
    finish(start(&[&binary], "", r#", "process": { "fork-per-gib": "2s" }"#));
    assert_eq!(binary.time_of(|input| *input == Input::Forked(RequestId(1))) / MS, 1_000);
}

#[test]
fn a_process_that_exits_can_be_restarted_with_another_seed() {
    let binary = ScriptedBinary::new([vec![(100, Output::Exit(Exit::Status(0)))], Vec::new()]);
    let world = run(&[&binary], r#"{ "at": "1s", "restart": "n1" }"#);
    let [first, second] = &binary.history().launches[..] else { panic!("it starts twice") };
    assert_ne!(first.seed, second.seed);
    assert_eq!(world.at(0).process(Place(0)), Process::Running);
}

#[test]
fn a_console_command_waits_until_the_server_listens() {
    let console = SocketId::Accepted(1);
    let script = vec![(2_000, listen(6379).1), (3_000, Output::Send(console, b"+PONG\r\n".to_vec()))];
    let binary = ScriptedBinary::new([script]);
    let mut world = run(&[&binary], r#"{ "at": "1s", "command": { "node": "n1", "argv": ["PING"] } }"#);
    assert_eq!(binary.received(console), [b"*1\r\n$4\r\nPING\r\n"]);
    assert_eq!(binary.time_of(|input| matches!(input, Input::Accepted { .. })) / MS, 2_000);
    assert_eq!(binary.time_of(|input| *input == Input::EndOfStream(console)) / MS, 3_000);
    assert_eq!(world.take_command_results()[0].reply, Some(Reply::simple("PONG")));
}
