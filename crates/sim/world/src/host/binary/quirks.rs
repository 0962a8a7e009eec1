//! The behaviours that Linux allows but rarely shows, among which the seed chooses for a whole run.
//!
//! Each has its own random streams, so adding one does not change which seeds have the others.

use rcsim_engine::{Stream, Streams};
use rcsim_process_api::Tuning;

use crate::host::HostContext;
use crate::io::host_of;

/// The sizes of a small send buffer in bytes. The first is the least that Linux allows (`SOCK_MIN_SNDBUF`).
const SMALL_SEND_BUFFERS: [u64; 4] = [4608, 8 << 10, 16 << 10, 64 << 10];
/// `somaxconn` with [`Quirk::ShortBacklog`]. A running server accepts faster than its peers can fill this.
const SHORT_BACKLOG: u32 = 8;
/// With [`Quirk::SplitReads`], one message in this many is split. Each split costs an iteration of the event loop.
const SPLIT_ONE_IN: u32 = 6;
/// Lengths and type bytes are at the start of a message, and line ends, checksums and end marks at its end. Two splits
/// in three are within this many bytes of either.
const EDGE_BYTES: u64 = 48;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quirk {
    SplitReads,
    ShortWrites,
    SmallSendBuffers,
    Resets,
    ShortBacklog,
    UnsyncedRenames,
    /// Like [`Quirk::UnsyncedRenames`], for nodes.conf. It is rare, because released servers sync only some of its saves.
    UnsyncedNodesConf,
}

impl Quirk {
    const ALL: [Quirk; 7] = [
        Quirk::SplitReads,
        Quirk::ShortWrites,
        Quirk::SmallSendBuffers,
        Quirk::Resets,
        Quirk::ShortBacklog,
        Quirk::UnsyncedRenames,
        Quirk::UnsyncedNodesConf,
    ];

    /// The name, the number of seeds of which one has the quirk, and its effect.
    fn describe(self) -> (&'static str, u32, &'static str) {
        match self {
            Quirk::SplitReads => ("split reads", 6, "some messages arrive in two parts"),
            Quirk::ShortWrites => ("short writes", 8, "a socket sometimes takes only a part of a long write"),
            Quirk::SmallSendBuffers => ("small send buffers", 8, "a socket is full after a few KiB"),
            Quirk::Resets => ("resets", 4, "some connections end with RST instead of FIN"),
            Quirk::ShortBacklog => {
                ("a short backlog", 8, "a port resets connections while nine wait for accept")
            }
            Quirk::UnsyncedNodesConf => (
                "unsynced renames of nodes.conf",
                128,
                "a power loss can empty it after a save without an fsync",
            ),
            Quirk::UnsyncedRenames => {
                ("unsynced renames", 4, "a power loss can empty a file that was renamed without an fsync")
            }
        }
    }

    fn stream(self, streams: &Streams) -> Stream {
        streams.stream("kernel quirk", &[self.describe().0])
    }
}

/// The quirks of a run, as one process meets them.
#[derive(Clone, Debug)]
pub(super) struct Quirks {
    /// Whether the seed has chosen each [`Quirk`].
    chosen: [bool; Quirk::ALL.len()],
    noted: [bool; Quirk::ALL.len()],
    tuning: Tuning,
    splits: Stream,
    resets: Stream,
}

impl Quirks {
    pub(super) fn choose(cx: &HostContext<'_>) -> Quirks {
        let streams = &cx.io.streams;
        let chosen = Quirk::ALL.map(|quirk| quirk.stream(streams).chance(1, quirk.describe().1));
        let process = [cx.io.directory.name(host_of(cx.place())), &cx.machine.incarnation.to_string()];
        let mut tuning = Tuning::default();
        if chosen[Quirk::SmallSendBuffers as usize] {
            let size = streams.stream("send buffer size", &[]).pick(&SMALL_SEND_BUFFERS);
            tuning.send_buffer = *size.expect("there are sizes");
        }
        if chosen[Quirk::ShortBacklog as usize] {
            tuning.longest_backlog = SHORT_BACKLOG;
        }
        if chosen[Quirk::ShortWrites as usize] {
            tuning.short_write_seed = Some(streams.stream("short writes", &process).next_u64());
        }
        let [splits, resets] = ["split reads", "resets"].map(|purpose| streams.stream(purpose, &process));
        Quirks { chosen, noted: Default::default(), tuning, splits, resets }
    }

    pub(super) fn has(&self, quirk: Quirk) -> bool {
        self.chosen[quirk as usize]
    }

    pub(super) fn tuning(&self) -> Tuning {
        self.tuning
    }

    /// Tells the user that a quirk has had an effect, if the seed has chosen it.
    pub(super) fn note(&mut self, quirk: Quirk, cx: &mut HostContext<'_>) {
        if self.has(quirk) && !std::mem::replace(&mut self.noted[quirk as usize], true) {
            let (name, _, effect) = quirk.describe();
            cx.io.binaries.add_note(format!("The seed chose {name}, as Linux allows: {effect}."));
        }
    }

    /// The number of bytes of a message that arrive ahead of the rest, if the message is split.
    pub(super) fn split_point(&mut self, length: usize, cx: &mut HostContext<'_>) -> Option<usize> {
        // In a slow event loop the rest would wait for a whole iteration more than the fault says.
        let is_awake = !cx.machine.is_paused() && cx.machine.slow_loops.is_empty();
        if !(self.has(Quirk::SplitReads) && is_awake && length > 1 && self.splits.chance(1, SPLIT_ONE_IN)) {
            return None;
        }
        self.note(Quirk::SplitReads, cx);
        let last = length as u64 - 1;
        let (low, high) = match self.splits.below(3) {
            0 => (1, last.min(EDGE_BYTES)),
            1 => (last.saturating_sub(EDGE_BYTES).max(1), last),
            _ => (1, last),
        };
        Some(self.splits.between(low, high) as usize)
    }

    /// Whether a close that may be a reset is one.
    pub(super) fn picks_reset(&mut self, cx: &mut HostContext<'_>) -> bool {
        let is_reset = self.has(Quirk::Resets) && self.resets.chance(1, 2);
        if is_reset {
            self.note(Quirk::Resets, cx);
        }
        is_reset
    }
}
