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
}
