//! Tracks the versions that ran at each place, and the rules that nodes run without.
//!
//! Together they decide whether a known weakness can explain a finding at all.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{Place, WorldView};
use rcsim_protocol::{Change, RuleSet, Version};

use crate::known;

#[derive(Clone, Debug, Default)]
pub(crate) struct Servers {
    /// For each place, the version of its present or last process.
    last: LiteMap<Place, Version>,
    /// The versions of all processes so far.
    ran: BTreeSet<(Place, Version)>,
    missing: RuleSet,
    /// Whether `missing` is ignored.
    is_blind: bool,
}

impl Servers {
    /// Notes the process at a place, if there is one.
    pub(crate) fn note_start(&mut self, place: Place, world: &dyn WorldView) {
        let Some(node) = world.node(place) else { return };
        self.last.insert(place, node.version());
        self.ran.insert((place, node.version()));
        self.missing = self.missing.union(node.missing_rules());
    }

    /// From now on a missing rule does not keep a weakness from explaining a finding.
    pub(crate) fn hide_missing_rules(&mut self) {
        self.is_blind = true;
    }

    /// Whether the present or last process at a place has this weakness.
    pub(crate) fn has(&self, place: Place, weakness: &str) -> bool {
        self.last.get(&place).is_some_and(|version| known::is_in(weakness, *version))
    }

    /// Whether any process at a place had this weakness. A state that it caused outlasts an upgrade.
    pub(crate) fn ever_had(&self, place: Place, weakness: &str) -> bool {
        self.ran.iter().any(|(at, version)| *at == place && known::is_in(weakness, *version))
    }

    /// Whether any process at a place ran a version without this change.
    pub(crate) fn ever_lacked(&self, place: Place, change: Change) -> bool {
        self.ran.iter().any(|(at, version)| *at == place && !version.has(change))
    }

    /// Whether this weakness can explain a violation of this invariant: some process had it, and no missing rule has the
    /// same effect. The checker is responsible for the evidence, including the version of the node at fault.
    pub(crate) fn may_explain(&self, weakness: &str, invariant: &str) -> bool {
        self.ran.iter().any(|(_, version)| known::is_in(weakness, *version))
            && (self.is_blind || !known::is_imitated(weakness, invariant, self.missing))
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Rule;

    use super::*;
    use crate::testing::FakeWorld;

    #[test]
    fn an_upgrade_ends_a_weakness_but_not_its_effects() {
        let (mut world, mut servers) = (FakeWorld::new(2, 0), Servers::default());
        world.places[1].node.version = Version::Valkey91;
        servers.note_start(Place(1), &world);
        assert!(!servers.may_explain(known::SUB_REPLICA, "L6"));
        servers.note_start(Place(0), &world);
        assert!(servers.has(Place(0), known::SUB_REPLICA) && !servers.ever_had(Place(1), known::SUB_REPLICA));
        world.places[0].node.version = Version::Valkey91;
        servers.note_start(Place(0), &world);
        assert!(!servers.has(Place(0), known::SUB_REPLICA) && servers.ever_had(Place(0), known::SUB_REPLICA));
        assert!(servers.may_explain(known::SUB_REPLICA, "L6"));
    }

    #[test]
    fn a_missing_rule_takes_away_only_the_explanations_that_it_can_imitate() {
        let (mut world, mut servers) = (FakeWorld::new(1, 0), Servers::default());
        world.places[0].node.missing_rules.insert(Rule::DataAge);
        servers.note_start(Place(0), &world);
        assert!(!servers.may_explain(known::CLOCK_JUMP, "S11"), "the rule protects this invariant");
        assert!(!servers.may_explain(known::FOREIGN_CANDIDATE, "S12"), "it leaves the same evidence");
        assert!(servers.may_explain(known::UNSAVED_VOTE, "S2"));
        servers.hide_missing_rules();
        assert!(servers.may_explain(known::CLOCK_JUMP, "S11"));
    }
}
