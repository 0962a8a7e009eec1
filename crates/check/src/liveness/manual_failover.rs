//! L7: a manual failover ends, and blocked writers are released.
//!
//! Both sides are checked: the replica from the request on, the master from the pause of its clients on. Time in
//! which a process is stopped, stalled or loading does not count, and the limit starts again afterwards. The end of the time limit
//! is noticed by clusterCron, which a disk may delay by almost a period without a stall, so two periods and a round trip
//! are added. A master that gives up must accept writes again;
//! this is judged only if nothing else can have paused them since the request.

use litemap::LiteMap;
use rcsim_observe::reason::{Departure, ManualFailoverKind};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{NodeIx, Slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::own_role::master_of;
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L7",
    name: "manual failover ends",
    kind: FindingKind::Liveness,
    sentence: "A manual failover succeeds or is aborted within its timeout (5 s by default) + 2 cron \
        periods, and paused clients continue by then. The time starts again only if the process was paused, \
        stalled or loading its data.",
    rules: &["MF-2", "MF-3", "MF-11", "MF-12", "MF-13", "CR-9"],
    weaknesses: &[known::TWO_REQUESTS, known::CLOCK_JUMP],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Event(EventKind::ManualFailoverRequested),
        Observable::Event(EventKind::ManualFailoverPaused),
        Observable::Event(EventKind::ManualFailoverTimedOut),
        Observable::Event(EventKind::ManualFailoverEnded),
    ],
    events: &[
        EventKind::ManualFailoverRequested,
        EventKind::ManualFailoverPaused,
        EventKind::ManualFailoverEnded,
        EventKind::ManualFailoverTimedOut,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::FaultStarted,
        EventKind::ProgramAsked,
        EventKind::ShutdownWaits,
        EventKind::SlotMigration,
        EventKind::AofRewritten,
        EventKind::NodeRemoved,
    ],
};

/// A manual failover that has not ended on one of its two nodes.
#[derive(Clone, Copy)]
struct PendingFailover {
    /// When it was requested, in ns.
    asked_ns: u64,
    /// The start of its time limit, in ns.
    since_ns: u64,
    /// Whether this node is the master, which blocks its clients.
    is_master: bool,
    stopped: bool,
}

/// Manual failovers in progress.
#[derive(Clone, Default)]
pub(crate) struct ManualFailoverEnds {
    pending: LiteMap<Place, PendingFailover>,
    /// For each master: the last replica that was told to take over, when, and when another one was told before.
    requests: LiteMap<NodeIx, (Place, u64, Option<u64>)>,
    /// Masters that accepted writes when their replica was told to take over, each with one of its slots.
    serving: LiteMap<Place, Slot>,
}

impl Invariant for ManualFailoverEnds {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        if let Event::FaultStarted { .. }
        | Event::ProgramAsked { .. }
        | Event::ShutdownWaits
        | Event::SlotMigration { .. } = record.event
        {
            return self.serving.clear();
        }
        let Some(place) = record.place else { return };
        match record.event {
            Event::ManualFailoverTimedOut => {
                if self.pending.remove(&place).is_some_and(|pending| pending.is_master) {
                    self.judge_release(place, scene, findings);
                }
            }
            Event::ManualFailoverRequested { kind: ManualFailoverKind::Takeover } => (),
            Event::ManualFailoverRequested { .. } => {
                self.note_request(place, record.at_ns, scene);
                self.begin(place, record.at_ns, false);
            }
            Event::ManualFailoverPaused { .. } => self.begin(place, record.at_ns, true),
            Event::Paused => {
                self.pending.entry(place).and_modify(|pending| pending.stopped = true);
            }
            // The end of a rewrite stalls the process with several fsyncs in a row, each too short to count alone.
            Event::Resumed | Event::AofRewritten { .. } => {
                self.pending.entry(place).and_modify(|pending| {
                    (pending.since_ns, pending.stopped) = (record.at_ns, false);
                });
            }
            Event::ManualFailoverEnded => {
                // A new request ends the previous one at the same instant (MF-14).
                self.pending.retain(|at, pending| *at != place || pending.asked_ns == record.at_ns);
            }
            Event::NodeRemoved { why, .. } if why != Departure::Reset => (),
            _ => {
                self.pending.remove(&place);
            }
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let running = self.pending.values().filter(|pending| !pending.stopped);
        running.map(|pending| pending.due_ns(facts)).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, pending) in self.pending.iter_mut() {
            pending.since_ns = pending.since_ns.max(scene.without_cron_until_ns(*place));
        }
        let over =
            |pending: &PendingFailover| !pending.stopped && pending.due_ns(scene.facts) <= scene.now_ns;
        let late: Vec<(Place, PendingFailover)> = self
            .pending
            .iter()
            .filter(|(_, pending)| over(pending))
            .map(|(place, pending)| (*place, *pending))
            .collect();
        for (place, pending) in late {
            self.pending.remove(&place);
            self.report(place, pending, scene, findings);
        }
    }
}

impl ManualFailoverEnds {
    fn begin(&mut self, place: Place, at_ns: u64, is_master: bool) {
        self.pending
            .insert(place, PendingFailover { asked_ns: at_ns, since_ns: at_ns, is_master, stopped: false });
    }

    fn note_request(&mut self, place: Place, at_ns: u64, scene: Scene<'_>) {
        let Some(node) = scene.world.node(place) else { return };
        let Some(master) = master_of(node) else { return };
        let before = self.requests.get(&master);
        let rival_ns = before.and_then(|(other, at, rival)| if *other == place { *rival } else { Some(*at) });
        self.requests.insert(master, (place, at_ns, rival_ns));
        let Some((home, view)) = scene.find_running(master) else { return };
        let slot = view.peer(master).and_then(|itself| itself.slots.iter().next());
        slot.filter(|slot| view.accepts_write(*slot)).and_then(|slot| self.serving.insert(home, slot));
    }

    /// Checks that a master which has given up a manual failover accepts writes again (MF-3).
    fn judge_release(&mut self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((slot, node)) = self.serving.remove(&place).zip(scene.world.node(place)) else { return };
        if node.state_ok() && node.owner(slot) == Some(node.me()) && !node.accepts_write(slot) {
            let name = scene.place_name(place);
            let text = format!("{name} gave up a manual failover, but its clients' writes are still paused.");
            let places = vec![place];
            findings.report(scene, Violation::new(&DESCRIPTION, places, text));
        }
    }

    fn report(&self, place: Place, pending: PendingFailover, scene: Scene<'_>, findings: &mut dyn Findings) {
        let ms = (scene.now_ns - pending.since_ns) / 1_000_000;
        let text = if pending.is_master {
            format!(
                "{place} paused its clients for a manual failover and has not ended it after {ms} ms.",
                place = scene.place_name(place)
            )
        } else {
            format!(
                "{place} was told to take over and has neither won nor given up after {ms} ms.",
                place = scene.place_name(place)
            )
        };
        let timing = scene.facts.timing;
        let limit_ns = timing.manual_failover_ns + timing.cron_ns;
        let recent = |at: u64| scene.now_ns.saturating_sub(at) <= timing.manual_failover_ns + limit_ns;
        // Only explained by two requests for the same master, at this node or its master.
        let node = scene.world.node(place);
        let master = node.and_then(|node| if pending.is_master { Some(node.me()) } else { master_of(node) });
        let requests = master.and_then(|master| self.requests.get(&master));
        let rivals = requests.is_some_and(|(_, at, rival)| recent(*at) && rival.is_some_and(recent));
        let jumped = scene.facts.disturbances.jumped(&[place], scene.now_ns, scene.now_ns - pending.asked_ns);
        let known_as = match (rivals, jumped) {
            (_, true) => Some(known::CLOCK_JUMP),
            (true, false) => Some(known::TWO_REQUESTS),
            (false, false) => None,
        };
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
    }
}

impl PendingFailover {
    fn due_ns(self, facts: &Facts) -> u64 {
        self.since_ns
            + facts.timing.manual_failover_ns
            + 2 * facts.timing.cron_ns
            + facts.timing.round_trip_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, MS, SECOND, node};

    const REQUESTED: Event = Event::ManualFailoverRequested { kind: ManualFailoverKind::Default };

    #[test]
    fn mf_13_the_end_comes_in_time() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, REQUESTED);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.advance(5090 * MS);
        bench.event(3, Event::ManualFailoverTimedOut);
        bench.event(0, Event::ManualFailoverEnded);
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("L7"), 0);
    }

    #[test]
    fn cr_9_neither_side_may_hang() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, REQUESTED);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.advance(5200 * MS);
        assert_eq!(bench.known("L7"), [None, None]);
    }

    #[test]
    fn a_stopped_process_has_five_seconds_when_it_goes_on() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, REQUESTED);
        bench.event(3, Event::Paused);
        bench.advance(60 * SECOND);
        bench.event(3, Event::Resumed);
        bench.advance(5 * SECOND);
        assert_eq!(bench.broken("L7"), 0);
        bench.advance(SECOND);
        assert_eq!(bench.broken("L7"), 1);
    }

    #[test]
    fn mf_14_two_replicas_of_one_master_disturb_each_other() {
        let mut bench = CheckBench::new(3, 6);
        bench.event(3, REQUESTED);
        bench.event(6, REQUESTED);
        bench.event(6, Event::ManualFailoverEnded);
        bench.advance(6 * SECOND);
        assert_eq!(bench.known("L7"), [Some(known::TWO_REQUESTS); 2]);
    }
}
