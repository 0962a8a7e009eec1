//! L3: when a process stops responding, all nodes mark it PFAIL and then FAIL.
//!
//! Each silent process is checked separately, from its silence or from the last disturbance on. The kernel of a dead
//! process may still send buffered data, long after the death if the network was bad before: for a node that notices it
//! by the end of its connection, the time starts then; so it does for a node that hears of the dead one only later. For a
//! master that waits for the dead replica to take over, it starts when the master gives up the failover. FAIL is due
//! only when a majority of the masters with slots suspects the node, so two masters never agree on a third (FD-17).
//!
//! The places of a violation are the node without the flag, and the silent one.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::reason::LinkDown;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::failure_flags::{SILENT, has_flag};
use crate::facts::quorum::reaches_majority;
use crate::facts::{Facts, SilentProcess};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L3",
    name: "detection",
    kind: FindingKind::Liveness,
    sentence: "When a node dies silently, every node that knows it marks it PFAIL within 1.5 node \
        timeouts + 3 cron periods + a round trip. Once a majority of the masters with slots has \
        done so, FAIL follows within 2 node timeouts or one heartbeat round, whichever is shorter. A node's time \
        starts again when it adds the dead node, or their connection breaks.",
    rules: &["CR-6", "FD-1", "FD-6", "FD-11", "GS-5", "TL-1", "TL-2"],
    cost: Cost::PerChange,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Event(EventKind::Fail)],
    events: &[EventKind::LinkDown, EventKind::NodeAdded, EventKind::Pfail, EventKind::ManualFailoverPaused],
    examines: Examines::Events(&[EventKind::Pfail]),
    scope: Scope::AllMembers,
    effect: "a dead node was not detected in time",
    evidence: Evidence::Last(&[
        &[EventKind::Crashed, EventKind::PoweredOff, EventKind::Exited, EventKind::Paused],
        &[EventKind::Pfail, EventKind::FailQuorumMissing],
    ]),
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
When a node dies silently, every connected node flags it as PFAIL within **1.5 node timeouts plus three cron periods
plus one round trip**. Once a majority of the masters with slots has done so, FAIL follows within **two node timeouts or
one heartbeat round, whichever is shorter**.

The FAIL message is sent only once, and gossip has no time limit ([GS-2](../rules/05-gossip.md#GS-2),
[GS-5](../rules/05-gossip.md#GS-5)). So a node is exempt if an event, such as a broken link or its restart, kept that
message from it (`missed-fail-message`). During a manual failover, a master does not check whether the replica that is
taking over still responds. If that replica dies, the master's limit starts when it gives up the failover
([CR-6.4](../rules/04-handshake-and-cron.md#CR-6)).";

/// The flag that a dead node must get next; also the detail of a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExpectedFlag {
    Suspicion,
    Failure,
}

/// The start of a quiet period, and the next expected flag with the start of its time, in ns.
type Stage = (u64, Option<(ExpectedFlag, u64)>);

#[derive(Clone, Default)]
pub(crate) struct Detection {
    /// How far the detection of each silent node has come, by its place.
    stages: LiteMap<Place, Stage>,
    /// For an observer and a dead node: the earliest start of its time, in ns.
    heard: BTreeMap<(Place, NodeIx), u64>,
}

impl Invariant for Detection {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let home = |node: NodeIx| scene.facts.silent.iter().find(|(_, it)| it.node == node).map(|it| *it.0);
        match record.event {
            Event::LinkDown { peer, why: LinkDown::Broken } | Event::NodeAdded { node: peer, .. }
                if home(peer).is_some() =>
            {
                self.postpone((place, peer), record.at_ns);
            }
            // Meanwhile the master pings the replica without checking whether it responds (MF-2, CR-6).
            Event::ManualFailoverPaused { replica } => {
                self.postpone((place, replica), record.at_ns + scene.facts.timing.manual_failover_ns);
            }
            // The time for FAIL starts with the last suspicion, even if that was late.
            Event::Pfail { subject } => {
                if let Some((_, next)) = home(subject).and_then(|home| self.stages.get_mut(&home))
                    && !matches!(next, Some((ExpectedFlag::Suspicion, _)))
                {
                    *next = Some((ExpectedFlag::Failure, record.at_ns));
                }
            }
            _ => (),
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        if !facts.disturbances.is_quiet() {
            return None;
        }
        // This is asked for each pair of a live and a silent node. Both maps are sorted, which saves the lookups.
        let mut stages = self.stages.iter().peekable();
        let [suspicion_ns, failure_ns] =
            [ExpectedFlag::Suspicion, ExpectedFlag::Failure].map(|it| it.limit_ns(facts));
        let due_ns = |(place, silence): (&Place, &SilentProcess)| {
            while stages.next_if(|(at, _)| *at < place).is_some() {}
            let stage = stages.next_if(|(at, _)| *at == place).map(|(_, stage)| stage);
            let (flag, since_ns) = next_flag(stage, start(*silence, facts))?;
            Some(since_ns + if flag == ExpectedFlag::Suspicion { suspicion_ns } else { failure_ns })
        };
        facts.silent.iter().filter_map(due_ns).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, silence) in &scene.facts.silent {
            let next = self.next(*place, *silence, scene.facts);
            let Some((flag, since_ns)) = next else { continue };
            if since_ns + flag.limit_ns(scene.facts) <= scene.now_ns {
                let then = self.look(flag, since_ns, *place, silence.node, scene, findings);
                self.stages.insert(*place, (start(*silence, scene.facts), then));
            }
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        facts.silent.iter().any(|(place, silence)| self.next(*place, *silence, facts).is_some())
    }
}

impl Detection {
    /// Postpones the deadline of an observer.
    fn postpone(&mut self, who: (Place, NodeIx), until_ns: u64) {
        let known = self.heard.entry(who).or_default();
        *known = until_ns.max(*known);
    }

    /// The next expected flag for a silent place, and the start of its time.
    fn next(&self, place: Place, silence: SilentProcess, facts: &Facts) -> Option<(ExpectedFlag, u64)> {
        next_flag(self.stages.get(&place), start(silence, facts))
    }

    /// Checks the expected flag, and returns the next one.
    fn look(
        &self,
        flag: ExpectedFlag,
        since_ns: u64,
        home: Place,
        dead: NodeIx,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) -> Option<(ExpectedFlag, u64)> {
        let running = scene.all_running().map(|(place, _)| place);
        let mut blind: Vec<Place> = running.filter(|place| flag.is_missing(*place, dead, scene)).collect();
        let ((what, case), then) = if flag == ExpectedFlag::Suspicion {
            let heard = blind.iter().filter_map(|place| self.heard.get(&(*place, dead)).copied());
            if let Some(heard_ns) =
                heard.filter(|at_ns| at_ns + flag.limit_ns(scene.facts) > scene.now_ns).min()
            {
                return Some((flag, heard_ns));
            }
            (("suspect it", "suspect it"), Some((ExpectedFlag::Failure, scene.now_ns)))
        } else {
            let owners = scene.facts.claims.true_owners();
            let suspecting = owners.iter().filter(|owner| has_flag(**owner, dead, SILENT, scene)).count();
            blind.retain(|place| suspecting > owners.len() / 2 && reaches_majority(*place, dead, scene));
            (("mark it FAIL", "mark it FAIL"), None)
        };
        for place in blind {
            let name = scene.place_name(place);
            let dead_name = scene.place_name(home);
            let text = format!("{dead_name} stopped responding, and {name} did not {what} in time.");
            let case = format!("N stopped responding, and N did not {case} in time.");
            let violation = Violation::new(&DESCRIPTION, vec![place, home], text).in_case(case).with(flag);
            findings
                .report(scene, violation.overdue(since_ns, move |scene| flag.is_missing(place, dead, scene)));
        }
        then
    }
}

impl ExpectedFlag {
    fn limit_ns(self, facts: &Facts) -> u64 {
        match self {
            ExpectedFlag::Suspicion => facts.timing.suspicion(),
            ExpectedFlag::Failure => facts.timing.failure() - facts.timing.suspicion(),
        }
    }

    /// Nodes without an address or a completed handshake get no flag (FD-16).
    fn is_missing(self, place: Place, dead: NodeIx, scene: Scene<'_>) -> bool {
        let flags = if self == ExpectedFlag::Suspicion { SILENT } else { NodeFlags::FAIL };
        let flags = flags | NodeFlags::HANDSHAKE | NodeFlags::NOADDR | NodeFlags::MYSELF;
        scene.running(place).and_then(|view| view.peer(dead)).is_some_and(|seen| !seen.flags.any(flags))
    }
}

#[inline]
fn next_flag(stage: Option<&Stage>, start_ns: u64) -> Option<(ExpectedFlag, u64)> {
    let stage = stage.filter(|(judged_ns, _)| *judged_ns == start_ns);
    stage.map_or(Some((ExpectedFlag::Suspicion, start_ns)), |(_, next)| *next)
}

fn start(silence: SilentProcess, facts: &Facts) -> u64 {
    silence.since_ns.max(facts.disturbances.disturbed_ns())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn tl_1_and_2_everybody_notices_in_time() {
        let mut bench = CheckBench::new(3, 1);
        bench.crash(0);
        bench.advance(7 * SECOND);
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::PFAIL));
        bench.advance(5 * SECOND);
        assert!(bench.unjudged("L3"));
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::FAIL));
        assert_eq!(bench.broken_after(20 * SECOND, "L3"), 0);
        assert!(!bench.unjudged("L3"));
    }

    #[test]
    fn tl_1_a_missing_suspicion_is_found_at_the_bound() {
        let mut bench = CheckBench::new(3, 1);
        bench.crash(0);
        bench.world.places[1].node.flag(node(0), NodeFlags::PFAIL);
        bench.world.places[2].node.flag(node(0), NodeFlags::PFAIL);
        assert_eq!(bench.broken_after(7790 * MS, "L3"), 0);
        assert_eq!(bench.known_after(20 * MS, "L3"), [None]);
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
        assert_eq!(bench.broken_after(12_790 * MS, "L3"), 0);
        assert_eq!(bench.broken_after(20 * MS, "L3"), 1);
    }

    #[test]
    fn fd_17_two_masters_cannot_agree() {
        let mut bench = CheckBench::new(2, 2);
        bench.crash(0);
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::PFAIL));
        assert_eq!(bench.broken_after(60 * SECOND, "L3"), 0);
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
        assert_eq!(bench.broken_after(7790 * MS, "L3"), 0);
        assert_eq!(bench.broken_after(20 * MS, "L3"), 1);
    }
}
