//! A server binary whose processes keep a [`Transcript`]. Recording does not change the run.

mod clients;
mod files;
mod sockets;
mod state;

use std::fmt;
use std::sync::Arc;

use rcsim_process_api::{
    Binary, BinaryError, BinaryProcess, Clock, Identity, Input, Launch, LoopStep, Output, Query, RequestId,
    SocketId, Wait,
};
use rcsim_protocol::settings::file::lines_of_arguments;

use super::transcript::{Event, Transcript, Turn};
use files::Files;
use sockets::Sockets;

type Sink = Arc<dyn Fn(Transcript) + Send + Sync>;

/// A binary that passes the transcript of each process to a function when the process ends.
pub(super) struct RecordedBinary {
    binary: Arc<dyn Binary>,
    sink: Sink,
}

impl RecordedBinary {
    pub(super) fn new(binary: Arc<dyn Binary>, sink: impl Fn(Transcript) + Send + Sync + 'static) -> Self {
        RecordedBinary { binary, sink: Arc::new(sink) }
    }
}

impl Binary for RecordedBinary {
    fn identity(&self) -> &Identity {
        self.binary.identity()
    }

    fn protects_its_bus(&self) -> bool {
        self.binary.protects_its_bus()
    }

    fn start(&self, launch: Launch) -> Result<Box<dyn BinaryProcess>, BinaryError> {
        let has_file = launch.arguments.first().is_some_and(|first| !first.starts_with("--"));
        let transcript = Transcript {
            host_name: launch.host_name.clone(),
            configuration: lines_of_arguments(&launch.arguments[usize::from(has_file)..]),
            ..Transcript::default()
        };
        Ok(Box::new(Recorder {
            process: self.binary.start(Launch { reports_steps: true, ..launch })?,
            sink: Arc::clone(&self.sink),
            transcript,
            turn: Turn::default(),
            sockets: Sockets::default(),
            files: Files::default(),
            lookup: None,
        }))
    }
}

struct Recorder {
    process: Box<dyn BinaryProcess>,
    sink: Sink,
    transcript: Transcript,
    /// The turn that is running.
    turn: Turn,
    sockets: Sockets,
    files: Files,
    /// The host name whose lookup is unanswered.
    lookup: Option<(RequestId, String)>,
}

impl BinaryProcess for Recorder {
    fn push(&mut self, input: Input) {
        match &input {
            Input::FileAnswer(request, answer) => {
                self.files.on_answer(*request, answer, &mut self.transcript)
            }
            Input::Resolved(request, ip) => {
                let name = self.lookup.take_if(|(asked, _)| asked == request).map(|(_, name)| name);
                self.turn.resolved.extend(name.map(|name| (name, *ip)));
            }
            _ => self.sockets.on_input(&input),
        }
        self.process.push(input);
    }

    fn run(&mut self, clock: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        let now_ms = clock.wall_ns.div_euclid(1_000_000);
        loop {
            let mut new = Vec::new();
            let wait = self.process.run(clock, &mut new)?;
            new.iter().for_each(|output| self.record(output, now_ms));
            let is_interrupted = new.last() == Some(&Output::Step(LoopStep::Polls));
            outputs.extend(new.into_iter().filter(|output| !matches!(output, Output::Step(_))));
            if !is_interrupted {
                return Ok(wait);
            }
        }
    }

    fn query(&self, query: Query<'_>) -> Option<Vec<u8>> {
        self.process.query(query)
    }

    fn unread_bytes(&self, socket: SocketId) -> u64 {
        self.process.unread_bytes(socket)
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        unreachable!("the comparison never forks a run")
    }

    fn real_process_id(&self) -> u32 {
        self.process.real_process_id()
    }
}

impl Recorder {
    fn record(&mut self, output: &Output, now_ms: i64) {
        let turn = &mut self.turn;
        if turn.times_ms.last() != Some(&now_ms) {
            turn.times_ms.push(now_ms);
        }
        match output {
            Output::Log(bytes) => turn.log += &String::from_utf8_lossy(bytes),
            Output::File(request, _, operation) => self.files.on_request(*request, operation, now_ms, turn),
            Output::Resolve(request, name) => self.lookup = Some((*request, name.clone())),
            Output::Step(LoopStep::MemoryRead) => turn.events.push((now_ms, Event::MemoryRead)),
            Output::Step(LoopStep::Polls) => self.end_turn(now_ms),
            _ => self.sockets.on_output(output, now_ms, turn, &mut self.transcript),
        }
    }

    fn end_turn(&mut self, now_ms: i64) {
        let mut turn = std::mem::take(&mut self.turn);
        let before = self.transcript.turns.iter().rev().find_map(|turn| turn.state.as_ref());
        turn.state = state::read_if_needed(&*self.process, &turn, before, now_ms);
        if let Some(state) = &turn.state {
            let tables = [before.map_or("", |before| &before.table), &state.table];
            turn.connects.retain(|(socket, to)| self.sockets.classify_outbound(*socket, *to, tables));
        }
        self.transcript.turns.push(turn);
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        (self.sink)(std::mem::take(&mut self.transcript));
    }
}

impl fmt::Debug for RecordedBinary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.binary.fmt(f)
    }
}

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.process.fmt(f)
    }
}
