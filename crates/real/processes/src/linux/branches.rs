//! Spares a program the part of a run that it shares with its first run, the *trunk*.
//!
//! The same inputs always give the same outputs. So as long as a later run, a *branch*, gets the trunk's inputs, it has no
//! process, and answers from the record. At the first other input it forks a snapshot of the trunk, and replays the steps
//! since that. Without a snapshot it starts anew. Its host cannot tell the difference.

mod branch;
mod recorder;
mod snapshots;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use rcsim_process_api::{BinaryError, BinaryProcess, Clock, Input, Invocation, Output, Wait};

use super::launcher::Programs;
use super::machine_files::lock;
use super::server::Server;
use branch::Branch;
use recorder::Recorder;
use snapshots::Snapshots;

/// Each program of a scenario has a trunk for each seed and each restart.
const MOST_TRUNKS: usize = 8;
/// A shorter replay costs less than a snapshot.
const SHORTEST_SAVED_REPLAY: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(super) struct Trunks {
    all: Mutex<Vec<Arc<Trunk>>>,
    snapshots: Mutex<Snapshots>,
    /// Whether a replay has failed. All programs then start anew.
    has_failed: AtomicBool,
    time_to_first_connection: OnceLock<Duration>,
}

struct Trunk {
    number: usize,
    invocation: Invocation,
    /// Set when the first run has ended.
    steps: OnceLock<Vec<Step>>,
}

/// A call of the host, with its result.
enum Step {
    Push(Input),
    Run(Clock, Vec<Output>, Wait),
    BacklogRoom(u16, Option<u32>),
}

impl Trunks {
    /// `None` if the program must run without a trunk.
    pub(super) fn start(
        self: &Arc<Self>,
        launcher: &Programs,
        invocation: &Invocation,
    ) -> Option<Box<dyn BinaryProcess>> {
        if invocation.files.is_some() || self.has_failed.load(Ordering::Relaxed) {
            return None;
        }
        let mut all = lock(&self.all);
        if let Some(trunk) = all.iter().find(|trunk| is_same(&trunk.invocation, invocation)) {
            return Some(Box::new(Branch::new(self, trunk, launcher)));
        }
        if all.len() == MOST_TRUNKS || launcher.watcher().is_some() {
            return None;
        }
        let server = launcher.start_anew(invocation.clone()).ok()?;
        let trunk =
            Arc::new(Trunk { number: all.len(), invocation: invocation.clone(), steps: OnceLock::new() });
        all.push(Arc::clone(&trunk));
        Some(Box::new(Recorder::new(self, trunk, server)))
    }

    /// In real time, from the start of the first trunk that has connected.
    pub(super) fn time_to_first_connection(&self) -> Option<Duration> {
        self.time_to_first_connection.get().copied()
    }

    /// A process in the state of the trunk after this many steps.
    fn process_at(&self, trunk: &Trunk, position: usize, launcher: &Programs) -> Result<Server, BinaryError> {
        let snapshot = lock(&self.snapshots).latest_until((trunk.number, position));
        let forked = snapshot.and_then(|(from, snapshot)| Some((from, snapshot.fork()?)));
        let started =
            forked.map_or_else(|| launcher.start_anew(trunk.invocation.clone()).map(|it| (0, it)), Ok);
        let replayed = started.and_then(|(from, mut server)| {
            trunk.steps()[from..position].iter().try_for_each(|step| step.replay(&mut server))?;
            if from < position && server.usage().processor_time >= SHORTEST_SAVED_REPLAY {
                self.save(trunk, position, &server);
            }
            Ok(server)
        });
        if replayed.is_err() {
            self.has_failed.store(true, Ordering::Relaxed);
            *lock(&self.snapshots) = Snapshots::default();
        }
        replayed
    }

    fn save(&self, trunk: &Trunk, position: usize, server: &Server) {
        if let Some(copy) = server.fork() {
            lock(&self.snapshots).add((trunk.number, position), Arc::new(copy), server.usage().bytes);
        }
    }
}

impl Trunk {
    fn steps(&self) -> &[Step] {
        self.steps.get().map_or(&[], Vec::as_slice)
    }
}

impl Step {
    fn replay(&self, server: &mut Server) -> Result<(), BinaryError> {
        let mut again = Vec::new();
        match self {
            Step::Push(input) => server.push(input.clone()),
            Step::Run(clock, outputs, wait)
                if server.run(*clock, &mut again)? != *wait || again != *outputs =>
            {
                return Err(BinaryError::System(
                    "the program does not repeat its first run; check it with `rcsim run --twice`".to_owned(),
                ));
            }
            Step::Run(..) | Step::BacklogRoom(..) => {}
        }
        Ok(())
    }
}

fn is_same(one: &Invocation, other: &Invocation) -> bool {
    let Invocation { host_name, ip, words, variables, seed, keeps_inputs, files: _ } = one;
    (host_name, ip, words, variables, seed, keeps_inputs)
        == (&other.host_name, &other.ip, &other.words, &other.variables, &other.seed, &other.keeps_inputs)
}
