//! The commands that a client has queued between MULTI and EXEC.
//!
//! Rules: RD-1, RD-13, MF-11.

use std::collections::VecDeque;

use rcsim_protocol::Command;

use crate::command_table::Declaration;
use crate::command_table::flags::Flags;
use crate::data::keyspace::DatabaseId;

/// The commands of a transaction.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transaction {
    queued: Vec<(&'static Declaration, Command)>,
    /// The union of the queued commands' flags.
    flags: Flags,
    /// The flags that at least one queued command lacks.
    lacking: Flags,
    /// The database of the last queued SELECT, for the ACL checks of the commands after it.
    pub(crate) selected: Option<DatabaseId>,
    /// A command could not be queued, so EXEC will fail with EXECABORT (RD-13).
    pub(crate) aborted: bool,
}

impl Transaction {
    /// Queues a command.
    pub(crate) fn push(&mut self, declaration: &'static Declaration, command: Command) {
        self.flags = self.flags.and(declaration.flags());
        self.lacking = self.lacking.and(declaration.flags().inverse());
        self.queued.push((declaration, command));
    }

    /// The queued commands, in order.
    pub(crate) fn queued(&self) -> &[(&'static Declaration, Command)] {
        &self.queued
    }

    /// Consumes the transaction, and returns its commands for EXEC to run.
    pub(crate) fn into_queued(self) -> VecDeque<(&'static Declaration, Command)> {
        self.queued.into()
    }

    /// The flags that at least one queued command has.
    pub(crate) fn flags(&self) -> Flags {
        self.flags
    }

    /// The flags that at least one queued command lacks.
    pub(crate) fn lacking(&self) -> Flags {
        self.lacking
    }
}
