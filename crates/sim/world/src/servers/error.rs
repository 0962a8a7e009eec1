//! The error of a run with server binaries.

use std::fmt;

use rcsim_observe::binaries::{BinaryReport, NodeFiles};

/// A run with server binaries cannot start, or cannot continue. A server that crashes is not an error but a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ServerError {
    /// The scenario cannot run with these binaries. The text names the cause and the next step.
    Refused(String),
    /// A binary cannot be simulated any further.
    #[non_exhaustive]
    Failed {
        /// The name of the node.
        node: String,
        /// The virtual time, in ns.
        at_ns: u64,
        /// The cause, and the next step if there is one.
        cause: String,
        /// The last lines of the server's log.
        log: Vec<String>,
        /// The report up to the end of the run, with the whole logs and files if the run keeps them.
        report: Box<BinaryReport>,
    },
}

impl ServerError {
    /// Dates an error of the warm-up to time 0.
    pub(crate) fn before_time_zero(mut self) -> ServerError {
        if let ServerError::Failed { at_ns, .. } = &mut self {
            *at_ns = 0;
        }
        self
    }

    /// The log and the files of each node that ran a binary, if the run was asked to keep them.
    pub fn files(&self) -> &[NodeFiles] {
        match self {
            ServerError::Refused(_) => &[],
            ServerError::Failed { report, .. } => &report.files,
        }
    }
}

impl fmt::Display for ServerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ServerError::Refused(reason) => f.write_str(reason),
            ServerError::Failed { node, at_ns, cause, log, .. } => {
                let at_ms = at_ns / 1_000_000;
                write!(f, "{node} at {}.{:03} s: {cause}", at_ms / 1_000, at_ms % 1_000)?;
                if !log.is_empty() {
                    write!(f, "\nThe log of {node} ends with:")?;
                }
                log.iter().try_for_each(|line| write!(f, "\n    {line}"))
            }
        }
    }
}

impl std::error::Error for ServerError {}
