//! The server cron, which runs every 100 ms with `hz 10`, and the order of its periodic tasks.
//!
//! Rules: LP-7, LP-8, CF-16.

use rcsim_protocol::{Rule, Settings};

use crate::context::Context;
use crate::node::Node;
use crate::rest::Rest;

/// `dynamic-hz` doubles the cron's frequency while there are more clients per tick than this (CF-16).
const CLIENTS_PER_TICK: u32 = 200;
/// The upper limit for `hz`, and for the frequency that `dynamic-hz` can reach.
const HIGHEST_HZ: u32 = 500;

/// The cron's frequency, and the periodic tasks that are due in the current tick.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timer {
    /// The current number of ticks per second.
    hz: u32,
    /// The number of ticks so far.
    ticks: u32,
    /// Whether the once-a-second tasks are due in this tick.
    pub(crate) is_second: bool,
    /// Whether the tasks with a period of 100 ms are due in this tick.
    is_tenth: bool,
}

impl Default for Timer {
    fn default() -> Timer {
        Timer { hz: 10, ticks: 0, is_second: false, is_tenth: false }
    }
}

impl Timer {
    /// The timer of a process that has run for `ticks` ticks.
    pub(crate) fn after(ticks: u32) -> Timer {
        Timer { ticks, ..Timer::default() }
    }

    /// Begins a tick. The frequency follows the settings and, with `dynamic-hz`, the number of clients (CF-16).
    #[inline(always)]
    fn tick(&mut self, settings: &Settings, clients: u32) {
        if self.hz != settings.hz || clients > CLIENTS_PER_TICK {
            self.hz = settings.hz.clamp(1, HIGHEST_HZ);
            while settings.dynamic_hz && clients / self.hz > CLIENTS_PER_TICK && self.hz < HIGHEST_HZ {
                self.hz = (2 * self.hz).min(HIGHEST_HZ);
            }
        }
        (self.is_second, self.is_tenth) = (self.is_due_every(1000), self.is_due_every(100));
        self.ticks = self.ticks.wrapping_add(1);
    }

    /// Whether a task with this period is due. Periods are counted in ticks, not by the clock (LP-8); a period shorter
    /// than a tick is always due.
    fn is_due_every(&self, period_ms: u32) -> bool {
        let is_due = |tick_ms| period_ms <= tick_ms || self.ticks.is_multiple_of(period_ms / tick_ms);
        // A constant for the default `hz` lets the compiler avoid the division.
        if self.hz == 10 { is_due(100) } else { is_due(1000 / self.hz) }
    }

    /// The current number of ticks per second.
    pub(crate) fn hz(&self) -> u32 {
        self.hz
    }
}

impl Node {
    /// The time from one cron tick to the next, in ms (LP-7).
    #[inline]
    pub fn timer_period_ms(&self) -> u64 {
        // The default `hz` avoids the division.
        if self.timer.hz == 10 { 100 } else { u64::from(1000 / self.timer.hz) }
    }

    /// Runs one tick of the server cron (LP-7). A resting node runs only the cluster's tasks.
    #[inline(always)]
    pub(crate) fn server_cron(&mut self, cx: &mut Context<'_>) {
        self.set_cached_ms(cx.now_ms, cx);
        let clients = self.server.client_count() as u32;
        self.timer.tick(&self.settings, clients);
        if !self.can_skip_cron_work() {
            return self.tick_all_parts(cx);
        }
        self.server.sample(cx.now_ms, self.data.allocated_memory());
        if self.timer.is_tenth && self.settings.cluster_enabled {
            self.with_cluster(|cluster, host| cluster.cron(host, cx));
        }
    }

    #[inline(never)]
    fn tick_all_parts(&mut self, cx: &mut Context<'_>) {
        self.wake();
        // No periodic task runs while a script is busy (CM-39).
        if self.server.is_busy() || self.server.take_sigterm() && self.handle_sigterm(cx) {
            return;
        }
        if self.data.is_loading() {
            return self.data.check_load_timeout(cx);
        }
        if self.server.end_shutdown_wait(&self.data, cx.clock) {
            return self.save_for_shutdown(cx);
        }
        self.server.sample(cx.now_ms, self.data.allocated_memory());
        let (server, parts) = &mut self.split_server();
        server.close_idle_clients(parts, cx);
        if self.server.has_waiting_clients() {
            self.with_server(|server, parts| server.redirect_key_waits(parts, cx));
        }
        self.server.expire_pause(&mut self.data, cx.clock);
        // Check the cluster role, not the replication link: a restarted replica has no link yet (RP-32).
        if self.cluster.am_master() || !self.keeps(Rule::ReplicasDoNotExpire) {
            self.data.delete_expired_keys(cx);
            self.data.delete_expired_fields(cx);
        }
        self.data.reap_full_sync_child(cx.clock);
        if let Some(export) = self.data.reap_export_child() {
            self.migrations.handle_export_snapshot_done(export, cx);
        }
        let is_second = self.timer.is_second;
        let (data, host) = &mut self.split_data();
        data.persistence_cron(is_second, host, cx);
        if self.timer.is_second {
            let (data, host) = &mut self.split_data();
            data.replication_cron(host.cluster.is_in_manual_failover(), host, cx);
        }
        if self.timer.is_tenth && self.settings.cluster_enabled {
            self.with_cluster(|cluster, host| cluster.cron(host, cx));
        }
        if self.timer.is_second {
            self.data.close_idle_migrate_connections(cx);
        }
        self.data.start_scheduled_save(cx);
        self.event_loop.rest = Rest::Ticked;
    }
}
