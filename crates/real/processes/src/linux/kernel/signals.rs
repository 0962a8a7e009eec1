//! Signal handlers, masks and the alarm timer. No real signal is involved: the library calls the handler.

use libc::{SIG_DFL, SIG_IGN, SIGKILL, SIGSTOP};
use rcsim_preload::channel::Delivery;
use rcsim_process_api::Exit;

use super::Kernel;
use super::arguments::{Out, Stored};
use super::call::{Blocker, Call, CallResult, SECOND_NS, Stop, fail, timeval_ns, word};
use super::machine::USER_ID;

const SIGNALS: usize = 64;
const SI_USER: i32 = 0;
const SI_TKILL: i32 = -6;
const IGNORED_BY_DEFAULT: [i32; 4] = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
const CRASHES: [i32; 5] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGFPE, libc::SIGILL, libc::SIGABRT];

/// The kernel's `sigaction`.
#[derive(Clone, Copy, Default)]
struct Action {
    handler: u64,
    flags: u64,
    restorer: u64,
    mask: u64,
}

#[derive(Clone, Copy)]
struct Alarm {
    due_ns: u64,
    interval_ns: u64,
}

#[derive(Clone)]
pub(super) struct ProcessSignals {
    /// The action for each signal, by signal number.
    actions: [Action; SIGNALS + 1],
    alarm: Option<Alarm>,
    has_crashed: bool,
}

/// `siginfo_t`.
#[derive(Clone, Copy, Default)]
pub(super) struct SignalInfo {
    pub(super) number: i32,
    pub(super) code: i32,
    pub(super) sender: i32,
    /// `si_value`, or `si_status`.
    pub(super) value: u64,
}

impl Stored for SignalInfo {
    fn to_bytes(&self) -> Vec<u8> {
        let head = [self.number, 0, self.code, 0, self.sender, USER_ID as i32].map(i32::to_ne_bytes);
        [head.as_flattened(), &self.value.to_ne_bytes()].concat()
    }
}

#[derive(Clone, Default)]
pub(super) struct ThreadSignals {
    mask: u64,
    /// The usual mask, while a call such as `sigsuspend` waits with another.
    saved_mask: Option<u64>,
    pending: Vec<SignalInfo>,
}

fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

impl Action {
    fn has_flag(&self, flag: i32) -> bool {
        self.flags & u64::from(flag as u32) != 0
    }

    fn ignores(&self, signal: i32) -> bool {
        self.handler == SIG_IGN as u64
            || self.handler == SIG_DFL as u64 && IGNORED_BY_DEFAULT.contains(&signal)
    }
}

impl Default for ProcessSignals {
    fn default() -> Self {
        Self { actions: [Action::default(); SIGNALS + 1], alarm: None, has_crashed: false }
    }
}

impl ProcessSignals {
    pub(super) fn inherit(&self) -> Self {
        Self { actions: self.actions, ..Self::default() }
    }

    /// After `execve`, ignored signals stay ignored, and the alarm stays set.
    pub(super) fn reset_handlers(&mut self) {
        for action in self.actions.iter_mut().filter(|action| action.handler != SIG_IGN as u64) {
            *action = Action::default();
        }
    }

    /// Whether children that have ended stay until the process waits for them.
    pub(super) fn waits_for_children(&self) -> bool {
        let action = self.actions[libc::SIGCHLD as usize];
        action.handler != SIG_IGN as u64 && !action.has_flag(libc::SA_NOCLDWAIT)
    }

    /// Whether the handler of a signal such as SIGSEGV has been called.
    pub(super) fn has_crashed(&self) -> bool {
        self.has_crashed
    }
}

impl ThreadSignals {
    pub(super) fn inherit(&self) -> Self {
        Self { mask: self.mask, ..Self::default() }
    }

    pub(super) fn mask(&self) -> u64 {
        self.mask
    }

    pub(super) fn set_mask(&mut self, mask: u64) {
        self.mask = mask & !bit(SIGKILL) & !bit(SIGSTOP);
    }

    pub(super) fn wait_with_mask(&mut self, mask: u64) {
        self.saved_mask.get_or_insert(self.mask);
        self.set_mask(mask);
    }

    pub(super) fn restore_mask(&mut self) {
        self.mask = self.saved_mask.take().unwrap_or(self.mask);
    }

    pub(super) fn has_deliverable(&self) -> bool {
        self.first_deliverable().is_some()
    }

    fn first_deliverable(&self) -> Option<usize> {
        self.pending.iter().position(|signal| self.mask & bit(signal.number) == 0)
    }
}

impl Kernel {
    pub(super) fn sigaction(&mut self, call: &Call<'_>) -> CallResult {
        let signal = call.int(0);
        let input = call.inputs[0];
        if !(1..=SIGNALS as i32).contains(&signal)
            || [SIGKILL, SIGSTOP].contains(&signal) && !input.is_empty()
        {
            return fail(libc::EINVAL);
        }
        let action = &mut self.process_mut().signals.actions[signal as usize];
        let old = *action;
        if !input.is_empty() {
            let [handler, flags, restorer, mask] = [0, 1, 2, 3].map(|index| word(input, index));
            *action = Action { handler, flags, restorer, mask };
        }
        self.stores.put_words(call.arguments[2], [old.handler, old.flags, old.restorer, old.mask]);
        Ok(0)
    }

    pub(super) fn sigprocmask(&mut self, call: &Call<'_>) -> CallResult {
        let signals = &mut self.threads.current_mut().signals;
        let old = signals.mask;
        let set = word(call.inputs[0], 0);
        signals.set_mask(match call.int(0) {
            _ if call.inputs[0].is_empty() => old,
            libc::SIG_BLOCK => old | set,
            libc::SIG_UNBLOCK => old & !set,
            libc::SIG_SETMASK => set,
            _ => return fail(libc::EINVAL),
        });
        self.stores.put_words(call.arguments[2], [old]);
        Ok(0)
    }

    pub(super) fn kill(&mut self, id: i32, signal: i32) -> CallResult {
        check_signal(signal)?;
        match self.processes.slot_of(id) {
            Some(slot) => self.signal_process(slot, signal, self.process().id),
            None if self.processes.children.is_zombie(id) => {}
            None => return fail(libc::ESRCH),
        }
        if self.threads.has_current_ended() { Err(Stop::Ended) } else { Ok(0) }
    }

    /// 0 stands for the group of the current process.
    pub(super) fn kill_group(&mut self, group: i32, signal: i32) -> CallResult {
        check_signal(signal)?;
        let sender = self.process().id;
        let group = if group == 0 { self.process().group } else { group };
        let slots =
            Vec::from_iter(self.processes.iter().filter(|(_, it)| it.group == group).map(|(slot, _)| slot));
        if slots.is_empty() {
            return fail(libc::ESRCH);
        }
        slots.into_iter().for_each(|slot| self.signal_process(slot, signal, sender));
        if self.threads.has_current_ended() { Err(Stop::Ended) } else { Ok(0) }
    }

    pub(super) fn kill_thread(&mut self, id: i32, signal: i32) -> CallResult {
        check_signal(signal)?;
        self.threads.find_mut(id).ok_or(Stop::Errno(libc::ESRCH))?;
        self.signal_thread(
            id,
            SignalInfo { number: signal, code: SI_TKILL, sender: self.process().id, value: 0 },
        );
        if self.threads.has_current_ended() { Err(Stop::Ended) } else { Ok(0) }
    }

    /// An instruction has raised a signal, which can be neither blocked nor ignored.
    pub(super) fn fault(&mut self, signal: i32) -> CallResult {
        if !(1..=SIGNALS as i32).contains(&signal) {
            return fail(libc::EINVAL);
        }
        let thread = self.threads.current();
        let has_handler = self.process().signals.actions[signal as usize].handler > SIG_IGN as u64;
        if !has_handler || thread.signals.mask & bit(signal) != 0 {
            self.end_process(thread.slot, Exit::Signal(signal));
            return Err(Stop::Ended);
        }
        self.threads
            .current_mut()
            .signals
            .pending
            .insert(0, SignalInfo { number: signal, code: 1, sender: 0, value: 0 });
        Ok(0)
    }

    pub(super) fn signal_from_outside(&mut self, signal: i32) {
        self.signal_process(0, signal, 1);
    }

    fn signal_process(&mut self, slot: usize, number: i32, sender: i32) {
        self.send_to_process(slot, SignalInfo { number, code: SI_USER, sender, value: 0 });
    }

    /// Sends a signal to the oldest thread of a process that does not block it.
    pub(super) fn send_to_process(&mut self, slot: usize, signal: SignalInfo) {
        let threads = self.threads.iter().filter(|thread| thread.slot == slot);
        let number = signal.number;
        if let Some(thread) = threads.min_by_key(|it| number != 0 && it.signals.mask & bit(number) != 0) {
            self.signal_thread(thread.id, signal);
        }
    }

    /// The signals for the current thread or its whole process, each after the ID of the thread that holds it.
    fn pending_signals(&self) -> impl Iterator<Item = (i32, SignalInfo)> {
        let current = self.threads.current();
        let threads = self.threads.iter().filter(|thread| thread.slot == current.slot);
        let all = threads.flat_map(|thread| thread.signals.pending.iter().map(|&signal| (thread.id, signal)));
        all.filter(|(id, signal)| *id == current.id || signal.code != SI_TKILL)
    }

    pub(super) fn sigpending(&mut self, set: Out<u64>) -> CallResult {
        let pending = self.pending_signals().fold(0, |all, (_, signal)| all | bit(signal.number));
        self.stores.write(set, pending & self.threads.current().signals.mask);
        Ok(0)
    }

    pub(super) fn sigtimedwait(
        &mut self,
        set: u64,
        info: Out<SignalInfo>,
        timeout_ns: Option<u64>,
    ) -> CallResult {
        let Some((id, signal)) = self.pending_signals().find(|(_, it)| set & bit(it.number) != 0) else {
            return self.block_for(Blocker::Poll, timeout_ns).and(fail(libc::EAGAIN));
        };
        if let Some(thread) = self.threads.find_mut(id) {
            thread.signals.pending.retain(|it| it.number != signal.number);
        }
        self.stores.write(info, signal);
        Ok(signal.number.into())
    }

    pub(super) fn signal_thread(&mut self, id: i32, signal: SignalInfo) {
        let can_be_awaited = self.is_user_program();
        let Some(thread) = self.threads.find_mut(id) else { return };
        if signal.number == 0 {
            return;
        }
        let slot = thread.slot;
        let signals = &mut thread.signals;
        let action = self.processes.get(slot).signals.actions[signal.number as usize];
        let is_kept = can_be_awaited && signals.mask & bit(signal.number) != 0;
        if action.ignores(signal.number) && !is_kept
            || signals.pending.iter().any(|it| it.number == signal.number)
        {
            return;
        }
        if action.handler == SIG_DFL as u64 && signals.mask & bit(signal.number) == 0 {
            self.end_process(slot, Exit::Signal(signal.number));
        } else {
            signals.pending.push(signal);
        }
    }

    /// Whether the handler of the current thread's next signal has SA_RESTART.
    pub(super) fn next_signal_restarts(&self) -> bool {
        let signals = &self.threads.current().signals;
        let action =
            |position: usize| self.process().signals.actions[signals.pending[position].number as usize];
        signals.first_deliverable().is_some_and(|position| action(position).has_flag(libc::SA_RESTART))
    }

    /// The signal that the current thread handles before it continues. The signal may instead end the process.
    pub(super) fn take_signal(&mut self) -> CallResult<Delivery> {
        let thread = self.threads.current_mut();
        let Some(position) = thread.signals.first_deliverable() else {
            thread.signals.restore_mask();
            return Ok(Delivery::default());
        };
        let SignalInfo { number, code, sender, value } = thread.signals.pending.remove(position);
        let slot = thread.slot;
        let mask = thread.signals.mask;
        let process = &mut self.processes.get_mut(slot).signals;
        let action = process.actions[number as usize];
        if action.ignores(number) {
            return self.take_signal();
        }
        if action.handler == SIG_DFL as u64 {
            self.end_process(slot, Exit::Signal(number));
            return Err(Stop::Ended);
        }
        process.has_crashed |= CRASHES.contains(&number);
        if action.has_flag(libc::SA_RESETHAND) {
            process.actions[number as usize] = Action::default();
        }
        let own_bit = if action.has_flag(libc::SA_NODEFER) { 0 } else { bit(number) };
        thread.signals.set_mask(mask | action.mask | own_bit);
        let mask = thread.signals.saved_mask.take().unwrap_or(mask);
        Ok(Delivery { handler: action.handler, number, code, sender, value, mask })
    }

    pub(super) fn setitimer(&mut self, call: &Call<'_>) -> CallResult {
        if call.int(0) != libc::ITIMER_REAL {
            return Err(Stop::unsimulated("setitimer (other than ITIMER_REAL)"));
        }
        let (interval, delay) = call.inputs[0].split_at_checked(16).unwrap_or_default();
        if [interval, delay].iter().any(|time| word(time, 1) >= 1_000_000) {
            return fail(libc::EINVAL);
        }
        self.store_alarm(call.arguments[2]);
        let now = self.now();
        let interval_ns = timeval_ns(interval).unwrap_or(0);
        let delay_ns = timeval_ns(delay).filter(|&ns| ns > 0);
        self.process_mut().signals.alarm =
            delay_ns.map(|ns| Alarm { due_ns: now.saturating_add(ns), interval_ns });
        Ok(0)
    }

    /// Writes the timer as an `itimerval`.
    pub(super) fn store_alarm(&mut self, address: u64) {
        let alarm = self.process().signals.alarm;
        let times = alarm.map_or([0; 2], |it| [it.interval_ns, it.due_ns.saturating_sub(self.now())]);
        let [interval, rest] = times.map(|ns| (ns / SECOND_NS, ns % SECOND_NS / 1000));
        self.stores.put_words(address, [interval.0, interval.1, rest.0, rest.1]);
    }

    /// Returns the seconds that the previous alarm had left.
    pub(super) fn alarm(&mut self, seconds: u32) -> i64 {
        let now = self.now();
        let new =
            (seconds > 0).then_some(Alarm { due_ns: now + u64::from(seconds) * SECOND_NS, interval_ns: 0 });
        let old = std::mem::replace(&mut self.process_mut().signals.alarm, new);
        old.map_or(0, |old| {
            (old.due_ns.saturating_sub(now).saturating_add(SECOND_NS / 2) / SECOND_NS).max(1) as i64
        })
    }

    pub(super) fn next_alarm(&self) -> Option<u64> {
        self.processes.iter().filter_map(|(_, process)| Some(process.signals.alarm?.due_ns)).min()
    }

    pub(super) fn fire_alarms(&mut self) {
        let now = self.now();
        let due = |kernel: &Self| {
            let mut alarms = kernel.processes.iter().filter_map(|(slot, it)| Some((slot, it.signals.alarm?)));
            alarms.find(|(_, alarm)| alarm.due_ns <= now)
        };
        while let Some((slot, Alarm { interval_ns, .. })) = due(self) {
            let next = Alarm { due_ns: now.saturating_add(interval_ns), interval_ns };
            self.processes.get_mut(slot).signals.alarm = (interval_ns > 0).then_some(next);
            self.signal_process(slot, libc::SIGALRM, 0);
        }
    }
}

fn check_signal(signal: i32) -> CallResult<()> {
    match signal {
        SIGSTOP | libc::SIGTSTP => Err(Stop::unsimulated("kill (with a signal that stops a process)")),
        _ if (0..=SIGNALS as i32).contains(&signal) => Ok(()),
        _ => fail(libc::EINVAL),
    }
}
