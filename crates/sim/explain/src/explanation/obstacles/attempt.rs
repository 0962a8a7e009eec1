//! Finds the last period in which a replica was on its way to replace its master.

use litemap::LiteMap;
use rcsim_observe::{Event, Place};
use rcsim_protocol::NodeIx;

use super::Replica;
use crate::causality::role_of;
use crate::node_states::RecordedRun;

/// The period from a replica's suspicion of its master, or an operator's request, until that ends. The numbers are indexes
/// of records.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    /// The master to be replaced, if the records show it.
    pub(super) master: Option<NodeIx>,
    pub(super) first: usize,
    /// The last step forward.
    pub(super) reached: usize,
    /// The last step or refusal.
    pub(super) last: usize,
    /// Whether the replica had the FAIL flag on its master.
    pub(super) is_marked: bool,
    /// Whether a manual failover was requested.
    pub(super) is_manual: bool,
    /// The event that ended the attempt.
    pub(super) closed: Option<usize>,
}

impl Attempt {
    /// The last attempt at a place among the first `end` records.
    pub(super) fn last(run: RecordedRun<'_>, place: Place, end: usize) -> Option<Attempt> {
        let mut role = role_of(run, place, 0);
        let mut last: Option<Attempt> = None;
        let mut flags = Flags::default();
        for (index, record) in run.records[..end].iter().enumerate().filter(|(_, it)| it.place == Some(place))
        {
            let event = &record.event;
            let master = role.master();
            let open = last.as_mut().filter(|attempt| attempt.closed.is_none());
            match open {
                Some(attempt) if attempt.ends_with(event) => attempt.closed = Some(index),
                Some(attempt) if is_part(event, master) => attempt.add(index, event),
                None if is_part(event, master) => last = Some(Attempt::begin(master, index, event)),
                _ => {}
            }
            if matches!(event, Event::Promoted { .. } | Event::Reconfigured { .. } | Event::Started { .. }) {
                role = role_of(run, place, index + 1);
            }
            flags.update(event);
            // The replica may have suspected its new master before it followed it.
            if let Event::Reconfigured { master, .. } = *event
                && let Some(is_marked) = flags.by_node.get(&master).copied()
            {
                last = Some(Attempt { is_marked, ..Attempt::begin(Some(master), index, event) });
            }
        }
        last
    }

    fn begin(master: Option<NodeIx>, index: usize, event: &Event) -> Attempt {
        let first = index;
        let reached = index;
        let last = index;
        let mut attempt =
            Attempt { master, first, reached, last, is_marked: false, is_manual: false, closed: None };
        attempt.add(index, event);
        attempt
    }

    fn add(&mut self, index: usize, event: &Event) {
        self.last = index;
        match event {
            Event::Fail { .. } | Event::FailReceived { .. } => self.is_marked = true,
            Event::ManualFailoverRequested { .. } => self.is_manual = true,
            // A restarted replica reads the flag from nodes.conf, without an event.
            Event::CannotFailover { .. } | Event::ElectionScheduled { .. } => {
                self.is_marked |= !self.is_manual
            }
            _ => {}
        }
        if !matches!(event, Event::CannotFailover { .. }) {
            self.reached = index;
        }
    }

    fn ends_with(&self, event: &Event) -> bool {
        match event {
            Event::PfailCleared { subject } | Event::FailCleared { subject, .. } => {
                Some(*subject) == self.master && (self.is_marked || !self.is_manual)
            }
            Event::NodeRemoved { node, .. } => Some(*node) == self.master,
            Event::ManualFailoverTimedOut => !self.is_marked,
            Event::Reconfigured { .. }
            | Event::Promoted { .. }
            | Event::Crashed
            | Event::PoweredOff
            | Event::Exited { .. } => true,
            _ => false,
        }
    }

    /// The index of the first record after the attempt; `otherwise` if it is still open.
    pub(super) fn end(&self, otherwise: usize) -> usize {
        self.closed.unwrap_or(otherwise)
    }

    /// The time of its end, or of the question.
    pub(super) fn end_ns(&self, replica: Replica<'_>) -> u64 {
        self.closed.map_or(replica.until_ns, |closed| replica.run.records[closed].at_ns)
    }
}

/// The nodes that one node suspects.
#[derive(Default)]
struct Flags {
    /// `true` for FAIL, `false` for PFAIL.
    by_node: LiteMap<NodeIx, bool>,
}

impl Flags {
    fn update(&mut self, event: &Event) {
        match *event {
            Event::Pfail { subject } => _ = self.by_node.entry(subject).or_insert(false),
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                _ = self.by_node.insert(subject, true)
            }
            Event::PfailCleared { subject } | Event::FailCleared { subject, .. } => {
                _ = self.by_node.remove(&subject)
            }
            // nodes.conf keeps only FAIL.
            Event::Started { .. } => self.by_node.retain(|_, is_marked| *is_marked),
            _ => {}
        }
    }
}

/// Whether the event is a step or a refusal on the way to replace this master.
fn is_part(event: &Event, master: Option<NodeIx>) -> bool {
    match event {
        Event::Pfail { subject } | Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
            Some(*subject) == master
        }
        Event::ManualFailoverRequested { .. }
        | Event::ManualFailoverOffset { .. }
        | Event::ManualFailoverCaughtUp { .. }
        | Event::CannotFailover { .. }
        | Event::ElectionScheduled { .. }
        | Event::ElectionStarted { .. }
        | Event::ElectionWon { .. } => true,
        _ => false,
    }
}
