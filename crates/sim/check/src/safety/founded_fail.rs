//! S19: every FAIL is based on a node with its own PFAIL and a majority of failure reports.
//!
//! The checker tracks PFAIL flags and failure reports for each view. Only reports of nodes that are masters with slots in
//! that view count. The age of reports is taken from the node itself (`reports` of the event), because refreshed reports
//! cause no events. The first place of a violation is the node that set the flag.

use std::collections::{BTreeMap, BTreeSet};

use fixedbitset::FixedBitSet;
use litemap::LiteMap;
use rcsim_observe::reason::Arrival;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, Gather, NodeFlags, NodeIx};

use crate::facts::failure_flags::SILENT;
use crate::facts::own_role::{is_master, is_master_with_slots};
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use crate::turn::Turn;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S19",
    name: "founded FAIL",
    kind: FindingKind::Safety,
    sentence: "Every FAIL flag comes from a node that suspected the failed node itself (PFAIL), and had \
        failure reports from a majority of the masters with slots, none older than 2 node timeouts. Since \
        Valkey 8.1, an answer with an unexpected ID is enough.",
    rules: &["FD-5", "FD-6", "FD-7", "PK-19"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::Pfail),
        Observable::Event(EventKind::FailureReport),
        Observable::Event(EventKind::Fail),
        Observable::Event(EventKind::FailReceived),
    ],
    events: &[
        EventKind::Pfail,
        EventKind::PfailCleared,
        EventKind::FailureReport,
        EventKind::FailureReportWithdrawn,
        EventKind::Fail,
        EventKind::FailReceived,
        EventKind::IdMismatch,
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::Started,
    ],
    examines: Examines::Events(&[EventKind::Fail, EventKind::FailReceived]),
    scope: Scope::AllMembers,
    effect: "a node was marked FAIL without a proper majority",
    evidence: Evidence::Moment(&[EventKind::Fail, EventKind::FailReceived]),
    section: "Failure detection, manual failover and crashes",
    manual: MANUAL,
};

const MANUAL: &str = "\
Every FAIL flag originates at a node that had itself flagged the failed node as PFAIL. That node also needs failure
reports from a majority of the masters that own slots at that moment, none older than two node timeouts. Each FAIL
message needs such a quorum at its sender. Since Valkey 8.1, a node that answers with an unexpected ID is flagged FAIL
without a quorum ([DV-34](../rules/20-later-versions.md#DV-34)).

Real servers also count masters without slots ([W-FD-01](known-weaknesses.md#W-FD-01)) and, for two node timeouts,
masters that have become replicas ([W-X-8](known-weaknesses.md#W-X-8)). rcsim does not see when a master refreshes its
report, so it checks the age only of reports from such replicas.";

/// What a FAIL lacks: the detail of a violation.
pub(crate) enum Unfounded {
    /// The node's own suspicion. `was_copied`: the node was added with a failure flag from gossip (GS-12).
    Suspicion { subject: NodeIx, was_copied: bool },
    /// The right quorum: the node required `needed` reports, but knows `size` masters with slots.
    Quorum { needed: u32, size: u32 },
    /// This many reports of masters with slots. The other reporters are masters without slots, which may include the
    /// node itself, and replicas.
    Reports { subject: NodeIx, missing: usize, slotless: Vec<NodeIx>, replicas: Vec<NodeIx> },
}

/// What one node knows about unresponsive nodes.
#[derive(Clone, Default)]
struct Suspicions {
    own: BTreeSet<NodeIx>,
    /// Nodes that were added by gossip together with their failure flags (GS-12).
    copied: BTreeSet<NodeIx>,
    /// The subjects that each node has reported, all by node index.
    reports: Vec<FixedBitSet>,
}

/// What a node says that it counted when it set FAIL.
#[derive(Clone, Copy)]
struct FailTally {
    reports: u32,
    own_vote: bool,
    needed: u32,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedFail {
    views: LiteMap<Place, Suspicions>,
    /// How often the node at a place has marked a subject FAIL by itself. Each time it sends one message to each peer.
    marked: BTreeMap<(Place, NodeIx), u32>,
    /// How many of these messages a place has accepted, by receiver, sender and subject.
    accepted: BTreeMap<(Place, Place, NodeIx), u32>,
}

impl Invariant for FoundedFail {
    /// A run that starts from recorded nodes.conf files has PFAIL flags that no event has set.
    fn begin(&mut self, scene: Scene<'_>) {
        for (place, node) in scene.all_running() {
            self.views.insert(place, Suspicions::of_file(node));
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let view = self.views.entry(place).or_default();
        let node = scene.world.node(place);
        match record.event {
            Event::Started { .. } => *view = node.map(Suspicions::of_file).unwrap_or_default(),
            Event::Pfail { subject } => _ = view.own.insert(subject),
            Event::PfailCleared { subject } => _ = view.clear(subject),
            Event::FailureReport { subject, reporter } => view.set_report(subject, reporter, true),
            Event::FailureReportWithdrawn { subject, reporter } => view.set_report(subject, reporter, false),
            Event::NodeAdded { node: added, how: Arrival::Gossip } => {
                let seen = node.and_then(|node| node.peer(added));
                view.copied.extend(seen.filter(|seen| seen.flags.any(SILENT)).map(|_| added));
            }
            Event::NodeRemoved { node: removed, .. } => {
                view.clear(removed);
                view.reporters(removed).into_iter().for_each(|it| view.set_report(removed, it, false));
                view.reports.get_mut(removed.index()).into_iter().for_each(FixedBitSet::clear);
            }
            // Later versions take that node for dead, and say so (DV-34).
            Event::IdMismatch { expected, .. }
                if node.is_some_and(|it| it.series().has(Change::ResetNodeHasFailed)) =>
            {
                *self.marked.entry((place, expected)).or_default() += 1
            }
            Event::Fail { subject, reports, own_vote, needed } => {
                *self.marked.entry((place, subject)).or_default() += 1;
                let tally = FailTally { reports, own_vote, needed };
                let quorum = node.and_then(|node| view.judge_quorum(node, subject, tally, scene));
                for (what, detail) in view.judge_suspicion(subject).into_iter().chain(quorum) {
                    findings.report(scene, violation(place, subject, &what, scene).with(detail));
                }
            }
            Event::FailReceived { subject, from } => {
                view.clear(subject);
                if !self.accept_message(place, scene.world.place_of(from), subject) {
                    let what = (
                        format!(" after a message from {}, which had no quorum for that", scene.name(from)),
                        " after a message from N, which had no quorum for that",
                    );
                    findings.report(scene, violation(place, subject, &what, scene));
                }
            }
            _ => (),
        }
    }
}

impl FoundedFail {
    /// Counts a FAIL message, and returns whether its sender had a reason to send it.
    fn accept_message(&mut self, place: Place, sender: Option<Place>, subject: NodeIx) -> bool {
        let Some(sender) = sender else { return false };
        let accepted = self.accepted.entry((place, sender, subject)).or_default();
        *accepted += 1;
        self.marked.get(&(sender, subject)).is_some_and(|marked| *accepted <= *marked)
    }
}

impl Suspicions {
    /// What a node reads from its nodes.conf (FD-15).
    fn of_file(node: &dyn NodeView) -> Suspicions {
        let suspected = |peer: &NodeIx| node.peer(*peer).is_some_and(|seen| seen.flags.any(NodeFlags::PFAIL));
        Suspicions { own: node.table().into_iter().filter(suspected).gather(), ..Suspicions::default() }
    }

    fn set_report(&mut self, subject: NodeIx, reporter: NodeIx, exists: bool) {
        if self.reports.len() <= reporter.index() {
            self.reports.resize(reporter.index() + 1, FixedBitSet::new());
        }
        let subjects = &mut self.reports[reporter.index()];
        subjects.grow((subject.index() + 1).next_multiple_of(256));
        subjects.set(subject.index(), exists);
    }

    fn reporters(&self, subject: NodeIx) -> Vec<NodeIx> {
        (0..)
            .map(NodeIx)
            .zip(&self.reports)
            .filter(|(_, it)| it.contains(subject.index()))
            .map(|it| it.0)
            .collect()
    }

    /// Ends a PFAIL, and returns whether it was the node's own, and whether it was copied.
    fn clear(&mut self, subject: NodeIx) -> (bool, bool) {
        (self.own.remove(&subject), self.copied.remove(&subject))
    }

    fn judge_suspicion(&mut self, subject: NodeIx) -> Option<(Clause, Unfounded)> {
        let (is_own, was_copied) = self.clear(subject);
        let what = " without suspecting it (PFAIL) first";
        let case = " without suspecting it (PFAIL) first";
        (!is_own).then(|| ((what.to_owned(), case), Unfounded::Suspicion { subject, was_copied }))
    }

    /// Compares the node's own account of a FAIL with its table at that event.
    fn judge_quorum(
        &self,
        view: &dyn NodeView,
        subject: NodeIx,
        tally: FailTally,
        scene: Scene<'_>,
    ) -> Option<(Clause, Unfounded)> {
        let FailTally { reports, own_vote, needed: needed_there } = tally;
        let changes = scene.turn.with_later_role_changes();
        let me = view.me();
        let turn = Turn::at(&changes, 0);
        let is_demotion = |event: &Event| matches!(event, Event::Reconfigured { was_master: true, .. });
        let leads = |node: NodeIx| match node == me {
            true => is_master(view) || turn.later().any(is_demotion),
            false => turn.is_master(view, node),
        };
        let votes_now = |node: NodeIx| leads(node) && !turn.slots(view, node).is_empty();
        let votes_later = |node| view.peer(node).is_some_and(|it| is_master_with_slots(&it));
        // The events of a binary's turn are not in their true order, so either state may have counted.
        let is_unordered = view.is_binary();
        let is_voter = |node: &NodeIx| votes_now(*node) || is_unordered && votes_later(*node);
        let is_counted = |node: &NodeIx| votes_now(*node) && (!is_unordered || votes_later(*node));
        let size = view.table().into_iter().filter(is_counted).count() as u32;
        let needed = needed_there.max(size / 2 + 1);
        let counted = reports + u32::from(own_vote);
        let reporters = self.reporters(subject).into_iter();
        let (voters, others): (Vec<_>, Vec<_>) = reporters.chain(own_vote.then_some(me)).partition(is_voter);
        let own = u32::from(voters.contains(&me));
        let strict = own + reports.min(voters.len() as u32 - own);
        let detail = if needed_there <= counted && counted < needed {
            Unfounded::Quorum { needed: needed_there, size }
        } else if strict < needed {
            // Reports that the node did not count have expired.
            let leads_later = |node| view.peer(node).is_some_and(|it| it.flags.any(NodeFlags::MASTER));
            let others = if counted >= needed { others } else { Vec::new() };
            let (slotless, replicas) =
                others.into_iter().partition(|it| leads(*it) || is_unordered && leads_later(*it));
            Unfounded::Reports { subject, missing: (needed - strict) as usize, slotless, replicas }
        } else {
            return None;
        };
        let what = format!(
            ", but that needs failure reports from {needed} masters with slots. \
             Reports counted: {counted}; from masters with slots: {strict}"
        );
        let case = ", but that needs failure reports from # masters with slots. Reports counted: #; from \
                 masters with slots: #";
        Some(((what, case), detail))
    }
}

fn violation(place: Place, subject: NodeIx, (what, case): &Clause, scene: Scene<'_>) -> Violation {
    let text = format!("{} marked {} FAIL{what}.", scene.place_name(place), scene.name(subject));
    Violation::new(&DESCRIPTION, [place].into_iter().chain(scene.world.place_of(subject)).collect(), text)
        .in_case(format!("N marked N FAIL{case}."))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    const PFAIL: Event = Event::Pfail { subject: NodeIx(0) };
    const REPORT: Event = Event::FailureReport { subject: NodeIx(0), reporter: NodeIx(2) };
    const FAIL: Event = Event::Fail { subject: NodeIx(0), reports: 1, own_vote: true, needed: 2 };

    #[test]
    fn fd_6_the_own_opinion_and_every_report_are_needed() {
        for (events, broken) in
            [(vec![PFAIL, REPORT, FAIL], 0), (vec![REPORT, FAIL], 1), (vec![PFAIL, FAIL], 1)]
        {
            let mut bench = CheckBench::new(3, 2);
            bench.turn(Some(Place(1)), events);
            assert_eq!(bench.known("S19"), vec![None; broken]);
        }
    }

    #[test]
    fn a_reporter_and_the_node_itself_may_lose_their_slots_later_in_the_turn() {
        for loser in [1, 2] {
            let mut bench = CheckBench::of_version(3, 2, Version::Valkey81);
            bench.world.places[1].node.move_slots(loser, 0, Epoch(7));
            bench.turn(Some(Place(1)), vec![PFAIL, REPORT, FAIL, moved(loser, 0, 7, false)]);
            assert_eq!(bench.broken("S19"), 0);
        }
    }

    #[test]
    fn a_replica_counts_as_a_master_without_slots_only_if_a_binary_sees_its_promotion_in_that_turn() {
        for (is_binary, is_promoted, expected) in
            [(true, true, Some("FD-01")), (true, false, None), (false, true, None)]
        {
            let mut bench = CheckBench::new(3, 1);
            let mut events = vec![PFAIL, Event::FailureReport { subject: node(0), reporter: node(3) }, FAIL];
            let view = &mut bench.world.places[1].node;
            view.is_binary = is_binary;
            if is_promoted {
                view.flag(node(3), NodeFlags::MASTER);
                events.push(role_seen(3, None));
            }
            bench.turn(Some(Place(1)), events);
            assert_eq!(bench.known("S19"), [expected], "{is_binary} {is_promoted}");
        }
    }

    #[test]
    fn fd_15_a_pfail_that_is_set_when_the_run_begins_is_the_own_opinion() {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[1].node.flag(node(0), NodeFlags::PFAIL);
        bench.checks = crate::Checks::new(crate::Setup::default());
        bench.checks.tick(&bench.world);
        bench.turn(Some(Place(1)), vec![REPORT, FAIL]);
        assert_eq!(bench.broken("S19"), 0);
    }

    #[test]
    fn pk_19_each_fail_message_needs_a_quorum_at_its_sender() {
        for (senders, broken) in [(&[1][..], 0), (&[3], 1), (&[1, 1], 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.turn(Some(Place(1)), vec![PFAIL, REPORT, FAIL]);
            for sender in senders {
                bench.event(2, Event::FailReceived { subject: node(0), from: node(*sender) });
            }
            assert_eq!(bench.broken("S19"), broken, "{senders:?}");
        }
    }
}
