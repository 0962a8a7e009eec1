//! Disk requests of processes, executed step by step (LP-4, NC-4, AO-6).
//!
//! The steps of a request run in order until one fails. When a process waits for a request, its further effects and
//! inputs wait too. Requests of threads and child processes run in the background and end with the process. The
//! kernel completes what it has begun: an fsync takes effect even if the process dies, unless the host loses power.

use std::collections::VecDeque;

use rcsim_devices::{FileError, FsyncAnswer, FsyncOp, FsyncOutcome};
use rcsim_engine::{Nanos, Schedule};
use rcsim_node::{DiskAnswer, DiskFailure, DiskRequest, DiskStep, DiskWaiter, Effect, Input, Work};

use rcsim_observe::{Event, Place};

use crate::host::{DiskTrap, DiskWait, Hold};
use crate::world::World;
use crate::world_event::WorldEvent;

/// A disk request in progress.
#[derive(Clone, Debug)]
pub(crate) struct DiskTask {
    request: DiskRequest,
    /// Index of the current step, and what it waits for.
    step: usize,
    waits: StepWait,
    /// When the last fsync began.
    fsync_since: Nanos,
}

/// What the current step waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StepWait {
    /// It has not begun.
    No,
    /// The write is done, but its time has not passed yet.
    Write,
    /// The disk stalls writes, so the step has not begun.
    StalledWrite,
    /// An fsync is in progress.
    Fsync(FsyncOp),
}

/// The state of a request after `advance`.
enum TaskProgress {
    Done(DiskAnswer),
    At(Nanos),
    Stalled,
    /// The process died.
    Gone,
}

impl DiskTask {
    fn new(request: DiskRequest) -> DiskTask {
        DiskTask { request, step: 0, waits: StepWait::No, fsync_since: Nanos::ZERO }
    }

    fn failed(&self, error: rcsim_node::DiskError) -> TaskProgress {
        let failure = DiskFailure { step: self.step, error };
        TaskProgress::Done(DiskAnswer { job: self.request.job, result: Err(failure) })
    }
}

impl World {
    /// Starts a disk request. Returns `false` if the process now waits for it; the caller then passes the remaining
    /// effects to `World::defer_effects`.
    pub(crate) fn start_disk_work(
        &mut self,
        place: usize,
        request: DiskRequest,
        schedule: &mut Schedule<WorldEvent>,
    ) -> bool {
        let wait = request.wait;
        let task = DiskTask::new(request);
        if wait == DiskWaiter::Process {
            return self.run_process_task(place, task, VecDeque::new(), schedule);
        }
        let process = self.process_of(place);
        process.next_task += 1;
        let number = process.next_task;
        process.tasks.insert(number, task);
        self.disk_task_due(place, number, schedule);
        self.hosts[place].process.is_some()
    }

    /// Kills the child of a process; what it has written stays on the disk.
    pub(crate) fn kill_child(&mut self, place: usize) {
        self.process_of(place).tasks.retain(|_, task| !matches!(task.request.wait, DiskWaiter::Child { .. }));
    }

    /// Advances the request that a process waits for; `rest` are the effects to apply afterwards. Returns whether the
    /// process can continue.
    fn run_process_task(
        &mut self,
        place: usize,
        mut task: DiskTask,
        rest: VecDeque<Effect>,
        schedule: &mut Schedule<WorldEvent>,
    ) -> bool {
        match self.advance(place, &mut task, schedule) {
            TaskProgress::Done(answer) => {
                self.deliver_disk_answer(place, answer, schedule);
                if self.hosts[place].process.is_none() {
                    return false;
                }
                if !matches!(self.process_of(place).hold, Hold::None | Hold::Turn) {
                    self.defer_effects(place, rest);
                    return false;
                }
                self.apply(place, rest.into_iter(), schedule);
                true
            }
            TaskProgress::At(at) => {
                self.hold(place, Hold::Disk(Box::new(DiskWait { task, rest })), schedule.now());
                self.ready_after(place, at - schedule.now(), schedule);
                false
            }
            TaskProgress::Stalled => {
                self.hold(place, Hold::Disk(Box::new(DiskWait { task, rest })), schedule.now());
                false
            }
            TaskProgress::Gone => false,
        }
    }

    /// Keeps the effects that must wait for the disk's answer.
    pub(crate) fn defer_effects(&mut self, place: usize, later: VecDeque<Effect>) {
        let Some(process) = self.hosts[place].process.as_mut() else { return };
        match &mut process.hold {
            Hold::Disk(wait) => wait.rest.extend(later),
            Hold::Blocked(rest) => rest.extend(later),
            Hold::Exchange(wait) => wait.rest.extend(later),
            Hold::None | Hold::Turn => {}
        }
    }

    /// Continues the request that a process waits for.
    pub(crate) fn end_disk_wait(
        &mut self,
        place: usize,
        wait: DiskWait,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        self.run_process_task(place, wait.task, wait.rest, schedule);
    }

    /// Continues a request of a background thread or child process.
    pub(crate) fn disk_task_due(&mut self, place: usize, number: u32, schedule: &mut Schedule<WorldEvent>) {
        if self.hosts[place].paused {
            return self.process_of(place).due_tasks.push(number);
        }
        let Some(mut task) = self.process_of(place).tasks.remove(&number) else { return };
        let incarnation = self.hosts[place].incarnation;
        match self.advance(place, &mut task, schedule) {
            TaskProgress::Done(answer) => return self.deliver_disk_answer(place, answer, schedule),
            TaskProgress::At(at) => {
                schedule.at(at, WorldEvent::Disk { place: place as u32, incarnation, task: number })
            }
            TaskProgress::Stalled => {}
            TaskProgress::Gone => return,
        }
        self.process_of(place).tasks.insert(number, task);
    }

    /// Continues the background requests of a process that was resumed.
    pub(crate) fn wake_disk_tasks(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        for number in std::mem::take(&mut self.process_of(place).due_tasks) {
            self.disk_task_due(place, number, schedule);
        }
    }

    /// Passes the disk's answer to the process.
    fn deliver_disk_answer(&mut self, place: usize, answer: DiskAnswer, schedule: &mut Schedule<WorldEvent>) {
        self.handle_input(place, Input::Disk(answer), schedule);
    }

    /// Executes steps until one takes time or fails, or until all are complete.
    fn advance(
        &mut self,
        place: usize,
        task: &mut DiskTask,
        schedule: &mut Schedule<WorldEvent>,
    ) -> TaskProgress {
        let now = schedule.now();
        loop {
            match std::mem::replace(&mut task.waits, StepWait::No) {
                StepWait::No | StepWait::StalledWrite => {
                    if task.step < task.request.steps.len() && self.trigger_disk_trap(place, schedule) {
                        return TaskProgress::Gone;
                    }
                    if let Some(progress) = self.begin_step(place, task, now) {
                        return progress;
                    }
                }
                StepWait::Write => task.step += 1,
                StepWait::Fsync(op) => {
                    self.note_fsync(
                        place,
                        &task.request.steps[task.step],
                        task.request.wait,
                        task.fsync_since,
                        now,
                    );
                    match self.hosts[place].disk.complete(op) {
                        FsyncOutcome::Done | FsyncOutcome::Gone => task.step += 1,
                        FsyncOutcome::Failed => return task.failed(rcsim_node::DiskError::Io),
                    }
                }
            }
        }
    }

    /// The number of disk operations that processes on this host began so far.
    pub fn disk_operations(&self, place: Place) -> u64 {
        self.hosts[place.index()].disk_operations
    }

    /// Lets the process die, or its host lose power, immediately before one of its disk operations.
    pub fn set_disk_trap(&mut self, place: Place, trap: DiskTrap) {
        self.hosts[place.index()].trap = Some(trap);
    }

    /// Counts a disk operation. Returns `true` if the trap triggers: the process died before the operation.
    fn trigger_disk_trap(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) -> bool {
        let host = &mut self.hosts[place];
        host.disk_operations += 1;
        let Some(trap) = host.trap.take_if(|trap| trap.operation == host.disk_operations) else {
            return false;
        };
        if !trap.power {
            self.end_process(place, schedule);
        } else {
            self.remove_process(place);
            let host = &mut self.hosts[place];
            host.lose_power(schedule.now());
            self.network.power_off(self.hosts[place].ix, schedule);
        }
        let event = if trap.power { Event::PoweredOff } else { Event::Crashed };
        self.record(Some(Place(place as u32)), event, schedule);
        true
    }

    /// Begins the next step. Returns `None` if it took no time.
    fn begin_step(&mut self, place: usize, task: &mut DiskTask, now: Nanos) -> Option<TaskProgress> {
        let Some(step) = task.request.steps.get(task.step) else {
            return Some(TaskProgress::Done(DiskAnswer { job: task.request.job, result: Ok(()) }));
        };
        let disk = &mut self.hosts[place].disk;
        task.fsync_since = now;
        let fsync = match step {
            DiskStep::Fsync { file } => Some(disk.fsync(now, file)),
            DiskStep::FsyncDirectory => Some(Ok(disk.fsync_directory(now))),
            _ => None,
        };
        let done = match fsync {
            Some(Ok(FsyncAnswer::At(op, at))) => {
                task.waits = StepWait::Fsync(op);
                return Some(TaskProgress::At(at));
            }
            Some(Ok(FsyncAnswer::Stalled(op))) => {
                task.waits = StepWait::Fsync(op);
                return Some(TaskProgress::Stalled);
            }
            Some(Err(error)) => Err(error),
            None if disk.write_stalls() => {
                task.waits = StepWait::StalledWrite;
                return Some(TaskProgress::Stalled);
            }
            None => change(disk, step, now),
        };
        let done = match (step, task.request.wait) {
            (DiskStep::Append { bytes, .. }, DiskWaiter::Child { keys }) => {
                let work = Work { bytes: bytes.len() as u64, keys };
                done.map(|at| at + self.making_time(place, work))
            }
            _ => done,
        };
        match done {
            Ok(at) if at <= now => {
                task.step += 1;
                None
            }
            Ok(at) => {
                task.waits = StepWait::Write;
                Some(TaskProgress::At(at))
            }
            Err(FileError::NoSpace) => Some(task.failed(rcsim_node::DiskError::NoSpace)),
            Err(FileError::NoSuchFile(_)) => Some(task.failed(rcsim_node::DiskError::NoSuchFile)),
        }
    }

    /// The disk stall is over: continues all requests whose fsync is complete.
    pub(crate) fn resume_after_stall(
        &mut self,
        place: usize,
        answers: &[(FsyncOp, Nanos)],
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let now = schedule.now();
        let due = |task: &DiskTask| match task.waits {
            StepWait::Fsync(op) => answers.iter().find(|(other, _)| *other == op).map(|(_, at)| *at),
            StepWait::StalledWrite => Some(now),
            StepWait::No | StepWait::Write => None,
        };
        let incarnation = self.hosts[place].incarnation;
        let Some(process) = &self.hosts[place].process else { return };
        for (number, at) in process.tasks.iter().filter_map(|(number, task)| Some((*number, due(task)?))) {
            schedule.at(at, WorldEvent::Disk { place: place as u32, incarnation, task: number });
        }
        if let Hold::Disk(wait) = &process.hold
            && let Some(at) = due(&wait.task)
        {
            self.ready_after(place, at - now, schedule);
        }
    }
}

/// Executes a step other than fsync; returns when it is complete.
fn change(disk: &mut rcsim_devices::Disk, step: &DiskStep, now: Nanos) -> Result<Nanos, FileError> {
    match step {
        DiskStep::WriteOver { file, content } => {
            let length = disk.read(file).map_or(0, <[u8]>::len).max(content.len());
            let mut padded = content.to_vec();
            padded.resize(length, b'\n');
            disk.write_at(now, file, 0, &padded)
        }
        DiskStep::Create { file } => Ok(disk.create(now, file)),
        DiskStep::Append { file, bytes } => disk.append(now, file, bytes),
        DiskStep::Truncate { file, length } => disk.truncate(now, file, *length),
        DiskStep::Rename { from, to } => disk.rename(now, from, to),
        DiskStep::Unlink { file } => match disk.unlink(now, file) {
            Err(FileError::NoSuchFile(_)) => Ok(now),
            done => done,
        },
        DiskStep::Fsync { .. } | DiskStep::FsyncDirectory => unreachable!("an fsync is no change"),
    }
}
