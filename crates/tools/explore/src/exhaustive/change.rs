//! One change of a run, as timeline entries.

use rcsim_observe::{Packet, Place};
use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{
    Action, Address, DiskContents, Distribution, Entry, FsyncFault, Scenario, Span, Target, Traffic, When,
};

/// A host that lost its power starts again after this time.
const DARK: Span = Span::from_millis(20);

/// One change of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RunChange {
    /// A message arrives later than it would.
    Delay {
        /// When it is sent, in virtual ns.
        sent_ns: u64,
        /// The sender.
        from: Place,
        /// The receiver.
        to: Place,
        /// Its kind.
        kind: MessageKind,
        /// When it arrives, in virtual ns.
        arrives_ns: u64,
    },
    /// A process does not run for a while, so that its timers are late.
    Pause {
        /// From when, in virtual ns.
        from_ns: u64,
        /// Until when, in virtual ns.
        until_ns: u64,
        /// The process.
        place: Place,
    },
    /// A disk answers an fsync late, so that the process and all that it wants to send wait.
    LateDisk {
        /// From when, in virtual ns.
        from_ns: u64,
        /// When it answers, in virtual ns.
        until_ns: u64,
        /// The host.
        place: Place,
    },
    /// A host loses its power, and restarts at once.
    PowerLoss {
        /// When, in virtual ns.
        at_ns: u64,
        /// The host.
        place: Place,
    },
}

/// Where a run is changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ChangePosition {
    /// When, in virtual ns.
    pub(super) at_ns: u64,
    /// What.
    pub(super) what: ChangeSubject,
}

/// What is changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ChangeSubject {
    /// A message: its sender, receiver and kind.
    Message(Place, Place, MessageKind),
    /// A process.
    Process(Place),
    /// A disk.
    Disk(Place),
    /// A host.
    Host(Place),
}

impl RunChange {
    /// A packet that arrives at another time.
    pub(super) const fn delay(packet: &Packet, arrives_ns: u64) -> RunChange {
        let Packet { sent_ns, from, to, kind, .. } = *packet;
        RunChange::Delay { sent_ns, from, to, kind, arrives_ns }
    }

    pub(super) const fn is_power_loss(&self) -> bool {
        matches!(self, RunChange::PowerLoss { .. })
    }

    /// When its last effect is, in virtual ns.
    pub(super) const fn last_ns(&self) -> u64 {
        match *self {
            RunChange::Delay { arrives_ns: last_ns, .. }
            | RunChange::Pause { until_ns: last_ns, .. }
            | RunChange::LateDisk { until_ns: last_ns, .. }
            | RunChange::PowerLoss { at_ns: last_ns, .. } => last_ns,
        }
    }

    /// Where a run is changed. Changes are added in this order, so that each set of them is made once.
    pub(super) const fn position(&self) -> ChangePosition {
        match *self {
            RunChange::Delay { sent_ns, from, to, kind, .. } => {
                ChangePosition { at_ns: sent_ns, what: ChangeSubject::Message(from, to, kind) }
            }
            RunChange::Pause { from_ns, place, .. } => {
                ChangePosition { at_ns: from_ns, what: ChangeSubject::Process(place) }
            }
            RunChange::LateDisk { from_ns, place, .. } => {
                ChangePosition { at_ns: from_ns, what: ChangeSubject::Disk(place) }
            }
            RunChange::PowerLoss { at_ns, place } => {
                ChangePosition { at_ns, what: ChangeSubject::Host(place) }
            }
        }
    }

    /// What is different, for a reader of the report.
    pub(super) fn in_words(&self, scenario: &Scenario) -> String {
        let name = |place| name_of(scenario, place);
        let time = |ns: u64| format!("T+{}.{:03}s", ns / 1_000_000_000, ns / 1_000_000 % 1000);
        let length = |ns: u64| format!("{}.{} ms", ns / 1_000_000, ns / 100_000 % 10);
        match *self {
            RunChange::Delay { sent_ns, from, to, kind, arrives_ns } => format!(
                "the {} message that {} sends at {} is delayed, and reaches {} after {}",
                kind.name(),
                name(from),
                time(sent_ns),
                name(to),
                length(arrives_ns - sent_ns)
            ),
            RunChange::Pause { from_ns, until_ns, place } => {
                format!("{} is paused at {} for {}", name(place), time(from_ns), length(until_ns - from_ns))
            }
            RunChange::LateDisk { from_ns, until_ns, place } => {
                format!(
                    "the fsync of {} at {} takes {}",
                    name(place),
                    time(from_ns),
                    length(until_ns - from_ns)
                )
            }
            RunChange::PowerLoss { at_ns, place } => {
                format!("{} loses power at {} and restarts", name(place), time(at_ns))
            }
        }
    }

    fn entries(&self, scenario: &Scenario) -> Vec<(u64, Action)> {
        let target = |place| Target::Node(name_of(scenario, place));
        match *self {
            RunChange::Delay { sent_ns, from, to, kind, arrives_ns } => {
                let action = Action::Messages {
                    between: (target(from), target(to)),
                    only: vec![Traffic::Bus(kind)],
                    count: Some(1),
                    latency: Some(Distribution::Constant(Span::from_nanos(arrives_ns - sent_ns))),
                    loss: None,
                    drop: Vec::new(),
                    one_way: true,
                    length: None,
                };
                vec![(sent_ns - 1, action)]
            }
            RunChange::Pause { from_ns, until_ns, place } => {
                let length = Some(Span::from_nanos(until_ns - from_ns));
                vec![(from_ns, Action::Pause { who: target(place), length })]
            }
            RunChange::LateDisk { from_ns, until_ns, place } => {
                let action = Action::Disk {
                    node: target(place),
                    fsync: Some(FsyncFault::Stall),
                    writes_stall: false,
                    full: false,
                    length: Some(Span::from_nanos(until_ns - from_ns)),
                };
                vec![(from_ns, action)]
            }
            RunChange::PowerLoss { at_ns, place } => {
                let start =
                    Action::Restart { who: target(place), disk: DiskContents::Kept, address: Address::Same };
                vec![(at_ns, Action::PowerOff(target(place))), (at_ns + DARK.as_nanos(), start)]
            }
        }
    }
}

fn name_of(scenario: &Scenario, place: Place) -> String {
    let members = scenario.cluster.members();
    members.get(place.index()).map_or_else(|| place.to_string(), |member| member.name.clone())
}

/// The scenario with these changes as timeline entries.
pub(super) fn with_changes(scenario: &Scenario, changes: &[RunChange]) -> Scenario {
    let mut changed = scenario.clone();
    let actions = changes.iter().flat_map(|change| change.entries(scenario));
    changed.timeline.extend(actions.enumerate().map(|(index, (at_ns, action))| {
        Entry::new(format!("order-{}", index + 1), When::At(Span::from_nanos(at_ns)), action).optional()
    }));
    changed
}
