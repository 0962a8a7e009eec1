//! Draws valid scenarios by walking the JSON Schema, so a new key is drawn without a change here.
//!
//! The schema gives keys, types and words. `shape.rs` gives frequencies and sizes, and `Generator::special` the values
//! that refer to other parts of the scenario. A part that the parser still refuses is removed.

use std::sync::LazyLock;

use rcsim_engine::{Stream, Streams};
use rcsim_observe::EventKind;
use rcsim_scenario::{Scenario, Severity};
use serde_json::{Map, Value, json};

use super::layout::Layout;
use super::{commands, settings, shape};

/// The definitions of the schema, by name.
pub(super) static DEFINITIONS: LazyLock<Value> = LazyLock::new(|| rcsim_scenario::schema()["$defs"].take());

/// Events that small runs often have, so that triggers fire.
const COMMON_EVENTS: &[&str] =
    &["pfail", "fail", "election-started", "vote-sent", "promoted", "program-asked"];

/// A valid scenario, with the JSON that it was read from.
pub(super) struct Drawn {
    pub(super) json: Value,
    pub(super) scenario: Scenario,
}

/// The scenario of this seed.
pub(super) fn draw(seed: u64) -> Drawn {
    let mut random = Random(Streams::new(seed).stream("drawn-scenario", &[]));
    let layout = Layout::draw(&mut random);
    let mut generator = Generator { random, layout, span_us: (1_000, 1_000_000), entries: 0, event: None };
    let mut json = generator.definition("scenario");
    json["name"] = json!(format!("drawn scenario {seed}"));
    generator.layout.complete(&mut json, &mut generator.random);
    loop {
        let (scenario, diagnostics) =
            rcsim_scenario::check(&json.to_string(), "drawn", &rcsim_runner::vocabulary(), &[]);
        if let Some(scenario) = scenario {
            return Drawn { json, scenario };
        }
        let error =
            diagnostics.iter().find(|it| it.severity == Severity::Error).expect("a refusal has an error");
        assert!(remove(&mut json, &error.pointer), "seed {seed}: {} in {json}", error.message);
    }
}

/// Removes the value at a JSON pointer, or its nearest ancestor that exists. Returns false at the root.
fn remove(json: &mut Value, pointer: &str) -> bool {
    let Some((parent, last)) = pointer.rsplit_once('/') else { return false };
    let removed = match (json.pointer_mut(parent), last.parse::<usize>()) {
        (Some(Value::Object(object)), _) => object.shift_remove(last),
        (Some(Value::Array(list)), Ok(index)) if index < list.len() => Some(list.remove(index)),
        _ => None,
    };
    removed.is_some() || remove(json, parent)
}

/// The random choices for one scenario.
pub(super) struct Random(Stream);

impl Random {
    pub(super) fn percent(&mut self, percent: u32) -> bool {
        self.0.chance(percent, 100)
    }

    /// Both ends are included.
    pub(super) fn between(&mut self, low: u64, high: u64) -> u64 {
        self.0.between(low, high)
    }

    pub(super) fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        self.0.pick(items).expect("the list is not empty").clone()
    }
}

struct Generator {
    random: Random,
    layout: Layout,
    /// The range of durations inside the present key, in µs.
    span_us: (u64, u64),
    /// The number of timeline entries so far, including the present one.
    entries: u64,
    /// The event of the present object; its `reason` must fit.
    event: Option<EventKind>,
}

impl Generator {
    fn value(&mut self, owner: &str, schema: &Value) -> Value {
        if let Some(reference) = schema["$ref"].as_str() {
            return self.definition(reference.trim_start_matches("#/$defs/"));
        }
        if schema["properties"].is_object() {
            return self.object(owner, schema);
        }
        // The word `everything` would replace the whole scenario with one of the other generator.
        if owner == "nemesis" && schema["anyOf"][1]["$ref"] == "#/$defs/nemesis-faults" {
            return self.definition("nemesis-faults");
        }
        if let Some(choices) = schema["oneOf"].as_array().or(schema["anyOf"].as_array()) {
            let choice = self.random.pick(&choices.iter().collect::<Vec<_>>());
            return self.value(owner, choice);
        }
        match (schema["enum"].as_array(), schema["type"].as_str()) {
            (Some(words), _) => self.random.pick(words),
            (_, Some("boolean")) => json!(self.random.percent(50)),
            (_, Some("integer")) => {
                json!(schema["minimum"].as_u64().unwrap_or(0) + self.random.between(0, 3))
            }
            (_, Some("array")) => self.list(owner, schema),
            (_, Some(_)) => schema["examples"].get(0).cloned().unwrap_or(json!("text")),
            (_, None) => schema["const"].clone(),
        }
    }

    fn list(&mut self, owner: &str, schema: &Value) -> Value {
        if schema["maxItems"] == 2 && schema["items"]["$ref"] == "#/$defs/duration" {
            let one = self.micros();
            let other = self.micros();
            return json!([duration(one.min(other)), duration(one.max(other))]);
        }
        let least = schema["minItems"].as_u64().unwrap_or(0).max(1);
        let length = schema["maxItems"].as_u64().unwrap_or_else(|| self.random.between(least, least + 1));
        (0..length).map(|_| self.value(owner, &schema["items"])).collect()
    }

    fn definition(&mut self, name: &str) -> Value {
        match name {
            "duration" => duration(self.micros()),
            "step" => {
                json!(format!("{}{}ms", self.random.pick(&["+", "-"]), self.random.pick(shape::STEPS_MS)))
            }
            "drift" => json!(self.random.pick(shape::DRIFTS)),
            "ratio" => json!(self.random.pick(&["0/1", "10%", "1/2", "90%", "1/1"])),
            "rate" => json!(self.random.pick(&["30/min", "1/s", "3/s", "5/s", "10/s", "20/s"])),
            "bandwidth" => json!(self.random.pick(&["100kB/s", "1MB/s", "100MiB/s"])),
            "seed" => json!(self.random.between(1, 1_000_000)),
            "name" => json!(self.layout.node(&mut self.random)),
            "target" => json!(self.layout.target(&mut self.random)),
            "slots" => json!(self.random.pick(&["0", "0-100", "5000-6000,16383"])),
            "fault" => json!(self.random.pick(&["step-1", "end-of:step-1"])),
            "event" => self.event(),
            "reason" => {
                let reasons = self.event.map(EventKind::reasons).filter(|reasons| !reasons.is_empty());
                json!(self.random.pick(reasons.unwrap_or(&["data-age"])))
            }
            "settings" => settings::draw(&mut self.random, 2),
            "timeline-entry" => self.entry(),
            _ => self.value(name, &DEFINITIONS[name]),
        }
    }

    fn event(&mut self) -> Value {
        let names = if self.random.percent(70) { COMMON_EVENTS } else { rcsim_observe::event_names() };
        let name = self.random.pick(names);
        self.event = EventKind::named(name);
        json!(name)
    }

    fn entry(&mut self) -> Value {
        self.entries += 1;
        let variants = DEFINITIONS["timeline-entry"]["oneOf"].as_array().expect("entries are a union");
        let weighted = variants.iter().flat_map(|variant| {
            std::iter::repeat_n(variant, shape::action_weight(variant["required"][0].as_str().unwrap_or("")))
        });
        let variant = self.random.pick(&weighted.collect::<Vec<_>>());
        self.object("timeline-entry", variant)
    }

    fn object(&mut self, owner: &str, schema: &Value) -> Value {
        let alternatives = |rule: &str| -> Vec<&Value> {
            schema[rule].as_array().into_iter().flatten().map(|it| &it["required"][0]).collect()
        };
        let exactly_one = alternatives("oneOf");
        let at_least_one = alternatives("anyOf");
        let mut required: Vec<&Value> = schema["required"].as_array().into_iter().flatten().collect();
        for keys in [&exactly_one, &at_least_one].into_iter().filter(|keys| !keys.is_empty()) {
            required.push(if self.random.percent(50) { keys[0] } else { self.random.pick(keys) });
        }
        let mut object = Map::new();
        for (key, property) in schema["properties"].as_object().expect("an object has properties") {
            if matches!((owner, key.as_str()), ("scenario", "data") | ("cluster", "redis-conf")) {
                continue;
            }
            let is_in = |keys: &[&Value]| keys.iter().any(|it| *it == key);
            let needs = schema["dependentRequired"][key][0].as_str();
            let is_allowed = !is_in(&exactly_one) && needs.is_none_or(|other| object.contains_key(other));
            if is_in(&required) || (is_allowed && self.random.percent(shape::frequency(owner, key))) {
                self.span_us = shape::span_us(owner, key).unwrap_or(self.span_us);
                let value = self.special(owner, key, property).unwrap_or_else(|| self.value(owner, property));
                object.insert(key.clone(), value);
            }
        }
        Value::Object(object)
    }

    /// Values that the schema says too little about. [`Layout::complete`] adds those that depend on each other.
    fn special(&mut self, owner: &str, key: &str, schema: &Value) -> Option<Value> {
        let random = &mut self.random;
        let layout = &self.layout;
        Some(match (owner, key) {
            ("scenario", "timeline") => (0..random.between(0, 6)).map(|_| self.entry()).collect(),
            ("scenario", "expect") => (0..8).map(|_| self.definition("expectation")).collect(),
            ("scenario", "include-bugs") => json!([]),
            ("scenario", "hosts") => json!(["worker"]),
            ("scenario", "known-weaknesses") => json!([random.pick(rcsim_check::weakness_names())]),
            ("cluster", "settings") => settings::draw(random, 5),
            ("client", "keys") => json!(random.pick(&[1, 3, 20, 200])),
            ("client", "prefix") => json!(random.pick(&["shared", "own"])),
            ("client", "password") => json!(settings::PASSWORD),
            ("network", "loss") => json!(random.pick(&["0/1", "0.1%", "1%"])),
            ("budget", "events") => json!(if random.percent(2) { 5_000 } else { 1_000_000 }),
            ("timeline-entry", "id") => json!(format!("step-{}", self.entries)),
            ("timeline-entry", "as") => json!(random.pick(&["op1", "op2"])),
            ("timeline-entry", "partition") => layout.partition(random),
            ("timeline-entry", "cli") => json!(commands::draw(commands::CLI, layout, random)),
            ("timeline-entry", "sh") => json!(commands::draw(commands::SCRIPTS, layout, random)),
            ("timeline-entry", "pre-stop") | ("readiness-probe", "sh") => schema["examples"][0].clone(),
            ("timeline-entry", "types") => json!(["yes"]),
            ("cluster", "before-start") => {
                json!(random.pick(&["true", "grep -q myself,master nodes.conf && sleep 1; true"]))
            }
            ("timeline-entry", "command") => commands::command(&commands::draw_raw(layout, random)),
            ("timeline-entry", "pause") if random.percent(15) => json!(random.pick(&["c1", "op1", "it"])),
            ("timeline-entry", "crash") if random.percent(10) => json!(random.pick(&["cli", "op1", "it"])),
            ("cut", "from" | "to") if random.percent(20) => json!(random.pick(&["*", "*", "c1"])),
            ("trigger", "since") => json!([format!("step-{}", random.between(1, self.entries.max(2) - 1))]),
            ("expectation", "client") => json!("c1"),
            ("question", "answers") => json!([
                { "says": "yes", "right": true, "reply": "Right." },
                { "says": "no", "reply": ["Wrong."] },
            ]),
            ("distribution", "quantiles") => {
                let mut points = [self.micros(), self.micros(), self.micros()];
                points.sort_unstable();
                json!([[0, duration(points[0])], ["99.9%", duration(points[1])], [100, duration(points[2])]])
            }
            ("node", "slots") if random.percent(70) => json!("none"),
            ("node", "address") => json!(format!("172.19.0.{}", random.between(2, 250))),
            ("node", "aliases") => json!([format!("redis-{}.example.org", random.between(1, 99))]),
            ("node", "published") => schema["examples"][0].clone(),
            ("node", "terminals") => json!([random.pick(&["op1", "op2"])]),
            _ => return None,
        })
    }

    /// A duration in the present range. Half of them are in its lowest tenth; long ones are often whole seconds, so
    /// that entries coincide.
    fn micros(&mut self) -> u64 {
        let (low, high) = self.span_us;
        let is_moment = low == 0;
        let high = if !is_moment && self.random.percent(50) { low + (high - low) / 10 } else { high };
        let micros = self.random.between(low, high);
        let unit = if micros > 1_000_000 && self.random.percent(50) { 1_000_000 } else { 1_000 };
        if micros > 10_000 { micros / unit * unit } else { micros }
    }
}

fn duration(micros: u64) -> Value {
    json!(if micros.is_multiple_of(1_000) { format!("{}ms", micros / 1_000) } else { format!("{micros}us") })
}
