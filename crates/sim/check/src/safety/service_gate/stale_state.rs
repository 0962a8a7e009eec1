//! Finds a node that keeps the cluster state `ok`, although its own table says that the cluster is down (ST-3, ST-4).
//!
//! A node evaluates its state at the end of the iteration that changed its table, or of the next one. The contradiction
//! is judged at the node's next event, so it needs no deadline.

use litemap::LiteMap;
use rcsim_observe::{Event, NodeView, Place};
use rcsim_protocol::NodeFlags;

use crate::facts::failure_flags::SILENT;
use crate::scene::Scene;
use crate::violation::Clause;

/// Why a node should see the cluster as down.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Down {
    NoMajority,
    FailedOwner,
}

/// The nodes whose state contradicts their table: since when, in ns, and why the state should be `fail`.
#[derive(Clone, Default)]
pub(super) struct StaleStates {
    since: LiteMap<Place, (u64, Down)>,
}

impl StaleStates {
    /// Handles an event that may have changed a node's table or state. Returns the node's mistake, if it has made one.
    pub(super) fn observe(&mut self, place: Place, event: &Event, scene: Scene<'_>) -> Option<Clause> {
        if let Event::Started { .. } = event {
            self.since.remove(&place);
        }
        let mistake = self.judge(place, scene);
        let node = scene.running(place).filter(|node| node.state_ok() && !node.is_loading());
        match node.and_then(reason_to_be_down) {
            Some(why) if mistake.is_none() => _ = self.since.entry(place).or_insert((scene.now_ns, why)),
            _ => _ = self.since.remove(&place),
        }
        mistake
    }

    /// The mistake of a node whose process has run freely for several iterations since the contradiction began.
    pub(super) fn judge(&self, place: Place, scene: Scene<'_>) -> Option<Clause> {
        let (since_ns, why) = *self.since.get(&place)?;
        let ms = (scene.now_ns - since_ns) / 1_000_000;
        let (why, case) = match why {
            Down::NoMajority => (
                "it reached no majority of the masters with slots",
                "N kept cluster_state:ok for # ms, although it reached no majority of the masters with slots.",
            ),
            Down::FailedOwner => (
                "it had flagged a slot owner as FAIL",
                "N kept cluster_state:ok for # ms, although it had flagged a slot owner as FAIL.",
            ),
        };
        scene
            .has_run_freely(place, since_ns)
            .then(|| (format!("kept cluster_state:ok for {ms} ms, although {why}"), case))
    }
}

/// Whether a node's table shows no majority of reachable masters with slots.
pub(super) fn lacks_majority(node: &dyn NodeView) -> bool {
    reason_to_be_down(node) == Some(Down::NoMajority)
}

fn reason_to_be_down(node: &dyn NodeView) -> Option<Down> {
    let mut owners = 0;
    let mut reachable = 0;
    let mut has_failed_owner = false;
    for flags in node.slot_owner_flags().into_iter().filter(|flags| flags.any(NodeFlags::MASTER)) {
        owners += 1;
        reachable += u32::from(!flags.any(SILENT));
        has_failed_owner |= flags.any(NodeFlags::FAIL);
    }
    if reachable <= owners / 2 {
        return Some(Down::NoMajority);
    }
    (has_failed_owner && node.settings().cluster_require_full_coverage).then_some(Down::FailedOwner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The violations of S22 if the first node flags these masters, and sees the cluster as down after a delay.
    fn violations(masters: &[u32], flag: NodeFlags, delay_ns: u64) -> usize {
        let mut bench = CheckBench::new(3, 1);
        for master in masters {
            bench.world.places[0].node.flag(node(*master), flag);
            bench.event(0, Event::Pfail { subject: node(*master) });
        }
        bench.advance(delay_ns);
        bench.finish();
        bench.broken("S22")
    }

    #[test]
    fn st_4_a_node_in_a_minority_stops_serving_at_once() {
        assert_eq!(violations(&[1], NodeFlags::PFAIL, SECOND), 0);
        assert_eq!(violations(&[1, 2], NodeFlags::PFAIL, SECOND / 10), 0);
        assert_eq!(violations(&[1, 2], NodeFlags::PFAIL, SECOND), 1);
    }

    #[test]
    fn st_3_a_failed_owner_stops_the_service() {
        assert_eq!(violations(&[1], NodeFlags::FAIL, SECOND), 1);
    }
}
