//! Records the stages of each failover, from the loss of the master until the cluster has recovered.
//!
//! A failover starts with a fault that removes a serving master, or with the request of an operator. Its times are
//! relative to that start, as in the reference measurements of real clusters.

use litemap::LiteMap;
use rcsim_observe::reason::{ExitCause, PromotionCause};
use rcsim_observe::summary::{Failover, Millis};
use rcsim_observe::{Event, FailoverCause, NodeView, Place, Process, Record, WorldView};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};
use rcsim_world::World;

/// A failover in progress.
#[derive(Clone, Debug)]
struct Stages {
    master: NodeIx,
    place: Option<Place>,
    cause: FailoverCause,
    began_ns: u64,
    winner: Option<Place>,
    told: Failover,
    fail_known: Poll,
    slots_agreed: Poll,
    cluster_ok: Poll,
}

/// A question that is put to all running nodes after many events. The node that last said no is asked first, so an answer
/// rarely costs a pass over the cluster.
#[derive(Clone, Copy, Debug, Default)]
struct Poll {
    first: u32,
}

impl Poll {
    fn all_but(
        &mut self,
        master: NodeIx,
        view: &dyn WorldView,
        agrees: &dyn Fn(&dyn NodeView) -> bool,
    ) -> bool {
        let objector = (self.first..view.place_count()).chain(0..self.first).map(Place).find(|place| {
            view.process(*place) == Process::Running
                && view.node(*place).is_some_and(|it| it.me() != master && !agrees(it))
        });
        self.first = objector.map_or(0, |place| place.0);
        objector.is_none()
    }
}

/// The last steps of a replica towards an election.
#[derive(Clone, Copy, Debug, Default)]
struct ElectionCandidate {
    scheduled_ns: u64,
    started_ns: u64,
    requested_ns: u64,
    votes: u32,
    epoch: Epoch,
}

/// All failovers of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failovers {
    stages: Vec<Stages>,
    /// The indexes of those whose master is neither replaced nor back, and of those with a winner that are not whole yet.
    /// Events look only at these, because a run can have a failover for each of its faults.
    undecided: Vec<usize>,
    unsettled: Vec<usize>,
    /// The index of the last one of each master, and of the last one that each node has won.
    last_of: LiteMap<NodeIx, usize>,
    last_won_by: LiteMap<Place, usize>,
    candidates: LiteMap<Place, ElectionCandidate>,
}

impl Failovers {
    /// Handles a record.
    pub(crate) fn observe(&mut self, record: &Record, view: &dyn WorldView) {
        let at = record.at_ns;
        let Some(place) = record.place else {
            match record.event {
                Event::FaultStarted { .. } => self.note_isolated_masters(at, view),
                Event::FaultEnded { .. } => self.note_returns(at, view),
                _ => {}
            }
            return;
        };
        match &record.event {
            Event::Crashed => self.note_loss(place, FailoverCause::Crash, at, view),
            Event::PoweredOff => self.note_loss(place, FailoverCause::PowerOff, at, view),
            Event::Paused => self.note_loss(place, FailoverCause::Pause, at, view),
            Event::Exited { why: ExitCause::Shutdown } => {
                self.note_loss(place, FailoverCause::Stop, at, view)
            }
            Event::Exited { .. } => self.note_loss(place, FailoverCause::Exit, at, view),
            Event::Pfail { subject } => self.first(*subject, at, |told| &mut told.first_pfail_ms),
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                self.first(*subject, at, |told| &mut told.first_fail_ms);
                self.note_fail_known(*subject, at, view);
            }
            Event::ManualFailoverRequested { .. } => self.candidate(place).requested_ns = at,
            Event::ElectionScheduled { .. } => self.candidate(place).scheduled_ns = at,
            Event::ElectionStarted { epoch, .. } => {
                let candidate = self.candidate(place);
                (candidate.started_ns, candidate.epoch) = (at, *epoch);
            }
            Event::ElectionWon { votes, .. } => self.candidate(place).votes = *votes,
            // Such a node has left its master, not replaced it.
            Event::Promoted {
                cause: PromotionCause::Reset | PromotionCause::LeftMaster | PromotionCause::Update,
                slots: 0,
                ..
            } => {}
            Event::Promoted { cause, old_master: Some(master), epoch, .. } => {
                self.note_promotion(place, *cause, *master, *epoch, at, view);
            }
            _ => {}
        }
        match record.event {
            Event::SlotsMoved { .. } | Event::StateOk | Event::Promoted { .. } | Event::Resumed => {
                self.note_agreement(at, view);
                self.note_returns(at, view);
            }
            Event::FailCleared { .. } => self.note_returns(at, view),
            _ => {}
        }
    }

    fn candidate(&mut self, place: Place) -> &mut ElectionCandidate {
        self.candidates.entry(place).or_default()
    }

    /// Notes that a master is gone, which starts a failover unless one is in progress for it.
    fn note_loss(&mut self, place: Place, cause: FailoverCause, at: u64, view: &dyn WorldView) {
        if let Some(master) = serving_master(place, view).filter(|master| !self.is_just_replaced(*master)) {
            self.begin(master, Some(place), cause, at);
        }
    }

    /// Whether a master was replaced so recently that some nodes still see it with its slots.
    fn is_just_replaced(&self, master: NodeIx) -> bool {
        let Some(last) = self.last_of.get(&master).copied() else { return false };
        let stages = &self.stages[last];
        let is_promoted_again = match stages.place {
            Some(place) => self.last_won_by.get(&place).is_some_and(|won| *won >= last),
            None => self.stages[last..].iter().any(|later| later.winner.is_none()),
        };
        stages.winner.is_some() && stages.told.slots_agreed_ms.is_none() && !is_promoted_again
    }

    /// Notes masters that a partition or cut separated from the majority of the others.
    fn note_isolated_masters(&mut self, at: u64, view: &dyn WorldView) {
        let masters: Vec<(Place, NodeIx)> = (0..view.place_count())
            .map(Place)
            .filter(|place| view.process(*place) == Process::Running)
            .filter_map(|place| Some((place, serving_master(place, view)?)))
            .collect();
        for (place, master) in &masters {
            let meets = |other: &Place| view.reaches(*place, *other) && view.reaches(*other, *place);
            let reached = masters.iter().filter(|(other, _)| other == place || meets(other)).count();
            if reached <= masters.len() / 2 {
                self.begin(*master, Some(*place), FailoverCause::Partition, at);
            }
        }
    }

    fn begin(&mut self, master: NodeIx, place: Option<Place>, cause: FailoverCause, at: u64) {
        if self.undecided.iter().all(|index| self.stages[*index].master != master) {
            self.undecided.push(self.stages.len());
            self.last_of.insert(master, self.stages.len());
            let told = Failover { down_at_ms: Some(Millis::from_ns(at)), ..Failover::default() };
            let [fail_known, slots_agreed, cluster_ok] = [Poll::default(); 3];
            self.stages.push(Stages {
                master,
                place,
                cause,
                began_ns: at,
                winner: None,
                told,
                fail_known,
                slots_agreed,
                cluster_ok,
            });
        }
    }

    /// Notes the first time at which the failover of this master reached a stage.
    fn first(&mut self, master: NodeIx, at: u64, stage: impl Fn(&mut Failover) -> &mut Option<Millis>) {
        let open = self.last_of.get(&master).map(|index| &mut self.stages[*index]);
        if let Some(stages) = open.filter(|stages| stages.winner.is_none()) {
            let since = Millis::from_ns(at - stages.began_ns);
            stage(&mut stages.told).get_or_insert(since);
        }
    }

    fn note_fail_known(&mut self, master: NodeIx, at: u64, view: &dyn WorldView) {
        let failed =
            |node: &dyn NodeView| node.peer(master).is_none_or(|peer| peer.flags.any(NodeFlags::FAIL));
        let Some(index) = self.last_of.get(&master) else { return };
        if self.stages[*index].fail_known.all_but(master, view, &failed) {
            self.first(master, at, |told| &mut told.fail_known_by_all_ms);
        }
    }

    fn note_promotion(
        &mut self,
        winner: Place,
        cause: PromotionCause,
        master: NodeIx,
        epoch: Epoch,
        at: u64,
        view: &dyn WorldView,
    ) {
        let candidate = self.candidates.get(&winner).copied().unwrap_or_default();
        let asked = matches!(cause, PromotionCause::ManualFailover | PromotionCause::Takeover);
        let is_elected = matches!(cause, PromotionCause::Election | PromotionCause::ManualFailover);
        let old_place = view.place_of(master);
        // An election can still be won after the master is back, but an operator's request starts a new failover.
        let under_way = |stages: &Stages| {
            stages.master == master && stages.winner.is_none() && !(asked && stages.told.back_ms.is_some())
        };
        if !self.stages.iter().rev().any(under_way) {
            let (taken_by, began) = match (asked, is_elected) {
                (true, _) => (FailoverCause::Manual, candidate.requested_ns),
                (false, true) => (FailoverCause::Election, candidate.scheduled_ns),
                // A message alone has promoted it. JSON has no word for that, so only the missing votes show it.
                (false, false) => (FailoverCause::Election, at),
            };
            self.begin(master, old_place, taken_by, began.min(at));
        }
        let Some(index) = self.stages.iter().rposition(under_way) else { return };
        self.undecided.retain(|other| *other != index);
        self.unsettled.push(index);
        let last_won = self.last_won_by.entry(winner).or_default();
        *last_won = index.max(*last_won);
        let stages = &mut self.stages[index];
        let since =
            |ns: u64| (ns >= stages.began_ns && ns > 0).then(|| Millis::from_ns(ns - stages.began_ns));
        stages.winner = Some(winner);
        stages.told.election_scheduled_ms = since(candidate.scheduled_ns);
        stages.told.election_started_ms = since(candidate.started_ns);
        stages.told.promoted_ms = since(at);
        stages.told.epoch = Some(epoch);
        stages.told.votes = is_elected.then_some(candidate.votes);
    }

    /// Notes when all running nodes agree on the winner's slots and report state ok.
    fn note_agreement(&mut self, at: u64, view: &dyn WorldView) {
        self.unsettled.retain(|index| !self.stages[*index].told.is_whole());
        for index in &self.unsettled {
            let stages = &mut self.stages[*index];
            let Some(winner) = stages.winner else { continue };
            let since = Millis::from_ns(at - stages.began_ns);
            let Some(new_master) = view.node(winner) else { continue };
            if stages.told.slots_agreed_ms.is_none() {
                let slots = new_master.peer(new_master.me()).map(|me| me.slots).unwrap_or_default();
                let agrees =
                    |node: &dyn NodeView| node.peer(new_master.me()).is_some_and(|peer| peer.slots == slots);
                let is_agreed =
                    !slots.is_empty() && stages.slots_agreed.all_but(stages.master, view, &agrees);
                stages.told.slots_agreed_ms = is_agreed.then_some(since);
            }
            if stages.told.cluster_ok_ms.is_none()
                && stages.cluster_ok.all_but(stages.master, view, &|it| it.state_ok())
            {
                stages.told.cluster_ok_ms = Some(since);
            }
        }
    }

    /// Notes masters that serve their slots again before a replica has replaced them.
    fn note_returns(&mut self, at: u64, view: &dyn WorldView) {
        self.undecided.retain(|index| {
            let stages = &mut self.stages[*index];
            if stages
                .place
                .is_some_and(|place| is_serving(stages.master, place, &mut stages.cluster_ok, view))
            {
                stages.told.back_ms = Some(Millis::from_ns(at - stages.began_ns));
            }
            stages.told.back_ms.is_none()
        });
    }

    /// All failovers, with names.
    pub(crate) fn finish(self, world: &World) -> Vec<Failover> {
        let named = |stages: Stages| Failover {
            master: stages.place.map_or_else(
                || world.names().node(stages.master),
                |place| world.place_name(place).to_owned(),
            ),
            cause: stages.cause,
            winner: stages.winner.map(|winner| world.place_name(winner).to_owned()),
            ..stages.told
        };
        self.stages.into_iter().map(named).collect()
    }
}

/// The id of the node at a place, if any running node sees it as a master with slots.
fn serving_master(place: Place, view: &dyn WorldView) -> Option<NodeIx> {
    let places = (0..view.place_count()).map(Place);
    let mut witnesses = places.filter(|witness| *witness != place).filter_map(|witness| view.node(witness));
    let ids: Vec<NodeIx> =
        (0..view.node_count()).map(NodeIx).filter(|it| view.place_of(*it) == Some(place)).collect();
    let serves = |witness: &dyn NodeView, node: NodeIx| {
        witness.peer(node).is_some_and(|peer| peer.flags.any(NodeFlags::MASTER) && !peer.slots.is_empty())
    };
    let witness = witnesses.find(|witness| ids.iter().any(|node| serves(*witness, *node)))?;
    witness.table().into_iter().find(|node| ids.contains(node) && serves(witness, *node))
}

/// Whether a master runs, reaches the majority of the nodes, and all of them have state ok with it.
fn is_serving(master: NodeIx, place: Place, poll: &mut Poll, view: &dyn WorldView) -> bool {
    let is_up = view.process(place) == Process::Running
        && view.node(place).is_some_and(|node| node.me() == master && node.state_ok());
    let places = (0..view.place_count()).map(Place).filter(|other| view.process(*other) == Process::Running);
    let meets = |other: &Place| view.reaches(place, *other) && view.reaches(*other, place);
    let accepts = |node: &dyn NodeView| {
        node.state_ok() && node.peer(master).is_some_and(|peer| !peer.flags.any(NodeFlags::FAIL))
    };
    is_up && poll.all_but(master, view, &accepts) && places.clone().filter(meets).count() * 2 > places.count()
}

#[cfg(test)]
mod tests {
    use rcsim_observe::summary::Millis;

    use crate::{Options, run};

    #[test]
    fn a_master_that_was_not_replaced_serves_again_when_its_fault_is_over() {
        for (fault, since_ms) in [
            (r#""pause": "n1", "for": "3s" }"#, 3_000..3_010),
            (r#""partition": [["n1"], ["*"]], "for": "3s" }"#, 3_000..3_010),
            (r#""crash": "n1" }, { "at": "4s", "restart": "n1" }"#, 2_000..5_000),
        ] {
            let text = format!(
                r#"{{ "name": "back", "cluster": {{ "masters": 3, "replicas": 1 }}, "until": "12s",
                      "timeline": [{{ "at": "2s", {fault}] }}"#
            );
            let scenario = rcsim_scenario::parse(&text, "back", &crate::vocabulary());
            let summary = run(&scenario.unwrap_or_else(|errors| panic!("{errors}")), &Options::seeded(1));
            let [failover] = summary.failovers.as_slice() else { panic!("{fault}: {:?}", summary.failovers) };
            let back_ms = failover.back_ms.map(|Millis(micros)| micros / 1000);
            assert!(back_ms.is_some_and(|at| since_ms.contains(&at)), "{fault}: {failover:?}");
            assert_eq!(failover.promoted_ms, None, "{fault}");
        }
    }

    /// The cause of each failover, the second in which it began, and whether a replica took over.
    fn failovers(timeline: &str) -> Vec<(String, u64, bool)> {
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "2s" }} }}, "until": "15s",
                  "timeline": [{timeline}] }}"#
        );
        let scenario = rcsim_scenario::parse(&text, "x", &crate::vocabulary());
        let summary = run(&scenario.unwrap_or_else(|errors| panic!("{errors}")), &Options::seeded(1));
        let second = |at: Option<Millis>| at.map_or(0, |Millis(micros)| micros / 1_000_000);
        summary
            .failovers
            .into_iter()
            .map(|it| (it.cause.to_string(), second(it.down_at_ms), it.winner.is_some()))
            .collect()
    }

    #[test]
    fn a_failover_after_a_shutdown_is_measured_from_the_exit() {
        assert_eq!(failovers(r#"{ "at": "2s", "stop": "n1" }"#), [("stop".to_owned(), 2, true)]);
    }

    #[test]
    fn a_failover_is_not_measured_from_an_earlier_fault_that_the_master_survived() {
        let pause = r#"{ "at": "2s", "pause": "n1", "for": "500ms" }"#;
        for (later, cause) in [
            (r#"{ "at": "6s", "crash": "n1" }"#, "crash"),
            (r#"{ "at": "6s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } }"#, "manual"),
        ] {
            let expected = [("pause".to_owned(), 2, false), (cause.to_owned(), 6, true)];
            assert_eq!(failovers(&format!("{pause}, {later}")), expected);
        }
    }

    #[test]
    fn stopping_a_master_that_has_just_been_replaced_starts_no_failover() {
        let timeline = r#"{ "at": "2s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } },
                          { "when": { "event": "promoted" }, "crash": "n1" }"#;
        assert_eq!(failovers(timeline), [("manual".to_owned(), 2, true)]);
    }

    #[test]
    fn a_replica_that_becomes_a_master_without_slots_has_replaced_nobody() {
        let timeline = r#"{ "at": "2s", "command": { "node": "n4", "argv": ["CLUSTER", "RESET"] } }"#;
        assert_eq!(failovers(timeline), []);
    }

    /// Invents a promotion of n4 by a message, at the first record of a run.
    #[derive(Default)]
    struct Promoting(super::Failovers);

    impl rcsim_observe::Observer for Promoting {
        fn record(&mut self, record: &super::Record, world: &dyn super::WorldView) {
            if self.0.stages.is_empty() {
                let cause = super::PromotionCause::Update;
                let old_master = Some(super::NodeIx(0));
                let event = super::Event::Promoted { cause, old_master, epoch: super::Epoch(9), slots: 1 };
                self.0.observe(
                    &super::Record { at_ns: record.at_ns, place: Some(super::Place(3)), event },
                    world,
                );
            }
        }
    }

    #[test]
    fn a_promotion_by_a_message_is_listed_as_an_election_without_votes() {
        let text = r#"{ "name": "x", "until": "20ms", "timeline": [{ "at": "10ms", "pause": "n2", "for": "1ms" }] }"#;
        let scenario = rcsim_scenario::parse(text, "x.json", &crate::vocabulary()).expect("it is valid");
        let mut promoting = Promoting::default();
        crate::run_observed(&scenario, &Options::seeded(1), &|| true, &mut promoting);
        let stages = &promoting.0.stages[0];
        assert_eq!((stages.cause, stages.told.votes), (super::FailoverCause::Election, None));
    }

    /// Follows a run, and counts the failovers that its records have to look at.
    #[derive(Default)]
    struct Counting(super::Failovers, usize);

    impl rcsim_observe::Observer for Counting {
        fn record(&mut self, record: &super::Record, world: &dyn super::WorldView) {
            self.0.observe(record, world);
            self.1 = self.1.max(self.0.undecided.len() + self.0.unsettled.len());
        }
    }

    #[test]
    fn a_record_looks_at_no_failover_that_is_over() {
        let text = r#"{ "name": "x", "until": "2s", "timeline": [{ "every": "10ms", "pause": "n1", "for": "1ms" }] }"#;
        let scenario = rcsim_scenario::parse(text, "x.json", &crate::vocabulary()).expect("it is valid");
        let mut counting = Counting::default();
        crate::run_observed(&scenario, &Options::seeded(1), &|| true, &mut counting);
        assert!(counting.0.stages.len() > 150, "{}", counting.0.stages.len());
        assert_eq!(counting.1, 1);
    }
}
