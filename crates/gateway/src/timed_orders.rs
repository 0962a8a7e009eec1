//! Orders that let virtual time pass: each client waits until its goal or its time is reached.

use std::collections::BTreeMap;

use rcsim::Simulation;
use rcsim::internal::Internals;
use rcsim_observe::EventKind;
use rcsim_protocol::Reply;
use rcsim_scenario::{Plan, Span, StepKind};

use crate::control::Answer;
use crate::order::Goal;
use crate::story::{Story, last_output};

/// The state of the cluster is compared with a goal at this interval of virtual time.
const STATE_INTERVAL_NS: u64 = 10_000_000;

/// After a restart this much virtual time passes before the reply, so that the new process listens.
const STARTUP_TIME: Span = Span::from_millis(50);

/// The clients that wait for virtual time to pass.
#[derive(Debug, Default)]
pub(crate) struct TimedOrders {
    waiting: Vec<TimedOrder>,
    /// How often each event had happened when the last fault was ordered. An event that a client has waited for is
    /// added, so that the next wait is for the next one.
    seen: EventCounts,
    next_state_check_ns: u64,
}

/// How often each event had happened at some moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventCounts(BTreeMap<&'static str, u64>);

impl EventCounts {
    pub(crate) fn of(simulation: &Simulation) -> EventCounts {
        let mut counts = simulation.event_counts().clone();
        let promoted = EventKind::Promoted.name();
        counts.insert(promoted, event_count(promoted, simulation));
        EventCounts(counts)
    }
}

#[derive(Clone, Debug)]
struct TimedOrder {
    token: usize,
    /// `None` waits for the end of the time.
    goal: Option<Goal>,
    limit: Span,
    end_ns: u64,
    /// The answer if all goes well and the goal has no output.
    answer: Answer,
    /// Whether it does not fast-forward while clients are busy.
    is_paced: bool,
}

impl TimedOrders {
    /// A client waits for a time, or for a goal within a time.
    pub(crate) fn add(&mut self, token: usize, goal: Option<Goal>, limit: Span, answer: Answer, now: Span) {
        let end_ns = now.saturating_add(limit).as_nanos();
        self.waiting.push(TimedOrder { token, goal, limit, end_ns, answer, is_paced: false });
        self.next_state_check_ns = now.as_nanos();
    }

    /// The order that was added last leaves busy clients the time to meet its work.
    pub(crate) fn pace_last(&mut self) {
        self.waiting.last_mut().into_iter().for_each(|order| order.is_paced = true);
    }

    /// Whether there are orders, and all of them are paced.
    pub(crate) fn are_paced(&self) -> bool {
        !self.is_empty() && self.waiting.iter().all(|order| order.is_paced)
    }

    /// Whether no client waits.
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// The virtual time in ns at which the last of them gets its reply at the latest.
    pub(crate) fn end_ns(&self) -> Option<u64> {
        self.waiting.iter().map(|order| order.end_ns).max()
    }

    /// Events that happen from now on count.
    pub(crate) fn note_fault(&mut self, simulation: &Simulation) {
        self.count_from(EventCounts::of(simulation));
    }

    /// Events beyond these count.
    pub(crate) fn count_from(&mut self, seen: EventCounts) {
        self.seen = seen;
    }

    pub(crate) fn counted_from(&self) -> EventCounts {
        self.seen.clone()
    }

    /// The clients whose time or goal is reached, with their replies.
    pub(crate) fn take_finished(&mut self, simulation: &Simulation, story: &Story) -> Vec<(usize, Answer)> {
        let now_ns = simulation.now().as_nanos();
        let checks_states = now_ns >= self.next_state_check_ns;
        if checks_states {
            self.next_state_check_ns = now_ns + STATE_INTERVAL_NS;
        }
        let mut finished = Vec::new();
        for mut order in std::mem::take(&mut self.waiting) {
            let is_over = now_ns >= order.end_ns;
            let reached = match &order.goal {
                None => is_over.then(Reply::ok),
                Some(Goal::State(_) | Goal::End { .. }) if !checks_states && !is_over => None,
                // An entry that ends processes for a time ends with their restart.
                Some(Goal::End { id, .. })
                    if restart_of(id, simulation.world().plan())
                        .and_then(|it| simulation.world().has_entry_ended(it))
                        == Some(true) =>
                {
                    (order.goal, order.end_ns) = (None, now_ns + STARTUP_TIME.as_nanos());
                    None
                }
                Some(goal) => match self.holds(goal, simulation) {
                    Ok(reply) => Some(reply),
                    Err(why) if is_over => {
                        let why = [why]
                            .into_iter()
                            .chain(story.obstacles(goal, simulation))
                            .collect::<Vec<_>>()
                            .join("; ");
                        Some(Reply::err(format_args!(
                            "{} was not reached within {}: {why}",
                            goal.phrase(),
                            order.limit
                        )))
                    }
                    Err(_) => None,
                },
            };
            match reached {
                Some(reply) if reply.is_error() || order.answer == Answer::Done => {
                    finished.push((order.token, Answer::Reply(reply)))
                }
                Some(_) => finished.push((order.token, order.answer)),
                None => self.waiting.push(order),
            }
        }
        finished
    }

    /// The reply if the goal is reached; otherwise the reason.
    fn holds(&mut self, goal: &Goal, simulation: &Simulation) -> Result<Reply, String> {
        let name = match goal {
            Goal::State(state) => return simulation.holds(*state).map(|()| Reply::ok()),
            Goal::End { id, status, wants_output } => {
                return reply_at_end(id, *status, *wants_output, simulation);
            }
            Goal::Event(name) => *name,
        };
        let count = event_count(name, simulation);
        let seen = self.seen.0.insert(name, count).unwrap_or(0);
        if count > seen { Ok(Reply::ok()) } else { Err("it did not happen".to_owned()) }
    }

    /// The cluster is replaced: clients that wait for an event get an error.
    pub(crate) fn cancel(&mut self) -> Vec<(usize, Answer)> {
        let waiting = std::mem::take(self).waiting;
        let reply = || Answer::Reply(Reply::err("the cluster was reset in the meantime"));
        waiting.into_iter().map(|order| (order.token, reply())).collect()
    }
}

/// How often an event has happened. Of the events inside real servers only promotions are known.
fn event_count(name: &str, simulation: &Simulation) -> u64 {
    let real = if name == EventKind::Promoted.name() { simulation.world().real_promotions() } else { 0 };
    simulation.event_counts().get(name).copied().unwrap_or(0) + real
}

/// The restart that the key `for` adds to an entry.
fn restart_of<'p>(id: &str, plan: &'p Plan) -> Option<&'p str> {
    plan.iter().rfind(|entry| entry.parent_for(StepKind::Restart) == Some(id)).map(|entry| &*entry.id)
}

/// The reply if a timeline entry has ended, with all steps that it stands for.
fn reply_at_end(id: &str, status: i32, wants_output: bool, simulation: &Simulation) -> Result<Reply, String> {
    let plan = simulation.world().plan();
    let last_step = plan.iter().rfind(|entry| entry.part_of.as_ref().is_some_and(|part| part.parent == id));
    let last_step = last_step.map_or(id, |entry| &entry.id);
    match (
        simulation.world().has_entry_ended(last_step),
        simulation.programs().iter().rfind(|program| program.id == id),
    ) {
        (None, _) => Ok(Reply::err(format_args!("no entry of the timeline has the id \"{id}\""))),
        (Some(false), _) => Err("it is still running".to_owned()),
        (Some(true), Some(program)) => {
            Ok(match program.ended.map(|end| end.status).filter(|it| *it != status) {
                Some(other) => Reply::err(format_args!("{id} exited with {other}: {}", last_output(program))),
                None if wants_output => Reply::bulk(program.standard_output()),
                None => Reply::ok(),
            })
        }
        (Some(true), None) => Ok(Reply::ok()),
    }
}
