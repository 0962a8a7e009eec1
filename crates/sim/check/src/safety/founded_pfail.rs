//! S25: a node does not suspect a peer that it has just heard from.
//!
//! Any packet proves that its sender is alive, even while the PONGs are missing (FD-2). The silence is measured by the
//! node's own clock.

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Record};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S25",
    name: "founded PFAIL",
    kind: FindingKind::Safety,
    sentence: "A node does not flag a peer as PFAIL if it has read a packet from that peer within the last \
        node timeout. A packet of the same millisecond does not count, and a server binary may be 3 cron periods early.",
    rules: &["FD-2", "CR-6"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::Pfail)],
    events: &[EventKind::Pfail],
    examines: Examines::Events(&[EventKind::Pfail]),
    scope: Scope::AllMembers,
    effect: "a node suspected a node that it had just heard from",
    evidence: Evidence::Last(&[&[EventKind::Pfail]]),
    section: "Waiting before acting",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node flags a peer as PFAIL only after a whole node timeout of silence. Any packet proves that the peer is alive, even
if its PONGs are missing ([FD-2](../rules/07-failure-detection.md#FD-2)). A packet from the same millisecond as the PFAIL
does not count, because it may have been read afterwards.

A server binary may be three cron periods early. Only PING, PONG and MEET count for it, and its PFAIL is not judged if
the process has stalled since the packet.";

const MILLISECOND_NS: i64 = 1_000_000;

#[derive(Clone, Default)]
pub(crate) struct FoundedPfail;

impl Invariant for FoundedPfail {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let (Event::Pfail { subject }, Some((place, node))) = (&record.event, scene.node_of(record)) else {
            return;
        };
        let Some(heard_ms) = node.data_received_ms(*subject) else { return };
        let heard_ns = scene.world.virtual_ns(place, heard_ms);
        let silence_ms = scene.now_ns.cast_signed().saturating_sub(heard_ns) / MILLISECOND_NS;
        // The flag may have come before the packet: a binary shows the packets and flags of one turn together, and a
        // simulated process that was blocked runs its timer and reads its backlog before a checker can look.
        let is_order_unknown = silence_ms <= 1
            || node.is_binary() && scene.world.stalled_until_ns(place).cast_signed() >= heard_ns;
        let timeout_ms = node.settings().cluster_node_timeout;
        // When a binary has read a packet is known only at the end of that turn.
        let slack_ms =
            i64::from(node.is_binary()) * 3 * scene.facts.timing.cron_ns.cast_signed() / MILLISECOND_NS;
        if is_order_unknown || silence_ms + slack_ms.min(timeout_ms / 2) >= timeout_ms {
            return;
        }
        let text = format!(
            "{} flagged {} as PFAIL only {silence_ms} ms after a packet from it, but the node timeout is \
             {timeout_ms} ms.",
            scene.place_name(place),
            scene.name(*subject)
        );
        let case = "N flagged N as PFAIL only # ms after a packet from it, but the node timeout is # ms.";
        let places = [Some(place), scene.world.place_of(*subject)].into_iter().flatten().collect();
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The number of violations if a node suspects a peer after this silence, at a node timeout of 2 s.
    fn violations(silence_ms: i64, prepare: fn(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 0);
        bench.advance(10 * SECOND);
        prepare(&mut bench);
        let view = &mut bench.world.places[1].node;
        view.settings.cluster_node_timeout = 2000;
        view.data_received_ms = Some(10_000 - silence_ms);
        bench.event(1, Event::Pfail { subject: node(0) });
        bench.broken("S25")
    }

    #[test]
    fn fd_2_a_packet_proves_life() {
        assert_eq!([0, 2, 1999, 2001].map(|silence_ms| violations(silence_ms, |_| ())), [0, 1, 1, 0]);
    }

    #[test]
    fn a_binary_is_not_judged_if_its_flag_may_have_come_before_the_packet() {
        assert_eq!(
            [0, 1600, 1800].map(|silence_ms| violations(silence_ms, |bench| _ = bench.run_binary(1))),
            [0, 1, 0]
        );
        let stalled = |bench: &mut CheckBench| {
            bench.run_binary(1);
            bench.world.places[1].stalled_until_ns = 10 * SECOND;
        };
        assert_eq!(violations(900, stalled), 0);
    }
}
