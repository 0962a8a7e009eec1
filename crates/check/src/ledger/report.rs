//! Reports the lost writes as violations of S10. Those with an allowed cause become exemptions, which are counted.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::{Event, Loss, LossCause, Place, Record};
use rcsim_protocol::key_slot;

use super::trail::Fate;
use super::{DESCRIPTION, WriteLedger};
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

/// The detail of a violation of S10.
pub(crate) struct LostWrite {
    pub(crate) loss: Loss,
    pub(crate) fate: Fate,
    /// The node that acknowledged the first write of the key, and when that was sent, in ns.
    pub(crate) first_write: Option<(Place, u64)>,
    /// The starts of the atomic imports during which the target had too few good replicas.
    pub(crate) unreplicated_imports: Arc<[Arc<Record>]>,
}

impl WriteLedger {
    /// Reports each write that was lost at the last count, at the time when it was found missing.
    pub(crate) fn report(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let fates = self.fates();
        let group = |loss: &Loss| (loss.cause, loss.acknowledged_by, loss.owner);
        let mut counts = BTreeMap::new();
        fates.iter().for_each(|(loss, _)| *counts.entry(group(loss)).or_insert(0_u64) += 1);
        let unreplicated_imports: Arc<[_]> = self.history.unreplicated_imports.as_slice().into();
        for (loss, mut fate) in fates {
            fate.event = fate.event.or_else(|| occasion(&loss, scene).cloned().map(Arc::new));
            if !fate.is_violation() && fate.event.is_none() {
                continue;
            }
            let text = describe(&loss, counts[&group(&loss)]);
            let places = loss.acknowledged_by.into_iter().chain([loss.owner]).collect();
            let first = self.keys.get(&loss.key).and_then(|held| held.first_trail());
            let first_write = first.and_then(|first| Some((first.by?, first.invoked_ns)));
            let (key, now_ns) = (loss.key.as_bytes(), loss.noticed_ns);
            let violation = Violation::new(&DESCRIPTION, places, text).of_key(key).of_slot(key_slot(key));
            let unreplicated_imports = Arc::clone(&unreplicated_imports);
            let violation = violation.with(LostWrite { loss, fate, first_write, unreplicated_imports });
            findings.report(Scene { now_ns, ..scene }, violation);
        }
    }
}

/// The record that stands for a cause without an event of its own: the last fault that can have delayed the write or set
/// a clock, or else the last record before the loss was noticed.
fn occasion<'a>(loss: &Loss, scene: Scene<'a>) -> Option<&'a Record> {
    let until = |at_ns: u64| scene.facts.journal.since(0).skip_while(move |it| it.at_ns > at_ns);
    let is_fault = |it: &&Record| matches!(it.event, Event::FaultStarted { .. });
    let fault = match loss.cause {
        LossCause::LateWrite => until(loss.acknowledged_ns).find(is_fault),
        LossCause::ExpiredEarly => {
            let jump = until(loss.noticed_ns).find(|it| matches!(it.event, Event::ClockJumped { .. }));
            jump.or_else(|| until(loss.noticed_ns).find(is_fault))
        }
        _ => return None,
    };
    fault.or_else(|| until(loss.noticed_ns).next())
}

/// The text of a finding. `count` writes have the same cause and the same nodes.
fn describe(loss: &Loss, count: u64) -> String {
    let part = match loss.cause {
        LossCause::ManualFailover => "S10b",
        LossCause::CleanMigration => "S10c",
        _ => "S10a",
    };
    let (why, Loss { command, key, value, .. }) = (loss.cause.sentence(), loss);
    let waited =
        loss.replicas.filter(|count| *count > 0).map(|count| format!(", for which WAIT returned {count}"));
    let waited = waited.unwrap_or_default();
    format!(
        "{count} acknowledged writes are lost: {why} ({part}); the first is {command} {key} = {value}{waited}"
    )
}
