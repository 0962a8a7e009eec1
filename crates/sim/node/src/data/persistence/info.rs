//! The persistence section of INFO.
//!
//! Rules: CM-27, AO-11, RB-1. Fields about real memory, such as the copy-on-write size, are 0.

use std::fmt::Write;

use crate::context::Clock;
use crate::data::Data;
use crate::data::persistence::Persistence;

/// Builds the `field:value` lines of an INFO section.
struct InfoLines(String);

impl InfoLines {
    fn add_field(&mut self, field: &str, value: impl std::fmt::Display) {
        write!(self.0, "{field}:{value}\r\n").expect("a string takes all");
    }

    fn add_status_field(&mut self, field: &str, ok: bool) {
        self.add_field(field, if ok { "ok" } else { "err" });
    }
}

impl Data {
    pub(crate) fn format_persistence_section(&self, clock: Clock) -> String {
        let mut lines = InfoLines(String::new());
        let serves = self.replication.serves_while_loading();
        lines.add_field("loading", u8::from(self.is_loading() && !serves));
        lines.add_field("async_loading", u8::from(serves));
        lines.add_field("current_cow_peak", 0);
        lines.add_field("current_cow_size", 0);
        lines.add_field("current_cow_size_age", 0);
        lines.add_field("current_fork_perc", "0.00");
        lines.add_field("current_save_keys_processed", 0);
        lines.add_field("current_save_keys_total", 0);
        self.add_rdb_lines(&mut lines, clock);
        self.persistence.add_aof_lines(&mut lines, clock);
        if self.persistence.log.is_open() {
            self.persistence.add_aof_size_lines(&mut lines);
        }
        if let Some(loading) = &self.persistence.loading {
            lines.add_field("loading_start_time", loading.since_s);
            lines.add_field("loading_total_bytes", loading.bytes);
            lines.add_field("loading_rdb_used_mem", 0);
            lines.add_field("loading_loaded_bytes", 0);
            lines.add_field("loading_loaded_perc", "0.00");
            lines.add_field("loading_eta_seconds", 1);
        }
        lines.0
    }

    fn add_rdb_lines(&self, lines: &mut InfoLines, clock: Clock) {
        let snapshots = &self.persistence.snapshots;
        let now_s = clock.now_s();
        let child = snapshots.child.as_ref();
        lines.add_field("rdb_changes_since_last_save", self.unsaved_changes());
        let saves = child.is_some() || self.replication.has_full_sync_child();
        lines.add_field("rdb_bgsave_in_progress", u8::from(saves));
        lines.add_field("rdb_last_save_time", snapshots.saved_s);
        lines.add_status_field("rdb_last_bgsave_status", !snapshots.has_failed);
        lines.add_field("rdb_last_bgsave_time_sec", snapshots.took_s.unwrap_or(-1));
        lines.add_field("rdb_current_bgsave_time_sec", child.map_or(-1, |child| now_s - child.since_s));
        lines.add_field("rdb_saves", snapshots.begun);
        lines.add_field("rdb_last_cow_size", 0);
        lines.add_field("rdb_last_load_keys_expired", snapshots.loaded.1);
        lines.add_field("rdb_last_load_keys_loaded", snapshots.loaded.0);
    }
}

impl Persistence {
    fn add_aof_lines(&self, lines: &mut InfoLines, clock: Clock) {
        let log = &self.log;
        lines.add_field("aof_enabled", u8::from(log.is_open()));
        lines.add_field("aof_rewrite_in_progress", u8::from(self.child.is_some()));
        lines.add_field("aof_rewrite_scheduled", u8::from(self.rewrite_scheduled));
        let now_s = clock.now_s();
        let running = if self.child.is_some() { log.rewrites.since_s } else { None };
        lines.add_field("aof_last_rewrite_time_sec", log.rewrites.took_s.unwrap_or(-1));
        lines.add_field("aof_current_rewrite_time_sec", running.map_or(-1, |since| now_s - since));
        lines.add_status_field("aof_last_bgrewrite_status", log.rewrites.failures == 0);
        lines.add_field("aof_rewrites", log.rewrites.begun);
        lines.add_field("aof_rewrites_consecutive_failures", log.rewrites.failures);
        lines.add_status_field("aof_last_write_status", log.error().is_none());
        lines.add_field("aof_last_cow_size", 0);
        lines.add_field("module_fork_in_progress", 0);
        lines.add_field("module_fork_last_cow_size", 0);
    }

    fn add_aof_size_lines(&self, lines: &mut InfoLines) {
        let log = &self.log;
        lines.add_field("aof_current_size", log.current_size);
        lines.add_field("aof_base_size", log.base_size);
        lines.add_field("aof_pending_rewrite", 0);
        lines.add_field("aof_buffer_length", log.buffer.len());
        lines.add_field("aof_pending_bio_fsync", u8::from(log.fsync_runs));
        lines.add_field("aof_delayed_fsync", log.delayed_fsyncs);
    }
}
