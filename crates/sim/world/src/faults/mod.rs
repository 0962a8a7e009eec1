//! Executes the entries of the timeline, and undoes their faults.
//!
//! | Module | Faults |
//! |---|---|
//! | `process` | crash, stop, power-off, restart, backup, pause |
//! | `network` | partition, cut, degraded links |
//! | `machine` | clock, disk, slow event loop |
//! | `request` | those of a request's connection, write, slot or shard |
//! | `procedure` | the steps of those that take several |
//!
//! A fault with a duration ends by itself; the final heal at the end of the run ends all others.

mod entry_ids;
mod machine;
mod network;
mod procedure;
mod process;
mod request;

use std::collections::BTreeSet;

use rcsim_devices::{Delivery, DiskFaultId, HostIx, RuleId};
use rcsim_observe::{Event, Place};
use rcsim_protocol::Command;
use rcsim_scenario::{Action, Aim, Argument, Entry, Session, Span, Target, When};

use crate::clients::Clients;
use crate::event::{TerminalIx, WorldEvent};
use crate::io::{Io, host_of};
use crate::payload::Payload;
use crate::terminals::{Terminals, expand_argument, note_silent_nodes};
use crate::timeline::{ClusterContext, ExecutionId};
use crate::view::EntryRun;
use entry_ids::EntryIds;
use procedure::Procedure;

/// The faults that have started, with the steps that will undo them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    started: Vec<StartedFault>,
    /// The indexes of those that have not ended.
    active: BTreeSet<usize>,
    procedures: Vec<Procedure>,
    /// The number of commands that `command` entries have sent to running nodes.
    console_command_count: u32,
    /// The generator of entry IDs; created when the first action is added during the run.
    entry_ids: Option<EntryIds>,
    /// The timeline entries below this index may not start any more.
    refused_entries: usize,
}

/// The things that a fault can hit: the cluster, the clients and the terminals.
pub(crate) struct FaultContext<'a> {
    pub(crate) cluster: ClusterContext<'a>,
    pub(crate) clients: &'a mut Clients,
    pub(crate) terminals: &'a mut Terminals,
}

/// A fault that has started and needs to be undone.
#[derive(Clone, Debug)]
struct StartedFault {
    execution: ExecutionId,
    /// The steps that end the fault; empty once the fault has ended.
    undo: Vec<Undo>,
}

/// One step that undoes a part of a fault.
#[derive(Clone, Copy, Debug)]
enum Undo {
    LiftNetworkRule(RuleId),
    /// Resumes a paused process. The number is its incarnation, so that a later process on the host is left alone.
    Resume(HostIx, u32),
    /// Makes a node's clock jump by this many ns, which reverts the fault's jump.
    JumpClock(Place, i64),
    EndClockDrift(Place),
    EndDiskFault(Place, DiskFaultId),
    EndSlowLoop(Place),
    EndSlowApplication(TerminalIx),
    /// Ends the drift of a program's clock, and makes it jump by this many ns.
    CorrectProgramClock(TerminalIx, i64),
    /// Like [`Undo::KillIfRunning`], for the program that has got SIGTERM.
    KillStoppingProgram(TerminalIx),
    /// Sends SIGKILL after the grace period of `stop`, if the process with this incarnation number still runs.
    KillIfRunning(Place, u32),
}

impl Faults {
    /// The nodes that are within the grace period of a `stop`, each with the incarnation that has got SIGTERM.
    pub(crate) fn terminated(&self) -> impl Iterator<Item = (Place, u32)> {
        self.active.iter().flat_map(|index| &self.started[*index].undo).filter_map(|undo| match undo {
            Undo::KillIfRunning(place, incarnation) => Some((*place, *incarnation)),
            _ => None,
        })
    }

    /// Executes a timeline entry: starts its fault or its program, or sends its command.
    pub(crate) fn execute_entry(&mut self, run: EntryRun, cx: &mut FaultContext<'_>) {
        let cluster = &mut cx.cluster;
        if run.entry < self.refused_entries {
            return cluster.io.release_requests(run.entry, cluster.schedule);
        }
        let plan = cluster.io.plan.clone();
        let entry = &plan[run.entry];
        cluster.triggers.on_entry_run(run, &plan, cluster.schedule);
        if cluster.triggers.replay().omits(run) {
            return cluster.io.release_requests(run.entry, cluster.schedule);
        }
        let execution = cluster.record_entry_start(run.entry);
        if let Some(program) = entry.program() {
            cluster.io.release_requests(run.entry, cluster.schedule);
            // The entry ends when its program exits.
            return cx.terminals.submit_program(run.entry, program.terminal, cluster);
        }
        if let Err(why) = cluster.members().check_real_servers_joined(entry.kind(), &entry.action.targets()) {
            cluster.io.journal.real_server_warnings.push(format!("{why}; {} acts without it", entry.id));
        }
        let undo = self.perform_action(&entry.action, run, cx);
        note_silent_nodes(&mut cx.cluster);
        if self.procedures.iter().any(|it| it.entry() == run.entry) {
            return self.continue_procedure(run.entry, cx);
        }
        if request::pauses_its_request(run.entry, &undo, &cx.cluster) {
            cx.cluster.io.hold_during_pause(run.entry, cx.cluster.schedule);
        } else if !request::waits_for_shutdown(&undo, &cx.cluster) {
            cx.cluster.io.release_requests(run.entry, cx.cluster.schedule);
        }
        if undo.is_empty() {
            return cx.cluster.record_entry_end(execution);
        }
        if let Some(duration) = entry.action.length().or(entry.action.grace()) {
            cx.cluster.schedule.after(duration, WorldEvent::EndFault { fault: self.started.len() as u32 });
        }
        self.active.insert(self.started.len());
        self.started.push(StartedFault { execution, undo });
    }

    /// Executes the entries that wait for these replies, before their receiver can react to them.
    pub(crate) fn execute_entries_after_replies(
        &mut self,
        delivery: &Delivery<Payload>,
        cx: &mut FaultContext<'_>,
    ) {
        for entry in cx.cluster.io.requests.note_arrival(delivery.conn, &delivery.what, cx.cluster.schedule) {
            let trigger_host = cx.cluster.io.requests.hit(entry).and_then(|hit| hit.node).map(host_of);
            self.execute_entry(EntryRun { trigger_host, ..EntryRun::first(entry) }, cx);
        }
    }

    /// Lets the fault of an entry take its next steps. The rounds of a repeating entry run one after the other.
    pub(crate) fn continue_procedure(&mut self, entry: usize, cx: &mut FaultContext<'_>) {
        while let Some(index) = self.procedures.iter().position(|it| it.entry() == entry)
            && self.procedures[index].advance(&mut self.console_command_count, &mut cx.cluster)
        {
            let procedure = self.procedures.remove(index);
            cx.cluster.record_entry_end(procedure.execution());
        }
    }

    /// Lets none of the timeline's present entries start any more.
    pub(crate) fn refuse_entries(&mut self, io: &Io) {
        self.refused_entries = io.plan.len();
    }

    /// Appends an action to the timeline with a new ID, such as `crash-2`, and executes it now. Returns its index.
    pub(crate) fn append_and_execute(&mut self, action: Action, cx: &mut FaultContext<'_>) -> usize {
        let ClusterContext { io, ledger, schedule, .. } = &mut cx.cluster;
        let entry = io.plan.len();
        let ids = self.entry_ids(io);
        let id = ids.next_id(action.kind().word());
        ids.take(&id);
        let when = When::At(Span::from_nanos(schedule.now().0));
        io.plan.append(vec![Entry::new(id, when, action)], &mut io.scenario);
        ledger.add_entry(&io.plan[entry]);
        self.execute_entry(EntryRun::first(entry), cx);
        entry
    }

    /// Appends entries that only follow each other to the timeline, and executes the first if it has a time.
    pub(crate) fn append_entries(
        &mut self,
        entries: Vec<Entry>,
        cx: &mut FaultContext<'_>,
    ) -> Result<(), String> {
        let ClusterContext { io, ledger, triggers, schedule, .. } = &mut cx.cluster;
        let first = io.plan.len();
        let ids = self.entry_ids(io);
        if let Some(entry) = entries.iter().find(|entry| ids.is_taken(&entry.id)) {
            return Err(format!("the id \"{}\" is taken", entry.id));
        }
        io.plan.append(entries, &mut io.scenario);
        for entry in &io.plan[first..] {
            ids.take(&entry.id);
            ledger.add_entry(entry);
        }
        triggers.add_entries(first, &io.plan);
        let is_due = matches!(io.plan[first].when, When::At(_));
        triggers.schedule_entries(first + usize::from(is_due), io, schedule);
        if is_due {
            self.execute_entry(EntryRun::first(first), cx);
        }
        Ok(())
    }

    /// Executes the orders that controllers have given.
    pub(crate) fn carry_out_orders(&mut self, cx: &mut FaultContext<'_>) {
        for entries in std::mem::take(&mut cx.cluster.io.controllers.orders) {
            // Only a step of the order can have an ID that is taken, and only if the user has chosen that ID.
            _ = self.append_entries(entries, cx);
        }
    }

    /// Boots a starting process, or runs the script that it has to wait for.
    pub(crate) fn boot(&mut self, place: Place, incarnation: u32, cx: &mut FaultContext<'_>) {
        let Some(script) = cx.terminals.hold_start(place, incarnation, &mut cx.cluster) else {
            return cx.cluster.host(place).boot(incarnation);
        };
        let id = self.entry_ids(cx.cluster.io).next_id("before-start");
        self.append_entries(vec![Entry { id, ..script }], cx).expect("the ID is new");
    }

    /// The IDs of the timeline's entries.
    pub(crate) fn entry_ids(&mut self, io: &Io) -> &mut EntryIds {
        self.entry_ids.get_or_insert_with(|| EntryIds::new(&io.plan))
    }

    /// Undoes a fault, unless it has already ended. `index` is its position in the list of started faults.
    pub(crate) fn end_fault(&mut self, index: usize, cx: &mut FaultContext<'_>) {
        let execution = self.started[index].execution;
        let entry = execution.entry;
        let steps = std::mem::take(&mut self.started[index].undo);
        if self.active.remove(&index) {
            steps.into_iter().for_each(|step| step.apply(entry, cx));
            cx.cluster.io.requests.set_misleading(entry, &[]);
            cx.cluster.record_entry_end(execution);
        }
    }

    /// Ends the fault of a network rule, if it is still active.
    pub(crate) fn end_fault_of_rule(&mut self, rule: RuleId, cx: &mut FaultContext<'_>) {
        let lifts_rule = |step: &Undo| matches!(step, Undo::LiftNetworkRule(other) if *other == rule);
        if let Some(index) =
            self.active.iter().copied().find(|it| self.started[*it].undo.iter().any(lifts_rule))
        {
            self.end_fault(index, cx);
        }
    }

    /// Ends all active faults; killed processes stay down. Returns whether any fault was active.
    pub(crate) fn end_all_faults(&mut self, cx: &mut FaultContext<'_>) -> bool {
        let was_active = self.has_active_fault();
        self.active.clone().into_iter().for_each(|index| self.end_fault(index, cx));
        self.procedures.iter_mut().for_each(|procedure| procedure.hurry(&mut cx.cluster));
        if was_active {
            cx.cluster.record(None, Event::Healed);
        }
        was_active
    }

    pub(crate) fn has_active_fault(&self) -> bool {
        !self.active.is_empty() || !self.procedures.is_empty()
    }

    /// Performs an action, and returns the steps that will undo it. An action that is over at once returns none.
    fn perform_action(&mut self, action: &Action, run: EntryRun, cx: &mut FaultContext<'_>) -> Vec<Undo> {
        let cluster = &mut cx.cluster;
        match action {
            Action::Crash(who) if cluster.io.plan[run.entry].aim == Some(Aim::Child) => {
                process::kill_children(who, run, cluster)
            }
            Action::Crash(who) => process::crash_targets(who, run, cx),
            Action::PowerOff(who) => process::power_off_targets(who, run, cluster),
            Action::Stop { who, .. } => return process::terminate_targets(who, run, cx),
            Action::Restart { who, disk, address } | Action::Upgrade { who, disk, address, .. } => {
                process::restart_targets(who, *disk, *address, run, cx);
            }
            Action::Backup(who) => process::back_up_targets(who, run, cluster),
            Action::Pause { who, .. } => return process::pause_targets(who, run, cx),
            Action::Resume(who) => self.resume_targets(who, run, cx),
            Action::Partition { groups, .. } => return network::start_partition(groups, run, cluster),
            Action::Cut { from, to, .. } => return network::cut_one_way(from, to, run, cluster),
            Action::Heal => self.end_network_faults(run, cx),
            Action::Network { between, one_way, .. } | Action::Messages { between, one_way, .. } => {
                return network::degrade_links(action, between, *one_way, run, cluster);
            }
            Action::Clock { node, jump, drift, .. } => {
                return machine::start_clock_fault(node, *jump, *drift, action.length().is_some(), run, cx);
            }
            Action::Disk { node, fsync, writes_stall, full, .. } => {
                return machine::start_disk_fault(node, fsync.as_ref(), *writes_stall, *full, run, cluster);
            }
            Action::Slow { node, each_loop, .. } => {
                return machine::slow_down_event_loop(node, *each_loop, run, cx);
            }
            Action::Command { node, argv, .. } => self.send_console_command(node, argv, run, cluster),
            Action::Session(session) => self.write_to_session(session, run, cluster),
            Action::LoseReply(_) | Action::ResetConnection(_) => request::reset_connection(run, cluster),
            Action::LagReplicas { who, by, .. } => return request::lag_replicas(who, *by, run, cluster),
            Action::LoseWrite { away, .. } => {
                self.start_procedure(request::lose_write(*away, run, cluster), run, cluster)
            }
            Action::Failover { who, option } => {
                self.start_procedure(request::fail_over(who, *option, run, cluster), run, cluster)
            }
            Action::MoveSlot { is_half, stop, .. } => {
                self.start_procedure(request::move_slot(*is_half, *stop, run, cluster), run, cluster)
            }
            Action::Cli { .. } | Action::Script { .. } | Action::Audit { .. } | Action::Exec { .. } => {
                panic!("entry {} is a program and needs a terminal", run.entry)
            }
            Action::Check(_) => {
                cluster.io.journal.due_checks.push(run.entry as u32);
                cluster.ledger.count_effect(run.entry, "checks", 1);
            }
        }
        Vec::new()
    }

    /// Starts a fault that takes several steps, or notes why it cannot start.
    fn start_procedure(
        &mut self,
        procedure: Result<Procedure, String>,
        run: EntryRun,
        cx: &mut ClusterContext<'_>,
    ) {
        match procedure {
            Ok(procedure) => self.procedures.push(procedure),
            Err(obstacle) => {
                let execution = cx.ledger.latest_execution(run.entry);
                cx.ledger.note_obstacle(execution, obstacle, cx.schedule.now());
            }
        }
    }

    /// Sends a Redis command to each target node directly, bypassing the simulated network.
    fn send_console_command(
        &mut self,
        who: &Target,
        argv: &[Argument],
        run: EntryRun,
        cx: &mut ClusterContext<'_>,
    ) {
        let words: Vec<String> = argv.iter().map(|argument| expand_argument(argument, cx.io)).collect();
        let is_drawn = cx.io.plan[run.entry].origin.is_drawn();
        for place in select_target_nodes(who, run, cx) {
            if cx.hosts[place].machine().has_process() {
                cx.ledger.count_effect(run.entry, "commands", 1);
                self.console_command_count += 1;
            }
            // A user writes their own AUTH, and may want to see it missing. A generated operator knows the password.
            let node = if is_drawn { cx.hosts[place].node() } else { None };
            let login = node.and_then(|node| crate::host::login(node.settings()));
            cx.host(place).run_console_command(
                run.entry as u32,
                self.console_command_count,
                login,
                Command::new(&words),
            );
        }
    }

    /// Writes commands to the session of each target node, bypassing the simulated network.
    fn write_to_session(&mut self, session: &Session, run: EntryRun, cx: &mut ClusterContext<'_>) {
        let word =
            |pieces: &Vec<Argument>| pieces.iter().map(|it| expand_argument(it, cx.io)).collect::<String>();
        let commands =
            Vec::from_iter(session.commands().flatten().map(|it| Command::new(it.words().iter().map(word))));
        for place in select_target_nodes(&session.node, run, cx) {
            if cx.hosts[place].machine().has_process() {
                cx.ledger.count_effect(run.entry, "commands", commands.len().max(1) as u64);
                self.console_command_count += 1;
                cx.host(place).write_to_session(session, self.console_command_count, commands.clone());
            }
        }
    }

    /// Resumes the paused targets. A `pause` fault ends when its last process has been resumed.
    fn resume_targets(&mut self, who: &Target, run: EntryRun, cx: &mut FaultContext<'_>) {
        let hosts = select_target_hosts(who, run, &mut cx.cluster);
        let resumes_target = |step: &mut Undo| matches!(step, Undo::Resume(host, _) if hosts.contains(host));
        self.active.retain(|index| {
            let StartedFault { execution, undo } = &mut self.started[*index];
            for step in undo.extract_if(.., resumes_target) {
                cx.cluster.ledger.count_effect(run.entry, "processes", 1);
                step.apply(execution.entry, cx);
            }
            if undo.is_empty() {
                cx.cluster.record_entry_end(*execution);
            }
            !undo.is_empty()
        });
    }

    /// Ends all partitions, cuts and degraded links.
    fn end_network_faults(&mut self, run: EntryRun, cx: &mut FaultContext<'_>) {
        for index in self.active.clone() {
            if self.started[index].undo.iter().any(|step| matches!(step, Undo::LiftNetworkRule(_))) {
                cx.cluster.ledger.count_effect(run.entry, "faults_ended", 1);
                self.end_fault(index, cx);
            }
        }
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self, io: &Io) -> usize {
        let active: Vec<usize> =
            (0..self.started.len()).filter(|index| !self.started[*index].undo.is_empty()).collect();
        assert!(self.active.iter().eq(&active), "the active faults are {active:?}, not {:?}", self.active);
        if let Some(ids) = &self.entry_ids {
            ids.assert_bookkeeping(&io.plan);
        }
        self.started.len()
    }
}

impl Undo {
    /// Performs this undo step for the fault of the timeline entry `entry`.
    fn apply(self, entry: usize, cx: &mut FaultContext<'_>) {
        let cluster = &mut cx.cluster;
        match self {
            Undo::LiftNetworkRule(rule) => _ = cluster.io.network.lift(rule),
            Undo::Resume(host, incarnation) => process::resume_host(entry, host, incarnation, cx),
            Undo::JumpClock(place, by_ns) => cluster.host(place).jump_clock(by_ns),
            Undo::EndClockDrift(place) => {
                cluster.hosts[place].machine_mut().end_clock_drift(entry, cluster.schedule.now());
            }
            Undo::EndDiskFault(place, fault) => cluster.host(place).end_disk_fault(fault),
            Undo::EndSlowLoop(place) => {
                let delayed_turns = cluster.hosts[place].machine_mut().end_slow_event_loop_fault(entry);
                cluster.ledger.count_effect(entry, "turns_delayed", delayed_turns);
            }
            Undo::EndSlowApplication(terminal) => {
                cx.terminals[terminal].with_application(cluster, |it, _| it.set_delay(entry, None));
            }
            Undo::CorrectProgramClock(terminal, by_ns) => {
                cx.terminals[terminal]
                    .with_application(cluster, |it, cx| it.change_clock(by_ns, Some(0), cx));
            }
            Undo::KillStoppingProgram(terminal) => {
                let was_killed = cx.terminals[terminal].kill_if_stopping(cluster);
                cluster.ledger.count_effect(entry, "processes_killed", was_killed.into());
            }
            Undo::KillIfRunning(place, incarnation) => {
                let machine = cluster.hosts[place].machine();
                if machine.incarnation() == incarnation && machine.has_process() {
                    cluster.host(place).crash();
                    cluster.ledger.count_effect(entry, "processes_killed", 1);
                }
            }
        }
    }
}

/// Resolves the target of a process or machine fault, and records the hosts in the ledger. Real servers are left out
/// with a warning, because the simulation cannot control their processes.
fn select_target_hosts(who: &Target, run: EntryRun, cx: &mut ClusterContext<'_>) -> Vec<HostIx> {
    let fixed = cx.triggers.replay().sides(run, cx.io);
    let mut hosts = fixed.map_or_else(|| cx.members().resolve_target(who, run), |sides| sides.concat());
    hosts.retain(|host| {
        let Some(server) = cx.io.real_hosts.server_on_host(*host) else { return true };
        let warning =
            format!("{} is a real server and was left out: kill or signal its process yourself", server.name);
        cx.io.journal.real_server_warnings.push(warning);
        false
    });
    cx.ledger.record_targets(run.entry, &hosts, cx.io);
    cx.io.last_targets.insert(cx.io.plan[run.entry].id.clone(), hosts.clone());
    hosts
}

/// Resolves the target of a fault to simulated nodes, without clients and terminals. All hosts are recorded in the ledger.
fn select_target_nodes(who: &Target, run: EntryRun, cx: &mut ClusterContext<'_>) -> Vec<Place> {
    let hosts = select_target_hosts(who, run, cx);
    hosts.into_iter().filter_map(|host| cx.io.directory.place_of(host)).collect()
}
