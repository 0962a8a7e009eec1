//! S19: every FAIL is based on a node with its own PFAIL and a majority of failure reports.
//!
//! The checker tracks PFAIL flags and failure reports for each view. In the strict form, only reports of nodes that
//! are masters with slots in the reporting view count. Redis has a weaker form, in which every node with the master
//! flag counts (FD-7); a FAIL that only satisfies the weaker form is a known weakness. The age of reports is taken
//! from the node itself (`reports` of the event), because refreshed reports cause no events. Only a master refreshes a
//! report, so the checker does know when the report of a demoted master must have expired. A FAIL that arrived as a
//! message must have been detected by another node before.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{Arrival, StateHold};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Gather, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::time_limits::{CRON_NS, SECOND_NS};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S19",
    name: "founded FAIL",
    kind: FindingKind::Safety,
    sentence: "Every FAIL flag comes from a node that suspected the failed node itself (PFAIL), and had \
        failure reports from a majority of the masters with slots, none older than 2 node timeouts.",
    rules: &["FD-5", "FD-6", "FD-7", "PK-19"],
    weaknesses: &[known::SLOTLESS_REPORTERS, known::COPIED_FLAGS, known::DEMOTED_REPORTER, known::STALE_SIZE],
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
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::StateHeld,
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::Started,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
    ],
};

/// How long a restarted master may use an outdated cluster size (ST-2, FD-9).
const BOOT_NS: u64 = 2 * SECOND_NS + 2 * CRON_NS;

/// What one node knows about unresponsive nodes.
#[derive(Clone, Default)]
struct Suspicions {
    own: BTreeSet<NodeIx>,
    /// For each subject, the nodes that reported it.
    reports: LiteMap<NodeIx, LiteMap<NodeIx, Reporter>>,
    /// Nodes that were added by gossip together with their failure flags (GS-12).
    hearsay: BTreeSet<NodeIx>,
    /// Nodes that an event has shown to become masters, and none to become replicas since.
    promoted: BTreeSet<NodeIx>,
    /// When slots were last assigned in this view, in ns. The cluster size is updated at the end of the turn (FD-9).
    bound_ns: Option<u64>,
    /// When the boot delay began, in ns of the node's own clock, which decides when it ends (ST-2, CK-1).
    boot_local_ns: Option<i64>,
}

/// The role of a node since its failure report arrived.
#[derive(Clone, Copy)]
struct Reporter {
    /// Whether it was a master. Reports of other nodes do not count (FD-5).
    was_master: bool,
    /// Whether it has had slots.
    had_slots: bool,
    /// When the viewing node saw it become a replica, in ns; `None` while it is a master.
    demoted_ns: Option<u64>,
}

/// Evidence for every FAIL.
#[derive(Clone, Default)]
pub(crate) struct FoundedFail {
    views: LiteMap<Place, Suspicions>,
    /// Nodes that were marked FAIL with sufficient evidence.
    found: BTreeSet<NodeIx>,
}

/// The quorum of a FAIL, as reported by the node itself.
#[derive(Clone, Copy)]
struct ReportedQuorum {
    reports: u32,
    own_vote: bool,
    needed: u32,
}

/// The votes behind a FAIL.
struct Quorum {
    needed: u32,
    /// Votes of nodes that were masters when they reported.
    counted: u32,
    /// Votes of masters with slots.
    strict: u32,
    /// How many of the reporters are replicas now.
    demoted: u32,
    /// Votes of masters without slots.
    slotless: u32,
    /// The number of reporters that had slots when they reported.
    emptied: u32,
    /// Whether it was only a quorum because the node used a smaller cluster size than its view shows.
    is_stale: bool,
}

impl Invariant for FoundedFail {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    /// A run that starts from recorded nodes.conf files has PFAIL flags that no event has set.
    fn begin(&mut self, scene: Scene<'_>) {
        for (place, node) in scene.all_running() {
            self.views.insert(place, Suspicions::of_file(node));
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let view = self.views.entry(place).or_default();
        match record.event {
            Event::Pfail { subject } => {
                view.own.insert(subject);
            }
            // Later versions take it for dead then, and say so (DV-34).
            Event::IdMismatch { expected, .. } => {
                self.found.insert(expected);
            }
            Event::PfailCleared { subject } => {
                view.own.remove(&subject);
                view.hearsay.remove(&subject);
            }
            Event::FailureReport { subject, reporter } => {
                let seen = scene.world.node(place).and_then(|node| node.peer(reporter));
                let was_master = view.promoted.contains(&reporter)
                    || seen.as_ref().is_some_and(|seen| seen.flags.any(NodeFlags::MASTER));
                let had_slots = seen.is_some_and(|seen| !seen.slots.is_empty());
                let role = Reporter { was_master, had_slots, demoted_ns: None };
                view.reports.entry(subject).or_default().insert(reporter, role);
            }
            // The view is that after the whole turn, in which a master may have reported and then become a replica.
            Event::RoleSeen { node, was_master, is_master, .. } => {
                _ = if is_master { view.promoted.insert(node) } else { view.promoted.remove(&node) };
                for role in view.roles_of(node).filter(|_| was_master || is_master) {
                    role.was_master |= was_master;
                    role.demoted_ns = (!is_master).then_some(record.at_ns);
                }
                // A replica that kept its slots (W-SL-10) counts for the size again.
                let seen = scene.world.node(place).and_then(|view| view.peer(node));
                if !was_master && seen.is_some_and(|seen| !seen.slots.is_empty()) {
                    view.bound_ns = Some(record.at_ns);
                }
            }
            Event::FailureReportWithdrawn { subject, reporter } => {
                view.reports.entry(subject).and_modify(|reporters| {
                    reporters.remove(&reporter);
                });
            }
            Event::NodeAdded { node, how: Arrival::Gossip } => {
                let seen = scene.world.node(place).and_then(|view| view.peer(node));
                if seen.is_some_and(|seen| seen.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL)) {
                    view.hearsay.insert(node);
                }
            }
            Event::StateHeld { why: StateHold::Boot } => view.boot_local_ns = Some(scene.local_ns(place)),
            Event::NodeAdded { .. } | Event::StateHeld { .. } => (),
            Event::SlotsMoved { from, .. } => {
                view.bound_ns = Some(record.at_ns);
                if let Some(from) = from {
                    view.roles_of(from).for_each(|role| role.had_slots = true);
                }
            }
            Event::NodeRemoved { node, .. } => view.forget(node),
            Event::Fail { subject, reports, own_vote, needed } => {
                let account = ReportedQuorum { reports, own_vote, needed };
                self.marked(place, subject, account, scene, findings);
            }
            Event::FailReceived { subject, from } => {
                if !self.found.contains(&subject) {
                    let (name, sender) = (scene.name(subject), scene.name(from));
                    let text = format!(
                        "{place} marked {name} as FAIL after a message from {sender}, but no node had a \
                         quorum for that.",
                        place = scene.place_name(place)
                    );
                    report(scene, findings, [Some(place), scene.world.place_of(subject)], text, None);
                }
                view.own.remove(&subject);
            }
            Event::Started { .. } => {
                *view = scene.world.node(place).map(Suspicions::of_file).unwrap_or_default()
            }
            _ => *view = Suspicions::default(),
        }
    }
}

impl FoundedFail {
    fn marked(
        &mut self,
        place: Place,
        subject: NodeIx,
        account: ReportedQuorum,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        self.found.insert(subject);
        let view = self.views.entry(place).or_default();
        let Some(node) = scene.world.node(place) else { return };
        let name = scene.name(subject);
        let concerned = [Some(place), scene.world.place_of(subject)];
        if !view.own.remove(&subject) {
            let known_as = view.hearsay.contains(&subject).then_some(known::COPIED_FLAGS);
            let text = format!(
                "{place} marked {name} FAIL without suspecting it (PFAIL) first.",
                place = scene.place_name(place)
            );
            report(scene, findings, concerned, text, known_as);
        }
        // A binary may have lost its slots later in the same iteration; its claim is read again only at that event.
        let was_voter =
            node.is_binary() && scene.facts.claims.of(place).is_some_and(|claim| claim.owns_slots());
        view.drop_expired_reports(subject, place, node, scene);
        let quorum = view.quorum(node, subject, account, was_voter);
        let Quorum { needed, counted, strict, .. } = quorum;
        if strict < needed || quorum.is_stale {
            let text = format!(
                "{place} marked {name} FAIL, but that needs failure reports from {needed} masters with slots. \
                 Reports counted: {counted}; from masters with slots: {strict}.",
                place = scene.place_name(place)
            );
            // The timer of a process whose event loop is slow comes later by as much.
            let boot_ns = BOOT_NS + scene.facts.timing.round_trip_ns;
            let booting = scene.now_ns.saturating_sub(scene.facts.awake_since(place)) <= boot_ns
                || view
                    .boot_local_ns
                    .is_some_and(|began| scene.local_ns(place) - began <= boot_ns.cast_signed());
            // The size of 1 from the start lasts until the first clusterCron after the boot delay.
            let was_stalled =
                account.needed == 1 && scene.without_cron_until_ns(place) + 2 * CRON_NS >= scene.now_ns;
            let size_is_late = booting || was_stalled || view.bound_ns == Some(scene.now_ns);
            report(scene, findings, concerned, text, quorum.known_as(place, size_is_late, scene));
        }
    }
}

impl Suspicions {
    /// What a node reads from its nodes.conf (FD-15).
    fn of_file(node: &dyn NodeView) -> Suspicions {
        let suspected = |peer: &NodeIx| node.peer(*peer).is_some_and(|seen| seen.flags.any(NodeFlags::PFAIL));
        Suspicions { own: node.table().into_iter().filter(suspected).gather(), ..Suspicions::default() }
    }

    /// The entries of a node in all failure reports that it made.
    fn roles_of(&mut self, reporter: NodeIx) -> impl Iterator<Item = &mut Reporter> {
        self.reports.iter_mut().filter_map(move |(_, reporters)| reporters.get_mut(&reporter))
    }

    fn forget(&mut self, node: NodeIx) {
        self.own.remove(&node);
        self.hearsay.remove(&node);
        self.promoted.remove(&node);
        self.reports.remove(&node);
        self.reports.iter_mut().for_each(|(_, reporters)| {
            reporters.remove(&node);
        });
    }

    /// Drops the reports of replicas that were demoted more than two node timeouts ago (FD-4).
    fn drop_expired_reports(&mut self, subject: NodeIx, place: Place, view: &dyn NodeView, scene: Scene<'_>) {
        // The expiry follows the wall clock, so any jump can keep a report alive, even a jump before the demotion.
        let has_jumped = scene.facts.disturbances.jumped(&[place], scene.now_ns, u64::MAX);
        let Some(reporters) = self.reports.get_mut(&subject).filter(|_| !has_jumped) else { return };
        // Valkey 9 rounds the time of a report up to the next second (DV-33).
        let validity_ns = 2 * scene.facts.timing.node_timeout_ns + scene.facts.timing.second_ns;
        reporters.retain(|reporter, role| {
            let is_master = view.peer(*reporter).is_some_and(|peer| peer.flags.any(NodeFlags::MASTER));
            is_master || role.demoted_ns.is_none_or(|at_ns| scene.now_ns - at_ns <= validity_ns)
        });
    }

    fn quorum(
        &self,
        view: &dyn NodeView,
        subject: NodeIx,
        account: ReportedQuorum,
        was_voter: bool,
    ) -> Quorum {
        let ReportedQuorum { reports, own_vote, needed: needed_there } = account;
        let reporters = self.reports.get(&subject).into_iter().flat_map(LiteMap::iter);
        let reporters: Vec<_> = reporters.filter(|(_, role)| role.was_master).collect();
        let count = |is_counted: &dyn Fn(NodeIx, Reporter) -> bool| {
            reporters.iter().filter(|(node, role)| is_counted(**node, **role)).count() as u32
        };
        let seen = |node: NodeIx| view.peer(node);
        let has_flag = |node: NodeIx, flag| seen(node).is_some_and(|peer| peer.flags.any(flag));
        let is_demoted_later =
            |node: NodeIx| self.promoted.contains(&node) && has_flag(node, NodeFlags::SLAVE);
        let is_master = |node: NodeIx| has_flag(node, NodeFlags::MASTER) || is_demoted_later(node);
        let has_slots =
            |node: NodeIx| seen(node).is_some_and(|peer| !peer.slots.is_empty()) || is_demoted_later(node);
        let own = u32::from(own_vote && (was_voter || is_master(view.me())));
        let has_own_slots = was_voter || has_slots(view.me());
        let strict = count(&|node, _| is_master(node) && has_slots(node));
        let is_slotless = |node: NodeIx| is_master(node) && !has_slots(node);
        let size =
            view.table().into_iter().filter(|node| is_master(*node) && has_slots(*node)).count() as u32;
        let needed = needed_there.max(size / 2 + 1);
        Quorum {
            needed,
            counted: own + reports.min(reporters.len() as u32),
            strict: own * u32::from(has_own_slots) + strict.min(reports),
            demoted: count(&|node, _| !is_master(node)),
            slotless: own * u32::from(!has_own_slots) + count(&|node, _| is_slotless(node)),
            emptied: count(&|node, role| is_slotless(node) && role.had_slots),
            is_stale: needed_there < needed && own + reports < needed,
        }
    }
}

impl Quorum {
    /// The weakness of the node at `place` that explains why the strict form is violated.
    fn known_as(&self, place: Place, size_is_late: bool, scene: Scene<'_>) -> Option<&'static str> {
        let Quorum { needed, counted, strict, demoted, slotless, emptied, is_stale } = *self;
        if is_stale {
            return size_is_late.then_some(known::STALE_SIZE);
        }
        if counted < needed {
            return None;
        }
        if strict + demoted >= needed {
            scene.weakness_at(place, known::DEMOTED_REPORTER)
        } else if scene.facts.servers.has(place, known::SLOTLESS_REPORTERS) {
            (strict + demoted + slotless >= needed).then_some(known::SLOTLESS_REPORTERS)
        } else {
            scene.weakness_at(place, known::DEMOTED_REPORTER).filter(|_| strict + demoted + emptied >= needed)
        }
    }
}

fn report(
    scene: Scene<'_>,
    findings: &mut dyn Findings,
    places: [Option<Place>; 2],
    text: String,
    known_as: Option<&'static str>,
) {
    let places = places.into_iter().flatten().collect();
    findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Version;

    use super::*;
    use crate::testing::{CheckBench, node};

    fn fail(bench: &mut CheckBench, at: u32, reporters: &[u32]) {
        for reporter in reporters {
            bench.event(at, Event::FailureReport { subject: node(0), reporter: node(*reporter) });
        }
        let reports = reporters.len() as u32;
        bench.event(at, Event::Fail { subject: node(0), reports, own_vote: true, needed: 2 });
    }

    #[test]
    fn fd_6_own_opinion_and_a_majority() {
        let mut bench = CheckBench::new(3, 2);
        bench.event(1, Event::Pfail { subject: node(0) });
        fail(&mut bench, 1, &[2]);
        bench.event(2, Event::FailReceived { subject: node(0), from: node(1) });
        assert_eq!(bench.broken("S19"), 0);
    }

    #[test]
    fn fd_6_the_own_opinion_and_every_report_are_needed() {
        let mut bench = CheckBench::new(3, 2);
        fail(&mut bench, 1, &[2]);
        assert_eq!(bench.known("S19"), [None]);

        let mut bench = CheckBench::new(3, 2);
        bench.event(1, Event::Pfail { subject: node(0) });
        fail(&mut bench, 1, &[]);
        assert_eq!(bench.known("S19"), [None]);
    }

    #[test]
    fn a_binary_that_is_demoted_right_after_its_fail_had_a_vote() {
        for (is_binary, expected) in [(true, 0), (false, 1)] {
            let mut bench = CheckBench::new(3, 2);
            if is_binary {
                bench.run_binary(1);
            }
            bench.event(1, Event::Pfail { subject: node(0) });
            let view = &mut bench.world.places[1].node;
            view.move_slots(1, 4, rcsim_protocol::Epoch(7));
            view.follow(node(1), node(4));
            fail(&mut bench, 1, &[2]);
            assert_eq!(bench.broken("S19"), expected);
        }
    }

    #[test]
    fn fd_7_masters_without_slots_count_in_7_0_15() {
        let mut bench = CheckBench::new(3, 2);
        bench.world.everywhere(|view| view.lead(node(4)));
        bench.event(1, Event::Pfail { subject: node(0) });
        fail(&mut bench, 1, &[4]);
        assert_eq!(bench.known("S19"), [Some(known::SLOTLESS_REPORTERS)]);
    }

    #[test]
    fn dv_5_a_master_without_slots_is_an_excuse_only_for_the_version_of_the_node_that_marks() {
        let cases = [
            (Version::Redis8, false, Some(known::SLOTLESS_REPORTERS)),
            (Version::Valkey91, false, None),
            (Version::Valkey91, true, Some(known::DEMOTED_REPORTER)),
            (Version::Valkey81, true, None),
        ];
        for (version, had_slots, expected) in cases {
            // The other nodes are Redis 7.0, which has both weaknesses.
            let mut bench = CheckBench::new(3, 2);
            bench.world.places[1].node.version = version;
            bench.restart(1);
            bench.world.everywhere(|view| view.lead(node(4)));
            bench.event(1, Event::Pfail { subject: node(0) });
            bench.event(1, Event::FailureReport { subject: node(0), reporter: node(4) });
            if had_slots {
                bench.event(1, crate::testing::moved(4, 2, 9, false));
            }
            bench.event(1, Event::Fail { subject: node(0), reports: 1, own_vote: true, needed: 2 });
            assert_eq!(bench.known("S19"), [expected], "{version}, had slots: {had_slots}");
        }
    }

    #[test]
    fn x_8_a_reporter_may_lose_its_slots_in_the_turn_of_the_fail() {
        let mut bench = CheckBench::of_version(3, 2, Version::Valkey91);
        bench.event(1, Event::Pfail { subject: node(0) });
        bench.event(1, Event::FailureReport { subject: node(0), reporter: node(2) });
        bench.world.places[1].node.move_slots(2, 4, rcsim_protocol::Epoch(7));
        bench.event(1, Event::Fail { subject: node(0), reports: 1, own_vote: true, needed: 2 });
        assert_eq!(bench.known("S19"), [Some(known::DEMOTED_REPORTER)]);
    }

    #[test]
    fn fd_5_and_gs_12_demoted_reporters_and_copied_flags_are_known() {
        for (was_master, expected) in [(true, Some(known::DEMOTED_REPORTER)), (false, None)] {
            let mut bench = CheckBench::new(3, 2);
            bench.event(1, Event::Pfail { subject: node(0) });
            if was_master {
                bench.world.places[1].node.lead(node(4));
            }
            bench.event(1, Event::FailureReport { subject: node(0), reporter: node(4) });
            bench.world.places[1].node.follow(node(4), node(1));
            bench.event(1, Event::Fail { subject: node(0), reports: 1, own_vote: true, needed: 2 });
            assert_eq!(bench.known("S19"), [expected]);
        }
        for (flags, expected) in [(NodeFlags::PFAIL, Some(known::COPIED_FLAGS)), (NodeFlags(0), None)] {
            let mut bench = CheckBench::new(3, 2);
            bench.world.places[1].node.flag(node(0), flags);
            bench.event(1, Event::NodeAdded { node: node(0), how: Arrival::Gossip });
            fail(&mut bench, 1, &[2]);
            assert_eq!(bench.known("S19"), [expected]);
        }
    }

    #[test]
    fn fd_4_the_report_of_a_demoted_master_expires() {
        for (age_s, expected) in [(1, Some(known::DEMOTED_REPORTER)), (60, None)] {
            let mut bench = CheckBench::new(3, 2);
            bench.world.places[1].node.lead(node(4));
            bench.event(1, Event::FailureReport { subject: node(0), reporter: node(4) });
            bench.world.places[1].node.follow(node(4), node(1));
            let master = Some(node(1));
            bench.event(1, Event::RoleSeen { node: node(4), was_master: true, is_master: false, master });
            bench.advance(age_s * SECOND_NS);
            bench.event(1, Event::Pfail { subject: node(0) });
            bench.event(1, Event::Fail { subject: node(0), reports: 1, own_vote: true, needed: 2 });
            assert_eq!(bench.known("S19"), [expected]);
        }
    }

    #[test]
    fn fd_9_a_stale_size_counts_for_two_seconds_after_a_start() {
        let mut bench = CheckBench::new(3, 0);
        bench.restart(1);
        bench.event(1, Event::Pfail { subject: node(0) });
        bench.event(1, Event::Fail { subject: node(0), reports: 0, own_vote: true, needed: 1 });
        assert_eq!(bench.known("S19"), [Some(known::STALE_SIZE)]);
    }

    #[test]
    fn st_2_the_two_seconds_after_a_start_are_those_of_the_own_clock() {
        for (set_back_s, expected) in [(3, Some(known::STALE_SIZE)), (0, None)] {
            let mut bench = CheckBench::new(3, 0);
            bench.restart(1);
            bench.event(1, Event::StateHeld { why: StateHold::Boot });
            bench.world.places[1].clock_error_ns = -set_back_s * 1_000_000_000;
            bench.advance(4 * SECOND_NS);
            bench.event(1, Event::Pfail { subject: node(0) });
            bench.event(1, Event::Fail { subject: node(0), reports: 0, own_vote: true, needed: 1 });
            assert_eq!(bench.known("S19"), [expected]);
        }
    }

    #[test]
    fn fd_9_the_size_follows_a_claim_at_the_end_of_the_turn_only() {
        let mut bench = CheckBench::new(5, 0);
        bench.advance(crate::testing::SECOND * 3);
        bench.event(1, Event::Pfail { subject: node(0) });
        bench.event(1, crate::testing::moved(3, 2, 9, true));
        bench.event(1, Event::FailureReport { subject: node(0), reporter: node(2) });
        bench.event(1, Event::Fail { subject: node(0), reports: 1, own_vote: true, needed: 2 });
        assert_eq!(bench.known("S19"), [Some(known::STALE_SIZE)]);
        bench.advance(crate::testing::SECOND);
        bench.event(1, Event::Pfail { subject: node(4) });
        bench.event(1, Event::FailureReport { subject: node(4), reporter: node(2) });
        bench.event(1, Event::Fail { subject: node(4), reports: 1, own_vote: true, needed: 2 });
        assert_eq!(bench.known("S19"), [Some(known::STALE_SIZE), None]);
    }

    #[test]
    fn fd_15_a_pfail_that_is_set_when_the_run_begins_is_the_own_opinion() {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[1].node.flag(node(0), NodeFlags::PFAIL);
        bench.checks = crate::Checks::new(crate::Setup::default());
        bench.checks.tick(&bench.world);
        fail(&mut bench, 1, &[2]);
        assert_eq!(bench.broken("S19"), 0);
    }

    #[test]
    fn pk_19_a_fail_message_needs_a_finder() {
        let mut bench = CheckBench::new(3, 0);
        bench.event(2, Event::FailReceived { subject: node(0), from: node(1) });
        assert_eq!(bench.known("S19"), [None]);
    }
}
