//! Derives the events about replication, persistence and keys.

use rcsim_binary::{BinaryProcess, Input, Output, SocketId, Wait};
use rcsim_observe::{DataPoint, StoredValue};
use rcsim_protocol::{Offset, Slot};

use crate::Start;
use crate::context::Context;
use crate::log_line::LogLine;

/// Follows the data of one server process.
#[derive(Clone, Debug)]
pub(crate) struct DataInspector;

impl DataInspector {
    pub fn new(_start: &Start) -> DataInspector {
        DataInspector
    }

    pub fn record_writes_of(&mut self, _socket: SocketId) {}

    /// Sees every input, except those of bus sockets.
    pub fn on_input(&mut self, _input: &Input) {}

    /// Sees every output before the host does, except the log and those of bus sockets.
    pub fn on_output(&mut self, _output: &Output, _cx: &mut Context<'_>) {}

    pub fn on_log_line(&mut self, _line: &LogLine<'_>, _cx: &mut Context<'_>) {}

    /// Called after the last output of each run.
    pub fn end_run(&mut self, _wait: Wait, _cx: &mut Context<'_>) {}

    pub fn is_loading(&self, _process: &dyn BinaryProcess) -> bool {
        false
    }

    pub fn offset(&self, _process: &dyn BinaryProcess) -> Offset {
        Offset::ZERO
    }

    pub fn data(&self, _process: &dyn BinaryProcess) -> Option<DataPoint> {
        None
    }

    pub fn replication_up(&self, _process: &dyn BinaryProcess) -> bool {
        false
    }

    pub fn slots_with_keys(&self, _process: &dyn BinaryProcess) -> Vec<Slot> {
        Vec::new()
    }

    pub fn key_count(&self, _process: &dyn BinaryProcess, _slot: Slot) -> usize {
        0
    }

    pub fn are_writes_paused(&self, _process: &dyn BinaryProcess) -> bool {
        false
    }

    pub fn stored_value(&self, _process: &dyn BinaryProcess, _key: &[u8]) -> Option<StoredValue> {
        None
    }
}
