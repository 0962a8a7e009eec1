//! Atomic slot migration: moves whole slots to another master, as Valkey 9 and Redis 8 do.
//!
//! | file | what is in it |
//! |---|---|
//! | `job` | the state of one migration, and the names of its stages |
//! | `connection` | the connection between source and target, and its handshake |
//! | `export` | the source: sends the keys, pauses its writes, and grants the slots |
//! | `import` | the target: receives the keys, then takes the slots in one step; its replicas |
//! | `fetch` | migrations that the target starts, as in Redis |
//! | `master_export` | the replicas of a Redis source |
//! | `valkey_commands`, `redis_commands` | the CLUSTER subcommands that start, list and cancel migrations |
//!
//! Rules: DV-58 to DV-61. A slot has one owner at any time, which serves it until the target has all its keys. The keys
//! themselves are handled by `data`. This part uses `data` and `cluster`, and reaches the clients only through
//! [`MigrationHost`].

mod connection;
mod debug;
mod export;
mod fetch;
mod import;
mod job;
mod master_export;
mod redis_commands;
mod valkey_commands;

use std::sync::Arc;

use rcsim_observe::Event;
use rcsim_observe::MovedSlots;
use rcsim_observe::reason::{SlotMark, SlotMigrationFailure, SlotMigrationStage};
use rcsim_protocol::{Behaviour, Change, Command, NodeId, NodeIx, Reply, Settings, Slot, SlotSet};

use crate::cluster::Cluster;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::input::ConnectionId;
use crate::text::arguments::parse_slot_argument;
use job::{Job, JobEnd, JobStage};

/// The number of finished jobs that Redis remembers; Valkey has a setting for it.
const REMEMBERED_BY_REDIS: usize = 32;

/// The calls that slot migration makes to the server part, which has the clients.
pub(crate) trait MigrationHost {
    /// Frees all state of a client. The caller closes the socket.
    fn forget_client(&mut self, client: ConnectionId, data: &mut Data, clock: Clock);
    /// Pauses client writes until this Unix time in ms, while the target takes the slots over (DV-58).
    fn pause_writes(&mut self, until_ms: i64, data: &mut Data, clock: Clock);
    /// The number of client pauses so far that slot migration has not asked for.
    fn count_other_pauses(&self) -> u32;
    /// Ends the write pause that slot migration asked for.
    fn unpause_writes(&mut self, data: &mut Data, clock: Clock);
}

/// The other parts of the node, lent to slot migration for one step.
pub(crate) struct MigrationParts<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) data: &'a mut Data,
    pub(crate) host: &'a mut dyn MigrationHost,
}

/// The other parts of the node, lent to slot migration for a step in which this node may take over slots.
pub(crate) struct TakeoverParts<'a> {
    pub(crate) cluster: &'a mut Cluster,
    pub(crate) data: &'a mut Data,
    pub(crate) host: &'a mut dyn MigrationHost,
}

impl TakeoverParts<'_> {
    fn lend(&mut self) -> MigrationParts<'_> {
        MigrationParts { cluster: self.cluster, data: self.data, host: self.host }
    }
}

/// The running and the finished slot migration jobs of a node.
#[derive(Clone, Debug)]
pub(crate) struct SlotMigrations {
    settings: Arc<Settings>,
    behaviour: Behaviour,
    /// All jobs, newest first.
    jobs: Vec<Job>,
    /// The number of outgoing connections opened so far.
    opened: u32,
    /// The cluster's topology counter when the jobs were last checked against it.
    seen_topology: Option<u64>,
    /// [`MigrationHost::count_other_pauses`] when the running job of a Redis node began.
    seen_pauses: u32,
    /// The failed imports of a Redis target that it cleans up when its client pause has ended (DV-60).
    uncleaned: Vec<Job>,
    /// The slots that the master of this Redis replica is exporting (DV-60).
    master_export: SlotSet,
    /// A failed import was propagated during a client pause, which ends a Valkey process (DV-59).
    has_failed_assertion: bool,
    debug: debug::DebugSwitches,
}

impl SlotMigrations {
    /// The state of a process that has just started: no jobs.
    pub(crate) fn new(settings: Arc<Settings>, behaviour: Behaviour) -> SlotMigrations {
        SlotMigrations {
            settings,
            behaviour,
            jobs: Vec::new(),
            opened: 0,
            seen_topology: None,
            seen_pauses: 0,
            uncleaned: Vec::new(),
            master_export: SlotSet::empty(),
            has_failed_assertion: false,
            debug: debug::DebugSwitches::default(),
        }
    }

    /// Replaces the settings, after CONFIG SET.
    pub(crate) fn set_settings(&mut self, settings: &Arc<Settings>) {
        self.settings = Arc::clone(settings);
        self.forget_old_jobs();
    }

    /// The slots that this node has handed over to `target`.
    pub(crate) fn slots_granted_to(&self, target: NodeIx) -> SlotSet {
        let granted = self.jobs.iter().filter(|job| job.stage == JobStage::Granted && job.peer() == target);
        granted.fold(SlotSet::empty(), |all, job| all.union(&job.slots))
    }

    /// The error reply to CLUSTER SETSLOT during a slot migration, if any. Redis refuses only the migrating slots;
    /// Valkey refuses all (DV-61).
    pub(crate) fn refuse_setslot(&self, command: &Command) -> Option<Reply> {
        let mark = self.running_direction()?;
        if !self.behaviour.has(Change::TargetsFetchSlots) {
            let end = if mark == SlotMark::Importing { "import" } else { "export" };
            return Some(Reply::err(format_args!("Slot {end} in progress.")));
        }
        let slot = parse_slot_argument(command, 2).ok()?;
        let moves =
            [SlotMark::Importing, SlotMark::Migrating].iter().any(|mark| self.is_slot_migrating(slot, *mark));
        moves.then(|| {
            Reply::err(format_args!(
                "Slot {slot} is currently in an active atomic slot migration. CLUSTER SETSLOT cannot be used at this \
                 time. To perform a legacy slot migration instead, first cancel the ongoing task with CLUSTER MIGRATION \
                 CANCEL"
            ))
        })
    }

    /// Whether the process has to end, because an import has failed during a client pause (DV-59).
    pub(crate) fn has_failed_assertion(&self) -> bool {
        self.has_failed_assertion
    }

    /// Whether any slot migration job is running.
    pub(crate) fn are_running(&self) -> bool {
        self.jobs.iter().any(|job| !job.stage.is_over())
    }

    /// The number of running slot migration jobs.
    pub(crate) fn count_running(&self) -> usize {
        self.running().count()
    }

    fn running(&self) -> impl Iterator<Item = &Job> + Clone {
        self.jobs.iter().filter(|job| !job.stage.is_over())
    }

    fn find_running_job(&mut self, selects: impl Fn(&Job) -> bool) -> Option<&mut Job> {
        self.jobs.iter_mut().find(|job| !job.stage.is_over() && selects(job))
    }

    /// Removes the oldest finished jobs beyond the limit. In Valkey running jobs count towards it too.
    fn forget_old_jobs(&mut self) {
        let is_redis = self.behaviour.has(Change::TargetsFetchSlots);
        let running = self.count_running();
        let limit = match is_redis {
            true => REMEMBERED_BY_REDIS + running,
            false => usize::try_from(self.settings.cluster_slot_migration_log_max_len).unwrap_or(usize::MAX),
        };
        while self.jobs.len() > limit
            && let Some(oldest) = self.jobs.iter().rposition(|job| job.stage.is_over())
        {
            self.jobs.remove(oldest);
        }
    }

    /// `Importing` if any import is running, otherwise `Migrating` if any export is, otherwise `None`.
    fn running_direction(&self) -> Option<SlotMark> {
        let mut running = self.running();
        let imports = running.clone().any(|job| job.mark() == SlotMark::Importing);
        if imports { Some(SlotMark::Importing) } else { running.next().map(Job::mark) }
    }

    /// Whether a running job imports or exports this slot, as `mark` says.
    fn is_slot_migrating(&self, slot: Slot, mark: SlotMark) -> bool {
        self.running().any(|job| job.mark() == mark && job.slots.contains(slot))
    }

    /// Moves a job to a new stage, and emits an event for the major stages.
    fn set_job_stage(&mut self, name: NodeId, stage: JobStage, cx: &mut Context<'_>) {
        let clock = cx.clock;
        let Some(job) = self.find_running_job(|job| job.name == name) else { return };
        (job.stage, job.updated_s) = (stage, clock.cached_s());
        job.ended_ms = stage.is_over().then_some(clock.cached_ms);
        let told = match stage {
            JobStage::Streaming | JobStage::WaitsForPause => SlotMigrationStage::Streaming,
            JobStage::Paused => SlotMigrationStage::Paused,
            JobStage::Granted => SlotMigrationStage::Granted,
            JobStage::Succeeded => SlotMigrationStage::Succeeded,
            _ => return,
        };
        let event = job.stage_event(told);
        cx.emit(event);
    }

    /// Adds a new job, and emits its start event.
    fn add_job(&mut self, job: Job, cx: &mut Context<'_>) {
        cx.emit(job.stage_event(SlotMigrationStage::Started));
        self.jobs.insert(0, job);
        self.forget_old_jobs();
    }

    /// Ends the running jobs that a flush, a pause, a full buffer, a new slot owner or a role change has completed or broken (DV-59).
    #[inline]
    pub(crate) fn review(&mut self, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        if !self.are_running() {
            return;
        }
        self.end_outdated_running_jobs(parts, cx);
    }

    #[inline(never)]
    fn end_outdated_running_jobs(&mut self, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        if parts.data.take_flush_during_slot_migration() {
            self.fail_jobs(|_| true, SlotMigrationFailure::Flushed, parts, cx);
        }
        self.cancel_if_newly_paused(parts, cx);
        if let Some(channel) = parts.data.find_export_over_output_limit() {
            self.fail_jobs(
                |job| job.channel() == Some(channel),
                SlotMigrationFailure::OutputLimit,
                parts,
                cx,
            );
        }
        let topology = parts.cluster.topology_version();
        if self.seen_topology.replace(topology) == Some(topology) {
            return;
        }
        for job in self.running_jobs(|_| true) {
            match job.end {
                JobEnd::Export { .. } => self.end_export_if_owner_changed(&job, parts, cx),
                JobEnd::Import { .. } | JobEnd::Watched => self.check_import_owner_and_role(&job, parts, cx),
            }
        }
    }

    /// Runs the jobs' timeouts and retries every 100 ms. When `is_second` is true, also sends keepalive ACKs to the
    /// peers.
    #[inline]
    pub(crate) fn cron(&mut self, is_second: bool, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        if self.are_running() {
            self.tick_running_jobs(is_second, parts, cx);
        }
    }

    #[inline(never)]
    fn tick_running_jobs(&mut self, is_second: bool, parts: &mut MigrationParts<'_>, cx: &mut Context<'_>) {
        for job in self.running_jobs(|_| true) {
            if job.has_peer_timed_out(cx.clock.cached_s(), self.settings.repl_timeout) {
                self.fail_job(&job, SlotMigrationFailure::Silent, parts, cx);
            } else if matches!(job.end, JobEnd::Export { .. }) {
                self.export_cron(&job, is_second, parts, cx);
            } else if job.stage == JobStage::Retries {
                self.retry_import_if_due(&job, parts, cx);
            } else if is_second && job.stage.is_handshake_done() && job.stage != JobStage::WaitsForAck {
                self.send_to_source(&job, "ACK", cx);
            }
        }
    }

    /// Returns copies of the running jobs that match, so that the caller can change the job list while it iterates.
    fn running_jobs(&self, selects: impl Fn(&Job) -> bool) -> Vec<Job> {
        self.running().filter(|job| selects(job)).cloned().collect()
    }

    fn fail_jobs(
        &mut self,
        selects: impl Fn(&Job) -> bool,
        why: SlotMigrationFailure,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        for job in self.running_jobs(selects) {
            self.fail_job(&job, why, parts, cx);
        }
    }

    /// Fails a job with this version's error message, and cleans up after it.
    fn fail_job(
        &mut self,
        job: &Job,
        why: SlotMigrationFailure,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let message = match self.behaviour.has(Change::TargetsFetchSlots) {
            true => job.redis_failure_message(why),
            false => job.valkey_failure_message(why).to_owned(),
        };
        self.fail_job_with_message(job, why, message, parts, cx);
    }

    fn fail_job_with_message(
        &mut self,
        job: &Job,
        why: SlotMigrationFailure,
        message: String,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let clock = cx.clock;
        let selects = |other: &Job| other.name == job.name;
        let Some(entry) = self.find_running_job(selects) else { return };
        entry.stage = match why {
            SlotMigrationFailure::Cancelled => JobStage::Cancelled,
            _ if job.may_retry(why) => JobStage::Retries,
            _ => JobStage::Failed,
        };
        (entry.updated_s, entry.message) = (clock.cached_s(), message);
        entry.ended_ms = entry.stage.is_over().then_some(clock.cached_ms);
        let event = entry.failure_event(why);
        cx.emit(event);
        match job.end {
            JobEnd::Export { channel, .. } => self.end_export(channel, parts, cx),
            JobEnd::Import { .. } | JobEnd::Watched => self.clean_up_failed_import(job, parts, cx),
        }
    }
}

impl Job {
    /// Builds the event that reports this job's new stage.
    fn stage_event(&self, stage: SlotMigrationStage) -> Event {
        let (slots, count, first) = self.slots_for_event();
        Event::SlotMigration { mark: self.mark(), other: self.peer(), slots, count, first, stage }
    }

    fn failure_event(&self, why: SlotMigrationFailure) -> Event {
        let (slots, count, first) = self.slots_for_event();
        Event::SlotMigrationFailed { mark: self.mark(), other: self.peer(), slots, count, first, why }
    }

    fn slots_for_event(&self) -> (MovedSlots, u32, u16) {
        let first = self.slots.iter().next().map_or(0, Slot::number);
        (MovedSlots(self.slots.clone()), self.slots.len().into(), first)
    }
}

/// The slots that a command asks to migrate: as a set, and as the ranges that replies show.
#[derive(Clone, Debug, PartialEq, Eq)]
struct AskedSlots {
    slots: SlotSet,
    ranges: Vec<(Slot, Slot)>,
}
