//! The real processes of one server: passing the baton to them, watching them, and killing them.
//!
//! A server can overwrite the shared memory at any moment, also while it does not hold the baton. So nothing that is
//! read from there is trusted: `shared_memory` only copies, `family` checks process IDs, and no wait is endless.

mod abilities;
mod affinity;
mod family;
mod fork;
mod limits;
mod mapped_memory;
mod real;
mod shared_memory;
mod spawn;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use rcsim_preload::channel::query::SNAPSHOT_SLOT;
use rcsim_preload::channel::{BATON, HANG_TRACED, SANITIZER_OPTIONS, SLOTS, Setup};
use rcsim_process_api::BinaryError;

use super::executable::{Executable, function_at};
use super::kernel::Load;
use super::letter::Letter;
use super::sanitizer::Sanitizer;
pub(super) use abilities::{can_trap_counter, page_size};
use affinity::Placement;
use family::{ChildState, Family, ProcessId};
pub(super) use fork::Usage;
pub(super) use mapped_memory::MappedMemory;
use real::Linux;
use shared_memory::SharedMemory;
pub(super) use spawn::has_capabilities;

/// The real time between two checks of a process that holds the baton.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The processor time that a hung process gets for finding its loop.
const TRACE_LIMIT: Duration = Duration::from_secs(20);
/// The most bytes of the standard error that an error quotes.
const LONGEST_QUOTE: u64 = 4096;

/// A server's process and its children. Dropping this kills and reaps them.
#[derive(Debug)]
pub(super) struct Processes {
    memory: SharedMemory,
    /// The file of that memory; `None` for a server.
    channel: Option<Arc<File>>,
    family: Family<Linux>,
    /// Whether a child may exist whose ID is unknown.
    has_strays: bool,
    /// A copy of the calls that the last process has left in the mailbox.
    calls: Vec<u8>,
    /// The real standard error, to which only the dynamic loader and the library write.
    errors: File,
    placement: Placement,
    executable: Arc<Executable>,
    /// By slot: whether the process has coverage counters of its own. A child has its parent's until its first turn.
    has_counts: [bool; SLOTS],
}

/// The reason why a process did not return the baton. It cannot run any further.
#[derive(Debug)]
pub(super) enum Loss {
    /// The process used too much processor time. The stack of its loop is innermost first, and empty if it is unknown.
    Spinning(Vec<String>),
    /// The stack of the process overflowed, so that no signal handler could run.
    StackOverflow,
    /// The sanitizer in the process has reported an error.
    Reported,
    /// Something outside the simulation ended it, or it has overwritten the shared memory.
    Failed(BinaryError),
}

/// The error for a content of the shared memory that the library cannot have written.
pub(super) fn overwritten(symptom: &str) -> BinaryError {
    BinaryError::System(format!(
        "the server seems to have overwritten the memory that it shares with rcsim ({symptom}); look for an invalid \
         pointer in the server, for example with `--debug-at`"
    ))
}

impl Processes {
    /// Starts the server, which holds the baton until its library is ready.
    pub(super) fn start(
        executable: &Arc<Executable>,
        arguments: Vec<String>,
        variables: &[(&str, OsString)],
        virtual_id: i32,
    ) -> Result<Self, BinaryError> {
        Self::spawn(executable, arguments, variables, virtual_id)
            .map_err(|error| BinaryError::System(limits::explain_start(executable.noun(), &error)))
    }

    fn spawn(
        executable: &Arc<Executable>,
        arguments: Vec<String>,
        variables: &[(&str, OsString)],
        virtual_id: i32,
    ) -> io::Result<Self> {
        let (mut memory, channel) = create_channel(executable, false)?;
        memory.write_letter(&Letter { process_id: virtual_id, ..Letter::default() });
        let errors = shared_memory::create_file(c"rcsim-errors")?;
        let id = spawn::spawn(executable, &channel, &errors, arguments, variables)?;
        Ok(Self {
            memory,
            channel: executable.is_user_program.then(|| Arc::new(channel)),
            family: Family::new(Linux, ProcessId::new(id).expect("a new process has an ID above 1")),
            has_strays: false,
            calls: Vec::new(),
            errors,
            placement: Placement::default(),
            executable: Arc::clone(executable),
            has_counts: [false; SLOTS],
        })
    }

    pub(super) fn sanitizer(&self) -> &Sanitizer {
        &self.executable.sanitizer
    }

    /// The calls that the last process has made. They may be garbage.
    pub(super) fn calls(&self) -> &[u8] {
        &self.calls
    }

    /// The answer to a query.
    pub(super) fn text(&self) -> Vec<u8> {
        self.memory.read_text()
    }

    /// Sets the argument of the next query.
    pub(super) fn set_text(&mut self, text: &[u8]) {
        self.memory.write_text(text);
    }

    /// The real process ID of the server; 0 after its end.
    pub(super) fn server_id(&self) -> u32 {
        self.family.id(0).map_or(0, |id| id.get() as u32)
    }

    /// Lets the process in a slot run until it returns the baton.
    pub(super) fn resume(&mut self, slot: usize, letter: &Letter) -> Result<(), Loss> {
        let id = match self.identify(slot) {
            Some(id) if !self.has_strays => id,
            _ => {
                self.calls.clear();
                return Err(Loss::Failed(overwritten("the process ID of a forked child is wrong")));
            }
        };
        self.placement.share_core_with(slot, id);
        self.has_counts[slot] = slot != SNAPSHOT_SLOT && self.executable.counters.exist();
        self.memory.write_letter(letter);
        let word = &self.memory.batons().processes[slot];
        word.store(BATON, Ordering::Release);
        futex(word, libc::FUTEX_WAKE, 1);
        self.wait(slot)
    }

    /// Starts a program in place of the process in a slot, and returns its real ID when its library is ready.
    pub(super) fn replace(&mut self, slot: usize, load: Load, letter: &Letter) -> Result<u32, Loss> {
        let Load { executable, command, .. } = load;
        let group = self.family.group().get();
        self.calls.clear();
        self.memory.write_setup(setup(&executable, slot));
        self.memory.write_letter(letter);
        let channel = self.channel.as_ref().expect("only a user's program calls execve");
        let id = spawn::spawn_in_group(
            group,
            &executable,
            channel,
            &self.errors,
            command.arguments,
            command.variables,
        )
        .map_err(|error| {
            Loss::Failed(BinaryError::System(limits::explain_start(executable.noun(), &error)))
        })?;
        self.family.replace(slot, ProcessId::new(id).expect("a new process has an ID above 1"));
        self.placement.forget(slot);
        self.wait(slot).map(|()| id)
    }

    /// Waits for the baton from the process in a slot.
    pub(super) fn wait(&mut self, slot: usize) -> Result<(), Loss> {
        let mut outcome = self.watch(slot, self.executable.spin_limit);
        if let Err(loss) = &mut outcome {
            self.collect_counts(slot);
            if let Loss::Spinning(stack) = loss
                && !self.executable.is_user_program
            {
                *stack = self.trace_loop(slot);
            }
            self.family.kill(slot);
        }
        self.memory.read_calls(&mut self.calls);
        outcome
    }

    /// Kills and reaps the process in a slot. The children of the server end with it.
    pub(super) fn kill(&mut self, slot: usize) {
        if slot == 0 {
            return self.kill_all();
        }
        self.identify(slot);
        self.collect_counts(slot);
        self.family.remove(slot);
        self.placement.forget(slot);
        let batons = self.memory.batons();
        for word in [&batons.processes[slot], &batons.driver] {
            word.store(0, Ordering::Relaxed);
        }
    }

    /// Kills and reaps all processes after an error, which may have come between a fork and the child's first turn.
    pub(super) fn abort(&mut self) {
        self.has_strays = true;
        self.kill_all();
    }

    fn kill_all(&mut self) {
        if self.family.id(0).is_none() {
            return;
        }
        (0..SLOTS).for_each(|slot| self.collect_counts(slot));
        // A dead server forks no more.
        self.family.kill(0);
        for slot in 1..SLOTS {
            if self.memory.batons().claimed_ids[slot].load(Ordering::Relaxed) != 0 {
                self.identify(slot);
            }
        }
        if self.has_strays {
            self.family.remove_strays();
        }
        self.family.remove(0);
        self.placement = Placement::default();
    }

    /// Must precede the end of a process. One that Linux has ended has no memory any more.
    fn collect_counts(&mut self, slot: usize) {
        if std::mem::take(&mut self.has_counts[slot])
            && self.family.state(slot) == Some(ChildState::Alive)
            && let Some(id) = self.family.id(slot)
        {
            self.executable.counters.collect(id.get());
        }
    }

    /// The ID of the process in a slot that should have one. A new child is adopted first.
    fn identify(&mut self, slot: usize) -> Option<ProcessId> {
        if self.family.id(slot).is_none() {
            let claim = self.memory.batons().claimed_ids[slot].swap(0, Ordering::Relaxed);
            self.has_strays |= !self.family.adopt(slot, claim);
        }
        self.family.id(slot)
    }

    /// Lets a hung process find the function that loops, and its callers. One without a symbol is named by its address.
    fn trace_loop(&mut self, slot: usize) -> Vec<String> {
        self.family.interrupt(slot);
        if self.watch(slot, TRACE_LIMIT).is_ok()
            || self.family.state(slot) != Some(ChildState::Exited(HANG_TRACED))
        {
            return Vec::new();
        }
        let name = |bytes: &[u8; 8]| {
            let offset = i64::from_ne_bytes(*bytes);
            function_at(&self.executable.symbols, offset)
                .map_or_else(|| format!("+{offset:#x}"), str::to_owned)
        };
        self.text().as_chunks().0.iter().map(name).collect()
    }

    fn watch(&mut self, slot: usize, limit: Duration) -> Result<(), Loss> {
        let id = self.family.id(slot).expect("only a known process gets the baton");
        let mut first_usage = None;
        let mut last_usage = Duration::ZERO;
        let mut sleep = Duration::ZERO;
        loop {
            let word = &self.memory.batons().driver;
            if word.load(Ordering::Relaxed) == 0 {
                futex(word, libc::FUTEX_WAIT, 0);
            }
            match word.swap(0, Ordering::Acquire) {
                0 => {}
                BATON => return Ok(()),
                _ => return Err(Loss::Failed(overwritten("the futex of rcsim has an invalid value"))),
            }
            match self.family.state(slot) {
                Some(ChildState::Alive) => {}
                end => return Err(self.explain_death(end)),
            }
            // Unlike real time, processor time stands still on a loaded machine and under a debugger.
            let usage = real::processor_time(id);
            if usage.saturating_sub(*first_usage.get_or_insert(usage)) > limit {
                return Err(Loss::Spinning(Vec::new()));
            }
            // The library sleeps only after it has returned the baton.
            let is_asleep = std::mem::replace(&mut last_usage, usage) == usage && real::is_asleep(id);
            sleep = if is_asleep { sleep + CHECK_INTERVAL } else { Duration::ZERO };
            if sleep > self.executable.spin_limit {
                return Err(Loss::Failed(overwritten("the server and rcsim wait for each other")));
            }
        }
    }

    fn explain_death(&mut self, end: Option<ChildState>) -> Loss {
        let text = read_errors(&self.errors, LONGEST_QUOTE);
        let noun = self.executable.noun();
        Loss::Failed(BinaryError::System(match end {
            Some(ChildState::Signalled(libc::SIGSEGV)) => match limits::explain_stack_overflow(noun) {
                Some(error) => error,
                None => return Loss::StackOverflow,
            },
            Some(ChildState::Signalled(libc::SIGSYS)) => format!(
                "Linux ended the {noun}'s process, because it made a system call that bypassed the simulation; \
                 look for an invalid pointer in the {noun}"
            ),
            Some(ChildState::Signalled(signal)) => limits::explain_signal(noun, signal),
            Some(ChildState::Exited(127))
                if text.contains("cannot open shared object file: No such file") =>
            {
                format!(
                    "the {noun}'s process cannot run: {}; install the library, or name its folder in LD_LIBRARY_PATH",
                    text.trim_end()
                )
            }
            // The dynamic loader and the library fail with this status.
            Some(ChildState::Exited(127)) => format!("the {noun}'s process cannot run: {}", text.trim_end()),
            Some(_) => format!(
                "the {noun}'s process ran without the preloaded library, as it does with file capabilities (see \
                 `getcap`); it printed {text:?}"
            ),
            None => format!(
                "the {noun}'s process has ended, and its status is lost; do not ignore SIGCHLD in the program that \
                 starts rcsim; the {noun} printed {text:?}"
            ),
        }))
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        self.kill_all();
    }
}

/// Lets a process of the program save coverage counts without running `main`, and returns what it has printed.
pub(super) fn save_counts(
    executable: &Executable,
    counts: &[u64],
    variables: &[(&str, OsString)],
) -> io::Result<String> {
    let (mut memory, channel) = create_channel(executable, true)?;
    memory.write_counts(counts);
    let errors = shared_memory::create_file(c"rcsim-errors")?;
    let options = SANITIZER_OPTIONS.split('\0').filter_map(|variable| variable.split_once('='));
    let variables: Vec<_> =
        options.map(|(name, value)| (name, value.into())).chain(variables.to_vec()).collect();
    let id = spawn::spawn(executable, &channel, &errors, vec!["rcsim-coverage".to_owned()], &variables)?;
    match real::wait_for_end(ProcessId::new(id).expect("a new process has an ID above 1"), 0) {
        Some(ChildState::Exited(0)) => Ok(read_errors(&errors, u64::MAX)),
        _ => Err(io::Error::other(format!(
            "the process that writes it has failed, and printed {:?}",
            read_errors(&errors, LONGEST_QUOTE)
        ))),
    }
}

fn create_channel(executable: &Executable, saves_counts: bool) -> io::Result<(SharedMemory, File)> {
    let (mut memory, channel) = SharedMemory::create()?;
    memory.write_setup(Setup { saves_counts: saves_counts.into(), ..setup(executable, 0) });
    memory.write_counter_spans(&executable.counters.spans);
    Ok((memory, channel))
}

fn setup(executable: &Executable, slot: usize) -> Setup {
    Setup {
        driver_id: std::process::id().into(),
        saves_counts: 0,
        is_user_program: executable.is_user_program.into(),
        slot,
        sanitizers: executable.sanitizer.kinds,
        functions: executable.functions,
    }
}

/// The beginning of what a process has written to its real standard error.
fn read_errors(mut errors: &File, limit: u64) -> String {
    let mut bytes = Vec::new();
    // Without the text the status is still reported.
    let _ = errors.rewind().and_then(|()| errors.take(limit).read_to_end(&mut bytes));
    String::from_utf8_lossy(&bytes).into_owned()
}

fn futex(word: &AtomicU32, operation: i32, value: u32) {
    let timeout = libc::timespec { tv_sec: 0, tv_nsec: CHECK_INTERVAL.subsec_nanos().into() };
    // SAFETY: the word and the timeout are valid during the call. Callers check the word again, so errors do not matter.
    unsafe { libc::syscall(libc::SYS_futex, word.as_ptr(), operation, value, &raw const timeout) };
}
