//! When a run ends: the key `end`.

use super::Scenario;
use crate::keys::words;

words! {
    /// When a run ends.
    RunEnd {
        /// when every invariant and every deadline has been judged, but not before `until`
        Judged = "judged",
        /// at `until`, even if the cluster still has time to recover, unless a fault is still active
        Until = "until",
        /// like `judged`, but the clients stop soon after the last timeline entry if that is before `until`
        Timeline = "timeline",
    }
}

impl Scenario {
    /// When the run ends.
    pub fn end(&self) -> RunEnd {
        self.end.unwrap_or_else(|| self.usual_end())
    }

    /// Sets when the run ends. The usual end is not stored, so that equal scenarios are equal values.
    pub fn set_end(&mut self, end: RunEnd) {
        self.end = (end != self.usual_end()).then_some(end);
    }

    /// The goals of an exercise are about the time that its learner sees, such as to prevent a failover for 15 s.
    fn usual_end(&self) -> RunEnd {
        if self.exercise.is_some() { RunEnd::Until } else { RunEnd::Judged }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Vocabulary, parse};

    #[test]
    fn a_run_is_judged_unless_it_asks_for_another_end_and_that_survives_writing() {
        let exercise = r#""exercise": { "settings": ["cluster-node-timeout"] }"#;
        for (keys, end) in [
            (r#""seed": 1"#, RunEnd::Judged),
            (r#""until": "30s""#, RunEnd::Judged),
            (r#""until": "30s", "end": "judged""#, RunEnd::Judged),
            (r#""end": "until""#, RunEnd::Until),
            (r#""end": "timeline""#, RunEnd::Timeline),
            (exercise, RunEnd::Until),
            (&format!(r#"{exercise}, "end": "judged""#), RunEnd::Judged),
        ] {
            let read = |text: &str| parse(text, "x.json", &Vocabulary::default()).expect("it is valid");
            let scenario = read(&format!(r#"{{ "name": "x", {keys} }}"#));
            assert_eq!(scenario.end(), end, "{keys}");
            assert_eq!(read(&scenario.to_json()), scenario, "{keys}");
        }
    }
}
