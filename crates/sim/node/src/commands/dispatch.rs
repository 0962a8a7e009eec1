//! Dispatch: from a command's arrival to its handler, and the resumption of clients that were blocked.
//!
//! `server` makes every decision; this file only calls the handlers, which may use any part. Rules: CM-1, RD-12, RD-13.

use rcsim_protocol::served::Served;
use rcsim_protocol::{Command, Reply};

use super::standalone;
use crate::command_table::CommandHandler;
use crate::command_table::flags::Flags;
use crate::context::Context;
use crate::data::room::take_room;
use crate::input::ConnectionId;
use crate::node::Node;
use crate::server::SentCommand;
use crate::server::commands::wait::AckWaitCheck;
use crate::text::arguments::not_simulated;

/// Processes a command that has just arrived, or queues it if its client is blocked.
#[inline]
pub(crate) fn receive_command(
    node: &mut Node,
    connection: ConnectionId,
    command: Command,
    cx: &mut Context<'_>,
) {
    if let Some(command) = node.server.receive_command(connection, command, cx.clock) {
        process_command(node, connection, command, cx);
    }
}

/// Checks a client's command, and runs and answers it if it may run now.
fn process_command(node: &mut Node, connection: ConnectionId, command: Command, cx: &mut Context<'_>) {
    let accepted = node.with_server(|server, parts| server.accept_command(connection, command, parts, cx));
    let Some((declaration, command)) = accepted else { return };
    let sent = SentCommand { connection, declaration, command: &command };
    let counts_slot_usage = node.server.counts_slot_usage();
    if counts_slot_usage {
        node.cluster.add_slot_usage(node.server.take_slot_usage());
        node.server.begin_slot_usage(sent, &node.data);
    }
    let reply = call_handler(node, sent, cx);
    let (server, parts) = &mut node.split_server();
    if !server.is_suspended(parts.data) {
        server.propagate_and_reply(connection, reply, parts, cx);
    } else if let Some(reply) = reply {
        // One of the few commands that may run while a script is busy (CM-39).
        server.answer(connection, reply, parts, cx);
    }
    server.finish_command(connection, declaration, parts, cx);
    if counts_slot_usage {
        node.server.end_slot_usage(&node.data);
        node.cluster.add_slot_usage(node.server.take_slot_usage());
    }
}

/// Calls a command's handler. Returns `None` if the client is blocked now, or if the handler has sent the reply itself.
pub(super) fn call_handler(node: &mut Node, sent: SentCommand<'_>, cx: &mut Context<'_>) -> Option<Reply> {
    let SentCommand { connection, declaration, command } = sent;
    let call = node.server.begin_call(sent, &mut node.data, cx);
    let room = cx.registry.served().and_then(|served| served.room);
    let before = room.map(|room| (room, node.data.keyspace().footprint()));
    let refusal = room.and_then(|room| {
        node.server.limit_scripts(room.script);
        node.data.refuse_beyond(room, declaration, command)
    });
    let own_reply = if node.settings.cluster_enabled {
        refusal
    } else {
        refusal.or_else(|| standalone::reply_instead(declaration, command, node.version()))
    };
    let reply = match declaration.run {
        _ if own_reply.is_some() => own_reply,
        CommandHandler::Data(run) => {
            Some(node.data.execute(run, declaration.flags.any(Flags::READONLY), command, cx.clock))
        }
        CommandHandler::Waiting(run, limit) => {
            node.server.run_blocking_command(sent, run, limit, &mut node.data, cx)
        }
        CommandHandler::Server(run) => Some(run(node, command, cx).unwrap_or_else(|error| error)),
        CommandHandler::Session(run) => run(node, connection, command, cx),
        CommandHandler::NotSimulated => {
            Some(not_simulated(declaration.name.to_uppercase().replace('|', " ")))
        }
        CommandHandler::Container => panic!("{command} has no subcommand, and its arity let it pass"),
    };
    if let Some((before, size)) = before
        && let Some(Served { room: Some(room), .. }) = cx.registry.served_mut()
    {
        let growth = node.data.keyspace().footprint().cast_signed() - size.cast_signed();
        take_room(room, before, growth, reply.as_ref());
    }
    node.with_server(|server, parts| server.end_call(call, reply.as_ref(), parts, cx));
    reply
}

/// EXEC. The replies of the queued commands are sent one by one, as the elements of an array.
pub(crate) fn exec_command(
    node: &mut Node,
    connection: ConnectionId,
    _: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    let refusal = node.server.begin_exec(connection, &mut node.data, cx);
    if refusal.is_none() {
        run_transaction(node, cx);
    }
    refusal
}

/// Runs the remaining commands of EXEC, until the last one or until a MIGRATE or a script is suspended.
fn run_transaction(node: &mut Node, cx: &mut Context<'_>) {
    while !node.is_suspended()
        && let Some((connection, declaration, command)) = node.server.next_queued_command()
    {
        let sent = SentCommand { connection, declaration, command: &command };
        let denial = node.with_server(|server, parts| server.recheck_acl(sent, parts, cx));
        if let Some(reply) = denial.or_else(|| call_handler(node, sent, cx)) {
            node.with_server(|server, parts| server.answer(connection, reply, parts, cx));
        }
    }
}

/// Completes a suspended MIGRATE or script with its reply. The rest of its transaction, if any, runs with the cached
/// time set back to `began_ms` (CK-2).
pub(super) fn finish_suspended_command(
    node: &mut Node,
    connection: ConnectionId,
    reply: Reply,
    began_ms: i64,
    cx: &mut Context<'_>,
) {
    node.server.count_resumed_for_hot_keys(connection, &reply, &node.data, cx);
    let reply = if node.server.is_in_exec_or_script() {
        node.set_cached_ms(began_ms, cx);
        node.with_server(|server, parts| server.answer(connection, reply, parts, cx));
        run_transaction(node, cx);
        None
    } else {
        Some(reply)
    };
    if node.is_suspended() {
        return;
    }
    node.set_cached_ms(cx.now_ms, cx);
    node.with_server(|server, parts| server.propagate_and_reply(connection, reply, parts, cx));
    resume_client(node, connection, cx);
    resume_clients(node.server.take_stalled_clients(), node, cx);
}

/// Unblocks a client, and processes the commands that it sent while it was blocked.
pub(crate) fn resume_client(node: &mut Node, connection: ConnectionId, cx: &mut Context<'_>) {
    if node.server.unblock_client(connection, &node.data) {
        while let Some(command) = node.server.take_pending_command(connection) {
            process_command(node, connection, command, cx);
        }
    }
}

/// Calls [`resume_client`] for each client in order. A client that is blocked again joins the end of its queue.
pub(crate) fn resume_clients(
    clients: impl IntoIterator<Item = ConnectionId>,
    node: &mut Node,
    cx: &mut Context<'_>,
) {
    for connection in clients {
        resume_client(node, connection, cx);
    }
}

/// Answers and resumes the clients in WAIT, WAITAOF or CLUSTER SETSLOT whose wait `check` finds to be over (LP-2).
pub(crate) fn end_ack_waits(node: &mut Node, check: AckWaitCheck, cx: &mut Context<'_>) {
    for (connection, wait) in node.server.ack_waits() {
        if node.with_server(|server, parts| server.end_ack_wait(connection, &wait, check, parts, cx)) {
            resume_client(node, connection, cx);
        }
    }
}
