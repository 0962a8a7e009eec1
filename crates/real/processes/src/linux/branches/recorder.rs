//! The first run of a program, whose steps become a trunk.

#![expect(
    clippy::disallowed_types,
    reason = "the time of the start-up is shown to the user, and never goes into a run"
)]

use std::fmt;
use std::mem::take;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use rcsim_process_api::{
    Awaited, BinaryError, BinaryProcess, Clock, FilesRead, Input, LeftFiles, Output, Query, SocketId, Wait,
};

use super::{Server, Step, Trunk, Trunks, lock};

/// The record ends after this many bytes, and no branch begins later.
const LONGEST_RECORD: usize = 128 << 20;

pub(super) struct Recorder {
    trunks: Arc<Trunks>,
    trunk: Arc<Trunk>,
    server: Server,
    record: Mutex<Record>,
    started: Instant,
    has_connected: bool,
}

#[derive(Default)]
struct Record {
    steps: Vec<Step>,
    bytes: usize,
}

impl Recorder {
    pub(super) fn new(trunks: &Arc<Trunks>, trunk: Arc<Trunk>, server: Server) -> Self {
        Self {
            trunks: Arc::clone(trunks),
            trunk,
            server,
            record: Mutex::default(),
            started: Instant::now(),
            has_connected: false,
        }
    }

    /// Returns the number of steps, unless the record has ended.
    fn note(&self, bytes: usize, step: impl FnOnce() -> Step) -> Option<usize> {
        let mut record = lock(&self.record);
        record.bytes += size_of::<Step>() + bytes;
        (record.bytes < LONGEST_RECORD).then(|| {
            record.steps.push(step());
            record.steps.len()
        })
    }
}

impl BinaryProcess for Recorder {
    fn push(&mut self, input: Input) {
        let bytes = if let Input::Data(_, bytes) = &input { bytes.len() } else { 0 };
        self.note(bytes, || Step::Push(input.clone()));
        self.server.push(input);
    }

    fn run(&mut self, clock: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        let earlier = outputs.len();
        let wait =
            self.server.run(clock, outputs).inspect_err(|_| lock(&self.record).bytes = LONGEST_RECORD)?;
        let new = &outputs[earlier..];
        let bytes = new.iter().map(|output| match output {
            Output::Send(_, bytes) | Output::Log(bytes) | Output::ErrorLog(bytes) => bytes.len(),
            _ => 0,
        });
        let position =
            self.note(size_of_val(new) + bytes.sum::<usize>(), || Step::Run(clock, new.to_vec(), wait));
        // Loading is over, and no fault of the cluster can have reached the program.
        if !self.has_connected && new.iter().any(|output| matches!(output, Output::Connect(..))) {
            self.has_connected = true;
            self.trunks.time_to_first_connection.get_or_init(|| self.started.elapsed());
            position.into_iter().for_each(|position| self.trunks.save(&self.trunk, position, &self.server));
        }
        Ok(wait)
    }

    fn backlog_room(&self, port: u16) -> Option<u32> {
        let room = self.server.backlog_room(port);
        self.note(0, || Step::BacklogRoom(port, room));
        room
    }

    fn query(&self, query: Query<'_>) -> Option<Vec<u8>> {
        self.server.query(query)
    }

    fn unread_bytes(&self, socket: SocketId) -> u64 {
        self.server.unread_bytes(socket)
    }

    fn awaited(&self) -> Awaited {
        self.server.awaited()
    }

    fn files_read(&self) -> FilesRead {
        self.server.files_read()
    }

    fn written_paths(&self) -> Vec<String> {
        self.server.written_paths()
    }

    fn copy_files(&self) -> LeftFiles {
        self.server.copy_files()
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        self.server.replay()
    }

    fn real_process_id(&self) -> u32 {
        self.server.real_process_id()
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.trunk.steps.get_or_init(|| take(&mut lock(&self.record).steps));
    }
}

impl fmt::Debug for Recorder {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.server.fmt(formatter)
    }
}
