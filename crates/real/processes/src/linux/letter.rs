//! Everything that the driver writes to the mailbox before it passes the baton.

use rcsim_preload::channel::{Order, Shortcut};

/// The driver's own copy of the fields of [`Mailbox`](rcsim_preload::channel::Mailbox) with the same names. They are
/// never read back, because the server may have overwritten them.
#[derive(Debug, Default)]
pub(super) struct Letter {
    pub(super) order: Order,
    pub(super) monotonic_ns: u64,
    pub(super) wall_ns: i64,
    pub(super) process_id: i32,
    pub(super) wants_node_flags: bool,
    pub(super) reports_steps: bool,
    pub(super) poller: u64,
    pub(super) descriptor_limit: u64,
    pub(super) shortcuts: Vec<Shortcut>,
    pub(super) stores: Vec<u8>,
    pub(super) read_ahead: Vec<u8>,
}
