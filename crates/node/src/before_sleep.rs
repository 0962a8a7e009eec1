//! The end of each turn of the event loop: work that was put off comes before anything reaches a socket.
//!
//! Rules: LP-2 … LP-5, BS-1 … BS-5. Keeps: what is saved here is durable before the messages of the same turn leave
//! (LP-4).

use rcsim_protocol::Rule;

use crate::context::Context;
use crate::node::Node;

impl Node {
    /// Ends the turn. What is put off while it ends belongs to the next turn, and that begins at once only if there
    /// was something to write (LP-3): else the process sleeps until the next input.
    pub(crate) fn end_of_turn(&mut self, out: &mut Context<'_>) {
        // LP-9: while data is loaded, what is put off waits until it is there.
        if !self.data.is_loading() {
            self.before_sleep(out);
        }
        if !self.data.is_migrating() {
            self.finish_turn(true, out);
        }
    }

    /// The rest of the turn: the append-only file, then the sockets (LP-2, LP-6). Where the process waits for its disk
    /// the turn is cut. `flush`: whether the file is written in any case.
    pub(crate) fn finish_turn(&mut self, mut flush: bool, out: &mut Context<'_>) {
        loop {
            self.tell_key_changes(None, out);
            self.broadcast_invalidations(out);
            self.replace_snapshot_after_flush(out);
            if !self.keeps(Rule::LogBeforeReply) {
                out.effects.flush();
            }
            if std::mem::replace(&mut flush, true) && self.data.has_unsynced_log() {
                self.data.flush_log(false, out);
            }
            if self.data.cut_turn() {
                return;
            }
            self.send_to_replicas(out);
            self.data.send_to_targets(out);
            let wrote = out.effects.flush();
            if self.has_exited() || !wrote || !self.cluster.has_deferred() || self.data.is_loading() {
                return;
            }
            self.before_sleep(out);
            if self.data.is_migrating() {
                return;
            }
        }
    }

    fn before_sleep(&mut self, out: &mut Context<'_>) {
        // Nearly every turn ends without a client that waits.
        if self.server.has_waiting_clients() {
            self.end_late_waits(out);
            self.end_late_key_waits(out);
        }
        self.cluster_before_sleep(out);
        self.end_lapsed_subscriptions(out);
        if !self.server.has_waiting_clients() {
            return self.data.ask_for_acks();
        }
        self.serve_waits(out);
        self.serve_key_waits(out);
        self.resume_freed(out);
        self.run_postponed(out);
    }
}
