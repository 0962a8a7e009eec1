//! Explains why something happened or did not happen: the chain of causes, and what was refused on the way.
//!
//! It needs a finished run with all its records, and uses the same sentences as the story. If an event did not
//! happen, the answer is how far it came, and the reasons of the nodes that refused. It never guesses.

mod event_sequences;
mod evidence;
mod lines;
mod refusal;
mod text;

use rcsim_observe::summary::Millis;
use rcsim_observe::{Finding, Place, Record, Summary};
use serde_json::{Value, json};

use crate::causality::{Causality, Role, role_of};
use crate::narration::narrate;
use crate::ndjson::record_to_json;
use crate::sentence::Interest;
use crate::time::{millis_json, second_digits, stamp};

/// What to explain.
#[derive(Clone, Copy, Debug)]
pub enum ExplanationRequest<'a> {
    /// How an invariant was violated.
    Finding(&'a Finding),
    /// Why the event of the record at this index happened.
    Record(usize),
    /// The last event with a name.
    Event {
        /// The name, as in [`rcsim_observe::event_names`].
        name: &'a str,
        /// The place; `None`: any place.
        place: Option<Place>,
        /// Only events up to this time, in virtual ns.
        until_ns: u64,
    },
}

/// The answer.
#[derive(Clone, Debug)]
pub struct Explanation<'a> {
    run: &'a Summary,
    /// What is explained, as a sentence.
    title: String,
    /// Remarks before the steps.
    remarks: Vec<String>,
    /// Whether the event happened; always true for findings.
    happened: bool,
    causality: Causality,
    /// The indexes of the records in the run.
    refusals: Vec<usize>,
}

impl<'a> Explanation<'a> {
    /// Answers a question about a run that kept all its records.
    pub fn of(run: &'a Summary, question: ExplanationRequest<'_>) -> Explanation<'a> {
        match question {
            ExplanationRequest::Finding(finding) => Explanation::of_finding(run, finding),
            ExplanationRequest::Record(record) => {
                Explanation::of_what_happened(run, record, run.records[record].place)
            }
            ExplanationRequest::Event { name, place, until_ns } => {
                Explanation::of_event(run, name, place, until_ns)
            }
        }
    }

    fn of_finding(run: &'a Summary, finding: &Finding) -> Explanation<'a> {
        let shown = evidence::of(run, finding);
        let causality = Causality::behind(run, &shown.records);
        let before = run.records.partition_point(|record| record.at_ns <= finding.at_ns);
        let mut concerned = refusal::replicas(run, &finding.places, before);
        concerned.extend(&finding.places);
        let refusals = refusal::before(run, &concerned, since(run, &causality), finding.at_ns);
        let mut remarks = vec![finding.text.clone()];
        if let Some(weakness) = finding.known_as {
            remarks.push(format!("a known weakness of real servers: {weakness} in docs/known-weaknesses.md"));
        }
        remarks.extend(text::decided(run, &shown.against));
        let at = stamp(finding.at_ns, second_digits(run.sim_ns));
        let title = format!("why {} ({}) at {at}", finding.id, finding.kind.name());
        Explanation { run, title, remarks, happened: true, causality, refusals }
    }

    fn of_event(run: &'a Summary, name: &str, place: Option<Place>, until_ns: u64) -> Explanation<'a> {
        let reached = event_sequences::last_step_towards(run, name, place, until_ns);
        match reached {
            Some(reached) if reached.name == name => {
                Explanation::of_what_happened(run, reached.record, place)
            }
            reached => Explanation::of_what_did_not(run, name, place, until_ns, reached),
        }
    }

    fn of_what_happened(run: &'a Summary, record: usize, place: Option<Place>) -> Explanation<'a> {
        let causality = Causality::behind(run, &[record]);
        let Record { at_ns, ref event, .. } = run.records[record];
        // Refusals only count before the event itself.
        let places: Vec<Place> = place.into_iter().collect();
        let mut refusals = refusal::before(run, &places, since(run, &causality), at_ns);
        refusals.retain(|refusal| refusal::is_on_the_way(&run.records[*refusal], event.name()));
        let title = told(run, record);
        Explanation { run, title, remarks: Vec::new(), happened: true, causality, refusals }
    }

    fn of_what_did_not(
        run: &'a Summary,
        name: &str,
        place: Option<Place>,
        until_ns: u64,
        reached: Option<event_sequences::Reached>,
    ) -> Explanation<'a> {
        let refusals = refusal::on_the_way_to(run, name, place, until_ns);
        let mut against = refusal::decisive(run, &refusals, name, place);
        let broken_off = match (&reached, place) {
            (Some(reached), _) => event_sequences::broken_off(run, reached.record, until_ns),
            (None, Some(place)) => event_sequences::down(run, place, until_ns),
            (None, None) => None,
        };
        against.extend(broken_off);
        let steps: Vec<usize> =
            reached.iter().map(|reached| reached.record).chain(against.iter().copied()).collect();
        let causality = Causality::behind(run, &steps);
        let how_far = match &reached {
            Some(reached) => {
                let there = run.records[reached.record].place.filter(|there| Some(*there) != place);
                let at = there.map(|there| format!(" at {}", run.names.place(there))).unwrap_or_default();
                format!("it came as far as {}{at}, which goes back to:", reached.name)
            }
            None if steps.is_empty() => {
                let role = place.and_then(|place| role_at(run, place, until_ns)).unwrap_or_default();
                format!("nothing that leads to it happened: {}{role}", event_sequences::needs(name))
            }
            None => "that goes back to:".to_owned(),
        };
        let remarks = text::decided(run, &against).into_iter().chain([how_far]).collect();
        let at = place.map_or("anywhere".to_owned(), |place| format!("at {}", run.names.place(place)));
        let title = format!("why {name} did not happen {at}");
        Explanation { run, title, remarks, happened: false, causality, refusals }
    }

    /// Whether the event happened.
    pub fn happened(&self) -> bool {
        self.happened
    }

    /// The records at the start of the chain, which have no causes themselves.
    pub fn beginnings(&self) -> Vec<&'a Record> {
        let steps = 0..self.causality.len();
        let first = steps.filter(|step| self.causality.causes(*step).is_empty());
        first.map(|step| self.causality.record(self.run, step)).collect()
    }

    /// The answer as a JSON object. Each step is a record as in a trace, with its number and the numbers of its
    /// causes.
    pub fn to_json(&self) -> Value {
        let step = |step: usize| {
            let causes: Vec<usize> = self.causality.causes(step).iter().map(|cause| cause + 1).collect();
            let mut object = json!({ "step": step + 1, "because_of": causes });
            let record = record_to_json(self.causality.record(self.run, step), self.run);
            let fields = record.as_object().expect("a record is an object").clone();
            object.as_object_mut().expect("it was made as one").extend(fields);
            object
        };
        let refused =
            self.refusals.iter().map(|refusal| record_to_json(&self.run.records[*refusal], self.run));
        json!({
            "question": self.title,
            "happened": self.happened,
            "remarks": self.remarks,
            "steps": (0..self.causality.len()).map(step).collect::<Vec<_>>(),
            "refused": refused.collect::<Vec<_>>(),
            "scenario": self.run.scenario,
            "seed": self.run.seed.to_string(),
            "sim_ms": millis_json(Millis::from_ns(self.run.sim_ns)),
        })
    }
}

/// An event as a question: `why n4 is a master now, config epoch 7`.
fn told(run: &Summary, record: usize) -> String {
    let lines = narrate(&run.records[record..=record], &run.names, &run.faults, Interest::Trace);
    let line = lines.first().expect("every record has its line");
    format!("why {} {}", line.subjects(), line.what())
}

/// The role of a node at a time. Users often ask about a node that had no reason to act.
fn role_at(run: &Summary, place: Place, until_ns: u64) -> Option<String> {
    let record = run.records.partition_point(|record| record.at_ns <= until_ns);
    let role = match role_of(run, place, record) {
        Role::Master => "a master".to_owned(),
        Role::Replica(Some(master)) => format!("a replica of {}", run.names.node(master)),
        Role::Replica(None) => "a replica".to_owned(),
        Role::Unknown => return None,
    };
    Some(format!("; {} is {role}", run.names.place(place)))
}

/// The time of the first step.
fn since(run: &Summary, causality: &Causality) -> u64 {
    if causality.is_empty() { 0 } else { causality.record(run, 0).at_ns }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;
    use crate::paint::Plain;

    fn told(question: ExplanationRequest<'_>) -> String {
        Explanation::of(&example::summary(), question).human(false, &Plain)
    }

    fn about(name: &str, place: u32) -> ExplanationRequest<'_> {
        ExplanationRequest::Event { name, place: Some(Place(place)), until_ns: u64::MAX }
    }

    #[test]
    fn a_finding_is_told_from_the_fault_on() {
        let run = example::summary();
        example::check("explanation.txt", &told(ExplanationRequest::Finding(&run.findings[0])));
    }

    #[test]
    fn what_did_not_happen_is_answered_with_how_far_it_came_and_which_node_refused() {
        let answer = told(about("election-won", 4));
        assert!(
            answer.starts_with(
                "why election-won did not happen at n5\n  \
                 decisive: n3 refuses n5 its vote: it sees the requester's master up\n  \
                 it came as far as fail-received"
            ),
            "{answer}"
        );
        assert!(answer.contains("refuses n5 its vote"), "{answer}");
        let nothing = told(about("promoted", 1));
        assert!(nothing.contains("nothing that leads to it happened"), "{nothing}");
    }

    #[test]
    fn programs_get_the_steps_with_their_arrows() {
        let run = example::summary();
        let answer = Explanation::of(&run, about("election-won", 3)).to_json();
        let steps = answer["steps"].as_array().expect("steps");
        assert_eq!(steps[0]["event"], "fault-started");
        assert_eq!(steps[0]["because_of"], json!([]));
        assert_eq!(steps.last().map(|step| &step["because_of"]), Some(&json!([7, 8])));
        assert_eq!(answer["happened"], true);
    }
}
