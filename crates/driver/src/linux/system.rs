//! The real processes of one server: passing the baton to them, watching them, and killing them.

mod affinity;
mod shared_memory;
mod spawn;

use std::fs::File;
use std::io::{self, Read, Seek};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use rcsim_binary::BinaryError;
use rcsim_preload::channel::{Mailbox, SLOTS, Setup};

use super::executable::Executable;
use affinity::Placement;
use shared_memory::SharedMemory;

/// The real time between two checks of a process that holds the baton.
const CHECK_INTERVAL: libc::timespec = libc::timespec { tv_sec: 0, tv_nsec: 50_000_000 };

/// A server's process and its children. Dropping this kills and reaps them.
#[derive(Debug)]
pub(super) struct Processes {
    memory: SharedMemory,
    /// The real standard error, to which only the dynamic loader and the library write.
    errors: File,
    placement: Placement,
    spin_limit: Duration,
}

/// The reason why a process did not return the baton. The process no longer exists.
#[derive(Debug)]
pub(super) enum Loss {
    /// It used too much processor time.
    Spinning,
    /// Its stack overflowed, so that no signal handler could run.
    StackOverflow,
    /// Something outside the simulation ended it.
    Failed(BinaryError),
}

impl Processes {
    /// Starts the server, which holds the baton until its library is ready.
    pub(super) fn start(
        executable: &Executable,
        arguments: Vec<String>,
        virtual_id: i32,
    ) -> io::Result<Self> {
        let (mut memory, channel) = SharedMemory::create()?;
        let mailbox = memory.mailbox();
        mailbox.setup = Setup { driver_id: std::process::id().into(), functions: executable.functions };
        mailbox.process_id = virtual_id;
        let errors = shared_memory::create_file(c"rcsim-errors")?;
        let id = spawn::spawn(&executable.file, &channel, &errors, arguments)?;
        memory.batons().real_ids[0].store(id, Ordering::Relaxed);
        Ok(Self { memory, errors, placement: Placement::default(), spin_limit: executable.spin_limit })
    }

    /// The mailbox. It must not be used between [`Processes::start`] and the first [`Processes::wait`].
    pub(super) fn mailbox(&mut self) -> &mut Mailbox {
        self.memory.mailbox()
    }

    /// The real process ID in a slot, or 0.
    pub(super) fn real_id(&self, slot: usize) -> u32 {
        self.memory.batons().real_ids[slot].load(Ordering::Relaxed)
    }

    /// Lets the process in a slot run until it returns the baton.
    pub(super) fn resume(&mut self, slot: usize) -> Result<(), Loss> {
        self.placement.share_core_with(slot, self.real_id(slot));
        let word = &self.memory.batons().processes[slot];
        word.store(1, Ordering::Release);
        futex(word, libc::FUTEX_WAKE, 1);
        self.wait(slot)
    }

    /// Waits for the baton from the process in a slot.
    pub(super) fn wait(&mut self, slot: usize) -> Result<(), Loss> {
        let mut first_usage = None;
        while self.memory.batons().driver.swap(0, Ordering::Acquire) == 0 {
            let word = &self.memory.batons().driver;
            futex(word, libc::FUTEX_WAIT, 0);
            if word.load(Ordering::Relaxed) != 0 {
                continue;
            }
            if let Some(status) = self.reap(slot, libc::WNOHANG) {
                return Err(self.explain_death(status));
            }
            // Unlike real time, processor time stands still on a loaded machine and under a debugger.
            let usage = processor_time(self.real_id(slot));
            if usage.saturating_sub(*first_usage.get_or_insert(usage)) > self.spin_limit {
                self.kill(slot);
                return Err(Loss::Spinning);
            }
        }
        Ok(())
    }

    /// Kills and reaps the process in a slot, if there is one.
    pub(super) fn kill(&mut self, slot: usize) {
        let id = self.real_id(slot);
        if id != 0 {
            // SAFETY: the process is an unreaped child, so its ID cannot belong to another process.
            unsafe { libc::kill(id as i32, libc::SIGKILL) };
            while self.reap(slot, 0).is_none() {}
        }
    }

    /// Kills and reaps the server and its children.
    pub(super) fn kill_all(&mut self) {
        (0..SLOTS).for_each(|slot| self.kill(slot));
        self.placement = Placement::default();
    }

    /// Frees the slot and returns the wait status, if the process has ended.
    fn reap(&mut self, slot: usize, options: i32) -> Option<i32> {
        let (id, mut status) = (self.real_id(slot), 0);
        // SAFETY: the pointer is valid. An empty slot is not passed, since 0 would mean any child.
        let result = if id == 0 { 1 } else { unsafe { libc::waitpid(id as i32, &raw mut status, options) } };
        if result == 0 || result < 0 && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted {
            return None;
        }
        let batons = self.memory.batons();
        for word in [&batons.real_ids[slot], &batons.processes[slot], &batons.driver] {
            word.store(0, Ordering::Relaxed);
        }
        self.placement.forget(slot);
        Some(status)
    }

    fn explain_death(&mut self, status: i32) -> Loss {
        let mut text = String::new();
        // Without the text the status is still reported.
        let _ = self.errors.rewind().and_then(|()| self.errors.read_to_string(&mut text));
        Loss::Failed(BinaryError::System(match libc::WIFSIGNALED(status).then(|| libc::WTERMSIG(status)) {
            Some(libc::SIGSEGV) => return Loss::StackOverflow,
            Some(signal) => format!(
                "the server's process was ended from outside the simulation, by signal {signal}; check that the machine \
                 has enough memory"
            ),
            // The dynamic loader and the library fail with this status.
            None if libc::WEXITSTATUS(status) != 127 => format!(
                "the server's process ran without the preloaded library, as it does with file capabilities (see \
 `getcap`); it printed {text:?}"
            ),
            None => format!("the server's process cannot run: {}", text.trim_end()),
        }))
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        self.kill_all();
    }
}

fn futex(word: &AtomicU32, operation: i32, value: u32) {
    let timeout = CHECK_INTERVAL;
    // SAFETY: the word and the timeout are valid during the call. Callers check the word again, so errors do not matter.
    unsafe { libc::syscall(libc::SYS_futex, word.as_ptr(), operation, value, &raw const timeout) };
}

/// The processor time that a process has used; zero if it has ended.
fn processor_time(id: u32) -> Duration {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: both pointers are valid.
    unsafe {
        if libc::clock_getcpuclockid(id as i32, &raw mut clock) == 0 {
            libc::clock_gettime(clock, &raw mut time);
        }
    }
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
