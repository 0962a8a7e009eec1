//! The selection of a database, and the commands that name one: MOVE, and COPY with DB.
//!
//! Rules: DV-57.

use rcsim_protocol::{Change, Command, Reply};

use crate::data::Data;
use crate::data::keyspace::{DatabaseId, KeyChange};
use crate::text::arguments::{ReplyResult, integer, required_int, word};

/// The databases that a command names in its arguments, each with the index of its number.
pub(crate) fn named_databases(command: &Command) -> impl Iterator<Item = (usize, i64)> {
    let is_named = |index: &usize| match *index {
        1 => command.is(0, "select"),
        2 => command.is(0, "move"),
        index => index > 3 && command.is(0, "copy") && command.is(index - 1, "db"),
    };
    (1..command.len()).filter(is_named).filter_map(|index| Some((index, integer(command, index)?)))
}

impl Data {
    /// The number of databases that clients can select.
    pub(crate) fn database_count(&self) -> i64 {
        match self.behaviour.has(Change::DatabasesAreCounted) {
            true => self.settings.cluster_databases.into(),
            false => 1,
        }
    }

    /// The database that this command selects, if it is a valid SELECT.
    #[inline]
    pub(crate) fn selected_by(&self, command: &Command) -> Option<DatabaseId> {
        let number = (command.len() == 2 && command.is(0, "select")).then(|| integer(command, 1))??;
        DatabaseId::among(number, self.database_count())
    }

    /// Selects the database for the following commands.
    #[inline]
    pub(crate) fn select(&mut self, database: DatabaseId) {
        if database != self.keyspace.id() {
            // The journal does not say to which database a key belongs.
            self.collect_key_events_without_command();
            self.keyspace.select(database);
        }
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

    /// `MOVE key db`
    pub(crate) fn move_command(&mut self, command: &Command) -> ReplyResult {
        if !self.behaviour.has(Change::DatabasesAreCounted) {
            return Err(Reply::err("MOVE is not allowed in cluster mode"));
        }
        let target = DatabaseId::among(required_int(command, 2)?, self.database_count())
            .ok_or_else(|| Reply::err("DB index is out of range"))?;
        let (source, key) = (self.keyspace.id(), word(command, 1));
        if target == source {
            return Err(Reply::err("source and destination objects are the same"));
        }
        let is_moved = self.look_up(key).is_some() && self.copy_to_database(key, (target, key), false);
        if is_moved {
            self.keyspace.remove_with_reason(KeyChange::Transferred("move_from"), key);
            self.announce_in(target, "move_to", key);
        }
        Ok(Reply::Integer(is_moved.into()))
    }

    /// Copies a key that exists into another database; returns false if the name is taken there and `replaces` is not
    /// set.
    pub(in crate::data) fn copy_to_database(
        &mut self,
        key: &[u8],
        (target, name): (DatabaseId, &[u8]),
        replaces: bool,
    ) -> bool {
        let (source, form) = (self.keyspace.id(), self.keyspace.string_form(key));
        let entry = self.keyspace.get(key).cloned().expect("the key was looked up");
        self.select(target);
        let is_free = self.look_up(name).is_none() || replaces;
        if is_free {
            self.keyspace.remove_with_reason(KeyChange::Lost, name);
            self.keyspace.insert(name, entry);
            self.keyspace.set_string_form(name, form);
            self.add_dirty(1);
        }
        self.select(source);
        is_free
    }

    /// Records the keyspace event for a key that has arrived in another database.
    pub(in crate::data) fn announce_in(&mut self, target: DatabaseId, event: &'static str, key: &[u8]) {
        let source = self.keyspace.id();
        self.select(target);
        self.keyspace.note(KeyChange::Announced('g', event), key);
        self.select(source);
    }
}
