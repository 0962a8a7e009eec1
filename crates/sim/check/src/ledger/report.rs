//! Reports the lost writes as violations of S10. Those with an allowed cause become exemptions, which are counted.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::{Loss, LossCause, Record};
use rcsim_protocol::key_slot;
use rcsim_protocol::phrases::agreeing;

use super::key_writes::FirstWrite;
use super::trail::Fate;
use super::{DESCRIPTION, WriteLedger};
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

/// The detail of a violation of S10.
pub(crate) struct LostWrite {
    pub(crate) loss: Loss,
    pub(crate) fate: Fate,
    /// The first write of the same key, which tells where the key came from.
    pub(crate) first_write: Option<FirstWrite>,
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
        for (loss, fate) in fates {
            let text = describe(&loss, counts[&group(&loss)]);
            let places = loss.acknowledged_by.into_iter().chain([loss.owner]).collect();
            let first_write = self.keys.get(&loss.key).and_then(|held| held.first_write());
            let key = loss.key.as_bytes();
            let now_ns = loss.noticed_ns;
            let violation = Violation::new(&DESCRIPTION, places, text).of_key(key).of_slot(key_slot(key));
            let violation = violation.in_case(case(&loss));
            let unreplicated_imports = Arc::clone(&unreplicated_imports);
            let violation = violation.with(LostWrite { loss, fate, first_write, unreplicated_imports });
            findings.report(Scene { now_ns, ..scene }, violation);
        }
    }
}

/// The text of a finding. `count` writes have the same cause and the same nodes.
fn describe(loss: &Loss, count: u64) -> String {
    let part = match loss.cause {
        LossCause::ManualFailover => "S10b",
        LossCause::CleanMigration => "S10c",
        LossCause::UnkeptFsync => "S10d",
        _ => "S10a",
    };
    let why = loss.cause.sentence();
    let Loss { command, key, value, .. } = loss;
    let waited =
        loss.replicas.filter(|count| *count > 0).map(|count| format!(", for which WAIT returned {count}"));
    let waited = waited.unwrap_or_default();
    let writes_are = agreeing(count as usize, "write is", "writes are");
    let first = agreeing(count as usize, "it", "the first");
    format!(
        "{count} acknowledged {writes_are} lost: {why} ({part}); {first} is {command} {key} = {value}{waited}"
    )
}

fn case(loss: &Loss) -> String {
    let cause = match loss.cause {
        LossCause::ManualFailover => {
            "the write is missing after a manual failover, which must never lose data"
        }
        LossCause::CleanMigration => {
            "the write is missing after an undisturbed slot migration, which must never lose data"
        }
        LossCause::Unknown => "no fault, setting or command in this run explains the loss",
        allowed => allowed.word(),
    };
    let waited = if loss.replicas > Some(0) { ", for which WAIT returned #" } else { "" };
    let Loss { command, key, value, .. } = loss;
    format!("# acknowledged writes are lost: {cause} (#); the first is {command} {key} = {value}{waited}")
}
