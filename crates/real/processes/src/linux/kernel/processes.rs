//! Creating and ending threads and processes.

use rcsim_preload::channel::query::SNAPSHOT_SLOT;
use rcsim_process_api::{DATA_DIRECTORY, Exit, Output};

use super::Kernel;
use super::call::{Call, CallResult, Stop, fail, word};
use super::children::{Children, Zombie};
use super::descriptors::Descriptors;
use super::exec::{Image, Load};
use super::machine::{MEMORY, resource_limit};
use super::signals::ProcessSignals;

/// The number of resources that have a limit.
const RESOURCES: usize = 16;
/// The signals with which a program ends its children on purpose.
const STOP_SIGNALS: [i32; 6] =
    [libc::SIGPIPE, libc::SIGHUP, libc::SIGINT, libc::SIGQUIT, libc::SIGKILL, libc::SIGTERM];

#[derive(Clone)]
pub(super) struct Process {
    pub(super) id: i32,
    pub(super) parent_id: i32,
    pub(super) group: i32,
    pub(super) descriptors: Descriptors,
    pub(super) directory: String,
    pub(super) signals: ProcessSignals,
    pub(super) umask: u32,
    pub(super) session: i32,
    pub(super) image: Image,
    /// Set from `execve` until the next turn.
    pub(super) load: Option<Box<Load>>,
    /// Whether the process is a child of `vfork` that has not called `execve`.
    pub(super) suspends_parent: bool,
    /// Whether the process is a further process of its parent's program, and that is no shell.
    pub(super) is_worker: bool,
    pub(super) has_used_network: bool,
    /// The soft and the hard limit of each resource. Only that on descriptors has an effect.
    limits: [[u64; 2]; RESOURCES],
}

impl Process {
    /// Whether a child's end deserves a warning. Tools such as `grep` answer with their status.
    fn is_failure(&self, exit: Exit) -> bool {
        match exit {
            Exit::Status(status) => status != 0 && (self.is_worker || self.has_used_network),
            Exit::Signal(signal) => !STOP_SIGNALS.contains(&signal),
            Exit::Spinning | Exit::Deadlocked => false,
        }
    }

    pub(super) fn descriptor_limit(&self) -> u64 {
        self.limits[libc::RLIMIT_NOFILE as usize][0]
    }
}

#[derive(Clone)]
pub(super) struct ProcessTable {
    server_id: i32,
    /// The live processes, by slot.
    live: Vec<Option<Process>>,
    pub(super) children: Children,
    /// Slots whose real process must be killed.
    ended_slots: Vec<usize>,
}

impl ProcessTable {
    pub(super) fn new(server_id: i32, descriptors: Descriptors) -> Self {
        let directory = DATA_DIRECTORY.to_owned();
        let signals = ProcessSignals::default();
        let limits = std::array::from_fn(|resource| [resource_limit(resource as u32); 2]);
        let server = Process {
            id: server_id,
            parent_id: 1,
            group: server_id,
            descriptors,
            directory,
            signals,
            umask: 0o022,
            session: server_id,
            image: Image::default(),
            load: None,
            suspends_parent: false,
            is_worker: false,
            has_used_network: false,
            limits,
        };
        Self { server_id, live: vec![Some(server)], children: Children::default(), ended_slots: Vec::new() }
    }

    pub(super) fn server_id(&self) -> i32 {
        self.server_id
    }

    pub(super) fn server(&self) -> Option<&Process> {
        self.live[0].as_ref()
    }

    pub(super) fn is_server_alive(&self) -> bool {
        self.server().is_some()
    }

    pub(super) fn get(&self, slot: usize) -> &Process {
        self.live[slot].as_ref().expect("the slot of a thread has a process")
    }

    pub(super) fn get_mut(&mut self, slot: usize) -> &mut Process {
        self.live[slot].as_mut().expect("the slot of a thread has a process")
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, &Process)> {
        self.live.iter().enumerate().filter_map(|(slot, process)| Some((slot, process.as_ref()?)))
    }

    pub(super) fn slot_of(&self, id: i32) -> Option<usize> {
        self.iter().find(|(_, process)| process.id == id).map(|(slot, _)| slot)
    }

    fn free_slot(&mut self) -> Option<usize> {
        let slot = self.live.iter().position(Option::is_none).unwrap_or(self.live.len());
        if slot == self.live.len() && slot < SNAPSHOT_SLOT {
            self.live.push(None);
        }
        (slot < self.live.len()).then_some(slot)
    }
}

impl Kernel {
    /// The process of the current thread.
    pub(super) fn process(&self) -> &Process {
        self.processes.get(self.threads.current().slot)
    }

    pub(super) fn process_mut(&mut self) -> &mut Process {
        self.processes.get_mut(self.threads.current().slot)
    }

    /// 0 stands for the current process.
    pub(super) fn process_with_id(&mut self, id: i32) -> CallResult<&mut Process> {
        let slot = if id == 0 { Some(self.threads.current().slot) } else { self.processes.slot_of(id) };
        Ok(self.processes.get_mut(slot.ok_or(Stop::Errno(libc::ESRCH))?))
    }

    /// Moves a process into a group, or with 0 into its own, and returns the group.
    pub(super) fn set_group(&mut self, id: i32, group: i32) -> CallResult {
        let process = self.process_with_id(id)?;
        process.group = if group == 0 { process.id } else { group };
        Ok(process.group.into())
    }

    pub(super) fn create_session(&mut self) -> CallResult {
        let process = self.process_mut();
        (process.session, process.group) = (process.id, process.id);
        Ok(process.id.into())
    }

    pub(in crate::linux) fn take_load(&mut self) -> Option<Box<Load>> {
        self.process_mut().load.take()
    }

    pub(in crate::linux) fn take_ended_slot(&mut self) -> Option<usize> {
        self.processes.ended_slots.pop()
    }

    /// Lets the host charge the time of a fork. `memory` is a counter of the server, which a bug can make absurd.
    pub(super) fn prepare_fork(&mut self, memory: u64) -> CallResult {
        match self.threads.take_answer() {
            Some(_) => Ok(0),
            None => self.ask_host(|request| Output::Fork { request, memory: memory.min(MEMORY) }),
        }
    }

    pub(super) fn clone_task(&mut self, call: &Call<'_>) -> CallResult {
        let flags = call.int(0);
        let [_, _, parent_copy, exit_futex, ..] = call.arguments;
        let (place, id) = if flags & libc::CLONE_THREAD != 0 {
            let index = self.threads.free_index().ok_or(Stop::Errno(libc::EAGAIN))?;
            let thread = self.threads.create(self.threads.current().slot, index);
            thread.exit_futex = exit_futex;
            (index, thread.id)
        } else if flags & libc::CLONE_VM == 0 {
            self.fork(flags & libc::CLONE_VFORK != 0)?
        } else {
            return Err(Stop::unsimulated("vfork"));
        };
        if flags & libc::CLONE_PARENT_SETTID != 0 {
            self.stores.put_int(parent_copy, id);
        }
        Ok((place as i64) << 32 | i64::from(id))
    }

    fn fork(&mut self, suspends_parent: bool) -> CallResult<(usize, i32)> {
        let slot = self.processes.free_slot().ok_or(Stop::Errno(libc::EAGAIN))?;
        let id = self.threads.create(slot, self.threads.current().index).id;
        let parent = self.processes.get(self.threads.current().slot);
        self.processes.live[slot] = Some(Process {
            id,
            parent_id: parent.id,
            group: parent.group,
            descriptors: self.open_files.inherit(&parent.descriptors),
            directory: parent.directory.clone(),
            signals: parent.signals.inherit(),
            umask: parent.umask,
            session: parent.session,
            image: parent.image.clone(),
            load: None,
            suspends_parent,
            is_worker: !suspends_parent && !parent.image.is_shell(),
            has_used_network: false,
            limits: parent.limits,
        });
        Ok((slot, id))
    }

    pub(super) fn exit_thread(&mut self, status: i32) -> CallResult {
        let thread = self.threads.current();
        let id = thread.id;
        let slot = thread.slot;
        let exit_futex = thread.exit_futex;
        if self.threads.iter().all(|other| other.id == id || other.slot != slot) {
            return self.exit_process(status);
        }
        self.threads.wake_futex(slot, exit_futex, 1);
        self.threads.remove(|thread| thread.id == id);
        Err(Stop::Ended)
    }

    pub(super) fn exit_process(&mut self, status: i32) -> CallResult {
        self.end_process(self.threads.current().slot, Exit::Status(status & 0xff));
        Err(Stop::Ended)
    }

    /// Ends the process in a slot. The children of the server end with it.
    pub(in crate::linux) fn end_process(&mut self, slot: usize, exit: Exit) {
        if slot == 0 {
            let table = &mut self.processes;
            table.ended_slots.extend((0..table.live.len()).filter(|&slot| table.live[slot].take().is_some()));
            self.threads.remove(|_| true);
            self.outputs.push(Output::Exit(exit));
            return;
        }
        let Some(process) = self.processes.live[slot].take() else { return };
        let has_failed = self.is_user_program() && process.is_failure(exit);
        let Process { id, parent_id, group, descriptors, .. } = process;
        self.threads.remove(|thread| thread.slot == slot);
        descriptors.into_handles().for_each(|handle| self.release(handle));
        self.timers.remove_those_of(id);
        if has_failed {
            self.outputs.push(Output::ChildFailed(exit));
        }
        self.processes.ended_slots.push(slot);
        for orphan in self.processes.live.iter_mut().flatten().filter(|it| it.parent_id == id) {
            orphan.parent_id = 1;
        }
        self.tell_parent(Zombie { id, parent_id, group, exit });
    }

    pub(super) fn kill_children(&mut self) {
        (1..self.processes.live.len()).for_each(|slot| self.end_process(slot, Exit::Signal(libc::SIGKILL)));
    }

    /// Stores the limits of a resource at an address, and replaces them unless `new` is empty.
    pub(super) fn exchange_limits(&mut self, resource: i32, new: &[u8], address: u64) -> CallResult {
        let limits = self.process_mut().limits.get_mut(resource as usize).ok_or(Stop::Errno(libc::EINVAL))?;
        let old = *limits;
        match [0, 1].map(|index| word(new, index)) {
            _ if new.is_empty() => {}
            [soft, hard] if soft > hard => return fail(libc::EINVAL),
            [_, hard] if hard > old[1] => return fail(libc::EPERM),
            new => *limits = new,
        }
        self.stores.put_words(address, old);
        Ok(0)
    }

    pub(super) fn prctl(&mut self, call: &Call<'_>) -> CallResult {
        const LONGEST_NAME: usize = 15;
        const PR_CAPBSET_READ: i32 = 23;
        match call.int(0) {
            libc::PR_SET_NAME => {
                self.threads.current_mut().name = call.inputs[0].iter().copied().take(LONGEST_NAME).collect();
            }
            libc::PR_GET_NAME => {
                let mut name = self.threads.current().name.clone();
                name.resize(LONGEST_NAME, 0);
                name.push(0);
                self.stores.put(call.arguments[1], &name);
            }
            libc::PR_SET_THP_DISABLE | libc::PR_GET_THP_DISABLE => {}
            PR_CAPBSET_READ | libc::PR_SET_VMA => return fail(libc::EINVAL),
            option => return Err(Stop::unsimulated(format!("prctl (option {option})"))),
        }
        Ok(0)
    }
}
