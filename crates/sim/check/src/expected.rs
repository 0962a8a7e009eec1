//! The failed checks of audits and drills as violations, so that the same attribution looks for their causes.
//!
//! Few runs have an audit or a drill, so neither is in the list of invariants. One without a cause is the runner's to
//! report, as an unmet expectation.

use rcsim_observe::audit::{AuditCheck, Flaw};
use rcsim_observe::{EventKind, FindingKind, Place, Record};

use crate::facts::own_role::master_of;
use crate::invariant::{Cost, Evidence, Examines, InvariantInfo, Scene, Scope, Violation};

const AUDIT: InvariantInfo = InvariantInfo {
    id: "audit",
    name: "clean audit",
    kind: FindingKind::Safety,
    sentence: "The nodes of a settled cluster agree on tables, slots and data, and a restart changes none of them.",
    rules: &[],
    cost: Cost::PerQuietTime,
    needs: &[],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "the audit found a difference",
    evidence: Evidence::LastOfShard(&[&[EventKind::Promoted, EventKind::Reconfigured]]),
    section: "",
    manual: "",
};

const DRILL: InvariantInfo = InvariantInfo {
    id: "drill",
    name: "predicted result",
    sentence: "Each step that rcsim has generated gives the reply, output or state that it has predicted.",
    effect: "a generated step had another result",
    cost: Cost::PerEvent,
    ..AUDIT
};

/// What detectors can explain besides the invariants.
pub const EXPECTED_RESULTS: &[InvariantInfo] = &[AUDIT, DRILL];

/// The processes that a predicted result depends on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Dependence {
    /// Only this node, as for PING.
    Node(Place),
    /// These nodes with their masters and replicas, as for a role or a key.
    Shards(Vec<Place>),
    /// Every node, as for the cluster state.
    Cluster,
}

/// A crash that a weakness has explained.
#[derive(Clone)]
pub(crate) struct KnownCrash {
    pub(crate) place: Place,
    pub(crate) exit: Record,
    /// The node's master, its replicas and its fellow replicas at that time.
    pub(crate) shard: Vec<Place>,
}

/// The further facts of a violation of `audit`.
pub(crate) struct FailedCheck {
    pub(crate) check: AuditCheck,
    pub(crate) restart_ns: Option<u64>,
    pub(crate) crashes: Vec<KnownCrash>,
}

/// The further facts of a violation of `drill`.
pub(crate) struct FailedStep {
    pub(crate) dependence: Dependence,
    pub(crate) crashes: Vec<KnownCrash>,
}

impl KnownCrash {
    /// The crash that has just happened at a place.
    pub(crate) fn at(place: Place, scene: Scene<'_>) -> Option<KnownCrash> {
        let exit = scene.last_of(place, &[EventKind::Exited])?.clone();
        let dead = scene.facts.identity(place)?;
        let shard = scene.all_running().filter_map(|(other, view)| {
            let heads = [Some(dead), view.peer(dead)?.master];
            heads.contains(&master_of(view).or(Some(view.me()))).then_some(other)
        });
        Some(KnownCrash { place, exit, shard: shard.collect() })
    }
}

pub(crate) fn violation_of_audit(flaw: &Flaw, restart_ns: Option<u64>, crashes: &[KnownCrash]) -> Violation {
    let mut violation = Violation::new(&AUDIT, flaw.places.clone(), format!("{}.", flaw.text));
    (violation.slot, violation.key) = (flaw.slot, flaw.key.clone());
    violation.in_case(flaw.check.key()).with(FailedCheck {
        check: flaw.check,
        restart_ns,
        crashes: crashes.to_vec(),
    })
}

pub(crate) fn violation_of_drill(
    dependence: Dependence,
    crashes: &[KnownCrash],
    scene: Scene<'_>,
) -> Violation {
    let places = match &dependence {
        Dependence::Node(place) => vec![*place],
        Dependence::Shards(places) => places.clone(),
        Dependence::Cluster => scene.facts.places().collect(),
    };
    Violation::new(&DRILL, places, DRILL.effect.to_owned())
        .with(FailedStep { dependence, crashes: crashes.to_vec() })
}
