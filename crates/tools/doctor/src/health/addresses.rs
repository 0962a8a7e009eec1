//! Addresses that a single node may have wrong: a lost one in its table, or an old one of its master.
//!
//! Rules: DV-13, DV-45.

use std::net::IpAddr;

use rcsim_protocol::{Change, NodeFlags};

use super::Fault;
use crate::advice::{Instruction, Purpose};
use crate::cluster_state::{ClusterState, Status};
use crate::commands::Commands;

/// The masters that have no address in the only table. Each node sets `noaddr` by itself, so the others may reach them.
pub(crate) fn lost_in_one_view(state: &ClusterState) -> Vec<usize> {
    if state.views.len() > 1 || state.select(|node| node.runs() && node.view.is_none()).is_empty() {
        return Vec::new();
    }
    let is_lost = |master: &usize| {
        state.nodes[*master].status == Status::Replaced && state.is_flagged(*master, NodeFlags::NOADDR)
    };
    state.missing_masters().into_iter().filter(is_lost).collect()
}

pub(super) fn unconfirmed_losses(state: &ClusterState) -> Vec<Fault> {
    let commands = Commands(state);
    let of_master = |master: usize| {
        let name = state.name(master);
        let id = state.nodes[master].id;
        let viewer = state.select(|node| node.view.is_some()).pop().or(state.entry_node())?;
        let mut others = state.running_replicas(master).into_iter().chain(state.select(|node| node.runs()));
        let second = others.find(|node| *node != viewer)?;
        let ask = format!(
            "Ask a second node for the address of {name}. If it has none either, look for the server on its host or pod."
        );
        let meet = format!(
            "If {name} runs, has its keys, and answers CLUSTER MYID with this ID, tell {} its address, and run doctor \
             again. Add the bus port unless it is the port plus 10000. Do not promote a replica or forget {name} then: \
             the repairs below assume that it does not run.",
            state.name(viewer)
        );
        Some(Fault {
            text: format!(
                "only one node's table shows that {name} has no address: the other nodes may still reach it"
            ),
            remedy: vec![
                Instruction::with_command(ask, commands.at(second, &format!("CLUSTER NODES | grep '^{id}'"))),
                Instruction::with_command(
                    meet,
                    commands.at(viewer, &format!("CLUSTER MEET IP-OF-{name} PORT-OF-{name}")),
                ),
            ],
        })
    };
    lost_in_one_view(state).into_iter().filter_map(of_master).collect()
}

/// The fault of a replica that dials another address than the one at which it hears its master on the cluster bus.
pub(super) fn stale_master_address(state: &ClusterState, replica: usize) -> Option<Fault> {
    let view = state.view_of(replica)?;
    let id = state.nodes[replica].master?;
    let line = view.node(id).filter(|line| view.hears(line) && line.master.is_none())?;
    let ip = view.info.field("master_host")?.parse::<IpAddr>().ok()?;
    let port = view.info.number("master_port")?;
    let listed_ip = line.ip.parse::<IpAddr>().ok()?;
    let is_up = view.info.is_link_up?;
    let is_same_ip = ip.to_canonical() == listed_ip.to_canonical();
    // A table shows only one of the plain port and the TLS port.
    if is_same_ip && (is_up || port == u64::from(line.port)) {
        return None;
    }
    let name = state.name(replica);
    let master = state.name_of(id);
    let commands = Commands(state);
    let result = match (is_up, is_same_ip) {
        (true, _) => {
            format!("Its link is up, so it copies another server, unless {master} has both addresses")
        }
        (false, true) => format!(
            "Its link is down. If {master} has both ports, one for TLS, the log of {name} has the cause"
        ),
        (false, false) => "Its link is down, so it gets no writes".to_owned(),
    };
    let check = format!(
        "Check that {master} has its keys, then make {name} dial the address in its table. It may replace its own keys \
         with those of {master}. Do not promote {name} or restart {master} until they have synced."
    );
    let redial = match view.info.version.is_some_and(|version| version.has(Change::SameMasterIsKept)) {
        true => Instruction::sentence(format!(
            "Restart {name}: this release ignores CLUSTER REPLICATE for the same master."
        )),
        false => Instruction {
            purpose: Purpose::Step,
            text: format!("Assign the master again. If the address stays the same, restart {name}."),
            commands: vec![
                commands.at(replica, &format!("CLUSTER REPLICATE {id}")),
                commands.at(replica, "INFO replication | grep master_"),
            ],
        },
    };
    Some(Fault {
        text: format!(
            "{name} dials {ip}:{port} for replication, but its node table has its master {master} at {listed_ip}:{}. {result}",
            line.port
        ),
        remedy: vec![
            Instruction::with_command(check, commands.at(state.index_of(id)?, "INFO keyspace")),
            redial,
        ],
    })
}
