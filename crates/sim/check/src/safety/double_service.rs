//! S9: two nodes serve the same slot only for a limited time.
//!
//! Pairs of places that claim the same slot are checked while both would accept a write for it. The one with the lower epoch
//! must stop in time after it has lost contact to a majority of the masters. While it has contact, it must learn of the newer
//! claim. Time in which its process was stopped, dead or blocked by a disk does not count: after it continues, the full time
//! limit applies again (ST-2, ST-7). A violation names the node with the lower epoch first.

use litemap::LiteMap;
use rcsim_observe::reason::LinkDown;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx, Slot};

use crate::facts::Facts;
use crate::facts::quorum::reaches_own_majority;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S9",
    name: "fenced double service",
    kind: FindingKind::Safety,
    sentence: "Two nodes accept writes for the same slot only briefly. The one with the lower config epoch \
        normally stops within 1.5 node timeouts + 2 cron periods + a round trip after it has last heard a \
        majority of the masters, or within two heartbeat rounds if it still reaches one. With equal config \
        epochs, both serve for at most one heartbeat round.",
    rules: &["ST-5", "ST-7", "ST-12", "EP-6", "TL-6"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::WriteAcceptance),
        Observable::Event(EventKind::SlotsMoved),
        Observable::Event(EventKind::StateOk),
        Observable::Event(EventKind::StateFail),
        Observable::Reason(EventKind::ConfigEpochChanged),
        Observable::Reason(EventKind::Promoted),
    ],
    events: &[
        EventKind::StateOk,
        EventKind::StateFail,
        EventKind::Promoted,
        EventKind::SlotsMoved,
        EventKind::Reconfigured,
        EventKind::ConfigEpochChanged,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Started,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::ClockJumped,
        EventKind::FaultStarted,
        EventKind::FaultEnded,
        EventKind::Healed,
        EventKind::LinkDown,
    ],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "two masters accepted writes for the same slot",
    evidence: Evidence::Last(&[
        &[EventKind::Promoted, EventKind::ConfigEpochChanged],
        &[EventKind::Pfail, EventKind::StateFail],
    ]),
    section: "Slot ownership",
    manual: MANUAL,
};

const MANUAL: &str = "\
If two nodes accept writes for the same slot, the one with the lower `configEpoch` has to stop in time, however the
other got its epoch:

| Situation | Limit |
|---|---|
| It is cut off from the majority of the masters. | 1.5 node timeouts, two cron periods and one round trip after it last heard them |
| It is cut off, but a third node reaches both sides, or a majority in its own outdated view comes back. | the same, or one heartbeat round if that is longer |
| It is cut off, but reaches the other node and a majority in its own outdated view. | the first limit, or one heartbeat round if that is longer |
| It still reaches the majority. | two heartbeat rounds |
| Both have the same `configEpoch`. | one heartbeat round |

Each limit starts again after a pause, a stall or a start of the node's process. The last two also start again when the
two nodes regain contact. While they have none, two exemptions may apply: `successor-out-of-reach`, and
`epoch-without-vote` after a command such as TAKEOVER.";

/// The detail of a violation.
pub(crate) struct Standoff {
    /// Whether the first node has no contact to a majority of the true owners.
    pub(crate) is_isolated: bool,
}

/// Two nodes that would both accept a write.
#[derive(Clone, Copy)]
struct Conflict {
    /// When the conflict began, in ns.
    since_ns: u64,
    /// The later of that and the time at which the two got their contact back, in ns.
    met_ns: u64,
    is_apart: bool,
    /// The start and the end of the time limit, in ns.
    limit_ns: (u64, u64),
    /// When the conflict was last reported, in ns.
    reported_ns: Option<u64>,
}

/// A master without contact, in both directions, to a majority of the true owners. All times are in ns.
#[derive(Clone, Copy)]
struct Isolation {
    /// When the isolated master last heard one of the lost owners. If only its own packets are lost, it does until they
    /// close their links (FD-2), or until a second fault blocks that direction too.
    heard_ns: u64,
    /// How many owners can still send to it.
    audible: usize,
    /// Since when the isolated master has also lacked a majority of the masters in its own table, which may be outdated.
    outnumbered_ns: Option<u64>,
    /// When the isolated master last got such a majority back.
    reinforced_ns: Option<u64>,
}

/// The pairs of nodes that serve the same slot now, the one with the lower epoch first.
#[derive(Clone, Default)]
pub(crate) struct DoubleService {
    open: LiteMap<(Place, Place), Conflict>,
    isolated: LiteMap<Place, Isolation>,
}

impl Invariant for DoubleService {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        match (&record.event, record.place) {
            (Event::LinkDown { peer, why: LinkDown::Broken }, Some(place)) => {
                self.note_closed_link(place, *peer, scene)
            }
            (
                Event::LinkDown { .. }
                | Event::StateOk
                | Event::StateFail { .. }
                | Event::SlotsMoved { .. }
                | Event::ConfigEpochChanged { .. }
                | Event::ClockJumped { .. },
                _,
            ) => (),
            _ => self.find_isolated(scene),
        }
        self.find_conflicts(scene);
    }

    fn due_ns(&self, _: &Facts) -> Option<u64> {
        self.open.values().filter_map(Conflict::due_ns).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.find_conflicts(scene);
        for (&(lower, higher), conflict) in self.open.iter_mut() {
            if conflict.due_ns().is_some_and(|due_ns| due_ns <= scene.now_ns) {
                conflict.reported_ns = Some(scene.now_ns);
                report(lower, higher, *conflict, self.isolated.get(&lower), scene, findings);
            }
        }
    }

    fn is_unjudged(&self, _: &Facts) -> bool {
        false
    }
}

impl Conflict {
    fn due_ns(&self) -> Option<u64> {
        Some(self.limit_ns.1).filter(|due_ns| Some(*due_ns) > self.reported_ns)
    }
}

impl DoubleService {
    fn note_closed_link(&mut self, place: Place, peer: NodeIx, scene: Scene<'_>) {
        let Some((isolation, other)) = self.isolated.get_mut(&place).zip(scene.world.place_of(peer)) else {
            return;
        };
        if scene.world.reaches(other, place) && scene.facts.claims.true_owners().contains(&other) {
            isolation.heard_ns = scene.now_ns;
        }
    }

    fn find_isolated(&mut self, scene: Scene<'_>) {
        let owners = scene.facts.claims.true_owners();
        let now_ns = scene.now_ns;
        let all_before = std::mem::take(&mut self.isolated);
        let running: Vec<Place> =
            owners.iter().copied().filter(|owner| scene.running(*owner).is_some()).collect();
        for (place, _) in scene.facts.claims.owning().filter(|(place, _)| scene.running(*place).is_some()) {
            // A master that was replaced is no true owner, and so does not count itself.
            let running = running.iter().copied();
            if running.clone().filter(|owner| scene.connected(place, *owner)).nth(owners.len() / 2).is_some()
            {
                continue;
            }
            let before = all_before.get(&place);
            let audible =
                running.filter(|owner| *owner != place && scene.world.reaches(*owner, place)).count();
            let heard_ns = before.filter(|it| it.audible <= audible).map_or(now_ns, |it| it.heard_ns);
            let (outnumbered_ns, reinforced_ns) =
                before.map_or((None, None), |it| (it.outnumbered_ns, it.reinforced_ns));
            let (outnumbered_ns, reinforced_ns) = match reaches_own_majority(place, scene, &|_| true) {
                true => (None, outnumbered_ns.map(|_| now_ns).or(reinforced_ns)),
                false => (outnumbered_ns.or(Some(now_ns)), None),
            };
            self.isolated.insert(place, Isolation { heard_ns, audible, outnumbered_ns, reinforced_ns });
        }
    }

    /// Starts, continues and ends conflicts.
    fn find_conflicts(&mut self, scene: Scene<'_>) {
        let all_before = std::mem::take(&mut self.open);
        let now_ns = scene.now_ns;
        for (a, b) in scene.facts.claims.overlaps().filter(|(a, b)| both_serve(*a, *b, scene)) {
            let pair = if epoch(a, scene) <= epoch(b, scene) { (a, b) } else { (b, a) };
            let before = all_before.get(&pair);
            let is_apart = !scene.connected(a, b);
            let mut conflict = Conflict {
                since_ns: before.map_or(now_ns, |it| it.since_ns),
                met_ns: before.filter(|it| is_apart || !it.is_apart).map_or(now_ns, |it| it.met_ns),
                is_apart,
                limit_ns: (0, 0),
                reported_ns: before.and_then(|it| it.reported_ns),
            };
            conflict.limit_ns = self.limit_ns(pair.0, pair.1, conflict, scene);
            self.open.insert(pair, conflict);
        }
    }

    fn limit_ns(&self, lower: Place, higher: Place, conflict: Conflict, scene: Scene<'_>) -> (u64, u64) {
        let facts = scene.facts;
        let round_ns = scene.facts.timing.heartbeats();
        let awake_ns = |place| facts.awake_since(place).max(scene.without_cron_until_ns(place));
        let rounds = if epoch(lower, scene) == epoch(higher, scene) { 1 } else { 2 };
        let isolation = if rounds == 2 { self.isolated.get(&lower) } else { None };
        let Some(isolation) = isolation else {
            let start_ns = conflict.met_ns.max(awake_ns(lower)).max(awake_ns(higher));
            return (start_ns, start_ns + rounds * round_ns);
        };
        // A third node that reaches the lost majority gossips its PONG times, which put the PINGs of the isolated master
        // off (GS-9). But that node also tells the master of its successor.
        let is_lost = |owner: &Place| scene.running(*owner).is_some() && !scene.connected(lower, *owner);
        let is_relayed = facts.claims.true_owners().into_iter().filter(is_lost).any(|owner| {
            scene
                .all_running()
                .any(|(it, _)| [lower, higher, owner].into_iter().all(|end| scene.connected(it, end)))
        });
        // A master with a majority in its own table has no reason to stop before the rival's claim arrives.
        let awaits_claim = isolation.outnumbered_ns.is_none() && !conflict.is_apart;
        // A master that has got its own majority back may serve until one of those masters tells it of its successor.
        let told_ns = (is_relayed || awaits_claim)
            .then_some(conflict.since_ns)
            .max(isolation.reinforced_ns)
            .map_or(0, |it| it + round_ns);
        // A node that starts takes that moment for the time of every last PONG, and gossips it too.
        let lonely_ns = isolation.heard_ns.max(isolation.outnumbered_ns.unwrap_or(0));
        let fence_ns = facts.timing.fence();
        let starts = facts.places().filter(|it| scene.connected(*it, lower)).map(|it| facts.awake_since(it));
        let start_ns = starts
            .filter(|at_ns| *at_ns <= lonely_ns + fence_ns)
            .fold(lonely_ns.max(awake_ns(lower)), u64::max);
        (start_ns, told_ns.max(start_ns + fence_ns))
    }
}

fn epoch(place: Place, scene: Scene<'_>) -> Epoch {
    scene.facts.claims.of(place).map_or(Epoch::ZERO, |claim| claim.epoch)
}

/// Whether both would accept a write for the slots that both claim.
fn both_serve(a: Place, b: Place, scene: Scene<'_>) -> bool {
    if scene.running(a).is_none() || scene.running(b).is_none() {
        return false;
    }
    let claims = scene.facts.claims.of(a).zip(scene.facts.claims.of(b));
    let serves = |place, slot| scene.running(place).is_some_and(|node| node.accepts_write(slot));
    claims
        .and_then(|(a, b)| a.slots.intersection(&b.slots).iter().next())
        .is_some_and(|slot| serves(a, slot) && serves(b, slot))
}

fn report(
    lower: Place,
    higher: Place,
    conflict: Conflict,
    isolation: Option<&Isolation>,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let Some((old, new)) = scene.facts.claims.of(lower).zip(scene.facts.claims.of(higher)) else { return };
    let name = scene.place_name(lower);
    let rival = scene.place_name(higher);
    let epochs = (old.epoch, new.epoch);
    let ms_since = |at_ns| (scene.now_ns - at_ns) / 1_000_000;
    let cut_off = isolation.map_or(String::new(), |it| {
        format!(", and {name} has been cut off from the majority for {} ms", ms_since(it.heard_ns))
    });
    let case = isolation.map_or("", |_| ", and N has been cut off from the majority for # ms");
    let was_connected = !conflict.is_apart;
    let persists = move |scene: Scene<'_>| {
        both_serve(lower, higher, scene)
            && (epoch(lower, scene), epoch(higher, scene)) == epochs
            && scene.connected(lower, higher) == was_connected
    };
    findings.report_slots(scene, old.slots.intersection(&new.slots), &|slot: Slot| {
        let text = format!(
            "{name} at epoch {} and {rival} at epoch {} have both accepted writes for slot {slot} for {} ms{cut_off}.",
            old.epoch,
            new.epoch,
            ms_since(conflict.since_ns)
        );
let case = format!("N at epoch # and N at epoch # have both accepted writes for slot # for # ms{case}.");
        // A conflict may begin after the end of its limit.
        let (start_ns, end_ns) = conflict.limit_ns;
        Violation::new(&DESCRIPTION, vec![lower, higher], text).in_case(case)
            .overdue(start_ns, persists)
            .late(start_ns, scene.now_ns - end_ns)
            .despite_faults()
            .with(Standoff { is_isolated: isolation.is_some() })
    });
}

#[cfg(test)]
mod tests;
