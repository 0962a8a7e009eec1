//! Generates the timeline of a scenario.

use std::ops::RangeInclusive;

use proptest::collection::vec;
use proptest::prelude::*;
use rcsim_protocol::Version;
use rcsim_scenario::{Scenario, Span};

use super::fault_list::{BEGIN_MS, FaultList};
use super::random_action::{
    Kind, Procedure, RandomAction, Scene, adapt_to_applications, fit_to_cluster, play_scenes, random_action,
};
use super::{Family, Handover, HostFault};

/// Actions with the time between them, for a cluster of any size.
#[derive(Clone, Debug)]
pub struct Timeline {
    kinds: Vec<Kind>,
    actions: Vec<RandomAction>,
    /// The start of the range for the number of actions.
    fewest: usize,
    /// The hosts that the actions hit; empty if they hit nodes.
    hosts: Vec<String>,
    style: Style,
    /// The longest time that a fault may last, in ms.
    longest_ms: u64,
}

/// How the drawn actions become faults.
#[derive(Clone, Copy, Debug)]
enum Style {
    ForCluster,
    ForApplications,
    Scenes(Scene),
    Procedure(Procedure),
}

/// Draws this many actions of these kinds. Shrinks to fewer, earlier, shorter and milder ones, and to the first kind.
///
/// Their lengths follow the node timeout of each case. Some end just before or after it, some around the election, and
/// four in ten outlast a failover. Most of them hit a master.
///
/// # Panics
/// If `families` is empty.
pub fn timelines(
    families: &[Family],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    timelines_of(families.iter().copied().map(Kind::Of).collect(), Vec::new(), actions)
}

/// Like [`timelines`], but leaves out some kinds at random ("swarm testing"): many failures only appear when no other
/// fault hides them.
///
/// # Panics
/// If `families` is empty.
pub fn swarms(
    families: &[Family],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    assert!(!families.is_empty(), "there must be at least one family");
    let families = families.to_vec();
    let fewest = *actions.start();
    (vec(any::<bool>(), families.len()), vec(random_action(), actions)).prop_map(move |(mask, actions)| {
        let chosen = families.iter().zip(mask).filter(|(_, is_in)| *is_in).map(|(family, _)| *family);
        let mut chosen: Vec<Family> = chosen.collect();
        if chosen.is_empty() {
            chosen.push(families[0]);
        }
        let kinds = chosen.into_iter().map(Kind::Of).collect();
        Timeline { kinds, actions, fewest, hosts: Vec::new(), style: Style::ForCluster, longest_ms: u64::MAX }
    })
}

/// Like [`timelines`], but each fault hits one of these hosts of the application.
///
/// # Panics
/// If `hosts` or `kinds` is empty.
pub fn host_timelines(
    hosts: &[&str],
    kinds: &[HostFault],
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    assert!(!hosts.is_empty(), "there must be at least one host");
    let hosts = Vec::from_iter(hosts.iter().map(|host| (*host).to_owned()));
    timelines_of(kinds.iter().map(|kind| kind.to_kind()).collect(), hosts, actions)
}

/// This many masters are killed or lose their power, and stay dead. Each is of another shard, as long as there is one, and
/// dies only after a replica has had time to replace the one before.
pub fn deaths(count: RangeInclusive<usize>) -> impl Strategy<Value = Timeline> + Clone + use<> {
    scenes(Scene::Death, &[Family::Crash], count)
}

/// This many times, a master crashes for a while, and a fault of one of these families begins during the election. It
/// hits the candidate as it asks for votes, a voter as it votes, or the winner as it is promoted.
///
/// # Panics
/// If `families` is empty.
pub fn faults_at_elections(
    families: &[Family],
    count: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    scenes(Scene::FaultAtElection, families, count)
}

/// This many elections, each with one of four races: a replica has missed its master's last writes, two replicas ask in the
/// same epoch, a candidate has missed an epoch of its master, or votes arrive during the next election. Besides faults,
/// they use `CLUSTER FAILOVER FORCE` and `CLUSTER BUMPEPOCH`.
pub fn election_races(count: RangeInclusive<usize>) -> impl Strategy<Value = Timeline> + Clone + use<> {
    scenes(Scene::Contest, &[Family::Crash], count)
}

/// The faults for a test of failover. A case has up to three crashes, power losses, pauses or isolations from
/// [`timelines`], one of [`deaths`] or of [`isolated_masters`], one of [`faults_at_elections`], or up to two [`election_races`].
pub fn failover_faults() -> impl Strategy<Value = Timeline> + Clone {
    let families = [Family::Crash, Family::PowerOff, Family::Pause, Family::Isolate];
    prop_oneof![
        3 => timelines(&families, 1..=3),
        1 => deaths(1..=1),
        1 => isolated_masters(1..=1),
        2 => faults_at_elections(&families, 1..=1),
        4 => election_races(1..=2),
    ]
}

/// This many times, a master is cut off from all other nodes until a replica has had time to replace it. The clients still
/// reach it, so it acknowledges writes that it then loses.
pub fn isolated_masters(count: RangeInclusive<usize>) -> impl Strategy<Value = Timeline> + Clone + use<> {
    scenes(Scene::Isolation, &[Family::Isolate], count)
}

/// The faults of a container platform. This many times, a node is killed, and returns at its old address, at a new one, or at a new
/// one without its volume. Each is of another shard, as long as there is one, and fails only after the cluster has had 10 s to
/// recover from the failover before. In half of these, the cluster's [controller](crate::Builder::controller) is killed, paused
/// or cut off meanwhile.
pub fn container_faults(count: RangeInclusive<usize>) -> impl Strategy<Value = Timeline> + Clone + use<> {
    scenes(Scene::Container, &[Family::Crash, Family::Reschedule, Family::Replace, Family::Replace], count)
}

/// The same timelines, with each fault that ends shortened to at most this length.
pub fn lasting_at_most(
    timelines: impl Strategy<Value = Timeline>,
    length: impl Into<Span>,
) -> impl Strategy<Value = Timeline> {
    let longest_ms = length.into().as_millis().max(1);
    timelines.prop_map(move |timeline| Timeline { longest_ms, ..timeline })
}

/// One zone crashes, loses its power or is cut off, and does not come back.
///
/// # Panics
/// If the cluster of a case has no zones.
pub fn zone_losses() -> impl Strategy<Value = Timeline> + Clone {
    procedure(Procedure::ZoneLoss, &[Family::Crash])
}

/// Each node in turn is stopped, and restarted as this version, the replicas first. The next one follows when the cluster is
/// healthy again. The time for which a node is away follows the node timeout, as in [`timelines`].
pub fn rolling_upgrades(
    version: Version,
    handover: Handover,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    procedure(Procedure::Upgrade(version, handover), &[Family::Crash])
}

/// `redis-cli --cluster reshard` moves 1,000 slots between two masters. As soon as it has moved its first keys, a fault of one
/// of these families hits the source or the target, and outlasts a failover. [`Family::Failover`] is a manual failover
/// there. The cluster needs a client that writes. Nobody repairs the reshard afterwards, so the cases accept the harm
/// `open-slot`.
///
/// # Panics
/// If `families` is empty.
pub fn interrupted_reshards(families: &[Family]) -> impl Strategy<Value = Timeline> + Clone + use<> {
    procedure(Procedure::InterruptedReshard, families)
}

fn procedure(procedure: Procedure, families: &[Family]) -> impl Strategy<Value = Timeline> + Clone + use<> {
    timelines(families, 1..=1)
        .prop_map(move |timeline| Timeline { style: Style::Procedure(procedure), ..timeline })
}

fn scenes(
    scene: Scene,
    families: &[Family],
    count: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone + use<> {
    timelines(families, count).prop_map(move |timeline| Timeline { style: Style::Scenes(scene), ..timeline })
}

fn timelines_of(
    kinds: Vec<Kind>,
    hosts: Vec<String>,
    actions: RangeInclusive<usize>,
) -> impl Strategy<Value = Timeline> + Clone {
    assert!(!kinds.is_empty(), "there must be at least one family");
    let fewest = *actions.start();
    vec(random_action(), actions).prop_map(move |actions| Timeline {
        kinds: kinds.clone(),
        actions,
        fewest,
        hosts: hosts.clone(),
        style: Style::ForCluster,
        longest_ms: u64::MAX,
    })
}

impl Timeline {
    /// The timeline for a test of an application: some faults outlast the node timeout, never end, or wait for a request.
    #[must_use]
    pub fn for_applications(self) -> Timeline {
        Timeline { style: Style::ForApplications, ..self }
    }

    /// The same timeline, which may shrink to no action at all.
    pub(super) fn optional(self) -> Timeline {
        Timeline { fewest: 0, ..self }
    }

    pub(super) fn declare_hosts(&self, scenario: &mut Scenario) {
        self.hosts.iter().for_each(|host| scenario.add_host(host));
    }

    /// Its faults in the cluster of this scenario.
    pub(super) fn faults(&self, scenario: &Scenario) -> FaultList {
        let mut at_ms = BEGIN_MS;
        let faults = self.actions.iter().map(|action| {
            at_ms += action.gap_ms;
            action.fault(at_ms, &self.kinds, &self.hosts, scenario)
        });
        let mut faults = Vec::from_iter(faults);
        match self.style {
            Style::ForCluster => fit_to_cluster(&mut faults, &self.actions, scenario),
            Style::ForApplications => adapt_to_applications(&mut faults, &self.actions, scenario),
            Style::Scenes(scene) => faults = play_scenes(scene, faults, &self.actions, scenario),
            Style::Procedure(procedure) => {
                faults = procedure.faults(faults.remove(0), &self.actions[0], scenario)
            }
        }
        faults.iter_mut().for_each(|fault| fault.limit_length(self.longest_ms));
        FaultList::new(faults, self.fewest)
    }
}
