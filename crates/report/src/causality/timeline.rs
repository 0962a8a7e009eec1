//! Finds the timeline entries behind an event: faults of processes and of the network, and commands.

use rcsim_observe::circumstances::BlockCause;
use rcsim_observe::summary::FaultLedger;
use rcsim_observe::{ActionKind, ActionSubject, Event, Harm, Place};
use rcsim_protocol::NodeIx;

use super::past::Past;
use crate::blocks::BlockGroup;

/// The separators between the sides of a network fault in its ledger.
pub(crate) const SIGNS: [&str; 3] = ["|", "->", "<->"];
/// A fault that ended longer ago than this does not explain why a node is silent, in ns.
const FORGOTTEN_NS: u64 = 60_000_000_000;

impl Past<'_> {
    /// The last command of an operator that may have concerned the place of the effect.
    pub(super) fn command_here(&self) -> Option<usize> {
        let here = self.effect().place;
        let concerns = |fault: u32, at_ns: u64| self.is_command(fault) && self.hits(fault, at_ns, here);
        let last = self.last(|record| match record.event {
            Event::ProgramAsked { .. } => true,
            Event::FaultStarted { fault } => concerns(fault, record.at_ns),
            _ => false,
        });
        last.or_else(|| self.command())
    }

    /// The last command of an operator at any place.
    pub(super) fn command(&self) -> Option<usize> {
        self.last(|record| match record.event {
            Event::ProgramAsked { .. } => true,
            Event::FaultStarted { fault } => self.is_command(fault),
            _ => false,
        })
    }

    /// The last timeline entry that affected the place of the effect.
    pub(super) fn struck(&self) -> Option<usize> {
        let here = self.effect().place;
        self.last(|record| matches!(record.event, Event::FaultStarted { fault } if self.hits(fault, record.at_ns, here)))
    }

    /// The last entry of this kind that affected the place of the effect.
    pub(super) fn struck_by(&self, kind: ActionKind) -> Option<usize> {
        self.last_entry_here(|other| other == kind)
    }

    /// The last network fault that affected the place of the effect.
    pub(super) fn network_fault(&self) -> Option<usize> {
        self.last_entry_here(ActionKind::is_network_fault)
    }

    fn last_entry_here(&self, is_meant: impl Fn(ActionKind) -> bool) -> Option<usize> {
        let here = self.effect().place;
        let is_it =
            |fault: u32, at_ns: u64| self.kind(fault).is_some_and(&is_meant) && self.hits(fault, at_ns, here);
        self.last(
            |record| matches!(record.event, Event::FaultStarted { fault } if is_it(fault, record.at_ns)),
        )
    }

    /// The causes for the present state of the files at this place: how the previous process ended, and disk faults
    /// during its time.
    pub(super) fn left_behind(&self) -> Vec<usize> {
        let Some(end) = self.last_here(ends_a_process) else { return Vec::new() };
        let life = Past::before(self.run, end);
        let began = life.last_here(|event| matches!(event, Event::Started { .. }));
        let disk = life.struck_by(ActionKind::Disk).filter(|disk| Some(*disk) > began);
        // A file that was truncated at a load is continued.
        let cut = life.last_here(|event| matches!(event, Event::DataLoaded { cut, .. } if *cut > 0));
        let cut = cut.filter(|cut| Some(*cut) > began);
        disk.into_iter().chain(cut).chain([self.cause_of_end(end)]).collect()
    }

    /// The last end of the process at the place of the effect: the entry that caused it, or the event itself if the
    /// process exited.
    pub(super) fn last_end_here(&self) -> Option<usize> {
        self.last_here(ends_a_process).map(|end| self.cause_of_end(end))
    }

    /// Why the node does not respond to this place: its process is gone or stopped, a fault separates the two, or one
    /// of them restarted with a different address or id.
    pub(super) fn silence(&self, node: NodeIx) -> Option<usize> {
        let last_life = self.last_of(node, |event| is_end(event) || is_beginning(event));
        if let Some(end) = last_life.filter(|last| is_end(&self.record(*last).event)) {
            return Some(self.cause_of_end(end));
        }
        let (separating_fault, is_open) = self.separating_fault(node);
        if is_open {
            return separating_fault;
        }
        let restarted = |event: &Event| is_beginning(event) || matches!(event, Event::IdentityChanged { .. });
        separating_fault.max(self.last_of(node, restarted)).max(self.last_here(restarted))
    }

    /// Why the node has been silent for a long time. If it is both down and cut off, the earlier of the two began the silence;
    /// either comes before a fault that only slows it down.
    pub(super) fn first_silence(&self, node: NodeIx) -> Option<usize> {
        let last_life = self.last_of(node, |event| is_end(event) || is_beginning(event));
        let end =
            last_life.filter(|last| is_end(&self.record(*last).event)).map(|end| self.cause_of_end(end));
        let is_cut = |fault: u32, at_ns: u64| {
            self.harm(fault) == Some(Harm::BlocksPackets) && self.separates(fault, at_ns, node)
        };
        let (cut, is_open) = self.last_fault(self.effect().at_ns, is_cut);
        end.into_iter()
            .chain(cut.filter(|_| is_open))
            .min()
            .or_else(|| self.blocker(node))
            .or_else(|| self.silence(node))
    }

    /// The command that blocks a node, or the stop of the target for which its MIGRATE waits.
    fn blocker(&self, node: NodeIx) -> Option<usize> {
        let (place, now_ns) = (self.place_of(node)?, self.effect().at_ns);
        let blocks = BlockGroup::largest(&self.run, &|it| it == place, now_ns..=now_ns)?;
        match blocks.cause {
            BlockCause::Migrate(target) => {
                let life = self.last_at(target, |event| is_end(event) || is_beginning(event))?;
                is_end(&self.record(life).event).then(|| self.cause_of_end(life))
            }
            BlockCause::Script | BlockCause::Command => self.last(|record| match record.event {
                _ if record.at_ns > blocks.from_ns => false,
                Event::FaultStarted { fault } => {
                    self.is_command(fault) && self.hits(fault, record.at_ns, Some(place))
                }
                ref event => matches!(event, Event::ProgramAsked { .. }),
            }),
            _ => None,
        }
    }

    /// Why the node responds again.
    pub(super) fn reconnection(&self, node: NodeIx) -> Option<usize> {
        let back = self.last_of(node, is_beginning).max(self.last_here(is_beginning));
        let healed = self.last(|record| match record.event {
            Event::Healed => true,
            // The entry's next execution may begin at the same instant.
            Event::FaultEnded { fault } => self.separates(fault, record.at_ns.saturating_sub(1), node),
            _ => false,
        });
        // If there was no fault, an operator connected the two nodes.
        back.max(healed).or_else(|| self.command())
    }

    /// The timeline entry that ended a process, or the event itself if the process exited.
    pub(super) fn cause_of_end(&self, end: usize) -> usize {
        let past = Past::before(self.run, end);
        past.struck()
            .filter(|cause_of_end| self.record(*cause_of_end).at_ns == self.record(end).at_ns)
            .unwrap_or(end)
    }

    /// The last fault between this place and a node that was active or had ended recently, and whether it is still
    /// active.
    fn separating_fault(&self, node: NodeIx) -> (Option<usize>, bool) {
        self.last_fault(self.effect().at_ns, |fault, at_ns| self.separates(fault, at_ns, node))
    }

    /// The last network fault between any two of these places that was active or had ended recently.
    pub(super) fn between(&self, places: &[Place], now_ns: u64) -> Option<usize> {
        let separates = |fault: u32, at_ns: u64| {
            let pairs = places.iter().flat_map(|one| places.iter().map(move |other| (*one, *other)));
            let mut pairs = pairs.filter(|(one, other)| one < other);
            self.kind(fault).is_some_and(ActionKind::is_network_fault)
                && pairs.any(|(one, other)| self.lies_between(fault, at_ns, Some(one), Some(other)))
        };
        self.last_fault(now_ns, separates).0
    }

    /// The last of these faults that is active, or else the last one that ended recently; and whether it is active.
    fn last_fault(&self, now_ns: u64, is_meant: impl Fn(u32, u64) -> bool) -> (Option<usize>, bool) {
        let (mut over, mut recent) = (Vec::new(), None);
        for (index, record) in self.run.records[..self.number()].iter().enumerate().rev() {
            match record.event {
                Event::FaultEnded { fault } => over.push((fault, record.at_ns)),
                Event::FaultStarted { fault } if is_meant(fault, record.at_ns) => {
                    let end = over.iter().rfind(|(other, _)| *other == fault);
                    match end {
                        None => return (Some(index), true),
                        Some((_, at_ns)) if now_ns - at_ns <= FORGOTTEN_NS => _ = recent.get_or_insert(index),
                        Some(_) => {}
                    }
                }
                _ => {}
            }
        }
        (recent, false)
    }

    fn separates(&self, fault: u32, at_ns: u64, node: NodeIx) -> bool {
        let (here, there) = (self.effect().place, self.place_of(node));
        match self.harm(fault) {
            Some(Harm::BlocksPackets | Harm::DegradesLinks) => self.lies_between(fault, at_ns, here, there),
            Some(Harm::DelaysProcess | Harm::ImpairsProcess) => {
                self.hits(fault, at_ns, here) || self.hits(fault, at_ns, there)
            }
            // The end of a process has its own event.
            Some(Harm::KillsProcess) | None => false,
        }
    }

    /// Whether two places are on different sides of a network fault. A place on both sides is listed only on the
    /// first.
    fn lies_between(&self, fault: u32, at_ns: u64, one: Option<Place>, other: Option<Place>) -> bool {
        let (Some(one), Some(other)) = (one, other) else { return false };
        let sides: Vec<&[String]> =
            self.targets(fault, at_ns).split(|target| SIGNS.contains(&target.as_str())).collect();
        let side_of = |place: Place| {
            let name = self.run.names.place(place);
            sides.iter().position(|side| side.contains(&name))
        };
        match (side_of(one), side_of(other)) {
            (Some(one), Some(other)) => one != other || sides.iter().any(|side| side.is_empty()),
            _ => false,
        }
    }

    fn kind(&self, fault: u32) -> Option<ActionKind> {
        self.ledger(fault)?.action_kind()
    }

    fn harm(&self, fault: u32) -> Option<Harm> {
        self.kind(fault)?.harm()
    }

    /// Whether the entry is a raw command. Programs record their commands with events of their own.
    fn is_command(&self, fault: u32) -> bool {
        self.kind(fault).is_some_and(|kind| kind.subject() == ActionSubject::Command)
    }

    fn hits(&self, fault: u32, at_ns: u64, place: Option<Place>) -> bool {
        let Some(place) = place else { return false };
        let name = self.run.names.place(place);
        self.targets(fault, at_ns).contains(&name)
    }

    /// The targets of an entry's last execution up to this time.
    fn targets(&self, fault: u32, at_ns: u64) -> &[String] {
        self.ledger(fault).map_or(&[], |ledger| self.run.names.targets.at(fault, ledger, at_ns))
    }

    fn ledger(&self, fault: u32) -> Option<&FaultLedger> {
        self.run.faults.get(fault as usize)
    }
}

/// Whether a process stops responding with this event.
fn is_end(event: &Event) -> bool {
    ends_a_process(event) || *event == Event::Paused
}

fn ends_a_process(event: &Event) -> bool {
    matches!(event, Event::Crashed | Event::PoweredOff | Event::Exited { .. })
}

/// Whether a process starts responding with this event.
fn is_beginning(event: &Event) -> bool {
    matches!(event, Event::Started { .. } | Event::Resumed)
}
