//! The world: it owns all parts, passes each event to the part that handles it, and is the interface for other crates.
//!
//! Data flows in one direction: the queue returns an event, the network or a timer determines the process, the
//! process handles the input, its effects are applied in order, and the journal records its decisions.

mod bookkeeping;
mod dispatch;
mod start;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::mem::take;
use std::net::{IpAddr, SocketAddr};

use rcsim_client::Program;
use rcsim_engine::Nanos;
use rcsim_observe::audit::AuditReport;
use rcsim_observe::summary::{Names, NodeSummary, ProgramRun};
use rcsim_observe::{
    ClientFailure, DetailKinds, Details, FaultLedger, Operation, Packet, Place, Reconfiguration, Record,
    RecordedWrite, Redirection,
};
use rcsim_protocol::Reply;
use rcsim_protocol::resp::CommandDecoder;
use rcsim_scenario::{Action, CommandLine, Entry, NodeOverride, Plan, Scenario, State, Target};

use crate::clients::Clients;
use crate::event::Schedule;
use crate::faults::Faults;
use crate::host::{DiskTrap, Hosts};
use crate::io::{CommandResult, EntryEdge, Io, RealServer, WireEncoder, host_of};
use crate::probes::Probes;
use crate::real_servers::{RealServers, RealServersHandle};
use crate::restarts::Restarts;
use crate::terminals::{
    ApplicationsHandle, ApplicationsView, ConnectOutcome, ConnectionStatus, ExternalClient,
    ExternalClientHandle, Terminals,
};
use crate::timeline::{ClusterContext, Ledger, ReplayChange, Triggers};
use crate::view::{At, BinariesView};
use crate::zones::Zones;
pub use start::{start, start_at, start_with_servers};

/// A running simulation of a scenario.
#[derive(Clone, Debug)]
pub struct World {
    io: Io,
    hosts: Hosts,
    clients: Clients,
    terminals: Terminals,
    real_servers: RealServers,
    triggers: Triggers,
    ledger: Ledger,
    faults: Faults,
    probes: Probes,
    restarts: Restarts,
    zones: Zones,
    capture_encoder: WireEncoder,
    recounts: bookkeeping::Recounts,
}

/// The output of the run. Each `take_` method returns the items since its last call, in order.
impl World {
    /// Takes the events that have been recorded since the last call.
    pub fn take_records(&mut self) -> Vec<Record> {
        take(&mut self.io.journal.records)
    }

    /// Takes the client operations that have finished since the last call.
    pub fn take_operations(&mut self) -> Vec<Operation> {
        take(&mut self.io.journal.operations)
    }

    /// Appends the client operations that have finished since the last call to `history`.
    ///
    /// Returns the MOVED and ASK replies that have reached simulated clients meanwhile, each after its sender.
    #[inline]
    pub fn move_operations(&mut self, history: &mut Vec<Operation>) -> Vec<(Place, Redirection)> {
        if !self.io.journal.operations.is_empty() {
            history.append(&mut self.io.journal.operations);
        }
        take(&mut self.io.journal.redirections)
    }

    /// Takes the writes of clients without a history since the last call. Each comes with the number of records that were
    /// before it. They are only recorded once real clients are admitted.
    #[inline]
    pub fn take_key_writes(&mut self) -> Vec<(usize, RecordedWrite)> {
        take(&mut self.io.journal.key_writes)
    }

    /// Takes the commands of timeline entries that have been answered or abandoned since the last call.
    pub fn take_command_results(&mut self) -> Vec<CommandResult> {
        let results = take(&mut self.io.journal.command_results);
        for result in &results {
            if matches!(&result.reply, Some(Reply::Error(text)) if text.starts_with("ERR rcsim ends ")) {
                self.ledger.count_effect(result.entry as usize, "ended_at_limit", 1);
            }
        }
        results
    }

    /// Takes the CONFIG SETs and CLIENT PAUSEs that nodes have executed since the last call.
    pub fn take_reconfigurations(&mut self) -> Vec<(Place, Reconfiguration)> {
        take(&mut self.io.journal.reconfigurations)
    }

    /// Takes the starts and ends of timeline entries since the last call.
    pub fn take_entry_starts_and_ends(&mut self) -> Vec<EntryEdge> {
        take(&mut self.io.journal.entry_edges)
    }

    /// Takes the timeline indexes of the `check` entries that have become due since the last call.
    pub fn take_due_checks(&mut self) -> Vec<u32> {
        take(&mut self.io.journal.due_checks)
    }

    /// Whether any events, command results, or starts and ends of timeline entries wait to be taken.
    #[inline]
    pub fn has_entry_results(&self) -> bool {
        self.io.journal.has_entry_results()
    }

    /// Starts recording these kinds of details: bus packets, bytes on the wire, fsyncs. This never changes a run.
    pub fn record_details(&mut self, kinds: DetailKinds) {
        if kinds.packets {
            self.io.journal.packets.get_or_insert_default();
        }
        if kinds.wire {
            self.io.network.start_capture();
        }
        if kinds.messages {
            self.io.journal.messages.get_or_insert_default();
        }
        if kinds.fsyncs {
            self.io.journal.fsyncs.get_or_insert_default();
        }
    }

    /// Takes the bus packets, bytes on the wire and fsyncs that have been recorded since the last call.
    pub fn take_details(&mut self) -> Details {
        let captured = self.io.network.take_captured().into_iter();
        let compresses = |sender| self.hosts.compresses_snapshots(sender);
        Details {
            wire: captured
                .map(|it| self.capture_encoder.encode_tcp_event(it, &self.io, compresses))
                .collect(),
            packets: self.take_packets(),
            messages: self.io.journal.messages.as_mut().map(take).unwrap_or_default(),
            fsyncs: self.io.journal.fsyncs.as_mut().map(take).unwrap_or_default(),
        }
    }

    /// Takes the cluster bus messages that have been recorded since the last call.
    pub fn take_packets(&mut self) -> Vec<Packet> {
        self.io.journal.packets.as_mut().map(take).unwrap_or_default()
    }
}

/// The current state of the run.
impl World {
    /// A read-only view of the world, for checkers. `now_ns` is the current virtual time.
    pub fn at(&self, now_ns: u64) -> At<'_> {
        At::new(&self.hosts, &self.clients, &self.io, Nanos(now_ns))
    }

    /// The scenario. Its timeline includes the actions that were added during the run.
    pub fn scenario(&self) -> &Scenario {
        &self.io.scenario
    }

    /// The decoded timeline, including the entries that were added during the run.
    pub fn plan(&self) -> &Plan {
        &self.io.plan
    }

    /// The tables that translate node and host numbers to node IDs and names.
    pub fn names(&self) -> Names {
        self.at(0).names()
    }

    /// The name of a node in the scenario, such as `n1`.
    pub fn place_name(&self, place: Place) -> &str {
        self.io.directory.name(host_of(place))
    }

    /// The address at which a node accepts clients.
    pub fn address_of(&self, place: Place) -> SocketAddr {
        self.io.addresses.client_address(place)
    }

    /// The current state of each simulated node, as that node itself sees it.
    pub fn node_summaries(&self) -> Vec<NodeSummary> {
        self.at(0).node_summaries()
    }

    /// The simulated nodes that a target selects now. A random target selects the same nodes in every call.
    pub fn nodes_of_target(&self, target: &Target) -> Vec<Place> {
        self.at(0).members().resolve_to_nodes(target)
    }

    /// Checks a cluster state like [`holds`](crate::holds), but also counts the slots and states of real servers.
    ///
    /// # Errors
    /// The reason why the state does not hold, in one line.
    pub fn holds(&self, state: State, observers: Option<&[Place]>, now_ns: u64) -> Result<(), String> {
        self.at(now_ns).check_state(state, observers)
    }

    /// The content of a file on a node's disk, as a process would read it; `None` if there is no such file.
    pub fn file(&self, place: Place, name: &str) -> Option<&[u8]> {
        self.hosts[place].machine().disk().read(name)
    }

    /// The number of disk operations that all processes on a node's host have begun.
    pub fn disk_operations(&self, place: Place) -> u64 {
        self.hosts[place].machine().disk_operation_count()
    }

    /// Client writes that are still in flight, as operations without a reply.
    pub fn unfinished_operations(&self, now_ns: u64) -> Vec<Operation> {
        self.clients.unfinished_operations(now_ns)
    }

    /// The groups of failed client operations in order of time, including operations that are overdue at `now_ns`.
    pub fn client_failures(&self, now_ns: u64) -> Vec<ClientFailure> {
        self.clients.failure_groups(&self.io, now_ns)
    }

    /// The number of events of each kind so far, by event name.
    pub fn coverage(&self) -> &BTreeMap<&'static str, u64> {
        self.io.journal.coverage.by_name()
    }

    /// The number of cluster bus messages sent so far.
    pub fn message_count(&self) -> u64 {
        self.io.journal.bus_message_count
    }

    /// The settings that CONFIG SET has changed but the simulation ignores, in order and without duplicates.
    pub fn settings_without_effect(&self) -> &[&'static str] {
        &self.io.journal.settings_without_effect
    }
}

/// Faults and programs.
impl World {
    /// Appends an action to the timeline with a new ID, such as `crash-2`, and executes it now. Returns the index of
    /// the new timeline entry.
    pub fn act_now(&mut self, action: Action, schedule: &mut Schedule) -> u32 {
        let (faults, mut cx) = self.split_into_parts(schedule);
        faults.append_and_execute(action, &mut cx) as u32
    }

    /// An ID for an entry that is added during the run, such as `rollout-2`.
    pub fn next_entry_id(&mut self, word: &str) -> String {
        self.faults.entry_ids(&self.io).next_id(word)
    }

    /// Appends entries to the timeline. The first one is executed now, unless it waits for something.
    ///
    /// # Errors
    /// One of their IDs is taken.
    pub fn add_entries(&mut self, entries: Vec<Entry>, schedule: &mut Schedule) -> Result<(), String> {
        let (faults, mut cx) = self.split_into_parts(schedule);
        faults.append_entries(entries, &mut cx)
    }

    /// Changes what the timeline will do, for an experiment.
    pub fn change_replay(&mut self, change: ReplayChange<'_>, schedule: &mut Schedule) {
        self.triggers.change_replay(change, &self.io.plan, schedule);
    }

    /// Keeps some interventions of a controller from having an effect, for an experiment.
    pub fn withhold(&mut self, withholding: crate::Withholding) {
        self.io.controllers.withholding = Some(withholding);
    }

    /// Whether the timeline entry with this ID has ended, or an experiment leaves it out; `None` if there is no such entry.
    pub fn has_entry_ended(&self, id: &str) -> Option<bool> {
        let entry = self.io.plan.iter().rposition(|entry| entry.id == id)?;
        Some(self.ledger.has_ended(entry) || self.triggers.replay().omits_first_round(entry))
    }

    /// A node whose process has got SIGTERM and still runs.
    pub fn stopping_node(&self) -> Option<Place> {
        self.faults.terminated().find_map(|(place, incarnation)| {
            let machine = self.hosts[place].machine();
            (machine.incarnation() == incarnation && machine.has_process()).then_some(place)
        })
    }

    /// Ends all active faults; killed processes stay down. Returns whether any fault was active.
    pub fn heal_all_faults_at_end(&mut self, schedule: &mut Schedule) -> bool {
        let (faults, mut cx) = self.split_into_parts(schedule);
        faults.end_all_faults(&mut cx)
    }

    /// Stops the clients for good, and lets none of the timeline's present entries start. Running programs continue.
    pub fn stop_timeline_and_clients(&mut self) {
        self.faults.refuse_entries(&self.io);
        self.clients.stop();
    }

    /// Whether every timeline entry has started and ended. One that repeats never ends.
    pub fn has_timeline_ended(&self) -> bool {
        let mut entries = self.io.plan.iter().enumerate().rev();
        entries.all(|(index, entry)| {
            self.ledger.has_ended(index) && !matches!(entry.when, rcsim_scenario::When::Every { .. })
        })
    }

    /// Whether any fault of the timeline is active.
    pub fn has_open_fault(&self) -> bool {
        self.faults.has_active_fault()
    }

    /// Makes a node's process die, or its host lose power, immediately before one of its disk operations.
    pub fn set_crash_at_disk_operation(&mut self, place: Place, trap: DiskTrap) {
        self.hosts[place].machine_mut().set_crash_at_disk_operation(trap);
    }

    /// Reports all commands of timeline entries that still wait for a reply as unanswered. Call this when the run ends.
    pub fn abandon_all_commands(&mut self) {
        for place in self.io.directory.places() {
            self.hosts[place].machine_mut().abandon_console_commands(place, &mut self.io);
        }
    }

    /// The targets and effects of all timeline entries, in order. `check` entries are not faults and are left out.
    pub fn ledgers(&self) -> Vec<FaultLedger> {
        (0..self.fault_ledger_count()).filter_map(|number| self.ledger(number)).collect()
    }

    /// The element of [`World::ledgers`] at this index.
    pub fn ledger(&self, number: usize) -> Option<FaultLedger> {
        self.ledger.summarize_fault(number, &self.hosts, &self.io)
    }

    /// The length of [`World::ledgers`].
    pub fn fault_ledger_count(&self) -> usize {
        self.ledger.fault_count()
    }

    /// Starts a program written in Rust at a terminal, as soon as the terminal is free. `title` is the program's name in
    /// reports. Returns the index of the new timeline entry.
    pub fn start_program(
        &mut self,
        terminal: &str,
        title: CommandLine,
        program: Program,
        schedule: &mut Schedule,
    ) -> u32 {
        self.terminals.set_custom_program(self.io.plan.len(), program);
        let terminal = terminal.to_owned();
        let action = Action::Cli { terminal, line: title, typed: Vec::new(), exit: None, prints: Vec::new() };
        self.act_now(action, schedule)
    }

    /// The programs that have started at terminals, in order, with their output.
    pub fn programs(&self) -> &[ProgramRun] {
        &self.io.journal.programs
    }

    /// The nodes that the program with this index has tried to connect to.
    pub fn nodes_dialed_by(&self, program: usize) -> Vec<Place> {
        let dialed = self.io.journal.dialed_nodes.range((program, Place(0))..(program + 1, Place(0)));
        dialed.map(|(_, place)| *place).collect()
    }

    /// Takes the new reports of audits, each after the index of its program.
    pub fn take_audit_reports(&mut self) -> Vec<(usize, AuditReport)> {
        take(&mut self.io.journal.audit_reports)
    }
}

/// Nodes that are added, removed or moved while real clients use the cluster.
impl World {
    /// Makes room for this many further nodes. Does nothing if the world has clients or terminals already.
    pub fn make_room_for_nodes(&mut self, count: u32) {
        self.io.add_spare_hosts(count);
    }

    /// Starts a further empty node; `spec` has the name of the scenario's next extra node. Returns `false` if there is
    /// no room for it.
    pub fn add_extra_node(&mut self, spec: NodeOverride, schedule: &mut Schedule) -> bool {
        let has_room = self.io.directory.has_spare();
        if has_room {
            crate::setup::add_extra_node(spec, &mut self.split_into_parts(schedule).1.cluster);
        }
        has_room
    }

    /// From now on the target `all` leaves this node out, and no entry restarts it.
    pub fn mark_as_removed(&mut self, place: Place) {
        self.io.directory.mark_as_removed(place);
    }

    /// Whether [`World::mark_as_removed`] was called for this node.
    pub fn is_removed(&self, place: Place) -> bool {
        self.io.directory.is_removed(place)
    }

    /// The client ports that are on offer to the next nodes that restart with a new address.
    pub fn offered_ports(&mut self) -> &mut VecDeque<u16> {
        &mut self.io.port_moves.offered
    }
}

/// The user's own code.
impl World {
    /// The applications, and their results so far.
    #[inline]
    pub fn applications(&self) -> ApplicationsView<'_> {
        ApplicationsView { terminals: &self.terminals, hosts: &self.hosts, io: &self.io }
    }

    /// Borrows their hosts, in order to connect, write and read.
    pub fn application_hosts<'a>(&'a mut self, schedule: &'a mut Schedule) -> ApplicationsHandle<'a> {
        let (_, cx) = self.split_into_parts(schedule);
        ApplicationsHandle { terminals: cx.terminals, cx: cx.cluster }
    }
}

/// Server binaries.
impl World {
    /// The logs, processes and errors of the nodes that run server binaries.
    pub fn binaries(&self) -> BinariesView<'_> {
        BinariesView::new(&self.io, &self.hosts)
    }
}

/// Clients and servers outside the simulation.
impl World {
    /// Adds a client that code outside the simulation drives. With `ip` it gets a new host at that address; without, it
    /// occupies the terminal with this name, where programs then never start.
    pub fn add_external_client(&mut self, name: &str, ip: Option<IpAddr>) -> ExternalClient {
        self.terminals.add_external_client(name, ip, &mut self.io)
    }

    /// Cancels the entries that wait for a request, unless they must fire.
    pub fn cancel_optional_waiters(&mut self) {
        self.io.cancel_optional_waiters();
    }

    /// The Unix time in ms that a correct clock shows at virtual time 0.
    pub fn start_unix_ms(&self) -> i64 {
        self.io.start_ms
    }

    /// Makes all keys expire by this Unix time in ms until the next call, instead of by the clocks of their hosts.
    pub fn set_key_clock(&mut self, unix_ms: i64) {
        self.io.key_clock_ms = Some(unix_ms);
    }

    /// Borrows an external client, in order to connect, send and receive.
    pub fn external_client<'a>(
        &'a mut self,
        client: ExternalClient,
        schedule: &'a mut Schedule,
    ) -> ExternalClientHandle<'a> {
        let (_, cx) = self.split_into_parts(schedule);
        cx.terminals.borrow_external_client(client, cx.cluster)
    }

    /// The state of an external client's connection on the node's side; the default value if it reaches no process.
    pub fn connection_status(&self, client: ExternalClient, connection: u32) -> ConnectionStatus {
        self.terminals.connection_status(client, connection, &self.hosts, &self.io)
    }

    /// What would happen now if an external client connected to a node.
    pub fn connect_outcome(&self, client: ExternalClient, place: Place) -> ConnectOutcome {
        self.terminals.connect_outcome(client, place, &self.io)
    }

    /// Takes the snapshot and replication stream bytes that have arrived for real clients, with the numbers of their
    /// connections. On each connection these bytes come after the replies that have arrived.
    pub fn take_replication_bytes(&mut self) -> Vec<(u32, Vec<u8>)> {
        self.terminals.take_replication_bytes()
    }

    /// Borrows the connections to real servers, in order to exchange bytes with them.
    pub fn real_server_connections<'a>(&'a mut self, schedule: &'a mut Schedule) -> RealServersHandle<'a> {
        let World { hosts, io, triggers, ledger, real_servers, .. } = self;
        real_servers.borrow_connections(ClusterContext { hosts, io, triggers, ledger, schedule })
    }

    /// Hands an external client's connection over to the real replica that listens at `address`, after that replica
    /// has sent REPLCONF. `unread` holds the bytes after its last complete command. Returns the connection's new
    /// number; `None` if the connection is closed.
    pub fn accept_replica(
        &mut self,
        client: ExternalClient,
        connection: u32,
        address: SocketAddr,
        unread: CommandDecoder,
        schedule: &mut Schedule,
    ) -> Option<u32> {
        let conn = self.terminals[client.0].release_connection(connection)?;
        self.io.requests.forget(conn);
        Some(self.real_server_connections(schedule).adopt_replica_connection(conn, address, unread))
    }

    /// The real servers, in the order in which nodes first met them.
    pub fn real_servers(&self) -> &[RealServer] {
        self.io.real_hosts.servers()
    }

    /// The current state of each real server. The role is `master`, `replica` or `unreachable`.
    pub fn real_server_summaries(&self) -> Vec<NodeSummary> {
        self.at(0).real_server_summaries()
    }

    /// The number of times that a real replica has replaced its master. These promotions are not recorded as events.
    pub fn real_promotions(&self) -> u64 {
        self.real_servers.promotion_count()
    }

    /// Checks that all real servers which a network fault names have joined the cluster.
    ///
    /// # Errors
    /// A one-line message that names the first missing server.
    pub fn check_real_servers_of(&self, action: &Action) -> Result<(), String> {
        self.at(0).members().check_real_servers_joined(action.kind(), &action.targets())
    }
}
