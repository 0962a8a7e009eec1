//! Episodes in which the servers move the busy slots by themselves (DV-24).

use rcsim_protocol::{Change, Version};
use rcsim_scenario::Action;

use super::actions::{Interruption, LinkFault, host, isolate, partition, pause, stop};
use super::admin;
use super::script::Script;

/// The commands for atomic slot migration. Neither family understands the other's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    Valkey,
    Redis,
}

impl Dialect {
    /// The dialect that all these versions have, if any.
    pub(super) fn shared_by(versions: &[Version]) -> Option<Dialect> {
        let all_have = |change| versions.iter().all(|version| version.has(change));
        let valkey = all_have(Change::SlotsMoveWhole).then_some(Dialect::Valkey);
        valkey.or(all_have(Change::TargetsFetchSlots).then_some(Dialect::Redis))
    }
}

/// An atomic migration of one busy slot, or of both. With binaries, it may take many further ranges along.
struct AtomicMove {
    first: usize,
    last: usize,
    source: String,
    target: String,
    target_shard: u64,
}

impl AtomicMove {
    fn draw(script: &mut Script<'_, '_>) -> AtomicMove {
        let [one, other] = script.roles.busy_shards;
        let (first, last) = script.dice.pick(&[(0, 0), (0, usize::from(one == other)), (1, 1)]);
        let source_shard = script.roles.busy_shards[first];
        let target_shard = script.shard_other_than(source_shard);
        AtomicMove {
            first,
            last,
            source: script.master_of(source_shard),
            target: script.master_of(target_shard),
            target_shard,
        }
    }

    fn start(&self, script: &mut Script<'_, '_>) {
        let [first, last] = [self.first, self.last].map(|it| script.setup.busy.number(it));
        let target = &self.target;
        let mut ranges = match last - first {
            0 | 1 => format!("{first} {last}"),
            _ => format!("{first} {first} {last} {last}"),
        };
        let takes_many = script.setup.has_binaries() && !script.setup.steering.avoids("many-ranges");
        if takes_many && script.roles.busy_shards[self.first] == 0 && script.dice.one_in(3) {
            // Requests mostly take different slots, because an earlier one may have moved its own.
            let count = script.dice.on_log_scale(1, 60);
            let skipped = 120 * (script.entry_count() as u64 % 20);
            for slot in
                script.setup.busy.idle_slots_of_owner().skip(skipped as usize).step_by(2).take(count as usize)
            {
                ranges += &format!(" {slot} {slot}");
            }
        }
        if script.setup.atomic_dialect == Some(Dialect::Valkey) {
            let line = format!("CLUSTER MIGRATESLOTS SLOTSRANGE {ranges} NODE id-of:{target}");
            script.command(&format!("master-of:{first}"), &line);
        } else {
            script.command(target, &format!("CLUSTER MIGRATION IMPORT {ranges}"));
        }
    }

    fn note_done(&self, script: &mut Script<'_, '_>) {
        script.roles.busy_shards[self.first..=self.last].fill(self.target_shard);
    }

    /// Something goes wrong at one end of the migration.
    fn disturb(&self, script: &mut Script<'_, '_>) {
        let end = script.dice.pick(&[&self.source, &self.target]);
        let length_ms = script.length_ms();
        let replica = format!("one-of:replicas-of:{end}");
        match script.dice.between(0, if script.setup.replicas > 0 { 11 } else { 7 }) {
            0 | 1 => {
                let action =
                    script.dice.pick::<Interruption>(&[Action::Crash, Action::PowerOff, pause, stop]);
                script.add_for(action(host(end)), length_ms);
            }
            2 => script.add_for(partition(vec![host(&self.source)], vec![host(&self.target)]), length_ms),
            3 => script.add_for(isolate(end), 3 * length_ms),
            4 => {
                script.add_for(LinkFault::reset().between(&self.source, &self.target), 10);
            }
            5 if script.setup.atomic_dialect == Some(Dialect::Valkey) => {
                script.command(end, "CLUSTER CANCELSLOTMIGRATIONS")
            }
            5 => script.command(end, "CLUSTER MIGRATION CANCEL ALL"),
            6 => {
                let pause = format!("CLIENT PAUSE {length_ms} WRITE");
                let lines = ["BGSAVE", "BGREWRITEAOF", "CLUSTER BUMPEPOCH", "CLIENT UNPAUSE", &pause];
                let line = script.dice.pick(&lines);
                script.command(end, line);
            }
            7 => AtomicMove::draw(script).start(script),
            8 | 9 => {
                let option = script.dice.pick(&["", "", " FORCE", " TAKEOVER"]);
                let is_copied = script.setup.steering.avoids("copied-takeover") && *end == self.target;
                let option = if is_copied && option == " TAKEOVER" { " FORCE" } else { option };
                script.command(&replica, &format!("CLUSTER FAILOVER{option}"));
            }
            10 => script.add_for(Action::Crash(host(&replica)), 10),
            _ => script.command(end, "CLIENT KILL TYPE replica"),
        }
    }
}

/// A migration with time to finish.
pub(super) fn planned(script: &mut Script<'_, '_>) {
    let planned = AtomicMove::draw(script);
    planned.start(script);
    script.wait(1000);
    planned.note_done(script);
}

/// A migration over a slow link, with up to three mishaps during its few round trips.
pub(super) fn disturbed(script: &mut Script<'_, '_>) {
    let planned = AtomicMove::draw(script);
    let latency_ms = script.dice.on_log_scale(10, 500);
    // The snapshot then exceeds the pipe from the forked child, which is still writing when something goes wrong.
    if script.setup.has_binaries() && script.dice.one_in(4) {
        admin::write_ballast(script, 100);
    }
    script.add_for(LinkFault::delay(latency_ms).between(&planned.source, &planned.target), 16 * latency_ms);
    planned.start(script);
    let mishaps = script.dice.between(1, 3);
    for _ in 0..mishaps {
        let delay_ms = script.dice.between(0, 12 * latency_ms / mishaps);
        script.wait(delay_ms);
        planned.disturb(script);
    }
    // The operator cannot know the outcome.
    if script.dice.one_in(2) {
        planned.note_done(script);
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::settings::Release;

    use super::*;
    use crate::everything::tests::{commands, repeated};
    use crate::everything::themes::ATOMIC_THEMES;

    #[test]
    fn with_valkey_binaries_only_a_replica_of_the_source_gets_a_takeover() {
        let disturb: fn(&mut Script<'_, '_>) = |script| {
            let source = "n1".to_owned();
            let target = "n2".to_owned();
            AtomicMove { first: 0, last: 0, source, target, target_shard: 1 }.disturb(script);
        };
        for (version, release, expected) in [
            (Version::Valkey91, Some(Release::Valkey91), [true, false]),
            (Version::Valkey91, None, [true, true]),
            (Version::Redis8, Some(Release::Redis88), [true, true]),
        ] {
            let plans = repeated(version, release, ATOMIC_THEMES[0].1, disturb);
            let sent = Vec::from_iter(plans.iter().flat_map(commands));
            let takeover = |end: &str| {
                (host(&format!("one-of:replicas-of:{end}")), "CLUSTER FAILOVER TAKEOVER".to_owned())
            };
            assert_eq!(["n1", "n2"].map(|end| sent.contains(&takeover(end))), expected);
        }
    }

    #[test]
    fn with_binaries_some_migrations_have_many_ranges() {
        let start: fn(&mut Script<'_, '_>) = |script| AtomicMove::draw(script).start(script);
        let most_words = |release| {
            let plans = repeated(Version::Valkey91, release, ATOMIC_THEMES[0].1, start);
            plans.iter().flat_map(commands).map(|(_, line)| line.split(' ').count()).max()
        };
        assert!(most_words(Some(Release::Valkey91)) > Some(80));
        assert!(most_words(None) < Some(10) && most_words(Some(Release::Valkey90)) < Some(10));
    }
}
