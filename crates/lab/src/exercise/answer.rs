//! Compares an answer with its exercise.
//!
//! Both are compared as written JSON, and only known keys are let through. So a key that scenarios gain later is refused
//! until someone allows it here.

use rcsim_protocol::Settings;
use rcsim_scenario::{Exercise, LearnerAction, Scenario, Span, Traffic};
use serde_json::{Value, json};

/// The keys of an answer that do not count, because the lecturer's copy decides them or they do not affect a run.
const IGNORED: [&str; 4] = ["name", "description", "lesson", "seed"];

/// The exercise with the changes of an answer, and the number of actions among them; or why the answer is refused.
pub(super) fn apply(
    exercise: &Scenario,
    rules: &Exercise,
    answer: &Scenario,
) -> Result<(Scenario, usize), String> {
    let (mut own, mut theirs) = (written(exercise), written(answer));
    let settings = theirs["cluster"]["settings"].take();
    let official = |name: &str| Settings::directive(name).map(|it| it.name);
    let is_free = |name: &str| rules.settings.iter().any(|free| official(free) == official(name));
    if let Some(name) = first_difference(&own["cluster"]["settings"].take(), &settings, &is_free) {
        return Err(format!("the exercise does not let you change the setting {name}"));
    }
    let [mut timeline, mut added] = [&mut own, &mut theirs].map(|it| match it["timeline"].take() {
        Value::Array(entries) => entries,
        _ => Vec::new(),
    });
    if let Some(key) = first_difference(&own, &theirs, &|key| IGNORED.contains(&key)) {
        return Err(format!("the exercise does not let you change \"{key}\""));
    }
    for entry in &timeline {
        let same =
            added.iter().position(|other| first_difference(entry, other, &|key| key == "id").is_none());
        added.remove(
            same.ok_or_else(|| {
                format!("the exercise's timeline entry {} is missing or changed", entry["id"])
            })?,
        );
    }
    let count = added.len();
    for entry in added {
        timeline.push(checked(entry, exercise, rules)?);
    }
    if let Some(most) = rules.most_actions.filter(|most| count > *most as usize) {
        return Err(format!("the answer has {count} actions, and the exercise allows {most}"));
    }
    own["timeline"] = timeline.into();
    own["cluster"]["settings"] = if settings.is_null() { json!({}) } else { settings };
    Ok((crate::request::scenario(&own.to_string())?, count))
}

fn written(scenario: &Scenario) -> Value {
    serde_json::from_str(&scenario.to_json()).expect("a scenario is written as JSON")
}

fn keys(object: &Value) -> impl Iterator<Item = &str> {
    object.as_object().into_iter().flatten().map(|(key, _)| key.as_str())
}

fn first_difference(one: &Value, other: &Value, is_free: &dyn Fn(&str) -> bool) -> Option<String> {
    keys(one).chain(keys(other)).find(|key| one[key] != other[key] && !is_free(key)).map(str::to_owned)
}

/// An added entry as it is run. A fault that outlasts the run would prolong it, and so dilute the failed requests.
fn checked(mut entry: Value, exercise: &Scenario, rules: &Exercise) -> Result<Value, String> {
    let id = entry.as_object_mut().and_then(|keys| keys.remove("id")).unwrap_or_default();
    let action = action_of(&entry, &exercise.node_names()).filter(|action| rules.actions.contains(action));
    let [at_ns, length_ns] =
        ["at", "for"].map(|key| Some(entry[key].as_str()?.parse::<Span>().ok()?.as_nanos()));
    let (action, at_ns) =
        action.zip(at_ns).ok_or_else(|| format!("the exercise does not allow the action {id}"))?;
    let left_ns = exercise.until.as_nanos().saturating_sub(at_ns);
    if length_ns.is_none_or(|length_ns| length_ns > left_ns) {
        match action {
            LearnerAction::Drop | LearnerAction::Delay => entry["for"] = format!("{left_ns}ns").into(),
            LearnerAction::Pause | LearnerAction::Partition => {
                return Err(format!(
                    "the action {id} must end by {}; give it a shorter duration",
                    exercise.until
                ));
            }
            LearnerAction::Crash | LearnerAction::Failover => {}
        }
    }
    // With another seed, its message may never be sent.
    entry["must-fire"] = false.into();
    Ok(entry)
}

/// What an entry does, if it is exactly one action of a learner.
fn action_of(entry: &Value, nodes: &[String]) -> Option<LearnerAction> {
    let is_node = |name: &str| nodes.iter().any(|node| node == name);
    let own_keys = Vec::from_iter(keys(entry).filter(|key| !["at", "for", "as", "must-fire"].contains(key)));
    let [key] = own_keys[..] else { return None };
    let value = &entry[key];
    match key {
        "crash" => is_node(value.as_str()?).then_some(LearnerAction::Crash),
        "pause" => is_node(value.as_str()?).then_some(LearnerAction::Pause),
        "partition" => Some(LearnerAction::Partition),
        "network" if value["count"] == 1 => {
            let has_only = |own: &[&str]| {
                keys(value)
                    .all(|key| own.contains(&key) || ["between", "one-way", "count", "skip"].contains(&key))
            };
            let kinds =
                value["messages"].as_array().map_or(std::slice::from_ref(&value["messages"]), Vec::as_slice);
            let is_bus =
                |kind: &Value| matches!(kind.as_str().and_then(Traffic::from_word), Some(Traffic::Bus(_)));
            let is_delay = has_only(&["messages", "latency"]) && kinds.iter().all(is_bus);
            has_only(&["drop"]).then_some(LearnerAction::Drop).or(is_delay.then_some(LearnerAction::Delay))
        }
        "cli" => {
            let words = Vec::from_iter(value.as_str()?.split(' '));
            let (["-h", node, "-p", _, command @ ..] | ["-h", node, command @ ..]) = &words[..] else {
                return None;
            };
            let is_failover =
                matches!(command, ["CLUSTER", "FAILOVER"] | ["CLUSTER", "FAILOVER", "FORCE" | "TAKEOVER"]);
            (is_node(node) && is_failover).then_some(LearnerAction::Failover)
        }
        _ => None,
    }
}
