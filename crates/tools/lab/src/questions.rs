//! Why, and why not: what a reader can point at, and the answer as JSON.
//!
//! `rcsim explain` asks for an event. Here a reader points at a belief of a node, at its role, or at a dead master without
//! a successor. This module finds the event that answers, or says why there is none.

use rcsim_explain::{Explanation, ExplanationRequest, Inquiry};
use rcsim_observe::{Event, Place, Record, Summary};
use rcsim_protocol::NodeIx;
use rcsim_report::StoryLine;
use rcsim_runner::{Options, SearchBudget, Servers};
use serde_json::{Value, json};

use crate::frames::millis;
use crate::json::object_of;
use crate::run_json::{FinishedRun, mark};

/// What the reader points at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PageQuestion {
    /// Why the last event of this name happened, at this node if one is given, or why it did not.
    Event(String, Option<String>),
    /// What the first node thinks of the second one.
    Belief(String, String),
    /// Why a node is a master, is none, or does not run.
    Role(String),
    /// Why a replica asked for votes, or did not.
    Candidate(String),
    /// Why no replica has replaced a master, or which one did.
    Successor(String),
    /// Why a node did not serve a client.
    Service(String),
    /// The causes of lost acknowledged writes.
    LostWrites,
}

/// The answer to a question at a time.
///
/// # Errors
/// There is no such node or event.
pub(crate) fn answer(
    finished: &FinishedRun,
    question: &PageQuestion,
    until_ns: u64,
) -> Result<Value, String> {
    let run = &finished.summary;
    let place = |name: &String| {
        let found = run.names.places.iter().position(|place| place == name);
        found.map(|index| Place(index as u32)).ok_or_else(|| format!("there is no node {name}"))
    };
    let end = run.records.partition_point(|record| record.at_ns <= until_ns);
    let moment = RunSoFar { finished, run, until_ns, end };
    Ok(match question {
        PageQuestion::Event(name, _) if !rcsim_observe::event_names().contains(&name.as_str()) => {
            return Err(format!("there is no event {name}"));
        }
        PageQuestion::Event(name, node) => moment.event(name, node.as_ref().map(place).transpose()?),
        PageQuestion::Belief(viewer, subject) => moment.belief(place(viewer)?, place(subject)?),
        PageQuestion::Role(node) => moment.role(place(node)?),
        PageQuestion::Candidate(node) => moment.candidate(place(node)?),
        PageQuestion::Successor(master) => moment.successor(place(master)?),
        PageQuestion::Service(node) => moment.service(place(node)?),
        PageQuestion::LostWrites => with_experiments(finished, true, |inquiry| inquiry.lost_writes()),
    })
}

/// How a finding of the run came about.
pub(crate) fn finding(finished: &FinishedRun, index: usize) -> Result<Value, String> {
    let run = &finished.summary;
    let finding = run.findings.get(index).ok_or("there is no such finding")?;
    // A saved page carries the answers to all findings, and one violation may be reported hundreds of times.
    let is_first = run.findings[..index].iter().all(|it| it.id != finding.id);
    let answer = with_experiments(finished, is_first, |inquiry| inquiry.finding(finding));
    Ok(match finished.missed_goal(finding) {
        Some(goal) => titled(answer, format!("why this goal is missed: {}", goal.text)),
        None => answer,
    })
}

/// An answer with the cause that experiments find, within the budget of a default report.
fn with_experiments(
    finished: &FinishedRun,
    is_wanted: bool,
    ask: impl for<'a> Fn(Inquiry<'a>) -> Explanation<'a>,
) -> Value {
    let run = rcsim_runner::FinishedRun {
        scenario: &finished.of.scenario,
        options: &Options::seeded(finished.of.seed),
        servers: &Servers::default(),
        summary: &finished.summary,
    };
    // The lab cannot run server binaries.
    let budget = if is_wanted && finished.binaries.is_empty() {
        SearchBudget::DEFAULT
    } else {
        SearchBudget::of_runs(0)
    };
    to_json(&ask(Inquiry { run, states: &finished.states, budget, go_on: &|| true }))
}

/// A run up to a time.
struct RunSoFar<'a> {
    finished: &'a FinishedRun,
    run: &'a Summary,
    until_ns: u64,
    /// The number of records up to then.
    end: usize,
}

impl RunSoFar<'_> {
    /// Why the last event of a name happened. If it decided an election, or could not, the answer begins with why.
    fn event(&self, name: &str, place: Option<Place>) -> Value {
        let question = ExplanationRequest::Event { name, place, until_ns: self.until_ns };
        let answer = to_json(&Explanation::of(self.finished.recorded(), question));
        let decides = ["promoted", "election-won"].contains(&name);
        match place {
            Some(place) if decides => self.with_election(answer, place),
            _ => answer,
        }
    }

    fn with_election(&self, mut answer: Value, place: Place) -> Value {
        let election = self.finished.elections.of_candidate(place, self.until_ns, &self.run.names);
        if let Some((won, why)) = election
            && answer["happened"] == won
        {
            answer["short"] = why.into();
            // Remarks that compare the candidates would repeat it.
            let repeats = |remark: &Value| remark.as_str().is_some_and(|it| it.contains(" had to wait "));
            answer["remarks"]
                .as_array_mut()
                .into_iter()
                .for_each(|remarks| remarks.retain(|it| !repeats(it)));
        }
        answer
    }

    fn record(&self, index: usize) -> Value {
        to_json(&Explanation::of(self.finished.recorded(), ExplanationRequest::Record(index)))
    }

    /// The last record at a place with such an event.
    fn last(&self, place: Place, is_it: impl Fn(&Event) -> bool) -> Option<usize> {
        let records = &self.run.records[..self.end];
        records.iter().rposition(|record| record.place == Some(place) && is_it(&record.event))
    }

    fn name(&self, place: Place) -> String {
        self.run.names.place(place)
    }

    fn lives_at(&self, node: NodeIx, place: Place) -> bool {
        self.run.names.nodes.get(node.index()).is_some_and(|(_, home)| *home == Some(place))
    }

    /// When the process at a place ended or was stopped, if it does not run.
    fn gone(&self, place: Place) -> Option<usize> {
        let last = self.last(place, |event| ends_process(event) || begins_process(event))?;
        ends_process(&self.run.records[last].event).then_some(last)
    }

    /// The last event in which a node changed its mind about another one.
    fn opinion(&self, viewer: Place, subject: Place) -> Option<usize> {
        let last =
            self.last(viewer, |event| about(event).is_some_and(|node| self.lives_at(node, subject)))?;
        // Its configuration file keeps FAIL, but a suspicion ends with the process.
        let is_suspicion = matches!(self.run.records[last].event, Event::Pfail { .. });
        let started = self.last(viewer, |event| matches!(event, Event::Started { .. }));
        (!is_suspicion || started < Some(last)).then_some(last)
    }

    /// The same, if the node thinks now that the other one is down.
    fn suspicion(&self, viewer: Place, subject: Place) -> Option<usize> {
        let is_good = |event: &Event| matches!(event, Event::PfailCleared { .. } | Event::FailCleared { .. });
        self.opinion(viewer, subject).filter(|last| !is_good(&self.run.records[*last].event))
    }

    fn belief(&self, viewer: Place, subject: Place) -> Value {
        let viewer_name = self.name(viewer);
        let subject_name = self.name(subject);
        if let Some(end) = self.gone(viewer) {
            return titled(self.record(end), format!("why {viewer_name} has no view of the other nodes"));
        }
        let last = self.last(viewer, |event| about(event).is_some_and(|node| self.lives_at(node, subject)));
        // Its configuration file keeps FAIL, but a suspicion ends with the process.
        let started = self.last(viewer, |event| matches!(event, Event::Started { .. }));
        let is_over = |last: &usize| {
            matches!(self.run.records[*last].event, Event::Pfail { .. }) && started > Some(*last)
        };
        let event = last.filter(|last| !is_over(last)).map(|last| (last, &self.run.records[last].event));
        match event {
            Some((last, Event::Fail { .. } | Event::FailReceived { .. })) => {
                titled(self.record(last), format!("why {viewer_name} has marked {subject_name} as failed"))
            }
            Some((last, Event::Pfail { .. })) => {
                let mut answer = titled(
                    self.record(last),
                    format!(
                        "why {viewer_name} thinks {subject_name} is down, but has not marked it as failed"
                    ),
                );
                answer["remarks"] = json!([self.missing(viewer, subject)]);
                answer
            }
            Some((last, Event::PfailCleared { .. } | Event::FailCleared { .. })) => titled(
                self.record(last),
                format!("why {viewer_name} no longer thinks that {subject_name} is down"),
            ),
            _ => self.trust(viewer, subject),
        }
    }

    /// How many masters are missing until a node marks another one as failed.
    fn missing(&self, viewer: Place, subject: Place) -> String {
        let is_about = |event: &Event| matches!(event, Event::FailQuorumMissing { subject: it, .. } if self.lives_at(*it, subject));
        let told = self.last(viewer, is_about).map(|last| &self.run.records[last].event);
        match told {
            Some(Event::FailQuorumMissing { have, needed, .. }) => {
                format!("A single node may be wrong, so {needed} masters must report a node as down before it is marked as failed. So far only {have} of them reported it.")
            }
            _ => "A single node may be wrong, so a majority of the masters must report a node as down before it is marked as failed.".to_owned(),
        }
    }

    /// Why a node has nothing against another one.
    fn trust(&self, viewer: Place, subject: Place) -> Value {
        let viewer_name = self.name(viewer);
        let subject_name = self.name(subject);
        let places = (0..self.run.names.places.len() as u32).map(Place);
        let suspects = |place: &Place| self.suspicion(*place, subject).is_some();
        let others: Vec<String> = places
            .filter(|place| *place != viewer && suspects(place))
            .map(|place| self.name(place))
            .collect();
        let gone = self.gone(subject);
        let mut remarks = Vec::new();
        if let Some(gone) = gone {
            let since_ns = self.until_ns.saturating_sub(self.run.records[gone].at_ns);
            remarks.push(format!(
                "{subject_name} has been silent for {}.{} s. {viewer_name} suspects {subject_name} only when a PING has had no answer for the whole \
                 node timeout.",
                since_ns / 1_000_000_000,
                since_ns / 100_000_000 % 10
            ));
        } else {
            remarks.push(format!(
                "No PING from {viewer_name} to {subject_name} has gone unanswered for the whole node timeout."
            ));
        }
        if !others.is_empty() {
            remarks.push(format!(
                "{} think{} that {subject_name} is down. But {viewer_name} flags {subject_name} only if its own PING \
                 times out, or if it receives a FAIL message.",
                others.join(", "),
                if others.len() == 1 { "s" } else { "" }
            ));
        }
        match gone {
            Some(gone) => {
                let mut answer = titled(
                    self.record(gone),
                    format!("why {viewer_name} does not think that {subject_name} is down"),
                );
                (answer["remarks"], answer["happened"]) = (json!(remarks), false.into());
                answer
            }
            None => plain(format!("why {viewer_name} does not think that {subject_name} is down"), remarks),
        }
    }

    fn role(&self, place: Place) -> Value {
        let name = self.name(place);
        if let Some(end) = self.gone(place) {
            return titled(self.record(end), format!("why {name} is not running"));
        }
        let change = |event: &Event| {
            matches!(
                event,
                Event::Promoted { .. } | Event::Reconfigured { .. } | Event::Started { fresh: true, .. }
            )
        };
        let last = self.last(place, change).map(|last| (last, &self.run.records[last].event));
        match (last, self.master_of(place)) {
            (Some((_, Event::Promoted { .. })), _) => {
                titled(self.event("promoted", Some(place)), format!("why {name} is a master"))
            }
            (Some((last, Event::Started { .. })), None) => {
                let mut answer = titled(self.record(last), format!("why {name} is a master"));
                answer["remarks"] =
                    json!([format!("{name} started as a new node, and every new node is a master.")]);
                answer
            }
            (Some((last, _)), None) => titled(self.record(last), format!("why {name} is not a master")),
            (None, None) => plain(
                format!("why {name} is a master"),
                vec![format!(
                    "{name} has been a master from the beginning. {name} never needed an election."
                )],
            ),
            (Some((last, Event::Reconfigured { was_master: true, .. })), _) => {
                titled(self.record(last), format!("why {name} is not a master any more"))
            }
            // An earlier promotion does not explain why it is a replica now.
            (Some((last, _)), _)
                if self.last(place, |event| matches!(event, Event::Promoted { .. })).is_some() =>
            {
                titled(self.record(last), format!("why {name} is not a master any more"))
            }
            (_, Some(master)) => {
                titled(self.stands_back(place, master, "promoted"), format!("why {name} is not a master"))
            }
        }
    }

    fn candidate(&self, place: Place) -> Value {
        let name = self.name(place);
        let answer = match self.master_of(place) {
            Some(master) => self.stands_back(place, master, "election-started"),
            None => self.event("election-started", Some(place)),
        };
        let asked = if answer["happened"] == true { "asked" } else { "did not ask" };
        titled(answer, format!("why {name} {asked} for votes"))
    }

    /// How far a replica came on its way to replace its master.
    fn stands_back(&self, place: Place, master: Place, event: &str) -> Value {
        let name = self.name(place);
        let of = self.name(master);
        let answer = self.with_election(self.event(event, Some(place)), place);
        let is_hindered = self.suspicion(place, master).is_some() || self.gone(place).is_some();
        if answer["happened"] == true || !answer["short"].is_null() || is_hindered {
            return answer;
        }
        let why = match self.gone(master) {
            None => format!("{name} replicates {of}, and considers {of} healthy, so no failover is needed."),
            Some(_) => format!(
                "{name} replicates {of}, and has not noticed yet that {of} is gone: detecting a failure takes the node timeout."
            ),
        };
        plain(String::new(), vec![why])
    }

    /// The master of a replica, as it knows itself.
    fn master_of(&self, place: Place) -> Option<Place> {
        let noted = |key: &str| self.finished.frames.last(place, key, self.until_ns);
        let is_replica = noted("master").is_some_and(|it| it == false);
        if !is_replica {
            return None;
        }
        noted("of").and_then(Value::as_u64).map(|of| Place(of as u32))
    }

    fn service(&self, place: Place) -> Value {
        let name = self.name(place);
        let title = format!("why {name} did not serve");
        let turned = |from: &dyn Fn(&Event) -> bool, to: &dyn Fn(&Event) -> bool| {
            let last = self.last(place, |event| from(event) || to(event))?;
            from(&self.run.records[last].event).then_some(last)
        };
        // A master that has just started is down from the beginning, so it records no change of its state.
        let down = |event: &Event| matches!(event, Event::StateFail { .. } | Event::StateHeld { .. });
        let up = |event: &Event| matches!(event, Event::StateOk);
        let full = |event: &Event| matches!(event, Event::AofError);
        let written = |event: &Event| matches!(event, Event::AofErrorOver);
        match self.gone(place).or_else(|| turned(&down, &up)).or_else(|| turned(&full, &written)) {
            Some(last) => titled(self.record(last), title),
            None => plain(
                title,
                vec![format!(
                    "{name} is running, sees the cluster up and can write.{}",
                    self.client_error(place)
                        .map(|why| format!(" The client's error was: {why}."))
                        .unwrap_or_default()
                )],
            ),
        }
    }

    /// The reason of the last failed operations at a node.
    fn client_error(&self, place: Place) -> Option<&str> {
        let mut failures = self.run.client_failures.iter();
        failures
            .rfind(|it| it.node == Some(place) && it.first_ns <= self.until_ns)
            .map(|failure| &*failure.why)
    }

    fn successor(&self, master: Place) -> Value {
        let name = self.name(master);
        let records = &self.run.records[..self.end];
        let replaced = |record: &Record| matches!(record.event, Event::Promoted { old_master: Some(old), .. } if self.lives_at(old, master));
        let since = self.gone(master).unwrap_or_default();
        if let Some(index) = records.iter().rposition(replaced).filter(|index| *index > since)
            && let Some(winner) = records[index].place
        {
            return titled(
                self.event("promoted", Some(winner)),
                format!("why {} replaced {name}", self.name(winner)),
            );
        }
        let title = format!("why nobody has replaced {name}");
        let places = (0..self.run.names.places.len() as u32).map(Place);
        let replicas: Vec<Place> = places.filter(|place| self.master_of(*place) == Some(master)).collect();
        if replicas.is_empty() {
            return plain(title, vec![format!("{name} has no replica.")]);
        }
        // The steps are those of one replica; the reasons are those of all.
        let answers: Vec<Value> =
            replicas.iter().map(|place| self.stands_back(*place, master, "promoted")).collect();
        let steps = |answer: &&Value| answer["steps"].as_array().map_or(0, Vec::len);
        let mut answer = answers.iter().max_by_key(steps).expect("there is a replica").clone();
        let own = answer["remarks"].as_array().cloned().unwrap_or_default();
        let all = answers.iter().filter_map(|answer| answer["remarks"].as_array()).flatten();
        let is_reason = |remark: &&Value| remark.as_str().is_some_and(|it| it.starts_with("cause: "));
        let others = all.filter(is_reason).filter(|remark| !own.contains(remark));
        answer["remarks"] = others.chain(&own).cloned().collect();
        titled(answer, title)
    }
}

/// The node that an event of failure detection speaks of.
pub(crate) fn about(event: &Event) -> Option<NodeIx> {
    match event {
        Event::Pfail { subject }
        | Event::PfailCleared { subject }
        | Event::Fail { subject, .. }
        | Event::FailReceived { subject, .. }
        | Event::FailCleared { subject, .. } => Some(*subject),
        _ => None,
    }
}

pub(crate) fn ends_process(event: &Event) -> bool {
    matches!(event, Event::Crashed | Event::PoweredOff | Event::Paused | Event::Exited { .. })
}

pub(crate) fn begins_process(event: &Event) -> bool {
    matches!(event, Event::Started { .. } | Event::Resumed)
}

fn titled(mut answer: Value, title: String) -> Value {
    answer["title"] = title.into();
    answer
}

/// An answer without steps.
fn plain(title: String, remarks: Vec<String>) -> Value {
    json!({ "title": title, "happened": false, "remarks": remarks, "steps": [], "refused": [] })
}

fn to_json(answer: &Explanation<'_>) -> Value {
    let line = |line: &StoryLine| {
        json!({
            "t": millis(line.at_ns as i64),
            "who": line.who,
            "mark": mark(line.sentence.symbol),
            "what": line.what(),
            "why": line.why(),
        })
    };
    let step = |(told, causes): &(StoryLine, Vec<usize>)| {
        let mut step = line(told);
        step["because"] = json!(causes);
        step
    };
    object_of([
        ("title", json!(answer.title())),
        ("happened", json!(answer.happened())),
        ("remarks", json!(answer.remarks())),
        ("steps", answer.step_lines().iter().map(step).collect()),
        ("refused", answer.refusal_lines().iter().map(line).collect()),
    ])
}
