//! The command table of each version, and lookup by name.
//!
//! A version's table is built on first use from the rows of Redis 7.0, the rows that the version adds, and its revisions.
//! Names are case-insensitive. The first eight letters are hashed and compared as one integer, which nearly always
//! settles the lookup. Rules: CM-1, DV-90.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use rcsim_protocol::settings::{Releases, RenamedCommands};
use rcsim_protocol::{Change, Command, Reply, Version, key_hash};

use crate::command_table::flags::Flags;
use crate::command_table::later_rows::LATER_COMMANDS;
use crate::command_table::revisions::revise;
use crate::command_table::rows::COMMANDS;
use crate::command_table::{Declaration, subcommands};
use crate::commands::cluster;
use crate::text::arguments::{not_simulated, shown, wrong_arity};
use crate::text::wording::NO_ARGUMENTS;

/// The commands and subcommands added after Redis 7.0, each with the change that adds it. A row replaces an earlier
/// row of the same name.
const LATER: [&[(Change, Declaration)]; 3] = [cluster::LATER, subcommands::LATER, LATER_COMMANDS];

/// The name prefixes of the commands of the modules in the official image of Redis 8.
const MODULE_PREFIXES: [&str; 9] = ["bf.", "cf.", "cms.", "ft.", "_ft.", "json.", "tdigest.", "topk.", "ts."];
/// The commands of the built-in module for vector sets.
const VECTOR_SET_COMMANDS: &str =
    "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim";

/// The maximum number of bytes of a command's name, and of its arguments, that an error message quotes.
const LONGEST_SHOWN: usize = 128;

/// The hash table has 2^10 buckets, four for each command.
const BUCKET_BITS: u32 = 10;
const BUCKETS: usize = 1 << BUCKET_BITS;

/// The first eight letters in lower case, as a number.
const fn lowercase_prefix(name: &[u8]) -> u64 {
    const ONES: u64 = u64::MAX / 255;
    let number = match name.first_chunk() {
        Some(eight) => u64::from_le_bytes(*eight),
        None => key_hash::padded(name),
    };
    // Lowercase all eight bytes at once: this sets the high bit of each byte from `A` to `Z`.
    let low = number & (0x7f * ONES);
    let capitals = (low + (0x80 - b'A' as u64) * ONES) & !(low + (0x7f - b'Z' as u64) * ONES) & !number;
    number | (capitals & (0x80 * ONES)) >> 2
}

const fn bucket_of(prefix: u64) -> usize {
    (prefix.wrapping_mul(key_hash::BASE) >> (u64::BITS - BUCKET_BITS)) as usize
}

/// The commands of one version.
pub(crate) struct CommandTable {
    version: Version,
    /// The commands in the order of their names.
    commands: Vec<Declaration>,
    /// A hash table with linear probing: each bucket holds a name prefix and an index into `commands`.
    buckets: Box<[Option<(u64, u16)>; BUCKETS]>,
}

impl CommandTable {
    /// The table of a version.
    #[inline(always)]
    pub(crate) fn of(version: Version) -> &'static CommandTable {
        static TABLES: [OnceLock<CommandTable>; Version::ALL.len()] =
            [const { OnceLock::new() }; Version::ALL.len()];
        TABLES[version.index()].get_or_init(|| CommandTable::build(version.model()))
    }

    #[cold]
    fn build(version: Version) -> CommandTable {
        let first = COMMANDS.iter().flat_map(Declaration::with_subcommands);
        let added = LATER.into_iter().flatten().filter(|(change, _)| version.has(*change));
        let rows = first.chain(added.flat_map(|(_, row)| row.with_subcommands()));
        let mut commands = BTreeMap::new();
        let mut subcommands = BTreeMap::<_, BTreeMap<_, _>>::new();
        for row in rows.map(|row| revise(*row, version)) {
            match row.name.split_once('|') {
                Some((container, name)) => subcommands.entry(container).or_default().insert(name, row),
                None => commands.insert(row.name, row),
            };
        }
        for (container, rows) in subcommands {
            let container = commands.get_mut(container).expect("each subcommand has a command");
            // The table lives as long as the process.
            container.subcommands = Vec::from_iter(rows.into_values()).leak();
        }
        let commands = Vec::from_iter(commands.into_values());
        let mut buckets = Box::new([None; BUCKETS]);
        for (index, command) in commands.iter().enumerate() {
            let prefix = lowercase_prefix(command.name.as_bytes());
            let mut bucket = bucket_of(prefix);
            while buckets[bucket].is_some() {
                bucket = (bucket + 1) % BUCKETS;
            }
            buckets[bucket] = Some((prefix, index as u16));
        }
        CommandTable { version, commands, buckets }
    }

    /// The commands, without their subcommands.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &Declaration> {
        self.commands.iter()
    }

    /// All commands, each followed by its subcommands.
    pub(crate) fn rows(&self) -> impl Iterator<Item = &Declaration> {
        self.commands.iter().flat_map(Declaration::with_subcommands)
    }

    /// The command with this name.
    pub(crate) fn find(&self, name: &[u8]) -> Option<&Declaration> {
        let wanted = lowercase_prefix(name);
        let mut bucket = bucket_of(wanted);
        loop {
            let (prefix, index) = self.buckets[bucket]?;
            let declaration = &self.commands[usize::from(index)];
            let known = declaration.name.as_bytes();
            if prefix == wanted
                && known.len() == name.len()
                && (name.len() <= 8 || known.eq_ignore_ascii_case(name))
            {
                return Some(declaration);
            }
            bucket = (bucket + 1) % BUCKETS;
        }
    }

    /// The command or subcommand with a name such as `get` or `config|get`.
    pub(crate) fn find_by_full_name(&self, name: &[u8]) -> Option<&Declaration> {
        match name.iter().position(|letter| *letter == b'|') {
            None => self.find(name),
            Some(bar) => self.find(&name[..bar])?.find_subcommand(&name[bar + 1..]),
        }
    }

    /// Looks up a command or subcommand; fails if it is unknown or has the wrong number of arguments.
    #[inline(always)]
    pub(crate) fn look_up(&self, command: &Command) -> Result<&Declaration, Reply> {
        let declaration = self.look_up_name(command)?;
        if satisfies_arity(declaration.arity, command.len()) {
            Ok(declaration)
        } else {
            Err(wrong_arity(declaration.name))
        }
    }

    /// Looks up a command or subcommand, without checking the number of arguments.
    #[inline(always)]
    pub(crate) fn look_up_name(&self, command: &Command) -> Result<&Declaration, Reply> {
        let found = self.find(command.name()).ok_or_else(|| unknown_command(command, self.version))?;
        match (!found.subcommands.is_empty()).then(|| command.word(1)).flatten() {
            Some(name) => found.find_subcommand(name).ok_or_else(|| unknown_subcommand(name, found)),
            None => Ok(found),
        }
    }

    /// Checks whether a command from an append-only file can be replayed.
    pub(crate) fn check_replayable(&self, command: &Command) -> ReplayCheck {
        match self.look_up_name(command) {
            Err(_) => ReplayCheck::Unknown,
            Ok(found) if command.len() < found.arity.unsigned_abs() as usize => ReplayCheck::TooFewWords,
            Ok(_) => ReplayCheck::Runs,
        }
    }

    /// Whether a replicated command has the flag `denyoom`.
    pub(crate) fn may_need_memory(&self, command: &Command) -> bool {
        self.look_up_name(command).is_ok_and(|declaration| declaration.flags.any(Flags::DENY_OOM))
    }
}

/// Maps a client's command back to its original name; fails if `rename-command` removed the name that it used (CF-44).
#[inline(always)]
pub(crate) fn with_usual_name(
    command: Command,
    renamed: &RenamedCommands,
    version: Version,
) -> Result<Command, Reply> {
    if renamed.is_empty() {
        return Ok(command);
    }
    renamed.with_usual_name(&command).ok_or_else(|| unknown_command(&command, version))
}

/// Looks up a simulated command of any version, without checking the number of arguments.
fn look_up_any(command: &Command) -> Option<&'static Declaration> {
    let mut tables = Version::ALL.iter().map(|(version, ..)| CommandTable::of(*version));
    tables.find_map(|table| table.look_up_name(command).ok()).filter(|row| row.is_simulated())
}

/// Whether a command from an append-only file can be replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplayCheck {
    /// The command can be replayed.
    Runs,
    /// The command has too few arguments.
    TooFewWords,
    /// The command is unknown.
    Unknown,
}

/// Whether a replica knows this command of a replication stream. It skips all others.
pub fn is_known_in_stream(command: &Command) -> bool {
    look_up_any(command).is_some()
}

/// Whether a command may change keys: a write other than MIGRATE, a script, or a command that the table lacks.
pub fn may_change_keys(command: &Command) -> bool {
    let is_script = |name| ["eval", "evalsha", "fcall"].contains(&name);
    look_up_any(command).is_none_or(|declaration| declaration.is_data_write() || is_script(declaration.name))
}

/// Whether a command only reads keys. A read-only script does not count, because it can keep its node busy.
pub fn only_reads_keys(command: &Command) -> bool {
    look_up_any(command).is_some_and(|Declaration { flags, .. }| {
        flags.any(Flags::READONLY) && !flags.any(const { Flags::of("@scripting") })
    })
}

/// Whether a node without free memory may refuse a command. A script fails if it calls such a command.
pub fn may_fail_on_full_memory(command: &Command) -> bool {
    command.is_any(&["EVAL", "EVALSHA", "FCALL"])
        || look_up_any(command).is_some_and(|declaration| declaration.flags.any(Flags::DENY_OOM))
}

/// The keys among the arguments of a command; `None` if the table lacks the command.
pub fn keys_of(command: &Command) -> Option<Vec<&[u8]>> {
    look_up_any(command).map(|declaration| declaration.keys.of(command).collect())
}

/// Bit `i` is set if word `i` of the command is among [its keys](keys_of).
pub fn key_words_of(command: &Command) -> u32 {
    let Some(Declaration { keys, .. }) = look_up_any(command) else { return 0 };
    if keys.only(command).is_some() {
        return 1 << keys.first;
    }
    let index =
        |key: &[u8]| command.words().take(u32::BITS as usize).position(|word| std::ptr::eq(word, key));
    keys.of(command).take(u32::BITS as usize).filter_map(index).fold(0, |bits, index| bits | 1 << index)
}

/// The names of all simulated commands and subcommands of a version, the latter like `config|get`.
pub fn command_names(version: Version) -> impl Iterator<Item = &'static str> {
    CommandTable::of(version).rows().filter(|row| row.is_simulated()).map(|row| row.name)
}

/// Whether a command of `words` words, including its name, satisfies this arity.
pub(crate) fn satisfies_arity(arity: i32, words: usize) -> bool {
    let least = arity.unsigned_abs() as usize;
    if arity < 0 { words >= least } else { words == least }
}

/// The "unknown command" error, which quotes up to 128 bytes of the name and of the arguments.
#[cold]
fn unknown_command(command: &Command, version: Version) -> Reply {
    let name = shown(command.name(), LONGEST_SHOWN);
    if version.has(Change::ModulesAreBundled) && is_module_command(&name) {
        return not_simulated(format_args!("the module command {}", name.to_ascii_uppercase()));
    }
    if Releases::of(version).iter().any(|release| release.has_command(command.name()))
        && CommandTable::of(version).find(command.name()).is_none()
    {
        // Only a newer release of this version has the command.
        return not_simulated(name.to_ascii_uppercase());
    }
    if command.len() == 1 {
        return Reply::err(format_args!("unknown command '{name}'{}", NO_ARGUMENTS.of(version)));
    }
    let mut arguments = String::new();
    for word in command.words().skip(1) {
        if arguments.len() >= LONGEST_SHOWN {
            break;
        }
        arguments += &format!("'{}' ", shown(word, LONGEST_SHOWN - arguments.len()));
    }
    Reply::err(format_args!("unknown command '{name}', with args beginning with: {arguments}"))
}

#[cold]
fn unknown_subcommand(name: &[u8], container: &Declaration) -> Reply {
    let name = shown(name, 128);
    let container = container.name.to_ascii_uppercase();
    Reply::err(format_args!("unknown subcommand '{name}'. Try {container} HELP."))
}

fn is_module_command(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    MODULE_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || VECTOR_SET_COMMANDS.split(' ').any(|known| known == name)
}
