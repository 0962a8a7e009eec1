//! The record of an application's requests. It has passwords as they were sent, so reports mask them.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use rcsim_protocol::conversation::{Rejection, is_queued};
use rcsim_protocol::{Command, Reply};

use crate::change_log::ChangeLog;
use crate::record::Place;

/// The clients of `rcsim serve` may subscribe for days, so the list of their closes needs a bound.
const MOST_CLOSED_SUBSCRIBERS: usize = 10_000;

/// A key, cut like those of a command, and its new TTL in ms; a longer one is `u32::MAX`.
pub type KeyTtl = (Arc<[u8]>, u32);

/// Ends a word, a command or a list of which the record has only the beginning.
pub const CUT_MARK: &str = "…";

/// The requests of one host, in the order in which they were sent; a failed connect is listed at its end. Clones share them.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct RequestLog {
    requests: Arc<VecDeque<LoggedRequest>>,
    forgotten: u64,
    given_up_until_ns: Option<u64>,
    connected_until_ns: u64,
    /// The number of each subscribed connection that the host has closed itself, and the time in ns.
    closed_subscribers: Arc<Vec<(u32, u64)>>,
    changes: ChangeLog,
}

/// One attempt at a command, or something else that happened on a connection.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct LoggedRequest {
    /// Its position among those of its host, from 0.
    pub number: u64,
    /// The number of the connection.
    pub connection: u32,
    /// `None` if no node has the address.
    pub node: Option<Place>,
    /// What it is.
    pub subject: RequestSubject,
    /// Bit `i` is set if word `i` of the command is a key.
    pub key_words: u32,
    /// In virtual ns.
    pub sent_ns: u64,
    /// When it stopped waiting, in virtual ns.
    pub ended_ns: Option<u64>,
    /// What the node has sent, even if that never arrived. For a subscription it is the last confirmation.
    pub reply: Option<Reply>,
    /// What has reached the host.
    pub end: RequestEnd,
    /// Whether it has changed a key; `None` if that is unknown, as for most writes on a server binary. A transaction's changes belong to its EXEC.
    pub has_changed_data: Option<bool>,
    /// The longest TTL that it has given a key, in ms. On a server binary it is recorded only in a search.
    pub ttl_ms: Option<u32>,
    /// Whether one of its TTLs belongs to a field of a hash.
    pub has_set_field_ttl: bool,
    /// Behind a pointer, because most requests have none.
    ttls: Option<Arc<Vec<KeyTtl>>>,
    /// Why it may repeat an earlier, equal command of its host, and how many requests earlier that is.
    resend: Option<Resend>,
    resend_distance: u32,
    /// Whether a change was acknowledged, and lost later. Only reliable if the run's losses are known.
    pub is_lost: bool,
    /// The first fault that it has triggered, as an index into the run's faults.
    pub fault: Option<u32>,
}

/// How a command follows an equal one. The wire does not show whether its sender means the same operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Resend {
    /// That one was redirected or refused, or got no reply, and the host has begun no other work since.
    Direct,
    /// The same after other work. It is a retry, or belongs to another task or a later test.
    AfterOtherWork,
    /// That one's reply is overdue. It is a retry after a timeout, or belongs to another task.
    WhileWaiting,
}

/// What a [`LoggedRequest`] is about.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum RequestSubject {
    /// A command.
    Command(Command),
    /// An attempt to connect that has failed.
    Connect,
    /// A message that the node has pushed; it is the reply.
    Push,
    /// The loss of a connection on which no command waited.
    Disconnect,
}

/// How a request has ended for its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum RequestEnd {
    /// It still waits.
    Waiting,
    /// The reply has arrived.
    Answered,
    /// No reply is due, as after CLIENT REPLY OFF.
    NoReplyDue,
    /// The sender has closed the connection, or has ended.
    Abandoned,
    /// The other end has closed the connection.
    Closed,
    /// The connection was reset.
    Reset,
    /// Nothing listens at the address.
    Refused,
    /// TCP has given up.
    TimedOut,
    /// No host has the name.
    UnknownHost,
}

/// Something about a served client's request that belongs into the story.
#[derive(Clone, Debug)]
pub enum RequestNotice {
    /// `lose-reply` has hit it.
    ReplyLost(LoggedRequest),
    /// It has run before, without its reply arriving.
    RanAgain(LoggedRequest),
    /// An equal command has, of which it may be a retry.
    MayHaveRunAgain(LoggedRequest),
}

impl RequestLog {
    /// The requests that are kept.
    pub fn all(&self) -> &VecDeque<LoggedRequest> {
        &self.requests
    }

    /// The number of oldest requests that were dropped to bound the memory.
    pub fn forgotten(&self) -> u64 {
        self.forgotten
    }

    /// The request with this number, unless it is forgotten.
    #[inline]
    pub fn get(&self, number: u64) -> Option<&LoggedRequest> {
        self.requests.get(number.checked_sub(self.forgotten)? as usize)
    }

    /// For a request that has run, the equal one that it may repeat and that has run too. With it comes whether each
    /// attempt since was [direct](Resend::Direct).
    pub fn earlier_execution(&self, request: &LoggedRequest) -> Option<(&LoggedRequest, bool)> {
        let mut link = request.resend()?;
        if !request.has_run() {
            return None;
        }
        let mut is_direct = true;
        loop {
            let earlier = self.get(link.0)?;
            is_direct &= link.1 == Resend::Direct;
            if earlier.has_run() {
                return Some((earlier, is_direct));
            }
            link = earlier.resend()?;
        }
    }

    /// Whether a program has closed the connection of a request that waited, and has printed more afterwards. So the request
    /// did not merely end with its process.
    pub fn was_given_up(&self, request: &LoggedRequest) -> bool {
        request.end == RequestEnd::Abandoned && request.ended_ns <= self.given_up_until_ns
    }

    /// Makes [`RequestLog::was_given_up`] true of the requests that were abandoned up to this time.
    pub fn give_up_until(&mut self, ns: u64) {
        self.given_up_until_ns = Some(ns);
    }

    /// The time in ns until which the host has kept a connection to a node; `u64::MAX` if it still has one.
    pub fn connected_until_ns(&self) -> u64 {
        self.connected_until_ns
    }

    /// Sets [`RequestLog::connected_until_ns`].
    pub fn set_connected_until(&mut self, ns: u64) {
        self.connected_until_ns = ns;
    }

    /// When the host itself has closed a connection on which it had subscribed, in ns.
    pub fn subscriber_closed_ns(&self, connection: u32) -> Option<u64> {
        let (_, ns) = self.closed_subscribers.iter().find(|(number, _)| *number == connection)?;
        Some(*ns)
    }

    /// Notes the value of [`RequestLog::subscriber_closed_ns`].
    pub fn note_closed_subscriber(&mut self, connection: u32, ns: u64) {
        if self.closed_subscribers.len() < MOST_CLOSED_SUBSCRIBERS {
            Arc::make_mut(&mut self.closed_subscribers).push((connection, ns));
        }
    }

    /// What the requests have done to keys. Only simulated nodes report that.
    pub fn changes(&self) -> &ChangeLog {
        &self.changes
    }

    /// Like [`RequestLog::changes`], to add one.
    pub fn changes_mut(&mut self) -> &mut ChangeLog {
        &mut self.changes
    }

    /// Appends a request that waits, and returns it. At most `limit` are kept.
    #[inline]
    pub fn begin(
        &mut self,
        subject: RequestSubject,
        connection: u32,
        node: Option<Place>,
        sent_ns: u64,
        limit: usize,
    ) -> &mut LoggedRequest {
        let requests = Arc::make_mut(&mut self.requests);
        if requests.len() >= limit {
            requests.pop_front();
            self.forgotten += 1;
        } else if requests.len() == requests.capacity() {
            // Growing copies all requests, whereas room that is never used takes no real memory.
            requests.reserve_exact((7 * requests.len()).max(32).min(limit - requests.len()));
        }
        requests.push_back(LoggedRequest {
            number: self.forgotten + requests.len() as u64,
            connection,
            node,
            subject,
            key_words: 0,
            sent_ns,
            ended_ns: None,
            reply: None,
            end: RequestEnd::Waiting,
            has_changed_data: Some(false),
            ttl_ms: None,
            has_set_field_ttl: false,
            ttls: None,
            resend: None,
            resend_distance: 0,
            is_lost: false,
            fault: None,
        });
        requests.back_mut().expect("one was just added")
    }

    /// Like [`RequestLog::get`], to change it.
    #[inline]
    pub fn get_mut(&mut self, number: u64) -> Option<&mut LoggedRequest> {
        Arc::make_mut(&mut self.requests).get_mut(number.checked_sub(self.forgotten)? as usize)
    }
}

/// Leaves out the requests, with their passwords.
impl fmt::Debug for RequestLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RequestLog({})", self.requests.len())
    }
}

impl LoggedRequest {
    /// Its command, if it is one.
    pub fn command(&self) -> Option<&Command> {
        if let RequestSubject::Command(command) = &self.subject { Some(command) } else { None }
    }

    /// The number of the equal command that it may repeat.
    pub fn resend(&self) -> Option<(u64, Resend)> {
        Some((self.number - u64::from(self.resend_distance), self.resend?))
    }

    /// Sets [`LoggedRequest::resend`], unless that command is not an earlier one.
    pub fn set_resend(&mut self, number: u64, resend: Resend) {
        if let Ok(distance @ 1..) = u32::try_from(self.number.saturating_sub(number)) {
            (self.resend, self.resend_distance) = (Some(resend), distance);
        }
    }

    /// The number of the equal command that was redirected or refused, or got no reply, before it was sent.
    pub fn previous_attempt(&self) -> Option<u64> {
        self.resend().filter(|(_, resend)| *resend != Resend::WhileWaiting).map(|(number, _)| number)
    }

    /// The keys among the recorded words.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        let words = self.command().into_iter().flat_map(Command::words);
        (0..u32::BITS).zip(words).filter(|(index, _)| self.key_words >> index & 1 == 1).map(|(_, word)| word)
    }

    /// The TTLs that it has given keys, in order. On a server binary they are recorded only in a search.
    pub fn ttls(&self) -> &[KeyTtl] {
        self.ttls.as_deref().map_or(&[], Vec::as_slice)
    }

    /// Adds to [`LoggedRequest::ttls`].
    pub fn note_ttl(&mut self, ttl: KeyTtl) {
        self.ttl_ms = self.ttl_ms.max(Some(ttl.1));
        Arc::make_mut(self.ttls.get_or_insert_with(|| Arc::new(Vec::with_capacity(1)))).push(ttl);
    }

    /// The reply, if it has reached the sender.
    pub fn received(&self) -> Option<&Reply> {
        if self.end == RequestEnd::Answered { self.reply.as_ref() } else { None }
    }

    /// The redirection or refusal that has reached the sender.
    pub fn rejection(&self) -> Option<Rejection> {
        Rejection::of(self.received()?)
    }

    /// Whether it is a command that is known to have run.
    pub fn has_run(&self) -> bool {
        let is_result = |reply: &Reply| !reply.is_error() && !is_queued(reply);
        self.has_changed_data == Some(true)
            || self.command().is_some() && self.reply.as_ref().is_some_and(is_result)
    }
}
