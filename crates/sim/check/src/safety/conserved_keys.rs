//! S42: an atomic slot migration changes no key, whoever has written it.
//!
//! S10 follows only the writes of simulated clients. This checker compares all keys of the two nodes, also on server binaries.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::outcome::Subject;
use rcsim_observe::reason::{BindCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{DataDigest, Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::arguments::quoted;
use rcsim_protocol::{Slot, SlotSet};

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S42",
    name: "migration keeps all keys",
    kind: FindingKind::Safety,
    sentence: "When the target of an atomic slot migration takes a slot, it has the keys, values and TTLs that the source \
        has had in that slot since it paused its writes.",
    rules: &["DV-24", "DV-58"],
    cost: Cost::PerChange,
    needs: &[Observable::Fact(Fact::Keys)],
    events: &[
        EventKind::SlotMigration,
        EventKind::SlotsMoved,
        EventKind::FaultEnded,
        EventKind::FullResync,
        EventKind::PartialResync,
    ],
    examines: Examines::OwnCount(Subject::Slots),
    scope: Scope::SingleNodes,
    effect: "an atomic slot migration changed keys",
    evidence: Evidence::LastInSlot(&[&[EventKind::SlotMigration]]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
When the target of an atomic slot migration takes a slot, it has the same keys, values and TTLs there as the source, whichever
command has written them. rcsim compares a slot only if the source still runs, and its keys there have not changed since it
paused its writes. A target may evict keys while it imports them (`evicted-import`).";

type SlotDigests = BTreeMap<Slot, DataDigest>;

/// The detail of a violation: the start of an import during which the target had too few good replicas.
pub(crate) struct UnreplicatedImport(pub(crate) Record);

#[derive(Clone, Default)]
pub(crate) struct ConservedKeys {
    /// The data of each source when it last paused its writes.
    paused: LiteMap<Place, SlotDigests>,
    /// The start of each target's last import, and whether the target may have lacked good replicas since.
    imports: LiteMap<Place, (Record, bool)>,
    compared_slots: u64,
}

impl Invariant for ConservedKeys {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.note_imports(record, scene);
        let Some((place, node)) = scene.node_of(record) else { return };
        match record.event {
            Event::SlotMigration { mark: SlotMark::Migrating, stage: SlotMigrationStage::Paused, .. } => {
                self.paused.extend(digests(node).map(|digests| (place, digests)));
            }
            Event::SlotsMoved { cause: BindCause::Migration, from: Some(from), to, ref slots, .. }
                if to == Some(node.me()) =>
            {
                if let Some((source, _)) = scene.find_running(from) {
                    self.compare([place, source], &slots.0, scene, findings);
                }
            }
            _ => (),
        }
    }

    fn examined(&self) -> u64 {
        self.compared_slots
    }
}

impl ConservedKeys {
    /// A lack of replicas ends soon after a sync or a fault does, so it shows at one of the checker's events.
    fn note_imports(&mut self, record: &Record, scene: Scene<'_>) {
        if let Event::SlotMigration {
            mark: SlotMark::Importing, stage: SlotMigrationStage::Started, ..
        } = record.event
        {
            self.imports.extend(record.place.map(|place| (place, (record.clone(), false))));
        }
        for (place, (_, has_lacked)) in self.imports.iter_mut() {
            let Some(node) = scene.world.node(*place) else { continue };
            // A server binary cannot always be asked.
            *has_lacked |=
                node.settings().min_replicas_to_write > 0 && node.lacks_good_replicas() != Some(false);
        }
    }

    fn compare(
        &mut self,
        places: [Place; 2],
        slots: &SlotSet,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let Some(paused) = self.paused.get(&places[1]) else { return };
        let [Some(target), Some(source)] = places.map(|place| digests(scene.world.node(place)?)) else {
            return;
        };
        let unchanged = Vec::from_iter(slots.iter().filter(|slot| paused.get(slot) == source.get(slot)));
        self.compared_slots += unchanged.len() as u64;
        let different = unchanged.into_iter().filter(|slot| target.get(slot) != source.get(slot));
        findings.report_slots(scene, different.collect(), &|slot| match self.imports.get(&places[0]) {
            Some((start, true)) => violation(places, slot, scene).with(UnreplicatedImport(start.clone())),
            _ => violation(places, slot, scene),
        });
    }
}

fn digests(node: &dyn NodeView) -> Option<SlotDigests> {
    let mut digests = SlotDigests::new();
    digests.extend(node.slot_digests()?);
    Some(digests)
}

fn violation(places: [Place; 2], slot: Slot, scene: Scene<'_>) -> Violation {
    let [target, source] = places.map(|place| scene.place_name(place));
    let [kept, sent] =
        places.map(|place| scene.world.node(place).and_then(|it| it.key_digests(slot)).unwrap_or_default());
    let example = match sent.iter().find(|key| !kept.contains(key)) {
        Some((key, _)) if kept.iter().any(|(other, _)| other == key) => {
            format!(": {} has another value or TTL", quoted(key))
        }
        Some((key, _)) => format!(": it lacks {}", quoted(key)),
        None => String::new(),
    };
    let text = format!("{target} has taken slot {slot} with other keys than {source} has there{example}.");
    Violation::new(&DESCRIPTION, places.to_vec(), text)
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// The first master pauses with two keys in slot 0. After an event, the second takes the slot, and both have these numbers of keys.
    fn migrate(target_keys: usize, source_keys: usize, event: Option<(u32, Event)>) -> CheckBench {
        let mut bench = CheckBench::of_version(3, 3, Version::Valkey91);
        let step = |mark, other, stage| Event::SlotMigration {
            mark,
            other: node(other),
            slots: moved_slots([0]),
            count: 1,
            first: 0,
            stage,
        };
        bench.world.places[0].node.keys.insert(Slot::FIRST, 2);
        bench.event(1, step(SlotMark::Importing, 0, SlotMigrationStage::Started));
        bench.event(0, step(SlotMark::Migrating, 1, SlotMigrationStage::Paused));
        event.into_iter().for_each(|(place, event)| bench.event(place, event));
        bench.world.places[0].node.keys.insert(Slot::FIRST, source_keys);
        bench.world.places[1].node.keys.insert(Slot::FIRST, target_keys);
        bench.event(1, slots_moved(moved_slots([0]), (0, 1), (1, 9), BindCause::Migration, false));
        bench
    }

    #[test]
    fn dv_24_the_target_has_the_keys_of_a_source_that_has_stood_still() {
        assert_eq!(migrate(2, 2, None).known("S42"), []);
        assert_eq!(migrate(1, 2, None).known("S42"), [None]);
        assert_eq!(migrate(2, 3, None).known("S42"), []);
    }

    #[test]
    fn only_an_eviction_by_the_target_in_that_slot_explains_a_difference() {
        let key = "{k7259:0}:1";
        for (place, key, expected) in [(1, key, vec![]), (2, key, vec![None]), (1, "other", vec![None])] {
            let eviction = Event::KeyEvicted { key: key.as_bytes().into() };
            assert_eq!(migrate(1, 2, Some((place, eviction))).known("S42"), expected, "{place} {key}");
        }
    }
}
