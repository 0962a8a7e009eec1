//! Finds loops of full syncs with data of real size (RP-22). Each fork and each load starts the time limits again, so no
//! deadline would catch such a loop.

use std::collections::BTreeMap;

use rcsim_observe::reason::ReplicaDropped;
use rcsim_observe::{Event, Place, Record};

use super::DESCRIPTION;
use crate::invariant::{Findings, Scene, Violation};

/// This many failures without a fault are a loop.
const LOOP: u32 = 3;

/// The full syncs of each master since the last fault.
#[derive(Clone, Default)]
pub(super) struct SyncLoops(BTreeMap<Place, Syncs>);

#[derive(Clone, Default)]
struct Syncs {
    /// Whether one has begun since the last failure. Replicas that share a snapshot fail together, and count once.
    has_begun: bool,
    failures: u32,
}

impl SyncLoops {
    pub(super) fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        if matches!(record.event, Event::FaultStarted { .. }) || !scene.facts.disturbances.is_quiet() {
            return self.0.clear();
        }
        let Some((place, master)) = scene.node_of(record) else { return };
        let syncs = self.0.entry(place).or_default();
        match record.event {
            Event::FullResync { .. } => syncs.has_begun = true,
            Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, .. } if syncs.has_begun => {
                *syncs = Syncs { has_begun: false, failures: syncs.failures + 1 };
                if syncs.failures == LOOP {
                    let name = scene.place_name(place);
                    let limit = master.settings().client_output_buffer_limit.replica;
                    let backlog = master.settings().repl_backlog_size;
                    let raised = match (1..backlog).contains(&limit.hard) {
                        true => format!(", whose hard limit repl-backlog-size raises to {backlog}"),
                        false => String::new(),
                    };
                    let text = format!(
                        "{name} is in a loop of full syncs: {LOOP} times the writes have exceeded its \
                         client-output-buffer-limit (replica {} {} {}){raised}.",
                        limit.hard, limit.soft, limit.soft_seconds
                    );
                    findings
                        .report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case("sync-loop"));
                }
            }
            _ => {}
        }
    }

    /// Whether a full sync of this master has failed, so that the next ones decide.
    pub(super) fn is_suspected(&self, master: Place) -> bool {
        self.0.get(&master).is_some_and(|syncs| syncs.failures > 0)
    }

    pub(super) fn is_reported(&self, master: Place) -> bool {
        self.0.get(&master).is_some_and(|syncs| syncs.failures >= LOOP)
    }
}
