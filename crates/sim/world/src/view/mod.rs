//! Read-only views of the world, for checkers, reports and the timeline.
//!
//! | Module | Contents |
//! |---|---|
//! | `members` | finds nodes and real servers by their role |
//! | `targets` | resolves the targets of timeline entries to hosts |
//! | `states` | evaluates cluster states such as `cluster-ok` |
//! | `summaries` | the state of each node, for reports |
//! | `circumstances` | blocks and the scenario's values, for explanations |
//! | `binaries` | the logs, processes and errors of server binaries |

mod binaries;
mod circumstances;
mod members;
mod service;
mod states;
mod summaries;
mod targets;

use std::net::{IpAddr, SocketAddr};

use rcsim_devices::{DiskFault, HostIx};
use rcsim_engine::Nanos;
use rcsim_observe::{
    AofComparison, BlindSpot, CrashReport, DiskTrouble, KeyState, NodeView, Operation, Place, Process,
    SavedKey, StoredData, StoredValue, WorldView,
};
use rcsim_protocol::{AddressIx, Epoch, NodeId, NodeIx, Settings, SlotSet};

pub use self::binaries::BinariesView;
use crate::clients::Clients;
use crate::host::{Hosts, Machine, NodesConf};
use crate::io::{Io, host_of};
pub(crate) use members::Members;
pub use states::holds;
pub(crate) use targets::EntryRun;

/// A read-only view of the world at one virtual time.
#[derive(Clone, Copy, Debug)]
pub struct At<'a> {
    hosts: &'a Hosts,
    clients: &'a Clients,
    io: &'a Io,
    now: Nanos,
}

impl<'a> At<'a> {
    pub(crate) fn new(hosts: &'a Hosts, clients: &'a Clients, io: &'a Io, now: Nanos) -> At<'a> {
        At { hosts, clients, io, now }
    }

    pub(crate) fn members(self) -> Members<'a> {
        Members::new(self.hosts.as_read_only_list(), self.io)
    }

    fn machine(&self, place: Place) -> &Machine {
        self.hosts[place].machine()
    }
}

impl WorldView for At<'_> {
    fn now_ns(&self) -> u64 {
        self.now.0
    }

    fn place_count(&self) -> u32 {
        self.io.directory.node_count()
    }

    fn place_name(&self, place: Place) -> String {
        self.io.directory.name(host_of(place)).to_owned()
    }

    fn host_addresses(&self) -> Vec<(IpAddr, String)> {
        let Io { directory, addresses, .. } = self.io;
        directory.hosts().map(|host| (addresses.ip(host), directory.name(host).to_owned())).collect()
    }

    fn node_count(&self) -> u32 {
        self.io.registry.node_count()
    }

    fn has_real_members(&self) -> bool {
        !self.io.real_hosts.servers().is_empty()
    }

    fn place_of(&self, node: NodeIx) -> Option<Place> {
        self.io.node_ids.place_of(node)
    }

    fn id(&self, node: NodeIx) -> NodeId {
        self.io.registry.id(node)
    }

    fn process(&self, place: Place) -> Process {
        self.machine(place).process_state()
    }

    fn stalled_until_ns(&self, place: Place) -> u64 {
        self.hosts[place].stalled_until(self.now).0
    }

    fn node(&self, place: Place) -> Option<&dyn NodeView> {
        self.hosts[place].node()
    }

    fn last_settings(&self, place: Place) -> Option<&Settings> {
        self.hosts[place].node().map(|node| node.settings()).or(self.machine(place).final_settings())
    }

    fn final_blind_spots(&self, place: Place) -> &[BlindSpot] {
        self.machine(place).final_blind_spots()
    }

    fn crash_report(&self, place: Place) -> Option<&CrashReport> {
        self.machine(place).crash_report()
    }

    fn durable_last_vote_epoch(&self, place: Place) -> Option<Epoch> {
        let machine = self.machine(place);
        NodesConf::durable_last_vote_epoch(machine.disk(), &machine.settings().cluster_config_file)
    }

    fn stored_nodes_conf(&self, place: Place) -> Option<&[u8]> {
        let machine = self.machine(place);
        machine.disk().read(&machine.settings().cluster_config_file)
    }

    fn disk_emptied(&self, place: Place) -> u32 {
        self.machine(place).disk_wipe_count()
    }

    fn child_killed_ns(&self, place: Place) -> Option<u64> {
        self.machine(place).child_killed_ns
    }

    fn backups_restored(&self, place: Place) -> u32 {
        self.machine(place).restore_count()
    }

    fn disk_troubles(&self, place: Place) -> Vec<DiskTrouble> {
        let trouble = |fault| match fault {
            DiskFault::Slow(extra) => DiskTrouble::Slow(extra.0),
            DiskFault::FsyncStall | DiskFault::WriteStall | DiskFault::Full => DiskTrouble::Blocked,
            DiskFault::FsyncFail => DiskTrouble::FsyncFails,
            DiskFault::FsyncLie => DiskTrouble::Lies,
        };
        self.machine(place).disk().active_faults().map(trouble).collect()
    }

    fn has_bulk(&self) -> bool {
        self.io.scenario.data.is_some()
    }

    fn disk_troubled_until_ns(&self, place: Place) -> u64 {
        self.machine(place).disk().troubled_until(self.now, false).0
    }

    fn disk_lied_until_ns(&self, place: Place) -> u64 {
        self.machine(place).disk().troubled_until(self.now, true).0
    }

    fn virtual_ns(&self, place: Place, unix_ms: i64) -> i64 {
        let shown = self.machine(place).clock().wall_ns(self.now);
        (self.now.0 as i64).saturating_sub(shown.saturating_sub(unix_ms.saturating_mul(1_000_000)))
    }

    fn clock_error_ns(&self, place: Place) -> i64 {
        self.machine(place).clock().error_ns(self.now)
    }

    fn clock_drift_ppm(&self, place: Place) -> i32 {
        self.machine(place).clock().drift_ppm()
    }

    fn config_was_unsynced(&self, place: Place) -> bool {
        self.machine(place).config_was_unsynced()
    }

    fn fsync_was_interrupted(&self, place: Place) -> bool {
        self.machine(place).fsync_was_interrupted()
    }

    fn last_drop_ns(&self, from: Place, to: Place) -> Option<u64> {
        self.io.network.last_drop(host_of(from), host_of(to)).map(|at| at.0)
    }

    fn reaches(&self, from: Place, to: Place) -> bool {
        self.io.network.reaches(host_of(from), host_of(to))
    }

    fn served_slots(&self, place: Place) -> SlotSet {
        self.slots_served_by(place)
    }

    fn is_path_cut(&self, from: u32, to: u32) -> bool {
        self.io.network.is_cut(HostIx(from), HostIx(to))
    }

    fn is_path_rejected(&self, from: u32, to: u32) -> bool {
        self.io.network.is_rejected(HostIx(from), HostIx(to))
    }

    fn has_address(&self, place: Place, address: AddressIx) -> bool {
        let Io { registry, addresses, .. } = self.io;
        let host = host_of(place);
        let known = registry.address_of(address);
        let Some(ip) = known.ip.and_then(|ip| registry.resolve(ip)) else { return false };
        let own_ip = addresses.ip(host);
        let bus_port = addresses.ports(place).bus;
        (ip, known.cport) == (own_ip, bus_port)
            || addresses.route_connection(own_ip, SocketAddr::new(ip, known.cport)) == Some((host, bus_port))
    }

    fn stored_value(&self, place: Place, key: &[u8]) -> Option<StoredValue> {
        self.hosts[place].stored_value(key)
    }

    fn key_state(&self, place: Place, database: u32, key: &[u8]) -> Option<KeyState> {
        self.hosts[place].model_process()?.key_state(database, key)
    }

    fn key_in_migrate(&self, place: Place, key: &[u8]) -> Option<KeyState> {
        self.hosts[place].model_process()?.key_in_migrate(key)
    }

    fn keys_at_exit(&self, place: Place) -> &[SavedKey] {
        &self.machine(place).keys_at_exit
    }

    fn key_clock_ms(&self, place: Place) -> i64 {
        let wall_ms = self.machine(place).clock().wall_ms(self.now);
        self.io.key_clock_of_host(wall_ms, self.now).unwrap_or(wall_ms)
    }

    fn unfinished_operations(&self) -> Vec<Operation> {
        self.clients.unfinished_operations(self.now.0)
    }

    fn stored_data(&self, place: Place) -> StoredData {
        let machine = self.machine(place);
        rcsim_node::stored_data(machine.settings(), machine.behaviour(), &machine.read_all_files())
    }

    fn compare_with_aof(&self, place: Place) -> Option<AofComparison> {
        self.hosts[place].model_process()?.compare_with_aof(&|| self.machine(place).read_all_files())
    }

    fn can_read_stored_data(&self, place: Place) -> bool {
        let machine = self.machine(place);
        let read = || {
            rcsim_node::stored_data_of_binary(
                machine.settings(),
                machine.behaviour().version,
                &machine.read_all_files(),
            )
        };
        self.io.binaries.binary_of(place).is_none() || read().is_some()
    }
}
