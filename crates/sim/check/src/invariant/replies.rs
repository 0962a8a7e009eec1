//! Judges the replies of server binaries to the timeline's commands, connection by connection.
//!
//! Replies are paired with commands by their order. After a command that may get two replies, a wrong one may belong to
//! another command, so it proves nothing.

use rcsim_observe::binaries::Exchange;
use rcsim_protocol::{Reply, SharedSort};

use super::{Findings, InvariantInfo, Scene, Violation};

/// Says what is wrong with a reply, given the earlier commands of its connection.
pub(crate) type ReplyCheck = fn(&Exchange, &[&Exchange]) -> Option<String>;

/// Reports each wrong reply at the time of its arrival. Its [`Exchange`] is the detail of the violation.
pub(crate) fn judge_replies(
    invariant: &'static InvariantInfo,
    check: ReplyCheck,
    exchanges: &[Exchange],
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let mut sorted = Vec::from_iter(exchanges);
    sorted.shared_sort_by_key(|it| it.connection);
    for connection in sorted.chunk_by(|one, other| one.connection == other.connection) {
        for (index, &exchange) in connection.iter().enumerate() {
            let node = &exchange.node;
            let earlier = &connection[..index];
            let (Some((now_ns, _)), Some(what)) = (&exchange.reply, check(exchange, earlier)) else {
                continue;
            };
            if let Some(cause) = earlier.iter().find_map(|it| shift(it)) {
                let ms = now_ns / 1_000_000;
                let doubt =
                    format!("{cause} may have shifted the replies of {node} before {what} at {ms} ms");
                findings.not_judged(invariant, doubt);
                break;
            }
            let places = scene.facts.places().filter(|place| scene.place_name(*place) == *node).collect();
            let violation = Violation::new(invariant, places, format!("On {node}, {what}."));
            findings.report(Scene { now_ns: *now_ns, ..scene }, violation.with(exchange.clone()));
        }
    }
}

pub(crate) fn reply_of(exchange: &Exchange) -> Option<&Reply> {
    exchange.reply.as_ref().map(|(_, reply)| reply)
}

/// The first word of an error.
pub(crate) fn error_code(reply: &Reply) -> Option<&str> {
    let Reply::Error(text) = reply else { return None };
    text.split(' ').next()
}

/// Why the later replies of unchanged servers may not be those of their commands.
fn shift(exchange: &Exchange) -> Option<&'static str> {
    let is = |name, subcommand| exchange.command.is(0, name) && exchange.command.is(1, subcommand);
    match reply_of(exchange)? {
        // From the next script on, the debugger answers. In a pipeline, it may even overtake this reply.
        _ if is("script", "debug") && !exchange.command.is(2, "no") => Some("the Lua debugger"),
        // A paused command that gets this error may still be executed.
        reply if error_code(reply) == Some("UNBLOCKED") => Some("an UNBLOCKED error"),
        // The push takes the place of a result, and the last result follows the array.
        Reply::Array(items) if items.iter().any(|it| matches!(it, Reply::Push(_))) => {
            Some("a push inside an array")
        }
        _ => None,
    }
}

/// The number of replies to the commands with these names, which have spaces between them.
pub(crate) fn count_replies(exchanges: &[Exchange], names: &str) -> u64 {
    let is_named = |exchange: &&Exchange| names.split(' ').any(|name| exchange.command.is(0, name));
    exchanges.iter().filter(is_named).filter_map(reply_of).count() as u64
}
