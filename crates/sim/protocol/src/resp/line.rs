//! Inline commands: words separated by spaces, with optional quotes.

use crate::arguments::Splitter;
pub use crate::arguments::UnbalancedQuotes;
use crate::command::{Command, CommandBuilder};

/// The command in this line; `None` for a line without words. [`crate::arguments`] describes quotes and escapes.
///
/// # Errors
/// A quote is open at the end, or something follows a closing one immediately.
pub fn command_of_line(line: &[u8]) -> Result<Option<Command>, UnbalancedQuotes> {
    let mut command = CommandBuilder::default();
    let mut splitter = Splitter::new(line);
    while splitter.find_word() {
        command.begin_word();
        splitter.read_word(|byte| command.push(byte))?;
    }
    Ok(command.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &[u8]) -> Vec<Vec<u8>> {
        let command = command_of_line(line).expect("its quotes match");
        command.map_or_else(Vec::new, |command| command.words().map(<[u8]>::to_vec).collect())
    }

    #[test]
    fn quotes_hold_words_together_as_in_a_real_server() {
        let cases: [(&[u8], &[&[u8]]); 12] = [
            (b"  ping   hi\t", &[b"ping", b"hi"]),
            (b"\x0bping a\x0bb", &[b"ping", b"a\x0bb"]),
            (b"ping \"a b\" 'c d'", &[b"ping", b"a b", b"c d"]),
            (b"ping \"a\\x41\\n\\q\\\"\"", &[b"ping", b"aA\nq\""]),
            (b"ping \"\\xzz\\x4\"", &[b"ping", b"xzzx4"]),
            (b"ping 'a\\'b\\n'", &[b"ping", b"a'b\\n"]),
            (b"ping ab\"c d\" ab'c d'", &[b"ping", b"abc d", b"abc d"]),
            (b"\"\"", &[b""]),
            (b"ping a\rb", &[b"ping", b"a", b"b"]),
            (b"ping \"a\"\x0b", &[b"ping", b"a"]),
            (b"  \x0c ", &[]),
            (b"", &[]),
        ];
        for (line, expected) in cases {
            assert_eq!(words(line), expected, "{}", line.escape_ascii());
        }
    }

    #[test]
    fn quotes_that_do_not_match_are_refused() {
        for line in ["ping \"a\"b", "ping 'a'b", "ping \"a", "ping 'a", "ping \"a\\\"", "\"\\", "'a'\"b\""] {
            assert_eq!(command_of_line(line.as_bytes()), Err(UnbalancedQuotes), "{line}");
        }
    }
}
