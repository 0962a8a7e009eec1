//! A learner's actions and settings, and whether an exercise allows them.
//!
//! Scenarios are compared as written JSON, and only known keys are let through. So a key that scenarios gain later is
//! refused until someone allows it here.

use rcsim_protocol::Settings;
use rcsim_protocol::phrases::enumerated;
use rcsim_scenario::{Exercise, LearnerAction, Pacing, Scenario, Span, Traffic};
use serde_json::{Map, Value};

/// The keys of a copy that do not count, because the lecturer's copy decides them or they do not affect a run.
const IGNORED: [&str; 6] = ["name", "description", "lesson", "seed", "exercise", "expect"];

/// The keys of a timeline entry that say when and how, not what.
const DETAILS: [&str; 4] = ["at", "for", "as", "mode"];

/// What a learner has changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Changes {
    /// `null` stands for the server's default.
    settings: Map<String, Value>,
    /// Timeline entries.
    actions: Vec<Value>,
}

impl Changes {
    /// Either part may be `null`.
    pub(super) fn read(settings: &Value, actions: &Value) -> Result<Changes, String> {
        let settings = settings.as_object().cloned().or_else(|| settings.is_null().then(Map::new));
        let actions = actions.as_array().cloned().or_else(|| actions.is_null().then(Vec::new));
        let actions = actions.filter(|all| all.iter().all(Value::is_object));
        Ok(Changes {
            settings: settings.ok_or(r#"its "settings" must be an object"#)?,
            actions: actions.ok_or(r#"its "actions" must be a list of timeline entries"#)?,
        })
    }

    /// The changes in a copy of an exercise, each in its one written form; or what else differs.
    pub(super) fn between(exercise: &Scenario, copy: &Scenario) -> Result<Changes, String> {
        let mut own = written(exercise);
        // A copy that an earlier release has saved keeps the pacing of that time. The answer runs with the exercise's.
        let mut copy = copy.clone();
        for (client, original) in copy.clients.iter_mut().zip(&exercise.clients) {
            if (client.pacing, original.pacing) == (Pacing::Paced, Pacing::Steady) {
                client.pacing = original.pacing;
            }
        }
        // Such a copy also has no version, or the one that was the default then.
        let has_old_default =
            exercise.cluster.assumes_version() && copy.cluster.version == rcsim_protocol::version::BASELINE;
        if has_old_default || copy.cluster.assumes_version() {
            copy.cluster.version = exercise.cluster.version;
            copy.cluster.assumed_version = exercise.cluster.assumed_version;
        }
        let mut theirs = written(&copy);
        let [old, new] = [&mut own, &mut theirs].map(|it| it["cluster"]["settings"].take());
        let changed = keys(&old).chain(keys(&new)).filter(|name| old[name] != new[name]);
        let settings = changed.map(|name| (name.to_owned(), new[name].clone())).collect();
        let [timeline, mut actions] = [&mut own, &mut theirs].map(take_timeline);
        if let Some(key) = first_difference(&own, &theirs, &|key| IGNORED.contains(&key)) {
            return Err(format!("the exercise does not let you change \"{key}\""));
        }
        for entry in &timeline {
            let same =
                actions.iter().position(|other| first_difference(entry, other, &|key| key == "id").is_none());
            let missing = || format!("the exercise's timeline entry {} is missing or changed", entry["id"]);
            actions.remove(same.ok_or_else(missing)?);
        }
        for entry in actions.iter_mut().filter_map(Value::as_object_mut) {
            entry.retain(|key, _| key != "id" && key != "must-fire");
        }
        Ok(Changes { settings, actions })
    }

    pub(super) fn action_count(&self) -> usize {
        self.actions.len()
    }

    pub(super) fn set(&mut self, name: &str, value: Value) {
        self.settings.retain(|other, _| !is_same_setting(name, other));
        self.settings.insert(name.to_owned(), value);
    }

    /// These changes, followed by later ones.
    pub(super) fn then(mut self, later: Changes) -> Changes {
        later.settings.into_iter().for_each(|(name, value)| self.set(&name, value));
        self.actions.extend(later.actions);
        self
    }

    /// The exercise with these changes, allowed or not.
    pub(super) fn added_to(mut self, exercise: &Scenario) -> Result<Scenario, String> {
        // With another seed, a message may never be sent.
        self.actions.iter_mut().for_each(|entry| entry["must-fire"] = false.into());
        let mut scenario = written(exercise);
        let mut all = Changes::read(&scenario["cluster"]["settings"], &scenario["timeline"])?.then(self);
        all.settings.retain(|_, value| !value.is_null());
        scenario["cluster"]["settings"] = all.settings.into();
        scenario["timeline"] = all.actions.into();
        super::answer::scenario(&scenario.to_string())
    }

    /// The result of [`Changes::between`] as it is run, or the first change of a kind that is not allowed.
    pub(super) fn checked(self, exercise: &Scenario, rules: &Exercise) -> Result<Changes, String> {
        let is_free = |name: &str| rules.settings.iter().any(|free| is_same_setting(free, name));
        if let Some(name) = self.settings.keys().find(|name| !is_free(name)) {
            return Err(format!("the exercise does not let you change the setting {name}"));
        }
        let actions = self.actions.into_iter().map(|entry| checked(entry, exercise, rules));
        Ok(Changes { settings: self.settings, actions: actions.collect::<Result<_, _>>()? })
    }

    /// Adds them to a plan of the page.
    pub(super) fn write_into(self, plan: &mut Value) {
        plan["acts"] = self.actions.into();
        if !self.settings.is_empty() {
            plan["settings"] = self.settings.into();
        }
    }
}

fn is_same_setting(one: &str, other: &str) -> bool {
    let official = |name: &str| Settings::directive(name).map(|it| it.name);
    one == other || (official(one).is_some() && official(one) == official(other))
}

fn take_timeline(scenario: &mut Value) -> Vec<Value> {
    match scenario["timeline"].take() {
        Value::Array(entries) => entries,
        _ => Vec::new(),
    }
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
    let action = action_of(&entry, &exercise.node_names()).filter(|action| rules.actions.contains(action));
    let [at_ns, length_ns] =
        ["at", "for"].map(|key| Some(entry[key].as_str()?.parse::<Span>().ok()?.as_nanos()));
    let (action, at_ns) = action.zip(at_ns).ok_or_else(|| refusal(&entry, rules))?;
    let left_ns = exercise.until.as_nanos().saturating_sub(at_ns);
    if length_ns.is_none_or(|length_ns| length_ns > left_ns) {
        match action {
            LearnerAction::Crash | LearnerAction::Failover => {}
            LearnerAction::Pause | LearnerAction::Partition if length_ns.is_some() => {
                let what = action.word();
                let end = exercise.until;
                return Err(format!("the {what} must end by {end}; give it a shorter duration"));
            }
            _ => entry["for"] = format!("{left_ns}ns").into(),
        }
    }
    Ok(entry)
}

/// Names an entry that is not allowed, and the actions that are.
fn refusal(entry: &Value, rules: &Exercise) -> String {
    let what = Vec::from_iter(keys(entry).filter(|key| !DETAILS.contains(key))).join(", ");
    let when = entry["at"].as_str().map(|at| format!(" at {at}")).unwrap_or_default();
    let allowed = Vec::from_iter(rules.actions.iter().map(|action| action.word().to_owned()));
    let allowed = if allowed.is_empty() {
        "changes of settings".to_owned()
    } else {
        format!("single actions of the kind {}, each at a fixed time", enumerated(&allowed, "or"))
    };
    format!("the exercise does not allow the action \"{what}\"{when}; it allows only {allowed}")
}

/// What an entry does, if it is exactly one action of a learner.
fn action_of(entry: &Value, nodes: &[String]) -> Option<LearnerAction> {
    let is_node = |name: &str| nodes.iter().any(|node| node == name);
    let own_keys = Vec::from_iter(keys(entry).filter(|key| !DETAILS.contains(key)));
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
        "failover" => is_node(value.as_str()?).then_some(LearnerAction::Failover),
        "command" => {
            let words = value["argv"].as_array()?.iter().map(Value::as_str).collect::<Option<Vec<_>>>()?;
            (is_node(value["node"].as_str()?) && is_failover(&words)).then_some(LearnerAction::Failover)
        }
        "cli" => {
            let words = Vec::from_iter(value.as_str()?.split_whitespace());
            let mut node = None;
            let mut command = &words[..];
            loop {
                match command {
                    ["-h", host, rest @ ..] => (node, command) = (Some(*host), rest),
                    ["-p", _, rest @ ..] | ["redis-cli" | "valkey-cli" | "-c", rest @ ..] => command = rest,
                    _ => return (is_node(node?) && is_failover(command)).then_some(LearnerAction::Failover),
                }
            }
        }
        _ => None,
    }
}

fn is_failover(command: &[&str]) -> bool {
    let command = command.join(" ").to_ascii_uppercase();
    ["CLUSTER FAILOVER", "CLUSTER FAILOVER FORCE", "CLUSTER FAILOVER TAKEOVER"].contains(&command.as_str())
}
