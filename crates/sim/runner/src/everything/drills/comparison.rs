//! The entries that compare a settled cluster with the model.

use super::model::{EMPTY_SLOT, Model, Shard, counter};
use super::steps::{
    PORT, REPLY_MS, demand, demand_error, demand_in_any_form, demand_of_all, demand_output,
    demand_redirection,
};
use crate::everything::actions::{contains, equals, owns, within};
use crate::everything::script::Script;

/// Compares roles, slot owners and keys.
pub(super) fn compare(script: &mut Script<'_, '_>, model: &Model) {
    let busy_slots = [0, 1].map(|slot| (script.setup.busy.number(slot), model.slots[slot].shard));
    let owners = busy_slots
        .into_iter()
        .chain([(EMPTY_SLOT.0, model.empty_slot_shard)])
        .map(|(slot, shard)| owns(&model.shards[shard].master, slot));
    script.check(model.shards.iter().flat_map(Shard::roles).chain(owners).collect());
    for (index, shard) in model.shards.iter().enumerate() {
        demand_of_all(script, &shard.nodes(), "DBSIZE", equals(model.key_count(index)));
    }
    let slot = script.dice.pick(&[0, 1]);
    let number = script.setup.busy.number(slot);
    let expected = &model.slots[slot];
    let line = format!("CLUSTER COUNTKEYSINSLOT {number}");
    demand_of_all(script, &model.shards[expected.shard].nodes(), &line, equals(expected.key_count()));
    let key = counter(script, slot);
    let [least, most] = expected.ttl_bounds_s(script);
    demand(script, model.owner(slot), &format!("TTL {key}"), within(least, Some(most)));
    let command = script.dice.pick(&["GET", "INCR"]);
    let node = script.dice.pick(&model.nodes_except(model.owner(slot)));
    demand_error(script, &node, &format!("{command} {key}"), &format!("MOVED {number} "));
    for replica in &model.busy_shard().replicas {
        compare_replica(script, model, replica, "GET", 0);
    }
    if script.dice.one_in(3) {
        demand_redirection(script, &node, &key, &format!("MOVED {number}"), (model.owner(slot), PORT));
    } else if let Some((_, replica)) = model.draw_replica(script) {
        compare_replica(script, model, &replica, command, slot);
    }
}

/// A replica serves a READONLY client the keys of its own master, and nothing else (RD-10).
fn compare_replica(script: &mut Script<'_, '_>, model: &Model, replica: &str, command: &str, slot: usize) {
    let has_slot = model.shards[model.slots[slot].shard].replicas.iter().any(|node| node == replica);
    let reply = match has_slot && command == "GET" {
        true => model.slots[slot].count.to_string(),
        false => format!("MOVED {} ", script.setup.busy.number(slot)),
    };
    demand_in_any_form(script, replica, &["READONLY"], [command, &counter(script, slot)], &reply);
}

/// After a heartbeat round, all nodes must have the same table: addresses, flags, masters, epochs, links and slots.
pub(super) fn compare_views(script: &mut Script<'_, '_>, model: &Model) {
    let nodes = model.nodes();
    script.wait(script.setup.heartbeat_round_ms());
    let sizes = format!("cluster_known_nodes:{}\r\ncluster_size:{}\r\n", nodes.len(), script.setup.masters);
    demand_of_all(script, &nodes, "CLUSTER INFO", contains(&sizes));
    let shard = model.draw_shard(script);
    let observer = script.dice.pick(&nodes);
    let Shard { master, replicas } = &model.shards[shard];
    let command = format!(
        "{}; echo $(redis-cli -h {observer} CLUSTER REPLICAS $(redis-cli -h {master} CLUSTER MYID) | grep -c slave) \
         replicas of {master}",
        print_disagreement(&nodes)
    );
    demand_output(script, &command, &format!("{} nodes\n{} replicas of ", nodes.len(), replicas.len()));
    script.wait(REPLY_MS * (nodes.len() as u64 + 2));
}

/// Shell commands that print the number of nodes in the tables of these nodes. If the tables disagree about a node, they
/// also print each version of its line, with a node that has it.
fn print_disagreement(nodes: &[String]) -> String {
    // The fields are the observer, then those of CLUSTER NODES; 6 and 7 are times. A node does not notice that its own
    // address has changed (HS-10), so its own line is compared without the address.
    format!(
        "tables=$(for node in {}; do redis-cli -h $node CLUSTER NODES | grep . | sed \"s/^/$node /\"; done); \
         echo $(echo \"$tables\" | cut -d ' ' -f 2 | sort -u | wc -l) nodes; \
         id=$( (echo \"$tables\" | cut -d ' ' -f 2,4,5,8- | sed s/myself,// | sort -u | cut -d ' ' -f 1 | uniq -d; \
         echo \"$tables\" | grep -v myself | cut -d ' ' -f 2,3 | sort -u | cut -d ' ' -f 1 | uniq -d) | head -n 1); \
         test -z \"$id\" || echo \"$tables\" | grep \"^[^ ]* $id \" | cut -d ' ' -f 1,3-5,8- | sort -u -k 2 | \
         sed 's/ / lists: /'",
        nodes.join(" ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;

    /// What is printed right after n3 has got a command.
    fn printed_after(argv: &[&str]) -> String {
        let script = print_disagreement(&["n1", "n2", "n3"].map(str::to_owned));
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "replicas": 0 }}, "until": "2s", "timeline": [
                {{ "at": "1s", "command": {{ "node": "n3", "argv": {argv:?} }} }},
                {{ "at": "1001ms", "sh": {script:?} }}] }}"#
        );
        let scenario = rcsim_scenario::parse(&text, "x.json", &crate::vocabulary()).expect("it is valid");
        crate::run(&scenario, &Options::seeded(1)).programs[0].standard_output()
    }

    #[test]
    fn tables_that_disagree_are_printed_with_the_nodes_that_have_them() {
        assert_eq!(printed_after(&["PING"]), "3 nodes\n");
        let printed = printed_after(&["CLUSTER", "DELSLOTS", "0"]);
        assert!(printed.contains("n3 lists: 10.0.0.1:6379@16379 master - 1 connected 1-5460\n"), "{printed}");
        assert!(printed.contains("n2 lists: 10.0.0.1:6379@16379 master - 1 connected 0-5460\n"), "{printed}");
    }
}
