//! One turn of the event loop of a process: it handles all input that is ready, then ends the turn once.
//!
//! Rules: LP-1, LP-10. A process that waits in `poll` handles new input at once, as a turn with one input. What
//! arrives while a turn keeps it busy, or while it is held, waits in its inbox. The next turn handles all of that,
//! then the timer if it is due, and only then saves, syncs and writes. The turn is interrupted after each input that
//! caused an event, so that observers see the world as it was at that moment.

use std::collections::VecDeque;

use litemap::LiteMap;
use rcsim_devices::{ConnId, End, Label, What};
use rcsim_engine::{Nanos, Schedule, Span};
use rcsim_node::{Context, Input, LinkId, Node};

use crate::host::Hold;
use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::world::World;
use crate::world_event::WorldEvent;

/// The time that a turn keeps a process busy. On real servers of 7.0.15, a vote that arrives 25 to 60 µs after a
/// PUBLISH is handled in the same turn.
const TURN: Span = Span::from_micros(50);

/// Input that arrived and was not read yet.
#[derive(Clone, Debug)]
pub(crate) struct InboxItem {
    pub(crate) conn: ConnId,
    pub(crate) end: End,
    /// What the process used this end of the connection for when the input arrived.
    pub(crate) label: Label,
    pub(crate) what: What<Payload>,
}

/// The phase of a turn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum TurnPhase {
    /// Between two turns.
    #[default]
    Over,
    /// Reading the sockets that were ready when the turn began.
    Reading,
    /// Running the timer, if it is due.
    Timer,
    /// Only the end of the turn remains.
    Ending,
}

/// The event-loop state of one process.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventLoop {
    phase: TurnPhase,
    /// The number of the present or last turn. It is only compared with its neighbours, so it may wrap around.
    number: u16,
    /// How many items of the inbox belong to this turn.
    ready: usize,
    /// The last turn keeps the process busy until this time.
    over_at: Nanos,
    /// The process was held in the middle of a turn, or a signal interrupted `poll`: the timer runs before the
    /// sockets are read.
    timer_first: bool,
    /// Messages are written to links in the middle of the turn, not at its end.
    writes_early: bool,
    /// A message was sent in the middle of this turn, so the end of the turn matters.
    wrote_early: bool,
}

impl EventLoop {
    /// The number that a link stores when a message is written to it in this turn.
    pub(crate) fn number(&self) -> u16 {
        self.number
    }

    /// The number of the previous turn.
    fn last(&self) -> u16 {
        self.number.wrapping_sub(1)
    }

    /// Whether the process is between two turns.
    pub(crate) fn are_over(&self) -> bool {
        self.phase == TurnPhase::Over
    }

    /// Whether the last turn no longer keeps the process busy at this time.
    #[inline]
    pub(crate) fn are_over_at(&self, now: Nanos) -> bool {
        self.are_over() && now >= self.over_at
    }

    /// An input is a turn of its own.
    #[inline]
    fn begin_alone(&mut self, now: Nanos) {
        (self.number, self.over_at) = (self.number.wrapping_add(1), now + TURN);
    }

    /// Whether messages to links are now sent before the end of the turn (LP-10).
    pub(crate) fn write_to_links_early(&self) -> bool {
        self.writes_early
    }

    /// The last turn ends now.
    pub(crate) fn held_until(&mut self, now: Nanos) {
        self.over_at = now;
    }

    /// Continues the turn with the timer, after the sockets.
    pub(crate) fn continue_with_timer(&mut self) {
        self.timer_first = true;
    }

    /// Adjusts the turn after an item at this index was removed from the inbox.
    pub(crate) fn taken_out(&mut self, index: usize) {
        self.ready -= usize::from(index < self.ready);
    }
}

impl World {
    /// Whether a process waits in `poll`, so that input starts a turn at once. If its last turn still keeps it busy,
    /// the process is held until that is over.
    #[inline]
    pub(crate) fn is_polling(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) -> bool {
        let host = &self.hosts[place];
        if !host.is_free() {
            return false;
        }
        let (now, slow) = (schedule.now(), !host.slows.is_empty());
        let over_at = host.process.as_ref().map_or(Nanos::ZERO, |process| process.turns.over_at);
        if now >= over_at && !slow {
            return true;
        }
        self.hold(place, Hold::Turn, now);
        self.ready_after(place, over_at.max(now) - now, schedule);
        false
    }

    /// Passes an input to a process that is between two turns, as a turn of its own.
    pub(crate) fn feed(&mut self, place: usize, input: Input, schedule: &mut Schedule<WorldEvent>) {
        let Some(process) = &mut self.hosts[place].process else { return };
        if process.turns.phase == TurnPhase::Over {
            process.turns.begin_alone(schedule.now());
        }
        self.handle_input(place, input, schedule);
    }

    /// The same for a process that [reads at once](crate::host::Host::reads_at_once); `turn` hands the node its input.
    #[inline(always)]
    pub(crate) fn take_turn(
        &mut self,
        place: usize,
        schedule: &mut Schedule<WorldEvent>,
        turn: impl FnOnce(&mut Node, &mut Context<'_>),
    ) {
        self.process_of(place).turns.begin_alone(schedule.now());
        self.call_node(place, schedule.now(), turn);
        self.apply_effects(place, schedule);
    }

    /// Runs turns as long as the process is free and there is input.
    pub(crate) fn run_turns(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        while self.hosts[place].is_free() {
            match self.process_of(place).turns.phase {
                TurnPhase::Over => {
                    if !self.begin_turn(place, schedule) {
                        return;
                    }
                }
                TurnPhase::Reading => self.read_next(place, schedule),
                TurnPhase::Timer => self.end_callbacks(place, schedule),
                TurnPhase::Ending => {
                    let process = self.process_of(place);
                    process.turns.phase = TurnPhase::Over;
                    process.turns.over_at = schedule.now() + TURN;
                    self.end_turn(place, schedule);
                }
            }
        }
    }

    /// Begins the next turn if any input is ready. Commands of the operator get a turn of their own, and so does a
    /// timer without other input.
    fn begin_turn(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) -> bool {
        let is_slow = !self.hosts[place].slows.is_empty();
        let process = self.process_of(place);
        if process.inbox.is_empty() && !process.cron_due {
            self.serve_operator(place, schedule);
            return false;
        }
        let over_at = process.turns.over_at;
        if over_at > schedule.now() {
            self.hold(place, Hold::Turn, schedule.now());
            self.ready_after(place, over_at - schedule.now(), schedule);
            return false;
        }
        let timer_first = std::mem::take(&mut process.turns.timer_first);
        if process.cron_due && !is_slow && (timer_first || process.inbox.is_empty()) {
            process.cron_due = false;
            self.run_timer(place, schedule);
            return true;
        }
        group_by_socket(&mut process.inbox);
        let turns = &mut process.turns;
        turns.ready = process.inbox.len();
        turns.phase = TurnPhase::Reading;
        turns.number = turns.number.wrapping_add(1);
        if schedule.now() > turns.over_at {
            // The process has been in `poll` since its last turn: no messages wait on its links.
            turns.number = turns.number.wrapping_add(1);
        }
        true
    }

    /// Handles input until one of them causes an event, so that observers see the world as it is at that moment.
    fn read_next(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let process = self.process_of(place);
        if process.turns.ready == 0 {
            process.turns.phase = TurnPhase::Timer;
            return self.write_to_waiting_links(place, None, schedule);
        }
        process.turns.ready -= 1;
        let Some(InboxItem { conn, end, label, what }) = process.inbox.pop_front() else { return };
        let meaning = process.sockets.current_use(conn, end, label);
        if let Some(SocketUse::Link(link)) = meaning
            && process.sockets.was_written_in(link, process.turns.last())
        {
            // For each socket, writing comes before reading.
            self.write_to_waiting_links(place, Some(link), schedule);
            self.process_of(place).sockets.forget_write(link);
        }
        let known = self.journal.fresh.len();
        self.take(place, conn, end, meaning, what, schedule);
        if self.has_entry_results()
            && self.hosts[place].is_free()
            && !self.pipeline_goes_on(place, conn, known)
        {
            self.hold(place, Hold::Turn, schedule.now());
            self.ready_after(place, Span::ZERO, schedule);
        }
    }

    /// Sends the messages that have waited on links since the last turn. These links are writable in this turn, after
    /// the readable sockets, so the messages leave before nodes.conf is saved (LP-10). `only` restricts this to one
    /// link.
    fn write_to_waiting_links(
        &mut self,
        place: usize,
        only: Option<LinkId>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let process = self.process_of(place);
        let (last, sockets) = (process.turns.last(), std::mem::take(&mut process.sockets));
        let is_writable =
            |link: LinkId| only.is_none_or(|it| it == link) && sockets.was_written_in(link, last);
        self.call_node(place, schedule.now(), |node, out| node.write_to_links(&is_writable, out));
        let wrote = !self.effects.as_slice().is_empty();
        let process = self.process_of(place);
        process.sockets = sockets;
        if wrote {
            process.turns.wrote_early = true;
            process.turns.writes_early = true;
            self.apply_effects(place, schedule);
            self.process_of(place).turns.writes_early = false;
        }
    }

    /// Runs the timer, the last step before the end of the turn. The duration of the turn is accounted for after its
    /// end, which saves an event, unless the loop is slow or a message was already sent.
    fn end_callbacks(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let process = self.process_of(place);
        process.turns.phase = TurnPhase::Ending;
        let wrote_early = std::mem::take(&mut process.turns.wrote_early);
        if std::mem::take(&mut process.cron_due) {
            self.run_timer(place, schedule);
        }
        let host = &mut self.hosts[place];
        if !host.is_free() {
            return;
        }
        let slow = host.slows.last_mut().map(|fault| {
            fault.turns += 1;
            fault.each_loop
        });
        if let Some(span) = slow.or(wrote_early.then_some(TURN)) {
            self.hold(place, Hold::Turn, schedule.now());
            self.ready_after(place, span, schedule);
        }
    }

    /// Ends a turn: runs deferred work, writes files, flushes sockets.
    fn end_turn(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        self.call_node(place, schedule.now(), |node, out| node.end_turn(out));
        self.apply_effects(place, schedule);
    }
}

/// Groups the inbox by socket, because a process reads one socket completely before the next. Sockets are ordered by
/// their first input.
fn group_by_socket(inbox: &mut VecDeque<InboxItem>) {
    let socket = |unread: &InboxItem| (unread.conn, unread.end);
    if inbox.len() <= 2 {
        return;
    }
    let runs = inbox.make_contiguous().chunk_by(|one, next| socket(one) == socket(next));
    let mut sockets: Vec<(ConnId, End)> = runs.map(|run| socket(&run[0])).collect();
    sockets.sort_unstable();
    if sockets.windows(2).all(|pair| pair[0] != pair[1]) {
        return;
    }
    let mut first: LiteMap<(ConnId, End), usize> = LiteMap::new();
    for (index, unread) in inbox.iter().enumerate() {
        first.entry(socket(unread)).or_insert(index);
    }
    inbox.make_contiguous().sort_by_cached_key(|unread| first[&socket(unread)]);
}
