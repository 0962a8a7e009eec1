//! Who wrote a timeline entry: the key `origin`.

use super::{Entry, Scenario};
use crate::json::Json;
use crate::keys::{KeyValue, object, required};
use crate::migrations::origins_in_old_plan;
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{NAME, ValueKind};

/// Who wrote a timeline entry. A user's expectations always count; those that rcsim drew presume a correct server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// The author of the scenario.
    #[default]
    User,
    /// A nemesis drew it as a fault, an operation or random commands.
    Nemesis,
    /// It is a step of the drill with this name.
    Drill(String),
    /// It is a step of the audit at the end of a drawn scenario.
    Audit,
}

impl Origin {
    /// Whether rcsim generated the entry.
    pub fn is_drawn(&self) -> bool {
        *self != Origin::User
    }
}

impl Scenario {
    /// Whether rcsim has generated all of it. The plans of earlier releases show that only by their drills and audits.
    pub fn is_generated(&self) -> bool {
        self.generated || self.timeline.iter().any(|it| matches!(it.origin, Origin::Drill(_) | Origin::Audit))
    }

    /// Adds the key `origin` to the written entries that need it.
    pub(super) fn write_origins(&self, written: &mut [Json]) {
        // Without the key, a user's entries with such ids would be read back as drawn ones.
        let resembles_old_plan = origins_in_old_plan(&self.timeline).is_some();
        for (json, Entry { origin, .. }) in written.iter_mut().zip(&self.timeline) {
            if let Json::Object(keys) = json
                && (origin.is_drawn() || resembles_old_plan)
            {
                keys.extend(origin.write(&Origin::KIND).map(|json| ("origin".to_owned(), json)));
            }
        }
    }
}

object! {
    /// The origin of a drill's steps.
    struct DrillKeys = "drill" {
        /// The name of the drill.
        drill: String = required("drill", r#""move-slot""#).of(NAME),
    }
}

impl KeyValue for Origin {
    const KIND: ValueKind = ValueKind::Or(
        &ValueKind::Word(&[
            ("user", "the author of the scenario"),
            ("nemesis", "a nemesis"),
            ("audit", "the audit at the end of a drawn scenario"),
        ]),
        &DrillKeys::KIND,
    );

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Origin> {
        match node.text() {
            Some("nemesis") => Some(Origin::Nemesis),
            Some("audit") => Some(Origin::Audit),
            Some(_) => Some(Origin::User),
            None => DrillKeys::read(node, kind, reading).map(|keys| Origin::Drill(keys.drill)),
        }
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        Some(Json::text(match self {
            Origin::User => "user",
            Origin::Nemesis => "nemesis",
            Origin::Audit => "audit",
            Origin::Drill(name) => return DrillKeys { drill: name.clone() }.write(kind),
        }))
    }
}
