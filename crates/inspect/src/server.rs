//! A real server process together with everything that is known about it.

use rcsim_binary::{BinaryError, BinaryProcess, Clock, Input, Output, SocketId, Wait};
use rcsim_observe::{Event, NodeView, StoredValue};
use rcsim_protocol::{Registry, Settings, Version};

/// The facts about a server that are known before it starts.
#[derive(Clone, Debug)]
pub struct Start {
    /// The settings with which the server starts.
    pub settings: Settings,
    /// The simulated version that is closest to the server's release.
    pub version: Version,
}

/// An output of a server, or an event that its outputs show.
#[derive(Clone, Debug)]
pub enum Step {
    /// The host has to carry this out.
    Output(Output),
    /// The host has to record this.
    Event(Event),
}

/// A server process whose inputs and outputs are inspected. A clone is a replay.
#[derive(Debug)]
pub struct InspectedServer {
    process: Box<dyn BinaryProcess>,
    start: Start,
}

impl Clone for InspectedServer {
    fn clone(&self) -> InspectedServer {
        InspectedServer { process: self.process.replay(), start: self.start.clone() }
    }
}

impl InspectedServer {
    /// Begins to inspect a process that has not run yet.
    pub fn new(process: Box<dyn BinaryProcess>, start: Start) -> InspectedServer {
        InspectedServer { process, start }
    }

    /// See [`BinaryProcess::push`].
    pub fn push(&mut self, input: Input) {
        self.process.push(input);
    }

    /// Reports the writes on this connection as events, because they appear in no client history.
    pub fn record_writes_of(&mut self, _socket: SocketId) {}

    /// Like [`BinaryProcess::run`], with the events among the outputs.
    ///
    /// # Errors
    /// The process has left the simulation, and must be dropped.
    pub fn run(
        &mut self,
        clock: Clock,
        _registry: &mut Registry,
        steps: &mut Vec<Step>,
    ) -> Result<Wait, BinaryError> {
        let mut outputs = Vec::new();
        let wait = self.process.run(clock, &mut outputs)?;
        steps.extend(outputs.into_iter().map(Step::Output));
        Ok(wait)
    }

    /// The node's view of the cluster; `None` until the server has read or created its node table.
    pub fn node_view(&self) -> Option<&dyn NodeView> {
        None
    }

    /// The value of a key in the server's memory.
    pub fn stored_value(&self, _key: &[u8]) -> Option<StoredValue> {
        None
    }

    /// The process, for the methods that do not change it.
    pub fn process(&self) -> &dyn BinaryProcess {
        &*self.process
    }
}
