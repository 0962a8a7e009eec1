//! Reports the MOVED and ASK replies of nodes, so that the checkers can judge them.
//!
//! Rules: RD-14.

use rcsim_observe::{Redirection, RedirectionKind};
use rcsim_protocol::Reply;

use super::Client;
use crate::exchange::ClientEffects;
use crate::pool::Ticket;

/// A reply to one command of an operation.
#[derive(Clone, Copy)]
pub(super) struct Answer<'a> {
    pub(super) conn: u32,
    pub(super) ticket: Ticket,
    pub(super) reply: &'a Reply,
    /// Whether an accepted ASKING applied to the command.
    pub(super) is_asking: bool,
}

impl Client {
    /// Reports a reply if it is a redirection. Call it before the operation counts the reply.
    #[cold]
    pub(super) fn report_redirection(&mut self, answer: Answer<'_>, effects: &mut dyn ClientEffects) {
        let Some(attempt) = self.attempts.get_mut(answer.ticket) else { return };
        let Some(invoked_ns) = attempt.invoked_ns else { return };
        let plan = &attempt.plan;
        let Reply::Error(text) = answer.reply else {
            // ASKING lasts until the reply to EXEC, which is the decisive one (RD-14).
            let is_transaction = plan.commands().next().is_some_and(|first| first.is(0, "multi"));
            if is_transaction && !plan.is_decisive(attempt.replies) && !plan.is_wait(attempt.replies) {
                self.asking_on = Some(answer.conn);
            }
            return;
        };
        let kind = match text.split(' ').next() {
            // A node may check a blocked command again later, when the ASKING no longer applies.
            Some("MOVED") if answer.is_asking && !plan.blocks => RedirectionKind::MovedAfterAsking,
            Some("MOVED") => RedirectionKind::Moved,
            Some("ASK") => RedirectionKind::Ask,
            _ => return,
        };
        effects.note_redirection(answer.conn, Redirection { kind, slot: plan.slot, invoked_ns });
    }
}
