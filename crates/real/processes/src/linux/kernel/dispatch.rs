//! The table of system calls. A call that is missing here ends a server's run with its name.

// The constants of `libc` have the names of the calls.
#![allow(non_upper_case_globals)]

use rcsim_preload::channel::{LARGEST_TRANSFER, Order, request};
use rcsim_process_api::{BinaryError, LoopStep};

use super::Kernel;
use super::call::{Blocker, Call, CallResult, Stop, fail, timespec_ns, timeval_ns};
use super::descriptors::{Object, OpenFile};
use super::polling::{Poller, milliseconds};
use crate::linux::processor::abi::*;

/// The time that `sched_yield` lets pass, so that other threads run.
const YIELD_NS: u64 = 10_000;

impl Kernel {
    pub(super) fn dispatch(&mut self, call: &Call<'_>) -> CallResult {
        let execute = if self.is_user_program() { Self::dispatch_noting_gaps } else { Self::dispatch_common };
        if self.call_trace.is_some() { self.trace(call, execute) } else { execute(self, call) }
    }

    pub(super) fn dispatch_common(&mut self, call: &Call<'_>) -> CallResult {
        self.descriptor_call(call)
            .or_else(|| self.task_call(call))
            .or_else(|| self.socket_call(call))
            .or_else(|| self.file_call(call))
            .or_else(|| self.timer_call(call))
            .or_else(|| self.machine.answer(call, &mut self.stores))
            .unwrap_or_else(|| Err(refuse(call.number)))
    }

    /// Executes a call of a query. A call that could change the run, such as the start of a crash report, ends the
    /// query instead.
    pub(in crate::linux) fn execute_for_query(&mut self, call: &Call<'_>) -> i64 {
        self.threads.enter_query();
        let outcome = match call.number {
            SYS_getpid | SYS_gettid | SYS_clock_gettime | SYS_getpeername | SYS_getsockname => {
                Some(self.dispatch(call))
            }
            // A query that ended here would keep the lock of the stream, and no other thread could log again.
            SYS_write if is_ordinary_log_line(call) => Some(Ok(call.inputs[0].len() as i64)),
            // The allocator may wake its thread, and would later wait for a wake-up that was lost.
            SYS_futex if call.int(1) & !FUTEX_PRIVATE_FLAG == FUTEX_WAKE => Some(self.dispatch(call)),
            _ => self.machine.answer(call, &mut self.stores),
        };
        self.threads.leave_current();
        match outcome {
            Some(Ok(result)) => result,
            Some(Err(Stop::Errno(errno))) => (-errno).into(),
            _ => Order::ABANDON,
        }
    }

    fn descriptor_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let [first, second, third, fourth, ..] = call.arguments;
        let [input, second_input] = call.inputs;
        let descriptor = call.int(0);
        Some(match call.number {
            SYS_read => self.read(descriptor, second, third),
            SYS_write => self.write(descriptor, input, 0),
            SYS_recvfrom if fourth == 0 => self.read(descriptor, second, third),
            SYS_sendto if call.int(3) & !MSG_NOSIGNAL == 0 => self.write(descriptor, input, call.int(3)),
            SYS_close => self.close(descriptor),
            SYS_dup => self.duplicate(descriptor, 0, 0),
            SYS_dup2 => self.duplicate_to(descriptor, call.int(1), 0),
            SYS_dup3 if descriptor == call.int(1) => fail(EINVAL),
            SYS_dup3 => self.duplicate_to(descriptor, call.int(1), call.int(2)),
            SYS_fcntl => self.fcntl(call),
            SYS_ioctl => self.ioctl(call),
            SYS_pipe => self.create_pipe(first, 0),
            SYS_pipe2 => self.create_pipe(first, call.int(1)),
            SYS_eventfd2 => self.create_event_counter(first as u32, call.int(1)),
            SYS_epoll_create if call.int(0) <= 0 => fail(EINVAL),
            SYS_epoll_create => self.open_object(Object::Poller(Poller::default()), 0),
            SYS_epoll_create1 if call.int(0) & !EPOLL_CLOEXEC != 0 => fail(EINVAL),
            SYS_epoll_create1 => self.open_object(Object::Poller(Poller::default()), call.int(0)),
            SYS_epoll_ctl => self.epoll_ctl(call),
            SYS_epoll_wait => self.epoll_wait(call),
            SYS_epoll_pwait if call.arguments[4] == 0 => self.epoll_wait(call),
            SYS_poll => self.poll(first, input, milliseconds(call.int(2))),
            SYS_ppoll if fourth == 0 => self.poll(first, input, timespec_ns(second_input)),
            SYS_select => self.select(call, timeval_ns(second_input)),
            SYS_pselect6 => self.select(call, timespec_ns(second_input)),
            _ => return None,
        })
    }

    fn task_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let [first, second, ..] = call.arguments;
        Some(match call.number {
            request::START => Ok(0),
            request::MEMORY_READ => {
                self.report(LoopStep::MemoryRead);
                Ok(0)
            }
            request::POLLS if self.is_inner_poller(call.int(0)) => Ok(0),
            request::POLLS => {
                self.event_loop.note_descriptor(call.int(0));
                self.report(LoopStep::Polls);
                Ok(0)
            }
            request::COMPUTE => self.sleep(Blocker::Work, Some(first)),
            request::PREPARE_FORK => self.prepare_fork(first),
            request::FAULT => self.fault(call.int(0)),
            request::HANDLER_RETURNED => {
                self.threads.current_mut().signals.set_mask(first);
                Ok(0)
            }
            SYS_futex => self.futex(call),
            SYS_nanosleep => self.nanosleep(call.inputs[0], 0),
            SYS_clock_nanosleep => self.clock_nanosleep(call),
            SYS_sched_yield => self.sleep(Blocker::Work, Some(YIELD_NS)),
            SYS_pause => self.sleep(Blocker::Sleep, None),
            SYS_clock_gettime => self.clock_gettime(call.int(0), second),
            SYS_gettimeofday => self.gettimeofday(first, second),
            SYS_time => self.time(first),
            SYS_getrandom => self.machine.random_bytes(first, second, &mut self.stores),
            SYS_getpid => Ok(self.process().id.into()),
            SYS_getppid => Ok(self.process().parent_id.into()),
            SYS_gettid => Ok(self.threads.current().id.into()),
            SYS_clone => self.clone_task(call),
            SYS_exit => self.exit_thread(call.int(0)),
            SYS_exit_group => self.exit_process(call.int(0)),
            SYS_wait4 => self.wait4(call.at(0), call.at(1), call.at(2), call.at(3)),
            SYS_getrlimit => self.exchange_limits(call.int(0), &[], second),
            SYS_setrlimit => self.exchange_limits(call.int(0), call.inputs[0], 0),
            SYS_prlimit64 => self.exchange_limits(call.int(1), call.inputs[0], call.arguments[3]),
            SYS_umask => Ok(std::mem::replace(&mut self.process_mut().umask, first as u32 & 0o777).into()),
            SYS_prctl => self.prctl(call),
            SYS_rt_sigaction => self.sigaction(call),
            SYS_rt_sigprocmask => self.sigprocmask(call),
            SYS_kill => self.kill(call.int(0), call.int(1)),
            SYS_tgkill => self.kill_thread(call.int(1), call.int(2)),
            SYS_setitimer => self.setitimer(call),
            _ => return None,
        })
    }

    fn socket_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        Some(match call.number {
            request::RESOLVE => self.resolve(call),
            SYS_socket => self.create_socket(call),
            SYS_bind => self.bind(call),
            SYS_listen => self.listen(call),
            SYS_accept => self.accept(call, 0),
            SYS_accept4 => self.accept(call, call.int(3)),
            SYS_connect => self.connect(call),
            SYS_shutdown => self.shutdown(call),
            SYS_getsockname => self.getsockname(call),
            SYS_getpeername => self.getpeername(call),
            SYS_setsockopt => self.setsockopt(call),
            SYS_getsockopt => self.getsockopt(call),
            _ => return None,
        })
    }

    fn file_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let [first, second, third, fourth, ..] = call.arguments;
        let [input, _] = call.inputs;
        let descriptor = call.int(0);
        Some(match call.number {
            SYS_open => self.open(AT_FDCWD, input, call.int(1), third as u32),
            SYS_openat => self.open(descriptor, input, call.int(2), fourth as u32),
            SYS_pread64 => {
                self.positioned_file(descriptor, fourth, OpenFile::is_readable).and_then(|handle| {
                    self.read_file(handle, second, LARGEST_TRANSFER.min(third as usize), Some(fourth))
                })
            }
            SYS_pwrite64 => self
                .positioned_file(descriptor, fourth, OpenFile::is_writable)
                .and_then(|handle| self.write_file(handle, input, Some(fourth))),
            SYS_lseek => self.seek(call),
            SYS_fsync | SYS_fdatasync => self.sync_file(descriptor),
            SYS_ftruncate => self.truncate_file(descriptor, second),
            SYS_flock => self.flock(call),
            SYS_fadvise64 | SYS_sync_file_range => self.handle(descriptor).map(|_| 0),
            SYS_chmod => self.chmod(input, second as u32),
            SYS_fchmodat if descriptor == AT_FDCWD => self.chmod(input, third as u32),
            SYS_fchmod => self.fchmod(descriptor, second as u32),
            SYS_truncate => self.truncate_path(input, second),
            SYS_fstat => self.fstat(descriptor, second),
            SYS_newfstatat if input.is_empty() && call.int(3) & AT_EMPTY_PATH != 0 => {
                self.fstat(descriptor, third)
            }
            SYS_newfstatat => self.stat(descriptor, input, third),
            SYS_stat | SYS_lstat => self.stat(AT_FDCWD, input, second),
            // A server checks its own file in this way before it restarts itself, and would report that the file is missing.
            SYS_access if call.int(1) == X_OK => Err(refuse(SYS_execve)),
            SYS_faccessat if call.int(2) == X_OK => Err(refuse(SYS_execve)),
            SYS_access => self.stat(AT_FDCWD, input, 0),
            SYS_faccessat => self.stat(descriptor, input, 0),
            SYS_rename => self.rename([AT_FDCWD; 2], call.inputs),
            SYS_renameat => self.rename([descriptor, call.int(2)], call.inputs),
            SYS_unlink => self.remove(AT_FDCWD, input, 0),
            SYS_unlinkat => self.remove(descriptor, input, call.int(2)),
            SYS_mkdir => self.make_directory(AT_FDCWD, input, second as u32),
            SYS_mkdirat => self.make_directory(descriptor, input, third as u32),
            SYS_rmdir => self.remove(AT_FDCWD, input, AT_REMOVEDIR),
            SYS_getdents64 => self.read_directory(call),
            SYS_chdir => self.change_directory(input),
            SYS_getcwd => self.getcwd(first, second),
            _ => return None,
        })
    }
}

fn is_ordinary_log_line(call: &Call<'_>) -> bool {
    [STDOUT_FILENO, STDERR_FILENO].contains(&call.int(0))
        && !String::from_utf8_lossy(call.inputs[0]).contains("BUG REPORT START")
}

fn refuse(number: i64) -> Stop {
    Stop::unsimulated(match syscalls::Sysno::new(number as usize) {
        _ if number == request::REAL_CLOCK => "of the vDSO".to_owned(),
        _ if number == SYS_execve => {
            let text = "the server called execve, as DEBUG RESTART does, which is not simulated; restart the node with \
                        a fault instead";
            return Stop::Refused(BinaryError::Unsupported(text.to_owned()));
        }
        Some(call) => call.name().to_owned(),
        None => format!("number {number}"),
    })
}
