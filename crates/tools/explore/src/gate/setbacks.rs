//! The setbacks that a gate counts. Any run with faults has some, and no invariant says how many are too many. But with the
//! same plan, the patched build should have no more than its base.
//!
//! A setback's name is a fixed key: stored gates have it, and users select by it. Never reword one.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::binaries::Exchange;
use rcsim_observe::{BinaryReport, Summary};
use rcsim_protocol::Reply;

use crate::compare::RunFigures;

const DISK_ERRORS: &str = "MISCONF errors";
const VAIN_WAITS: &str = "WAITs and WAITAOFs that timed out";

/// One incident adds many lost writes or unserved requests. They count as more only if they exceed one and a half times the
/// other build's by this.
const BULK_MARGIN: u64 = 10;
/// The same for the downtime, in ms. Election delays alone vary by half a second.
const DOWNTIME_MARGIN_MS: u64 = 1_000;

/// Something that is compared by its number.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Setback {
    /// Replies without a command.
    SurplusReplies,
    /// Failovers without a fault.
    NeedlessFailovers,
    /// Full syncs.
    FullSyncs,
    /// Full syncs that failed.
    FailedSyncs,
    /// Broken replication links.
    BrokenLinks,
    /// Ms in which slots were down. A run lacks this entry only if they cannot be told.
    Downtime,
    /// Lost writes.
    LostWrites,
    /// Requests that were not served.
    Unserved,
    /// A failure without a rule of its own, by its key.
    Other(String),
}

static KEYS: [(Setback, &str); 8] = [
    (Setback::SurplusReplies, "replies without a command"),
    (Setback::NeedlessFailovers, "failovers without a fault"),
    (Setback::FullSyncs, "full syncs"),
    (Setback::FailedSyncs, "full syncs that failed"),
    (Setback::BrokenLinks, "broken replication links"),
    (Setback::Downtime, "milliseconds in which slots were down"),
    (Setback::LostWrites, "lost writes"),
    (Setback::Unserved, "requests that were not served"),
];

impl Setback {
    pub(super) fn key(&self) -> &str {
        match self {
            Setback::Other(key) => key,
            _ => KEYS.iter().find(|(it, _)| it == self).expect("every variant has a key").1,
        }
    }

    /// Whether `own` setbacks of this kind are clearly more than `other`.
    pub(super) const fn are_more(&self, own: u64, other: u64) -> bool {
        own > match self {
            Setback::LostWrites | Setback::Unserved => other + other / 2 + BULK_MARGIN,
            Setback::Downtime => other + other / 2 + DOWNTIME_MARGIN_MS,
            _ => other,
        }
    }

    /// Whether even a recovery that succeeds can cause it. Such a setback ranks below those that are failures.
    pub(super) const fn is_minor(&self) -> bool {
        matches!(
            self,
            Setback::FullSyncs
                | Setback::FailedSyncs
                | Setback::BrokenLinks
                | Setback::LostWrites
                | Setback::Unserved
        )
    }
}

impl From<&str> for Setback {
    fn from(key: &str) -> Setback {
        KEYS.iter()
            .find(|(_, own)| *own == key)
            .map_or_else(|| Setback::Other(key.to_owned()), |(it, _)| it.clone())
    }
}

/// The setbacks that a run has had.
pub(super) fn count(run: &Summary, figures: &RunFigures, report: &BinaryReport) -> BTreeMap<Setback, u64> {
    let had = counts(run, figures, report)
        .into_iter()
        .filter(|(key, count)| *count > 0 || *key == Setback::Downtime);
    had.collect()
}

/// The same, including those that it has not had.
pub(super) fn counts(run: &Summary, figures: &RunFigures, report: &BinaryReport) -> Vec<(Setback, u64)> {
    let events = |name: &str| {
        debug_assert!(rcsim_observe::event_names().contains(&name), "there is no event {name}");
        run.coverage.get(name).copied().unwrap_or(0)
    };
    let commands = |key: &str| {
        (Setback::from(key), report.exchanges.iter().filter(|it| setback_of(it) == Some(key)).count() as u64)
    };
    let counts = [
        (Setback::FullSyncs, events("full-resync")),
        (Setback::FailedSyncs, events("sync-aborted")),
        (Setback::BrokenLinks, events("replication-down")),
        (Setback::NeedlessFailovers, figures.needless),
        ("manual failovers that timed out".into(), events("manual-failover-timed-out")),
        ("exits of a server".into(), events("exited")),
        ("failed saves and rewrites".into(), events("rdb-save-failed") + events("aof-rewrite-failed")),
        ("failed migrations".into(), events("migrate-failed") + events("slot-migration-failed")),
        commands(DISK_ERRORS),
        commands(VAIN_WAITS),
        (Setback::SurplusReplies, report.surplus_replies.len() as u64),
        (Setback::LostWrites, figures.lost),
        (
            Setback::Unserved,
            run.availability.iter().map(|it| it.operations.saturating_sub(it.answered)).sum(),
        ),
    ];
    let downtime = run.impact.down_ns().map(|ns| (Setback::Downtime, ns / 1_000_000));
    counts.into_iter().chain(downtime).collect()
}

/// The names of a run's commands that met a setback, and of those that its build does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Commands {
    failed: Vec<(Vec<u8>, &'static str)>,
    unknown: BTreeSet<Vec<u8>>,
}

impl Commands {
    pub(super) fn of(exchanges: &[Exchange]) -> Commands {
        let name = |it: &Exchange| it.command.words().next().unwrap_or_default().to_ascii_lowercase();
        Commands {
            failed: exchanges.iter().filter_map(|it| setback_of(it).map(|key| (name(it), key))).collect(),
            unknown: exchanges.iter().filter(|it| has_error(it, "ERR unknown command")).map(name).collect(),
        }
    }

    /// Takes out the setbacks of commands that the other build does not know, and so cannot fail in.
    pub(super) fn discount(&self, other: &Commands, setbacks: &mut BTreeMap<Setback, u64>) {
        for (_, key) in self.failed.iter().filter(|(name, _)| other.unknown.contains(name)) {
            if let Some((key, count @ 2..)) = setbacks.remove_entry(&Setback::from(*key)) {
                setbacks.insert(key, count - 1);
            }
        }
    }
}

fn setback_of(exchange: &Exchange) -> Option<&'static str> {
    if has_error(exchange, "MISCONF") {
        Some(DISK_ERRORS)
    } else {
        has_waited_in_vain(exchange).then_some(VAIN_WAITS)
    }
}

fn has_error(exchange: &Exchange, beginning: &str) -> bool {
    matches!(&exchange.reply, Some((_, Reply::Error(text))) if text.starts_with(beginning))
}

/// Both commands return one count for each of their first arguments.
fn has_waited_in_vain(Exchange { command, reply, .. }: &Exchange) -> bool {
    let counts = match reply {
        Some((_, count)) if command.is(0, "wait") => std::slice::from_ref(count),
        Some((_, Reply::Array(counts))) if command.is(0, "waitaof") => counts,
        _ => return false,
    };
    let is_short = |(count, wanted): (&Reply, &[u8])| {
        let wanted = String::from_utf8_lossy(wanted).parse::<i64>();
        matches!((count, wanted), (Reply::Integer(count), Ok(wanted)) if *count < wanted)
    };
    counts.iter().zip(command.words().skip(1)).any(is_short)
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Command;

    use super::super::mark::{Kind, Mark, Side};
    use super::super::pair::Pair;
    use super::super::shown::Shown;
    use super::*;

    fn exchange(line: &str, reply: Reply) -> Exchange {
        let mut exchange = Exchange::new("n1".to_owned(), 1, 0, 0, Command::new(line.split(' ')));
        exchange.reply = Some((0, reply));
        exchange
    }

    #[test]
    fn a_timeout_is_excused_only_if_the_base_does_not_know_that_command() {
        let new = exchange("WAITAOF 1 0 100", Reply::Array(vec![Reply::Integer(0); 2]));
        let old = exchange("WAIT 1 100", Reply::Integer(0));
        for (timed_out, error, is_accused) in [
            (vec![new.clone(), new.clone()], "unknown command 'WAITAOF'", false),
            (vec![new.clone(), old], "unknown command 'WAITAOF'", true),
            (vec![new], "appendonly is off", true),
        ] {
            let setbacks = [(VAIN_WAITS.into(), timed_out.len() as u64)].into();
            let commands = Commands::of(&[exchange("waitaof 1 0 100", Reply::err(error))]);
            let pair = Pair::new(
                Shown { commands: Commands::of(&timed_out), setbacks, ..Shown::default() },
                Shown { commands, ..Shown::default() },
            );
            assert_eq!(pair.accuses(Side::Patched, &Mark::new(Kind::Setback, VAIN_WAITS)), is_accused);
            assert_eq!(crate::stored::decode::<Pair>(&pair.to_json()), Some(pair));
        }
    }

    #[test]
    fn a_wait_has_timed_out_if_any_of_its_counts_is_short() {
        let counts = |local, replicas| Reply::Array(vec![Reply::Integer(local), Reply::Integer(replicas)]);
        for (line, reply, expected) in [
            ("WAIT 2 100", Reply::Integer(1), true),
            ("WAIT 1 100", Reply::Integer(1), false),
            ("WAIT 1 100", Reply::err("not on a replica"), false),
            ("WAITAOF 1 0 100", counts(0, 1), true),
            ("WAITAOF 1 2 100", counts(1, 1), true),
            ("WAITAOF 0 1 100", counts(0, 1), false),
            ("INCRBY 5 1", Reply::Integer(1), false),
        ] {
            assert_eq!(has_waited_in_vain(&exchange(line, reply)), expected, "{line}");
        }
    }
}
