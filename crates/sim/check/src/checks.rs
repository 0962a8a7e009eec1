//! Runs all invariant checkers of a run, and passes each event to those that need it.
//!
//! The runner calls [`Checks::tick`] once before the first event; [`Checks::observe`] after every record, with the
//! state of the world after the step that caused it; [`Checks::tick`] when [`Checks::next_deadline_ns`] is reached,
//! which any record may change; and [`Checks::finish`] at the end. Time must not decrease. A record that no checker
//! needs costs one table lookup.

mod early_recovery;
mod examined;
mod replaced;

use rcsim_observe::audit::Flaw;
use rcsim_observe::binaries::Exchange;
use rcsim_observe::impact::Refusals;
use rcsim_observe::{
    Attribution, BlindSpot, EventKind, Explanation, Fact, Finding, Operation, Place, Reconfiguration, Record,
    RecordedWrite, Redirection, Unjudged, WorldView,
};
use rcsim_protocol::election_hooks::ReplacedDecisions;

use self::early_recovery::EarlyRecovery;
pub use self::examined::RunTotals;
use self::replaced::why_replaced;
use crate::attribution::Attributor;
use crate::blind_spots::BlindSpots;
use crate::catalogue::InvariantInfo;
use crate::deadlines::Deadlines;
use crate::expected::{Dependence, violation_of_audit, violation_of_drill};
use crate::facts::Facts;
use crate::facts::time_limits::{SECOND_NS, TimeLimits};
use crate::invariant::Invariant;
use crate::invariant::once::settling;
use crate::invariants::{checkers, invariants};
use crate::ledger::WriteLedger;
use crate::liveness::catch_up::{self, unfinished_sync};
use crate::operation_log::OperationLog;
use crate::recovery;
use crate::safety::{founded_misconf, no_crash};
use crate::scene::Scene;
use crate::turn::Turn;

/// Parameters for time limits, besides the settings of the nodes: the longest `cluster-node-timeout` that any
/// node has had, and the number of nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Setup {
    /// The longest round trip between healthy nodes in ns, including delays from a slow event loop or disk.
    pub round_trip_ns: u64,
    /// Whether the network loses packets even without a fault.
    pub is_lossy: bool,
    /// The decisions that a test's hooks replace. The invariants that only restate them are not judged.
    pub replaced: ReplacedDecisions,
}

/// The invariant checkers of one run. A clone is independent, which is needed to fork a run.
#[derive(Clone)]
pub struct Checks {
    facts: Facts,
    invariants: Vec<Box<dyn Invariant>>,
    /// For each kind of event, the indexes of the checkers that need it.
    listeners: Vec<Vec<usize>>,
    attributor: Attributor,
    deadlines: Deadlines,
    early: EarlyRecovery,
    replaced: ReplacedDecisions,
    next_deadline_ns: Option<u64>,
    /// The invariants that were still open at the end, each with its next deadline in ns.
    open: Vec<(&'static str, Option<u64>)>,
}

impl Checks {
    /// A clock jump of at most this many ms does not disturb the cluster.
    pub const TINY_JUMP_MS: u64 = crate::facts::disturbances::TINY_JUMP_MS;

    /// Creates the checkers for a new run.
    pub fn new(setup: Setup) -> Checks {
        let mut invariants = checkers();
        invariants.retain(|checker| why_replaced(checker.description().id, setup.replaced).is_none());
        Checks::of(invariants, setup)
    }

    /// For a run in which no server has cluster mode. It checks the invariants about one process and its disk.
    pub fn without_cluster(setup: Setup) -> Checks {
        let mut invariants = checkers();
        invariants.retain(|checker| Checks::needs_no_cluster(checker.description()));
        Checks::of(invariants, setup)
    }

    /// Whether an invariant is judged by [`Checks::without_cluster`]. S10 is not, because it judges only the writes of
    /// simulated clients, and those need a cluster.
    pub fn needs_no_cluster(invariant: &InvariantInfo) -> bool {
        [recovery::DESCRIPTION.id, no_crash::DESCRIPTION.id, founded_misconf::DESCRIPTION.id]
            .contains(&invariant.id)
    }

    fn of(invariants: Vec<Box<dyn Invariant>>, setup: Setup) -> Checks {
        let mut listeners = vec![Vec::new(); EventKind::COUNT];
        for (index, invariant) in invariants.iter().enumerate() {
            for kind in invariant.description().events {
                listeners[*kind as usize].push(index);
            }
        }
        let mut checks = Checks {
            facts: Facts::new(TimeLimits {
                is_lossy: setup.is_lossy,
                ..TimeLimits::new(setup.round_trip_ns)
            }),
            invariants,
            listeners,
            attributor: Attributor::default(),
            deadlines: Deadlines::default(),
            early: EarlyRecovery::default(),
            replaced: setup.replaced,
            next_deadline_ns: None,
            open: Vec::new(),
        };
        checks.find_deadline();
        checks
    }

    /// Notes that messages which a fault has delayed arrive until this time, so that time limits start only then.
    pub fn note_late_messages(&mut self, until_ns: u64) {
        self.facts.disturbances.note_late_messages(until_ns);
        self.find_deadline();
    }

    /// Notes a write that may undo those of simulated clients, before the record of its command.
    pub fn announce_edit(&mut self, write: &RecordedWrite) {
        self.facts.edits.announce(write);
    }

    /// Handles a write of a real client, an operator or a program.
    pub fn observe_write(&mut self, recorded: &RecordedWrite, world: &dyn WorldView) {
        // An application may write millions of keys, and only those of MIGRATE concern a checker.
        if recorded.write.command != "restore-asking" {
            return;
        }
        let scene = Scene { facts: &self.facts, world, now_ns: recorded.at_ns, turn: Turn::default() };
        for invariant in &mut self.invariants {
            invariant.observe_arrival(recorded, scene, &mut self.attributor);
        }
    }

    /// Handles the record at `index` among those of one step of the world. `world` is the state after that step.
    pub fn observe(&mut self, step: &[Record], index: usize, world: &dyn WorldView) {
        let record = &step[index];
        let turn = Turn::at(step, index);
        self.pass_on(record, turn, world);
        if let Some(place) = record.place
            && turn.later().next().is_none()
        {
            self.facts.end_turn(place, world);
        }
    }

    /// A shortcut for a record that only counts failure reports, between two others of the same node. Returns `false`, and
    /// does nothing, if the record needs [`Checks::observe`].
    ///
    /// The number of these records grows with the cube of the cluster's size. The state of the world and the deadlines are
    /// read at their neighbours, and they concern neither writes nor service.
    #[inline]
    pub fn observe_report_count(&mut self, step: &[Record], index: usize, world: &dyn WorldView) -> bool {
        let Some([before, record, after]) = step.get(index.wrapping_sub(1)..index + 2) else { return false };
        let kind = record.event.kind();
        if !matches!(
            kind,
            EventKind::FailureReport | EventKind::FailureReportWithdrawn | EventKind::FailQuorumMissing
        ) || [before.place, after.place] != [record.place; 2]
        {
            return false;
        }
        self.facts.journal.observe(record);
        let scene = Scene { facts: &self.facts, world, now_ns: record.at_ns, turn: Turn::at(step, index) };
        for listener in &self.listeners[kind as usize] {
            self.invariants[*listener].observe(record, scene, &mut self.attributor);
        }
        true
    }

    fn pass_on(&mut self, record: &Record, turn: Turn<'_>, world: &dyn WorldView) {
        let is_first = self.facts.places().next().is_none();
        let quiet_since = |facts: &Facts| facts.disturbances.is_quiet().then(|| settling(facts));
        let before = quiet_since(&self.facts);
        self.facts.observe(record, world);
        let listeners = &self.listeners[record.event.kind() as usize];
        if listeners.is_empty() && !is_first && quiet_since(&self.facts) == before {
            return self.deadlines.skip_event(record.event.kind());
        }
        let scene = Scene { facts: &self.facts, world, now_ns: record.at_ns, turn };
        if is_first {
            self.invariants.iter_mut().for_each(|invariant| invariant.begin(scene));
        }
        for index in listeners {
            self.invariants[*index].observe(record, scene, &mut self.attributor);
        }
        let due_ns =
            self.deadlines.after_event(record.event.kind(), listeners, &self.invariants, &self.facts);
        // A deadline that is already over when it is set is handled immediately after this moment.
        self.next_deadline_ns = self.first_deadline_ns(due_ns).map(|due| due.max(record.at_ns + 1));
    }

    /// Shares a log that was just packed. All its operations must have passed [`Checks::observe_operations`].
    pub fn observe_packed_log(&mut self, log: &OperationLog) {
        self.invariants.iter_mut().for_each(|invariant| invariant.observe_packed_log(log));
    }

    /// Handles the client operations that have ended since the last call. They come before the next record.
    pub fn observe_operations(&mut self, operations: &[Operation], world: &dyn WorldView) {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        for invariant in &mut self.invariants {
            invariant.observe_operations(operations, scene, &mut self.attributor);
        }
        self.deadlines.outdate();
    }

    /// Handles a CONFIG SET or CLIENT PAUSE that a node has executed.
    pub fn observe_reconfiguration(&mut self, place: Place, what: Reconfiguration, world: &dyn WorldView) {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        self.invariants
            .iter_mut()
            .for_each(|invariant| invariant.observe_reconfiguration(place, what, scene));
        self.deadlines.outdate();
    }

    /// Handles a MOVED or ASK from the node at a place that has just reached a simulated client.
    pub fn observe_redirection(&mut self, place: Place, redirection: Redirection, world: &dyn WorldView) {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        let mut has_new_deadline = false;
        for invariant in &mut self.invariants {
            has_new_deadline |= invariant.observe_redirection(place, redirection, scene);
        }
        if has_new_deadline {
            self.find_deadline();
        }
    }

    /// Judges all replies of server binaries to the timeline's commands. Call it once, before [`Checks::finish`].
    pub fn observe_exchanges(&mut self, exchanges: &[Exchange], world: &dyn WorldView) {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        for invariant in &mut self.invariants {
            invariant.observe_exchanges(exchanges, scene, &mut self.attributor);
        }
    }

    /// Judges all changes in what a node would refuse as a master, each with its time in ns. Call it once for each place,
    /// before [`Checks::finish`].
    pub fn observe_refusals(&mut self, place: Place, changes: &[(u64, Refusals)], world: &dyn WorldView) {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        for invariant in &mut self.invariants {
            invariant.observe_refusals(place, changes, scene, &mut self.attributor);
        }
    }

    /// The next deadline in virtual ns, at which the runner must call [`Checks::tick`].
    pub fn next_deadline_ns(&self) -> Option<u64> {
        self.next_deadline_ns
    }

    /// Handles the deadlines that are due. An early call does no harm; a late one sees a later state.
    pub fn tick(&mut self, world: &dyn WorldView) {
        let is_first = self.facts.places().next().is_none();
        self.facts.begin(world);
        self.facts.refresh(world);
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        if is_first {
            self.invariants.iter_mut().for_each(|invariant| invariant.begin(scene));
        }
        for invariant in &mut self.invariants {
            if invariant.due_ns(scene.facts).is_some_and(|due| due <= scene.now_ns) {
                invariant.judge(scene, &mut self.attributor);
            }
        }
        self.attributor.check_ended_marks(scene);
        // An old recovery is confirmed, because the caller may end the run after this tick.
        if self.has_recovered() || self.early.due_ns(&self.facts).is_some_and(|due| due <= scene.now_ns) {
            let mut open = self
                .invariants
                .iter_mut()
                .filter(|it| it.is_unjudged(scene.facts) || it.due_ns(scene.facts).is_some());
            let is_healthy = self.attributor.due_ns().is_none() && open.all(|it| it.holds_already(scene));
            self.early.note_look(is_healthy, scene.now_ns, &self.facts);
        }
        self.find_deadline();
    }

    /// Notes that the clients and the timeline have stopped, so that the run may end once the cluster stays healthy.
    pub fn end_period(&mut self, world: &dyn WorldView) {
        self.early.end_period(&self.facts, world);
        self.find_deadline();
    }

    /// After [`Checks::tick`]: whether the cluster has recovered and stayed so, which judges all open invariants.
    pub fn has_recovered(&self) -> bool {
        self.early.is_complete(&self.facts)
    }

    /// Ends the run: handles the deadlines that are due and does the final checks.
    pub fn finish(&mut self, world: &dyn WorldView) {
        self.tick(world);
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        for invariant in &mut self.invariants {
            invariant.finish(scene, &mut self.attributor);
        }
        let open = |invariant: &dyn Invariant| {
            let id = invariant.description().id;
            let due_ns = invariant.due_ns(&self.facts).max(self.attributor.waits_until_ns(id));
            (due_ns.is_some() || invariant.is_unjudged(&self.facts)).then_some((id, due_ns))
        };
        let has_recovered = self.has_recovered() && self.attributor.due_ns().is_none();
        self.open = if has_recovered {
            Vec::new()
        } else {
            self.invariants.iter().map(Box::as_ref).filter_map(open).collect()
        };
        self.attributor.finish(scene);
    }

    /// Whether a fault or a wrong address keeps the time limits from running.
    pub fn is_disturbed(&self) -> bool {
        !self.facts.disturbances.is_quiet()
    }

    /// Judges the writes that were lost at the last count of the ledger (S10).
    pub fn judge_losses(&mut self, ledger: &WriteLedger, world: &dyn WorldView) {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        ledger.report(scene, &mut self.attributor);
    }

    /// Finds and counts the known cause of a flaw that an audit has just reported. `restart_ns` is that of its report.
    pub fn explain_flaw(
        &mut self,
        flaw: &Flaw,
        restart_ns: Option<u64>,
        world: &dyn WorldView,
    ) -> Option<Explanation> {
        let scene = Scene { facts: &self.facts, world, now_ns: world.now_ns(), turn: Turn::default() };
        let violation = violation_of_audit(flaw, restart_ns, self.attributor.known_crashes());
        self.attributor.report_if_known(violation, scene)
    }

    /// The same for a step of a drawn plan that failed at `at_ns`, which may be long ago.
    pub fn explain_step(
        &mut self,
        dependence: Dependence,
        at_ns: u64,
        world: &dyn WorldView,
    ) -> Option<Explanation> {
        let scene = Scene { facts: &self.facts, world, now_ns: at_ns, turn: Turn::default() };
        let violation = violation_of_drill(dependence, self.attributor.known_crashes(), scene);
        self.attributor.report_if_known(violation, scene)
    }

    /// The findings since the last call, in order of time.
    pub fn take_findings(&mut self) -> Vec<Finding> {
        self.attributor.take_findings()
    }

    /// The causes of the findings that are known weaknesses, and the exemptions.
    pub fn attributions(&self) -> &[Attribution] {
        self.attributor.attributions()
    }

    /// After [`Checks::finish`]: the invariants that were not judged, or not to the end of the run, with the reasons.
    /// `end_cause` is a clause such as "the run ended".
    pub fn not_judged(&self, end_cause: &str, world: &dyn WorldView) -> Vec<Unjudged> {
        let entry = |invariant: &InvariantInfo| {
            let lacks_views = invariant.is_about_all_members() && world.has_real_members();
            let reason = (lacks_views
                .then(|| "rcsim cannot look inside the real servers of this cluster".to_owned()))
            .or_else(|| why_replaced(invariant.id, self.replaced).map(str::to_owned))
            .or_else(|| self.blindness(invariant, world))
            .or_else(|| self.attributor.doubt(invariant.id).map(str::to_owned));
            reason
                .map(|reason| Unjudged::new(invariant.id, invariant.name, reason))
                .or_else(|| self.still_open(invariant, end_cause, world))
        };
        invariants().iter().filter_map(entry).collect()
    }

    fn still_open(
        &self,
        invariant: &InvariantInfo,
        end_cause: &str,
        world: &dyn WorldView,
    ) -> Option<Unjudged> {
        let (_, due_ns) = self.open.iter().find(|(open, _)| *open == invariant.id)?;
        let because = |reason: &str| Unjudged::new(invariant.id, invariant.name, reason);
        Some(match (self.facts.disturbances.obstacle(world), due_ns) {
            (Some(obstacle), _) => because(&obstacle),
            (None, Some(due_ns)) => {
                let missing_ns = due_ns.saturating_sub(world.now_ns());
                let tenths = missing_ns.div_ceil(SECOND_NS / 10);
                let stay_ns = self.early.stay_ns(&self.facts).filter(|stay_ns| *stay_ns < missing_ns);
                let when = match (unfinished_sync(world), stay_ns) {
                    (Some(sync), _) => sync,
                    (None, Some(stay_ns)) => {
                        format!("before the cluster was seen healthy for {} s", stay_ns / SECOND_NS)
                    }
                    // Its deadline is only its next look at the replicas.
                    _ if invariant.id == catch_up::DESCRIPTION.id && missing_ns <= SECOND_NS => {
                        "before all replicas were seen to catch up".to_owned()
                    }
                    _ => format!("{}.{} s too early", tenths / 10, tenths % 10),
                };
                because(&format!("{end_cause} {when}")).missing(missing_ns)
            }
            (None, None) => because("it still waited for a node at the end"),
        })
    }

    /// After [`Checks::finish`]: the ids of the invariants that were still open.
    #[cfg(test)]
    pub(crate) fn unjudged(&self) -> Vec<&'static str> {
        self.open.iter().map(|(id, _)| *id).collect()
    }

    /// Reads the blind spots of the server binaries again: reading their keys can reveal new ones.
    pub fn refresh_blind_spots(&mut self, world: &dyn WorldView) {
        self.facts.blind_spots.read_all(world);
    }

    /// Notes that the data files of a server binary cannot be read.
    pub fn note_unreadable_disk(&mut self, place: Place) {
        let cause = "its files have a format or a command that rcsim cannot read";
        self.facts.blind_spots.add(place, BlindSpot::fact(Fact::DataOnDisk, cause));
    }

    /// The events and facts that the server binaries have not shown so far.
    pub fn blind_spots(&self) -> &BlindSpots {
        &self.facts.blind_spots
    }

    /// The invariants of the catalogue that are not judged, or not on all nodes, because a server binary does not show
    /// what they need.
    pub fn unobservable(&self, world: &dyn WorldView) -> Vec<Unjudged> {
        let entry = |it: &InvariantInfo| Some(Unjudged::new(it.id, it.name, self.blindness(it, world)?));
        invariants().iter().filter_map(entry).collect()
    }

    fn blindness(&self, invariant: &InvariantInfo, world: &dyn WorldView) -> Option<String> {
        let obstacle = self.facts.blind_spots.obstacle(invariant.needs, None, world);
        obstacle.or_else(|| self.attributor.guess(invariant.id).map(str::to_owned))
    }

    fn find_deadline(&mut self) {
        let due_ns = self.deadlines.ask_all(&self.invariants, &self.facts);
        self.next_deadline_ns = self.first_deadline_ns(due_ns);
    }

    /// `checkers_ns` is the first deadline of the checkers. Without any deadline there is no reason for an early look.
    fn first_deadline_ns(&self, checkers_ns: Option<u64>) -> Option<u64> {
        let due_ns = checkers_ns.into_iter().chain(self.attributor.due_ns()).min()?;
        Some(due_ns.min(self.early.due_ns(&self.facts).unwrap_or(due_ns)))
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::BlindSpot;
    use rcsim_observe::reason::Arrival;

    use super::*;
    use crate::facts::journal::Journal;
    use crate::testing::*;

    #[test]
    fn a_quiet_healthy_run_breaks_nothing_and_judges_everything() {
        let mut bench = CheckBench::new(5, 10);
        bench.event(0, Event::StateOk);
        bench.advance(300 * SECOND);
        bench.finish();
        assert!(bench.findings.is_empty(), "{:?}", bench.findings);
        assert_eq!(bench.checks.unjudged(), [""; 0]);
    }

    #[test]
    fn a_run_that_ends_early_says_what_it_did_not_judge() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.advance(SECOND);
        bench.finish();
        let unjudged = bench.checks.unjudged();
        assert!(unjudged.contains(&"S12") && unjudged.contains(&"L4"), "{unjudged:?}");
        assert!(!unjudged.contains(&"S1") && !unjudged.contains(&"L7"), "{unjudged:?}");
    }

    #[test]
    fn a_recovery_counts_only_while_every_open_invariant_holds() {
        let mut bench = CheckBench::new(35, 35);
        bench.event(0, Event::StateOk);
        bench.advance(35 * SECOND);
        assert!(!bench.checks.has_recovered());
        bench.advance(10 * SECOND);
        assert!(bench.checks.has_recovered());
        bench.world.everywhere(|view| view.follow(node(35), node(36)));
        bench.finish();
        assert!(bench.checks.unjudged().contains(&"L6"));
    }

    #[test]
    fn a_small_cluster_recovers_early_only_after_its_period_and_without_a_longer_timer() {
        let has_recovered = |event: Event, ends_period: bool| {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(100 * SECOND);
            bench.event(0, event);
            if ends_period {
                bench.checks.end_period(&bench.world);
            }
            bench.advance(3 * bench.checks.facts.timing.node_timeout_ns);
            bench.checks.has_recovered()
        };
        let forget = Event::NodeRemoved { node: node(9), why: rcsim_observe::reason::Departure::Forget };
        assert!(has_recovered(Event::Resumed, true));
        assert!(!has_recovered(Event::Resumed, false));
        assert!(!has_recovered(forget, true));
    }

    fn unobservable(bench: &CheckBench) -> Vec<(String, String)> {
        bench.checks.unobservable(&bench.world).into_iter().map(|it| (it.id, it.reason)).collect()
    }

    #[test]
    fn an_invariant_whose_event_is_hidden_is_named_and_still_judged_on_other_nodes() {
        let mut bench = CheckBench::new(3, 3);
        bench.run_binary(1).blind_spots = vec![BlindSpot::event(EventKind::VoteSent, "it is encrypted")];
        for voter in [1, 2] {
            bench.event(voter, Event::VoteSent { epoch: Epoch(9) });
        }
        assert_eq!(bench.findings.iter().map(|it| it.places[0].0).collect::<Vec<_>>(), [2]);
        let (ids, reasons): (Vec<_>, Vec<_>) = unobservable(&bench).into_iter().unzip();
        let hidden = rcsim_observe::Observable::Event(EventKind::VoteSent);
        assert_eq!(
            ids,
            Vec::from_iter(invariants().iter().filter(|it| it.needs.contains(&hidden)).map(|it| it.id))
        );
        assert_eq!(reasons[0], "the event vote-sent cannot be observed on host-1: it is encrypted");
    }

    #[test]
    fn a_blind_spot_counts_before_the_next_event_of_its_node_and_hides_no_other_bug() {
        for has_died in [false, true] {
            let mut bench = CheckBench::new(3, 3);
            bench.run_binary(1).blind_spots =
                vec![BlindSpot::event(EventKind::HandshakeCompleted, "it is encrypted")];
            if has_died {
                bench.crash(1);
            }
            bench.event(2, Event::NodeAdded { node: NodeIx(77), how: Arrival::Gossip });
            assert_eq!(bench.broken("S16"), 0, "{has_died}");
            assert!(unobservable(&bench).iter().any(|(id, _)| id == "S16"), "{has_died}");
            if has_died {
                bench.restart(1);
            }
            bench.event(1, Event::VoteSent { epoch: Epoch(9) });
            assert_eq!(bench.broken("S2"), 1, "{has_died}");
        }
    }

    #[test]
    fn a_violation_by_a_guessed_event_is_no_finding_but_leaves_its_invariant_unjudged() {
        let mut bench = CheckBench::new(3, 3);
        bench.run_binary(1).guessed = Some(EventKind::VoteSent);
        assert_eq!(unobservable(&bench), []);
        bench.event(1, Event::VoteSent { epoch: Epoch(9) });
        assert_eq!(bench.findings, []);
        assert!(matches!(&unobservable(&bench)[..], [(id, why)] if id == "S2" && why.contains("only infer")));
    }

    #[test]
    fn a_finding_tells_what_led_to_it() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(1, Event::VoteSent { epoch: Epoch(9) });
        let [finding] = bench.findings.as_slice() else { panic!("one finding, not {:?}", bench.findings) };
        assert_eq!(finding.led_by.last().map(|record| record.event.name()), Some("vote-sent"));
    }

    /// Two nodes follow each other, and then this event floods a small journal. Returns the explanation of L6, if that is
    /// a finding, and whether L6 was judged.
    fn cycle_before_flood(cause: ReconfigureCause, flood: &Event) -> (Option<Option<&'static str>>, bool) {
        let mut bench = CheckBench::new(3, 1);
        bench.checks.facts.journal = Journal::keeping(8);
        bench.world.everywhere(|view| view.follow(node(0), node(3)));
        bench.advance(SECOND);
        bench.event(0, Event::Reconfigured { master: node(3), was_master: true, cause });
        (0..50).for_each(|_| bench.event(1, flood.clone()));
        assert!(bench.checks.facts.journal.since(0).count() <= 9);
        bench.advance(300 * SECOND);
        let is_judged = bench.checks.not_judged("", &bench.world).iter().all(|it| it.id != "L6");
        (bench.known("L6").first().copied(), is_judged)
    }

    #[test]
    fn a_flood_of_unrelated_events_hides_neither_a_cause_nor_a_bug() {
        let report = Event::FailureReport { subject: node(2), reporter: node(0) };
        for flood in
            [report, Event::ProgramAsked { fault: 0 }, Event::KeyEvicted { key: b"k".as_slice().into() }]
        {
            assert_eq!(cycle_before_flood(ReconfigureCause::Command, &flood), (Some(Some("RM-04")), true));
            assert_eq!(cycle_before_flood(ReconfigureCause::SlotsTaken, &flood), (Some(None), true));
        }
    }

    #[test]
    fn a_violation_whose_evidence_may_have_been_dropped_is_not_judged() {
        let flood = Event::ConfigSaved { fsync: true };
        assert_eq!(cycle_before_flood(ReconfigureCause::Command, &flood), (Some(Some("RM-04")), false));
        assert_eq!(cycle_before_flood(ReconfigureCause::SlotsTaken, &flood), (None, false));
    }
}
