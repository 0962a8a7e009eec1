//! Why a server binary lacks writes after it has loaded an intact AOF (S10, S17).

use rcsim_observe::reason::DataSource;
use rcsim_observe::{Event, EventKind, LossCause, Record};

use super::detector::{Detector, Mark, Scene, Violation, weakness};
use crate::ledger::LostWrite;
use crate::recovery::Missing;

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-80",
        &["S10", "S17"],
        "the write went missing when a server binary loaded its AOF with a default user that may not do everything; only \
         at that load",
        |violation, scene| {
            let load = load_that_lost(violation, scene)?;
            scene.facts.lossy_logs.is_restricted(load).then(|| Mark::of(load))
        },
    ),
    weakness(
        "X-81",
        &["S10", "S17"],
        "a server binary has loaded an AOF that it had rewritten without an RDB preamble while it imported this slot; until \
         the next rewrite",
        |violation, scene| {
            let load = load_that_lost(violation, scene)?;
            let mut earlier = scene.records_until(load.place?, load.at_ns);
            let rewrite = earlier.find(|it| it.event.kind() == EventKind::AofRewritten)?;
            let slots = scene.facts.lossy_logs.slots_beside(rewrite)?;
            slots.contains(violation.slot?).then(|| Mark::of(rewrite).for_slots(slots.clone()))
        },
    ),
];

/// The load of an AOF at which the write was found missing.
fn load_that_lost<'a>(violation: &Violation, scene: Scene<'a>) -> Option<&'a Record> {
    let place = match violation.detail::<LostWrite>() {
        Some(lost) if lost.fate.cause == LossCause::Unknown => lost.loss.owner,
        _ => violation.detail::<Missing>().map(|_| violation.places[0])?,
    };
    let mut moment = scene.records_since(place, scene.now_ns).filter(|it| it.at_ns == scene.now_ns);
    moment.find(|it| matches!(it.event, Event::DataLoaded { from: DataSource::Log, .. }))
}

#[cfg(test)]
mod tests {
    use crate::ledger::tests::{KEY, LedgerBench};
    use crate::testing::*;

    /// The first master acknowledges a write at 2 s, and lacks it when it loads its AOF at 9 s.
    fn known_after(change: &dyn Fn(&mut FakeNode), events: &[Event]) -> Vec<Option<&'static str>> {
        let mut desk = LedgerBench::with(|node| {
            node.is_binary = true;
            node.version = Version::Valkey91;
            node.settings.appendonly = true;
            node.settings.appendfsync = AppendFsync::Always;
            change(node);
        });
        desk.set(2 * SECOND, 1);
        desk.holds(0, "1");
        (3..).zip(events).for_each(|(at_s, event)| desk.event(at_s * SECOND, 0, event.clone()));
        desk.world.values.clear();
        desk.restart(9 * SECOND, Event::Crashed);
        desk.event(desk.world.now_ns, 0, Event::DataLoaded { from: DataSource::Log, keys: 0, cut: 0 });
        desk.end(60 * SECOND);
        desk.judge().0.iter().filter(|it| it.id == "S10").map(|it| it.known_as).collect()
    }

    #[test]
    fn w_x_80_needs_a_server_binary_whose_default_user_is_restricted() {
        for (user, is_binary, expected) in [
            ("default on nopass ~* +@all -set", true, Some("X-80")),
            ("default off", true, Some("X-80")),
            ("default off", false, None),
            ("default on >secret ~* &* +@all", true, None),
            ("reader on nopass ~* +@read", true, None),
        ] {
            let change = |node: &mut FakeNode| {
                node.is_binary = is_binary;
                node.settings.user.0 = vec![user.to_owned()];
            };
            assert_eq!(known_after(&change, &[]), [expected], "{user} {is_binary}");
        }
    }

    #[test]
    fn w_x_81_explains_only_the_imported_slots_of_the_last_rewrite_without_a_preamble() {
        const REWRITTEN: Event = Event::AofRewritten { size: 1 };
        let own = key_slot(KEY.as_bytes()).number();
        let import = |first: u16, stage| Event::SlotMigration {
            mark: SlotMark::Importing,
            other: node(1),
            slots: moved_slots([first]),
            count: 1,
            first,
            stage,
        };
        let begin = |slot| import(slot, SlotMigrationStage::Started);
        let end = import(own, SlotMigrationStage::Succeeded);
        for (events, has_preamble, expected) in [
            (vec![begin(own), REWRITTEN, end.clone()], false, Some("X-81")),
            (vec![begin(own), REWRITTEN, end.clone()], true, None),
            (vec![begin(own + 1), REWRITTEN], false, None),
            (vec![begin(own), REWRITTEN, end, REWRITTEN], false, None),
        ] {
            let change = |node: &mut FakeNode| node.settings.aof_use_rdb_preamble = has_preamble;
            assert_eq!(known_after(&change, &events), [expected], "{events:?} {has_preamble}");
        }
    }
}
