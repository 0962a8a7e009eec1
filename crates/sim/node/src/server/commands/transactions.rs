//! Transactions: MULTI, EXEC, DISCARD, WATCH and UNWATCH, and the errors that abort a transaction.
//!
//! Rules: RD-1, RD-13. No other command runs between two commands of a transaction. After a queueing error, or a
//! change to a watched key, none of them runs.

use std::collections::VecDeque;

use rcsim_protocol::{Change, Command, Reply};

use crate::command_table::{CommandTable, Declaration};
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::clients::{Transaction, Watch};
use crate::server::{LowerParts, SentCommand, Server};

/// The transaction that EXEC is executing.
#[derive(Clone, Debug)]
pub(crate) struct RunningTransaction {
    connection: ConnectionId,
    /// The queued commands that have not run yet.
    rest: VecDeque<(&'static Declaration, Command)>,
}

impl Server {
    /// Whether the current command runs inside EXEC or a script, where it must not block.
    pub(crate) fn is_in_exec_or_script(&self) -> bool {
        self.transaction.is_some() || self.scripts.protocol().is_some()
    }

    /// Takes the next command for EXEC to run. After the last command the transaction ends.
    pub(crate) fn next_queued_command(&mut self) -> Option<(ConnectionId, &'static Declaration, Command)> {
        let running = self.transaction.as_mut()?;
        match running.rest.pop_front() {
            Some((declaration, command)) => Some((running.connection, declaration, command)),
            None => {
                self.transaction = None;
                None
            }
        }
    }

    pub(crate) fn multi_command(&mut self, connection: ConnectionId) -> Option<Reply> {
        let session = self.clients.session_mut(connection)?;
        if session.transaction.is_some() {
            return Some(Reply::err("MULTI calls can not be nested"));
        }
        session.transaction = Some(Transaction::default());
        Some(Reply::ok())
    }

    pub(crate) fn watch_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &mut Data,
        clock: Clock,
    ) -> Option<Reply> {
        let session = self.clients.session(connection)?;
        if session.transaction.is_some() {
            return Some(Reply::err("WATCH inside MULTI is not allowed"));
        }
        let mut watched: Vec<Watch> = Vec::new();
        for key in command.words().skip(1) {
            let mut known = session.watched.iter().chain(&watched);
            if known.any(|watch| &*watch.key == key && watch.database == session.database) {
                continue;
            }
            let key = Bytes::from(key);
            let was_expired =
                data.keyspace().get(&key).is_some_and(|entry| data.counts_as_expired(entry, clock));
            watched.push(Watch { changes: data.watch(&key), database: session.database, key, was_expired });
        }
        self.clients.session_mut(connection)?.watched.extend(watched);
        Some(Reply::ok())
    }

    /// Whether a watched key has changed or expired since WATCH. Deleting a key that had expired before WATCH does not
    /// count.
    fn has_watched_key_changed_or_expired(&self, watched: &[Watch], data: &Data, clock: Clock) -> bool {
        let has_expired = |watch: &Watch| {
            !watch.was_expired
                && data
                    .keyspace()
                    .get_in(watch.database, &watch.key)
                    .is_some_and(|entry| data.counts_as_expired(entry, clock))
        };
        self.has_watched_key_changed(watched, data) || watched.iter().any(has_expired)
    }

    /// Whether a watched key has been written or deleted since WATCH. An expired key that is not deleted yet does not
    /// count.
    pub(super) fn has_watched_key_changed(&self, watched: &[Watch], data: &Data) -> bool {
        watched.iter().any(|watch| {
            let changes = data.keyspace().changes(watch.database, &watch.key) - watch.changes;
            let expired_before = watch.was_expired
                && changes == 1
                && data.keyspace().get_in(watch.database, &watch.key).is_none();
            changes > 0 && !expired_before
        })
    }

    fn transaction_mut(&mut self, connection: ConnectionId) -> Option<&mut Transaction> {
        self.clients.session_mut(connection)?.transaction.as_mut()
    }

    /// Queues a command after MULTI and replies QUEUED. The command is not stored if EXEC is already certain to fail.
    pub(super) fn queue_command(
        &mut self,
        connection: ConnectionId,
        declaration: &'static Declaration,
        command: Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.count_request_for_slot(declaration, &command);
        let watched = self.clients.session(connection).map(|session| session.watched.as_slice());
        let is_vain = watched.is_some_and(|watched| self.has_watched_key_changed(watched, parts.data));
        if let Some(transaction) = self.transaction_mut(connection)
            && !transaction.aborted
            && !is_vain
        {
            transaction.selected = parts.data.selected_by(&command).or(transaction.selected);
            transaction.push(declaration, command);
        }
        self.answer(connection, Reply::simple("QUEUED"), parts, cx);
    }

    /// Starts the queued transaction of a client. Returns the reply to EXEC if the transaction does not run.
    pub(crate) fn begin_exec(
        &mut self,
        connection: ConnectionId,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let session = self.clients.session(connection)?;
        let Some(transaction) = &session.transaction else {
            return Some(Reply::err("EXEC without MULTI"));
        };
        let aborted = transaction.aborted;
        let overtaken = self.has_watched_key_changed_or_expired(&session.watched, data, cx.clock);
        let transaction = self.end_transaction(connection, data)?;
        if aborted {
            let text = "EXECABORT Transaction discarded because of previous errors.";
            return Some(Reply::error(text));
        }
        if overtaken {
            return Some(Reply::NullArray);
        }
        self.begin_exec_for_hot_keys(connection, transaction.queued().len(), cx.clock);
        self.begin_array(connection, transaction.queued().len(), cx);
        self.transaction = Some(RunningTransaction { connection, rest: transaction.into_queued() });
        None
    }

    pub(crate) fn discard_command(&mut self, connection: ConnectionId, data: &mut Data) -> Option<Reply> {
        Some(match self.end_transaction(connection, data) {
            Some(_) => Reply::ok(),
            None => Reply::err("DISCARD without MULTI"),
        })
    }

    pub(crate) fn unwatch_command(&mut self, connection: ConnectionId, data: &mut Data) -> Option<Reply> {
        self.unwatch_all(connection, data);
        Some(Reply::ok())
    }

    /// Closes a client's MULTI, unwatches its keys, and returns the queued commands.
    pub(super) fn end_transaction(
        &mut self,
        connection: ConnectionId,
        data: &mut Data,
    ) -> Option<Transaction> {
        let transaction = self.clients.session_mut(connection)?.transaction.take()?;
        self.unwatch_all(connection, data);
        Some(transaction)
    }

    /// Replies with an error instead of running the command, and makes the client's open transaction fail (RD-13). A
    /// rejected EXEC gets the error wrapped in EXECABORT.
    pub(super) fn reject_command(
        &mut self,
        connection: ConnectionId,
        is_exec: bool,
        error: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.abort_transaction(connection);
        let reply = match error {
            Reply::Error(text) if is_exec => {
                self.end_transaction(connection, parts.data);
                // A rejected EXEC unwatches all keys even without a MULTI.
                self.unwatch_all(connection, parts.data);
                let text = text.strip_prefix("ERR ").unwrap_or(&text);
                Reply::error(format!("EXECABORT Transaction discarded because of: {text}"))
            }
            error => error,
        };
        self.answer(connection, reply, parts, cx);
    }

    /// Makes the client's open transaction, if any, fail at EXEC (RD-13, DV-97).
    fn abort_transaction(&mut self, connection: ConnectionId) {
        let frees_queue = self.has(Change::AbortedQueuesAreFreed);
        if let Some(transaction) = self.transaction_mut(connection) {
            if frees_queue {
                *transaction = Transaction::default();
            }
            transaction.aborted = true;
        }
    }

    /// Rejects an unknown command, or one with the wrong number of arguments.
    pub(super) fn reject_malformed_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        error: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if let Ok(declaration) = CommandTable::of(self.version()).look_up_name(command) {
            self.stats.count_rejection(declaration.name);
        }
        self.reject_command(connection, command.is(0, "exec"), error, parts, cx);
    }

    /// Replies with a redirection. A redirected EXEC discards its transaction; any other command makes it fail (RD-13).
    pub(super) fn reject_with_redirect(
        &mut self,
        connection: ConnectionId,
        declaration: &Declaration,
        reply: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if declaration.name == "exec" {
            self.end_transaction(connection, parts.data);
        } else {
            self.abort_transaction(connection);
        }
        self.answer(connection, reply, parts, cx);
    }

    /// Checks the ACL again for a queued command, because it may have changed since MULTI. Logs and returns a denial.
    pub(crate) fn recheck_acl(
        &mut self,
        sent: SentCommand<'_>,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        let SentCommand { connection, declaration, command } = sent;
        let session = self.clients.session(connection)?;
        let denial =
            self.acl.denial(session.user(), self.selection(session.database), declaration, command)?;
        self.log_acl_denial(sent, &denial, parts, cx);
        Some(denial.reply_in_exec())
    }
}
