//! Faults of clocks, disks and event loops. Each function returns the steps that undo its fault.

use rcsim_devices::DiskFault;
use rcsim_scenario::{FsyncFault, Ppm, Shift, Span, Target};

use super::{FaultContext, Undo, select_target_hosts, select_target_nodes};
use crate::io::HostRole;
use crate::quantities::duration_sampler;
use crate::timeline::ClusterContext;
use crate::view::EntryRun;

/// Makes the clocks of the target nodes and programs jump, drift, or both.
pub(super) fn start_clock_fault(
    who: &Target,
    jump: Option<Shift>,
    drift: Option<Ppm>,
    has_duration: bool,
    run: EntryRun,
    FaultContext { cluster: cx, terminals, .. }: &mut FaultContext<'_>,
) -> Vec<Undo> {
    let mut undo = Vec::new();
    let mut places = Vec::new();
    let by_ns = jump.map_or(0, |jump| i64::try_from(jump.as_nanos()).unwrap_or(i64::MAX));
    for host in select_target_hosts(who, run, cx) {
        places.extend(cx.io.directory.place_of(host));
        // A Rust host has no wall clock that rcsim could change.
        if let HostRole::Terminal(terminal) = cx.io.directory.role(host)
            && terminals[terminal].has_process()
        {
            terminals[terminal]
                .with_application(cx, |it, cx| it.change_clock(by_ns, drift.map(|it| it.0), cx));
            cx.ledger.count_effect(run.entry, "clocks", 1);
            let back_ns = if has_duration { -by_ns } else { 0 };
            undo.extend(
                (has_duration || drift.is_some()).then_some(Undo::CorrectProgramClock(terminal, back_ns)),
            );
        }
    }
    cx.io.requests.set_misleading(run.entry, &places);
    for place in places {
        cx.ledger.count_effect(run.entry, "clocks", 1);
        if jump.is_some() {
            cx.host(place).jump_clock(by_ns);
            // A clock jump without a duration is permanent.
            undo.extend(has_duration.then_some(Undo::JumpClock(place, -by_ns)));
        }
        if let Some(drift) = drift {
            cx.hosts[place].machine_mut().start_clock_drift(run.entry, drift.0, cx.schedule.now());
            undo.push(Undo::EndClockDrift(place));
        }
    }
    undo
}

pub(super) fn start_disk_fault(
    who: &Target,
    fsync: Option<&FsyncFault>,
    writes_stall: bool,
    is_full: bool,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Vec<Undo> {
    let mut faults = Vec::from_iter(is_full.then_some(DiskFault::Full));
    faults.extend(writes_stall.then_some(DiskFault::WriteStall));
    faults.extend(fsync.map(|fault| match fault {
        FsyncFault::Stall => DiskFault::FsyncStall,
        FsyncFault::Fail => DiskFault::FsyncFail,
        FsyncFault::Lie => DiskFault::FsyncLie,
        // The fsync time is sampled once, so that the disk stays equally slow for the whole fault.
        FsyncFault::Slow(time) => {
            DiskFault::Slow(duration_sampler(time).sample(run.random_stream(cx.io).next_u64()))
        }
    }));
    let mut undo = Vec::new();
    for place in select_target_nodes(who, run, cx) {
        for fault in &faults {
            let id = cx.hosts[place].machine_mut().start_disk_fault(*fault);
            cx.ledger.track_disk_fault(run.entry, place, id);
            undo.push(Undo::EndDiskFault(place, id));
        }
    }
    undo
}

/// Makes each event loop iteration of the target nodes and applications take `delay`.
pub(super) fn slow_down_event_loop(
    who: &Target,
    delay: Span,
    run: EntryRun,
    cx: &mut FaultContext<'_>,
) -> Vec<Undo> {
    let cluster = &mut cx.cluster;
    let mut undo = Vec::new();
    for host in select_target_hosts(who, run, cluster) {
        match cluster.io.directory.role(host) {
            HostRole::Node(place) => {
                cluster.hosts[place].machine_mut().start_slow_event_loop_fault(run.entry, delay);
                undo.push(Undo::EndSlowLoop(place));
            }
            HostRole::Terminal(terminal) => {
                cx.terminals[terminal]
                    .with_application(cluster, |it, _| it.set_delay(run.entry, Some(delay)));
                undo.push(Undo::EndSlowApplication(terminal));
            }
            HostRole::Client(_) | HostRole::RealServer(_) => {}
        }
    }
    undo
}
