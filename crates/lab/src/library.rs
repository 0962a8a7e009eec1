//! The scenarios that are embedded in the binary, by their path in the `scenarios` folder without `.json`.

/// The default scenario of `rcsim run`.
pub const DEFAULT: &str = "lessons/first-cluster";

/// The default scenario of `rcsim explore`, which draws a whole scenario for each seed.
pub const EVERYTHING: &str = "library/nemesis";

/// An embedded scenario.
#[derive(Clone, Copy, Debug)]
pub struct Embedded {
    /// Its path under `scenarios`, without `.json`.
    pub name: &'static str,
    /// Its text.
    pub text: &'static str,
}

macro_rules! embedded {
    ($($name:literal)*) => {
        /// All embedded scenarios, by name.
        pub const ALL: &[Embedded] = &[$(Embedded {
            name: $name,
            text: include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/", $name, ".json")),
        }),*];
    };
}

embedded! {
    "course/01-keys-live-in-slots"
    "course/02-gossip-spreads-the-news"
    "course/03-pfail-is-an-opinion"
    "course/04-fail-is-a-vote"
    "course/05-a-replica-takes-over"
    "course/06-a-minority-stops"
    "course/07-the-lost-write"
    "course/08-epochs-settle-arguments"
    "course/09-a-planned-failover"
    "course/10-moving-a-slot"
    "course/11-a-crash-in-the-middle-of-a-move"
    "course/12-how-long-to-wait"
    "course/13-when-nobody-can-vote"
    "lessons/backup-and-restore"
    "lessons/first-cluster"
    "lessons/hello"
    "lessons/kill-a-master"
    "lessons/tutorial"
    "library/all-pods-get-new-addresses"
    "library/aof-everysec-and-power-loss"
    "library/bump-on-an-isolated-master"
    "library/cache-aside-across-a-failover"
    "library/cache-is-full"
    "library/clock-jump"
    "library/collections-on-an-isolated-master"
    "library/config-rewrite"
    "library/disk-full"
    "library/empty-master-wipes-its-replicas"
    "library/empty-restart"
    "library/epoch-collision"
    "library/fix-open-slots"
    "library/fix-slots-with-several-owners"
    "library/fix-uncovered-slots"
    "library/fix-with-an-unreachable-master"
    "library/flapping-link"
    "library/force-loses-what-the-master-had"
    "library/forced-failover-then-crash"
    "library/full-sync-over-a-slow-path"
    "library/isolated-master-with-clients"
    "library/isolated-master-with-clients-5s"
    "library/jobs-are-delivered-twice"
    "library/kill-9-under-load"
    "library/kill-master-and-its-replica"
    "library/kill-two-masters-of-three"
    "library/late-fail"
    "library/late-votes"
    "library/late-write"
    "library/lists-and-counters-across-a-failover"
    "library/loading-takes-too-long"
    "library/manual-failover"
    "library/manual-failover-force"
    "library/manual-failover-takeover"
    "library/manual-failover-under-load"
    "library/master-without-slots"
    "library/masterauth-is-missing"
    "library/migrate-without-a-willing-target"
    "library/min-replicas-bound-the-loss"
    "library/minority-partition-with-clients-on-both-sides"
    "library/move-and-failover-of-the-target"
    "library/move-with-expiring-keys"
    "library/move-with-multi-key-clients"
    "library/nemesis"
    "library/nemesis-3+3"
    "library/nemesis-5+10"
    "library/nemesis-aof"
    "library/nemesis-everything-3+3"
    "library/nemesis-everything-3+6"
    "library/nemesis-everything-5+5"
    "library/nemesis-reshard"
    "library/nemesis-slow-voters"
    "library/nemesis-versions"
    "library/no-faults-is-linearizable"
    "library/one-way-partition"
    "library/output-buffer-limit"
    "library/partial-partition-bridge"
    "library/partial-resync"
    "library/paused-master-comes-back"
    "library/planned-stop"
    "library/probe-kills-a-loading-node"
    "library/rate-limiter-across-a-failover"
    "library/rdb-only"
    "library/readonly-reads-are-stale"
    "library/rebalance-to-a-new-empty-master"
    "library/rebalance-with-weights"
    "library/remove-a-master"
    "library/replica-far-behind"
    "library/replica-migration-to-an-orphan"
    "library/replicas-come-and-a-setting-changes"
    "library/reshard-under-load"
    "library/restart-with-new-address"
    "library/restarted-master-has-another-replaced"
    "library/rewrite-and-crash"
    "library/rolling-restart"
    "library/sessions-across-a-failover"
    "library/several-databases"
    "library/six-nodes-on-one-machine"
    "library/slots-move-whole-and-an-end-dies"
    "library/slow-disk-at-the-vote"
    "library/slow-fork"
    "library/stale-replica-must-not-win"
    "library/stalled-fsync"
    "library/stalled-write"
    "library/stop-everything-and-start-again"
    "library/takeover-loses-what-the-master-had"
    "library/torn-tail"
    "library/transactions-across-a-failover"
    "library/two-candidates-three-voters"
    "library/two-masters-count-at-once"
    "library/two-operators-at-once"
    "library/two-replicas-race"
    "library/upgrade-a-master-and-lose-it"
    "library/upgrade-masters-first"
    "library/upgrade-redis-7.4-to-8"
    "library/upgrade-replicas-first"
    "library/upgrade-taken-back"
    "library/valkey-cli-grows-a-cluster"
    "library/valkey-joins-redis-8"
    "library/wait-is-no-guarantee"
    "library/which-node-timeout"
    "library/whole-cluster-restart"
    "library/zone-loss"
    "regressions/AO-02-after-a-rewrite-the-last-writes-are-never-synced"
    "regressions/AO-03-an-increment-is-not-synced"
    "regressions/AO-05-old-files-are-deleted-too-early"
    "regressions/AO-15-a-torn-log-swallows-what-follows"
    "regressions/BT-7-keys-of-a-given-slot-come-back"
    "regressions/CL-01-a-minority-master-names-itself"
    "regressions/CL-04-one-slot-takes-the-cluster-down"
    "regressions/DW-01-asynchronous-replication-loses-the-last-writes"
    "regressions/DW-07-takeover-on-the-smaller-side"
    "regressions/DW-09-a-replica-goes-on-in-a-stream-that-has-parted"
    "regressions/DW-10-whoever-comes-back-first-decides"
    "regressions/EL-01-an-assigned-epoch-does-not-count"
    "regressions/EL-02-a-vote-leaves-before-it-is-durable"
    "regressions/EL-03-a-replica-from-another-shard-takes-over"
    "regressions/EL-04-an-empty-replica-is-elected"
    "regressions/EL-05-a-replica-that-missed-the-last-epoch"
    "regressions/EL-06-candidates-of-several-shards-collide"
    "regressions/EL-07-siblings-split-the-vote"
    "regressions/EL-09-a-replica-keeps-a-fail-to-itself"
    "regressions/EL-11-a-restarted-replica-never-stands"
    "regressions/EL-12-half-of-the-masters-are-a-majority"
    "regressions/EL-13-votes-for-old-slots"
    "regressions/EL-15-both-sides-of-a-forget-elect"
    "regressions/EP-01-a-bump-races-with-an-election"
    "regressions/EP-03-a-replica-loads-the-epoch-of-its-master"
    "regressions/EP-04-a-bump-that-does-nothing"
    "regressions/EP-05-an-old-packet-makes-a-master"
    "regressions/EP-06-a-collision-is-settled-with-a-used-epoch"
    "regressions/EP-09-an-old-message-lowers-an-epoch"
    "regressions/FD-01-masters-without-slots-report-failures"
    "regressions/FD-02-one-master-never-says-fail"
    "regressions/FD-04-pfail-never-becomes-fail"
    "regressions/FD-06-only-a-pong-proves-life"
    "regressions/FD-07-a-clock-jumps-back-in-a-failover"
    "regressions/FD-09-a-slow-master-flaps"
    "regressions/HS-01-two-clusters-merge"
    "regressions/HS-02-a-meet-that-is-lost-with-its-link"
    "regressions/HS-04-a-forgotten-node-comes-back"
    "regressions/HS-06-a-new-address-that-came-by-gossip"
    "regressions/HS-07-all-addresses-change-at-once"
    "regressions/MF-01-a-ping-moves-the-offset-during-the-pause"
    "regressions/MF-02-offset-zero-is-taken-for-none"
    "regressions/MF-05-two-failover-requests-disturb-each-other"
    "regressions/MF-06-promoted-before-it-has-everything"
    "regressions/MI-01-the-source-of-a-move-fails-over"
    "regressions/MI-02-a-slot-that-is-given-to-a-dying-master"
    "regressions/MI-03-the-source-is-told-first"
    "regressions/MI-05-migrate-times-out-and-the-key-is-on-both"
    "regressions/MI-06-an-abandoned-move-strands-keys"
    "regressions/MI-07-ask-for-keys-of-which-some-have-moved"
    "regressions/MI-09-a-power-loss-forgets-who-has-the-slot"
    "regressions/MI-10-a-replica-does-not-know-that-a-key-has-moved"
    "regressions/NC-02-without-nodes-conf-a-new-identity"
    "regressions/NC-03-a-blank-line-keeps-a-node-down"
    "regressions/NC-04-a-promotion-is-told-before-it-is-durable"
    "regressions/NC-12-a-power-loss-tears-nodes-conf"
    "regressions/RM-01-a-successor-stays-alone"
    "regressions/RM-02-a-replica-leaves-during-a-failover"
    "regressions/RM-04-two-replicas-follow-each-other"
    "regressions/RM-06-a-replica-keeps-following-an-id-that-is-gone"
    "regressions/RM-07-an-emptied-master-stays-a-master"
    "regressions/SL-01-a-forgotten-mark-lets-an-old-packet-steal-a-slot"
    "regressions/SL-02-an-update-reverts-a-move"
    "regressions/SL-03-slots-without-an-owner-after-a-failover"
    "regressions/SL-04-a-slot-assigned-without-importing"
    "regressions/SL-08-delslots-is-undone-by-an-old-packet"
    "regressions/SL-09-a-replica-with-slots"
    "regressions/SL-10-a-demoted-master-keeps-its-slots"
    "regressions/X-1-stale-votes-are-used-again"
    "regressions/X-10-two-masters-never-agree"
    "regressions/X-11-a-stranger-raises-an-epoch"
    "regressions/X-12-keys-deleted-behind-the-stream"
    "regressions/X-13-a-late-vote-counts-for-the-next-election"
    "regressions/X-14-a-manual-failover-that-was-given-up-goes-on"
    "regressions/X-15-one-shard-votes-twice"
    "regressions/X-17-a-dead-replica-is-chosen-to-move"
    "regressions/X-18-power-is-lost-when-a-rewrite-begins"
    "regressions/X-20-a-voter-votes-twice"
    "regressions/X-21-the-better-replica-is-not-chosen"
    "regressions/X-22-a-replica-returns-to-its-dead-master"
    "regressions/X-23-a-downgrade-cannot-load-the-append-only-file"
    "regressions/X-24-valkey-saves-the-secret-of-redis-8"
    "regressions/X-25-a-moved-replica-is-the-only-candidate"
    "regressions/X-26-a-manual-failover-promotes-an-empty-replica"
    "regressions/X-27-a-disk-lies-about-a-vote"
    "regressions/X-28-a-lost-pong-keeps-a-master-failed"
    "regressions/X-29-a-paused-master-loses-a-slot"
    "regressions/X-30-setslot-in-a-transaction"
    "regressions/X-31-an-import-meets-a-stranded-key"
    "regressions/X-32-a-replaced-master-counts-itself"
    "regressions/X-33-a-late-pong-starts-a-manual-failover"
    "regressions/X-34-source-and-target-both-give-up-a-slot"
    "regressions/X-35-an-import-fails-during-a-pause"
    "regressions/X-36-a-target-without-replicas-drops-the-keys"
    "regressions/X-37-an-update-pairs-a-new-epoch-with-old-slots"
    "regressions/X-38-a-promotion-is-saved-without-fsync"
    "regressions/X-39-an-older-replica-drops-migrated-keys"
    "regressions/X-4-votes-are-asked-for-before-the-epoch-is-saved"
    "regressions/X-40-a-timeout-makes-old-data-fresh"
    "regressions/X-41-one-failed-fsync-locks-a-master"
    "regressions/X-42-a-loaded-file-is-not-synced"
    "regressions/X-5-a-replica-of-a-replica-stays-one"
    "regressions/X-6-a-torn-nodes-conf-forgets-the-vote"
    "regressions/X-61-an-old-message-promotes-a-replica"
    "regressions/X-7-a-new-node-inherits-a-suspicion"
    "regressions/X-8-the-report-of-a-demoted-master-counts"
    "regressions/X-9-a-restarted-master-counts-alone"
    "rules/all-data-proves-life"
    "rules/asking-comes-first"
    "rules/asking-is-for-one-command"
    "rules/barrier-is-kept"
    "rules/boot-delay"
    "rules/emptied-by-command-follows"
    "rules/fail-is-told"
    "rules/greater-offset-first"
    "rules/handshakes-end"
    "rules/idle-log-is-synced"
    "rules/import-takes-epoch"
    "rules/kept-until-accepted"
    "rules/log-before-reply"
    "rules/newer-epoch-wins"
    "rules/no-replica-of-a-replica"
    "rules/no-vote-in-the-past"
    "rules/one-slot-per-command"
    "rules/open-transactions-are-cut"
    "rules/orphans-wait"
    "rules/pause-ends"
    "rules/paused-stream-is-still"
    "rules/promoted-takes-new-name"
    "rules/rejoin-delay"
    "rules/silent-links-are-renewed"
    "rules/stale-claims-are-corrected"
    "rules/strangers-are-not-met"
    "rules/torn-tail-is-cut"
    "rules/votes-are-of-this-election"
    "rules/zero-is-an-offset"
}

/// The scenario with this name; also accepts the prefix `scenarios/` and the extension `.json`.
pub fn find(name: &str) -> Option<Embedded> {
    let name = name.strip_prefix("scenarios/").unwrap_or(name);
    let name = name.strip_suffix(".json").unwrap_or(name);
    ALL.iter().find(|scenario| scenario.name == name).copied()
}

/// Suggestions for a name that does not exist: those with the same last part, or that contain it.
pub fn resembling(name: &str) -> Vec<&'static str> {
    let word = name.trim_end_matches(".json").rsplit('/').next().unwrap_or_default().to_ascii_lowercase();
    ALL.iter()
        .map(|scenario| scenario.name)
        .filter(|known| !word.is_empty() && known.contains(&word))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn collect(folder: &Path, root: &Path, names: &mut Vec<String>) {
        for entry in std::fs::read_dir(folder).expect("the folder can be read") {
            let path = entry.expect("the entry can be read").path();
            let text = path.to_string_lossy();
            if path.is_dir() {
                collect(&path, root, names);
            } else if text.ends_with(".json") && !text.ends_with(".schema.json") {
                let inside = path.strip_prefix(root).expect("it is inside").with_extension("");
                names.push(inside.to_string_lossy().replace('\\', "/"));
            }
        }
    }

    #[test]
    fn the_table_is_the_folder() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios");
        let mut names = Vec::new();
        collect(&root, &root, &mut names);
        names.sort();
        let table: Vec<&str> = ALL.iter().map(|scenario| scenario.name).collect();
        assert_eq!(table, names, "the table in library.rs lists every file of scenarios/, in order");
    }

    #[test]
    fn names_are_found_as_people_write_them() {
        for name in [DEFAULT, "scenarios/lessons/first-cluster.json", "lessons/first-cluster.json"] {
            assert_eq!(find(name).map(|found| found.name), Some(DEFAULT), "{name}");
        }
        assert!(find("first-cluster").is_none());
        assert_eq!(resembling("First-cluster"), [DEFAULT]);
    }
}
