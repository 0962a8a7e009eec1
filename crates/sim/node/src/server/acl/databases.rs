//! The databases that an ACL selector allows, in Valkey 9.1.
//!
//! Rules: DV-94.

use std::collections::BTreeSet;
use std::fmt;

use rcsim_protocol::Command;

use super::rule_error::RuleError;
use crate::command_table::Declaration;
use crate::data::databases::named_databases;
use crate::data::keyspace::DatabaseId;

/// The commands that act on all databases.
const ON_ALL_DATABASES: [&str; 3] = ["cluster|cancelslotmigrations", "cluster|migrateslots", "flushall"];

/// The database in which a command would run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Selection {
    pub(crate) database: DatabaseId,
    /// The number of databases that the node has.
    pub(crate) count: i64,
}

/// The allowed databases.
#[derive(Clone, Debug, Default)]
pub(super) enum Databases {
    #[default]
    All,
    Only(BTreeSet<i32>),
}

impl Databases {
    /// Parses the rule `alldbs`, `resetdbs` or `db=0,1`. Each replaces the earlier ones.
    pub(super) fn parse(rule: &[u8]) -> Result<Databases, RuleError> {
        let parse_number = |digits: &str| {
            let number: i128 = digits.parse().map_err(|_| RuleError::Syntax)?;
            i32::try_from(number).ok().filter(|number| *number >= 0).ok_or(RuleError::DatabaseOutOfRange)
        };
        match &*String::from_utf8_lossy(rule).to_ascii_lowercase() {
            "alldbs" => Ok(Databases::All),
            "resetdbs" => Ok(Databases::Only(BTreeSet::new())),
            rule => {
                let numbers = rule.strip_prefix("db=").ok_or(RuleError::Syntax)?.split(',');
                numbers.map(parse_number).collect::<Result<_, _>>().map(Databases::Only)
            }
        }
    }

    /// If the command needs a database that is not allowed, returns the argument that the denial names.
    pub(super) fn find_denied<'a>(
        &self,
        selection: Selection,
        declaration: &Declaration,
        command: &'a Command,
    ) -> Option<&'a [u8]> {
        let Databases::Only(allowed) = self else { return None };
        let is_denied = |number: i64| {
            (0..selection.count).contains(&number)
                && i32::try_from(number).is_ok_and(|it| !allowed.contains(&it))
        };
        if let Some((index, _)) = named_databases(command).find(|(_, number)| is_denied(*number)) {
            return command.word(index);
        }
        let uses_data = || {
            declaration.flags.groups().any(|group| ["@keyspace", "@read", "@write"].contains(&group))
                || declaration.keys.specs().any(|spec| spec.uses != "not_key")
        };
        let lacks_one = match ON_ALL_DATABASES.contains(&declaration.name) {
            true => (0..selection.count).any(is_denied),
            false => is_denied(selection.database.0.into()) && uses_data(),
        };
        lacks_one.then(|| command.name())
    }
}

/// The rule that allows exactly these databases.
impl fmt::Display for Databases {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Databases::All => formatter.write_str("alldbs"),
            Databases::Only(numbers) if numbers.is_empty() => formatter.write_str("resetdbs"),
            Databases::Only(numbers) => {
                write!(formatter, "db={}", numbers.iter().map(i32::to_string).collect::<Vec<_>>().join(","))
            }
        }
    }
}
