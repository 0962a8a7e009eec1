//! Output from a thread of its own: the cluster goes on when its output is a full pipe, as in many test fixtures.

use std::sync::mpsc::{Receiver, SyncSender, TrySendError, channel, sync_channel};
use std::time::Duration;

use crate::exit::CommandError;
use crate::output::terminal::Terminal;

/// Texts that may wait for the reader; further ones are left out.
const MAX_WAITING: usize = 256;
/// How long the end of the command waits for the reader.
const END_LIMIT: Duration = Duration::from_secs(1);

/// What is printed, and how.
enum Text {
    /// For users.
    Result(String),
    /// For programs, unchanged.
    Exact(String),
    Note(String),
    Error(String),
}

/// The output of `rcsim serve`.
pub(super) struct Output {
    sender: SyncSender<Text>,
    /// Disconnected when everything is printed.
    printing: Receiver<()>,
    /// Lines that were left out since the last text.
    skipped: usize,
    /// Whether programs read it.
    pub(super) is_json: bool,
}

impl Output {
    pub(super) fn start(terminal: &Terminal, is_json: bool) -> Output {
        let (sender, texts) = sync_channel(MAX_WAITING);
        let (is_printing, printing) = channel();
        let terminal = terminal.clone();
        #[expect(clippy::disallowed_methods, reason = "it only writes output; no run depends on it")]
        std::thread::spawn(move || {
            // Dropped at the end of the thread.
            let _is_printing: std::sync::mpsc::Sender<()> = is_printing;
            for text in texts {
                // What cannot be written, to a full disk for example, is no reason to end the cluster.
                let _: Result<(), CommandError> = match text {
                    Text::Result(text) => terminal.result(&text),
                    Text::Exact(text) => terminal.exact(&text),
                    Text::Note(text) => {
                        terminal.note(&text);
                        Ok(())
                    }
                    Text::Error(text) => {
                        terminal.error(&text);
                        Ok(())
                    }
                };
            }
        });
        Output { sender, printing, skipped: 0, is_json }
    }

    /// Prints text for users.
    pub(super) fn result(&mut self, text: String) {
        self.send(Text::Result(text));
    }

    /// Prints a line for programs.
    pub(super) fn line(&mut self, line: &str) {
        self.send(Text::Exact(format!("{line}\n")));
    }

    /// Prints a note to standard error.
    pub(super) fn note(&mut self, text: String) {
        self.send(Text::Note(text));
    }

    /// Prints an error to standard error.
    pub(super) fn error(&mut self, text: String) {
        self.send(Text::Error(text));
    }

    fn send(&mut self, text: Text) {
        if self.skipped > 0 {
            let remark = match self.is_json {
                true => Text::Exact(format!("{{\"skipped_lines\":{}}}\n", self.skipped)),
                false => Text::Result(format!(
                    "… {} lines left out, because nobody read the output\n",
                    self.skipped
                )),
            };
            if self.sender.try_send(remark).is_ok() {
                self.skipped = 0;
            }
        }
        match self.sender.try_send(text) {
            Err(TrySendError::Full(Text::Result(text) | Text::Exact(text))) => {
                self.skipped += text.lines().count();
            }
            // Notes and errors answer a typed order, so a user reads them.
            Err(TrySendError::Full(Text::Note(_) | Text::Error(_)) | TrySendError::Disconnected(_))
            | Ok(()) => {}
        }
    }

    /// Waits until everything is printed, but not for a full pipe.
    pub(super) fn finish(self) {
        drop(self.sender);
        let _ = self.printing.recv_timeout(END_LIMIT);
    }
}
