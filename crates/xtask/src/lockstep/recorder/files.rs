//! Records the reads of redis.conf and nodes.conf, and the writes of nodes.conf.

use rcsim_process_api::{FileAnswer, FileError, FileId, FileRequest, RequestId};

use crate::lockstep::transcript::{Save, Transcript, Turn};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Configuration,
    NodesConf,
}

/// The file of interest that the server has opened last.
#[derive(Debug, Default)]
pub(super) struct Files {
    open: Option<(FileId, Kind)>,
    /// The unanswered request that opens or reads the file.
    awaited: Option<(RequestId, Kind)>,
    /// The wall clock when the file was opened, in Unix ms.
    opened_ms: i64,
    is_written: bool,
    /// The length of the part of the transcript's configuration that comes from the file.
    configuration_length: usize,
}

impl Files {
    pub(super) fn on_request(&mut self, id: RequestId, request: &FileRequest, now_ms: i64, turn: &mut Turn) {
        let is_nodes_conf = |file: &FileId| self.open == Some((*file, Kind::NodesConf));
        match request {
            FileRequest::Open { path, .. } => {
                if let Some(kind) = kind_of(path) {
                    (self.awaited, self.opened_ms, self.is_written) = (Some((id, kind)), now_ms, false);
                }
            }
            FileRequest::Read { file, .. } => {
                if let Some((_, kind)) = self.open.filter(|(open, _)| open == file) {
                    self.awaited = Some((id, kind));
                }
            }
            FileRequest::Write { file, bytes, .. } if is_nodes_conf(file) && !self.is_written => {
                self.is_written = true;
                // Redis 7.0 pads a shorter text to the old length (NC-4).
                let text = String::from_utf8_lossy(bytes).trim_end_matches(['\n', '\0']).to_owned();
                turn.saves.push(Save { at_ms: self.opened_ms, text, is_synced: false });
            }
            FileRequest::Sync { file } if is_nodes_conf(file) => {
                turn.saves.last_mut().into_iter().for_each(|save| save.is_synced = true);
            }
            FileRequest::Close { file } => _ = self.open.take_if(|(open, _)| open == file),
            _ => {}
        }
    }

    pub(super) fn on_answer(
        &mut self,
        id: RequestId,
        answer: &Result<FileAnswer, FileError>,
        transcript: &mut Transcript,
    ) {
        let Some((_, kind)) = self.awaited.take_if(|(awaited, _)| *awaited == id) else { return };
        if kind == Kind::NodesConf && transcript.booted_ms == 0 {
            transcript.booted_ms = self.opened_ms;
        }
        match (answer, kind) {
            (Ok(FileAnswer::Opened(file)), _) => self.open = Some((*file, kind)),
            (Ok(FileAnswer::Bytes(bytes)), Kind::NodesConf) => transcript.nodes_conf.extend(bytes),
            // The command line comes after the file. CONFIG REWRITE reads the file again.
            (Ok(FileAnswer::Bytes(bytes)), Kind::Configuration) if transcript.turns.is_empty() => {
                let text = String::from_utf8_lossy(bytes);
                transcript.configuration.insert_str(self.configuration_length, &text);
                self.configuration_length += text.len();
            }
            _ => {}
        }
    }
}

/// Any file in the data directory with `.conf` in its name is taken for nodes.conf or its temporary file (DV-4).
fn kind_of(path: &str) -> Option<Kind> {
    match path.strip_prefix(rcsim_process_api::DATA_DIRECTORY) {
        Some(name) => name.contains(".conf").then_some(Kind::NodesConf),
        None => path.ends_with(".conf").then_some(Kind::Configuration),
    }
}
