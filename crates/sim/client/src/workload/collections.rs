//! Sets, hashes and leaderboards: keys with members or fields.
//!
//! A client removes only members of a set that it added itself and that were acknowledged, each once. So a member that is
//! missing or back is a lost write.

use std::collections::VecDeque;
use std::sync::Arc;

use rcsim_observe::{FieldWrite, OperationKind, OperationOutcome};
use rcsim_protocol::Command;

use super::{SizeLimit, Workload, lifetime};
use crate::planned_operation::PlannedOperation;

/// The most members that a client has in one set.
const FULL_SET: SizeLimit = SizeLimit { early: 64, late: 32 };
/// The number of fields in a hash.
const FIELDS: u32 = 8;
/// The number of players on a leaderboard.
const PLAYERS: u32 = 20;

impl Workload {
    /// SMEMBERS, SADD of a new member or SREM of the oldest own one, with equal probability.
    pub(super) fn set(
        &mut self,
        number: u32,
        is_read: bool,
        now_ns: u64,
        draw: &mut dyn FnMut(u32) -> u32,
    ) -> PlannedOperation {
        if is_read {
            return self.single(number, OperationKind::Members, &["SMEMBERS"], &[]);
        }
        let own = self.members.entry(number).or_default();
        let is_full = own.len() >= FULL_SET.at(now_ns);
        let oldest = if own.is_empty() || (draw(2) == 0 && !is_full) { None } else { own.pop_front() };
        if let Some(member) = oldest {
            let plan =
                self.single(number, OperationKind::RemoveMember(member), &["SREM"], &[&member.to_string()]);
            return plan.followed_by(self.wait.as_ref());
        }
        let member = self.next_element();
        let plan = self.single(number, OperationKind::AddMember(member), &["SADD"], &[&member.to_string()]);
        plan.followed_by(self.wait.as_ref())
    }

    /// Learns which members of a set may be removed: those whose SADD was acknowledged. One whose SREM was refused is
    /// still there.
    pub(super) fn note_member(&mut self, plan: &PlannedOperation, outcome: &OperationOutcome) {
        let member = match (&plan.kind, outcome) {
            (OperationKind::AddMember(member), OperationOutcome::Counted(_))
            | (OperationKind::RemoveMember(member), OperationOutcome::Failed(_)) => *member,
            _ => return,
        };
        self.members.entry(plan.number).or_default().push_back(member);
    }

    /// HGETALL, or HSET of one field, which renews the life of the whole hash. Like a register, a hash has one writer at
    /// a time.
    pub(super) fn hash(
        &mut self,
        drawn: u32,
        is_read: bool,
        draw: &mut dyn FnMut(u32) -> u32,
    ) -> PlannedOperation {
        if is_read {
            return self.single(drawn, OperationKind::Fields, &["HGETALL"], &[]);
        }
        let number = self.keys.writable(drawn..drawn + 1).start;
        let field: Arc<str> = format!("field:{}", draw(FIELDS)).into();
        let for_ms = self.load.for_ms;
        let (unit, life) = lifetime(for_ms);
        let key = self.take(number);
        let value = key.last;
        let commands = [
            Command::new(["HSET", &key.name, &field, &value.to_string()]),
            Command::new([if unit == "EX" { "EXPIRE" } else { "PEXPIRE" }, &key.name, &life]),
        ];
        let kind = OperationKind::SetField(FieldWrite { field, value, for_ms }.into());
        PlannedOperation::atomic(number, &key.name, key.slot, kind, commands)
            .taking_keys(1)
            .followed_by(self.wait.as_ref())
    }

    /// ZRANGE of the best players, or ZINCRBY of one. Before its first ZINCRBY a client enters the player.
    pub(super) fn leaderboard(
        &mut self,
        number: u32,
        is_read: bool,
        draw: &mut dyn FnMut(u32) -> u32,
    ) -> PlannedOperation {
        if is_read {
            let words = ["0", "-1", "REV", "WITHSCORES"];
            return self.single(number, OperationKind::Scores, &["ZRANGE"], &words);
        }
        let player = draw(PLAYERS);
        let member: Arc<str> = format!("player:{player}").into();
        let entered = self.members.entry(number).or_default();
        let plan = if entered.contains(&u64::from(player)) {
            let words = ["1", &*member];
            self.single(number, OperationKind::IncrementScore(Arc::clone(&member)), &["ZINCRBY"], &words)
        } else {
            entered.push_back(u64::from(player));
            let words = ["NX", "0", &*member];
            self.single(number, OperationKind::EnterMember(Arc::clone(&member)), &["ZADD"], &words)
        };
        plan.followed_by(self.wait.as_ref())
    }
}

/// The elements of a key that a client knows: members of a set that it may remove, players that it entered.
pub(super) type KnownElements = VecDeque<u64>;
