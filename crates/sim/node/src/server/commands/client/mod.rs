//! The subcommands of CLIENT.
//!
//! | file | what is in it |
//! |---|---|
//! | `claims` | SETINFO and CAPA |
//! | `list` | LIST and INFO |
//! | `kill` | KILL |
//! | `filter` | the filters of KILL and LIST |
//! | `tracking` | TRACKING, CACHING, GETREDIR and TRACKINGINFO |
//! | `unblock` | UNBLOCK |
//!
//! Rules: MF-11, CM-35, CM-38.

mod claims;
mod filter;
mod kill;
mod list;
mod tracking;
mod unblock;

use rcsim_observe::Reconfiguration;
use rcsim_protocol::{Change, Command, Reply, Version};

pub(crate) use self::claims::LibraryInfo;

use crate::context::{Clock, Context};
use crate::data::Data;
use crate::effect::Effect;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::server::clients::{PausePurpose, Paused, ReplyMode};
use crate::text::arguments::{
    ReplyResult, argument_for_error, parse_deadline, subcommand_syntax_error, syntax_error, word,
};

pub(crate) const HELP: &[&str] = &[
    "CLIENT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CACHING (YES|NO)",
    "    Decides for the next command whether its keys are tracked; needs OPTIN or OPTOUT.",
    "GETREDIR",
    "    Who gets this connection's invalidations: a client ID, 0 for itself, -1 for nobody.",
    "GETNAME",
    "    What SETNAME last set, or nil.",
    "ID",
    "    The number that identifies this connection.",
    "INFO",
    "    This connection's own line of CLIENT LIST.",
    "KILL <ip:port>",
    "    Closes the connection whose remote end is this address.",
    "KILL <option> <value> [<option> <value> [...]]",
    "    Closes every connection that passes all filters, and counts them. Filters include",
    "    ID <id>, ADDR <remote ip:port>, LADDR <local ip:port>, USER <username> and",
    "    TYPE (NORMAL|MASTER|REPLICA|PUBSUB). The caller is spared, unless SKIPME NO is given.",
    "LIST [options ...]",
    "    One line per connection. ID <id> [<id> ...] and TYPE <type> narrow the list.",
    "UNBLOCK <clientid> [TIMEOUT|ERROR]",
    "    Ends another client's wait, as if it had timed out or with an error.",
    "UNPAUSE",
    "    Ends a CLIENT PAUSE early.",
    "PAUSE <timeout> [WRITE|ALL]",
    "    Holds back writes, or by default every command, for this many milliseconds.",
    "REPLY (ON|OFF|SKIP)",
    "    OFF silences this connection's replies until ON; SKIP silences only the next one.",
    "SETNAME <name>",
    "    Labels this connection in CLIENT LIST.",
    "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]",
    "         [OPTIN] [OPTOUT] [NOLOOP]",
    "    Sends an invalidation when a key changes that this connection has read or, with",
    "    BCAST, that has one of the prefixes.",
    "TRACKINGINFO",
    "    The flags, redirection and prefixes that CLIENT TRACKING has set here.",
    "NO-EVICT (ON|OFF)",
    "    With ON, `maxmemory-clients` never closes this connection.",
];

/// The client types of the TYPE filter in CLIENT LIST and CLIENT KILL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    Normal,
    /// The replication link to this node's master. CLIENT LIST does not show it.
    Master,
    Replica,
    Pubsub,
}

impl Class {
    fn parse(command: &Command, index: usize, version: Version) -> Result<Class, Reply> {
        if command.is(index, "primary") && version.has(Change::ClientFiltersAreShared) {
            return Ok(Class::Master);
        }
        let known = [
            ("normal", Class::Normal),
            ("master", Class::Master),
            ("replica", Class::Replica),
            ("slave", Class::Replica),
            ("pubsub", Class::Pubsub),
        ];
        let found = known.into_iter().find(|(name, _)| command.is(index, name));
        found.map(|(_, class)| class).ok_or_else(|| {
            Reply::err(format_args!("Unknown client type '{}'", argument_for_error(command, index)))
        })
    }
}

impl Server {
    pub(crate) fn client_id(&self, connection: ConnectionId) -> Option<Reply> {
        self.clients.session(connection).map(|session| Reply::Integer(session.id as i64))
    }

    pub(crate) fn client_getname(&self, connection: ConnectionId) -> Option<Reply> {
        let name = &self.clients.session(connection)?.name;
        Some(if name.is_empty() { Reply::Null } else { Reply::bulk(name) })
    }

    pub(crate) fn client_setname(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        Some(match self.set_client_name(connection, word(command, 2)) {
            Ok(()) => Reply::ok(),
            Err(error) => error,
        })
    }

    /// CLIENT NO-EVICT: the simulation never evicts clients, so the flag only appears in CLIENT LIST.
    pub(crate) fn client_no_evict(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let on = command.is(2, "on");
        if !on && !command.is(2, "off") {
            return Some(syntax_error());
        }
        self.clients.session_mut(connection)?.is_kept = on;
        Some(Reply::ok())
    }

    pub(crate) fn client_no_touch(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let on = command.is(2, "on");
        if !on && !command.is(2, "off") {
            return Some(syntax_error());
        }
        self.clients.session_mut(connection)?.leaves_untouched = on;
        Some(Reply::ok())
    }

    /// CLIENT IMPORT-SOURCE. Only a server with `import-mode yes` accepts ON (DV-131).
    pub(crate) fn client_import_source(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &Data,
    ) -> Option<Reply> {
        let on = command.is(2, "on");
        let off = command.is(2, "off");
        if !off && !data.has_import_mode_setting() {
            return Some(Reply::err("Server is not in import mode"));
        }
        if !on && !off {
            return Some(syntax_error());
        }
        self.clients.session_mut(connection)?.is_import_source = on;
        Some(Reply::ok())
    }

    pub(crate) fn client_reply(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let replies = &mut self.clients.session_mut(connection)?.replies;
        if command.is(2, "on") {
            replies.mode = ReplyMode::On;
            return Some(Reply::ok());
        }
        if command.is(2, "off") {
            replies.mode = ReplyMode::Off;
        } else if !command.is(2, "skip") {
            return Some(syntax_error());
        } else if replies.mode != ReplyMode::Off {
            replies.mode = ReplyMode::SkipNext;
        }
        None
    }

    /// Sets a client's name; an empty name removes it.
    pub(super) fn set_client_name(&mut self, connection: ConnectionId, name: &[u8]) -> Result<(), Reply> {
        if !name.iter().all(|letter| (b'!'..=b'~').contains(letter)) {
            return Err(Reply::err("Client names cannot contain spaces, newlines or special characters."));
        }
        if let Some(session) = self.clients.session_mut(connection) {
            session.name = String::from_utf8_lossy(name).into_owned();
        }
        Ok(())
    }

    pub(crate) fn client_pause(
        &mut self,
        command: &Command,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        if command.len() > 4 {
            return Err(subcommand_syntax_error(command, "CLIENT"));
        }
        let what = match command.len() {
            4 if command.is(3, "write") => Paused::Writes,
            4 if !command.is(3, "all") => {
                return Err(Reply::err("CLIENT PAUSE mode must be WRITE or ALL"));
            }
            _ => Paused::All,
        };
        let now_ms = cx.clock.cached_ms;
        let until = parse_deadline(command, 2, now_ms)?.unwrap_or(now_ms);
        self.pause_clients(PausePurpose::Command, what, until, data, cx.clock);
        cx.effects.push(Effect::Reconfiguration(Reconfiguration::ClientPause));
        Ok(Reply::ok())
    }

    pub(crate) fn client_unpause(&mut self, data: &mut Data, clock: Clock) -> ReplyResult {
        self.unpause_clients(PausePurpose::Command, data, clock);
        Ok(Reply::ok())
    }
}
