//! A cluster-aware client, which executes operations.
//!
//! - It fetches a slot map from the first seed node that has one, and then starts to work.
//! - It sends each operation to the owner of the key's slot. If the owner is unknown, any node will redirect it. Reads
//!   may go to a replica (READONLY).
//! - A password is sent first on every connection. If it is refused, the commands that waited for the connection
//!   fail.
//! - After redirections, errors, broken connections and timeouts it does what its [`Library`](crate::Library) does.
//!   Unless its [`Policy`](crate::Policy) allows more, it retries a write only if the write certainly had no effect:
//!   there was an error reply, or it was never sent. A write that was sent but not answered ends with an unknown outcome.
//! - Operations start at a steady rate. If their number is limited and too many are in progress, a due operation starts
//!   when another one ends. A closed loop does not catch up on the lost time.
//!
//! The client never sees the true state of a node. Time and random numbers are arguments.

mod attempts;
mod authentication;
mod pacing;
mod redirections;
mod setbacks;

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::{Operation, OperationOutcome};
use rcsim_protocol::{Command, Reply, Slot};

use crate::error_reply::ErrorReply;
use crate::exchange::{ClientEffect, ClientEffects, ClientEvent, FailureReason};
use crate::libraries::Setback;
use crate::planned_operation::{self, GROUP_EXISTS};
use crate::policy::{MapSource, ReadFrom};
use crate::pool::{Admission, ConnectionTarget, Lane, OpenConnection, Pool, Purpose, Request, Ticket};
use crate::refresh::Refresh;
use crate::setup::ClientSetup;
use crate::slot_map::SlotMap;
use crate::workload::{BLOCK_MS, Workload};
use attempts::{Attempt, Attempts, Timer};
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
    /// The operations that continue when the present refresh has ended.
    awaiting_map: Vec<Ticket>,
    pacing: Pacing,
    /// When the requested wake-ups are due, in ns, the earliest last.
    wakes_ns: Vec<u64>,
    /// How many slots MOVED corrected since the last map.
    corrections: u32,
    /// The node that the last MOVED has named. A client without a map sends the next operation there.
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
            awaiting_map: Vec::new(),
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
                fsyncs: 0,
                is_fsynced_by_master: false,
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
            ClientEvent::Connected(conn) => {
                if self.pool.connected(conn, now_ns, turn.effects) {
                    self.open(conn, turn);
                }
            }
            ClientEvent::Closed(conn, end) => self.lose(conn, Some(end), turn),
            ClientEvent::Reply(conn, reply) => self.answered(conn, &reply, turn),
        }
        while let Some(overdue) = self.pool.overdue(now_ns, turn.effects) {
            self.handle_overdue(overdue, turn);
        }
        while let Some((ticket, timer)) = self.attempts.due_timer(now_ns) {
            self.handle_timer(ticket, timer, turn);
        }
        self.start_due(turn);
        self.fetch_map_if_due(turn);
        self.ask_for_wake(turn);
    }

    fn begin(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        self.pacing.begin(turn.now_ns);
        match self.setup.policy.map {
            MapSource::Redirections => self.start_working(turn),
            MapSource::Slots | MapSource::Nodes => self.refresh.want(turn.now_ns),
        }
    }

    // ---- what comes in ----------------------------------------------------------------------------------------

    fn answered(&mut self, conn: u32, reply: &Reply, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some((connection, peer, purpose)) = self.pool.answered(conn) else { return };
        let is_asking = self.asking_on.take() == Some(conn);
        if purpose != Purpose::AuthCommand {
            self.release(connection, turn);
        }
        match purpose {
            Purpose::AuthCommand => self.authenticated(conn, reply, turn),
            // The other prefix is READONLY, which is sent only on connections for reads from replicas.
            Purpose::Prefix => self.asking_on = (!peer.readonly && !reply.is_error()).then_some(conn),
            Purpose::Request(Request::Map) => {
                let map = match self.setup.policy.map {
                    MapSource::Nodes => SlotMap::parse_nodes(reply, peer.address),
                    MapSource::Slots | MapSource::Redirections => SlotMap::parse(reply, peer.address),
                };
                self.learn_map(map, reply, turn);
            }
            Purpose::Request(Request::Operation(ticket)) => {
                if is_asking || reply.is_error() {
                    let answer = Answer { conn, ticket, reply, is_asking };
                    self.report_redirection(answer, turn.effects);
                }
                self.operation_answered(ticket, peer.address, reply, turn);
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
        self.end_wait_for_map(turn.now_ns);
        self.leave_removed_nodes(turn.now_ns);
        self.start_working(turn);
    }

    fn leave_removed_nodes(&mut self, now_ns: u64) {
        let includes_demoted = self.setup.policy.removal.is_some_and(|removal| removal.includes_demoted);
        let masters = includes_demoted.then(|| self.map.masters());
        let is_gone = |peer: ConnectionTarget| match &masters {
            Some(masters) if !peer.readonly => !masters.contains(&peer.address),
            _ => !self.map.nodes().contains(&peer.address),
        };
        self.pool.remove_nodes(&is_gone, now_ns);
    }

    fn end_wait_for_map(&mut self, now_ns: u64) {
        for ticket in self.awaiting_map.drain(..) {
            self.attempts.set_timer(ticket, Timer::Resume, now_ns);
        }
    }

    fn map_failed(&mut self, why: &str, now_ns: u64) {
        self.pacing.wait_for_map(why, now_ns);
        let known = self.map.nodes();
        let others = self.setup.seeds.iter().filter(|seed| !known.contains(seed)).count();
        if self.refresh.failed(now_ns, known.len() + others) {
            self.end_wait_for_map(now_ns);
        }
    }

    /// Handles one reply of an operation. The operation is evaluated when all replies have arrived. The first error
    /// counts, because all later commands went the same way.
    fn operation_answered(
        &mut self,
        ticket: Ticket,
        from: SocketAddr,
        reply: &Reply,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        let index = attempt.replies;
        attempt.replies += 1;
        attempt.answered_by = Some(from);
        match reply {
            Reply::Integer(replicas) if attempt.plan.is_wait(index) => {
                attempt.replicas = u32::try_from(*replicas).ok();
            }
            Reply::Array(counts) if attempt.plan.is_wait(index) => {
                if let [Reply::Integer(local), Reply::Integer(replicas)] = counts[..] {
                    attempt.fsyncs = u16::try_from(local + replicas).unwrap_or(0);
                    attempt.is_fsynced_by_master = local > 0;
                }
            }
            Reply::Error(text) if !attempt.plan.is_wait(index) && !text.starts_with(GROUP_EXISTS) => {
                attempt.refusal.get_or_insert_with(|| ErrorReply::read(text, from));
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
        attempt.is_sent = false;
        let refusal = attempt.refusal.take();
        let outcome = attempt.outcome.take();
        match (refusal, outcome) {
            (Some(refusal), _) => self.refused(ticket, refusal, turn),
            (None, Some(outcome)) => self.finish(ticket, outcome, turn),
            (None, None) => self.finish(ticket, OperationOutcome::Failed("no outcome".into()), turn),
        }
    }

    // ---- the way of an operation ------------------------------------------------------------------------------

    /// Sends an operation to the node that the policy selects.
    fn send(&mut self, ticket: Ticket, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        let is_new = attempt.invoked_ns.is_none();
        attempt.invoked_ns.get_or_insert(turn.now_ns);
        let slot = attempt.plan.slot;
        let blocks = attempt.plan.blocks;
        let wants_replica = self.setup.policy.read_from != ReadFrom::Master && !attempt.plan.kind.is_write();
        if is_new && let Some(expiry) = self.setup.policy.expiry {
            let blocked_ns = if blocks { BLOCK_MS * 1_000_000 } else { 0 };
            self.attempts.set_timer(ticket, Timer::Expire, turn.now_ns + expiry.after_ns + blocked_ns);
        }
        let lane = self.lane(blocks);
        let peer = match wants_replica.then(|| self.replica(slot, turn)).flatten() {
            Some(address) => ConnectionTarget { address, readonly: true, lane },
            None => ConnectionTarget { address: self.master(slot, turn), readonly: false, lane },
        };
        self.send_over(ticket, peer, false, turn);
    }

    /// Sends an operation to this node, whatever the slot map says.
    fn send_to(
        &mut self,
        ticket: Ticket,
        address: SocketAddr,
        is_asking: bool,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        let blocks = attempt.plan.blocks;
        let peer = ConnectionTarget { address, readonly: false, lane: self.lane(blocks) };
        self.send_over(ticket, peer, is_asking, turn);
    }

    const fn lane(&self, blocks: bool) -> Lane {
        if blocks { Lane::Blocking } else { self.pool.usual_lane() }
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

    /// Begins an attempt of an operation.
    fn send_over(
        &mut self,
        ticket: Ticket,
        peer: ConnectionTarget,
        is_asking: bool,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        attempt.begin(peer, is_asking);
        if attempt.unreachable == Some(peer.address) {
            let why = attempt.waits_for().why;
            return self.not_answered(Request::Operation(ticket), Setback::Broken, &why, turn);
        }
        self.submit(Request::Operation(ticket), peer, turn);
    }

    /// Sends a request, now or as soon as it has a connection.
    fn submit(
        &mut self,
        request: Request,
        peer: ConnectionTarget,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        match self.pool.admit(peer, request, turn.now_ns, turn.effects) {
            Admission::Open(connection) => self.write(request, connection, turn),
            Admission::Queued(why) => {
                if let (Request::Operation(ticket), Some(why)) = (request, why)
                    && let Some(attempt) = self.attempts.get_mut(ticket)
                {
                    attempt.note_failure(&why.into(), turn.now_ns);
                }
            }
            Admission::Down(why) => self.not_answered(request, Setback::Broken, &why.into(), turn),
            Admission::Full => {
                self.not_answered(request, Setback::PoolFull, &setbacks::POOL_FULL.into(), turn)
            }
        }
    }

    /// Sends all commands of a request.
    fn write(
        &mut self,
        request: Request,
        connection: OpenConnection,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let mut write =
            |purpose, command| self.pool.write(connection, purpose, command, turn.now_ns, turn.effects);
        let Request::Operation(ticket) = request else {
            let word = if self.setup.policy.map == MapSource::Nodes { "NODES" } else { "SLOTS" };
            return write(Purpose::Request(request), Command::new(["CLUSTER", word]));
        };
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        attempt.is_sent = true;
        if attempt.is_asking {
            write(Purpose::Prefix, Command::new(["ASKING"]));
        }
        for command in attempt.plan.commands() {
            write(Purpose::Request(request), command.clone());
        }
    }

    /// Sends the requests that have waited for a connection which is now ready.
    fn open(&mut self, conn: u32, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some((connection, waiting)) = self.pool.open(conn, turn.now_ns, turn.effects) else { return };
        for request in waiting {
            self.write(request, connection, turn);
        }
        self.release(connection, turn);
    }

    fn release(&mut self, connection: OpenConnection, turn: &mut ClientContext<'_, impl ClientEffects>) {
        if let Some(peer) = self.pool.release(connection) {
            self.serve_line(peer, turn);
        }
    }

    /// Gives the free connections to a target to the requests that wait for one.
    fn serve_line(&mut self, peer: ConnectionTarget, turn: &mut ClientContext<'_, impl ClientEffects>) {
        while let Some(request) = self.pool.next_in_line(peer) {
            self.submit(request, peer, turn);
        }
    }

    fn finish(
        &mut self,
        ticket: Ticket,
        outcome: OperationOutcome,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(attempt) = self.attempts.remove(ticket) else { return };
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
            self.attempts.set_timer(next, Timer::Resume, turn.now_ns + pause_ns);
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
            fsyncs: attempt.fsyncs,
            is_fsynced_by_master: attempt.is_fsynced_by_master,
            unanswered: attempt.may_have_effect,
        };
        turn.effects.push(ClientEffect::Done { operation, answered_by: attempt.answered_by, failure });
    }

    // ---- in the background ------------------------------------------------------------------------------------

    fn fetch_map_if_due(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let is_due = self.refresh.due_ns().is_some_and(|due| due <= turn.now_ns);
        if !is_due || self.setup.policy.map == MapSource::Redirections {
            return;
        }
        if let Some(address) = self.refresh.begin(self.map.nodes(), &self.setup.seeds, turn.draw) {
            let lane =
                if self.setup.policy.map_timeout_ns.is_some() { Lane::Map } else { self.pool.usual_lane() };
            self.submit(Request::Map, ConnectionTarget { address, readonly: false, lane }, turn);
        }
    }

    /// Requests a wake-up for the next deadline, unless one is pending that comes no later.
    fn ask_for_wake(&mut self, turn: &mut ClientContext<'_, impl ClientEffects>) {
        while self.wakes_ns.pop_if(|at| *at <= turn.now_ns).is_some() {}
        let start = if self.has_room() { self.pacing.due_ns() } else { None };
        let refresh = match self.setup.policy.map {
            MapSource::Redirections => None,
            MapSource::Slots | MapSource::Nodes => self.refresh.due_ns(),
        };
        let times = [start, self.attempts.next_timer_ns(), self.pool.deadline_ns(), refresh];
        let next_ns = times.iter().fold(u64::MAX, |next, at| next.min(at.unwrap_or(u64::MAX)));
        if next_ns < self.wakes_ns.last().copied().unwrap_or(u64::MAX) {
            self.wakes_ns.push(next_ns);
            turn.effects.push(ClientEffect::Wake { at_ns: next_ns });
        }
    }
}

#[cfg(test)]
mod tests;
