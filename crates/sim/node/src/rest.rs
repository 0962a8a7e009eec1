//! A node rests while its data and clients need no periodic work. A resting node skips that work in the cron and at the
//! end of a turn, which saves most of the time in an idle cluster.
//!
//! Resting must not change a run; `rest/tests.rs` compares both ways. Any code that may change the data or the clients
//! must wake the node first, which debug builds check at the end of each turn.

use rcsim_observe::impact::Refusals;

use crate::node::Node;

/// Whether the cron and the end of a turn can skip the work for the data and the clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Rest {
    /// No work is skipped.
    #[default]
    Awake,
    /// No work is skipped. The cron has run in this turn, so the end of the turn checks whether the node may rest.
    Ticked,
    /// Only the cluster's work and the once-a-second tasks run, until this Unix time in ms.
    Until(i64),
}

impl Node {
    /// Ends the node's rest. Must be called before the data or the clients change.
    #[inline]
    pub(crate) fn wake(&mut self) {
        self.event_loop.rest = Rest::Awake;
        self.event_loop.was_up_at_rest = None;
    }

    /// What a master would refuse now. `None` for a replica, and if that cannot have changed since the last call.
    #[inline(always)]
    pub fn refusals_if_changed(&mut self) -> Option<Refusals> {
        let is_up = self.cluster.is_up();
        let is_same = self.event_loop.was_up_at_rest.replace(is_up) == Some(is_up);
        (!is_same && self.cluster.am_master()).then(|| self.server.refusals(&self.data, &self.cluster))
    }

    /// Whether this cron tick can skip the work for the data and the clients.
    #[inline]
    pub(crate) fn can_skip_cron_work(&self) -> bool {
        matches!(self.event_loop.rest, Rest::Until(end_ms) if self.clock().now_ms < end_ms)
            && !self.timer.is_second
    }

    /// Whether the end of this turn only has to write to the sockets.
    #[inline]
    pub(crate) fn can_skip_before_sleep(&self) -> bool {
        let rests = matches!(self.event_loop.rest, Rest::Until(_)) && !self.cluster.has_deferred();
        debug_assert!(
            !rests || self.decide_idle_state() == self.event_loop.rest,
            "a step that changed the node did not wake it"
        );
        rests
    }

    /// Decides, at the end of a turn in which the cron has run, whether the node may rest and until when.
    #[inline(never)]
    pub(crate) fn decide_idle_state(&self) -> Rest {
        let is_idle = self.data.is_idle()
            && self.server.is_idle()
            && self.cluster.is_idle()
            && !self.migrations.are_running();
        if is_idle { Rest::Until(self.data.next_save_ms()) } else { Rest::Awake }
    }
}

#[cfg(test)]
mod tests;
