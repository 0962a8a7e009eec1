//! The orderly end of the process, after SHUTDOWN or SIGTERM.
//!
//! Writes are paused until the replicas have caught up or `shutdown-timeout` has passed. Then the data are saved, and the
//! process exits only if that succeeds, or with FORCE. Rules: RB-7, DV-50, DV-51.

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Change, Reply};

use crate::commands::dispatch::resume_client;
use crate::context::Context;
use crate::node::Node;

impl Node {
    /// Delivers SIGTERM, which the next cron tick handles. A signal may come at any moment, also while the process is held.
    pub fn terminate(&mut self) {
        self.wake();
        self.server.record_sigterm();
    }

    /// Begins a shutdown for SIGTERM (RB-7); a process that is still loading its data exits at once. Returns whether the
    /// rest of the cron tick is to be skipped.
    #[cold]
    pub(crate) fn handle_sigterm(&mut self, cx: &mut Context<'_>) -> bool {
        if self.data.is_loading() {
            self.exit(ExitCause::Shutdown, cx);
            return true;
        }
        if self.server.begin_shutdown(None, self.settings.shutdown_on_sigterm, &mut self.data, cx) {
            self.save_for_shutdown(cx);
        }
        !self.server.is_shutdown_waiting()
    }

    /// Flushes the AOF and starts the final RDB save; without such a save the process exits here.
    #[cold]
    pub(crate) fn save_for_shutdown(&mut self, cx: &mut Context<'_>) {
        let options = self.server.shutdown_options();
        // DV-50: SHUTDOWN SAFE refuses on a master with slots, whose vote is needed for failovers.
        if options.safe && !options.force && self.cluster.has_own_slots() {
            self.abort_shutdown(cx);
            return;
        }
        let (data, host) = &mut self.split_data();
        data.kill_bgsave_child(host, cx);
        if !self.data.flush_aof_for_shutdown(options.force, cx) {
            self.abort_shutdown(cx);
        } else if options.save || (!self.settings.save.is_empty() && !options.no_save) {
            self.data.save_for_shutdown(cx);
        } else {
            self.finish_shutdown(true, cx);
        }
    }

    /// Exits the process. If the final RDB save failed (`is_saved` is false), aborts the shutdown unless it has FORCE.
    pub(crate) fn finish_shutdown(&mut self, is_saved: bool, cx: &mut Context<'_>) {
        if !is_saved && !self.server.shutdown_options().force {
            self.abort_shutdown(cx);
            return;
        }
        self.server.request_failover_on_shutdown(&self.cluster, &mut self.data, cx);
        if self.has(Change::ConfigIsSavedAtTheEnd) && self.settings.cluster_enabled {
            self.cluster.save_config(true, cx);
        }
        // Pending output is sent before the exit, but bus messages would need another poll (LP-3).
        cx.effects.discard_bus_messages();
        let (data, host) = &mut self.split_data();
        data.send_to_replicas(host, cx);
        cx.effects.flush();
        self.exit(ExitCause::Shutdown, cx);
    }

    /// Aborts the shutdown in progress, and sends its clients an error. Returns `false` if there is no shutdown.
    pub(crate) fn abort_shutdown(&mut self, cx: &mut Context<'_>) -> bool {
        let Some(clients) = self.server.cancel_shutdown(&mut self.data, cx) else { return false };
        for client in clients {
            let error = Reply::err("Errors trying to SHUTDOWN. Check logs.");
            self.with_server(|server, parts| server.answer(client, error, parts, cx));
            resume_client(self, client, cx);
        }
        true
    }
}
