//! One run as a page of its own: a single file that opens without a server and without the simulator.
//!
//! It is the page of the lab with another engine (`page/recorded.js`), which answers from what is in the file.

use std::collections::BTreeSet;

use rcsim_explain::NodeStates;
use rcsim_observe::{BinaryReport, DetailKinds, Details, Observer, Operation, Record, Summary, WorldView};
use rcsim_report::answer;
use rcsim_report::secrets::{Secrets, outgoing};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use crate::answers::answers;
use crate::applications;
use crate::client_counts::ClientCounts;
use crate::elections::Elections;
use crate::frames::StateFrames;
use crate::goals::GoalWatch;
use crate::json::{object_of, to_bytes};
use crate::lab::plan;
use crate::lesson::glossary;
use crate::message_log::MessageLog;
use crate::news::News;
use crate::packet_log::PacketLog;
use crate::page::{self, Packing};
use crate::partitions::Partitions;
use crate::request::RunInput;
use crate::run_json::FinishedRun;

/// The sampling interval for pending PINGs in small clusters, in ns.
const LOOK_EVERY_NS: u64 = 100_000_000;
/// Clusters with more nodes than this are looked at less often: each look costs the square of their number.
const SMALL: u64 = 20;
/// The ring draws messages for up to this many nodes (`page/traffic.js`).
const NODES_WITH_PACKETS: usize = 40;
/// The page has the messages of at most this many seconds.
const SECONDS: usize = 40;

/// What the page needs of a run that cannot be seen when it is over.
#[derive(Debug)]
pub struct Recording {
    pub(crate) frames: StateFrames,
    pub(crate) elections: Elections,
    pub(crate) partitions: Partitions,
    pub(crate) clients: ClientCounts,
    pub(crate) states: NodeStates,
    pub(crate) news: News,
    pub(crate) goals: GoalWatch,
    /// Only for the lab, and a small cluster.
    pub(crate) messages: Option<MessageLog>,
    /// Only for a page of its own, and a small cluster.
    packets: Option<PacketLog>,
    sample_every_ns: u64,
    subject: Option<Subject>,
}

/// A finding of `rcsim test`, which the page of its run shows in place of the verdict. The search judges the program by
/// other rules, so the run itself may have passed.
#[derive(Clone, Debug)]
pub struct Subject {
    /// The outcome and the message.
    pub title: String,
    /// The fault and the evidence.
    pub lines: Vec<String>,
    /// Whether it is a certain bug.
    pub is_bug: bool,
}

/// The commands that the page names.
#[derive(Clone, Debug, Default)]
pub struct Commands {
    /// Repeats the run.
    pub again: String,
    /// Opens it in the lab, where it can be changed. `None` for a run of server binaries or programs, which the
    /// lab does not start.
    pub live: Option<String>,
}

impl Observer for Recording {
    fn details(&self) -> DetailKinds {
        DetailKinds { packets: self.packets.is_some() || self.messages.is_some(), ..self.states.details() }
    }

    fn observe_details(&mut self, details: &Details, world: &dyn WorldView) {
        self.states.observe_details(details, world);
        if let Some(messages) = &mut self.messages {
            messages.add(&details.messages);
        }
        if let Some(packets) = &mut self.packets {
            packets.add(&details.packets);
        }
    }

    fn sample_every_ns(&self) -> u64 {
        self.sample_every_ns
    }

    fn sample(&mut self, world: &dyn WorldView) {
        self.frames.look(None, world);
        self.states.sample(world);
    }

    fn operations(&mut self, operations: &[Operation]) {
        self.clients.count(operations);
        self.goals.operations(operations);
    }

    fn record(&mut self, record: &Record, world: &dyn WorldView) {
        self.frames.look(Some(record), world);
        self.elections.look(record, world);
        self.partitions.look(record, world);
        self.states.record(record, world);
        self.news.look(record, self.states.teller(record), world);
        if let Some(packets) = &mut self.packets {
            packets.note_event(record.at_ns);
        }
    }
}

impl Recording {
    /// An empty recording for a run of this scenario.
    pub fn of(scenario: &Scenario) -> Recording {
        let packets = (scenario.node_names().len() <= NODES_WITH_PACKETS).then(PacketLog::default);
        Recording { packets, messages: None, ..Recording::for_lab(scenario) }
    }

    /// An empty recording for the lab.
    pub(crate) fn for_lab(scenario: &Scenario) -> Recording {
        Recording {
            frames: StateFrames::default(),
            elections: Elections::default(),
            partitions: Partitions::default(),
            clients: ClientCounts::of(scenario),
            states: NodeStates::default(),
            news: News::default(),
            goals: GoalWatch::default(),
            messages: (scenario.node_names().len() <= NODES_WITH_PACKETS).then(MessageLog::default),
            packets: None,
            sample_every_ns: LOOK_EVERY_NS * (scenario.node_names().len() as u64 / SMALL).pow(2).max(1),
            subject: None,
        }
    }

    /// Makes the page the replay of a finding.
    pub fn show_as(&mut self, subject: Subject) {
        self.subject = Some(subject);
    }

    /// The page of a run that kept all its records.
    pub fn page(
        mut self,
        run: Summary,
        scenario: Scenario,
        report: &BinaryReport,
        commands: &Commands,
    ) -> String {
        let packets = self.packets.take();
        let subject = self.subject.take();
        let of = RunInput { scenario, seed: run.seed };
        let run = FinishedRun::of(of, run, report.clone(), self);
        let mut told = run.until(run.summary.sim_ns);
        told["answer"]["rows"] = answer::rows_to_json(&answer::rows_of_page(&run.summary));
        applications::add(&run.summary, &mut told);
        if let Some(Subject { title, lines, is_bug }) = subject {
            told["subject"] = json!({ "title": title, "lines": lines, "isBug": is_bug });
        }
        let mut start = plan("", &run.of.scenario, run.of.seed);
        (start["lessons"], start["pieces"]) = (json!([]), json!([]));
        start["glossary"] = glossary::to_json();
        let binaries: Vec<String> = report.binaries.iter().map(rcsim_report::binaries::identity).collect();
        let programs = rcsim_report::applications::command_lines(&run.summary);
        start["recorded"] = json!({ "again": commands.again, "live": commands.live, "binaries": binaries, "programs": programs });
        let mut packets = packets.map_or(Value::Null, |packets| packets.to_json(&seconds(&told)));
        let mut why = answers(&run, told["lines"].as_array().map(Vec::as_slice).unwrap_or_default());
        let secrets = Secrets::of(&run.summary);
        [&mut told, &mut why].into_iter().for_each(|it| rcsim_report::secrets::mask_json(it, &secrets));
        outgoing::json(&mut packets);
        outgoing::json(&mut start["recorded"]);
        let mut start = outgoing::json_definition(start);
        // The nodes keep a password that a program needs, but the lab cannot run a program anyway.
        if run.of.scenario.runs_programs() {
            rcsim_report::secrets::mask_json(&mut start["scenario"], &secrets);
        }
        let data = object_of([("start", start), ("why", why), ("packets", packets), ("run", told)]);
        let engine = include_str!("../page/recorded.js");
        page::one_file(&[("engine.js", engine)], &[("run", &to_bytes(&data))], Packing::Quick)
    }
}

/// The seconds in which something happened: elections first.
fn seconds(told: &Value) -> BTreeSet<u64> {
    let second = |ms: &Value| (ms.as_f64().unwrap_or_default() / 1_000.0) as u64;
    let of = |key: &str| told[key].as_array().into_iter().flatten();
    let elections = of("elections").flat_map(|it| second(&it["from"])..=second(&it["to"]));
    let events = of("lines").filter(|line| line["mark"] != "rest").map(|line| second(&line["t"]));
    let mut seconds = BTreeSet::new();
    for second in elections.chain(events) {
        if seconds.len() < SECONDS {
            seconds.insert(second);
        }
    }
    seconds
}
