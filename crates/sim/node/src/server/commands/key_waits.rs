//! Blocking commands: BLPOP and the like, and XREAD with BLOCK.
//!
//! Keys are served in the order in which they became ready, and the clients of one key in the order in which they
//! blocked. 7.0 pops from the ready key; later versions run the whole command again (DV-122). A pop is propagated after
//! the push that fed it. Nothing blocks inside EXEC or a script.

use rcsim_protocol::{Change, Command, Reply};

use crate::command_table::flags::Flags;
use crate::command_table::{DataHandler, Declaration, WaitLimit};
use crate::context::Context;
use crate::data::Data;
use crate::data::commands::pops::check_blocking_mpop_arguments;
use crate::data::commands::stream_reads;
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::input::ConnectionId;
use crate::server::clients::{Blocked, KeyWait};
use crate::server::{LowerParts, SentCommand, Server};
use crate::text::arguments::word;
use crate::text::numbers::lenient_float;

/// A key that has changed since a blocked client last tried it.
struct ChangedKey {
    /// Lower ranks are served first.
    rank: u64,
    /// The key's creation number; `None` if the key was deleted.
    number: Option<u64>,
    connection: ConnectionId,
    database: DatabaseId,
    key: Bytes,
}

/// Parses the timeout in seconds at `index` into a deadline in ms; `Some(None)` for 0, which blocks forever.
fn parse_deadline(command: &Command, index: usize, now_ms: i64) -> Result<Option<Option<i64>>, Reply> {
    let seconds = lenient_float(word(command, index)).filter(|seconds| seconds.is_finite());
    let seconds = seconds.ok_or_else(|| Reply::err("timeout is not a float or out of range"))?;
    // In Redis a huge timeout overflows, and is then reported as negative.
    let ms = (seconds * 1000.0).ceil();
    if ms < 0.0 || ms >= i64::MAX as f64 {
        return Err(Reply::err("timeout is negative"));
    }
    let until_ms = now_ms.checked_add(ms as i64).ok_or_else(|| Reply::err("timeout is out of range"))?;
    Ok(Some((ms > 0.0).then_some(until_ms)))
}

/// Returns the deadline of a command whose timeout is its last argument, such as BLPOP.
pub(crate) fn deadline_from_last_argument(
    command: &Command,
    now_ms: i64,
) -> Result<Option<Option<i64>>, Reply> {
    parse_deadline(command, command.len() - 1, now_ms)
}

/// Returns the deadline of a command whose timeout is its first argument, such as BLMPOP.
pub(crate) fn deadline_from_first_argument(
    command: &Command,
    now_ms: i64,
) -> Result<Option<Option<i64>>, Reply> {
    check_blocking_mpop_arguments(command)?;
    parse_deadline(command, 1, now_ms)
}

/// Returns a pop command with only this key; `None` for commands that do not choose among several keys.
fn pop_from_one_key(declaration: &Declaration, command: &Command, key: &[u8]) -> Option<Command> {
    match declaration.name {
        "blpop" | "brpop" | "bzpopmin" | "bzpopmax" => {
            Some(Command::new([command.name(), key, word(command, command.len() - 1)]))
        }
        "blmpop" | "bzmpop" => {
            let options = command.words().skip(3 + declaration.keys.of(command).count());
            Some(Command::new([command.name(), word(command, 1), b"1", key].into_iter().chain(options)))
        }
        _ => None,
    }
}

/// Whether a reply is a null or a null array.
fn is_null(reply: &Reply) -> bool {
    matches!(reply, Reply::Null | Reply::NullArray)
}

impl Server {
    /// Runs a blocking command. Returns `None` if there is no data yet and the client is now blocked.
    pub(crate) fn run_blocking_command(
        &mut self,
        sent: SentCommand<'_>,
        run: DataHandler,
        limit: WaitLimit,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let SentCommand { connection, declaration, command } = sent;
        let until_ms = match limit(command, cx.clock.key_ms_or(cx.now_ms)) {
            Ok(until_ms) => until_ms,
            Err(error) => return Some(error),
        };
        let reply = data.execute(run, declaration.flags.any(Flags::READONLY), command, cx.clock);
        let Some(until_ms) = until_ms else {
            return Some(reply);
        };
        if !is_null(&reply) || self.is_in_exec_or_script() {
            return Some(reply);
        }
        let keys = declaration.keys.of(command).map(Bytes::from).collect::<Vec<_>>().into_iter();
        let keys = keys.map(|key| (key.clone(), data.watch(&key))).collect();
        let wait = KeyWait {
            connection,
            declaration,
            command: stream_reads::resolve_dollar_ids(data.keyspace(), command),
            run,
            database: data.keyspace().id(),
            keys,
            until_ms,
        };
        self.clients.key_waits.add(wait);
        self.clients.block(connection, Blocked::ForKeys);
        None
    }

    /// Retries the commands of the blocked clients whose keys have changed.
    pub(crate) fn serve_key_waits(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        // This runs after every command, and usually no client is blocked.
        while !self.clients.key_waits.is_empty() {
            let changes = parts.data.keyspace().watched_changes();
            if self.clients.key_waits.served_until == changes || self.is_suspended(parts.data) {
                return;
            }
            for ChangedKey { number, connection, database, key, .. } in self.changed_keys(parts.data) {
                let index = self.clients.key_waits.connections().position(|it| it == connection);
                // If earlier clients have emptied the key, the others wait for the turn of their other keys.
                if number == parts.data.keyspace().creation_number(database, &key)
                    && let Some(index) = index
                {
                    self.retry_blocked_command(index, Some(&key), parts, cx);
                }
            }
            self.clients.key_waits.served_until = changes;
        }
    }

    /// The changed keys of the blocked clients, in the order of service. A list or a sorted set becomes ready when it
    /// is created, so older keys come first, and deleted ones last.
    fn changed_keys(&self, data: &Data) -> Vec<ChangedKey> {
        let keyspace = data.keyspace();
        let mut changed = Vec::new();
        for KeyWait { connection, declaration, database, keys, .. } in self.clients.key_waits.all() {
            let is_move = matches!(declaration.name, "blmove" | "brpoplpush");
            for (index, (key, seen)) in keys.iter().enumerate() {
                if keyspace.changes(*database, key) != *seen {
                    let number = keyspace.creation_number(*database, key);
                    // A move waits for its source; its destination gives it no place in the queue.
                    let rank = if is_move && index > 0 { u64::MAX } else { number.unwrap_or(u64::MAX) };
                    let connection = *connection;
                    let database = *database;
                    let key = key.clone();
                    changed.push(ChangedKey { rank, number, connection, database, key });
                }
            }
        }
        changed.sort_by_key(|it| it.rank);
        changed
    }

    /// Retries the command of the blocked client at `index`. Returns whether the client got its reply.
    fn retry_blocked_command(
        &mut self,
        index: usize,
        changed_key: Option<&[u8]>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> bool {
        let KeyWait { connection, declaration, command, run, database, .. } =
            self.clients.key_waits.all()[index].clone();
        let only_key = if self.has(Change::WaitsRunAgain) { None } else { changed_key };
        let command =
            only_key.and_then(|key| pop_from_one_key(declaration, &command, key)).unwrap_or(command);
        parts.data.select(database);
        parts.data.set_protocol(self.clients.session(connection).map_or(2, |session| session.protocol));
        let sent = SentCommand { connection, declaration, command: &command };
        let before = self.read_keys_before(sent, parts.data);
        let reply = parts.data.execute(run, declaration.flags.any(Flags::READONLY), &command, cx.clock);
        self.report_key_writes(sent, before, parts.data, cx);
        self.notify_key_changes(None, parts, cx);
        let keyspace = parts.data.keyspace();
        for (key, seen) in self.clients.key_waits.keys_mut(index) {
            *seen = keyspace.changes(database, key);
        }
        let reply = match reply {
            Reply::Error(_) if parts.data.keys(cx.clock).has_refused_reply() => reply,
            // Later versions run the command again with all its checks, so a migrated stream gives ASK (DV-122).
            Reply::Error(_) if declaration.name == "xreadgroup" && self.has(Change::WaitsRunAgain) => {
                self.redirect_for_inner_command(sent, parts, cx).unwrap_or(reply)
            }
            Reply::Error(_) if declaration.name == "xreadgroup" => {
                self.lost_group_error(&command, parts.data)
            }
            // The key now has the wrong type, so the client stays blocked.
            Reply::Error(_) => return false,
            reply if is_null(&reply) && declaration.name.starts_with("xread") => {
                match stream_reads::reply_for_deleted_entry(&mut parts.data.keys(cx.clock), &command) {
                    Some(reply) => reply,
                    None => return false,
                }
            }
            reply if is_null(&reply) => return false,
            reply => reply,
        };
        parts.data.end_execution(cx);
        let offset = parts.data.replication().offset();
        if let Some(session) = self.clients.session_mut(connection) {
            session.wrote_until = offset;
        }
        self.answer_blocked_client(connection, reply, parts, cx);
        true
    }

    /// The error for a client blocked in XREADGROUP whose group or stream has been deleted.
    fn lost_group_error(&self, command: &Command, data: &Data) -> Reply {
        let streams = (1..command.len()).find(|index| command.is(*index, "streams")).unwrap_or(0);
        let key = word(command, streams + 1);
        let entry = data.keyspace().get(key);
        Reply::error(match entry.map(|entry| entry.value.type_name()) {
            Some("stream") => "NOGROUP the consumer group this client was blocked on no longer exists",
            _ => "UNBLOCKED the stream key no longer exists",
        })
    }

    /// Answers a client that was blocked on keys. Its further commands run at the end of the event loop turn.
    fn answer_blocked_client(
        &mut self,
        connection: ConnectionId,
        reply: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.count_unblocked_for_slot(connection, &reply);
        self.end_key_wait(connection, parts.data);
        self.answer(connection, reply, parts, cx);
        self.clients.key_waits.free(connection);
    }

    /// Sends MOVED or CLUSTERDOWN to clients blocked on keys that this node no longer serves (RD-18).
    pub(crate) fn redirect_key_waits(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        let waits = self.clients.key_waits.all();
        let sent = waits.iter().filter_map(|wait| {
            let is_read = !wait.declaration.flags.any(Flags::WRITE);
            let read_only = self.clients.session(wait.connection)?.read_only && is_read;
            let (key, _) = wait.keys.first()?;
            Some((wait.connection, self.redirect_for_blocked_client(key, read_only, parts.cluster, cx)?))
        });
        for (connection, reply) in sent.collect::<Vec<_>>() {
            self.answer_blocked_client(connection, reply, parts, cx);
        }
    }

    /// Sends a null reply to the blocked clients whose timeout has passed.
    pub(crate) fn time_out_key_waits(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        if self.has(Change::GroupReadsClaim) {
            self.serve_claiming_readers(parts, cx);
        }
        let now_ms = cx.clock.key_ms_or(cx.now_ms);
        let is_late = |wait: &&KeyWait| wait.until_ms.is_some_and(|until_ms| until_ms < now_ms);
        let waits = self.clients.key_waits.all();
        for connection in waits.iter().filter(is_late).map(|wait| wait.connection).collect::<Vec<_>>() {
            self.abort_key_wait(connection, None, parts, cx);
        }
    }

    /// Serves the clients in XREADGROUP with CLAIM for which a pending entry has now been idle long enough (DV-93).
    fn serve_claiming_readers(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        let mut index = 0;
        while let Some(wait) = self.clients.key_waits.all().get(index) {
            let can_claim = wait.declaration.name == "xreadgroup"
                && stream_reads::has_claimable_entry(parts.data.keyspace(), cx.clock.key_ms(), &wait.command);
            if !(can_claim && self.retry_blocked_command(index, None, parts, cx)) {
                index += 1;
            }
        }
    }

    /// Unblocks a client that waits for keys, with `error` or else with the null reply of a timeout.
    pub(super) fn abort_key_wait(
        &mut self,
        connection: ConnectionId,
        error: Option<Reply>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let mut waits = self.clients.key_waits.all().iter();
        let Some(wait) = waits.find(|wait| wait.connection == connection) else { return };
        let is_move = matches!(wait.declaration.name, "blmove" | "brpoplpush");
        let nothing = if is_move { Reply::Null } else { Reply::NullArray };
        self.answer_blocked_client(connection, error.unwrap_or(nothing), parts, cx);
    }
}
