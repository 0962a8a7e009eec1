//! The filters of CLIENT KILL, which Valkey also gives CLIENT LIST.
//!
//! Rules: CM-38, DV-95.

use std::net::SocketAddr;

use litemap::LiteMap;
use rcsim_protocol::{Change, Command, Reply, Version};

use super::Class;
use crate::context::Clock;
use crate::data::Data;
use crate::data::databases::configured_databases;
use crate::data::keyspace::DatabaseId;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::server::clients::Session;
use crate::text::arguments::{argument_for_error, integer, syntax_error, text, word};

/// The letters that the filter FLAGS accepts.
const FLAG_LETTERS: &str = "OSMPxbtRBdcuAUreTIiEN";

/// A test of one property of a client.
#[derive(Debug)]
enum Condition {
    Ids(Vec<i64>),
    Class(Class),
    User(Vec<u8>),
    Remote(String),
    Local(String),
    /// MAXAGE: the connection is at least this many seconds old.
    Age(i64),
    /// IDLE: its last command is at least this many seconds old.
    Idle(i64),
    /// The client has all these flags.
    Flags(String),
    Name(String),
    LibraryName(String),
    LibraryVersion(String),
    /// CAPA: the client has announced all these capabilities; `r` is the only one.
    Capabilities(String),
    Ip(String),
    Database(DatabaseId),
}

/// The conditions that a client must meet.
#[derive(Debug)]
pub(super) struct ClientFilter {
    /// Each condition by the name of its option, so that a repeated option replaces the earlier one.
    conditions: LiteMap<String, Condition>,
    /// SKIPME: the calling client never matches.
    skips_caller: bool,
}

/// Whether a version has a filter option, given in upper case.
fn has_option(version: Version, option: &str) -> bool {
    match option {
        "ID" | "TYPE" | "USER" | "ADDR" | "LADDR" => true,
        "MAXAGE" => version.has(Change::ClientsAreKilledByAge),
        "NOT-MAXAGE" | "NOT-IDLE" => false,
        _ => version.has(Change::ClientFiltersAreNegated),
    }
}

fn is_negated(option: &str) -> bool {
    option.starts_with("NOT-")
}

impl ClientFilter {
    /// The filter of the old form, `CLIENT KILL ip:port`.
    pub(super) fn for_address(remote: String) -> ClientFilter {
        let mut conditions = LiteMap::new();
        conditions.insert("ADDR".to_owned(), Condition::Remote(remote));
        ClientFilter { conditions, skips_caller: false }
    }

    /// Whether the replication link to the master at `address` matches. That client has no user and no name, and its ID,
    /// times and local address are not modelled (CM-38).
    pub(super) fn matches_master_link(&self, address: SocketAddr) -> bool {
        self.matches(|condition| match condition {
            Condition::Class(class) => *class == Class::Master,
            Condition::Remote(remote) => *remote == address.to_string(),
            Condition::Ip(ip) => *ip == address.ip().to_string(),
            Condition::Flags(flags) => flags.chars().all(|flag| flag == 'M'),
            Condition::Database(database) => *database == DatabaseId::FIRST,
            _ => false,
        })
    }

    fn matches(&self, is_met: impl Fn(&Condition) -> bool) -> bool {
        self.conditions.iter().all(|(option, condition)| is_met(condition) != is_negated(option))
    }
}

impl Server {
    /// Parses the options of CLIENT KILL or CLIENT LIST; `skips_caller` is the default of SKIPME.
    pub(super) fn parse_client_filter(
        &self,
        command: &Command,
        skips_caller: bool,
    ) -> Result<ClientFilter, Reply> {
        let mut filter = ClientFilter { conditions: LiteMap::new(), skips_caller };
        let mut index = 2;
        while index < command.len() {
            let option = text(command, index).to_ascii_uppercase();
            let value = index + 1;
            index += 2;
            if option == "SKIPME" && (command.is(value, "yes") || command.is(value, "no")) {
                filter.skips_caller = command.is(value, "yes");
            } else if value == command.len() || !has_option(self.version(), &option) {
                return Err(syntax_error());
            } else if matches!(&*option, "ID" | "NOT-ID") && self.has(Change::ClientFiltersAreShared) {
                let count = (value..command.len()).take_while(|at| integer(command, *at).is_some()).count();
                index = value + count;
                let mut ids =
                    (value..index).map(|at| parse_id(command, at)).collect::<Result<Vec<_>, _>>()?;
                if let Some(Condition::Ids(earlier)) = filter.conditions.remove(&option) {
                    ids.extend(earlier);
                }
                filter.conditions.insert(option, Condition::Ids(ids));
            } else {
                let condition = self.parse_condition(&option, command, value)?;
                filter.conditions.insert(option, condition);
            }
        }
        Ok(filter)
    }

    /// Parses the value at `index` of a filter option, which is given in upper case.
    fn parse_condition(&self, option: &str, command: &Command, index: usize) -> Result<Condition, Reply> {
        let value = text(command, index);
        let quoted = argument_for_error(command, index);
        let number = |name: &str| {
            integer(command, index)
                .ok_or_else(|| Reply::err(format_args!("{name} is not an integer or out of range")))
        };
        let seconds = |name| match number(name)? {
            ..=0 => Err(Reply::err(format_args!("{name} should be greater than 0"))),
            seconds => Ok(seconds),
        };
        let letters = |name: &str, known: &str| match value.chars().all(|letter| known.contains(letter)) {
            true => Ok(value.clone()),
            false => {
                let filter = if is_negated(option) { option } else { "provided" };
                Err(Reply::err(format_args!("Unknown {name} found in the {filter} filter: {quoted}")))
            }
        };
        Ok(match option.strip_prefix("NOT-").unwrap_or(option) {
            "ID" => Condition::Ids(vec![parse_id(command, index)?]),
            "TYPE" => Condition::Class(Class::parse(command, index, self.version())?),
            "USER" if self.acl.has(word(command, index)) => Condition::User(word(command, index).to_vec()),
            "USER" => return Err(Reply::err(format_args!("No such user '{quoted}'"))),
            "ADDR" => Condition::Remote(value),
            "LADDR" => Condition::Local(value),
            "MAXAGE" => Condition::Age(seconds("maxage")?),
            "IDLE" => Condition::Idle(seconds("idle")?),
            "FLAGS" => Condition::Flags(letters("flags", FLAG_LETTERS)?),
            "NAME" => Condition::Name(value),
            "LIB-NAME" => Condition::LibraryName(value),
            "LIB-VER" => Condition::LibraryVersion(value),
            "CAPA" => Condition::Capabilities(letters("capa", "r")?),
            "IP" => Condition::Ip(value),
            "DB" => {
                let count = configured_databases(&self.settings);
                let beyond =
                    || Reply::err(format_args!("{option} number should be between 0 and {}", count - 1));
                Condition::Database(DatabaseId::among(number(option)?, count).ok_or_else(beyond)?)
            }
            _ => return Err(syntax_error()),
        })
    }

    /// The connections that match a filter of the client `caller`; `local` is the node's own `ip:port`.
    pub(super) fn find_clients(
        &self,
        filter: &ClientFilter,
        caller: ConnectionId,
        local: &str,
        data: &Data,
        clock: Clock,
    ) -> Vec<ConnectionId> {
        // Redis keeps both times of a client in whole seconds.
        let seconds_since = |ms: i64| clock.cached_s() - ms / 1000;
        let is_set_to = |known: &str, wanted: &str| !known.is_empty() && known == wanted;
        let matches = |(connection, session): &(ConnectionId, &Session)| {
            filter.matches(|condition| match condition {
                Condition::Ids(ids) => ids.contains(&(session.id as i64)),
                Condition::Class(class) => *class == self.classify_client(*connection, session, data),
                Condition::User(user) => user == session.user(),
                Condition::Remote(remote) => *remote == session.remote.to_string(),
                Condition::Local(wanted) => wanted == local,
                Condition::Age(seconds) => seconds_since(session.opened_ms) >= *seconds,
                Condition::Idle(seconds) => seconds_since(session.last_ms) >= *seconds,
                Condition::Flags(wanted) => {
                    let flags = self.format_client_flags(*connection, session, data);
                    wanted.chars().all(|flag| flags.contains(flag))
                }
                Condition::Name(name) => is_set_to(&session.name, name),
                Condition::LibraryName(name) => is_set_to(&session.claims.library[0], name),
                Condition::LibraryVersion(number) => is_set_to(&session.claims.library[1], number),
                Condition::Capabilities(wanted) => wanted.is_empty() || session.claims.follows,
                Condition::Ip(ip) => *ip == session.remote.ip().to_string(),
                Condition::Database(database) => *database == session.database,
            })
        };
        let others = self.clients.sessions().filter(|(other, _)| !(filter.skips_caller && *other == caller));
        others.filter(matches).map(|(connection, _)| connection).collect()
    }
}

fn parse_id(command: &Command, index: usize) -> Result<i64, Reply> {
    integer(command, index)
        .filter(|id| *id > 0)
        .ok_or_else(|| Reply::err("client-id should be greater than 0"))
}
