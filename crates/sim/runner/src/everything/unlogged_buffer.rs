//! Keeps a plan from the bug `unlogged-buffer`: the AOF of a Valkey replica lacks the writes from
//! during a dual-channel sync. No event shows which writes those were, or that the snapshot became the base file.

use rcsim_scenario::{Action, Argument, Scenario};

use super::setup::overwrite;
use super::steering::Steering;
use super::tunables::DUAL_CHANNEL;

pub(super) const PREAMBLE: &str = "aof-use-rdb-preamble";
const DISKLESS_LOAD: &str = "repl-diskless-load";

/// Keeps the RDB preamble off if a replica with an AOF may load the snapshot of a dual-channel sync from its disk. The
/// replica then rewrites its AOF after the sync.
pub(super) fn avoid(scenario: &mut Scenario, steering: &Steering) {
    let may_have = |name: &str, value: &str| values(scenario, name).iter().any(|it| it == value);
    let may_load_from_disk = scenario.cluster.settings.iter().all(|(name, _)| name != DISKLESS_LOAD)
        || may_have(DISKLESS_LOAD, "disabled")
        || may_have(DISKLESS_LOAD, "on-empty-db");
    let is_exposed = may_load_from_disk && may_have(DUAL_CHANNEL, "yes") && may_have("appendonly", "yes");
    if !is_exposed || !steering.avoids("unlogged-buffer") {
        return;
    }
    overwrite(&mut scenario.cluster.settings, PREAMBLE, "no");
    for entry in &mut scenario.timeline {
        let Action::Command { argv, .. } = &mut entry.action else { continue };
        if new_value(argv, PREAMBLE).is_some() {
            argv[3] = Argument::from_text("no");
        }
    }
}

/// The values that a plan gives a setting, at the start and by CONFIG SET.
fn values(scenario: &Scenario, name: &str) -> Vec<String> {
    let initial = scenario.cluster.settings.iter().filter(|it| it.0 == name).map(|it| it.1.clone());
    let later = scenario.timeline.iter().filter_map(|entry| match &entry.action {
        Action::Command { argv, .. } => new_value(argv, name),
        _ => None,
    });
    initial.chain(later).collect()
}

/// The value of a CONFIG SET for this setting.
fn new_value(argv: &[Argument], name: &str) -> Option<String> {
    match argv {
        [_, Argument::Text(word), Argument::Text(setting), value] if word == "SET" && setting == name => {
            Some(value.to_string())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::settings::Release;

    use super::*;
    use crate::everything::tests::{command, one_shard, parse};

    #[test]
    fn only_a_plan_that_may_reuse_the_snapshot_of_a_dual_channel_sync_loses_its_preamble() {
        let dual = (DUAL_CHANNEL, "yes");
        let aof = ("appendonly", "yes");
        let swap = (DISKLESS_LOAD, "swapdb");
        for (release, settings, line, is_avoided) in [
            (Release::Valkey91, vec![dual, aof], "PING", true),
            (Release::Valkey91, vec![dual], "CONFIG SET appendonly yes", true),
            (Release::Valkey91, vec![dual, aof, (DISKLESS_LOAD, "on-empty-db")], "PING", true),
            (Release::Valkey91, vec![dual, aof, swap], "CONFIG SET repl-diskless-load disabled", true),
            (Release::Valkey91, vec![dual, aof, swap], "PING", false),
            (Release::Valkey91, vec![dual], "PING", false),
            (Release::Valkey91, vec![aof], "PING", false),
            (Release::Valkey90, vec![dual, aof], "PING", false),
        ] {
            let timeline =
                [command("1s", "n2", line), command("2s", "n2", "CONFIG SET aof-use-rdb-preamble yes")];
            let mut plan = parse(&one_shard(&timeline.join(", "))).unwrap_or_else(|wrong| panic!("{wrong}"));
            for (name, value) in &settings {
                overwrite(&mut plan.cluster.settings, name, value);
            }
            avoid(&mut plan, &Steering::usual(release));
            let expected = if is_avoided { "no no" } else { "yes" };
            assert_eq!(values(&plan, PREAMBLE).join(" "), expected, "{release} {settings:?} {line}");
        }
    }
}
