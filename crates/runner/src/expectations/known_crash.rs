//! Finds the drawn expectations that a known crash of a server has made meaningless.
//!
//! A drill or an audit knows its result only if no server dies unplanned. Users' own expectations always count.

use super::RunEnd;

/// The invariant that a crash violates.
const NO_CRASH: &str = "S21";

/// The reason why an expectation of this entry, which was due at `at_ns`, need not hold; `None` if it must.
pub(super) fn before(id: &str, at_ns: u64, end: &RunEnd<'_>) -> Option<String> {
    let mut crashes = end.findings.iter().filter(|it| it.id == NO_CRASH && it.at_ns <= at_ns);
    let weakness =
        end.world.scenario().origin_of(id).is_drawn().then(|| crashes.find_map(|it| it.known_as))??;
    Some(format!("a server had crashed because of the known weakness W-{weakness}"))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Verdict;

    use crate::Options;

    /// The verdict if n1 crashes at 200 ms (X-30) or is killed then, and an entry expects a reply that never comes.
    fn verdict(is_known: bool, origin: &str, at: &str) -> Verdict {
        let end = match is_known {
            true => {
                r#""command": { "node": "n1", "argv": ["session:a", "MULTI", "CLUSTER SETSLOT 0 STABLE", "EXEC"] }"#
            }
            false => r#""crash": "n1""#,
        };
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "version": "valkey-9.1" }}, "until": "400ms", "timeline": [
                {{ "at": "200ms", {end} }},
                {{ "origin": "{origin}", "at": "{at}", "command": {{ "node": "n1", "argv": ["PING"] }}, "reply": "a",
                   "must-fire": false }},
                {{ "origin": "{origin}", "at": "{at}", "check": [{{ "role": {{ "node": "n1", "is": "replica" }} }}] }} ] }}"#
        );
        let scenario = rcsim_scenario::parse(&text, "x.json", &crate::vocabulary());
        let run = crate::run(&scenario.unwrap_or_else(|errors| panic!("{errors}")), &Options::seeded(1));
        let is_judged = run.verdict != Verdict::Passed;
        assert!(
            run.expectations.iter().all(|it| it.held == is_judged.then_some(false)),
            "{:?}",
            run.expectations
        );
        run.verdict
    }

    #[test]
    fn a_known_crash_spoils_only_drawn_expectations_that_come_after_it() {
        assert_eq!(verdict(true, "nemesis", "300ms"), Verdict::Passed);
        assert_eq!(verdict(true, "nemesis", "100ms"), Verdict::Violated);
        assert_eq!(verdict(true, "user", "300ms"), Verdict::Violated);
        assert_eq!(verdict(false, "nemesis", "300ms"), Verdict::Violated);
    }
}
