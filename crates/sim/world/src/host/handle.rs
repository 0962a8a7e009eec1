//! The operations on a host: pass input to its process, start it, signal it, cut its power.

use std::net::IpAddr;

use rcsim_devices::{Delivery, Disk, DiskFaultId, End, What};
use rcsim_engine::Span;
use rcsim_node::{Context, LongRunning, Node};
use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::settings::BUS_PORT_DISTANCE;
use rcsim_protocol::{Command, ReplicationId, Version};
use rcsim_scenario::{Address, DiskContents, RestartChange, Session};

#[cfg(feature = "binaries")]
use super::HostedBinary;
use super::console::{PendingCommand, console_connection, probe_connection};
use super::context::{HostContext, PowerLossDamage};
use super::machine::ProcessState;
use super::{HostProcess, ModelProcess, ServerProcess, Socket};
use crate::event::{Wakeup, WorldEvent};
use crate::io::host_of;
use crate::payload::Payload;

/// The time from the start of a process until it has read its configuration and listens.
const STARTUP_TIME: Span = Span::from_millis(20);

/// One mutably borrowed host, together with the context that its process needs.
pub(crate) struct HostHandle<'a> {
    process: &'a mut HostProcess,
    cx: HostContext<'a>,
}

impl<'a> HostHandle<'a> {
    #[inline(always)]
    pub(super) fn new(process: &'a mut HostProcess, cx: HostContext<'a>) -> HostHandle<'a> {
        HostHandle { process, cx }
    }

    /// Calls the process if the host has one, and drops the process if it ends during the call.
    fn call_process(&mut self, call: impl FnOnce(&mut dyn ServerProcess, &mut HostContext<'a>)) {
        if let Some(process) = self.process.get_mut() {
            call(process, &mut self.cx);
            self.drop_process_if_ended();
        }
    }

    #[inline(always)]
    fn drop_process_if_ended(&mut self) {
        if !self.cx.machine.has_process() {
            self.drop_process();
        }
    }

    #[cold]
    fn drop_process(&mut self) {
        // Linux resets a connection that is closed with unread bytes. Only applications see the difference.
        let is_unread = |conn: &_| self.process.get().is_some_and(|process| process.unread_bytes(*conn) > 0);
        for conn in Vec::from_iter(self.cx.io.inflows.connections().filter(is_unread)) {
            self.cx.io.inflows.note_reset((conn, End::Opener));
        }
        let blocked_since = self.process.get().and_then(|process| process.blocked_since());
        self.cx.machine.long_blocks.note(blocked_since, self.cx.schedule.now());
        self.cx.machine.loads.end(self.cx.schedule.now());
        #[cfg(feature = "binaries")]
        if let HostProcess::Binary(binary) = &*self.process {
            self.cx.machine.final_settings = Some(Box::new(binary.current_settings().clone()));
            let kept = &mut self.cx.machine.final_blind_spots;
            for spot in self.process.node_view().into_iter().flat_map(|node| node.blind_spots()) {
                if !kept.contains(&spot) {
                    kept.push(spot);
                }
            }
        }
        *self.process = HostProcess::None;
    }

    fn record(&mut self, event: Event) {
        self.cx.record(self.process.node_view(), event);
    }

    // ---- input ------------------------------------------------------------------------------------------------

    /// Passes the refusals of a burst of dials to the process. Only the model dials in bursts.
    pub(crate) fn receive_refusals(&mut self, refusals: Vec<Delivery<Payload>>) {
        if let HostProcess::Model(process) = &mut *self.process {
            process.receive_refusals(refusals, &mut self.cx);
            self.drop_process_if_ended();
        }
    }

    /// Passes network input to the process: a message, or a connection that was opened or closed.
    pub(crate) fn receive(&mut self, delivery: Delivery<Payload>) {
        if let What::Message(payload) = &delivery.what {
            self.add_to_fingerprint(payload);
        }
        self.call_process(|process, cx| process.receive(delivery, cx));
    }

    /// A fast path of [`HostHandle::receive`] for a message on an open connection.
    #[inline(always)]
    pub(crate) fn receive_message(&mut self, socket: Socket, payload: Payload) {
        self.add_to_fingerprint(&payload);
        // This is the hottest path of a run, so it avoids `call_process`, whose closure the compiler does not inline.
        match self.process {
            HostProcess::Model(model) => model.receive_message(socket, payload, &mut self.cx),
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => binary.receive_message(socket, payload, &mut self.cx),
            HostProcess::None => return,
        }
        self.drop_process_if_ended();
    }

    #[inline(always)]
    fn add_to_fingerprint(&mut self, payload: &Payload) {
        let [kind, epochs, shape] = payload.values_for_fingerprint();
        let place = self.cx.place();
        self.cx.schedule.fingerprint().mix(&[place.0.into(), kind, epochs, shape]);
    }

    /// Passes a wakeup to the process, unless the process that scheduled it has ended.
    #[inline(always)]
    pub(crate) fn wake_process(&mut self, incarnation: u32, wakeup: Wakeup) {
        if self.cx.machine.incarnation != incarnation {
            return;
        }
        match self.process {
            HostProcess::Model(model) => model.wake(wakeup, &mut self.cx),
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => binary.wake(wakeup, &mut self.cx),
            HostProcess::None => return,
        }
        self.drop_process_if_ended();
    }

    /// Sends a command of a timeline entry directly to the process; the reply goes to the journal. `serial` must differ
    /// from command to command.
    pub(crate) fn run_console_command(
        &mut self,
        entry: u32,
        serial: u32,
        login: Option<Command>,
        command: Command,
    ) {
        let pending = PendingCommand { entry, sent_ns: self.cx.now().0 };
        if self.process.get().is_none() {
            return pending.report_result(None, self.cx.place(), self.cx.io);
        }
        let connection = console_connection(serial);
        self.cx.machine.console_commands.insert(connection, pending);
        self.send_after_login(connection, login, command);
    }

    /// Writes commands to a console connection that stays open, or closes it if there are none. `serial` is as for
    /// [`HostHandle::run_console_command`].
    pub(crate) fn write_to_session(&mut self, session: &Session, serial: u32, commands: Vec<Command>) {
        self.call_process(|process, cx| {
            process.write_to_session(session, console_connection(serial), commands, cx)
        });
    }

    /// Sends the command of a liveness probe directly to the process, after its AUTH. `attempt` must differ from command
    /// to command.
    pub(crate) fn send_probe(&mut self, attempt: u32, login: Option<Command>, command: Command) {
        self.send_after_login(probe_connection(attempt), login, command);
    }

    fn send_after_login(
        &mut self,
        connection: rcsim_node::ConnectionId,
        login: Option<Command>,
        command: Command,
    ) {
        self.cx.machine.probe_logins.extend(login.is_some().then_some(connection));
        let commands = login.into_iter().chain([command]).collect();
        self.call_process(|process, cx| process.run_console_commands(connection, commands, cx));
    }

    // ---- starting a process -----------------------------------------------------------------------------------

    /// Starts a process on a host that has none. The process boots after the usual startup time.
    pub(crate) fn start_process(&mut self) {
        self.start_process_after(STARTUP_TIME);
    }

    /// Starts a process on a host that has none. The process boots after `startup_time`.
    pub(crate) fn start_process_after(&mut self, startup_time: Span) {
        self.cx.machine.state = ProcessState::Starting;
        self.cx.machine.is_kept_down = false;
        let place = self.cx.place();
        let incarnation = self.cx.machine.incarnation;
        self.cx.schedule.after(startup_time, WorldEvent::Boot { place, incarnation });
    }

    /// Powers on a host that has no process and starts one, optionally with another disk, IP address, server version or
    /// settings.
    pub(crate) fn restart(
        &mut self,
        disk: DiskContents,
        address: Address,
        version: Option<Version>,
        change: &RestartChange,
    ) {
        let host = host_of(self.cx.place());
        let cx = &mut self.cx;
        if !std::mem::replace(&mut cx.machine.has_power, true) {
            cx.io.network.power_on(host);
        }
        cx.machine.prepare_disk_for_restart(disk);
        let heir_of =
            change.old_address_of.as_ref().and_then(|name| cx.io.directory.find_node(name)).map(host_of);
        // A node that real clients use stays on their machine; it has got another port instead.
        let served = cx.io.registry.served().copied();
        if (address == Address::New || heir_of.is_some()) && served.is_none() {
            cx.io.addresses.change_ip(host, heir_of);
            cx.io.register_host_names();
        }
        if let Some(version) = version {
            let closest = cx.io.binaries.select_server(cx.place(), version, &cx.io.scenario);
            let version = cx.io.binaries.binary_of(cx.place()).map_or(version, |_| closest);
            let mut settings = cx.machine.settings.clone();
            settings.change_version(cx.machine.behaviour.version, version);
            cx.set_settings(settings);
            cx.machine.behaviour.version = version;
        }
        if !change.settings.is_empty() {
            cx.io.binaries.change_settings(cx.place(), &change.settings, &cx.io.scenario);
            let mut settings = cx.machine.settings.clone();
            for (name, value) in
                change.settings.iter().filter(|(name, _)| !cx.io.binaries.lacks_setting(cx.place(), name))
            {
                // The scenario was checked for one version; a node of another one runs without a setting that it lacks.
                if !served.is_some_and(|served| served.leads_outside(name, value)) {
                    _ = settings.set(name, value);
                }
            }
            cx.set_settings(settings);
        }
        self.start_process();
    }

    /// Gives the next process of a host that has none another client port, and the bus port that goes with it.
    pub(crate) fn change_port(&mut self, port: u16) {
        let place = self.cx.place();
        let cx = &mut self.cx;
        cx.io.port_moves.note_given_up(place, cx.io.addresses.ports(place).client);
        let mut settings = cx.machine.settings.clone();
        // Where the usual bus port would be too high, it wraps around.
        (settings.port, settings.cluster_port) = (port, port.saturating_sub(u16::MAX - BUS_PORT_DISTANCE));
        let changed = [("port", settings.port), ("cluster-port", settings.cluster_port)];
        let changed = changed.map(|(name, port)| (name.to_owned(), port.to_string()));
        cx.io.binaries.change_settings(place, &changed, &cx.io.scenario);
        cx.set_settings(settings);
    }

    /// Boots the starting process, which reads its nodes.conf and its data now (BT-1).
    pub(crate) fn boot(&mut self, incarnation: u32) {
        if self.cx.machine.incarnation != incarnation || self.cx.machine.state != ProcessState::Starting {
            return;
        }
        self.cx.machine.state = ProcessState::Down;
        self.cx.machine.crash_report = None;
        self.cx.machine.final_settings = None;
        self.update_ips_in_nodes_conf();
        let process = match self.cx.io.binaries.binary_of(self.cx.place()).cloned() {
            #[cfg(feature = "binaries")]
            Some(binary) => HostedBinary::boot(&*binary, &mut self.cx).map(HostProcess::Binary),
            #[cfg(not(feature = "binaries"))]
            Some(_) => panic!("a node has a server binary, but rcsim-world lacks the feature `binaries`"),
            None => ModelProcess::boot(&mut self.cx).map(HostProcess::Model),
        };
        *self.process = process.unwrap_or_default();
    }

    /// Ends a starting process whose script has failed.
    pub(crate) fn abort_start(&mut self) {
        self.cx.kill_process();
        self.record(Event::Exited { why: ExitCause::StartScript });
    }

    /// Creates a process that behaves as if it had been running long before time 0. `build` creates its node.
    pub(crate) fn start_long_running_process(
        &mut self,
        replication_id: ReplicationId,
        build: impl FnOnce(LongRunning, &mut Disk, &mut Context<'_>) -> Node,
    ) {
        let model = ModelProcess::start_long_running(replication_id, build, &mut self.cx);
        *self.process = model.map(HostProcess::Model).unwrap_or_default();
    }

    /// Replaces outdated addresses in nodes.conf, as some container images do, if the scenario asks for it.
    fn update_ips_in_nodes_conf(&mut self) {
        let io = &*self.cx.io;
        let machine = &*self.cx.machine;
        let name = io.directory.name(host_of(self.cx.place()));
        if !io.scenario.cluster.node(name).is_some_and(|node| node.repairs_addresses) {
            return;
        }
        let file = machine.disk.read(&machine.settings.cluster_config_file);
        let Some(before) = file.and_then(|bytes| str::from_utf8(bytes).ok()) else { return };
        let updated = |word: &str| {
            let (ip, rest) = word.split_once(':')?;
            Some(format!("{}:{rest}", io.addresses.current_ip_of_former_owner(ip.parse::<IpAddr>().ok()?)?))
        };
        let with_new_port = |word: &str| {
            let (address, rest) = word.split_once('@')?;
            let (ip, port) = address.rsplit_once(':')?;
            let ports = io.addresses.ports(io.port_moves.former_owner_of(port.parse().ok()?)?);
            let rest = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
            Some(format!("{ip}:{}@{}{rest}", ports.client, ports.bus))
        };
        let repaired = |word: &str| updated(word).or_else(|| with_new_port(word));
        let words: Vec<String> =
            before.split(' ').map(|word| repaired(word).unwrap_or_else(|| word.to_owned())).collect();
        let after = words.join(" ");
        if after != before {
            self.cx.machine.install_nodes_conf(after);
        }
    }

    // ---- signals and faults -----------------------------------------------------------------------------------

    /// Sends SIGKILL, after which the node stays down. Returns the number of connections that were reset; `None` if the
    /// host has no process.
    pub(crate) fn crash(&mut self) -> Option<u32> {
        self.cx.machine.is_kept_down = true;
        self.crash_process()
    }

    /// The same, but the node's restart policy applies.
    pub(crate) fn crash_process(&mut self) -> Option<u32> {
        if self.cx.machine.is_down() {
            return None;
        }
        let connections = self.cx.kill_process();
        self.drop_process();
        self.record(Event::Crashed);
        Some(connections)
    }

    /// Sends SIGTERM. A process that is still starting has no signal handler yet and ends at once.
    pub(crate) fn terminate(&mut self) {
        self.cx.machine.is_kept_down = true;
        if self.cx.machine.state == ProcessState::Starting {
            self.cx.kill_process();
        }
        self.call_process(|process, cx| process.terminate(cx));
    }

    /// Sends SIGKILL to the forked child of the process. Returns `false` if there is none.
    pub(crate) fn kill_child(&mut self) -> bool {
        let mut had_child = false;
        self.call_process(|process, cx| had_child = process.kill_child(cx));
        if had_child {
            self.cx.machine.child_killed_ns = Some(self.cx.now().0);
        }
        had_child
    }

    /// Sends SIGSTOP. Returns `false` if the host has no running process.
    pub(crate) fn pause(&mut self) -> bool {
        if self.cx.machine.state != ProcessState::Running {
            return false;
        }
        self.cx.machine.state = ProcessState::Paused;
        self.cx.machine.inputs_while_paused = 0;
        self.record(Event::Paused);
        true
    }

    /// Sends SIGCONT to the process with this incarnation number. Returns how many inputs arrived while it was paused.
    pub(crate) fn resume(&mut self, incarnation: u32) -> u64 {
        if self.cx.machine.incarnation != incarnation || !self.cx.machine.is_paused() {
            return 0;
        }
        self.cx.machine.state = ProcessState::Running;
        self.record(Event::Resumed);
        self.call_process(|process, cx| process.resume(cx));
        self.cx.machine.inputs_while_paused
    }

    /// Cuts the power. Returns `None` if the power is already off.
    pub(crate) fn power_off(&mut self) -> Option<PowerLossDamage> {
        if !self.cx.machine.has_power {
            return None;
        }
        let damage = self.cx.cut_power();
        self.drop_process();
        self.record(Event::PoweredOff);
        Some(damage)
    }

    /// Makes the wall clock jump, and records the jump as an event.
    pub(crate) fn jump_clock(&mut self, by_ns: i64) {
        self.cx.machine.jump_clock(self.cx.schedule.now(), by_ns);
        self.record(Event::ClockJumped { by_ms: by_ns / 1_000_000 });
    }

    /// Ends a disk fault, and lets the process continue the disk requests that the fault had stalled.
    pub(crate) fn end_disk_fault(&mut self, fault: DiskFaultId) {
        let fsyncs = self.cx.machine.disk.lift(self.cx.schedule.now(), fault);
        self.call_process(|process, cx| process.resume_disk_requests(&fsyncs, cx));
    }
}
