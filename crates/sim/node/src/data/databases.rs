//! The selection of a database.
//!
//! Rules: DV-57.

use rcsim_protocol::{Behaviour, Change, Command, Settings, Version};

use crate::data::Data;
use crate::data::key_events::select_database;
use crate::data::keyspace::DatabaseId;
use crate::text::arguments::integer;

/// The databases that a command names in its arguments, each with the index of its number.
pub(crate) fn named_databases(command: &Command) -> impl Iterator<Item = (usize, i64)> {
    let is_named = |index: &usize| match *index {
        1 => command.is(0, "select"),
        2 => command.is(0, "move"),
        index => index > 3 && command.is(0, "copy") && command.is(index - 1, "db"),
    };
    (1..command.len()).filter(is_named).filter_map(|index| Some((index, integer(command, index)?)))
}

/// The number of databases that clients can select.
pub(super) fn database_count(settings: &Settings, behaviour: Behaviour) -> i64 {
    if can_have_databases(settings, behaviour.version) { configured_databases(settings) } else { 1 }
}

/// Whether the server knows other databases than the first, which most versions do only without cluster mode (CM-41).
pub(crate) fn can_have_databases(settings: &Settings, version: Version) -> bool {
    !settings.cluster_enabled || version.has(Change::DatabasesAreCounted)
}

/// The number of databases in the setting that applies to the server's mode.
pub(crate) fn configured_databases(settings: &Settings) -> i64 {
    if settings.cluster_enabled { settings.cluster_databases.into() } else { settings.databases.into() }
}

impl Data {
    /// The database that this command selects, if it is a valid SELECT.
    #[inline]
    pub(crate) fn selected_by(&self, command: &Command) -> Option<DatabaseId> {
        let number = (command.len() == 2 && command.is(0, "select")).then(|| integer(command, 1))??;
        DatabaseId::among(number, database_count(&self.settings, self.behaviour))
    }

    /// Selects the database for the following commands.
    #[inline]
    pub(crate) fn select(&mut self, database: DatabaseId) {
        select_database(&mut self.keyspace, &mut self.notices, database);
    }

    /// Runs `work` in each database, and then selects the previous one again.
    pub(in crate::data) fn for_each_database(&mut self, mut work: impl FnMut(&mut Data)) {
        let selected = self.keyspace.id();
        for database in self.keyspace.database_ids() {
            self.select(database);
            work(self);
        }
        self.select(selected);
    }
}
