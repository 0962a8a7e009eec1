//! Explains why a replica does not suspect its master: the outage was short, the replica was down too, or only others noticed.

use rcsim_observe::{Event, Place};
use rcsim_protocol::NodeIx;

use super::{Obstacle, Obstacles, Replica, down, fault_between, stops_process};
use crate::causality::starts_process;

/// The replica has made no attempt to replace this master.
pub(super) fn explain<'a>(replica: Replica<'a>, master: NodeIx, found: &mut Obstacles<'a>) {
    let Replica { run, place, until_ns, end, .. } = replica;
    found.add(replica, Obstacle::Unsuspected(master), []);
    let Some(there) = run.place_of(master) else { return };
    let is_mismatch =
        |event: &Event| matches!(event, Event::IdMismatch { expected, .. } if *expected == master);
    if let Some(mismatch) = run.last_at(place, run.count_until(replica.from_ns)..end, is_mismatch) {
        found.add(replica, Obstacle::NewIdentity(mismatch), [mismatch]);
    }
    found.records.extend(fault_between(run, end, &[place, there], until_ns));
    match run.last_at(there, 0..end, stops_process) {
        Some(stop) => explain_outage(replica, there, stop, found),
        None => explain_other_views(replica, master, found),
    }
}

/// The master's process ended or was paused with the record `stop`.
fn explain_outage<'a>(replica: Replica<'a>, there: Place, stop: usize, found: &mut Obstacles<'a>) {
    let Replica { run, place, end, .. } = replica;
    let back = run.first_at(there, stop..end, starts_process);
    let stopped_ns = run.records[stop].at_ns;
    found.add(replica, Obstacle::MasterAway { master: there, stop, back }, [stop].into_iter().chain(back));
    let own_stop =
        run.last_at(place, stop..back.unwrap_or(end), stops_process).or_else(|| down(run, place, stopped_ns));
    let Some(own_stop) = own_stop else { return };
    let Some(own_back) = run.first_at(place, own_stop..end, starts_process) else { return };
    found.add(replica, Obstacle::WasDown { stop: own_stop, back: own_back }, [own_stop, own_back]);
}

/// The master has run all the time, and other nodes may have lost contact to it.
fn explain_other_views<'a>(replica: Replica<'a>, master: NodeIx, found: &mut Obstacles<'a>) {
    let Replica { run, end, .. } = replica;
    let places = (0..run.nodes.len() as u32).map(Place);
    let suspects = |event: &Event| *event == Event::Pfail { subject: master };
    // A suspicion from before the replica followed this master was no reason to take over.
    let followed = run.last_at(replica.place, 0..end, |event| matches!(event, Event::Reconfigured { .. }));
    if run.records[..followed.unwrap_or(0)].iter().any(|record| suspects(&record.event)) {
        return;
    }
    let (doubters, suspicions): (Vec<Place>, Vec<usize>) =
        places.filter_map(|place| Some((place, run.last_at(place, 0..end, suspects)?))).unzip();
    let Some(last) = suspicions.into_iter().max() else { return };
    let marked = (run.count_until(replica.from_ns)..end)
        .rfind(|index| matches!(run.records[*index].event, Event::Fail { subject, .. } if subject == master));
    match marked {
        Some(marked) if replica.has_had_fail_flag(master, marked) => {}
        Some(marked) => found.add(replica, Obstacle::FailUnheard { master, marked }, [marked]),
        None => found.add(replica, Obstacle::FewSuspicions { master, doubters }, [last]),
    }
}
