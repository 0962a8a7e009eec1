//! Follows a server's reads and writes of nodes.conf.
//!
//! A server either overwrites the file in place (NC-4), or writes a temporary file and renames it (DV-4). Releases differ
//! in when they close the file. So a save ends as soon as the file is closed, has its name, and is as durable as it will get.

use rcsim_process_api::{FileAnswer, FileError, FileId, FileRequest, RequestId, Task};
use rcsim_protocol::Epoch;

use super::evidence::Observation;

/// The `vars` line of nodes.conf.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SavedEpochs {
    pub current: Epoch,
    pub last_vote: Epoch,
}

/// A request whose answer matters.
#[derive(Clone, Copy, Debug)]
enum Awaited {
    Open { is_temporary: bool },
    Read,
    Write,
    Sync,
    Rename,
    DirectorySync,
}

/// The progress of one save.
#[derive(Clone, Debug)]
struct Save {
    file: FileId,
    is_temporary: bool,
    text: Vec<u8>,
    is_synced: bool,
    is_closed: bool,
    is_renamed: bool,
    is_directory_synced: bool,
    has_failed: bool,
}

/// The known state of one process's nodes.conf.
#[derive(Clone, Debug, Default)]
pub(super) struct ConfigFile {
    /// The file that was opened last, for a save or for loading.
    open: Option<Save>,
    /// The task that uses the file; the requests of other tasks are ignored.
    task: Option<Task>,
    awaited: Option<(RequestId, Awaited)>,
    /// The text that the server loaded at its start.
    loaded: Vec<u8>,
    /// The text of the last finished save.
    saved: Option<Vec<u8>>,
}

impl ConfigFile {
    /// Takes note of a request. If the main thread writes a `vars` line, returns its epochs.
    pub(super) fn on_request(
        &mut self,
        id: RequestId,
        task: Task,
        request: &FileRequest,
        file_name: &str,
        observations: &mut Vec<Observation>,
    ) -> Option<SavedEpochs> {
        if let FileRequest::Open { path, .. } = request {
            let suffix = base_name(path).strip_prefix(base_name(file_name))?;
            if suffix.is_empty() || suffix.starts_with(".tmp") {
                self.end_closed_save(observations);
                self.awaited = Some((id, Awaited::Open { is_temporary: !suffix.is_empty() }));
                self.task = Some(task);
                observations.push(Observation::ConfigOpened);
            }
            return None;
        }
        let save = self.open.as_mut()?;
        if self.task != Some(task) {
            return None;
        }
        match request {
            FileRequest::Read { file, .. } if *file == save.file => self.awaited = Some((id, Awaited::Read)),
            FileRequest::Write { file, bytes, .. } if *file == save.file => {
                self.awaited = Some((id, Awaited::Write));
                save.text.extend_from_slice(bytes);
                save.is_synced = false;
                return if task == Task::MainThread { parse_epochs(&save.text) } else { None };
            }
            FileRequest::Sync { file } if *file == save.file => self.awaited = Some((id, Awaited::Sync)),
            FileRequest::Sync { .. } if save.is_renamed => self.awaited = Some((id, Awaited::DirectorySync)),
            FileRequest::Rename { to, .. } if base_name(to) == base_name(file_name) => {
                self.awaited = Some((id, Awaited::Rename));
            }
            FileRequest::Close { file } if *file == save.file => {
                save.is_closed = true;
                self.end_complete_save(observations);
            }
            _ => (),
        }
        None
    }

    /// The main thread has turned to other work, so a save of its own that lacks a step will not get it.
    pub(super) fn on_other_work(&mut self, observations: &mut Vec<Observation>) {
        if self.task == Some(Task::MainThread) && self.awaited.is_none() {
            self.end_closed_save(observations);
        }
    }

    pub(super) fn on_answer(
        &mut self,
        id: RequestId,
        answer: &Result<FileAnswer, FileError>,
        observations: &mut Vec<Observation>,
    ) {
        let Some((_, awaited)) = self.awaited.take_if(|(request, _)| *request == id) else { return };
        match (awaited, answer, &mut self.open) {
            (Awaited::Open { is_temporary }, Ok(FileAnswer::Opened(file)), open) => {
                *open = Some(Save::new(*file, is_temporary));
            }
            (Awaited::Open { .. }, ..) | (_, _, None) => (),
            (Awaited::Read, Ok(FileAnswer::Bytes(bytes)), _) => self.loaded.extend_from_slice(bytes),
            (_, Err(_), Some(save)) => save.has_failed = true,
            (Awaited::Sync, _, Some(save)) => save.is_synced = true,
            (Awaited::Rename, _, Some(save)) => save.is_renamed = true,
            (Awaited::DirectorySync, _, Some(save)) => save.is_directory_synced = true,
            (Awaited::Read | Awaited::Write, ..) => (),
        }
        self.end_complete_save(observations);
    }

    /// Whether the server found no nodes.conf at its start, or an empty one.
    pub(super) fn was_missing(&self) -> bool {
        self.loaded.is_empty()
    }

    /// The text that the server saved last, or else loaded.
    pub(super) fn text(&self) -> &[u8] {
        self.saved.as_ref().unwrap_or(&self.loaded)
    }

    /// The text that the server saved last; `None` before its first save, and during a save.
    pub(super) fn settled_text(&self) -> Option<&[u8]> {
        if self.open.is_none() && self.awaited.is_none() { self.saved.as_deref() } else { None }
    }

    /// The text of the current save, while the server waits for its write.
    pub(super) fn text_being_written(&self) -> Option<&[u8]> {
        let save = self.open.as_ref()?;
        if !matches!(self.awaited, Some((_, Awaited::Write))) {
            return None;
        }
        Some(&save.text)
    }

    /// Whether the server has begun to open the file, and has not written to it yet.
    pub(super) fn is_about_to_write(&self) -> bool {
        matches!(self.awaited, Some((_, Awaited::Open { .. })))
            || self.open.as_ref().is_some_and(|save| save.text.is_empty())
    }

    /// The epochs in [`ConfigFile::text`].
    pub(super) fn epochs(&self) -> SavedEpochs {
        parse_epochs(self.text()).unwrap_or_default()
    }

    fn end_complete_save(&mut self, observations: &mut Vec<Observation>) {
        if self.open.as_ref().is_some_and(|save| !save.lacks_step()) {
            self.end_closed_save(observations);
        }
    }

    fn end_closed_save(&mut self, observations: &mut Vec<Observation>) {
        let Some(save) = self.open.take_if(|save| save.is_closed) else { return };
        if !save.text.is_empty() && !save.has_failed && save.is_renamed == save.is_temporary {
            let is_synced = save.is_synced && save.is_directory_synced == save.is_temporary;
            observations.push(Observation::ConfigSaved { is_synced });
            self.saved = Some(save.text);
        }
    }
}

impl Save {
    fn new(file: FileId, is_temporary: bool) -> Save {
        Save {
            file,
            is_temporary,
            text: Vec::new(),
            is_synced: false,
            is_closed: false,
            is_renamed: false,
            is_directory_synced: false,
            has_failed: false,
        }
    }

    /// Whether a temporary file has not got its name yet, or is durable although that name is not.
    fn lacks_step(&self) -> bool {
        let lacks_directory_sync = self.is_synced && !self.is_directory_synced;
        self.is_temporary && !self.has_failed && (!self.is_renamed || lacks_directory_sync)
    }
}

fn base_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// Reads the last `vars` line; a missing variable is 0.
fn parse_epochs(text: &[u8]) -> Option<SavedEpochs> {
    let line = text.rsplit(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(b"vars "))?;
    let line = String::from_utf8_lossy(line);
    let value = |name| {
        let digits = line.split(' ').skip_while(|word| *word != name).nth(1);
        Epoch(digits.and_then(|digits| digits.trim_end_matches('\0').parse().ok()).unwrap_or(0))
    };
    Some(SavedEpochs { current: value("currentEpoch"), last_vote: value("lastVoteEpoch") })
}
