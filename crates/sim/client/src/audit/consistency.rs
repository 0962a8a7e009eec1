//! Whether the nodes of a settled cluster work, and agree on slots, shards and data.

use std::collections::BTreeMap;

use rcsim_observe::audit::{AuditCheck, Flaw};
use rcsim_protocol::phrases::counted;
use rcsim_protocol::{Reply, SharedSort, Slot};

use super::AuditedNode;
use super::node::{fields, first_difference, items, with_key};
use super::tables::{Row, Tables};
use crate::program::Shell;

/// The entries of CLUSTER SLOTS, by their first slot.
type Ranges = BTreeMap<Option<Slot>, String>;

/// Only with `names_keys` does it search for a key that differs, which reads all keys.
pub(super) async fn check(shell: &Shell, tables: &Tables<'_>, names_keys: bool) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    let mut first = None;
    for own in Vec::from_iter(tables.own_rows()) {
        let node = own.viewer;
        check_process(shell, node, &mut flaws).await;
        let ranges = read_ranges(&node.ask(shell, "CLUSTER SLOTS").await);
        match &first {
            None => first = Some((node, ranges)),
            Some((first, expected)) => {
                flaws.extend(compare_ranges([(node, &ranges), (first, expected)], tables))
            }
        }
        flaws.extend(check_shards(node, &node.ask(shell, "CLUSTER SHARDS").await, tables));
        let digest = node.ask(shell, "DEBUG DIGEST").await;
        if digest.is_error() {
            flaws.push(node.flaw(AuditCheck::CommandFailed, &format!("replies {digest} to DEBUG DIGEST")));
        } else if let Some(master) = find_master(own, &node.ask(shell, "ROLE").await, tables) {
            flaws.extend(compare_replica(shell, node, &digest, master, names_keys).await);
        }
    }
    flaws
}

async fn check_process(shell: &Shell, node: &AuditedNode, flaws: &mut Vec<Flaw>) {
    let info = node.read_info(shell).await;
    if let Some(line) = info.pending_work() {
        flaws.push(node.flaw(AuditCheck::StuckPersistence, &format!("still has {line}")));
    }
    let pong = node.ask(shell, "PING").await;
    if pong != Reply::simple("PONG") {
        flaws.push(node.flaw(AuditCheck::CommandFailed, &format!("replies {pong} to PING")));
    }
    let wants_aof = node.read_settings(shell, "appendonly").await.values().any(|value| value == "yes");
    if info.field("aof_enabled") != if wants_aof { "1" } else { "0" } {
        flaws.push(node.flaw(AuditCheck::WrongAofState, "has an AOF state that does not follow appendonly"));
    }
}

fn read_ranges(reply: &Reply) -> Ranges {
    let mut ranges = Ranges::new();
    for range in items(reply) {
        let mut parts = Vec::from_iter(items(range).iter().map(Reply::to_string));
        // The replicas follow the two bounds and the master, in any order.
        parts.get_mut(3..).unwrap_or_default().shared_sort();
        let start = parts.first().and_then(|start| Slot::new(start.parse().ok()?));
        ranges.entry(start).or_default().push_str(&parts.join(" "));
    }
    ranges
}

fn compare_ranges(sides: [(&AuditedNode, &Ranges); 2], tables: &Tables<'_>) -> Option<Flaw> {
    let start = first_difference(sides[0].1, sides[1].1)?;
    let [one, other] = sides.map(|(node, ranges)| {
        format!(
            "{} lists {}",
            node.name,
            ranges.get(start).map_or("nothing".to_owned(), |it| tables.with_names(it))
        )
    });
    let places = sides.map(|(node, _)| node.place).into();
    let mut flaw =
        Flaw::new(AuditCheck::SlotsDiffer, places, format!("in CLUSTER SLOTS, {one}, and {other}"));
    flaw.slot = *start;
    Some(flaw)
}

fn check_shards(node: &AuditedNode, reply: &Reply, tables: &Tables<'_>) -> Option<Flaw> {
    let shards = items(reply).iter().filter(|shard| fields(shard).contains_key("slots")).count();
    let masters = tables.own_rows().filter(|own| own.is_master()).count();
    // After a failover, two masters without slots can share a shard.
    let owners = tables.own_rows().filter(|own| !own.listed.slots.is_empty()).count();
    let check = match shards.saturating_sub(masters) {
        0 => (shards < owners).then_some(AuditCheck::MissingShards)?,
        surplus => AuditCheck::SurplusShards(surplus),
    };
    Some(node.flaw(check, &format!("lists {} for {}", counted(shards, "shard"), counted(masters, "master"))))
}

/// The node that ROLE names, which need not be the table's master. The table helps if the address is a translated one.
fn find_master<'a>(own: &Row<'_>, role: &Reply, tables: &Tables<'a>) -> Option<&'a AuditedNode> {
    let [role, host, port] = items(role).first_chunk()?.each_ref().map(Reply::to_string);
    if role != "slave" {
        return None;
    }
    let is_named = |row: &&Row<'_>| {
        host.parse() == Ok(row.viewer.address.ip()) && port.parse() == Ok(row.viewer.address.port())
    };
    let listed = || tables.own_rows().find(|row| Some(row.listed.id) == own.listed.master);
    Some(tables.own_rows().find(is_named).or_else(listed)?.viewer)
}

async fn compare_replica(
    shell: &Shell,
    replica: &AuditedNode,
    digest: &Reply,
    master: &AuditedNode,
    names_keys: bool,
) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    let flaw = |check, what: &str| {
        let text = format!("{} has {what} than its master {}", replica.name, master.name);
        Flaw::new(check, vec![replica.place, master.place], text)
    };
    if *digest != master.ask(shell, "DEBUG DIGEST").await {
        let flaw = flaw(AuditCheck::KeysDiffer, "other keys");
        flaws.push(match names_keys {
            true => with_key(flaw, &master.read_values(shell).await, &replica.read_values(shell).await),
            false => flaw,
        });
    }
    if let Some(name) =
        first_difference(&master.read_libraries(shell).await, &replica.read_libraries(shell).await)
    {
        flaws.push(flaw(AuditCheck::FunctionsDiffer, &format!("other functions in the library {name:?}")));
    }
    if replica.read_info(shell).await.field("master_replid")
        != master.read_info(shell).await.field("master_replid")
    {
        flaws.push(flaw(AuditCheck::ReplicationIdsDiffer, "another replication ID"));
    }
    flaws
}
