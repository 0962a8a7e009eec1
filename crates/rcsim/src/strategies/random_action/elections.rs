//! Scenes: a few faults that together cause an election, and disturb it. Independent faults rarely meet in this way.
//!
//! A scene is made of single faults, so shrinking can remove each of them.

use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{
    Action, Argument, Distribution, EventFilter, FaultTimes, Scenario, Span, Target, Traffic, When,
};

use super::{Course, Dice, Family, Fault, Kind, RandomAction, SHORTEST_MS, shards_and_ranks};
use crate::strategies::fault_list::BEGIN_MS;

/// After a failover, a controller has this long to repair the cluster before the next node fails, in ms.
const REPAIR_MS: u64 = 10_000;

/// What a strategy makes of each drawn action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::strategies) enum Scene {
    /// A master dies for good.
    Death,
    /// A master is cut off from the other nodes until it has been replaced, but not from the clients.
    Isolation,
    /// A master crashes, and the drawn fault begins during the election.
    FaultAtElection,
    /// One of the races that the safeguards of an election exist for.
    Contest,
    /// A node has the drawn fault, and perhaps a controller has one meanwhile.
    Container,
}

/// The moment of an election at which a fault begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    Request,
    Vote,
    Promotion,
}

/// An action that only scenes use. It concerns a replica; its number is a delay in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::strategies) enum Step {
    /// The replica gets CLUSTER FAILOVER FORCE.
    Force,
    /// Its master gets CLUSTER BUMPEPOCH.
    Bump,
    /// It gets no packets from its master.
    Lag,
    /// Its vote requests are late.
    LateRequests(u64),
    /// It hears late of new epochs and owners.
    LateNews(u64),
}

/// Replaces each fault by a scene. The scenes follow each other, and take the shards in turn, because an earlier one may
/// have changed the roles in its shard.
pub(in crate::strategies) fn play_scenes(
    scene: Scene,
    faults: Vec<Fault>,
    drawn: &[RandomAction],
    scenario: &Scenario,
) -> Vec<Fault> {
    let (shards, ranks) = shards_and_ranks(scenario);
    let first_shard = faults.first().map_or(0, |fault| fault.nodes[0].0);
    let mut played = Vec::new();
    let mut end_ms = BEGIN_MS;
    for (index, (fault, drawn)) in faults.into_iter().zip(drawn).enumerate() {
        let mut dice = drawn.dice();
        let mut stage = Stage {
            drawn: fault,
            shard: (first_shard + index) % shards,
            rank: dice.between(1, (ranks as u64 - 1).max(1)) as usize,
            now_ms: end_ms + drawn.gap_ms,
            timing: FaultTimes::of(scenario),
            dice,
            faults: Vec::new(),
        };
        match scene {
            Scene::Death => stage.death(),
            Scene::Isolation => stage.isolation(),
            Scene::FaultAtElection => stage.fault_at_election(),
            Scene::Contest => stage.contest(shards, ranks),
            Scene::Container => stage.container(ranks, &scenario.controller_hosts()),
        }
        end_ms = stage.faults.iter().map(Fault::end_ms).fold(end_ms, u64::max);
        if scene == Scene::Container {
            end_ms += stage.timing.failover_ms() + REPAIR_MS;
        }
        played.append(&mut stage.faults);
    }
    played
}

/// A scene while it is being written.
struct Stage {
    /// The fault whose kind and parameters were drawn for the scene.
    drawn: Fault,
    shard: usize,
    /// The rank of the replica that the scene is about.
    rank: usize,
    /// The time of the next fault.
    now_ms: u64,
    timing: FaultTimes,
    dice: Dice,
    faults: Vec<Fault>,
}

impl Stage {
    fn death(&mut self) {
        self.add_to_master(Family::Crash, self.timing.failover_ms()).course = Course::ForGood;
    }

    fn isolation(&mut self) {
        let away_ms = self.timing.beyond_failover_ms(&mut |low, high| self.dice.between(low, high));
        self.add(Kind::IsolateWithClients, 0, away_ms);
    }

    fn fault_at_election(&mut self) {
        let length_ms = self.timing.length_ms(&mut |low, high| self.dice.between(low, high));
        let away_ms = self.timing.beyond_failover_ms(&mut |low, high| self.dice.between(low, high));
        let moment = self.dice.pick(&[Moment::Request, Moment::Vote, Moment::Promotion]);
        self.add_to_master(Family::Crash, away_ms);
        self.faults.push(Fault {
            course: Course::AtElection(moment),
            // The trigger decides when it really begins. This is the latest time, which the next scene waits for.
            at_ms: self.now_ms + self.timing.failover_ms(),
            length_ms,
            nodes: vec![(self.shard, 0)],
            ..self.drawn.clone()
        });
    }

    fn container(&mut self, ranks: usize, controllers: &[String]) {
        let length_ms = self.timing.length_ms(&mut |low, high| self.dice.between(low, high));
        let rank = if self.dice.below(3) == 0 { self.rank.min(ranks - 1) } else { 0 };
        let Fault { kind, simplest_kind, .. } = self.drawn;
        self.add(kind, rank, length_ms).simplest_kind = simplest_kind;

        if !controllers.is_empty() && self.dice.below(2) == 0 {
            let host = controllers[self.dice.below(controllers.len() as u64) as usize].clone();
            let family = self.dice.pick(&[Family::Crash, Family::Pause, Family::Isolate]);
            // It is most likely to be in the middle of a repair when the node has just come back.
            self.now_ms += self.dice.between(0, length_ms + self.timing.timeout_ms);
            let away_ms = self.timing.length_ms(&mut |low, high| self.dice.between(low, high));
            self.add_to_master(family, away_ms).host = Some(host);
        }
    }

    fn contest(&mut self, shards: usize, ranks: usize) {
        match self.dice.below(4) {
            0 => self.lagging_replica(),
            1 => self.rivals(ranks),
            2 => self.outdated_candidate(),
            _ => self.late_votes(shards),
        }
    }

    /// A replica misses the last writes of its master, which then loses its power.
    fn lagging_replica(&mut self) {
        let lag_ms = self.dice.between(300, 900);
        self.add_step(Step::Lag, lag_ms + SHORTEST_MS);
        self.now_ms += lag_ms;
        let away_ms = self.timing.beyond_failover_ms(&mut |low, high| self.dice.between(low, high));
        self.add_to_master(Family::PowerOff, away_ms);
    }

    /// Two replicas ask for votes in the same epoch, because neither has heard of the other's request.
    fn rivals(&mut self, ranks: usize) {
        self.ask_slowly();
        if ranks > 2 && self.dice.below(2) == 0 {
            self.rank = self.rank % (ranks - 1) + 1;
        } else {
            self.shard += 1;
        }
        self.ask_slowly();
    }

    fn ask_slowly(&mut self) {
        let delay_ms = self.dice.between(150, 450);
        // The length also gives the election time to end before the next scene.
        self.add_step(Step::LateRequests(delay_ms), 2_000);
        self.add_step(Step::Force, SHORTEST_MS);
    }

    /// A replica asks for votes with an epoch of its master that all voters know to be outdated.
    fn outdated_candidate(&mut self) {
        let spread_ms = self.timing.timeout_ms * 3 / 4 + 500;
        let deaf_ms = spread_ms + 500;
        self.add_step(Step::LateNews(deaf_ms), deaf_ms);
        self.now_ms += SHORTEST_MS;
        self.add_step(Step::Bump, SHORTEST_MS);
        self.now_ms += spread_ms;
        self.add_step(Step::Force, deaf_ms);
    }

    /// Just enough voters are paused during a first election to make it fail. They answer during the second.
    fn late_votes(&mut self, shards: usize) {
        let retry_ms = self.timing.retry_ms() + 500;
        let paused_ms = retry_ms + self.dice.between(150, 500);
        self.add_to_master(Family::Crash, paused_ms + self.timing.failover_ms());
        for offset in 1..=(shards - 1) / 2 {
            self.add_to_master(Family::Pause, paused_ms).nodes[0].0 += offset;
        }
        self.add_step(Step::Force, SHORTEST_MS);
        self.now_ms += retry_ms;
        self.add_step(Step::Force, SHORTEST_MS);
    }

    fn add_to_master(&mut self, family: Family, length_ms: u64) -> &mut Fault {
        self.add(Kind::Of(family), 0, length_ms)
    }

    fn add_step(&mut self, step: Step, length_ms: u64) {
        self.add(Kind::Step(step), self.rank, length_ms);
    }

    fn add(&mut self, kind: Kind, rank: usize, length_ms: u64) -> &mut Fault {
        self.faults.push(Fault {
            kind,
            simplest_kind: kind,
            at_ms: self.now_ms,
            length_ms,
            nodes: vec![(self.shard, rank)],
            ..self.drawn.clone()
        });
        self.faults.last_mut().expect("a fault was just added")
    }
}

impl Moment {
    /// The trigger for this moment of the first election among the initial replicas of a shard.
    pub(super) fn in_shard(self, shard: usize, scenario: &Scenario) -> When {
        let (shards, _) = shards_and_ranks(scenario);
        let names = scenario.node_names().into_iter().skip(shards + shard % shards).step_by(shards);
        let mut replicas: Vec<Target> = names.map(Target::Node).collect();
        let replicas = if replicas.len() > 1 { Some(Target::List(replicas)) } else { replicas.pop() };
        let on = |event: &str, node| When::On { event: event.to_owned(), node, nth: 1, after: Span::ZERO };
        match self {
            Moment::Request => on("election-started", replicas),
            Moment::Promotion => on("promoted", replicas),
            Moment::Vote if replicas.is_none() => on("vote-granted", None),
            Moment::Vote => {
                let name = "vote-granted".to_owned();
                let event = EventFilter { name, node: None, about: replicas, reason: None };
                When::OnEvent { event, nth: 1, after: Span::ZERO }
            }
        }
    }
}

impl Step {
    pub(super) fn action(self, replica: &str, master: &str, length: Span) -> Action {
        use MessageKind::{AuthRequest, Ping, Pong, Update};
        let is_alone = replica == master;
        let replica = Target::Node(replica.to_owned());
        let master = Target::Node(master.to_owned());
        let delay = |between, kinds: &[MessageKind], delay_ms| Action::Messages {
            between,
            only: kinds.iter().copied().map(Traffic::Bus).collect(),
            count: None,
            latency: Some(Distribution::Constant(Span::from_millis(delay_ms))),
            loss: None,
            drop: Vec::new(),
            one_way: true,
            length: Some(length),
        };
        match self {
            Step::Force => command(replica, "CLUSTER FAILOVER FORCE"),
            Step::Bump => command(master, "CLUSTER BUMPEPOCH"),
            // Without replicas, the master's last packets reach nobody.
            Step::Lag if is_alone => Action::Cut { from: master, to: Target::Rest, length: Some(length) },
            Step::Lag => Action::Cut { from: master, to: replica, length: Some(length) },
            Step::LateRequests(ms) => delay((replica, Target::Rest), &[AuthRequest], ms),
            Step::LateNews(ms) => delay((Target::Rest, replica), &[Ping, Pong, Update], ms),
        }
    }
}

fn command(node: Target, line: &str) -> Action {
    let argv = line.split(' ').map(|word| Argument::Text(word.to_owned())).collect();
    Action::Command { node, argv, reply: None }
}
