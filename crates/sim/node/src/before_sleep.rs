//! The end of each turn of the event loop, like Redis' `beforeSleep`: deferred work first, then the socket writes.
//!
//! Rules: LP-2 … LP-5, BS-1 … BS-5. Files that are synced here are durable before the messages of the same turn are
//! sent (LP-4).

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::Rule;

use crate::commands::dispatch::{end_ack_waits, resume_clients};
use crate::context::Context;
use crate::node::Node;
use crate::server::commands::wait::AckWaitCheck;

impl Node {
    /// Runs the deferred work and writes the output. Work deferred meanwhile belongs to the next turn, which starts at
    /// once only if there was output (LP-3).
    #[inline(always)]
    pub(crate) fn run_before_sleep_and_write(&mut self, cx: &mut Context<'_>) {
        // Deferred work waits while a data set is loading (LP-9).
        if !self.data.is_loading() {
            self.before_sleep(cx);
        }
        if !self.is_suspended() {
            self.finish_turn(true, cx);
        }
    }

    /// Ends a turn while a busy script is running. Blocked clients are neither served nor timed out (CM-39).
    #[cold]
    pub(crate) fn end_turn_during_busy_script(&mut self, cx: &mut Context<'_>) {
        resume_clients(self.server.take_stalled_clients(), self, cx);
        self.cluster_before_sleep(cx);
        self.write_output(true, cx);
    }

    /// Writes the AOF and then the sockets (LP-2, LP-6); waiting for the disk interrupts the turn. With `flush` false,
    /// the AOF is not written.
    #[inline(always)]
    pub(crate) fn finish_turn(&mut self, flush: bool, cx: &mut Context<'_>) {
        if self.write_output(flush, cx) {
            self.run_follow_up_turns(cx);
        }
    }

    /// Writes notifications, the AOF and the sockets. Returns whether another turn must start at once.
    #[inline(always)]
    fn write_output(&mut self, flush: bool, cx: &mut Context<'_>) -> bool {
        let (server, parts) = &mut self.split_server();
        server.notify_key_changes(None, parts, cx);
        let (server, parts) = &mut self.split_server();
        server.broadcast_invalidations(parts, cx);
        let (data, host) = &mut self.split_data();
        data.replace_snapshot_after_flush(host, cx);
        if !self.keeps(Rule::LogBeforeReply) {
            cx.effects.flush();
        }
        if flush && self.data.persistence().has_unsynced_aof() {
            self.data.flush_aof(false, cx);
        }
        if self.data.suspend_turn_if_awaiting_disk() {
            return false;
        }
        let (data, host) = &mut self.split_data();
        data.send_to_replicas(host, cx);
        self.data.send_to_export_targets(cx);
        cx.effects.flush() && self.cluster.has_deferred() && !self.has_exited() && !self.data.is_loading()
    }

    #[cold]
    pub(crate) fn run_follow_up_turns(&mut self, cx: &mut Context<'_>) {
        if self.is_suspended() {
            return;
        }
        self.before_sleep(cx);
        while !self.is_suspended() && self.write_output(true, cx) {
            self.before_sleep(cx);
        }
    }

    #[inline(always)]
    fn before_sleep(&mut self, cx: &mut Context<'_>) {
        // In nearly every turn no client is blocked.
        if self.server.has_waiting_clients() {
            self.time_out_blocked_clients(cx);
        }
        self.cluster_before_sleep(cx);
        if let Some(lost) = self.cluster.take_lost_slots() {
            self.with_server(|server, parts| server.unsubscribe_from_lost_slots(lost, parts, cx));
        }
        match self.server.has_waiting_clients() {
            true => self.serve_blocked_clients(cx),
            false => self.data.send_scheduled_getack(),
        }
    }

    #[inline]
    fn cluster_before_sleep(&mut self, cx: &mut Context<'_>) {
        let (migrations, parts) = &mut self.split_migrations();
        migrations.review(parts, cx);
        if migrations.has_failed_assertion() && !self.has_exited() {
            return self.exit(ExitCause::ImportFailedWhilePaused, cx);
        }
        let (migrations, parts) = &mut self.split_takeover();
        migrations.resume_imports(parts, cx);
        if !self.cluster.has_deferred() {
            return;
        }
        if self.settings.cluster_enabled {
            self.with_cluster(|cluster, host| cluster.run_deferred_before_sleep_work(host, cx));
        } else {
            self.cluster.drop_deferred_work();
        }
    }

    #[inline(never)]
    fn time_out_blocked_clients(&mut self, cx: &mut Context<'_>) {
        end_ack_waits(self, AckWaitCheck::Timeout, cx);
        self.with_server(|server, parts| server.time_out_key_waits(parts, cx));
    }

    #[inline(never)]
    fn serve_blocked_clients(&mut self, cx: &mut Context<'_>) {
        let (server, parts) = &mut self.split_server();
        server.drop_overflowed_clients(parts, cx);
        end_ack_waits(self, AckWaitCheck::EnoughAcks, cx);
        self.data.send_scheduled_getack();
        self.with_server(|server, parts| server.serve_key_waits(parts, cx));
        resume_clients(self.server.take_answered_clients(), self, cx);
        resume_clients(self.server.take_postponed_clients(), self, cx);
    }
}
