//! The script of `rcsim doctor --collect`, and the sections of its output: one for each address that it asked.

use super::text::{Line, host_and_port};

/// A read-only shell script that asks every node with the user's own redis-cli.
pub const COLLECT_SCRIPT: &str = include_str!("collect.sh");

/// The script prints this before the replies of each node.
pub(super) const HEADING: &str = "=== rcsim node ";

/// Why an address gave no node table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Silence {
    /// No process listens there.
    Refused,
    /// Nothing came before the script's time limit.
    NoReply,
    Loading,
    /// A script has run for longer than `busy-reply-threshold`.
    Busy,
    TooManyClients,
    ProtectedMode,
    /// The password or the command was refused.
    Denied,
    NoCluster,
    Other,
}

impl Silence {
    /// The rest of a sentence that begins with the node or its address.
    pub(crate) fn text(self) -> &'static str {
        match self {
            Silence::Refused => "refused the connection",
            Silence::NoReply => "did not answer within 10 s",
            Silence::Loading => "is still loading its data: wait until it has finished, and collect again",
            Silence::Busy => "is busy with a script, and refuses all other commands (BUSY)",
            Silence::TooManyClients => "refuses new connections, because it has reached maxclients",
            Silence::ProtectedMode => "refuses clients of other hosts, because of protected-mode",
            Silence::Denied => "refused the password or the command",
            Silence::NoCluster => "runs without `cluster-enabled yes`",
            Silence::Other => "returned no CLUSTER NODES output",
        }
    }
}

/// The replies from one address, or a text that does not come from the script.
pub(super) struct Section<'a> {
    pub(super) address: Option<(String, u16)>,
    pub(super) lines: &'a mut [Line],
}

impl Section<'_> {
    /// Whether the script has written it. Its first section has no address.
    pub(super) fn is_collected(&self) -> bool {
        self.lines[0].text.trim_start().starts_with(HEADING)
    }

    /// The reason of a section that has no node table.
    pub(super) fn silence(&self) -> Silence {
        const SIGNS: [(&str, Silence); 9] = [
            ("onnection refused", Silence::Refused),
            ("LOADING", Silence::Loading),
            ("BUSY ", Silence::Busy),
            ("max number of clients", Silence::TooManyClients),
            ("protected mode", Silence::ProtectedMode),
            ("NOAUTH", Silence::Denied),
            ("NOPERM", Silence::Denied),
            ("WRONGPASS", Silence::Denied),
            ("cluster support disabled", Silence::NoCluster),
        ];
        let sign = SIGNS.iter().find(|(words, _)| self.lines.iter().any(|line| line.text.contains(words)));
        // redis-cli warns of a password on its command line.
        let is_no_reply =
            |line: &Line| line.text.trim().is_empty() || line.text.trim_start().starts_with("Warning: ");
        match sign {
            Some((_, silence)) => *silence,
            None if self.lines[1..].iter().all(is_no_reply) => Silence::NoReply,
            None => Silence::Other,
        }
    }
}

pub(super) fn sections(lines: &mut [Line]) -> Vec<Section<'_>> {
    let section = |lines| {
        let lines: &mut [Line] = lines;
        let address = lines[0].text.trim().strip_prefix(HEADING).and_then(host_and_port);
        Section { address, lines }
    };
    lines.chunk_by_mut(|_, next| !next.text.trim_start().starts_with(HEADING)).map(section).collect()
}
