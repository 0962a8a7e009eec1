//! Parses the commands of an AOF file, exactly as leniently and as strictly as Redis.
//!
//! The client protocol parser is stricter. Here numbers are read like `atoi`, lines that start with `#` are skipped,
//! the two bytes after an argument are not checked, and the end of the input is significant (AO-15). A transaction is
//! returned complete or not at all. No command is run here.

use rcsim_protocol::settings::RenamedCommands;
use rcsim_protocol::{Change, Command, Version};

use super::damage::DataDamage;
use crate::command_table::CommandTable;
use crate::command_table::find::ReplayCheck;
use crate::text::words::leading_integer;

/// At most this many bytes of an AOF line are read at once.
const LONGEST_LINE: usize = 1023;

/// The commands parsed from one AOF file.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplayedFile {
    /// The commands to run, in order.
    pub(super) commands: Vec<Command>,
    /// The commands of a final transaction without EXEC, which must not be run.
    pub(super) without_end: Vec<Command>,
    /// The length to truncate a cut-off file to: the end of the last complete command, or the start of a transaction
    /// without EXEC. If the file ends mid-command inside a transaction, most versions leave the MULTI there (AO-15, DV-152).
    pub(super) valid_until: usize,
    /// The file ends in the middle of a command or of a transaction.
    pub(super) is_short: bool,
}

/// The reason why a command in the AOF cannot be parsed.
enum Stop {
    Early,
    BadFormat,
    Crash,
}

/// Parses the commands of an AOF file from the byte offset `start` on.
pub(super) fn parse_aof(
    bytes: &[u8],
    start: usize,
    file: &str,
    renamed: &RenamedCommands,
    server: Version,
) -> Result<ReplayedFile, DataDamage> {
    let table = CommandTable::of(server);
    let mut replay = ReplayedFile { valid_until: start, ..ReplayedFile::default() };
    let mut position = start;
    let mut transaction: Option<Vec<Command>> = None;
    let mut before_transaction = start;
    while let Some((line, behind)) = read_line(bytes, position) {
        position = behind;
        if line.starts_with(b"#") {
            continue;
        }
        let command = match read_command(bytes, line, &mut position) {
            Ok(command) => command,
            Err(Stop::Early) => {
                if transaction.is_some() && server.has(Change::TornTransactionIsCut) {
                    replay.valid_until = before_transaction;
                }
                replay.is_short = true;
                replay.without_end = transaction.unwrap_or_default();
                return Ok(replay);
            }
            Err(Stop::BadFormat) => return Err(DataDamage::BadFormat(file.to_owned())),
            Err(Stop::Crash) => return Err(DataDamage::Crash(file.to_owned())),
        };
        let command = resolve_runnable_command(&command, file, renamed, table)?;
        if command.is(0, "multi") {
            before_transaction = replay.valid_until;
        }
        replay.valid_until = position;
        match &mut transaction {
            Some(_) if command.is(0, "exec") => {
                replay.commands.extend(transaction.take().into_iter().flatten())
            }
            Some(queued) => queued.push(command),
            None if command.is(0, "multi") => transaction = Some(Vec::new()),
            None => replay.commands.push(command),
        }
    }
    if let Some(queued) = transaction {
        replay.valid_until = before_transaction;
        replay.is_short = true;
        replay.without_end = queued;
    }
    Ok(replay)
}

/// Undoes `rename-command` (CF-44), and fails if Redis could not run the command at all.
fn resolve_runnable_command(
    command: &Command,
    file: &str,
    renamed: &RenamedCommands,
    table: &CommandTable,
) -> Result<Command, DataDamage> {
    match renamed.with_usual_name(command).map(|usual| (table.check_replayable(&usual), usual)) {
        Some((ReplayCheck::Runs, usual)) => Ok(usual),
        Some((ReplayCheck::TooFewWords, _)) => Err(DataDamage::Crash(file.to_owned())),
        Some((ReplayCheck::Unknown, _)) | None => {
            let name = String::from_utf8_lossy(command.name()).into_owned();
            Err(DataDamage::UnknownCommand { name, file: file.to_owned() })
        }
    }
}

/// Returns the next line with its line feed, cut to the maximum length, and the position after it; `None` at the end of
/// the file.
fn read_line(bytes: &[u8], start: usize) -> Option<(&[u8], usize)> {
    let rest = bytes.get(start..).filter(|rest| !rest.is_empty())?;
    let rest = &rest[..rest.len().min(LONGEST_LINE)];
    let length = rest.iter().position(|byte| *byte == b'\n').map_or(rest.len(), |end| end + 1);
    Some((&rest[..length], start + length))
}

/// Parses the command that starts with `line`, and advances `position` past it.
fn read_command(bytes: &[u8], line: &[u8], position: &mut usize) -> Result<Command, Stop> {
    let count = match line {
        b"*" => return Err(Stop::Early),
        [b'*', number @ ..] => parse_leading_integer(number),
        _ => return Err(Stop::BadFormat),
    };
    if count < 1 {
        return Err(Stop::BadFormat);
    }
    let mut words = Vec::new();
    for _ in 0..count {
        let (line, begin) = read_line(bytes, *position).ok_or(Stop::Early)?;
        let [b'$', number @ ..] = line else { return Err(Stop::BadFormat) };
        let length = usize::try_from(parse_leading_integer(number)).map_err(|_| Stop::Crash)?;
        let end = begin.saturating_add(length);
        words.push(bytes.get(begin..end).ok_or(Stop::Early)?);
        *position = end.saturating_add(2);
        if *position > bytes.len() {
            return Err(Stop::Early);
        }
    }
    Ok(Command::new(words))
}

fn parse_leading_integer(text: &[u8]) -> i64 {
    leading_integer(&String::from_utf8_lossy(text))
}
