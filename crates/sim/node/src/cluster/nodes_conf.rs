//! Writes nodes.conf, the cluster state that survives a restart, in Redis' text format.
//!
//! The file has one line per node, as in CLUSTER NODES, and a line with the epochs. `protocol` parses the file,
//! and `restore` applies it. Rules: NC-2, NC-3, NC-5 … NC-11, CM-6, EP-8.

mod fields;
mod formed;
mod restore;
mod saved_lines;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};

use rcsim_protocol::nodes_conf::{CorruptConfig, Damage, SavedConfig, parse};
use rcsim_protocol::{Behaviour, Change, Epoch, Gather, NodeFlags, NodeId, NodeIx, Registry, Rule, Slot};

pub use crate::text::config_file::ConfigFile;
pub use formed::{FormedFile, FormedLines};
pub(crate) use saved_lines::{LineTexts, SavedLines};

use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::disk::{DiskJob, DiskRequest, DiskStep, DiskWaiter};
use crate::effect::Effect;
use crate::text::config_file::link_state;

/// The typical length of a line in bytes, used to reserve capacity.
const LINE_LEN: usize = 160;

/// Checks and parses the nodes.conf that a process finds; `None` if the file is missing or empty. Empty lines and
/// trailing zero bytes are allowed (NC-5).
pub(crate) fn load(file: Option<&[u8]>, behaviour: Behaviour) -> Result<Option<SavedConfig>, CorruptConfig> {
    let Some(text) = file.filter(|text| !text.is_empty()) else { return Ok(None) };
    if !behaviour.keeps(Rule::BlankLinesAreSkipped) {
        let body = text.strip_suffix(b"\n").unwrap_or(text);
        let blank = body.split(|byte| *byte == b'\n').position(|line| line.is_empty() || line.contains(&0));
        if let Some(index) = blank {
            return Err(CorruptConfig { line: Some(index as u32 + 1), damage: Damage::Blanks });
        }
    }
    fields::check_fields(text, behaviour.version)?;
    let saved = parse(text)?;
    if behaviour.has(Change::SavedCyclesStopStart)
        && let Some(node) = node_in_a_cycle(&saved)
    {
        return Err(CorruptConfig { line: None, damage: Damage::Cycle(node.to_string()) });
    }
    Ok(Some(saved))
}

/// A node whose chain of masters leads back to it (DV-147).
fn node_in_a_cycle(saved: &SavedConfig) -> Option<NodeId> {
    let masters: BTreeMap<NodeId, NodeId> =
        saved.nodes.iter().filter_map(|it| Some((it.id, it.master?))).gather();
    masters.keys().copied().find(|node| {
        let chain = std::iter::successors(masters.get(node), |master| masters.get(*master));
        chain.take(masters.len()).any(|master| master == node)
    })
}

impl Cluster {
    /// The text of nodes.conf: a line for each node that is not in handshake, then the epochs (NC-2).
    pub(crate) fn nodes_conf(&self, registry: &Registry) -> String {
        let saved = |node: &&NodeIx| !self.view.flags(**node).any(NodeFlags::HANDSHAKE);
        let mut text = String::with_capacity(LINE_LEN * (self.view.order().len() + 1));
        for &subject in self.view.order().iter().filter(saved) {
            let line = NodesConfLine { cluster: self, subject, registry, is_saved: true };
            writeln!(text, "{line}").expect("a string takes any text");
        }
        text + &self.epochs_line()
    }

    /// The `vars` line of nodes.conf, with its newline (NC-2).
    fn epochs_line(&self) -> String {
        let remembered = self.keeps(Rule::VoteIsRemembered);
        let last_vote = if remembered { self.last_vote_epoch } else { Epoch::ZERO };
        format!("vars currentEpoch {} lastVoteEpoch {last_vote}\n", self.current_epoch)
    }

    /// A node's line in CLUSTER NODES, without the newline (NC-3).
    pub(super) fn cluster_nodes_line(&self, subject: NodeIx, registry: &Registry) -> String {
        NodesConfLine { cluster: self, subject, registry, is_saved: false }.to_string()
    }

    /// A node's line in nodes.conf. Later versions save more fields than CLUSTER NODES shows (DV-63).
    pub(super) fn nodes_conf_line(&self, subject: NodeIx, registry: &Registry) -> String {
        NodesConfLine { cluster: self, subject, registry, is_saved: true }.to_string()
    }

    /// Writes nodes.conf now; a failure ends the process (BS-4).
    pub(crate) fn save_config(&mut self, fsync: bool, cx: &mut Context<'_>) {
        let steps = self.begin_save(fsync, cx);
        cx.effects.push(Effect::Disk(DiskRequest { job: DiskJob::Config, wait: DiskWaiter::Process, steps }));
        self.emit_saved(fsync, cx);
    }

    /// Returns the disk steps that write nodes.conf as it is now.
    pub(crate) fn begin_save(&mut self, fsync: bool, cx: &mut Context<'_>) -> Vec<DiskStep> {
        // This write replaces a deferred write. If it has no fsync, a deferred fsync flag stays set for the next write.
        self.deferred.save = false;
        self.deferred.fsync &= !fsync;
        let fsync = fsync && self.keeps(Rule::ConfigIsSynced);
        let file = self.settings.cluster_config_file.clone();
        let content = self.config_file(cx);
        match self.has(Change::ConfigIsReplaced) {
            true => replace_file_steps(file, content, fsync, cx.now_ms),
            false => overwrite_file_steps(file, content, fsync, self.keeps(Rule::CutAfterSync)),
        }
    }

    /// Emits the event for the steps of [`Cluster::begin_save`].
    pub(crate) fn emit_saved(&self, fsync: bool, cx: &mut Context<'_>) {
        cx.emit(rcsim_observe::Event::ConfigSaved { fsync: fsync && self.keeps(Rule::ConfigIsSynced) });
    }
}

/// The disk steps that overwrite nodes.conf in place, and truncate it only after the fsync (NC-4).
fn overwrite_file_steps(
    file: String,
    content: ConfigFile,
    fsync: bool,
    cut_after_sync: bool,
) -> Vec<DiskStep> {
    let length = content.size();
    let mut steps = vec![DiskStep::WriteOver { file: file.clone(), content }];
    if !cut_after_sync {
        steps.insert(0, DiskStep::Create { file: file.clone() });
    }
    if fsync {
        steps.push(DiskStep::Fsync { file: file.clone() });
    }
    steps.push(DiskStep::Truncate { file, length });
    steps
}

/// The disk steps that write a temporary file and rename it to nodes.conf (DV-4).
fn replace_file_steps(file: String, content: ConfigFile, fsync: bool, now_ms: i64) -> Vec<DiskStep> {
    let new = format!("{file}.tmp-1-{now_ms}");
    let mut steps =
        vec![DiskStep::Create { file: new.clone() }, DiskStep::WriteOver { file: new.clone(), content }];
    if fsync {
        steps.push(DiskStep::Fsync { file: new.clone() });
    }
    steps.push(DiskStep::Rename { from: new, to: file });
    if fsync {
        steps.push(DiskStep::FsyncDirectory);
    }
    steps
}

/// One line of nodes.conf. Whatever it reads about another node must also be compared in `saved_lines`.
struct NodesConfLine<'a> {
    cluster: &'a Cluster,
    subject: NodeIx,
    registry: &'a Registry,
    is_saved: bool,
}

impl fmt::Display for NodesConfLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NodesConfLine { cluster, subject, .. } = *self;
        let ping_sent = cluster.view.peer(subject).ping_sent();
        let pong_received = cluster.view.pong_received(subject);
        let epoch = cluster.view.displayed_config_epoch(subject);
        let state = link_state(cluster.view.shows_as_connected(subject));
        self.write_head(f)?;
        write!(f, " {ping_sent} {pong_received} {epoch} {state}")?;
        self.write_tail(f)
    }
}

impl NodesConfLine<'_> {
    /// Writes the ID, the address, the flags and the master.
    fn write_head(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        let view = &self.cluster.view;
        let subject = self.subject;
        let peer = view.peer(subject);
        let flags = view.flags(subject);
        let address = self.registry.address_of(view.address(subject));
        write!(f, "{} ", self.registry.id(subject))?;
        match self.is_saved {
            true => address.ip.iter().try_for_each(|ip| write!(f, "{ip}"))?,
            false => f.write_str(&self.cluster.client_ip(subject, self.registry))?,
        }
        let port =
            if self.is_saved { address.port } else { self.cluster.client_port(subject, self.registry) };
        write!(f, ":{port}@{}", address.cport)?;
        let hostname = self.cluster.hostname_of(subject);
        if self.is_saved && self.cluster.has(Change::ShardIds) {
            write!(f, ",{}", hostname.unwrap_or_default())?;
            self.write_fields(f)?;
        } else if let Some(hostname) = hostname {
            write!(f, ",{hostname}")?;
        }
        let master = peer.master.map(|master| self.registry.id(master));
        let master: &dyn fmt::Display = master.as_ref().map_or(&"-", |master| master);
        write!(f, " {flags} {master}")
    }

    /// Writes the slots.
    fn write_tail(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        let peer = self.cluster.view.peer(self.subject);
        let flags = self.cluster.view.flags(self.subject);
        if !peer.slots.is_empty() {
            write!(f, " {}", peer.slots)?;
        }
        if flags.any(NodeFlags::MYSELF) { self.open_slots(f) } else { Ok(()) }
    }

    /// Writes the `name=value` fields after the hostname, without those that have no value (DV-63).
    fn write_fields(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        let cluster = self.cluster;
        let subject = self.subject;
        let names = cluster.names_of(subject);
        let number = |number: u32| if number == 0 { String::new() } else { number.to_string() };
        let secret = cluster.view.peer(subject).details().client_ip;
        let addresses = [
            ("replica-priority", number(names.priority)),
            ("availability-zone", names.zone),
            ("client-tls-port", number(names.client_tls_port.into())),
            ("client-tcp-port", number(names.client_port.into())),
            ("client-ipv6", names.client_ipv6),
            ("client-ipv4", secret.map_or(names.client_ipv4, |secret| secret.to_string())),
        ];
        for (name, value) in addresses.iter().filter(|(_, value)| !value.is_empty()) {
            write!(f, ",{name}={value}")?;
        }
        f.write_str(",tls-port=0")?;
        if !names.node_name.is_empty() {
            write!(f, ",nodename={}", names.node_name)?;
        }
        cluster.shards.of(subject).map_or(Ok(()), |shard| write!(f, ",shard-id={shard}"))
    }

    /// Writes the migrating and importing slots in ascending order. A slot in both states is shown as migrating (NC-3).
    fn open_slots(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        let migrating = &self.cluster.slots.migrating;
        let importing = &self.cluster.slots.importing;
        let open: BTreeSet<&Slot> = migrating.keys().chain(importing.keys()).gather();
        open.into_iter().try_for_each(|slot| match (migrating.get(slot), importing.get(slot)) {
            (Some(target), _) => write!(f, " [{slot}->-{}]", self.registry.id(*target)),
            (None, Some(source)) => write!(f, " [{slot}-<-{}]", self.registry.id(*source)),
            (None, None) => Ok(()),
        })
    }
}
