//! The disk requests of a process, executed step by step (LP-4, NC-4, AO-6).
//!
//! The steps of a request run in order until one fails. While the main thread waits for a request, its further effects
//! and inputs wait too. Requests of background threads and forked children do not block, and end with the process. The
//! kernel completes an fsync that has begun even if the process dies, unless the host loses power.

use std::collections::VecDeque;

use rcsim_devices::{Disk, FileError, FsyncAnswer, FsyncOp, FsyncOutcome};
use rcsim_engine::{Nanos, Span};
use rcsim_node::{
    DiskAnswer, DiskError, DiskFailure, DiskJob, DiskRequest, DiskStep, DiskWaiter, Effect, Input, Work,
};
use rcsim_observe::circumstances::{BlockCause, ServerFile};
use rcsim_observe::{Fsync, FsyncCaller};

use super::{Hold, ModelProcess};
use crate::event::Wakeup;
use crate::host::{HostContext, NodesConf};

/// A disk request in progress.
#[derive(Clone, Debug)]
pub(super) struct DiskTask {
    request: DiskRequest,
    /// Index of the current step in the request.
    step: usize,
    step_state: StepState,
    fsync_started: Nanos,
}

/// A disk request that blocks the main thread.
#[derive(Clone, Debug)]
pub(super) struct DiskWait {
    task: DiskTask,
    /// The effects to apply when the request has completed.
    pub(super) deferred: VecDeque<Effect>,
}

/// The state of the current step of a disk request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StepState {
    NotStarted,
    /// The data is written, but the virtual time that the write takes has not passed yet.
    Writing,
    /// The write has not begun, because a fault stalls all writes.
    WriteStalled,
    Syncing(FsyncOp),
    /// The child that executes the request is dead, which its parent takes for a failed write.
    Killed,
}

/// The state of a disk request after it has run as far as it can.
enum TaskProgress {
    Done(DiskAnswer),
    ContinuesAt(Nanos),
    /// The request waits for the end of a disk fault.
    Stalled,
    ProcessDied,
}

impl DiskTask {
    fn block_cause(&self) -> BlockCause {
        let file = match self.request.job {
            DiskJob::Config | DiskJob::ConfigOnRequest => ServerFile::NodesConf,
            DiskJob::AofWrite { .. }
            | DiskJob::AofStart
            | DiskJob::AofOpen
            | DiskJob::AofInstall
            | DiskJob::AofHistory => ServerFile::Aof,
            DiskJob::Snapshot => return BlockCause::Save,
            DiskJob::LastSnapshot => return BlockCause::LastSave,
            _ => ServerFile::Other,
        };
        match self.step_state {
            StepState::Syncing(_) => BlockCause::Fsync(file),
            _ => BlockCause::Write(file),
        }
    }

    fn fail(&self, error: DiskError) -> TaskProgress {
        let failure = DiskFailure { step: self.step, error };
        TaskProgress::Done(DiskAnswer { job: self.request.job, result: Err(failure) })
    }

    /// Adds the fsync that has just completed to the journal, if the caller of the world asked for fsyncs.
    fn record_fsync(&self, cx: &mut HostContext<'_>) {
        let place = cx.place();
        let to_ns = cx.now().0;
        let Some(fsyncs) = &mut cx.io.journal.fsyncs else { return };
        let file = match &self.request.steps[self.step] {
            DiskStep::Fsync { file } => Some(file.to_string()),
            _ => None,
        };
        let caller = match self.request.wait {
            DiskWaiter::Process => FsyncCaller::Process,
            DiskWaiter::Thread => FsyncCaller::Thread,
            DiskWaiter::Child { .. } => FsyncCaller::Child,
        };
        fsyncs.push(Fsync { place, from_ns: self.fsync_started.0, to_ns, file, caller });
    }
}

impl ModelProcess {
    /// Starts a disk request. Returns `false` if the process is now blocked or dead, so that later effects must wait.
    pub(super) fn start_disk_request(&mut self, request: DiskRequest, cx: &mut HostContext<'_>) -> bool {
        let task =
            DiskTask { request, step: 0, step_state: StepState::NotStarted, fsync_started: Nanos::ZERO };
        if task.request.wait == DiskWaiter::Process {
            return self.advance_blocking_disk_task(DiskWait { task, deferred: VecDeque::new() }, cx);
        }
        self.last_disk_task += 1;
        self.disk_tasks.insert(self.last_disk_task, task);
        self.advance_background_disk_task(self.last_disk_task, cx);
        cx.machine.has_process()
    }

    /// Cancels the disk requests of a killed child process; the data that the child has written stays on the disk.
    pub(super) fn cancel_disk_tasks_of_child(&mut self) {
        self.disk_tasks.retain(|_, task| !matches!(task.request.wait, DiskWaiter::Child { .. }));
    }

    /// Ends the disk request of a child that was killed from outside. Returns `false` if no child has one.
    pub(super) fn fail_disk_task_of_child(&mut self, cx: &mut HostContext<'_>) -> bool {
        let mut tasks = self.disk_tasks.iter_mut();
        let child = tasks.find(|(_, task)| matches!(task.request.wait, DiskWaiter::Child { .. }));
        let Some((&number, task)) = child else { return false };
        task.step_state = StepState::Killed;
        self.advance_background_disk_task(number, cx);
        true
    }

    /// Moves the start times of all fsyncs in progress back by `by`.
    pub(super) fn shift_disk_tasks_back(&mut self, by: Span) {
        let blocking = if let Hold::Disk(wait) = &mut self.hold { Some(&mut wait.task) } else { None };
        for task in self.disk_tasks.iter_mut().map(|(_, task)| task).chain(blocking) {
            task.fsync_started = task.fsync_started - by;
        }
    }

    /// Advances the disk request that blocks the main thread. Returns whether the process can continue.
    pub(super) fn advance_blocking_disk_task(
        &mut self,
        mut wait: DiskWait,
        cx: &mut HostContext<'_>,
    ) -> bool {
        match self.run_disk_steps(&mut wait.task, cx) {
            TaskProgress::Done(answer) => {
                self.pass_to_node(Input::Disk(answer), cx);
                if cx.machine.has_process() && matches!(self.hold, Hold::None | Hold::Busy) {
                    self.apply_effects(wait.deferred.into_iter(), cx);
                    return true;
                }
                self.defer_effects(wait.deferred);
            }
            TaskProgress::ContinuesAt(at) => {
                cx.machine.long_blocks.begin(wait.task.block_cause());
                self.block_process_for(Hold::Disk(Box::new(wait)), at - cx.now(), cx)
            }
            TaskProgress::Stalled => {
                cx.machine.long_blocks.begin(wait.task.block_cause());
                self.block_process(Hold::Disk(Box::new(wait)), cx.now())
            }
            TaskProgress::ProcessDied => {}
        }
        false
    }

    /// Advances a disk request of a background thread or forked child.
    pub(super) fn advance_background_disk_task(&mut self, number: u32, cx: &mut HostContext<'_>) {
        if cx.machine.is_paused() {
            return self.due_disk_tasks.push(number);
        }
        let Some(mut task) = self.disk_tasks.remove(&number) else {
            return;
        };
        if !cx.machine.has_process() {
            return;
        }
        match self.run_disk_steps(&mut task, cx) {
            TaskProgress::Done(answer) => return self.pass_to_node(Input::Disk(answer), cx),
            TaskProgress::ContinuesAt(at) => cx.wake_after(at - cx.now(), Wakeup::DiskTask(number)),
            TaskProgress::Stalled => {}
            TaskProgress::ProcessDied => return,
        }
        self.disk_tasks.insert(number, task);
    }

    /// Schedules the disk requests that a disk fault had stalled. `fsyncs` has the completion time of each fsync.
    pub(super) fn reschedule_stalled_disk_tasks(
        &self,
        fsyncs: &[(FsyncOp, Nanos)],
        cx: &mut HostContext<'_>,
    ) {
        let now = cx.now();
        let due_at = |task: &DiskTask| match task.step_state {
            StepState::Syncing(op) => fsyncs.iter().find(|(other, _)| *other == op).map(|(_, at)| *at),
            StepState::WriteStalled => Some(now),
            StepState::NotStarted | StepState::Writing | StepState::Killed => None,
        };
        for (number, at) in self.disk_tasks.iter().filter_map(|(number, task)| Some((*number, due_at(task)?)))
        {
            cx.wake_after(at - now, Wakeup::DiskTask(number));
        }
        if let Hold::Disk(wait) = &self.hold
            && let Some(at) = due_at(&wait.task)
        {
            self.schedule_unblock(at - now, cx);
        }
    }

    /// Executes the steps of a disk request until one takes time or fails, or until all are complete.
    fn run_disk_steps(&self, task: &mut DiskTask, cx: &mut HostContext<'_>) -> TaskProgress {
        loop {
            match std::mem::replace(&mut task.step_state, StepState::NotStarted) {
                StepState::NotStarted | StepState::WriteStalled => {
                    if task.step == task.request.steps.len() {
                        return TaskProgress::Done(DiskAnswer { job: task.request.job, result: Ok(()) });
                    }
                    let step = &task.request.steps[task.step];
                    let is_fsync = matches!(step, DiskStep::Fsync { .. } | DiskStep::FsyncDirectory);
                    if !cx.survives_disk_operation(is_fsync) {
                        return TaskProgress::ProcessDied;
                    }
                    if let Some(progress) = self.begin_disk_step(task, cx) {
                        return progress;
                    }
                }
                StepState::Killed => return task.fail(DiskError::Io),
                StepState::Writing => task.step += 1,
                StepState::Syncing(op) => {
                    task.record_fsync(cx);
                    match cx.machine.disk.complete(op) {
                        FsyncOutcome::Done | FsyncOutcome::Gone => task.step += 1,
                        FsyncOutcome::Failed => return task.fail(DiskError::Io),
                    }
                }
            }
        }
    }

    /// Begins the current step of a disk request. Returns `None` if the step succeeded without taking time.
    fn begin_disk_step(&self, task: &mut DiskTask, cx: &mut HostContext<'_>) -> Option<TaskProgress> {
        let now = cx.now();
        let step = &task.request.steps[task.step];
        let disk = &mut cx.machine.disk;
        task.fsync_started = now;
        let fsync = match step {
            DiskStep::Fsync { file } => Some(disk.fsync(now, file)),
            DiskStep::FsyncDirectory => Some(Ok(disk.fsync_directory(now))),
            _ => None,
        };
        let done = match fsync {
            Some(Ok(FsyncAnswer::At(op, at))) => {
                task.step_state = StepState::Syncing(op);
                return Some(TaskProgress::ContinuesAt(at));
            }
            Some(Ok(FsyncAnswer::Stalled(op))) => {
                task.step_state = StepState::Syncing(op);
                return Some(TaskProgress::Stalled);
            }
            Some(Err(error)) => Err(error),
            None if disk.write_stalls() => {
                task.step_state = StepState::WriteStalled;
                return Some(TaskProgress::Stalled);
            }
            None => apply_file_change(disk, step, now),
        };
        let done = match (step, task.request.wait) {
            (DiskStep::Append { bytes, .. }, DiskWaiter::Child { keys }) => {
                done.map(|at| at + self.snapshot_duration(Work { bytes: bytes.len() as u64, keys }, cx))
            }
            (DiskStep::SaveBulk(bulk), _) => done.map(|at| at + self.bulk_save_duration(*bulk, cx)),
            _ => done,
        };
        match done {
            Ok(at) if at <= now => {
                task.step += 1;
                None
            }
            Ok(at) => {
                task.step_state = StepState::Writing;
                Some(TaskProgress::ContinuesAt(at))
            }
            Err(FileError::NoSpace) => Some(task.fail(DiskError::NoSpace)),
            Err(FileError::NoSuchFile(_)) => Some(task.fail(DiskError::NoSuchFile)),
        }
    }
}

/// Executes a disk step other than fsync, and returns its completion time.
fn apply_file_change(disk: &mut Disk, step: &DiskStep, now: Nanos) -> Result<Nanos, FileError> {
    match step {
        DiskStep::WriteOver { file, content } => {
            disk.write_over(now, file, NodesConf::Saved(content.clone()))
        }
        DiskStep::Create { file } => Ok(disk.create(now, file)),
        DiskStep::Append { file, bytes } => disk.append(now, file, bytes),
        DiskStep::SaveBulk(_) => Ok(now),
        DiskStep::Truncate { file, length } => disk.truncate(now, file, *length),
        DiskStep::Rename { from, to } => disk.rename(now, from, to),
        DiskStep::Unlink { file } => match disk.unlink(now, file) {
            Err(FileError::NoSuchFile(_)) => Ok(now),
            done => done,
        },
        DiskStep::Fsync { .. } | DiskStep::FsyncDirectory => unreachable!("an fsync is no change"),
    }
}
