//! Recounts all that the node table derives from its records.

use rcsim_protocol::{CardIx, NodeFlags, NodeIx, Registry};

use super::{LINK, PLAIN, SLOTS, UNSETTLED, View};

impl View {
    pub(crate) fn assert_bookkeeping(&self, registry: &Registry) {
        let mut listed = vec![0; self.peers.len()];
        self.order.iter().for_each(|node| listed[node.index()] += 1);
        for (node, listed) in (0..).map(NodeIx).zip(listed) {
            assert_eq!(listed, u32::from(self.knows(node)), "how often {node:?} is in the table's order");
            assert_eq!(self.knows(node), self.get(node).is_some(), "whether {node:?} has a pulse");
            if self.knows(node) {
                self.assert_cached_bits(node, registry);
                self.assert_replica_list(node);
            } else {
                assert_eq!(
                    (self.rows[node.index()].marks, self.inbound_link(node)),
                    (0, None),
                    "the remains of {node:?}"
                );
            }
        }
        let unsettled = self.rows.iter().filter(|row| row.is(UNSETTLED)).count();
        assert_eq!(self.unsettled as usize, unsettled, "the number of unsettled nodes");
        self.pulses.assert_bookkeeping(self.me);
        self.reports.assert_bookkeeping();
    }

    fn assert_cached_bits(&self, node: NodeIx, registry: &Registry) {
        let peer = self.peer(node);
        let row = self.rows[node.index()];
        let is_me = node == self.me;
        let has_link = peer.link.is_some();
        let has_slots = !peer.slots.is_empty();
        let is_doubtful = row.flags.any(NodeFlags::PFAIL | NodeFlags::HANDSHAKE | NodeFlags::NOADDR);
        let is_plain = !is_me && !is_doubtful && (has_link || has_slots);
        let is_unsettled = !is_me && (is_doubtful || !has_link);
        let marks = [LINK, SLOTS, PLAIN, UNSETTLED].map(|mark| row.is(mark));
        assert_eq!(marks, [has_link, has_slots, is_plain, is_unsettled], "the marks of {node:?}");
        if let Some(card) = row.card {
            assert_eq!(registry.card_of(card), self.card(node), "the cached gossip card");
        }
        assert!(
            self.has_hostnames || peer.details().hostname.is_none(),
            "the hostname of {node:?} is not noted"
        );
        let is_flagged = is_doubtful || row.flags.any(NodeFlags::FAIL | NodeFlags::MEET);
        let is_watched = is_flagged || is_unsettled || self.reports.count(node) > 0;
        // Gossip leaves me out, so my own card does not matter.
        let has_usual_card = is_me || is_plain && row.card == Some(CardIx::usual(node));
        self.pulses.assert_pulse(node, is_watched, peer.ping_sent, has_usual_card);
    }

    fn assert_replica_list(&self, node: NodeIx) {
        if let Some(master) = self.peer(node).master {
            let listed = self.peer(master).details().replicas.iter().filter(|it| **it == node).count();
            assert_eq!(listed, 1, "how often {node:?} is among the replicas of {master:?}");
        }
        let details = self.peer(node).details();
        if !details.has_stale_replica {
            for &replica in details.replicas.iter() {
                assert_eq!(
                    self.peer(replica).master,
                    Some(node),
                    "the master of the listed replica {replica:?}"
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::{AddressIx, Slot, SlotSet};

    use super::*;
    use crate::cluster::Cluster;
    use crate::cluster::fake::{MASTERS, Network, REPLICAS, all_versions};

    fn recount_after(corrupt: fn(&mut Cluster)) {
        let mut network = Network::new(all_versions().last().expect("there are versions"));
        network.run_for(2000);
        corrupt(&mut network[MASTERS[0]].cluster);
        network[MASTERS[0]].cluster.assert_bookkeeping(&network.registry);
    }

    #[test]
    #[should_panic(expected = "the number of unsettled nodes")]
    fn a_wrong_counter_is_caught() {
        recount_after(|cluster| cluster.view.unsettled += 1);
    }

    #[test]
    #[should_panic(expected = "the marks of")]
    fn a_stale_mark_is_caught() {
        recount_after(|cluster| cluster.view.rows[1].flags |= NodeFlags::PFAIL);
    }

    #[test]
    #[should_panic(expected = "the cached gossip card")]
    fn a_stale_card_is_caught() {
        recount_after(|cluster| cluster.view.rows[1].address = AddressIx::BLANK);
    }

    #[test]
    #[should_panic(expected = "is pending")]
    fn a_stale_pulse_is_caught() {
        recount_after(|cluster| cluster.view.peer_mut(MASTERS[1]).ping_sent = 1);
    }

    #[test]
    #[should_panic(expected = "the listed replica")]
    fn a_stale_replica_list_is_caught() {
        recount_after(|cluster| cluster.view.peer_mut(REPLICAS[1]).master = None);
    }

    #[test]
    #[should_panic(expected = "the links with a peer")]
    fn a_leaked_link_is_caught() {
        recount_after(|cluster| cluster.view.set_link(MASTERS[1], None));
    }

    #[test]
    #[should_panic(expected = "slots in the node table")]
    fn a_slot_with_two_owners_is_caught() {
        recount_after(|cluster| cluster.view.set_slots(REPLICAS[0], SlotSet::range(Slot::LAST, Slot::LAST)));
    }

    #[test]
    #[should_panic(expected = "orphaned masters")]
    fn a_missed_topology_change_is_caught() {
        recount_after(|cluster| {
            cluster.count_orphans();
            REPLICAS.iter().for_each(|node| cluster.view.set_flags(*node, NodeFlags::FAIL, true));
            cluster.view.topology -= REPLICAS.len() as u64;
        });
    }
}
