//! The commands that a server without cluster mode answers differently, or that rcsim does not simulate for it.
//!
//! Rules: CM-41, DV-136.

use rcsim_protocol::{Change, Command, Reply, Version};

use crate::command_table::Declaration;
use crate::text::arguments::not_simulated;

/// The reply of a standalone server; `None` if the command's usual handler runs.
#[cold]
pub(super) fn reply_instead(declaration: &Declaration, command: &Command, version: Version) -> Option<Reply> {
    let no_cluster = || Some(Reply::err("This instance has cluster support disabled"));
    match declaration.name {
        "cluster|keyslot" if version.has(Change::KeyslotNeedsNoCluster) => None,
        "readonly" | "readwrite" if version.has(Change::ReadonlyNeedsNoCluster) => None,
        "asking" | "readonly" | "readwrite" | "clusterscan" | "trimslots" => no_cluster(),
        name if name.starts_with("cluster|") => no_cluster(),
        "replicaof" | "slaveof" if command.is(1, "no") && command.is(2, "one") => Some(Reply::ok()),
        "replicaof" | "slaveof" | "failover" | "swapdb" => {
            Some(not_simulated(declaration.name.to_uppercase()))
        }
        _ => None,
    }
}
