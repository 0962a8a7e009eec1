//! When an order is executed. With time on demand it never overtakes what a client has already sent.
//!
//! Such an order waits for one more look at all sockets, which finds everything that was written before it. Then virtual
//! time passes until the nodes have answered or blocked these clients, as far as they run and can be reached.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use rcsim::internal::{ConnectOutcome, Internals};
use rcsim_observe::{Process, WorldView};
use rcsim_protocol::Reply;
use rcsim_scenario::Span;

use crate::control::Answer;
use crate::gateway::STEPS_PER_CLOCK;
use crate::order::Order;
use crate::{Gateway, GatewayError, OrderError};

/// Stands for the owner of the gateway where others have the token of their connection.
pub(crate) const OWN_TOKEN: usize = 0;
/// The most virtual time for which an order waits, for example behind a long script.
const LONGEST_WAIT: Span = Span::from_secs(1);
/// The virtual time that an order leaves for input without a reply to arrive, such as the end of a connection.
const UNCONFIRMED_WAIT: Span = Span::from_millis(1);

/// The orders that wait for the input of other clients.
#[derive(Debug, Default)]
pub(crate) struct OrderQueue {
    waiting: VecDeque<QueuedOrder>,
    /// No order is executed before this virtual time.
    earliest: Span,
    /// The reply for [`OWN_TOKEN`].
    own_reply: Option<Answer>,
}

#[derive(Debug)]
struct QueuedOrder {
    token: usize,
    order: Order,
    /// The virtual time at which its wait ends; `None` until the sockets have been polled again.
    deadline: Option<Span>,
}

impl OrderQueue {
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Notes that all sockets have been polled at this virtual time.
    pub(crate) fn note_poll(&mut self, now: Span) {
        for order in &mut self.waiting {
            order.deadline.get_or_insert(now.saturating_add(LONGEST_WAIT));
        }
    }

    /// Notes that something is on its way to a node, and no reply will show that it has arrived.
    pub(crate) fn note_unconfirmed_input(&mut self, now: Span) {
        self.earliest = now.saturating_add(UNCONFIRMED_WAIT);
    }

    /// Virtual time starts again at 0.
    pub(crate) fn restart_time(&mut self) {
        self.earliest = Span::ZERO;
        self.waiting.iter_mut().for_each(|order| order.deadline = None);
    }

    pub(crate) fn set_own_reply(&mut self, reply: Answer) {
        self.own_reply = Some(reply);
    }
}

impl Gateway {
    /// Gives an `RCSIM` order, such as `crash n1`, `until promoted` or `advance 20s` (`docs/reference/serve/serve.md`), and serves the
    /// sockets until its answer is there.
    ///
    /// # Errors
    /// [`OrderError::Refused`] with what is wrong with the order; [`OrderError::Connection`] if the operating system
    /// cannot poll the sockets.
    pub fn order(&mut self, order: &str) -> Result<String, OrderError> {
        Ok(self.answer_to(order)?.into_reply().to_string())
    }

    /// For the client suite: gives an order, and returns its remark if it has done less than asked.
    pub fn order_for_remark(&mut self, order: &str) -> Result<Option<String>, OrderError> {
        Ok(if let Answer::Remark(remark) = self.answer_to(order)? { Some(remark) } else { None })
    }

    fn answer_to(&mut self, order: &str) -> Result<Answer, OrderError> {
        let answer = match Order::parse(order) {
            Ok(order) => self.await_reply(order).map_err(io::Error::other)?,
            Err(reply) => Answer::Reply(reply),
        };
        match answer {
            Answer::Reply(Reply::Error(why)) => {
                Err(OrderError::Refused { order: order.to_owned(), why: why.into_owned() })
            }
            answer => Ok(answer),
        }
    }

    fn await_reply(&mut self, order: Order) -> Result<Answer, GatewayError> {
        self.submit_order(OWN_TOKEN, order);
        loop {
            if let Some(reply) = self.order_queue.own_reply.take() {
                // The sockets show the effects of the order before its caller continues.
                return self.turn_within(Duration::ZERO).map(|()| reply);
            }
            self.turn()?;
        }
    }

    /// Executes an order now, or with time on demand as soon as it overtakes nothing.
    pub(crate) fn submit_order(&mut self, token: usize, order: Order) {
        if self.pace.is_on_demand() {
            self.order_queue.waiting.push_back(QueuedOrder { token, order, deadline: None });
        } else if let Some(reply) = self.obey(token, order) {
            self.answer(token, reply);
        }
    }

    /// Executes the orders that have waited long enough.
    pub(crate) fn obey_queued_orders(&mut self) {
        while let Some(deadline) = self.order_queue.waiting.front().and_then(|order| order.deadline) {
            let is_unread = self.clients.of_nodes().any(|(_, client)| client.wants_read());
            if self.simulation.now() < deadline && (is_unread || self.is_input_in_flight()) {
                return;
            }
            let Some(QueuedOrder { token, order, .. }) = self.order_queue.waiting.pop_front() else { return };
            if let Some(reply) = self.obey(token, order) {
                self.answer(token, reply);
            }
            self.update_ports();
        }
    }

    /// Lets just the virtual time pass that the first waiting order needs, for at most one time slice.
    pub(crate) fn run_until_input_has_arrived(&mut self) {
        let Some(deadline) = self.order_queue.waiting.front().and_then(|order| order.deadline) else {
            return;
        };
        for steps in 1_u32.. {
            let end = if self.is_reply_due() { deadline } else { deadline.min(self.order_queue.earliest) };
            let now = self.simulation.now();
            if now >= end || (steps.is_multiple_of(STEPS_PER_CLOCK) && self.pace.is_time_slice_over(false)) {
                return;
            }
            match self.simulation.next_at().is_some_and(|next| next <= end) {
                true => _ = self.step(),
                false => self.simulation.run_for(end - now),
            }
        }
    }

    fn is_input_in_flight(&self) -> bool {
        self.simulation.now() < self.order_queue.earliest || self.is_reply_due()
    }

    /// Whether a client waits for a node that has no reason not to answer.
    fn is_reply_due(&self) -> bool {
        let mut waiting = self.clients.of_nodes().filter(|(_, client)| client.is_waiting_for_node());
        waiting.any(|(connection, _)| {
            let place = self.client_log.place_of(connection);
            self.simulation.look().process(place) == Process::Running
                && self.connect_outcome(place) != ConnectOutcome::Unanswered
                && !self.simulation.world().connection_status(self.external_client, connection).is_blocked
        })
    }
}
