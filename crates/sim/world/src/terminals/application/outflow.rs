//! The send buffer of an application's connection, and TCP_USER_TIMEOUT.
//!
//! The network has no acknowledgements. A timer counts the bytes that would lack one, and runs only while the owner is
//! short of room or has set the timeout.

use std::collections::VecDeque;

use rcsim_engine::{Nanos, Span};

use crate::io::SEND_BUFFER;

/// The least and the most time between two checks of bytes that are stuck.
const CHECK_INTERVAL: (Span, Span) = (Span::from_millis(1), Span::from_millis(100));
/// TCP_USER_TIMEOUT counts from the first retransmission.
const FIRST_RETRANSMISSION: Span = Span::from_millis(200);

#[derive(Clone, Debug)]
pub(super) struct Outflow {
    size: u64,
    /// The room that the owner knows of.
    room: u64,
    /// As of the last check, with the bytes written since.
    unacknowledged: u64,
    /// The writes on their way, each with its arrival.
    in_transit: VecDeque<(Nanos, u64)>,
    /// Since when nothing was acknowledged.
    stalled_since: Nanos,
    user_timeout: Option<Span>,
    has_timer: bool,
}

impl Outflow {
    pub(super) fn new() -> Outflow {
        Outflow {
            size: SEND_BUFFER,
            room: SEND_BUFFER,
            unacknowledged: 0,
            in_transit: VecDeque::new(),
            stalled_since: Nanos::ZERO,
            user_timeout: None,
            has_timer: false,
        }
    }

    pub(super) fn configure(&mut self, size: Option<u64>, user_timeout: Option<Span>, now: Nanos) {
        self.size = size.unwrap_or(SEND_BUFFER);
        self.room = self.room.min(self.size);
        if std::mem::replace(&mut self.user_timeout, user_timeout).is_none() {
            self.stalled_since = now;
        }
    }

    pub(super) fn size(&self) -> u64 {
        self.size
    }

    pub(super) fn unacknowledged(&self) -> u64 {
        self.unacknowledged
    }

    pub(super) fn lacks_room(&self) -> bool {
        self.room < self.size / 4 * 3
    }

    pub(super) fn note_write(&mut self, bytes: u64, now: Nanos, arrival: Nanos) {
        if !self.has_timer {
            self.stalled_since = now;
        }
        self.room = self.room.saturating_sub(bytes);
        self.unacknowledged += bytes;
        self.in_transit.drain(..self.in_transit.partition_point(|(at, _)| *at < now));
        self.in_transit.push_back((arrival, bytes));
    }

    pub(super) fn bytes_in_transit(&self, now: Nanos) -> u64 {
        self.in_transit.iter().filter(|(at, _)| *at >= now).map(|(_, bytes)| bytes).sum()
    }

    /// The time until the next check, if one is needed and none is planned.
    pub(super) fn plan_check(&mut self, now: Nanos) -> Option<Span> {
        if self.has_timer || !self.lacks_room() && self.deadline().is_none() {
            return None;
        }
        self.has_timer = true;
        let interval = Span((now - self.stalled_since).0 / 8).clamp(CHECK_INTERVAL.0, CHECK_INTERVAL.1);
        let arrival = self.in_transit.back().filter(|(at, _)| *at >= now).map(|(at, _)| *at + Span(1));
        Some(arrival.into_iter().chain(self.deadline()).map(|at| at - now).fold(interval, Span::min))
    }

    /// Returns the room if the owner should learn of it. Linux wakes a writer once a third of the buffer is free.
    pub(super) fn check(&mut self, unacknowledged: u64, now: Nanos) -> Option<u64> {
        if unacknowledged < self.unacknowledged {
            self.stalled_since = now;
        }
        (self.unacknowledged, self.has_timer) = (unacknowledged, false);
        let room = self.size.saturating_sub(unacknowledged);
        (self.lacks_room() && room > self.room && room >= self.size / 3).then(|| {
            self.room = room;
            room
        })
    }

    pub(super) fn has_timed_out(&self, now: Nanos) -> bool {
        self.deadline().is_some_and(|deadline| deadline <= now)
    }

    fn deadline(&self) -> Option<Nanos> {
        if self.unacknowledged == 0 {
            return None;
        }
        Some(self.stalled_since + FIRST_RETRANSMISSION + self.user_timeout?)
    }
}
