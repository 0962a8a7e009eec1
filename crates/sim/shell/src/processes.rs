//! Jobs and servers, and the loop that drives them.
//!
//! Every job is a future of its own. A script [stays](Ending::Stays) when none of them can continue and none waits for the
//! machine, so `sleep infinity`, a server in the foreground and `wait` need no special end.

use std::collections::BTreeMap;
use std::future::{Future, pending, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use litemap::LiteMap;

use crate::interpreter::{CommandOutcome, Flow, Interpreter, Shared, locked};
use crate::limits::MOST_PROCESSES;
use crate::machine::{Ending, Machine, Signal};

/// The ID of the script's own process, the first one of its container.
pub(crate) const MAIN_PROCESS: u32 = 1;
/// The number of ended jobs whose status is kept for `wait`.
pub(crate) const REMEMBERED_JOBS: usize = 10_000;

/// The work that ending a job counts: the machine keeps its timer until it is due, and looks at it at every turn.
const ENDED_JOB_BYTES: usize = 16_000;

type Task<'t> = Pin<Box<dyn Future<Output = i32> + Send + 't>>;

#[derive(Clone, Default)]
pub(crate) struct Process {
    /// The job that started it; 0 for a daemon.
    pub(crate) parent: u32,
    /// The command line, if it is a server.
    pub(crate) server: Option<Vec<String>>,
    /// The program that has replaced this job's shell.
    pub(crate) replaced_by: Option<u32>,
    pub(crate) has_traps: bool,
    /// The end of its sleep in a hurried script.
    wakes_ns: Option<u64>,
}

#[derive(Default)]
pub(crate) struct Processes {
    count: u32,
    /// Jobs that the loop has not taken over yet.
    started: Vec<(u32, Task<'static>)>,
    pub(crate) living: LiteMap<u32, Process>,
    pub(crate) ended: BTreeMap<u32, i32>,
    /// Whether something happened in this round that a job may wait for.
    has_news: bool,
    /// Whether a job waits for the machine in this round.
    waits_for_machine: bool,
    /// The time of a hurried script.
    clock_ns: u64,
    /// Whether a script has installed packages, so that the image may have any program.
    pub(crate) has_installed: bool,
    /// The state of `$RANDOM`.
    pub(crate) random: u32,
}

impl Processes {
    pub(crate) fn new_id(&mut self) -> u32 {
        self.count += 1;
        MAIN_PROCESS + self.count
    }

    pub(crate) fn end(&mut self, id: u32, status: i32) {
        if self.living.remove(&id).is_some() {
            if self.ended.len() >= REMEMBERED_JOBS {
                self.ended.pop_first();
            }
            self.ended.insert(id, status);
            self.has_news = true;
        }
    }

    pub(crate) fn children(&self, id: u32) -> Vec<u32> {
        self.living.iter().filter(|(_, process)| process.parent == id).map(|(id, _)| *id).collect()
    }
}

/// Drives a script and its jobs to the end.
pub(crate) async fn supervise(machine: &dyn Machine, shared: &Shared, main: Task<'_>) -> Ending {
    locked(&shared.processes).living.insert(MAIN_PROCESS, Process::default());
    let mut tasks = BTreeMap::new();
    tasks.insert(MAIN_PROCESS, main);
    loop {
        if let Some(ending) = poll_fn(|context| poll_tasks(shared, &mut tasks, context)).await {
            return ending;
        }
        if notice_ended_servers(machine, shared).await {
            continue;
        }
        let span_ns = {
            let mut processes = locked(&shared.processes);
            let Some(wakes_ns) = processes.living.values().filter_map(|it| it.wakes_ns).min() else {
                return Ending::Stays;
            };
            wakes_ns - std::mem::replace(&mut processes.clock_ns, wakes_ns)
        };
        machine.sleep(span_ns).await;
    }
}

/// Continues all jobs. `None` means that none can continue, and none waits for the machine.
fn poll_tasks(
    shared: &Shared,
    tasks: &mut BTreeMap<u32, Task<'_>>,
    context: &mut Context<'_>,
) -> Poll<Option<Ending>> {
    loop {
        {
            let mut processes = locked(&shared.processes);
            (processes.has_news, processes.waits_for_machine) = (false, false);
        }
        let mut next = MAIN_PROCESS;
        while let Some((&id, task)) = tasks.range_mut(next..).next() {
            next = id + 1;
            let is_alive = locked(&shared.processes).living.contains_key(&id);
            let polled = if is_alive { task.as_mut().poll(context) } else { Poll::Ready(0) };
            for (id, task) in std::mem::take(&mut locked(&shared.processes).started) {
                tasks.insert(id, task);
            }
            if let Some(ending) = shared.meter.stop() {
                return Poll::Ready(Some(ending));
            }
            match polled {
                Poll::Ready(status) if id == MAIN_PROCESS => {
                    return Poll::Ready(Some(Ending::Exited(status)));
                }
                Poll::Ready(status) => {
                    tasks.remove(&id);
                    let mut processes = locked(&shared.processes);
                    processes.end(id, status);
                    processes.has_news = true;
                }
                Poll::Pending => (),
            }
        }
        // Each round looks at every job; a limit that is reached here is noticed in the next round.
        _ = shared.meter.spend(tasks.len());
        let processes = locked(&shared.processes);
        if !processes.has_news {
            return if processes.waits_for_machine { Poll::Pending } else { Poll::Ready(None) };
        }
    }
}

/// Asks the machine which servers still run. Returns whether one has ended.
async fn notice_ended_servers(machine: &dyn Machine, shared: &Shared) -> bool {
    let servers: Vec<u32> = locked(&shared.processes)
        .living
        .iter()
        .filter(|(_, it)| it.server.is_some())
        .map(|(id, _)| *id)
        .collect();
    let mut has_ended = false;
    for id in servers {
        if !machine.is_running(id).await {
            locked(&shared.processes).end(id, 0);
            has_ended = true;
        }
    }
    has_ended
}

impl Interpreter {
    /// Waits for the machine. Every such wait goes through here, or the script would count as staying.
    pub(crate) async fn outside<T>(&self, mut future: Pin<Box<dyn Future<Output = T> + Send + '_>>) -> T {
        poll_fn(|context| {
            let polled = future.as_mut().poll(context);
            locked(&self.shared.processes).waits_for_machine |= polled.is_pending();
            polled
        })
        .await
    }

    /// Waits until other jobs have brought something about.
    pub(crate) async fn until<T>(&self, found: impl Fn(&Processes) -> Option<T>) -> T {
        poll_fn(|_| found(&locked(&self.shared.processes)).map_or(Poll::Pending, Poll::Ready)).await
    }

    /// Lets the other jobs run until they wait.
    pub(crate) async fn give_way(&self) {
        locked(&self.shared.processes).has_news = true;
        let mut has_waited = false;
        poll_fn(|_| if std::mem::replace(&mut has_waited, true) { Poll::Ready(()) } else { Poll::Pending })
            .await;
    }

    pub(crate) async fn now_ms(&self) -> u64 {
        self.outside(self.machine.now_ms()).await
    }

    pub(crate) async fn sleep(&mut self, span_ns: u64) {
        if span_ns == 0 {
            return self.give_way().await;
        }
        self.sleeps += 1;
        self.meter().note_wait();
        if !self.meter().is_hurried() {
            return self.outside(self.machine.sleep(span_ns)).await;
        }
        let wakes_ns = locked(&self.shared.processes).clock_ns.saturating_add(span_ns);
        self.change_process(|process| process.wakes_ns = Some(wakes_ns));
        self.until(|processes| (processes.clock_ns >= wakes_ns).then_some(())).await;
        self.change_process(|process| process.wakes_ns = None);
    }

    /// Waits for ever, or until the job is killed. The parts of a pipeline run one after the other, so the reader of such
    /// a command would never start.
    pub(crate) async fn rest(&self, command: &str) -> CommandOutcome {
        if self.is_captured() {
            return Err(self.refuse(format_args!("reading the output of \"{command}\", which never ends,")));
        }
        pending().await
    }

    pub(crate) fn change_process(&self, change: impl FnOnce(&mut Process)) {
        locked(&self.shared.processes).living.get_mut(&self.process).map(change);
    }

    /// Enters a job or a server in the table.
    pub(crate) fn register(&self, id: u32, parent: u32, server: Option<Vec<String>>) -> Result<(), Flow> {
        let mut processes = locked(&self.shared.processes);
        if processes.living.len() > MOST_PROCESSES {
            return Err(self
                .meter()
                .exceed(format_args!("{MOST_PROCESSES} jobs and servers at the same time")));
        }
        processes.living.insert(id, Process { parent, server, ..Process::default() });
        Ok(())
    }

    /// Starts a job in a subshell. Returns its process ID.
    pub(crate) fn spawn(&self, run: impl FnOnce(Box<Interpreter>) -> Task<'static>) -> Result<u32, Flow> {
        let id = locked(&self.shared.processes).new_id();
        self.register(id, self.process, None)?;
        let mut job = self.subshell()?;
        (job.machine, job.process, job.owns_process) = (self.machine.beside(), id, true);
        let task = run(job);
        locked(&self.shared.processes).started.push((id, task));
        Ok(id)
    }

    /// Notes a job for `wait` and `$!`.
    pub(crate) fn adopt(&mut self, id: u32) {
        let jobs = Arc::make_mut(&mut self.jobs);
        if jobs.len() >= REMEMBERED_JOBS {
            jobs.pop_first();
        }
        jobs.insert(id);
        self.last_job = Some(id);
    }

    /// Waits for the end of a process, and gives its exit status.
    pub(crate) async fn wait_for(&self, id: u32) -> i32 {
        self.until(|it| (!it.living.contains_key(&id)).then(|| it.ended.get(&id).copied().unwrap_or(127)))
            .await
    }

    /// Notices servers that have ended, such as after `SHUTDOWN`, and lets their jobs end, too.
    pub(crate) async fn refresh_servers(&self) {
        if self.outside(Box::pin(notice_ended_servers(&*self.machine, &self.shared))).await {
            self.give_way().await;
        }
    }

    /// Ends a server or a job, but not the processes that the job has started.
    pub(crate) async fn terminate(&self, id: u32, signal: Signal, job_status: i32) {
        let is_server = locked(&self.shared.processes).living.get(&id).is_some_and(|it| it.server.is_some());
        if is_server {
            self.outside(self.machine.signal(id, signal)).await;
        }
        if !self.meter().is_hurried() {
            // At a limit the meter stops the script.
            _ = self.meter().spend(ENDED_JOB_BYTES);
        }
        let status = if is_server && signal == Signal::Terminate { 0 } else { job_status };
        locked(&self.shared.processes).end(id, status);
    }
}
