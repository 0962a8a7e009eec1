//! A later run of a program, which gets a process when it leaves the trunk.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use rcsim_process_api::{
    Awaited, BinaryError, BinaryProcess, Clock, FilesRead, Input, LeftFiles, Note, Output, Query, SocketId,
    Wait, Written,
};

use super::{Programs, Step, Trunk, Trunks};
use crate::linux::server::FailedCopy;

pub(super) struct Branch {
    trunks: Arc<Trunks>,
    trunk: Arc<Trunk>,
    launcher: Programs,
    /// The number of steps that it shares with the trunk.
    position: AtomicUsize,
    /// The bytes that were printed in them.
    printed: usize,
    process: OnceLock<Box<dyn BinaryProcess>>,
}

impl Branch {
    pub(super) fn new(trunks: &Arc<Trunks>, trunk: &Arc<Trunk>, launcher: &Programs) -> Self {
        let trunks = Arc::clone(trunks);
        let trunk = Arc::clone(trunk);
        let launcher = launcher.clone();
        Self { trunks, trunk, launcher, position: 0.into(), printed: 0, process: OnceLock::new() }
    }

    /// Takes the next step of the trunk, if `answer` accepts it.
    fn follow<T>(&self, answer: impl FnOnce(&Step) -> Option<T>) -> Option<T> {
        if self.process.get().is_some() {
            return None;
        }
        let next = self.trunk.steps().get(self.position.load(Ordering::Relaxed))?;
        let answer = answer(next)?;
        self.position.fetch_add(1, Ordering::Relaxed);
        Some(answer)
    }

    /// The bytes printed after these outputs; `None` if the watcher ends the program among them, which takes a process.
    fn show_to_watcher(&self, outputs: &[Output]) -> Option<usize> {
        let Some(watcher) = self.launcher.watcher() else { return Some(self.printed) };
        outputs.iter().try_fold(self.printed, |printed, output| {
            let written = match output {
                Output::Log(bytes) | Output::ErrorLog(bytes) => Written::Output(bytes),
                Output::Note(Note::TestReport(bytes)) => Written::Report(bytes),
                _ => return Some(printed),
            };
            watcher(printed, written).is_none().then_some(printed + written.bytes().len())
        })
    }

    fn process(&self) -> &dyn BinaryProcess {
        &**self.process.get_or_init(|| {
            match self.trunks.process_at(&self.trunk, self.position.load(Ordering::Relaxed), &self.launcher) {
                Ok(server) => Box::new(server.watched_by(self.launcher.watcher())),
                Err(error) => Box::new(FailedCopy(error)),
            }
        })
    }

    fn process_mut(&mut self) -> &mut dyn BinaryProcess {
        self.process();
        &mut **self.process.get_mut().expect("it was just created")
    }
}

impl BinaryProcess for Branch {
    fn push(&mut self, input: Input) {
        if self.follow(|step| matches!(step, Step::Push(same) if *same == input).then_some(())).is_none() {
            self.process_mut().push(input);
        }
    }

    fn run(&mut self, clock: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        let recorded = self.follow(|step| match step {
            Step::Run(same, recorded, wait) if *same == clock => {
                let printed = self.show_to_watcher(recorded)?;
                outputs.extend_from_slice(recorded);
                Some((printed, *wait))
            }
            _ => None,
        });
        let Some((printed, wait)) = recorded else { return self.process_mut().run(clock, outputs) };
        self.printed = printed;
        Ok(wait)
    }

    fn backlog_room(&self, port: u16) -> Option<u32> {
        let recorded = self.follow(|step| match step {
            Step::BacklogRoom(same, room) if *same == port => Some(*room),
            _ => None,
        });
        recorded.unwrap_or_else(|| self.process().backlog_room(port))
    }

    fn query(&self, query: Query<'_>) -> Option<Vec<u8>> {
        self.process().query(query)
    }

    fn unread_bytes(&self, socket: SocketId) -> u64 {
        self.process().unread_bytes(socket)
    }

    fn awaited(&self) -> Awaited {
        self.process().awaited()
    }

    fn files_read(&self) -> FilesRead {
        self.process().files_read()
    }

    fn written_paths(&self) -> Vec<String> {
        self.process().written_paths()
    }

    fn copy_files(&self) -> LeftFiles {
        self.process().copy_files()
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        self.process().replay()
    }

    fn real_process_id(&self) -> u32 {
        self.process().real_process_id()
    }
}

impl fmt::Debug for Branch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Branch").field("position", &self.position).finish_non_exhaustive()
    }
}
