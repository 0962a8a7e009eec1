//! Config epochs outside of elections: the bump without votes, and collisions.
//!
//! Rules: EP-1 … EP-9. A new config epoch is always `currentEpoch + 1`.

use rcsim_observe::Event;
use rcsim_observe::reason::EpochCause;
use rcsim_protocol::bus::Header;
use rcsim_protocol::{Change, Epoch, NodeIx, Rule};

use crate::cluster::Cluster;
use crate::context::Context;

impl Cluster {
    /// The greatest epoch that I know of (EP-2).
    pub(super) fn max_epoch(&self) -> Epoch {
        let known = self.view.order().iter().map(|node| self.view.peer(*node).config_epoch);
        known.fold(self.current_epoch, Epoch::max)
    }

    /// My own config epoch.
    pub(crate) fn config_epoch(&self) -> Epoch {
        self.view.peer(self.me()).config_epoch
    }

    pub(super) fn set_config_epoch(&mut self, epoch: Epoch, cause: EpochCause, cx: &mut Context<'_>) {
        let me = self.me();
        self.view.peer_mut(me).config_epoch = epoch;
        self.schedule_announcement();
        cx.emit(Event::ConfigEpochChanged { epoch, cause });
    }

    /// Takes a new config epoch without an election, unless mine is already the greatest (EP-3, DV-145). Returns whether the
    /// epoch changed.
    pub(super) fn bump_config_epoch(&mut self, cx: &mut Context<'_>) -> bool {
        let mine = self.config_epoch();
        let is_shared =
            || self.view.others().into_iter().any(|node| self.view.peer(node).config_epoch == mine);
        let overtakes = self.has(Change::BumpOvertakesEqual);
        if mine != Epoch::ZERO && mine == self.max_epoch() && !(overtakes && is_shared()) {
            return false;
        }
        if overtakes {
            self.current_epoch = self.max_epoch();
        }
        self.current_epoch = self.current_epoch.next();
        self.set_config_epoch(self.current_epoch, EpochCause::Bump, cx);
        self.deferred.save_durably();
        true
    }

    /// If the sender and I are masters with the same config epoch, the node with the smaller ID takes a new epoch
    /// (EP-6).
    pub(super) fn resolve_epoch_collision(&mut self, sender: NodeIx, header: &Header, cx: &mut Context<'_>) {
        let epoch = self.config_epoch();
        let collides = self.view.knows(sender)
            && sender != self.me()
            && header.config_epoch == epoch
            && self.view.peer(sender).config_epoch == epoch
            && self.is_master(sender)
            && self.am_master();
        let moves = || cx.registry.id(sender) > cx.registry.id(self.me());
        if !collides
            || !self.keeps(Rule::CollisionsEnd)
            || (self.keeps(Rule::OneMovesOnCollision) && !moves())
        {
            return;
        }
        cx.emit(Event::EpochCollision { other: sender, epoch });
        let next = if self.keeps(Rule::CollisionTakesNewEpoch) {
            self.current_epoch.next()
        } else {
            let known = self.view.order().iter().map(|node| self.view.peer(*node).config_epoch);
            known.fold(epoch, Epoch::max).next()
        };
        self.current_epoch = self.current_epoch.max(next);
        self.set_config_epoch(next, EpochCause::Collision, cx);
        if self.has(Change::SavesWaitForTurnEnd) {
            self.deferred.save_durably();
        } else {
            self.save_config(true, cx);
        }
    }
}
