//! Episodes in which the busy slots get another owner.

use super::script::Script;
use super::setup::Setup;

/// A busy slot, its owner and the master that is to get it.
struct Move {
    /// The index of the busy slot.
    slot: usize,
    source: String,
    target: String,
    target_shard: u64,
}

impl Move {
    fn draw(script: &mut Script<'_, '_>) -> Move {
        let slot = script.dice.pick(&[0, 0, 1]);
        let source_shard = script.roles.busy_shards[slot];
        let target_shard = script.shard_other_than(source_shard);
        Move {
            slot,
            source: script.master_of(source_shard),
            target: script.master_of(target_shard),
            target_shard,
        }
    }

    /// The commands of the move, each with its node. The keys move in two halves.
    fn steps(&self, setup: &Setup) -> [(&str, String); 6] {
        let slot = setup.busy.number(self.slot);
        let Move { source, target, .. } = self;
        let keys: Vec<String> = (0..setup.keys).map(|key| setup.busy.key(self.slot, key)).collect();
        // The two spaces enclose the empty key name that KEYS requires.
        let migrate = |keys: &[String]| {
            format!("MIGRATE ip-of:{target} port-of:{target}  0 1000 KEYS {}", keys.join(" "))
        };
        [
            (target, format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}")),
            (source, format!("CLUSTER SETSLOT {slot} MIGRATING id-of:{target}")),
            (source, migrate(&keys[..keys.len() / 2])),
            (source, migrate(&keys)),
            (target, self.assignment(setup)),
            (source, self.assignment(setup)),
        ]
    }

    fn assignment(&self, setup: &Setup) -> String {
        format!("CLUSTER SETSLOT {} NODE id-of:{}", setup.busy.number(self.slot), self.target)
    }

    fn note_done(&self, script: &mut Script<'_, '_>) {
        script.roles.busy_shards[self.slot] = self.target_shard;
    }
}

/// All steps of a slot move, with pauses in which clients meet the open slot.
pub(super) fn planned(script: &mut Script<'_, '_>) {
    move_in_steps(script, None);
}

/// The same, but the operator may skip a step.
pub(super) fn by_hand(script: &mut Script<'_, '_>) {
    let skipped = script.dice.one_in(3).then(|| script.dice.between(0, 5) as usize);
    move_in_steps(script, skipped);
}

fn move_in_steps(script: &mut Script<'_, '_>, skipped: Option<usize>) {
    let planned = Move::draw(script);
    for (index, (node, line)) in planned.steps(script.setup).iter().enumerate() {
        if Some(index) != skipped {
            let pause_ms = script.dice.on_log_scale(20, 1000);
            script.wait(pause_ms);
            script.command(node, line);
        }
    }
    planned.note_done(script);
}

pub(super) fn with_redis_cli(script: &mut Script<'_, '_>) {
    let planned = Move::draw(script);
    let Move { source, target, .. } = &planned;
    if script.dice.one_in(5) {
        return script.redis_cli(&format!("--cluster fix {source}:6379 --cluster-yes"));
    }
    script.redis_cli(&format!(
        "--cluster reshard {source}:6379 --cluster-from {{id-of:{source}}} --cluster-to {{id-of:{target}}} \
         --cluster-slots 2 --cluster-yes"
    ));
    if script.setup.busy.are_lowest_of_owner() {
        script.roles.busy_shards = [planned.target_shard; 2];
    }
}

/// An operator gives both busy slots to another master, and tells their owner first.
pub(super) fn drain(script: &mut Script<'_, '_>) {
    let planned = Move::draw(script);
    for slot in [0, 1] {
        let planned =
            Move { slot, source: planned.source.clone(), target: planned.target.clone(), ..planned };
        let [import, _, _, migrate, to_target, to_source] = planned.steps(script.setup);
        for (node, line) in [import, migrate, to_source, to_target] {
            script.command(node, &line);
            script.wait(20);
        }
        planned.note_done(script);
    }
}

/// An operator takes a slot or gives it away, without moving its keys.
pub(super) fn reassign(script: &mut Script<'_, '_>) {
    let planned = Move::draw(script);
    if script.dice.one_in(3) {
        return script.command(&planned.source, &planned.assignment(script.setup));
    }
    script.command(&planned.target, &planned.assignment(script.setup));
    script.command(&planned.target, "CLUSTER BUMPEPOCH");
    planned.note_done(script);
}
