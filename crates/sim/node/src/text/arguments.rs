//! The arguments of a command as text and as numbers, and the errors that many commands share.

use rcsim_protocol::{Command, Reply, Slot};

use super::numbers::parse_canonical_integer;

/// A command's reply or its error reply, so that handlers can use `?`.
pub(crate) type ReplyResult = Result<Reply, Reply>;

/// The argument at `index`, which the arity check guarantees to exist.
#[inline]
pub(crate) fn word(command: &Command, index: usize) -> &[u8] {
    command.word(index).unwrap_or_default()
}

/// Formats an argument for an error message: cut at `limit` bytes or at a NUL byte, with line breaks replaced by blanks.
pub(crate) fn shown(word: &[u8], limit: usize) -> String {
    let word = word.split(|byte| *byte == 0).next().unwrap_or_default();
    String::from_utf8_lossy(&word[..word.len().min(limit)]).replace(['\r', '\n'], " ")
}

/// Formats the argument at `index` for an error message.
pub(crate) fn argument_for_error(command: &Command, index: usize) -> String {
    shown(command.word(index).unwrap_or_default(), usize::MAX)
}

/// The argument at `index` as a string, with invalid UTF-8 replaced.
pub(crate) fn text(command: &Command, index: usize) -> String {
    String::from_utf8_lossy(command.word(index).unwrap_or_default()).into_owned()
}

/// Parses the argument at `index` as an integer in canonical form: no plus sign, leading zeros or blanks.
pub(crate) fn integer(command: &Command, index: usize) -> Option<i64> {
    parse_canonical_integer(command.word(index)?)
}

/// Parses the argument at `index` as an integer, or returns the usual error reply.
pub(crate) fn required_integer(command: &Command, index: usize) -> Result<i64, Reply> {
    integer(command, index).ok_or_else(|| Reply::err("value is not an integer or out of range"))
}

/// Parses the argument at `index` as a 32-bit integer.
pub(crate) fn required_int(command: &Command, index: usize) -> Result<i64, Reply> {
    let number = required_integer(command, index)?;
    match i32::try_from(number) {
        Ok(_) => Ok(number),
        Err(_) => Err(Reply::err("value is out of range, value must between -2147483648 and 2147483647")),
    }
}

/// Parses a timeout in ms into a deadline; `None` for 0, which means no timeout. As in Redis 7.0.15, a huge timeout
/// overflows to a deadline in the past, which commands treat differently.
pub(crate) fn parse_deadline(command: &Command, index: usize, now_ms: i64) -> Result<Option<i64>, Reply> {
    match integer(command, index) {
        None => Err(Reply::err("timeout is not an integer or out of range")),
        Some(..0) => Err(Reply::err("timeout is negative")),
        Some(0) => Ok(None),
        Some(ms) => Ok(Some(now_ms.wrapping_add(ms))),
    }
}

/// Parses the argument at `index` as a slot number.
pub(crate) fn parse_slot_argument(command: &Command, index: usize) -> Result<Slot, Reply> {
    let slot = integer(command, index).and_then(|number| u16::try_from(number).ok()).and_then(Slot::new);
    slot.ok_or_else(|| Reply::err("Invalid or out of range slot"))
}

/// Parses the optional, non-negative count argument of commands such as LPOP.
pub(crate) fn count(command: &Command, index: usize) -> Result<Option<usize>, Reply> {
    let error = || Reply::err("value is out of range, must be positive");
    match command.word(index) {
        None => Ok(None),
        Some(_) => integer(command, index)
            .and_then(|number| usize::try_from(number).ok())
            .map(Some)
            .ok_or_else(error),
    }
}

/// The WRONGTYPE error.
pub(crate) fn wrong_type() -> Reply {
    Reply::error("WRONGTYPE Operation against a key holding the wrong kind of value")
}

/// The error for an unknown or misplaced option.
pub(crate) fn syntax_error() -> Reply {
    Reply::err("syntax error")
}

/// The error for a command or an option that the real server has and the node lacks; `docs/reference/commands.md` lists them.
pub(crate) fn not_simulated(feature: impl std::fmt::Display) -> Reply {
    Reply::err(format_args!("{feature} is not simulated: start a real server for it"))
}

pub(crate) fn wrong_arity(name: &str) -> Reply {
    Reply::err(format_args!("wrong number of arguments for '{name}' command"))
}

/// The error for a subcommand with invalid arguments; `container` is the name of the parent command.
pub(crate) fn subcommand_syntax_error(command: &Command, container: &str) -> Reply {
    let name = shown(command.word(1).unwrap_or_default(), 128);
    Reply::err(format_args!(
        "unknown subcommand or wrong number of arguments for '{name}'. Try {container} HELP."
    ))
}

/// Whether the value of a DEBUG switch means "on": any text that begins with a number other than 0.
pub(crate) fn parse_switch(command: &Command, index: usize) -> bool {
    super::words::leading_integer(&String::from_utf8_lossy(word(command, index))) != 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_one_form_only() {
        let read = |word: &str| integer(&Command::new([word]), 0);
        assert_eq!(
            (read("0"), read("-12"), read("9223372036854775807")),
            (Some(0), Some(-12), Some(i64::MAX))
        );
        for word in ["", "00", "01", "+1", "-0", " 1", "1 ", "1.0", "9223372036854775808"] {
            assert_eq!(read(word), None, "{word:?}");
        }
    }
}
