//! L3: when a process stops responding, all nodes mark it PFAIL and then FAIL.
//!
//! Each silent process is checked separately, from its silence or from the last disturbance on. FAIL is only expected
//! while a majority of the masters with slots runs; two masters can never agree on a third (W-X-10). The kernel of a
//! dead process may still send buffered data, long after the death if the network was bad before: for a node that
//! notices it by the end of its connection, the time starts then; so it does for a node that hears of the dead one only
//! later. For a master that waits for the dead replica to
//! take over, the time starts when it gives up the failover. The FAIL message is sent once, to all reachable nodes
//! (FD-11). Nodes that miss it depend on gossip, which mentions a dead node without slots only by chance or never
//! (GS-2, GS-5), so there is no time limit for them. If clocks differ, PONG times from gossip can hide a death
//! (W-FD-05): a late PFAIL is then checked again after the longest time that they can explain.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::reason::LinkDown;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::is_master;
use crate::facts::{Facts, SilentProcess};
use crate::invariant::Invariant;
use crate::known;
use crate::liveness::quorum::reaches_majority;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L3",
    name: "detection",
    kind: FindingKind::Liveness,
    sentence: "When a node dies silently, every node that knows it marks it PFAIL within 1.5 node \
        timeouts + 3 cron periods + a round trip. If a majority of the masters with slots runs, FAIL \
        follows within 2 node timeouts or one heartbeat round, whichever is shorter, except on a node that \
        could not receive the FAIL message.",
    rules: &["CR-6", "FD-1", "FD-6", "FD-11", "GS-5", "TL-1", "TL-2"],
    weaknesses: &[known::SINGLE_REPORTER, known::PONG_FROM_THE_FUTURE, known::CLOCK_JUMP],
    cost: Cost::PerChange,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Event(EventKind::Fail)],
    events: &[
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Paused,
        EventKind::LinkDown,
        EventKind::NodeAdded,
        EventKind::Fail,
        EventKind::ManualFailoverPaused,
    ],
};

/// How far a PONG time from gossip may be in the future (GS-9), in ns.
const AHEAD_NS: u64 = 500_000_000;

/// The next expected flag on a dead node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ExpectedFlag {
    Suspicion,
    LateSuspicion,
    Failure,
    Done,
}

/// Silent processes that must be detected.
#[derive(Clone, Default)]
pub(crate) struct Detection {
    /// For each silent place: the start of the quiet period, the next expected flag, and its deadline in ns.
    stages: LiteMap<Place, (u64, ExpectedFlag, u64)>,
    /// For an observer and a dead node: when the end of a connection showed that the dead node's kernel had still
    /// been sending.
    heard: BTreeMap<(Place, NodeIx), u64>,
    /// For each dead node: when the last FAIL message was sent without any active fault, so that all connected nodes
    /// received it.
    told: LiteMap<NodeIx, u64>,
    /// For each dead node: the nodes that this message did not reach, because they and its sender were strangers.
    left_out: LiteMap<NodeIx, Vec<Place>>,
}

impl Invariant for Detection {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        if let (
            Event::LinkDown { peer, why: LinkDown::Broken } | Event::NodeAdded { node: peer, .. },
            Some(place),
        ) = (&record.event, record.place)
            && scene.facts.silent.values().any(|silence| silence.node == *peer)
        {
            self.put_off((place, *peer), record.at_ns);
        }
        if let (Event::ManualFailoverPaused { replica }, Some(place)) = (&record.event, record.place) {
            // Meanwhile the master pings the replica without checking whether it responds (MF-2, CR-6).
            self.put_off((place, *replica), record.at_ns + scene.facts.timing.manual_failover_ns);
        }
        if let (Event::Fail { subject, .. }, Some(place)) = (&record.event, record.place)
            && scene.facts.is_calm(record.at_ns)
            && scene.facts.had_links(place, record.at_ns)
        {
            self.told.insert(*subject, record.at_ns);
            self.left_out.insert(*subject, strangers_to(place, scene));
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        if !facts.disturbances.is_quiet() {
            return None;
        }
        facts
            .silent
            .iter()
            .filter_map(|(place, silence)| self.next(*place, *silence, facts))
            .map(|next| next.1)
            .min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, silence) in &scene.facts.silent {
            let next = self.next(*place, *silence, scene.facts);
            let Some((stage, _)) = next.filter(|(_, due_ns)| *due_ns <= scene.now_ns) else { continue };
            let (then, due_ns) = self.look(stage, *place, silence.node, scene, findings);
            self.stages.insert(*place, (start(*silence, scene.facts), then, due_ns));
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        facts.silent.iter().any(|(place, silence)| self.next(*place, *silence, facts).is_some())
    }
}

impl Detection {
    /// Postpones the deadline of an observer.
    fn put_off(&mut self, who: (Place, NodeIx), until_ns: u64) {
        let known = self.heard.entry(who).or_default();
        *known = until_ns.max(*known);
    }

    /// The next expected flag for a silent place, and its deadline.
    fn next(&self, place: Place, silence: SilentProcess, facts: &Facts) -> Option<(ExpectedFlag, u64)> {
        let start_ns = start(silence, facts);
        match self.stages.get(&place).filter(|(judged_ns, ..)| *judged_ns == start_ns) {
            None => Some((ExpectedFlag::Suspicion, start_ns + facts.timing.suspicion())),
            Some((_, ExpectedFlag::Done, _)) => None,
            Some((_, stage, due_ns)) => Some((*stage, *due_ns)),
        }
    }

    /// Checks the expected flag; returns the next one with its deadline.
    fn look(
        &self,
        stage: ExpectedFlag,
        place: Place,
        dead: NodeIx,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) -> (ExpectedFlag, u64) {
        match stage {
            ExpectedFlag::Suspicion | ExpectedFlag::LateSuspicion => {
                let late = stage == ExpectedFlag::LateSuspicion;
                let (blind, patient_until) = self.blind(dead, scene);
                if let Some(due_ns) = patient_until {
                    return (stage, due_ns);
                }
                let hidden_ns = longest_hidden_ns(scene.facts);
                if !blind.is_empty() && !late && hidden_ns > 0 {
                    return (ExpectedFlag::LateSuspicion, scene.now_ns + hidden_ns);
                }
                if blind.is_empty() && late {
                    report_hidden(place, scene, findings);
                }
                report("did not suspect it", place, blind, None, scene, findings);
                let timing = scene.facts.timing;
                (ExpectedFlag::Failure, scene.now_ns + timing.failure() - timing.suspicion())
            }
            ExpectedFlag::Failure => {
                let mut blind = views_without(dead, NodeFlags::FAIL, scene);
                blind.retain(|view| {
                    reaches_majority(*view, dead, scene) && self.can_know(*view, place, dead, scene)
                });
                let is_alone = |view: &Place| {
                    only_master(*view, scene).is_some_and(|only| waits_for_a_report(only, place, scene))
                };
                let known_as = blind.iter().all(is_alone).then_some(known::SINGLE_REPORTER);
                report("did not mark it FAIL", place, blind, known_as, scene, findings);
                (ExpectedFlag::Done, scene.now_ns)
            }
            ExpectedFlag::Done => (ExpectedFlag::Done, scene.now_ns),
        }
    }

    /// Whether a node must have received FAIL, or no node has, so that all of them gossip about the dead one.
    fn can_know(&self, view: Place, place: Place, dead: NodeIx, scene: Scene<'_>) -> bool {
        let since_ns = scene.facts.silent.get(&place).map_or(0, |silence| silence.since_ns);
        let told_ns = self.told.get(&dead).copied().filter(|at| *at >= since_ns);
        let marks = |node: &dyn NodeView| node.peer(dead).is_some_and(|seen| seen.flags.any(NodeFlags::FAIL));
        let is_left_out = self.left_out.get(&dead).is_some_and(|places| places.contains(&view));
        told_ns.is_some_and(|at| !is_left_out && scene.facts.had_links(view, at))
            || !scene.all_running().any(|(_, node)| marks(node))
    }

    /// The nodes that should have marked the dead node PFAIL and did not; and until when to wait for nodes that heard
    /// from it recently.
    fn blind(&self, dead: NodeIx, scene: Scene<'_>) -> (Vec<Place>, Option<u64>) {
        let blind = views_without(dead, NodeFlags::PFAIL | NodeFlags::FAIL, scene);
        let allowed_ns =
            |place: &Place| self.heard.get(&(*place, dead)).map(|at| at + scene.facts.timing.suspicion());
        let patient_until = blind.iter().filter_map(allowed_ns).filter(|until| *until > scene.now_ns).min();
        (blind, patient_until)
    }
}

/// The running nodes that are not in a node's table, or that ignore it because it is not in theirs, as after CLUSTER FORGET.
fn strangers_to(place: Place, scene: Scene<'_>) -> Vec<Place> {
    let Some(view) = scene.running(place) else { return Vec::new() };
    let is_stranger = |node: &dyn NodeView| view.peer(node.me()).is_none() || node.peer(view.me()).is_none();
    scene.all_running().filter(|(_, node)| is_stranger(*node)).map(|(place, _)| place).collect()
}

fn start(silence: SilentProcess, facts: &Facts) -> u64 {
    silence.since_ns.max(facts.disturbances.disturbed_ns())
}

/// How long PONG times from gossip can delay a PING, in ns. Such a time is ahead by the difference of two clocks at
/// most. A node adopts it only before its own PING is due (GS-9), so each node that passes it on adds one ping interval
/// and [`AHEAD_NS`] at most.
pub(crate) fn longest_hidden_ns(facts: &Facts) -> u64 {
    let passed_on_ns = facts.timing.nodes * (facts.timing.ping_interval_ns + AHEAD_NS);
    let after_jump_ns = if facts.disturbances.any_jump() { AHEAD_NS } else { 0 };
    facts.setups.clock_spread_ns().min(passed_on_ns).max(after_jump_ns)
}

fn report_hidden(place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
    let text = format!(
        "The death of {place} was detected late, because gossip carried pong times from clocks that differ.",
        place = scene.place_name(place)
    );
    let known_as = Some(known::PONG_FROM_THE_FUTURE);
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
}

/// The running nodes that know a node with an address and have none of these flags on it.
fn views_without(dead: NodeIx, flags: NodeFlags, scene: Scene<'_>) -> Vec<Place> {
    let exempt = NodeFlags::HANDSHAKE | NodeFlags::NOADDR | NodeFlags::MYSELF;
    let blind = |node: &dyn NodeView| {
        // Stopped nodes and nodes without a completed handshake are exempt (FD-16).
        node.peer(dead).is_some_and(|seen| !seen.flags.any(flags | exempt))
    };
    scene.all_running().filter(|(_, node)| blind(*node)).map(|(place, _)| place).collect()
}

/// The running master in the cluster of a node, if there is exactly one.
fn only_master(place: Place, scene: Scene<'_>) -> Option<Place> {
    let view = scene.running(place)?;
    let is_member = |node: &dyn NodeView| view.peer(node.me()).is_some() && node.peer(view.me()).is_some();
    let mut masters = scene.all_running().filter(|(_, node)| is_master(*node) && is_member(*node));
    masters.next().filter(|_| masters.next().is_none()).map(|(only, _)| only)
}

/// Whether the only master needs a report to mark a dead node FAIL. Later versions do not, unless they set PFAIL while
/// they were a replica (DV-32).
fn waits_for_a_report(master: Place, dead: Place, scene: Scene<'_>) -> bool {
    let since_ns = scene.facts.silent.get(&dead).map_or(0, |silence| silence.since_ns);
    scene.running(master).is_some_and(|node| !node.version().has(Change::OnlyVoterFailsAlone))
        || scene.facts.disturbances.was_promoted_since(master, since_ns)
}

fn report(
    what: &str,
    dead: Place,
    blind: Vec<Place>,
    known_as: Option<&'static str>,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let Some(first) = blind.first() else { return };
    let others = match blind.len() - 1 {
        0 => String::new(),
        count => format!(", nor did {count} others"),
    };
    let text = format!(
        "{dead} stopped responding, and {first} {what} in time{others}.",
        dead = scene.place_name(dead),
        first = scene.place_name(*first)
    );
    let window_ns = scene.facts.timing.failure();
    let jumped =
        scene.facts.disturbances.jumped(&blind, scene.now_ns, window_ns).then_some(known::CLOCK_JUMP);
    let places = blind.into_iter().chain([dead]).collect();
    findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as.or(jumped)));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, MS, SECOND, node};

    #[test]
    fn tl_1_and_2_everybody_notices_in_time() {
        let mut bench = CheckBench::new(3, 1);
        bench.crash(0);
        bench.advance(7 * SECOND);
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::PFAIL));
        bench.advance(5 * SECOND);
        assert!(bench.unjudged("L3"));
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::FAIL));
        bench.advance(20 * SECOND);
        assert_eq!(bench.broken("L3"), 0);
        assert!(!bench.unjudged("L3"));
    }

    #[test]
    fn tl_1_a_missing_suspicion_is_found_at_the_bound() {
        let mut bench = CheckBench::new(3, 1);
        bench.crash(0);
        bench.world.places[1].node.flag(node(0), NodeFlags::PFAIL);
        bench.world.places[2].node.flag(node(0), NodeFlags::PFAIL);
        bench.advance(7790 * MS);
        assert_eq!(bench.broken("L3"), 0);
        bench.advance(20 * MS);
        assert_eq!(bench.known("L3"), [None]);
    }

    #[test]
    fn mf_2_a_master_that_is_to_be_replaced_does_not_suspect_its_replica_meanwhile() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.crash(3);
        bench.event(0, Event::LinkDown { peer: node(3), why: LinkDown::Broken });
        for view in [1, 2] {
            bench.world.places[view].node.flag(node(3), NodeFlags::PFAIL);
        }
        bench.advance(12_790 * MS);
        assert_eq!(bench.broken("L3"), 0);
        bench.advance(20 * MS);
        assert_eq!(bench.broken("L3"), 1);
    }

    #[test]
    fn fd_11_a_node_that_missed_the_fail_message_depends_on_gossip() {
        for (cut_ms, expected) in [(0, 1), (6_000, 0)] {
            let mut bench = CheckBench::new(3, 1);
            bench.advance(60 * SECOND);
            bench.crash(0);
            bench.world_event(Event::FaultStarted { fault: 1 });
            bench.advance(cut_ms * MS);
            bench.world.everywhere(|view| view.flag(node(0), NodeFlags::PFAIL));
            let fail = Event::Fail { subject: node(0), reports: 1, own_vote: true, needed: 2 };
            if cut_ms > 0 {
                bench.event(1, fail.clone());
            }
            bench.world_event(Event::FaultEnded { fault: 1 });
            bench.advance(8 * SECOND);
            if cut_ms == 0 {
                bench.event(1, fail);
            }
            for view in [1, 2] {
                bench.world.places[view].node.flag(node(0), NodeFlags::FAIL);
            }
            bench.advance(60 * SECOND);
            assert_eq!(bench.broken("L3"), expected);
        }
    }

    #[test]
    fn fd_8_a_single_master_finds_nothing() {
        let mut bench = CheckBench::new(1, 2);
        bench.crash(2);
        bench.world.everywhere(|view| view.flag(node(2), NodeFlags::PFAIL));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L3"), [Some(known::SINGLE_REPORTER)]);
    }

    #[test]
    fn fd_17_two_masters_cannot_agree() {
        let mut bench = CheckBench::new(2, 2);
        bench.crash(0);
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::PFAIL));
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("L3"), 0);
    }

    #[test]
    fn fd_2_what_the_dead_ones_kernel_still_sends_puts_suspicion_off() {
        let mut bench = CheckBench::new(3, 1);
        bench.crash(0);
        for view in [1, 3] {
            bench.world.places[view].node.flag(node(0), NodeFlags::PFAIL);
        }
        bench.advance(SECOND);
        bench.event(2, Event::LinkDown { peer: node(0), why: LinkDown::Broken });
        bench.advance(7790 * MS);
        assert_eq!(bench.broken("L3"), 0);
        bench.advance(20 * MS);
        assert_eq!(bench.broken("L3"), 1);
    }

    #[test]
    fn gs_9_a_suspicion_that_comes_half_a_second_late_is_known_where_clocks_jumped() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(1, Event::ClockJumped { by_ms: 400 });
        bench.crash(0);
        bench.advance(8 * SECOND);
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::FAIL));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L3"), [Some(known::PONG_FROM_THE_FUTURE)]);
    }
}
