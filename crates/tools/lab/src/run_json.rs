//! A whole run as JSON: its story, its elections, its faults, and what the nodes believed at each moment.

use std::borrow::Cow;

use rcsim_explain::{NodeStates, RecordedRun};
use rcsim_observe::{ActionSubject, BinaryReport, Doubt, Event, Finding, Record, RunHarm, Summary};
use rcsim_report::answer;
use rcsim_report::applications::HIDDEN_OUTPUT_HINT;
use rcsim_report::narration::story;
use rcsim_report::{Interest, StoryLine, Symbol, VerdictText, results, sentence};
use rcsim_runner::{Keep, Options, Servers, Strictness, judge_on_model, run_observed};
use serde_json::{Value, json};

use crate::client_counts::ClientCounts;
use crate::elections::Elections;
use crate::frames::{StateFrames, millis};
use crate::goals::{Goal, in_plain_words};
use crate::lost_writes::loss_groups;
use crate::message_hits::MessageHit;
use crate::message_log::MessageLog;
use crate::news::News;
use crate::partitions::Partitions;
use crate::recording::Recording;
use crate::request::RunInput;

/// A run with what the page needs of it.
pub(crate) struct FinishedRun {
    pub(crate) of: RunInput,
    pub(crate) summary: Summary,
    pub(crate) binaries: BinaryReport,
    pub(crate) frames: StateFrames,
    pub(crate) elections: Elections,
    pub(crate) partitions: Partitions,
    pub(crate) clients: ClientCounts,
    pub(crate) states: NodeStates,
    pub(crate) messages: MessageLog,
    news: News,
    goals: Vec<Goal>,
}

impl FinishedRun {
    /// Runs a scenario, as long as `go_on` says so.
    pub(crate) fn new(of: RunInput, go_on: &dyn Fn() -> bool) -> FinishedRun {
        let mut recording = Recording::for_lab(&of.scenario);
        let options = Options { keep: Keep::All, ..Options::seeded(of.seed) };
        let mut summary = run_observed(&of.scenario, &options, go_on, &mut recording);
        judge_on_model(&mut summary, &of.scenario, &options, Strictness::default(), go_on);
        FinishedRun::of(of, summary, BinaryReport::default(), recording)
    }

    pub(crate) fn of(
        of: RunInput,
        summary: Summary,
        binaries: BinaryReport,
        recording: Recording,
    ) -> FinishedRun {
        let Recording { frames, elections, partitions, clients, states, news, goals, messages, .. } =
            recording;
        let goals = goals.goals(&of.scenario, &summary);
        let messages = messages.unwrap_or_default();
        let is_exercise = of.scenario.exercise.is_some() && binaries.is_empty();
        let goals = if is_exercise { in_plain_words(goals, &of.scenario) } else { goals };
        FinishedRun {
            of,
            summary,
            binaries,
            frames,
            elections,
            partitions,
            clients,
            states,
            messages,
            news,
            goals,
        }
    }

    /// The run for explanations.
    pub(crate) fn recorded(&self) -> RecordedRun<'_> {
        RecordedRun { summary: &self.summary, states: &self.states }
    }

    /// What the page of the lab shows. What comes behind the end of the scenario, while the recovery is judged, is no part of it.
    pub(crate) fn to_json(&self) -> Value {
        self.until(self.of.scenario.until.as_nanos().min(self.summary.sim_ns))
    }

    /// The run up to a time.
    pub(crate) fn until(&self, end_ns: u64) -> Value {
        let run = &self.summary;
        let hits = MessageHit::all(&self.of.scenario, run, &self.messages);
        let mut without_hits = Cow::Borrowed(run);
        for hit in &hits {
            without_hits.to_mut().records.retain(|record| !hit.replaces(record));
        }
        self.drop_final_repairs(&mut without_hits, end_ns);
        let lines = story(&without_hits, Interest::Story);
        let shown = lines.iter().filter(|line| line.at_ns <= end_ns);
        let losses = loss_groups(run, end_ns);
        let mut lines: Vec<Value> = shown.map(|line| self.line(line)).collect();
        let of_losses = losses.iter().flat_map(|group| group.lines(run, end_ns));
        for line in of_losses.chain(hits.iter().map(|hit| hit.line(&run.names))) {
            lines.insert(lines.partition_point(|other| other["t"].as_f64() <= line["t"].as_f64()), line);
        }
        let mut told = json!({
            "name": run.scenario,
            "about": self.of.scenario.description,
            "seed": run.seed.to_string(),
            "verdict": run.verdict.name(),
            "reason": VerdictText::of(run).reason,
            "answer": answer::to_json(run),
            "fingerprint": run.fingerprint,
            "end": millis(end_ns as i64),
            "timeout": self.frames.timeout_ms(),
            "nodes": run.names.places,
            "zones": self.of.scenario.cluster.zone_of_each_node(),
            "lines": lines,
            "partitions": self.partitions.to_json(end_ns),
            "clients": self.clients.to_json(run, end_ns),
            "lossGroups": losses.iter().map(|group| group.to_json(run)).collect::<Value>(),
            "faults": FinishedRun::faults(&without_hits, end_ns),
            "idle": self.idle(),
            "elections": self.elections.to_json(&run.names, end_ns),
            "lost": run.clients.lost_acknowledged,
        });
        // Server binaries do not show who told them.
        told["news"] = if self.binaries.is_empty() { self.news.to_json(end_ns) } else { json!([]) };
        told["headline"] = VerdictText::of(run).short_sentence(run).into();
        // A page has no option that shows the details, and has room for them.
        told["answer"]["rows"] = answer::rows_to_json(&answer::rows(run, true));
        told["lastingOutage"] = self.lasting_outage();
        told["failure"] = self.failure(end_ns);
        told["hits"] = hits.into_iter().map(MessageHit::to_json).collect();
        told["goals"] = self.goals.iter().map(Goal::to_json).collect();
        told["messagesEnd"] = self.messages.full_since_ns().map(|at_ns| millis(at_ns as i64)).into();
        // The frames are the largest part, and `json!` would copy them.
        told["frames"] = self.frames.to_json(end_ns);
        if let (Value::Object(told), Value::Object(results)) =
            (&mut told, results(run, &self.binaries, end_ns))
        {
            told.extend(results);
        }
        self.drop_missed_goals(&mut told["findings"]);
        told
    }

    /// The goal of an exercise that a finding reports as missed. A learner knows the goals, but not the IDs of findings.
    pub(crate) fn missed_goal(&self, finding: &Finding) -> Option<&Goal> {
        let position = finding.facts.expectation.as_ref()?;
        let is_goal =
            self.of.scenario.exercise.is_some() && self.binaries.is_empty() && position.check.is_none();
        if is_goal { self.goals.get(position.index) } else { None }
    }

    /// The panel of an exercise has the missed goals in plain words, so the list of findings does not repeat them.
    fn drop_missed_goals(&self, findings: &mut Value) {
        let Value::Array(findings) = findings else { return };
        for missed in self.summary.findings.iter().filter(|it| self.missed_goal(it).is_some()) {
            findings.retain(|it| it["id"] != missed.id.as_str());
        }
    }

    /// The outage that has not ended by itself, if that is the first reason to doubt the run.
    fn lasting_outage(&self) -> Value {
        match self.summary.judgement().doubts.first() {
            Some(Doubt::Harm(RunHarm::Outage(outage))) => {
                json!({ "isOfWrites": outage.is_of_writes, "endsWithFault": outage.is_healed })
            }
            _ => Value::Null,
        }
    }

    /// The moment at which a replay shows the first harm for which the run has not passed, and the name of that harm.
    fn failure(&self, end_ns: u64) -> Value {
        let run = rcsim_runner::FinishedRun {
            scenario: &self.of.scenario,
            options: &Options::seeded(self.of.seed),
            servers: &Servers::default(),
            summary: &self.summary,
        };
        let harms = rcsim_runner::harms_of_failure(run);
        let Some(harm) = harms.first().filter(|it| it.shown_ns() <= end_ns) else { return Value::Null };
        let finding = rcsim_runner::main_finding(run)
            .filter(|it| rcsim_runner::excuse(run.scenario, run.options, it).is_none());
        let name = finding
            .map(|it| if self.missed_goal(it).is_some() { "goal missed" } else { it.id.as_str() })
            .or(self.summary.judgement().harms().next().map(RunHarm::name));
        json!({ "ms": millis(harm.shown_ns() as i64), "name": name.unwrap_or("outage") })
    }

    /// At the end of the scenario, the run ends all faults to judge the recovery. If the page stops there, those ends would
    /// give a duration to a fault that the reader has chosen to leave.
    fn drop_final_repairs(&self, run: &mut Cow<'_, Summary>, end_ns: u64) {
        let from_ns = end_ns.max(self.of.scenario.until.as_nanos());
        let is_final =
            |record: &Record| record.at_ns >= from_ns && matches!(record.event, Event::FaultEnded { .. });
        if run.records.iter().any(is_final) {
            run.to_mut().records.retain(|record| !is_final(record));
        }
    }

    fn line(&self, line: &StoryLine) -> Value {
        let goal = self.finding_of(line).and_then(|index| self.missed_goal(&self.summary.findings[index]));
        let (what, why) = match goal {
            Some(goal) => (format!("this goal is missed: {}", goal.text), String::new()),
            // The page has the whole output of a program, and no options.
            None if line.sentence.why == HIDDEN_OUTPUT_HINT => (line.what(), String::new()),
            None => (line.what(), line.why()),
        };
        json!({
            "t": millis(line.at_ns as i64),
            "until": millis(line.last_ns as i64),
            "who": line.who,
            "mark": mark(line.sentence.symbol),
            "what": what,
            "why": why,
            "ask": self.question(line),
        })
    }

    /// The number of the finding that a line tells.
    fn finding_of(&self, line: &StoryLine) -> Option<usize> {
        if line.sentence.symbol != Symbol::Violation {
            return None;
        }
        self.summary.findings.iter().position(|it| it.at_ns == line.at_ns && it.text == line.sentence.why)
    }

    /// What the page has to ask to learn why this line came about; nothing for a fault or a command of the timeline.
    fn question(&self, line: &StoryLine) -> Value {
        let run = &self.summary;
        if line.sentence.symbol == Symbol::Violation {
            return self.finding_of(line).map_or(Value::Null, |index| json!({ "finding": index }));
        }
        let first = run.records.partition_point(|record| record.at_ns < line.at_ns);
        let same_time = run.records[first..].iter().take_while(|record| record.at_ns == line.at_ns);
        let names = rcsim_observe::Names { now_ns: Some(line.at_ns), ..run.names.clone() };
        let is_it = |record: &&Record| {
            let said = sentence(&record.event, &names, &run.faults);
            (said.verb, &said.rest) == (line.sentence.verb, &line.sentence.rest)
        };
        match same_time.into_iter().find(is_it) {
            Some(record)
                if !matches!(record.event, Event::FaultStarted { .. } | Event::FaultEnded { .. }) =>
            {
                json!({
                    "event": record.event.name(),
                    "node": record.place.map(|place| run.names.place(place)),
                    "until": millis(record.at_ns as i64),
                })
            }
            Some(_) => Value::Null,
            None => {
                let mut failures = run.client_failures.iter().filter(|it| it.first_ns == line.at_ns);
                let node = failures.find_map(|failure| failure.node).map(|node| run.names.place(node));
                node.map_or(
                    Value::Null,
                    |node| json!({ "service": node, "until": millis(line.at_ns as i64) }),
                )
            }
        }
    }

    /// The entries of the timeline that had no effect, by their number.
    fn idle(&self) -> Vec<usize> {
        let faults = self.summary.faults.iter().enumerate();
        faults.filter(|(_, fault)| !fault.fired()).map(|(index, _)| index).collect()
    }

    /// The faults that lasted: what is over at once is told by its line.
    fn faults(run: &Summary, end_ns: u64) -> Vec<Value> {
        let mut faults = Vec::new();
        for record in &run.records {
            let Event::FaultStarted { fault } = record.event else { continue };
            let Some(ledger) = run.faults.get(fault as usize) else {
                continue;
            };
            if record.at_ns > end_ns {
                continue;
            }
            let Some(execution) = ledger.execution_at(record.at_ns) else { continue };
            let to_ns = execution.end_ns.map_or(end_ns, |at_ns| end_ns.min(at_ns));
            if to_ns > record.at_ns
                && !matches!(ledger.subject(), Some(ActionSubject::Program | ActionSubject::Command))
            {
                faults.push(json!({
                    "from": millis(record.at_ns as i64),
                    "to": millis(to_ns as i64),
                    "kind": ledger.word(),
                    "targets": execution.labels(),
                }));
            }
        }
        faults
    }
}

/// A word for the symbol of a line.
pub(crate) const fn mark(symbol: Symbol) -> &'static str {
    match symbol {
        Symbol::Fault => "fault",
        Symbol::Up => "up",
        Symbol::Down => "down",
        Symbol::Violation => "broken",
        Symbol::Rest => "rest",
    }
}
