//! Logs whose clocks differ.

use rcsim_logs::{Certainty, IncidentExplanation};

use super::{Answer, of_files};

/// The time of day `ms` after 17:00, in the format of a log line.
fn at(ms: i64) -> String {
    let seconds = 17 * 3600 + ms / 1000;
    let ms = ms % 1000;
    format!("04 May 2025 {}:{:02}:{:02}.{ms:03}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// The log of a master with a clock that is `ahead_ms` ahead. Each line has its true time in ms.
fn log(id: &str, ahead_ms: i64, lines: &[(i64, &str)]) -> String {
    let identity = format!("Node configuration loaded, I'm {}", id.repeat(20));
    let start = [(10_000, "oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo"), (10_001, identity.as_str())];
    start.iter().chain(lines).map(|(ms, text)| format!("1:M {} * {text}\n", at(ms + ahead_ms))).collect()
}

const FAIL: &str = "FAIL message received from <a> about <c>";
const VOTE: &str = "Failover auth granted to <b> for epoch 7";
const CLEARED: &str = "Clear FAIL state for node <c>: replica is reachable again.";

/// Three nodes see `<c>` stand still. The first of them has a wrong clock, and `<c>` shares no event with them.
fn standstill(ahead_ms: i64, has_sync: bool) -> Answer {
    let mut witness = vec![(60_000, FAIL), (61_000, VOTE), (90_000, CLEARED)];
    let mut subject = vec![(12_000, "Cluster state changed: ok"), (89_990, "Cluster state changed: fail")];
    let first = log("1a", ahead_ms, &witness);
    let second = log("4d", 0, &witness);
    if has_sync {
        subject.push((91_000, "Trying a partial resynchronization (request <a>:9)."));
        witness.push((91_001, "Replica 192.0.2.3:6379 asks for synchronization"));
    }
    let third = log("5e", 0, &witness);
    let subject = log("3c", 0, &subject);
    of_files(&[("a.log", &first), ("d.log", &second), ("e.log", &third), ("c.log", &subject)])
}

fn leads(answer: &Answer) -> Vec<i64> {
    let logged = answer.night.members.iter().filter(|member| member.log.is_some());
    logged.map(|member| member.clock.ahead_ms).collect()
}

#[test]
fn a_log_without_a_shared_event_gets_the_clock_of_most_logs() {
    for ahead_ms in [-2_000, 3_600_000] {
        assert_eq!(leads(&standstill(ahead_ms, false)), [ahead_ms, 0, 0, 0]);
    }
}

#[test]
fn a_guessed_clock_makes_an_inference_unsure_if_other_clocks_are_off() {
    let cases = [(-2_000, false, true), (-2_000, true, false), (0, false, false), (3_600_000, false, false)];
    for (ahead_ms, has_sync, is_doubted) in cases {
        let answer = standstill(ahead_ms, has_sync);
        // Without the node timeout, the fault would be unsure in any case.
        let faults = IncidentExplanation::of(&answer.night, Some(5_000)).faults;
        let found: Vec<_> = faults.iter().map(|fault| (fault.kind.word(), fault.certainty)).collect();
        let certainty = if is_doubted { Certainty::Unsure } else { Certainty::Likely };
        assert_eq!(found, [("pause", certainty)], "{}", answer.text);
        assert_eq!(answer.text.contains("the clock offset of c"), is_doubted, "{}", answer.text);
    }
}

#[test]
fn a_time_zone_is_found_although_one_shared_event_is_late() {
    let usual = [(60_000, FAIL), (90_900, CLEARED)];
    for other in [&[(60_000, FAIL), (90_000, CLEARED)][..], &[(90_000, CLEARED)]] {
        let logs = [log("1a", 0, &usual), log("4d", 0, &usual), log("5e", 3_600_000, other)];
        let answer = of_files(&[("a.log", &logs[0]), ("d.log", &logs[1]), ("e.log", &logs[2])]);
        assert_eq!(leads(&answer), [0, 0, 3_600_000]);
    }
}
