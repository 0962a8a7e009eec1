//! The goals of an exercise in the words of the course, for learners who have never seen the names of events.

use rcsim_scenario::{Count, EventFilter, Expectation};

/// An event, its reason, and what its node does. `{}` is the node that it is about.
const EVENTS: &[(&str, Option<&str>, &str)] = &[
    ("node-added", None, "learns of {}"),
    ("pfail", None, "suspects {} (PFAIL)"),
    ("pfail-cleared", None, "stops suspecting {}"),
    ("failure-report", None, "hears a master report that {} does not answer"),
    ("fail", None, "declares {} failed (FAIL)"),
    ("fail-received", None, "is told that {} has failed (FAIL)"),
    ("fail-cleared", None, "clears the FAIL flag of {}"),
    ("state-ok", None, "reports the cluster as up"),
    ("state-fail", None, "reports the cluster as down"),
    ("election-started", None, "asks for votes"),
    ("vote-granted", None, "votes for {}"),
    ("vote-denied", None, "refuses to vote for {}"),
    ("vote-received", None, "gets a vote"),
    ("vote-received", None, "gets a vote from {}"),
    ("election-won", None, "wins an election"),
    ("promoted", None, "takes over as master"),
    ("promoted", None, "takes over from {}"),
    ("promoted", Some("election"), "is elected to replace {}"),
    ("promoted", Some("manual-failover"), "replaces {} in a manual failover"),
    ("promoted", Some("takeover"), "replaces {} without an election"),
    ("reconfigured", None, "starts to replicate {}"),
    ("manual-failover-caught-up", None, "catches up with its master in a planned failover"),
    ("full-resync", None, "sends all its data to a replica"),
];

/// The goal as a sentence; `None` if there is no plainer one than that of a report.
pub(super) fn of(goal: &Expectation) -> Option<String> {
    if let Expectation::Availability { at_least, client } = goal {
        let whose = client.as_ref().map(|name| format!(" of {name}")).unwrap_or_default();
        return Some(format!(
            "at least {} in {} requests{whose} are served",
            at_least.numerator, at_least.denominator
        ));
    }
    let (event, count) = goal.events()?;
    let deed = deed(&event)?;
    let node = event.node.as_ref().map(ToString::to_string);
    if count == Count::NONE {
        return Some(node.map_or_else(|| format!("no node {deed}"), |node| format!("{node} never {deed}")));
    }
    let times = |count| if count == 1 { "once".to_owned() } else { format!("{count} times") };
    let often = match (count.at_least, count.at_most) {
        (1, None) => String::new(),
        (least, None) => format!(", at least {} in all", times(least)),
        (0, Some(most)) => format!(", at most {} in all", times(most)),
        (least, Some(most)) if least == most => format!(", exactly {} in all", times(most)),
        (least, Some(most)) => format!(", {least} to {most} times in all"),
    };
    Some(format!("{} {deed}{often}", node.as_deref().unwrap_or("a node")))
}

fn deed(event: &EventFilter) -> Option<String> {
    let (.., words) = EVENTS.iter().find(|(name, reason, words)| {
        *name == event.name
            && *reason == event.reason.as_deref()
            && (event.about.is_none() || words.contains("{}"))
    })?;
    Some(words.replace("{}", &event.about.as_ref().map_or("another node".to_owned(), ToString::to_string)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn said(goal: &Value) -> Option<String> {
        let scenario = crate::request::scenario(&json!({ "name": "x", "expect": [goal] }).to_string());
        of(&scenario.expect("it is valid").expect[0])
    }

    #[test]
    fn a_sentence_has_every_condition_of_its_goal() {
        for (goal, words) in [
            (json!({ "never": "promoted" }), Some("no node takes over as master")),
            (
                json!({ "never": "promoted", "node": "n4", "about": "n1" }),
                Some("n4 never takes over from n1"),
            ),
            (
                json!({ "event": "vote-received", "count": 2 }),
                Some("a node gets a vote, exactly 2 times in all"),
            ),
            (json!({ "event": "promoted", "reason": "reset" }), None),
        ] {
            assert_eq!(said(&goal).as_deref(), words);
        }
        for (name, reason, _) in EVENTS {
            let goal = reason.map_or(json!({ "event": name }), |it| json!({ "event": name, "reason": it }));
            assert!(said(&goal).is_some(), "{goal}");
        }
    }
}
