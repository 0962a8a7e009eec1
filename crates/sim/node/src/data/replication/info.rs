//! INFO replication and ROLE, in every state of a sync.
//!
//! Rules: CM-27, CM-28, RP-15, DV-119; compared with a running pair of 7.0.15. As in Redis, a restarted replica that does not
//! replicate yet reports itself as a master.

use std::net::SocketAddr;

use rcsim_protocol::{Change, Offset, ReplicationId, Reply, Settings};

use super::{AttachedReplica, MasterLink, Replication};
use crate::context::Clock;
use crate::data::Data;

impl Data {
    /// Formats the replication section of INFO (CM-27).
    pub(crate) fn format_replication_section(&self, clock: Clock) -> String {
        let role = match self.replication.link.address() {
            Some(master) => self.format_master_link_lines(master, clock),
            None => "role:master\r\n".to_owned(),
        };
        role + &self.format_connected_replica_lines(clock)
            + &self.replication.format_offset_and_backlog_lines(&self.settings)
    }

    fn format_master_link_lines(&self, master: SocketAddr, clock: Clock) -> String {
        let replication = &self.replication;
        let now_s = clock.cached_s();
        let up = replication.link.is_up();
        let (status, last_io) = if up { ("up", now_s - replication.last_io_s) } else { ("down", -1) };
        let offset = self.replica_offset();
        let down_for = if replication.down_since_s == 0 { -1 } else { now_s - replication.down_since_s };
        let down_line =
            if up { String::new() } else { format!("master_link_down_since_seconds:{down_for}\r\n") };
        format!(
            "role:slave\r\nmaster_host:{}\r\nmaster_port:{}\r\nmaster_link_status:{status}\r\n\
             master_last_io_seconds_ago:{last_io}\r\nmaster_sync_in_progress:{}\r\n\
             slave_read_repl_offset:{offset}\r\nslave_repl_offset:{offset}\r\n{}{}{down_line}{}\
             slave_priority:{}\r\nslave_read_only:{}\r\nreplica_announced:{}\r\n",
            master.ip(),
            master.port(),
            u8::from(replication.link.is_in_transfer()),
            self.format_sync_buffer_lines(),
            self.replication.format_sync_progress_lines(clock),
            self.format_link_time_lines(clock),
            self.settings.replica_priority,
            u8::from(self.settings.replica_read_only),
            u8::from(self.settings.replica_announced),
        )
    }

    /// Formats the lines of later versions about the full sync buffer and the connection attempts. The buffer is empty,
    /// because a simulated full sync uses one connection (DV-29).
    fn format_sync_buffer_lines(&self) -> String {
        let statistics = &self.replication.link_statistics;
        if self.behaviour.has(Change::InfoShowsDualChannel) {
            "replicas_repl_buffer_size:0\r\nreplicas_repl_buffer_peak:0\r\n".to_owned()
        } else if self.behaviour.has(Change::InfoCountsSyncAttempts) {
            format!(
                "replica_full_sync_buffer_size:0\r\nreplica_full_sync_buffer_peak:0\r\n\
                 master_current_sync_attempts:{}\r\nmaster_total_sync_attempts:{}\r\n",
                statistics.current_attempts, statistics.total_attempts,
            )
        } else {
            String::new()
        }
    }

    /// Formats the lines of later versions about the times with and without a replication link.
    fn format_link_time_lines(&self, clock: Clock) -> String {
        if !self.behaviour.has(Change::InfoCountsSyncAttempts) {
            return String::new();
        }
        let statistics = &self.replication.link_statistics;
        let now_s = clock.cached_s();
        let down = format!("total_disconnect_time_sec:{}\r\n", statistics.total_down_s(now_s));
        if !self.replication.link.is_up() {
            return down;
        }
        let up_for = now_s - statistics.up_since_s;
        format!("master_link_up_since_seconds:{up_for}\r\nmaster_client_io_thread:0\r\n{down}")
    }

    /// Formats the INFO lines of the connected replicas. A client that has sent only REPLCONF does not count yet.
    fn format_connected_replica_lines(&self, clock: Clock) -> String {
        let replicas = self.replication.replicas.values();
        let attached: Vec<(&AttachedReplica, &str)> =
            replicas.filter_map(|replica| Some((replica, replica.state_name()?))).collect();
        let mut lines = format!("connected_slaves:{}\r\n", attached.len());
        if self.settings.min_replicas_to_write > 0 && self.settings.min_replicas_max_lag > 0 {
            lines += &format!("min_slaves_good_slaves:{}\r\n", self.replication.good_replicas);
        }
        let has_dual_channel = self.behaviour.has(Change::InfoShowsDualChannel);
        let last_field = match (has_dual_channel, self.behaviour.has(Change::InfoCountsSyncAttempts)) {
            (true, _) => ",type=replica",
            (false, true) => ",io-thread=0",
            (false, false) => "",
        };
        for (index, (replica, state)) in attached.into_iter().enumerate() {
            let lag = if replica.is_online() { clock.cached_s() - replica.ack_s } else { 0 };
            let ip = &replica.ip;
            let port = replica.port;
            let offset = replica.ack;
            lines += &format!(
                "slave{index}:ip={ip},port={port},state={state},offset={offset},lag={lag}{last_field}\r\n"
            );
        }
        if has_dual_channel {
            lines += "replicas_waiting_psync:0\r\n";
        }
        lines
    }
}

impl Replication {
    /// Builds the reply to ROLE (CM-28).
    pub(crate) fn role(&self) -> Reply {
        let link = self.link;
        if let Some(master) = link.address() {
            return Reply::Array(vec![
                Reply::bulk("slave"),
                Reply::bulk(master.ip().to_string()),
                Reply::Integer(master.port().into()),
                Reply::bulk(link.name()),
                Reply::Integer(self.applied_offset().0),
            ]);
        }
        let online = self.replicas.values().filter(|replica| replica.is_online());
        let shown = |replica: &AttachedReplica| {
            let words = [replica.ip.clone(), replica.port.to_string(), replica.ack.to_string()];
            Reply::Array(words.into_iter().map(Reply::bulk).collect())
        };
        let replicas = online.map(shown).collect();
        let offset = Reply::Integer(self.offset.0);
        Reply::Array(vec![Reply::bulk("master"), offset, Reply::Array(replicas)])
    }

    /// Formats the `master_sync_*` lines of INFO. The total size is -1 until the first byte arrives, and 0 in a
    /// diskless sync, where it is unknown.
    fn format_sync_progress_lines(&self, clock: Clock) -> String {
        let MasterLink::Handshake(_, _, since) = self.link else { return String::new() };
        let Some(incoming) = &self.incoming else { return String::new() };
        let read = incoming.received as i64;
        let total = match incoming.length {
            Some(length) => length as i64,
            None if read > 0 => 0,
            None => -1,
        };
        let percent = match total {
            -1 => "-0.00".to_owned(),
            0 => "0.00".to_owned(),
            _ => {
                let hundredths = read * 10_000 / total;
                format!("{}.{:02}", hundredths / 100, hundredths % 100)
            }
        };
        format!(
            "master_sync_total_bytes:{total}\r\nmaster_sync_read_bytes:{read}\r\n\
             master_sync_left_bytes:{}\r\nmaster_sync_perc:{percent}\r\n\
             master_sync_last_io_seconds_ago:{}\r\n",
            total - read,
            clock.cached_s() - since,
        )
    }

    fn format_offset_and_backlog_lines(&self, settings: &Settings) -> String {
        let (previous, end) = self.previous.unwrap_or((ReplicationId::NONE, Offset(-1)));
        let backlog = self.backlog.as_ref();
        format!(
            "master_failover_state:no-failover\r\nmaster_replid:{}\r\nmaster_replid2:{previous}\r\n\
             master_repl_offset:{}\r\nsecond_repl_offset:{end}\r\nrepl_backlog_active:{}\r\n\
             repl_backlog_size:{}\r\nrepl_backlog_first_byte_offset:{}\r\nrepl_backlog_histlen:{}\r\n",
            self.id,
            self.offset,
            u8::from(backlog.is_some()),
            settings.repl_backlog_size,
            backlog.map_or(0, |backlog| backlog.first_byte_offset()),
            backlog.map_or(0, |backlog| backlog.len()),
        )
    }
}
