//! Disks that failed or were slow, from the first error to the line that shows a recovery, if there is one.

use litemap::LiteMap;

use crate::fault::{Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::reading::log::{Log, TimedStatement};
use crate::reading::said::{LogStatement, Trouble};
use crate::reading::time::clock;

/// Slow fsyncs within this time are one fault.
const SAME_SLOWNESS_MS: i64 = 60_000;
/// A server waits this long before it logs that an fsync is slow.
const SLOW_MS: i64 = 2_000;

/// The errors of one kind between two recoveries.
struct Errors<'a> {
    trouble: Trouble,
    first_ms: i64,
    last_ms: i64,
    /// The first error text of the operating system; may be empty.
    error: &'a str,
    /// The start of the next process, if that one would not log the recovery.
    restart_ms: Option<i64>,
}

/// The faults of all disks.
pub(crate) fn faults(incident: &LoggedIncident) -> Vec<Fault> {
    let logs =
        incident.members.iter().enumerate().filter_map(|(node, member)| Some((node, member.log.as_ref()?)));
    logs.flat_map(|(node, log)| errors(log).into_iter().map(move |errors| errors.fault(node, log))).collect()
}

fn errors(log: &Log) -> Vec<Errors<'_>> {
    let mut all: Vec<Errors<'_>> = Vec::new();
    let mut latest: LiteMap<Trouble, usize> = LiteMap::new();
    for &TimedStatement { at_ms, last_ms, ref said, .. } in &log.moments {
        match said {
            // Any process logs a successful save, but only the one that had an AOF error logs its end.
            LogStatement::Starting => latest.retain(|trouble, index| {
                all[*index].restart_ms = (*trouble != Trouble::SaveFailed).then_some(at_ms);
                *trouble == Trouble::SaveFailed
            }),
            &LogStatement::Trouble(trouble, ref error) => {
                match latest
                    .get(&trouble)
                    .map(|index| &mut all[*index])
                    .filter(|it| it.last_until(at_ms, log))
                {
                    Some(same) => {
                        same.last_ms = same.last_ms.max(last_ms);
                        if same.error.is_empty() {
                            same.error = error;
                        }
                    }
                    None => {
                        latest.insert(trouble, all.len());
                        all.push(Errors { trouble, first_ms: at_ms, last_ms, error, restart_ms: None });
                    }
                }
            }
            _ => {}
        }
    }
    all
}

impl Errors<'_> {
    /// Whether an error at this time is one more of these.
    fn last_until(&self, at_ms: i64, log: &Log) -> bool {
        match self.trouble {
            Trouble::SlowDisk => at_ms - self.last_ms < SAME_SLOWNESS_MS,
            _ => self.recovery_ms(log).is_none_or(|recovery_ms| recovery_ms > at_ms),
        }
    }

    fn recovery_ms(&self, log: &Log) -> Option<i64> {
        let later = &log.recoveries[log.recoveries.partition_point(|(at_ms, _)| *at_ms < self.last_ms)..];
        let (at_ms, _) = later.iter().find(|(_, trouble)| *trouble == self.trouble)?;
        Some(*at_ms).filter(|at_ms| self.restart_ms.is_none_or(|restart_ms| *at_ms < restart_ms))
    }

    fn fault(&self, node: usize, log: &Log) -> Fault {
        let (what, waited_ms) = match self.trouble {
            Trouble::SaveFailed => ("a snapshot could not be saved", 0),
            Trouble::AofFailed => ("its append-only file cannot be written", 0),
            Trouble::FsyncFailed => ("an fsync failed", 0),
            Trouble::SlowDisk => ("an fsync takes too long", SLOW_MS),
        };
        let mut because = format!("its log says that {what}, at {}", clock(self.first_ms));
        if self.last_ms > self.first_ms {
            because += &format!(" and last at {}", clock(self.last_ms));
        }
        let mut fault = Fault::said(self.first_ms - waited_ms, FaultKind::Disk(self.trouble), node, because);
        fault.because.extend((!self.error.is_empty()).then(|| format!("the error is: {}", self.error)));
        fault.until_ms = self.recovery_ms(log);
        match (fault.until_ms, self.trouble) {
            (Some(at_ms), Trouble::SaveFailed) => {
                fault.because.push(format!("a save succeeded at {}", clock(at_ms)))
            }
            (Some(at_ms), _) => {
                fault.because.push(format!("it logged at {} that it can write again", clock(at_ms)))
            }
            (None, Trouble::SlowDisk) => fault.assumed_until_ms = Some(self.last_ms),
            (None, _) => fault.assumed_until_ms = self.restart_ms,
        }
        fault
    }
}
