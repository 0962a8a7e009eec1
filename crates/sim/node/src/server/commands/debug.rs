//! The DEBUG subcommands that the cluster tests of Redis and Valkey need. `admission` has already checked
//! `enable-debug-command`.
//!
//! Rules: PK-5, CL-27, CM-37.

use rcsim_protocol::{Command, Reply};

use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::Data;
use crate::data::commands::digest::{digest, digest_of_all};
use crate::data::commands::test_data;
use crate::effect::Effect;
use crate::server::Server;
use crate::text::arguments::{ReplyResult, parse_switch, subcommand_syntax_error, word};
use crate::text::wording::help;

const HELP: &[&str] = &[
    "DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CLUSTERLINK KILL <to|from|all> <node-id>",
    "    Closes the outbound, inbound or both bus links to one node, or to ALL nodes.",
    "DIGEST",
    "    One checksum of all keys and values; equal data gives an equal checksum.",
    "DIGEST-VALUE <key> [<key> ...]",
    "    One checksum per key, of its value.",
    "DROP-CLUSTER-PACKET-FILTER <packet-type>",
    "    Ignores incoming bus messages of this type number; -1 ends that.",
    "LOG <message>",
    "    Accepted and ignored, because a simulated node has no log.",
    "POPULATE <count> [<prefix>] [<size>]",
    "    Adds the strings <prefix>:0, <prefix>:1 and so on, padded or cut to <size> bytes.",
    "    The prefix defaults to `key`. Existing keys stay, and replicas get nothing.",
    "SET-ACTIVE-EXPIRE <0|1>",
    "    With 0, an expired key stays until a command touches it. 1 is the normal state.",
    "SLEEP <seconds>",
    "    Blocks the whole node for this long; 0.5 is half a second.",
];

impl Server {
    pub(crate) fn debug_command(
        &mut self,
        command: &Command,
        data: &mut Data,
        cluster: &mut Cluster,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        match command.len() {
            2 if command.is(1, "help") => return Ok(help(HELP)),
            2 if command.is(1, "digest") => {
                return Ok(Reply::simple(digest_of_all(data.keyspace(), self.version())));
            }
            2.. if command.is(1, "digest-value") => {
                // An expired key that is not deleted yet still counts.
                let digest = |key| Reply::simple(digest(data.keyspace().get(key), self.version()));
                return Ok(Reply::Array(command.words().skip(2).map(digest).collect()));
            }
            3..=5 if command.is(1, "populate") => test_data::populate(&mut data.keys(cx.clock), command)?,
            3 if command.is(1, "set-active-expire") => data.set_active_expire(parse_switch(command, 2)),
            // A node has no log.
            3 if command.is(1, "log") => {}
            5 if command.is(1, "clusterlink") && command.is(2, "kill") => {
                cluster.kill_links(command, cx)?;
            }
            3 if cluster.set_debug_switch(command)? => {}
            // The reply, and all other output of this event loop turn, comes after the sleep.
            3 if command.is(1, "sleep") => {
                self.slept_us = parse_seconds_as_micros(word(command, 2));
                cx.effects.push(Effect::Sleep { micros: self.slept_us });
            }
            _ => return Err(subcommand_syntax_error(command, "DEBUG")),
        }
        Ok(Reply::ok())
    }
}

/// Parses decimal seconds into microseconds. As in Redis, parsing stops at the first bad character, and a negative
/// number gives 0. Exponents are not supported.
fn parse_seconds_as_micros(text: &[u8]) -> u64 {
    let text = text.strip_prefix(b"+").unwrap_or(text);
    let mut parts = text.splitn(2, |byte| *byte == b'.');
    let digits = |part: Option<&'_ [u8]>| {
        let part = part.unwrap_or_default();
        let end = part.iter().position(|byte| !byte.is_ascii_digit()).unwrap_or(part.len());
        (part[..end].to_vec(), end == part.len())
    };
    let fold = |sum: u64, digit: &u8| sum.saturating_mul(10).saturating_add(u64::from(digit - b'0'));
    let (whole, complete) = digits(parts.next());
    let (mut decimals, _) = if complete { digits(parts.next()) } else { (Vec::new(), true) };
    decimals.resize(6, b'0');
    whole.iter().fold(0, fold).saturating_mul(1_000_000).saturating_add(decimals.iter().fold(0, fold))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seconds_are_read_with_their_decimals() {
        for (text, expected) in [
            ("2", 2_000_000),
            ("0.1", 100_000),
            (".05", 50_000),
            ("1.", 1_000_000),
            ("1.2345678", 1_234_567),
            ("3x.5", 3_000_000),
            ("-1", 0),
            ("x", 0),
            ("", 0),
        ] {
            assert_eq!(parse_seconds_as_micros(text.as_bytes()), expected, "{text:?}");
        }
    }
}
