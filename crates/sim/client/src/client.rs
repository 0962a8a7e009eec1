//! A cluster-aware client, which executes operations.
//!
//! - It fetches a slot map from the first seed node that has one, and then starts to work.
//! - It sends each operation to the owner of the key's slot, over one connection per node. If the owner is unknown,
//!   any node will redirect it. Reads may go to a replica (READONLY).
//! - A password is sent first on every connection. If it is refused, the commands that waited for the connection
//!   fail.
//! - It follows MOVED at once, and ASK once, after sending ASKING.
//! - After temporary errors, broken connections and timeouts it pauses and retries, up to a limit. Unless its policy
//!   allows more, it retries a write only if the write certainly had no effect: there was an error reply, or it was
//!   never sent. A write that was sent but not answered ends with an unknown outcome.
//! - [`Policy`](crate::Policy) decides how these events affect the slot map, how often it retries and how long it
//!   waits.
//! - Operations start at a steady rate. If too many are in progress, a due operation starts when another one ends. A
//!   closed loop does not catch up on the lost time.
//!
//! The client never sees the true state of a node. Time and random numbers are arguments.

mod attempts;
mod authentication;
mod pacing;
mod redirections;

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::{Operation, OperationOutcome};
use rcsim_protocol::{Command, Reply, Slot};

use crate::error_reply::ErrorReply;
use crate::exchange::{ClientEffect, ClientEffects, ClientEvent, ConnectionEnd, FailureReason};
use crate::planned_operation::{self, GROUP_EXISTS};
use crate::policy::{MapSource, Moved, ReadFrom};
use crate::pool::{ConnectionTarget, PendingRequest, Pool};
use crate::refresh::Refresh;
use crate::setup::ClientSetup;
use crate::slot_map::SlotMap;
use crate::workload::Workload;
use attempts::{Attempt, Attempts};
use pacing::Pacing;
use redirections::Answer;

/// A cluster-aware client.
#[derive(Clone, Debug)]
pub struct Client {
    setup: ClientSetup,
    map: SlotMap,
    pool: Pool,
    refresh: Refresh,
    workload: Workload,
    attempts: Attempts,
    pacing: Pacing,
    /// When the requested wake-ups are due, in ns, the earliest last.
    wakes_ns: Vec<u64>,
    /// How many slots MOVED corrected since the last map.
    corrections: u32,
    /// The node that replied last. A client without a map sends the next operation there.
    current: Option<SocketAddr>,
    /// The connection on which the last reply has accepted an ASKING, or has kept it in force.
    asking_on: Option<u32>,
}

/// The context of one call of [`Client::handle`].
struct ClientContext<'a, E> {
    now_ns: u64,
    draw: &'a mut dyn FnMut(u32) -> u32,
    effects: &'a mut E,
}

impl Client {
    /// Creates a client that has not started yet.
    pub fn new(setup: ClientSetup) -> Client {
        let auth_command =
            setup.password.as_deref().map(|password| setup.policy.auth_command.command(password));
        Client {
            map: SlotMap::default(),
            pool: Pool::new(&setup.policy, auth_command),
            refresh: Refresh::new(&setup.policy),
            workload: Workload::new(setup.index, &setup.load),
            attempts: Attempts::default(),
            pacing: Pacing::default(),
            wakes_ns: Vec::new(),
            corrections: 0,
            current: setup.seeds.first().copied(),
            asking_on: None,
            setup,
        }
    }

    /// The configuration.
    pub fn setup(&self) -> &ClientSetup {
        &self.setup
    }

    /// What the client believes about the cluster.
    pub fn slot_map(&self) -> &SlotMap {
        &self.map
    }

    /// Writes in progress, as operations with an unknown outcome that end at `now_ns`.
    pub fn unfinished(&self, now_ns: u64) -> impl Iterator<Item = Operation> {
        let writes = self.attempts.iter().filter(|attempt| attempt.plan.kind.is_write());
        writes.filter_map(move |attempt| {
            let invoked_ns = attempt.invoked_ns?;
            Some(Operation {
                client: self.setup.index,
                key: Arc::clone(&attempt.plan.key),
                kind: attempt.plan.kind.clone(),
                invoked_ns,
                ended_ns: now_ns,
                told_ns: now_ns,
                outcome: OperationOutcome::Unknown,
                answered_by: None,
                replicas: None,
                unanswered: true,
            })
        })
    }

    /// Handles one input. `now_ns` is the virtual time and never decreases; `draw(n)` returns a uniform random number
    /// below `n`; the effects go to `effects`.
    pub fn handle(
        &mut self,
        now_ns: u64,
        input: ClientEvent,
        draw: &mut dyn FnMut(u32) -> u32,
        effects: &mut impl ClientEffects,
    ) {
        let turn = &mut ClientContext { now_ns, draw, effects };
        match input {
            ClientEvent::Start => self.begin(turn),
            ClientEvent::Wake => (),
            ClientEvent::Connected(conn) => self.pool.connected(conn, now_ns, turn.effects),
            ClientEvent::Closed(conn, end) => self.lose(conn, Some(end), turn),
            ClientEvent::Reply(conn, reply) => self.answered(conn, &reply, turn),
        }
        while let Some(conn) = self.pool.overdue(now_ns) {
            turn.effects.push(ClientEffect::Close { conn });
            self.lose(conn, None, turn);
        }
        while let Some(number) = self.attempts.resumed(now_ns) {
            self.resume(number, turn);
        }
        self.start_due(turn);
        self.fetch_map_if_due(turn);
        self.ask_for_wake(turn);
    }

    fn begin(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        self.pacing.begin(turn.now_ns);
        match self.setup.policy.map {
            MapSource::Redirections => self.start_working(turn),
            MapSource::Slots | MapSource::Shards => self.refresh.want(),
        }
    }

    // ---- what comes in ----------------------------------------------------------------------------------------

    fn answered(&mut self, conn: u32, reply: &Reply, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some((peer, request)) = self.pool.answered(conn) else { return };
        let is_asking = self.asking_on.take() == Some(conn);
        match request {
            PendingRequest::AuthCommand => self.authenticated(conn, reply, turn),
            // The other prefix is READONLY, which is sent only on connections for reads from replicas.
            PendingRequest::Prefix => self.asking_on = (!peer.readonly && !reply.is_error()).then_some(conn),
            PendingRequest::Map => {
                let map = match self.setup.policy.map {
                    MapSource::Shards => SlotMap::parse_shards(reply, peer.address),
                    MapSource::Slots | MapSource::Redirections => SlotMap::parse(reply, peer.address),
                };
                self.learn_map(map, reply, turn);
            }
            PendingRequest::Operation(number) => {
                if is_asking || reply.is_error() {
                    let answer = Answer { conn, number, reply, is_asking };
                    self.report_redirection(answer, turn.effects);
                }
                self.operation_answered(number, peer.address, reply, turn);
            }
        }
    }

    fn learn_map(
        &mut self,
        map: Option<SlotMap>,
        reply: &Reply,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(map) = map else {
            let why: &str = match reply {
                Reply::Error(text) => text,
                _ if SlotMap::has_host_names(reply) => "simulated clients cannot resolve host names",
                _ => "no node serves a slot",
            };
            return self.map_failed(why, turn.now_ns);
        };
        self.map = map;
        self.corrections = 0;
        self.refresh.succeeded(turn.now_ns);
        self.start_working(turn);
    }

    fn map_failed(&mut self, why: &str, now_ns: u64) {
        self.pacing.wait_for_map(why, now_ns);
        let known = self.map.nodes();
        let others = self.setup.seeds.iter().filter(|seed| !known.contains(seed)).count();
        self.refresh.failed(now_ns, known.len() + others);
    }

    /// Handles one reply of an operation. The operation is evaluated when all replies have arrived. The first error
    /// counts, because all later commands went the same way.
    fn operation_answered(
        &mut self,
        number: u32,
        from: SocketAddr,
        reply: &Reply,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        let index = attempt.replies;
        attempt.replies += 1;
        attempt.answered_by = Some(from);
        match reply {
            Reply::Integer(replicas) if attempt.plan.is_wait(index) => {
                attempt.replicas = u32::try_from(*replicas).ok();
            }
            Reply::Error(text) if !attempt.plan.is_wait(index) && !text.starts_with(GROUP_EXISTS) => {
                attempt.refusal.get_or_insert_with(|| ErrorReply::read(text, &self.setup.policy, from));
            }
            reply if attempt.plan.is_decisive(index) => {
                attempt.outcome = Some(planned_operation::outcome(&attempt.plan.kind, reply));
                attempt.told_ns = Some(turn.now_ns);
            }
            _ => {}
        }
        if attempt.replies < attempt.plan.reply_count() {
            return;
        }
        let refusal = attempt.refusal.take();
        let outcome = attempt.outcome.take();
        match (refusal, outcome) {
            (Some(refusal), _) => self.refused(number, refusal, turn),
            (None, Some(outcome)) => self.finish(number, outcome, turn),
            (None, None) => self.finish(number, OperationOutcome::Failed("no outcome".into()), turn),
        }
    }

    fn refused(
        &mut self,
        number: u32,
        refusal: ErrorReply,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        match refusal {
            ErrorReply::Moved(slot, owner) => {
                self.moved(slot, owner);
                self.redirect(number, owner, false, turn);
            }
            ErrorReply::Ask(to) => self.redirect(number, to, true, turn),
            ErrorReply::TryAgain(why) => self.repeat_as_redirection(number, &why, turn.now_ns),
            ErrorReply::Temporary(why) => {
                self.failure(turn.now_ns);
                self.try_again_later(number, &why, turn);
            }
            ErrorReply::Permanent(why) => self.finish(number, OperationOutcome::Failed(why), turn),
        }
    }

    fn moved(&mut self, slot: Slot, owner: SocketAddr) {
        self.current = Some(owner);
        match self.setup.policy.moved {
            Moved::Correct { map_every } => {
                self.map.set_owner(slot, owner);
                self.corrections += 1;
                if self.corrections >= map_every {
                    self.refresh.want();
                }
            }
            Moved::Refresh => self.refresh.want(),
            Moved::Ignore => {}
        }
    }

    fn failure(&mut self, now_ns: u64) {
        match self.setup.policy.refresh_on_error_ns {
            Some(0) => self.refresh.want(),
            Some(later_ns) => self.refresh.want_at(now_ns + later_ns),
            None => {}
        }
    }

    /// Handles a lost connection and everything that was pending on it. Without `end`, the client closed it itself.
    fn lose(
        &mut self,
        conn: u32,
        end: Option<ConnectionEnd>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(lost) = self.pool.remove(conn) else { return };
        let why: Arc<str> = match end {
            Some(end) => end.reason().into(),
            None if lost.sent => "no answer in time".into(),
            None => "no connection in time".into(),
        };
        self.failure(turn.now_ns);
        if self.setup.policy.map == MapSource::Redirections {
            // Without a map the client continues with a random seed node.
            self.current = Some(self.setup.seeds[(turn.draw)(self.setup.seeds.len() as u32) as usize]);
        }
        let mut before = None;
        for request in lost.requests {
            match request {
                PendingRequest::AuthCommand | PendingRequest::Prefix => (),
                PendingRequest::Map => self.map_failed(&why, turn.now_ns),
                // Several commands of one operation are adjacent in the queue; count the operation once.
                PendingRequest::Operation(number) if before == Some(number) => (),
                PendingRequest::Operation(number) => {
                    before = Some(number);
                    self.not_answered(number, lost.sent, &why, turn);
                }
            }
        }
    }

    fn not_answered(
        &mut self,
        number: u32,
        sent: bool,
        why: &Arc<str>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        // The decisive reply may have arrived, with only the reply to WAIT missing.
        if let (None, Some(outcome)) = (&attempt.refusal, attempt.outcome.take()) {
            return self.finish(number, outcome, turn);
        }
        let is_write = attempt.plan.kind.is_write();
        let policy = &self.setup.policy;
        attempt.may_have_effect |= sent && attempt.refusal.is_none() && is_write;
        // A client whose BLPOP had no answer sends the next one instead of the same one again.
        let is_resent = match is_write {
            true => policy.resends_writes && !attempt.plan.blocks,
            false => policy.resends_reads,
        };
        if attempt.may_have_effect && !is_resent {
            attempt.note_failure(why, turn.now_ns);
            self.finish(number, OperationOutcome::Unknown, turn);
        } else if sent && !is_write && !is_resent {
            self.finish(number, OperationOutcome::Failed(Arc::clone(why)), turn);
        } else {
            self.try_again_later(number, why, turn);
        }
    }

    // ---- the way of an operation ------------------------------------------------------------------------------

    /// Sends an operation to the node that the policy selects.
    fn send(&mut self, number: u32, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        attempt.invoked_ns.get_or_insert(turn.now_ns);
        let slot = attempt.plan.slot;
        let wants_replica = self.setup.policy.read_from != ReadFrom::Master && !attempt.plan.kind.is_write();
        let blocking = attempt.plan.blocks.then_some(number);
        let peer = match wants_replica.then(|| self.replica(slot, turn)).flatten() {
            Some(address) => ConnectionTarget { address, readonly: true, blocking },
            None => ConnectionTarget { address: self.master(slot, turn), readonly: false, blocking },
        };
        self.say(number, peer, turn);
    }

    /// Sends an operation whose pause is over, unless it has reached a limit.
    fn resume(&mut self, number: u32, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        let queue = attempt.target.zip(attempt.queue_deadline_ns(&self.setup.policy));
        let is_dropped = queue.is_some_and(|(peer, deadline_ns)| {
            deadline_ns <= turn.now_ns || !self.map.nodes().contains(&peer.address)
        });
        if is_dropped || attempt.redirects > self.setup.policy.redirects {
            let outcome = OperationOutcome::Failed(attempt.waits_for().why);
            self.finish(number, outcome, turn);
        } else if let Some((peer, deadline_ns)) = queue {
            self.say(number, peer, turn);
            self.pool.connect_by(peer, deadline_ns);
        } else {
            self.send(number, turn);
        }
    }

    /// The owner of a slot, or any node if the owner is unknown.
    fn master(&self, slot: Slot, turn: &mut ClientContext<'_, impl ClientEffects>) -> SocketAddr {
        if let (MapSource::Redirections, Some(current)) = (self.setup.policy.map, self.current) {
            return current;
        }
        self.map.owner(slot).unwrap_or_else(|| {
            let nodes = self.map.nodes();
            nodes[(turn.draw)(nodes.len() as u32) as usize]
        })
    }

    /// A replica of the slot's owner. `None` if there is none, or if the policy selects the master this time.
    fn replica(&self, slot: Slot, turn: &mut ClientContext<'_, impl ClientEffects>) -> Option<SocketAddr> {
        let mut replicas = self.map.replicas(slot);
        let masters = u32::from(self.setup.policy.read_from == ReadFrom::Any);
        let choices = replicas.len() as u32 + masters;
        if choices == masters {
            return None;
        }
        replicas.nth((turn.draw)(choices) as usize)
    }

    /// Sends all commands of an operation to a node.
    fn say(&mut self, number: u32, peer: ConnectionTarget, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        (attempt.replies, attempt.refusal, attempt.outcome, attempt.replicas) = (0, None, None, None);
        (attempt.told_ns, attempt.target) = (None, Some(peer));
        for command in attempt.plan.commands() {
            self.pool.ask(
                peer,
                PendingRequest::Operation(number),
                command.clone(),
                turn.now_ns,
                turn.effects,
            );
        }
    }

    fn redirect(
        &mut self,
        number: u32,
        to: SocketAddr,
        asking: bool,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        let retries = if self.setup.policy.shares_attempts { attempt.retries } else { 0 };
        if attempt.redirects + retries >= self.setup.policy.redirects {
            return self.finish(number, OperationOutcome::Failed("too many redirections".into()), turn);
        }
        attempt.redirects += 1;
        let blocking = attempt.plan.blocks.then_some(number);
        let peer = ConnectionTarget { address: to, readonly: false, blocking };
        if asking {
            let command = Command::new(["ASKING"]);
            self.pool.ask(peer, PendingRequest::Prefix, command, turn.now_ns, turn.effects);
        }
        self.say(number, peer, turn);
    }

    /// Repeats an operation after TRYAGAIN. Even the last attempt is followed by its pause, as in redis-py.
    fn repeat_as_redirection(&mut self, number: u32, why: &Arc<str>, now_ns: u64) {
        let policy = &self.setup.policy;
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        attempt.note_failure(why, now_ns);
        let pause_ns =
            if attempt.redirects > policy.redirects / 2 { policy.try_again_pause_ns } else { None };
        attempt.redirects += 1;
        self.attempts.resume_at(number, now_ns + pause_ns.unwrap_or(0));
    }

    /// Retries after a pause, or gives up. A write that was sent before may have had an effect.
    fn try_again_later(
        &mut self,
        number: u32,
        why: &Arc<str>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let policy = &self.setup.policy;
        let Some(attempt) = self.attempts.get_mut(number) else { return };
        attempt.note_failure(why, turn.now_ns);
        let redirects = if policy.shares_attempts { attempt.redirects } else { 0 };
        if attempt.retries + redirects >= policy.retries {
            let failed = OperationOutcome::Failed(Arc::clone(why));
            let outcome = if attempt.may_have_effect { OperationOutcome::Unknown } else { failed };
            return self.finish(number, outcome, turn);
        }
        let pause_ns = policy.pause_ns(attempt.retries, why, turn.draw);
        attempt.retries += 1;
        let latest_ns = attempt.queue_deadline_ns(policy).unwrap_or(u64::MAX);
        self.attempts.resume_at(number, latest_ns.min(turn.now_ns + pause_ns));
    }

    fn finish(
        &mut self,
        number: u32,
        outcome: OperationOutcome,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.remove(number) else { return };
        let failure = match &outcome {
            OperationOutcome::Failed(why) => {
                Some(FailureReason { why: Arc::clone(why), asked: attempt.asked(), since_ns: turn.now_ns })
            }
            OperationOutcome::Unknown => Some(attempt.waits_for()),
            _ => None,
        };
        // The last attempt was refused, but an earlier one without a reply may have had an effect.
        let uncertain = attempt.may_have_effect && matches!(outcome, OperationOutcome::Failed(_));
        let outcome = if uncertain { OperationOutcome::Unknown } else { outcome };
        let sequel = self.workload.sequel(&attempt.plan, &outcome);
        self.rest_after(&attempt, failure.is_some(), turn);
        if let Some((plan, pause_ns)) = sequel {
            let next = self.attempts.add(Attempt::new(plan));
            self.attempts.resume_at(next, turn.now_ns + pause_ns);
        }
        let operation = Operation {
            client: self.setup.index,
            key: attempt.plan.key,
            kind: attempt.plan.kind,
            invoked_ns: attempt.invoked_ns.unwrap_or(turn.now_ns),
            ended_ns: turn.now_ns,
            told_ns: if outcome.is_ok() { attempt.told_ns.unwrap_or(turn.now_ns) } else { turn.now_ns },
            outcome,
            answered_by: None,
            replicas: attempt.replicas,
            unanswered: attempt.may_have_effect,
        };
        turn.effects.push(ClientEffect::Done { operation, answered_by: attempt.answered_by, failure });
    }

    // ---- in the background ------------------------------------------------------------------------------------

    fn fetch_map_if_due(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let word = match self.setup.policy.map {
            MapSource::Slots => "SLOTS",
            MapSource::Shards => "SHARDS",
            MapSource::Redirections => return,
        };
        if self.refresh.due_ns().is_none_or(|due| due > turn.now_ns) {
            return;
        }
        if let Some(address) = self.refresh.begin(self.map.nodes(), &self.setup.seeds, turn.draw) {
            let command = Command::new(["CLUSTER", word]);
            let peer = ConnectionTarget { address, readonly: false, blocking: None };
            self.pool.ask(peer, PendingRequest::Map, command, turn.now_ns, turn.effects);
        }
    }

    /// Requests a wake-up for the next deadline, unless one is pending that comes no later.
    fn ask_for_wake(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        while self.wakes_ns.pop_if(|at| *at <= turn.now_ns).is_some() {}
        let start = if self.has_room() { self.pacing.due_ns() } else { None };
        let refresh = match self.setup.policy.map {
            MapSource::Redirections => None,
            MapSource::Slots | MapSource::Shards => self.refresh.due_ns(),
        };
        let times = [start, self.attempts.resume_ns(), self.pool.deadline_ns(), refresh];
        let next_ns = times.iter().fold(u64::MAX, |next, at| next.min(at.unwrap_or(u64::MAX)));
        if next_ns < self.wakes_ns.last().copied().unwrap_or(u64::MAX) {
            self.wakes_ns.push(next_ns);
            turn.effects.push(ClientEffect::Wake { at_ns: next_ns });
        }
    }
}

#[cfg(test)]
mod tests;
