//! Explains why the data of a replica is too old for an election (EL-5).

use rcsim_observe::Event;
use rcsim_observe::reason::CannotFailover;

use super::attempt::Attempt;
use super::{Obstacle, Obstacles, Replica, down, fault_between};

/// A replica tries to connect to its master once in this time, in ns (LP-8).
const RETRY_NS: u64 = 1_000_000_000;

/// Adds the reason why the replication link was down. `blocked` is the refusal to start an election.
pub(super) fn explain<'a>(
    replica: Replica<'a>,
    attempt: &Attempt,
    blocked: usize,
    found: &mut Obstacles<'a>,
) {
    let Replica { run, place, .. } = replica;
    let is_too_old =
        matches!(run.records[blocked].event, Event::CannotFailover { why: CannotFailover::DataAge { .. } });
    let Some(master) = attempt.master else { return };
    if !is_too_old {
        return;
    }
    let Some(there) = run.place_of(master) else { return };
    let changes_link = |event: &Event| {
        matches!(
            event,
            Event::ReplicationUp { .. }
                | Event::ReplicationDown { .. }
                | Event::Reconfigured { .. }
                | Event::Started { .. }
        )
    };
    let Some(change) = run.last_at(place, 0..blocked, changes_link) else { return };
    let changed_ns = run.records[change].at_ns;
    let blocked_ns = run.records[blocked].at_ns;
    if matches!(run.records[change].event, Event::ReplicationUp { .. }) {
        // The link is open, and nothing comes through it.
        return found.records.extend(fault_between(run, blocked, &[place, there], blocked_ns));
    }
    let stopped = down(run, there, blocked_ns);
    if stopped.is_some_and(|stopped| stopped < change)
        && matches!(run.records[change].event, Event::ReplicationDown { .. })
    {
        // The link ended with the master, and the data has aged since.
        return;
    }
    found.add(replica, Obstacle::Unsynced { master, since: change }, [change]);
    let was_up_meanwhile = stopped.is_none_or(|stopped| run.records[stopped].at_ns > changed_ns + RETRY_NS);
    let states = run.states.at(place, blocked_ns).zip(run.states.at(there, blocked_ns));
    let mismatch = states.and_then(|(replica, master)| replica.password_mismatch(master));
    if let Some(mismatch) = mismatch
        && was_up_meanwhile
    {
        return found.add(replica, Obstacle::Password { master, mismatch }, []);
    }
    let aborted = run.last_at(place, change..blocked, |event| matches!(event, Event::SyncAborted { .. }));
    found.cite(replica, aborted.as_slice());
    if let Some(stop) = stopped {
        found.add(replica, Obstacle::MasterStopped { master: there, stop }, [stop]);
    }
    found.records.extend(fault_between(run, blocked, &[place, there], blocked_ns));
}
