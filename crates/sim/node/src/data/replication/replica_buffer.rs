//! The writes that a replica buffers during a full sync, and that therefore do not fill its master's output buffer.
//!
//! Rules: DV-29. Real servers send them over a second connection. Here they stay with the master until the snapshot is
//! loaded, but do not count towards its limits. A replica tells the size of its buffer as a capability, which a real
//! master ignores.

use rcsim_protocol::{Behaviour, Change, Command, Settings};

/// The capability with which a replica offers its buffer, if it has one.
pub(super) fn buffer_offer(settings: &Settings, behaviour: Behaviour) -> Option<String> {
    let limits = [settings.replica_full_sync_buffer_limit, settings.client_output_buffer_limit.replica.hard];
    let bytes = limits.into_iter().find(|limit| *limit > 0).unwrap_or(u64::MAX);
    Some(format!("{}{bytes}", capability(settings, behaviour)?))
}

/// The size of the buffer that the REPLCONF option at `index` offers, in bytes, if this master can use it.
pub(super) fn offered_buffer(
    command: &Command,
    index: usize,
    settings: &Settings,
    behaviour: Behaviour,
) -> Option<u64> {
    if !command.is(index, "capa") || !settings.repl_diskless_sync {
        return None;
    }
    let offer = std::str::from_utf8(command.word(index + 1)?).ok()?;
    offer.strip_prefix(capability(settings, behaviour)?)?.parse().ok()
}

/// The two families do not understand each other.
fn capability(settings: &Settings, behaviour: Behaviour) -> Option<&'static str> {
    if behaviour.has(Change::RdbChannel) && settings.repl_rdb_channel {
        Some("rcsim-rdb-channel:")
    } else if behaviour.has(Change::DualChannel) && settings.dual_channel_replication_enabled {
        Some("rcsim-dual-channel:")
    } else {
        None
    }
}
