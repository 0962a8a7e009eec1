//! Replies that are wrong in any release and in any state, so that no patch can mean them.
//!
//! Each run is judged by itself. These checks therefore still work after the runs of a pair have diverged, and for
//! commands that block.

use rcsim_observe::binaries::Exchange;
use rcsim_protocol::Reply;

use super::mark::{Kind, Mark};
use super::replies::{gist_of_error, is_among, reply_of};

const TRANSACTION: &str = "transaction: EXEC ran other commands than the client sent";
const REPLY_TYPE: &str = "reply-type: a blocking command returned the wrong type";

/// The names of the marks.
pub(super) const NAMES: [&str; 2] = [TRANSACTION, REPLY_TYPE];

/// A grave mark for each contract that the run has broken, with the text of its first breach.
pub(super) fn breaches(exchanges: &[Exchange]) -> impl Iterator<Item = (Mark, String)> {
    type Check = fn(&Exchange, &[Exchange]) -> Option<String>;
    let checks: [(&str, Check); 2] = [(TRANSACTION, partial_transaction), (REPLY_TYPE, wrong_type)];
    checks.into_iter().filter_map(move |(name, check)| {
        let text = exchanges.iter().enumerate().find_map(|(index, exchange)| {
            let earlier = &exchanges[..index];
            let what = check(exchange, earlier)?;
            // A paused command that gets this error may be answered twice, which shifts the later replies.
            let is_shifted = on_connection(exchange, earlier).any(|it| error_of(it) == Some("UNBLOCKED"));
            let at_ms = exchange.sent_ns / 1_000_000;
            (!is_shifted).then(|| format!("{what}, on {} at {at_ms} ms", exchange.node))
        })?;
        Some((Mark::new(Kind::Finding, name), text))
    })
}

/// EXEC must run all commands since MULTI, or none.
fn partial_transaction(exec: &Exchange, earlier: &[Exchange]) -> Option<String> {
    let Some(Reply::Array(results)) = reply_of(exec).filter(|_| exec.command.is(0, "exec")) else {
        return None;
    };
    let (mut queued, mut refusal) = (0, None);
    for exchange in on_connection(exec, earlier) {
        match (reply_of(exchange)?, error_of(exchange)) {
            // WATCH and a nested MULTI fail with this code, and leave the transaction intact.
            (_, Some("ERR")) => {}
            (_, Some(code)) => refusal = Some(code),
            (Reply::Simple(text), _) if *text == "QUEUED" => queued += 1,
            _ if !exchange.command.is(0, "multi") => return None,
            _ => {
                let count = results.len();
                return refusal
                    .map(|code| format!("EXEC ran although one of its commands was refused with {code}"))
                    .or((count != queued).then(|| format!("EXEC ran {count} of {queued} queued commands")));
            }
        }
    }
    None
}

/// A server has separate code for the reply to a blocked client, and often one for each way to release it.
fn wrong_type(exchange: &Exchange, _: &[Exchange]) -> Option<String> {
    let (name, reply) = (exchange.command.name(), reply_of(exchange)?);
    let is_null = matches!(reply, Reply::Null | Reply::NullArray);
    let has_items = |count: usize| matches!(reply, Reply::Array(items) if items.len() == count);
    // A patch may add an option that changes the reply, so a command of fixed arity is judged only with that arity.
    let is_released = |wanted: &str, arity: usize| is_among(name, wanted) && exchange.command.len() == arity;
    let fits = match reply {
        Reply::Error(_) => true,
        Reply::Simple(text) if *text == "QUEUED" => true,
        _ if is_released("wait", 3) => matches!(reply, Reply::Integer(_)),
        _ if is_released("waitaof", 4) => has_items(2),
        _ if is_among(name, "blpop brpop blmpop bzmpop") => is_null || has_items(2),
        _ if is_among(name, "bzpopmin bzpopmax") => is_null || has_items(3),
        _ if is_released("blmove", 6) || is_released("brpoplpush", 4) => {
            is_null || matches!(reply, Reply::Bulk(_))
        }
        _ if is_among(name, "xread xreadgroup") => {
            is_null || matches!(reply, Reply::Array(_) | Reply::Map(_))
        }
        _ => true,
    };
    (!fits).then(|| format!("{} returned the wrong type", name.to_ascii_uppercase().escape_ascii()))
}

/// The earlier commands on the same connection, the latest first.
fn on_connection<'a>(last: &'a Exchange, earlier: &'a [Exchange]) -> impl Iterator<Item = &'a Exchange> {
    earlier.iter().rev().filter(move |it| it.connection == last.connection && it.node == last.node)
}

fn error_of(exchange: &Exchange) -> Option<&str> {
    gist_of_error(reply_of(exchange)?)
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Command;

    use super::*;

    /// The texts for these commands, each after the number of its connection.
    fn told(lines: Vec<(u32, &str, Reply)>) -> Vec<String> {
        let exchanges = Vec::from_iter(lines.into_iter().map(|(connection, line, reply)| {
            let mut exchange =
                Exchange::new("n1".to_owned(), connection, 0, 0, Command::new(line.split(' ')));
            exchange.reply = Some((0, reply));
            exchange
        }));
        assert!(breaches(&exchanges).all(|(mark, _)| mark.needs_a_gate()));
        Vec::from_iter(breaches(&exchanges).map(|(_, text)| text))
    }

    #[test]
    fn exec_must_run_all_commands_of_its_connection_or_none() {
        let ran = |count: usize| Reply::Array(vec![Reply::ok(); count]);
        for (connection, error, result, expected) in [
            (
                1,
                "MISCONF disk",
                ran(1),
                Some("EXEC ran although one of its commands was refused with MISCONF"),
            ),
            (1, "MISCONF disk", Reply::error("EXECABORT discarded"), None),
            (2, "MISCONF disk", ran(1), None),
            (1, "ERR WATCH inside MULTI", ran(1), None),
            (2, "MISCONF disk", ran(0), Some("EXEC ran 0 of 1 queued commands")),
        ] {
            let texts = told(vec![
                (1, "SET k 0", Reply::error("OOM before the transaction")),
                (1, "MULTI", Reply::ok()),
                (connection, "SET k 1", Reply::error(error)),
                (1, "PING", Reply::simple("QUEUED")),
                (1, "EXEC", result),
            ]);
            assert_eq!(texts, Vec::from_iter(expected.map(|text| format!("{text}, on n1 at 0 ms"))));
        }
    }

    #[test]
    fn a_blocking_command_must_keep_its_type_unless_the_replies_may_have_shifted() {
        let pair = || Reply::Array(vec![Reply::Integer(1); 2]);
        for (line, reply, is_wrong) in [
            ("WAITAOF 0 1 0", pair(), false),
            ("WAITAOF 0 1 0", Reply::Integer(1), true),
            ("WAITAOF 0 1 0", Reply::simple("QUEUED"), false),
            ("WAIT 1 0", Reply::Null, true),
            ("BLPOP k 1", Reply::NullArray, false),
            ("BZPOPMIN k 1", pair(), true),
            ("BRPOPLPUSH a b 1", pair(), true),
            ("BLMOVE a b LEFT LEFT 1", pair(), true),
            ("BLMOVE a b LEFT LEFT 1 COUNT 2", pair(), false),
            ("WAIT 1 0 VERBOSE", pair(), false),
        ] {
            for (connection, expected) in [(2, usize::from(is_wrong)), (1, 0)] {
                let unblocked = (connection, "SET k 1", Reply::error("UNBLOCKED by a client"));
                assert_eq!(told(vec![unblocked, (1, line, reply.clone())]).len(), expected, "{line}");
            }
        }
    }
}
