//! Checks the key `data` against the cluster.

use rcsim_protocol::bulk::Weight;

use super::Reading;
use crate::code::{self, Code};
use crate::model::{Bandwidth, Cluster, DataSpec, Member, MemberRole, Size, SlotRange};
use crate::source::TreeNode;

const LARGEST_SHARD: Size = Size(1_000_000_000_000);
/// The limit for all nodes together.
const LARGEST_CLUSTER: Size = Size(100 * LARGEST_SHARD.0);
const LARGEST_KEY: Size = Size(4_000_000_000);
const FASTEST_WRITES: Bandwidth = Bandwidth(2_000_000_000);
const SLOWEST_RATE: Bandwidth = Bandwidth(1_000);
/// No key or element takes less memory, in bytes.
const SMALLEST_ITEM: u64 = 2;

impl Reading<'_> {
    pub(super) fn check_data(&mut self, node: &TreeNode, data: &DataSpec, cluster: &Cluster) {
        if self.diagnostics.has_errors() {
            return;
        }
        if self.vocabulary.real_servers {
            let message = "real servers cannot join a cluster with \"data\", which is only counted";
            self.refuse_data(code::KEYS_EXCLUDE, node, message, "remove \"data\", or leave out --bus");
        } else if !cluster.formed {
            let message = "\"data\" needs a cluster whose slots have owners at time 0";
            self.refuse_data(code::KEYS_EXCLUDE, node, message, "remove \"formed\": false");
        } else {
            let members = cluster.members();
            self.check_shard_data(node, data, &members);
            self.check_big_keys(node, data, &members);
            self.check_data_rates(node);
        }
        // This setting acts only on these data.
        self.diagnostics.retain(|it| it.code != code::NO_EFFECT || !it.pointer.ends_with("-lazy-flush"));
    }

    fn check_shard_data(&mut self, node: &TreeNode, data: &DataSpec, members: &[Member]) {
        self.check_weight(node, data.weight_of(""), data.writes);
        let places = node.get("shards").map(TreeNode::elements).unwrap_or_default();
        for (index, (place, shard)) in places.iter().zip(&data.shards).enumerate() {
            let name = &shard.master;
            if !members.iter().any(|member| member.name == *name && !slots_of(member).is_empty()) {
                let message = format!("\"{name}\" is not a master with slots at time 0");
                self.refuse_data(code::IMPOSSIBLE_CLUSTER, place, &message, "name the master of the shard");
            } else if data.shards[..index].iter().any(|earlier| earlier.master == *name) {
                let message = format!("the shard of \"{name}\" appears twice in this list");
                self.refuse_data(code::NAME_TWICE, place, &message, "merge the two entries");
            }
            self.check_weight(place, data.weight_of(name), shard.writes);
        }
        let size = |member: &Member| match &member.role {
            MemberRole::Replica(master) => data.weight_of(master).memory,
            _ if slots_of(member).is_empty() => 0,
            _ => data.weight_of(&member.name).memory,
        };
        if !self.diagnostics.has_errors() && members.iter().map(size).sum::<u64>() > LARGEST_CLUSTER.0 {
            let message = format!("all nodes together may have at most {LARGEST_CLUSTER} of data");
            self.refuse_data(code::TOO_LARGE, node, &message, "simulate fewer shards");
        }
    }

    fn check_big_keys(&mut self, node: &TreeNode, data: &DataSpec, members: &[Member]) {
        for (place, key) in
            node.get("big-keys").map(TreeNode::elements).unwrap_or_default().iter().zip(&data.big_keys)
        {
            if !members.iter().flat_map(slots_of).any(|range| (range.first..=range.last).contains(&key.slot))
            {
                let message = format!("no master owns slot {} at time 0", key.slot);
                self.refuse_data(code::IMPOSSIBLE_CLUSTER, place, &message, "choose another slot");
            }
            self.check_weight(place, key.weight(), None);
        }
    }

    fn check_weight(&mut self, node: &TreeNode, weight: Weight, writes: Option<Bandwidth>) {
        let size = weight.memory.max(weight.bytes);
        let message = if size > LARGEST_SHARD.0 {
            format!("a shard may have at most {LARGEST_SHARD}")
        } else if size / weight.keys > LARGEST_KEY.0 {
            format!("a key may have at most {LARGEST_KEY}")
        } else if weight.memory / weight.items < SMALLEST_ITEM {
            format!("{} keys or elements do not fit into {}", weight.items, Size(weight.memory))
        } else if weight.bytes > 4 * weight.memory {
            format!("a snapshot of {} is too large for {} in memory", Size(weight.bytes), Size(weight.memory))
        } else if writes.is_some_and(|rate| !(SLOWEST_RATE.0..=FASTEST_WRITES.0).contains(&rate.0)) {
            format!("\"writes\" must be from {SLOWEST_RATE} to {FASTEST_WRITES}")
        } else {
            return;
        };
        self.refuse_data(
            code::OUT_OF_RANGE,
            node,
            &message,
            "check the units; the figures are those of one shard",
        );
    }

    fn check_data_rates(&mut self, node: &TreeNode) {
        for field in node.get("rates").map(TreeNode::fields).unwrap_or_default() {
            let rate = field.value.text().and_then(|text| text.parse::<Bandwidth>().ok());
            if rate.is_some_and(|rate| rate.0 < SLOWEST_RATE.0) {
                let message = format!("this rate must be at least {SLOWEST_RATE}");
                self.refuse_data(code::OUT_OF_RANGE, &field.value, &message, "check the unit");
            }
        }
    }

    fn refuse_data(&mut self, code: Code, node: &TreeNode, message: &str, help: &str) {
        self.diagnostics.error(code, node.place, message.to_owned()).at(&node.pointer).help(help);
    }
}

fn slots_of(member: &Member) -> &[SlotRange] {
    if let MemberRole::Master(ranges) = &member.role { ranges } else { &[] }
}
