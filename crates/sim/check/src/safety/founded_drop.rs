//! S44: a master drops a replica only for a reason that holds.
//!
//! The replica connects again at once, so no other invariant notices a needless drop.

use rcsim_observe::reason::{ReplicaDropped, ReplicationDown};
use rcsim_observe::{Event, EventKind, FindingKind, NodeView, Place, Record};
use rcsim_protocol::Offset;

use crate::facts::own_role::master_of;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S44",
    name: "replica dropped only for a reason",
    kind: FindingKind::Safety,
    sentence: "A master drops a replica for its output buffer only if the replica lags by at least one of its limits and \
        by the size of the backlog. It drops none as silent whose link has been up and undisturbed for the last 3 s.",
    rules: &["RP-22", "DV-155"],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[EventKind::ReplicaDropped, EventKind::ReplicationDown],
    examines: Examines::Events(&[EventKind::ReplicaDropped]),
    scope: Scope::SingleNodes,
    effect: "a master dropped a replica without a reason",
    evidence: Evidence::Last(&[&[EventKind::ReplicaDropped]]),
    section: "Replication",
    manual: MANUAL,
};

const MANUAL: &str = "\
* A master drops a replica for `client-output-buffer-limit` only if the replica lags by at least one of the two limits, and by
  `repl-backlog-size`. The backlog keeps a smaller lag in memory anyway. A server binary counts whole blocks of memory, so it
  may drop a replica that lags by a quarter and 64 KiB less.
* A replica acknowledges once a second. So if `repl-timeout` is at least 3 s, its master does not drop it as silent when
  the link has been up for 3 s without a fault, a command, a stall or a load, and its stream has had no error. This is not judged if the network loses packets all
  the time.";

/// A replica whose cron is slowest sends an ACK within this many seconds.
const ACK_SECONDS: u64 = 3;

/// The detail of a violation: the replica was over its soft limit, which is smaller than the backlog.
pub(crate) struct OverSoftLimit(pub(crate) Record);

#[derive(Clone, Default)]
pub(crate) struct FoundedDrop;

impl Invariant for FoundedDrop {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let violation = match record.event {
            Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, offset } => {
                small_lag(record, node, offset, scene)
            }
            Event::ReplicationDown { why: ReplicationDown::Lost } => false_silence(place, node, scene),
            _ => None,
        };
        violation.into_iter().for_each(|violation| findings.report(scene, violation));
    }
}

/// `sent` is at most the offset that the replica had been sent, so the lag is never too small.
fn small_lag(record: &Record, master: &dyn NodeView, sent: Offset, scene: Scene<'_>) -> Option<Violation> {
    let place = record.place?;
    let lag = u64::try_from(master.offset().0 - sent.0).ok()?;
    let backlog = master.settings().repl_backlog_size;
    let limits = master.settings().client_output_buffer_limit.replica;
    let exceeds = |limit: u64| {
        let margin = if master.is_binary() { limit / 4 + 65_536 } else { 0 };
        limit > 0 && lag >= limit.saturating_sub(margin)
    };
    if exceeds(backlog) && (exceeds(limits.hard) || exceeds(limits.soft)) {
        return None;
    }
    let name = scene.place_name(place);
    let text = format!(
        "{name} dropped a replica for its output buffer, although it lagged by at most {lag} bytes. The backlog holds \
         {backlog}, the hard limit is {}, and the soft limit is {}.",
        limits.hard, limits.soft
    );
    let violation = Violation::new(&DESCRIPTION, vec![place], text).in_case("output-limit");
    Some(if exceeds(limits.soft) { violation.with(OverSoftLimit(record.clone())) } else { violation })
}

/// The master's event does not name the replica, so this begins at the replica that has just lost its link.
fn false_silence(place: Place, replica: &dyn NodeView, scene: Scene<'_>) -> Option<Violation> {
    let (home, master) = scene.find_running(master_of(replica)?)?;
    let timing = scene.facts.timing;
    let is_drop =
        |it: &&Record| matches!(it.event, Event::ReplicaDropped { why: ReplicaDropped::Silent, .. });
    let drop = scene.records_since(home, scene.now_ns.saturating_sub(timing.round_trip_ns)).find(is_drop)?;
    let since_ns = drop.at_ns.checked_sub(ACK_SECONDS * timing.second_ns + timing.round_trip_ns)?;
    let mut earlier = scene.records_since(place, since_ns).filter(|it| it.at_ns < scene.now_ns);
    let is_of_link =
        |it: &Record| matches!(it.event, Event::ReplicationUp { .. } | Event::ReplicationDown { .. });
    let disturbances = &scene.facts.disturbances;
    let hindered_ns =
        [place, home].map(|it| scene.without_cron_until_ns(it).max(scene.facts.awake_since(it)));
    let calm_since_ns = hindered_ns
        .into_iter()
        .chain([disturbances.disturbed_ns(), disturbances.retransmitted_ns()])
        .max()?;
    if master.settings().repl_timeout < ACK_SECONDS.cast_signed()
        || timing.is_lossy
        || has_stream_error(place, scene)
        || earlier.any(is_of_link)
        || !disturbances.is_quiet()
        || calm_since_ns >= since_ns
    {
        return None;
    }
    let [master, replica] = [home, place].map(|it| scene.place_name(it));
    let text = format!(
        "{master} dropped its replica {replica} as silent, although nothing has disturbed their link."
    );
    Some(Violation::new(&DESCRIPTION, vec![home, place], text).in_case("silent"))
}

/// A replica that cannot read its stream stops acknowledging until its next sync, and S28 judges that error.
fn has_stream_error(replica: Place, scene: Scene<'_>) -> bool {
    let last = scene.last_of(replica, &[EventKind::ReplicationError, EventKind::ReplicationUp]);
    last.is_some_and(|it| it.event.kind() == EventKind::ReplicationError)
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    const MB: i64 = 1 << 20;

    /// The first master, whose backlog holds 10 MB, drops a replica with this lag.
    fn dropped(version: Version, limits: &str, lag: i64) -> Vec<Option<&'static str>> {
        let mut bench = CheckBench::of_version(3, 3, version);
        let master = &mut bench.world.places[0].node;
        master.settings.set("client-output-buffer-limit", limits).expect("valid limits");
        master.settings.repl_backlog_size = 10 << 20;
        master.offset = Offset(lag);
        bench.event(0, Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, offset: Offset::ZERO });
        bench.known("S44")
    }

    #[test]
    fn rp_22_a_dropped_replica_lags_by_a_limit_and_by_the_backlog() {
        assert_eq!(dropped(Version::Redis8, "replica 20mb 0 0", 20 * MB), []);
        assert_eq!(dropped(Version::Redis8, "replica 0 1mb 1", 10 * MB), []);
        assert_eq!(dropped(Version::Redis8, "replica 20mb 0 0", 15 * MB), [None]);
        assert_eq!(dropped(Version::Redis8, "replica 1mb 0 0", 5 * MB), [None]);
    }

    #[test]
    fn w_x_78_explains_only_a_lag_above_the_soft_limit_in_a_release_without_the_fix() {
        assert_eq!(dropped(Version::Redis8, "replica 0 2mb 1", 5 * MB), [Some("X-78")]);
        assert_eq!(dropped(Version::Redis8, "replica 0 2mb 1", MB), [None]);
        assert_eq!(dropped(Version::Redis812, "replica 0 2mb 1", 5 * MB), [None]);
    }

    #[test]
    fn rp_22_only_a_recent_fault_or_sync_explains_a_silent_replica() {
        let silent = |age_s: u64, trouble: fn(&mut CheckBench)| {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(10 * SECOND);
            trouble(&mut bench);
            bench.advance(age_s * SECOND);
            bench.event(0, Event::ReplicaDropped { why: ReplicaDropped::Silent, offset: Offset::ZERO });
            bench.event(3, Event::ReplicationDown { why: ReplicationDown::Lost });
            bench.broken("S44")
        };
        let pause: fn(&mut CheckBench) = |bench| {
            bench.event(3, Event::Paused);
            bench.event(3, Event::Resumed);
        };
        let sync: fn(&mut CheckBench) = |bench| bench.event(3, full_sync(0, 0));
        assert_eq!([silent(1, |_| ()), silent(1, pause), silent(1, sync)], [1, 0, 0]);
        assert_eq!([silent(5, pause), silent(5, sync)], [1, 1]);
        fn garble(bench: &mut CheckBench) {
            let error = "invalid RESP".into();
            bench.event(
                3,
                Event::ReplicationError { master: Some(node(0)), command: "".into(), slot: None, error },
            );
        }
        let garble_and_sync = |bench: &mut CheckBench| {
            garble(bench);
            bench.event(3, full_sync(0, 0));
        };
        assert_eq!([silent(5, garble), silent(5, garble_and_sync)], [0, 1]);
    }
}
