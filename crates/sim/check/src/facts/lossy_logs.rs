//! The rewrites and loads of an AOF in which a server binary may leave out writes.
//!
//! Both depend on settings, which may have changed by the time that a loss is reported.

use litemap::LiteMap;
use rcsim_observe::reason::{DataSource, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, NodeView, Place, Record};
use rcsim_protocol::{Settings, SlotSet};

#[derive(Clone, Default)]
pub(crate) struct LossyLogs {
    imports: LiteMap<Place, Imports>,
    /// The rewrites without an RDB preamble, each with the slots that were being imported meanwhile.
    rewrites: Vec<(Record, SlotSet)>,
    /// The loads by a process whose default user may not do everything.
    restricted_loads: Vec<Record>,
}

/// The slots of a process's atomic imports.
#[derive(Clone, Default)]
struct Imports {
    running: SlotSet,
    /// No event shows the start of a rewrite, so these may be missing from the one that was running at their end.
    ended_beside_child: SlotSet,
}

impl LossyLogs {
    /// `node` is the process after the record, if it still exists.
    pub(super) fn observe(&mut self, place: Place, record: &Record, node: Option<&dyn NodeView>) {
        let Some(node) = node.filter(|node| node.is_binary()) else { return };
        let imports = self.imports.entry(place).or_default();
        match &record.event {
            Event::Started { .. } => *imports = Imports::default(),
            Event::SlotMigration {
                mark: SlotMark::Importing,
                stage: SlotMigrationStage::Started,
                slots,
                ..
            } => {
                imports.running = imports.running.union(slots);
            }
            Event::SlotMigration {
                mark: SlotMark::Importing,
                stage: SlotMigrationStage::Succeeded,
                slots,
                ..
            }
            | Event::SlotMigrationFailed { mark: SlotMark::Importing, slots, .. } => {
                imports.running = imports.running.without(slots);
                if node.has_saving_child() {
                    imports.ended_beside_child = imports.ended_beside_child.union(slots);
                }
            }
            Event::RdbSaved { .. } | Event::AofRewriteFailed => imports.ended_beside_child = SlotSet::empty(),
            Event::AofRewritten { .. } => {
                let slots = std::mem::take(&mut imports.ended_beside_child).union(&imports.running);
                if !slots.is_empty() && !node.settings().aof_use_rdb_preamble {
                    self.rewrites.push((record.clone(), slots));
                }
            }
            Event::DataLoaded { from: DataSource::Log, .. } if restricts_default_user(node.settings()) => {
                self.restricted_loads.push(record.clone());
            }
            _ => (),
        }
    }

    /// The slots that were being imported, if the record is such a rewrite.
    pub(crate) fn slots_beside(&self, rewrite: &Record) -> Option<&SlotSet> {
        self.rewrites.iter().find(|(record, _)| record == rewrite).map(|(_, slots)| slots)
    }

    /// Whether the record is such a load.
    pub(crate) fn is_restricted(&self, load: &Record) -> bool {
        self.restricted_loads.contains(load)
    }
}

/// A line for the default user begins without any permission, so it must grant all commands and keys, and take none back.
fn restricts_default_user(settings: &Settings) -> bool {
    settings.user.0.iter().filter_map(|line| line.strip_prefix("default ")).any(|rules| {
        let has = |names: [&str; 2]| rules.split(' ').any(|rule| names.contains(&rule));
        !has(["+@all", "allcommands"])
            || !has(["~*", "allkeys"])
            || rules.split(' ').any(|it| it.starts_with('-'))
    })
}
