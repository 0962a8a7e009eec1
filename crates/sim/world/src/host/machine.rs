//! The machine of a host: its disk, clock and power, and all other state that outlives a process.

use std::sync::Arc;

use litemap::LiteMap;
use rcsim_devices::{Disk, DiskFault, DiskFaultId, PowerLoss, WallClock};
use rcsim_engine::{Nanos, Span, Stream, Streams};
use rcsim_node::{Chance, ConnectionId, Files};
use rcsim_observe::{BlindSpot, CrashReport, Process, SavedKey};
use rcsim_protocol::{Behaviour, Gather, Reply, Settings};
use rcsim_scenario::DiskContents;

use super::config_volume::ConfigVolume;
use super::console::PendingCommand;
use super::loads::Loads;
use super::long_blocks::LongBlocks;
use super::refusal_log::RefusalLog;

/// A process counts as stalled once it has been blocked for this long, which is one period of serverCron.
const STALL_THRESHOLD: Span = Span::from_millis(100);

/// The devices of a host, and the state that outlives its process. The fields that every input reads come first.
#[derive(Clone, Debug)]
#[repr(C)]
pub(crate) struct Machine {
    /// The number of processes that have ended on this host. Scheduled events carry it to detect that they are outdated.
    pub(super) incarnation: u32,
    pub(super) state: ProcessState,
    /// The active faults that slow down the event loop; only the last one applies.
    pub(super) slow_loops: Vec<SlowLoop>,
    pub(super) clock: WallClock,
    pub(super) random: NodeRandom,
    /// The random stream that decides how late each serverCron tick is.
    pub(super) timer_jitter: Stream,
    /// The host's redis.conf, with which its next process starts.
    pub(super) settings: Settings,
    /// The server version, and the safeguards that the scenario has turned off.
    pub(super) behaviour: Behaviour,
    pub(super) disk: Disk,
    /// The number of disk operations that all processes of this host have begun.
    disk_operations: u64,
    disk_trap: Option<DiskTrap>,
    /// The number of restarts with an empty disk.
    disk_wipes: u32,
    /// The number of restarts from a backup.
    restores: u32,
    /// The RDB file that the latest `backup` action copied.
    backup: Option<Vec<u8>>,
    /// Whether nodes.conf had unsynced changes at the last power loss.
    config_was_unsynced: bool,
    /// Whether the last power loss interrupted an fsync.
    pub(super) fsync_was_interrupted: bool,
    pub(super) has_power: bool,
    /// The active clock drift faults, as timeline entry and ppm; only the last one applies.
    drift_faults: Vec<(usize, i32)>,
    /// The clock's drift in ppm while no drift fault is active.
    base_drift_ppm: i32,
    /// Whether the disk is lost when the host's container is replaced, because it is not on a volume.
    is_ephemeral: bool,
    /// The number of inputs that have arrived since the process was paused.
    pub(super) inputs_while_paused: u64,
    /// When a fault last killed a forked child, in ns.
    pub(crate) child_killed_ns: Option<u64>,
    /// See [`WorldView::keys_at_exit`](rcsim_observe::WorldView::keys_at_exit).
    pub(crate) keys_at_exit: Arc<Vec<SavedKey>>,
    /// The time at which the last stall of a process ended.
    pub(super) last_stall_end: Nanos,
    pub(super) long_blocks: LongBlocks,
    pub(super) loads: Loads,
    pub(super) refusals: RefusalLog,
    pub(super) console_commands: LiteMap<ConnectionId, PendingCommand>,
    /// Whether its process was ended on purpose, so that no restart policy applies.
    pub(super) is_kept_down: bool,
    /// The last reply to the liveness probe, with its connection.
    pub(super) probe_reply: Option<Box<(ConnectionId, Reply)>>,
    /// The connections of probes whose next reply is that to AUTH.
    pub(super) probe_logins: Vec<ConnectionId>,
    /// `None` unless the host's binary starts from a redis.conf.
    pub(super) config_volume: Option<Box<ConfigVolume>>,
    /// The report of a binary that has crashed, until the next process boots.
    pub(super) crash_report: Option<Box<CrashReport>>,
    /// The settings with which a binary has ended, until the next process boots.
    pub(super) final_settings: Option<Box<Settings>>,
    /// The blind spots with which the host's binaries have ended.
    pub(super) final_blind_spots: Vec<BlindSpot>,
}

/// The life cycle of a host's server process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessState {
    Running,
    /// The process was stopped with SIGSTOP.
    Paused,
    /// The process was started, but has not read its configuration yet.
    Starting,
    Down,
}

/// Kills a process immediately before one of its disk operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskTrap {
    /// The number of the disk operation, counted from 1 over all processes of the host.
    pub operation: u64,
    /// Whether the host loses its power as well; otherwise only the process dies.
    pub power: bool,
}

/// A fault that makes every iteration of the event loop take longer.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlowLoop {
    /// Index of the timeline entry that started the fault.
    entry: usize,
    pub(super) delay: Span,
    /// The number of event loop iterations that the fault has delayed.
    pub(super) delayed_turns: u64,
}

/// The random number generator of a node.
#[derive(Clone, Debug)]
pub(super) struct NodeRandom(Stream);

impl Chance for NodeRandom {
    fn below(&mut self, bound: u32) -> u32 {
        self.0.below(bound)
    }

    fn fill_below(&mut self, bound: u32, numbers: &mut [u32]) {
        self.0.fill_below(bound, numbers);
    }

    fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }
}

impl Machine {
    /// Whether its process was ended on purpose, so that no restart policy applies.
    pub(crate) fn is_kept_down(&self) -> bool {
        self.is_kept_down
    }

    /// Creates a machine that has power and no process. `name` selects its random streams.
    pub(crate) fn new(
        name: &str,
        streams: &Streams,
        settings: Settings,
        behaviour: Behaviour,
        clock: WallClock,
        disk: Disk,
        is_ephemeral: bool,
    ) -> Machine {
        Machine {
            incarnation: 0,
            state: ProcessState::Down,
            slow_loops: Vec::new(),
            base_drift_ppm: clock.drift_ppm(),
            clock,
            random: NodeRandom(streams.stream("node", &[name])),
            timer_jitter: streams.stream("lateness of the timer", &[name]),
            settings,
            behaviour,
            disk,
            disk_operations: 0,
            disk_trap: None,
            disk_wipes: 0,
            restores: 0,
            backup: None,
            config_was_unsynced: false,
            fsync_was_interrupted: false,
            has_power: true,
            drift_faults: Vec::new(),
            is_ephemeral,
            inputs_while_paused: 0,
            child_killed_ns: None,
            keys_at_exit: Arc::default(),
            last_stall_end: Nanos::ZERO,
            long_blocks: LongBlocks::default(),
            loads: Loads::default(),
            refusals: RefusalLog::default(),
            console_commands: LiteMap::new(),
            probe_reply: None,
            probe_logins: Vec::new(),
            is_kept_down: false,
            config_volume: None,
            crash_report: None,
            final_settings: None,
            final_blind_spots: Vec::new(),
        }
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) fn behaviour(&self) -> Behaviour {
        self.behaviour
    }

    // ---- the process ------------------------------------------------------------------------------------------

    /// The number of processes that have ended on this host, which identifies the current process.
    pub(crate) fn incarnation(&self) -> u32 {
        self.incarnation
    }

    /// Whether a process has booted and not ended. A paused process counts.
    #[inline]
    pub(crate) fn has_process(&self) -> bool {
        matches!(self.state, ProcessState::Running | ProcessState::Paused)
    }

    /// Whether the host has no process, not even one that is still starting.
    pub(crate) fn is_down(&self) -> bool {
        self.state == ProcessState::Down
    }

    #[inline]
    pub(crate) fn is_paused(&self) -> bool {
        self.state == ProcessState::Paused
    }

    pub(crate) fn has_power(&self) -> bool {
        self.has_power
    }

    /// The state of the process as checkers see it: a process that is still starting counts as down.
    #[inline]
    pub(crate) fn process_state(&self) -> Process {
        match self.state {
            ProcessState::Running => Process::Running,
            ProcessState::Paused => Process::Paused,
            ProcessState::Starting | ProcessState::Down if self.has_power => Process::Down,
            ProcessState::Starting | ProcessState::Down => Process::Off,
        }
    }

    pub(crate) fn crash_report(&self) -> Option<&CrashReport> {
        self.crash_report.as_deref()
    }

    pub(crate) fn final_settings(&self) -> Option<&Settings> {
        self.final_settings.as_deref()
    }

    pub(crate) fn final_blind_spots(&self) -> &[BlindSpot] {
        &self.final_blind_spots
    }

    /// The end of the last stall; `now` if the process has been blocked long enough to count as stalled.
    pub(super) fn stalled_until(&self, blocked_since: Option<Nanos>, now: Nanos) -> Nanos {
        if blocked_since.is_some_and(|since| now - since >= STALL_THRESHOLD) {
            now
        } else {
            self.last_stall_end
        }
    }

    /// Starts a fault that makes each iteration of the event loop take `delay`.
    pub(crate) fn start_slow_event_loop_fault(&mut self, entry: usize, delay: Span) {
        self.slow_loops.push(SlowLoop { entry, delay, delayed_turns: 0 });
    }

    /// Ends the slow-loop fault of a timeline entry. Returns the number of event loop iterations that it delayed.
    pub(crate) fn end_slow_event_loop_fault(&mut self, entry: usize) -> u64 {
        let index = self.slow_loops.iter().position(|fault| fault.entry == entry);
        index.map_or(0, |index| self.slow_loops.remove(index).delayed_turns)
    }

    // ---- the clock --------------------------------------------------------------------------------------------

    pub(crate) fn clock(&self) -> &WallClock {
        &self.clock
    }

    pub(crate) fn jump_clock(&mut self, now: Nanos, by_ns: i64) {
        self.clock.jump(now, by_ns);
    }

    pub(crate) fn start_clock_drift(&mut self, entry: usize, ppm: i32, now: Nanos) {
        self.drift_faults.push((entry, ppm));
        self.clock.set_drift(now, ppm);
    }

    /// Ends the clock drift of a timeline entry; an earlier drift that is still active applies again.
    pub(crate) fn end_clock_drift(&mut self, entry: usize, now: Nanos) {
        if let Some(index) = self.drift_faults.iter().position(|(other, _)| *other == entry) {
            self.drift_faults.remove(index);
        }
        self.clock.set_drift(now, self.drift_faults.last().map_or(self.base_drift_ppm, |(_, ppm)| *ppm));
    }

    // ---- the disk ---------------------------------------------------------------------------------------------

    pub(crate) fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Copies all files from the disk, as a starting process would read them.
    pub(crate) fn read_all_files(&self) -> Files {
        let names = self.disk.names();
        names.filter_map(|name| Some((name.to_owned(), self.disk.read(name)?.to_vec()))).gather()
    }

    /// Puts a nodes.conf on the disk, already synced.
    pub(crate) fn install_nodes_conf(&mut self, text: String) {
        self.disk.install(&self.settings.cluster_config_file, text.into_bytes());
    }

    /// Writes or removes a file for a script. The checkers then expect as little of the disk as of an emptied one.
    pub(crate) fn change_file(&mut self, name: &str, text: Option<String>) {
        let before = self.disk.read(name);
        self.disk_wipes += u32::from(before.is_some() && before != text.as_deref().map(str::as_bytes));
        match text {
            Some(text) => self.disk.install(name, text.into_bytes()),
            None => self.disk.uninstall(name),
        }
    }

    /// Makes the present nodes.conf durable.
    pub(crate) fn write_back_nodes_conf(&mut self) {
        self.disk.write_back(&self.settings.cluster_config_file);
    }

    /// Puts an RDB file on the disk, already synced, or removes it.
    pub(crate) fn install_snapshot(&mut self, snapshot: Option<Vec<u8>>) {
        match snapshot {
            Some(snapshot) => self.disk.install(&self.settings.dbfilename, snapshot),
            None => self.disk.uninstall(&self.settings.dbfilename),
        }
    }

    /// Adapts the machine after virtual time has been set back by `by`, and counts disk operations from there.
    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.clock.shift_time_back(by);
        self.disk.shift_time_back(by);
        self.last_stall_end = self.last_stall_end - by;
        self.long_blocks = LongBlocks::default();
        self.loads = Loads::default();
        self.refusals.forget_past();
        self.disk_operations = 0;
    }

    /// Whether nodes.conf had unsynced changes at the last power loss.
    pub(crate) fn config_was_unsynced(&self) -> bool {
        self.config_was_unsynced
    }

    /// Whether the last power loss interrupted an fsync.
    pub(crate) fn fsync_was_interrupted(&self) -> bool {
        self.fsync_was_interrupted
    }

    pub(crate) fn disk_wipe_count(&self) -> u32 {
        self.disk_wipes
    }

    pub(crate) fn restore_count(&self) -> u32 {
        self.restores
    }

    pub(crate) fn disk_operation_count(&self) -> u64 {
        self.disk_operations
    }

    pub(crate) fn set_crash_at_disk_operation(&mut self, trap: DiskTrap) {
        self.disk_trap = Some(trap);
    }

    /// Counts a disk operation that is about to begin. Returns the trap if one was set for this operation.
    pub(super) fn count_disk_operation(&mut self) -> Option<DiskTrap> {
        self.disk_operations += 1;
        self.disk_trap.take_if(|trap| trap.operation == self.disk_operations)
    }

    pub(crate) fn start_disk_fault(&mut self, fault: DiskFault) -> DiskFaultId {
        self.disk.start_fault(fault)
    }

    /// Backs up the RDB file. Returns `false` if there is no RDB file; the previous backup is kept then.
    pub(crate) fn back_up_snapshot(&mut self) -> bool {
        let Some(snapshot) = self.disk.read(&self.settings.dbfilename) else { return false };
        self.backup = Some(snapshot.to_vec());
        true
    }

    /// Keeps or wipes the disk before a restart, or restores the backup.
    pub(super) fn prepare_disk_for_restart(&mut self, contents: DiskContents) {
        let wipes = match contents {
            DiskContents::Kept | DiskContents::Backup => false,
            DiskContents::Empty => true,
            DiskContents::Volumes => self.is_ephemeral,
        };
        if wipes {
            self.disk.wipe();
            self.disk_wipes += 1;
        }
        if contents == DiskContents::Backup
            && let Some(snapshot) = self.backup.clone()
        {
            self.disk.install(&self.settings.dbfilename, snapshot);
            self.restores += 1;
        }
    }

    /// Turns the power off; the disk loses the data that was not synced.
    pub(super) fn lose_power(&mut self, now: Nanos) -> PowerLoss {
        let file = &self.settings.cluster_config_file;
        let cached = self.disk.read(file).map(<[u8]>::to_vec);
        let differed = cached.as_deref() != self.disk.durable(file);
        self.has_power = false;
        self.fsync_was_interrupted = self.disk.is_syncing();
        let loss = self.disk.power_loss(now);
        // A file that was cut and written again equals its durable copy, and is at risk all the same.
        self.config_was_unsynced = differed || cached.as_deref() != self.disk.read(file);
        loss
    }
}
