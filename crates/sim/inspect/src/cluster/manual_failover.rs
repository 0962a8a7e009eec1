//! Derives the events of a manual failover from the log.

use rcsim_observe::Event;
use rcsim_observe::reason::ManualFailoverKind;
use rcsim_protocol::{NodeFlags, NodeIx, Offset};

use super::evidence::{EventSink, Evidence};
use super::statement::Statement;

/// The manual failover of one process, as a replica or as a master.
#[derive(Clone, Debug, Default)]
pub(super) struct ManualFailover {
    is_in_progress: bool,
    /// Whether this process has got the command, and so is the replica.
    is_requested: bool,
    is_ready: bool,
    master_offset: Offset,
}

impl ManualFailover {
    /// Whether the replica may start the election of a manual failover.
    pub(super) fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Whether an election of this replica belongs to its manual failover. One that comes too early does too, unless the
    /// master has failed, which starts an election of its own.
    pub(super) fn explains_election(&self, evidence: &Evidence<'_>) -> bool {
        if self.is_ready || !self.is_requested {
            return self.is_ready;
        }
        let Some(master) = evidence.before.my_master() else { return false };
        !evidence.was_or_is(master.node, |entry| entry.flags.any(NodeFlags::FAIL))
    }

    pub(super) fn observe(&mut self, statement: &Statement, evidence: &Evidence<'_>, sink: &mut EventSink) {
        match *statement {
            Statement::ManualFailoverRequested(kind) => {
                self.begin(sink);
                self.is_requested = true;
                self.is_ready = matches!(kind, ManualFailoverKind::Force | ManualFailoverKind::HandOver);
                sink.emit(Event::ManualFailoverRequested { kind });
            }
            Statement::ManualFailoverPaused(replica) => {
                self.begin(sink);
                sink.emit(Event::ManualFailoverPaused { replica });
            }
            Statement::ManualFailoverOffset(offset) => {
                self.master_offset = offset;
                sink.emit(Event::ManualFailoverOffset { offset });
            }
            Statement::ManualFailoverCaughtUp => {
                self.is_ready = true;
                sink.emit(Event::ManualFailoverCaughtUp { offset: self.master_offset });
            }
            Statement::ManualFailoverTimedOut => {
                sink.emit(Event::ManualFailoverTimedOut);
                self.end(sink);
            }
            Statement::HandedOver(ref name) => {
                if let Some(replica) = find_named_node(name, evidence) {
                    sink.emit(Event::HandedOver { replica });
                }
            }
            _ => (),
        }
    }

    /// Ends the manual failover, if one is in progress. The server does that silently when its role changes (MF-3).
    pub(super) fn end(&mut self, sink: &mut EventSink) {
        if std::mem::take(self).is_in_progress {
            sink.emit(Event::ManualFailoverEnded);
        }
    }

    fn begin(&mut self, sink: &mut EventSink) {
        self.end(sink);
        self.is_in_progress = true;
    }
}

/// The node with this ID or client address.
fn find_named_node(name: &str, evidence: &Evidence<'_>) -> Option<NodeIx> {
    let named = evidence.after.peers().find(|entry| {
        let address = evidence.registry.address_of(entry.address);
        name.as_bytes() == evidence.registry.id(entry.node).as_bytes()
            || name == format!("{}:{}", address.ip_text(), address.port)
    });
    named.map(|entry| entry.node)
}
