//! A process that runs a long Lua script: at first it reads no input, later it answers BUSY.
//!
//! Rules: CM-32, CM-39.

use std::collections::VecDeque;

use rcsim_devices::What;
use rcsim_node::{Effect, Input};

use super::ModelProcess;
use crate::host::HostContext;
use crate::io::SocketUse;
use crate::payload::Payload;

impl ModelProcess {
    /// Whether a Lua script has run for so long that the node answers BUSY.
    #[inline]
    pub(super) fn runs_long_script(&self) -> bool {
        self.node.busy_script_client().is_some()
    }

    /// Whether this input has to wait for the end of a long Lua script, although the node answers BUSY to other input.
    pub(super) fn must_wait_for_script(&self, purpose: Option<SocketUse>, what: &What<Payload>) -> bool {
        self.node.busy_script_client().is_some_and(|caller| match purpose {
            Some(SocketUse::Master | SocketUse::Slots(_)) => true,
            Some(SocketUse::Client(client)) => match what {
                What::Message(Payload::Feed(_)) => true,
                What::Message(Payload::EndOfInput) | What::Closed(_) => client == caller,
                _ => false,
            },
            _ => false,
        })
    }

    /// Runs the next time slice of a Lua script, and then applies the `deferred` effects.
    pub(super) fn continue_script(&mut self, deferred: VecDeque<Effect>, cx: &mut HostContext<'_>) {
        // A script counts as a stall although its time slices are short, because serverCron does not run between them.
        cx.machine.last_stall_end = cx.now();
        cx.machine.long_blocks.note_script_slice(self.blocked_at, cx.schedule.now());
        self.pass_to_node(Input::Script, cx);
        self.apply_or_defer_effects(deferred, cx);
        if !self.runs_long_script() && !self.node.defers_bus_connections() {
            self.move_backlog_to_inbox();
        }
    }
}
