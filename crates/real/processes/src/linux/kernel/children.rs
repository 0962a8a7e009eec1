//! Waiting for a child to end, or to call `execve`.

use rcsim_process_api::Exit;

use super::Kernel;
use super::arguments::{Out, Stored};
use super::call::{Blocker, CallResult, Stop, fail};
use super::signals::SignalInfo;

#[derive(Clone, Default)]
pub(super) struct Children {
    zombies: Vec<Zombie>,
    /// What children of `vfork` have written to their parent's memory, each after the child's ID.
    writes: Vec<(i32, Out<i32>, i32)>,
}

/// A child that has ended, and that its parent has not waited for.
#[derive(Clone, Copy)]
pub(super) struct Zombie {
    pub(super) id: i32,
    pub(super) parent_id: i32,
    pub(super) group: i32,
    pub(super) exit: Exit,
}

/// `rusage`. Nothing is counted.
pub(super) struct Usage;

#[derive(Clone, Copy)]
enum Wanted {
    Any,
    Process(i32),
    /// 0 is the caller's.
    Group(i32),
}

impl Stored for Usage {
    fn to_bytes(&self) -> Vec<u8> {
        vec![0; size_of::<libc::rusage>()]
    }
}

impl Children {
    pub(super) fn is_zombie(&self, id: i32) -> bool {
        self.zombies.iter().any(|zombie| zombie.id == id)
    }
}

impl Zombie {
    fn signal(&self) -> SignalInfo {
        let (code, value) = match self.exit {
            Exit::Status(status) => (libc::CLD_EXITED, status),
            Exit::Signal(signal) => (libc::CLD_KILLED, signal),
            Exit::Spinning | Exit::Deadlocked => (libc::CLD_KILLED, libc::SIGKILL),
        };
        SignalInfo { number: libc::SIGCHLD, code, sender: self.id, value: value as u64 }
    }
}

impl Kernel {
    pub(super) fn tell_parent(&mut self, zombie: Zombie) {
        self.processes.children.zombies.retain(|it| it.parent_id != zombie.id);
        if let Some(parent) = self.processes.slot_of(zombie.parent_id) {
            if self.processes.get(parent).signals.waits_for_children() {
                self.processes.children.zombies.push(zombie);
            }
            self.send_to_process(parent, zombie.signal());
        }
    }

    pub(super) fn wait4(&mut self, id: i32, status: Out<i32>, options: i32, usage: Out<Usage>) -> CallResult {
        let wanted = match id {
            -1 => Wanted::Any,
            1.. => Wanted::Process(id),
            _ => Wanted::Group(id.wrapping_neg()),
        };
        let Some(end) = self.wait_for_child(wanted, options | libc::WEXITED)? else { return Ok(0) };
        self.stores.write(status, (end.value as i32) << if end.code == libc::CLD_EXITED { 8 } else { 0 });
        self.stores.write(usage, Usage);
        Ok(end.sender.into())
    }

    pub(super) fn waitid(
        &mut self,
        kind: i32,
        id: i32,
        info: Out<SignalInfo>,
        options: i32,
        usage: Out<Usage>,
    ) -> CallResult {
        let wanted = match kind as u32 {
            _ if options & (libc::WEXITED | libc::WSTOPPED | libc::WCONTINUED) == 0 => {
                return fail(libc::EINVAL);
            }
            libc::P_ALL => Wanted::Any,
            libc::P_PID => Wanted::Process(id),
            libc::P_PGID => Wanted::Group(id),
            _ => return fail(libc::EINVAL),
        };
        let end = self.wait_for_child(wanted, options)?;
        self.stores.write(info, end.unwrap_or_default());
        self.stores.write(usage, Usage);
        Ok(0)
    }

    fn wait_for_child(&mut self, wanted: Wanted, options: i32) -> CallResult<Option<SignalInfo>> {
        let own_id = self.process().id;
        let own_group = self.process().group;
        let is_wanted = |id, parent_id, group| {
            parent_id == own_id
                && match wanted {
                    Wanted::Any => true,
                    Wanted::Process(wanted) => id == wanted,
                    Wanted::Group(0) => group == own_group,
                    Wanted::Group(wanted) => group == wanted,
                }
        };
        let zombies = &mut self.processes.children.zombies;
        let found = zombies.iter().position(|it| is_wanted(it.id, it.parent_id, it.group));
        if let Some(position) = found
            && options & libc::WEXITED != 0
        {
            let zombie =
                if options & libc::WNOWAIT == 0 { zombies.remove(position) } else { zombies[position] };
            Ok(Some(zombie.signal()))
        } else if !self.processes.iter().any(|(_, it)| is_wanted(it.id, it.parent_id, it.group)) {
            fail(libc::ECHILD)
        } else if options & libc::WNOHANG != 0 {
            Ok(None)
        } else {
            Err(Stop::Blocked(Blocker::Transfer, None))
        }
    }

    pub(super) fn await_exec(&mut self, child: i32) -> CallResult {
        if self.process_with_id(child).is_ok_and(|it| it.suspends_parent) {
            return Err(Stop::Blocked(Blocker::Transfer, None));
        }
        for (_, place, value) in self.processes.children.writes.extract_if(.., |(id, ..)| *id == child) {
            self.stores.write(place, value);
        }
        Ok(0)
    }

    pub(super) fn write_to_parent(&mut self, place: Out<i32>, value: i32) -> CallResult {
        let id = self.process().id;
        self.processes.children.writes.push((id, place, value));
        Ok(0)
    }
}
