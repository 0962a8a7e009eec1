//! Output that reaches a client's socket in pieces, with a pause between them: `split-replies`.

use std::io::Write;
use std::time::Duration;

use crate::output_buffer::OutputBuffer;
use crate::pace::RealDeadline;

/// The real time between two pieces: enough for a client to wake up and read the first.
pub(crate) const PAUSE: Duration = Duration::from_millis(1);
/// Output of at most this many bytes is short.
const SHORT: usize = 64;
/// The most cuts in short and in long output. Each costs a pause.
const SHORT_CUTS: usize = 3;
const LONG_CUTS: usize = 7;
/// Lengths that differ by a multiple of this share a count, which bounds the table.
const COUNTED_LENGTHS: usize = 1024;

/// Chooses where output is cut. It counts by length and for all connections together, so that a repeated reply is cut
/// at every offset even if other replies lie between, or if each comes on a new connection.
#[derive(Debug, Default)]
pub(crate) struct Cutter {
    rounds: Vec<usize>,
}

/// The progress of one connection's output.
#[derive(Debug, Default)]
pub(crate) struct Pieces {
    /// The lengths of the pieces that remain, with the next one last. Later output waits until they are sent.
    lengths: Vec<usize>,
    pause: Option<RealDeadline>,
}

impl Cutter {
    /// The lengths of the pieces for this many bytes, with the first one last.
    fn cut(&mut self, length: usize) -> Vec<usize> {
        self.rounds.resize(COUNTED_LENGTHS, 0);
        let round = self.rounds[length % COUNTED_LENGTHS];
        self.rounds[length % COUNTED_LENGTHS] = round.wrapping_add(1);
        let cuts = if length <= SHORT { SHORT_CUTS } else { LONG_CUTS };
        let stride = length.saturating_sub(1).div_ceil(cuts).max(1);
        // The quotient keeps two alternating replies of one length from each getting only every other offset.
        let first = 1 + round.wrapping_add(round / stride) % stride;
        let mut lengths = Vec::new();
        let mut start = 0;
        for end in (first..length).step_by(stride).chain([length]) {
            lengths.push(end - start);
            start = end;
        }
        lengths.reverse();
        lengths
    }
}

impl Pieces {
    /// Whether output waits for the end of a pause, and not for room in the socket.
    pub(crate) fn is_pausing(&self) -> bool {
        self.pause.is_some()
    }

    /// Writes the next piece if it is due. Returns `false` if the connection is over.
    pub(crate) fn send(
        &mut self,
        output: &mut OutputBuffer,
        socket: &mut impl Write,
        cutter: &mut Cutter,
    ) -> bool {
        self.pause.take_if(|pause| pause.has_passed());
        let waiting = output.len();
        if self.is_pausing() || waiting == 0 {
            return true;
        }
        if self.lengths.is_empty() {
            self.lengths = cutter.cut(waiting);
        }
        let piece = self.lengths.pop().expect("output that waits has a piece");
        let is_open = output.send_at_most(socket, piece);
        match piece - (waiting - output.len()) {
            0 => self.pause = (output.len() > 0).then(|| RealDeadline::after(PAUSE)),
            rest => self.lengths.push(rest),
        }
        is_open
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_repeated_reply_is_cut_at_every_offset_into_few_pieces() {
        for length in 2..300 {
            let mut cutter = Cutter::default();
            let mut ends = BTreeSet::new();
            for _ in 0..length / SHORT_CUTS + 1 {
                let lengths = cutter.cut(length);
                let mut end = 0;
                assert!((2..=if length <= SHORT { 4 } else { 8 }).contains(&lengths.len()), "{lengths:?}");
                for piece in lengths.iter().rev() {
                    end += piece;
                    ends.insert(end);
                }
                assert_eq!(end, length);
            }
            assert!(ends.into_iter().eq(1..=length), "{length}");
        }
    }
}
