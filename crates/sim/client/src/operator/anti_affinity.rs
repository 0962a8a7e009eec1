//! Puts the nodes of each new shard on different hosts, without changing the size of any shard.
//!
//! Rules: CL-14. This is a matching of hosts and shards, solved with augmenting paths. A badly placed replica moves to a
//! shard that suits it and displaces one there, which moves on, until one fills the first gap. If a placement without
//! sharing exists, so does such a chain.

use std::collections::VecDeque;
use std::mem::replace;

use super::node::ClusterNode;

/// The nodes of its own shard with which a replica shares a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sharing {
    WithMaster,
    WithAnyMember,
}

/// The host and the shard of each node, by its index in the list of nodes.
#[derive(Clone, Debug)]
pub(super) struct Placement {
    /// The first node on the same host.
    hosts: Vec<usize>,
    /// A master has its own index.
    masters: Vec<usize>,
}

impl Placement {
    pub(super) fn of(nodes: &[ClusterNode]) -> Placement {
        let locate = |(own, node): (usize, &ClusterNode)| {
            let host = nodes.iter().position(|other| other.host == node.host);
            let master = nodes
                .iter()
                .position(|other| other.replicates.is_none() && Some(&other.id) == node.replicates.as_ref());
            (host.unwrap_or(own), master.unwrap_or(own))
        };
        let (hosts, masters) = nodes.iter().enumerate().map(locate).unzip();
        Placement { hosts, masters }
    }

    pub(super) fn replicas(&self) -> Vec<usize> {
        (0..self.masters.len()).filter(|node| self.masters[*node] != *node).collect()
    }

    pub(super) fn master_of(&self, replica: usize) -> usize {
        self.masters[replica]
    }

    /// `None` if no two nodes of a shard share a host.
    pub(super) fn worst_sharing(&self) -> Option<Sharing> {
        let occurs =
            |sharing: &Sharing| self.replicas().into_iter().any(|replica| self.shares(replica, *sharing));
        [Sharing::WithMaster, Sharing::WithAnyMember].into_iter().find(occurs)
    }

    /// Separates replicas from their masters, and then from each other, where the hosts allow it.
    pub(super) fn spread(&mut self) {
        for sharing in [Sharing::WithMaster, Sharing::WithAnyMember] {
            for replica in self.replicas() {
                if self.shares(replica, sharing) {
                    self.move_away(replica, sharing);
                }
            }
        }
    }

    fn shares(&self, replica: usize, sharing: Sharing) -> bool {
        self.shards_to_avoid(replica, sharing)[self.masters[replica]]
    }

    /// By the index of a master: whether `replica` would share its host in that shard.
    fn shards_to_avoid(&self, replica: usize, sharing: Sharing) -> Vec<bool> {
        let mut avoided = vec![false; self.masters.len()];
        for (node, &master) in self.masters.iter().enumerate() {
            let counts = node == master || sharing == Sharing::WithAnyMember;
            avoided[master] |= counts && node != replica && self.hosts[node] == self.hosts[replica];
        }
        avoided
    }

    /// Makes the shortest chain of moves that takes `first` out of its shard, if there is one.
    fn move_away(&mut self, first: usize, sharing: Sharing) {
        let mut gap = self.masters[first];
        let mut displaced_by = vec![None; self.masters.len()];
        let mut is_host_tried = vec![false; self.hosts.len()];
        let mut unreached = self.replicas();
        let mut queue = VecDeque::from([first]);
        while let Some(replica) = queue.pop_front() {
            if replace(&mut is_host_tried[self.hosts[replica]], true) {
                continue;
            }
            let avoided = self.shards_to_avoid(replica, sharing);
            if !avoided[gap] {
                for mover in std::iter::successors(Some(replica), |mover| displaced_by[*mover]) {
                    gap = replace(&mut self.masters[mover], gap);
                }
                return;
            }
            for other in unreached.extract_if(.., |other| !avoided[self.masters[*other]]) {
                displaced_by[other] = Some(replica);
                queue.push_back(other);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The digits of each number below 3^`length`.
    fn ternary(length: u32) -> impl Iterator<Item = Vec<usize>> {
        (0..3_usize.pow(length))
            .map(move |number| (0..length).map(|at| number / 3_usize.pow(at) % 3).collect())
    }

    fn sizes(masters: &[usize]) -> [usize; 3] {
        [0, 1, 2].map(|master| masters.iter().filter(|it| **it == master).count())
    }

    fn rank(placement: &Placement) -> u8 {
        placement.worst_sharing().map_or(0, |sharing| 1 + u8::from(sharing == Sharing::WithMaster))
    }

    #[test]
    fn cl_14_no_other_placement_has_a_better_outcome() {
        let dealt = [0, 1, 2, 0, 0, 1, 1, 2];
        let all = ternary(5).map(|replicas| [&dealt[..3], &replicas].concat());
        let all: Vec<_> = all.filter(|masters| sizes(masters) == sizes(&dealt)).collect();
        let mut seen = [false; 3];
        for hosts in ternary(6).map(|others| [vec![0, 1], others].concat()) {
            let with = |masters: &[usize]| Placement { hosts: hosts.clone(), masters: masters.to_vec() };
            let mut placement = with(&dealt);
            placement.spread();
            assert!(all.contains(&placement.masters), "{placement:?}");
            assert_eq!(Some(rank(&placement)), all.iter().map(|it| rank(&with(it))).min(), "{placement:?}");
            seen[usize::from(rank(&placement))] = true;
        }
        assert_eq!(seen, [true; 3]);
    }

    #[test]
    fn cl_14_a_replica_beside_its_master_is_worse_than_one_beside_another_replica() {
        let worst =
            |hosts: [usize; 4]| Placement { hosts: hosts.to_vec(), masters: vec![0; 4] }.worst_sharing();
        assert_eq!(worst([0, 1, 2, 3]), None);
        assert_eq!(worst([0, 1, 1, 3]), Some(Sharing::WithAnyMember));
        assert_eq!(worst([0, 1, 1, 0]), Some(Sharing::WithMaster));
    }
}
