//! The state of a node's event loop that belongs to no part: its clock, its unsent output, and whether it still runs.

use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;

use crate::context::{Clock, Context};
use crate::effect::Effect;
use crate::rest::Rest;

/// The event loop's own state. Every input reads all of it.
#[derive(Clone, Debug)]
pub(crate) struct EventLoop {
    /// The node's clock. The parts get it in the [`Context`].
    pub(crate) clock: Clock,
    pub(crate) rest: Rest,
    /// Whether the cluster was up when the node was last asked for its refusals; `None` if it was awake since.
    pub(crate) was_up_at_rest: Option<bool>,
    /// Socket output that waits for the end of the turn.
    output: Vec<Effect>,
    has_exited: bool,
}

impl EventLoop {
    pub(crate) fn new(clock: Clock) -> EventLoop {
        EventLoop { clock, rest: Rest::Awake, was_up_at_rest: None, output: Vec::new(), has_exited: false }
    }

    /// Reads the current time, lends the clock, and puts the output that [`EventLoop::hold_output`] kept back into `cx`.
    #[inline(always)]
    pub(crate) fn resume(&mut self, cx: &mut Context<'_>) {
        self.clock.now_ms = cx.now_ms;
        cx.clock = self.clock;
        if !self.output.is_empty() {
            cx.effects.restore_outbox(&mut self.output);
        }
    }

    /// Keeps the unsent socket output until the turn continues.
    #[inline(always)]
    pub(crate) fn hold_output(&mut self, cx: &mut Context<'_>) {
        cx.effects.move_outbox(&mut self.output);
    }

    /// Ends the process: the node ignores all further inputs.
    pub(crate) fn exit(&mut self, why: ExitCause, cx: &mut Context<'_>) {
        self.has_exited = true;
        cx.emit(Event::Exited { why });
        cx.effects.push(Effect::Exit(why));
    }

    /// Whether the process has ended.
    #[inline]
    pub(crate) fn has_exited(&self) -> bool {
        self.has_exited
    }
}
