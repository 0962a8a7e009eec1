//! The table of commands.
//!
//! A row has the name, the number of words, the flags, where the keys are, and what runs it; redirection, the other
//! checks and COMMAND read it here. Rules: CM-1, RD-2, RD-12.
//!
//! | file | what is in it |
//! |---|---|
//! | `rows`, `later_rows` | the commands, each declared once: those of 7.0, and later ones |
//! | `revisions` | later changes to the flags, tips or arity of a row |
//! | `subcommands` | the subcommands of ACL, CLIENT, CONFIG and the like |
//! | `find` | the table of each version, and lookup by name |
//! | `flags`, `key_places` | what is to be known of it before it runs |
//! | `docs` | what COMMAND DOCS tells |

pub(crate) mod docs;
pub(crate) mod find;
pub(crate) mod flags;
pub(crate) mod key_places;
mod later_rows;
mod revisions;
mod rows;
mod subcommands;

pub(crate) use find::CommandTable;

use rcsim_protocol::{Command, Reply};

use crate::command_table::flags::Flags;
use crate::command_table::key_places::{KeyPlaces, NONE};
use crate::context::Context;
use crate::data::commands::KeyContext;
use crate::input::ConnectionId;
use crate::node::Node;
use crate::text::arguments::ReplyResult;

/// What runs a command on keys: it needs no client. The replication stream runs these too.
pub(crate) type DataHandler = fn(&mut KeyContext<'_>, &Command) -> ReplyResult;

/// What runs a command about the server or the cluster, for any client.
pub(crate) type ServerHandler = fn(&mut Node, &Command, &mut Context<'_>) -> ReplyResult;

/// What runs a command about the connection itself; `None`: there is no reply now.
pub(crate) type SessionHandler = fn(&mut Node, ConnectionId, &Command, &mut Context<'_>) -> Option<Reply>;

/// Until when a client waits: `None` for not at all, and within that `None` for ever; from the words and the time in ms.
pub(crate) type WaitLimit = fn(&Command, i64) -> Result<Option<Option<i64>>, Reply>;

/// What runs a command.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CommandHandler {
    Data(DataHandler),
    /// A command on keys whose client may wait until there is something to reply.
    Waiting(DataHandler, WaitLimit),
    Server(ServerHandler),
    Session(SessionHandler),
    /// Only its subcommands run.
    Container,
    /// The real server has the command; the node lists it in COMMAND and ACL CAT, and refuses to run it.
    NotSimulated,
}

/// One command of the table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Declaration {
    /// The command's name in lower case. That of a subcommand begins with its command, as in `config|get`.
    pub(crate) name: &'static str,
    /// How many words it has with its name; a negative number is the least.
    pub(crate) arity: i32,
    pub(crate) flags: Flags,
    pub(crate) keys: KeyPlaces,
    /// What a client library may want to know, in the words of COMMAND INFO.
    pub(crate) tips: &'static str,
    pub(crate) subcommands: &'static [Declaration],
    pub(crate) run: CommandHandler,
}

pub(crate) const fn data(
    name: &'static str,
    arity: i32,
    flags: &str,
    keys: KeyPlaces,
    run: DataHandler,
) -> Declaration {
    Declaration {
        name,
        arity,
        flags: Flags::of(flags),
        keys,
        tips: "",
        subcommands: &[],
        run: CommandHandler::Data(run),
    }
}

/// A command whose client may wait for a key.
const fn waiting(
    name: &'static str,
    arity: i32,
    flags: &str,
    keys: KeyPlaces,
    run: DataHandler,
    limit: WaitLimit,
) -> Declaration {
    Declaration { run: CommandHandler::Waiting(run, limit), ..data(name, arity, flags, keys, run) }
}

pub(crate) const fn server(name: &'static str, arity: i32, flags: &str, run: ServerHandler) -> Declaration {
    let flags = Flags::of(flags);
    Declaration {
        name,
        arity,
        flags,
        keys: NONE,
        tips: "",
        subcommands: &[],
        run: CommandHandler::Server(run),
    }
}

pub(crate) const fn session(name: &'static str, arity: i32, flags: &str, run: SessionHandler) -> Declaration {
    let flags = Flags::of(flags);
    Declaration {
        name,
        arity,
        flags,
        keys: NONE,
        tips: "",
        subcommands: &[],
        run: CommandHandler::Session(run),
    }
}

const fn container(name: &'static str, subcommands: &'static [Declaration]) -> Declaration {
    Declaration {
        name,
        arity: -2,
        flags: Flags::NONE,
        keys: NONE,
        tips: "",
        subcommands,
        run: CommandHandler::Container,
    }
}

const fn not_simulated(name: &'static str, arity: i32, flags: &str) -> Declaration {
    Declaration { arity, flags: Flags::of(flags), run: CommandHandler::NotSimulated, ..container(name, &[]) }
}

impl Declaration {
    /// Whether the node can run the command, or one of its subcommands.
    pub(crate) fn is_simulated(&self) -> bool {
        match self.run {
            CommandHandler::NotSimulated => false,
            CommandHandler::Container => self.subcommands.iter().any(Declaration::is_simulated),
            _ => true,
        }
    }

    /// The command, followed by its subcommands.
    pub(crate) fn with_subcommands(&self) -> impl Iterator<Item = &Declaration> {
        std::iter::once(self).chain(self.subcommands)
    }

    /// The subcommand with this name.
    #[inline(never)]
    pub(crate) fn find_subcommand(&self, name: &[u8]) -> Option<&'static Declaration> {
        self.subcommands.iter().find(|known| known.last_name().as_bytes().eq_ignore_ascii_case(name))
    }

    /// The command's flags.
    pub(crate) fn flags(&self) -> Flags {
        self.flags
    }

    /// Whether the command changes data, and not only by sending them elsewhere.
    pub(crate) fn is_data_write(&self) -> bool {
        self.flags.any(Flags::WRITE)
            && matches!(self.run, CommandHandler::Data(_) | CommandHandler::Waiting(..))
    }

    /// Returns the declaration with these keys.
    pub(crate) const fn keys(self, keys: KeyPlaces) -> Declaration {
        Declaration { keys, ..self }
    }

    /// Returns the declaration with these subcommands.
    pub(crate) const fn subcommands(self, subcommands: &'static [Declaration]) -> Declaration {
        Declaration { subcommands, ..self }
    }

    /// Returns the declaration with these tips.
    pub(crate) const fn tips(self, tips: &'static str) -> Declaration {
        Declaration { tips, ..self }
    }

    /// The name of a subcommand without the command before it.
    pub(crate) fn last_name(&self) -> &'static str {
        self.name.split_once('|').map_or(self.name, |(_, last)| last)
    }
}
