//! Shows how two runs differ: the first real difference, the differences in state after it, and the different results.

use std::collections::BTreeSet;

use rcsim_observe::{Finding, Names, NodeState, Place, Summary, Verdict, WorldSnapshot};
use rcsim_protocol::Gather;
use serde_json::{Value, json};

use crate::aspect::process_word;
use crate::escape::in_line;
use crate::ndjson::record_to_json;
use crate::paint::{Paint, Style};
use crate::table::{Align, table};
use crate::time::stamp;

/// Number of state differences that are shown without details.
const FACTS_SHOWN: usize = 20;

/// Two finished runs that kept all their records.
#[derive(Clone, Copy, Debug)]
pub struct Difference<'a> {
    /// The label and the summary of each run.
    pub runs: [(&'a str, &'a Summary); 2],
    /// The number of events that are the same at the start.
    pub common: usize,
    /// The first differences; empty if the runs are the same.
    pub divergences: &'a [Divergence],
    /// The states after the first event that differs.
    pub states: [Option<&'a WorldSnapshot>; 2],
}

/// A moment at which two runs do different things.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// What differs first, without the details of a run: `event full-resync`.
    pub subject: String,
    /// The index of the run that has it, unless both have it in different forms.
    pub only_in: Option<usize>,
    /// The virtual time in ns; negative during the warm-up.
    pub at_ns: i64,
    /// For each run, what only it does then.
    pub lines: [Vec<String>; 2],
}

impl Divergence {
    /// The subject, and how the first run differs from the second in it: `new event full-resync`.
    pub fn kind(&self) -> String {
        format!("{} {}", self.only_in.map_or("changed", |run| ["new", "missing"][run]), self.subject)
    }

    /// The lines of both runs, each after the label of its run.
    pub fn sides(&self, labels: [&str; 2]) -> Vec<String> {
        let nothing = ["does none of this".to_owned()];
        let sides = self.lines.iter().map(|own| if own.is_empty() { &nothing[..] } else { own }).zip(labels);
        let lines =
            sides.flat_map(|(own, label)| own.iter().map(move |line| format!("{label}  {}", in_line(line))));
        if self.lines.iter().all(Vec::is_empty) { Vec::new() } else { lines.collect() }
    }

    /// An object with each run's lines under its key.
    pub fn to_json(&self, keys: [&str; 2]) -> Value {
        let only_in = self.only_in.map(|run| keys[run]);
        json!({ "subject": self.subject, "only_in": only_in, "at_ns": self.at_ns, keys[0]: self.lines[0], keys[1]: self.lines[1] })
    }

    /// Reads that object.
    pub fn from_json(value: &Value, keys: [&str; 2]) -> Option<Divergence> {
        let [one, other] = keys.map(|key| serde_json::from_value(value[key].clone()).ok());
        Some(Divergence {
            subject: value["subject"].as_str()?.to_owned(),
            only_in: keys.iter().position(|key| value["only_in"] == *key),
            at_ns: value["at_ns"].as_i64()?,
            lines: [one?, other?],
        })
    }
}

/// A time that may lie in the warm-up: `T-01.500s`.
pub fn signed_stamp(at_ns: i64) -> String {
    stamp(at_ns.unsigned_abs(), 2).replace('+', if at_ns < 0 { "-" } else { "+" })
}

/// A difference in state: subject, property, and both values.
type Fact = (String, String, [String; 2]);

/// The number of events that are the same at the start. Events are compared in their trace format, so the index of a
/// timeline entry does not matter.
pub fn common_events(one: &Summary, other: &Summary) -> usize {
    let pairs = one.records.iter().zip(&other.records);
    pairs.take_while(|(a, b)| record_to_json(a, one) == record_to_json(b, other)).count()
}

impl Difference<'_> {
    /// Whether the runs are identical.
    pub fn is_none(&self) -> bool {
        self.divergences.is_empty()
    }

    /// Formats the difference, with a line feed after every line. `details` shows everything.
    pub fn human(&self, details: bool, paint: &dyn Paint) -> String {
        let [(_, one), (_, other)] = self.runs;
        let mut lines =
            vec![format!("A  {}", self.runs[0].0), format!("B  {}", self.runs[1].0), String::new()];
        if self.is_none() {
            lines.push(match one.fingerprint == other.fingerprint {
                true => format!("both runs are the same, with the fingerprint {}", one.fingerprint),
                false => {
                    "both runs are the same in events, packets, replies, file operations and logs".to_owned()
                }
            });
            return joined(&lines);
        }
        for it in self.divergences {
            let sides = it.sides(["  A", "  B"]);
            let when =
                if sides.is_empty() { String::new() } else { format!(" at {}", signed_stamp(it.at_ns)) };
            lines.push(paint.paint(Style::Heading, &format!("the runs diverge{when}: {}", it.subject)));
            lines.extend(sides);
        }
        let has_same_events = self.common == one.records.len().max(other.records.len());
        if let Some((letter, Finding { id, at_ns, text, .. })) = self.first_differing_finding()
            && has_same_events
        {
            lines.push(paint.paint(Style::Heading, "their findings differ, first in this one"));
            lines.push(format!("  {letter}  {} {id}: {text}", stamp(*at_ns, 2)));
        }
        let facts = self.facts();
        if !facts.is_empty() {
            lines.extend([
                String::new(),
                paint.paint(Style::Heading, "differences in state right after that"),
            ]);
            lines.extend(rows(&facts, if details { usize::MAX } else { FACTS_SHOWN }));
        }
        lines.extend([String::new(), paint.paint(Style::Heading, "results")]);
        lines.extend(rows(&self.ends(crate::verdict_word), usize::MAX));
        joined(&lines)
    }

    /// The earliest finding that the other run lacks, with the letter of its run.
    fn first_differing_finding(&self) -> Option<(&'static str, &Finding)> {
        let [(_, one), (_, other)] = self.runs;
        let is_same = |a: &Finding, b: &Finding| (&a.id, a.at_ns, &a.text) == (&b.id, b.at_ns, &b.text);
        let mut alone = Vec::new();
        for (letter, run, rival) in [("A", one, other), ("B", other, one)] {
            let own = run.findings.iter().filter(|own| !rival.findings.iter().any(|it| is_same(own, it)));
            alone.extend(own.map(|finding| (letter, finding)));
        }
        alone.into_iter().min_by_key(|(_, finding)| finding.at_ns)
    }

    /// The differences between the states.
    fn facts(&self) -> Vec<Fact> {
        let [Some(one), Some(other)] = self.states else { return Vec::new() };
        let [(_, one_run), (_, other_run)] = self.runs;
        let places = one.processes.len().max(other.processes.len()) as u32;
        let mut facts = Vec::new();
        for place in (0..places).map(Place) {
            let told = [told(one, place, &one_run.names), told(other, place, &other_run.names)];
            let names: BTreeSet<&String> = told.iter().flatten().map(|(name, _)| name).gather();
            for name in names {
                let value = |of: &Vec<(String, String)>| {
                    of.iter()
                        .find(|(other, _)| other == name)
                        .map_or("–".to_owned(), |(_, value)| value.clone())
                };
                let values = [value(&told[0]), value(&told[1])];
                if values[0] != values[1] {
                    facts.push((one_run.names.place(place), name.clone(), values));
                }
            }
        }
        facts
    }

    fn ends(&self, word: fn(Verdict) -> &'static str) -> Vec<Fact> {
        let each = |tell: &dyn Fn(&Summary) -> String| self.runs.map(|(_, run)| tell(run));
        let findings = |run: &Summary| {
            let ids: BTreeSet<&str> = run.findings.iter().map(|finding| finding.id.as_str()).gather();
            if ids.is_empty() { "none".to_owned() } else { ids.into_iter().collect::<Vec<_>>().join(", ") }
        };
        let masters = |run: &Summary| {
            let masters = run.nodes.iter().filter(|node| !node.slots.is_empty());
            masters.map(|node| format!("{} {}", node.name, node.slots)).collect::<Vec<_>>().join(", ")
        };
        let fact = |name: &str, values| ("run".to_owned(), name.to_owned(), values);
        vec![
            fact("verdict", each(&|run| word(run.verdict).to_owned())),
            fact("findings", each(&findings)),
            fact("lost acknowledged writes", each(&|run| run.clients.lost_acknowledged.to_string())),
            fact("slots", each(&masters)),
            fact("fingerprint", each(&|run| run.fingerprint.clone())),
        ]
    }

    /// The difference as one object.
    pub fn to_json(&self) -> Value {
        let facts = |facts: Vec<Fact>| -> Vec<Value> {
            let fact = |(of, what, [a, b]): Fact| json!({ "of": of, "what": what, "a": a, "b": b });
            facts.into_iter().map(fact).collect()
        };
        let next = |run: &Summary| run.records.get(self.common).map(|record| record_to_json(record, run));
        let [(a, one), (b, other)] = self.runs;
        json!({
            "same": self.is_none(),
            "a": a,
            "b": b,
            "common_events": self.common,
            "first_a": next(one),
            "first_b": next(other),
            "differences": self.divergences.iter().map(|it| it.to_json(["a", "b"])).collect::<Value>(),
            "state": facts(self.facts()),
            "end": facts(self.ends(Verdict::name)),
        })
    }
}

fn joined(lines: &[String]) -> String {
    lines.iter().map(|line| format!("{}\n", in_line(line.trim_end()))).collect()
}

fn rows(facts: &[Fact], most: usize) -> Vec<String> {
    let head = ["", "", "A", "B"].map(str::to_owned).to_vec();
    let row = |(of, what, [a, b]): &Fact| vec![of.clone(), what.clone(), a.clone(), b.clone()];
    let rows: Vec<Vec<String>> = std::iter::once(head).chain(facts.iter().take(most).map(row)).collect();
    let more = facts.len().saturating_sub(most);
    let last = (more > 0).then(|| format!("  … {more} more (-v shows them)"));
    table(&rows, &[Align::Left; 4]).into_iter().map(|line| format!("  {line}")).chain(last).collect()
}

/// The state at a place as names and values, independent of the run's internal numbers.
fn told(state: &WorldSnapshot, place: Place, names: &Names) -> Vec<(String, String)> {
    let Some((process, node)) = state.processes.get(place.index()) else { return Vec::new() };
    let mut facts = vec![("process".to_owned(), process_word(*process).to_owned())];
    facts.extend(node.iter().flat_map(|node| told_of(node, names)));
    facts
}

fn told_of(node: &NodeState, names: &Names) -> Vec<(String, String)> {
    let open = |slots: &[(rcsim_protocol::Slot, rcsim_protocol::NodeIx)]| {
        let each = slots.iter().map(|(slot, other)| format!("{slot} {}", names.node(*other)));
        each.collect::<Vec<_>>().join(", ")
    };
    let mut facts = vec![
        ("current epoch".to_owned(), node.current_epoch.to_string()),
        ("last vote epoch".to_owned(), node.last_vote_epoch.to_string()),
        ("state".to_owned(), if node.state_ok { "ok" } else { "fail" }.to_owned()),
        ("replication offset".to_owned(), node.offset.to_string()),
        ("migrating slots".to_owned(), open(&node.migrating)),
        ("importing slots".to_owned(), open(&node.importing)),
    ];
    for (peer, belief) in &node.table {
        let of = belief.master.map(|master| format!(" of {}", names.node(master))).unwrap_or_default();
        let slots = if belief.slots.is_empty() { String::new() } else { format!(", {}", belief.slots) };
        let value = format!("{}{of}, epoch {}{slots}", belief.flags, belief.config_epoch);
        facts.push((format!("sees {}", names.node(*peer)), value));
    }
    facts
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use rcsim_observe::{PeerView, Process};
    use rcsim_protocol::{AddressIx, Epoch, NodeFlags, NodeIx, Offset, SlotSet};

    use super::*;
    use crate::example;
    use crate::paint::Plain;

    /// A state with a single node.
    fn state(current_epoch: u64, flags: NodeFlags) -> WorldSnapshot {
        let myself = PeerView {
            flags,
            config_epoch: Epoch(1),
            slots: SlotSet::empty(),
            master: None,
            address: AddressIx(0),
            link: false,
        };
        let node = NodeState {
            me: NodeIx(0),
            current_epoch: Epoch(current_epoch),
            last_vote_epoch: Epoch(0),
            state_ok: true,
            offset: Offset(7),
            migrating: Vec::new(),
            importing: Vec::new(),
            table: BTreeMap::from([(NodeIx(0), myself)]),
        };
        WorldSnapshot { at_ns: 0, processes: vec![(Process::Running, Some(node))] }
    }

    fn vote() -> Divergence {
        let lines = [vec!["T+26.042s n2 votes for n4".to_owned()], Vec::new()];
        Divergence { subject: "event vote".to_owned(), only_in: Some(0), at_ns: 26_042_000_000, lines }
    }

    #[test]
    fn two_runs_are_told_from_where_they_part() {
        let one = example::summary();
        let mut other = example::summary();
        other.records.remove(9);
        other.findings = Vec::new();
        other.fingerprint = "ff".repeat(16);
        let common = common_events(&one, &other);
        assert_eq!(common, 9);
        let states = [state(6, NodeFlags::MASTER), state(7, NodeFlags::MASTER | NodeFlags::PFAIL)];
        let difference = Difference {
            runs: [("x.json, seed 7", &one), ("x.json, seed 7, without data-age", &other)],
            common,
            divergences: &[vote()],
            states: [Some(&states[0]), Some(&states[1])],
        };
        example::check("difference.txt", &difference.human(false, &Plain));
        assert_eq!(difference.to_json()["state"][0]["what"], "current epoch");
    }

    #[test]
    fn runs_with_the_same_events_are_told_apart_by_their_first_differing_finding() {
        let one = example::summary();
        let mut other = Summary { fingerprint: "ff".repeat(16), ..example::summary() };
        let told = |other: &Summary| {
            let runs = [("a", other), ("b", &one)];
            let common = common_events(&one, other);
            Difference { runs, common, divergences: &[vote()], states: [None, None] }.human(false, &Plain)
        };
        assert!(told(&other).contains("none of this\n\nresults"), "{}", told(&other));
        other.findings = Vec::new();
        let expected =
            "first in this one\n  B  T+26.044s S3: n4 and n5 were both elected in epoch 7\n\nresults";
        assert!(told(&other).contains(expected), "{}", told(&other));
    }

    #[test]
    fn the_same_run_has_no_difference() {
        let run = example::summary();
        let runs = [("a", &run), ("b", &run)];
        let difference =
            Difference { runs, common: run.records.len(), divergences: &[], states: [None, None] };
        assert!(difference.human(false, &Plain).contains("both runs are the same"));
    }
}
