//! A program's loop that ignores the end of its connection. Its calls take ever more virtual time, so that the run soon
//! reaches the time at which the program counts as hanging.

use std::collections::BTreeMap;

use rcsim_process_api::SocketId;

use super::Socket;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{Blocker, CallResult, Stop};
use crate::linux::kernel::descriptors::Handle;

const FREE_CALLS: u64 = 1000;
/// Each further call takes this much longer than the one before.
const STEP_NS: u64 = 10_000;

/// By thread ID: the connection, and the calls that have met its end since the thread last read any bytes.
#[derive(Clone, Default)]
pub(super) struct Spins(BTreeMap<i32, (SocketId, u64)>);

impl Spins {
    pub(super) fn forget(&mut self, id: SocketId) {
        self.0.retain(|_, (other, _)| *other != id);
    }
}

impl Kernel {
    /// Call this with the result of a read of at least one byte, or of a write that has failed.
    pub(in crate::linux::kernel) fn slow_down_spinning(
        &mut self,
        handle: Handle,
        outcome: &CallResult,
    ) -> CallResult<()> {
        if !self.is_user_program() {
            return Ok(());
        }
        let Ok(id) = self.socket_mut(handle).and_then(Socket::connection_mut).map(|it| it.id) else {
            return Ok(());
        };
        let thread = self.threads.current().id;
        match outcome {
            Ok(0) | Err(Stop::Errno(libc::EPIPE)) => {
                let calls = self.network.spins.0.get(&thread).map_or(0, |(_, calls)| *calls);
                if calls > FREE_CALLS {
                    self.block_for(Blocker::Work, Some((calls - FREE_CALLS) * STEP_NS))?;
                }
                self.network.spins.0.insert(thread, (id, calls + 1));
            }
            Ok(_) => _ = self.network.spins.0.remove(&thread),
            Err(_) => {}
        }
        Ok(())
    }

    pub(in crate::linux::kernel) fn spins_on(&self) -> Option<SocketId> {
        let busy =
            self.threads.iter().filter(|it| it.blocker().is_none_or(|(blocker, _)| blocker == Blocker::Work));
        busy.filter_map(|thread| self.network.spins.0.get(&thread.id))
            .find(|it| it.1 > FREE_CALLS)
            .map(|it| it.0)
    }
}
