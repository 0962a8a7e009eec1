//! A sweep as a JSON object, for `--format json` and the file `summary.json`.
//!
//! The keys and their order are a stable format (`"format": 1`). Seeds are strings, as in the object of a run. Real
//! time, threads and shards are not included, so a complete sweep always gives the same bytes.

use serde_json::{Map, Value, json};

use crate::binary_record::BinaryRecord;
use crate::coverage::Runs;
use crate::outcome::{RunConclusion, Weight};
use crate::signature::{Cause, Signature};
use crate::sweep::{SweepStop, Swept};
use crate::sweep_definition::SweepDefinition;
use crate::tally::{FindingGroup, Tally};

/// The version of the format.
pub const FORMAT: u32 = 1;

/// The complete sweep as a JSON object. `command` returns the command that repeats a seed.
pub fn to_json(description: &SweepDefinition, swept: &Swept, command: &dyn Fn(u64) -> String) -> Value {
    let tally = &swept.tally;
    let ended = swept.ended();
    let seeds = description.part().unwrap_or(description.seeds);
    let of_weight = |weight| -> Value {
        tally.of_weight(weight).map(|(signature, group)| finding(signature, group, command)).collect()
    };
    let mut object = json!({
        "format": FORMAT,
        "scenario": description.scenario.name,
        "version": description.binaries.is_empty().then(|| description.scenario.versions_in_words()),
        "profiles": Vec::from_iter(description.scenario.clients.iter().map(|client| client.profile.in_words())),
        "first_seed": seeds.first().to_string(),
        "seeds": seeds.count(),
        "done": tally.runs,
        "complete": swept.stop == SweepStop::Complete,
        "verdict": ended.name(),
        "exit": if swept.stop == SweepStop::Interrupted { 130 } else { ended.exit_code() },
        "verdicts": verdicts(tally),
        "findings": of_weight(Weight::Counts),
        "known_weaknesses": weaknesses(tally, command),
        "expected": of_weight(Weight::Expected),
        "sim_ms": tally.sim_ns / 1_000_000,
        "events": tally.events,
        "coverage": coverage(tally),
        "damage": tally.damage.to_json(),
        "judgement": tally.judgements.to_json(),
    });
    if !description.binaries.is_empty() {
        object["binaries"] = BinaryRecord::list_to_json(&description.binaries);
        object["unjudged"] = tally.unjudged.iter().map(|(id, runs)| (id.clone(), seen(*runs))).collect();
        object["notes"] = tally.notes.keys().cloned().collect();
        let steering = description.steering();
        object["avoided_bugs"] = steering.avoided().into();
        object["included_bugs"] = steering.included().into();
    }
    if !tally.warnings.is_empty() {
        object["warnings"] = tally.warnings.iter().map(|(kind, runs)| (kind.name(), seen(*runs))).collect();
    }
    if let Some(patch) = &tally.patch {
        object["patch"] = patch.to_json();
    }
    object
}

fn verdicts(tally: &Tally) -> Value {
    let row = |(ended, runs): (&RunConclusion, &Runs)| (ended.name().to_owned(), seen(*runs));
    Value::Object(tally.ended.iter().map(row).collect::<Map<_, _>>())
}

pub(crate) fn seen(runs: Runs) -> Value {
    json!({ "seeds": runs.count, "first_seed": runs.first_seed.to_string() })
}

fn finding(signature: &Signature, group: &FindingGroup, command: &dyn Fn(u64) -> String) -> Value {
    json!({
        "signature": signature.to_string(),
        "id": signature.id,
        "cause": match &signature.cause { Cause::Weakness(name) => name, Cause::Case(text) => text },
        "kind": group.kind.name(),
        "seeds": group.runs.count,
        "times": group.times,
        "first_seed": group.runs.first_seed.to_string(),
        "example": group.example,
        "command": command(group.runs.first_seed),
        "weakness": signature.weakness(),
    })
}

fn weaknesses(tally: &Tally, command: &dyn Fn(u64) -> String) -> Value {
    let row = |(name, groups): (&str, Vec<(&str, &FindingGroup)>)| {
        let by_invariant: Vec<Value> = groups
            .iter()
            .map(|(id, group)| {
                json!({
                    "id": id,
                    "seeds": group.runs.count,
                    "times": group.times,
                    "first_seed": group.runs.first_seed.to_string(),
                    "example": group.example,
                    "command": command(group.runs.first_seed),
                })
            })
            .collect();
        json!({ "name": name, "breaks": by_invariant })
    };
    tally.weaknesses().into_iter().map(row).collect()
}

fn coverage(tally: &Tally) -> Value {
    let mut rows = Map::new();
    for (name, times, runs) in tally.coverage.event_counts() {
        let mut row =
            json!({ "times": times, "seeds": runs.count, "first_seed": runs.first_seed.to_string() });
        row["states"] = Value::Object(Map::new());
        rows.insert(name.to_owned(), row);
    }
    for (name, state, runs) in tally.coverage.situations() {
        rows[name]["states"][state.code()] = seen(runs);
    }
    json!({
        "events": tally.coverage.events().len(),
        "situations": tally.coverage.situations().count(),
        "nothing_new_for": tally.nothing_new_for(),
        "never": tally.coverage.never(),
        "happenings": rows,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    #[test]
    fn the_keys_and_their_order_are_a_contract() {
        let (description, swept) = testing::swept(&[3, 4]);
        let value = to_json(&description, &swept, &|seed| format!("rcsim run x.json --seed {seed}"));
        let keys = |value: &Value| {
            value.as_object().expect("an object").keys().cloned().collect::<Vec<_>>().join(" ")
        };
        assert_eq!(
            keys(&value),
            "format scenario version profiles first_seed seeds done complete verdict exit verdicts findings \
             known_weaknesses expected sim_ms events coverage damage judgement"
        );
        assert_eq!(
            keys(&value["findings"][0]),
            "signature id cause kind seeds times first_seed example command weakness"
        );
        assert_eq!(value["findings"][0]["command"], "rcsim run x.json --seed 3");
        assert_eq!(value["known_weaknesses"][0]["name"], "EL-05");
        assert_eq!((&value["verdict"], &value["exit"]), (&json!("violated"), &json!(1)));
        let row = &value["coverage"]["happenings"]["vote-denied/too-soon"];
        assert_eq!(keys(row), "times seeds first_seed states");
        assert_eq!(row["states"]["M-"], json!({ "seeds": 1, "first_seed": "4" }));
    }
}
