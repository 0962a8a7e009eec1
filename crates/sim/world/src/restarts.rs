//! Restart policies: starts a process that has ended again, as Docker does.
//!
//! A process that was stopped, whose container was killed or whose host has lost its power stays down.

use std::collections::BTreeMap;

use rcsim_engine::{Nanos, Span};
use rcsim_observe::{Event, Place};
use rcsim_scenario::RestartPolicy;

use crate::event::{RestartStep, WorldEvent};
use crate::io::host_of;
use crate::timeline::ClusterContext;

/// The wait before the first restart. Each further one in a row doubles it.
const FIRST_DELAY: Span = Span::from_millis(100);
const LONGEST_DELAY: Span = Span::from_secs(60);
/// After a process has run this long, its restart counts as the first one again.
const DELAY_RESET: Span = Span::from_secs(10);

/// The restarts so far, of the nodes that have had one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Restarts {
    nodes: BTreeMap<Place, NodeRestarts>,
}

#[derive(Clone, Copy, Debug)]
struct NodeRestarts {
    count: u32,
    /// The wait before the last of them.
    delay: Span,
    /// When that wait ends.
    at: Nanos,
}

impl Restarts {
    /// Takes the step that is due on a node.
    pub(crate) fn take_step(&mut self, place: Place, step: RestartStep, cx: &mut ClusterContext<'_>) {
        let machine = cx.hosts[place].machine();
        if !machine.is_down()
            || !machine.has_power()
            || machine.is_kept_down()
            || cx.io.directory.is_removed(place)
        {
            return;
        }
        let present = machine.incarnation();
        match step {
            RestartStep::Decide { has_failed } => {
                if let Some(delay) = self.next_delay(place, has_failed, cx) {
                    let step = RestartStep::Start { incarnation: present };
                    cx.schedule.after(delay, WorldEvent::Restart { place, step });
                }
            }
            RestartStep::Start { incarnation } if incarnation == present => {
                cx.record(Some(place), Event::ContainerRestarted { count: self.nodes[&place].count });
                cx.host(place).start_process();
            }
            RestartStep::Start { .. } => {}
        }
    }

    /// Counts a restart, and returns the wait before it; `None` if the node's policy allows none.
    fn next_delay(&mut self, place: Place, has_failed: bool, cx: &ClusterContext<'_>) -> Option<Span> {
        let node = cx.io.scenario.cluster.node(cx.io.directory.name(host_of(place)))?;
        let before = self.nodes.get(&place).copied();
        let count = before.map_or(1, |before| before.count + 1);
        let applies = node.restart_policy == RestartPolicy::Always || has_failed;
        if !applies || node.most_restarts.is_some_and(|most| count > most) {
            return None;
        }
        let now = cx.schedule.now();
        let in_a_row = before.filter(|before| now < before.at + DELAY_RESET);
        let delay = in_a_row.map_or(FIRST_DELAY, |before| LONGEST_DELAY.min(before.delay * 2));
        self.nodes.insert(place, NodeRestarts { count, delay, at: now + delay });
        Some(delay)
    }
}
