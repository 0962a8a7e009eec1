//! The timer of a process: when it is due, and how late it runs.
//!
//! Rules: LP-7, LK-9.

use rcsim_engine::{Schedule, Span};
use rcsim_node::{Input, Node};

use crate::world::World;
use crate::world_event::WorldEvent;

/// Minimum delay of the timer in µs: the duration of the turn itself …
const LATENESS_MIN_US: u64 = 150;
/// … and its maximum: the loop rounds its sleep up to whole ms. Idle real servers tick every 100.14 to 101.14 ms,
/// evenly distributed (traced in clusters of 12 and 48 nodes, 550 ticks each).
const LATENESS_MAX_US: u64 = 1_150;
/// Bytes that the kernels on both sides of a link buffer when the receiver does not read. On real servers 2.5 to 3.0
/// MB were measured before the output buffer of a stopped node's peer began to grow.
const LINK_BUFFER_BYTES: u64 = 2_700_000;

impl World {
    /// Handles the timer event of a process.
    #[inline(never)]
    pub(crate) fn cron(&mut self, place: usize, incarnation: u32, schedule: &mut Schedule<WorldEvent>) {
        let host = &self.hosts[place];
        let Some(process) = host.process.as_deref().filter(|_| host.incarnation == incarnation) else {
            return;
        };
        if host.reads_at_once(schedule.now()) && process.node.settings().cluster_link_sendbuf_limit == 0 {
            self.take_turn(place, schedule, Node::handle_cron);
            self.arm_cron(place, schedule);
        } else if self.is_polling(place, schedule) {
            self.run_timer(place, schedule);
        } else {
            self.process_of(place).cron_due = true;
            return;
        }
        if self.hosts[place].process.as_ref().is_some_and(|process| !process.operator.is_empty()) {
            self.serve_operator(place, schedule);
        }
    }

    /// Runs the timer of a process and schedules the next one.
    #[inline(never)]
    pub(crate) fn run_timer(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        if self.process_of(place).node.settings().cluster_link_sendbuf_limit > 0 {
            self.report_unsent(place, schedule);
        }
        self.feed(place, Input::Cron, schedule);
        self.arm_cron(place, schedule);
    }

    /// Schedules the next timer of a process that still runs, with its random delay (LP-7: re-armed when its work is
    /// done).
    #[inline(always)]
    fn arm_cron(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let host = &mut self.hosts[place];
        let Some(process) = &host.process else { return };
        let late_us = host.lateness.between(LATENESS_MIN_US, LATENESS_MAX_US);
        schedule.after(
            Span((process.node.timer_period_ms() * 1000 + late_us) * 1000),
            WorldEvent::Cron { place: place as u32, incarnation: host.incarnation },
        );
    }

    /// Tells a node how many bytes wait on its links (LK-9).
    #[inline(never)]
    fn report_unsent(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let links: Vec<_> = self.process_of(place).sockets.links().collect();
        for (link, conn, end) in links {
            let unread = self.unread_across(conn, end).saturating_sub(LINK_BUFFER_BYTES);
            let unsent = self.network.send_buffer(schedule.now(), conn, end);
            let bytes = unsent + unread + self.real_servers.unread(conn);
            self.process_of(place).node.note_unsent(link, bytes);
        }
    }
}
