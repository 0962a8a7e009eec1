//! Frequencies and sizes of drawn keys: runs are small, and most of them have time to settle after their faults.

/// Clock offsets and jumps, in ms.
pub(super) const STEPS_MS: &[u64] = &[20, 400, 1_000, 3_000, 10_000, 3_600_000];
pub(super) const DRIFTS: &[&str] = &["50ppm", "-200ppm", "500ppm", "20000ppm", "-100000ppm", "300000ppm"];

const MS: u64 = 1_000;
const SECOND: u64 = 1_000_000;

/// How often an optional key is drawn, in percent.
pub(super) fn frequency(owner: &str, key: &str) -> u32 {
    match (owner, key) {
        ("scenario", "cluster" | "timeline" | "seed" | "budget") | ("cluster", "settings") => 100,
        ("scenario", "clients") => 70,
        ("scenario", "lesson" | "log" | "known-weaknesses") => 4,
        ("cluster", "nodes") => 35,
        ("cluster" | "node", "without") => 2,
        // `Layout::complete` writes these.
        ("cluster", "masters" | "replicas" | "extra" | "names" | "formed" | "version") => 0,
        ("node", "nodes-conf") | ("scenario", "until") => 0,
        ("timeline-entry", "origin" | "part-of") | ("scenario", "exercise") => 0,
        ("client", "workload" | "profile" | "rate" | "keys") => 100,
        ("client", "password") => 2,
        ("cluster", "before-start") => 5,
        ("client", "pacing" | "burst" | "wait") => 12,
        ("timeline-entry", "for" | "times") => 85,
        ("timeline-entry", "id" | "as" | "disk") | ("nemesis-faults", _) => 40,
        ("timeline-entry", "reply" | "exit" | "prints") => 8,
        ("nemesis", "from" | "to") => 100,
        ("clock-of-a-node", _) | ("expectation", "reason") => 60,
        ("expectation", "because") => 90,
        ("scenario", _) => 15,
        _ => 20,
    }
}

/// The relative frequency of an action.
pub(super) fn action_weight(action: &str) -> usize {
    match action {
        "exec" => 0,
        "command" => 8,
        "cli" | "restart" | "crash" => 4,
        "backup" | "resume" | "heal" | "check" => 1,
        _ => 2,
    }
}

/// The range of the durations inside a key, in µs; `None`: as in the enclosing key. A range from 0 is a moment.
pub(super) fn span_us(owner: &str, key: &str) -> Option<(u64, u64)> {
    Some(match (owner, key) {
        ("timeline-entry" | "lesson-step" | "log-moment", "at") => (0, 12 * SECOND),
        ("timeline-entry" | "nemesis", "from") => (0, 5 * SECOND),
        ("timeline-entry" | "nemesis", "to") => (8 * SECOND, 15 * SECOND),
        ("timeline-entry", "every") | ("nemesis", "gap") => (SECOND, 8 * SECOND),
        ("timeline-entry", "for" | "grace") | ("nemesis", "length") => (100 * MS, 10 * SECOND),
        (_, "after" | "within") => (MS, 5 * SECOND),
        ("network", "latency") | ("disk", "fsync") => (50, 20 * MS),
        ("network-fault", "latency") | ("slow-fsync", "slow") | ("slow", "loop") => (MS, 3 * SECOND),
        ("process", "fork-per-gib") => (MS, SECOND),
        ("process", _) => (1, 5 * MS),
        ("client", "life") => (100 * MS, 30 * SECOND),
        ("client" | "wait", "timeout") => (20 * MS, 3 * SECOND),
        ("client", _) => (MS, 500 * MS),
        _ => return None,
    })
}
