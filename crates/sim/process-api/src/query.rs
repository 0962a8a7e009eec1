//! Questions about the state of a server.

/// A question that is answered from inside the process, without a connection or a command, and without changing the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Query<'a> {
    /// The node table, in the format of CLUSTER NODES.
    NodeTable,
    /// One line for each node of the table, with its ID, a space, and a number that changes when the node's role or its
    /// PFAIL or FAIL flag changes. Much cheaper than [`Query::NodeTable`].
    NodeFlags,
    /// Fields of one section of INFO. The answer has one `name:value` line for each field that exists.
    Info {
        /// The section, such as `replication`.
        section: &'a str,
        /// The names of the fields.
        fields: &'a [&'a str],
    },
    /// The data set as an RDB file. This forks the process, so it takes about a millisecond.
    Snapshot,
    /// One line for each slot of a range that has keys, with the slot, a space, and the number of keys.
    KeyCounts {
        /// The first slot of the range.
        first: u16,
        /// The last slot of the range.
        last: u16,
    },
    /// `1` if the server has paused the writes of clients, for any reason; otherwise `0`.
    WritesPaused,
    /// `1` if the server is in the middle of a script; otherwise `0`.
    ScriptRuns,
    /// The results of the server's own checks before a command, as one character each: `1` if it applies, `0` if not, `?` if
    /// this release does not tell. In order: over `maxmemory`, a disk error, too few good replicas, a busy script, writes are
    /// paused, all commands are paused.
    Refusals,
}
