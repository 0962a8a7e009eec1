//! Incidents in which a node refuses writes, drops its replica or stops, by a setting or by its disk. Half of them last to the
//! end of the logs. They hit the first master and its first replica.

use rcsim_engine::Stream;
use serde_json::json;

use super::{Plan, RealFault};
use crate::random::pick;

/// A key of the first master, however many masters there are.
const KEY: &str = "b";
/// Writes 320 kB, which is much more than the smallest backlog and the smallest output buffer.
const BURST: &str = "for i = 1, 8 do redis.call('set', KEYS[1], string.rep('x', 40000)) end";
/// The time in which a loop goes through several rounds.
const LOOP_MS: u64 = 8_000;
/// The time that a replica needs for one more full sync.
const SYNC_MS: u64 = 6_000;

/// The kinds of incidents. Those from `overflow` on are loops of syncs.
pub(super) const KINDS: [&str; 17] = [
    "endless-partition",
    "endless-pause",
    "save-fails",
    "aof-fails",
    "fsync-fails",
    "fsync-stalls",
    "aof-always",
    "maxmemory",
    "min-replicas",
    "overflow",
    "timeout",
    "backlog",
    "master-disk",
    "replica-disk",
    "masterauth",
    "requirepass",
    "maxclients",
];

impl Plan<'_> {
    /// Adds the only fault of an incident.
    pub(super) fn add_trouble(&mut self, kind: &'static str, random: &mut Stream) {
        let ends = pick(random, &[true, false]);
        match kind {
            "endless-partition" | "endless-pause" => self.add_endless(kind, random),
            "save-fails" => self.add_failed_saves(ends),
            "aof-fails" | "fsync-fails" | "fsync-stalls" | "aof-always" => self.add_aof_trouble(kind),
            "maxmemory" | "min-replicas" => self.add_refusal(kind),
            // A full server also refuses the command that would end the incident, and so does one with a password.
            // Redis 7 lets a slow child finish, so a `timeout` that ends may be a single retry.
            _ => self.add_sync_loop(kind, ends && !matches!(kind, "maxclients" | "requirepass" | "timeout")),
        }
    }

    fn add_endless(&mut self, kind: &'static str, random: &mut Stream) {
        let node = pick(random, self.nodes);
        let (real, entry) = match kind {
            "endless-pause" => ("pause", json!({ "pause": node })),
            _ => ("partition", json!({ "partition": [node, "*"] })),
        };
        self.add_entry(entry);
        self.add_real(kind, real, &node, None);
        self.at_ms += 4 * self.timeout_ms + 2_000;
    }

    fn add_failed_saves(&mut self, ends: bool) {
        let master = &self.nodes[0];
        self.add_full_disk(master, ends.then_some(4_000));
        // Without a BGSAVE in the last 3 s of the fault, the last error is long before the recovery.
        for wait_ms in [1_000, 3_500, 1_000] {
            self.send(master, &["BGSAVE"]);
            self.at_ms += wait_ms;
        }
        self.add_real("save-fails", "disk", master, ends.then_some(3_500));
    }

    fn add_aof_trouble(&mut self, kind: &'static str) {
        let master = &self.nodes[0];
        self.settings.push(("appendonly", "yes"));
        match kind {
            "fsync-fails" => self.add_entry(json!({ "disk": { "node": master, "fsync": "fail" } })),
            "fsync-stalls" => self.add_entry(json!({ "disk": { "node": master, "fsync": "stall" } })),
            _ => self.add_full_disk(master, None),
        }
        if kind == "aof-always" {
            self.settings.push(("appendfsync", "always"));
            self.add_real(kind, "crash", master, None);
            self.faults.push(RealFault::side_effect("disk", master));
        } else {
            self.add_real(kind, "disk", master, None);
        }
        for _ in 0..14 {
            self.send(master, &["SET", KEY, "x"]);
            self.at_ms += 500;
        }
    }

    fn add_refusal(&mut self, kind: &'static str) {
        let master = &self.nodes[0];
        match kind {
            "maxmemory" => self.configure(master, "maxmemory", "100000"),
            _ => self.configure(master, "min-replicas-to-write", "9"),
        }
        self.add_real(kind, "maxmemory-too-low", master, None);
        self.at_ms += 3_000;
    }

    fn add_sync_loop(&mut self, kind: &'static str, ends: bool) {
        let master = &self.nodes[0];
        let replica = &self.nodes[self.masters];
        self.settings.extend([("enable-debug-command", "yes"), ("repl-backlog-size", "16384")]);
        self.send(master, &["SET", KEY, "x"]);
        let length_ms = ends.then_some(LOOP_MS);
        // Each setting that makes the loop: its node, its name, its bad value and its good one.
        let (cause, settings): (_, &[_]) = match kind {
            "overflow" => (
                "client-output-buffer-limit",
                &[
                    (master, "client-output-buffer-limit", "replica 32kb 0 0", "replica 0 0 0"),
                    (master, "rdb-key-save-delay", "700000", "0"),
                ],
            ),
            "timeout" => (
                "repl-timeout",
                &[(replica, "repl-timeout", "1", "60"), (master, "rdb-key-save-delay", "2500000", "0")],
            ),
            "backlog" => ("repl-backlog-size", &[]),
            "master-disk" => ("snapshot", &[(master, "repl-diskless-sync", "no", "yes")]),
            "replica-disk" => ("store", &[]),
            "masterauth" => ("authentication", &[(replica, "masterauth", "made-up", "")]),
            "requirepass" => ("authentication", &[(master, "requirepass", "made-up", "")]),
            _ => ("maxclients", &[(master, "maxclients", "1", "")]),
        };
        self.send(master, &["DEBUG", "CHANGE-REPL-ID"]);
        self.at_ms += 10;
        settings.iter().for_each(|(node, name, bad, _)| self.configure(node, name, bad));
        match kind {
            "master-disk" => self.add_full_disk(master, length_ms),
            "replica-disk" => self.add_full_disk(replica, length_ms),
            _ => {}
        }
        self.at_ms += 10;
        self.send(replica, &["CLIENT", "KILL", "TYPE", "master"]);
        for step in 0..LOOP_MS / 250 {
            self.at_ms += 250;
            let cuts = kind == "backlog" && step % 10 == 9;
            if cuts {
                self.send(master, &["CLIENT", "KILL", "TYPE", "replica"]);
            }
            if cuts || kind == "overflow" {
                self.send(master, &["EVAL", BURST, "1", KEY]);
            }
        }
        self.at_ms += 10;
        // Every sync of the kind `backlog` succeeds, so its last one is a real recovery.
        let ends = ends || kind == "backlog";
        if ends {
            settings.iter().for_each(|(node, name, _, good)| self.configure(node, name, good));
            self.at_ms += SYNC_MS;
        }
        self.add_real(kind, "sync-loop", replica, ends.then_some(LOOP_MS / 2));
        self.faults[0].nodes.push(master.clone());
        self.faults[0].cause = cause;
        // What the master does, it does to all its replicas.
        for replica in self.nodes.iter().step_by(self.masters).skip(1) {
            self.faults.push(RealFault::side_effect("replication-cut", replica));
        }
        if let Some(second) = self.nodes.get(2 * self.masters) {
            self.faults.push(RealFault { cause, ..RealFault::side_effect("sync-loop", second) });
        }
        if kind == "master-disk" {
            self.faults.push(RealFault::side_effect("disk", master));
        }
    }

    fn add_full_disk(&mut self, node: &str, length_ms: Option<u64>) {
        let mut entry = json!({ "disk": { "node": node, "full": true } });
        if let Some(length_ms) = length_ms {
            entry["for"] = json!(format!("{length_ms}ms"));
        }
        self.add_entry(entry);
    }

    /// Records the incident. Without a least length it lasts to the end.
    fn add_real(&mut self, row: &'static str, kind: &'static str, node: &str, least_ms: Option<u64>) {
        let least_ms = least_ms.unwrap_or(u64::MAX);
        self.faults.push(RealFault { row, is_cause: true, least_ms, ..RealFault::side_effect(kind, node) });
    }

    fn configure(&mut self, node: &str, name: &str, value: &str) {
        self.send(node, &["CONFIG", "SET", name, value]);
    }

    fn send(&mut self, node: &str, argv: &[&str]) {
        self.add_entry(json!({ "command": { "node": node, "argv": argv } }));
    }
}
