//! Commands that change how a node behaves, but have no event.

/// A node has executed such a command, whoever sent it. Only the checkers learn of it; it is no part of a fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reconfiguration {
    /// CONFIG SET.
    Settings,
    /// CLIENT PAUSE.
    ClientPause,
}
