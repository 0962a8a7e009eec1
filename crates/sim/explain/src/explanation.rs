//! Explains why something happened or did not happen: the chain of causes, and what was refused on the way.
//!
//! It needs a finished run with all its records, and uses the same sentences as the story. If an event did not
//! happen, the answer is how far it came, and the reasons of the nodes that refused. Every sentence states a
//! recorded fact; `tests/suite/explanation_claims.rs` checks those about promotions and lost writes against the
//! simulated nodes.

mod event_sequences;
mod evidence;
mod how;
mod lines;
mod lost_writes;
mod obstacles;
mod programs;
mod refusal;
mod text;
mod worst;

use rcsim_observe::impact::{Factor, HarmKind, TestedHarm};
use rcsim_observe::summary::Millis;
use rcsim_observe::{Event, EventKind, Finding, Place, Record};
use rcsim_protocol::phrases::enumerated;
use rcsim_report::attributions;
use rcsim_report::narration::narrate;
use rcsim_report::ndjson::record_to_json;
use rcsim_report::sentence::Interest;
use rcsim_report::time::millis_json;
use rcsim_report::verdict::{finding_in_words, lost_writes_in_words, weakness_note};
use serde_json::{Value, json};

use crate::causality::{Causality, Role, role_of};
use crate::node_states::RecordedRun;
pub(crate) use how::add_how;
use obstacles::Obstacles;
pub(crate) use worst::Incident;

/// What to explain.
#[derive(Clone, Copy, Debug)]
pub enum ExplanationRequest<'a> {
    /// How an invariant was violated.
    Finding(&'a Finding),
    /// Why the event of the record at this index happened.
    Record(usize),
    /// The causes of lost acknowledged writes.
    LostWrites,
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
    run: RecordedRun<'a>,
    /// What is explained, as a sentence.
    title: String,
    /// The harms whose causes were searched for.
    harms: Vec<TestedHarm>,
    /// The records that show what is explained.
    evidence: Vec<usize>,
    /// The remark that those records show no cause, if so.
    unknown: Option<String>,
    /// Remarks before the steps.
    remarks: Vec<String>,
    /// Whether the event happened; always true for findings.
    happened: bool,
    causality: Causality,
    /// The indexes of the records in the run.
    refusals: Vec<usize>,
}

impl<'a> Explanation<'a> {
    /// Answers a question about a run that kept all its records. With a bare summary in place of a [`RecordedRun`], the
    /// answer lacks the reasons that need the states of the nodes.
    pub fn of(run: impl Into<RecordedRun<'a>>, question: ExplanationRequest<'_>) -> Explanation<'a> {
        let run = run.into();
        match question {
            ExplanationRequest::LostWrites => Explanation::of_lost_writes(run),
            ExplanationRequest::Finding(finding) => {
                let shown = evidence::of(run, finding);
                let mut remarks = vec![finding.text.clone()];
                if let Some(weakness) = finding.known_as {
                    remarks.push(weakness_note(run.summary, finding, weakness));
                    let event =
                        finding.attribution.as_ref().map(|it| attributions::in_words(&run, &it.cause));
                    remarks.extend(event.map(|it| format!("how: {it}")));
                }
                remarks.extend(shown.unknown.clone().into_iter().chain(shown.remarks));
                Explanation {
                    unknown: shown.unknown,
                    ..Explanation::of_finding(run, finding, remarks, &shown.records)
                }
            }
            ExplanationRequest::Record(record) => Explanation::of_what_happened(run, record),
            ExplanationRequest::Event { name, place, until_ns } => {
                Explanation::of_event(run, name, place, until_ns)
            }
        }
    }

    /// Puts the results of the experiments first. If they name causes, the steps begin with those, and with no other entries.
    pub(crate) fn with_causes(mut self, harms: Vec<TestedHarm>) -> Self {
        let run = self.run;
        let has_cause = harms.first().is_some_and(TestedHarm::has_cause);
        // The rows of a search that has named something say how far it has come.
        let is_settled = harms.first().is_some_and(|it| !it.factors.is_empty() || !it.how.is_empty());
        let is_class = |harm: &TestedHarm, clause: &str| matches!(harm.kind, HarmKind::LostWrites { class, .. } if clause.starts_with(class.sentence()));
        let is_told = |clause: &str| {
            harms.iter().any(|harm| harm.how.iter().any(|it| it == clause || is_class(harm, clause)))
        };
        let mut remarks = Vec::new();
        for row in rcsim_report::causes::rows(&run, &harms, true) {
            remarks.extend(row.lines.iter().map(|line| format!("{}: {line}", row.label)));
        }
        for remark in std::mem::take(&mut self.remarks) {
            // What the nodes recorded says how it happened.
            match remark.strip_prefix("cause: ").or_else(|| remark.strip_prefix("how: ")) {
                Some(clause) if is_told(clause) => {}
                Some(clause) => remarks.push(format!("how: {clause}")),
                None if is_settled && self.unknown.as_ref() == Some(&remark) => {}
                None => remarks.push(remark),
            }
        }

        let index = |record: &Record| {
            let first = run.records.partition_point(|it| it.at_ns < record.at_ns);
            (first..run.records.len()).find(|it| run.records[*it] == *record)
        };
        let story = harms.iter().flat_map(|it| &it.story).filter(|it| is_turn(&it.event));
        let mut records = Vec::from_iter(story.filter_map(index));
        // The steps to a harm whose cause is not known would lack their faults.
        if !has_cause || harms.iter().all(TestedHarm::has_cause) {
            records.extend(&self.evidence);
        }
        let needed = Vec::from_iter(harms.iter().flat_map(|it| &it.story).filter_map(index));
        let is_bystander = |record: usize| match run.records[record].event {
            Event::FaultStarted { .. } | Event::FaultEnded { .. } => has_cause && !needed.contains(&record),
            _ => false,
        };
        Explanation { remarks, causality: Causality::without(run, &records, &is_bystander), harms, ..self }
    }

    /// Adds a remark about a known weakness that is not explained.
    pub(crate) fn mentioning_weakness(mut self, finding: &Finding) -> Self {
        let what = finding_in_words(self.run.summary, finding);
        let at = self.run.time(finding.at_ns);
        self.remarks
            .push(format!("also: {what}, at {at}; `--finding {}` explains this known weakness", finding.id));
        self
    }

    /// The answer about something that happened, with the steps that led to these records.
    pub(crate) fn new(run: RecordedRun<'a>, title: String, remarks: Vec<String>, records: &[usize]) -> Self {
        Explanation {
            run,
            title,
            harms: Vec::new(),
            evidence: records.to_vec(),
            unknown: None,
            remarks,
            happened: true,
            causality: Causality::behind(run, records),
            refusals: Vec::new(),
        }
    }

    fn of_finding(
        run: RecordedRun<'a>,
        finding: &Finding,
        remarks: Vec<String>,
        records: &[usize],
    ) -> Explanation<'a> {
        let mut concerned = refusal::replicas(run, &finding.places, run.count_until(finding.at_ns));
        concerned.extend(&finding.places);
        let title = format!("why {}, at {}", finding_in_words(run.summary, finding), run.time(finding.at_ns));
        let answer = Explanation::new(run, title, remarks, records);
        let refusals = refusal::before(run, &concerned, since(run, &answer.causality), finding.at_ns);
        Explanation { refusals, ..answer }
    }

    fn of_lost_writes(run: RecordedRun<'a>) -> Explanation<'a> {
        let evidence = lost_writes::of(run, run.losses.iter());
        let lost = lost_writes_in_words(run.losses.len() as u64);
        let title = lost.map_or("no acknowledged write was lost".to_owned(), |lost| format!("why {lost}"));
        Explanation {
            happened: !run.losses.is_empty(),
            ..Explanation::new(run, title, evidence.remarks, &evidence.records)
        }
    }

    fn of_event(run: RecordedRun<'a>, name: &str, place: Option<Place>, until_ns: u64) -> Explanation<'a> {
        let occurrences = event_sequences::occurrences(run, name, place, until_ns);
        match occurrences.last().copied() {
            Some(last) => {
                let mut answer = Explanation::of_what_happened(run, last);
                // An earlier promotion does not answer why a later failure has none.
                let open = if name == "promoted" {
                    Obstacles::of_orphans(run, place, until_ns)
                } else {
                    Obstacles::default()
                };
                if !open.reasons().is_empty() {
                    let head = "a master is down and has not been replaced:".to_owned();
                    let tail = "the steps below led to the last promotion that did happen".to_owned();
                    answer.remarks.extend([vec![head], open.reasons(), vec![tail]].concat());
                }
                answer
            }
            None => match EventKind::named(name).and_then(|kind| run.states.why_hidden(kind, place)) {
                Some(cause) => Explanation::of_hidden_event(run, name, cause),
                None => Explanation::of_what_did_not(run, name, place, until_ns),
            },
        }
    }

    fn of_hidden_event(run: RecordedRun<'a>, name: &str, cause: &str) -> Explanation<'a> {
        let remarks = vec![
            format!("the event cannot be observed on a server binary: {cause}"),
            "run without `--server` to see the event in the simulated nodes".to_owned(),
        ];
        Explanation {
            happened: false,
            ..Explanation::new(run, format!("whether {name} happened is unknown"), remarks, &[])
        }
    }

    fn of_what_happened(run: RecordedRun<'a>, record: usize) -> Explanation<'a> {
        let remarks = obstacles::why_elected(run, record).into_iter().collect();
        let answer = Explanation::new(run, told(run, record), remarks, &[record]);
        let Record { at_ns, ref event, place } = run.records[record];
        // Refusals only count before the event itself.
        let mut refusals =
            refusal::on_the_way_to(run, event.name(), place, since(run, &answer.causality), at_ns);
        refusals.retain(|refusal| *refusal < record);
        Explanation { refusals, ..answer }
    }

    fn of_what_did_not(
        run: RecordedRun<'a>,
        name: &str,
        place: Option<Place>,
        until_ns: u64,
    ) -> Explanation<'a> {
        let refusals = refusal::on_the_way_to(run, name, place, 0, until_ns);
        let obstacles = match place {
            _ if !refusal::is_candidacy(name) => {
                Obstacles::of_other_event(run, name, place, until_ns, &refusals)
            }
            Some(place) => Obstacles::of(run, &[place], until_ns),
            None => Obstacles::anywhere(run, until_ns),
        };
        let how_far = match obstacles.reached.map(|reached| &run.records[reached]) {
            Some(reached) => {
                let there = reached.place.filter(|there| Some(*there) != place);
                let at = there.map(|there| format!(" at {}", run.names.place(there))).unwrap_or_default();
                format!(
                    "the last step reached: {} (event {}{at})",
                    clause(run, reached),
                    reached.event.name()
                )
            }
            None if obstacles.records.is_empty() => {
                let role = place.and_then(|place| role_at(run, place, until_ns)).unwrap_or_default();
                format!("no step towards it happened: {}{role}", event_sequences::needs(name))
            }
            None => "the steps below led to that".to_owned(),
        };
        let caveat =
            if refusal::is_candidacy(name) { Vec::from_iter(missing_steps(run)) } else { Vec::new() };
        let remarks = [caveat, obstacles.reasons(), vec![how_far]].concat();
        let title = match (name, place.map(|place| run.names.place(place))) {
            ("promoted", Some(node)) => format!("why {node} was not promoted"),
            ("promoted", None) => "why no replica was promoted".to_owned(),
            (_, Some(node)) => format!("why the event {name} did not happen at {node}"),
            (_, None) => format!("why the event {name} did not happen anywhere"),
        };
        let answer = Explanation::new(run, title, remarks, &obstacles.records);
        Explanation { happened: false, refusals, ..answer }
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
            let record = record_to_json(self.causality.record(self.run, step), &self.run);
            let fields = record.as_object().expect("a record is an object").clone();
            object.as_object_mut().expect("it was made as one").extend(fields);
            if let Some(teller) = self.run.states.teller(self.causality.record(self.run, step)) {
                object["told_by"] = self.run.names.node(teller).into();
            }
            object
        };
        let refused =
            self.refusals.iter().map(|refusal| record_to_json(&self.run.records[*refusal], &self.run));
        json!({
            "question": self.title,
            "happened": self.happened,
            "remarks": self.remarks,
            "experiments": self.harms.iter().flat_map(|it| experiments_json(self.run, it)).collect::<Value>(),
            "causes": rcsim_report::causes::json(&self.run, &self.harms),
            "steps": (0..self.causality.len()).map(step).collect::<Vec<_>>(),
            "refused": refused.collect::<Vec<_>>(),
            "scenario": self.run.scenario,
            "seed": self.run.seed.to_string(),
            "sim_ms": millis_json(Millis::from_ns(self.run.sim_ns)),
        })
    }
}

/// One object for each entry that a harm was shown to need, with its restart.
fn experiments_json(run: RecordedRun<'_>, harm: &TestedHarm) -> Vec<Value> {
    let entries = harm.factors.iter().filter(|it| harm.has_cause() && matches!(it, Factor::Entry(_)));
    let object = |factor: &Factor| {
        let mut ids = Vec::from_iter(factor.executions().iter().map(|it| &run.faults[it.fault].id));
        ids.dedup();
        json!({ "without": ids, "harm": "gone" })
    };
    entries.map(object).collect()
}

/// Whether an event of a harm's story is a step by itself. The others are steps only if they led to such an event.
fn is_turn(event: &Event) -> bool {
    matches!(
        event,
        Event::FaultStarted { .. }
            | Event::Started { .. }
            | Event::Exited { .. }
            | Event::Promoted { .. }
            | Event::CannotFailover { .. }
            | Event::VoteDenied { .. }
            | Event::ReplicationUp { full: true, .. }
            | Event::ManualFailoverTimedOut
    )
}

/// A warning if a server binary does not show all the steps and refusals on the way to a promotion.
fn missing_steps(run: RecordedRun<'_>) -> Option<String> {
    let steps =
        [EventKind::Pfail, EventKind::CannotFailover, EventKind::ElectionScheduled, EventKind::VoteDenied];
    let hidden = steps.into_iter().filter(|kind| run.states.why_hidden(*kind, None).is_some());
    let names: Vec<String> = hidden.map(|kind| kind.name().to_owned()).collect();
    (!names.is_empty()).then(|| {
        format!("this answer may be wrong: a server binary does not show {}", enumerated(&names, "and"))
    })
}

/// An event as a question: `why n4 becomes master with config epoch 7`.
fn told(run: RecordedRun<'_>, record: usize) -> String {
    format!("why {}", clause(run, &run.records[record]))
}

fn clause(run: RecordedRun<'_>, record: &Record) -> String {
    let lines = narrate(std::slice::from_ref(record), &run.names, &run.faults, Interest::Trace);
    lines.first().expect("every record has its line").clause()
}

/// The role of a node at a time. Users often ask about a node that had no reason to act.
fn role_at(run: RecordedRun<'_>, place: Place, until_ns: u64) -> Option<String> {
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
fn since(run: RecordedRun<'_>, causality: &Causality) -> u64 {
    if causality.is_empty() { 0 } else { causality.record(run, 0).at_ns }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Event;

    use super::*;
    use crate::example;
    use rcsim_report::paint::Plain;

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
    fn an_unknown_cause_announces_no_steps_if_there_are_none() {
        let mut run = example::summary();
        run.records.clear();
        run.catalogue.clear();
        run.findings[0].attribution = None;
        run.findings[0].known_as = None;
        let answer =
            Explanation::of(&run, ExplanationRequest::Finding(&run.findings[0])).human(false, &Plain);
        assert!(answer.contains("cause unknown") && !answer.contains("steps"), "{answer}");
    }

    #[test]
    fn what_did_not_happen_is_answered_with_how_far_it_came_and_which_node_refused() {
        let mut run = example::summary();
        let master = rcsim_protocol::NodeIx(0);
        let offset = rcsim_protocol::Offset(0);
        let at_n5 = |at_ns, event| Record { at_ns, place: Some(Place(4)), event };
        run.records.extend([
            at_n5(0, Event::ReplicationUp { master, full: true, offset }),
            at_n5(26_042_150_000, Event::ElectionStarted { epoch: rcsim_protocol::Epoch(7), manual: false }),
        ]);
        run.records.sort_by_key(|record| record.at_ns);
        let answer = Explanation::of(&run, about("election-won", 4)).human(false, &Plain);
        assert!(
            answer.starts_with(
                "why the event election-won did not happen at n5\n  \
                 cause: n5 asked for votes in epoch 7 at T+26.042s, and got 0\n  \
                 cause: n3 refuses to vote for n5: the voter has not marked the candidate's master FAIL\n  \
                 the last step reached: n5 asks for votes in epoch 7 (event election-started)"
            ),
            "{answer}"
        );
        assert!(answer.contains("refuses to vote for n5"), "{answer}");
        let nothing = told(about("promoted", 1));
        assert!(nothing.contains("no step towards it happened"), "{nothing}");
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
