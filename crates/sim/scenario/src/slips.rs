//! Warns of settings whose number is valid, but only makes sense in another unit: `cluster-node-timeout: 5` is 5 ms.

use std::ops::RangeInclusive;

use rcsim_protocol::settings::{Directive, Unit};

use crate::code;
use crate::diagnostic::Diagnostics;
use crate::model::Span;
use crate::source::TreeNode;

const NODE_TIMEOUT: &str = "cluster-node-timeout";
/// Seconds that were written where milliseconds count. Such a limit is shorter than one round of the cluster's cron.
const SECONDS: RangeInclusive<u64> = 1..=99;
/// Megabytes that were written where bytes count. A limit of 1 is the usual way to provoke OOM errors.
const MEGABYTES: RangeInclusive<u64> = 2..=8_192;

/// The settings, each with the numbers that nobody means. Where seconds count, these are milliseconds.
const SLIPS: [(&str, RangeInclusive<u64>); 13] = [
    (NODE_TIMEOUT, SECONDS),
    ("cluster-manual-failover-timeout", SECONDS),
    ("cluster-slot-migration-write-pause-timeout", SECONDS),
    ("cluster-slot-migration-sync-buffer-drain-timeout", SECONDS),
    ("busy-reply-threshold", 2..=9),
    ("repl-timeout", 10_000..=600_000),
    ("cluster-blacklist-ttl", 10_000..=60_000),
    ("repl-ping-replica-period", 1_000..=60_000),
    ("repl-diskless-sync-delay", 1_000..=60_000),
    ("min-replicas-max-lag", 1_000..=60_000),
    ("shutdown-timeout", 5_000..=60_000),
    ("maxmemory", MEGABYTES),
    ("repl-backlog-size", MEGABYTES),
];

/// Warns if this text is a slip for the setting. A unit shows that the value is meant. Only the node timeout is doubted even
/// then, because an imported redis.conf arrives with units, and no cluster stays up with such a value.
pub(crate) fn check(directive: &Directive, text: &str, node: &TreeNode, diagnostics: &mut Diagnostics) {
    let with_unit =
        if directive.name == NODE_TIMEOUT { text.parse().ok().map(Span::as_millis) } else { None };
    let Some(number) = text.parse::<u64>().ok().or(with_unit) else { return };
    if !SLIPS.iter().any(|(name, numbers)| *name == directive.name && numbers.contains(&number)) {
        return;
    }
    let (unit, meant) = match directive.unit {
        Unit::Milliseconds => ("milliseconds", format!("{number} seconds, that is {}", number * 1_000)),
        Unit::Seconds if number % 1_000 == 0 => {
            ("seconds", format!("{number} milliseconds, that is {}", number / 1_000))
        }
        Unit::Bytes => ("bytes", format!("{number} megabytes, that is \"{number}mb\"")),
        _ => return,
    };
    let message = format!("\"{}\" is set to {number} {unit}", directive.name);
    diagnostics
        .warning(code::SLIP, node.place, message)
        .at(&node.pointer)
        .help(format!("did you mean {meant}?"));
}
