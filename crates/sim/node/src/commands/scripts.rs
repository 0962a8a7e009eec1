//! EVAL and FCALL: runs a script in slices, and dispatches the commands that it calls.
//!
//! A script waits between two slices: for virtual time to pass, or for the target of a MIGRATE. All checks and limits
//! are in `server/scripts`. Rules: CM-32, MG-1.

use rcsim_protocol::{Command, Reply};

use super::dispatch::{call_handler, finish_suspended_command};
use crate::context::Context;
use crate::input::ConnectionId;
use crate::node::Node;
use crate::server::SentCommand;
use crate::server::scripts::{Answer, Request, RequestStep, RunningScript};

/// EVAL, EVALSHA and their `_RO` forms. Returns `None` while the script waits.
pub(crate) fn eval_command(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    let script = node.server.prepare_eval(connection, command, &node.data, cx);
    script.map_or_else(Some, |script| start_script(node, script, cx))
}

/// FCALL and FCALL_RO. Returns `None` while the function waits.
pub(crate) fn fcall_command(
    node: &mut Node,
    connection: ConnectionId,
    command: &Command,
    cx: &mut Context<'_>,
) -> Option<Reply> {
    let script = node.server.prepare_fcall(connection, command, &node.data, cx);
    script.map_or_else(Some, |script| start_script(node, script, cx))
}

fn start_script(node: &mut Node, mut script: RunningScript, cx: &mut Context<'_>) -> Option<Reply> {
    let reply = run_slice(node, &mut script, cx);
    match reply {
        Some(_) => node.server.record_script_duration(&script, cx.clock),
        None => node.server.suspend_script(script),
    }
    reply
}

/// Runs the next slice of the suspended script. `migrate_reply` is the reply of the MIGRATE that it has waited for.
pub(crate) fn continue_script(node: &mut Node, migrate_reply: Option<Reply>, cx: &mut Context<'_>) {
    let Some(mut script) = node.server.take_suspended_script(migrate_reply) else { return };
    node.set_cached_ms(script.began_ms, cx);
    let reply = run_slice(node, &mut script, cx);
    node.server.feed_monitors(cx);
    let Some(reply) = reply else {
        node.server.suspend_script(script);
        return node.set_cached_ms(cx.now_ms, cx);
    };
    node.server.record_script_duration(&script, cx.clock);
    finish_suspended_command(node, script.connection, reply, script.began_ms, cx);
}

/// Runs a script until it ends, or has to wait (`None`).
fn run_slice(node: &mut Node, script: &mut RunningScript, cx: &mut Context<'_>) -> Option<Reply> {
    let mut lua = node.server.begin_script_slice(script);
    let reply = script.run_slice(&mut lua, &mut |script, request| answer_request(node, script, request, cx));
    node.server.end_script_slice(script, lua, reply.is_some(), &node.data, cx);
    reply
}

fn answer_request(
    node: &mut Node,
    script: &mut RunningScript,
    request: &Request,
    cx: &mut Context<'_>,
) -> Answer {
    let step = node.with_server(|server, parts| server.handle_script_request(script, request, parts, cx));
    let reply = match step {
        RequestStep::Answered(answer) => return answer,
        RequestStep::Reply(reply) => reply,
        RequestStep::Run { declaration, command, reach, now_ms } => {
            let pending = node.data.queued_propagation_len();
            let real_now_ms = std::mem::replace(&mut cx.now_ms, now_ms);
            let sent = SentCommand { connection: script.connection, declaration, command: &command };
            let reply = call_handler(node, sent, cx);
            cx.now_ms = real_now_ms;
            node.data.restrict_pending_propagation(pending, reach);
            reply.unwrap_or(Reply::Null)
        }
    };
    script.record_reply(request, reply, &node.data)
}
