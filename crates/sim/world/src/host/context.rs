//! Everything that a server process may use: its machine, the network, the event queue and the journal.

use std::net::{IpAddr, SocketAddr};

use rcsim_devices::{ConnId, End};
use rcsim_engine::{Nanos, Span};
use rcsim_observe::{Event, NodeView, Place};
use rcsim_protocol::Settings;

use super::machine::{Machine, ProcessState};
use super::{Host, HostList, HostStatus, ServerProcess};
use crate::event::{Schedule, Wakeup, WorldEvent};
use crate::io::{Io, Ports, SocketUse, host_of};
use crate::payload::Payload;

/// Sees each event at the moment when it is recorded. The timeline implements this for entries that wait for an event.
pub(crate) trait EventListener {
    fn on_event(
        &mut self,
        place: Option<Place>,
        event: &Event,
        hosts: HostList<'_>,
        io: &Io,
        schedule: &mut Schedule,
    );
}

/// Records an event in the journal, after the listener has seen it.
pub(crate) fn record_event(
    place: Option<Place>,
    event: Event,
    hosts: HostList<'_>,
    io: &mut Io,
    listener: &mut dyn EventListener,
    schedule: &mut Schedule,
) {
    if let Some(place) = place {
        io.node_ids.update_from_event(place, &event, schedule.now().0);
    }
    listener.on_event(place, &event, hosts, io, schedule);
    io.journal.record(place, event, schedule);
}

/// The resources that a server process borrows while it handles one simulation event.
pub(super) struct HostContext<'a> {
    pub(super) machine: &'a mut Machine,
    pub(super) io: &'a mut Io,
    pub(super) schedule: &'a mut Schedule,
    /// The hosts with lower numbers than this host, read-only.
    pub(super) before: &'a [Host],
    /// The hosts with higher numbers than this host, read-only.
    pub(super) after: &'a [Host],
    pub(super) listener: &'a mut dyn EventListener,
}

/// The damage done by a power loss.
pub(crate) struct PowerLossDamage {
    pub(crate) had_process: bool,
    pub(crate) connections: u32,
    /// Bytes that were written to the disk but not synced.
    pub(crate) bytes: u64,
}

impl HostContext<'_> {
    #[inline(always)]
    pub(super) fn place(&self) -> Place {
        Place(self.before.len() as u32)
    }

    #[inline(always)]
    pub(super) fn now(&self) -> Nanos {
        self.schedule.now()
    }

    pub(super) fn own_ip(&self) -> IpAddr {
        self.io.addresses.ip(host_of(self.place()))
    }

    /// Records an event of this host. `node` is the host's node, which the listener may look at.
    pub(super) fn record(&mut self, node: Option<&dyn NodeView>, event: Event) {
        let node = if self.machine.has_process() { node } else { None };
        let borrowed = Some(HostStatus { process: self.machine.process_state(), node });
        let hosts = HostList { before: self.before, borrowed, after: self.after };
        record_event(Some(self.place()), event, hosts, self.io, self.listener, self.schedule);
    }

    /// Schedules a wakeup for the current process. The wakeup is dropped if the process ends first.
    #[inline(always)]
    pub(super) fn wake_after(&mut self, delay: Span, wakeup: Wakeup) {
        let place = self.place();
        let incarnation = self.machine.incarnation;
        self.schedule.after(delay, WorldEvent::Process { place, incarnation, wakeup });
    }

    /// Opens the client port and the cluster bus port.
    pub(super) fn listen(&mut self) {
        let ports = self.io.addresses.ports(self.place());
        self.set_listening(ports.client, true);
        if self.io.directory.standalone_role(self.place()).is_none() {
            self.set_listening(ports.bus, true);
        }
    }

    /// Opens or closes a listening port.
    pub(super) fn set_listening(&mut self, port: u16, is_open: bool) {
        self.io.network.set_listening(host_of(self.place()), port, is_open);
        if port == self.io.addresses.ports(self.place()).bus {
            // Cluster bus connections have a TCP keepalive of twice the node timeout (LK-8).
            let keepalive = (2 * self.machine.settings.cluster_node_timeout / 1000).max(1) as u64;
            self.io.network.set_keepalive(port, Span::from_secs(keepalive));
        }
    }

    /// Opens a connection. Returns `None` if no host has the address; the process then runs into its own timeout.
    pub(super) fn connect(&mut self, to: SocketAddr, purpose: SocketUse) -> Option<ConnId> {
        self.io.connect_node(self.place(), to, purpose, self.schedule)
    }

    #[inline(always)]
    pub(super) fn send(&mut self, conn: ConnId, from: End, payload: Payload) {
        self.io.send(conn, from, payload, self.schedule);
    }

    pub(super) fn close(&mut self, conn: ConnId, end: End) {
        self.io.network.close(conn, end, self.schedule);
    }

    /// The number of bytes that `sender` has sent from this end and the simulated node at the other end has received
    /// but not read.
    pub(super) fn bytes_unread_by_peer(&self, sender: &dyn ServerProcess, conn: ConnId, end: End) -> u64 {
        let Some(peer) = self.io.node_at_end(conn, end.other()) else { return 0 };
        let receiver = self.other_host(peer).map_or(Some(sender), |host| host.process.get());
        receiver.map_or(0, |process| process.unread_bytes(conn))
    }

    /// The number of bytes that `sender` has sent from this end and that wait in a kernel buffer on either side.
    pub(super) fn buffered_bytes(&self, sender: &dyn ServerProcess, conn: ConnId, end: End) -> u64 {
        self.io.network.send_buffer(self.now(), conn, end).max(self.io.inflows.unread((conn, end.other())))
            + self.bytes_unread_by_peer(sender, conn, end)
            + self.io.real_hosts.unread_bytes(conn)
    }

    /// The host of another node; `None` for this host.
    pub(super) fn other_host(&self, place: Place) -> Option<&Host> {
        match place.index().checked_sub(self.before.len()) {
            None => Some(&self.before[place.index()]),
            Some(distance) => self.after.get(distance.checked_sub(1)?),
        }
    }

    /// Counts a disk operation that is about to begin. Returns `false` if a disk trap has killed the process instead.
    pub(super) fn survives_disk_operation(&mut self, is_fsync: bool) -> bool {
        let Some(trap) = self.machine.count_disk_operation() else { return true };
        match trap.power {
            true => {
                self.cut_power();
                self.machine.fsync_was_interrupted |= is_fsync;
            }
            false => _ = self.kill_process(),
        }
        self.record(None, if trap.power { Event::PoweredOff } else { Event::Crashed });
        false
    }

    /// Replaces the host's redis.conf, with which its next process starts.
    pub(super) fn set_settings(&mut self, settings: Settings) {
        self.io.addresses.set_ports(self.place(), Ports::from_settings(&settings));
        self.machine.settings = settings;
    }

    /// Ends the process, and closes its connections as the kernel would. Returns the number of connections.
    pub(super) fn kill_process(&mut self) -> u32 {
        self.mark_process_as_ended();
        self.io.network.crash_process(host_of(self.place()), self.schedule)
    }

    /// Cuts the host's power: the process ends, peers are not told, and data that was not synced may be lost.
    pub(super) fn cut_power(&mut self) -> PowerLossDamage {
        let had_process = self.machine.has_process();
        self.mark_process_as_ended();
        let connections = self.io.network.power_off(host_of(self.place()), self.schedule);
        let bytes = self.machine.lose_power(self.schedule.now()).lost_bytes;
        PowerLossDamage { had_process, connections, bytes }
    }

    fn mark_process_as_ended(&mut self) {
        // The new incarnation number cancels all wakeups that the process has scheduled.
        self.machine.incarnation += 1;
        self.machine.state = ProcessState::Down;
        self.machine.abandon_console_commands(self.place(), self.io);
    }
}
