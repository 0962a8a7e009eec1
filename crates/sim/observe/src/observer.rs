//! The interface for everything that follows a run while it goes on.

use crate::fsync::Fsync;
use crate::history::Operation;
use crate::packet::{MessageStep, Packet};
use crate::record::Record;
use crate::wire::WireEvent;
use crate::world_view::WorldView;

/// Follows a run. It cannot change the run.
pub trait Observer {
    /// The details that it needs, which cost time and memory.
    fn details(&self) -> DetailKinds {
        DetailKinds::default()
    }

    /// The minimum interval between two calls of [`Observer::sample`], in virtual ns.
    fn sample_every_ns(&self) -> u64 {
        u64::MAX
    }

    /// The present state of the world, at intervals.
    fn sample(&mut self, _view: &dyn WorldView) {}

    /// An event, with the state of the world after it.
    fn record(&mut self, _record: &Record, _view: &dyn WorldView) {}

    /// Client operations that ended.
    fn operations(&mut self, _operations: &[Operation]) {}

    /// The details since the last call.
    fn observe_details(&mut self, _details: &Details, _view: &dyn WorldView) {}
}

/// No observer.
impl Observer for () {}

/// Which details are recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DetailKinds {
    /// [`Details::packets`].
    pub packets: bool,
    /// [`Details::wire`].
    pub wire: bool,
    /// [`Details::fsyncs`].
    pub fsyncs: bool,
    /// [`Details::messages`].
    pub messages: bool,
}

impl DetailKinds {
    /// Whether any details are recorded.
    pub const fn any(self) -> bool {
        self.packets || self.wire || self.fsyncs || self.messages
    }

    /// All that one of both needs.
    #[must_use]
    pub const fn or(self, other: DetailKinds) -> DetailKinds {
        DetailKinds {
            packets: self.packets || other.packets,
            wire: self.wire || other.wire,
            fsyncs: self.fsyncs || other.fsyncs,
            messages: self.messages || other.messages,
        }
    }
}

/// What happens below the level of events. A run has thousands of these a second.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    /// The messages of the cluster bus, in the order of sending.
    pub packets: Vec<Packet>,
    /// What the hosts did on the wire, in order.
    pub wire: Vec<WireEvent>,
    /// The fsyncs that ended, in that order.
    pub fsyncs: Vec<Fsync>,
    /// The receipts of the bus messages that caused events; if packets are recorded too, all steps of all messages.
    pub messages: Vec<MessageStep>,
}

impl Details {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.packets.is_empty() && self.wire.is_empty() && self.fsyncs.is_empty() && self.messages.is_empty()
    }
}
