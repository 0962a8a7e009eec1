//! Turns the steps of a counterexample into an ordinary scenario, and runs it with complete nodes.
//!
//! The search has no times, so the scenario is built step by step, and a trial run after each step finds them:
//!
//! * The master crashes. Just before the other nodes suspect it, their PINGs start to vanish. Only one extra replica, the
//!   witness, still collects failure reports, and its FAIL messages are delayed until each node's step.
//! * Every message of the election vanishes, unless a later step receives it; it is then delayed until that step.
//! * Queued output is a PUBLISH from redis-cli, which the node handles in the turn before the message.
//! * A long timer runs out while heartbeats flow. If that changes the election, the node's clock jumps instead.
//!
//! This can fail: the search allows any order of timers, and real timers have lengths.

use std::cell::Cell;

use rcsim_election::{
    Counterexample, Crash, FAILED_MASTER, Property, Setup, Step, StepInput, Timer, node_name,
};
use rcsim_observe::{DetailKinds, Details, Event, EventKind, Observer, Packet, Place, Record, WorldView};
use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{NodeIx, SharedSort};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use super::step_text::sentences;
use crate::signature::Signature;

const MS: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MS;
/// The node timeout, in ns. It is long, so that no link is closed while the PINGs vanish.
const NODE_TIMEOUT: u64 = 30 * SECOND;
/// The time at which the master stops answering, in ns.
const FAILS_AT: u64 = SECOND;
/// The time at which the PINGs start to vanish, in ns.
const SILENT_FROM: u64 = FAILS_AT + NODE_TIMEOUT - SECOND;
/// The time by which all nodes suspect the master, in ns.
const SUSPECTED_AT: u64 = FAILS_AT + NODE_TIMEOUT + 500 * MS;
/// The time between two steps, in ns: more than a turn with an fsync takes.
const GAP: u64 = 5 * MS;
/// The time in which all links to a node are opened again, in ns.
const RECONNECT: u64 = 400 * MS;
/// The longest election delay, with some margin, in ns.
const LONGEST_DELAY: u64 = 4 * SECOND;
/// Less than a turn of the event loop takes, in ns.
const WITHIN_TURN: u64 = 20_000;
/// The number of seeds that are tried. A seed decides the node IDs and the election delays.
const SEEDS: u64 = 4;
/// The messages that the replay steers.
const STEERED: [MessageKind; 6] = [
    MessageKind::Fail,
    MessageKind::AuthRequest,
    MessageKind::AuthAck,
    MessageKind::AuthNack,
    MessageKind::Update,
    MessageKind::Pong,
];
/// The events by which the replay recognises that a step has happened.
const MILESTONES: [EventKind; 4] = [
    EventKind::ElectionScheduled,
    EventKind::ElectionStarted,
    EventKind::VoteGranted,
    EventKind::ElectionWon,
];

/// A counterexample as a scenario.
#[derive(Clone, Debug)]
pub struct Replay {
    /// The scenario, with its seed. If no attempt showed the finding, this is the attempt that got furthest.
    pub scenario: Scenario,
    /// The result of its run.
    pub outcome: ReplayOutcome,
    /// Whether the scenario lets a clock jump in place of a long wait.
    pub has_clock_jumps: bool,
}

/// The result of a replay, from the worst to the best.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReplayOutcome {
    /// The step with this index did not happen.
    Diverged(usize),
    /// All steps happened, but the checkers of the run do not report the violation.
    NotReported,
    /// The checkers report the same violation, in these words.
    Shown(String),
}

/// Tries several ways to replay a counterexample, and returns the first that shows its violation.
pub(super) fn replay(setup: &Setup, found: &Counterexample) -> Replay {
    let is_long = |step: &Step| matches!(step.input, Some(StepInput::Expire(timer)) if is_long(timer));
    let paces = if found.steps.iter().any(is_long) { &[false, true][..] } else { &[false] };
    // The other kind of crash can leave the same file. A kill resets the links, and keeps an unsynced FAIL flag; a power loss
    // also undoes a write that follows its message too closely for a kill.
    let crashes = match found.steps.iter().find_map(|step| step.crash) {
        None => &[None][..],
        Some(Crash::Kill) => &[None, Some(Crash::PowerLoss)],
        Some(Crash::PowerLoss) => &[None, Some(Crash::Kill)],
    };
    let mut best: Option<Replay> = None;
    for &jumps_clocks in paces {
        for &forced_crash in crashes {
            for seed in 1..=SEEDS {
                let replay = Attempt::new(setup, found, seed, jumps_clocks, forced_crash).run();
                match replay.outcome {
                    ReplayOutcome::Shown(_) => return replay,
                    ReplayOutcome::NotReported if !found.violation.property.is_invariant() => return replay,
                    _ => best = best.filter(|best| best.outcome >= replay.outcome).or(Some(replay)),
                }
            }
        }
    }
    best.expect("there was an attempt")
}

/// Whether a timer takes node timeouts.
fn is_long(timer: Timer) -> bool {
    matches!(timer, Timer::ElectionTimeout | Timer::ElectionRetry | Timer::VotePause(_))
}

/// One attempt to build the scenario. All times are virtual ns.
struct Attempt<'a> {
    setup: &'a Setup,
    found: &'a Counterexample,
    seed: u64,
    jumps_clocks: bool,
    /// The kind of crash that replaces the crashes of the steps.
    forced_crash: Option<Crash>,
    /// The time of the next step.
    now: u64,
    /// The time at which the witness sends FAIL, once it is known.
    fail_sent: Option<u64>,
    /// The time of each step so far.
    step_times: Vec<u64>,
    /// The steered messages so far, each with its arrival; without an arrival it vanishes.
    messages: Vec<Packet>,
    /// The periods in which heartbeats flow.
    waits: Vec<(u64, u64)>,
    /// The crashes, commands and clock jumps so far, each with its time.
    actions: Vec<(u64, Value)>,
}

impl<'a> Attempt<'a> {
    fn new(
        setup: &'a Setup,
        found: &'a Counterexample,
        seed: u64,
        jumps_clocks: bool,
        forced_crash: Option<Crash>,
    ) -> Attempt<'a> {
        Attempt {
            setup,
            found,
            seed,
            jumps_clocks,
            forced_crash,
            now: SILENT_FROM,
            fail_sent: None,
            step_times: Vec::new(),
            messages: Vec::new(),
            waits: Vec::new(),
            actions: failure_entries(setup),
        }
    }

    fn run(mut self) -> Replay {
        let has_started = self.wait_for_witness().is_some();
        let diverged =
            (0..self.found.steps.len()).find(|index| !has_started || self.take_step(*index).is_none());
        let (scenario, options) = self.parsed(self.now + GAP);
        let summary = rcsim_runner::run_observed(&scenario, &options, &|| true, &mut ());
        let violation = &self.found.violation;
        // Later findings would come from the recovery after the last step.
        let shown =
            summary.findings.iter().filter(|finding| finding.at_ns <= self.now + GAP).find(|finding| {
                let signature = Signature::of(&summary, finding);
                // Without a safeguard, the detectors may find no evidence for the weakness that the search names.
                let is_unnamed = signature.weakness().is_none() && !self.setup.behaviour.without.is_empty();
                // The search does not remember that an earlier winner counted late votes (W-X-13); the checkers do.
                let is_unattributed =
                    violation.property == Property::OneWinner && violation.weakness.is_none();
                signature.id == violation.property.id()
                    && (signature.weakness() == violation.weakness || is_unnamed || is_unattributed)
            });
        let outcome = match (shown, diverged) {
            (Some(finding), _) => ReplayOutcome::Shown(finding.text.clone()),
            (None, Some(index)) => ReplayOutcome::Diverged(index),
            (None, None) => ReplayOutcome::NotReported,
        };
        Replay {
            scenario,
            outcome,
            has_clock_jumps: self.actions.iter().any(|(_, action)| action.get("clock").is_some()),
        }
    }

    fn wait_for_witness(&mut self) -> Option<()> {
        let log = self.run_until(SUSPECTED_AT + SECOND);
        let at = log.times(witness(self.setup), EventKind::Fail).next()?;
        (self.fail_sent, self.now) = (Some(at), at + GAP);
        self.steer_messages(None).map(|_| ())
    }

    /// Adds the entries for a step; `None` if the step does not happen in the trial run.
    fn take_step(&mut self, index: usize) -> Option<()> {
        let step = &self.found.steps[index];
        let node = step.node;
        let name = node_name(step.node);
        let start = self.now;
        let milestone = self.milestone(index);
        match step.input {
            Some(StepInput::Expire(timer)) => self.let_expire(node, timer)?,
            Some(StepInput::Cron) if milestone.is_none() => self.now += 100 * MS,
            Some(StepInput::Cron) | None => {}
            // A node that has restarted after a kill still has the flag.
            Some(StepInput::Fail) => _ = self.deliver(witness(self.setup), node, MessageKind::Fail, 0),
            Some(StepInput::Heartbeat(_)) => return None,
            Some(StepInput::Receive { from, kind, sent_in, has_queued_output }) => {
                if has_queued_output {
                    self.queue_output(node)?;
                }
                self.deliver(from, node, kind, self.step_times[sent_in])?;
            }
        }
        self.now += GAP;
        let at = self.steer_messages(milestone)?.unwrap_or(start);
        self.step_times.push(at);
        self.now = self.now.max(at + GAP);
        if let Some(crash) = step.crash {
            let action =
                if self.forced_crash.unwrap_or(crash) == Crash::Kill { "crash" } else { "power-off" };
            self.actions.push((at + WITHIN_TURN, json!({ action: name, "for": "20ms" })));
            self.now += RECONNECT;
        }
        Some(())
    }

    /// The last milestone of a step: its node, its kind, and the number of such events of that node before it.
    fn milestone(&self, index: usize) -> Option<(NodeIx, EventKind, usize)> {
        let step = &self.found.steps[index];
        let kind = step.events.iter().map(Event::kind).rfind(|kind| MILESTONES.contains(kind))?;
        let earlier = self.found.steps[..index].iter().filter(|earlier| earlier.node == step.node);
        Some((
            step.node,
            kind,
            earlier.flat_map(|step| &step.events).filter(|event| event.kind() == kind).count(),
        ))
    }

    /// Lets the first such message that was sent since `since` arrive now.
    fn deliver(&mut self, from: NodeIx, to: NodeIx, kind: MessageKind, since: u64) -> Option<()> {
        let is_it = |it: &&mut Packet| {
            (it.from, it.to, it.kind, it.arrives_ns) == (place(from), place(to), kind, None)
        };
        let message = self.messages.iter_mut().filter(|message| message.sent_ns >= since).find(is_it)?;
        message.arrives_ns = Some(self.now);
        Some(())
    }

    /// Lets a node publish, and sets the time to just after it has queued the PUBLISH messages.
    fn queue_output(&mut self, node: NodeIx) -> Option<()> {
        let command = format!("-h {} PUBLISH channel message", node_name(node));
        self.actions.push((self.now, json!({ "cli": command })));
        let log = self.run_until(self.now + SECOND);
        self.now = log.published.into_iter().find(|sent| *sent >= self.now)? + WITHIN_TURN;
        Some(())
    }

    fn let_expire(&mut self, node: NodeIx, timer: Timer) -> Option<()> {
        if !is_long(timer) {
            // The step after an election delay waits for its own milestone.
            self.now += if timer == Timer::ElectionDelay { 0 } else { 2_200 * MS };
        } else if self.jumps_clocks {
            let jump = format!("+{}s", (2 * NODE_TIMEOUT + SECOND) / SECOND);
            self.actions.push((self.now, json!({ "clock": { "node": node_name(node), "jump": jump } })));
            // The jump makes the node close its links. A candidate opens them during its next election delay.
            self.now += if matches!(timer, Timer::VotePause(_)) { RECONNECT } else { 0 };
        } else {
            let log = self.run_until(self.now);
            let last = |kind| log.times(node, kind).last();
            let asked = last(EventKind::ElectionStarted).max(last(EventKind::ElectionScheduled));
            let end = match timer {
                Timer::ElectionTimeout => asked? + 2 * NODE_TIMEOUT + LONGEST_DELAY,
                Timer::ElectionRetry => asked? + 4 * NODE_TIMEOUT - 200 * MS,
                _ => last(EventKind::VoteGranted)? + 2 * NODE_TIMEOUT + GAP,
            };
            match self.waits.last_mut().filter(|(_, last_end)| last_end + 4 * GAP >= self.now) {
                Some(wait) => wait.1 = wait.1.max(end),
                None => self.waits.extend((end > self.now).then_some((self.now, end))),
            }
            self.now = self.now.max(end + GAP);
        }
        Some(())
    }

    /// Lets every steered message vanish that is sent until now or until the milestone. Returns the time of the milestone;
    /// `None` if it does not happen.
    fn steer_messages(&mut self, milestone: Option<(NodeIx, EventKind, usize)>) -> Option<Option<u64>> {
        loop {
            let limit = self.now + milestone.map_or(0, |_| LONGEST_DELAY);
            let log = self.run_until(limit + GAP);
            let reached = milestone.map(|(node, kind, earlier)| log.times(node, kind).nth(earlier));
            let end = reached.flatten().map_or(limit, |at| self.now.max(at + GAP));
            let new =
                log.packets.iter().filter(|packet| packet.sent_ns < end && self.is_new_and_steered(packet));
            // A message that arrives in this run may cause later messages, so those need another run.
            let first_arriving =
                new.clone().find(|packet| packet.arrives_ns.is_some()).map(|packet| packet.sent_ns);
            let certain = new.filter(|packet| first_arriving.is_none_or(|sent| packet.sent_ns <= sent));
            let certain: Vec<Packet> = certain.map(|packet| Packet { arrives_ns: None, ..*packet }).collect();
            self.messages.extend(certain);
            if first_arriving.is_none() {
                return reached.map_or(Some(None), |at| at.map(Some));
            }
        }
    }

    fn is_new_and_steered(&self, packet: &Packet) -> bool {
        let Packet { sent_ns, from, to, kind, .. } = *packet;
        let fail_sent = self.fail_sent.unwrap_or(u64::MAX);
        let is_heartbeat = kind == MessageKind::Pong
            && (sent_ns < fail_sent + GAP
                || self.waits.iter().any(|wait| (wait.0..wait.1 + GAP).contains(&sent_ns)));
        let is_known = |it: &Packet| (it.sent_ns, it.from, it.to, it.kind) == (sent_ns, from, to, kind);
        sent_ns >= fail_sent && !is_heartbeat && !self.messages.iter().any(is_known)
    }

    /// Makes a trial run.
    fn run_until(&self, until: u64) -> Log {
        let (scenario, options) = self.parsed(until);
        let is_over = Cell::new(false);
        let mut recorder = Recorder { log: Log::default(), until, is_over: &is_over };
        rcsim_runner::run_observed(&scenario, &options, &|| !is_over.get(), &mut recorder);
        recorder.log
    }

    fn parsed(&self, until: u64) -> (Scenario, Options) {
        let text = self.scenario(until).to_string();
        let parsed = rcsim_scenario::parse(&text, "replay", &rcsim_runner::vocabulary());
        let scenario = parsed.unwrap_or_else(|errors| panic!("the replay is no valid scenario: {errors:?}"));
        (scenario, Options { keep: Keep::Nothing, ..Options::seeded(self.seed) })
    }

    fn scenario(&self, until: u64) -> Value {
        let mut entries: Vec<(u64, Value)> = self.actions.clone();
        entries.extend(self.heartbeat_entries().into_iter().chain(self.message_entries()));
        entries.shared_sort_by_key(|(at, _)| *at);
        let timeline = entries.into_iter().filter(|(at, _)| *at < until).map(|(at, mut entry)| {
            (entry["at"], entry["must-fire"]) = (duration(at), json!(false));
            entry
        });
        let behaviour = self.setup.behaviour;
        let steps =
            sentences(self.found).into_iter().zip(1..).map(|(text, number)| format!("{number}. {text}"));
        let introduction = format!(
            "A counterexample of `rcsim model-check`. n1 crashes, and {} sends the FAIL messages. Network faults delay or \
             drop single messages, so that these steps happen:",
            node_name(witness(self.setup))
        );
        json!({
            "name": self.found.violation.text.trim_end_matches('.'),
            "description": std::iter::once(introduction).chain(steps).collect::<Vec<_>>(),
            "cluster": {
                "masters": self.setup.masters(),
                "replicas": 1,
                "version": behaviour.version.to_string(),
                "without": behaviour.without.iter().map(|rule| rule.name()).collect::<Vec<_>>(),
                "settings": {
                    "cluster-node-timeout": duration(NODE_TIMEOUT),
                    "cluster-replica-validity-factor": 0,
                    "cluster-allow-replica-migration": "no",
                },
                "nodes": [{ "name": node_name(self.setup.candidates()[1]), "replica-of": node_name(FAILED_MASTER) }],
            },
            "network": { "latency": "200us" },
            "disk": { "fsync": "500us" },
            "timeline": timeline.collect::<Vec<_>>(),
            "until": duration(until),
            "end": "until",
            "seed": self.seed,
        })
    }

    /// The entries that let PINGs vanish; without them there are no PONGs either, except those of the election.
    fn heartbeat_entries(&self) -> Vec<(u64, Value)> {
        let all = (1..2 * self.setup.masters()).map(NodeIx);
        let silence = |one: Vec<NodeIx>, other: Vec<NodeIx>, from: u64, to: Option<u64>| {
            let names = |nodes: Vec<NodeIx>| nodes.into_iter().map(node_name).collect::<Vec<_>>();
            let mut entry = json!({ "network": { "between": [names(one), names(other)], "drop": "ping" } });
            to.into_iter().for_each(|to| entry["for"] = duration(to - from));
            (from, entry)
        };
        let others: Vec<NodeIx> = all.clone().filter(|node| *node != witness(self.setup)).collect();
        let mut entries = vec![silence(others.clone(), others, SILENT_FROM, self.fail_sent)];
        let starts = self.fail_sent.into_iter().chain(self.waits.iter().map(|wait| wait.1));
        let ends = self.waits.iter().map(|wait| Some(wait.0)).chain([None]);
        entries.extend(
            starts
                .zip(ends)
                .map(|(from, to)| silence(all.clone().collect(), all.clone().collect(), from, to)),
        );
        // A candidate that never learns of the failure must not learn of it during a wait.
        let learns = |node| {
            self.found.steps.iter().any(|step| step.node == node && step.input == Some(StepInput::Fail))
        };
        for idle in self.setup.candidates().into_iter().filter(|node| !learns(*node)) {
            let others = all.clone().filter(|node| *node != idle).collect();
            entries.extend(self.waits.first().map(|wait| silence(vec![idle], others, wait.0, None)));
        }
        entries
    }

    /// The entries that delay or drop the steered messages. Each starts just before its message is sent.
    fn message_entries(&self) -> Vec<(u64, Value)> {
        let mut entries: Vec<(u64, Value)> = Vec::new();
        for message in &self.messages {
            let Packet { sent_ns, arrives_ns, from, to, kind } = *message;
            let name = |place: Place| json!(node_name(NodeIx(place.index() as u32)));
            let mut fault = json!({ "between": [name(from), []], "one-way": true });
            let mut same = self.messages.iter().filter(|it| (it.from, it.to, it.kind) == (from, to, kind));
            if let Some(arrives_ns) = arrives_ns {
                (fault["messages"], fault["latency"]) = (json!(kind.name()), duration(arrives_ns - sent_ns));
                fault["count"] = json!(1);
            } else if kind == MessageKind::Pong || same.clone().any(|it| it.arrives_ns.is_some()) {
                (fault["drop"], fault["count"]) = (json!(kind.name()), json!(1));
            } else if same.next() == Some(message) {
                fault["drop"] = json!(kind.name());
            } else {
                continue;
            }
            // One entry without a count serves all receivers of a broadcast.
            let is_shared = |(at, entry): &(u64, Value)| {
                let known = &entry["network"];
                let is_lasting = known.get("count").is_none() && fault.get("count").is_none();
                is_lasting
                    && (*at, &known["between"][0], &known["drop"])
                        == (sent_ns - 1, &name(from), &fault["drop"])
            };
            let index = entries.iter().position(is_shared).unwrap_or(entries.len());
            if index == entries.len() {
                entries.push((sent_ns - 1, json!({ "network": fault })));
            }
            entries[index].1["network"]["between"][1].as_array_mut().expect("it is a list").push(name(to));
        }
        entries
    }
}

/// The extra replica that sends the FAIL messages.
fn witness(setup: &Setup) -> NodeIx {
    NodeIx(setup.candidates()[1].0 + 1)
}

/// The entries by which the master fails and the witness learns of it. A reset makes nodes reconnect and send a PING at
/// once: so all nodes suspect the master at the same time, and the witness gets their reports when its own links are up.
fn failure_entries(setup: &Setup) -> Vec<(u64, Value)> {
    let master = node_name(FAILED_MASTER);
    let witness = node_name(witness(setup));
    let running: Vec<String> = (1..2 * setup.masters()).map(|index| node_name(NodeIx(index))).collect();
    let others: Vec<&String> = running.iter().filter(|name| **name != witness).collect();
    let reports = json!({ "between": [others, witness], "one-way": true, "messages": ["ping", "pong"], "latency": "200ms" });
    vec![
        (
            FAILS_AT,
            json!({ "network": { "between": [master, running], "drop": "ping", "reset": true }, "for": "500ms" }),
        ),
        (FAILS_AT + 500 * MS, json!({ "crash": master })),
        (SUSPECTED_AT, json!({ "network": { "between": [witness, others], "reset": true }, "for": "1ms" })),
        (SUSPECTED_AT, json!({ "network": reports, "for": "150ms" })),
    ]
}

fn place(node: NodeIx) -> Place {
    Place(node.0)
}

fn duration(ns: u64) -> Value {
    json!(format!("{ns}ns"))
}

/// The events and the steered kinds of messages in a trial run.
#[derive(Default)]
struct Log {
    events: Vec<(Place, EventKind, u64)>,
    packets: Vec<Packet>,
    /// The times at which PUBLISH messages were sent.
    published: Vec<u64>,
}

/// Fills a log until the end of a trial run. The runner would continue until the cluster has recovered.
struct Recorder<'a> {
    log: Log,
    until: u64,
    is_over: &'a Cell<bool>,
}

impl Log {
    /// The times of a node's events of one kind.
    fn times(&self, node: NodeIx, kind: EventKind) -> impl Iterator<Item = u64> {
        self.events.iter().filter(move |event| (event.0, event.1) == (place(node), kind)).map(|event| event.2)
    }
}

impl Observer for Recorder<'_> {
    fn details(&self) -> DetailKinds {
        DetailKinds { packets: true, ..DetailKinds::default() }
    }

    fn record(&mut self, record: &Record, _: &dyn WorldView) {
        self.is_over.set(record.at_ns >= self.until);
        let place = if self.is_over.get() { None } else { record.place };
        self.log.events.extend(place.map(|place| (place, record.event.kind(), record.at_ns)));
    }

    fn observe_details(&mut self, details: &Details, _: &dyn WorldView) {
        for packet in details.packets.iter().filter(|packet| packet.sent_ns < self.until) {
            self.log.packets.extend(STEERED.contains(&packet.kind).then_some(packet));
            self.log.published.extend((packet.kind == MessageKind::Publish).then_some(packet.sent_ns));
        }
    }
}
