//! A small constructed run for the tests of the reports.

use std::collections::BTreeMap;

use rcsim_observe::impact::{
    DownCause, Downtime, FaultImpact, FaultOutcome, Impact, Latency, RequestInterval, Requests, ShardDowntime,
};
use rcsim_observe::invariant_guide::Evidence;
use rcsim_observe::outcome::{Examined, ExpectationOutcome, Subject};
use rcsim_observe::reason::*;
use rcsim_observe::summary::{
    Availability, ClientTotals, ExpectationResult, Failover, Millis, Names, NodeSummary, ProgramEnd,
    ProgramRun, Said, Summary, Verdict,
};
use rcsim_observe::{
    ActionKind, Attribution, ClusterState, EventKind, Explanation, FailoverCause, FaultExecution,
    FaultLedger, InvariantGuide, Judgement, NodeStatus, Unjudged,
};
use rcsim_observe::{
    ClientFailure, ClientFailureKind, Consistency, Content, Example, Measure, Object, Operation,
    OperationKind, OperationOutcome, Unchecked, Witness,
};
use rcsim_observe::{
    DataDigest, Ending, Event, Finding, FindingKind, Loss, LossCause, MovedSlots, NoService, Outage, Place,
    Record, Unreachable,
};
use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{AddressIx, Epoch, NodeId, NodeIx, Offset, ReplicationId, Slot, SlotSet};

pub(crate) fn names() -> Names {
    let nodes = (0..6).map(|place| (NodeId::from_random([place; 3]), Some(Place(place as u32)))).collect();
    Names {
        nodes,
        places: (1..=6).map(|number| format!("n{number}")).collect(),
        clients: vec!["c1".to_owned(), "c2".to_owned()],
        ..Names::default()
    }
}

pub(crate) fn faults() -> Vec<FaultLedger> {
    let crash = FaultExecution {
        start_ns: 20_000_000_000,
        end_ns: Some(20_000_000_000),
        targets: ["n1".to_owned()].into(),
        ..FaultExecution::default()
    };
    let partition = FaultExecution {
        start_ns: 29_000_000_000,
        end_ns: Some(30_000_000_000),
        targets: ["n2".to_owned(), "n3".to_owned()].into(),
        sides: [vec!["n2".to_owned()], vec!["n3".to_owned()]].into(),
        ..FaultExecution::default()
    };
    let ledger = |id: &str, kind, execution| FaultLedger {
        id: id.to_owned(),
        kind: Some(kind),
        executions: vec![execution],
        must_fire: true,
        ..FaultLedger::default()
    };
    let effect = BTreeMap::from([("connections reset", 20), ("processes ended", 1)]);
    vec![
        FaultLedger { effect, ..ledger("crash-1", ActionKind::Crash, crash) },
        ledger("partition-1", ActionKind::Partition, partition),
    ]
}

fn at(micros: u64, place: Option<u32>, event: Event) -> Record {
    Record { at_ns: micros * 1000, place: place.map(Place), event }
}

/// The run with this judgement, a small catalogue, and no further details.
fn judged(mut run: Summary, unjudged: Vec<Unjudged>, attributions: Vec<Attribution>) -> Summary {
    run.catalogue = vec![
        InvariantGuide {
            id: "S3",
            effect: "two replicas were elected in one epoch",
            evidence: Evidence::Last(&[&[EventKind::Promoted]]),
        },
        InvariantGuide { id: "L4", effect: "no replica took over in time", evidence: Evidence::NoSuccessor },
    ];
    for finding in &mut run.findings {
        finding.attribution = attributions.iter().find(|it| it.invariant == finding.id).cloned();
    }
    run.judgement = Judgement {
        accepted: Vec::new(),
        second_fingerprint: None,
        invariants: ["S1", "S3", "L1"].map(|id| (id, Some(Examined::one(Subject::Events)))).into(),
        unjudged,
        attributions,
        doubts: Vec::new(),
    };
    run
}

/// What the crash of [`summary`] cost.
fn impact() -> Impact {
    let from_ns = 20_000_000_000;
    let until_ns = 26_044_000_000;
    let shard = ShardDowntime {
        slots: SlotSet::range(Slot::FIRST, Slot::new(5460).expect("a slot")),
        master: Some(Place(0)),
        cause: DownCause::ProcessDown,
        later_causes: Vec::new(),
        from_ns,
        until_ns: Some(until_ns),
        successor: Some(Place(3)),
    };
    let requests = Requests { served: 900, failed: 3, unanswered: 3, unsent: 40 };
    let latency = Some(Latency { median_ns: 1_500_000, p99_ns: 4_000_000, slowest_ns: 1_250_000_000 });
    let downtimes =
        vec![Downtime { from_ns, until_ns, has_ended: true, all_slots_ns: 942_000_000, shards: vec![shard] }];
    Impact {
        write_downtimes: downtimes.clone(),
        downtimes,
        requests,
        slow_requests: 1,
        interval_ns: 60_000_000_000,
        intervals: vec![RequestInterval { requests, latency }],
        faults: vec![FaultImpact {
            lost_keys: 0,
            ended_ns: None,
            fault: 0,
            from_ns,
            until_ns: 60_000_000_000,
            overlaps: false,
            down_ns: Some(until_ns - from_ns),
            without_writes_ns: Some(until_ns - from_ns),
            not_served: 46,
            lost_writes: 1,
            failovers: 1,
            outcome: FaultOutcome::Failover,
        }],
        ..Impact::default()
    }
}

/// A run that passed without damage, and did not judge these invariants: `S4:reason L1:500`. A number is
/// the missing time in ms.
pub(crate) fn with_unjudged(list: &str) -> Summary {
    let entries = list.split(' ').filter_map(|entry| entry.split_once(':'));
    let entry = |(id, reason): (&str, &str)| match reason.parse::<u64>() {
        Ok(ms) => {
            Unjudged::new(id, "name", format!("the run ended {ms} ms too early")).missing(ms * 1_000_000)
        }
        Err(_) => Unjudged::new(id, "name", reason),
    };
    let unjudged = entries.map(entry).collect();
    let run = Summary {
        verdict: Verdict::Passed,
        findings: Vec::new(),
        faults: Vec::new(),
        expectations: Vec::new(),
        losses: Vec::new(),
        nodes: Vec::new(),
        ending: Ending { has_served: true, ..Ending::default() },
        records: Vec::new(),
        ..results()
    };
    judged(run, unjudged, Vec::new())
}

/// A failover from n1 to n4; places are numbered from 0.
pub(crate) fn records() -> Vec<Record> {
    let subject = NodeIx(0);
    let master = subject;
    let candidate = NodeIx(3);
    let epoch = Epoch(7);
    let vote =
        Event::VoteGranted { candidate, master, epoch, forced: false, master_failed: true, answered: true };
    let moved = Event::SlotsMoved {
        from: Some(master),
        to: Some(candidate),
        slots: MovedSlots((0..5461).filter_map(Slot::new).collect()),
        count: 5461,
        first: 0,
        from_epoch: Epoch(1),
        to_epoch: epoch,
        abandoned: false,
        cause: BindCause::Claim,
    };
    vec![
        at(20_000_000, None, Event::FaultStarted { fault: 0 }),
        at(20_000_000, Some(0), Event::Crashed),
        at(25_102_000, Some(1), Event::Pfail { subject }),
        at(25_140_400, Some(2), Event::Pfail { subject }),
        at(25_377_000, Some(2), Event::Fail { subject, reports: 1, own_vote: true, needed: 2 }),
        at(25_377_900, Some(3), Event::FailReceived { subject, from: NodeIx(2) }),
        at(25_378_100, Some(4), Event::FailReceived { subject, from: NodeIx(2) }),
        at(25_400_000, Some(3), Event::ElectionScheduled { delay_ms: 641, rank: 0, offset: Offset(1234) }),
        at(26_041_000, Some(3), Event::ElectionStarted { epoch, manual: false }),
        at(26_042_000, Some(1), vote.clone()),
        at(26_042_100, Some(2), vote),
        at(26_042_200, Some(2), Event::VoteDenied { candidate: NodeIx(4), why: VoteDenied::MasterUp }),
        at(26_044_000, Some(3), Event::ElectionWon { epoch, votes: 2, needed: 2 }),
        at(26_045_000, Some(1), moved),
        at(29_000_000, None, Event::FaultStarted { fault: 1 }),
        at(30_000_000, None, Event::FaultEnded { fault: 1 }),
    ]
}

fn operation(at_ms: u64, told: i64, place: u32) -> Operation {
    Operation {
        client: 0,
        key: "hits:3".into(),
        kind: OperationKind::Increment,
        invoked_ns: at_ms * 1_000_000,
        ended_ns: (at_ms + 2) * 1_000_000,
        told_ns: (at_ms + 2) * 1_000_000,
        outcome: OperationOutcome::Counted(told),
        answered_by: Some(Place(place)),
        replicas: None,
        fsyncs: 0,
        is_fsynced_by_master: false,
        unanswered: false,
    }
}

/// A counter that lost updates in a failover.
fn consistency() -> Consistency {
    let before = operation(19_990, 17, 0);
    let after = operation(26_100, 17, 3);
    let lost = Example { shown_by: after.clone(), against: Some(before.clone()) };
    Consistency {
        linearizable: 7,
        broken: vec![Witness {
            key: "hits:3".into(),
            object: Object::Counter,
            legal: 17,
            tail: vec![operation(19_980, 16, 0), before],
            contents: vec![Content::Number(Some(17))],
            stuck: after,
        }],
        undecided: Vec::new(),
        unchecked: vec![("session:1".into(), Unchecked::Expires)],
        operations: 905,
        steps: 2_000,
        lost_updates: Measure { count: 1, first: Some(lost) },
        ..Consistency::default()
    }
}

pub(crate) fn summary() -> Summary {
    let mut run = judged(results(), Vec::new(), attributions());
    run.impact = impact();
    run
}

fn attributions() -> Vec<Attribution> {
    let attribution = |id, explanation, at_ns, places| {
        Attribution::new(id, explanation, at_ns, places, records()[2].clone())
    };
    let weakness =
        attribution("S3", Explanation::Weakness("EL-05"), 26_044_000_000, vec![Place(3), Place(4)]);
    let mut exemption =
        attribution("L4", Explanation::Exemption("silent-owner"), 40_000_000_000, vec![Place(0)]);
    exemption.count = 3;
    vec![weakness, exemption]
}

fn final_nodes() -> Vec<NodeSummary> {
    let master = |name: &str, role, epoch, slots| NodeSummary {
        name: name.to_owned(),
        role,
        config_epoch: Epoch(epoch),
        slots,
        state: ClusterState::Ok,
        master: None,
        offset: (role != NodeStatus::Down).then_some(Offset(52_310)),
        lag: None,
    };
    let slot = |number| Slot::new(number).expect("a slot");
    vec![
        master("n1", NodeStatus::Down, 1, SlotSet::empty()),
        NodeSummary {
            master: Some("n4".to_owned()),
            offset: Some(Offset(52_268)),
            lag: Some(42),
            ..master("n2", NodeStatus::Replica, 7, SlotSet::empty())
        },
        master("n4", NodeStatus::Master, 7, SlotSet::range(slot(0), slot(5460))),
    ]
}

fn two_winners(records: &[Record]) -> Finding {
    Finding {
        places: vec![Place(3), Place(4)],
        known_as: Some("EL-05"),
        led_by: vec![records[12].clone()],
        ..Finding::new(
            "S3".to_owned(),
            FindingKind::Safety,
            26_044_000_000,
            "n4 and n5 were both elected in epoch 7".to_owned(),
        )
    }
}

fn results() -> Summary {
    let records = records();
    Summary {
        scenario: "a master dies".to_owned(),
        seed: 7,
        verdict: Verdict::Violated,
        fingerprint: "00112233445566778899aabbccddeeff".to_owned(),
        sim_ns: 60_000_000_000,
        events: 4321,
        messages: 1234,
        findings: vec![two_winners(&records)],
        faults: faults(),
        programs: vec![ProgramRun {
            id: "cli-1".to_owned(),
            terminal: "op1".to_owned(),
            line: "redis-cli -h n1 PING".to_owned(),
            started_ns: 50_000_000_000,
            ended: Some(ProgramEnd { at_ns: 50_001_500_000, status: 0 }),
            output: vec![Said { at_ns: 50_001_500_000, is_error: false, text: "PONG\n".to_owned() }],
        }],
        coverage: BTreeMap::from([("pfail", 2), ("fail", 1)]),
        clients: ClientTotals {
            ok: 900,
            failed: 3,
            unknown: 2,
            lost_acknowledged: 1,
            unreachable_acknowledged: 12,
            stale_reads: 5,
            stalest_ns: 812_400_000,
            unanswered: 41,
        },
        availability: vec![
            Availability { client: "c1".to_owned(), answered: 500, operations: 502 },
            Availability { client: "c2".to_owned(), answered: 400, operations: 444 },
        ],
        client_failures: client_failures(),
        losses: vec![loss()],
        late_writes: Vec::new(),
        ending: ending(),
        consistency: Some(consistency()),
        failovers: vec![failover()],
        nodes: final_nodes(),
        expectations: expectations(),
        records,
        operations: Vec::new(),
        names: names(),
        judgement: Default::default(),
        impact: Default::default(),
        circumstances: Default::default(),
        applications: Vec::new(),
        unchecked: Vec::new(),
        is_aborted: false,
        best_confirmation: None,
        catalogue: Vec::new(),
    }
}

fn expectations() -> Vec<ExpectationResult> {
    vec![
        ExpectationResult {
            text: "cluster-ok".to_owned(),
            outcome: ExpectationOutcome::Met(Examined::one(Subject::Nodes)),
            seen: "at T+26.045s".to_owned(),
        },
        ExpectationResult {
            text: "never promoted".to_owned(),
            outcome: ExpectationOutcome::Missed(Examined::one(Subject::Nodes)),
            seen: "once".to_owned(),
        },
        ExpectationResult {
            text: "finding S11".to_owned(),
            outcome: ExpectationOutcome::CutShort,
            seen: "not judged".to_owned(),
        },
    ]
}

/// Two clients that wait for the same node, and one error.
fn client_failures() -> Vec<ClientFailure> {
    let failure = |client, kind, count, ms: (u64, u64)| ClientFailure {
        client,
        node: Some(Place(0)),
        why: "connection refused".into(),
        kind,
        count,
        first_ns: ms.0 * 1_000_000,
        last_ns: ms.1 * 1_000_000,
    };
    vec![
        failure(0, ClientFailureKind::Unknown, 2, (20_000, 20_000)),
        failure(1, ClientFailureKind::Hanging, 1, (20_004, 60_000)),
        failure(1, ClientFailureKind::NotSent, 40, (20_009, 60_000)),
        ClientFailure {
            node: Some(Place(1)),
            why: "CLUSTERDOWN The cluster is down".into(),
            ..failure(0, ClientFailureKind::Failed, 3, (25_500, 25_900))
        },
    ]
}

/// The second shard died with its replicas 10 s before the end.
fn ending() -> Ending {
    let slots = SlotSet::range(Slot::new(5461).expect("a slot"), Slot::new(10922).expect("a slot"));
    let why = NoService::OwnerDown;
    let since_ns = Some(50_000_000_000);
    Ending {
        has_served: true,
        outages: vec![Outage { slots: slots.clone(), why, owners: vec![Place(1)], since_ns }],
        down_views: vec![(Place(2), 55_000_000_000)],
        unreachable: vec![Unreachable {
            writes: 12,
            slots,
            why,
            owner: Some(Place(1)),
            copies: vec![Place(1)],
        }],
    }
}

fn loss() -> Loss {
    Loss {
        client: 0,
        key: "c1:17".into(),
        field: None,
        is_removal: false,
        command: "SET",
        value: 42,
        acknowledged_by: Some(Place(0)),
        acknowledged_ns: 19_999_500_000,
        replicas: None,
        fsyncs: 0,
        owner: Place(3),
        noticed_ns: 26_044_000_000,
        cause: LossCause::ReplicationWindow,
        remedies: vec!["WAIT", "min-replicas-to-write"],
    }
}

fn failover() -> Failover {
    let ms = |micros| Some(Millis(micros));
    Failover {
        master: "n1".to_owned(),
        cause: FailoverCause::Crash,
        down_at_ms: ms(20_000_000),
        first_pfail_ms: ms(5_102_000),
        first_fail_ms: ms(5_377_000),
        fail_known_by_all_ms: ms(5_378_100),
        election_scheduled_ms: ms(5_400_000),
        election_started_ms: ms(6_041_000),
        promoted_ms: ms(6_044_000),
        winner: Some("n4".to_owned()),
        epoch: Some(Epoch(7)),
        votes: Some(2),
        ..Failover::default()
    }
}

/// One event of each kind, in the order of their declaration.
pub(crate) fn every_event() -> Vec<Event> {
    let node = NodeIx(1);
    let epoch = Epoch(7);
    let offset = Offset(12);
    let subject = node;
    let peer = node;
    let sender = node;
    let candidate = node;
    let master = node;
    let from = NodeIx(2);
    let slot = Slot::new(77).expect("a slot");
    vec![
        Event::NodeAdded { node, how: Arrival::Meet },
        Event::HandshakeCompleted { temporary: from, node },
        Event::NodeRemoved { node, why: Departure::Forget },
        Event::GossipBanned { node },
        Event::IdMismatch { expected: node, got: from },
        Event::AddressChanged { node, address: AddressIx::BLANK, source: AddressSource::Packet },
        Event::IdentityChanged { node },
        Event::LinkUp { peer },
        Event::LinkDown { peer, why: LinkDown::Broken },
        Event::PacketIgnored { kind: MessageKind::Ping, sender, why: Ignored::Filtered },
        Event::Pfail { subject },
        Event::PfailCleared { subject },
        Event::FailureReport { subject, reporter: from },
        Event::FailureReportWithdrawn { subject, reporter: from },
        Event::FailQuorumMissing { subject, have: 1, needed: 2 },
        Event::Fail { subject, reports: 2, own_vote: false, needed: 2 },
        Event::FailReceived { subject, from },
        Event::FailCleared { subject, why: FailCleared::ReplicaReachable },
        Event::StateOk,
        Event::StateFail { cause: StateCause::Minority { reachable: 1, needed: 2 } },
        Event::StateHeld { why: StateHold::Boot },
        Event::ConfigEpochChanged { epoch, cause: EpochCause::Bump },
        Event::EpochCollision { other: node, epoch },
        Event::SlotsMoved {
            from: None,
            to: Some(node),
            slots: MovedSlots(Slot::new(42).into_iter().collect()),
            count: 1,
            first: 42,
            from_epoch: Epoch::ZERO,
            to_epoch: epoch,
            abandoned: false,
            cause: BindCause::Command,
        },
        Event::StaleClaim { sender, owner: from, answered: true },
        Event::CannotFailover { why: CannotFailover::DataAge { age_ms: 2, limit_ms: 1 } },
        Event::ElectionScheduled { delay_ms: 641, rank: 0, offset },
        Event::RankWorsened { rank: 1, added_ms: 1000 },
        Event::ElectionStarted { epoch, manual: true },
        Event::VoteGranted {
            candidate,
            master: from,
            epoch,
            forced: true,
            master_failed: false,
            answered: false,
        },
        Event::VoteDenied { candidate, why: VoteDenied::TooSoon { wait_ms: 5 } },
        Event::VoteReceived { from, votes: 1, epoch },
        Event::ElectionWon { epoch, votes: 2, needed: 2 },
        Event::Promoted { cause: PromotionCause::Takeover, old_master: Some(node), epoch, slots: 5461 },
        Event::Reconfigured { master, was_master: true, cause: ReconfigureCause::SlotsTaken },
        Event::RoleSeen { node, master: Some(from), is_master: false, was_master: true },
        Event::ManualFailoverRequested { kind: ManualFailoverKind::Default },
        Event::ManualFailoverPaused { replica: node },
        Event::ManualFailoverOffset { offset },
        Event::ManualFailoverCaughtUp { offset },
        Event::ManualFailoverTimedOut,
        Event::ManualFailoverEnded,
        Event::MigrationDeclined { orphan: Some(node), why: NoMigration::TooEarly },
        Event::ReplicationUp { master, full: true, offset },
        Event::ReplicationDown { why: ReplicationDown::Lost },
        Event::FullResync { offset },
        Event::PartialResync { offset },
        Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, offset },
        Event::SyncAborted { why: ReplicationDown::Lost, received: 262_144 },
        Event::StreamMark { stream: ReplicationId([0xABCD; 5]), offset, data: DataDigest(0x1234_5678) },
        Event::KeysDropped { keys: 12 },
        Event::LoadingStarted { bytes: 300 },
        Event::DataLoaded { from: DataSource::Log, keys: 12, cut: 7 },
        Event::DataDamaged { why: DamageCause::EndsEarlyBeforeOthers },
        Event::RdbSaved { size: 2048 },
        Event::RdbSaveFailed,
        Event::ShutdownWaits,
        Event::ShutdownCancelled,
        Event::AofRewritten { size: 4096 },
        Event::AofRewriteFailed,
        Event::AofWriteDelayed { for_s: 2 },
        Event::AofError,
        Event::AofErrorOver,
        Event::ConfigSaved { fsync: true },
        Event::VoteSent { epoch },
        Event::VoteUnsaved { epoch },
        Event::Exited { why: ExitCause::ConfigNotSaved },
        Event::Started { node, fresh: true },
        Event::Crashed,
        Event::PoweredOff,
        Event::Paused,
        Event::Resumed,
        Event::ClockJumped { by_ms: -10_000 },
        Event::FaultStarted { fault: 0 },
        Event::FaultEnded { fault: 0 },
        Event::ProgramAsked { fault: 0 },
        Event::ProgramEnded { fault: 0, status: 1 },
        Event::Healed,
        Event::SlotOpened { slot, mark: SlotMark::Migrating, other: node, cause: OpenCause::Command },
        Event::SlotClosed { slot, mark: SlotMark::Importing, other: node, cause: CloseCause::Demoted },
        Event::KeysMigrated { slot, left: 9, stay: 1 },
        Event::MigrateFailed { slot, stage: MigrateStage::Read, timed_out: true, unsure: 3 },
        Event::KeyArrived { slot },
        Event::KeysChanged { slot: None, gone: 12, ends: false },
        Event::MaxmemoryReached { limit: 2_097_152, evicts: true },
        Event::KeyEvicted { key: (*b"cart:17").into() },
        Event::ElectionHastened { rank: 0, saved_ms: 400 },
        Event::HandedOver { replica: node },
        Event::SlotMigration {
            mark: SlotMark::Migrating,
            other: node,
            slots: MovedSlots(slot.into()),
            count: 1,
            first: 77,
            stage: SlotMigrationStage::Paused,
        },
        Event::SlotMigrationFailed {
            mark: SlotMark::Importing,
            other: node,
            slots: MovedSlots(slot.into()),
            count: 1,
            first: 77,
            why: SlotMigrationFailure::ConnectionLost,
        },
        Event::ProbeFailed { failures: 3, answered: true, restarts: true },
        Event::ZoneAtRisk { zone: "b".into(), masters: 2, all_masters: 3, whole_shard: Some(node) },
        Event::ZoneRiskEnded { zone: "b".into() },
        Event::ContainerRestarted { count: 1 },
        Event::InvalidReply { client: "c1".into(), excerpt: "old-value\\r\\n".into() },
        Event::ProbeRejected { reply: "NOAUTH Authentication required.".into() },
        Event::ReplicationError {
            master: Some(node),
            command: "restore".into(),
            slot: None,
            error: "BUSYKEY Target key name already exists.".into(),
        },
    ]
}

/// Compares with `tests/golden/NAME`.
pub(crate) fn check(name: &str, text: &str) {
    let path = format!("{}/tests/golden/{name}", env!("CARGO_MANIFEST_DIR"));
    crate::golden_file::assert_golden(path, &format!("{}\n", text.trim_end()));
}
