//! A comparison that skips old writes must find what one of all writes finds.

use super::*;

/// Numbers that are the same in every run.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 += 1;
        rcsim_protocol::key_hash::mix(self.0) % bound
    }
}

#[derive(Clone, Copy, Debug)]
enum Workload {
    Register,
    Counter,
    Set,
}

/// What the master has: the last number is the value of a register or a counter, and all are the members of a set.
fn store(desk: &mut LedgerBench, workload: Workload, numbers: &[u64]) {
    let words = Vec::from_iter(numbers.iter().map(|it| it.to_string().into_bytes()));
    match workload {
        Workload::Register | Workload::Counter => desk.holds(0, &numbers.last().unwrap_or(&0).to_string()),
        Workload::Set => _ = desk.world.collections.insert((Place(0), KEY.into()), StoredValue::Set(words)),
    }
}

/// The losses of a random history in which the master's copy falls back or returns now and then, each with its time.
fn losses(workload: Workload, seed: u64, skips: bool) -> Vec<(u64, u64)> {
    let mut desk = LedgerBench::new();
    let mut dice = Dice(seed << 32);
    let mut copy: Vec<u64> = Vec::new();
    let mut older = Vec::new();
    let mut has_swapped = false;
    for step in 1..200 {
        let at_ns = step * SECOND;
        desk.world.now_ns = at_ns;
        let count = copy.last().map_or(1, |last| last + 1);
        let mut write = |kind, outcome| desk.acknowledge(at_ns, 0, kind, outcome);
        // A lost write can only return if the copy comes back before the next write.
        let action = if has_swapped && dice.below(2) == 0 { 1 } else { dice.below(40) };
        has_swapped = action == 1;
        match (action, workload) {
            (0, _) => older.clone_from(&copy),
            (1, _) => std::mem::swap(&mut copy, &mut older),
            (2..6, Workload::Set) if !copy.is_empty() => {
                let member = copy.remove(dice.below(copy.len() as u64) as usize);
                write(OperationKind::RemoveMember(member), OperationOutcome::Counted(1));
            }
            (_, Workload::Set) => {
                write(OperationKind::AddMember(step), OperationOutcome::Counted(1));
                copy.push(step);
            }
            (_, Workload::Register) => {
                write(OperationKind::Set(step), OperationOutcome::Written);
                copy.push(step);
            }
            (_, Workload::Counter) => {
                write(OperationKind::Increment, OperationOutcome::Counted(count.cast_signed()));
                copy.push(count);
            }
        }
        store(&mut desk, workload, &copy);
        if skips && step % 40 == 0 {
            desk.ledger.pack(at_ns);
        }
        if dice.below(if has_swapped { 2 } else { 6 }) == 0 {
            if !skips {
                desk.ledger.keys.values_mut().for_each(|held| held.forget_comparison());
            }
            desk.ledger.look_at_all(&desk.world);
        }
    }
    desk.ledger.losses().iter().map(|loss| (loss.value, loss.noticed_ns)).collect()
}

#[test]
fn skipping_old_writes_changes_no_loss() {
    for workload in [Workload::Register, Workload::Counter, Workload::Set] {
        let mut lost = 0;
        for seed in 0..30 {
            let all = losses(workload, seed, false);
            assert_eq!(losses(workload, seed, true), all, "{workload:?}, seed {seed}");
            lost += all.len();
        }
        assert!(lost > 0, "{workload:?}");
    }
}
