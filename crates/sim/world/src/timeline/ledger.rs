//! The ledger: the targets and the effects of each timeline entry.
//!
//! A fault without effect proves nothing, so every entry counts its effects by name. The counters of the network and
//! the disks are added when the ledger is read.

use std::collections::BTreeMap;

use rcsim_devices::{DiskFaultId, HostIx, RuleId};
use rcsim_engine::Nanos;
use rcsim_observe::Place;
use rcsim_observe::changing_targets::ChangingTargets;
use rcsim_observe::summary::FaultLedger;
use rcsim_scenario::{Action, Aim, Entry, MessageAim};

use crate::host::Hosts;
use crate::io::Io;

/// The effects of all timeline entries so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    /// The effects of each entry, in timeline order.
    entries: Vec<EntryEffects>,
    /// Timeline indexes of the `check` entries, which are not faults and get no fault number.
    checks: Vec<usize>,
    /// Timeline indexes of the other entries, by their fault number.
    faults: Vec<usize>,
    changing_targets: ChangingTargets,
}

/// The effects of one timeline entry so far.
#[derive(Clone, Debug, Default)]
struct EntryEffects {
    started_ns: Vec<u64>,
    has_ended: bool,
    /// Why a fault in several steps has given up.
    obstacle: Option<String>,
    targets: Vec<String>,
    /// The targets of the latest execution, and of the one before.
    latest: Vec<String>,
    previous: Vec<String>,
    counts: BTreeMap<&'static str, u64>,
    network_rules: Vec<RuleId>,
    disk_faults: Vec<(Place, DiskFaultId)>,
}

impl Ledger {
    pub(crate) fn new(timeline: &[Entry]) -> Ledger {
        let mut ledger = Ledger::default();
        timeline.iter().for_each(|entry| ledger.add_entry(entry));
        ledger
    }

    /// Adds empty counters for an entry that is appended to the timeline.
    pub(crate) fn add_entry(&mut self, entry: &Entry) {
        let list = if entry.checks().is_some() { &mut self.checks } else { &mut self.faults };
        list.push(self.entries.len());
        self.entries.push(EntryEffects::default());
    }

    /// The number by which events and reports refer to an entry: its timeline index, not counting `check` entries.
    pub(crate) fn fault_number(&self, entry: usize) -> u32 {
        (entry - self.checks.partition_point(|check| *check < entry)) as u32
    }

    /// The number of timeline entries, not counting `check` entries.
    pub(crate) fn fault_count(&self) -> usize {
        self.faults.len()
    }

    pub(super) fn record_start(&mut self, entry: usize, now: Nanos) {
        let effects = &mut self.entries[entry];
        effects.started_ns.push(now.0);
        effects.previous = std::mem::take(&mut effects.latest);
    }

    /// Call this when an execution has recorded all its targets.
    pub(crate) fn compare_targets(&mut self, entry: usize) {
        let fault = self.fault_number(entry);
        let effects = &self.entries[entry];
        if let [_, .., at_ns] = effects.started_ns[..]
            && effects.latest != effects.previous
        {
            self.changing_targets.note(fault, at_ns, effects.previous.clone(), effects.latest.clone());
        }
    }

    pub(crate) fn changing_targets(&self) -> &ChangingTargets {
        &self.changing_targets
    }

    pub(super) fn record_end(&mut self, entry: usize) {
        self.entries[entry].has_ended = true;
    }

    /// Whether an execution of the entry has ended.
    pub(crate) fn has_ended(&self, entry: usize) -> bool {
        self.entries[entry].has_ended
    }

    /// Adds `amount` to a named counter of an entry, such as `connections_reset`.
    pub(crate) fn count_effect(&mut self, entry: usize, name: &'static str, amount: u64) {
        add_to_counter(&mut self.entries[entry].counts, name, amount);
    }

    pub(crate) fn note_obstacle(&mut self, entry: usize, obstacle: String) {
        self.entries[entry].obstacle = Some(obstacle);
    }

    /// Adds the names of these hosts to an entry's list of targets, without duplicates.
    pub(crate) fn record_targets(&mut self, entry: usize, hosts: &[HostIx], io: &Io) {
        let effects = &mut self.entries[entry];
        add_names(&mut effects.targets, hosts, io);
        add_names(&mut effects.latest, hosts, io);
    }

    /// Records the sides of a network fault as its targets, with `separator` between them. A repeating entry keeps the
    /// sides of its first execution.
    pub(crate) fn record_sides(&mut self, entry: usize, sides: &[Vec<HostIx>], separator: &str, io: &Io) {
        let EntryEffects { targets, latest, .. } = &mut self.entries[entry];
        for list in [targets, latest].into_iter().filter(|list| list.is_empty()) {
            for (index, side) in sides.iter().enumerate() {
                if index > 0 {
                    list.push(separator.to_owned());
                }
                add_names(list, side, io);
            }
        }
    }

    /// Credits an entry with all messages that this network rule cuts, delays or drops.
    pub(crate) fn track_network_rule(&mut self, entry: usize, rule: RuleId) {
        self.entries[entry].network_rules.push(rule);
    }

    /// Credits an entry with all disk operations that this disk fault affects.
    pub(crate) fn track_disk_fault(&mut self, entry: usize, place: Place, fault: DiskFaultId) {
        self.entries[entry].disk_faults.push((place, fault));
    }

    /// The targets and effects of the fault with this number; `None` if there is no such fault.
    pub(crate) fn summarize_fault(&self, number: usize, hosts: &Hosts, io: &Io) -> Option<FaultLedger> {
        let index = *self.faults.get(number)?;
        let (entry, effects) = io.plan.get(index).zip(self.entries.get(index))?;
        Some(FaultLedger {
            id: entry.id.clone(),
            kind: entry.kind().word().to_owned(),
            targets: effects.targets.clone(),
            started_ns: effects.started_ns.clone(),
            must_fire: entry.must_fire,
            says: match (describe_action(&entry.action, entry.aim), &effects.obstacle) {
                (Some(details), Some(obstacle)) => Some(format!("{details} (given up: {obstacle})")),
                (None, Some(obstacle)) => Some(format!("(given up: {obstacle})")),
                (details, None) => details,
            },
            effect: effects.effect_counts_including_devices(hosts, io),
        })
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self, io: &Io) -> usize {
        let recounted = Ledger::new(&io.plan);
        assert_eq!(self.entries.len(), recounted.entries.len(), "the number of entries in the ledger");
        assert_eq!((&self.checks, &self.faults), (&recounted.checks, &recounted.faults), "the fault numbers");
        self.entries.len()
    }
}

impl EntryEffects {
    /// The entry's own counters, plus the counters that the network and the disks keep for it.
    fn effect_counts_including_devices(&self, hosts: &Hosts, io: &Io) -> BTreeMap<&'static str, u64> {
        let mut counts = self.counts.clone();
        for effect in self.network_rules.iter().map(|rule| io.network.effect(*rule)) {
            add_to_counter(&mut counts, "cut", effect.cut);
            add_to_counter(&mut counts, "stalled", effect.stalled);
            add_to_counter(&mut counts, "delayed", effect.delayed);
            add_to_counter(&mut counts, "lost", effect.lost);
            add_to_counter(&mut counts, "dropped", effect.dropped);
            add_to_counter(&mut counts, "refused", effect.refused);
            add_to_counter(&mut counts, "connections_reset", effect.reset);
        }
        for (place, fault) in &self.disk_faults {
            add_to_counter(&mut counts, "disk_operations", hosts[*place].machine().disk().effect(*fault));
        }
        counts
    }
}

fn add_names(names: &mut Vec<String>, hosts: &[HostIx], io: &Io) {
    for name in hosts.iter().map(|host| io.directory.name(*host)) {
        if !names.iter().any(|known| known == name) {
            names.push(name.to_owned());
        }
    }
}

/// Adds to a named counter. Counters that are zero are not stored.
fn add_to_counter(counts: &mut BTreeMap<&'static str, u64>, name: &'static str, amount: u64) {
    if amount > 0 {
        *counts.entry(name).or_default() += amount;
    }
}

/// Describes an action for reports: its Redis command, its program's command line, or the messages that it affects.
fn describe_action(action: &Action, aim: Option<Aim>) -> Option<String> {
    match action {
        Action::Command { argv, .. } => {
            // The quotes also let a report hide the whole of a password with spaces.
            let quoted = |word: String| if word.contains(' ') { format!("\"{word}\"") } else { word };
            Some(argv.iter().map(ToString::to_string).map(quoted).collect::<Vec<_>>().join(" "))
        }
        Action::Messages { only, count, drop, .. } => {
            let names = only.iter().map(|traffic| traffic.word()).chain(drop.iter().map(|kind| kind.name()));
            let names = names.map(|name| format!("{name} ")).collect::<String>();
            let messages = match count {
                None => format!("{names}messages"),
                Some(1) => format!("the first {names}message"),
                Some(count) => format!("the first {count} {names}messages"),
            };
            Some(if let Some(Aim::Messages(aim)) = aim { messages + &describe_aim(aim) } else { messages })
        }
        Action::Crash(_) if aim == Some(Aim::Child) => Some("its forked child".to_owned()),
        Action::Session(session) => Some(session.to_string()),
        Action::MoveSlot { is_half, .. } => {
            Some(if *is_half { "half of a slot" } else { "a slot" }.to_owned())
        }
        Action::Failover { option, .. } => Some(option.command().to_string()),
        Action::LagReplicas { by, .. } => Some(format!("by {by}")),
        _ => action.program().map(|program| program.title),
    }
}

/// The words that follow the description of the messages.
fn describe_aim(aim: MessageAim) -> String {
    let passed = match (aim.skip, aim.skip_bytes) {
        (0, 0) => String::new(),
        (messages, 0) => format!(" after {messages} more"),
        (0, bytes) => format!(" after {bytes} bytes"),
        (messages, bytes) => format!(" after {messages} more and {bytes} bytes"),
    };
    if aim.resets { passed + ", by a reset" } else { passed }
}
