//! Command lines: what is typed at a terminal, as words that may name nodes.

use std::fmt;

use rcsim_protocol::version::ServerFamily;

use super::Argument;
use crate::code;
use crate::json::Json;
use crate::keys::KeyValue;
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::ValueKind;

/// What is typed after the name of the program, or with it. Words are split as a POSIX shell splits them, quotes included; nothing
/// else of a shell is known. In a word, `{id-of:n1}`, `{ip-of:n1}` and `{port-of:n1}` are its id, IP and port at the
/// moment when the program starts; other braces are braces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    text: String,
    words: Vec<Vec<Argument>>,
}

/// A command line whose quotes do not end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenQuote;

impl CommandLine {
    /// Reads a command line.
    ///
    /// # Errors
    ///
    /// A quote, or a backslash at the end, is left open.
    pub fn new(text: &str) -> Result<CommandLine, OpenQuote> {
        let words = shell_words::split(text).map_err(|_| OpenQuote)?;
        Ok(CommandLine { text: text.to_owned(), words: words.iter().map(|word| pieces(word)).collect() })
    }

    /// The command line of these words, quoted where they need it.
    pub fn from_words(words: &[String]) -> CommandLine {
        let text = shell_words::join(words);
        CommandLine { words: words.iter().map(|word| pieces(word)).collect(), text }
    }

    /// The same line, run at a terminal: redis-cli then prints replies with their types, such as
    /// `(integer) 1`. For a program that reads its output it prints `1`, and that is the default in a scenario.
    pub fn at_terminal(mut self) -> CommandLine {
        let names = self.words.iter().take_while(|word| names_tool(word)).count();
        self.words.insert(names, vec![Argument::Text("--no-raw".to_owned())]);
        self
    }

    /// The line with the name of its program, which is redis-cli if it has none.
    pub fn title(&self) -> String {
        if self.words.first().is_some_and(|word| names_tool(word)) {
            self.text.clone()
        } else {
            format!("redis-cli {self}")
        }
    }

    /// Its words, each as the pieces that it is made of.
    pub fn words(&self) -> &[Vec<Argument>] {
        &self.words
    }

    /// The nodes that it refers to.
    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.words.iter().flatten().filter_map(Argument::node)
    }
}

impl fmt::Display for CommandLine {
    /// As in the file.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

impl KeyValue for CommandLine {
    const KIND: ValueKind = ValueKind::Text;

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<CommandLine> {
        let Ok(line) = CommandLine::new(node.text()?) else {
            let message = "a quote is not closed".to_owned();
            reading.diagnostics.error(code::BAD_VALUE, node.place, message).at(&node.pointer);
            return None;
        };
        for name in line.nodes() {
            reading.check_node(node, name, false);
        }
        Some(line)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::text(self))
    }
}

/// Whether this word is the name of a command line tool, such as `valkey-cli`.
fn names_tool(word: &[Argument]) -> bool {
    matches!(word, [Argument::Text(text)] if ServerFamily::of_tool(text).is_some())
}

/// The pieces of one word; an empty word is one empty piece.
fn pieces(word: &str) -> Vec<Argument> {
    let mut pieces = Vec::new();
    let mut plain = String::new();
    let mut rest = word;
    while let Some(open) = rest.find('{') {
        plain.push_str(&rest[..open]);
        let reference = rest[open..].find('}').map(|close| (close, &rest[open + 1..open + close]));
        match reference.map(|(close, inner)| (close, Argument::from_text(inner))) {
            Some((close, named)) if named.node().is_some() => {
                pieces.extend((!plain.is_empty()).then(|| Argument::Text(std::mem::take(&mut plain))));
                pieces.push(named);
                rest = &rest[open + close + 1..];
            }
            _ => {
                plain.push('{');
                rest = &rest[open + 1..];
            }
        }
    }
    plain.push_str(rest);
    if !plain.is_empty() || pieces.is_empty() {
        pieces.push(Argument::Text(plain));
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &str) -> Argument {
        Argument::Text(text.to_owned())
    }

    #[test]
    fn words_are_split_as_by_a_shell() {
        let line = CommandLine::new(r#"-c SET 'a b' "" {user}:x"#).expect("quotes are closed");
        assert_eq!(
            line.words(),
            [[text("-c")], [text("SET")], [text("a b")], [text("")], [text("{user}:x")]]
        );
        assert_eq!(CommandLine::new("SET 'a"), Err(OpenQuote));
    }

    #[test]
    fn a_line_may_begin_with_the_name_of_its_program() {
        for (line, title, words) in [
            ("-h n1 PING", "redis-cli -h n1 PING", ["--no-raw", "-h"]),
            ("redis-cli -h n1 PING", "redis-cli -h n1 PING", ["redis-cli", "--no-raw"]),
            ("/usr/bin/valkey-cli PING", "/usr/bin/valkey-cli PING", ["/usr/bin/valkey-cli", "--no-raw"]),
        ] {
            let line = CommandLine::new(line).expect("no quotes");
            assert_eq!(line.title(), title);
            assert_eq!(line.at_terminal().words()[..2], words.map(|word| vec![text(word)]));
        }
    }

    #[test]
    fn references_stand_anywhere_in_a_word() {
        let line =
            CommandLine::new("--from {id-of:n1},{id-of:n2} {{ip-of:n3}:{port-of:n3}").expect("no quotes");
        let n = |number: u32| format!("n{number}");
        let from = vec![Argument::IdOf(n(1)), text(","), Argument::IdOf(n(2))];
        let address = vec![text("{"), Argument::IpOf(n(3)), text(":"), Argument::PortOf(n(3))];
        assert_eq!(line.words(), [vec![text("--from")], from, address]);
        assert_eq!(line.nodes().collect::<Vec<_>>(), ["n1", "n2", "n3", "n3"]);
    }
}
