//! Commands about persistence: SAVE, BGSAVE, LASTSAVE, BGREWRITEAOF.
//!
//! Rules: AO-13, RB-1, RB-7. Texts were compared with a running 7.0.15.

use rcsim_protocol::{Change, Command, Reply};

use crate::context::Context;
use crate::data::persistence::Persistence;
use crate::data::{Data, DataHost};
use crate::text::arguments::{ReplyResult, syntax_error};

impl Data {
    /// BGREWRITEAOF.
    pub(crate) fn bgrewriteaof_command(&mut self, inside_exec: bool, cx: &mut Context<'_>) -> ReplyResult {
        if self.persistence.child.is_some() {
            return Err(Reply::err("Background append only file rewriting already in progress"));
        }
        // A transaction's writes are not propagated until EXEC ends, so a rewrite started now would store them twice.
        if self.has_child() || inside_exec {
            self.persistence.schedule_aof_rewrite();
            return Ok(Reply::simple("Background append only file rewriting scheduled"));
        }
        self.start_aof_rewrite(cx);
        Ok(Reply::simple("Background append only file rewriting started"))
    }

    /// BGSAVE. Inside a transaction the save is only scheduled, because the transaction's writes have no replication
    /// offset yet (RB-4).
    pub(crate) fn bgsave_command(
        &mut self,
        command: &Command,
        inside_exec: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        if command.len() == 2 && command.is(1, "cancel") && self.behaviour.has(Change::SavesAreCancelled) {
            return self.cancel_bgsave(host, cx);
        }
        let schedule = command.len() == 2 && command.is(1, "schedule");
        if command.len() > 1 && !schedule {
            return Err(syntax_error());
        }
        if self.persistence.snapshots.child.is_some() {
            return Err(Reply::err("Background save already in progress"));
        }
        if self.has_child() && !schedule && !inside_exec {
            return Err(Reply::err(
                "Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to \
                 schedule a BGSAVE whenever possible.",
            ));
        }
        if self.has_child() || inside_exec {
            self.persistence.snapshots.is_scheduled = true;
            return Ok(Reply::simple("Background saving scheduled"));
        }
        self.start_bgsave(cx);
        Ok(Reply::simple("Background saving started"))
    }

    /// BGSAVE CANCEL (DV-95).
    fn cancel_bgsave(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) -> ReplyResult {
        if self.persistence.snapshots.child.is_some() {
            self.kill_bgsave_child(host, cx);
            Ok(Reply::simple("Background saving cancelled"))
        } else if std::mem::take(&mut self.persistence.snapshots.is_scheduled) {
            Ok(Reply::simple("Scheduled background saving cancelled"))
        } else {
            Err(Reply::err("Background saving is currently not in progress or scheduled"))
        }
    }

    /// SAVE: returns `None` if the save has started; the client is answered when it finishes.
    pub(crate) fn save(&mut self, cx: &mut Context<'_>) -> Option<Reply> {
        if self.persistence.snapshots.child.is_some() {
            return Some(Reply::err("Background save already in progress"));
        }
        self.start_save_for_client(cx);
        None
    }
}

impl Persistence {
    /// LASTSAVE: the Unix time of the last successful save, in seconds; initially the start time of the process.
    pub(crate) fn last_save_unix_s(&self) -> i64 {
        self.snapshots.saved_s
    }
}
