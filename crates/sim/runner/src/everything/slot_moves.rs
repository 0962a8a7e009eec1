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

/// One step of a slot move.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Import,
    Export,
    SomeKeys,
    AllKeys,
    TellTarget,
    TellSource,
}

const STEPS: [Step; 6] =
    [Step::Import, Step::Export, Step::SomeKeys, Step::AllKeys, Step::TellTarget, Step::TellSource];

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

    fn take(&self, step: Step, script: &mut Script<'_, '_>) {
        let slot = script.setup.busy.number(self.slot);
        let Move { source, target, .. } = self;
        match step {
            Step::Import => {
                script.command(target, &format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}"))
            }
            Step::Export => {
                script.command(source, &format!("CLUSTER SETSLOT {slot} MIGRATING id-of:{target}"))
            }
            Step::SomeKeys | Step::AllKeys if script.setup.names_all_keys() => {
                self.migrate_by_name(step, script)
            }
            Step::SomeKeys | Step::AllKeys => self.migrate_listed_keys(step, script),
            Step::TellTarget => script.command(target, &self.assignment(script.setup)),
            Step::TellSource => script.command(source, &self.assignment(script.setup)),
        }
    }

    fn migrate_by_name(&self, step: Step, script: &mut Script<'_, '_>) {
        let Move { source, target, .. } = self;
        let count = if step == Step::AllKeys { script.setup.keys } else { script.setup.keys / 2 };
        let keys = Vec::from_iter((0..count).map(|key| script.setup.busy.key(self.slot, key))).join(" ");
        // The two spaces enclose the empty key name that KEYS requires.
        script.command(source, &format!("MIGRATE ip-of:{target} port-of:{target}  0 1000 KEYS {keys}"));
    }

    /// Asks the source for the keys, in a limited number of rounds.
    fn migrate_listed_keys(&self, step: Step, script: &mut Script<'_, '_>) {
        let Move { source, target, .. } = self;
        let slot = script.setup.busy.number(self.slot);
        let (rounds, count) = if step == Step::AllKeys { ("1 2 3 4 5 6 7 8", 10_000) } else { ("1", 1) };
        let cli = format!("timeout 5 redis-cli -h {source} -p {}", script.setup.port(source));
        let port = script.setup.port(target);
        let login = if script.setup.password.is_some() { r#"AUTH "$REDISCLI_AUTH" "# } else { "" };
        let id = script.shell(&format!(
            "ip=$(getent hosts {target} | cut -d ' ' -f 1); for round in {rounds}; do \
             keys=$({cli} CLUSTER GETKEYSINSLOT {slot} {count}); test -n \"$keys\" || break; \
             test \"$({cli} MIGRATE $ip {port} '' 0 3000 {login}KEYS $keys)\" = OK || break; done"
        ));
        script.start_after_end_of(&id, 1000);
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
    for (index, step) in STEPS.into_iter().enumerate() {
        if Some(index) != skipped {
            let pause_ms = script.dice.on_log_scale(20, 1000);
            script.wait(pause_ms);
            planned.take(step, script);
        }
    }
    planned.note_done(script);
}

pub(super) fn with_redis_cli(script: &mut Script<'_, '_>) {
    let planned = Move::draw(script);
    let Move { source, target, .. } = &planned;
    let port = script.setup.port(source);
    if script.dice.one_in(5) {
        return script.redis_cli(&format!("--cluster fix {source}:{port} --cluster-yes"));
    }
    script.redis_cli(&format!(
        "--cluster reshard {source}:{port} --cluster-from {{id-of:{source}}} --cluster-to {{id-of:{target}}} \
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
        for step in [Step::Import, Step::AllKeys, Step::TellSource, Step::TellTarget] {
            planned.take(step, script);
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
