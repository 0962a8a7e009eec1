//! Evaluates the expectations of a scenario.
//!
//! | Module | Contents |
//! |---|---|
//! | this one | all expectations of a run |
//! | `evaluation` | one expectation, from the measures of the finished run |
//! | `results` | the results with their evidence, and the findings |
//! | `of_finding` | finds the expectation that belongs to a finding |
//! | `time_limit` | `eventually`: a state must be reached within a time limit, and then last |
//! | `state_log`, `changes` | the periods in which a state held, and the faults and changes after which it need not |
//! | `outages`, `served_again` | `longest-outage` and `time-down`; the periods in which a client is not served |
//! | `instant` | expectations that can be evaluated immediately: states, owners, roles |
//! | `events`, `counts` | count events, operations and lost writes |
//! | `miss` | the ways in which an expectation can be missed, and the resulting verdict |
//! | `unobservable` | finds the expectations and triggers that need something which a server binary does not show |
//! | `exec` | the exit status and the output of users' programs, and their hangs |
//! | `audits` | turns the reports of audits into results |
//! | `drawn` | asks the judge for the causes of failed steps in a drawn plan |
//! | `cut_short` | finds the misses that more time could have undone |
//! | `reply`, `order` | patterns of replies; linearizability of the client history |
//! | `sentence`, `shortfall` | describe an expectation in words, and what happened instead |
//!
//! Expectations in `"expect"` refer to the whole run; those of a `check` entry to the moment at which it acts. A
//! missed expectation is a finding with the id `expect-3`, followed by `-late` for a time limit, `-unseen` for
//! something that never happened, or `-undecided` if the budget was too small.

mod audits;
mod changes;
mod counts;
mod cut_short;
mod drawn;
mod evaluation;
mod events;
mod exec;
mod instant;
mod miss;
mod of_finding;
mod order;
mod outages;
mod programs;
mod reply;
mod results;
mod sentence;
pub(crate) mod served_again;
mod shortfall;
mod state_log;
mod time_limit;
mod unobservable;

use std::collections::BTreeSet;

use rcsim_check::{BlindSpots, Dependence, OperationLog, WriteLedger, history};
use rcsim_observe::{
    Application, Consistency, ExpectationPosition, FaultLedger, Finding, Impact, LastingOutage, Record,
    Shortfall, Subject, Unjudged,
};
use rcsim_scenario::{
    Action, ActionKind, ClientSpec, Edge, EventFilter, Expectation, Span, StepKind, Target,
};
use rcsim_world::{CommandResult, EntryEdge, World};

use crate::clients::answered;
use audits::Audits;
use changes::Changes;
use evaluation::{Answer, ClientFacts};
use events::Sightings;
use miss::Miss;
pub(crate) use miss::MissedExpectation;
pub use of_finding::{entry_of_check, expectation_of_finding};
pub(crate) use results::ExpectationResults;
use shortfall::Tally;
use state_log::StateLog;
use time_limit::{Lateness, TimeLimits};

/// The id of findings about the reply to a command or the output of a program.
pub const REPLY_ID: &str = "expect-reply";

/// An expectation and its state.
#[derive(Clone, Debug)]
struct TrackedExpectation {
    spec: Expectation,
    position: ExpectationPosition,
    /// Its name in reports, such as `expect-3`.
    label: String,
    /// The events that it counts, if any.
    events: Option<EventFilter>,
    /// How many of them may happen; `None` if there is no upper limit.
    allowed_events: Option<u64>,
    /// Their number so far.
    seen: u64,
    /// The operations that it has counted, if it is about any.
    tally: Tally,
    /// How many of the losses in its tally are keys of the data set.
    lost_data_keys: u64,
    /// The number of writes, nodes or other things that it has examined.
    subjects: u64,
    limits: TimeLimits,
    /// The index of the log of its state, if it has time limits.
    log: Option<usize>,
    /// The first time limit that it has missed.
    lateness: Option<Lateness>,
    /// When the events or outages first went beyond its upper limit, in ns.
    exceeded_ns: Option<u64>,
    /// Its result. A `check` gives most expectations theirs at once; the others get it at the end of the run.
    answer: Option<Answer>,
    /// The time of its `check`; `None` if it refers to the whole run.
    checked_ns: Option<u64>,
    /// Why lost writes could not be counted when it was evaluated.
    unknown_losses: Option<&'static str>,
    is_drawn: bool,
    /// The processes that it depends on, if rcsim has drawn it.
    dependence: Option<Dependence>,
    /// Why its miss does not count, as a clause for users.
    known_cause: Option<String>,
}

/// A time in virtual ns, without fractions of milliseconds: entries that wait for something rarely act at round times.
fn readable(at_ns: u64) -> Span {
    Span::from_millis(at_ns / 1_000_000)
}

/// All expectations of a run.
#[derive(Clone, Debug)]
pub(crate) struct Expectations {
    items: Vec<TrackedExpectation>,
    replies: Vec<Judged>,
    audits: Audits,
    /// The number of events so far, for `check` entries.
    sightings: Sightings,
    /// One for each state that a time limit is about.
    logs: Vec<StateLog>,
    changes: Changes,
    /// The indexes of the `check` entries that have run.
    reached_checks: BTreeSet<u32>,
    /// Why the run was stopped before its end, as a clause for users.
    abort: Option<&'static str>,
}

impl Expectations {
    /// Those of a world at time 0.
    pub(crate) fn new(world: &World) -> Expectations {
        let scenario = world.scenario();
        let mut expectations = Expectations {
            items: Vec::new(),
            replies: Vec::new(),
            audits: Audits::default(),
            sightings: Sightings::for_checks_of(scenario),
            logs: Vec::new(),
            changes: Changes::default(),
            reached_checks: BTreeSet::new(),
            abort: None,
        };
        for (index, spec) in scenario.expect.iter().enumerate() {
            let mut item = TrackedExpectation::new(spec, None, index);
            // Until there is a fault, "after the last fault" means after the start.
            if let Expectation::Eventually { within, of: None, .. } = spec {
                item.limits.begin(0, within.as_nanos());
            }
            // A state is about the nodes of its own moment.
            if item.events.is_some() || matches!(spec, Expectation::Eventually { .. }) {
                item.count_nodes(world, 0);
            }
            expectations.add(item, world, 0);
        }
        expectations
    }

    fn add(&mut self, mut item: TrackedExpectation, world: &World, now_ns: u64) {
        if let Expectation::Eventually { state, node, .. } = &item.spec {
            let known = self.logs.iter().position(|log| log.is_about(*state, node.as_ref()));
            item.log = Some(known.unwrap_or_else(|| {
                self.logs.push(StateLog::new(*state, node.clone(), world, now_ns));
                self.logs.len() - 1
            }));
        }
        self.items.push(item);
    }

    /// The next deadline, in virtual ns.
    pub(crate) fn next_deadline_ns(&self) -> Option<u64> {
        self.items.iter().filter_map(|item| item.limits.next_due_ns()).min()
    }

    /// Handles a record.
    pub(crate) fn observe(&mut self, record: &Record, world: &World) {
        self.sightings.add(record, world);
        self.logs.iter_mut().for_each(|log| log.observe(record, world));
        for edge in self.changes.observe(record, world) {
            self.note_edge(&edge, world);
        }
        for item in self.items.iter_mut().take_while(|item| item.checked_ns.is_none()) {
            if item.events.as_ref().is_some_and(|wanted| events::is_meant(wanted, record, world)) {
                item.count_event(record.at_ns);
            }
        }
    }

    /// Handles the starts and ends of timeline entries, the replies to commands, and the checks that are due.
    pub(crate) fn note(
        &mut self,
        edges: &[EntryEdge],
        commands: &[CommandResult],
        checks: &[u32],
        mut clients: ClientResults<'_>,
        world: &World,
        now_ns: u64,
    ) {
        for edge in edges {
            if edge.edge == Edge::Begin && world.plan()[edge.entry as usize].checks().is_some() {
                self.reached_checks.insert(edge.entry);
            }
            for edge in self.changes.note_edge(*edge, world) {
                self.note_edge(&edge, world);
            }
        }
        for command in commands {
            self.note_reply(command, world, now_ns);
        }
        for &entry in checks {
            self.check_now(entry as usize, &mut clients, world, now_ns);
        }
    }

    /// Begins the time limits that count from this edge.
    fn note_edge(&mut self, edge: &EntryEdge, world: &World) {
        let entry = &world.plan()[edge.entry as usize];
        for item in &mut self.items {
            let Expectation::Eventually { within, of, .. } = &item.spec else { continue };
            // A crash ends at its restart. But a restart that the cluster does not need must not give a late failover a
            // second chance, unless the crash has named its length.
            let is_needed = || {
                item.log.is_some_and(|log| self.logs[log].is_absent_since_before(edge.at_ns))
                    && !instant::can_recover_without(&Target::TargetsOf(entry.id.clone()), world, edge.at_ns)
            };
            let ends_crash = entry.parent_for(StepKind::Restart).is_some()
                || (entry.kind() == ActionKind::Restart && is_needed());
            match of {
                Some(anchor) if sentence::is_meant(anchor, entry) && anchor.edge == edge.edge => {
                    item.limits.begin(edge.at_ns, within.as_nanos());
                }
                // Only the last fault counts. The time limit of a check counts from the check.
                None if (entry.kind().is_fault() || ends_crash) && item.checked_ns.is_none() => {
                    item.limits.clear();
                    if edge.edge == Edge::End && !self.changes.has_active_fault() {
                        item.limits.begin(edge.at_ns, within.as_nanos());
                    }
                }
                _ => {}
            }
        }
    }

    fn note_reply(&mut self, command: &CommandResult, world: &World, now_ns: u64) {
        let entry = &world.plan()[command.entry as usize];
        let Action::Command { argv, reply: Some(pattern), .. } = &entry.action else { return };
        let label = format!("{} on {}", entry.id, command.node);
        let verdict = match &command.reply {
            None => Err("no reply".to_owned()),
            Some(reply) if reply::matches(pattern, reply) => Ok(reply::text_of(reply)),
            Some(reply) => Err(reply::mismatch(pattern, reply)),
        };
        let text = format!("{label} replies {}", sentence::pattern(pattern));
        let dependence = entry.origin.is_drawn().then(|| drawn::dependence_of_command(argv, command, world));
        let shortfall = verdict.as_ref().err().map(|seen| {
            let got = if command.reply.is_some() { seen } else { "got no reply" };
            shortfall::plain(
                format!("{label} {got}"),
                format!("the scenario expects {}", sentence::pattern(pattern)),
            )
        });
        self.replies.push(Judged {
            ended_ns: now_ns,
            shortfall,
            dependence,
            subject: Subject::Replies,
            progress: if command.reply.is_some() { Progress::Finished } else { Progress::Unfinished },
            ..Judged::new(&entry.id, text, command.at_ns, verdict)
        });
    }

    /// Executes a `check` entry: evaluates its expectations, or starts their time limits.
    fn check_now(&mut self, entry: usize, clients: &mut ClientResults<'_>, world: &World, now_ns: u64) {
        let spec = &world.plan()[entry];
        let Some(expectations) = spec.checks() else { return };
        for (index, expectation) in expectations.iter().enumerate() {
            let mut item = TrackedExpectation::new(expectation, Some(&spec.id), index);
            item.checked_ns = Some(now_ns);
            item.is_drawn = spec.origin.is_drawn();
            if item.is_drawn {
                item.dependence = drawn::dependence_of_check(expectation, world);
            }
            item.count_nodes(world, now_ns);
            if let Expectation::LostAcknowledgedWrites(_)
            | Expectation::StaleReads { .. }
            | Expectation::Linearizable(_) = expectation
            {
                clients.ledger.count(&world.at(now_ns));
            }
            let counts_keys = expectation.lost_writes().is_some() && clients.ledger.has_data_set();
            let lost_keys = counts_keys.then(|| clients.ledger.lost_keys(&world.at(now_ns))).flatten();
            let data_losses = &lost_keys.map(|it| it.data).unwrap_or_default();
            let operations = clients.operations;
            let ledger = &*clients.ledger;
            let requests = |client| answered(client, operations, &world.client_failures(now_ns));
            item.count_operations(&ClientFacts {
                world,
                failures: &|| world.client_failures(now_ns),
                operations,
                ledger,
                data_losses,
                requests: &requests,
            });
            match expectation {
                Expectation::Eventually { within, .. } => item.limits.begin(now_ns, within.as_nanos()),
                Expectation::Event { .. } | Expectation::Never { .. } | Expectation::Seen { .. } => {
                    item.seen = item.events.as_ref().map_or(0, |wanted| self.sightings.count(wanted, world));
                }
                Expectation::Linearizable(wanted) => {
                    let open = world.unfinished_operations(now_ns);
                    let evictions = ledger.evictions();
                    let stale = ledger.stale_reads(operations, &ledger.losses());
                    let consistency = history::judge(operations, &open, &stale, evictions);
                    item.judge_order(*wanted, &consistency);
                }
                other => {
                    if let Some(result) = instant::judge(other, world, now_ns) {
                        item.answer = Some(Answer::of(Miss::Broken, result));
                    }
                }
            }
            self.add(item, world, now_ns);
        }
    }

    /// Looks at the states whose deadline has passed.
    pub(crate) fn tick(&mut self, world: &World, now_ns: u64) {
        for item in &mut self.items {
            if let Some(log) = item.log.map(|index| &mut self.logs[index])
                && item.limits.next_due_ns().is_some_and(|due_ns| due_ns <= now_ns)
            {
                log.look(world, now_ns);
                item.limits.pass(now_ns, log.why_absent());
                item.count_nodes(world, now_ns);
            }
        }
    }

    /// Notes that the run is stopped now.
    pub(crate) fn note_abort(&mut self, cause: &'static str) {
        self.abort = Some(cause);
    }

    /// Gives every expectation its answer, at the end of the run.
    pub(crate) fn evaluate(&mut self, end: &RunEnd<'_>) {
        self.logs.iter_mut().for_each(|log| log.look(end.world, end.now_ns));
        for item in &mut self.items {
            item.evaluate(&self.logs, &self.changes, end);
        }
        self.replies.extend(programs::judge(end.world, end.now_ns));
    }
}

/// How far a command or a program has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Unstarted,
    Unfinished,
    Finished,
}

/// The result for an expectation of a timeline entry about its own command or program.
#[derive(Clone, Debug)]
struct Judged {
    /// The id of the entry.
    entry: String,
    text: String,
    at_ns: u64,
    /// When the result was known. The `at_ns` of a command is the time at which it was sent.
    ended_ns: u64,
    subject: Subject,
    progress: Progress,
    verdict: Result<String, String>,
    /// What happened instead, if it was missed.
    shortfall: Option<Shortfall>,
    /// The processes that it depends on, if rcsim has drawn it.
    dependence: Option<Dependence>,
    /// Why its miss does not count, as a clause for users.
    known_cause: Option<String>,
}

impl Judged {
    fn new(entry: &str, text: String, at_ns: u64, verdict: Result<String, String>) -> Judged {
        Judged {
            entry: entry.to_owned(),
            text,
            at_ns,
            ended_ns: at_ns,
            subject: Subject::Programs,
            progress: Progress::Finished,
            verdict,
            shortfall: None,
            dependence: None,
            known_cause: None,
        }
    }
}

/// The results of the clients so far.
pub(crate) struct ClientResults<'a> {
    /// The completed operations.
    pub(crate) operations: &'a OperationLog,
    /// The lost writes.
    pub(crate) ledger: &'a mut WriteLedger,
}

/// The information for the evaluation at the end of the run.
pub(crate) struct RunEnd<'a> {
    pub(crate) world: &'a World,
    pub(crate) now_ns: u64,
    pub(crate) findings: &'a [Finding],
    pub(crate) operations: &'a OperationLog,
    pub(crate) clients: &'a [ClientSpec],
    /// Those up to the time at which the clients stopped.
    pub(crate) client_failures: &'a [rcsim_observe::ClientFailure],
    pub(crate) ledger: &'a WriteLedger,
    pub(crate) consistency: Option<&'a Consistency>,
    pub(crate) faults: &'a [FaultLedger],
    pub(crate) applications: &'a [Application],
    pub(crate) blind_spots: &'a BlindSpots,
    pub(crate) unjudged_invariants: &'a [Unjudged],
    /// The outages and requests that the report shows.
    pub(crate) impact: &'a Impact,
    pub(crate) lasting_outage: Option<&'a LastingOutage>,
    /// Whether any slot was ever served.
    pub(crate) has_served: bool,
    /// Whether the user has set the time of the end, so that the run has not waited for commands and programs.
    pub(crate) has_fixed_end: bool,
}
