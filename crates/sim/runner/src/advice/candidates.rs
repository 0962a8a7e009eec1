//! The changes that might prevent the losses of a run, the likeliest first. Only a trial shows whether they do.

use rcsim_observe::impact::DownCause;
use rcsim_observe::{EventKind, LossCause, Summary};
use rcsim_protocol::Settings;
use rcsim_protocol::settings::AppendFsync;
use rcsim_scenario::{Expectation, Scenario, Span, StepKind};

/// A backlog that holds minutes of heavy writes, in bytes.
const LARGE_BACKLOG: u64 = 1 << 30;
/// Half of a shorter node timeout would cause failovers without a fault, in ms.
const LEAST_HALVED_MS: u64 = 2_000;
/// The time of an election, on top of the failure detection, in ms.
const ELECTION_MS: u64 = 3_000;

/// A change to try.
pub(super) struct Candidate {
    /// The paths and values for `--set`.
    pub(super) overrides: Vec<(String, String)>,
    /// See [`rcsim_observe::impact::TriedChange::awaited_replicas`].
    pub(super) awaited_replicas: Option<u32>,
}

pub(super) fn for_losses(run: &Summary, scenario: &Scenario) -> Vec<Candidate> {
    use LossCause::{
        AofPolicy, EmptySuccessor, ForcedFailover, ForeignSuccessor, FullResync, IsolatedMaster, LastWords,
        NoCopyLeft, OldSnapshot, ReplicationWindow, StaleSuccessor,
    };

    let has = |causes: &[LossCause]| run.losses.iter().any(|loss| causes.contains(&loss.cause));
    let has_event = |kind: EventKind| run.coverage.contains_key(kind.name());
    let settings = common_settings(scenario);
    let has_lost_data = !run.impact.data_losses.is_empty();
    let is_by_restart = has_lost_data || has(&[EmptySuccessor, FullResync, NoCopyLeft, OldSnapshot]);
    let has_bad_successor =
        has(&[StaleSuccessor, ForeignSuccessor]) || (has_lost_data && has_event(EventKind::Promoted));
    let has_long_syncs = scenario.data.is_some() && has_bad_successor && has_event(EventKind::FullResync);
    let timeout_ms = settings.cluster_node_timeout.unsigned_abs();
    let time = |ms: u64| Span::from_millis(ms).to_string();

    let in_entries = |step, key, value: &str| in_expanded_entries(scenario, step, key, value);
    let set = |name: &str, value: &str| vec![(name.to_owned(), value.to_owned())];
    let stall_ms = longest_stall_ms(run);
    let until_synced = in_entries(StepKind::Rollout, "ready", "synced");
    let changes = [
        (true, until_synced.clone()),
        (true, [until_synced, in_entries(StepKind::Rollout, "order", "failover-first")].concat()),
        (is_by_restart && !settings.appendonly, set("appendonly", "yes")),
        (
            is_by_restart && !has_bad_successor,
            in_entries(
                StepKind::Restart,
                "for",
                &time(timeout_ms.saturating_mul(2).saturating_add(ELECTION_MS)),
            ),
        ),
        (
            has_long_syncs && run.impact.has_background_writes && settings.repl_backlog_size < LARGE_BACKLOG,
            set("repl-backlog-size", "1gb"),
        ),
        (
            stall_ms >= timeout_ms,
            set("cluster-node-timeout", &time(stall_ms.saturating_mul(2).next_multiple_of(1_000))),
        ),
        (
            has(&[IsolatedMaster, LastWords, StaleSuccessor]) && settings.min_replicas_to_write <= 1,
            // A lag of 0 switches the protection off (RP-23).
            [set("min-replicas-to-write", "1"), set("min-replicas-max-lag", "1")].concat(),
        ),
        (
            has(&[IsolatedMaster]) && timeout_ms >= LEAST_HALVED_MS,
            set("cluster-node-timeout", &time(timeout_ms / 2)),
        ),
        (has_bad_successor, set("cluster-replica-validity-factor", "1")),
        (
            has(&[ForeignSuccessor]) && settings.cluster_allow_replica_migration,
            set("cluster-allow-replica-migration", "no"),
        ),
        (
            has(&[AofPolicy, LossCause::UnkeptFsync]) && settings.appendfsync != AppendFsync::Always,
            set("appendfsync", "always"),
        ),
        (has(&[AofPolicy]) && settings.no_appendfsync_on_rewrite, set("no-appendfsync-on-rewrite", "no")),
    ];
    let fitting = changes.into_iter().filter(|(fits, overrides)| *fits && !overrides.is_empty());
    let is_unreplicated =
        has(&[ReplicationWindow, IsolatedMaster, LastWords, StaleSuccessor, ForcedFailover]);
    fitting
        .map(|(_, overrides)| Candidate { overrides, awaited_replicas: None })
        .chain((is_unreplicated && !has_lost_data).then(|| wait(scenario)))
        .collect()
}

/// Sets a key in each entry that the reader has expanded into such steps.
fn in_expanded_entries(scenario: &Scenario, step: StepKind, key: &str, value: &str) -> Vec<(String, String)> {
    let mut ids = Vec::from_iter(scenario.timeline.iter().filter_map(|entry| entry.parent_for(step)));
    ids.dedup();
    let ids = ids.into_iter().filter(|id| scenario.entry(id).is_some());
    ids.map(|id| (format!("timeline.{id}.{key}"), value.to_owned())).collect()
}

/// WAIT for all replicas, because any of them may take over. Expectations must then count only the confirmed writes.
fn wait(scenario: &Scenario) -> Candidate {
    let replicas = u32::from(scenario.cluster.replicas.max(1));
    let overrides = scenario
        .clients
        .iter()
        .map(|client| (format!("clients.{}.wait.replicas", client.name), replicas.to_string()));
    let counts_all = |it: &Expectation| it.lost_writes().is_some_and(|it| it.confirmed_by < Some(replicas));
    let expectations = scenario.expect.iter().enumerate().filter(|(_, it)| counts_all(it));
    let limits =
        expectations.map(|(index, _)| (format!("expect.{index}.confirmed-by"), replicas.to_string()));
    Candidate { overrides: overrides.chain(limits).collect(), awaited_replicas: Some(replicas) }
}

/// The longest block of a master that was down for it.
fn longest_stall_ms(run: &Summary) -> u64 {
    let shards =
        || run.impact.downtimes.iter().flat_map(|it| &it.shards).filter(|it| it.cause == DownCause::Blocked);
    let blocks = run.circumstances.blocks.iter().filter(|(place, block)| {
        shards().any(|it| it.master == Some(*place) && (block.from_ns..block.until_ns).contains(&it.from_ns))
    });
    blocks.map(|(_, block)| block.longest_ns / 1_000_000).max().unwrap_or(0)
}

/// The settings that the scenario gives to all nodes.
fn common_settings(scenario: &Scenario) -> Settings {
    let mut settings = Settings::default();
    for (name, value) in &scenario.cluster.settings {
        // One that the default version lacks is none of those above.
        _ = settings.set(name, value);
    }
    settings
}
