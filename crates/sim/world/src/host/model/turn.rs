//! The event loop of a process. One iteration (a *turn*) handles all input that is ready, and then ends once.
//!
//! Rules: LP-1, LP-10. A process that waits in `poll` handles new input at once, as a turn with one input. Input that
//! arrives while the process is busy or blocked waits in its inbox. The next turn handles all that input, then the
//! timer if it is due, and only then saves, syncs and writes. A turn is interrupted after each input that caused an
//! event, so that checkers see the world as it was at that moment.

use std::collections::{BTreeMap, VecDeque};

use rcsim_devices::{ConnId, End};
use rcsim_engine::{Nanos, Span};
use rcsim_node::{Context, Input, LinkId, Node};
use rcsim_observe::circumstances::BlockCause;
use rcsim_observe::{Event, Record};

use super::{Hold, InboxItem, ModelProcess};
use crate::host::HostContext;
use crate::host::costs::ITERATION_DURATION;
use crate::io::SocketUse;

/// The phase of an event loop iteration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum LoopPhase {
    #[default]
    BetweenIterations,
    /// The process reads the sockets that were ready when the iteration began.
    Reading,
    /// The process runs serverCron if it is due.
    Timer,
    /// Only beforeSleep remains: saving, syncing and writing replies.
    Ending,
}

/// The event loop state of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct EventLoop {
    phase: LoopPhase,
    /// The number of the current or last iteration. It may wrap around, because only adjacent numbers are compared.
    turn: u16,
    /// The number of inbox items that the current iteration still has to read.
    items_to_read: usize,
    /// The time until which the last iteration keeps the process busy.
    busy_until: Nanos,
    /// Whether serverCron runs before the next read, as it does after a blocking call or a signal.
    runs_timer_first: bool,
    /// True while messages are being written to links in the middle of an iteration, before nodes.conf is saved.
    is_writing_before_save: bool,
    /// Whether the current iteration has already sent a message, so that a crash before its end would be visible.
    has_written_early: bool,
}

impl EventLoop {
    /// The number of the current or last event loop iteration.
    pub(super) fn iteration_number(&self) -> u16 {
        self.turn
    }

    fn previous_iteration_number(&self) -> u16 {
        self.turn.wrapping_sub(1)
    }

    /// Whether no event loop iteration is in progress.
    #[inline]
    pub(super) fn is_between_iterations(&self) -> bool {
        self.phase == LoopPhase::BetweenIterations
    }

    /// Counts an event loop iteration that handles a single input, and marks the process as busy for its duration.
    #[inline]
    fn count_single_input_iteration(&mut self, now: Nanos) {
        (self.turn, self.busy_until) = (self.turn.wrapping_add(1), now + ITERATION_DURATION);
    }

    /// Whether link messages are being sent in the middle of an iteration, before nodes.conf is saved (LP-10).
    pub(super) fn is_writing_before_save(&self) -> bool {
        self.is_writing_before_save
    }

    pub(super) fn set_busy_until(&mut self, time: Nanos) {
        self.busy_until = time;
    }

    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.busy_until = self.busy_until - by;
    }

    /// Makes a due serverCron run before the sockets are read again.
    pub(super) fn run_cron_before_next_read(&mut self) {
        self.runs_timer_first = true;
    }

    /// Corrects the number of inbox items left to read after the item at `index` was removed.
    pub(super) fn on_inbox_item_removed(&mut self, index: usize) {
        self.items_to_read -= usize::from(index < self.items_to_read);
    }

    pub(super) fn assert_bookkeeping(&self, inbox_length: usize) {
        assert!(
            self.items_to_read <= inbox_length,
            "{} of {inbox_length} inputs are left to read",
            self.items_to_read
        );
    }
}

impl ModelProcess {
    /// Whether the process waits in `poll` with nothing left to do, so that it can handle an input immediately.
    #[inline(always)]
    pub(super) fn is_idle(&self, cx: &HostContext<'_>) -> bool {
        self.can_take_input(cx)
            && cx.machine.slow_loops.is_empty()
            && self.event_loop.is_between_iterations()
            && cx.now() >= self.event_loop.busy_until
            && self.backlog.is_empty()
    }

    /// Returns whether the process can read new input now. If it is only busy with its last event loop iteration, a
    /// wakeup is scheduled for the end of that iteration.
    #[inline]
    pub(super) fn try_start_reading(&mut self, cx: &mut HostContext<'_>) -> bool {
        if !self.can_take_input(cx) {
            return false;
        }
        let now = cx.now();
        let busy_until = self.event_loop.busy_until;
        if now >= busy_until && cx.machine.slow_loops.is_empty() {
            return true;
        }
        self.block_process_for(Hold::Busy, busy_until.max(now) - now, cx);
        false
    }

    /// Passes an input to the node. If no event loop iteration is in progress, the input gets an iteration of its own.
    pub(super) fn handle_new_input(&mut self, input: Input, cx: &mut HostContext<'_>) {
        if self.event_loop.is_between_iterations() {
            self.event_loop.count_single_input_iteration(cx.now());
        }
        self.pass_to_node(input, cx);
    }

    /// Runs a whole event loop iteration of an idle process for one input, which `call` passes to the node.
    #[inline(always)]
    pub(super) fn run_loop_iteration_for_input(
        &mut self,
        cx: &mut HostContext<'_>,
        call: impl FnOnce(&mut Node, &mut Context<'_>),
    ) {
        self.event_loop.count_single_input_iteration(cx.now());
        Self::call_node(&mut self.node, cx, call);
        self.apply_pending_effects(cx);
    }

    /// Runs the event loop until the process blocks or has no more input.
    pub(super) fn run_event_loop(&mut self, cx: &mut HostContext<'_>) {
        while self.can_take_input(cx) {
            match self.event_loop.phase {
                LoopPhase::BetweenIterations => {
                    if !self.try_begin_loop_iteration(cx) {
                        return;
                    }
                }
                LoopPhase::Reading => self.read_next_inbox_item(cx),
                LoopPhase::Timer => self.run_timer_phase(cx),
                LoopPhase::Ending => self.end_loop_iteration(cx),
            }
        }
    }

    /// Begins the next event loop iteration; returns `false` if there is no input or the process is still busy. A
    /// console command gets an iteration of its own, and so does a timer without other input.
    fn try_begin_loop_iteration(&mut self, cx: &mut HostContext<'_>) -> bool {
        if self.inbox.is_empty() && !self.is_cron_due {
            self.read_console_input(cx);
            return false;
        }
        let now = cx.now();
        let busy_until = self.event_loop.busy_until;
        if busy_until > now {
            self.block_process_for(Hold::Busy, busy_until - now, cx);
            return false;
        }
        let runs_timer_first = std::mem::take(&mut self.event_loop.runs_timer_first);
        if self.is_cron_due && cx.machine.slow_loops.is_empty() && (runs_timer_first || self.inbox.is_empty())
        {
            self.is_cron_due = false;
            self.run_cron(cx);
            return true;
        }
        group_by_socket(&mut self.inbox);
        let event_loop = &mut self.event_loop;
        event_loop.items_to_read = self.inbox.len();
        event_loop.phase = LoopPhase::Reading;
        event_loop.turn = event_loop.turn.wrapping_add(1);
        if now > busy_until {
            // The process has been idle, so its links have no queued messages; skipping an iteration number says so.
            event_loop.turn = event_loop.turn.wrapping_add(1);
        }
        true
    }

    /// Reads one inbox item. If the item causes an event, the iteration is interrupted so that checkers can look.
    fn read_next_inbox_item(&mut self, cx: &mut HostContext<'_>) {
        if self.event_loop.items_to_read == 0 {
            self.event_loop.phase = LoopPhase::Timer;
            return self.flush_links_before_save(None, cx);
        }
        self.event_loop.items_to_read -= 1;
        let Some(InboxItem { socket, what }) = self.inbox.pop_front() else { return };
        let purpose = self.sockets.current_use(socket);
        if let Some(SocketUse::Link(link)) = purpose
            && self.sockets.was_written_in_iteration(link, self.event_loop.previous_iteration_number())
        {
            // On a link that is both writable and readable, the server writes first.
            self.flush_links_before_save(Some(link), cx);
            self.sockets.clear_link_written_mark(link);
        }
        let first_new_record = cx.io.journal.records.len();
        self.read_input(socket.conn, socket.end, purpose, what, cx);
        if cx.io.journal.has_entry_results()
            && self.can_take_input(cx)
            && !self.may_continue_pipeline(socket.conn, first_new_record, cx)
        {
            self.block_process_for(Hold::Busy, Span::ZERO, cx);
        }
    }

    /// Whether the next command of an external client's pipeline may run before checkers have seen the previous one.
    /// It may if the previous command only wrote keys, as nearly every command of a benchmark does.
    fn may_continue_pipeline(&self, conn: ConnId, first_new_record: usize, cx: &HostContext<'_>) -> bool {
        let is_write = |record: &Record| matches!(record.event, Event::KeysChanged { slot: Some(_), .. });
        self.inbox.front().is_some_and(|next| next.socket.conn == conn)
            && cx.io.is_from_external_client(conn)
            && cx.io.journal.records[first_new_record..].iter().all(is_write)
    }

    /// Writes to the links that have had queued messages since the previous iteration, or `only` to one such link.
    /// These links are writable in this iteration, so their messages leave before nodes.conf is saved (LP-10).
    fn flush_links_before_save(&mut self, only: Option<LinkId>, cx: &mut HostContext<'_>) {
        let previous = self.event_loop.previous_iteration_number();
        let sockets = &self.sockets;
        let is_writable = |link: LinkId| {
            only.is_none_or(|it| it == link) && sockets.was_written_in_iteration(link, previous)
        };
        Self::call_node(&mut self.node, cx, |node, out| node.flush_writable_links(&is_writable, out));
        if !cx.io.effects.as_slice().is_empty() {
            self.event_loop.has_written_early = true;
            self.event_loop.is_writing_before_save = true;
            self.apply_pending_effects(cx);
            self.event_loop.is_writing_before_save = false;
        }
    }

    /// Runs serverCron if it is due. The iteration's duration passes here if the loop is slow or a message has already
    /// been sent; otherwise it passes after the iteration, which saves a simulation event.
    fn run_timer_phase(&mut self, cx: &mut HostContext<'_>) {
        self.event_loop.phase = LoopPhase::Ending;
        let has_written_early = std::mem::take(&mut self.event_loop.has_written_early);
        if std::mem::take(&mut self.is_cron_due) {
            self.run_cron(cx);
        }
        if !self.can_take_input(cx) {
            return;
        }
        let fault_delay = cx.machine.slow_loops.last_mut().map(|fault| {
            cx.machine.long_blocks.begin(BlockCause::SlowLoop);
            fault.delayed_turns += 1;
            fault.delay
        });
        if let Some(duration) = fault_delay.or(has_written_early.then_some(ITERATION_DURATION)) {
            self.block_process_for(Hold::Busy, duration, cx);
        }
    }

    /// Ends an event loop iteration (beforeSleep): runs deferred work, writes files and flushes sockets.
    fn end_loop_iteration(&mut self, cx: &mut HostContext<'_>) {
        self.event_loop.phase = LoopPhase::BetweenIterations;
        self.event_loop.busy_until = cx.now() + ITERATION_DURATION;
        Self::call_node(&mut self.node, cx, |node, out| node.end_turn(out));
        self.apply_pending_effects(cx);
    }
}

/// Groups the inbox by socket, because a process reads one socket completely before the next. Sockets are ordered by
/// their first input.
fn group_by_socket(inbox: &mut VecDeque<InboxItem>) {
    let socket = |item: &InboxItem| (item.socket.conn, item.socket.end);
    if inbox.len() <= 2 {
        return;
    }
    let items = inbox.make_contiguous();
    // Usually no socket comes twice, which a small Bloom filter shows without sorting.
    let mut seen = [0_u64; 32];
    let may_repeat = items.chunk_by(|one, next| socket(one) == socket(next)).any(|run| {
        let hash = (run[0].socket.conn.place().wrapping_mul(0x9e37_79b9) >> 21) as usize;
        let word = &mut seen[hash / 64];
        let bit = 1 << (hash % 64);
        std::mem::replace(word, *word | bit) & bit != 0
    });
    if may_repeat {
        let mut first: BTreeMap<(ConnId, End), usize> = BTreeMap::new();
        for (index, item) in items.iter().enumerate() {
            first.entry(socket(item)).or_insert(index);
        }
        items.sort_by_cached_key(|item| first[&socket(item)]);
    }
}
