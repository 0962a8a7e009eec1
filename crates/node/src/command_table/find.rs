//! Command lookup by name.
//!
//! Names are case-insensitive. The first eight letters are hashed and compared as one integer, which nearly always
//! settles the lookup. Rules: CM-1.

use rcsim_protocol::settings::RenamedCommands;
use rcsim_protocol::{Change, Command, Reply, Version, key_hash};

use crate::command_table::flags::Flags;
use crate::command_table::subcommands;
use crate::command_table::{COMMANDS, CommandHandler, DataHandler, Declaration, LATER_COMMANDS};
use crate::commands::cluster;
use crate::text::arguments::{shown, wrong_arity};
use crate::text::wording::NO_ARGUMENTS;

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

/// The hash table of commands, with linear probing: each bucket holds a name prefix and a row index.
static ROWS: [Option<(u64, u16)>; BUCKETS] = {
    let (mut rows, mut row) = ([None; BUCKETS], 0);
    while row < COMMANDS.len() {
        let prefix = lowercase_prefix(COMMANDS[row].name.as_bytes());
        let mut bucket = bucket_of(prefix);
        while rows[bucket].is_some() {
            bucket = (bucket + 1) % BUCKETS;
        }
        rows[bucket] = Some((prefix, row as u16));
        row += 1;
    }
    rows
};

const _: () = {
    let mut index = 1;
    while index < COMMANDS.len() {
        let (before, next) = (COMMANDS[index - 1].name.as_bytes(), COMMANDS[index].name.as_bytes());
        assert!(precedes(before, next), "the table of commands is in the order of the names");
        index += 1;
    }
};

const fn precedes(before: &[u8], next: &[u8]) -> bool {
    let mut index = 0;
    while index < before.len() && index < next.len() && before[index] == next[index] {
        index += 1;
    }
    index < next.len() && (index == before.len() || before[index] < next[index])
}

/// The command with this name.
pub(crate) fn find(name: &[u8]) -> Option<&'static Declaration> {
    let wanted = lowercase_prefix(name);
    let mut bucket = bucket_of(wanted);
    loop {
        let (prefix, row) = ROWS[bucket]?;
        let declaration = &COMMANDS[usize::from(row)];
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

/// The subcommand with this name.
#[inline(never)]
pub(crate) fn find_subcommand(container: &Declaration, name: &[u8]) -> Option<&'static Declaration> {
    container.subcommands.iter().find(|known| known.last_name().as_bytes().eq_ignore_ascii_case(name))
}

/// Looks up a command or subcommand of Redis 7.0; fails if it is unknown or has the wrong number of arguments.
#[inline(always)]
pub(crate) fn look_up(command: &Command) -> Result<&'static Declaration, Reply> {
    let declaration = look_up_name(command)?;
    if satisfies_arity(declaration.arity, command.len()) {
        Ok(declaration)
    } else {
        Err(wrong_arity(declaration.name))
    }
}

/// Looks up a command or subcommand of Redis 7.0, without checking the number of arguments.
#[inline(always)]
pub(crate) fn look_up_name(command: &Command) -> Result<&'static Declaration, Reply> {
    let found = find(command.name()).ok_or_else(|| unknown_command(command))?;
    match (!found.subcommands.is_empty()).then(|| command.word(1)).flatten() {
        Some(name) => find_subcommand(found, name).ok_or_else(|| unknown_subcommand(name, found)),
        None => Ok(found),
    }
}

/// The commands and subcommands added after Redis 7.0, each with the change that adds it. COMMAND lists only the last
/// group.
const LATER: [&[(Change, Declaration)]; 5] = [
    cluster::LATER,
    subcommands::LATER_CLIENT,
    subcommands::LATER_SCRIPT,
    subcommands::LATER_SERVER_COMMANDS,
    LATER_COMMANDS,
];

/// All commands and subcommands added after Redis 7.0, in any version.
pub(crate) fn all_later() -> impl Iterator<Item = &'static Declaration> {
    LATER.into_iter().flatten().map(|(_, declaration)| declaration)
}

/// The command or subcommand (`client|setinfo`) with this name, if this version has it and 7.0 does not.
pub(crate) fn find_later(name: &[u8], version: Version) -> Option<&'static Declaration> {
    let own = LATER.into_iter().flatten().filter(|(change, _)| version.has(*change));
    own.map(|(_, declaration)| declaration).find(|known| name.eq_ignore_ascii_case(known.name.as_bytes()))
}

/// The rows added after Redis 7.0 that match this command's name and subcommand.
fn post_7_0_rows(command: &Command) -> impl Iterator<Item = &'static (Change, Declaration)> {
    let has_name = move |(_, known): &&(Change, Declaration)| {
        let (name, subcommand) = known.name.split_once('|').unwrap_or((known.name, ""));
        command.is(0, name) && (subcommand.is_empty() || command.is(1, subcommand))
    };
    LATER.into_iter().flatten().filter(has_name)
}

/// Looks up a command that this version added after Redis 7.0; `first` is the error from the lookup in 7.0.
#[cold]
pub(crate) fn look_up_later(
    command: &Command,
    version: Version,
    first: Reply,
) -> Result<&'static Declaration, Reply> {
    match post_7_0_rows(command).find(|(change, _)| version.has(*change)) {
        Some((_, declaration)) if satisfies_arity(declaration.arity, command.len()) => Ok(declaration),
        Some((_, declaration)) => Err(wrong_arity(declaration.name)),
        None if find(command.name()).is_none() => Err(unknown_command_in(command, version)),
        None => Err(first),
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
    renamed.with_usual_name(&command).ok_or_else(|| unknown_command_in(&command, version))
}

#[cold]
fn unknown_command_in(command: &Command, version: Version) -> Reply {
    if command.len() > 1 {
        return unknown_command(command);
    }
    let name = shown(command.name(), LONGEST_SHOWN);
    Reply::err(format_args!("unknown command '{name}'{}", NO_ARGUMENTS.of(version)))
}

/// Looks up a command of any version, without checking the number of arguments.
pub(crate) fn look_up_any(command: &Command) -> Option<&'static Declaration> {
    look_up_name(command).ok().or_else(|| post_7_0_rows(command).next().map(|(_, declaration)| declaration))
}

/// The data commands that this version added after Redis 7.0.
pub(crate) fn later_commands(version: Version) -> impl Iterator<Item = &'static Declaration> {
    LATER_COMMANDS.iter().filter(move |(change, _)| version.has(*change)).map(|(_, declaration)| declaration)
}

/// The handler of a replicated data command that was added after Redis 7.0, and the change that adds it.
pub(crate) fn post_7_0_data_handler(command: &Command) -> Option<(Change, DataHandler)> {
    post_7_0_rows(command).find_map(|(change, known)| match known.run {
        CommandHandler::Data(run) if satisfies_arity(known.arity, command.len()) => Some((*change, run)),
        _ => None,
    })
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

/// Checks whether a command from an append-only file can be replayed.
pub(crate) fn check_replayable(command: &Command) -> ReplayCheck {
    match look_up_name(command) {
        Err(_) if post_7_0_data_handler(command).is_some() => ReplayCheck::Runs,
        Err(_) => ReplayCheck::Unknown,
        Ok(found) if command.len() < found.arity.unsigned_abs() as usize => ReplayCheck::TooFewWords,
        Ok(_) => ReplayCheck::Runs,
    }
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

/// The keys among the arguments of a command; `None` if the table lacks the command.
pub fn keys_of(command: &Command) -> Option<Vec<&[u8]>> {
    look_up_any(command).map(|declaration| declaration.keys.of(command).collect())
}

/// The names of all commands and subcommands of a version, the latter like `config|get`.
pub fn command_names(version: Version) -> impl Iterator<Item = &'static str> {
    let later = LATER.into_iter().flatten().filter(move |(change, _)| version.has(*change));
    let all = COMMANDS.iter().flat_map(|command| std::iter::once(command).chain(command.subcommands));
    all.chain(later.map(|(_, declaration)| declaration)).map(|declaration| declaration.name)
}

/// Whether a command of `words` words, including its name, satisfies this arity.
pub(crate) fn satisfies_arity(arity: i32, words: usize) -> bool {
    let least = arity.unsigned_abs() as usize;
    if arity < 0 { words >= least } else { words == least }
}

/// The "unknown command" error, which quotes up to 128 bytes of the name and of the arguments.
#[cold]
fn unknown_command(command: &Command) -> Reply {
    let mut arguments = String::new();
    for word in command.words().skip(1) {
        if arguments.len() >= LONGEST_SHOWN {
            break;
        }
        arguments += &format!("'{}' ", shown(word, LONGEST_SHOWN - arguments.len()));
    }
    let name = shown(command.name(), LONGEST_SHOWN);
    Reply::err(format_args!("unknown command '{name}', with args beginning with: {arguments}"))
}

#[cold]
fn unknown_subcommand(name: &[u8], container: &Declaration) -> Reply {
    let (name, container) = (shown(name, 128), container.name.to_ascii_uppercase());
    Reply::err(format_args!("unknown subcommand '{name}'. Try {container} HELP."))
}

/// Whether a replicated command has the flag `denyoom`.
pub(crate) fn may_need_memory(command: &Command) -> bool {
    look_up_any(command).is_some_and(|declaration| declaration.flags.any(Flags::DENY_OOM))
}
