//! Finds the blocking commands that a run never answered, although they had a timeout.
//!
//! A node that dies or a client that leaves causes that too, so only a comparison with the base means anything.

use std::collections::BTreeSet;
use std::time::Duration;

use rcsim_observe::binaries::Exchange;
use rcsim_protocol::Command;

use super::replies::is_among;

/// An idle server notices a timeout at its next timer tick, which takes this long with `hz 1`.
const LONGEST_TICK: Duration = Duration::from_secs(1);

/// Such commands of a run that ended at `end_ns`, in the order of sending. Those that only waited behind another on their
/// connection are left out.
pub(super) fn missed_timeouts(exchanges: &[Exchange], end_ns: u64) -> Vec<&Exchange> {
    let mut stuck = BTreeSet::new();
    let first_unanswered = exchanges.iter().filter(|it| it.reply.is_none() && stuck.insert(it.connection));
    let is_overdue = |it: &&Exchange| {
        let waited = Duration::from_nanos(end_ns.saturating_sub(it.sent_ns));
        timeout_of(&it.command).is_some_and(|timeout| timeout < waited.saturating_sub(LONGEST_TICK))
    };
    first_unanswered.filter(is_overdue).collect()
}

/// `None` also for a timeout of 0, which means for ever.
fn timeout_of(command: &Command) -> Option<Duration> {
    let name = command.name();
    let (word, units_per_second) = if is_among(name, "blpop brpop blmove brpoplpush bzpopmin bzpopmax") {
        (command.words().last(), 1)
    } else if is_among(name, "blmpop bzmpop") {
        (command.word(1), 1)
    } else if is_among(name, "wait waitaof") {
        (command.words().last(), 1000)
    } else if is_among(name, "xread xreadgroup") {
        (command.words().skip_while(|word| !word.eq_ignore_ascii_case(b"block")).nth(1), 1000)
    } else {
        return None;
    };
    let number = Duration::try_from_secs_f64(str::from_utf8(word?).ok()?.parse().ok()?).ok()?;
    (!number.is_zero()).then(|| number / units_per_second)
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Reply;

    use super::*;

    #[test]
    fn only_the_first_unanswered_command_of_a_connection_counts_and_only_after_its_timeout() {
        let lines = [
            (1, "BLPOP k1 0.5", true),
            (1, "BLPOP k1 0.5", false),
            (1, "WAIT 1 100", false),
            (2, "BLPOP k1 0.000", false),
            (2, "BLPOP k1 1", false),
            (3, "BLMPOP 0 1 k LEFT COUNT 2", false),
            (4, "BZMPOP 2 1 k MIN", false),
            (5, "XREAD COUNT 1 BLOCK 0 STREAMS k 1", false),
            (6, "XREAD BLOCK 20 STREAMS k $", false),
            (7, "GET 1", false),
            (8, "BLPOP k1 3", false),
            (9, "WAIT 1 2999", false),
            (10, "BLPOP k1 -1e400", false),
        ];
        let exchanges = lines.map(|(connection, line, is_answered)| {
            let mut exchange =
                Exchange::new("n1".to_owned(), connection, 0, 0, Command::new(line.split(' ')));
            exchange.reply = is_answered.then_some((0, Reply::Null));
            exchange
        });
        let connections =
            Vec::from_iter(missed_timeouts(&exchanges, 4_000_000_000).iter().map(|it| it.connection));
        assert_eq!(connections, [1, 4, 6, 9]);
    }
}
