//! When a run ends: the key `end`.

use super::{Scenario, Span};
use crate::json::Json;
use crate::keys::words;
use crate::source::TreeNode;

const KEY: &str = "end";

/// The default of `until`.
const DEFAULT_UNTIL: Span = Span::from_secs(60);

words! {
    /// When a run ends.
    RunEnd {
        /// at `until`, even if the cluster still has time to recover, unless a fault is still active
        Until = "until",
        /// when every invariant has been judged, but not before `until`
        Judged = "judged",
        /// like `judged`, but the clients and the expectations end soon after the last timeline entry if that is before `until`
        Timeline = "timeline",
    }
}

impl Scenario {
    /// When the run ends. Unless the scenario says otherwise, it continues until every invariant has been judged if it has
    /// a nemesis or the default `until`.
    pub fn end(&self) -> RunEnd {
        self.end.unwrap_or_else(|| self.usual_end())
    }

    /// Sets when the run ends. Later changes of `until` and of the nemesis keep that.
    pub fn set_end(&mut self, end: RunEnd) {
        self.end = Some(end);
    }

    fn usual_end(&self) -> RunEnd {
        if self.nemesis.is_some() || self.until == DEFAULT_UNTIL { RunEnd::Judged } else { RunEnd::Until }
    }

    /// A scenario that gives `until` ends there, even if that is the default time. An end that is the usual one is dropped,
    /// so that equal scenarios are equal values.
    pub(crate) fn complete_end(&mut self, root: &TreeNode) {
        let has_fixed_end = root.get("until").is_some() && self.nemesis.is_none();
        let end = self.end.or(has_fixed_end.then_some(RunEnd::Until));
        self.end = end.filter(|end| *end != self.usual_end());
    }

    /// Leaves the written key `end` out, or replaces it, where [`Scenario::complete_end`] finds the same end without it.
    pub(super) fn write_end(&self, keys: &mut Vec<(String, Json)>) {
        let Some(index) = keys.iter().position(|(key, _)| key == KEY) else { return };
        if self.end() == self.usual_end() {
            keys.remove(index);
        } else if self.end() == RunEnd::Until && self.nemesis.is_none() {
            keys[index] = ("until".to_owned(), Json::text(self.until));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Vocabulary, parse};

    #[test]
    fn the_end_follows_from_until_and_the_nemesis_and_survives_writing() {
        let nemesis = r#""nemesis": { "faults": { "crash": 1 } }"#;
        for (keys, end) in [
            (r#""seed": 1"#, RunEnd::Judged),
            (r#""until": "60s""#, RunEnd::Until),
            (r#""until": "30s""#, RunEnd::Until),
            (r#""until": "30s", "end": "judged""#, RunEnd::Judged),
            (r#""end": "until""#, RunEnd::Until),
            (r#""end": "timeline""#, RunEnd::Timeline),
            (&format!(r#"{nemesis}, "until": "30s""#), RunEnd::Judged),
            (&format!(r#"{nemesis}, "end": "until""#), RunEnd::Until),
        ] {
            let read = |text: &str| parse(text, "x.json", &Vocabulary::default()).expect("it is valid");
            let scenario = read(&format!(r#"{{ "name": "x", {keys} }}"#));
            assert_eq!(scenario.end(), end, "{keys}");
            assert_eq!(read(&scenario.to_json()), scenario, "{keys}");
        }
        assert_eq!(Scenario::named("x").until, DEFAULT_UNTIL);
    }
}
