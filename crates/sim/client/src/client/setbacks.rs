//! What follows an error reply, a lost connection or an expired time limit.
//!
//! The library decides whether and where an operation is tried again. This file carries that out, and keeps a write that
//! may have had an effect from being sent again unless the policy allows it.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_observe::OperationOutcome;
use rcsim_protocol::Slot;

use super::attempts::Timer;
use super::{Client, ClientContext};
use crate::error_reply::ErrorReply;
use crate::exchange::{ClientEffect, ClientEffects, ConnectionEnd};
use crate::libraries::{MapUse, Reaction, Route, Setback, Situation};
use crate::policy::{Library, Moved};
use crate::pool::{ConnectionTarget, Overdue, Request, Ticket};

/// The reason for a request that has got no connection from its pool.
pub(super) const POOL_FULL: &str = "no free connection in the pool";

impl Client {
    /// Handles the error reply of an attempt.
    pub(super) fn refused(
        &mut self,
        ticket: Ticket,
        refusal: ErrorReply,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let (to, setback) = match refusal {
            ErrorReply::Moved(slot, owner) => {
                self.moved(slot, owner, turn.now_ns);
                (owner, Setback::Moved)
            }
            ErrorReply::Ask(to) => (to, Setback::Ask),
            ErrorReply::Other(why) => {
                let code = why.split(' ').next().unwrap_or_default();
                return self.set_back(ticket, Setback::Error(code), &why, turn);
            }
        };
        let Some(reaction) = self.reaction(ticket, setback, turn) else { return };
        match reaction.route {
            Route::Redirection => self.send_to(ticket, to, setback == Setback::Ask, turn),
            Route::Nowhere => {
                self.finish(ticket, OperationOutcome::Failed("too many redirections".into()), turn)
            }
            _ => self.attempts.resume_at(ticket, reaction, turn.now_ns),
        }
    }

    /// Handles something in the pool whose time has come.
    pub(super) fn handle_overdue(
        &mut self,
        overdue: Overdue,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        match overdue {
            Overdue::Connection(conn) => {
                turn.effects.push(ClientEffect::Close { conn });
                self.lose(conn, None, turn);
            }
            Overdue::Request(request) => {
                self.not_answered(request, Setback::PoolFull, &POOL_FULL.into(), turn)
            }
            Overdue::Refresh(address) => {
                self.refresh.avoid(address);
                self.refresh.want(turn.now_ns);
            }
        }
    }

    /// Handles a lost connection and everything that was pending on it. Without `end`, the client closed it itself.
    pub(super) fn lose(
        &mut self,
        conn: u32,
        end: Option<ConnectionEnd>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(lost) = self.pool.lose(conn, end, turn.now_ns, turn.draw) else { return };
        self.connection_ended(lost.peer, turn);
        let setback = if lost.is_removed { Setback::Removed } else { Setback::Broken };
        let why = lost.why.into();
        let reroutes = lost.was_last_dial && self.setup.policy.reroutes_after_dials();
        for request in lost.requests {
            self.not_answered(request, setback, &why, turn);
            if reroutes && let Request::Operation(ticket) = request {
                self.reroute(ticket, lost.peer.address, turn.now_ns);
            }
        }
    }

    /// Does what the end of a connection calls for, even if no request was using it.
    pub(super) fn connection_ended(
        &mut self,
        peer: ConnectionTarget,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        match self.setup.policy.library {
            Library::Plain => self.refresh.want(turn.now_ns),
            Library::RedisPy => self.refresh.avoid(peer.address),
            _ => {}
        }
        self.serve_line(peer, turn);
    }

    /// Handles a request that has lost its connection, or has not got one.
    pub(super) fn not_answered(
        &mut self,
        request: Request,
        setback: Setback<'_>,
        why: &Arc<str>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Request::Operation(ticket) = request else { return self.map_failed(why, turn.now_ns) };
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        if let Some(outcome) = attempt.abandon_replies() {
            return self.finish(ticket, outcome, turn);
        }
        // A client whose BLPOP had no answer sends the next one instead of the same one again.
        if attempt.may_have_effect && (!self.setup.policy.resends_writes || attempt.plan.blocks) {
            attempt.note_failure(why, turn.now_ns);
            return self.finish(ticket, OperationOutcome::Unknown, turn);
        }
        self.set_back(ticket, setback, why, turn);
    }

    /// Handles a timer of an operation.
    pub(super) fn handle_timer(
        &mut self,
        ticket: Ticket,
        timer: Timer,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        match timer {
            Timer::Resume => self.resume(ticket, turn),
            Timer::Expire => self.expire(ticket, turn),
        }
    }

    /// Lets an operation that has used up its dials continue with a new map. One that has no attempt left has ended by
    /// now, and causes no refresh.
    fn reroute(&mut self, ticket: Ticket, unreachable: SocketAddr, now_ns: u64) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        attempt.unreachable = Some(unreachable);
        attempt.next.route = Route::ByMap;
        self.refresh.want(now_ns);
    }

    fn moved(&mut self, slot: Slot, owner: SocketAddr, now_ns: u64) {
        self.current = Some(owner);
        match self.setup.policy.moved {
            Moved::Correct { map_every } => {
                self.map.set_owner(slot, owner);
                self.corrections += 1;
                if self.corrections >= map_every {
                    self.refresh.want(now_ns);
                }
            }
            Moved::Refresh => self.refresh.want(now_ns),
            Moved::Ignore => {}
        }
    }

    /// Retries an operation or gives it up, after a setback that is no redirection.
    fn set_back(
        &mut self,
        ticket: Ticket,
        setback: Setback<'_>,
        why: &Arc<str>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        let Some(reaction) = self.reaction(ticket, setback, turn) else { return };
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        attempt.note_failure(why, turn.now_ns);
        if reaction.route == Route::Nowhere && reaction.pause_ns == 0 {
            self.refresh_if(reaction.map == MapUse::Await, turn.now_ns);
            self.finish(ticket, OperationOutcome::Failed(Arc::clone(why)), turn);
        } else {
            self.attempts.resume_at(ticket, reaction, turn.now_ns);
        }
    }

    /// Asks the library, and starts the refresh for which the operation does not wait.
    fn reaction(
        &mut self,
        ticket: Ticket,
        setback: Setback<'_>,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) -> Option<Reaction> {
        let attempt = self.attempts.get_mut(ticket)?;
        let age_ns = attempt.invoked_ns.map_or(0, |invoked_ns| turn.now_ns - invoked_ns);
        let policy = &self.setup.policy;
        let reaction =
            Situation { policy, setback, tries: &mut attempt.tries, age_ns, draw: turn.draw }.react();
        self.refresh_if(reaction.map == MapUse::Refresh, turn.now_ns);
        Some(reaction)
    }

    fn refresh_if(&mut self, is_wanted: bool, now_ns: u64) {
        if is_wanted {
            self.refresh.want(now_ns);
        }
    }

    /// Continues an operation whose pause is over, or whose new map has come.
    fn resume(&mut self, ticket: Ticket, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        let awaits_map = match std::mem::replace(&mut attempt.next.map, MapUse::Keep) {
            MapUse::Keep | MapUse::Refresh => false,
            MapUse::Await => true,
            MapUse::AwaitOwn => !self.refresh.is_wanted(),
        };
        if awaits_map {
            self.refresh.want(turn.now_ns);
            return self.awaiting_map.push(ticket);
        }
        match (attempt.next.route, attempt.target) {
            (Route::Nowhere, _) => {
                let outcome = OperationOutcome::Failed(attempt.waits_for().why);
                self.finish(ticket, outcome, turn);
            }
            (Route::SameNode, Some(peer)) => self.send_over(ticket, peer, false, turn),
            (route @ (Route::AnyMaster | Route::OtherMaster), last) => {
                let mut masters = self.map.masters();
                if route == Route::OtherMaster && masters.len() > 1 {
                    masters.retain(|master| last.is_none_or(|last| last.address != *master));
                }
                let master = masters[(turn.draw)(masters.len() as u32) as usize];
                self.send_to(ticket, master, false, turn);
            }
            _ => self.send(ticket, turn),
        }
    }

    /// Ends an operation whose time limit is over. Its connection stays.
    fn expire(&mut self, ticket: Ticket, turn: &mut ClientContext<'_, impl ClientEffects>) {
        let Some(attempt) = self.attempts.get_mut(ticket) else { return };
        let was_sent = attempt.is_sent;
        if was_sent && !self.setup.policy.expiry.is_some_and(|expiry| expiry.includes_sent) {
            return;
        }
        if was_sent || attempt.failure.is_none() {
            let why = if was_sent { "no answer in time" } else { "no connection in time" };
            attempt.note_failure(&why.into(), turn.now_ns);
        }
        let peer = attempt.target;
        let outcome = attempt.abandon_replies().unwrap_or(OperationOutcome::Failed(attempt.waits_for().why));
        self.finish(ticket, outcome, turn);
        if let Some(peer) = peer {
            let has_ended =
                |request| matches!(request, Request::Operation(it) if !self.attempts.contains(it));
            self.pool.forget_ended(peer, &has_ended);
        }
    }
}
