//! Routes each answer of the disk to the part that asked, and answers the world's questions about files and forks.

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::Reply;
use rcsim_protocol::settings::ConfigSaveBehavior;

use crate::context::Context;
use crate::data::disk::{DiskAnswer, DiskJob};
use crate::data::persistence::{DataDamage, SavePurpose};
use crate::data::rdb::RdbError;
use crate::data::replication::BulkPiece;
use crate::data::slot_channel::SlotChannel;
use crate::node::Node;

impl Node {
    /// The data files that a long-running node has on its disk, as paths and contents.
    pub fn files_of_long_running_node(&self) -> Vec<(String, Vec<u8>)> {
        self.data.files_of_long_running_node(self.clock())
    }

    /// The reason why the data on the disk could not be loaded, as the process logged it before it exited.
    pub fn data_damage(&self) -> Option<&DataDamage> {
        self.data.persistence().data_damage()
    }

    /// The connection that the child with this number writes to, if it exports slots.
    pub fn channel_of_export_child(&self, child: u32) -> Option<SlotChannel> {
        self.data.channel_of_export_child(child)
    }

    /// Records how long the last fork took, in microseconds, for INFO.
    pub fn set_last_fork_duration(&mut self, micros: u64) {
        self.data.set_last_fork_duration(micros);
    }

    /// Parses the RDB file that a real master has sent, and returns it as the last piece of the transfer. `streamed`: the
    /// file came between two EOF marks (diskless), not after its length.
    ///
    /// # Errors
    /// This node cannot read the file, for example because a later version wrote it.
    pub fn read_snapshot(&self, file: &[u8], streamed: bool) -> Result<BulkPiece, RdbError> {
        self.data.read_snapshot(file, streamed)
    }

    /// Handles an answer of the disk. After the last answer that the process waited for, the turn continues.
    pub(crate) fn handle_disk_answer(
        &mut self,
        DiskAnswer { job, result }: DiskAnswer,
        cx: &mut Context<'_>,
    ) {
        match job {
            DiskJob::Config => {
                let goes_on = self.settings.cluster_config_save_behavior == ConfigSaveBehavior::BestEffort;
                if result.is_err() && !goes_on {
                    self.exit(ExitCause::ConfigNotSaved, cx);
                }
                return;
            }
            DiskJob::ConfigOnRequest => {
                let reply = match result {
                    Ok(()) => {
                        self.cluster.emit_saved(true, cx);
                        Reply::ok()
                    }
                    Err(failure) => {
                        Reply::err(format_args!("error saving the cluster node config: {}", failure.error))
                    }
                };
                self.with_server(|server, parts| server.answer_file_saver(reply, parts, cx));
            }
            DiskJob::AofFsync => return self.data.handle_aof_fsync_result(result),
            DiskJob::AofRewrite => return self.data.note_aof_rewrite_child_exit(result),
            DiskJob::AofWrite { synced } => {
                if let Err(why) = self.data.handle_aof_write_result(synced, result, cx) {
                    self.exit(why, cx);
                }
            }
            DiskJob::AofStart => {
                if result.is_err() {
                    self.exit(ExitCause::AofNotWritten, cx);
                }
            }
            DiskJob::AofOpen => self.data.fork_aof_rewrite_child(result, cx),
            DiskJob::AofInstall => self.data.finish_aof_rewrite(result, cx),
            DiskJob::Users => {
                self.with_server(|server, parts| server.finish_acl_save(result.is_ok(), parts, cx))
            }
            DiskJob::Unlink | DiskJob::AofClose => return,
            DiskJob::SnapshotChild => return self.data.note_bgsave_child_exit(result),
            DiskJob::Snapshot | DiskJob::LastSnapshot => match self.data.finish_foreground_save(result, cx) {
                Some(SavePurpose::Save) => {
                    let reply = if result.is_ok() { Reply::ok() } else { Reply::error("ERR") };
                    self.with_server(|server, parts| server.answer_file_saver(reply, parts, cx));
                }
                Some(SavePurpose::Shutdown) => self.finish_shutdown(result.is_ok(), cx),
                Some(SavePurpose::Flush) | None => {}
            },
            DiskJob::ReceivedSnapshot => {
                let (data, host) = &mut self.split_data();
                data.handle_received_rdb_saved(result, host, cx);
            }
            DiskJob::AofHistory => {}
        }
        if let Some(flush) = self.data.count_blocking_disk_answer()
            && !self.has_exited()
        {
            self.finish_turn(flush, cx);
            if self.server.has_answered_clients() && !self.has_exited() {
                self.run_follow_up_turns(cx);
            }
        }
    }
}
