//! Follows a server's own epochs, and derives the events about its config epoch.

use rcsim_observe::Event;
use rcsim_observe::reason::EpochCause;
use rcsim_protocol::Epoch;
use rcsim_protocol::bus::Body;

use super::command::ClusterCommand;
use super::config_file::SavedEpochs;
use super::evidence::{EventSink, Evidence, Observation};
use super::statement::Statement;
use super::table::NodeTable;

/// The epochs of one process, as it last showed them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Epochs {
    pub current: Epoch,
    pub last_vote: Epoch,
    /// The node's own config epoch. A replica does not show it, so it keeps the value that it had as a master.
    pub config: Epoch,
}

impl Epochs {
    pub(super) fn start(&mut self, saved: SavedEpochs, table: &NodeTable) {
        self.take_saved(saved);
        // A server raises currentEpoch to the greatest config epoch in the file (NC-11).
        self.current = table.entries().map(|entry| entry.config_epoch).fold(self.current, Epoch::max);
        if table.myself().is_master() {
            self.config = table.myself().config_epoch;
        }
    }

    /// Takes the epochs that the server is writing to nodes.conf. Only these can lower the values: a packet may have
    /// waited in a send buffer.
    pub(super) fn take_saved(&mut self, saved: SavedEpochs) {
        (self.current, self.last_vote) = (saved.current, saved.last_vote);
    }

    pub(super) fn observe(
        &mut self,
        observation: &Observation,
        evidence: &Evidence<'_>,
        sink: &mut EventSink,
    ) {
        match *observation {
            Observation::Sent(ref packet) if packet.sender() == evidence.after.me() => {
                self.current = self.current.max(packet.message.header.current_epoch);
            }
            Observation::Logged(Statement::ElectionStarted(epoch)) => self.current = self.current.max(epoch),
            Observation::Logged(Statement::VoteGranted(_, epoch)) => {
                (self.current, self.last_vote) = (epoch, epoch)
            }
            // Some versions log a new epoch only after they have saved it, so the table has shown it already.
            Observation::Logged(
                Statement::ConfigEpoch(epoch, _) | Statement::EpochCollision { new_epoch: epoch, .. },
            ) if epoch == self.config => (),
            // The event of a reset follows those of the nodes that it removes.
            Observation::Logged(Statement::ConfigEpoch(_, EpochCause::Reset)) => (),
            Observation::Logged(Statement::ConfigEpoch(epoch, cause)) => {
                self.change_config_epoch(epoch, cause, sink)
            }
            Observation::Logged(Statement::EpochCollision { other, new_epoch }) => {
                sink.emit(Event::EpochCollision { other, epoch: self.config });
                self.change_config_epoch(new_epoch, EpochCause::Collision, sink);
            }
            _ => (),
        }
    }

    /// Emits a change of the config epoch that the log has not stated.
    pub(super) fn compare_tables(&mut self, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let before = evidence.before.myself();
        let myself = evidence.after.myself();
        let epoch = myself.config_epoch;
        if !myself.is_master() || epoch == self.config || myself.node != before.node {
            return;
        }
        let is_about_me = |body: &Body| matches!(body, Body::Update(update) if update.node == myself.node);
        let rival = evidence.heartbeats().map(|packet| &packet.message.header).find(|header| {
            header.master.is_none() && header.config_epoch == self.config && header.sender != myself.node
        });
        if !before.is_master() {
            // A promoted replica shows its own epoch for the first time.
            self.config = epoch;
            self.current = self.current.max(epoch);
        } else if evidence.has_command(&ClusterCommand::SetConfigEpoch) {
            self.change_config_epoch(epoch, EpochCause::Command, sink);
        } else if evidence.heartbeats().map(|packet| &packet.message.header).any(|header| {
            header.master == Some(myself.node) && (epoch < self.config || epoch == header.config_epoch)
        }) {
            self.change_config_epoch(epoch, EpochCause::LateMessage, sink);
        } else if epoch < self.config || evidence.packets().any(|packet| is_about_me(&packet.message.body)) {
            self.change_config_epoch(epoch, EpochCause::Update, sink);
        } else if let Some(rival) = rival
            && evidence.commands.is_empty()
        {
            sink.emit(Event::EpochCollision { other: rival.sender, epoch: self.config });
            self.change_config_epoch(epoch, EpochCause::Collision, sink);
        } else {
            self.change_config_epoch(epoch, EpochCause::Bump, sink);
        }
    }

    /// Emits the events of CLUSTER RESET HARD if the node has a new ID.
    pub(super) fn compare_ids(&mut self, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let myself = evidence.after.myself();
        if myself.node != evidence.before.me() {
            *self = Epochs::default();
            self.change_config_epoch(myself.config_epoch, EpochCause::Reset, sink);
            sink.emit(Event::IdentityChanged { node: myself.node });
        }
    }

    fn change_config_epoch(&mut self, epoch: Epoch, cause: EpochCause, sink: &mut EventSink) {
        self.config = epoch;
        // The next write of nodes.conf corrects this if the server has not raised currentEpoch.
        self.current = self.current.max(epoch);
        sink.emit(Event::ConfigEpochChanged { epoch, cause });
    }
}
