//! The table of a user's program's calls for subprocesses, signals and timers, and the answer to calls in no table.

// The constants of `libc` have the names of the calls.
#![allow(non_upper_case_globals)]

use rcsim_preload::channel::request;
use rcsim_process_api::{BinaryError, Note, Output};

use super::Kernel;
use super::call::{Blocker, Call, CallResult, Stop, fail, timespec_ns, word};
use super::exec::Command;
use super::timers::{Notification, Setting, TimerName};
use crate::linux::processor::abi::*;

impl Kernel {
    pub(super) fn note(&mut self, note: Note) {
        if self.is_user_program() {
            self.outputs.push(Output::Note(note));
        }
    }

    pub(super) fn dispatch_noting_gaps(&mut self, call: &Call<'_>) -> CallResult {
        // The library has moved the mask to the last argument.
        let has_mask = matches!(call.number, SYS_rt_sigsuspend | SYS_ppoll | SYS_pselect6 | SYS_epoll_pwait)
            && call.arguments[5] != 0;
        if has_mask {
            self.threads.current_mut().signals.wait_with_mask(call.arguments[5]);
        }
        if let Some(name) = ignored_option(call) {
            self.note(Note::IgnoredOption(name.to_owned()));
        }
        if matches!(call.number, SYS_write | SYS_sendto) && self.is_remote(call.int(0)) {
            self.note_use_of_network();
        }
        let outcome = (self.own_file_call(call))
            .or_else(|| self.process_call(call))
            .or_else(|| self.timer_call(call))
            .unwrap_or_else(|| self.dispatch_for_user_program(call));
        if has_mask && matches!(outcome, Ok(_) | Err(Stop::Errno(_))) {
            self.threads.current_mut().signals.restore_mask();
        }
        match outcome {
            Err(Stop::Refused(BinaryError::UnsimulatedCall(name))) if call.number != request::REAL_CLOCK => {
                self.note(Note::UnknownCall(name));
                fail(ENOSYS)
            }
            outcome => outcome,
        }
    }

    fn process_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let [input, second_input] = call.inputs;
        Some(match call.number {
            request::START => self.start_image(call.arguments[0]),
            request::AWAIT_EXEC => self.await_exec(call.at(0)),
            request::WRITE_TO_PARENT => self.write_to_parent(call.at(0), call.at(1)),
            SYS_execve => self.execve(Command::decode(input, second_input, call.at(3))),
            SYS_waitid => self.waitid(call.at(0), call.at(1), call.at(2), call.at(3), call.at(4)),
            SYS_getsid => self.process_with_id(call.at(0)).map(|process| process.session.into()),
            SYS_setsid => self.create_session(),
            SYS_setuid | SYS_setgid => keep_user(&[call.at(0)]),
            SYS_setreuid | SYS_setregid => keep_user(&[call.at(0), call.at(1)]),
            SYS_setresuid | SYS_setresgid => keep_user(&[call.at(0), call.at(1), call.at(2)]),
            SYS_close_range if call.int(2) as u32 == CLOSE_RANGE_CLOEXEC => {
                self.close_range_on_exec(call.at(0), call.at(1))
            }
            SYS_fcntl if call.int(1) == F_GETPIPE_SZ => self.pipe_capacity(call.at(0)),
            // The policies for real time need privileges, and the others are hints.
            SYS_sched_setscheduler => match call.int(1) & !SCHED_RESET_ON_FORK {
                SCHED_OTHER | SCHED_BATCH | SCHED_IDLE => Ok(0),
                _ => fail(EPERM),
            },
            SYS_rt_sigsuspend => self.sleep(Blocker::Sleep, None),
            SYS_rt_sigpending => self.sigpending(call.at(0)),
            SYS_rt_sigtimedwait => self.sigtimedwait(word(input, 0), call.at(1), timespec_ns(second_input)),
            _ => return None,
        })
    }

    pub(super) fn timer_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let input = call.inputs[0];
        let id = TimerName::Id(call.at(0));
        let file = TimerName::Descriptor(call.at(0));
        Some(match call.number {
            SYS_timer_create => self.timer_create(call.at(0), Notification::decode(input), call.at(2)),
            SYS_timerfd_create => self.timerfd_create(call.at(0), call.at(1)),
            SYS_timer_settime => self.set_timer(id, call.at(1), Setting::decode(input), call.at(3)),
            SYS_timerfd_settime => self.set_timer(file, call.at(1), Setting::decode(input), call.at(3)),
            SYS_timer_gettime => self.get_timer(id, call.at(1)),
            SYS_timerfd_gettime => self.get_timer(file, call.at(1)),
            SYS_timer_delete => self.delete_timer(id),
            // Computing takes no time, so these never expire.
            SYS_setitimer if matches!(call.int(0), ITIMER_PROF | ITIMER_VIRTUAL) => {
                self.stores.write(call.at(2), Setting::default());
                Ok(0)
            }
            _ => return None,
        })
    }
}

/// A process without privileges can only set the IDs that it has; -1 keeps one.
fn keep_user(ids: &[i32]) -> CallResult {
    if ids.iter().all(|&id| id == -1 || i64::from(id) == super::machine::USER_ID) {
        Ok(0)
    } else {
        fail(EPERM)
    }
}

/// What a call asks for that succeeds here, and would change the program's course on Linux.
fn ignored_option(call: &Call<'_>) -> Option<&'static str> {
    let input = call.inputs[0];
    let limit = |resource: i32| match resource as u32 {
        _ if input.is_empty() || word(input, 0) == RLIM_INFINITY => None,
        RLIMIT_AS | RLIMIT_DATA => Some("a limit on memory (setrlimit)"),
        RLIMIT_CPU => Some("a limit on processor time (setrlimit)"),
        RLIMIT_FSIZE => Some("a limit on the size of files (setrlimit)"),
        RLIMIT_NPROC => Some("a limit on processes (setrlimit)"),
        _ => None,
    };
    match call.number {
        SYS_chown => Some("chown"),
        SYS_setrlimit => limit(call.int(0)),
        SYS_prlimit64 => limit(call.int(1)),
        SYS_prctl if call.int(0) == PR_SET_PDEATHSIG && call.int(1) != 0 => Some("PR_SET_PDEATHSIG"),
        SYS_setitimer if call.int(0) != ITIMER_REAL && word(input, 2) | word(input, 3) != 0 => {
            Some("a timer of processor time (setitimer)")
        }
        SYS_timerfd_settime if call.int(1) & TFD_TIMER_CANCEL_ON_SET != 0 => Some("TFD_TIMER_CANCEL_ON_SET"),
        _ => None,
    }
}
