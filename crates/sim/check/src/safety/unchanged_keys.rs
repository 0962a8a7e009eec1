//! S43: MIGRATE and a planned restart change no key, whoever has written it.
//!
//! S10 and S17 follow the numbers that simulated clients write. This checker compares whole values of any type, and their TTLs.

use litemap::LiteMap;
use rcsim_observe::outcome::Subject;
use rcsim_observe::reason::{DataSource, ExitCause};
use rcsim_observe::{
    Event, EventKind, FindingKind, KeyState, Place, Reconfiguration, Record, RecordedWrite, SavedKey,
};
use rcsim_protocol::arguments::quoted;
use rcsim_protocol::{Version, key_slot};

use crate::facts::own_role::master_of;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S43",
    name: "MIGRATE and restart keep keys",
    kind: FindingKind::Safety,
    sentence: "A key that MIGRATE sends arrives with a TTL if it has one, and otherwise with its value. A node that saves a \
        snapshot when it shuts down has the same keys, values and TTLs after it has loaded that snapshot.",
    rules: &["MG-4", "RB-5", "RB-7"],
    cost: Cost::PerChange,
    needs: &[],
    events: &[
        EventKind::Started,
        EventKind::Exited,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::DataLoaded,
    ],
    examines: Examines::OwnCount(Subject::Keys),
    scope: Scope::SingleNodes,
    effect: "MIGRATE or a planned restart changed a key",
    evidence: Evidence::Moment(&[EventKind::KeyArrived, EventKind::DataLoaded]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
* A key that MIGRATE sends arrives with a TTL exactly if it had one, on itself or on a field. A key without one arrives with the
  same value. The values of the others are not compared, because the time in flight changes their expiry time. If an earlier
  MIGRATE of that slot has got no reply, the key may be a late copy, and is left out.
* A node that saves a snapshot when it shuts down has the same keys, values and TTLs after it has loaded that file, in the slots
  that its shard owns. A restart is left out if the disk has had a fault since that process began, if the host has lost power in
  between, or if the start deletes or evicts keys. So is a key that has expired, or one of whose fields has.
  [S40](#S40) judges a node with an AOF.

Both hold for keys of any type and database, whoever has written them. rcsim compares only simulated nodes of the same version.";

/// The circumstances of a shutdown, which must be the same at the next start.
#[derive(Clone, PartialEq, Eq)]
struct Circumstances {
    file_name: Option<String>,
    version: Option<Version>,
    disk_troubled_until_ns: u64,
    disk_emptied: u32,
    backups_restored: u32,
}

#[derive(Clone, Default)]
pub(crate) struct UnchangedKeys {
    /// The places whose last process has shut down after a save.
    shutdowns: LiteMap<Place, Circumstances>,
    /// The setting `dbfilename` of each place's last process, which cannot be asked once it has ended.
    file_names: LiteMap<Place, String>,
    compared_keys: u64,
}

impl Invariant for UnchangedKeys {
    fn begin(&mut self, scene: Scene<'_>) {
        scene.facts.places().for_each(|place| self.note_file_name(place, scene));
    }

    fn observe_reconfiguration(&mut self, place: Place, _: Reconfiguration, scene: Scene<'_>) {
        self.note_file_name(place, scene);
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        self.note_file_name(place, scene);
        if let Event::Started { .. } = record.event {
            return;
        }
        let shutdown = self.shutdowns.remove(&place);
        match record.event {
            Event::Exited { why: ExitCause::Shutdown } if has_sound_snapshot(place, scene) => {
                self.shutdowns.insert(place, self.circumstances(place, scene));
            }
            Event::DataLoaded { from: DataSource::Snapshot, .. }
                if shutdown == Some(self.circumstances(place, scene)) =>
            {
                self.compare_loaded_keys(place, scene, findings);
            }
            _ => (),
        }
    }

    fn observe_arrival(&mut self, arrival: &RecordedWrite, scene: Scene<'_>, findings: &mut dyn Findings) {
        let RecordedWrite { write, place: target, .. } = arrival;
        let Some(arrived) = write.after else { return };
        let slot = key_slot(&write.key);
        let in_flight = |place| Some((place, scene.world.key_in_migrate(place, &write.key)?));
        let [(source, sent)] = Vec::from_iter(scene.facts.places().filter_map(in_flight))[..] else { return };
        let has_failed = |it: &Record| matches!(it.event, Event::MigrateFailed { slot: its, unsure: 1.., .. } if its == slot);
        if scene.version_at(source, scene.now_ns) != scene.version_at(*target, scene.now_ns)
            || sent.expires_ms <= write.clock_ms
            || scene.facts.journal.since(0).any(has_failed)
        {
            return;
        }
        self.compared_keys += 1;
        let how = match (has_ttl(sent), has_ttl(arrived)) {
            (true, false) => "without its TTL",
            (false, true) => "with a TTL that it did not have",
            (false, false) if sent != arrived => "with another value",
            _ => return,
        };
        let [from, to] = [source, *target].map(|place| scene.place_name(place));
        let text =
            format!("The key {} that {from} has migrated has arrived at {to} {how}.", quoted(&write.key));
        let violation = Violation::new(&DESCRIPTION, vec![*target, source], text).in_case("migrate");
        findings.report(scene, violation.of_slot(slot).of_key(&write.key));
    }

    fn examined(&self) -> u64 {
        self.compared_keys
    }
}

impl UnchangedKeys {
    fn note_file_name(&mut self, place: Place, scene: Scene<'_>) {
        self.file_names
            .extend(scene.world.node(place).map(|node| (place, node.settings().dbfilename.clone())));
    }

    fn circumstances(&self, place: Place, scene: Scene<'_>) -> Circumstances {
        Circumstances {
            file_name: self.file_names.get(&place).cloned(),
            version: scene.version_at(place, scene.now_ns),
            disk_troubled_until_ns: scene.world.disk_troubled_until_ns(place),
            disk_emptied: scene.world.disk_emptied(place),
            backups_restored: scene.world.backups_restored(place),
        }
    }

    fn compare_loaded_keys(&mut self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let deletes = |event: &Event| matches!(event, Event::KeysDropped { .. } | Event::KeyEvicted { .. });
        let Some(node) = scene.world.node(place).filter(|node| !node.is_binary()) else { return };
        if scene.turn.earlier().chain(scene.turn.later()).any(deletes) {
            return;
        }
        let now_ms = scene.world.key_clock_ms(place);
        // A start ends an atomic import, and drops the keys that have arrived.
        let master = master_of(node).unwrap_or(node.me());
        let is_due =
            |it: &&SavedKey| it.state.expires_ms > now_ms && node.owner(key_slot(&it.key)) == Some(master);
        for SavedKey { database, key, state } in scene.world.keys_at_exit(place).iter().filter(is_due) {
            self.compared_keys += 1;
            let how = match scene.world.key_state(place, *database, key) {
                Some(loaded) if loaded == *state => continue,
                Some(_) => "has another value or TTL for",
                None => "lacks",
            };
            let name = scene.place_name(place);
            let text = format!(
                "After a shutdown and a start from its snapshot, {name} {how} the key {}.",
                quoted(key)
            );
            let violation = Violation::new(&DESCRIPTION, vec![place], text).in_case("restart");
            return findings.report(scene, violation.of_slot(key_slot(key)).of_key(key));
        }
    }
}

/// Whether the process that has just ended has saved its data for this shutdown, on a disk without faults.
fn has_sound_snapshot(place: Place, scene: Scene<'_>) -> bool {
    let Some(save) = scene.last_of(place, &[EventKind::RdbSaved]) else { return false };
    let started_ns = scene.last_of(place, &[EventKind::Started]).map_or(0, |it| it.at_ns);
    // An earlier save has the entry or the command that asked for the shutdown after it.
    let is_request =
        |it: &Record| matches!(it.event, Event::FaultStarted { .. } | Event::ProgramAsked { .. });
    save.at_ns >= started_ns
        && !scene.facts.journal.since(save.at_ns + 1).any(is_request)
        && scene.world.disk_troubled_until_ns(place) <= started_ns
}

fn has_ttl(state: KeyState) -> bool {
    state.expires_ms != i64::MAX
}

#[cfg(test)]
mod tests {
    use rcsim_observe::{KeyState, SavedKey};

    use crate::testing::*;

    const LASTING: KeyState = KeyState { digest: 1, expires_ms: i64::MAX };
    const EXPIRING: KeyState = KeyState { digest: 2, expires_ms: 9000 };

    /// The first master sends a key, and the second gets it.
    fn migrate(bench: &mut CheckBench, sent: KeyState, arrived: KeyState) -> usize {
        bench.world.places[0].key_in_migrate = Some(sent);
        let mut arrival = operator_write("restore-asking", "b", None, 0);
        arrival.place = Place(1);
        arrival.write.after = Some(arrived);
        bench.checks.observe_write(&arrival, &bench.world);
        bench.broken_after(0, "S43")
    }

    #[test]
    fn mg_4_a_migrated_key_keeps_its_value_and_whether_it_expires() {
        for (sent, arrived, broken) in [
            (LASTING, LASTING, 0),
            (EXPIRING, KeyState { digest: 3, expires_ms: 9001 }, 0),
            (EXPIRING, LASTING, 1),
            (LASTING, EXPIRING, 1),
            (LASTING, KeyState { digest: 3, ..LASTING }, 1),
        ] {
            assert_eq!(migrate(&mut CheckBench::new(3, 3), sent, arrived), broken, "{sent:?} {arrived:?}");
        }
    }

    #[test]
    fn mg_10_only_a_failed_migrate_of_the_same_slot_makes_a_late_copy_possible() {
        for (slot, broken) in [(key_slot(b"b"), 0), (Slot::FIRST, 1)] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(
                0,
                Event::MigrateFailed { slot, stage: MigrateStage::Read, timed_out: true, unsure: 1 },
            );
            assert_eq!(migrate(&mut bench, EXPIRING, LASTING), broken);
        }
    }

    /// The first master shuts down with one key, and loads a snapshot that lacks it.
    fn restart(state: KeyState, has_saved: bool, meanwhile: fn(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(SECOND);
        bench.world.places[0].keys_at_exit = vec![SavedKey { database: 0, key: b"b"[..].into(), state }];
        if has_saved {
            bench.event(0, Event::RdbSaved { size: 1 });
        }
        bench.event(0, Event::Exited { why: ExitCause::Shutdown });
        meanwhile(&mut bench);
        bench.restart(0);
        bench.event(0, Event::DataLoaded { from: DataSource::Snapshot, keys: 0, cut: 0 });
        bench.broken("S43")
    }

    #[test]
    fn rb_5_a_saved_key_is_back_after_a_restart_unless_it_has_expired_or_its_own_disk_was_hit() {
        assert_eq!(restart(LASTING, true, |_| ()), 1);
        assert_eq!(restart(EXPIRING, true, |_| ()), 1);
        assert_eq!(restart(KeyState { expires_ms: 0, ..EXPIRING }, true, |_| ()), 0);
        assert_eq!(restart(LASTING, false, |_| ()), 0);
        assert_eq!(
            restart(LASTING, true, |bench| bench.world.places[0].node.settings.dbfilename.push('2')),
            0
        );
        assert_eq!(restart(LASTING, true, |bench| _ = bench.world.places[0].node.unassign(node(0))), 0);
        assert_eq!(restart(LASTING, true, |bench| bench.event(0, Event::PoweredOff)), 0);
        assert_eq!(restart(LASTING, true, |bench| bench.event(1, Event::PoweredOff)), 1);
        assert_eq!(restart(LASTING, true, |bench| bench.world.places[0].disk_troubled_until_ns = SECOND), 0);
        assert_eq!(restart(LASTING, true, |bench| bench.world.places[1].disk_troubled_until_ns = SECOND), 1);
    }
}
