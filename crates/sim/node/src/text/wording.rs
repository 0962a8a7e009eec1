//! Reply texts that differ between versions (DV-74).
//!
//! Compared with running servers: Redis 7.0.15, 8.0.6 and 8.6.3, Valkey 8.1.1, 9.0.0 and 9.1.2.

use rcsim_protocol::{Change, Reply, Version};

/// A reply text that a later version rewords.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wording {
    before: &'static str,
    change: Change,
    after: &'static str,
}

impl Wording {
    pub(crate) const fn new(before: &'static str, change: Change, after: &'static str) -> Wording {
        Wording { before, change, after }
    }

    /// The text in this version.
    pub(crate) fn of(self, version: Version) -> &'static str {
        if version.has(self.change) { self.after } else { self.before }
    }
}

/// Builds the reply to a HELP subcommand: these lines, followed by the entry for HELP itself.
///
/// Syntax lines are those of real servers. The indented descriptions must be rcsim's own.
pub(crate) fn help(lines: &[&'static str]) -> Reply {
    let all = lines.iter().copied().chain(["HELP", "    This list."]);
    Reply::Array(all.map(Reply::simple).collect())
}

/// The error of CLUSTER MEET for an invalid client port.
pub(crate) const WRONG_BASE_PORT: Wording =
    Wording::new("Invalid TCP base port specified", Change::TextsAreRevised, "Invalid base port specified");

/// The error of CLUSTER MEET for an invalid bus port.
pub(crate) const WRONG_BUS_PORT: Wording =
    Wording::new("Invalid TCP bus port specified", Change::TextsAreRevised, "Invalid bus port specified");

/// The text after the name in the error about an unknown command without arguments.
pub(crate) const NO_ARGUMENTS: Wording =
    Wording::new(", with args beginning with: ", Change::UnknownCommandIsShort, "");

/// The error for a command that may not run while the node loads its data.
pub(crate) const LOADING: Wording = Wording::new(
    "LOADING Redis is loading the dataset in memory",
    Change::TextsSayValkey,
    "LOADING Valkey is loading the dataset in memory",
);
