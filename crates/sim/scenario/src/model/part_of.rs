//! The entry that a timeline entry is a step of: the key `part-of`.

pub use rcsim_observe::{PartOf, StepKind};

use super::Scenario;
use crate::json::Json;
use crate::keys::{KeyValue, object, required};
use crate::migrations::parts_in_old_plan;
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{NAME, ValueKind};

const NOTHING: &str = "nothing";
/// In the order of [`StepKind`].
const STEPS: [(&str, &str); 3] = [
    ("restart", "the restart that `for` stands for on `crash`, `power-off` or `stop`"),
    ("rollout", "a step of a rollout"),
    ("removal", "a step of an order that removes nodes from a served cluster"),
];

/// The value of the key, which can also say that the entry is part of nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StatedPart(pub(crate) Option<PartOf>);

impl Scenario {
    /// Keeps entries whose ids only look like those of steps from being read back as a plan of an earlier release.
    pub(super) fn write_absence_of_parts(&self, written: &mut [Json]) {
        if self.timeline.iter().all(|entry| entry.part_of.is_none())
            && let Some(index) = parts_in_old_plan(self).iter().position(Option::is_some)
            && let Some(Json::Object(keys)) = written.get_mut(index)
        {
            keys.push(("part-of".to_owned(), Json::text(NOTHING)));
        }
    }
}

object! {
    /// The entry that another one is a step of.
    struct PartKeys = "part" {
        /// The id of that entry.
        entry: String = required("entry", r#""crash-1""#).of(NAME),
        /// What the step does for it.
        step: StepKind = required("step", r#""restart""#),
    }
}

impl KeyValue for StepKind {
    const KIND: ValueKind = ValueKind::Word(&STEPS);

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<StepKind> {
        let mut all = [StepKind::Restart, StepKind::Rollout, StepKind::Removal].into_iter();
        all.find(|step| node.text() == Some(STEPS[*step as usize].0))
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::text(STEPS[*self as usize].0))
    }
}

impl KeyValue for StatedPart {
    const KIND: ValueKind =
        ValueKind::Or(&ValueKind::Word(&[(NOTHING, "it is no step, whatever its id")]), &PartKeys::KIND);

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<StatedPart> {
        if node.text().is_some() {
            return Some(StatedPart(None));
        }
        let keys = PartKeys::read(node, kind, reading)?;
        Some(StatedPart(Some(PartOf { parent: keys.entry, step: keys.step })))
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        match &self.0 {
            Some(part) => PartKeys { entry: part.parent.clone(), step: part.step }.write(kind),
            None => Some(Json::text(NOTHING)),
        }
    }
}
