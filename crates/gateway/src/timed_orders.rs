//! Orders that let virtual time pass: each client waits until its goal or its time is reached.

use std::collections::BTreeMap;

use rcsim::Simulation;
use rcsim_observe::EventKind;
use rcsim_protocol::Reply;
use rcsim_scenario::Span;

use crate::order::Goal;

/// The state of the cluster is compared with a goal at this interval of virtual time.
const STATE_INTERVAL_NS: u64 = 10_000_000;

/// The clients that wait for virtual time to pass.
#[derive(Debug, Default)]
pub(crate) struct TimedOrders {
    waiting: Vec<TimedOrder>,
    /// How often each event had happened when the last fault was ordered. An event that a client has waited for is
    /// added, so that the next wait is for the next one.
    seen: BTreeMap<&'static str, u64>,
    next_state_check_ns: u64,
}

#[derive(Clone, Copy, Debug)]
struct TimedOrder {
    token: usize,
    /// `None` waits for the end of the time.
    goal: Option<Goal>,
    limit: Span,
    end_ns: u64,
}

impl TimedOrders {
    /// A client waits for a time, or for a goal within a time.
    pub(crate) fn add(&mut self, token: usize, goal: Option<Goal>, limit: Span, now: Span) {
        let end_ns = now.saturating_add(limit).as_nanos();
        self.waiting.push(TimedOrder { token, goal, limit, end_ns });
        self.next_state_check_ns = now.as_nanos();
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
        self.seen.clone_from(simulation.event_counts());
        let promoted = EventKind::Promoted.name();
        self.seen.insert(promoted, event_count(promoted, simulation));
    }

    /// The clients whose time or goal is reached, with their replies.
    pub(crate) fn take_finished(&mut self, simulation: &Simulation) -> Vec<(usize, Reply)> {
        let now_ns = simulation.now().as_nanos();
        let checks_states = now_ns >= self.next_state_check_ns;
        if checks_states {
            self.next_state_check_ns = now_ns + STATE_INTERVAL_NS;
        }
        let mut finished = Vec::new();
        for order in std::mem::take(&mut self.waiting) {
            let is_over = now_ns >= order.end_ns;
            let reached = match order.goal {
                None => is_over.then(Reply::ok),
                Some(Goal::State(_)) if !checks_states && !is_over => None,
                Some(goal) => match self.holds(goal, simulation) {
                    Ok(()) => Some(Reply::ok()),
                    Err(why) if is_over => Some(Reply::err(format_args!(
                        "{} was not reached within {}: {why}",
                        goal.word(),
                        order.limit
                    ))),
                    Err(_) => None,
                },
            };
            match reached {
                Some(reply) => finished.push((order.token, reply)),
                None => self.waiting.push(order),
            }
        }
        finished
    }

    fn holds(&mut self, goal: Goal, simulation: &Simulation) -> Result<(), String> {
        let name = match goal {
            Goal::State(state) => return simulation.holds(state),
            Goal::Event(name) => name,
        };
        let count = event_count(name, simulation);
        let seen = self.seen.insert(name, count).unwrap_or(0);
        if count > seen { Ok(()) } else { Err("it did not happen".to_owned()) }
    }

    /// The cluster is replaced: clients that wait for an event get an error.
    pub(crate) fn cancel(&mut self) -> Vec<(usize, Reply)> {
        let waiting = std::mem::take(self).waiting;
        let reply = || Reply::err("the cluster was reset meanwhile");
        waiting.into_iter().map(|order| (order.token, reply())).collect()
    }
}

/// How often an event has happened. Of the events inside real servers only promotions are known.
fn event_count(name: &str, simulation: &Simulation) -> u64 {
    let real = if name == EventKind::Promoted.name() { simulation.real_promotions() } else { 0 };
    simulation.event_counts().get(name).copied().unwrap_or(0) + real
}
