//! Faults of a whole zone, and an operator's procedures: a rolling upgrade, and a reshard that a fault interrupts.

use rcsim_protocol::Version;
use rcsim_runner::Choices;
use rcsim_scenario::{Action, FaultTimes, RunEnd, Scenario, Span, Target, When};

use super::{Course, Family, Fault, Kind, PARAMETERS, RandomAction, ShrinkingChoices, shards_and_ranks};
use crate::layout;

/// With this many slots, almost every reshard moves some of a default client's keys.
pub(super) const RESHARD_SLOTS: u64 = 1_000;
/// The time within which such a reshard reaches its first keys.
const RESHARD_MS: u64 = 10_000;
/// The longest time that a rollout may take for one node.
const ROLLOUT_STEP_MS: u64 = 600_000;

/// What happens to a master in a rolling upgrade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handover {
    /// It hands its slots to a replica with `CLUSTER FAILOVER`, and is stopped only then.
    Failover,
    /// It is just stopped.
    None,
}

/// What a strategy makes of its one drawn action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::strategies) enum Procedure {
    ZoneLoss,
    Upgrade(Version, Handover),
    InterruptedReshard,
}

impl Procedure {
    /// The faults that replace a drawn one.
    pub(in crate::strategies) fn faults(
        self,
        fault: Fault,
        drawn: &RandomAction,
        scenario: &Scenario,
    ) -> Vec<Fault> {
        let timing = FaultTimes::of(scenario);
        let mut dice = drawn.dice();
        let of_kind = |kind, length_ms| Fault { kind, simplest_kind: kind, length_ms, ..fault.clone() };
        match self {
            // The replicas of several shards compete for votes, so their elections may have to be repeated.
            Procedure::ZoneLoss => {
                let length_ms = timing.failover_ms() + 2 * timing.retry_ms();
                vec![Fault { course: Course::ForGood, ..of_kind(Kind::Zone, length_ms) }]
            }
            Procedure::Upgrade(version, handover) => {
                let away_ms = timing.length_ms(&mut |low, high| dice.between(low, high));
                vec![of_kind(Kind::Upgrade(version, handover), away_ms)]
            }
            Procedure::InterruptedReshard => {
                let (shards, _) = shards_and_ranks(scenario);
                let source = fault.nodes[0].0;
                let reshard = Fault {
                    nodes: vec![(source, 0)],
                    // They make the next shard the target.
                    parameters: [0; PARAMETERS],
                    ..of_kind(Kind::Reshard, RESHARD_MS)
                };
                let is_failover = fault.is_any(&[Family::Failover]);
                let interruption = Fault {
                    course: Course::AtMigration,
                    at_ms: fault.at_ms + RESHARD_MS,
                    length_ms: timing.beyond_failover_ms(&mut |low, high| dice.between(low, high)),
                    nodes: vec![((source + dice.below(2) as usize) % shards, usize::from(is_failover))],
                    // A manual failover has neither FORCE nor TAKEOVER.
                    parameters: if is_failover { [0; PARAMETERS] } else { fault.parameters },
                    simplest_kind: fault.kind,
                    ..fault.clone()
                };
                vec![reshard, interruption]
            }
        }
    }
}

impl Fault {
    /// One zone crashes, loses its power or is cut off, for good.
    pub(super) fn zone_loss(&self, scenario: &Scenario) -> Action {
        let mut choices = ShrinkingChoices(self.parameters.iter());
        let how = choices.index(3);
        let zones = Vec::from_iter(scenario.cluster.nodes_by_zone().into_values());
        assert!(
            !zones.is_empty(),
            "`zone_losses` needs a cluster with zones; add `.zones(3)` to the builder"
        );
        let nodes = &zones[choices.index(zones.len())];
        let zone = Vec::from_iter(nodes.iter().cloned().map(Target::Node));
        match how {
            0 => Action::Crash(Target::List(zone)),
            1 => Action::PowerOff(Target::List(zone)),
            _ => Action::Partition { groups: vec![zone, vec![Target::Rest]], length: None },
        }
    }

    /// The scenario with this fault's rollout, if it is one. The run then lasts as long as the rollout needs.
    ///
    /// # Panics
    /// If the scenario is not valid with it, for example because the new version lacks a setting.
    pub(in crate::strategies) fn add_rollout(&self, mut scenario: Scenario) -> Scenario {
        let Kind::Upgrade(version, handover) = self.kind else { return scenario };
        let longest_ms = scenario.node_names().len() as u64 * (ROLLOUT_STEP_MS + self.length_ms);
        scenario.until = scenario.until.saturating_add(Span::from_millis(longest_ms));
        scenario.set_end(RunEnd::Timeline);

        let order = match handover {
            Handover::Failover => "failover-first",
            Handover::None => "replicas-first",
        };
        let entry = format!(
            r#"{{ "at": "{}ms", "rollout": "all", "version": "{}", "order": "{order}", "ready": "healthy", "away": "{}ms" }}"#,
            self.at_ms, version, self.length_ms
        );
        layout::with_entry(&scenario, &entry).unwrap_or_else(|wrong| panic!("a case is not valid:\n{wrong}"))
    }
}

/// The trigger for the moment at which the source has moved the first keys, while their slot is still open.
pub(super) fn at_first_migration() -> When {
    When::On { event: "keys-migrated".to_owned(), node: None, nth: 1, after: Span::ZERO }
}
