//! The invariants that a run did not judge, in words and as JSON.

use rcsim_observe::{InvariantOutcome, Summary, Unjudged, Verdict};
use rcsim_protocol::phrases::{agreeing, enumerated};
use serde_json::{Value, json};

/// Up to this number, the safety invariants of a group are named; more are counted.
const NAMED: usize = 2;

/// The invariants that were not judged for one reason. Those that only lacked time form one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnjudgedGroup<'a> {
    invariants: Vec<&'a Unjudged>,
}

impl UnjudgedGroup<'_> {
    /// The groups of a run, in the order of their first invariants.
    pub fn all_of(run: &Summary) -> Vec<UnjudgedGroup<'_>> {
        let mut groups: Vec<UnjudgedGroup<'_>> = Vec::new();
        for invariant in &run.judgement().unjudged {
            let is_same = |other: &Unjudged| match invariant.missing_ns {
                Some(_) => other.missing_ns.is_some(),
                None => other.reason == invariant.reason,
            };
            match groups.iter_mut().find(|group| is_same(group.invariants[0])) {
                Some(group) => group.invariants.push(invariant),
                None => groups.push(UnjudgedGroup { invariants: vec![invariant] }),
            }
        }
        groups
    }

    /// The invariants by name: `the invariant "no crash" (S21) and recovery (L1-L3, L5)`.
    pub fn subject(&self) -> String {
        self.names(true)
    }

    /// The same, with or without their codes.
    pub(crate) fn names(&self, has_codes: bool) -> String {
        let ids = |invariants: &[&Unjudged]| match has_codes {
            true => format!(" ({})", id_ranges(&mut invariants.iter().map(|it| it.id.as_str()))),
            false => String::new(),
        };
        let named = |it: &&Unjudged| format!("the invariant \"{}\"{}", it.title, ids(&[it]));
        let (liveness, safety) = self.by_kind();
        let mut parts: Vec<String> = match safety.len() {
            0..=NAMED => safety.iter().map(named).collect(),
            count => vec![format!("{count} safety invariants{}", ids(&safety))],
        };
        match liveness.len() {
            0 | 1 => parts.extend(liveness.iter().map(named)),
            _ => parts.push(format!("recovery{}", ids(&liveness))),
        }
        enumerated(&parts, "and")
    }

    /// The reason as a clause: that of the invariant that lacked the most time.
    pub fn reason(&self) -> &str {
        self.invariants.iter().max_by_key(|it| it.missing_ns).map_or("", |it| &it.reason)
    }

    /// `recovery (L1-L3, L5) was not judged, because the run ended 41 s too early`.
    pub fn clause(&self) -> String {
        let (liveness, safety) = self.by_kind();
        let was = agreeing(safety.len() + liveness.len().min(1), "was", "were");
        format!("{} {was} not judged, because {}", self.subject(), self.reason())
    }

    fn by_kind(&self) -> (Vec<&Unjudged>, Vec<&Unjudged>) {
        // S12 is judged when the cluster has recovered, as the liveness invariants are.
        self.invariants.iter().partition(|it| it.id.starts_with('L') || it.id == "S12")
    }
}

/// Lists ids, with a range for three or more in a row: `S4, L1-L3, L5`.
pub fn id_ranges(ids: &mut dyn Iterator<Item = &str>) -> String {
    let mut rows: Vec<Vec<&str>> = Vec::new();
    for id in ids {
        match rows.last_mut() {
            Some(row) if row.last().is_some_and(|last| follows(id, last)) => row.push(id),
            _ => rows.push(vec![id]),
        }
    }
    let text = |row: &Vec<&str>| match row[..] {
        [first, _, .., last] => format!("{first}-{last}"),
        _ => row.join(", "),
    };
    rows.iter().map(text).collect::<Vec<_>>().join(", ")
}

fn follows(id: &str, earlier: &str) -> bool {
    let letters = earlier.trim_end_matches(|letter: char| letter.is_ascii_digit());
    earlier[letters.len()..]
        .parse::<u32>()
        .is_ok_and(|number| id == format!("{letters}{}", u64::from(number) + 1))
}

/// What the user can do to have more judged; `None` if the length of the run is not the obstacle.
pub(crate) fn next_step(run: &Summary) -> Option<String> {
    const STEP: &str = "next: to judge the rest, leave out `\"end\": \"until\"` and `--until`";
    let unjudged = &run.judgement().unjudged;
    // More time is of no use to a run that reached another limit.
    let lacked_time = |it: &Unjudged| it.missing_ns.is_some() && !run.is_aborted;
    (run.verdict != Verdict::Unknown && unjudged.iter().any(lacked_time)).then(|| STEP.to_owned())
}

/// The value of the key `invariants`. One that was violated has a reason too if it was not judged to the end.
pub fn outcomes_json(run: &Summary) -> Value {
    let entry = |(id, outcome): (&str, InvariantOutcome)| {
        let examined = match outcome {
            InvariantOutcome::Held(examined) => Some(crate::json::examined(examined)),
            _ => None,
        };
        let reason = run.judgement().why_unjudged(id);
        json!({ "id": id, "outcome": outcome.name(), "reason": reason, "examined": examined })
    };
    run.invariant_outcomes().into_iter().map(entry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    #[test]
    fn invariants_with_the_same_reason_share_a_clause() {
        for (ids, clauses) in [
            (
                "S4:a S8:b",
                "the invariant \"name\" (S4) was not judged, because a; the invariant \"name\" (S8) was not judged, because b",
            ),
            ("L1:a L2:a L3:a L5:a", "recovery (L1-L3, L5) was not judged, because a"),
            (
                "L1:3000 L2:40200",
                "recovery (L1, L2) was not judged, because the run ended 40200 ms too early",
            ),
            (
                "S10:a L4:a",
                "the invariant \"name\" (S10) and the invariant \"name\" (L4) were not judged, because a",
            ),
            (
                "S1:a S2:a S9:a L9:a L10:a",
                "3 safety invariants (S1, S2, S9) and recovery (L9, L10) were not judged, because a",
            ),
        ] {
            let run = example::with_unjudged(ids);
            let told: Vec<String> = UnjudgedGroup::all_of(&run).iter().map(UnjudgedGroup::clause).collect();
            assert_eq!(told.join("; "), clauses);
        }
    }

    #[test]
    fn a_later_end_is_advised_only_if_time_was_missing() {
        assert_eq!(
            ["L1:5", "L1:a"].map(|ids| next_step(&example::with_unjudged(ids)).is_some()),
            [true, false]
        );
    }

    #[test]
    fn a_range_does_not_span_two_kinds() {
        assert_eq!(
            id_ranges(&mut ["S1", "S2", "L3", "L4", "L5", "expect-1"].into_iter()),
            "S1, S2, L3-L5, expect-1"
        );
    }

    #[test]
    fn json_has_the_outcome_of_each_invariant() {
        let mut run = example::with_unjudged("S3:a L1:b");
        run.findings = example::summary().findings.to_vec();
        assert_eq!(
            outcomes_json(&run),
            json!([
                { "id": "S1", "outcome": "held", "reason": null, "examined": { "count": 1, "of": "events" } },
                { "id": "S3", "outcome": "violated", "reason": "a", "examined": null },
                { "id": "L1", "outcome": "not-judged", "reason": "b", "examined": null },
            ])
        );
    }
}
