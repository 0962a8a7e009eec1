//! COMMAND and its subcommands: information about the commands.
//!
//! Everything comes from the command table. Commands are listed by name, where Redis uses hash table order. COMMAND
//! DOCS has the summary, group and first version, but no argument syntax. Rules: CM-1, RD-2.

use rcsim_protocol::settings::RenamedCommands;
use rcsim_protocol::{Command, Reply, Version};

use crate::command_table::docs::documented;
use crate::command_table::find::satisfies_arity;
use crate::command_table::flags::Flags;
use crate::command_table::key_places::{KeyBegin, KeyExtent, KeyPlaces, KeySpec, resolve_variable_flags};
use crate::command_table::{CommandTable, Declaration};
use crate::server::Server;
use crate::text::arguments::{ReplyResult, syntax_error, text};
use crate::text::map_reply;
use crate::text::pattern::matches;
use crate::text::wording::help;

const HELP: &[&str] = &[
    "COMMAND <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "(no subcommand)",
    "    Same as COMMAND INFO without a name.",
    "COUNT",
    "    How many commands there are, not counting subcommands.",
    "LIST",
    "    Just the names, subcommands included.",
    "INFO [<command-name> ...]",
    "    Arity, flags, key positions and ACL categories of these commands, or of every one.",
    "DOCS [<command-name> ...]",
    "    Summary, group and first version of these commands, or of every one.",
    "GETKEYS <full-command>",
    "    Which arguments of this command line are keys. Nothing is run.",
    "GETKEYSANDFLAGS <full-command>",
    "    Like GETKEYS, and adds how each key is read or written.",
];

/// The FILTERBY condition of COMMAND LIST.
type CommandFilter = Box<dyn Fn(&Declaration) -> bool>;

impl Server {
    pub(crate) fn command_command(&self) -> ReplyResult {
        Ok(Reply::Array(self.list_commands().map(describe_command).collect()))
    }

    pub(crate) fn command_count(&self) -> ReplyResult {
        Ok(Reply::Integer(self.list_commands().count() as i64))
    }

    pub(crate) fn command_info(&self, command: &Command) -> ReplyResult {
        if command.len() == 2 {
            return self.command_command();
        }
        let named = command
            .words()
            .skip(2)
            .map(|name| self.find_declaration(name).map_or(Reply::Null, describe_command));
        Ok(Reply::Array(named.collect()))
    }

    pub(crate) fn command_list(&self, command: &Command) -> ReplyResult {
        let wanted: CommandFilter = match command.len() {
            2 => Box::new(|_| true),
            5 if command.is(2, "filterby") => parse_filter(command)?,
            _ => return Err(syntax_error()),
        };
        let all = self.list_commands().flat_map(Declaration::with_subcommands);
        Ok(Reply::Array(all.filter(|known| wanted(known)).map(|known| Reply::bulk(known.name)).collect()))
    }

    pub(crate) fn command_docs(&self, command: &Command) -> ReplyResult {
        let shown: Vec<&'static Declaration> = match command.len() {
            2 => self.list_commands().collect(),
            _ => command.words().skip(2).filter_map(|name| self.find_declaration(name)).collect(),
        };
        let documented = |known: &'static Declaration| (Reply::bulk(known.name), describe_docs(known));
        Ok(Reply::Map(shown.into_iter().map(documented).collect()))
    }

    pub(crate) fn command_getkeys(&self, command: &Command) -> ReplyResult {
        let (inner, known) = parse_inner_command(command, &self.settings.rename_command, self.version())?;
        Ok(Reply::Array(known.keys.of(&inner).map(Reply::bulk).collect()))
    }

    pub(crate) fn command_getkeysandflags(&self, command: &Command) -> ReplyResult {
        let (inner, known) = parse_inner_command(command, &self.settings.rename_command, self.version())?;
        let words = |uses| {
            resolve_variable_flags(uses, &inner, self.version()).split(' ').map(status_reply).collect()
        };
        let shown = |(key, uses)| Reply::Array(vec![Reply::bulk(key), Reply::Set(words(uses))]);
        Ok(Reply::Array(known.keys.with_key_flags(&inner).into_iter().map(shown).collect()))
    }

    pub(crate) fn command_help(&self) -> ReplyResult {
        Ok(help(HELP))
    }

    /// The commands that COMMAND lists; cluster clients route only those. A renamed one keeps its usual name here, and a
    /// disabled one is missing (CF-44).
    fn list_commands(&self) -> impl Iterator<Item = &'static Declaration> {
        let is_enabled = |known: &&Declaration| {
            !self.settings.rename_command.present_name(known.name.as_bytes()).is_empty()
        };
        CommandTable::of(self.version()).commands().filter(is_enabled)
    }

    /// Finds a command's table row by the name that clients use, with `rename-command` applied; also for `config|get`.
    fn find_declaration(&self, name: &[u8]) -> Option<&'static Declaration> {
        let (name, subcommand) = name.split_at(name.iter().position(|it| *it == b'|').unwrap_or(name.len()));
        let usual = [self.settings.rename_command.usual_name(name)?, subcommand].concat();
        CommandTable::of(self.version()).find_by_full_name(&usual)
    }
}

fn status_reply(word: &'static str) -> Reply {
    Reply::simple(word)
}

/// Returns the command that COMMAND GETKEYS is asked about, and its table row; an error if it has no keys.
fn parse_inner_command(
    command: &Command,
    renamed: &RenamedCommands,
    version: Version,
) -> Result<(Command, &'static Declaration), Reply> {
    let inner = renamed.with_usual_name(&Command::new(command.words().skip(2)));
    let inner = inner.ok_or_else(|| Reply::err("Invalid command specified"))?;
    let known = CommandTable::of(version)
        .look_up_name(&inner)
        .map_err(|_| Reply::err("Invalid command specified"))?;
    if known.keys.specs().all(|spec| spec.uses == "not_key") {
        return Err(Reply::err("The command has no key arguments"));
    }
    if !satisfies_arity(known.arity, inner.len()) {
        return Err(Reply::err("Invalid number of arguments specified for command"));
    }
    // Scripts and functions need no keys.
    if known.keys.of(&inner).next().is_none() && !known.flags.any(Flags::of("no_mandatory_keys")) {
        return Err(Reply::err("Invalid arguments specified for command"));
    }
    Ok((inner, known))
}

fn parse_filter(command: &Command) -> Result<CommandFilter, Reply> {
    let wanted = text(command, 4).to_ascii_lowercase();
    Ok(if command.is(3, "pattern") {
        Box::new(move |known| matches(wanted.as_bytes(), known.name.as_bytes()))
    } else if command.is(3, "aclcat") {
        Box::new(move |known| known.flags.groups().any(|group| group[1..] == wanted))
    } else if command.is(3, "module") {
        Box::new(|_| false)
    } else {
        return Err(syntax_error());
    })
}

/// The ten-element reply of COMMAND INFO for one command.
fn describe_command(known: &Declaration) -> Reply {
    let KeyPlaces { first, last, step, .. } = known.keys;
    let tips = known.tips.split(' ').filter(|tip| !tip.is_empty());
    Reply::Array(vec![
        Reply::bulk(known.name),
        Reply::Integer(i64::from(known.arity)),
        Reply::Set(known.flags.words().map(status_reply).collect()),
        number(first),
        number(last),
        number(step),
        Reply::Set(known.flags.groups().map(status_reply).collect()),
        Reply::Set(tips.map(Reply::bulk).collect()),
        Reply::Set(describe_key_specs(known)),
        Reply::Set(known.subcommands.iter().map(describe_command).collect()),
    ])
}

/// The key specs of a command, as COMMAND INFO lists them.
fn describe_key_specs(known: &Declaration) -> Vec<Reply> {
    let text = |text: &str| Reply::bulk(text);
    let part = |(place, spec): (usize, KeySpec)| {
        let begin = match spec.begin {
            KeyBegin::Index(index) => {
                vec![("type", text("index")), ("spec", map_reply(vec![("index", number(index))]))]
            }
            KeyBegin::Keyword(keyword, from) => {
                let spec = map_reply(vec![("keyword", text(keyword)), ("startfrom", number(from))]);
                vec![("type", text("keyword")), ("spec", spec)]
            }
            KeyBegin::Unknown => vec![("type", text("unknown")), ("spec", map_reply(Vec::new()))],
        };
        let extent = match spec.extent {
            KeyExtent::Range { last, step, limit } => {
                let range = [("lastkey", last), ("keystep", step), ("limit", limit)];
                let range = map_reply(range.map(|(name, value)| (name, number(value))).into());
                vec![("type", text("range")), ("spec", range)]
            }
            KeyExtent::Counted { step } => {
                let count = [("keynumidx", 0), ("firstkey", 1), ("keystep", step)];
                let count = map_reply(count.map(|(name, value)| (name, number(value))).into());
                vec![("type", text("keynum")), ("spec", count)]
            }
            KeyExtent::Unknown => vec![("type", text("unknown")), ("spec", map_reply(Vec::new()))],
        };
        let note = NOTES.iter().find(|(name, of, _)| (*name, *of) == (known.name, place));
        // The note of HGETEX explains a flag that Valkey does not give it.
        let note = if known.name != "hgetex" || spec.uses.contains("update") { note } else { None };
        let mut told: Vec<_> = note.map(|(.., note)| ("notes", text(note))).into_iter().collect();
        told.push(("flags", Reply::Set(spec.uses.split(' ').map(status_reply).collect())));
        told.extend([("begin_search", map_reply(begin)), ("find_keys", map_reply(extent))]);
        map_reply(told)
    };
    known.keys.specs().enumerate().map(part).collect()
}

/// The key specs that have `notes` on real servers: command name, index of the spec, and rcsim's own text.
const NOTES: &[(&str, usize, &str)] = &[
    ("bitfield", 0, "Read by GET, written by SET and INCRBY"),
    ("eval", 0, MAY_WRITE),
    ("eval_ro", 0, MAY_READ),
    ("fcall", 0, MAY_WRITE),
    ("fcall_ro", 0, MAY_READ),
    ("getex", 0, SETS_EXPIRY),
    ("hgetex", 0, SETS_EXPIRY),
    ("pfcount", 0, "Counting stores its result in the value, and replicas get that write"),
    ("set", 0, "With GET, the caller also sees the old value"),
    ("sort", 1, SORTED_BY),
    ("sort", 2, "The destination follows STORE, which has no fixed position"),
    ("sort_ro", 1, SORTED_BY),
    ("xadd", 0, "MAXLEN and MINID can remove older entries"),
];

const MAY_WRITE: &str = "A script may read or write any key that it is given";
const MAY_READ: &str = "A read-only script may read any key that it is given";
const SETS_EXPIRY: &str = "Setting or removing an expiry counts as a write";
const SORTED_BY: &str =
    "BY and GET build key names from the elements, so only running the command reveals them";

fn number(number: i8) -> Reply {
    Reply::Integer(i64::from(number))
}

fn describe_docs(known: &'static Declaration) -> Reply {
    let mut parts = Vec::new();
    if let Some(docs) = documented(known.name) {
        for (name, value) in [("summary", docs.summary), ("since", docs.since), ("group", docs.group)] {
            parts.push((Reply::bulk(name), Reply::bulk(value)));
        }
    }
    if !known.subcommands.is_empty() {
        let inner = known.subcommands.iter();
        let inner = inner.map(|known| (Reply::bulk(known.name), describe_docs(known))).collect();
        parts.push((Reply::bulk("subcommands"), Reply::Map(inner)));
    }
    Reply::Map(parts)
}
