//! The number of a database. Rules: DV-57.

use std::fmt;

use rcsim_protocol::Command;

/// The number of a database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct DatabaseId(pub u32);

impl DatabaseId {
    /// Database 0: the only one before Valkey 9, and the one that simulated clients use.
    pub const FIRST: DatabaseId = DatabaseId(0);

    /// The database with this number, if it is one of the first `count`.
    pub fn among(number: i64, count: i64) -> Option<DatabaseId> {
        if number < count { u32::try_from(number).ok().map(DatabaseId) } else { None }
    }

    /// The SELECT command for this database.
    pub fn select_command(self) -> Command {
        Command::new(["SELECT", &self.to_string()])
    }
}

impl fmt::Display for DatabaseId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}
