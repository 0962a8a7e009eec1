//! Describes what a process that hangs is waiting for.

use rcsim_process_api::{Awaited, Task};

use super::Kernel;
use super::call::{Blocker, field};
use super::descriptors::{Handle, Object};
use super::polling::members;
use super::scheduler::Thread;
use crate::linux::processor::abi;

impl Kernel {
    pub(in crate::linux) fn awaited(&self) -> Awaited {
        let mut awaited = Awaited { spins_on: self.spins_on(), ..Awaited::default() };
        for thread in self.threads.iter() {
            let Some((blocker, until)) = thread.blocker() else { continue };
            awaited.has_timer |= until.is_some();
            awaited.has_lock |= thread.task() == Task::MainThread && matches!(blocker, Blocker::Futex(..));
            let files = self.awaited_files(thread);
            awaited.sockets.extend(files.into_iter().filter_map(|handle| self.remote_connection(handle)));
        }
        awaited.sockets.sort_unstable();
        awaited.sockets.dedup();
        awaited
    }

    fn awaited_files(&self, thread: &Thread) -> Vec<Handle> {
        let Some(call) = thread.blocked_call() else { return Vec::new() };
        let handle = |descriptor: i32| {
            *self.processes.get(thread.slot).descriptors.as_slice().get(descriptor as usize)?
        };
        let first = handle(call.int(0));
        let input = call.inputs[0];
        match (call.number, first.map(|handle| &self.open_files[handle].object)) {
            (
                libc::SYS_read | libc::SYS_recvfrom | libc::SYS_write | libc::SYS_sendto | libc::SYS_connect,
                _,
            ) => Vec::from_iter(first),
            (abi::SYS_poll | libc::SYS_ppoll, _) => input
                .chunks(size_of::<libc::pollfd>())
                .filter_map(|entry| handle(i32::from_ne_bytes(field(entry, 0))))
                .collect(),
            (abi::SYS_select | libc::SYS_pselect6, _) => {
                let (reading, writing) = input.split_at(input.len() / 2);
                members(reading)
                    .chain(members(writing))
                    .filter_map(|descriptor| handle(descriptor as i32))
                    .collect()
            }
            (abi::SYS_epoll_wait | libc::SYS_epoll_pwait, Some(Object::Poller(poller))) => {
                poller.watched().map(|(_, handle)| handle).collect()
            }
            _ => Vec::new(),
        }
    }
}
