//! Servers, jobs and scripts that keep their container alive.

use super::{run, run_on};
use crate::{Dialect, Ending};

#[test]
fn a_script_that_only_keeps_its_container_alive_stays() {
    for ending in [
        "wait",
        "wait $!",
        "wait -n",
        "set -m; fg %1",
        "tail -f /dev/null",
        "tail -F /tmp/*.log",
        "sleep infinity",
        "exec sleep 1000d",
        "redis-server",
        "exec redis-server | tee /tmp/out",
        "sh -c 'redis-server'",
        "while true; do sleep 100; done",
        "while :; do echo \"alive $(date)\"; sleep 1 & wait $!; done",
        "while sleep 3600; do :; done",
    ] {
        for is_hurried in [false, true] {
            let script =
                format!("(sleep 5; echo late) & trap 'echo trap' EXIT; redis-server & {ending}; echo never");
            let script = if ending.contains("-n") || ending.contains("fg") {
                script.replacen("(sleep 5; echo late) &", "echo late;", 1)
            } else {
                script
            };
            let outcome = run_on(Dialect::Dash, true, is_hurried, &script);
            assert_eq!(outcome.ending, Ending::Stays, "{script}");
            let lines: Vec<&str> =
                outcome.printed.lines().filter(|line| !line.starts_with("alive")).collect();
            assert_eq!(lines, ["late"], "{script}");
        }
    }
}

#[test]
fn a_server_is_started_stopped_and_started_again() {
    for (script, stop) in [
        ("redis-server & pid=$!; sleep 1; kill $pid; wait $pid", "Terminate"),
        ("(cd /tmp; exec redis-server) & kill -9 $!; wait $!; [ $? = 137 ]", "Kill"),
        ("nohup redis-server > /dev/null 2>&1 & kill -TERM %1; wait", "Terminate"),
        ("redis-server & redis-cli shutdown; wait", "redis-cli shutdown"),
        (
            "redis-server & redis-cli shutdown; while kill -0 $! 2>/dev/null; do sleep 1; done",
            "redis-cli shutdown",
        ),
        ("(sleep 1; redis-cli shutdown) & redis-server", "redis-cli shutdown"),
        ("redis-server --daemonize yes; wait; kill $(cat /tmp/redis.pid)", "Terminate"),
        ("redis-server --daemonize yes; pkill redis-server; ! pgrep redis-server", "Terminate"),
        ("timeout 2 redis-server || [ $? = 124 ]", "Terminate"),
    ] {
        for is_hurried in [false, true] {
            let outcome =
                run_on(Dialect::Dash, true, is_hurried, &format!("{script} && exec redis-server again"));
            assert_eq!((&outcome.ending, &*outcome.printed), (&Ending::Stays, ""), "{script}");
            assert_eq!(outcome.calls[1..], [stop, "redis-server again"], "{script}");
        }
    }
}

#[test]
fn jobs_sleep_at_the_same_time_also_in_a_hurried_script() {
    let script = "(sleep 3; echo c; exit 7) & c=$!; (sleep 1; echo a) & sleep 2; echo b; wait $c; echo $?; wait; echo $?";
    for is_hurried in [false, true] {
        let outcome = run_on(Dialect::Dash, false, is_hurried, script);
        assert_eq!((&*outcome.printed, outcome.now_ms), ("a\nb\nc\n7\n0\n", 3_000));
    }
}

#[test]
fn a_loop_that_can_end_is_no_keep_alive_loop() {
    for script in [
        "while true; do sleep 1; [ $SECONDS -gt 3 ] && break; done",
        "(sleep 4; touch done) & while [ ! -f done ]; do sleep 1; done",
        "sleep() { command sleep 2; [ $SECONDS = 4 ] && exit 0; }; while true; do sleep; done",
    ] {
        let outcome = run(script);
        assert!(
            outcome.ending == Ending::Exited(0) && outcome.now_ms >= 4_000,
            "{script}: {:?}",
            outcome.ending
        );
    }
    let monitor = "while true; do redis-cli ping; sleep 1; done";
    assert_eq!(run_on(Dialect::Dash, false, true, monitor).ending, Ending::Unfinished);
}
