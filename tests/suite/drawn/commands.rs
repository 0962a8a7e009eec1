//! The commands of an operator, as templates: raw commands, redis-cli lines and scripts.
//!
//! `<master>` owns `<slot>` and has `<replica>`; `<other>` is another master and `<extra>` an empty node.

use serde_json::{Value, json};

use super::generator::Random;
use super::layout::Layout;
use super::settings;

/// Raw commands; the first word is the node that gets the command.
pub(super) const RAW: &[&str] = &[
    "<replica> CLUSTER FAILOVER",
    "<replica> CLUSTER FAILOVER FORCE",
    "<replica> CLUSTER FAILOVER TAKEOVER",
    "<replica> CLUSTER REPLICATE id-of:<other>",
    "<replica> CLUSTER REPLICATE NO ONE",
    "<replica> CLUSTER RESET SOFT",
    "<replica> CLUSTER RESET HARD",
    "<master> CLUSTER MEET ip-of:<extra> port-of:<extra>",
    "<extra> CLUSTER MEET ip-of:<master> port-of:<master>",
    "<master> CLUSTER MEET ip-of:<other> port-of:<other>",
    "<other> CLUSTER FORGET id-of:<replica>",
    "<master> CLUSTER BUMPEPOCH",
    "<extra> CLUSTER SET-CONFIG-EPOCH 20",
    "<extra> CLUSTER ADDSLOTS <slot>",
    "<extra> CLUSTER ADDSLOTSRANGE <slot> <slot>",
    "<master> CLUSTER DELSLOTS <slot>",
    "<master> CLUSTER DELSLOTSRANGE <slot> <slot>",
    "<master> CLUSTER FLUSHSLOTS",
    "<master> CLUSTER SETSLOT <slot> MIGRATING id-of:<other>",
    "<other> CLUSTER SETSLOT <slot> IMPORTING id-of:<master>",
    "<other> CLUSTER SETSLOT <slot> NODE id-of:<other>",
    "<master> CLUSTER SETSLOT <slot> NODE id-of:<other>",
    "<master> CLUSTER SETSLOT <slot> STABLE",
    "<master> CLUSTER MIGRATESLOTS SLOTSRANGE <slot> <last> NODE id-of:<other>",
    "<master> CLUSTER CANCELSLOTMIGRATIONS",
    "<other> CLUSTER MIGRATION IMPORT <slot> <last>",
    "<other> CLUSTER MIGRATION CANCEL ALL",
    "<master> CLUSTER FLUSHSLOT <slot>",
    "<master> CLUSTER SAVECONFIG",
    "<master> CLUSTER SHARDS",
    "<master> CONFIG SET <setting>",
    "<replica> CONFIG SET <setting>",
    "all CONFIG SET <setting>",
    "<master> CONFIG REWRITE",
    "<master> CONFIG RESETSTAT",
    "<master> SAVE",
    "<master> BGSAVE",
    "<master> BGREWRITEAOF",
    "<master> FLUSHALL",
    "<master> FLUSHDB ASYNC",
    "<master> SCRIPT FLUSH",
    "<master> PUBLISH news hello",
    "<master> CLIENT PAUSE 1500 WRITE",
    "<master> CLIENT PAUSE 500 ALL",
    "<master> CLIENT UNPAUSE",
    "<master> CLIENT KILL TYPE normal",
    "<master> CLIENT KILL TYPE replica",
    "<replica> CLIENT KILL TYPE master",
    "<master> DEBUG SLEEP 2",
    "<master> SHUTDOWN",
    "<master> SHUTDOWN NOSAVE NOW",
    "<replica> SHUTDOWN SAVE",
];

/// Lines of redis-cli.
pub(super) const CLI: &[&str] = &[
    "--cluster check <master>:6379",
    "--cluster info <master>:6379",
    "--cluster fix <master>:6379 --cluster-yes",
    "--cluster fix <master>:6379 --cluster-search-multiple-owners --cluster-fix-with-unreachable-masters",
    "--cluster reshard <master>:6379 --cluster-from {id-of:<master>} --cluster-to {id-of:<other>} \
     --cluster-slots 12 --cluster-yes",
    "--cluster rebalance <master>:6379 --cluster-weight {id-of:<master>}=1.004 --cluster-threshold 0.01",
    "--cluster rebalance <master>:6379 --cluster-weight {id-of:<master>}=1.004 --cluster-threshold 0.01 \
     --cluster-use-atomic-slot-migration",
    "--cluster add-node <extra>:6379 <master>:6379",
    "--cluster add-node <extra>:6379 <master>:6379 --cluster-slave --cluster-master-id {id-of:<master>}",
    "--cluster del-node <master>:6379 {id-of:<replica>}",
    "--cluster call <master>:6379 CONFIG SET <setting>",
    "--cluster set-timeout <master>:6379 6000",
    "--cluster set-timeout <master>:6379 700",
    "-c -h <master> SET user42 1",
];

/// Procedures of several commands.
pub(super) const SCRIPTS: &[&str] = &[
    "from=$(redis-cli -h <master> cluster myid); to=$(redis-cli -h <other> cluster myid)
     redis-cli -h <other> cluster setslot <slot> importing $from
     redis-cli -h <master> cluster setslot <slot> migrating $to
     for key in $(redis-cli -h <master> cluster getkeysinslot <slot> 100); do
       redis-cli -h <master> migrate <other> 6379 $key 0 1000
     done
     for node in <other> <master>; do redis-cli -h $node cluster setslot <slot> node $to; done",
    "redis-cli -h <replica> cluster failover; sleep 3; redis-cli -h <master> cluster failover",
    "redis-cli -h <master> config set <setting>; redis-cli -h <master> config rewrite",
    "redis-cli -h <master> config set appendonly no; sleep 1; redis-cli -h <master> config set appendonly yes",
];

/// The values for the placeholders of a template.
pub(super) struct Cast {
    pub(super) master: String,
    pub(super) other: String,
    pub(super) replica: String,
    pub(super) extra: String,
    pub(super) slot: usize,
    /// The name and the value, quoted as for a shell.
    pub(super) setting: String,
}

impl Cast {
    /// Mostly nodes that had these roles at the start; now and then any node, as an operator errs.
    fn draw(layout: &Layout, random: &mut Random) -> Cast {
        let count = layout.masters.len();
        let index = random.between(0, count as u64 - 1) as usize;
        let mut cast = |node: Option<&String>| match node {
            Some(node) if random.percent(85) => node.clone(),
            _ => layout.node(random),
        };
        let master = cast(layout.masters.get(index));
        let other = cast(layout.masters.get((index + 1) % count));
        let replica = cast(layout.replicas.get(index));
        let extra = cast(layout.extra.first());
        let (name, value) = settings::draw_one(random);
        let slot = layout.first_slot(index) + 2;
        Cast { master, other, replica, extra, slot, setting: format!("{name} '{value}'") }
    }

    pub(super) fn fill(&self, template: &str) -> String {
        template
            .replace("<master>", &self.master)
            .replace("<other>", &self.other)
            .replace("<replica>", &self.replica)
            .replace("<extra>", &self.extra)
            .replace("<slot>", &self.slot.to_string())
            .replace("<last>", &(self.slot + 1_500).to_string())
            .replace("<setting>", &self.setting)
    }
}

/// One of these templates, filled.
pub(super) fn draw(templates: &[&str], layout: &Layout, random: &mut Random) -> String {
    Cast::draw(layout, random).fill(random.pick(templates))
}

/// A filled raw command. Failovers and CONFIG SET are more frequent, because they meet most other faults.
pub(super) fn draw_raw(layout: &Layout, random: &mut Random) -> String {
    let word = random.pick(&["FAILOVER", "CONFIG SET", "", "", "", ""]);
    let templates: Vec<&str> = RAW.iter().copied().filter(|template| template.contains(word)).collect();
    draw(&templates, layout, random)
}

/// The value of the key `command` for a filled raw command.
pub(super) fn command(line: &str) -> Value {
    let mut parts = line.split('\'');
    let mut words: Vec<&str> = parts.next().unwrap_or_default().split_whitespace().collect();
    words.extend(parts.next());
    json!({ "node": words[0], "argv": words[1..] })
}
