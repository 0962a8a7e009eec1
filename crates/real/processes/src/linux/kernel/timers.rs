//! The timers of `timer_create` and `timerfd_create`. The file of the latter is an event counter that only its timer raises.

use super::Kernel;
use super::arguments::{Out, Stored};
use super::call::{CallResult, SECOND_NS, Stop, fail, field, timespec_ns, word};
use super::descriptors::{Handle, Object, OpenFiles};
use super::pipes::EventCounter;
use super::signals::SignalInfo;

const SI_TIMER: i32 = -2;

#[derive(Clone, Default)]
pub(super) struct Timers {
    all: Vec<Timer>,
    next_id: i32,
}

#[derive(Clone)]
struct Timer {
    id: i32,
    target: Target,
    has_wall_clock: bool,
    is_absolute: bool,
    /// On the monotonic clock.
    due_ns: Option<u64>,
    interval_ns: u64,
}

#[derive(Clone, Copy)]
enum Target {
    File(Handle),
    Process(i32, Notification),
}

#[derive(Clone, Copy)]
pub(super) enum TimerName {
    Id(i32),
    Descriptor(i32),
}

/// `sigevent`.
#[derive(Clone, Copy)]
pub(super) struct Notification {
    value: u64,
    signal: i32,
    kind: i32,
    thread: i32,
}

/// `itimerspec`.
#[derive(Default)]
pub(super) struct Setting {
    interval_ns: u64,
    value_ns: u64,
}

impl Notification {
    pub(super) fn decode(input: &[u8]) -> Self {
        let [signal, kind, thread] = [8, 12, 16].map(|offset| i32::from_ne_bytes(field(input, offset)));
        Self {
            value: word(input, 0),
            signal: if input.is_empty() { libc::SIGALRM } else { signal },
            kind,
            thread,
        }
    }
}

impl Setting {
    /// `None` if a time is invalid.
    pub(super) fn decode(input: &[u8]) -> Option<Self> {
        let (interval, value) = input.split_at_checked(size_of::<libc::timespec>())?;
        let ns = |time| {
            let ns = timespec_ns(time)?;
            let is_valid = word(time, 0) as i64 >= 0 && word(time, 1) < SECOND_NS;
            if is_valid { Some(ns) } else { None }
        };
        Some(Self { interval_ns: ns(interval)?, value_ns: ns(value)? })
    }
}

impl Stored for Setting {
    fn to_bytes(&self) -> Vec<u8> {
        let words = [self.interval_ns, self.value_ns].map(|ns| [ns / SECOND_NS, ns % SECOND_NS]);
        words.into_iter().flatten().flat_map(u64::to_ne_bytes).collect()
    }
}

impl Timer {
    /// `None` if it has no file, or if that was closed.
    fn counter<'a>(&self, files: &'a mut OpenFiles) -> Option<&'a mut EventCounter> {
        let Target::File(handle) = self.target else { return None };
        match &mut files.get_mut(handle)?.object {
            Object::EventCounter(counter) if counter.timer() == Some(self.id) => Some(counter),
            _ => None,
        }
    }
}

impl Timers {
    pub(super) fn next_due_ns(&self) -> Option<u64> {
        self.all.iter().filter_map(|timer| timer.due_ns).min()
    }

    pub(super) fn remove_those_of(&mut self, process: i32) {
        self.all.retain(|timer| !matches!(timer.target, Target::Process(id, _) if id == process));
    }

    pub(super) fn follow_wall_clock(&mut self, step_ns: i64) {
        for timer in self.all.iter_mut().filter(|it| it.has_wall_clock && it.is_absolute) {
            timer.due_ns = timer.due_ns.map(|ns| ns.saturating_add_signed(-step_ns));
        }
    }

    fn add(&mut self, has_wall_clock: bool, target: Target) {
        let id = self.next_id;
        self.all.push(Timer { id, target, has_wall_clock, is_absolute: false, due_ns: None, interval_ns: 0 });
        self.next_id = id.wrapping_add(1) & i32::MAX;
    }
}

impl Kernel {
    pub(super) fn timer_create(
        &mut self,
        clock: i32,
        notification: Notification,
        id: Out<i32>,
    ) -> CallResult {
        let is_wall =
            is_wall_clock(clock).ok_or_else(|| Stop::unsimulated("timer_create (for processor time)"))?;
        if notification.kind != libc::SIGEV_NONE && !(1..=64).contains(&notification.signal) {
            return fail(libc::EINVAL);
        }
        self.stores.write(id, self.timers.next_id);
        self.timers.add(is_wall, Target::Process(self.process().id, notification));
        Ok(0)
    }

    pub(super) fn timerfd_create(&mut self, clock: i32, flags: i32) -> CallResult {
        let is_wall = is_wall_clock(clock).ok_or(Stop::Errno(libc::EINVAL))?;
        let descriptor =
            self.open_object(Object::EventCounter(EventCounter::of_timer(self.timers.next_id)), flags)?;
        self.timers.add(is_wall, Target::File(self.handle(descriptor as i32)?));
        Ok(descriptor)
    }

    pub(super) fn set_timer(
        &mut self,
        name: TimerName,
        flags: i32,
        new: Option<Setting>,
        old: Out<Setting>,
    ) -> CallResult {
        let Setting { interval_ns, value_ns } = new.ok_or(Stop::Errno(libc::EINVAL))?;
        self.get_timer(name, old)?;
        let now = self.now();
        let position = self.find_timer(name)?;
        let timer = &mut self.timers.all[position];
        (timer.is_absolute, timer.interval_ns) = (flags & libc::TIMER_ABSTIME != 0, interval_ns);
        timer.due_ns = (value_ns > 0).then_some(match (timer.is_absolute, timer.has_wall_clock) {
            (false, _) => now.saturating_add(value_ns),
            (true, false) => value_ns,
            (true, true) => now.saturating_add(value_ns).saturating_sub(self.clock.wall_ns as u64),
        });
        if let Some(counter) = timer.counter(&mut self.open_files) {
            *counter = EventCounter::of_timer(timer.id);
        }
        Ok(0)
    }

    pub(super) fn get_timer(&mut self, name: TimerName, setting: Out<Setting>) -> CallResult {
        let Timer { due_ns, interval_ns, .. } = self.timers.all[self.find_timer(name)?];
        let value_ns = due_ns.unwrap_or(0).saturating_sub(self.now());
        self.stores.write(setting, Setting { interval_ns, value_ns });
        Ok(0)
    }

    pub(super) fn delete_timer(&mut self, name: TimerName) -> CallResult {
        self.timers.all.remove(self.find_timer(name)?);
        Ok(0)
    }

    fn find_timer(&self, name: TimerName) -> CallResult<usize> {
        let mut timers = self.timers.all.iter();
        let position = match name {
            TimerName::Id(id) => timers.position(|it| {
                it.id == id && matches!(it.target, Target::Process(owner, _) if owner == self.process().id)
            }),
            TimerName::Descriptor(descriptor) => match &self.open_files[self.handle(descriptor)?].object {
                Object::EventCounter(counter) => timers.position(|it| Some(it.id) == counter.timer()),
                _ => None,
            },
        };
        position.ok_or(Stop::Errno(libc::EINVAL))
    }

    pub(super) fn fire_timers(&mut self) {
        let now = self.now();
        let files = &mut self.open_files;
        self.timers.all.retain(|it| matches!(it.target, Target::Process(..)) || it.counter(files).is_some());
        while let Some((due_ns, timer)) =
            self.timers.all.iter_mut().find_map(|it| Some((it.due_ns.filter(|&ns| ns <= now)?, it)))
        {
            let count = 1 + (now - due_ns).checked_div(timer.interval_ns).unwrap_or(0);
            timer.due_ns = (timer.interval_ns > 0).then(|| due_ns.saturating_add(count * timer.interval_ns));
            match timer.target {
                Target::File(handle) => {
                    timer.counter(&mut self.open_files).into_iter().for_each(|counter| counter.add(count));
                    self.open_files.note_event(handle);
                }
                Target::Process(id, Notification { value, signal, kind, thread }) => {
                    let signal = SignalInfo { number: signal, code: SI_TIMER, sender: timer.id, value };
                    match (kind, self.processes.slot_of(id)) {
                        (libc::SIGEV_NONE, _) | (_, None) => {}
                        (libc::SIGEV_THREAD_ID, _) => self.signal_thread(thread, signal),
                        (_, Some(slot)) => self.send_to_process(slot, signal),
                    }
                }
            }
        }
    }
}

/// `None` for a clock without timers.
fn is_wall_clock(clock: i32) -> Option<bool> {
    matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME)
        .then_some(clock == libc::CLOCK_REALTIME)
}
