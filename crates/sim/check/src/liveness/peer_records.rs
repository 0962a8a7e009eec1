//! L14: what a node has recorded about a peer agrees with that peer.
//!
//! A wrong record harms nobody until an election or a client relies on it, so this checker does not wait for that. L1
//! compares the slots.

use rcsim_observe::{EventKind, Fact, FindingKind, NodeView, Observable, PeerView, Place};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::group::groups;
use crate::invariant::once::settling;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L14",
    name: "records of peers agree",
    kind: FindingKind::Liveness,
    sentence: "Within the limit of L1, each node has the role, the master, the nofailover flag and the announced names of \
        every running peer that it has a link to.",
    rules: &["PK-14", "ND-7", "ND-16"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "a node kept a wrong record of a peer",
    evidence: Evidence::Last(&[&[EventKind::RoleSeen, EventKind::Reconfigured, EventKind::Promoted]]),
    section: "Agreement among the nodes",
    manual: MANUAL,
};

const MANUAL: &str = "\
Within **the limit of L1**, each node's record of a running peer agrees with what that peer says about itself: its role, its
master and the flag `nofailover`. Between simulated nodes of the same version, that also holds for the hostname, the node
name, the addresses and ports for clients, the availability zone and the replica priority. A record is compared only if its
node has a link to the peer's present address, a master only if both nodes know it, and names only if the peer knows the node.
Valkey ignores that a peer has
become a replica of a master with an older config epoch (`outdated-role`).";

#[derive(Clone, Default)]
pub(crate) struct PeerRecords;

/// The detail of a violation: the peer is a replica, and the node takes it for a master.
pub(crate) struct RecordedAsMaster;

/// A field in which a record is wrong.
struct WrongField {
    name: &'static str,
    recorded: String,
    actual: String,
}

impl SettledState for PeerRecords {
    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for group in groups(scene) {
            for &(home, peer) in &group.members {
                let Some(own) = OwnRecord::of(home, peer) else { continue };
                for &(place, viewer) in &group.members {
                    let Some(wrong) = own.wrong_field(viewer, scene) else { continue };
                    findings.report(scene, violation(place, home, wrong, scene));
                }
            }
        }
    }
}

/// What a node says about itself.
struct OwnRecord<'a> {
    home: Place,
    node: &'a dyn NodeView,
    record: PeerView,
    names: Vec<(&'static str, String)>,
}

impl OwnRecord<'_> {
    fn of(home: Place, node: &dyn NodeView) -> Option<OwnRecord<'_>> {
        Some(OwnRecord { home, node, record: node.peer(node.me())?, names: node.announcements_of(node.me()) })
    }

    fn wrong_field(&self, viewer: &dyn NodeView, scene: Scene<'_>) -> Option<WrongField> {
        let subject = self.node.me();
        let seen = viewer.peer(subject)?;
        if viewer.me() == subject || !seen.link || !scene.world.has_address(self.home, seen.address) {
            return None;
        }
        let differs = |flag| seen.flags.any(flag) != self.record.flags.any(flag);
        let wrong = |name, show: &dyn Fn(&PeerView) -> String| {
            Some(WrongField { name, recorded: show(&seen), actual: show(&self.record) })
        };
        let knows = |master: NodeIx| viewer.peer(master).is_some();
        if differs(NodeFlags::SLAVE) {
            return wrong("role", &|it| {
                if it.flags.any(NodeFlags::SLAVE) { "replica" } else { "master" }.to_owned()
            });
        }
        if seen.master != self.record.master && self.record.master.is_some_and(knows) {
            return wrong("master", &|it| it.master.map_or("none".to_owned(), |master| scene.name(master)));
        }
        if differs(NodeFlags::NOFAILOVER) {
            return wrong("nofailover flag", &|it| {
                if it.flags.any(NodeFlags::NOFAILOVER) { "on" } else { "off" }.to_owned()
            });
        }
        // A version ignores the names that it does not know, and may take another's extension for one of its own.
        // A node tells its names only to those that it knows (DV-2).
        if viewer.version() != self.node.version() || self.node.peer(viewer.me()).is_none() {
            return None;
        }
        let mut pairs = viewer.announcements_of(subject).into_iter().zip(&self.names);
        let ((name, recorded), (_, actual)) = pairs.find(|(recorded, actual)| recorded != *actual)?;
        Some(WrongField { name, recorded: format!("{recorded:?}"), actual: format!("{actual:?}") })
    }
}

fn violation(place: Place, home: Place, wrong: WrongField, scene: Scene<'_>) -> Violation {
    let WrongField { name, recorded, actual } = wrong;
    let viewer = scene.place_name(place);
    let peer = scene.place_name(home);
    let text = format!("The {name} of {peer} is {actual}, but {recorded} in the view of {viewer}.");
    let persists = move |scene: Scene<'_>| {
        let own = scene.running(home).and_then(|node| OwnRecord::of(home, node));
        own.zip(scene.running(place)).is_some_and(|(own, viewer)| own.wrong_field(viewer, scene).is_some())
    };
    let violation = Violation::new(&DESCRIPTION, vec![place, home], text).in_case(name);
    let violation = violation.overdue(settling(scene.facts), persists);
    let subject = scene.facts.identity(home);
    let is_replica_at = |at: Place| Some(scene.running(at)?.peer(subject?)?.flags.any(NodeFlags::SLAVE));
    if (is_replica_at(home), is_replica_at(place)) == (Some(true), Some(false)) {
        violation.with(RecordedAsMaster)
    } else {
        violation
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    fn known_after(change: fn(&mut FakeNode)) -> Vec<Option<&'static str>> {
        let mut bench = CheckBench::new(3, 3);
        change(&mut bench.world.places[1].node);
        bench.known_after(60 * SECOND, "L14")
    }

    #[test]
    fn pk_14_a_wrong_master_or_flag_of_a_peer_is_found_without_an_election() {
        assert_eq!(known_after(|_| ()), []);
        assert_eq!(known_after(|view| view.follow(node(3), node(2))), [None]);
        assert_eq!(known_after(|view| view.lead(node(3))), [None]);
        assert_eq!(known_after(|view| view.flag(node(3), NodeFlags::NOFAILOVER)), [None]);
    }

    #[test]
    fn dv_8_only_valkey_may_ignore_a_role_and_only_one_with_an_older_epoch() {
        for (version, epoch, broken) in
            [(Version::Valkey91, 9, 0), (Version::Valkey91, 0, 1), (Version::Redis70, 9, 1)]
        {
            let mut bench = CheckBench::of_version(3, 3, version);
            let view = &mut bench.world.places[1].node;
            view.lead(node(3));
            view.set_epoch(node(3), Epoch(epoch));
            bench.event(1, role_seen(3, None));
            assert_eq!(bench.broken_after(60 * SECOND, "L14"), broken, "{version} {epoch}");
        }
    }

    #[test]
    fn a_node_without_a_link_to_its_peer_cannot_know_better() {
        let without_link = |view: &mut FakeNode| {
            view.follow(node(3), node(2));
            view.peer_mut(node(3)).link = false;
        };
        assert_eq!(known_after(without_link), []);
    }
}
