//! Records what a user's program prints. Its kernel limits the amount.

use rcsim_observe::summary::Said;

use crate::timeline::ClusterContext;

#[derive(Clone, Debug)]
pub(super) struct Printer {
    journal_index: usize,
    /// For standard output and standard error, the first bytes of a character that a write has split.
    unfinished: [Vec<u8>; 2],
}

impl Printer {
    pub(super) fn new(journal_index: usize) -> Printer {
        Printer { journal_index, unfinished: Default::default() }
    }

    pub(super) fn print(&mut self, bytes: &[u8], is_error: bool, cx: &mut ClusterContext<'_>) {
        cx.schedule.fingerprint().mix_bytes(bytes);
        let buffer = &mut self.unfinished[usize::from(is_error)];
        buffer.extend_from_slice(bytes);
        let end = match std::str::from_utf8(buffer) {
            Err(error) if error.error_len().is_none() => error.valid_up_to(),
            _ => buffer.len(),
        };
        let text = String::from_utf8_lossy(&buffer[..end]).into_owned();
        let at_ns = cx.schedule.now().0;
        buffer.drain(..end);
        let output = &mut cx.io.journal.programs[self.journal_index].output;
        match output.last_mut() {
            Some(last) if (last.at_ns, last.is_error) == (at_ns, is_error) => last.text += &text,
            _ => output.push(Said { at_ns, is_error, text }),
        }
    }
}
