//! S9: two nodes serve the same slot only for a limited time.
//!
//! Pairs of places that claim the same slot are checked while both would accept a write for it. The one with the
//! lower epoch must stop in time after it has lost contact to a majority of the masters. While it has contact, it
//! learns of the newer claim according to L1. Contact means both directions. But a master whose packets are lost
//! still receives from the others until they close their links, and that counts as a sign of life (FD-2): its contact
//! ends with the last such link. Time in which its process was stopped, dead or blocked by a disk does not count:
//! after it continues, the full time limit applies again (ST-2, ST-7). PONG times from gossip can put the limit off: those
//! of a node that has just started, and those from a clock that is ahead (GS-9).

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, EpochCause, LinkDown, PromotionCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Process, Record};
use rcsim_protocol::{Epoch, NodeIx, Slot, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::invariant::Invariant;
use crate::known;
use crate::liveness::convergence::owners;
use crate::liveness::detection::longest_hidden_ns;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S9",
    name: "fenced double service",
    kind: FindingKind::Safety,
    sentence: "Two nodes accept writes for the same slot only briefly. The one with the lower config \
        epoch has been cut off from the majority for at most 1.5 node timeouts + 2 cron periods + a round \
        trip, unless the higher epoch came without an election (TAKEOVER, BUMPEPOCH, manual assignment). \
        With equal config epochs, both serve for at most one heartbeat round.",
    rules: &["ST-5", "ST-7", "ST-12", "EP-6", "TL-6"],
    weaknesses: &[
        known::EPOCH_WITHOUT_CONSENT,
        known::TAKEOVER,
        known::COUNTS_ITSELF,
        known::PONG_FROM_THE_FUTURE,
        known::CLOCK_JUMP,
    ],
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
};

/// Two nodes that would both accept a write.
#[derive(Clone, Copy)]
struct Conflict {
    slot: Slot,
    since_ns: u64,
    /// The deadline in ns; `None` while this is allowed.
    due_ns: Option<u64>,
    /// The time by which PONG times from other clocks have extended the deadline, in ns (W-FD-05).
    extra_ns: u64,
}

/// An epoch that a node took without a vote.
#[derive(Clone, Copy, PartialEq, Eq)]
struct EpochWithoutVote {
    epoch: Epoch,
    /// Whether by a command; otherwise to resolve an epoch collision.
    by_command: bool,
    /// Whether by TAKEOVER.
    taken: bool,
}

/// The pairs of nodes that serve the same slot now.
#[derive(Clone, Default)]
pub(crate) struct DoubleService {
    open: LiteMap<(Place, Place), Conflict>,
    /// Masters without contact to a majority, and since when.
    isolated: LiteMap<Place, u64>,
    /// For each of them, how many owners can still send to it.
    audible: LiteMap<Place, usize>,
    /// Masters without contact to a majority of the masters in their own table, and since when. A master with an
    /// outdated table can keep this majority for longer than the true one (W-X-32).
    outnumbered: LiteMap<Place, u64>,
    /// When each master last got such a majority back, in ns.
    reinforced_ns: LiteMap<Place, u64>,
    /// For each place, an epoch that was taken without a vote, or under which slots were assigned by command.
    alone: LiteMap<Place, EpochWithoutVote>,
}

impl Invariant for DoubleService {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        if let Some(place) = record.place {
            self.note_consent(place, &record.event, scene);
        }
        let whole_world = matches!(
            record.event.kind(),
            EventKind::Crashed
                | EventKind::PoweredOff
                | EventKind::Exited
                | EventKind::Started
                | EventKind::Paused
                | EventKind::Resumed
                | EventKind::Promoted
                | EventKind::Reconfigured
                | EventKind::FaultStarted
                | EventKind::FaultEnded
                | EventKind::Healed
        );
        if whole_world {
            self.find_isolated(scene);
            self.count_audible_owners(scene);
            self.find_outnumbered(scene);
        }
        if let (Event::LinkDown { peer, why: LinkDown::Broken }, Some(place)) = (&record.event, record.place)
        {
            self.hear_the_last(place, *peer, scene);
        }
        if whole_world || scene.facts.claims.overlaps().next().is_some() || !self.open.is_empty() {
            self.find_conflicts(scene);
        }
    }

    fn due_ns(&self, _: &Facts) -> Option<u64> {
        self.open.values().filter_map(|conflict| conflict.due_ns).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.find_conflicts(scene);
        let due = |conflict: &&mut Conflict| conflict.due_ns.is_some_and(|due| due <= scene.now_ns);
        let isolated = &self.isolated;
        let alone = &self.alone;
        for (pair, conflict) in self.open.iter_mut().filter(|(_, conflict)| due(conflict)) {
            let extra_ns = longest_hidden_ns(scene.facts);
            let is_isolated = isolated.contains_key(&pair.0) || isolated.contains_key(&pair.1);
            let is_extended = is_isolated && conflict.extra_ns < extra_ns;
            conflict.due_ns = is_extended.then_some(scene.now_ns + extra_ns);
            conflict.extra_ns = if is_extended { extra_ns } else { conflict.extra_ns };
            report(*pair, *conflict, isolated, alone, scene, findings);
        }
    }

    fn is_unjudged(&self, _: &Facts) -> bool {
        false
    }
}

impl DoubleService {
    fn note_consent(&mut self, place: Place, event: &Event, scene: Scene<'_>) {
        let taken = matches!(event, Event::Promoted { cause: PromotionCause::Takeover, .. });
        let by_command = match event {
            Event::ConfigEpochChanged { cause, .. } => {
                matches!(cause, EpochCause::Bump | EpochCause::Command)
            }
            Event::Promoted { .. } => taken,
            Event::SlotsMoved { cause: BindCause::Command, to, .. } => {
                to.is_some() && *to == scene.facts.identity(place)
            }
            _ => false,
        };
        let collision = matches!(event, Event::ConfigEpochChanged { cause: EpochCause::Collision, .. });
        if (by_command || collision)
            && let Some(claim) = scene.facts.claims.of(place)
        {
            self.alone.insert(place, EpochWithoutVote { epoch: claim.epoch, by_command, taken });
        }
    }

    /// Notes that an owner that an isolated master could still hear has closed its link.
    fn hear_the_last(&mut self, place: Place, peer: NodeIx, scene: Scene<'_>) {
        let Some(since_ns) = self.isolated.get_mut(&place) else { return };
        let Some(other) = scene.world.place_of(peer) else { return };
        if scene.world.reaches(other, place) && scene.facts.claims.true_owners().contains(&other) {
            *since_ns = scene.now_ns;
        }
    }

    /// An isolated master may have heard an owner until a second fault blocks that direction too.
    fn count_audible_owners(&mut self, scene: Scene<'_>) {
        let owners = scene.facts.claims.true_owners();
        let before = std::mem::take(&mut self.audible);
        for (place, since_ns) in self.isolated.iter_mut() {
            let is_audible = |owner: &&Place| {
                *owner != place && scene.running(**owner).is_some() && scene.world.reaches(**owner, *place)
            };
            let count = owners.iter().filter(is_audible).count();
            if before.get(place).is_some_and(|before| count < *before) {
                *since_ns = scene.now_ns;
            }
            self.audible.insert(*place, count);
        }
    }

    /// Finds masters with slots that have no contact to a majority of the true owners.
    fn find_isolated(&mut self, scene: Scene<'_>) {
        let owners = scene.facts.claims.true_owners();
        let alive = |place: &Place| scene.world.process(*place) == Process::Running;
        let isolated = |place: Place| {
            let contact =
                |owner: &&Place| **owner != place && alive(owner) && scene.connected(place, **owner);
            // A master that was replaced does not count itself.
            let own = usize::from(owners.contains(&place));
            (own + owners.iter().filter(contact).count()) * 2 <= owners.len()
        };
        let before = std::mem::take(&mut self.isolated);
        for (place, _) in scene.facts.claims.owning().filter(|(place, _)| alive(place) && isolated(*place)) {
            self.isolated.insert(place, before.get(&place).copied().unwrap_or(scene.now_ns));
        }
    }

    /// Finds the isolated masters that also have no contact to a majority of the masters in their own table.
    fn find_outnumbered(&mut self, scene: Scene<'_>) {
        let before = std::mem::take(&mut self.outnumbered);
        for place in self.isolated.keys() {
            if !has_own_majority(*place, scene, |_| true) {
                self.outnumbered.insert(*place, before.get(place).copied().unwrap_or(scene.now_ns));
            } else if before.contains_key(place) {
                self.reinforced_ns.insert(*place, scene.now_ns);
            }
        }
    }

    /// Starts, continues and ends conflicts.
    fn find_conflicts(&mut self, scene: Scene<'_>) {
        let mut found = LiteMap::new();
        for pair in scene.facts.claims.overlaps() {
            let Some(slot) = served_by_both(pair, scene) else { continue };
            let before = self.open.get(&pair).copied();
            let since_ns = before.map_or(scene.now_ns, |before| before.since_ns);
            let extra_ns = before.map_or(0, |before| before.extra_ns);
            let due_ns = self.allowed_until(pair, since_ns, scene).map(|due| due + extra_ns).filter(|due| {
                // A conflict is reported once, and has no new deadline at the same time.
                before.is_none_or(|before| before.due_ns.is_some() || *due > scene.now_ns)
            });
            found.insert(pair, Conflict { slot, since_ns, due_ns, extra_ns });
        }
        self.open = found;
    }

    fn allowed_until(&self, (a, b): (Place, Place), since_ns: u64, scene: Scene<'_>) -> Option<u64> {
        let timing = scene.facts.timing;
        let epoch = |place| scene.facts.claims.of(place).map(|claim| claim.epoch);
        let (lower, higher) = match epoch(a)?.cmp(&epoch(b)?) {
            std::cmp::Ordering::Equal => {
                let stalled_ns = scene.without_cron_until_ns(a).max(scene.without_cron_until_ns(b));
                return Some(since_ns.max(stalled_ns) + timing.heartbeats());
            }
            std::cmp::Ordering::Less => (a, b),
            std::cmp::Ordering::Greater => (b, a),
        };
        let excused = self.alone.get(&higher).filter(|alone| alone.by_command).map(|alone| alone.epoch);
        if excused.is_some() && excused == epoch(higher) {
            return None;
        }
        let lonely_ns = *self.isolated.get(&lower)?.max(self.outnumbered.get(&lower).unwrap_or(&0));
        let awake_ns = scene.facts.awake_since(lower).max(scene.without_cron_until_ns(lower));
        // A third node that reaches the lost majority gossips its PONG times, which put the PINGs of the isolated master
        // off (GS-9). But that node also tells the master of its successor.
        let is_lost = |owner: &Place| scene.running(*owner).is_some() && !scene.connected(lower, *owner);
        let mut lost = scene.facts.claims.true_owners().into_iter().filter(is_lost);
        let is_relayed = lost.any(|owner| {
            scene
                .all_running()
                .any(|(it, _)| [lower, higher, owner].into_iter().all(|end| scene.connected(it, end)))
        });
        let told_ns = if is_relayed { since_ns + timing.heartbeats() } else { 0 };
        // A master that has got its own majority back may serve until one of those masters tells it of its successor.
        let reinforced_ns = self.reinforced_ns.get(&lower).filter(|_| !self.outnumbered.contains_key(&lower));
        let told_ns = told_ns.max(reinforced_ns.map_or(0, |at_ns| at_ns + timing.heartbeats()));
        // A node that starts takes that moment for the time of every last PONG, and gossips it too.
        let allies = scene.facts.places().filter(|it| scene.connected(*it, lower));
        let starts = allies.map(|it| scene.facts.awake_since(it));
        let heard_ns = starts.filter(|at_ns| *at_ns <= lonely_ns + timing.fence()).fold(lonely_ns, u64::max);
        Some(told_ns.max(heard_ns.max(awake_ns) + timing.fence()))
    }
}

/// A slot that both claim and for which both would accept a write.
fn served_by_both((a, b): (Place, Place), scene: Scene<'_>) -> Option<Slot> {
    let claims = &scene.facts.claims;
    let slot = claims.of(a)?.bits.first_common(&claims.of(b)?.bits)?;
    let serves = |place| scene.running(place).is_some_and(|node| node.accepts_write(slot));
    (serves(a) && serves(b)).then_some(slot)
}

fn report(
    (a, b): (Place, Place),
    conflict: Conflict,
    isolated: &LiteMap<Place, u64>,
    alone: &LiteMap<Place, EpochWithoutVote>,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let epoch = |place| scene.facts.claims.of(place).map_or(Epoch::ZERO, |claim| claim.epoch);
    let made_alone = |place| alone.get(&place).is_some_and(|alone| alone.epoch == epoch(place));
    let Conflict { slot, since_ns, .. } = conflict;
    let ms = (scene.now_ns - since_ns) / 1_000_000;
    let mut text = format!(
        "{a} at epoch {} and {b} at epoch {} have both accepted writes for slot {slot} for {ms} ms",
        epoch(a),
        epoch(b),
        a = scene.place_name(a),
        b = scene.place_name(b)
    );
    let lonely = isolated.iter().find(|(place, _)| **place == a || **place == b);
    if let Some((place, since_ns)) = lonely {
        let ms = (scene.now_ns - since_ns) / 1_000_000;
        text += &format!(
            ", and {place} has been cut off from the majority for {ms} ms",
            place = scene.place_name(*place)
        );
    }
    text.push('.');
    let known_as = if scene.facts.disturbances.jumped(&[a, b], scene.now_ns, scene.facts.timing.fence()) {
        Some(known::CLOCK_JUMP)
    } else {
        let equal = epoch(a) == epoch(b);
        // When the two nodes can communicate, they resolve the collision (EP-6).
        let mended_ns = scene.facts.disturbances.mended_ns();
        let apart = !scene.connected(a, b)
            || are_strangers(a, b, scene)
            || scene.now_ns <= mended_ns + scene.facts.timing.heartbeats();
        (equal && apart && (made_alone(a) || made_alone(b)))
            .then_some(known::EPOCH_WITHOUT_CONSENT)
            .or(count_other_voters(a, b, alone, scene).then_some(known::TAKEOVER))
            .or_else(|| {
                let (lower, higher) = if epoch(a) < epoch(b) { (a, b) } else { (b, a) };
                (!equal && has_outdated_majority(lower, higher, slot, scene)).then_some(known::COUNTS_ITSELF)
            })
            // If the conflict outlasts its extended deadline, it is reported again without an explanation.
            .or(conflict.due_ns.map(|_| known::PONG_FROM_THE_FUTURE))
    };
    findings.report(scene, Violation::new(&DESCRIPTION, vec![a, b], text).known_as(known_as));
}

/// Whether a replaced master reaches a majority of the masters in its own table, none of which can tell it that `successor` has
/// the slot (W-X-32). It ignores their UPDATE if it already knows the successor's epoch (PK-24).
fn has_outdated_majority(replaced: Place, successor: Place, slot: Slot, scene: Scene<'_>) -> bool {
    let Some(claim) = scene.facts.claims.of(successor) else { return false };
    let seen = scene.running(replaced).and_then(|view| view.peer(claim.node));
    let ignores_updates =
        seen.is_some_and(|seen| seen.config_epoch >= claim.epoch) && !scene.connected(replaced, successor);
    has_own_majority(replaced, scene, |ally| ignores_updates || ally.owner(slot) != Some(claim.node))
}

/// Whether a node reaches a majority of the masters in its own table, counting only those that pass a test.
fn has_own_majority(place: Place, scene: Scene<'_>, counts: impl Fn(&dyn NodeView) -> bool) -> bool {
    let Some(view) = scene.running(place) else { return false };
    let masters = owners(view);
    let is_ally = |(master, _): &&(NodeIx, SlotSet)| {
        scene.find_running(*master).is_some_and(|(other, node)| scene.connected(place, other) && counts(node))
    };
    2 * masters.iter().filter(is_ally).count() > masters.len()
}

/// Whether neither node has the other in its table, as after a start without nodes.conf.
fn are_strangers(a: Place, b: Place, scene: Scene<'_>) -> bool {
    let views = scene.running(a).zip(scene.running(b));
    views.is_some_and(|(one, other)| one.peer(other.me()).is_none() && other.peer(one.me()).is_none())
}

/// Whether a node took over slots without a vote and only one of the two nodes knows it: then they count different
/// masters for a majority (W-DW-07).
fn count_other_voters(
    a: Place,
    b: Place,
    alone: &LiteMap<Place, EpochWithoutVote>,
    scene: Scene<'_>,
) -> bool {
    let knows = |place: Place, taker: Place| {
        let claim = scene.facts.claims.of(taker).filter(|claim| claim.owns_slots())?;
        let slot = claim.slots.iter().next()?;
        Some(scene.running(place)?.owner(slot) == Some(claim.node))
    };
    let is_current = |taker: &Place, alone: &EpochWithoutVote| {
        alone.taken && scene.facts.claims.of(*taker).is_some_and(|claim| claim.epoch == alone.epoch)
    };
    alone.iter().any(|(taker, alone)| is_current(taker, alone) && knows(a, *taker) != knows(b, *taker))
}

#[cfg(test)]
mod tests;
