//! Derives the events of the cluster protocol, and the node's view of the cluster.
//!
//! The outputs of one run of the process are first reduced to observations: packets (`bus`), log statements
//! (`statement`) and saves of nodes.conf (`config_file`). If they show a sign of a change (`refresh`), the node table is
//! read again. `protocol` then derives the events from the observations and the difference of the two tables.
//!
//! An event states what the server did. No event is derived from the rule that an invariant checks with it.

mod blind_spots;
mod bus;
mod command;
mod config_file;
mod election;
mod epochs;
mod evidence;
mod failure;
mod links;
mod manual_failover;
mod membership;
mod open_slots;
mod protocol;
mod refresh;
mod roles;
mod slots;
mod state;
mod statement;
mod table;
#[cfg(test)]
mod tests;
mod unannounced;
mod unsaved;
mod votes;

use rcsim_observe::binaries::OmissionKind;
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{BlindSpot, CandidacyView, Event, EventKind, PeerView};
use rcsim_process_api::{Exit, Input, Output, Query, Wait};
use rcsim_protocol::settings::LogLevel;
use rcsim_protocol::{NodeFlags, NodeId, NodeIx, Registry, Series, Settings, SlotSet};

use crate::context::{ClusterFacts, Context};
use crate::log_line::LogLine;
use bus::Bus;
use command::ClusterCommand;
use config_file::ConfigFile;
use epochs::Epochs;
use evidence::{EventSink, Evidence, Observation};
use protocol::{Protocol, Run};
use refresh::Refresh;
use statement::Statement;
pub(crate) use table::NodeTable;
use unannounced::Announcements;
use unsaved::UnsavedChanges;

/// Follows the cluster protocol in one server process.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterInspector {
    bus: Bus,
    config_file: ConfigFile,
    /// `None` until the server listens on its bus port.
    table: Option<NodeTable>,
    refresh: Refresh,
    unsaved: UnsavedChanges,
    announcements: Announcements,
    protocol: Protocol,
    /// The observations of the current run.
    observations: Vec<Observation>,
    /// The commands of the current iteration of the event loop.
    commands: Vec<ClusterCommand>,
    sink: EventSink,
    /// The monotonic time of the last run.
    last_run_ns: u64,
    is_listening: bool,
    has_polled: bool,
    has_logged_identity: bool,
    /// Whether CONFIG SET has ever raised the log level above `verbose`.
    has_quiet_log: bool,
    lacks_table_query: bool,
    /// The cause in the last log line that announced an exit.
    fatal_error: Option<ExitCause>,
}

impl ClusterInspector {
    /// Takes note of an input, and returns whether it belongs to the bus.
    pub(crate) fn on_input(&mut self, input: &Input, settings: &Settings) -> bool {
        if let Input::FileAnswer(request, answer) = input {
            self.config_file.on_answer(*request, answer, &mut self.observations);
        }
        self.bus.on_input(input, settings.bus_port())
    }

    /// Prepares the next run of the process. Returns the slots of this node that unread packets claim for other masters.
    pub(crate) fn before_run(&mut self, registry: &mut Registry) -> Option<SlotSet> {
        self.bus.decode_arrivals(registry);
        let myself = self.table.as_ref()?.myself();
        myself.is_master().then(|| slots::contested_slots(myself, self.bus.unread_packets()))?
    }

    /// Takes note of an output, and returns whether it belongs to the bus.
    pub(crate) fn on_output(
        &mut self,
        output: &Output,
        settings: &Settings,
        registry: &mut Registry,
    ) -> bool {
        if matches!(output, Output::Connect(..) | Output::Send(..)) {
            self.config_file.on_other_work(&mut self.observations);
        }
        match output {
            Output::Listen { port, is_open: true } => self.is_listening |= *port == settings.bus_port(),
            Output::Connect(socket, remote) => {
                let mut entries = self.table.iter().flat_map(NodeTable::entries);
                let is_to_bus_port = remote.port() == settings.bus_port()
                    || entries.any(|entry| registry.address_of(entry.address).cport == remote.port());
                return self.bus.on_connect(*socket, *remote, is_to_bus_port, &mut self.observations);
            }
            Output::File(id, task, request) => {
                let name = &settings.cluster_config_file;
                if let Some(saved) =
                    self.config_file.on_request(*id, *task, request, name, &mut self.observations)
                {
                    self.protocol.epochs.take_saved(saved);
                }
            }
            _ => return self.bus.on_output(output, registry, &mut self.observations),
        }
        false
    }

    pub(crate) fn on_log_line(&mut self, line: &LogLine<'_>, registry: &Registry) {
        match Statement::parse(line.text, registry) {
            Some(Statement::Identity) => self.has_logged_identity = true,
            Some(Statement::Fatal(cause)) => self.fatal_error = Some(cause),
            Some(statement) => self.observations.push(Observation::Logged(statement)),
            None => (),
        }
    }

    /// Derives the events of a run from its outputs and from the commands in `cx`. The event `started` waits for
    /// `may_start`, or for the event loop.
    pub(crate) fn end_run(
        &mut self,
        wait: Wait,
        has_exited: bool,
        may_start: bool,
        cx: &mut Context<'_>,
    ) -> std::vec::Drain<'_, Event> {
        if std::mem::replace(&mut self.last_run_ns, cx.clock.monotonic_ns) != cx.clock.monotonic_ns {
            self.sink.guessed.clear();
        }
        for command in cx.commands.drain(..).filter_map(|words| ClusterCommand::parse(&words)) {
            if let ClusterCommand::DropPackets(filter) = command {
                self.bus.set_packet_filter(filter);
            }
            self.protocol.slot_moves.note_command(&command);
            self.commands.push(command);
        }
        if wait.is_polling || has_exited {
            self.config_file.on_other_work(&mut self.observations);
        }
        let wait = Wait { is_polling: wait.is_polling && !has_exited, ..wait };
        if self.table.is_none() && (wait.is_polling || (self.is_listening && (may_start || has_exited))) {
            self.start(wait, cx);
        }
        if !wait.is_polling && !has_exited && self.is_table_unsettled() {
            // The observations wait for the table that shows their effect.
            return self.sink.events.drain(..);
        }
        if !matches!(cx.settings.loglevel, LogLevel::Debug | LogLevel::Verbose) {
            self.has_quiet_log = true;
            self.protocol.state.distrust_log();
        }
        let mut new_table =
            if !has_exited && self.may_have_changed(cx) { self.read_table(wait, cx) } else { None };
        self.follow_kept_epochs(new_table.as_mut(), cx.series);
        self.derive_events(new_table, wait.is_polling, cx);
        self.observations.clear();
        if wait.is_polling {
            self.has_polled = true;
            self.commands.clear();
        }
        self.sink.events.drain(..)
    }

    /// See [`InspectedServer::check_omissions`](crate::InspectedServer::check_omissions).
    pub(crate) fn check_omissions(&mut self) -> Vec<(OmissionKind, String)> {
        let mut omissions = self.unsaved.check(self.config_file.settled_text(), self.last_run_ns);
        if let Some(table) = &self.table {
            omissions.extend(self.announcements.check(table, &self.protocol.links, self.last_run_ns));
        }
        omissions
    }

    /// The cause of an exit that was not a crash.
    pub(crate) fn cause_of(&self, exit: Exit) -> ExitCause {
        if exit == Exit::Status(0) {
            ExitCause::Shutdown
        } else {
            self.fatal_error.unwrap_or(ExitCause::ErrorStatus)
        }
    }

    fn start(&mut self, wait: Wait, cx: &mut Context<'_>) {
        let Some(table) =
            self.read_table(wait, cx).or_else(|| NodeTable::parse(self.config_file.text(), cx.registry))
        else {
            return;
        };
        self.protocol.epochs.start(self.config_file.epochs(), &table);
        self.protocol.failures.start(&table, now_ms(cx));
        self.sink.emit(Event::Started { node: table.me(), fresh: self.config_file.was_missing() });
        self.table = Some(table);
    }

    /// Whether a server that is blocked inside an iteration of its event loop has changes that its table cannot show yet.
    fn is_table_unsettled(&self) -> bool {
        roles::is_changing_role(&self.observations, &self.commands)
            || (self.lacks_table_query && self.config_file.is_about_to_write())
    }

    fn may_have_changed(&mut self, cx: &Context<'_>) -> bool {
        let Some(table) = &self.table else { return false };
        let overdue_before_ms = now_ms(cx) - cx.settings.cluster_node_timeout / 2;
        self.refresh.has_sign(table, &self.observations, cx.clock, cx.registry)
            || !self.has_polled
            || (self.lacks_table_query && self.config_file.text_being_written().is_some())
            || !self.commands.is_empty()
            || self.refresh.have_flags_changed(table, &self.protocol.links, overdue_before_ms, cx.process)
    }

    /// Asks the server for its table. If the server cannot answer, each write of nodes.conf serves as an answer.
    fn read_table(&mut self, wait: Wait, cx: &mut Context<'_>) -> Option<NodeTable> {
        let answer = cx.process.query(Query::NodeTable).and_then(|text| {
            let table = NodeTable::parse(&text, cx.registry)?;
            self.unsaved.note_table(&text, cx.clock.monotonic_ns);
            Some(table)
        });
        // A server that has not reached its event loop may answer later.
        self.lacks_table_query |= answer.is_none() && wait.is_polling;
        let table =
            answer.or_else(|| NodeTable::parse(self.config_file.text_being_written()?, cx.registry))?;
        self.refresh.note_read(&table, cx.clock);
        Some(table)
    }

    /// Brings the epochs that no table shows up to the end of this run.
    fn follow_kept_epochs(&mut self, new_table: Option<&mut NodeTable>, series: Series) {
        let Some(mut table) = self.table.as_mut() else { return };
        if let Some(new_table) = new_table {
            new_table.keep_epochs_of(table);
            table = new_table;
        }
        for observation in &self.observations {
            if let Observation::Read(packet) = observation {
                table.read_epochs_in(&packet.message, series);
            }
        }
    }

    fn derive_events(&mut self, new_table: Option<NodeTable>, is_polling: bool, cx: &Context<'_>) {
        let Some(before) = &self.table else { return };
        let evidence = Evidence {
            before,
            after: new_table.as_ref().unwrap_or(before),
            observations: &[],
            commands: &self.commands,
            now_ms: now_ms(cx),
            has_all_packets: !self.bus.has_unreadable_packet(),
            settings: cx.settings,
            series: cx.series,
            registry: cx.registry,
        };
        for index in 0..self.observations.len() {
            let evidence = Evidence { observations: &self.observations, ..evidence };
            let peer = self.protocol.links.observe(&self.observations[index], &evidence, &mut self.sink);
            if let Observation::Read(packet) | Observation::Sent(packet) = &mut self.observations[index] {
                packet.peer = peer;
            }
            self.announcements.observe(&self.observations[index]);
        }
        let run = Run {
            process: cx.process,
            config_file: &self.config_file,
            has_new_table: new_table.is_some(),
            is_starting: !self.bus.has_been_used(),
            is_polling,
        };
        self.protocol.derive_events(
            &Evidence { observations: &self.observations, ..evidence },
            &run,
            &mut self.sink,
        );
        if new_table.is_some() {
            self.table = new_table;
        }
    }
}

/// The node's view of the cluster.
impl ClusterInspector {
    pub(crate) fn table(&self) -> Option<&NodeTable> {
        self.table.as_ref()
    }

    pub(crate) fn facts(&self) -> ClusterFacts {
        self.table().map(NodeTable::myself).map_or_else(ClusterFacts::default, |myself| ClusterFacts {
            me: Some(myself.node),
            master: myself.master,
            is_master: myself.is_master(),
        })
    }

    pub(crate) fn peer(&self, node: NodeIx) -> Option<PeerView> {
        let table = self.table()?;
        let entry = table.get(node)?;
        let mut flags = entry.flags;
        flags.set(NodeFlags::MIGRATE_TO, self.protocol.is_migration_target(node));
        Some(PeerView {
            flags,
            config_epoch: table.stored_epoch(entry).unwrap_or(entry.config_epoch),
            slots: entry.slots.clone(),
            master: entry.master,
            address: entry.address,
            link: self.protocol.links.has_outbound_link(node),
        })
    }

    pub(crate) fn epochs(&self) -> Epochs {
        self.protocol.epochs
    }

    pub(crate) fn is_state_ok(&self) -> bool {
        self.protocol.state.is_ok()
    }

    pub(crate) fn ban_end_s(&self, id: NodeId) -> Option<i64> {
        self.protocol.bans.end_s(id)
    }

    pub(crate) fn ping_sent_ms(&self, node: NodeIx) -> Option<i64> {
        self.protocol.links.unanswered_since_ms(node)
    }

    pub(crate) fn pong_read_ms(&self, node: NodeIx) -> Option<i64> {
        self.protocol.links.last_answer_ms(node)
    }

    pub(crate) fn data_received_ms(&self, node: NodeIx) -> Option<i64> {
        self.protocol.links.last_heartbeat_ms(node)
    }

    pub(crate) fn reporters(&self, node: NodeIx) -> Vec<NodeIx> {
        self.protocol.failures.reporters(node)
    }

    pub(crate) fn candidacy(&self) -> Option<CandidacyView> {
        self.protocol.elections.candidacy()
    }

    pub(crate) fn has_guessed(&self, kind: EventKind) -> bool {
        self.sink.guessed.contains(&kind)
    }

    pub(crate) fn blind_spots(&self) -> impl Iterator<Item = BlindSpot> {
        let has_other_wording = (self.table.is_some() && !self.has_logged_identity)
            || self.protocol.votes.has_unlogged_vote()
            || self.protocol.elections.has_unlogged_election();
        let lists = [
            (true, blind_spots::ALWAYS),
            (self.lacks_table_query, blind_spots::WITHOUT_TABLE_QUERY),
            (has_other_wording, blind_spots::WITHOUT_LOG),
            (self.has_quiet_log, blind_spots::WITH_QUIET_LOG),
            (self.protocol.state.is_seen_late(), blind_spots::WITHOUT_LOGGED_STATE),
            (self.bus.has_unreadable_packet(), blind_spots::WITHOUT_PACKETS),
        ];
        lists.into_iter().filter_map(|(applies, list)| applies.then_some(list)).flatten().copied()
    }
}

/// The server's wall clock, in Unix ms.
fn now_ms(cx: &Context<'_>) -> i64 {
    cx.clock.wall_ns.div_euclid(1_000_000)
}
