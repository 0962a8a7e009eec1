//! Evaluates the expectations of a scenario.
//!
//! | Module | Contents |
//! |---|---|
//! | this one | all expectations of a run |
//! | `evaluation` | one expectation at the end of the run |
//! | `of_finding` | finds the expectation that belongs to a finding |
//! | `time_limit` | `eventually`: a state must be reached within a time limit, and then last |
//! | `instant` | expectations that can be evaluated immediately: states, owners, roles |
//! | `events` | counts events |
//! | `counts` | counts operations and lost writes |
//! | `miss` | the ways in which an expectation can be missed, and the resulting verdict |
//! | `unobservable` | finds the expectations and triggers that need something which a server binary does not show |
//! | `exec` | the exit status and the output of users' programs, and their hangs |
//! | `audits` | turns the reports of audits into results |
//! | `drawn` | asks the judge for the causes of failed steps in a drawn plan |
//! | `cut_short` | finds the misses that more time could have undone |
//! | `reply` | compares replies with patterns |
//! | `order` | linearizability of the client history |
//! | `sentence` | describes expectations in words |
//! | `shortfall` | says what happened instead |
//!
//! Expectations in `"expect"` refer to the whole run; those of a `check` entry to the moment at which it acts. A
//! missed expectation is a finding with the id `expect-3`, followed by `-late` for a time limit, `-unseen` for
//! something that never happened, or `-undecided` if the budget was too small.

mod audits;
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
mod programs;
mod reply;
mod sentence;
mod shortfall;
mod time_limit;
mod unobservable;

use rcsim_check::{BlindSpots, Dependence, OperationLog, WriteLedger, history, stale_reads};
use rcsim_observe::summary::ExpectationResult;
use rcsim_observe::{
    Application, Consistency, ExpectationPosition, FaultLedger, Finding, Record, Shortfall, Unjudged,
};
use rcsim_scenario::{Action, ClientSpec, Edge, EventFilter, Expectation, Scenario, Span};
use rcsim_world::{CommandResult, EntryEdge, World};

use crate::clients::answered;
use audits::Audits;
use counts::{counted, lost, number_of, share, stale};
use events::Sightings;
use miss::Miss;
pub(crate) use miss::MissedExpectation;
pub use of_finding::{entry_of_check, expectation_of_finding};
use shortfall::Tally;
use time_limit::TimeLimit;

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
    /// Their number so far.
    seen: u64,
    /// The operations that it has counted, if it is about any.
    tally: Tally,
    bound: TimeLimit,
    /// The result of an immediate evaluation, at a `check`.
    judged: Option<Result<String, String>>,
    /// The way in which that evaluation missed the expectation.
    miss: Miss,
    /// The time of its `check`; `None` if it refers to the whole run.
    checked_ns: Option<u64>,
    /// Its result at the end of the scenario's period, if the run went on.
    closed: Option<Evaluation>,
    /// Why lost writes could not be counted when it was evaluated.
    unknown_losses: Option<&'static str>,
    /// The processes that it depends on, if rcsim has drawn it.
    dependence: Option<Dependence>,
    /// Why its miss does not count, as a clause for users.
    known_cause: Option<String>,
}

/// The last evaluation of an expectation.
#[derive(Clone, Debug)]
struct Evaluation {
    at_ns: u64,
    /// The way in which the expectation was missed, if `result` is an error.
    miss: Miss,
    /// What was seen.
    result: Result<String, String>,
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
    /// Whether the period of the scenario has ended.
    is_closed: bool,
    /// Why the run was stopped before that, as a clause for users.
    abort: Option<&'static str>,
}

impl Expectations {
    pub(crate) fn new(scenario: &Scenario) -> Expectations {
        let items = scenario.expect.iter().enumerate();
        let items = items.map(|(index, spec)| TrackedExpectation::new(spec, None, index));
        let replies = Vec::new();
        let audits = Audits::default();
        let sightings = Sightings::for_checks_of(scenario);
        let mut expectations = Expectations {
            items: items.collect(),
            replies,
            audits,
            sightings,
            is_closed: false,
            abort: None,
        };
        for item in &mut expectations.items {
            // Until there is a fault, "after the last fault" means after the start.
            item.arm_after_last_fault(0);
        }
        expectations
    }

    /// The next deadline, in virtual ns.
    pub(crate) fn next_deadline_ns(&self) -> Option<u64> {
        if self.is_closed {
            return None;
        }
        self.items.iter().filter_map(|item| item.bound.next_due_ns()).min()
    }

    /// Handles a record.
    pub(crate) fn observe(&mut self, record: &Record, world: &World) {
        if self.is_closed {
            return;
        }
        self.sightings.add(record, world);
        for item in &mut self.items {
            match &item.events {
                None => item.bound.observe(record, &item.spec, world),
                Some(wanted) if item.checked_ns.is_none() && events::is_meant(wanted, record, world) => {
                    item.seen += 1;
                }
                Some(_) => {}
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
        if self.is_closed {
            return;
        }
        for edge in edges {
            self.note_edge(edge, world);
        }
        for command in commands {
            self.note_reply(command, world, now_ns);
        }
        for &entry in checks {
            self.check_now(entry as usize, &mut clients, world, now_ns);
        }
    }

    fn note_edge(&mut self, edge: &EntryEdge, world: &World) {
        let entry = &world.plan()[edge.entry as usize];
        let is_fault = entry.kind().is_fault();
        for item in &mut self.items {
            if edge.edge == Edge::Begin {
                item.bound.released();
            }
            let Expectation::Eventually { within, of, .. } = &item.spec else { continue };
            match of {
                Some(anchor) if sentence::is_meant(anchor, entry) && anchor.edge == edge.edge => {
                    item.bound.arm(edge.at_ns + within.as_nanos());
                }
                None if is_fault && edge.edge == Edge::Begin => item.bound.disarm(),
                None if is_fault && !world.has_open_fault() => item.arm_after_last_fault(edge.at_ns),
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
            if spec.origin.is_drawn() {
                item.dependence = drawn::dependence_of_check(expectation, world);
            }
            let operations = clients.operations;
            let answered = |client: &Option<String>| {
                let client = number_of(client.as_deref(), &world.scenario().clients);
                answered(client, operations, &world.client_failures(now_ns))
            };
            match expectation {
                Expectation::LostAcknowledgedWrites(wanted) => {
                    clients.ledger.count(&world.at(now_ns));
                    item.tally = Tally::of(lost(*wanted, clients.ledger));
                    item.judged = Some(counted(wanted.count, item.tally.number));
                    item.unknown_losses = unobservable::obstacle_to_losses(expectation, clients.ledger);
                }
                Expectation::Eventually { within, .. } => item.bound.arm(now_ns + within.as_nanos()),
                Expectation::Event { .. } | Expectation::Never { .. } | Expectation::Seen { .. } => {
                    item.seen = item.events.as_ref().map_or(0, |wanted| self.sightings.count(wanted, world));
                }
                Expectation::Answered { client, count } => {
                    item.tally = Tally::of(answered(client).0);
                    item.judged = Some(counted(*count, item.tally.number));
                }
                Expectation::Availability { client, at_least } => {
                    let (number, out_of) = answered(client);
                    item.tally = Tally { number, out_of };
                    item.judged = Some(share(item.tally, *at_least));
                }
                Expectation::StaleReads { client, count } => {
                    clients.ledger.count(&world.at(now_ns));
                    let stale =
                        stale(client.as_deref(), &world.scenario().clients, operations, clients.ledger);
                    item.tally = Tally::of(stale);
                    item.judged = Some(counted(*count, stale));
                }
                Expectation::Linearizable(wanted) => {
                    clients.ledger.count(&world.at(now_ns));
                    let open = world.unfinished_operations(now_ns);
                    let evictions = clients.ledger.evictions();
                    let stale = stale_reads(operations, &clients.ledger.losses(), evictions);
                    let consistency =
                        history::judge(operations, &open, &stale, evictions, history::MAX_STEPS_PER_KEY);
                    let (miss, judged) = order::judge(*wanted, &consistency);
                    (item.miss, item.judged) = (miss, Some(judged));
                }
                other => item.judged = instant::judge(other, world, now_ns),
            }
            self.items.push(item);
        }
    }

    /// Evaluates the expectations whose deadline has passed.
    pub(crate) fn tick(&mut self, world: &World, now_ns: u64) {
        for item in &mut self.items {
            item.bound.tick(&item.spec, world, now_ns);
        }
    }

    /// Notes that the run is stopped now.
    pub(crate) fn note_abort(&mut self, cause: &'static str) {
        self.abort = if self.is_closed { None } else { Some(cause) };
    }

    /// Evaluates the expectations at the end of the scenario's period; nothing later changes their results. Only an
    /// expected finding may still come.
    pub(crate) fn close(&mut self, end: &RunEnd<'_>) {
        for item in self.items.iter_mut().filter(|item| !matches!(item.spec, Expectation::Finding(_))) {
            item.closed = Some(item.close(end));
        }
        self.replies.extend(programs::judge(end.world, end.now_ns));
        self.is_closed = true;
    }

    /// Evaluates the remaining expectations, and returns all results.
    pub(crate) fn finish(self, end: &RunEnd<'_>) -> ExpectationResults {
        let mut all = ExpectationResults::default();
        // Without that entry the run was not the one that the scenario describes, so no miss counts.
        let derailed = unobservable::stalled_entry(end).map(|(id, reason)| {
            let derailed = format!("{id} never started, because {reason}");
            all.add_stalled(&id, reason, end.faults, &|id| {
                end.world.plan().entry(id).is_some_and(|it| it.origin.is_drawn())
            });
            derailed
        });
        let excuse = |is_open: bool| {
            let abort = if is_open { self.abort } else { None };
            derailed.clone().or(abort.map(str::to_owned))
        };
        for mut item in self.items {
            let Evaluation { at_ns, miss, result } = item.closed.clone().unwrap_or_else(|| item.close(end));
            let obstacle = unobservable::obstacle_to_expectation(&item.spec, item.seen, end);
            let obstacle = obstacle.or(item.unknown_losses.map(str::to_owned));
            let text = item.sentence();
            let is_open = self.abort.is_some()
                && item.checked_ns.is_none()
                && cut_short::may_still_hold(&item.spec, miss, item.tally.number);
            match (result, obstacle, excuse(is_open), item.known_cause.clone()) {
                (_, Some(reason), ..) => all.add_unjudged(&item.label, text, reason),
                (Ok(seen), None, ..) => all.add_held(text, seen),
                (Err(_), None, Some(reason), _) => all.add_unjudged(&item.label, text, reason),
                (Err(_), None, None, Some(cause)) => all.add_spoilt(&item.label, text, cause),
                (Err(seen), None, None, None) => {
                    let id = format!("{}{}", item.label, miss.suffix());
                    let mut found = MissedExpectation::new(id, at_ns, &text, &seen, miss);
                    if let Some(loss) = item.first_loss(end) {
                        found.trace_to(&loss);
                    }
                    found.describe(shortfall::of(&item, &seen));
                    found.finding.facts.expectation = Some(item.position);
                    all.add_missed(text, seen, miss, found);
                }
            }
        }
        exec::judge(end, &mut all);
        self.audits.finish(end.world, end.now_ns, &excuse, &mut all);
        for Judged { entry, text, at_ns, ended_ns, verdict, known_cause, shortfall, .. } in self.replies {
            match (verdict, excuse(ended_ns == end.now_ns), known_cause) {
                (Ok(seen), ..) => all.add_held(text, seen),
                (Err(_), Some(reason), _) => all.add_unjudged(REPLY_ID, text, reason),
                (Err(_), None, Some(cause)) => all.add_spoilt(REPLY_ID, text, cause),
                (Err(seen), None, None) => {
                    let mut found =
                        MissedExpectation::new(REPLY_ID.to_owned(), at_ns, &text, &seen, Miss::Broken);
                    found.finding.facts.entry = Some(entry);
                    found.finding.facts.shortfall = shortfall;
                    all.add_missed(text, seen, Miss::Broken, found);
                }
            }
        }
        all
    }
}

/// The results of all expectations of a run.
#[derive(Default)]
pub(crate) struct ExpectationResults {
    /// One entry for each expectation.
    pub(crate) results: Vec<ExpectationResult>,
    pub(crate) missed: Vec<MissedExpectation>,
    pub(crate) unjudged: Vec<Unjudged>,
    /// Whether one of `unjudged` keeps the run from passing.
    pub(crate) is_inconclusive: bool,
}

impl ExpectationResults {
    fn add_held(&mut self, text: String, seen: String) {
        self.results.push(ExpectationResult { text, held: Some(true), seen });
    }

    fn add_missed(&mut self, text: String, seen: String, miss: Miss, missed: MissedExpectation) {
        let is_open = matches!(miss, Miss::Unseen | Miss::Undecided);
        self.results.push(ExpectationResult { text, held: (!is_open).then_some(false), seen });
        self.missed.push(missed);
    }

    fn add_unjudged(&mut self, id: &str, text: String, reason: String) {
        self.is_inconclusive = true;
        self.add_spoilt(id, text, reason);
    }

    /// Reports an entry whose trigger may have come unseen. A drawn plan is complete without it, because many of its
    /// triggers never fire. But if no drawn entry has started, as may happen after shrinking, the plan was not tried.
    fn add_stalled(
        &mut self,
        id: &str,
        reason: String,
        faults: &[FaultLedger],
        is_drawn: &dyn Fn(&str) -> bool,
    ) {
        let is_tried = faults.iter().any(|it| is_drawn(&it.id) && !it.executions.is_empty());
        self.is_inconclusive |= !(is_drawn(id) && is_tried);
        self.add_spoilt(id, format!("the trigger of {id} fires"), reason);
    }

    /// Like an invariant that was not judged, it is reported and does not change the verdict.
    fn add_spoilt(&mut self, id: &str, text: String, reason: String) {
        let seen = format!("not checked: {reason}");
        self.unjudged.push(Unjudged::new(id, &text, reason));
        self.results.push(ExpectationResult { text, held: None, seen });
    }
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
    pub(crate) ledger: &'a WriteLedger,
    pub(crate) consistency: Option<&'a Consistency>,
    pub(crate) faults: &'a [FaultLedger],
    pub(crate) applications: &'a [Application],
    pub(crate) blind_spots: &'a BlindSpots,
    pub(crate) unjudged_invariants: &'a [Unjudged],
}
